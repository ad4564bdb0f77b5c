/* SPDX-License-Identifier: Apache-2.0 */
/* A look-up changes nothing; the topic of a coordinator is created on demand. */
#include "handle/ask/target.h"

#include "handle/broker_fixture.h"
#include "tests/test.h"

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(coordinators_are_found_once_their_topics_exist)
{
    struct broker_fixture *f = *state;
    struct client_route route;
    const struct client_target targets[] = {client_to_group(slice_of("billing")),
                                            client_to_transaction(slice_of("payments"))};
    fixture_raise_level(f);
    assert_false(client_groups_exist(&f->broker));
    for (size_t i = 0; i < sizeof targets / sizeof targets[0]; i++) {
        uint32_t proposals = f->proposal_count;
        assert_int_equal(client_target_find(&f->broker, &targets[i], &route),
                         ERROR_COORDINATOR_NOT_AVAILABLE);
        simulated_executor_run_until_idle(f->executor);
        assert_int_equal(f->proposal_count, proposals);
        client_target_provide(&f->broker, &targets[i]);
        simulated_executor_run_until_idle(f->executor);
        assert_int_equal(client_target_find(&f->broker, &targets[i], &route), ERROR_NONE);
        assert_int_equal(route.node_id, 1);
    }
    assert_true(client_groups_exist(&f->broker));
}

TEST(a_leader_comes_with_its_epoch)
{
    struct broker_fixture *f = *state;
    struct client_route route;
    struct client_target target = client_to_leader(fixture_replicated_topic(f, "orders")->id, 1);
    fixture_fence(f, 2, true);
    assert_int_equal(client_target_find(&f->broker, &target, &route), ERROR_NONE);
    assert_int_equal(route.node_id, 3);
    assert_int_equal(route.leader_epoch, 1);
    target.partition = 3;
    assert_int_equal(client_target_find(&f->broker, &target, &route),
                     ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}
