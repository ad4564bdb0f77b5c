/* SPDX-License-Identifier: Apache-2.0 */
/* Loads and stores how far a log is purged. */
#include "log/purges.h"

#include "log/log_state.h"

struct log_purges log_purges(const struct log *log)
{
    return log->purges;
}

void log_purges_note(struct log *log, struct log_purges purges)
{
    log->purges = purges;
    log->list_is_stale = true;
}

enum error log_purges_store(struct log *log, struct log_purges purges)
{
    struct log_purges before = log->purges;
    log->purges = purges;
    enum error error = log->failed ? ERROR_STORAGE : log_list_sync(log);
    if (error != ERROR_NONE)
        log->purges = before;
    return error;
}

/* An older copy of the list has another size for a segment that was compacted since. */
static bool is_listed(const struct segment_list *list, const struct segment *segment)
{
    const struct seal *seal = segment_list_find(list, segment->place.base_offset);
    return seal != NULL && (seal->size == segment->size_bytes || segment->hole_count > 0);
}

void log_purges_load(struct log *log, const struct segment_list *list)
{
    bool is_known = list != NULL && list->has_purges && list->count > 0;
    int64_t expected = log->start_offset;
    if (is_known)
        log->purges = list->purges;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        bool is_active = segment == log_active(log);
        bool may_have_gaps = segment->place.base_offset > expected ||
                             (is_active ? segment->has_gaps : !segment_is_dense(segment));
        expected = segment->next_offset;
        if (may_have_gaps && !(is_known && (is_active || is_listed(list, segment))) &&
            log->purges.purged_offset < segment->next_offset)
            log->purges.purged_offset = segment->next_offset;
    }
}
