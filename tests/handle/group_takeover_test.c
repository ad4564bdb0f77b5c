/* SPDX-License-Identifier: Apache-2.0 */
/* GroupTakeover: another node is told which groups left a partition, once this one has changed
 * over. */
#include "group/group.h"
#include "handle/membership_fixture.h"
#include "tests/test.h"
#include "wire/api_group_takeover.h"

static void asked(struct broker_fixture *f, int32_t partition, enum error expected)
{
    struct exchange exchange;
    struct group_takeover_request *body = exchange_begin_as_node(f, &exchange, API_GROUP_TAKEOVER);
    body->partition = partition;
    body->after = slice_of("");
    const struct group_takeover_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->error_code, expected);
    assert_int_equal(answer->groups_count, 0);
    exchange_done(&exchange);
}

static bool is_loaded(void *context)
{
    return !group_coordinator_loading(context);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* "Nothing is left" is said only of a partition that was loaded under the new rule. */
TEST(nothing_is_said_before_the_change)
{
    struct broker_fixture *f = *state;
    asked(f, 0, ERROR_NOT_COORDINATOR);
    (void)fixture_topic(f, "__consumer_offsets", 4);
    (void)group_coordinator_check(f->broker.groups, slice_of("hello"));
    for (int32_t i = 0; i < 4; i++)
        group_coordinator_elected(f->broker.groups, i);
    assert_true(simulated_executor_run_until(f->executor, is_loaded, f->broker.groups, 10000));
    asked(f, 0, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    fixture_raise_level(f);
    asked(f, 0, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_true(group_coordinator_change_over(f->broker.groups));
    assert_true(simulated_executor_run_until(f->executor, is_loaded, f->broker.groups, 10000));
    asked(f, 0, ERROR_NONE);
    asked(f, 7, ERROR_NOT_COORDINATOR);
}
