/* SPDX-License-Identifier: Apache-2.0 */
/* Reading: from an offset to a run of bytes of one segment file. */
#include "log/tier_state.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"

uint64_t log_read_end(const struct log *log, const struct segment *segment,
                      enum log_read_limit limit)
{
    int64_t base = segment->place.base_offset;
    if (limit == LOG_READ_END)
        return segment->size_bytes;
    const struct log_point *last = limit == LOG_READ_STABLE ? &log->stable : &log->visible;
    int64_t last_base = last->segment->place.base_offset;
    if (base > last_base)
        return 0;
    return base == last_base ? last->position : segment->size_bytes;
}

void log_recent_add(struct log *log, const struct batch_header *header)
{
    struct log_recent *recent = log->recent;
    if (recent != NULL)
        recent->batches[recent->count++ % LOG_RECENT_MAX] = (struct log_recent_batch){
            header->base_offset, (uint32_t)log_active(log)->size_bytes, header->last_offset_delta};
}

static bool recent_find(const struct log *log, int64_t offset, struct answer *ret_answer)
{
    const struct log_recent *recent = log->recent;
    uint64_t end = log_active(log)->size_bytes;
    for (uint32_t i = 1; recent != NULL && i <= recent->count && i <= LOG_RECENT_MAX; i++) {
        const struct log_recent_batch *batch =
            &recent->batches[(recent->count - i) % LOG_RECENT_MAX];
        if (batch->base_offset <= offset) {
            ret_answer->position = batch->position;
            ret_answer->header = (struct batch_header){.base_offset = batch->base_offset,
                                                       .size = (size_t)(end - batch->position)};
            return offset <= batch->base_offset + batch->last_offset_delta;
        }
        end = batch->position;
    }
    return false;
}

enum error log_ask_offset(struct log *log, enum question_kind kind, int64_t offset,
                          struct log_lookup *lookup, struct segment **ret_segment,
                          struct answer *ret_answer)
{
    for (uint32_t i = log_segment_index(log, offset);
         i < log->segment_count && offset < log->end_offset; i++) {
        struct segment *segment = log->segments[i];
        struct question question = {.kind = kind, .value = offset, .limit = segment->size_bytes};
        enum error error = log_ask(log, segment, question, lookup, ret_answer);
        *ret_segment = segment;
        if (error != ERROR_NOT_FOUND)
            return error;
    }
    return ERROR_NOT_FOUND;
}

enum error log_locate(struct log *log, int64_t offset, struct log_lookup *lookup,
                      struct log_point *ret_point, struct batch_header *ret_header)
{
    struct segment *segment = log_active(log);
    struct answer answer;
    enum error error = recent_find(log, offset, &answer)
                           ? ERROR_NONE
                           : log_ask_offset(log, QUESTION_BATCH, offset, lookup, &segment, &answer);
    if (error != ERROR_NONE)
        return error;
    *ret_header = answer.header;
    *ret_point = (struct log_point){
        .offset = answer.header.base_offset, .segment = segment, .position = answer.position};
    return ERROR_NONE;
}

enum error log_locate_checked(struct log *log, int64_t offset, struct log_lookup *lookup,
                              struct log_point *ret_point, struct batch_header *ret_header)
{
    enum error error = log_locate(log, offset, lookup, ret_point, ret_header);
    if (error != ERROR_NOT_FOUND && (error != ERROR_NONE || ret_header->base_offset <= offset))
        return error;
    enum error checked = log_gap_check(log, offset, lookup);
    return checked != ERROR_NONE ? checked : error;
}

/* For readers. A follower's next batch is in the ring; a consumer's will be among the recent ones,
 * if there is memory for them. */
static enum error locate_next(struct log *log, int64_t offset, struct log_lookup *lookup,
                              struct log_point *ret_point, struct batch_header *ret_header)
{
    *ret_header = (struct batch_header){0};
    if (log_ring_find(log, offset, ret_point, &ret_header->size, &ret_header->base_offset))
        return ERROR_NONE;
    enum { LEFT_FOR_LOGS_BYTES = 8 << 20 }; /* Logs that are still closed come first. */
    if (log->recent == NULL && account_may_load(LEFT_FOR_LOGS_BYTES))
        log->recent = memory_new(sizeof *log->recent);
    return log_locate_checked(log, offset, lookup, ret_point, ret_header);
}

/* A replica that catches up throws away the batch that is cut short: the read ends before it where
 * the index tells, which may be damaged, with the first batch at least. */
static enum error cut_at_batch(struct log *log, const struct log_point *point, uint64_t first_size,
                               struct log_lookup *lookup, uint64_t *size)
{
    struct answer answer;
    uint64_t end = point->position + *size;
    struct question question = {.kind = QUESTION_BEGINNING, .value = (int64_t)end};
    if (*size == first_size || !log_lookup_is_patient(lookup))
        return ERROR_NONE;
    enum error error = log_ask(log, point->segment, question, lookup, &answer);
    if (error == ERROR_NONE && answer.position >= point->position + first_size &&
        answer.position < end)
        *size = answer.position - point->position;
    return error;
}

enum error log_limit_find(struct log *log, enum log_read_limit *limit, struct log_lookup *lookup,
                          int64_t *ret_offset)
{
    if (*limit == LOG_READ_STABLE && log_stable_offset(log) >= log->visible.offset)
        *limit = LOG_READ_VISIBLE;
    if (*limit == LOG_READ_STABLE) {
        enum error error = log_stable_find(log, lookup);
        *ret_offset = log->stable.offset;
        return error;
    }
    *ret_offset = *limit == LOG_READ_VISIBLE ? log->visible.offset : log->end_offset;
    return ERROR_NONE;
}

static bool has_aborted(const struct log *log, const struct segment *from)
{
    return log_aborting_segment(log, log_segment_index(log, from->place.base_offset)) <
           log->segment_count;
}

/* Lowers end_offset of a slice to the end of its last batch: the list of aborted transactions might
 * be long otherwise. Reads of its segment stop at `end`. */
static enum error end_offset_find(struct log *log, struct log_slice *slice, uint64_t end,
                                  struct log_lookup *lookup)
{
    struct answer answer;
    log_slice_aborts_limit(log, slice);
    struct question question = {.kind = QUESTION_BATCH_AT,
                                .value = (int64_t)(slice->position + slice->size)};
    if (slice->position + slice->size == end || !log_lookup_is_patient(lookup))
        return ERROR_NONE;
    enum error error = log_ask(log, slice->segment, question, lookup, &answer);
    if (error == ERROR_NONE)
        slice->end_offset = batch_last_offset(&answer.header) + 1;
    return error == ERROR_PENDING ? error : ERROR_NONE;
}

enum error log_slice_find(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                          enum log_read_limit limit, struct log_lookup *lookup,
                          struct log_slice *ret_slice)
{
    if (log_is_remote(log, offset))
        return log_tier_read(log, offset, max_bytes, at_least_one, limit, lookup, ret_slice);
    if (offset < log->start_offset || offset > log->end_offset)
        return ERROR_OFFSET_OUT_OF_RANGE;
    int64_t lost = log_damage_from(log, offset).offset;
    if ((lost >= 0 && lost <= offset) ||
        (limit == LOG_READ_STABLE && log_damage_holds_stable(log) &&
         offset >= log_stable_offset(log)))
        return ERROR_CORRUPT_MESSAGE;
    *ret_slice = (struct log_slice){0};
    int64_t limit_offset;
    bool committed = limit == LOG_READ_STABLE;
    enum error error = log_limit_find(log, &limit, lookup, &limit_offset);
    if (error != ERROR_NONE || offset >= limit_offset || (max_bytes == 0 && !at_least_one))
        return error;
    struct log_point point;
    struct batch_header header;
    error = locate_next(log, offset, lookup, &point, &header);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    uint64_t end = log_read_end(log, point.segment, limit);
    if (point.position >= end)
        return ERROR_NONE;
    if (header.size > end - point.position)
        return segment_suspect(point.segment, point.position);
    /* A reader cannot get past a part of a batch, so the first one comes whole or not at all. */
    if (max_bytes < header.size) {
        if (!at_least_one)
            return ERROR_NONE;
        max_bytes = header.size;
    }
    uint64_t size = end - point.position;
    if (size > max_bytes)
        size = max_bytes;
    if (limit == LOG_READ_END && point.position + size < end)
        error = cut_at_batch(log, &point, header.size, lookup, &size);
    if (error == ERROR_NONE)
        error = log_ask_file(log, point.segment, lookup);
    if (error != ERROR_NONE)
        return error;

    *ret_slice = (struct log_slice){.segment = segment_ref(point.segment),
                                    .file = point.segment->file,
                                    .position = point.position,
                                    .size = (size_t)size,
                                    .base_offset = header.base_offset,
                                    .end_offset = limit_offset};
    error = log_slice_clip(log, ret_slice);
    if (error == ERROR_NONE && committed && has_aborted(log, point.segment))
        error = end_offset_find(log, ret_slice, end, lookup);
    if (error != ERROR_NONE)
        log_slice_release(ret_slice);
    return error;
}

enum error log_read(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                    enum log_read_limit limit, struct log_lookup *lookup,
                    struct log_slice *ret_slice)
{
    enum error error =
        log_slice_find(log, offset, max_bytes, at_least_one, limit, lookup, ret_slice);
    return error == ERROR_NONE ? log_slice_check(log, lookup, ret_slice) : error;
}

enum error log_slice_bytes(struct log *log, const struct log_slice *slice,
                           struct log_lookup *lookup, struct slice *ret_bytes)
{
    ASSERT(lookup != NULL);
    struct answer answer;
    struct question question = {.kind = QUESTION_BYTES,
                                .value = (int64_t)slice->position,
                                .limit = slice->position + slice->size};
    enum error error = log_ask(log, slice->segment, question, lookup, &answer);
    if (error == ERROR_NONE)
        *ret_bytes = answer.bytes;
    return error;
}

enum error log_slice_batches(struct log *log, const struct log_slice *slice, int64_t last_offset,
                             struct log_lookup *lookup, const struct log_batch_place **ret_batches,
                             uint32_t *ret_count)
{
    ASSERT(lookup != NULL);
    struct answer answer;
    struct question question = {.kind = QUESTION_PLACES,
                                .value = (int64_t)slice->position,
                                .limit = slice->position + slice->size,
                                .limit_offset = last_offset};
    enum error error = log_ask(log, slice->segment, question, lookup, &answer);
    if (error != ERROR_NONE)
        return error;
    *ret_batches = (const struct log_batch_place *)(const void *)answer.bytes.data;
    *ret_count = (uint32_t)(answer.bytes.size / sizeof **ret_batches);
    const struct log_batch_place *last = &(*ret_batches)[*ret_count - 1];
    struct log_slice sound = *slice;
    (void)segment_ref(sound.segment);
    /* The answer may be that of an earlier attempt, which had a longer slice. */
    if (sound.size > last->position + last->size)
        sound.size = last->position + last->size;
    error = log_slice_check(log, lookup, &sound);
    for (; *ret_count > 1 && last->position + last->size > sound.size; last--)
        (*ret_count)--;
    log_slice_release(&sound);
    return error;
}

void log_slice_release(struct log_slice *slice)
{
    segment_unref(slice->segment);
    *slice = (struct log_slice){0};
}

int64_t log_visible_bytes_after(struct log *log, int64_t offset, enum log_read_limit limit,
                                struct log_lookup *lookup)
{
    ASSERT(limit != LOG_READ_END);
    if (offset < log->start_offset && log_has_pieces(log)) {
        const struct log_tier *tier = log->tier;
        return tier_sums_from(tier, tier_piece_index(tier->pieces, tier->count, offset)).bytes +
               log_visible_bytes_after(log, log->start_offset, limit, lookup);
    }
    int64_t limit_offset;
    if (log_limit_find(log, &limit, lookup, &limit_offset) != ERROR_NONE || offset >= limit_offset)
        return 0; /* The read that follows tells why. */
    if (offset < log->start_offset)
        offset = log->start_offset;
    struct log_point point;
    struct batch_header header;
    if (locate_next(log, offset, lookup, &point, &header) != ERROR_NONE)
        return 0; /* The same. */
    const struct log_point *last = limit == LOG_READ_STABLE ? &log->stable : &log->visible;
    int64_t bytes = -(int64_t)point.position;
    bytes += log_bytes_between(log, log_segment_index(log, point.segment->place.base_offset),
                               log_segment_index(log, last->segment->place.base_offset));
    bytes += (int64_t)last->position;
    return bytes < 0 ? 0 : bytes;
}
