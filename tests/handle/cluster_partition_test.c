/* SPDX-License-Identifier: Apache-2.0 */
/* When a partition counts as under-replicated. */
#include "handle/cluster/cluster_view.h"
#include "tests/test.h"

TEST(every_replica_in_sync_is_well)
{
    struct catalog_partition partition = {
        .replicas = {1, 2, 3}, .replica_count = 3, .isr = {3, 1, 2}, .isr_count = 3};
    assert_false(cluster_partition_under_replicated(&partition));
    partition.isr_count = 2;
    assert_true(cluster_partition_under_replicated(&partition));
}

/* Replicas that a reassignment adds neither are missed nor stand in for others. */
TEST(added_replicas_do_not_count)
{
    struct catalog_partition partition = {.replicas = {1, 2, 3},
                                          .replica_count = 3,
                                          .isr = {1, 2},
                                          .isr_count = 2,
                                          .adding = {3},
                                          .adding_count = 1};
    assert_false(cluster_partition_under_replicated(&partition));
    partition.isr[1] = 3;
    assert_true(cluster_partition_under_replicated(&partition));
}
