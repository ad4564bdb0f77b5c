/* SPDX-License-Identifier: Apache-2.0 */
/* Watches over a simulated broker that holds Fetches as Kafka does: how soon they are woken, and
 * how many requests and connections they cost. */
#include "foreign/watch.h"

#include "base/memory.h"
#include "catalog/mirror.h"
#include "handle/broker.h"
#include "sim/simulated_executor.h"
#include "tests/test.h"
#include "wire/api_fetch.h"
#include "wire/call.h"

enum { PARTITIONS = 1000, NODES = 2, LANES_MAX = 5 };

static const struct uuid topic_id = {{7}};

struct held {
    struct call *call; /* NULL: the lane is free. */
    struct timer timer;
};

struct watcher {
    struct foreign_watch watch;
    int wakes;
};

static struct world {
    struct simulated_executor *simulated;
    struct broker broker;
    struct foreign foreign;
    struct caller caller;
    struct watches *watches;
    struct watcher watchers[PARTITIONS];

    int32_t leader;
    int64_t ends[PARTITIONS];
    int64_t open_records; /* Behind the stable end of each partition. */
    enum error link_error, partition_error;
    int32_t throttle_ms;
    bool answers_by_name, never_waits;
    struct held held[NODES][LANES_MAX];
    int requests, partitions_sent, doubts;
} world;

/* ---- the broker ---- */

static bool has_news(const struct call *call)
{
    const struct fetch_request *body = call->body;
    int64_t open = body->isolation_level == 0 ? world.open_records : 0;
    for (uint32_t i = 0; i < body->topics[0].partitions_count; i++) {
        const struct fetch_request_fetch_partition *asked = &body->topics[0].partitions[i];
        if (world.ends[asked->partition] + open > asked->fetch_offset)
            return true;
    }
    return world.never_waits || world.partition_error != ERROR_NONE || world.throttle_ms > 0;
}

static void response_make(struct call *call)
{
    const struct fetch_request_fetch_topic *asked =
        ((const struct fetch_request *)call->body)->topics;
    long countdown = memory_fault_pause();
    struct fetch_response *response = arena_allocate(&call->arena, sizeof *response);
    struct fetch_response_fetchable_topic_response *topic =
        arena_allocate(&call->arena, sizeof *topic);
    topic->partitions =
        arena_allocate_array(&call->arena, asked->partitions_count, sizeof *topic->partitions);
    memory_fault_resume(countdown);
    if (world.answers_by_name)
        topic->topic = slice_of("orders");
    else
        topic->topic_id = asked->topic_id;
    for (uint32_t i = 0; i < asked->partitions_count; i++) {
        int32_t index = asked->partitions[i].partition;
        topic->partitions[topic->partitions_count++] = (struct fetch_response_partition_data){
            .partition_index = index,
            .error_code = error_to_kafka(world.partition_error),
            .last_stable_offset = world.ends[index],
            .high_watermark = world.ends[index] + world.open_records,
        };
    }
    response->throttle_time_ms = world.throttle_ms;
    response->responses = topic;
    response->responses_count = world.throttle_ms == 0;
    call->response = response;
}

static void held_end(struct held *held, enum error error)
{
    struct call *call = held->call;
    held->call = NULL;
    executor_timer_stop(world.broker.executor, &held->timer);
    if (error == ERROR_NONE)
        response_make(call);
    call_complete(world.broker.executor, call, error);
}

static void held_due(struct timer *timer)
{
    held_end(container_of(timer, struct held, timer), world.link_error);
}

static void broker_look(void)
{
    for (int i = 0; i < NODES * LANES_MAX; i++) {
        struct held *held = &world.held[i / LANES_MAX][i % LANES_MAX];
        if (held->call != NULL && (world.link_error != ERROR_NONE || has_news(held->call)))
            executor_timer_start(world.broker.executor, &held->timer, 1);
    }
}

static void fetch_start(struct caller *caller, struct call *call)
{
    const struct fetch_request *body = call->body;
    (void)caller;
    assert_in_range(call->lane, 1, LANES_MAX - 1);
    assert_int_equal(body->topics_count, 1);
    assert_true(slice_equals(body->topics[0].topic, slice_of("orders")));
    struct held *held = &world.held[call->node_id][call->lane];
    assert_null(held->call);
    *held = (struct held){.call = call, .timer.fire = held_due};
    world.requests++;
    world.partitions_sent += (int)body->topics[0].partitions_count;
    bool is_due = world.link_error != ERROR_NONE || has_news(call);
    executor_timer_start(world.broker.executor, &held->timer, is_due ? 1 : body->max_wait_ms);
}

static void fetch_cancel(struct caller *caller, struct call *call)
{
    (void)caller;
    if (world.held[call->node_id][call->lane].call == call)
        held_end(&world.held[call->node_id][call->lane], ERROR_INTERRUPTED);
}

/* ---- the cluster ---- */

static void target_provide(struct broker *broker, const struct client_target *target)
{
    (void)broker;
    assert_int_equal(target->kind, CLIENT_TO_LEADER);
}

static void target_doubt(struct broker *broker, const struct client_target *target,
                         enum error error)
{
    target_provide(broker, target);
    assert_true(error_is_retriable(error));
    world.doubts++;
}

static void partition_update(void *context, struct catalog_partition *partition)
{
    (void)context;
    partition->leader = world.leader;
}

static void leader_set(int32_t leader)
{
    struct reported_topic topic = {.name = slice_of("orders"),
                                   .id = topic_id,
                                   .partition_count = PARTITIONS,
                                   .update = partition_update};
    world.leader = leader;
    assert_int_equal(catalog_mirror_topic(world.broker.catalog, &topic), ERROR_NONE);
    catalog_mirror_commit(world.broker.catalog);
}

static int set_up(void **state)
{
    static const struct caller_ops caller_ops = {.start = fetch_start, .cancel = fetch_cancel};
    (void)state;
    world = (struct world){
        .simulated = simulated_executor_new(1, NULL),
        .foreign.backend = {.target_provide = target_provide, .target_doubt = target_doubt},
        .caller.ops = &caller_ops};
    world.broker.executor = simulated_executor_seam(world.simulated);
    world.broker.foreign = &world.foreign;
    world.broker.caller = &world.caller;
    assert_int_equal(catalog_new(world.broker.executor, &world.broker.catalog), ERROR_NONE);
    leader_set(0);
    world.watches = watches_new(&world.broker);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    watches_stop(world.watches);
    simulated_executor_run_until_idle(world.simulated);
    assert_true(watches_are_idle(world.watches));
    watches_free(world.watches);
    for (int i = 0; i < PARTITIONS; i++)
        assert_null(world.watchers[i].watch.state);
    catalog_free(world.broker.catalog);
    simulated_executor_free(world.simulated);
    return 0;
}

FIXTURE(set_up, tear_down);

/* ---- the owners ---- */

static void woken(struct foreign_watch *watch)
{
    container_of(watch, struct watcher, watch)->wakes++;
}

static struct watcher *watcher_make(int number, int32_t partition, int64_t offset)
{
    world.watchers[number] = (struct watcher){
        .watch = {.topic_id = topic_id, .partition = partition, .offset = offset, .woken = woken}};
    return &world.watchers[number];
}

static struct watcher *watch(int32_t partition)
{
    struct watcher *watcher = watcher_make(partition, partition, world.ends[partition]);
    assert_int_equal(watches_add(world.watches, &watcher->watch), ERROR_NONE);
    return watcher;
}

static void run(int64_t ms)
{
    simulated_executor_run_for(world.simulated, ms);
}

static void append(int32_t partition)
{
    world.ends[partition]++;
    broker_look();
}

static void append_wakes(struct watcher *watcher, int64_t within_ms)
{
    assert_int_equal(watcher->wakes, 0);
    append(watcher->watch.partition);
    run(within_ms);
    assert_int_equal(watcher->wakes, 1);
    assert_int_equal(watcher->watch.end_offset, world.ends[watcher->watch.partition]);
}

/* ---- tests ---- */

TEST(a_thousand_quiet_watches_cost_few_requests)
{
    for (int32_t i = 0; i < PARTITIONS; i++) {
        (void)watch(i);
        run(i % 2);
    }
    run(15000);
    assert_in_range(world.requests, 1, 300);
    world.requests = 0;
    run(600000);
    assert_in_range(world.requests, 1, 61);
    append_wakes(&world.watchers[617], 3);
    for (int32_t i = 0; i < PARTITIONS; i++)
        assert_int_equal(world.watchers[i].wakes, i == 617);
}

TEST(renewed_watches_are_served_at_once)
{
    world.answers_by_name = true;
    for (int32_t i = 0; i < 3; i++)
        (void)watch(i);
    for (int round = 0; round < 300; round++) {
        run(round % 7 * 50);
        append_wakes(&world.watchers[round % 3], 3);
        run(round % 5); /* The owner reads. */
        (void)watch(round % 3);
    }
    assert_in_range(world.requests, 300, 340);
}

TEST(a_busy_partition_does_not_resend_the_quiet_ones)
{
    for (int32_t i = 0; i < PARTITIONS; i++)
        (void)watch(i);
    run(100);
    world.partitions_sent = 0;
    for (int round = 0; round < 200; round++) {
        append_wakes(&world.watchers[5], 3);
        (void)watch(5);
    }
    assert_in_range(world.partitions_sent, 200, PARTITIONS + 400);
}

TEST(a_new_watch_does_not_wait_for_a_pending_fetch)
{
    (void)watch(0);
    run(100);
    append_wakes(watch(1), 3);
    append_wakes(watch(2), 5);
    (void)watch(3);
    run(1000);
    append_wakes(watch(4), 105);
}

TEST(watches_of_one_partition_have_their_own_offsets)
{
    world.ends[0] = 10;
    world.open_records = 3;
    struct watcher *at_end = watch(0), *behind = watcher_make(1, 0, 4);
    struct watcher *dirty = watcher_make(2, 0, 10), *stopped = watcher_make(3, 0, 10);
    assert_false(watches_know_end(world.watches, &at_end->watch));
    run(3000);
    assert_true(watches_know_end(world.watches, &at_end->watch));
    assert_false(watches_know_end(world.watches, &behind->watch));
    dirty->watch.read_uncommitted = true;
    for (int i = 1; i <= 3; i++)
        assert_int_equal(watches_add(world.watches, &world.watchers[i].watch), ERROR_NONE);
    watches_remove(&stopped->watch);
    run(3);
    assert_int_equal(behind->watch.end_offset, 10);
    assert_int_equal(dirty->watch.end_offset, 13);
    append_wakes(at_end, 3);
    assert_int_equal(behind->wakes + dirty->wakes + stopped->wakes, 2);
    run(10000);
    world.requests = 0;
    run(60000);
    assert_int_equal(world.requests, 0); /* Nothing is watched. */
}

TEST(a_watch_outlasts_an_outage)
{
    struct watcher *watcher = watch(0);
    run(100);
    world.link_error = ERROR_LEADER_NOT_AVAILABLE;
    broker_look();
    run(3600000);
    assert_in_range(world.requests, 3000, 3700);
    assert_true(world.doubts >= 3000);
    world.link_error = ERROR_NONE;
    append_wakes(watcher, 1005);
}

TEST(a_watch_is_woken_when_its_owner_has_to_look)
{
    for (int cause = 0; cause < 7; cause++) {
        struct watcher *watcher = watch(cause);
        run(5000);
        assert_int_equal(watcher->wakes, 0);
        world.link_error = cause == 0   ? ERROR_SASL_AUTHENTICATION_FAILED
                           : cause == 1 ? ERROR_REQUEST_TIMED_OUT
                                        : ERROR_NONE;
        world.partition_error = cause == 2 ? ERROR_TOPIC_AUTHORIZATION_FAILED : ERROR_NONE;
        if (cause >= 3 && cause <= 5)
            leader_set(cause == 3 ? 1 : cause == 4 ? -1 : 0);
        if (cause == 6) {
            catalog_mirror_topic_remove(world.broker.catalog,
                                        catalog_topic_find_id(world.broker.catalog, &topic_id));
            catalog_mirror_commit(world.broker.catalog);
        }
        broker_look();
        run(3);
        assert_int_equal(watcher->wakes, 1);
        assert_int_equal(watcher->watch.end_offset, -1);
        world.link_error = world.partition_error = ERROR_NONE;
    }
    struct watcher *late = watch(9);
    run(0);
    assert_int_equal(late->wakes, 1);
}

TEST(a_broker_that_throttles_or_never_waits_is_spared)
{
    struct watcher *watcher = watch(0);
    world.throttle_ms = 5000;
    run(20000);
    assert_in_range(world.requests, 4, 5);
    world.throttle_ms = 0;
    world.never_waits = true;
    run(20000);
    assert_in_range(world.requests, 20, 35);
    append_wakes(watcher, 1005);
}

TEST(a_watch_that_is_accepted_is_woken_whatever_memory_is_refused)
{
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct watcher *watcher = watcher_make(0, 0, 0);
        memory_fault_arm(countdown);
        enum error error = watches_add(world.watches, &watcher->watch);
        append(0);
        run(100);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(watcher->wakes, error == ERROR_NONE);
        (void)tear_down(state);
        (void)set_up(state);
    }
}
