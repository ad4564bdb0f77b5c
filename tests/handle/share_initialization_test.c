/* SPDX-License-Identifier: Apache-2.0 */
/* The first state of a share group, while the group's coordinator is replaced. */
#include "group/group.h"
#include "group/share/requests.h"
#include "handle/memory_sweep.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"

#include <cmocka.h>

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

/* A mount reads a partition as soon as it has state, also before the group has stored that. */
static void an_interrupted_initialization_keeps_what_was_read(void **unused)
{
    (void)unused;
    for (int steps = 0, is_complete = 0; !is_complete; steps++) {
        void *state;
        assert_true(steps < 1000);
        assert_int_equal(broker_fixture_setup(&state), 0);
        struct broker_fixture *f = state;
        fixture_raise_level(f);
        assert_true(group_coordinator_change_over(f->broker.groups));
        fixture_set(f, "offsets.topic.num.partitions", "1");
        fixture_set(f, "share.coordinator.state.topic.num.partitions", "1");
        struct uuid id = fixture_topic(f, "jobs", 1)->id;
        (void)group_coordinator_check(f->broker.groups, slice_of("g"));
        (void)share_topic_partitions(&f->broker, true);
        simulated_executor_run_for(f->executor, 1000);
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
        assert_int_equal(broker_fixture_teardown(&state), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_interrupted_initialization_keeps_what_was_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
