/* SPDX-License-Identifier: Apache-2.0 */
/* Which leaders are to be elected again, and a node's share of the partitions. */
#include "balance_fixture.h"
#include "tests/test.h"

FIXTURE(moves_setup, moves_teardown);

/* Partitions led by another than their first replica, where that could lead. */
TEST(unpreferred_leaders_are_found)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "2,1", "1,2"};
    struct catalog_partition_name names[3];
    const struct catalog *catalog = f->cluster.nodes[0].catalog;
    moves_add_nodes(f, 1, 2);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    assert_int_equal(balance_plan_leaders(catalog, names, 3), 0);
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 1, .fenced = true};
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    assert_int_equal(balance_plan_leaders(catalog, names, 3), 0);
    fence.fenced = false;
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    assert_int_equal(balance_plan_leaders(catalog, names, 3), 0); /* Not in sync yet. */
    struct catalog_partition now;
    cluster_partition(&f->cluster, "orders", 0, &now);
    assert_int_equal(now.leader, 2);
    struct catalog_command isr = {.kind = CATALOG_ISR_CHANGE,
                                  .topic_id = catalog_topic_find(catalog, slice_of("orders"))->id,
                                  .node_id = 2,
                                  .partition = now};
    isr.partition.isr_count = 2;
    isr.partition.isr[0] = 1;
    isr.partition.isr[1] = 2;
    isr.isr_epochs[0] = catalog_node_find(catalog, 1)->epoch;
    isr.isr_epochs[1] = catalog_node_find(catalog, 2)->epoch;
    assert_int_equal(cluster_apply(&f->cluster, &isr).error, ERROR_NONE);
    assert_int_equal(balance_plan_leaders(catalog, names, 3), 1);
    assert_int_equal(names[0].index, 0);
    assert_int_equal(balance_plan_leaders(catalog, names, 0), 0);
    moves_drain(f, 1);
    assert_int_equal(balance_plan_leaders(catalog, names, 3), 0);
}

/* A share counts leaderships, replicas and those in sync. */
TEST(a_share_is_counted)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "2,1", "2"};
    struct balance_share share;
    moves_add_nodes(f, 1, 2);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    balance_share(f->cluster.nodes[0].catalog, 2, &share);
    assert_int_equal(share.leaders, 2);
    assert_int_equal(share.replicas, 3);
    assert_int_equal(share.in_sync, 3);
    balance_share(f->cluster.nodes[0].catalog, 9, &share);
    assert_int_equal(share.replicas, 0);
}
