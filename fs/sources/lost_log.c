/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a replica's damage with its whole log. */
#include "fs/sources/lost_log.h"

#include "log/repair/hole_text.h"
#include "partition/repair/loss.h"
#include "partition/repair/repairing.h"

/* A log with sound records keeps a size, because cat and tail read nothing if fstat(2) fails. */
bool source_size_is_lost(const struct source *source)
{
    struct log *log;
    struct partition *replica = source->replica;
    if (replica == NULL || partition_damage(replica) < 0 || !repair_is_exhausted(replica))
        return false;
    if (partition_role(replica) == PARTITION_OFFLINE)
        return true;
    if (partition_log(replica, &log) != ERROR_NONE)
        return false;
    struct loss_extent loss = loss_extent_of(replica);
    return loss.count == 1 && loss.offset <= log_start_offset(log) &&
           loss.end_offset >= log_end_offset(log) &&
           log_holes_move_text(log, tree_view(source->tree), 0, INT64_MAX);
}
