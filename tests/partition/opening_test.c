/* SPDX-License-Identifier: Apache-2.0 */
/* Opening a replica's log on first use: what is taken up, and what stands in the way. */
#include "base/memory.h"
#include "partition/obstacle.h"
#include "partition/tiering.h"
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#define LOG_PATH "orders-0/00000000000000000000.log"

/* A log of `count` records on the disk, closed; the partition is gone. */
static void stored(struct partition_fixture *f, int count, bool clean)
{
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < count; i++)
        (void)fixture_append_one(f, partition);
    fixture_close(f, clean);
    fixture_open(f);
}

static uint64_t log_size(struct partition_fixture *f)
{
    uint64_t size;
    assert_non_null(simulated_storage_contents(f->disk, LOG_PATH, &size));
    return size;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* Being assigned and looked at makes nothing on the disk; the first append does. */
TEST(a_log_is_made_on_first_use)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    assert_false(partition_has_log(partition));
    uint64_t size;
    assert_null(simulated_storage_contents(f->disk, LOG_PATH, &size));
    (void)fixture_append_one(f, partition);
    assert_true(partition_has_log(partition));
    assert_non_null(simulated_storage_contents(f->disk, LOG_PATH, &size));
}

/* What was committed before is readable at once; what a killed node had not synced, after a sync.
 */
TEST(the_high_watermark_is_taken_up)
{
    struct partition_fixture *f = *state;
    stored(f, 3, true);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    assert_true(partition_has_log(partition));
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    assert_int_equal(fixture_high_watermark(partition), 3);
    assert_int_equal(log_visible_offset(log), 3);
    assert_string_equal(f->reported, "");
}

enum { TIERED_RECORDS = 30, PIECE_RECORDS = 10, RETENTION_CHECK_MS = 300000 };

static void pieces_offer(struct log *log)
{
    enum { COUNT = TIERED_RECORDS / PIECE_RECORDS };
    struct piece_array *array = piece_array_new(COUNT, COUNT);
    struct log_piece *pieces = array->pieces;
    for (int64_t i = 0; i < COUNT; i++) {
        struct log_cut_options options = {.base_offset = i * PIECE_RECORDS,
                                          .end_offset = (i + 1) * PIECE_RECORDS,
                                          .bytes = 1 << 20};
        struct log_cut *cut;
        struct buffer *payload;
        assert_int_equal(OUTSIDE(log_cut_begin(log, &options, NULL, &cut)), ERROR_NONE);
        assert_int_equal(OUTSIDE(log_cut_run(cut, &pieces[i], &payload)), ERROR_NONE);
        pieces[i].id = fixture_id((uint8_t)(i + 1));
        pieces[i].object_bytes = (uint32_t)payload->size;
        log_cut_free(cut);
        buffer_unref(payload);
    }
    assert_int_equal(log_pieces_offer(log, array, pieces, COUNT), ERROR_NONE);
    piece_array_unref(array);
}

/* A follower that has not fetched since its start. Its saved high watermark is older than its local
 * start. */
static struct partition *tiered_follower(struct partition_fixture *f, struct log **ret_log)
{
    uint32_t removed;
    f->config.log.segment_bytes = 400;
    f->config.log.remote_enabled = true;
    f->config.log.local_retention_ms = -1;
    f->config.log.local_retention_bytes = 1;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < TIERED_RECORDS; i++)
        (void)fixture_append_one(f, partition);
    assert_int_equal(settled_log(partition, ret_log), ERROR_NONE);
    pieces_offer(*ret_log);
    assert_int_equal(OUTSIDE(log_retention(*ret_log, 0, &removed)), ERROR_NONE);
    fixture_close(f, false);
    fixture_open(f);
    assert_int_equal(log_directory_set(f->directory, "orders", 0, 1, 0, 1), ERROR_NONE);
    struct partition_assignment assignment = fixture_assignment(1, 1, 1, "1");
    partition = fixture_take(f, &assignment);
    assert_int_equal(settled_log(partition, ret_log), ERROR_NONE);
    assert_true(log_local_start(*ret_log) > PIECE_RECORDS);
    return partition;
}

static void expect_start_committed(struct partition *partition)
{
    struct partition_offsets offsets;
    assert_int_equal(partition_offsets(partition, &offsets), ERROR_NONE);
    assert_true(offsets.log_start_offset > PIECE_RECORDS);
    assert_true(offsets.log_start_offset <= offsets.high_watermark);
    assert_true(offsets.last_stable_offset <= offsets.high_watermark);
}

TEST(retention_of_pieces_does_not_pass_an_old_high_watermark)
{
    struct partition_fixture *f = *state;
    struct log *log;
    struct partition *partition = tiered_follower(f, &log);
    f->config.log.retention_bytes = 1;
    partition_table_configure(f->table, "orders", &f->config);
    simulated_executor_run_for(f->events, RETENTION_CHECK_MS + 1000);
    expect_start_committed(partition);
}

TEST(dropping_the_pieces_does_not_pass_an_old_high_watermark)
{
    struct partition_fixture *f = *state;
    struct log *log;
    struct partition *partition = tiered_follower(f, &log);
    partition_drop_pieces(partition, "tiering is off");
    fixture_run(f);
    expect_start_committed(partition);
}

/* A torn tail is cut and told; writing goes on behind what is left. */
TEST(a_torn_tail_is_reported)
{
    struct partition_fixture *f = *state;
    f->config.durability = PARTITION_REPLICATED;
    stored(f, 1, false);
    f->reported[0] = '\0';
    struct storage_file *file;
    assert_int_equal(
        OUTSIDE(storage_open(simulated_storage_seam(f->disk), LOG_PATH, STORAGE_WRITE, &file)),
        ERROR_NONE);
    static const uint8_t torn[70];
    assert_int_equal(OUTSIDE(storage_write(file, log_size(f), torn, sizeof torn)), ERROR_NONE);
    storage_close(file);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    assert_string_equal(f->reported, "tail_cut orders-0;");
    assert_int_equal(fixture_append_one(f, partition), 1);
}

static enum error read_at(struct partition *partition, int64_t offset)
{
    struct log_slice slice = {0};
    struct partition_offsets offsets;
    enum error error = settled_read(partition, -1, offset, 1000, true, PARTITION_READ_UNCOMMITTED,
                                    &slice, &offsets);
    log_slice_release(&slice);
    return error;
}

/* The checkpoint is older than the records, so they count only after their sync. */
TEST(a_damaged_log_is_not_settled_before_its_records_count)
{
    struct partition_fixture *f = *state;
    stored(f, 3, false);
    simulated_storage_rot(f->disk, LOG_PATH, log_size(f) - 2, 1);
    partition_table_lease(f->table, false);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    assert_int_equal(fixture_high_watermark(partition), 0);
    assert_false(partition_is_settled(partition));
    partition_table_lease(f->table, true);
    fixture_run(f);
    assert_true(partition_is_settled(partition));
    assert_int_equal(fixture_high_watermark(partition), 3);
    assert_int_equal(read_at(partition, 1), ERROR_NONE);
    assert_int_equal(read_at(partition, 2), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(read_at(partition, 3), ERROR_NONE);
}

/* It is alone in the ISR. Another replica may repair it, so a consumer is told to retry. */
TEST(a_damaged_leader_with_followers_shows_no_end)
{
    struct partition_fixture *f = *state;
    stored(f, 3, false);
    simulated_storage_rot(f->disk, LOG_PATH, log_size(f) - 2, 1);
    struct partition_assignment assignment = fixture_assignment(0, 5, 10, "0");
    struct partition *partition = fixture_take(f, &assignment);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    fixture_run(f);
    assert_int_equal(fixture_high_watermark(partition), 3);
    assert_true(partition_is_settled(partition));
    assert_int_equal(read_at(partition, 1), ERROR_NONE);
    assert_int_equal(read_at(partition, 2), ERROR_STORAGE);
}

TEST(records_whose_sync_fails_after_a_crash_are_no_end)
{
    struct partition_fixture *f = *state;
    stored(f, 3, false);
    struct simulated_fault fault = {.operations = SIMULATED_SYNC, .error = ERROR_STORAGE};
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    simulated_storage_fail(f->disk, &fault);
    fixture_run(f);
    assert_int_equal(fixture_high_watermark(partition), 0);
    assert_int_equal(read_at(partition, 0), ERROR_STORAGE);
    simulated_storage_fail_end(f->disk);
}

/* Damage is reported. Its partition takes appends, and serves the records before it. */
TEST(damage_is_reported_and_contained)
{
    struct partition_fixture *f = *state;
    stored(f, 3, false);
    f->reported[0] = '\0';
    simulated_storage_rot(f->disk, LOG_PATH, log_size(f) - 2, 1);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    fixture_run(f);
    assert_string_equal(f->reported, "log_damaged orders-0;");
    assert_int_equal(log_damage(log).offset, 2);
    assert_int_equal(fixture_end(partition), 3);
    struct fixture_append append;
    fixture_append_start(f, partition, &append, 1, -1, FIXTURE_WAIT_MS);
    fixture_run(f);
    assert_int_equal(append.done, 1);
    assert_int_equal(append.append.error, ERROR_NONE);
    fixture_append_done(&append);
    struct log_slice slice;
    struct partition_offsets offsets;
    assert_int_equal(
        settled_read(partition, -1, 1, 1000, true, PARTITION_READ_UNCOMMITTED, &slice, &offsets),
        ERROR_NONE);
    assert_true(slice.size > 0);
    log_slice_release(&slice);
    assert_int_equal(fixture_append_one(f, fixture_assign(f, "others", 2, 0)), 0);
}

/* A directory that held records and is gone is not made anew: that would hide the loss. */
TEST(a_missing_directory_is_offline)
{
    struct partition_fixture *f = *state;
    stored(f, 3, true);
    assert_int_equal(OUTSIDE(storage_remove(simulated_storage_seam(f->disk), "orders-0")),
                     ERROR_NONE);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    assert_true(partition_has_log(partition));
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_STORAGE);
    assert_int_equal(partition_role(partition), PARTITION_OFFLINE);
    assert_int_equal(settled_log(partition, &log), ERROR_STORAGE);
    assert_string_equal(f->reported, "partition_offline orders-0;");
    assert_int_equal(OUTSIDE(storage_rename(simulated_storage_seam(f->disk), "orders-0", "x")),
                     ERROR_NOT_FOUND);
}

/* A directory of another topic's id is kept under another name, and the log begins at 0. */
TEST(a_foreign_directory_is_set_aside)
{
    struct partition_fixture *f = *state;
    stored(f, 3, true);
    struct partition *partition = fixture_assign(f, "orders", 2, 0);
    assert_int_equal(fixture_append_one(f, partition), 0);
    assert_string_equal(f->reported, "stray_directory orders-0;");
}

TEST(a_foreign_directory_that_cannot_be_moved_is_an_obstacle)
{
    struct partition_fixture *f = *state;
    struct simulated_fault fault = {SIMULATED_RENAME, "-stray", 0, ERROR_STORAGE, true};
    struct log *log;
    stored(f, 3, true);
    struct partition *partition = fixture_assign(f, "orders", 2, 0);
    simulated_storage_fail(f->disk, &fault);
    assert_int_equal(settled_log(partition, &log), ERROR_STORAGE);
    assert_int_equal(partition_table_obstacle(f->table, 1000, false), OBSTACLE_STORAGE);
    simulated_storage_fail_end(f->disk);
    assert_int_equal(fixture_append_one(f, partition), 0);
    assert_int_equal(partition_table_obstacle(f->table, 1000, false), OBSTACLE_NONE);
}

/* No room and no memory pass: the next use tries again, and nothing is reported as lost. */
TEST(want_of_space_or_memory_passes)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct log *log;
    simulated_storage_limit(f->disk, 0);
    assert_int_equal(settled_log(partition, &log), ERROR_DISK_FULL);
    assert_int_equal(partition_role(partition), PARTITION_LEADER);
    simulated_storage_limit(f->disk, UINT64_MAX);
    enum error error = ERROR_OUT_OF_MEMORY;
    for (long nth = 0; error != ERROR_NONE && nth < 1000; nth++) {
        memory_fault_arm(nth);
        error = settled_log(partition, &log);
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY);
        assert_int_equal(partition_role(partition), PARTITION_LEADER);
    }
    assert_int_equal(error, ERROR_NONE);
    assert_int_equal(fixture_append_one(f, partition), 0);
    assert_string_equal(f->reported, "");
}

/* Any call of the disk that fails while a log is opened leaves a partition that either works or
 * says no, and never one with fewer records. */
TEST(a_failed_call_never_costs_records)
{
    struct partition_fixture *f = *state;
    stored(f, 3, false);
    for (long nth = 0;; nth++) {
        struct partition *partition = fixture_assign(f, "orders", 1, 0);
        struct simulated_fault fault = {
            .operations = SIMULATED_ANY, .countdown = nth, .error = ERROR_STORAGE};
        simulated_storage_fail(f->disk, &fault);
        struct log *log;
        enum error error = settled_log(partition, &log);
        bool met = simulated_storage_faults_met(f->disk) > 0;
        simulated_storage_fail_end(f->disk);
        if (error == ERROR_NONE)
            assert_int_equal(log_end_offset(log), 3);
        else
            assert_int_equal(error, ERROR_STORAGE);
        fixture_close(f, false);
        fixture_open(f);
        if (!met)
            break;
        assert_true(nth < 1000);
    }
}
