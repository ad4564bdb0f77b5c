/* SPDX-License-Identifier: Apache-2.0 */
/* Everything that a node sets aside is found, and is removed alone. */
#include "aside/entries.h"

#include "base/text.h"
#include "log/set_aside.h"
#include "sim/simulated_storage.h"
#include "tests/test.h"

#include <stdio.h>

#define ID "AAAAAAAAAAAAAAAAAAAAAQ"
#define SEGMENT "/00000000000000000100.log"

static const struct {
    const char *path, *file;
    enum aside_kind kind;
    const char *directory;
    int32_t partition;
} rows[] = {
    {"set-aside/or-ders-3/77", SEGMENT, ASIDE_TAIL, "or-ders", 3},
    {"set-aside/or-ders-3/78", SEGMENT ".tmp", ASIDE_TAIL, "or-ders", 3},
    {"set-aside/journal-0/5", SEGMENT, ASIDE_TAIL, "journal", 0},
    {"set-aside/moved-1." ID, SEGMENT, ASIDE_MOVED, "moved", 1},
    {"set-aside/moved-1.AAAAAAAAAAAAAAAAAAAA-1", "/partition.metadata", ASIDE_MOVED, "moved", 1},
    {"set-aside/conflict-12345678", "/raft/entries", ASIDE_METADATA, "", 0},
    {"set-aside/conflict-12345678/orders@" ID "-2", SEGMENT, ASIDE_CONFLICT, "orders@" ID, 2},
    {"set-aside/founded/first-0", SEGMENT ".swap", ASIDE_CONFLICT, "first", 0},
    {"set-aside/founded", "/meta.properties", ASIDE_METADATA, "", 0},
    {"set-aside/journal-00000000000000ab.0", "", ASIDE_JOURNAL, "", 0},
    {"set-aside/mine", "/notes", ASIDE_OTHER, "", 0},
    {"damaged-4." ID "-stray", SEGMENT, ASIDE_STRAY, "damaged", 4},
};
enum { ROWS = sizeof rows / sizeof rows[0] };

static void file_make(struct storage *storage, const char *directory, const char *file)
{
    char path[400];
    (void)snprintf(path, sizeof path, "%s%s", directory, file);
    for (char *slash = path; (slash = strchr(slash, '/')) != NULL; *slash++ = '/') {
        *slash = '\0';
        enum error error = storage_make_directory(storage, path);
        assert_true(error == ERROR_NONE || error == ERROR_EXISTS);
    }
    assert_int_equal(storage_write_whole(storage, path, "bytes", 5), ERROR_NONE);
}

static enum error entry_check(void *context, const struct aside_entry *entry)
{
    unsigned row = 0;
    while (row < ROWS - 1 && strcmp(rows[row].path, entry->path) != 0)
        row++;
    assert_string_equal(entry->path, rows[row].path);
    assert_int_equal(entry->kind, rows[row].kind);
    assert_string_equal(entry->directory, rows[row].directory);
    assert_int_equal(entry->partition, rows[row].partition);
    assert_int_equal(entry->segment_count,
                     strstr(rows[row].file, ".log") != NULL && !strstr(rows[row].file, ".tmp"));
    *(unsigned *)context |= 1U << row;
    return ERROR_NONE;
}

static unsigned found(struct storage *storage, const char *path)
{
    unsigned seen = 0;
    assert_int_equal(aside_entries_each(storage, slice_of(path), entry_check, &seen), ERROR_NONE);
    return seen;
}

static enum error entry_remove(void *context, const struct aside_entry *entry)
{
    char bytes[8];
    size_t size = 0;
    if (entry->segment_count > 0) {
        assert_int_equal(aside_entry_read(context, entry, 100, 1, bytes, 8, &size), ERROR_NONE);
        assert_int_equal(size, 4);
    }
    return aside_entry_remove(context, entry, &(struct uuid){{1}});
}

TEST(each_entry_is_found_and_removed_alone)
{
    struct simulated_storage *disk = simulated_storage_new(1);
    struct storage *storage = simulated_storage_seam(disk);
    unsigned left = (1U << ROWS) - 1;
    bool has_any = true;
    file_make(storage, "live-0", SEGMENT);
    for (unsigned i = 0; i < ROWS; i++)
        file_make(storage, rows[i].path, rows[i].file);
    assert_int_equal(found(storage, NULL), left);
    assert_int_equal(found(storage, "live-0"), 0);
    assert_int_equal(found(storage, "set-aside/../live-0"), 0);
    assert_int_equal(found(storage, "set-aside"), 0);
    assert_int_equal(found(storage, ""), 0);
    for (unsigned i = 0; i < ROWS; i++) {
        assert_int_equal(found(storage, rows[i].path), 1U << i);
        assert_int_equal(aside_entries_each(storage, slice_of(rows[i].path), entry_remove, storage),
                         ERROR_NONE);
        left &= ~(1U << i);
        assert_int_equal(found(storage, NULL), left);
    }
    assert_int_equal(set_aside_look(storage, &has_any), ERROR_NONE);
    assert_false(has_any);
    simulated_storage_free(disk);
}
