/* SPDX-License-Identifier: Apache-2.0 */
/* The share coordinator through its five requests: fencing, loading, group commit, pruning. */
#include "base/memory.h"
#include "handle/memory_sweep.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"
#include "partition/handover.h"
#include "partition/state_log.h"
#include "tests/test.h"
#include "wire/api_delete_share_group_state.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_initialize_share_group_state.h"
#include "wire/api_read_share_group_state.h"
#include "wire/api_read_share_group_state_summary.h"
#include "wire/api_write_share_group_state.h"

#include <stdio.h>

enum { PRUNE_MS = 300000, AVAILABLE = 0, ACKNOWLEDGED = 2 };

typedef struct write_share_group_state_request_partition_data written;
typedef struct write_share_group_state_request_state_batch range;
typedef struct read_share_group_state_request_epoch_end epoch_end;

static struct uuid topic_id;
static int32_t setback_epoch; /* As reads name it. */

static void prepare(struct broker_fixture *f)
{
    fixture_raise_level(f);
    fixture_set(f, "share.coordinator.state.topic.num.partitions", "1");
    topic_id = fixture_topic(f, "jobs", 40)->id;
    (void)share_topic_partitions(&f->broker, true);
    simulated_executor_run_for(f->executor, 100);
}

static struct partition *state_partition(struct broker_fixture *f)
{
    return partition_table_find(f->broker.partitions, slice_of(SHARE_STATE_TOPIC), 0);
}

static struct partition_offsets state_offsets(struct broker_fixture *f)
{
    struct partition_offsets offsets;
    assert_int_equal(partition_offsets(state_partition(f), &offsets), ERROR_NONE);
    return offsets;
}

static void reload(struct broker_fixture *f)
{
    state_coordinator_resigned(f->broker.share_state->coordinator, 0);
    state_coordinator_elected(f->broker.share_state->coordinator, 0);
    simulated_executor_run_for(f->executor, 1000);
}

/* Gives the body the group "g" and one partition of "jobs", and yields that. */
#define ONE_PARTITION(body, arena, index)                                                          \
    ((body)->group_id = slice_of("g"), (body)->topics_count = 1,                                   \
     (body)->topics = arena_allocate(arena, sizeof *(body)->topics),                               \
     (body)->topics->topic_id = topic_id, (body)->topics->partitions_count = 1,                    \
     (body)->topics->partitions = arena_allocate(arena, sizeof *(body)->topics->partitions),       \
     (body)->topics->partitions->partition = (index), (body)->topics->partitions)

#define ERROR_OF(api)                                                                              \
    static int16_t api##_error(const void *answer)                                                 \
    {                                                                                              \
        return ((const struct api##_response *)answer)->results->partitions->error_code;           \
    }

ERROR_OF(initialize_share_group_state)
ERROR_OF(read_share_group_state)
ERROR_OF(write_share_group_state)
ERROR_OF(delete_share_group_state)
ERROR_OF(read_share_group_state_summary)

static enum error end(struct exchange *exchange, int16_t code)
{
    exchange_done(exchange);
    return error_from_kafka(code);
}

static enum error initialize(struct broker_fixture *f, int32_t index, int32_t epoch, int64_t start)
{
    struct exchange exchange;
    struct initialize_share_group_state_request *body =
        exchange_begin(f, &exchange, API_INITIALIZE_SHARE_GROUP_STATE, 0);
    ONE_PARTITION(body, &exchange.arena, index)->state_epoch = epoch;
    body->topics->partitions->start_offset = start;
    return end(&exchange, initialize_share_group_state_error(exchange_run(f, &exchange)));
}

static enum error delete_state(struct broker_fixture *f, int32_t index)
{
    struct exchange exchange;
    struct delete_share_group_state_request *body =
        exchange_begin(f, &exchange, API_DELETE_SHARE_GROUP_STATE, 0);
    (void)ONE_PARTITION(body, &exchange.arena, index);
    return end(&exchange, delete_share_group_state_error(exchange_run(f, &exchange)));
}

static void write_start(struct broker_fixture *f, struct exchange *exchange, written part)
{
    struct write_share_group_state_request *body =
        exchange_begin(f, exchange, API_WRITE_SHARE_GROUP_STATE, 1);
    *ONE_PARTITION(body, &exchange->arena, 0) = part;
    exchange_start(f, exchange);
}

static enum error write_end(struct broker_fixture *f, struct exchange *exchange)
{
    simulated_executor_run_until_idle(f->executor);
    return end(exchange, write_share_group_state_error(exchange_answer(exchange)));
}

static enum error write_state(struct broker_fixture *f, written part)
{
    struct exchange exchange;
    write_start(f, &exchange, part);
    return write_end(f, &exchange);
}

/* With state epoch 1 and leader epoch 0. */
#define WRITE(index, start, ...)                                                                   \
    ((written){.partition = (index),                                                               \
               .state_epoch = 1,                                                                   \
               .start_offset = (start),                                                            \
               .state_batches = (range[]){__VA_ARGS__},                                            \
               .state_batches_count = sizeof((range[]){__VA_ARGS__}) / sizeof(range)})

/* "EPOCH START FIRST-LAST:STATE*COUNT ...", or the error's name. */
static const char *read_beside_log(struct broker_fixture *f, int32_t index, int32_t leader_epoch,
                                   epoch_end *ends, uint32_t end_count)
{
    static char text[256];
    struct exchange exchange;
    struct read_share_group_state_request *body =
        exchange_begin(f, &exchange, API_READ_SHARE_GROUP_STATE, 0);
    ONE_PARTITION(body, &exchange.arena, index)->leader_epoch = leader_epoch;
    body->topics->partitions->epoch_ends = ends;
    body->topics->partitions->epoch_ends_count = end_count;
    body->topics->partitions->setback_epoch = setback_epoch;
    const struct read_share_group_state_response *answer = exchange_run(f, &exchange);
    const struct read_share_group_state_response_partition_result *part =
        answer->results->partitions;
    int at =
        snprintf(text, sizeof text, "%d %lld", part->state_epoch, (long long)part->start_offset);
    for (uint32_t i = 0; i < part->state_batches_count && i < 4; i++) {
        const struct read_share_group_state_response_state_batch *batch = &part->state_batches[i];
        at += snprintf(text + at, sizeof text - (size_t)at, " %lld-%lld:%d*%d",
                       (long long)batch->first_offset, (long long)batch->last_offset,
                       batch->delivery_state, batch->delivery_count);
    }
    if (part->cut_to != part->cut_from)
        (void)snprintf(text + at, sizeof text - (size_t)at, " cut %lld-%lld",
                       (long long)part->cut_from, (long long)part->cut_to);
    enum error error = end(&exchange, part->error_code);
    return error == ERROR_NONE ? text : error_name(error);
}

static const char *read_state(struct broker_fixture *f, int32_t index, int32_t leader_epoch)
{
    return read_beside_log(f, index, leader_epoch, NULL, 0);
}

static void expect_summary(struct broker_fixture *f, int32_t index, int64_t start,
                           int32_t completed)
{
    struct exchange exchange;
    struct read_share_group_state_summary_request *body =
        exchange_begin(f, &exchange, API_READ_SHARE_GROUP_STATE_SUMMARY, 1);
    (void)ONE_PARTITION(body, &exchange.arena, index);
    const struct read_share_group_state_summary_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->results->partitions->error_code, 0);
    assert_int_equal(answer->results->partitions->start_offset, start);
    assert_int_equal(answer->results->partitions->delivery_complete_count, completed);
    exchange_done(&exchange);
}

/* The first `count` partitions start at 0, and their leader has read that. */
static void open_partitions(struct broker_fixture *f, int32_t count)
{
    prepare(f);
    for (int32_t i = 0; i < count; i++) {
        assert_int_equal(initialize(f, i, 1, 0), ERROR_NONE);
        assert_string_equal(read_state(f, i, 0), "1 0");
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(state_is_merged_and_loaded_again)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 2);
    assert_int_equal(write_state(f, WRITE(0, 0, {0, 19, AVAILABLE, 1, 0, 0})), ERROR_NONE);
    written second = WRITE(0, 3, {10, 12, ACKNOWLEDGED, 2, 0, 0});
    second.delivery_complete_count = 3;
    assert_int_equal(write_state(f, second), ERROR_NONE);
    /* A write that was overtaken moves nothing back. */
    assert_int_equal(write_state(f, WRITE(0, 0, {0, 19, AVAILABLE, 1, 0, 0})), ERROR_NONE);
    assert_int_equal(delete_state(f, 1), ERROR_NONE);
    for (int round = 0; round < 2; round++, reload(f)) {
        assert_string_equal(read_state(f, 0, 0), "1 3 3-9:0*1 10-12:2*2 13-19:0*1");
        expect_summary(f, 0, 3, 3);
        assert_string_equal(read_state(f, 1, 0), "INVALID_REQUEST");
        expect_summary(f, 1, -1, -1);
    }
    assert_int_equal(delete_state(f, 1), ERROR_NONE);
}

TEST(epochs_fence_older_writers)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 1);
    written part = WRITE(0, 5, {7, 7, AVAILABLE, 1, 0, 0});
    assert_string_equal(read_state(f, 0, 4), "1 0");
    reload(f);
    assert_int_equal(write_state(f, part), ERROR_FENCED_LEADER_EPOCH);
    assert_string_equal(read_state(f, 0, 3), "FENCED_LEADER_EPOCH");
    part.leader_epoch = 4;
    assert_int_equal(write_state(f, part), ERROR_NONE);
    assert_int_equal(initialize(f, 0, 1, 0), ERROR_NONE); /* A late repetition. */
    assert_int_equal(initialize(f, 0, 0, 0), ERROR_FENCED_STATE_EPOCH);
    assert_string_equal(read_state(f, 0, 4), "1 5 7-7:0*1");
    assert_int_equal(initialize(f, 0, 2, 1), ERROR_NONE);
    assert_string_equal(read_state(f, 0, 4), "2 1");
    assert_int_equal(write_state(f, part), ERROR_FENCED_STATE_EPOCH);
    /* The group is made again, with the epoch that the leader still has. */
    assert_int_equal(delete_state(f, 0), ERROR_NONE);
    assert_int_equal(initialize(f, 0, 1, -1), ERROR_NONE);
    assert_int_equal(write_state(f, part), ERROR_FENCED_STATE_EPOCH);
    assert_string_equal(read_state(f, 0, 4), "1 -1");
}

TEST(bad_input_changes_nothing)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 1);
    int64_t log_end = state_offsets(f).log_end_offset;
    assert_int_equal(write_state(f, WRITE(0, 0, {5, 4, AVAILABLE, 1, 0, 0})),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(write_state(f, WRITE(0, 0, {-1, 4, AVAILABLE, 1, 0, 0})),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(write_state(f, WRITE(0, 0, {1, INT64_MAX, 0, 1, 0, 0})),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(write_state(f, WRITE(0, -2, {1, 1, AVAILABLE, 1, 0, 0})),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(write_state(f, WRITE(1, 0, {1, 1, AVAILABLE, 1, 0, 0})),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(initialize(f, -1, 1, 0), ERROR_INVALID_REQUEST);
    assert_int_equal(initialize(f, 1, 1, -2), ERROR_INVALID_REQUEST);
    assert_int_equal(initialize(f, 40, 1, 0), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(state_offsets(f).log_end_offset, log_end);
}

/* So many ranges of one offset each, with gaps between them. */
static enum error write_many(struct broker_fixture *f, int64_t first, uint32_t count)
{
    range *ranges = memory_allocate_array(count, sizeof *ranges);
    for (uint32_t i = 0; i < count; i++)
        ranges[i] = (range){first + 2 * (int64_t)i, first + 2 * (int64_t)i, ACKNOWLEDGED, 1, 0, 0};
    enum error error = write_state(
        f, (written){.state_epoch = 1, .state_batches = ranges, .state_batches_count = count});
    memory_free(ranges);
    return error;
}

TEST(the_ranges_of_a_key_are_limited)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 1);
    assert_int_equal(write_many(f, 1, STATE_RANGES_MAX + 1), ERROR_INVALID_REQUEST);
    assert_int_equal(write_many(f, 1, STATE_RANGES_MAX), ERROR_NONE);
    assert_int_equal(write_many(f, 1000000, 1), ERROR_INVALID_REQUEST);
    simulated_executor_run_for(f->executor, PRUNE_MS + 1000); /* The snapshot fits a batch. */
    reload(f);
    assert_string_equal(read_state(f, 0, 0), "1 0 1-1:2*1 3-3:2*1 5-5:2*1 7-7:2*1");
}

TEST(writes_of_one_turn_are_one_batch)
{
    struct broker_fixture *f = *state;
    struct exchange exchanges[20];
    open_partitions(f, 20);
    int64_t log_end = state_offsets(f).log_end_offset;
    for (int32_t i = 0; i < 20; i++)
        write_start(f, &exchanges[i], WRITE(i, i, {50, 59, ACKNOWLEDGED, 1, 0, 0}));
    while (exchanges[0].done == 0) {
        int64_t added = state_offsets(f).log_end_offset - log_end;
        assert_true(added == 0 || added == 20);
        assert_true(simulated_executor_step(f->executor));
    }
    assert_int_equal(state_offsets(f).high_watermark, log_end + 20);
    for (int32_t i = 0; i < 20; i++)
        assert_int_equal(write_end(f, &exchanges[i]), ERROR_NONE);
}

/* KAFKA-20845: what waits behind a failed write is not written, and memory follows the log. */
TEST(a_failed_write_takes_those_behind_it_along)
{
    struct broker_fixture *f = *state;
    struct exchange first, second;
    open_partitions(f, 1);
    partition_table_full(f->broker.partitions, true);
    write_start(f, &first, WRITE(0, 5, {7, 7, AVAILABLE, 1, 0, 0}));
    assert_true(simulated_executor_step(f->executor));
    partition_table_full(f->broker.partitions, false);
    write_start(f, &second, WRITE(0, 6, {8, 8, AVAILABLE, 1, 0, 0}));
    assert_int_equal(write_end(f, &first), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(write_end(f, &second), ERROR_COORDINATOR_NOT_AVAILABLE);
    simulated_executor_run_for(f->executor, 100);
    assert_string_equal(read_state(f, 0, 0), "1 0");
}

TEST(only_the_loaded_leader_answers)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    open_partitions(f, 1);
    write_start(f, &exchange, WRITE(0, 5, {7, 7, AVAILABLE, 1, 0, 0}));
    state_coordinator_resigned(f->broker.share_state->coordinator, 0);
    assert_int_equal(write_end(f, &exchange), ERROR_NOT_COORDINATOR);
    assert_string_equal(read_state(f, 0, 0), "COORDINATOR_LOAD_IN_PROGRESS");
    simulated_executor_run_for(f->executor, 100);
    partition_table_lease(f->broker.partitions, false);
    assert_string_equal(read_state(f, 0, 0), "NOT_COORDINATOR");
    partition_table_lease(f->broker.partitions, true);
    assert_string_equal(read_state(f, 0, 0), "1 0");

    struct partition *log =
        partition_table_find(f->broker.partitions, slice_of(SHARE_STATE_TOPIC), 0);
    (void)partition_hand_over(log, HANDOVER_SWITCH, partition_leader_epoch(log), 9);
    assert_string_equal(read_state(f, 0, 0), "NOT_COORDINATOR");
}

TEST(the_log_is_cut_behind_new_snapshots)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 3);
    for (int64_t i = 0; i < 600; i++)
        assert_int_equal(write_state(f, WRITE(0, i, {i + 1, i + 1, AVAILABLE, 1, 0, 0})),
                         ERROR_NONE);
    assert_int_equal(delete_state(f, 2), ERROR_NONE);
    simulated_executor_run_for(f->executor, PRUNE_MS + 1000);
    struct partition_offsets offsets = state_offsets(f);
    assert_int_equal(offsets.log_end_offset - offsets.log_start_offset, 2);
    simulated_executor_run_for(f->executor, 3 * (int64_t)PRUNE_MS); /* Idle state costs nothing. */
    assert_int_equal(state_offsets(f).log_end_offset, offsets.log_end_offset);
    reload(f);
    assert_string_equal(read_state(f, 0, 0), "1 599 599-600:0*1");
    assert_string_equal(read_state(f, 1, 0), "1 0");
    assert_string_equal(read_state(f, 2, 0), "INVALID_REQUEST");
}

/* The updates of partition 1 lie behind the cut, and their snapshot in front of it. */
TEST(many_bytes_bring_the_cut_forward)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 2);
    int64_t start = 0;
    while (state_offsets(f).log_start_offset == 0) {
        assert_true(++start < 100);
        assert_int_equal(write_many(f, 1, STATE_RANGES_MAX), ERROR_NONE);
        assert_int_equal(write_state(f, WRITE(1, start, {200, 200, AVAILABLE, 1, 0, 0})),
                         ERROR_NONE);
        simulated_executor_run_for(f->executor, 1);
        simulated_executor_run_until_idle(f->executor);
    }
    assert_true(start > 40);
    reload(f);
    expect_summary(f, 1, start, 0);
}

TEST(a_load_at_any_step_of_a_round_finds_the_same_state)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 1);
    for (int steps = 0; steps < 40; steps++) {
        assert_int_equal(initialize(f, 1, 1, 0), ERROR_NONE);
        assert_int_equal(delete_state(f, 1), ERROR_NONE);
        int64_t log_end = state_offsets(f).log_end_offset;
        struct partition_offsets now = {0};
        while (partition_offsets(state_partition(f), &now) != ERROR_NONE ||
               now.log_end_offset == log_end)
            assert_true(simulated_executor_step(f->executor));
        for (int i = 0; i < steps; i++)
            assert_true(simulated_executor_step(f->executor));
        reload(f);
        simulated_executor_run_until_idle(f->executor);
        assert_string_equal(read_state(f, 0, 0), "1 0");
        assert_string_equal(read_state(f, 1, 0), "INVALID_REQUEST");
    }
}

TEST(state_stays_in_the_trash_and_goes_with_its_topic)
{
    struct broker_fixture *f = *state;
    open_partitions(f, 2);
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_TRASH, .topic_id = topic_id, .deleted_by = slice_of("test")};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    simulated_executor_run_for(f->executor, PRUNE_MS + 1000);
    reload(f);
    assert_string_equal(read_state(f, 1, 0), "1 0");
    int64_t log_end = state_offsets(f).log_end_offset;
    command.kind = CATALOG_TOPIC_DELETE;
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    simulated_executor_run_for(f->executor, 2000);
    assert_int_equal(state_offsets(f).log_start_offset, log_end);
    assert_int_equal(state_offsets(f).log_end_offset, log_end + 2);
    assert_int_equal(delete_state(f, 1), ERROR_UNKNOWN_TOPIC_OR_PARTITION); /* It has no entry. */
}

TEST(keys_are_placed_as_in_kafka)
{
    struct broker_fixture *f = *state;
    struct slice keys[] = {slice_of("gr\xc3\xbcn:a:AAAAAAAAAAAAAAAAAAAAAQ:17"),
                           slice_of(":AAAAAAAAAAAAAAAAAAAAAQ:1"),
                           slice_of("g:AAAAAAAAAAAAAAAAAAAAAQ:"),
                           slice_of("g:AAAAAAAAAAAAAAAAAAAAAQ:2147483648"),
                           slice_of("g:AAAAAAAAAAAAAAAAAAAA?Q:1"),
                           SLICE_EMPTY};
    struct state_key key;
    assert_true(state_key_parse(keys[0], &key));
    assert_slice(key.group_id, "gr\xc3\xbcn:a");
    assert_int_equal(state_key_shard(&key, 1000003), state_log_partition_of(keys[0], 1000003));
    prepare(f);
    struct exchange exchange;
    struct find_coordinator_request *body = exchange_begin(f, &exchange, API_FIND_COORDINATOR, 6);
    body->key_type = 2;
    body->coordinator_keys = keys;
    body->coordinator_keys_count = sizeof keys / sizeof keys[0];
    const struct find_coordinator_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->coordinators[0].node_id, 1);
    for (uint32_t i = 1; i < answer->coordinators_count; i++)
        assert_kafka_error(answer->coordinators[i].error_code, ERROR_INVALID_REQUEST);
    exchange_done(&exchange);
}

TEST(clients_need_the_right_of_nodes)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    open_partitions(f, 1);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    struct delete_share_group_state_request *body =
        exchange_begin(f, &exchange, API_DELETE_SHARE_GROUP_STATE, 0);
    (void)ONE_PARTITION(body, &exchange.arena, 0);
    exchange.request.requester.principal = slice_of("User:ann");
    exchange.request.requester.client_host = slice_of("/10.0.0.7");
    exchange.request.requester.listener_name = "OUTSIDE";
    exchange.request.requester.peer_node_id = PEER_CLIENT;
    assert_int_equal(end(&exchange, delete_share_group_state_error(exchange_run(f, &exchange))),
                     ERROR_CLUSTER_AUTHORIZATION_FAILED);
    assert_string_equal(read_state(f, 0, 0), "1 0");
}

/* ---- memory ---- */

static void prepare_state(struct broker_fixture *f)
{
    open_partitions(f, 1);
    assert_int_equal(write_state(f, WRITE(0, 3, {5, 9, AVAILABLE, 1, 0, 0})), ERROR_NONE);
}

TEST(loading_and_pruning_survive_each_refused_allocation)
{
    struct broker_fixture *f = *state;
    prepare_state(f);
    for (long countdown = 0, fired = 1; fired; countdown++) {
        memory_fault_arm(countdown);
        reload(f);
        simulated_executor_run_for(f->executor, PRUNE_MS + 1000);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        (void)read_state(f, 0, 0); /* A request starts a load that could not start. */
        simulated_executor_run_for(f->executor, 100);
        assert_string_equal(read_state(f, 0, 0), "1 3 5-9:0*1");
        assert_int_equal(write_state(f, WRITE(0, 3, {5, 6, AVAILABLE, 1, 0, 0})), ERROR_NONE);
        assert_int_equal(write_state(f, WRITE(0, 3, {7, 9, AVAILABLE, 1, 0, 0})), ERROR_NONE);
    }
}

#define FILL(api, ...)                                                                             \
    static void fill_##api(struct broker_fixture *f, struct arena *arena, void *body)              \
    {                                                                                              \
        (void)f;                                                                                   \
        *ONE_PARTITION((struct api##_request *)body, arena, 0) =                                   \
            (struct api##_request_partition_data){__VA_ARGS__};                                    \
    }

static range swept_ranges[] = {{8, 12, ACKNOWLEDGED, 1, 0, 0}, {4, 8, AVAILABLE, 2, 0, 0}};

FILL(initialize_share_group_state, .partition = 1, .state_epoch = 1)
FILL(read_share_group_state, .leader_epoch = 1)
FILL(write_share_group_state, .state_epoch = 1, .state_batches = swept_ranges,
     .state_batches_count = 2)
FILL(delete_share_group_state, .partition = 0)
FILL(read_share_group_state_summary, .partition = 0)

#define SWEEP(key_, api)                                                                           \
    sweep_handler(&(struct swept){                                                                 \
        .key = (key_), .prepare = prepare_state, .fill = fill_##api, .error = api##_error})

TEST_WITH(requests_survive_each_refused_allocation, NULL, NULL)
{
    SWEEP(API_INITIALIZE_SHARE_GROUP_STATE, initialize_share_group_state);
    SWEEP(API_READ_SHARE_GROUP_STATE, read_share_group_state);
    SWEEP(API_WRITE_SHARE_GROUP_STATE, write_share_group_state);
    SWEEP(API_DELETE_SHARE_GROUP_STATE, delete_share_group_state);
    SWEEP(API_READ_SHARE_GROUP_STATE_SUMMARY, read_share_group_state_summary);
}

TEST(state_beyond_the_end_of_its_epoch_is_cut)
{
    struct broker_fixture *f = *state;
    struct {
        epoch_end ends[3]; /* The state is of epoch 2. */
        const char *kept, *cut;
    } cases[] = {
        {{{4, 90}, {2, 30}, {0, 5}}, "1 10 20-29:2*1", ""},
        {{{4, 90}, {2, 25}, {0, 5}}, "1 10 20-24:2*1", " cut 25-30"},
        {{{4, 90}, {1, 20}, {0, 5}}, "1 10", " cut 20-30"},
        {{{4, 90}, {3, 80}, {0, 5}}, "1 5", " cut 5-30"},
        {{{5, 90}, {4, 80}, {3, 0}}, "1 0", " cut 0-30"},
    };
    prepare(f);
    for (int32_t i = 0; i < (int32_t)(sizeof cases / sizeof *cases); i++) {
        char expected[64];
        written part = WRITE(i, 10, {20, 29, ACKNOWLEDGED, 1, 0, 0});
        part.leader_epoch = 2;
        assert_int_equal(initialize(f, i, 1, 8), ERROR_NONE);
        assert_string_equal(read_beside_log(f, i, 2, &(epoch_end){1, 0}, 1), "1 8");
        assert_int_equal(write_state(f, part), ERROR_NONE);
        assert_string_equal(read_beside_log(f, i, 2, &(epoch_end){1, 0}, 1), "1 10 20-29:2*1");
        (void)snprintf(expected, sizeof expected, "%s%s", cases[i].kept, cases[i].cut);
        assert_string_equal(read_beside_log(f, i, 6, cases[i].ends, 3), expected);
        assert_int_equal(write_state(f, part), ERROR_FENCED_LEADER_EPOCH);
        reload(f);
        assert_string_equal(read_beside_log(f, i, 6, cases[i].ends, 3), cases[i].kept);
    }
}

TEST(an_unread_start_and_a_log_that_comes_back_are_cut)
{
    struct broker_fixture *f = *state;
    written part = WRITE(0, 80, {85, 89, ACKNOWLEDGED, 1, 0, 0});
    part.leader_epoch = 2;
    prepare(f);
    assert_int_equal(initialize(f, 0, 1, 50), ERROR_NONE);
    reload(f);
    setback_epoch = 2;
    assert_string_equal(read_beside_log(f, 0, 2, &(epoch_end){0, 40}, 1), "1 40 cut 40-50");
    assert_int_equal(write_state(f, part), ERROR_NONE);
    reload(f);
    setback_epoch = 4;
    assert_string_equal(read_beside_log(f, 0, 4, &(epoch_end){0, 100}, 1), "1 40 cut 40-90");
    setback_epoch = 0;
}
