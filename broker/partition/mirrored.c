/* SPDX-License-Identifier: Apache-2.0 */
/* Closes and opens a mirrored partition. */
#include "partition/mirrored.h"

#include "partition/replica.h"

/* The source's batches of a sealed partition lie below this offset. */
static int64_t source_end(const struct partition *partition)
{
    const struct partition_mirroring *mirroring = &partition->mirroring;
    int32_t epoch;
    int64_t end;
    /* After an unclean election this cluster's batches may begin below the sealed offset. */
    log_epoch_end(partition->log, mirroring->sealed_epoch - 1, &epoch, &end);
    return end >= 0 && end < mirroring->sealed_offset ? end : mirroring->sealed_offset;
}

/* Both clusters give out the same producer ids. Every replica forgets the source's producers by
 * itself, because a record that told it to would take an offset.
 *
 * Only the source and the sealing leader write markers into a copy. Neither may know a transaction
 * whose records are all deleted, so every replica ends such a transaction by itself too. */
void mirrored_forget_producers(struct partition *partition)
{
    const struct partition_mirroring *mirroring = &partition->mirroring;
    int64_t end = 0;
    if (partition->log == NULL)
        return;
    if (mirroring->sealed_epoch != 0) {
        end = source_end(partition);
        log_producers_forget_below(partition->log, end);
    }
    log_orphans_below(partition->log, mirroring->is_closed ? INT64_MAX : end);
}

void partition_set_mirroring(struct partition *partition, struct partition_mirroring mirroring)
{
    struct partition_mirroring before = partition->mirroring;
    partition->mirroring = mirroring;
    /* Producers and the copy must not write at the same offsets. */
    if (before.is_closed != mirroring.is_closed && partition->role == PARTITION_LEADER)
        queue_revoke(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    if (before.sealed_epoch != mirroring.sealed_epoch || before.is_closed != mirroring.is_closed) {
        mirrored_forget_producers(partition);
        partition_wake_waits(partition); /* The last stable offset may have moved. */
    }
    if (before.is_rewinding != mirroring.is_rewinding)
        tiering_consider(partition);
}

bool partition_is_mirrored(const struct partition *partition)
{
    return partition->mirroring.is_closed;
}

bool partition_mirrors(const struct partition *partition)
{
    return partition->mirroring.is_closed && partition_leads(partition) && !partition->deleted;
}

bool partition_has_enough_replicas(const struct partition *partition)
{
    return partition_isr_size(partition) >= partition_min_insync(partition);
}

enum error partition_mirror_admit(struct partition *partition)
{
    if (partition->handover.step != HANDOVER_NONE)
        return ERROR_PENDING;
    if (!partition_table_is_leased(partition->table))
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    if (partition->table->full)
        return ERROR_DISK_FULL;
    if (!partition_has_enough_replicas(partition))
        return ERROR_NOT_ENOUGH_REPLICAS;
    return partition->log == NULL ? ERROR_NONE : tiering_admit(partition, 0);
}
