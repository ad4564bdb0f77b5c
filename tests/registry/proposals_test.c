/* SPDX-License-Identifier: Apache-2.0 */
/* A proposal gives way to a producer's schema only after a search of the whole topic.
 * tests/mount/inferred_again.sh has the case of a record that uses the proposal. */
#include "registry/registry_fixture.h"
#include "tests/test.h"

enum { PARTITIONS = 40 };

static const char proposal[] = "{\"x-topicfs-proposal\":true,\"type\":\"object\"}";
static const char own[] = "{\"type\":\"string\"}";

#define ASK_JSON(action, schema)                                                                   \
    ASK(action, "t-value", .format = SCHEMA_JSON, .text = slice_of(schema))

static void assert_stays_in_force(struct broker_fixture *f, const char *why)
{
    struct registry_call call = ASK_JSON(REGISTER, own);
    assert_int_equal(call.request.code, 40901);
    assert_non_null(strstr(call.message, why));
    assert_non_null(strstr(call.message, "delete version 1"));
    assert_non_null(strstr(call.message, "it cannot read"));
    call = ASK_JSON(CHECK, own);
    assert_non_null(strstr(call.message, "delete version 1"));
}

FIXTURE(registry_setup, registry_teardown);

TEST(a_search_that_runs_out_of_time_leaves_the_proposal_in_force)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "t", PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++)
        fixture_append(f, "t", i, 3, -1);
    assert_int_equal(ASK_JSON(REGISTER, proposal).request.code, 0);
    simulated_executor_work_takes(f->executor, 400);
    assert_stays_in_force(f, "did not finish in 5 seconds");
    simulated_executor_work_takes(f->executor, 2);
    assert_int_equal(ASK_JSON(REGISTER, own).request.code, 0);
}

TEST(a_partition_without_a_leader_leaves_the_proposal_in_force)
{
    struct broker_fixture *f = *state;
    struct catalog_assignment elsewhere = {.replicas = {2}, .replica_count = 1};
    const struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                            .topic_name = slice_of("t"),
                                            .topic_id = uuid_random(f->broker.executor),
                                            .assignments = &elsewhere,
                                            .assignment_count = 1};
    assert_int_equal(ASK_JSON(REGISTER, proposal).request.code, 0);
    fixture_add_node(f, 2);
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    fixture_fence(f, 2, true);
    assert_stays_in_force(f, "with its id 1 failed (");
    assert_int_equal(CODE(DELETE_VERSION, "t-value", .version = 1), 0);
    assert_int_equal(ASK_JSON(REGISTER, own).request.code, 0);
}
