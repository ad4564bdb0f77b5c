/* SPDX-License-Identifier: Apache-2.0 */
/* Ends of transactions in a partition: what readers see before and behind them, and which markers
 * are refused. */
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

struct waiter {
    struct partition_wait wait;
    int woken;
};

static void woken(struct task *task)
{
    struct waiter *waiter =
        container_of(container_of(task, struct partition_wait, task), struct waiter, wait);
    waiter->wait.posted = false;
    waiter->woken++;
}

static void transaction_append(struct partition_fixture *f, struct partition *partition,
                               int16_t epoch, int32_t sequence)
{
    struct fixture_append append;
    fixture_transaction_start(partition, &append, 7, epoch, sequence);
    fixture_run(f);
    assert_int_equal(append.append.error, ERROR_NONE);
    fixture_append_done(&append);
}

static void marker_done(struct partition_marker *marker)
{
    marker->done = NULL;
}

static enum error marker_write(struct partition_fixture *f, struct partition *partition,
                               int16_t epoch, int32_t coordinator_epoch, int8_t version)
{
    struct partition_marker marker = {.producer_id = 7,
                                      .producer_epoch = epoch,
                                      .coordinator_epoch = coordinator_epoch,
                                      .transaction_version = version,
                                      .done = marker_done};
    partition_marker_write(partition, &marker);
    assert_non_null(marker.done);
    fixture_run(f);
    assert_null(marker.done);
    return marker.error;
}

static int64_t readable(struct partition *partition, enum partition_isolation isolation)
{
    struct log_slice slice;
    struct partition_offsets offsets;
    assert_int_equal(settled_read(partition, -1, 0, 10000, true, isolation, &slice, &offsets),
                     ERROR_NONE);
    int64_t size = (int64_t)slice.size;
    log_slice_release(&slice);
    return size;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* Readers of committed records stop before an open transaction, and hear of its end. */
TEST(committed_records_are_read_once_the_marker_is_there)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    int64_t before = readable(partition, PARTITION_READ_UNCOMMITTED);
    transaction_append(f, partition, 0, 0);
    struct partition_offsets offsets;
    assert_int_equal(settled_offsets(partition, &offsets), ERROR_NONE);
    assert_int_equal(offsets.high_watermark, 2);
    assert_int_equal(offsets.last_stable_offset, 1);
    assert_int_equal(readable(partition, PARTITION_READ_COMMITTED), before);
    assert_true(readable(partition, PARTITION_READ_UNCOMMITTED) > before);

    struct waiter waiter = {0};
    list_init(&waiter.wait.link);
    waiter.wait.task.run = woken;
    partition_wait_add(partition, &waiter.wait);
    assert_int_equal(marker_write(f, partition, 0, 1, 0), ERROR_NONE);
    assert_int_equal(waiter.woken, 1);
    assert_int_equal(settled_offsets(partition, &offsets), ERROR_NONE);
    assert_int_equal(offsets.last_stable_offset, 3);
    assert_int_equal(readable(partition, PARTITION_READ_COMMITTED),
                     readable(partition, PARTITION_READ_UNCOMMITTED));
}

/* Check 23 of handle/produce_checks.md, for both kinds of coordinators. */
TEST(markers_of_older_transactions_are_refused)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    transaction_append(f, partition, 4, 0);
    assert_int_equal(marker_write(f, partition, 3, 9, 0), ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(marker_write(f, partition, 4, 9, 2), ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(marker_write(f, partition, 5, 9, 2), ERROR_NONE);
    assert_int_equal(marker_write(f, partition, 5, 9, 2), ERROR_NONE); /* Once more. */
    assert_int_equal(marker_write(f, partition, 5, 8, 2), ERROR_TRANSACTION_COORDINATOR_FENCED);
    transaction_append(f, partition, 5, 0);
    assert_int_equal(marker_write(f, partition, 5, 9, 0), ERROR_NONE);
}

/* A node that does not lead refuses. */
TEST(refusals_come_by_the_answer)
{
    struct partition_fixture *f = *state;
    struct partition_assignment elsewhere = fixture_assignment(1, 1, 1, "01");
    struct partition *partition = fixture_take(f, &elsewhere);
    assert_int_equal(marker_write(f, partition, 0, 0, 0), ERROR_NOT_LEADER_OR_FOLLOWER);
}

/* The coordinator may answer when the partition is gone. */
TEST(a_guard_outlives_its_partition)
{
    struct partition_fixture *f = *state;
    const struct batch_header first = {.producer_id = 7, .last_offset_delta = 0, .record_count = 1};
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct partition_guard guard;
    assert_int_equal(settled_open(partition), ERROR_NONE);
    assert_true(partition_guard_begin(partition, &first, &guard));
    assert_true(guard.is_new);
    partition_table_remove(f->table, "orders", 0);
    fixture_run(f);
    assert_true(guard.is_broken);
    partition_guard_end(&guard);
}

TEST(only_the_previous_marker_spares_a_guard)
{
    static const struct {
        int16_t batch_epoch, marker_epoch;
        int8_t version;
        bool breaks;
    } cases[] = {
        {1, 1, 2, false}, {2, 3, 2, true}, {4, 4, 0, true}, {INT16_MAX, INT16_MAX, 2, true}};
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    transaction_append(f, partition, 0, 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct batch_header first = {.attributes = BATCH_TRANSACTIONAL,
                                     .producer_id = 7,
                                     .producer_epoch = cases[i].batch_epoch,
                                     .record_count = 1};
        struct partition_guard guard;
        assert_true(partition_guard_begin(partition, &first, &guard));
        assert_int_equal(marker_write(f, partition, cases[i].marker_epoch, 0, cases[i].version),
                         ERROR_NONE);
        partition_guard_end(&guard);
        assert_int_equal(guard.is_broken, cases[i].breaks);
    }
}
