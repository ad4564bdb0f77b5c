/* SPDX-License-Identifier: Apache-2.0 */
/* Additions that wait share one write with each other, and with the last transaction's COMPLETE. */
#include "base/memory.h"
#include "partition/state_log.h"
#include "sim/settled.h"
#include "tests/test.h"
#include "transaction/hold.h"
#include "transaction/state.h"
#include "transaction/transaction_fixture.h"

enum { PARTITIONS = 12, STATE_AT = 16 /* In a record's value. */ };

struct waiter {
    struct transaction_request request;
    struct transaction_partition partition;
    bool is_done;
};

static void answered(struct transaction_request *request)
{
    struct waiter *waiter = container_of(request, struct waiter, request);
    assert_false(waiter->is_done);
    waiter->is_done = true;
}

static void start(struct node *node, struct waiter *waiter, enum transaction_request_kind kind,
                  struct producer producer, int32_t partition)
{
    *waiter = (struct waiter){.partition = {slice_of("orders"), partition},
                              .request = {.kind = kind,
                                          .transactional_id = copier(),
                                          .producer_id = producer.id,
                                          .producer_epoch = producer.epoch,
                                          .version = producer.version,
                                          .commits = true,
                                          .waits = true,
                                          .timeout_ms = TIMEOUT_MS,
                                          .partitions = &waiter->partition,
                                          .partition_count = 1,
                                          .fresh_producer_id = -1,
                                          .done = answered}};
    transaction_request_start(node->coordinator, &waiter->request);
}

static void assert_answer(const struct waiter *waiter, enum error expected)
{
    assert_true(waiter->is_done);
    assert_error(waiter->request.error, expected);
}

/* A new instance whose transaction waits for its marker. */
static struct producer prepared(struct node *node, int8_t version, bool commits)
{
    struct producer producer = {-1, -1, version};
    node->holds_deliveries = false;
    if (initialise(node, &producer) != ERROR_NONE) /* It has aborted an open transaction. */
        assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "earlier", 0), ERROR_NONE);
    node->holds_deliveries = true;
    assert_error(end(node, &producer, commits), ERROR_NONE);
    return producer;
}

static void markers_arrive(struct node *node)
{
    node->holds_deliveries = false;
    deliver_all(node, ERROR_NONE);
}

struct history {
    struct state_log_reader reader;
    int64_t batch_offset;
    char text[1024];
};

static enum error history_add(struct state_log_reader *reader, const struct batch_header *header,
                              const struct record *record)
{
    struct history *history = container_of(reader, struct history, reader);
    size_t size = strlen(history->text);
    (void)snprintf(history->text + size, sizeof history->text - size, "%c%s",
                   header->base_offset == history->batch_offset ? '+' : ' ',
                   transaction_state_name(record->value.data[STATE_AT]));
    history->batch_offset = header->base_offset;
    return ERROR_NONE;
}

/* Each word is a batch. An id has one batch on its way at a time, so each is a serial write. */
static void assert_last_writes(struct node *node, const char *expected)
{
    struct log_lookup lookup = {0};
    struct history history = {
        .reader = {.partitions = node->table,
                   .topic = "__transaction_state",
                   .partition = state_log_partition_of(copier(), STATE_PARTITIONS),
                   .lookup = &lookup,
                   .apply = history_add},
        .batch_offset = -1};
    struct partition *log = transaction_log_of(transaction_find(node->coordinator, copier()));
    for (enum state_log_progress progress;
         (progress = state_log_read(&history.reader)) != STATE_LOG_LOADED;)
        assert_true(settled_again(log, &lookup) || progress == STATE_LOG_MOVED);
    assert_true(strlen(history.text) > strlen(expected));
    assert_string_equal(history.text + strlen(history.text) - strlen(expected), expected);
}

FIXTURE(node_setup, node_teardown);

TEST(the_next_transaction_begins_with_one_write)
{
    struct node *node = *state;
    struct waiter waiters[PARTITIONS];
    for (int round = 0; round < 4; round++) {
        bool commits = round % 2 == 0;
        struct producer producer = prepared(node, round < 2 ? 0 : 2, commits);
        for (int i = 0; i < PARTITIONS; i++)
            start(node, &waiters[i], TRANSACTION_ADD, producer, i);
        node_run(node, 100);
        markers_arrive(node);
        assert_state(node, commits ? "PrepareCommit" : "PrepareAbort", producer.epoch, 1);
        assert_false(waiters[0].is_done);
        node_run(node, 0);
        for (int i = 0; i < PARTITIONS; i++)
            assert_answer(&waiters[i], ERROR_NONE);
        assert_state(node, "Ongoing", producer.epoch, PARTITIONS);
        assert_last_writes(node, commits ? "PrepareCommit CompleteCommit+Ongoing"
                                         : "PrepareAbort CompleteAbort+Ongoing");
    }
}

TEST(additions_behind_a_write_share_the_next)
{
    struct node *node = *state;
    struct waiter waiters[PARTITIONS];
    struct producer producer = {-1, -1, 2};
    assert_error(initialise(node, &producer), ERROR_NONE);
    for (int i = 0; i < PARTITIONS; i++)
        start(node, &waiters[i], TRANSACTION_ADD, producer, i);
    node_run(node, 0);
    assert_state(node, "Ongoing", 0, PARTITIONS);
    assert_last_writes(node, "Empty Ongoing Ongoing");
}

TEST(a_fenced_addition_joins_no_write)
{
    struct node *node = *state;
    struct waiter waiters[2];
    for (int late = 0; late < 2; late++) {
        struct producer producer = prepared(node, 2, true);
        struct producer fenced = {producer.id, (int16_t)(producer.epoch - 1), 2};
        for (int i = 0; i < 2; i++)
            start(node, &waiters[i], TRANSACTION_ADD, i == late ? fenced : producer, i);
        markers_arrive(node);
        node_run(node, 0);
        assert_answer(&waiters[late], ERROR_PRODUCER_FENCED);
        assert_answer(&waiters[1 - late], ERROR_NONE);
        assert_state(node, "Ongoing", producer.epoch, 1);
    }
}

/* In the classic flow the repeated EndTxn would commit the next transaction. */
TEST(no_addition_overtakes_a_repeated_end)
{
    struct node *node = *state;
    struct waiter repeated, addition;
    struct producer producer = prepared(node, 0, true);
    start(node, &repeated, TRANSACTION_END, producer, 0);
    start(node, &addition, TRANSACTION_ADD, producer, 0);
    markers_arrive(node);
    node_run(node, 0);
    assert_answer(&repeated, ERROR_NONE);
    assert_answer(&addition, ERROR_NONE);
    assert_last_writes(node, "Empty Ongoing PrepareCommit CompleteCommit Ongoing");
}

TEST(no_addition_overtakes_a_new_instance)
{
    struct node *node = *state;
    struct waiter before, instance, behind;
    struct producer producer = prepared(node, 0, true);
    start(node, &before, TRANSACTION_ADD, producer, 0);
    start(node, &instance, TRANSACTION_INITIALISE, nobody, 0);
    start(node, &behind, TRANSACTION_ADD, producer, 1);
    markers_arrive(node);
    node_run(node, 0);
    assert_answer(&before, ERROR_NONE);
    assert_answer(&instance, ERROR_NONE);
    assert_answer(&behind, ERROR_PRODUCER_FENCED);
    assert_last_writes(node, "CompleteCommit+Ongoing PrepareAbort CompleteAbort Empty");
}

TEST(the_last_epoch_hands_over_to_a_new_producer_id)
{
    struct node *node = *state;
    struct waiter waiter;
    struct producer producer = {-1, -1, 2};
    assert_error(initialise(node, &producer), ERROR_NONE);
    producer.epoch = INT16_MAX - 1;
    transaction_find(node->coordinator, copier())->record.producer_epoch = producer.epoch;
    assert_error(add(node, &producer, "earlier", 0), ERROR_NONE);
    node->holds_deliveries = true;
    assert_error(end(node, &producer, true), ERROR_NONE);
    start(node, &waiter, TRANSACTION_ADD, producer, 0);
    markers_arrive(node);
    node_run(node, 0);
    assert_last_writes(node, "CompleteCommit+Ongoing");
    node_restart(node);
    assert_state(node, "Ongoing", 0, 1);
    assert_error(end(node, &producer, true), ERROR_NONE);
}

TEST(the_next_transaction_has_its_own_timeout)
{
    struct node *node = *state;
    struct waiter waiter;
    struct producer producer = prepared(node, 0, true);
    node_run(node, TIMEOUT_MS);
    start(node, &waiter, TRANSACTION_ADD, producer, 0);
    markers_arrive(node);
    node_run(node, TIMEOUT_MS - 1);
    assert_state(node, "Ongoing", 0, 1);
    node_run(node, TIMEOUT_CHECK_MS + 2);
    assert_state(node, "CompleteAbort", 1, 0);
}

TEST(a_hold_waits_for_the_markers_only)
{
    struct node *node = *state;
    struct waiter waiter;
    struct producer producer = prepared(node, 2, true);
    start(node, &waiter, TRANSACTION_ADD, producer, 0);
    transaction_hold_begin(node->coordinator);
    assert_false(transaction_commits_are_complete(node->coordinator));
    markers_arrive(node);
    assert_true(transaction_commits_are_complete(node->coordinator));
    node_run(node, 0);
    assert_answer(&waiter, ERROR_NONE);
    assert_true(transaction_hold_end(node->coordinator));
    node->holds_deliveries = true;
    assert_error(end(node, &producer, true), ERROR_NONE);
    assert_false(transaction_commits_are_complete(node->coordinator));
}

/* Fails the coordinator after each event of the write. In the classic flow a repeated marker would
 * end the next transaction, so it may come only if that was not acknowledged. */
static void failovers_sweep(struct node *node, void (*fail_over)(struct node *node))
{
    int repetitions = 0;
    bool was_answered = false;
    for (int steps = 0; !was_answered; steps++) {
        struct waiter waiter;
        struct producer producer = prepared(node, 0, true);
        start(node, &waiter, TRANSACTION_ADD, producer, 0);
        markers_arrive(node);
        int delivered = node->delivered;
        for (int i = 0; i < steps && !waiter.is_done; i++)
            assert_true(simulated_executor_step(node->disk.time));
        was_answered = waiter.is_done;
        fail_over(node);
        node_run(node, 0);
        assert_true(waiter.is_done);
        if (node->delivered == delivered) {
            assert_state(node, "Ongoing", producer.epoch, 1);
            continue;
        }
        repetitions++;
        assert_int_not_equal(waiter.request.error, ERROR_NONE);
        assert_state(node, "CompleteCommit", producer.epoch, 0);
    }
    assert_true(repetitions > 0);
}

TEST(a_power_cut_repeats_no_marker_into_the_next_transaction)
{
    failovers_sweep(*state, node_crash);
}

static void elect_again(struct node *node)
{
    node_resign(node);
    node_run(node, 0);
    node_lead(node);
    node_load(node);
}

TEST(an_election_repeats_no_marker_into_the_next_transaction)
{
    failovers_sweep(*state, elect_again);
}

/* Each allocation of the write is refused once. */
TEST(a_refused_write_still_completes_the_last_transaction)
{
    struct node *node = *state;
    int refusals = 0;
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        struct waiter waiters[2];
        struct producer producer = prepared(node, 2, true);
        int delivered = node->delivered;
        for (int i = 0; i < 2; i++)
            start(node, &waiters[i], TRANSACTION_ADD, producer, i);
        memory_fault_arm(countdown);
        markers_arrive(node);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        node_run(node, 1000);
        bool is_added = waiters[0].request.error == ERROR_NONE;
        for (int i = 0; i < 2; i++)
            assert_answer(&waiters[i], is_added ? ERROR_NONE : ERROR_COORDINATOR_NOT_AVAILABLE);
        assert_state(node, is_added ? "Ongoing" : "CompleteCommit", producer.epoch,
                     is_added ? 2 : 0);
        assert_int_equal(node->delivered, delivered + 1);
        refusals += !is_added;
    }
    assert_true(refusals > 0);
}
