/* SPDX-License-Identifier: Apache-2.0 */
/* Compares scanned producers with a snapshot. */
#include "log/repair/aftermath.h"

#include "log/log_state.h"

static enum error snapshot_discard(struct log *log, int64_t offset)
{
    const struct file_place place = {log->storage, log->directory, offset};
    enum error error = file_remove(&place, SNAPSHOT_SUFFIX);
    if (error != ERROR_NONE)
        return error;
    log_snapshot_forget(log, offset);
    return storage_sync_directory(log->storage, log->directory);
}

enum error aftermath_prepare(struct log *log, int64_t offset)
{
    enum error error = ERROR_NONE;
    int64_t inner;
    while (error == ERROR_NONE && log_snapshots_needless(log, -1, &inner, 1) > 0 && inner > offset)
        error = snapshot_discard(log, inner);
    return error;
}

/* The snapshot may lack a producer that had expired. */
static bool agree(const struct producer_state *scanned, const struct producer_state *stored)
{
    for (uint32_t i = 0; i < scanned->capacity; i++) {
        const struct producer *own = &scanned->table[i];
        if (own->id == PRODUCER_ID_NONE)
            continue;
        const struct producer *other = producer_state_find(stored, own->id);
        if (own->transaction_start_offset != (other == NULL ? -1 : other->transaction_start_offset))
            return false;
        if (other != NULL && producer_last_offset(other) < producer_last_offset(own))
            return false;
    }
    return true;
}

enum error aftermath_check(struct log *log, int64_t base, bool *ret_goes_on)
{
    struct producer_state stored;
    *ret_goes_on = false;
    if (log->producers.count == 0)
        return ERROR_NONE;
    producer_state_init(&stored);
    enum error error = producer_state_load(&stored, log->storage, log->directory, base);
    *ret_goes_on = error != ERROR_NONE || !agree(&log->producers, &stored);
    producer_state_done(&stored);
    if (error == ERROR_NOT_FOUND || error == ERROR_MALFORMED)
        return ERROR_NONE;
    return error == ERROR_NONE && *ret_goes_on ? snapshot_discard(log, base) : error;
}
