/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the list of segments from an open log, and stores it. */
#include "log/check/log_list.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/check/segment_check.h"
#include "log/log_state.h"

#include <string.h>

uint32_t log_epochs_sum(const struct log *log, int64_t from, int64_t to)
{
    if (from >= to)
        return 0;
    uint32_t sum = sum_term((uint64_t)epoch_cache_at(&log->epochs, from), 0, 0);
    for (uint32_t i = 0; i < log->epochs.count; i++) {
        const struct epoch_entry *entry = &log->epochs.entries[i];
        if (entry->start_offset > from && entry->start_offset < to)
            sum += sum_term((uint64_t)entry->epoch, (uint64_t)entry->start_offset, 0);
    }
    return sum;
}

/* Fills in the parts of the header that depend on the last seal. */
static void end_note(const struct log *log, struct segment_list *list)
{
    struct seal *last = &list->seals[list->count - 1];
    int64_t point = log_recovery_point(log);
    last->flags |= SEAL_REACHES_NEXT | (log->has_jumps ? SEAL_LOG_JUMPS : 0);
    list->synced_offset = point < last->base_offset ? point : last->base_offset;
    if (list->front_count + list->count ==
        1) /* The base of a first segment is no proof of a sync. */
        list->synced_offset = -1;
    list->epochs_to = last->next_offset;
    list->epochs_sum = log_epochs_sum(log, list->epochs_from, list->epochs_to);
}

void log_list_outdate(struct log *log)
{
    log->list_is_stale = true;
    log->front.is_listed = false;
}

void log_list_begin(struct log *log, bool retracts, struct log_list_change *ret_change)
{
    struct segment_list list = {.topic_id = log->topic_id,
                                .era = log->era,
                                .rewind_epoch = log->rewind_epoch,
                                .expired_offset = log->expired_offset,
                                .purges = log->purges,
                                .start_offset = log_start_offset(log),
                                .epochs_from = log_start_offset(log)};
    if (!retracts && log->front.is_listed)
        segment_list_skip_front(&list, &log->list_file);
    ASSERT(list.front_count < log->segment_count);
    list.seals = memory_allocate_array(log->segment_count - list.front_count, sizeof *list.seals);
    if (list.seals != NULL) {
        for (uint32_t i = list.front_count; i < log->segment_count; i++)
            list.seals[list.count++] = segment_seal_of(log->segments[i]);
        end_note(log, &list);
        /* No checkpoint may know yet that the active segment has a synced record. */
        const struct segment *active = log_active(log);
        if (list.seals[list.count - 1].size == 0 && active->size_bytes > 0 &&
            log_recovery_point(log) > active->place.base_offset)
            list.synced_offset = active->place.base_offset + 1;
    }
    log->list_is_stale = false;
    log->front.is_listed = true;
    *ret_change = (struct log_list_change){.list = list,
                                           .file = log->list_file,
                                           .is_due = true,
                                           .retracts = retracts,
                                           .error = ERROR_INTERRUPTED};
}

static enum error change_write(const struct file_place *place, struct log_list_change *change)
{
    change->error = change->list.seals == NULL
                        ? ERROR_OUT_OF_MEMORY
                        : segment_list_write(place->storage, place->directory, &change->list,
                                             change->retracts, &change->file);
    return change->error;
}

enum error log_list_run(const struct file_place *place, struct log_list_change *change)
{
    if (!change->is_due || change_write(place, change) == ERROR_NONE)
        return ERROR_NONE;
    if (!change->retracts)
        return error_is_shortage(change->error) ? ERROR_NONE : change->error;
    /* A full copy-on-write filesystem refuses even an overwrite, and retention must free it. */
    change->file.is_known = false;
    return segment_list_remove(place->storage, place->directory);
}

void log_list_end(struct log *log, struct log_list_change *change)
{
    if (!change->is_due)
        return;
    log->list_file = change->file;
    log->list_has_failed = change->error != ERROR_NONE;
    log->front.is_listed = log->front.is_listed && !log->list_has_failed;
    segment_list_done(&change->list);
}

static enum error change_finish(struct log *log, struct log_list_change *change)
{
    enum error error = log_list_run(&log_active(log)->place, change);
    log_list_end(log, change);
    return error;
}

void log_list_store(struct log *log)
{
    log->front.is_listed = false;
    log_list_update(log);
}

void log_list_update(struct log *log)
{
    struct log_list_change change;
    if (log->failed) /* Its files may not be what it has in memory. */
        return;
    log_list_begin(log, false, &change);
    (void)change_finish(log, &change);
}

enum error log_list_renew(struct log *log, bool had_list, bool is_clean)
{
    struct log_list_change change;
    uint32_t before = log->list_file.header_crc;
    log_list_begin(log, false, &change);
    (void)change_finish(log, &change);
    log->list_unsynced = had_list && (!is_clean || log->list_file.header_crc != before);
    if (!error_is_shortage(change.error))
        return change.error;
    if (!had_list)
        return ERROR_NONE;
    return log_damaged(log) ? log_list_sync(log) : log_list_retract(log, 0, 0);
}

enum error log_list_sync(struct log *log)
{
    struct log_list_change change;
    if (log->is_half_changed) /* The old seals would make the new files look damaged. */
        return ERROR_STORAGE;
    log_list_begin(log, true, &change);
    enum error error = change_write(&log_active(log)->place, &change);
    log_list_end(log, &change);
    return error == ERROR_NONE ? storage_sync_directory(log->storage, log->directory) : error;
}

enum error log_list_retract(struct log *log, uint32_t first, uint32_t count)
{
    struct log_list_change change;
    struct segment_list *list = &change.list;
    ASSERT(first + count <= log->segment_count);
    if (log->is_half_changed)
        return ERROR_STORAGE;
    log_list_begin(log, true, &change);
    if (list->seals != NULL && count > 0) {
        struct seal *seal = &list->seals[first];
        *seal = (struct seal){.base_offset = seal->base_offset,
                              .next_offset = seal->base_offset,
                              .flags = seal->flags & (SEAL_DISTRUSTED | SEAL_REACHES_NEXT)};
        memmove(seal + 1, seal + count, (list->count - first - count) * sizeof *seal);
        list->count -= count - 1;
        end_note(log, list);
        log_list_outdate(log);
    }
    return change_finish(log, &change);
}

enum error log_list_clear(struct log *log)
{
    struct log_list_change change;
    log_list_begin(log, true, &change);
    log->has_jumps = false;
    log->expired_offset = change.list.expired_offset = 0;
    change.list.count = 0;
    change.list.start_offset = change.list.synced_offset = change.list.epochs_from = -1;
    log_list_outdate(log);
    return change_finish(log, &change);
}

int32_t log_rewind_keep(struct log *log, int32_t epoch)
{
    if (epoch > log->rewind_epoch) {
        log->rewind_epoch = epoch;
        log_list_store(log);
    }
    return log->rewind_epoch;
}
