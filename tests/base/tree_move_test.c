/* SPDX-License-Identifier: Apache-2.0 */
/* A rename that the kernel refuses with EXDEV is all or nothing, wherever it fails or stops. */
#include "base/memory.h"
#include "base/storage.h"
#include "base/tree_move.h"
#include "base/tree_removal.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOWER "lower-0"
#define ROOT_PATTERN "/tmp/topicfs-move-XXXXXX"

static const char *const files[] = {"a", "b", "inner/c"};
static char root[sizeof ROOT_PATTERN];
static struct storage *storage;

/* ---- a kernel that does not rename LOWER ---- */

static long countdown = -1; /* Calls before one fails; negative: none does. */
static bool keeps_failing;
static bool has_failed;
static int link_count;

static bool fails(void)
{
    if (countdown != 0) {
        countdown -= countdown > 0;
        return false;
    }
    countdown = keeps_failing ? 0 : -1;
    has_failed = true;
    errno = ENOSPC;
    return true;
}

int __real_renameat(int from_parent, const char *from, int to_parent, const char *to);
int __real_mkdirat(int parent, const char *path, mode_t mode);
int __real_linkat(int from_parent, const char *from, int to_parent, const char *to, int flags);
int __real_unlinkat(int parent, const char *path, int flags);
int __wrap_renameat(int from_parent, const char *from, int to_parent, const char *to);
int __wrap_mkdirat(int parent, const char *path, mode_t mode);
int __wrap_linkat(int from_parent, const char *from, int to_parent, const char *to, int flags);
int __wrap_unlinkat(int parent, const char *path, int flags);
int __wrap_fsync(int descriptor);

int __wrap_renameat(int from_parent, const char *from, int to_parent, const char *to)
{
    if (strcmp(from, LOWER) != 0)
        return fails() ? -1 : __real_renameat(from_parent, from, to_parent, to);
    errno = EXDEV;
    return -1;
}

int __wrap_mkdirat(int parent, const char *path, mode_t mode)
{
    return fails() ? -1 : __real_mkdirat(parent, path, mode);
}

int __wrap_linkat(int from_parent, const char *from, int to_parent, const char *to, int flags)
{
    link_count++;
    return fails() ? -1 : __real_linkat(from_parent, from, to_parent, to, flags);
}

int __wrap_unlinkat(int parent, const char *path, int flags)
{
    return fails() ? -1 : __real_unlinkat(parent, path, flags);
}

int __wrap_fsync(int descriptor)
{
    (void)descriptor;
    return fails() ? -1 : 0;
}

/* ---- the directory ---- */

static void fill(void)
{
    char path[PATH_MAX];
    assert_int_equal(storage_make_directory(storage, LOWER), ERROR_NONE);
    assert_int_equal(storage_make_directory(storage, LOWER "/inner"), ERROR_NONE);
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        (void)snprintf(path, sizeof path, LOWER "/%s", files[i]);
        assert_int_equal(storage_write_over(storage, path, files[i], strlen(files[i])), ERROR_NONE);
    }
}

static int set_up(void **state)
{
    (void)state;
    memcpy(root, ROOT_PATTERN, sizeof root);
    assert_non_null(mkdtemp(root));
    assert_int_equal(storage_directory_open(root, &storage), ERROR_NONE);
    assert_int_equal(storage_make_directory(storage, "aside"), ERROR_NONE);
    fill();
    has_failed = false;
    link_count = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    storage_directory_close(storage);
    assert_int_equal(tree_remove(AT_FDCWD, root), ERROR_NONE);
    return 0;
}

FIXTURE(set_up, tear_down);

static void restart(void)
{
    storage_directory_close(storage);
    assert_int_equal(tree_move_recover(root), ERROR_NONE);
    assert_int_equal(storage_directory_open(root, &storage), ERROR_NONE);
}

static void expect_whole(const char *directory)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        char *text = NULL;
        size_t size = 0;
        (void)snprintf(path, sizeof path, "%s/%s", directory, files[i]);
        assert_int_equal(storage_read_whole(storage, path, 100, &text, &size), ERROR_NONE);
        assert_string_equal(text, files[i]);
        memory_free(text);
    }
}

static void expect_absent(const char *directory)
{
    assert_int_equal(storage_sync_directory(storage, directory), ERROR_NOT_FOUND);
}

static void refuse_lower(void *context, const struct storage_entry *entry)
{
    (void)context;
    assert_string_not_equal(entry->name, LOWER);
}

/* ---- tests ---- */

TEST(a_directory_arrives_whole)
{
    assert_int_equal(storage_rename(storage, LOWER, "aside/moved"), ERROR_NONE);
    expect_whole("aside/moved");
    expect_absent(LOWER);
    expect_absent(TREE_MOVE_FOLDER);
}

TEST(a_deleted_directory_is_not_copied)
{
    assert_int_equal(storage_rename(storage, LOWER, LOWER ".1-delete"), ERROR_NONE);
    assert_int_equal(link_count, 0);
    expect_absent(LOWER);
    assert_int_equal(storage_remove(storage, LOWER ".1-delete"), ERROR_NONE);
}

TEST(a_name_that_is_taken_is_refused)
{
    assert_int_equal(storage_make_directory(storage, "aside/other"), ERROR_NONE);
    assert_int_equal(storage_rename(storage, LOWER, "aside"), ERROR_EXISTS);
    expect_whole(LOWER);
    expect_absent(TREE_MOVE_FOLDER);
}

/* False: no call has failed. Calls that keep failing leave what a kill would. */
static bool move_with_fault(long calls, bool is_lasting, bool restarts)
{
    countdown = calls;
    keeps_failing = is_lasting;
    bool is_moved = storage_rename(storage, LOWER, "aside/moved") == ERROR_NONE;
    bool was_met = has_failed;
    if (is_moved) {
        struct storage_file *file = NULL;
        assert_int_equal(storage_list(storage, "", refuse_lower, NULL), ERROR_NONE);
        assert_int_not_equal(storage_open(storage, LOWER "/a", STORAGE_READ, &file), ERROR_NONE);
    }
    countdown = -1;
    if (restarts)
        restart();
    expect_whole(is_moved ? "aside/moved" : LOWER);
    if (is_moved)
        fill(); /* The next directory of that name is not taken for the old one. */
    else
        expect_absent("aside/moved");
    restart();
    expect_whole(LOWER);
    expect_absent(TREE_MOVE_FOLDER);
    return was_met;
}

TEST(any_call_may_fail_or_be_the_last)
{
    for (int way = 0; way < 3; way++) {
        long calls = 0;
        for (bool was_met = true; was_met; calls++) {
            was_met = move_with_fault(calls, way > 0, way > 1);
            (void)tear_down(state);
            (void)set_up(state);
        }
        assert_true(calls > 20);
    }
}

TEST(a_bad_name_removes_nothing)
{
    static const char *const names[] = {"", ".", LOWER "/inner"};
    assert_int_equal(storage_make_directory(storage, TREE_MOVE_FOLDER), ERROR_NONE);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_int_equal(
            storage_replace_whole(storage, TREE_MOVE_FOLDER "/from", names[i], strlen(names[i])),
            ERROR_NONE);
        assert_int_equal(tree_move_recover(root), ERROR_MALFORMED);
        expect_whole(LOWER);
    }
}
