/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the batches of aborted and open transactions, at an opening and after a truncation. It
 * reads only the batches that no `.abortindex` covers. */
#include "log/log_state.h"

#include "base/arena.h"
#include "log/abort_index.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    NEAR_OFFSETS = 64,      /* Scanning so many costs less than a look-up in the index. */
    STRETCH_ABORTS = 16384, /* A segment is searched in stretches with so many markers. */
};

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

static int64_t oldest_open(const struct log *log)
{
    int64_t offset = producer_state_oldest_transaction(&log->producers);
    return offset < 0 ? INT64_MAX : offset;
}

/* Those that overlap the offsets, by first offset. */
static enum error transactions_find(struct log *log, int64_t offset, int64_t end,
                                    struct arena *arena, struct found_transaction **ret_found,
                                    uint32_t *ret_count)
{
    struct log_aborted *aborted;
    uint32_t count;
    enum error error = log_local_aborted(log, offset, end, arena, &aborted, &count);
    if (error != ERROR_NONE)
        return error;
    struct found_transaction *found =
        arena_allocate_array(arena, count + log->producers.open_count, sizeof *found);
    if (found == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++)
        found[i] = (struct found_transaction){aborted[i].producer_id, aborted[i].first_offset,
                                              aborted[i].last_offset};
    for (uint32_t i = 0; oldest_open(log) < end && i < log->producers.capacity; i++) {
        const struct producer *producer = &log->producers.table[i];
        int64_t first = producer->transaction_start_offset;
        if (producer->id != PRODUCER_ID_NONE && first >= 0 && first < end)
            found[count++] = (struct found_transaction){producer->id, first, -1};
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
    int64_t limit_offset;
    uint64_t floor; /* The batches before this position have been looked at. */
    struct found_transaction *found;
    uint32_t count;
    uint32_t next;           /* The first that begins behind the last batch. */
    uint32_t under;          /* The transactions from here to `next` have not ended. */
    int64_t end;             /* Where the last of those ends. */
    struct waiting_run run;  /* Being made longer; position_end 0: none. */
    struct text_cursor text; /* In the segment that is being scanned. */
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
        error = committed_text_add_found(&scan->log->committed, &scan->run);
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
    struct waiting_run *run = &scan->run;
    if (position < scan->floor)
        return ERROR_NONE;
    scan->floor = position + header->size;
    bool goes_on = found != NULL && position > 0 && run->run.position_end == position &&
                   run->producer_id == found->producer_id &&
                   run->marker_offset == found->marker_offset;
    enum error error = goes_on ? ERROR_NONE : run_finish(scan, segment);
    if (found == NULL || error != ERROR_NONE)
        return error;
    if (!goes_on)
        *run = (struct waiting_run){.run = {.offset = header->base_offset,
                                            .segment_base = segment->place.base_offset,
                                            .position = position},
                                    .producer_id = found->producer_id,
                                    .marker_offset = found->marker_offset,
                                    .is_aborted = found->marker_offset >= 0};
    run->run.position_end = position + header->size;
    return ERROR_NONE;
}

/* From the next transaction on, until batches without one. NOT_FOUND at the end of the stretch. */
static enum error batches_look(struct transaction_scan *scan, struct segment *segment,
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
        error = header.base_offset < scan->limit_offset
                    ? batch_look(scan, segment, position, &header)
                    : ERROR_NOT_FOUND;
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

/* Searches the segment from *offset on, and moves that to the end of the stretch. */
static enum error stretch_search(struct log *log, struct segment *segment, int64_t *offset,
                                 uint64_t *floor)
{
    const struct transaction_index *index = &segment->aborted;
    uint32_t last = transaction_index_find(index, *offset) + STRETCH_ABORTS;
    int64_t end = last < index->count ? transaction_index_at(index, last).last_offset + 1
                                      : segment->next_offset;
    struct transaction_scan scan = {.log = log, .limit_offset = end, .floor = *floor, .end = -1};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    enum error error = transactions_find(log, *offset, end, &arena, &scan.found, &scan.count);
    while (error == ERROR_NONE && scan.next < scan.count)
        error = batches_look(&scan, segment, MAX(scan.found[scan.next].first_offset, *offset));
    arena_done(&arena);
    *offset = end;
    *floor = scan.floor;
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static enum error segment_search(struct log *log, struct segment *segment, int64_t offset)
{
    const struct gap_list *list = committed_text_list(&log->committed, segment->place.base_offset);
    uint64_t floor =
        list == NULL ? 0 : gap_list_at(list, gap_list_count(list) - 1).run.position_end;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && offset < segment->next_offset)
        error = stretch_search(log, segment, &offset, &floor);
    return error;
}

static enum error segment_load(struct log *log, struct segment *segment, int64_t offset)
{
    struct abort_index_mark mark;
    enum error error = abort_index_load(log, segment, &mark);
    if (error == ERROR_NONE)
        error = segment_search(log, segment, MAX(offset, mark.end_offset));
    if (error != ERROR_NONE || committed_text_listed_end(&log->committed) < mark.base_offset)
        return error;
    abort_index_save(log, segment, &mark);
    log->abort_index = mark;
    return ERROR_NONE;
}

/* Calls for each segment from `offset` on that has batches of aborted or open transactions. */
static enum error segments_visit(struct log *log, int64_t offset,
                                 enum error (*visit)(struct log *, struct segment *, int64_t))
{
    for (;;) {
        int64_t first = log_aborted_first(log, offset);
        offset = MAX(offset, MIN(first, oldest_open(log)));
        if (offset >= log->end_offset)
            break;
        uint32_t i = log_segment_index(log, offset);
        enum error error = visit(log, log->segments[i], offset);
        if (error != ERROR_NONE)
            return error;
        offset =
            i + 1 < log->segment_count ? log->segments[i + 1]->place.base_offset : log->end_offset;
    }
    committed_text_settle(&log->committed, log->visible_offset);
    return ERROR_NONE;
}

/* A gap before the first position would make the positions of committed records negative. */
static int64_t search_start(const struct log *log)
{
    return MAX(log->text_origin, log->segments[0]->place.base_offset);
}

enum error log_committed_find(struct log *log)
{
    /* Its gaps may have been found among changed headers. If this fails, a patch removes it. */
    for (uint32_t i = 0; i < log->segment_count; i++) {
        if (segment_has_holes(log->segments[i]))
            (void)file_remove(&log->segments[i]->place, ABORT_INDEX_SUFFIX);
    }
    return segments_visit(log, search_start(log), segment_load);
}

enum error log_committed_truncate(struct log *log, int64_t first_unmarked)
{
    int64_t offset = MIN(first_unmarked, MIN(oldest_open(log), log->end_offset));
    offset = MIN(offset, committed_text_listed_end(&log->committed));
    committed_text_rewind(&log->committed, offset);
    offset = MAX(offset, search_start(log));
    int64_t base = log->segments[log_segment_index(log, offset)]->place.base_offset;
    uint32_t kept = gap_list_count(committed_text_list(&log->committed, base));
    struct abort_index_mark *mark = &log->abort_index;
    if (mark->base_offset >= base)
        *mark = (struct abort_index_mark){
            .base_offset = base, .count = mark->base_offset > base ? kept : MIN(kept, mark->count)};
    enum error error = segments_visit(log, offset, segment_search);
    if (error == ERROR_NONE)
        abort_index_flush(log);
    return error;
}
