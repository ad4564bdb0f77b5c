/* SPDX-License-Identifier: Apache-2.0 */
/* The first state of a share group, while the group's coordinator is replaced, and after the loss
 * of either coordinator's records. */
#include "catalog/deletions.h"
#include "group/group.h"
#include "group/share/requests.h"
#include "handle/memory_sweep.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"
#include "tests/test.h"
#include "wire/api_delete_topics.h"

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

/* Each new member raises the group's epoch. */
static void join(struct broker_fixture *f, const char *member_id)
{
    struct exchange exchange;
    struct slice topic = slice_of("jobs");
    struct share_group_heartbeat_request *body =
        exchange_begin(f, &exchange, API_SHARE_GROUP_HEARTBEAT, 1);
    body->group_id = slice_of("g");
    body->member_id = slice_of(member_id);
    body->subscribed_topic_names = &topic;
    body->subscribed_topic_names_count = 1;
    exchange_start(f, &exchange);
    assert_true(simulated_executor_run_until(f->executor, is_answered, &exchange, 30000));
    const struct share_group_heartbeat_response *answer = exchange_answer(&exchange);
    assert_int_equal(answer->error_code, 0);
    exchange_done(&exchange);
}

static void ignore(struct state_request *request)
{
    (void)request;
}

/* Reads the start offset, or writes 7 as the partition's leader does. -2: there is no state. */
static int64_t start_after(struct broker_fixture *f, struct uuid topic_id, bool writes)
{
    struct state_request request = {
        .operation = writes ? STATE_WRITE : STATE_READ,
        .key = {slice_of("g"), topic_id, 0},
        .value = {.state_epoch = -1, .leader_epoch = -1, .start_offset = 7},
        .done = ignore};
    (void)state_request_start(f->broker.share_state->coordinator, &request);
    simulated_executor_run_until_idle(f->executor);
    assert_true(request.error == ERROR_NONE || request.error == ERROR_INVALID_REQUEST);
    return request.error == ERROR_NONE ? request.value.start_offset : -2;
}

static void coordinators_make(struct broker_fixture *f)
{
    (void)group_coordinator_check(f->broker.groups, slice_of("g"));
    (void)share_topic_partitions(&f->broker, true);
    simulated_executor_run_for(f->executor, 1000);
}

static struct uuid prepare(struct broker_fixture *f)
{
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_set(f, "share.coordinator.state.topic.num.partitions", "1");
    coordinators_make(f);
    return fixture_topic(f, "jobs", 1)->id;
}

static void topic_lose(struct broker_fixture *f, const char *name)
{
    struct exchange exchange;
    struct slice topic = slice_of(name);
    fixture_set(f, "topicfs.trash.retention.ms", "0"); /* Otherwise it is refused. */
    struct delete_topics_request *body = exchange_begin(f, &exchange, API_DELETE_TOPICS, 5);
    body->topic_names = &topic;
    body->topic_names_count = 1;
    body->timeout_ms = 1000;
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->responses->error_code, 0);
    exchange_done(&exchange);
    coordinators_make(f);
    assert_true(deletion_is_open(f->broker.catalog, f->broker.config, name));
}

static int64_t start_after_join(struct broker_fixture *f, struct uuid id, const char *member_id)
{
    join(f, member_id);
    simulated_executor_run_for(f->executor, 1000);
    return start_after(f, id, false);
}

static void expect_lost(struct partition_reporter *reporter, int level, const char *event,
                        const char *topic, int32_t partition, const char *detail)
{
    (void)reporter, (void)level, (void)partition, (void)detail;
    assert_string_equal(event, "share_state_lost");
    assert_string_equal(topic, "jobs");
    function_called();
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(lost_state_begins_again_at_the_first_record)
{
    static struct partition_reporter reporter = {expect_lost};
    struct broker_fixture *f = *state;
    struct uuid id = prepare(f);
    f->broker.share_state->reporter = &reporter;
    assert_int_equal(start_after_join(f, id, "a"), -1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(start_after(f, id, true), 7);
        group_coordinator_resigned(f->broker.groups, 0);
        group_coordinator_elected(f->broker.groups, 0);
        coordinators_make(f);
        assert_int_equal(start_after_join(f, id, "a"), 7);
        topic_lose(f, SHARE_STATE_TOPIC);
        expect_function_call(expect_lost);
        assert_int_equal(start_after_join(f, id, "a"), 0);
    }
}

static void start_set(struct broker_fixture *f, int64_t start)
{
    struct exchange exchange;
    struct alter_share_group_offsets_request_partition partition = {.start_offset = start};
    struct alter_share_group_offsets_request_topic topic = {slice_of("jobs"), &partition, 1};
    struct alter_share_group_offsets_request *body =
        exchange_begin(f, &exchange, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    *body = (struct alter_share_group_offsets_request){slice_of("g"), &topic, 1};
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 1000);
    exchange_done(&exchange);
}

TEST(a_lost_group_keeps_its_state_and_can_set_it)
{
    struct broker_fixture *f = *state;
    struct uuid id = prepare(f);
    start_set(f, 3);
    topic_lose(f, "__consumer_offsets");
    start_set(f, 5);
    assert_int_equal(start_after(f, id, false), 5);
    topic_lose(f, "__consumer_offsets");
    assert_int_equal(start_after_join(f, id, "a"), 5);
}

/* A mount reads a partition as soon as it has state, also before the group has stored that. */
TEST_WITH(an_interrupted_initialization_keeps_what_was_read, NULL, NULL)
{
    for (int steps = 0, is_complete = 0; !is_complete; steps++) {
        assert_true(steps < 1000);
        assert_int_equal(broker_fixture_setup(state), 0);
        struct broker_fixture *f = *state;
        struct uuid id = prepare(f);
        join(f, "a");
        for (int i = 0; i < steps; i++)
            assert_true(simulated_executor_step(f->executor));
        is_complete = share_group_has_state(f->broker.groups, slice_of("g"), &id, 0);
        group_coordinator_resigned(f->broker.groups, 0);
        group_coordinator_elected(f->broker.groups, 0);
        simulated_executor_run_for(f->executor, 1000);
        bool was_read = start_after(f, id, true) != -2;
        join(f, "b");
        simulated_executor_run_for(f->executor, 1000);
        assert_true(share_group_has_state(f->broker.groups, slice_of("g"), &id, 0));
        assert_int_equal(start_after(f, id, false), was_read ? 7 : -1);
        assert_int_equal(broker_fixture_teardown(state), 0);
    }
}
