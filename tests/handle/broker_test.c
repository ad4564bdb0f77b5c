/* SPDX-License-Identifier: Apache-2.0 */
/* What the catalog says about this node becomes partitions, and ceases to be some. */
#include "handle/broker_fixture.h"
#include "tests/test.h"

struct proposing {
    struct catalog_proposal proposal;
    bool done;
};

static void proposal_done(struct catalog_proposal *proposal)
{
    container_of(proposal, struct proposing, proposal)->done = true;
}

static void propose(struct broker_fixture *f, const struct catalog_command *command)
{
    struct proposing proposing = {.proposal.done = proposal_done};
    catalog_propose(f->broker.catalog, command, &proposing.proposal);
    simulated_executor_run_until_idle(f->executor);
    assert_true(proposing.done);
    assert_int_equal(proposing.proposal.outcome.error, ERROR_NONE);
}

static struct uuid make_topic(struct broker_fixture *f, const char *name,
                              struct catalog_assignment assignment)
{
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of(name),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &assignment,
                                      .assignment_count = 1};
    propose(f, &command);
    return command.topic_id;
}

static struct partition *local(struct broker_fixture *f, const char *name)
{
    return partition_table_find(f->broker.partitions, slice_of(name), 0);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* A replica of a partition that others lead too is here, as a follower. */
TEST(a_replica_follows_the_leader_the_catalog_names)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    make_topic(f, "orders", (struct catalog_assignment){{2, 1}, 2});
    assert_non_null(local(f, "orders"));
    assert_int_equal(partition_role(local(f, "orders")), PARTITION_FOLLOWER);
    make_topic(f, "others", (struct catalog_assignment){{2}, 1});
    assert_null(local(f, "others"));
}

/* Once a reassignment has taken the partition away, its replica and its files are gone. */
TEST(a_partition_that_was_moved_away_leaves)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    struct uuid id = make_topic(f, "orders", (struct catalog_assignment){{2, 1}, 2});
    struct partition *held = partition_ref(local(f, "orders"));
    struct catalog_assignment target = {{2}, 1};
    struct catalog_command command = {.kind = CATALOG_REASSIGN,
                                      .topic_id = id,
                                      .partition = {.index = 0},
                                      .assignments = &target,
                                      .assignment_count = 1};
    propose(f, &command);
    assert_null(local(f, "orders"));
    assert_true(partition_deleted(held));
    partition_unref(held);
}

static void set_node_key(struct broker_fixture *f, const char *node, const char *key,
                         const char *value)
{
    struct catalog_pair pair = {.key = slice_of(key), .value = slice_of(value)};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = slice_of(node),
                                      .pairs = &pair,
                                      .pair_count = 1};
    propose(f, &command);
}

/* What the cluster elects by binds every node: its own value may only ask for more. */
TEST(a_node_asks_for_no_fewer_replicas_than_the_cluster)
{
    struct broker_fixture *f = *state;
    set_node_key(f, "", "min.insync.replicas", "2");
    set_node_key(f, "1", "min.insync.replicas", "1");
    assert_int_equal(broker_partition_config(&f->broker, NULL).min_insync_replicas, 2);
    set_node_key(f, "1", "min.insync.replicas", "3");
    assert_int_equal(broker_partition_config(&f->broker, NULL).min_insync_replicas, 3);
}

/* The only replica of a topic moves, in a cluster that asks for two: it takes records until the new
 * one has them. */
TEST(a_replica_that_moves_takes_records)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    set_node_key(f, "", "min.insync.replicas", "2");
    struct uuid id = make_topic(f, "orders", (struct catalog_assignment){{1}, 1});
    fixture_append(f, "orders", 0, 1, -1);
    struct catalog_assignment target = {{2}, 1};
    struct catalog_command command = {.kind = CATALOG_REASSIGN,
                                      .topic_id = id,
                                      .partition = {.index = 0},
                                      .assignments = &target,
                                      .assignment_count = 1};
    propose(f, &command);
    assert_int_equal(fixture_partition(f, "orders", 0).adding_count, 1);
    fixture_append(f, "orders", 0, 1, -1);
}

/* Two replicas move. The first that is in sync is done, whatever the other one still lacks. */
TEST(a_replica_in_sync_has_arrived)
{
    struct broker_fixture *f = *state;
    fixture_add_node(f, 2);
    fixture_add_node(f, 3);
    struct uuid id = make_topic(f, "orders", (struct catalog_assignment){{2}, 1});
    assert_false(broker_replica_arrives(&f->broker, "orders", 0));
    struct catalog_assignment target = {{1, 3}, 2};
    struct catalog_command command = {.kind = CATALOG_REASSIGN,
                                      .topic_id = id,
                                      .partition = {.index = 0},
                                      .assignments = &target,
                                      .assignment_count = 1};
    propose(f, &command);
    assert_true(broker_replica_arrives(&f->broker, "orders", 0));
    struct catalog_command isr = {.kind = CATALOG_ISR_CHANGE,
                                  .topic_id = id,
                                  .node_id = 2,
                                  .partition = fixture_partition(f, "orders", 0)};
    isr.partition.isr[isr.partition.isr_count++] = 1;
    for (uint32_t i = 0; i < isr.partition.isr_count; i++)
        isr.isr_epochs[i] = catalog_node_find(f->broker.catalog, isr.partition.isr[i])->epoch;
    propose(f, &isr);
    assert_int_equal(fixture_partition(f, "orders", 0).adding_count, 2);
    assert_false(broker_replica_arrives(&f->broker, "orders", 0));
}

/* An earlier release set this when it took over a directory of Apache Kafka. */
TEST(the_state_of_share_groups_is_neither_compacted_nor_expired)
{
    struct broker_fixture *f = *state;
    struct catalog_pair pairs[] = {{slice_of("cleanup.policy"), slice_of("compact")},
                                   {slice_of("retention.ms"), slice_of("5")}};
    struct catalog_command set = {.kind = CATALOG_CONFIG_SET,
                                  .resource = CATALOG_RESOURCE_TOPIC,
                                  .resource_name = slice_of("__share_group_state"),
                                  .pairs = pairs,
                                  .pair_count = 2};
    (void)fixture_topic(f, "__share_group_state", 1);
    assert_int_equal(fixture_propose(f, &set).error, ERROR_NONE);
    const struct partition_config *config =
        partition_config(partition_table_find(f->broker.partitions, set.resource_name, 0));
    assert_false(config->log.compact_enabled);
    assert_int_equal(config->log.retention_ms, -1);
}
