/* SPDX-License-Identifier: Apache-2.0 */
/* A replica in sync has every acknowledged record, so no request to the leader is needed. But it
 * hears a moment later that the record is committed. */
#include "fs/sources/lag.h"

#include "catalog/ids.h"
#include "fs/sources/rows.h"
#include "handle/cluster/node_address.h"

enum { HEARING_MS = 1000, FAILOVER_MS = 5000 };

#define OUT_OF_SYNC_REASON "the replica on this node is out of sync: wait, or use another node"

/* With too few replicas in sync, the high watermark stays where it is. */
static bool commits_rest(const struct source *source, const struct catalog_partition *partition)
{
    return partition->isr_count < partition->replica_count &&
           (int32_t)partition->isr_count < partition_config(source->replica)->min_insync_replicas;
}

const char *source_lag_check(struct source_lag *lag, const struct source *source,
                             const struct source_extent *extent)
{
    struct catalog_partition partition;
    const struct broker *broker = source->tree->broker;
    const struct partition_offsets *offsets = &extent->offsets;
    if (source->replica == NULL || broker->only_reads || !source_assignment(source, &partition) ||
        (partition.replica_count == 1 && partition.replicas[0] == broker->node_id))
        return NULL;
    bool leads = partition.leader == broker->node_id;
    if (!partition_table_is_leased(broker->partitions))
        return CUT_OFF_REASON;
    if (partition.leader < 0 || partition.comparing)
        return "the partition has no leader, so its end is not known: see .health";
    if (!ids_contain(partition.isr, partition.isr_count, broker->node_id))
        return OUT_OF_SYNC_REASON;
    if (extent->state != EXTENT_KNOWN)
        return NULL;
    if (!lag->has_target)
        *lag = (struct source_lag){
            true, leads ? partition_epoch_start(source->replica) : offsets->log_end_offset,
            sources_now_ms(source->tree), offsets->leader_epoch};
    if (offsets->high_watermark >= lag->target_offset ||
        offsets->high_watermark >= offsets->log_end_offset ||
        (!leads && commits_rest(source, &partition) &&
         sources_now_ms(source->tree) - lag->noted_ms >= HEARING_MS))
        return NULL;
    return "this node does not know yet whether its last records are committed: see .health";
}

bool sources_expect_leaders(struct tree *tree)
{
    struct controller_absence absence;
    return !cluster_controller_absence(tree->broker, &absence) || !absence.lacks_majority;
}

int64_t sources_recovery_ms(struct tree *tree)
{
    const struct broker *broker = tree->broker;
    if (!broker->has_crashed || broker->only_reads || catalog_node_count(broker->catalog) < 2)
        return 0;
    int64_t left_ms =
        tree->sources->started_ms + tree->options.answer_timeout_ms - sources_now_ms(tree);
    return left_ms > 0 && sources_expect_leaders(tree) ? left_ms : 0;
}

bool source_lag_is_borne(const struct source_find *find)
{
    const struct source *source = find->source;
    struct tree *tree = source->tree;
    if (source->replica == NULL)
        return false;
    if (!sources_expect_leaders(tree))
        return true;
    const struct source_extent extent = source_extent(source);
    int64_t now_ms = sources_now_ms(tree);
    if (extent.may_lag)
        return false;
    if (!partition_table_is_leased(tree->broker->partitions)) {
        const struct cluster_standing standing = cluster_standing_of(tree->broker);
        bool had_lease = standing.unleased_ms < now_ms - tree->sources->started_ms;
        return had_lease && (extent.offsets.high_watermark >= extent.offsets.log_end_offset ||
                             standing.unleased_ms >= FAILOVER_MS || now_ms >= find->deadline_ms);
    }
    /* A leader that outlasts a failover is alive. It would have told of a commit by now. */
    return find->lag.has_target && partition_role(source->replica) == PARTITION_FOLLOWER &&
           find->lag.leader_epoch == extent.offsets.leader_epoch &&
           (now_ms - find->lag.noted_ms >= FAILOVER_MS || now_ms >= find->deadline_ms);
}

const char *source_end_doubt(const struct source *source)
{
    char cause[CLUSTER_CAUSE_BYTES];
    const struct broker *broker = source->tree->broker;
    if (cluster_cause_locked_out(broker, cause))
        return "the other nodes refuse this node: see .health";
    if (partition_role(source->replica) != PARTITION_LEADER &&
        partition_damage(source->replica) >= 0)
        return "the replica on this node is damaged, and no leader is reached: see .health";
    struct catalog_partition partition;
    if (node_is_sick_and_stale(broker) && source_assignment(source, &partition) &&
        partition.replica_count > 1)
        return "this node has stepped back, and may lack the newest records: use another node";
    if (broker->has_crashed && !partition_is_settled(source->replica))
        return "more records follow, but since its crash this node has not learnt whether they "
               "are committed: start the other nodes, or see .health";
    return NULL;
}

const char *source_stall_reason(struct tree *tree, const struct inode *inode)
{
    struct catalog_partition partition;
    const struct broker *broker = tree->broker;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (catalog_node_count(broker->catalog) < 2)
        return NULL;
    if (!partition_table_is_leased(broker->partitions))
        return CUT_OFF_REASON;
    bool reads_replica =
        topic != NULL && inode->index >= 0 &&
        catalog_partition_find(broker->catalog, topic, inode->index, &partition) &&
        ids_contain(partition.replicas, partition.replica_count, broker->node_id) &&
        !ids_contain(partition.adding, partition.adding_count, broker->node_id);
    return reads_replica && !remote_is_fresh(tree, &inode->topic_id, inode->index, FAILOVER_MS) &&
                   partition.leader >= 0 &&
                   !ids_contain(partition.isr, partition.isr_count, broker->node_id)
               ? OUT_OF_SYNC_REASON
               : NULL;
}
