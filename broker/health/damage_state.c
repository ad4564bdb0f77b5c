/* SPDX-License-Identifier: Apache-2.0 */
/* Names the damaged offsets. It offers to accept their loss only if that order would succeed. */
#include "health/damage_state.h"

#include "handle/records/accept_loss.h"
#include "partition/repair/loss.h"
#include "partition/repair/repairing.h"

#include <stdio.h>

static const char *backup_text(const struct broker *broker, const struct partition *partition)
{
    if (repair_awaits_backup(partition))
        return ", and the backup is being asked for them. Wait for it, or";
    return broker->backup != NULL ? ", and the backup cannot put them back. To go on,"
                                  : ". To go on,";
}

static void add_holes(struct health_lines *lines, const struct broker *broker,
                      const struct partition *partition)
{
    const char *topic = partition_topic(partition);
    struct loss_extent loss = loss_extent_of(partition);
    struct text *finding = health_add_about(lines, HEALTH_DAMAGED, topic);
    text_add(finding, "%s/%d on this node, from offset %lld on, up to %lld", topic,
             partition_index(partition), (long long)loss.offset, (long long)loss.end_offset - 1);
    if (loss.count > 1)
        text_add(finding, " (%lld offsets in %u places)", (long long)loss.lost_offsets, loss.count);
    struct text *remedy = health_remedy(lines, ": ");
    if (accept_loss_has_doubt(broker, partition, remedy))
        return;
    char order[TOPIC_NAME_BYTES_MAX + 128], path[32];
    (void)snprintf(order, sizeof order, "'accept-loss %s/%d@%lld:%lld'", topic,
                   partition_index(partition), (long long)loss.offset, (long long)loss.end_offset);
    (void)snprintf(path, sizeof path, ".brokers/%d/.ctl", broker->node_id);
    text_add(remedy,
             "no replica has these records%s give them up: ", backup_text(broker, partition));
    health_command_add(lines, remedy, order, path);
}

static void add_repair(struct health_survey *health, const struct partition *partition,
                       uint32_t partitions_max)
{
    const char *topic = partition_topic(partition);
    int64_t unreadable = partition_unreadable_offset(partition);
    if (unreadable >= 0 && health->damaged++ < partitions_max) {
        text_add(health_add_about(&health->lines, HEALTH_DAMAGED, topic),
                 "%s/%d on this node cannot be read at offset %lld", topic,
                 partition_index(partition), (long long)unreadable);
        text_add(health_remedy(&health->lines, ": "), "check the disk and the owner of the files");
    } else if (partition_is_copied_anew(partition) && !repair_was_outdated(partition) &&
               health->damaged++ < partitions_max) {
        text_add(health_add_about(&health->lines, HEALTH_DAMAGED, topic),
                 "%s/%d on this node is being copied anew from its leader", topic,
                 partition_index(partition));
        text_add(health_remedy(&health->lines, ": "), "wait, and check the disk");
    } else if (repair_needs_restart(partition) && partition_damage(partition) < 0 &&
               health->damaged++ < partitions_max) {
        text_add(health_add_about(&health->lines, HEALTH_WRITES_REFUSED, topic),
                 "by %s/%d on this node, because a sync has failed", topic,
                 partition_index(partition));
        text_add(health_remedy(&health->lines, ": "),
                 "check the disk, restart this node, and read .health again");
    }
}

void damage_survey(struct health_survey *health, const struct broker *broker,
                   const struct partition *partition, uint32_t partitions_max)
{
    bool is_damaged = partition_damage(partition) >= 0;
    if (is_damaged && health->damaged++ < partitions_max)
        add_holes(&health->lines, broker, partition);
    else if (!is_damaged && partition_role(partition) == PARTITION_OFFLINE)
        health->offline++;
    add_repair(health, partition, partitions_max);
}
