/* SPDX-License-Identifier: Apache-2.0 */
/* The text view of committed records: positions in it, from those in the text of all records. */
#include "log/tier_state.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/search.h"

#include <sys/param.h>

enum {
    HOLE_BYTES_MAX = 256 << 10,  /* A look-up costs less than reading a larger one. */
    SLICE_GAPS_MAX = 1 << 16,    /* A reader gets a list of their transactions. */
    QUESTION_GAPS_MAX = 4096,    /* They are copied inside the monitor. */
    AHEAD_BYTES_MAX = 256 << 20, /* Of segments that one attempt has counted ahead. */
};

/* ---- positions ---- */

/* Where a run begins in the text of all records. */
static int64_t run_text(const struct log *log, const struct text_run *run)
{
    return log->segments[log_segment_index(log, run->segment_base)]->text_position + run->text;
}

/* Where a gap begins, among all records or the committed ones. */
static int64_t gap_start(const struct log *log, const struct gap_list *list, uint32_t index,
                         bool committed)
{
    struct text_gap gap = gap_list_at(list, index);
    return run_text(log, &gap.run) - (committed ? gap.left_out : 0);
}

/* The last gap that begins at or before `position`, which counts all records or the committed ones.
 * False: none. */
static bool gap_before(const struct log *log, int64_t position, bool committed,
                       struct text_gap *ret_gap)
{
    const struct committed_text *text = &log->committed;
    uint32_t lists = lower_bound(i, 0, text->list_count,
                                 gap_start(log, &text->lists[i], 0, committed) <= position);
    if (lists == 0)
        return false;
    const struct gap_list *list = &text->lists[lists - 1];
    uint32_t gaps = gap_list_count(list);
    if (gap_start(log, list, gaps - 1, committed) > position) /* Most ask about the end. */
        gaps = lower_bound(i, 1, gaps, gap_start(log, list, i, committed) <= position);
    *ret_gap = gap_list_at(list, gaps - 1);
    return true;
}

/* Text of gaps that are gone. */
static int64_t left_out_first(const struct log *log)
{
    const struct committed_text *text = &log->committed;
    return text->list_count > 0 ? text->lists[0].left_out : text->left_out;
}

static int64_t committed_of_all(const struct log *log, int64_t position)
{
    struct text_gap gap;
    if (!gap_before(log, position, false, &gap))
        return position - left_out_first(log);
    int64_t inside = position - run_text(log, &gap.run);
    return position - gap.left_out - MIN(inside, gap.run.text_end - gap.run.text);
}

static int64_t all_of_committed(const struct log *log, int64_t position)
{
    struct text_gap gap;
    if (!gap_before(log, position, true, &gap))
        return position + left_out_first(log);
    return position + gap.left_out + gap.run.text_end - gap.run.text;
}

/* In the text of all records. */
static int64_t stable_text(const struct log *log)
{
    int64_t end = (int64_t)log_text_end(log);
    const struct text_run *limit = committed_text_limit(&log->committed);
    if (limit == NULL)
        return end;
    int64_t undecided = run_text(log, limit);
    if (undecided < log->start_text)
        return log->start_text;
    return undecided < end ? undecided : end;
}

int64_t log_left_out_at(const struct log *log, int64_t position)
{
    return position - committed_of_all(log, position);
}

int64_t log_local_view_start(const struct log *log, enum log_view view)
{
    return view == LOG_VIEW_ALL ? log->start_text : committed_of_all(log, log->start_text);
}

uint64_t log_view_start(const struct log *log, enum log_view view)
{
    return log_has_pieces(log) ? log_tier_view_start(log, view)
                               : (uint64_t)log_local_view_start(log, view);
}

uint64_t log_view_end(const struct log *log, enum log_view view)
{
    return view == LOG_VIEW_ALL ? log_text_end(log)
                                : (uint64_t)committed_of_all(log, stable_text(log));
}

static const struct gap_list *gaps_of(const struct log *log, const struct segment *segment)
{
    return committed_text_list(&log->committed, segment->place.base_offset);
}

/* Where the readable batches of a segment end: before the first open transaction, and before its
 * gap with that index. */
static uint64_t readable_end(const struct log *log, const struct segment *segment, uint32_t gap)
{
    const struct text_run *limit = committed_text_limit(&log->committed);
    const struct gap_list *list = gaps_of(log, segment);
    uint64_t end = log_read_end(log, segment, LOG_READ_VISIBLE);
    if (limit != NULL && limit->segment_base == segment->place.base_offset)
        end = MIN(end, limit->position);
    if (gap < gap_list_count(list))
        end = MIN(end, gap_list_at(list, gap).run.position);
    return end;
}

static enum error slice_end(const struct log *log, struct log_slice *slice, uint32_t gap)
{
    uint64_t end = readable_end(log, slice->segment, gap);
    ASSERT(end > slice->position);
    slice->size = (size_t)(end - slice->position);
    return log_slice_clip(log, slice);
}

enum error log_view_locate(struct log *log, enum log_view view, uint64_t position,
                           struct log_lookup *lookup, struct log_text_location *ret_location)
{
    if (view == LOG_VIEW_ALL)
        return log_text_locate(log, position, lookup, ret_location);
    uint64_t start = (uint64_t)log_local_view_start(log, view);
    if (position < start && log_has_pieces(log))
        return log_tier_locate(log, view, position, lookup, ret_location);
    uint64_t end = log_view_end(log, view);
    *ret_location = (struct log_text_location){.text_position = end};
    if (position >= end)
        return ERROR_NONE;
    int64_t text = all_of_committed(log, (int64_t)(position < start ? start : position));
    enum error error = log_text_locate(log, (uint64_t)text, lookup, ret_location);
    if (error != ERROR_NONE)
        return error;
    ret_location->text_position =
        (uint64_t)committed_of_all(log, (int64_t)ret_location->text_position);
    struct log_slice *slice = &ret_location->slice;
    return slice_end(log, slice,
                     gap_list_from(gaps_of(log, slice->segment), slice->base_offset + 1));
}

enum error log_view_extend(const struct log *log, enum log_view view, size_t max_bytes,
                           struct log_text_location *location)
{
    struct log_slice *slice = &location->slice;
    if (view == LOG_VIEW_ALL || slice->size == 0)
        return ERROR_NONE;
    if (slice->segment->is_piece)
        log = slice->segment->piece_log;
    ASSERT(log != NULL);
    const struct gap_list *list = gaps_of(log, slice->segment);
    uint64_t end = readable_end(log, slice->segment, gap_list_count(list));
    uint32_t first = gap_list_from(list, slice->base_offset + 1);
    uint64_t reach = MIN(end, slice->position + MIN(max_bytes, (size_t)SEGMENT_FILES_MAX_BYTES));
    uint32_t behind = gap_list_from_position(list, reach);
    if (behind <= first)
        return ERROR_NONE;
    uint32_t most = MIN(behind - first, (uint32_t)LOG_HOLES_MAX), count = 0;
    location->holes = memory_allocate_raw(most * sizeof *location->holes);
    if (location->holes == NULL) {
        log_slice_release(slice);
        return ERROR_OUT_OF_MEMORY;
    }
    for (; count < most; count++) {
        uint32_t size, position = gap_list_place(list, first + count, &size);
        if ((uint64_t)position + size > end || size > HOLE_BYTES_MAX)
            break;
        location->holes[count] = (struct log_hole){position - (uint32_t)slice->position, size};
    }
    location->hole_count = count;
    if (count == 0) {
        memory_free(location->holes);
        location->holes = NULL;
    }
    return slice_end(log, slice, first + count);
}

int64_t log_gap_behind(const struct log *log, const struct log_slice *slice)
{
    const struct gap_list *list = gaps_of(log, slice->segment);
    uint32_t behind = gap_list_from_position(list, slice->position + slice->size);
    return behind < gap_list_count(list) ? gap_list_at(list, behind).run.offset
                                         : slice->segment->next_offset;
}

void log_slice_aborts_limit(const struct log *log, struct log_slice *slice)
{
    const struct gap_list *list = gaps_of(log, slice->segment);
    uint32_t last = gap_list_from_position(list, slice->position) + SLICE_GAPS_MAX;
    if (last < gap_list_count(list))
        slice->size = MIN(slice->size, gap_list_at(list, last).run.position - slice->position);
    int64_t end = log_gap_behind(log, slice);
    slice->end_offset = MIN(slice->end_offset, end);
}

enum error log_view_of_offset(struct log *log, enum log_view view, int64_t offset,
                              struct log_lookup *lookup, uint64_t *ret_position)
{
    if (log_is_remote(log, offset))
        return log_tier_of_offset(log, view, offset, lookup, ret_position);
    uint64_t text;
    enum error error = log_text_of_offset(log, offset, lookup, &text);
    if (error != ERROR_NONE)
        return error;
    *ret_position = text;
    if (view == LOG_VIEW_COMMITTED) {
        int64_t stable = stable_text(log);
        *ret_position =
            (uint64_t)committed_of_all(log, (int64_t)text < stable ? (int64_t)text : stable);
    }
    return ERROR_NONE;
}

/* ---- the last records ---- */

/* Asks about the stretch of the segment that ends at `end`, as far back as one question reaches. */
static struct question last_question(const struct log *log, const struct segment *segment,
                                     enum log_view view, int64_t end)
{
    const struct gap_list *list = view == LOG_VIEW_COMMITTED ? gaps_of(log, segment) : NULL;
    int64_t base = segment->place.base_offset;
    struct question question = {.kind = QUESTION_LAST,
                                .start_offset = base,
                                .limit = segment->size_bytes,
                                .limit_offset = end};
    uint32_t behind = gap_list_from(list, end);
    question.gaps = list;
    question.gap_count = MIN(behind, (uint32_t)QUESTION_GAPS_MAX);
    question.gap_first = behind - question.gap_count;
    if (question.gap_first > 0)
        question.start_offset = gap_list_at(list, question.gap_first).run.offset;
    if (question.start_offset < log->start_offset)
        question.start_offset = log->start_offset;
    return question;
}

static enum error stretch_ask(struct log *log, enum log_view view, int64_t end, int64_t count,
                              struct log_lookup *lookup, struct log_last *ret_last)
{
    struct segment *segment = log->segments[log_segment_index(log, end - 1)];
    struct question question = last_question(log, segment, view, end);
    struct answer answer;
    /* A stretch has no more records than offsets. So its whole count is always the same question,
     * whatever the later stretches turn out to have. */
    int64_t span = end - question.start_offset;
    question.value = count > span ? span + 1 : count;
    enum error error = log_ask(log, segment, question, lookup, &answer);
    *ret_last = error == ERROR_NONE ? answer.last : (struct log_last){question.start_offset, 0};
    return error;
}

static bool has_stretch_below(const struct log *log, int64_t end)
{
    /* Compaction may have left nothing before the first segment. */
    return end > log->start_offset && end > log->segments[0]->place.base_offset;
}

/* Asks for the counts of the whole stretches between `floor` and `end`. Each attempt walks all the
 * answers so far, so one question in an attempt would make a long way back cost its square. */
static void stretches_ask_ahead(struct log *log, enum log_view view, int64_t floor, int64_t end,
                                struct log_lookup *lookup)
{
    for (uint64_t bytes = 0; has_stretch_below(log, end);) {
        const struct segment *segment = log->segments[log_segment_index(log, end - 1)];
        struct log_last last;
        bytes += segment->size_bytes;
        if (bytes > AHEAD_BYTES_MAX || last_question(log, segment, view, end).start_offset < floor)
            return;
        (void)stretch_ask(log, view, end, INT64_MAX, lookup, &last); /* A later attempt sees it. */
        end = last.offset;
    }
}

enum error log_view_last(struct log *log, enum log_view view, int64_t end, int64_t count,
                         struct log_lookup *lookup, struct log_last *ret_last)
{
    int64_t start = log_start_offset(log);
    struct log_last last = {.offset = end > start ? end : start};
    while (last.count < count && has_stretch_below(log, last.offset)) {
        int64_t left = count - last.count, missed = end - last.offset - last.count;
        const struct segment *segment = log->segments[log_segment_index(log, last.offset - 1)];
        /* Where offsets have no records, the reach doubles with each attempt. */
        int64_t floor = last.offset - (left > missed ? left : missed) + 1;
        bool is_whole = last_question(log, segment, view, last.offset).start_offset >= floor;
        struct log_last part;
        enum error error =
            stretch_ask(log, view, last.offset, is_whole ? INT64_MAX : left, lookup, &part);
        if (error == ERROR_PENDING)
            stretches_ask_ahead(log, view, floor, part.offset, lookup);
        else if (is_whole && (error != ERROR_NONE || part.count >= left))
            error = stretch_ask(log, view, last.offset, left, lookup, &part);
        if (error != ERROR_NONE)
            return error;
        last = (struct log_last){part.offset, last.count + part.count};
    }
    *ret_last = last;
    return log_has_pieces(log) ? log_tier_last(log, view, count, lookup, ret_last) : ERROR_NONE;
}

/* ---- runs of batches ---- */

void log_committed_join(struct log *log, const struct batch_facts *facts)
{
    const struct batch_header *header = &facts->header;
    const struct segment *active = log_active(log);
    if (!batch_is_transactional(header) || batch_is_control(header))
        return;
    struct waiting_run run = {
        .run = {.offset = header->base_offset,
                .segment_base = active->place.base_offset,
                .position = active->size_bytes,
                .position_end = active->size_bytes + header->size,
                .text = active->text_bytes,
                .text_end = active->text_bytes + (int64_t)facts->text_bytes},
        .producer_id = header->producer_id,
        .marker_offset = -1,
    };
    committed_text_add(&log->committed, &run);
}

bool log_committed_has_open(const struct log *log, int64_t producer_id)
{
    const struct committed_text *text = &log->committed;
    for (uint32_t i = text->queue_first; i < text->queue_end; i++) {
        const struct waiting_run *waiting = &text->queue[i];
        const struct text_run *run = &waiting->run;
        /* A run has no end offset, but every record has at least a newline of text. */
        if (waiting->producer_id == producer_id && waiting->marker_offset < 0 &&
            (run->offset >= log->start_offset ||
             run_text(log, run) + run->text_end - run->text > log->start_text))
            return true;
    }
    return false;
}

void log_committed_compacted(struct log *log, const struct segment *segment)
{
    struct abort_index_mark mark = {.base_offset = segment->place.base_offset};
    committed_text_drop(&log->committed, mark.base_offset, segment->next_offset);
    abort_index_save(log, segment, &mark); /* Emptied batches may be left of an abort. */
    if (log->abort_index.base_offset >= mark.base_offset &&
        log->abort_index.base_offset < segment->next_offset)
        log->abort_index = mark;
}
