/* SPDX-License-Identifier: Apache-2.0 */
/* A partition whose log is being opened or is lent, and look-ups that the log overtakes. */
#include "partition_fixture.h"

#include "partition/replica.h"
#include "sim/settled.h"
#include "tests/test.h"

static enum error untouched(struct log_loan *loan, struct log *log)
{
    (void)loan;
    return log == NULL ? ERROR_NOT_FOUND : ERROR_NONE;
}

static void returned(struct log_loan *loan, struct partition *partition, enum error error)
{
    (void)loan, (void)partition;
    assert_int_equal(error, ERROR_NONE);
}

static void lend(struct partition *partition, struct log_loan *loan)
{
    static const struct log_loan_kind kind = {.run = untouched, .done = returned};
    loan_now(partition, loan, &kind);
}

static void expect(struct fixture_append *append, enum error error, int64_t base_offset)
{
    assert_int_equal(append->done, 1);
    assert_int_equal(append->append.error, error);
    assert_int_equal(append->append.base_offset, base_offset);
    fixture_append_done(append);
}

static struct partition *filled(struct partition_fixture *f, int count)
{
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < count; i++)
        (void)fixture_append_one(f, partition);
    return partition;
}

/* *ret_base: of the first batch. */
static enum error read_at(struct partition *partition, int64_t offset, struct log_lookup *lookup,
                          int64_t *ret_base)
{
    struct log_slice slice = {0};
    struct partition_offsets offsets;
    enum error error = partition_read_local(partition, offset, 1000, true,
                                            PARTITION_READ_UNCOMMITTED, lookup, &slice, &offsets);
    *ret_base = slice.size > 0 ? slice.base_offset : -1;
    log_slice_release(&slice);
    return error;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(appends_wait_for_a_lent_log_in_their_order)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 1);
    struct fixture_append first, second, repeated;
    struct log_loan loan;
    lend(partition, &loan);
    fixture_produce_start(partition, &first, 7, 0, 2);
    fixture_produce_start(partition, &second, 7, 2, 1);
    fixture_produce_start(partition, &repeated, 7, 0, 2);
    fixture_run(f);
    expect(&first, ERROR_NONE, 1);
    expect(&second, ERROR_NONE, 3);
    expect(&repeated, ERROR_NONE, 1);
}

/* Twenty times: which of the two ends first is the seed's choice. */
TEST(a_sync_that_ends_during_a_loan_counts)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 1);
    for (int i = 1; i <= 20; i++) {
        struct fixture_append append;
        struct log_loan loan;
        fixture_append_start(f, partition, &append, 1, -1, FIXTURE_WAIT_MS);
        fixture_run_tasks(f);
        assert_true(partition->syncing);
        lend(partition, &loan);
        fixture_run(f);
        expect(&append, ERROR_NONE, i);
    }
}

TEST(nothing_is_stored_behind_an_append_that_timed_out)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 1);
    struct fixture_append hasty, patient;
    struct log_loan loan;
    simulated_executor_work_takes(f->events, 40000);
    lend(partition, &loan);
    fixture_append_queue(partition, &hasty, 1, 1, 0);
    fixture_append_queue(partition, &patient, 1, 1, FIXTURE_WAIT_MS);
    simulated_executor_work_takes(f->events, 2);
    fixture_run(f);
    expect(&hasty, ERROR_REQUEST_TIMED_OUT, -1);
    expect(&patient, ERROR_REQUEST_TIMED_OUT, -1);
    assert_int_equal(fixture_end(partition), 1);
}

TEST(bytes_that_wait_for_a_log_are_bounded)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 0);
    struct fixture_append first, second;
    fixture_append_large(partition, &first, 33 << 20);
    fixture_append_large(partition, &second, 33 << 20);
    assert_int_equal(second.append.error, ERROR_REQUEST_TIMED_OUT);
    partition_remove(partition);
    fixture_run(f);
    expect(&first, ERROR_UNKNOWN_TOPIC_OR_PARTITION, -1);
    expect(&second, ERROR_REQUEST_TIMED_OUT, -1);
    assert_int_equal(f->table->queued_bytes, 0);
}

TEST(a_lent_log_is_deleted_before_its_successor_is_made)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 3);
    struct log_loan loan;
    lend(partition, &loan);
    partition_remove(partition);
    assert_int_equal(fixture_append_one(f, fixture_assign(f, "orders", 2, 0)), 0);
    assert_string_equal(f->reported, "");
}

TEST(a_failed_opening_is_told_to_who_waited_and_tried_again_for_the_next)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 0);
    simulated_storage_limit(f->disk, 0);
    assert_int_equal(settled_open(partition), ERROR_DISK_FULL);
    assert_true(partition_table_idle(f->table));
    simulated_storage_limit(f->disk, UINT64_MAX);
    assert_int_equal(settled_open(partition), ERROR_NONE);
}

TEST(a_reader_that_keeps_up_asks_the_disk_once)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 1);
    struct log_lookup lookup = {0};
    int64_t base;
    assert_int_equal(read_at(partition, 0, &lookup, &base), ERROR_PENDING);
    assert_true(settled_again(partition, &lookup));
    for (int64_t offset = 0; offset < 200; offset = fixture_append_one(f, partition)) {
        assert_int_equal(read_at(partition, offset, &lookup, &base), ERROR_NONE);
        assert_int_equal(base, offset);
    }
    assert_int_equal(read_at(partition, 100, &lookup, &base), ERROR_PENDING);
    log_lookup_end(&lookup);
}

TEST(an_answer_from_before_a_truncation_is_not_believed)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 5);
    struct fixture_append append;
    struct log_lookup lookup = {0};
    int64_t base;
    assert_int_equal(read_at(partition, 4, &lookup, &base), ERROR_PENDING);
    assert_true(settled_again(partition, &lookup));
    assert_int_equal(OUTSIDE(log_truncate(partition->log, 2)), ERROR_NONE);
    partition->high_watermark = 2;
    fixture_append_start(f, partition, &append, 9, -1, FIXTURE_WAIT_MS);
    for (int i = 0; i < 100; i++) /* It is not among the recent batches any more. */
        (void)fixture_append_one(f, partition);
    expect(&append, ERROR_NONE, 2);

    do
        (void)read_at(partition, 4, &lookup, &base);
    while (settled_again(partition, &lookup));
    assert_int_equal(base, 2);
}

static void never(struct log_lookup *lookup)
{
    (void)lookup;
    fail();
}

TEST(a_question_outlives_its_request_and_its_log)
{
    struct partition_fixture *f = *state;
    struct partition *partition = filled(f, 5);
    struct log_lookup lookup = {0};
    int64_t base;
    assert_int_equal(read_at(partition, 2, &lookup, &base), ERROR_PENDING);
    assert_true(log_lookup_wait(&lookup, simulated_executor_seam(f->events), never));
    log_lookup_end(&lookup);
    partition_remove(partition);
    fixture_run(f);
    assert_true(partition_table_idle(f->table));
}
