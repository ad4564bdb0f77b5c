/* SPDX-License-Identifier: Apache-2.0 */
/* The log's leader epochs: asked, assigned, stored, rebuilt. */
#include "log/log_state.h"

#include "base/memory.h"

#include <string.h>

int32_t log_epoch_at(const struct log *log, int64_t offset)
{
    return epoch_cache_at(&log->epochs, offset);
}

int32_t log_epoch_latest(const struct log *log)
{
    return epoch_cache_latest(&log->epochs);
}

void log_epoch_end(const struct log *log, int32_t epoch, int32_t *ret_epoch,
                   int64_t *ret_end_offset)
{
    epoch_cache_end(&log->epochs, epoch, log->end_offset, ret_epoch, ret_end_offset);
}

/* The file changed: it goes to stable storage with the next sync of the log, whose batches tell the
 * same until then. */
static void epochs_stored(struct log *log)
{
    log->epochs_unsynced = true;
    log->directory_unsynced = true;
}

enum error log_epochs_store(struct log *log, bool synced)
{
    enum error error = epoch_cache_store(&log->epochs, log->storage, log->directory, synced);
    if (error == ERROR_NONE)
        log->epochs_trimmed = false;
    if (error == ERROR_NONE && !synced)
        epochs_stored(log);
    return error;
}

enum error log_epoch_begin(const struct log *log, int32_t epoch, int64_t start_offset,
                           struct log_epoch_change *ret_change)
{
    *ret_change = (struct log_epoch_change){0};
    if (!epoch_cache_would_assign(&log->epochs, epoch, start_offset))
        return ERROR_NONE;
    struct epoch_cache changed = {.capacity = log->epochs.count + 1, .last = log->epochs.last};
    changed.entries = memory_allocate_array(changed.capacity, sizeof *changed.entries);
    if (changed.entries == NULL)
        return ERROR_OUT_OF_MEMORY;
    changed.count = log->epochs.count;
    if (changed.count > 0)
        memcpy(changed.entries, log->epochs.entries, changed.count * sizeof *changed.entries);
    enum error error = epoch_cache_assign(&changed, epoch, start_offset);
    if (error != ERROR_NONE) {
        epoch_cache_done(&changed);
        return error;
    }
    *ret_change = (struct log_epoch_change){.epochs = changed,
                                            .is_due = true,
                                            .added = changed.count > log->epochs.count &&
                                                     !log->epochs_trimmed};
    return ERROR_NONE;
}

/* Most often an epoch is added, to thousands of logs at once when a node is gone. */
enum error log_epoch_run(const struct log *log, struct log_epoch_change *change)
{
    if (!change->is_due)
        return ERROR_NONE;
    enum error error =
        change->added ? epoch_cache_extend(&change->epochs, log->storage, log->directory)
                      : epoch_cache_store(&change->epochs, log->storage, log->directory, false);
    change->stored = error == ERROR_NONE;
    return error;
}

void log_epoch_join(struct log *log, struct log_epoch_change *change)
{
    if (!change->stored) {
        epoch_cache_done(&change->epochs);
        return;
    }
    epoch_cache_done(&log->epochs);
    log->epochs = change->epochs;
    /* Log start may have moved meanwhile. */
    log->epochs_trimmed = epoch_cache_truncate_start(&log->epochs, log_start_offset(log));
    epochs_stored(log);
}

enum error log_epochs_rebuild(struct log *log)
{
    epoch_cache_done(&log->epochs);
    int64_t next_offset = log->segments[0]->place.base_offset;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        struct segment_scan scan;
        segment_scan_init(&scan, segment, 0, segment->size_bytes, segment->place.base_offset);
        enum error error = ERROR_NONE;
        while (error == ERROR_NONE) {
            struct batch_header header;
            uint64_t position;
            error = segment_scan_next(&scan, &header, &position);
            if (error == ERROR_NONE && header.leader_epoch > epoch_cache_latest(&log->epochs))
                error = epoch_cache_assign(&log->epochs, header.leader_epoch, next_offset);
            if (error == ERROR_NONE)
                next_offset = batch_last_offset(&header) + 1;
        }
        if (error != ERROR_NOT_FOUND)
            return error;
    }
    return ERROR_NONE;
}
