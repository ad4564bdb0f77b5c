/* SPDX-License-Identifier: Apache-2.0 */
/* Causes as their operator reads them. */
#include "handle/cluster/cluster_cause.h"

#include "base/memory.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/quorum_describe.h"
#include "handle/links/bad_links.h"
#include "sim/simulated_executor.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

struct fixture {
    struct simulated_executor *simulated;
    struct broker broker;
    struct quorum_describe quorum;
    struct quorum_voter voters[3];
    int32_t controller_id;
    struct cluster_standing standing;
    int64_t index;
};

static uint32_t tell_voters(struct quorum_describe *quorum, struct quorum_voter *ret_voters,
                            uint32_t capacity)
{
    struct fixture *f = container_of(quorum, struct fixture, quorum);
    assert_true(capacity >= 3);
    memcpy(ret_voters, f->voters, sizeof f->voters);
    return 3;
}

static const struct quorum_describe_ops quorum_ops = {.voters = tell_voters};

static int32_t controller_id(const struct broker *broker)
{
    return container_of(broker, struct fixture, broker)->controller_id;
}

static void apply(struct fixture *f, const struct catalog_command *command)
{
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_apply(f->broker.catalog, ++f->index, 1, bytes, size).error,
                     ERROR_NONE);
    memory_free(bytes);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof *f);
    f->simulated = simulated_executor_new(3, NULL);
    struct executor *executor = simulated_executor_seam(f->simulated);
    assert_int_equal(catalog_new(executor, &f->broker.catalog), ERROR_NONE);
    apply(f, &(struct catalog_command){.kind = CATALOG_CLUSTER_INIT, .cluster_id = {{1}}});
    for (int32_t id = 1; id <= 3; id++) {
        struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                          .node = {.id = id, .port = 9092}};
        (void)snprintf(command.node.host, sizeof command.node.host, "10.0.0.%d", id);
        apply(f, &command);
        f->voters[id - 1].node_id = id;
    }
    assert_int_equal(cluster_view_new(executor, f->broker.catalog, &f->broker.cluster_view),
                     ERROR_NONE);
    f->quorum.ops = &quorum_ops;
    f->broker.executor = executor;
    f->broker.node_id = 1;
    f->broker.quorum_describe = &f->quorum;
    f->broker.controller_id = controller_id;
    f->controller_id = -1;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    cluster_view_free(f->broker.cluster_view);
    catalog_free(f->broker.catalog);
    simulated_executor_free(f->simulated);
    test_free(f);
    return 0;
}

FIXTURE(setup, teardown);

/* Which nodes are missing for a majority, and where they are. */
TEST(a_missing_majority_names_the_nodes)
{
    struct fixture *f = *state;
    char cause[CLUSTER_CAUSE_BYTES];
    f->voters[1].silent = f->voters[2].silent = true;
    assert_true(cluster_cause_no_controller(&f->broker, cause));
    assert_string_equal(cause,
                        "no majority: this node reaches 1 of 3 voters of the metadata quorum, "
                        "itself included; 2 are needed. Not reached: node 2 (10.0.0.2:9092), node "
                        "3 (10.0.0.3:9092). Start them, or check the network between");
    f->voters[1].silent = false;
    assert_true(cluster_cause_no_controller(&f->broker, cause));
    assert_non_null(strstr(cause, "no controller: "));
    f->controller_id = 2;
    assert_false(cluster_cause_no_controller(&f->broker, cause));
}

/* Which nodes keep a partition from having its replicas. */
TEST(missing_replicas_name_their_nodes)
{
    struct fixture *f = *state;
    char cause[CLUSTER_CAUSE_BYTES];
    struct catalog_partition partition = {.replica_count = 4, .replicas = {1, 2, 3, 9}};
    apply(f, &(struct catalog_command){.kind = CATALOG_NODE_FENCE, .node_id = 2, .fenced = true});
    struct cluster_node_report report = {.disk_total_bytes = 100000000000, .disk_free_bytes = 5};
    cluster_view_report(f->broker.cluster_view, 3, &report);
    assert_true(cluster_cause_replicas(&f->broker, &partition, cause));
    assert_string_equal(cause, "node 2 (10.0.0.2:9092) is down, node 3 (10.0.0.3:9092) has a full "
                               "disk, node 9 was removed from the cluster");
    partition.replica_count = 1;
    assert_false(cluster_cause_replicas(&f->broker, &partition, cause));
}

static struct cluster_standing standing_of(const struct broker *broker)
{
    return container_of(broker, struct fixture, broker)->standing;
}

/* The controller answers this node's heartbeats, but cannot open a connection to this node. */
TEST(a_node_that_knows_no_controller_learns_that_it_is_cut_off)
{
    struct fixture *f = *state;
    int32_t id = -1;
    f->broker.standing = standing_of;
    f->controller_id = -1;
    simulated_executor_run_for(f->simulated, 1000);
    bad_links_note_witness(f->broker.cluster_view, 3);
    f->standing = (struct cluster_standing){.lease_is_lost = true, .unleased_ms = 10000};
    assert_false(cluster_goes_on_without(&f->broker, &id)); /* It is starting. */
    f->standing.controller_index = 7;
    assert_true(cluster_goes_on_without(&f->broker, &id));
    assert_int_equal(id, 3);
    f->standing.unleased_ms = 1500; /* An election may take that long. */
    assert_false(cluster_goes_on_without(&f->broker, &id));
    f->standing.unleased_ms = 10000;
    f->controller_id = 3;
    assert_false(cluster_goes_on_without(&f->broker, &id));
}

TEST_WITH(bytes_are_readable, NULL, NULL)
{
    char text[16];
    assert_string_equal(cluster_bytes_text(999, text), "999 bytes");
    assert_string_equal(cluster_bytes_text(1500, text), "1.5 KiB");
    assert_string_equal(cluster_bytes_text(UINT64_MAX, text), "16384.0 PiB");
}
