/* SPDX-License-Identifier: Apache-2.0 */
/* The text view of committed records: positions in it, from those in the text of all records. */
#include "log/tier_state.h"

#include "base/arena.h"
#include "base/assertion.h"
#include "base/memory.h"

#include <stdlib.h>

enum {
    TRANSACTIONS_ARENA_BYTES = 256 << 20,
    HOLE_BYTES_MAX = 256 << 10,  /* A look-up costs less than reading a larger one. */
    NEAR_OFFSETS = 64,           /* Scanning so many costs less than a look-up in the index. */
    QUESTION_GAPS_MAX = 4096,    /* They are copied inside the monitor. */
    AHEAD_BYTES_MAX = 256 << 20, /* Of segments that one attempt has counted ahead. */
};

/* ---- positions ---- */

/* Where a run begins in the text of all records. */
static int64_t run_text(const struct log *log, const struct text_run *run)
{
    return log->segments[log_segment_index(log, run->segment_base)]->text_position + run->text;
}

/* The last gap that begins at or before `position`, which counts all records or the committed ones;
 * NULL: none. */
static const struct text_gap *gap_before(const struct log *log, int64_t position, bool committed)
{
    const struct committed_text *text = &log->committed;
    uint32_t low = 0;
    uint32_t high = text->gap_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct text_gap *gap = &text->gaps[middle];
        if (run_text(log, &gap->run) - (committed ? gap->left_out : 0) <= position)
            low = middle + 1;
        else
            high = middle;
    }
    return low == 0 ? NULL : &text->gaps[low - 1];
}

/* Text of gaps that are gone. */
static int64_t left_out_first(const struct log *log)
{
    const struct committed_text *text = &log->committed;
    return text->gap_count > 0 ? text->gaps[0].left_out : text->left_out;
}

static int64_t committed_of_all(const struct log *log, int64_t position)
{
    const struct text_gap *gap = gap_before(log, position, false);
    if (gap == NULL)
        return position - left_out_first(log);
    int64_t inside = position - run_text(log, &gap->run);
    int64_t size = gap->run.text_end - gap->run.text;
    return position - gap->left_out - (inside < size ? inside : size);
}

static int64_t all_of_committed(const struct log *log, int64_t position)
{
    const struct text_gap *gap = gap_before(log, position, true);
    if (gap == NULL)
        return position + left_out_first(log);
    return position + gap->left_out + gap->run.text_end - gap->run.text;
}

/* In the text of all records. */
static int64_t stable_text(const struct log *log)
{
    int64_t end = (int64_t)log_text_end(log);
    if (log->committed.undecided_count == 0)
        return end;
    int64_t undecided = run_text(log, &log->committed.undecided[0].run);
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

/* Where the readable batches of a segment end: before the first open transaction, and before the
 * gap with that index. */
static uint64_t readable_end(const struct log *log, const struct segment *segment, uint32_t gap)
{
    const struct committed_text *text = &log->committed;
    const struct text_run *next = text->undecided_count > 0 ? &text->undecided[0].run : NULL;
    if (gap < text->gap_count && (next == NULL || text->gaps[gap].run.offset < next->offset))
        next = &text->gaps[gap].run;
    uint64_t end = log_read_end(log, segment, LOG_READ_VISIBLE);
    if (next == NULL || next->segment_base != segment->place.base_offset)
        return end;
    return next->position < end ? next->position : end;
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
    return slice_end(log, slice, committed_text_gap_from(&log->committed, slice->base_offset + 1));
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
    const struct committed_text *text = &log->committed;
    uint64_t end = readable_end(log, slice->segment, text->gap_count);
    uint32_t first = committed_text_gap_from(text, slice->base_offset + 1);
    uint32_t count = 0;
    for (; count < LOG_HOLES_MAX && first + count < text->gap_count; count++) {
        const struct text_run *run = &text->gaps[first + count].run;
        if (run->segment_base != slice->segment->place.base_offset || run->position_end > end ||
            run->position - slice->position >= max_bytes ||
            run->position_end - run->position > HOLE_BYTES_MAX)
            break;
    }
    if (count == 0)
        return ERROR_NONE;
    location->holes = memory_allocate_array(count, sizeof *location->holes);
    if (location->holes == NULL) {
        log_slice_release(slice);
        return ERROR_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct text_run *run = &text->gaps[first + i].run;
        location->holes[i] = (struct log_hole){(uint32_t)(run->position - slice->position),
                                               (uint32_t)(run->position_end - run->position)};
    }
    location->hole_count = count;
    return slice_end(log, slice, first + count);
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
    const struct committed_text *text = &log->committed;
    int64_t base = segment->place.base_offset;
    struct question question = {.kind = QUESTION_LAST,
                                .start_offset = base,
                                .limit = segment->size_bytes,
                                .limit_offset = end};
    if (view == LOG_VIEW_COMMITTED && text->gap_count > 0) {
        uint32_t first = committed_text_gap_from(text, base);
        uint32_t behind = committed_text_gap_from(text, end);
        if (behind - first > QUESTION_GAPS_MAX) {
            first = behind - QUESTION_GAPS_MAX;
            question.start_offset = text->gaps[first].run.offset;
        }
        question.gaps = text->gaps + first;
        question.gap_count = behind - first;
    }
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
        int64_t left = count - last.count, walked = end - last.offset;
        const struct segment *segment = log->segments[log_segment_index(log, last.offset - 1)];
        /* Where records are sparse, the reach doubles with each attempt. */
        int64_t floor = last.offset - (left > walked ? left : walked) + 1;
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
    struct undecided_run run = {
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

/* A transaction that an opened log holds, aborted or still open. */
struct found_transaction {
    int64_t producer_id;
    int64_t first_offset;
    int64_t marker_offset; /* -1: open. */
};

static int by_first_offset(const void *left, const void *right)
{
    const struct found_transaction *a = left;
    const struct found_transaction *b = right;
    return (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

/* A gap before the first position would make the positions of committed records negative. */
static int64_t scan_start(const struct log *log)
{
    int64_t base = log->segments[0]->place.base_offset;
    return log->text_origin > base ? log->text_origin : base;
}

/* All of them, by first offset. */
static enum error transactions_find(struct log *log, struct arena *arena,
                                    struct found_transaction **ret_found, uint32_t *ret_count)
{
    struct log_aborted *aborted;
    uint32_t count;
    enum error error =
        log_local_aborted(log, scan_start(log), log->end_offset, arena, &aborted, &count);
    if (error != ERROR_NONE)
        return error;
    struct found_transaction *found =
        arena_allocate_array(arena, count + log->producers.open_count, sizeof *found);
    if (found == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++)
        found[i] = (struct found_transaction){aborted[i].producer_id, aborted[i].first_offset,
                                              aborted[i].last_offset};
    for (uint32_t i = 0; i < log->producers.capacity; i++) {
        const struct producer *producer = &log->producers.table[i];
        if (producer->id != PRODUCER_ID_NONE && producer->transaction_start_offset >= 0)
            found[count++] =
                (struct found_transaction){producer->id, producer->transaction_start_offset, -1};
    }
    qsort(found, count, sizeof *found, by_first_offset);
    *ret_found = found;
    *ret_count = count;
    return ERROR_NONE;
}

static int64_t found_end(const struct found_transaction *found)
{
    return found->marker_offset < 0 ? INT64_MAX : found->marker_offset;
}

/* Going through the batches that lie between the first and last records of transactions. */
struct transaction_scan {
    struct log *log;
    struct found_transaction *found;
    uint32_t count;
    uint32_t next;            /* The first that begins behind the last batch. */
    uint32_t under;           /* Those from here to `next` have not ended. */
    int64_t end;              /* Where the last of those ends. */
    struct undecided_run run; /* Being made longer; position_end 0: none. */
    struct text_cursor text;  /* In the segment that is being scanned. */
};

/* The run is whole: where its text begins and ends is asked once. */
static enum error run_finish(struct transaction_scan *scan, struct segment *segment)
{
    struct text_run *run = &scan->run.run;
    if (run->position_end == 0)
        return ERROR_NONE;
    enum error error = segment_text_advance(segment, &scan->text, run->position);
    run->text = scan->text.text;
    if (error == ERROR_NONE)
        error = segment_text_advance(segment, &scan->text, run->position_end);
    run->text_end = scan->text.text;
    if (error == ERROR_NONE)
        error = committed_text_reserve(&scan->log->committed, 1);
    if (error == ERROR_NONE)
        committed_text_add(&scan->log->committed, &scan->run);
    run->position_end = 0;
    return error;
}

/* The transaction that a batch belongs to; NULL: none that counts. */
static const struct found_transaction *transaction_of(struct transaction_scan *scan,
                                                      const struct batch_header *header)
{
    for (; scan->next < scan->count &&
           scan->found[scan->next].first_offset <= batch_last_offset(header);
         scan->next++) {
        if (found_end(&scan->found[scan->next]) > scan->end)
            scan->end = found_end(&scan->found[scan->next]);
    }
    for (uint32_t i = scan->under; i < scan->next; i++) {
        if (found_end(&scan->found[i]) < header->base_offset)
            scan->found[i] = scan->found[scan->under++];
    }
    if (!batch_is_transactional(header) || batch_is_control(header))
        return NULL;
    for (uint32_t i = scan->under; i < scan->next; i++) {
        const struct found_transaction *found = &scan->found[i];
        if (found->producer_id == header->producer_id && found_end(found) > header->base_offset)
            return found;
    }
    return NULL;
}

static enum error batch_look(struct transaction_scan *scan, struct segment *segment,
                             uint64_t position, const struct batch_header *header)
{
    const struct found_transaction *found = transaction_of(scan, header);
    struct undecided_run *run = &scan->run;
    bool goes_on = found != NULL && position > 0 && run->run.position_end == position &&
                   run->producer_id == found->producer_id &&
                   run->marker_offset == found->marker_offset;
    enum error error = goes_on ? ERROR_NONE : run_finish(scan, segment);
    if (found == NULL || error != ERROR_NONE)
        return error;
    if (!goes_on)
        *run = (struct undecided_run){.run = {.offset = header->base_offset,
                                              .segment_base = segment->place.base_offset,
                                              .position = position},
                                      .producer_id = found->producer_id,
                                      .marker_offset = found->marker_offset,
                                      .is_aborted = found->marker_offset >= 0};
    run->run.position_end = position + header->size;
    return ERROR_NONE;
}

/* From the next transaction on, until a stretch without one. NOT_FOUND at the end of the segment.
 */
static enum error segment_look(struct transaction_scan *scan, struct segment *segment,
                               int64_t offset)
{
    struct batch_header header;
    uint64_t position;
    enum error error =
        segment_find_offset(segment, offset, segment->size_bytes, &header, &position);
    if (error != ERROR_NONE)
        return error;
    struct segment_scan batches;
    scan->text = (struct text_cursor){0};
    segment_scan_init(&batches, segment, position, segment->size_bytes, segment->place.base_offset);
    while ((error = segment_scan_next(&batches, &header, &position)) == ERROR_NONE) {
        error = batch_look(scan, segment, position, &header);
        bool is_near = scan->next < scan->count &&
                       scan->found[scan->next].first_offset - header.base_offset <= NEAR_OFFSETS;
        if (error != ERROR_NONE || (header.base_offset > scan->end && !is_near))
            break;
    }
    enum error finished = run_finish(scan, segment);
    return error == ERROR_NONE || error == ERROR_NOT_FOUND
               ? (finished != ERROR_NONE ? finished : error)
               : error;
}

enum error log_committed_find(struct log *log)
{
    struct arena arena;
    committed_text_rewind(&log->committed);
    if (log->segments[0]->place.base_offset == log->end_offset)
        return ERROR_NONE;
    arena_init(&arena, TRANSACTIONS_ARENA_BYTES);
    struct found_transaction *found = NULL;
    struct transaction_scan scan = {.log = log, .end = -1};
    enum error error = transactions_find(log, &arena, &found, &scan.count);
    scan.found = found;
    while (error == ERROR_NONE && scan.next < scan.count) {
        int64_t offset = scan.found[scan.next].first_offset;
        if (offset < scan_start(log))
            offset = scan_start(log);
        uint32_t i = log_segment_index(log, offset);
        do
            error = segment_look(&scan, log->segments[i], offset);
        while (error == ERROR_NOT_FOUND && ++i < log->segment_count);
        if (error == ERROR_NOT_FOUND)
            break;
    }
    arena_done(&arena);
    committed_text_settle(&log->committed, log->visible_offset);
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}
