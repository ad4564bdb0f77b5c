/* SPDX-License-Identifier: Apache-2.0 */
/* Committed offsets after a setback. Node 1 coordinates. The topic is on nodes 2 and 3, and the
 * test answers for their logs. */
#include "client/group_logs.h"

#include "base/memory.h"
#include "client/peer_fixture.h"
#include "group/group.h"
#include "log/epoch_cache.h"
#include "tests/test.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_offset_for_leader_epoch.h"

#include <stdio.h>

enum { PRODUCER_ID = 7, WAITS = -2 };

static struct rig {
    struct broker_fixture *f;
    struct peers peers;
    struct group_logs *logs;
    struct partition_reporter reporter;
    struct epoch_cache epochs; /* Of the leader's log. */
    int reports;
    char report[600];
} rig;

static void reported(struct partition_reporter *reporter, int level, const char *event,
                     const char *topic, int32_t partition, const char *detail)
{
    (void)reporter, (void)level;
    rig.reports++;
    (void)snprintf(rig.report, sizeof rig.report, "%s %s/%d %s", event, topic, partition, detail);
}

static void run(int64_t ms)
{
    simulated_executor_run_for(rig.f->executor, ms);
}

static struct catalog_partition orders(void)
{
    return fixture_partition(rig.f, "orders", 0);
}

static struct uuid orders_id(void)
{
    return catalog_topic_find(rig.f->broker.catalog, slice_of("orders"))->id;
}

static void propose(const struct catalog_command *command)
{
    assert_int_equal(fixture_propose(rig.f, command).error, ERROR_NONE);
}

static void orders_make(void)
{
    struct catalog_assignment nodes = {.replicas = {2, 3}, .replica_count = 2};
    struct catalog_pair unclean = {slice_of("unclean.leader.election.enable"), slice_of("true")};
    propose(&(struct catalog_command){.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of("orders"),
                                      .topic_id = uuid_random(rig.f->broker.executor),
                                      .assignments = &nodes,
                                      .assignment_count = 1,
                                      .pairs = &unclean,
                                      .pair_count = 1});
}

static bool coordinates(void *groups)
{
    return group_coordinator_check(groups, slice_of("g")) == ERROR_NONE;
}

static int setup(void **state)
{
    (void)broker_fixture_setup(state);
    struct broker_fixture *f = *state;
    rig = (struct rig){.f = f, .reporter.report = reported};
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    assert_true(simulated_executor_run_until(f->executor, coordinates, f->broker.groups, 10000));
    fixture_add_node(f, 2);
    fixture_add_node(f, 3);
    fixture_fence(f, 3, true);
    orders_make();
    peers_begin(&rig.peers, f);
    assert_int_equal(epoch_cache_assign(&rig.epochs, 0, 0), ERROR_NONE);
    rig.logs = group_logs_new(&f->broker, &rig.reporter);
    return 0;
}

static void logs_end(void)
{
    group_logs_stop(rig.logs);
    run(1);
    assert_true(group_logs_idle(rig.logs));
    group_logs_free(rig.logs);
}

static int teardown(void **state)
{
    logs_end();
    epoch_cache_done(&rig.epochs);
    return broker_fixture_teardown(state);
}

FIXTURE(setup, teardown);

/* The leader's log reaches `end`, where its own records begin. It is still comparing. */
static void elect(int32_t leader, int64_t end)
{
    fixture_fence(rig.f, orders().leader, true);
    fixture_fence(rig.f, leader, false);
    assert_int_equal(epoch_cache_assign(&rig.epochs, orders().leader_epoch, end), ERROR_NONE);
}

static void leader_opens(void)
{
    struct catalog_command command = {.kind = CATALOG_ISR_CHANGE,
                                      .topic_id = orders_id(),
                                      .node_id = orders().leader,
                                      .partition = orders()};
    command.partition.recovering = false;
    command.isr_epochs[0] = catalog_node_find(rig.f->broker.catalog, command.node_id)->epoch;
    propose(&command);
}

static void set_back(int64_t end)
{
    elect(orders().leader == 2 ? 3 : 2, end);
    leader_opens();
    assert_int_equal(orders().setback_epoch, orders().leader_epoch);
}

/* New records have passed every old offset by now. */
static void leader_answers(void)
{
    for (run(100); !list_empty(&rig.peers.calls); run(100)) {
        struct offset_for_leader_epoch_response_offset_for_leader_topic_result topics[2] = {0};
        struct offset_for_leader_epoch_response_epoch_end_offset ends[2] = {0};
        const struct offset_for_leader_epoch_request *body = peers_call(&rig.peers)->body;
        long countdown = memory_fault_pause();
        struct offset_for_leader_epoch_response *response = peers_response(&rig.peers);
        memory_fault_resume(countdown);
        assert_true(body->topics_count <= 2);
        for (uint32_t i = 0; i < body->topics_count; i++) {
            epoch_cache_end(&rig.epochs, body->topics[i].partitions->leader_epoch, 1000,
                            &ends[i].leader_epoch, &ends[i].end_offset);
            topics[i].partitions = &ends[i];
            topics[i].partitions_count = 1;
        }
        response->topics = topics;
        response->topics_count = body->topics_count;
        peers_end(&rig.peers, ERROR_NONE);
    }
}

static void commit_done(struct group_commit *commit)
{
    assert_int_equal(commit->offsets->error, ERROR_NONE);
}

static void commit_as(int64_t offset, int32_t epoch, bool in_transaction)
{
    struct group_offset one = {.topic = slice_of("orders"),
                               .offset = offset,
                               .leader_epoch = epoch,
                               .metadata = SLICE_EMPTY};
    struct group_commit request = {.group_id = slice_of("g"),
                                   .generation_id = -1,
                                   .is_transactional = in_transaction,
                                   .producer_id = PRODUCER_ID,
                                   .offsets = &one,
                                   .offset_count = 1,
                                   .done = commit_done};
    group_commit_start(rig.f->broker.groups, &request);
    run(100);
}

static void commit(int64_t offset, int32_t epoch)
{
    commit_as(offset, epoch, false);
}

static int64_t fetch_as(bool lists_all)
{
    struct exchange exchange;
    struct offset_fetch_request *body = exchange_begin(rig.f, &exchange, API_OFFSET_FETCH, 5);
    int32_t partition = 0;
    struct offset_fetch_request_topic topic = {slice_of("orders"), &partition, 1};
    body->group_id = slice_of("g");
    body->topics = lists_all ? NULL : &topic;
    body->topics_count = !lists_all;
    exchange_start(rig.f, &exchange);
    run(1);
    const struct offset_fetch_response *answer = exchange_answer(&exchange);
    int64_t offset = answer->topics_count == 0 ? -1 : answer->topics->partitions->committed_offset;
    if (answer->error_code != 0) {
        assert_kafka_error(answer->error_code, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        offset = WAITS;
    }
    exchange_done(&exchange);
    return offset;
}

static int64_t settled_offset(void)
{
    leader_answers();
    return fetch_as(false);
}

static void coordinator_leaves(void)
{
    group_coordinator_resigned(rig.f->broker.groups, 0);
}

static void coordinator_loads(void)
{
    coordinator_leaves();
    group_coordinator_elected(rig.f->broker.groups, 0);
    run(100);
}

TEST(an_offset_waits_for_the_leader_and_moves_once)
{
    commit(100, -1);
    elect(3, 40);
    assert_int_equal(settled_offset(), WAITS);
    assert_int_equal(rig.peers.started, 0);
    assert_int_equal(fetch_as(true), 100);
    commit(110, -1);
    leader_opens();
    run(100);
    peers_end(&rig.peers, ERROR_NETWORK);
    assert_int_equal(fetch_as(true), WAITS);
    assert_int_equal(settled_offset(), 40);
    assert_non_null(strstr(rig.report, "group_offset_moved orders/0 group=\"g\" from=110 to=40 "));
    coordinator_loads();
    assert_int_equal(fetch_as(false), 40);
    commit(150, -1);
    assert_int_equal(fetch_as(false), 150);
    assert_int_equal(rig.reports, 1);
}

TEST(a_clean_election_asks_nothing)
{
    commit(5000, -1);
    elect(2, 100);
    leader_opens();
    assert_int_equal(settled_offset(), 5000);
    assert_int_equal(rig.peers.started, 0);
}

TEST(a_wrong_epoch_of_the_client_moves_nothing)
{
    commit(100, 0);
    set_back(100);
    assert_int_equal(settled_offset(), 100);
    commit(200, 0);
    set_back(200);
    assert_int_equal(settled_offset(), 200);
    assert_int_equal(rig.reports, 0);
    commit(300, 999);
    set_back(250);
    assert_int_equal(settled_offset(), 250);
}

TEST(two_setbacks_pass_without_a_coordinator)
{
    commit(100, -1);
    coordinator_leaves();
    set_back(40);
    set_back(500);
    coordinator_loads();
    assert_int_equal(settled_offset(), 40);
}

TEST(the_first_log_comes_back)
{
    commit(30, -1);
    set_back(40);
    assert_int_equal(settled_offset(), 30);
    commit(80, -1);
    coordinator_loads();
    epoch_cache_drop_above(&rig.epochs, 0);
    set_back(100);
    assert_int_equal(settled_offset(), 40);
}

TEST(an_unknown_fork_is_reported)
{
    elect(2, 40);
    leader_opens();
    commit(80, orders().leader_epoch);
    epoch_cache_drop_above(&rig.epochs, 0);
    set_back(100);
    assert_int_equal(settled_offset(), 80);
    assert_non_null(strstr(rig.report, "group_offset_doubtful orders/0 group=\"g\" offset=80 "));
}

TEST(a_late_commit_is_moved_again)
{
    commit(100, 0);
    set_back(40);
    assert_int_equal(settled_offset(), 40);
    commit(105, 0);
    assert_int_equal(settled_offset(), 40);
    commit(105, orders().leader_epoch);
    assert_int_equal(settled_offset(), 105);
}

TEST(a_pending_offset_is_moved_after_its_marker)
{
    commit(20, -1);
    commit_as(100, -1, true);
    set_back(40);
    assert_int_equal(settled_offset(), 20);
    coordinator_loads();
    assert_int_equal(settled_offset(), 20);
    group_transaction_ended(rig.f->broker.groups, 0, PRODUCER_ID, true);
    assert_int_equal(settled_offset(), 40);
}

TEST(an_offset_of_an_earlier_release_is_moved)
{
    logs_end();
    commit(100, -1);
    rig.logs = group_logs_new(&rig.f->broker, &rig.reporter);
    set_back(40);
    assert_int_equal(settled_offset(), 40);
}

TEST(a_topic_is_made_anew_without_a_coordinator)
{
    commit(100, 0);
    coordinator_leaves();
    propose(&(struct catalog_command){.kind = CATALOG_TOPIC_DELETE, .topic_id = orders_id()});
    orders_make();
    for (int i = 0; i < 2; i++) {
        coordinator_loads();
        assert_int_equal(settled_offset(), -1);
        assert_int_equal(rig.reports, 1);
    }
}

TEST(a_snapshot_keeps_the_setback)
{
    uint8_t *bytes;
    size_t size;
    set_back(0);
    assert_int_equal(catalog_snapshot(rig.f->broker.catalog, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_restore(rig.f->broker.catalog, bytes, size), ERROR_NONE);
    memory_free(bytes);
    assert_int_equal(orders().setback_epoch, 2);
}

TEST_WITH(a_move_survives_each_refused_allocation, NULL, NULL)
{
    for (long granted = 0, was_refused = 1; was_refused; granted++) {
        (void)setup(state);
        commit(100, -1);
        coordinator_leaves();
        set_back(40);
        group_coordinator_elected(rig.f->broker.groups, 0);
        assert_true(simulated_executor_run_until(rig.f->executor, coordinates, rig.f->broker.groups,
                                                 10000));
        memory_fault_arm(granted);
        leader_answers();
        was_refused = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(was_refused || granted > 5);
        assert_int_equal(settled_offset(), 40);
        (void)teardown(state);
    }
}
