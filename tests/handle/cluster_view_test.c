/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster as its operator sees it, while commands change it. */
#include "handle/cluster/cluster_view.h"

#include "base/memory.h"
#include "sim/simulated_executor.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

struct fixture {
    struct simulated_executor *simulated;
    struct executor *executor;
    struct catalog *catalog;
    struct cluster_view *view;
    struct cluster_observer observer;
    struct cluster_happening last;
    int happened;
    int64_t index;
    char text[4000]; /* Every event since the last look, "a;b;". */
};

static void happened(struct cluster_observer *observer, const struct cluster_happening *happening)
{
    struct fixture *f = container_of(observer, struct fixture, observer);
    f->last = *happening;
    f->happened++;
    size_t size = strlen(f->text);
    snprintf(f->text + size, sizeof f->text - size, "%s;", happening->text);
}

static struct catalog_outcome apply(struct fixture *f, const struct catalog_command *command)
{
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    struct catalog_outcome outcome = catalog_apply(f->catalog, ++f->index, 1, bytes, size);
    memory_free(bytes);
    return outcome;
}

static int64_t add_node(struct fixture *f, int32_t id)
{
    struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                      .clean = true,
                                      .wall_clock_ms = executor_wall_clock_ms(f->executor),
                                      .node = {.id = id,
                                               .port = 9092,
                                               .registered_ms = executor_wall_clock_ms(f->executor),
                                               .directory_id = {{(uint8_t)id}}}};
    snprintf(command.node.host, sizeof command.node.host, "node%d", id);
    struct catalog_outcome outcome = apply(f, &command);
    assert_int_equal(outcome.error, ERROR_NONE);
    return outcome.index;
}

static void add_topic(struct fixture *f, const char *name, uint8_t id, uint32_t partitions)
{
    struct catalog_assignment assignments[20] = {0};
    for (uint32_t i = 0; i < partitions; i++)
        assignments[i] = (struct catalog_assignment){
            .replicas = {1 + (int32_t)i % 3, 1 + (int32_t)(i + 1) % 3}, .replica_count = 2};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of(name),
                                      .topic_id = {{id}},
                                      .assignments = assignments,
                                      .assignment_count = partitions};
    assert_int_equal(apply(f, &command).error, ERROR_NONE);
}

static void fence(struct fixture *f, int32_t id, bool fenced)
{
    struct catalog_command command = {.kind = CATALOG_NODE_FENCE, .node_id = id, .fenced = fenced};
    assert_int_equal(apply(f, &command).error, ERROR_NONE);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof *f);
    f->simulated = simulated_executor_new(3, NULL);
    f->executor = simulated_executor_seam(f->simulated);
    assert_int_equal(catalog_new(f->executor, &f->catalog), ERROR_NONE);
    struct catalog_command init = {.kind = CATALOG_CLUSTER_INIT, .cluster_id = {{1}}};
    assert_int_equal(apply(f, &init).error, ERROR_NONE);
    for (int32_t id = 1; id <= 3; id++)
        (void)add_node(f, id);
    assert_int_equal(cluster_view_new(f->executor, f->catalog, &f->view), ERROR_NONE);
    f->observer.happened = happened;
    cluster_view_observe(f->view, &f->observer);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    cluster_view_unobserve(&f->observer);
    cluster_view_free(f->view);
    catalog_free(f->catalog);
    simulated_executor_free(f->simulated);
    test_free(f);
    return 0;
}

FIXTURE(setup, teardown);

static void event_add(void *context, const struct cluster_event *event)
{
    (void)event;
    ++*(int *)context;
}

static int event_count(const struct fixture *f)
{
    int count = 0;
    cluster_view_event_each(f->view, event_add, &count);
    return count;
}

/* What is there when the view is made is no news. */
TEST(the_present_is_no_event)
{
    struct fixture *f = *state;
    assert_int_equal(event_count(f), 0);
    add_topic(f, "orders", 1, 3);
    assert_int_equal(event_count(f), 0);
}

/* Each state of a node, its share of the partitions, how long it is up. */
TEST(nodes_are_shown)
{
    struct fixture *f = *state;
    struct cluster_node_view node;
    add_topic(f, "orders", 1, 6);
    simulated_executor_run_for(f->simulated, 5000);
    assert_true(cluster_view_node(f->view, 1, &node));
    assert_int_equal(node.state, CLUSTER_NODE_ALIVE);
    assert_int_equal(node.leaders, 2);
    assert_int_equal(node.replicas, 4);
    assert_int_equal(node.uptime_ms, 5000);
    assert_int_equal(node.report.heard_ms, -1);
    assert_string_equal(node.report.version, "");
    assert_false(cluster_view_node(f->view, 9, &node));
    struct catalog_command drain = {.kind = CATALOG_NODE_DRAIN, .node_id = 1, .draining = true};
    assert_int_equal(apply(f, &drain).error, ERROR_NONE);
    assert_true(cluster_view_node(f->view, 1, &node));
    assert_int_equal(node.state, CLUSTER_NODE_DRAINING);
    assert_true(node.draining);
    struct catalog_command stop = {.kind = CATALOG_NODE_SHUTDOWN, .node_id = 1};
    assert_int_equal(apply(f, &stop).error, ERROR_NONE);
    assert_true(cluster_view_node(f->view, 1, &node));
    assert_int_equal(node.state, CLUSTER_NODE_SHUTTING_DOWN);
    assert_int_equal(node.leaders, 0);
    fence(f, 1, true);
    assert_true(cluster_view_node(f->view, 1, &node));
    assert_int_equal(node.state, CLUSTER_NODE_FENCED);
    assert_int_equal(node.uptime_ms, -1);
    assert_string_equal(cluster_node_state_text(CLUSTER_NODE_SHUTTING_DOWN), "shutting down");
    assert_string_equal(cluster_node_state_text(CLUSTER_NODE_DRAINING), "draining");
}

TEST(a_node_with_replicas_in_the_trash_is_not_empty)
{
    struct fixture *f = *state;
    struct cluster_node_view node;
    struct catalog_command raise = {.kind = CATALOG_FEATURE_SET,
                                    .feature = slice_of(catalog_level_feature),
                                    .feature_level = CATALOG_LEVEL_NEWEST};
    struct catalog_command trash = {.kind = CATALOG_TOPIC_TRASH,
                                    .topic_id = {{1}},
                                    .wall_clock_ms = 1000,
                                    .deleted_by = slice_of("ann")};
    add_topic(f, "orders", 1, 6);
    assert_int_equal(apply(f, &raise).error, ERROR_NONE);
    assert_int_equal(apply(f, &trash).error, ERROR_NONE);
    assert_true(cluster_view_node(f->view, 1, &node));
    assert_int_equal(node.replicas, 4);
    assert_int_equal(node.leaders, 0);
}

/* Partitions without a leader, and with replicas missing from the ISR. */
TEST(missing_leaders_and_replicas_are_counted)
{
    struct fixture *f = *state;
    uint32_t offline;
    uint32_t under;
    add_topic(f, "orders", 1, 3);
    cluster_view_partitions(f->view, &offline, &under);
    assert_int_equal(offline, 0);
    assert_int_equal(under, 0);
    fence(f, 1, true);
    cluster_view_partitions(f->view, &offline, &under);
    assert_int_equal(offline, 0);
    assert_int_equal(under, 2);
    fence(f, 2, true);
    cluster_view_partitions(f->view, &offline, &under);
    assert_int_equal(offline, 1);
    assert_int_equal(under, 3);
}

/* A fenced node's event says what became of its leaderships. */
TEST(a_fence_says_what_moved)
{
    struct fixture *f = *state;
    add_topic(f, "orders", 1, 6);
    fence(f, 1, true);
    assert_string_equal(f->text,
                        "node 1 (node1:9092) is down: the controller does not hear from it; start "
                        "it, or check its machine and network; other nodes took over 2 of its "
                        "partitions, 0 have no leader;");
    assert_int_equal(f->last.kind, CLUSTER_NODE_WAS_FENCED);
    assert_int_equal(f->last.node_id, 1);
    assert_int_equal(f->last.leaders_moved, 2);
    f->text[0] = '\0';
    fence(f, 2, true);
    assert_int_equal(f->last.leaders_lost, 2);
    fence(f, 1, true);
    assert_int_equal(f->happened, 2);
    f->text[0] = '\0';
    fence(f, 2, false);
    assert_int_equal(f->last.kind, CLUSTER_NODE_WAS_UNFENCED);
    assert_string_equal(f->text, "node 2 (node2:9092) is up: it took over 2 partitions;");
}

static void rejoin(struct fixture *f, uint8_t topic, int32_t index)
{
    struct catalog_partition partition;
    const struct catalog_topic *found = catalog_topic_find_id(f->catalog, &(struct uuid){{topic}});
    assert_true(catalog_partition_find(f->catalog, found, index, &partition));
    struct catalog_command command = {.kind = CATALOG_ISR_CHANGE,
                                      .topic_id = {{topic}},
                                      .node_id = partition.leader,
                                      .partition = partition};
    command.partition.isr_count = partition.replica_count;
    for (uint32_t i = 0; i < partition.replica_count; i++) {
        command.partition.isr[i] = partition.replicas[i];
        command.isr_epochs[i] = catalog_node_find(f->catalog, partition.replicas[i])->epoch;
    }
    assert_int_equal(apply(f, &command).error, ERROR_NONE);
}

/* The operator is told once when the last partition is whole again. */
TEST(the_end_of_trouble_is_told)
{
    struct fixture *f = *state;
    add_topic(f, "orders", 1, 2);
    fence(f, 1, true);
    fence(f, 1, false);
    assert_null(strstr(f->text, "in sync again"));
    rejoin(f, 1, 0);
    assert_non_null(
        strstr(f->text, "every partition has a leader and all its replicas in sync again;"));
    f->text[0] = '\0';
    add_topic(f, "more", 2, 1);
    assert_string_equal(f->text, "");
}

/* A disk that fills up is told of before it is full, and when it has room again. */
TEST(a_disk_that_fills_up_is_told)
{
    struct fixture *f = *state;
    struct cluster_node_view node;
    struct cluster_node_report report = {.disk_total_bytes = 100000000000};
    static const int64_t free_bytes[] = {50000000000, 3100000000, 3000000000, 1000000, 60000000000};
    for (size_t i = 0; i < sizeof free_bytes / sizeof *free_bytes; i++) {
        report.disk_free_bytes = free_bytes[i];
        cluster_view_report(f->view, 2, &report);
    }
    assert_string_equal(
        f->text, "node 2 (node2:9092): its disk is almost full, 2.9 GiB of 93.1 GiB are free;"
                 "node 2 (node2:9092): its disk is full, 976.6 KiB of 93.1 GiB are free;"
                 "node 2 (node2:9092): its disk has room again, 55.9 GiB of 93.1 GiB are "
                 "free;");
    assert_int_equal(f->last.kind, CLUSTER_DISK);
    assert_true(cluster_view_node(f->view, 2, &node));
    assert_int_equal(node.disk, DISK_HAS_ROOM);
}

/* Coming, coming again, draining, stopping, leaving. */
TEST(a_nodes_way_is_told)
{
    struct fixture *f = *state;
    (void)add_node(f, 4);
    (void)add_node(f, 4);
    struct catalog_command drain = {.kind = CATALOG_NODE_DRAIN, .node_id = 4, .draining = true};
    assert_int_equal(apply(f, &drain).error, ERROR_NONE);
    drain.draining = false;
    assert_int_equal(apply(f, &drain).error, ERROR_NONE);
    struct catalog_command stop = {.kind = CATALOG_NODE_SHUTDOWN, .node_id = 4};
    assert_int_equal(apply(f, &stop).error, ERROR_NONE);
    fence(f, 4, true);
    struct catalog_command leave = {.kind = CATALOG_NODE_UNREGISTER, .node_id = 4};
    assert_int_equal(apply(f, &leave).error, ERROR_NONE);
    assert_string_equal(f->text,
                        "node 4 (node4:9092) joined;node 4 (node4:9092) registered again;"
                        "node 4 (node4:9092) is draining: its replicas move to other nodes;"
                        "node 4 (node4:9092) takes replicas again;"
                        "node 4 (node4:9092) hands over its partitions: 0 have another leader;"
                        "node 4 (node4:9092) has stopped;"
                        "node 4 (node4:9092) was removed from the cluster;");
}

static void reassign(struct fixture *f, uint8_t topic, int32_t index, int32_t a, int32_t b)
{
    struct catalog_assignment target = {.replicas = {a, b}, .replica_count = 2};
    struct catalog_command command = {.kind = CATALOG_REASSIGN,
                                      .topic_id = {{topic}},
                                      .partition = {.index = index},
                                      .assignments = &target,
                                      .assignment_count = 1};
    assert_int_equal(apply(f, &command).error, ERROR_NONE);
}

/* A reassignment begins and ends; a replica being added is none that is missing. */
TEST(reassignments_are_told)
{
    struct fixture *f = *state;
    uint32_t offline;
    uint32_t under;
    add_topic(f, "orders", 1, 1);
    reassign(f, 1, 0, 1, 3);
    assert_string_equal(f->text, "orders/0: reassignment started, leader 1, replicas 1,3,2;");
    assert_string_equal(f->last.topic, "orders");
    cluster_view_partitions(f->view, &offline, &under);
    assert_int_equal(under, 0);
    f->text[0] = '\0';
    struct catalog_command cancel = {.kind = CATALOG_REASSIGN, .topic_id = {{1}}};
    assert_int_equal(apply(f, &cancel).error, ERROR_NONE);
    assert_string_equal(f->text, "orders/0: reassignment ended, leader 1, replicas 1,2;");
}

/* An unclean election is told for each partition, up to a bound that keeps the rest readable. */
TEST(unclean_elections_are_told)
{
    struct fixture *f = *state;
    add_topic(f, "orders", 1, 20);
    /* Every partition of nodes 1 and 2 goes offline with 1 in no ISR; then 1 comes back alone. */
    fence(f, 1, true);
    fence(f, 2, true);
    fence(f, 1, false);
    f->text[0] = '\0';
    struct catalog_command unclean = {.kind = CATALOG_ELECT_LEADERS, .unclean = true};
    assert_int_equal(apply(f, &unclean).error, ERROR_NONE);
    assert_non_null(strstr(f->text, "orders/0: unclean election, committed records may be lost, "
                                    "leader 1, replicas 1,2;"));
    assert_non_null(strstr(f->text, "7 partitions have another leader, 0 have none;"));
    fence(f, 3, true);
    assert_int_equal(event_count(f), f->happened);
}

/* A topic that is deleted takes its memory with it; one made again under its name is another. */
TEST(deleted_topics_are_forgotten)
{
    struct fixture *f = *state;
    struct cluster_node_view node;
    add_topic(f, "orders", 1, 3);
    struct catalog_command delete = {.kind = CATALOG_TOPIC_DELETE, .topic_id = {{1}}};
    assert_int_equal(apply(f, &delete).error, ERROR_NONE);
    add_topic(f, "orders", 2, 6);
    struct catalog_assignment more = {.replicas = {1}, .replica_count = 1};
    struct catalog_command grow = {.kind = CATALOG_PARTITIONS_ADD,
                                   .topic_id = {{2}},
                                   .expected_count = 6,
                                   .assignments = &more,
                                   .assignment_count = 1};
    assert_int_equal(apply(f, &grow).error, ERROR_NONE);
    assert_int_equal(f->happened, 0);
    assert_true(cluster_view_node(f->view, 1, &node));
    assert_int_equal(node.replicas, 5);
    fence(f, 1, true);
    assert_int_equal(f->last.leaders_moved, 2);
    assert_int_equal(f->last.leaders_lost, 1);
}

/* What a heartbeat said of a node that is registered, until it says something else. */
TEST(reports_are_kept)
{
    struct fixture *f = *state;
    struct cluster_node_report report = {.version = "1", .heard_ms = 4};
    struct cluster_node_report got;
    cluster_view_report(f->view, 2, &report);
    cluster_view_report(f->view, 77, &report);
    assert_true(cluster_view_reported(f->view, 2, &got));
    assert_int_equal(got.heard_ms, 4);
    assert_false(cluster_view_reported(f->view, 1, &got));
    assert_false(cluster_view_reported(f->view, 77, &got));
    cluster_view_note(f->view, "something %s", "else");
    assert_string_equal(f->text, "something else;");
}

/* A view of a catalog that is full already, with each allocation refused once: made, or not. */
TEST(every_refused_allocation_is_survived)
{
    struct fixture *f = *state;
    add_topic(f, "orders", 1, 6);
    enum error error = ERROR_OUT_OF_MEMORY;
    for (long countdown = 0; error != ERROR_NONE; countdown++) {
        struct cluster_view *view;
        memory_fault_arm(countdown);
        error = cluster_view_new(f->executor, f->catalog, &view);
        memory_fault_arm(-1);
        if (error == ERROR_NONE)
            cluster_view_free(view);
        assert_true(countdown < 100);
    }
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        char name[32];
        snprintf(name, sizeof name, "t%ld", countdown);
        struct catalog_assignment assignment = {.replicas = {1}, .replica_count = 1};
        struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                          .topic_name = slice_of(name),
                                          .topic_id = {{9, (uint8_t)countdown}},
                                          .assignments = &assignment,
                                          .assignment_count = 1};
        uint8_t *bytes;
        size_t size;
        assert_int_equal(catalog_command_encode(&command, &bytes, &size), ERROR_NONE);
        memory_fault_arm(countdown);
        struct catalog_outcome outcome = {.error = ERROR_OUT_OF_MEMORY};
        f->index++;
        while (outcome.error == ERROR_OUT_OF_MEMORY)
            outcome = catalog_apply(f->catalog, f->index, 1, bytes, size);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        memory_free(bytes);
        fence(f, 1, countdown % 2 == 0);
    }
}

/* A partition's trouble has a beginning, that of what it is now; a well one has none. */
TEST(trouble_has_a_beginning)
{
    struct fixture *f = *state;
    struct uuid id = {{7}};
    add_topic(f, "orders", 7, 3); /* On 1 and 2; 2 and 3; 3 and 1. */
    assert_int_equal(cluster_view_unwell_since(f->view, &id, 0), -1);
    simulated_executor_run_for(f->simulated, 1000);
    int64_t first_ms = executor_wall_clock_ms(f->executor);
    fence(f, 1, true);
    simulated_executor_run_for(f->simulated, 1000);
    int64_t second_ms = executor_wall_clock_ms(f->executor);
    fence(f, 2, true);
    simulated_executor_run_for(f->simulated, 1000);
    assert_int_equal(cluster_view_unwell_since(f->view, &id, 0), second_ms);
    assert_int_equal(cluster_view_unwell_since(f->view, &id, 1), second_ms);
    assert_int_equal(cluster_view_unwell_since(f->view, &id, 2), first_ms);
    assert_int_equal(cluster_view_unwell_since(f->view, &id, 3), -1);
    assert_int_equal(cluster_view_unwell_since(f->view, &(struct uuid){{9}}, 0), -1);
}
