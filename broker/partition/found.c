/* SPDX-License-Identifier: Apache-2.0 */
/* What readers are told while the high watermark is below the records found at the opening. */
#include "partition/found.h"

#include "partition/replica.h"

/* The end of the records that the open log had at its opening, and still has. */
static int64_t found_end(const struct partition *partition)
{
    int64_t end = log_end_offset(partition->log);
    return partition->found_end < end ? partition->found_end : end;
}

bool found_records_are_known(const struct partition *partition)
{
    int64_t found = found_end(partition), damaged = log_damage(partition->log).offset;
    bool is_sole = partition->role == PARTITION_LEADER && partition->followers == NULL;
    if (!is_sole && damaged >= 0 && damaged < found)
        found = damaged; /* Its vote ends there. */
    if (partition->high_watermark >= found || partition->sync_failed)
        return true;
    /* Alone, and yet not all of it counts: min.insync.replicas says so. */
    return is_sole && log_synced_offset(partition->log) >= found;
}

enum error partition_end_error(const struct partition *partition)
{
    if (partition->role != PARTITION_LEADER)
        return ERROR_NONE;
    /* A client retries after STORAGE, and another replica may take over meanwhile. */
    if (log_damage(partition->log).offset >= 0)
        return partition->followers == NULL ? ERROR_CORRUPT_MESSAGE : ERROR_STORAGE;
    return partition->sync_failed && partition->high_watermark < found_end(partition)
               ? ERROR_STORAGE
               : ERROR_NONE;
}

uint64_t partition_text_end(const struct partition *partition, enum log_view view)
{
    bool has_more = partition->followers == NULL && partition_end_error(partition) != ERROR_NONE;
    return log_view_end(partition->log, view) + has_more;
}
