/* SPDX-License-Identifier: Apache-2.0 */
/* Logs that have one record in common have the same history up to that record. */
#include "aside/fork.h"

bool aside_records_equal(const struct record *a, const struct record *b)
{
    return a->timestamp == b->timestamp && slice_equals(a->key, b->key) &&
           slice_equals(a->value, b->value) && slice_compare(a->headers, b->headers) == 0;
}

/* A restored record may get its old offset, but it has another producer. */
static bool is_common(const struct aside_cursor *a, const struct aside_cursor *b)
{
    return a->record.offset == b->record.offset && a->batch.producer_id == b->batch.producer_id &&
           batch_is_control(&a->batch) == batch_is_control(&b->batch) &&
           aside_records_equal(&a->record, &b->record);
}

static enum error both_done(struct aside_cursor *a, struct aside_cursor *b)
{
    enum error first = aside_cursor_done(a), second = aside_cursor_done(b);
    return first != ERROR_NONE ? first : second;
}

/* The last segment that begins with a common record, so that a long log is not read whole. */
static enum error beginning_find(struct aside_log *copy, struct aside_log *other,
                                 int64_t *ret_offset)
{
    enum error error = ERROR_NONE;
    *ret_offset = aside_log_start(copy);
    for (uint32_t i = copy->segment_count; error == ERROR_NONE && i-- > 1;) {
        struct aside_cursor ours, theirs;
        aside_cursor_init(&ours, copy, copy->segments[i]);
        bool has_record = aside_cursor_next(&ours);
        aside_cursor_init(&theirs, other, ours.record.offset);
        bool is_found = has_record && aside_cursor_next(&theirs) && is_common(&ours, &theirs) &&
                        ours.batch.leader_epoch == theirs.batch.leader_epoch;
        error = both_done(&ours, &theirs);
        if (is_found) {
            *ret_offset = copy->segments[i];
            break;
        }
    }
    return error;
}

/* Whether a batch below the copy's record shows that the other log has gone its own way. */
static bool is_later(const struct batch_header *batch, int32_t copy_epoch)
{
    return batch->leader_epoch > copy_epoch ||
           (batch->leader_epoch == copy_epoch && aside_batch_is_restored(batch));
}

static enum error merge(struct aside_log *copy, struct aside_log *other, int64_t from,
                        struct aside_fork *fork, int32_t *ret_first_epoch)
{
    struct aside_cursor ours, theirs;
    aside_cursor_init(&ours, copy, from);
    aside_cursor_init(&theirs, other, from);
    bool has_ours = aside_cursor_next(&ours), has_theirs = has_ours && aside_cursor_next(&theirs);
    *ret_first_epoch = has_ours ? ours.batch.leader_epoch : INT32_MAX;
    while (has_ours) {
        int64_t offset = ours.record.offset;
        bool differs = false;
        if (!has_theirs) {
            differs = other->segments != NULL || offset >= other->end_offset;
            has_ours = differs || aside_cursor_next(&ours);
        } else if (theirs.record.offset > offset) {
            has_ours = aside_cursor_next(&ours);
        } else if (theirs.record.offset < offset) {
            /* The copy's compaction may have removed this record. */
            differs = is_later(&theirs.batch, ours.batch.leader_epoch);
            if (!differs && theirs.record.timestamp <= ours.record.timestamp)
                fork->other_offset = theirs.record.offset + 1;
            has_theirs = aside_cursor_next(&theirs);
        } else if (is_common(&ours, &theirs)) {
            fork->offset = fork->other_offset = offset + 1;
            fork->has_common = true;
            has_ours = aside_cursor_next(&ours);
            has_theirs = aside_cursor_next(&theirs);
        } else {
            differs = true;
        }
        if (differs) {
            fork->certain_offset = offset;
            break;
        }
    }
    return both_done(&ours, &theirs);
}

/* A live log may have been cut below the copy's start. Its later records begin down there. */
static enum error earlier_fork_find(struct aside_log *live, int32_t copy_epoch,
                                    struct aside_fork *fork)
{
    int64_t end = fork->offset < live->end_offset ? fork->offset : live->end_offset;
    int64_t later_offset = INT64_MAX;
    bool has_earlier = false;
    enum error error = ERROR_NONE;
    fork->is_detached = end < fork->offset;
    for (int64_t step = 1; error == ERROR_NONE && !has_earlier && end > live->start_offset;) {
        struct aside_cursor cursor;
        int64_t found = INT64_MAX;
        aside_cursor_init(&cursor, live, end - step);
        while (aside_cursor_batch(&cursor) && cursor.batch.base_offset < end) {
            bool is_earlier = !is_later(&cursor.batch, copy_epoch);
            has_earlier = has_earlier || is_earlier;
            if (is_earlier || found == INT64_MAX)
                found = is_earlier ? INT64_MAX : cursor.batch.base_offset;
            if (cursor.next_offset >= end)
                break;
        }
        later_offset = found < later_offset ? found : later_offset;
        end = cursor.from;
        step = step < INT32_MAX ? step * 16 : step;
        error = aside_cursor_done(&cursor);
    }
    fork->is_detached = fork->is_detached || later_offset != INT64_MAX;
    if (fork->is_detached)
        fork->other_offset = later_offset < live->end_offset ? later_offset : live->end_offset;
    return error;
}

enum error aside_fork_find(struct aside_log *copy, struct aside_log *other,
                           struct aside_fork *ret_fork)
{
    int64_t from = 0;
    int32_t first_epoch = INT32_MAX;
    enum error error = beginning_find(copy, other, &from);
    *ret_fork =
        (struct aside_fork){.offset = from, .certain_offset = INT64_MAX, .other_offset = from};
    if (error == ERROR_NONE)
        error = merge(copy, other, from, ret_fork, &first_epoch);
    if (error == ERROR_NONE && !ret_fork->has_common && other->segments == NULL)
        error = earlier_fork_find(other, first_epoch, ret_fork);
    return error;
}

enum error aside_copy_end(struct aside_log *copy, int64_t *ret_offset)
{
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, copy,
                      copy->segment_count == 0 ? 0 : copy->segments[copy->segment_count - 1]);
    while (aside_cursor_batch(&cursor))
        continue;
    *ret_offset = cursor.next_offset;
    return aside_cursor_done(&cursor);
}
