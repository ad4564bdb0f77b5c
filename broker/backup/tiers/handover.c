/* SPDX-License-Identifier: Apache-2.0 */
/* A log that is about to be dropped may have the last sound copy of a piece. So mending.c reads its
 * pieces back, and each attempt goes on where the last one has stopped. */
#include "backup/losses.h"
#include "backup/restore.h"
#include "backup/tiers/state.h"

enum { LEADER_MS = 10000, VALID_MS = 3600000 };

/* A leader serves nobody meanwhile. It reads on only if the bucket is known to have a bad piece. */
bool handover_is_late(const struct handover *handover, const struct catalog *catalog,
                      const struct partition *partition)
{
    struct uuid id = partition_topic_id(partition);
    struct loss noted;
    return partition_role(partition) == PARTITION_LEADER && handover->reading_ms >= LEADER_MS &&
           !handover->has_met_damage &&
           !losses_of(catalog, &id, partition_index(partition), &noted);
}

int64_t handover_committed_end(const struct log *log, const struct manifest *manifest)
{
    for (uint32_t i = manifest->piece_count; i-- > 0;)
        if (disk_has_end(log, &manifest->pieces[i]))
            return manifest->pieces[i].end_offset;
    return 0;
}

enum error handover_await(struct procedure *self, struct tiers *tiers, struct partition *partition,
                          struct failure *ret_failure)
{
    struct backup *backup = tiers->backup;
    struct uuid id = partition_topic_id(partition);
    if (!partition_has_log(partition) || backup->bucket->is_read_only ||
        restore_has_partition(backup->broker->catalog, &id, partition_index(partition)))
        return ERROR_NONE;
    struct handover handover = {.generation = backup->generation};
    struct handover *kept = tiers_handover(tiers, partition);
    if (kept != NULL && uuid_equals(&kept->generation, &backup->generation) &&
        executor_monotonic_ms(self->executor) - kept->tried_ms < VALID_MS)
        handover = *kept;
    enum error error = mending_log_await(self, tiers, partition, &handover, ret_failure);
    handover.tried_ms = executor_monotonic_ms(self->executor);
    if ((kept = tiers_handover(tiers, partition)) != NULL)
        *kept = handover;
    return error;
}

void handover_forget(struct tiers *tiers, const struct partition *partition)
{
    struct handover *kept = tiers_handover(tiers, partition);
    if (kept != NULL)
        *kept = (struct handover){0};
}
