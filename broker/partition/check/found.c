/* SPDX-License-Identifier: Apache-2.0 */
/* What readers are told while the high watermark is below the records found at the opening. */
#include "partition/check/found.h"

#include "log/check/damage.h"
#include "partition/repair/repairing.h"
#include "partition/replica.h"

/* The end of the records that the open log had at its opening, and still has. */
static int64_t found_end(const struct partition *partition)
{
    int64_t end = log_end_offset(partition->log);
    return partition->found_end < end ? partition->found_end : end;
}

bool found_holes_block(const struct partition *partition)
{
    return log_damage(partition->log).offset >= 0 && !condition_bridges_holes(partition);
}

/* Whether the high watermark can pass the first hole of a replicated log. */
static bool holes_are_passed(const struct partition *partition)
{
    return condition_bridges_holes(partition) && partition->role == PARTITION_LEADER &&
           partition_isr_size(partition) >= partition_min_insync(partition);
}

bool found_damage_is_tolerated(const struct partition *partition)
{
    return !found_holes_block(partition) ||
           (partition->role == PARTITION_LEADER && partition_isr_size(partition) == 1);
}

bool found_records_are_known(const struct partition *partition)
{
    int64_t found = found_end(partition), damaged = log_damage(partition->log).offset;
    bool is_sole = partition->role == PARTITION_LEADER && partition->followers == NULL;
    if (!is_sole && damaged >= 0 && damaged < found && !holes_are_passed(partition))
        found = damaged; /* Its vote ends there. */
    if (partition->high_watermark >= found || partition_log_is_stopped(partition))
        return true;
    /* Alone, and yet not all of it counts: min.insync.replicas says so. */
    return is_sole && log_synced_offset(partition->log) >= found;
}

static bool lacks_marker(const struct partition *partition, enum log_view view)
{
    return view == LOG_VIEW_COMMITTED && log_damage_holds_stable(partition->log);
}

static bool ends_at_damage(const struct partition *partition)
{
    return partition->role == PARTITION_LEADER && partition->followers != NULL &&
           partition->high_watermark < found_end(partition) &&
           log_damage(partition->log).offset >= 0 && !holes_are_passed(partition);
}

enum error partition_end_error(const struct partition *partition, enum log_view view)
{
    if (lacks_marker(partition, view) || ends_at_damage(partition))
        return partition_client_error(partition, ERROR_CORRUPT_MESSAGE);
    return partition->role == PARTITION_LEADER && partition_log_is_stopped(partition) &&
                   partition->high_watermark < found_end(partition)
               ? ERROR_STORAGE
               : ERROR_NONE;
}

uint64_t partition_text_end(const struct partition *partition, enum log_view view)
{
    bool has_more =
        partition_end_error(partition, view) != ERROR_NONE && repair_is_exhausted(partition);
    return log_view_end(partition->log, view) + has_more;
}

int64_t partition_text_shifted_ns(const struct partition *partition, enum log_view view,
                                  uint64_t position, const struct log_slice *found)
{
    int64_t offset = found->size > 0 ? found->base_offset : log_visible_offset(partition->log);
    if ((int64_t)position < (int64_t)log_view_start(partition->log, view))
        offset = log_start_offset(partition->log);
    return text_shifts_time_ns(&partition->text_shifts, offset);
}

uint32_t partition_copies(const struct partition *partition)
{
    return partition->copies;
}

int64_t partition_committed_end(const struct partition *partition)
{
    return lacks_marker(partition, LOG_VIEW_COMMITTED) ? partition->high_watermark
                                                       : log_stable_offset(partition->log);
}
