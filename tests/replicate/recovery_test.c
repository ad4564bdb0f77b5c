/* SPDX-License-Identifier: Apache-2.0 */
/* A recovery on a simulated disk: what refuses it, what it says, and a fault at each of its steps.
 */
#include "replicate/recovery/recovery.h"

#include "base/memory.h"
#include "replicate/recovery/changeover.h"
#include "sim/simulated_executor.h"
#include "sim/sweep.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

enum { NODES = 5, PORT = 9000 };

/* Node 1 of five voters, and what the others answer. */
struct world {
    struct caller caller;
    struct simulated_executor *events;
    bool answers[NODES + 1];
    enum error silence;
    int32_t leader_id;
    int64_t metadata_index;
    struct slice lineage;
    struct failure failure;
};

static const struct uuid cluster_id = {{99}};

static struct executor *executor_of(const struct world *world)
{
    return simulated_executor_seam(world->events);
}

static void world_call(struct caller *caller, struct call *call)
{
    const struct world *world = container_of(caller, struct world, caller);
    int32_t id = call->port - PORT;
    if (world->answers[id]) {
        struct cluster_query_response *response = arena_allocate(&call->arena, sizeof *response);
        assert_non_null(response);
        cluster_query_response_init(response);
        response->formed = true;
        response->cluster_id = cluster_id;
        response->node_id = id;
        response->node_uuid = (struct uuid){{(uint8_t)id}};
        response->leader_id = world->leader_id;
        response->metadata_index = world->metadata_index;
        response->metadata_term = 1;
        response->lineage = world->lineage;
        call->response = response;
    }
    call_complete(executor_of(world), call, world->answers[id] ? ERROR_NONE : world->silence);
}

static struct world world_new(void)
{
    static const struct caller_ops ops = {.start = world_call};
    return (struct world){.caller = {&ops},
                          .events = simulated_executor_new(1, NULL),
                          .silence = ERROR_LEADER_NOT_AVAILABLE,
                          .leader_id = -1,
                          .metadata_index = 1};
}

static void command_apply(struct catalog *catalog, const struct catalog_command *command)
{
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    int64_t index = catalog_applied_index(catalog) > 0 ? catalog_applied_index(catalog) + 1 : 1;
    assert_int_equal(catalog_apply(catalog, index, 1, bytes, size).error, ERROR_NONE);
    memory_free(bytes);
}

static void prepare(struct storage *storage, void *context)
{
    static const struct catalog_assignment assignments[] = {
        {{1, 2}, 2}, {{3, 4}, 2}, {{4, 5}, 2}, {{5, 1}, 2}, {{3}, 1}};
    struct engine_member members[NODES];
    struct catalog *catalog;
    assert_int_equal(catalog_new(executor_of(context), &catalog), ERROR_NONE);
    for (int32_t id = 1; id <= NODES; id++) {
        struct catalog_command command = {
            .kind = CATALOG_NODE_REGISTER,
            .node = {.id = id, .host = "a", .port = PORT + id, .directory_id = {{(uint8_t)id}}}};
        command_apply(catalog, &command);
        members[id - 1] = (struct engine_member){.id = (uint64_t)id + 1, .role = ENGINE_VOTER};
        (void)snprintf(members[id - 1].address, ENGINE_ADDRESS_BYTES, "a:%d", PORT + id);
    }
    command_apply(catalog, &(struct catalog_command){.kind = CATALOG_TOPIC_CREATE,
                                                     .topic_name = slice_of("orders"),
                                                     .topic_id = {{7}},
                                                     .assignments = assignments,
                                                     .assignment_count = 5});
    assert_int_equal(stored_metadata_write(storage, CHANGEOVER_LOG, catalog, members, NODES, NULL),
                     ERROR_NONE);
    catalog_free(catalog);
    struct founding founding = {
        .node_uuid = {{1}}, .agreed = true, .founder = true, .node_id = 1, .cluster_id = {{99}}};
    assert_int_equal(founding_store(storage, &founding), ERROR_NONE);
}

static void surveyed(void *context)
{
    (void)context;
}

static enum error plan(struct world *world, struct recovery *recovery)
{
    world->failure = (struct failure){0};
    recovery_ask(recovery, &world->caller, NULL, 0, surveyed, NULL);
    simulated_executor_run_until_idle(world->events);
    return recovery_plan(recovery, &world->failure);
}

/* As the command does it. */
static enum error recover(struct storage *storage, void *context)
{
    struct recovery *recovery = NULL;
    enum error error = recovery_open(storage, executor_of(context), &recovery, NULL);
    if (error != ERROR_NONE)
        return error;
    if (recovery->founding.step == FOUNDING_SWITCHING)
        error = changeover_finish(storage, &recovery->founding, NULL);
    else if ((error = plan(context, recovery)) == ERROR_NONE)
        error = recovery_carry_out(recovery, NULL);
    recovery_free(recovery);
    return error;
}

static uint32_t nodes_in(struct world *world, struct storage *storage, const char *directory)
{
    struct catalog *catalog;
    struct stored_metadata stored;
    assert_int_equal(catalog_new(executor_of(world), &catalog), ERROR_NONE);
    assert_int_equal(stored_metadata_read(storage, directory, NULL, catalog, &stored, NULL),
                     ERROR_NONE);
    uint32_t count = catalog_node_count(catalog);
    assert_int_equal(stored.voter_count, count);
    catalog_free(catalog);
    return count;
}

/* A second run completes it. It is refused where the first one had: the node is the majority. */
static void check_completed(struct storage *storage, void *context, enum error got)
{
    struct founding founding;
    enum error again = recover(storage, context);
    assert_true(again == ERROR_INVALID_REQUEST || (again == ERROR_NONE && got != ERROR_NONE));
    assert_int_equal(founding_load(storage, &founding, NULL), ERROR_NONE);
    assert_int_equal(founding.step, FOUNDING_DONE);
    assert_int_equal(founding.lineage.count, 1);
    assert_false(founding.founder);
    assert_int_equal(nodes_in(context, storage, CHANGEOVER_LOG), 1);
    assert_int_equal(nodes_in(context, storage, "raft.before.1"), NODES);
}

TEST(it_can_be_run_again_after_any_fault)
{
    struct world world = world_new();
    struct sweep sweep = {.prepare = prepare,
                          .scenario = recover,
                          .check = check_completed,
                          .context = &world,
                          /* Opening a log removes left-overs of format 1, if it can. */
                          .may_succeed = true};
    assert_true(sweep_crashes(&sweep, 3) > 20);
    assert_true(sweep_faults(&sweep) > 20);
    assert_true(sweep_memory(&sweep) > 20);
    simulated_executor_free(world.events);
}

/* The plan's words, or the refusal. Neither changes the disk. */
static void expect_plan(struct world world, enum error expected, const char *words)
{
    struct simulated_storage *disk = simulated_storage_new(1);
    struct recovery *recovery;
    struct text text = {0};
    prepare(simulated_storage_seam(disk), &world);
    uint64_t before = simulated_storage_dump(disk);
    assert_int_equal(
        recovery_open(simulated_storage_seam(disk), executor_of(&world), &recovery, NULL),
        ERROR_NONE);
    assert_int_equal(plan(&world, recovery), expected);
    if (expected == ERROR_NONE)
        recovery_describe(recovery, &text);
    const char *said = expected == ERROR_NONE ? text.bytes : world.failure.where;
    if (strstr(said, words) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", words, said);
    assert_int_equal(simulated_storage_dump(disk), before);
    text_done(&text);
    recovery_free(recovery);
    simulated_storage_free(disk);
    simulated_executor_free(world.events);
}

static struct world world_with_node_2(void)
{
    struct world world = world_new();
    world.answers[2] = true;
    return world;
}

TEST(the_plan_names_what_may_be_lost)
{
    expect_plan(world_new(), ERROR_NONE, "(they start empty):\n  orders: 1-2,4\n");
    expect_plan(world_with_node_2(), ERROR_NONE, "node 2 (a:9002): follows by itself");
    expect_plan(world_with_node_2(), ERROR_NONE, "node 3 (a:9003): does not answer");
    struct world world = world_with_node_2();
    world.metadata_index = 100;
    expect_plan(world, ERROR_NONE, "node 2 (a:9002): HAS NEWER METADATA");
}

TEST(a_cluster_that_may_be_alive_is_refused)
{
    static const struct lineage recovered = {
        .id = {{5}}, .count = 1, .survivor_count = 1, .survivors = {{{2}}}};
    uint8_t bytes[LINEAGE_BYTES_MAX];
    struct world world = world_with_node_2();
    world.answers[3] = true;
    expect_plan(world, ERROR_INVALID_REQUEST, "3 of 5 voters");
    world = world_with_node_2();
    world.leader_id = 2;
    expect_plan(world, ERROR_INVALID_REQUEST, "is the controller");
    world = world_with_node_2();
    world.metadata_index = -1;
    expect_plan(world, ERROR_INVALID_REQUEST, "older release");
    world = world_with_node_2();
    world.lineage = lineage_encode(&recovered, bytes);
    expect_plan(world, ERROR_INVALID_REQUEST, "without this node");
    world = world_new();
    world.silence = ERROR_CLUSTER_AUTHORIZATION_FAILED;
    expect_plan(world, ERROR_INVALID_REQUEST, "refuses this node");
}
