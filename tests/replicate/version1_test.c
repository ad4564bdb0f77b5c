/* SPDX-License-Identifier: Apache-2.0 */
/* Directories of format 1, written here byte by byte, and taken over whole or not at all. */
#include "replicate/engine/version1.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "replicate/engine/raft_files.h"
#include "replicate/engine/raft_snapshot.h"
#include "replicate/engine/state.h"
#include "sim/sweep.h"
#include "tests/test.h"

#include <stdio.h>

enum {
    OPEN_BYTES = 16384,
    BATCH_ENTRIES = 3,
    LAST_BATCH_BYTES = 400 /* Its header, damaged, looks like a write that was cut off. */
};

/* ---- the old writer ---- */

/* CRC-32 with polynomial 0x04c11db7, bit by bit. */
static uint32_t crc32_slow(const uint8_t *bytes, size_t size)
{
    uint32_t crc = 0;
    for (size_t i = 0; i < size; i++) {
        crc ^= (uint32_t)bytes[i] << 24;
        for (int bit = 0; bit < 8; bit++)
            crc = (crc & 0x80000000u) != 0 ? crc << 1 ^ 0x04c11db7u : crc << 1;
    }
    return crc;
}

static void file_write(struct storage *storage, const char *name, const void *bytes, size_t size)
{
    char path[100];
    snprintf(path, sizeof path, "raft/%s", name);
    assert_int_equal(storage_write_whole(storage, path, bytes, size), ERROR_NONE);
}

/* A command that says its index in its id, proposed `index` ms after `epoch_ms`. */
static struct raft_buffer command_make(uint64_t index, uint64_t term, int64_t epoch_ms)
{
    struct catalog_command command = {.kind = CATALOG_NODE_ID_TAKE,
                                      .wall_clock_ms = epoch_ms + (int64_t)index};
    store_be64(command.id.bytes, index);
    uint8_t *bytes;
    size_t size;
    struct raft_buffer buffer;
    assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
    assert_true(entry_encode(bytes, size, 0, term, &buffer));
    memory_free(bytes);
    return buffer;
}

static size_t batch_write(uint8_t *batch, uint64_t first, uint64_t count, uint64_t term,
                          int64_t epoch_ms)
{
    size_t header_size = 8 + (size_t)count * 16;
    uint8_t *data = batch + 8 + header_size;
    store_le64(batch + 8, count);
    for (uint64_t i = 0; i < count; i++) {
        struct raft_buffer command = command_make(first + i, term, epoch_ms);
        store_le64(batch + 16 + i * 16, term);
        store_le64(batch + 24 + i * 16, RAFT_COMMAND | (uint64_t)command.len << 32);
        memcpy(data, command.base, command.len);
        data += command.len;
        raft_free(command.base);
    }
    store_le32(batch, crc32_slow(batch + 8, header_size));
    size_t data_size = (size_t)(data - batch) - 8 - header_size;
    store_le32(batch + 4, crc32_slow(batch + 8 + header_size, data_size));
    return (size_t)(data - batch);
}

/* The entries of these indexes; `spare` zeros behind them. */
static size_t segment_write(struct storage *storage, const char *name, uint64_t first,
                            uint64_t last, uint64_t term, int64_t epoch_ms, size_t spare)
{
    static uint8_t bytes[1 << 17];
    size_t size = 8;
    store_le64(bytes, 1);
    for (uint64_t index = first; index <= last; index += BATCH_ENTRIES) {
        uint64_t count = last - index + 1 < BATCH_ENTRIES ? last - index + 1 : BATCH_ENTRIES;
        size += batch_write(bytes + size, index, count, term, epoch_ms);
    }
    memset(bytes + size, 0, spare);
    file_write(storage, name, bytes, size + spare);
    return size;
}

static void votes_write(struct storage *storage, uint64_t term)
{
    uint8_t bytes[32];
    for (uint64_t i = 0; i < 2; i++) {
        store_le64(bytes, 1);
        store_le64(bytes + 8, i + 6); /* The version. */
        store_le64(bytes + 16, term - 1 + i);
        store_le64(bytes + 24, 2);
        file_write(storage, i == 0 ? "metadata2" : "metadata1", bytes, sizeof bytes);
    }
}

static void snapshot_write(struct storage *storage, uint64_t term, uint64_t index)
{
    struct raft_configuration members;
    struct raft_buffer encoded;
    char name[64];
    uint8_t bytes[256] = {0};
    raft_configuration_init(&members);
    assert_int_equal(raft_configuration_add(&members, 2, "here:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_encode(&members, &encoded), 0);
    raft_configuration_close(&members);
    store_le64(bytes, 1);
    store_le64(bytes + 16, 1);
    store_le64(bytes + 24, encoded.len);
    memcpy(bytes + 32, encoded.base, encoded.len);
    store_le64(bytes + 8, crc32_slow(bytes + 16, 16 + encoded.len));
    snprintf(name, sizeof name, "snapshot-%d-%d-123.meta", (int)term, (int)index);
    file_write(storage, name, bytes, 32 + encoded.len);
    name[strlen(name) - 5] = '\0';
    file_write(storage, name, name, strlen(name));
    raft_free(encoded.base);
}

/* ---- reading ---- */

struct fixture {
    struct simulated_storage *disk;
    struct storage *storage;
    struct raft_files files;
    struct failure failure;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_allocate(sizeof *fixture);
    assert_non_null(fixture);
    fixture->disk = simulated_storage_new(1);
    fixture->storage = simulated_storage_seam(fixture->disk);
    assert_int_equal(storage_make_directory(fixture->storage, "raft"), ERROR_NONE);
    votes_write(fixture->storage, 5);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    raft_files_close(&fixture->files);
    simulated_storage_free(fixture->disk);
    memory_free(fixture);
    return 0;
}

FIXTURE(setup, teardown);

static enum error take_over(struct fixture *fixture)
{
    fixture->failure = (struct failure){.code = ERROR_NONE};
    return raft_files_open(&fixture->files, fixture->storage, "raft", 1024, &fixture->failure);
}

static void count_entry(void *context, const struct storage_entry *entry)
{
    (void)entry;
    ++*(int *)context;
}

/* Entries `first` to `last`, each the one of its index, and no other file than those of format 2.
 */
static void check_entries(struct storage *storage, struct raft_files *files, uint64_t first,
                          uint64_t last)
{
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    size_t count;
    int names = 0;
    assert_int_equal(files->votes.term, 5);
    assert_int_equal(files->votes.voted_for, 2);
    assert_int_equal(files->log.first_index, first);
    assert_int_equal(raft_files_load(files, &snapshot, &entries, &count), ERROR_NONE);
    assert_int_equal(count, last + 1 - first);
    for (size_t i = 0; i < count; i++) {
        const uint8_t *bytes;
        size_t size;
        uint64_t term;
        assert_true(entry_decode(&entries[i].buf, &bytes, &size, &term));
        assert_int_equal(load_be64(bytes + 2), first + i);
    }
    assert_int_equal(storage_list(storage, "raft", count_entry, &names), ERROR_NONE);
    assert_int_equal(names, snapshot != NULL ? 4 : 3);
    if (count > 0)
        raft_free(entries[0].batch);
    raft_free(entries);
    raft_snapshot_free(snapshot);
}

static void expect(struct fixture *fixture, uint64_t first, uint64_t last)
{
    if (take_over(fixture) != ERROR_NONE)
        fail_msg("%s", fixture->failure.where);
    check_entries(fixture->storage, &fixture->files, first, last);
}

TEST(a_killed_node_is_taken_over)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    segment_write(storage, "0000000000000001-0000000000000010", 1, 10, 1, 0, 0);
    segment_write(storage, "0000000000000011-0000000000000040", 11, 40, 3, 0, 0);
    segment_write(storage, "open-1", 41, 60, 5, 0, OPEN_BYTES);
    file_write(storage, "open-2", "\0\0\0\0\0\0\0\0\0\0\0\0", 12);
    file_write(storage, "open-3", "", 0);
    expect(fixture, 1, 60);
}

TEST(a_snapshot_in_the_middle_of_the_log_is_taken_over)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    segment_write(storage, "0000000000000011-0000000000000040", 11, 40, 3, 0, 0);
    segment_write(storage, "0000000000000041-0000000000000060", 41, 60, 5, 0, 0);
    snapshot_write(storage, 2, 20);
    snapshot_write(storage, 3, 33);
    expect(fixture, 34, 60);
    assert_int_equal(fixture->files.snapshot_index, 33);
    assert_int_equal(fixture->files.snapshot_term, 3);
}

/* libraft 0.22.1 reads on behind the end of such a file. */
TEST(a_segment_with_eight_bytes_left_is_taken_over)
{
    struct fixture *fixture = *state;
    segment_write(fixture->storage, "open-1", 1, 20, 5, 0, 8);
    expect(fixture, 1, 20);
}

/* It could not be closed, and what came after it has passed the snapshot since. */
TEST(a_segment_left_over_is_not_read_again)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    snapshot_write(storage, 5, 50);
    segment_write(storage, "0000000000000031-0000000000000060", 31, 60, 5, 0, 0);
    segment_write(storage, "open-1", 11, 30, 5, 0, OPEN_BYTES);
    expect(fixture, 51, 60);
}

TEST(a_segment_left_over_beside_those_of_a_crash_is_not_read_again)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    snapshot_write(storage, 5, 50);
    segment_write(storage, "0000000000000031-0000000000000060", 31, 60, 5, 0, 0);
    segment_write(storage, "open-1", 11, 30, 5, 0, OPEN_BYTES);
    segment_write(storage, "open-3", 61, 70, 5, 0, OPEN_BYTES);
    file_write(storage, "open-4", "", 0);
    expect(fixture, 51, 70);
}

TEST(a_segment_left_over_fills_its_gap)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    segment_write(storage, "0000000000000001-0000000000000010", 1, 10, 5, 0, 0);
    segment_write(storage, "0000000000000031-0000000000000060", 31, 60, 5, 0, 0);
    segment_write(storage, "open-1", 11, 30, 5, 0, OPEN_BYTES);
    expect(fixture, 1, 60);
}

/* The clock went back by a second: the numbers of the files still say that they come last. */
TEST(a_clock_that_went_back_loses_nothing)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    segment_write(storage, "0000000000000001-0000000000000030", 1, 30, 5, 5000, 0);
    segment_write(storage, "open-2", 31, 40, 5, 4000, OPEN_BYTES);
    segment_write(storage, "open-3", 41, 50, 5, 4000, OPEN_BYTES);
    file_write(storage, "open-4", "", 0);
    expect(fixture, 1, 50);
}

/* Refused by name, and nothing has changed. */
TEST(what_is_damaged_or_missing_is_refused)
{
    struct fixture *fixture = *state;
    struct storage *storage = fixture->storage;
    static const char closed[] = "0000000000000001-0000000000000030";
    size_t size = segment_write(storage, closed, 1, 30, 4, 0, 0);
    size_t open_size = segment_write(storage, "open-1", 31, 60, 5, 0, OPEN_BYTES);
    assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
    for (size_t at = 0; at + LAST_BATCH_BYTES < size + open_size; at += 41) {
        char path[100];
        bool in_closed = at < size;
        snprintf(path, sizeof path, "raft/%s", in_closed ? closed : "open-1");
        simulated_storage_rot(fixture->disk, path, in_closed ? at : at - size, at % 8);
        uint64_t before = simulated_storage_dump(fixture->disk);
        assert_int_equal(take_over(fixture), ERROR_MALFORMED);
        assert_non_null(strstr(fixture->failure.where, path));
        assert_int_equal(simulated_storage_dump(fixture->disk), before);
        simulated_storage_rot(fixture->disk, path, in_closed ? at : at - size, at % 8);
    }
    assert_int_equal(storage_remove(storage, "raft/0000000000000001-0000000000000030"), ERROR_NONE);
    segment_write(storage, "0000000000000011-0000000000000030", 11, 30, 4, 0, 0);
    assert_int_equal(take_over(fixture), ERROR_MALFORMED);
    assert_non_null(strstr(fixture->failure.where, "entries 1 to 10 are missing"));
}

TEST(a_write_that_was_cut_off_is_left_out)
{
    struct fixture *fixture = *state;
    size_t size = segment_write(fixture->storage, "open-1", 1, 60, 5, 0, OPEN_BYTES);
    uint64_t file_size;
    const uint8_t *bytes = simulated_storage_contents(fixture->disk, "raft/open-1", &file_size);
    uint8_t *copy = (uint8_t *)memory_copy_text(bytes, file_size);
    size_t cut = size / 2 / 512 * 512;
    memset(copy + cut, 0, file_size - cut);
    file_write(fixture->storage, "open-1", copy, file_size);
    memory_free(copy);
    assert_int_equal(take_over(fixture), ERROR_NONE);
    assert_true(fixture->files.log.count > 20);
    assert_true(fixture->files.log.count < 40);
}

/* ---- whole or not at all ---- */

static void prepare(struct storage *storage, void *context)
{
    (void)context;
    assert_int_equal(storage_make_directory(storage, "raft"), ERROR_NONE);
    assert_int_equal(storage_sync_directory(storage, ""), ERROR_NONE);
    votes_write(storage, 5);
    snapshot_write(storage, 3, 33);
    segment_write(storage, "0000000000000011-0000000000000040", 11, 40, 3, 0, 0);
    segment_write(storage, "open-1", 41, 60, 5, 0, 8);
}

static enum error open_and_close(struct storage *storage, void *context)
{
    struct raft_files files;
    (void)context;
    enum error error = raft_files_open(&files, storage, "raft", 1024, NULL);
    if (error == ERROR_NONE)
        raft_files_close(&files);
    return error;
}

static void check(struct storage *storage, void *context, enum error got)
{
    struct raft_files files;
    struct failure failure = {.code = ERROR_NONE};
    (void)context;
    (void)got;
    if (raft_files_open(&files, storage, "raft", 1024, &failure) != ERROR_NONE)
        fail_msg("%s", failure.where);
    check_entries(storage, &files, 34, 60);
    raft_files_close(&files);
}

TEST_WITH(a_take_over_that_fails_is_done_again, NULL, NULL)
{
    /* Old files that cannot be removed are in nobody's way. */
    struct sweep sweep = {prepare, open_and_close, check, NULL, .seed = 1, .may_succeed = true};
    assert_true(sweep_faults(&sweep) > 40);
    assert_true(sweep_memory(&sweep) > 20);
}

TEST_WITH(a_power_cut_during_a_take_over_loses_nothing, NULL, NULL)
{
    struct sweep sweep = {prepare, open_and_close, check, NULL, .seed = 1, .may_succeed = true};
    assert_true(sweep_crashes(&sweep, 20) > 20);
}
