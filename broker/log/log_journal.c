/* SPDX-License-Identifier: Apache-2.0 */
/* A log's side of the journal: which of its bytes are durable, and its ticket. */
#include "log/journal/journal.h"
#include "log/log_state.h"

#include "base/assertion.h"

bool log_journal_qualifies(const struct log *log)
{
    return log->ticket != 0 && !log->failed && !log->epochs_unsynced && !log->epochs_syncing &&
           log->durable.base_offset == log_active(log)->place.base_offset;
}

bool log_journal_begin(struct log *log, size_t size_max, struct journal_entry *ret_entry)
{
    struct segment *active = log_active(log);
    ASSERT(log_journal_qualifies(log));
    ASSERT(log->durable.position <= active->size_bytes);
    uint64_t size = active->size_bytes - log->durable.position;
    /* A closed segment was synced in place, by a sync that did not move the durable point. */
    if (size == 0 || size > size_max || active->file == NULL)
        return false;
    *ret_entry = (struct journal_entry){.segment = segment_ref(active),
                                        .ticket = log->ticket,
                                        .position = log->durable.position,
                                        .size = (uint32_t)size,
                                        .end_offset = log->end_offset};
    return true;
}

void log_durable_advance(struct log *log, struct log_durable_point point)
{
    if (point.base_offset > log->durable.base_offset ||
        (point.base_offset == log->durable.base_offset && point.position > log->durable.position))
        log->durable = point;
}

void log_journal_end(struct log *log, struct journal_entry *entry)
{
    /* Another ticket means that the log was cut or rewritten meanwhile. */
    if (log != NULL && log->ticket == entry->ticket && !log->failed) {
        log_durable_advance(log, (struct log_durable_point){entry->segment->place.base_offset,
                                                            entry->position + entry->size});
        if (entry->end_offset > log->synced_offset)
            log->synced_offset = entry->end_offset;
    }
    segment_unref(entry->segment);
    entry->segment = NULL;
}

enum error log_journal_leave(struct log *log)
{
    log->durable.base_offset = -1;
    if (log->ticket == 0)
        return ERROR_NONE;
    if (log->failed) /* The journal may hold the only copy. */
        return ERROR_STORAGE;
    enum error error = log_left_overs_retire(log); /* They are not synced, so they must go. */
    if (error != ERROR_NONE)
        return error;
    /* A failed sync may have lost pages, so it is never just a shortage. */
    for (uint32_t i = 0; error == ERROR_NONE && i < log->segment_count; i++) {
        if (log->segments[i]->file != NULL && storage_sync(log->segments[i]->file) != ERROR_NONE)
            error = ERROR_STORAGE;
    }
    if (error == ERROR_NONE)
        error = journal_directory_leave(log->storage, log->directory, false);
    if (error == ERROR_NONE)
        log->ticket = 0;
    log->failed = error != ERROR_NONE;
    return error;
}
