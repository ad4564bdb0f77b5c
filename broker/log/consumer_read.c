/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a consumer's next record through segments and pieces, and orders its list of aborts. */
#include "log/consumer_read.h"

#include "base/memory.h"
#include "log/log_state.h"

#include <stdlib.h>

/* So many segments are asked in one attempt, or a long run would need an attempt for each. */
enum { ASKED_AT_ONCE = 64 };

struct search {
    enum log_read_limit limit;
    struct log_lookup *lookup;
    int64_t from;    /* No record lies between the consumer's offset and this one. */
    int64_t offset;  /* The read begins here: in the last batch that the search has seen. */
    bool has_record; /* That batch has one. */
};

/* A segment may have grown behind an earlier attempt's answer, and is then asked about the rest. */
static enum error segment_search(struct log *log, struct segment *segment, uint64_t position,
                                 uint64_t end, int64_t from, struct search *search)
{
    while (position < end && !search->has_record) {
        struct answer answer;
        struct question question = {.kind = QUESTION_RECORD,
                                    .value = (int64_t)position,
                                    .start_offset = from,
                                    .limit = end};
        enum error error = log_ask(log, segment, question, search->lookup, &answer);
        if (error != ERROR_NONE)
            return error;
        search->offset = answer.header.base_offset > from ? answer.header.base_offset : from;
        search->from = answer.offset;
        search->has_record = answer.has_record;
        position = answer.position;
    }
    return ERROR_NONE;
}

/* Searches from the slice's first batch up to the limit, or up to the next damage. */
static enum error segments_search(struct log *log, const struct log_slice *slice,
                                  struct search *search)
{
    int64_t limit_offset = 0;
    int64_t from = search->from;
    enum log_read_limit limit = search->limit;
    enum error error = log_limit_find(log, &limit, search->lookup, &limit_offset);
    struct log_damage loss = log_damage_from(log, slice->base_offset);
    uint32_t pending = 0;
    for (uint32_t i = log_segment_index(log, slice->base_offset);
         error == ERROR_NONE && i < log->segment_count && !search->has_record; i++) {
        struct segment *segment = log->segments[i];
        int64_t base = segment->place.base_offset;
        uint64_t end = log_read_end(log, segment, limit);
        bool is_first = segment == slice->segment;
        if (base >= limit_offset || (loss.offset >= 0 && base > loss.segment_base_offset))
            break;
        if (loss.offset >= 0 && base == loss.segment_base_offset && end > loss.position)
            end = loss.position;
        if (end == BATCH_HEADER_BYTES && !is_first) /* An emptied segment needs no read. */
            search->offset = base;
        else
            error = segment_search(log, segment, is_first ? slice->position : 0, end, from, search);
        if (error == ERROR_PENDING && segment->text_bytes == 0 && ++pending < ASKED_AT_ONCE)
            error = ERROR_NONE;
    }
    return pending > 0 ? ERROR_PENDING : error;
}

/* Each piece is a log of its own, so the search goes on behind it. Takes the slice. */
static enum error record_search(struct log *log, struct log_slice *slice, struct search *search)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && slice->size > 0) {
        struct log *own = log_of_slice(log, slice);
        error = segments_search(own, slice, search);
        log_slice_release(slice);
        if (error != ERROR_NONE || search->has_record || own == log)
            return error;
        error = log_slice_find(log, search->from, 1, true, search->limit, search->lookup, slice);
    }
    return error;
}

/* Decides by what the read has looked up anyway, because most reads begin with a record. */
static enum error first_batch_doubt(struct log *log, const struct log_slice *slice, int64_t offset,
                                    struct log_lookup *lookup, bool *ret_may_lack)
{
    struct log *own = log_of_slice(log, slice);
    struct log_point point;
    struct batch_header header;
    enum error error = log_locate(own, offset > own->start_offset ? offset : own->start_offset,
                                  lookup, &point, &header);
    *ret_may_lack =
        error == ERROR_NONE && (header.size == BATCH_HEADER_BYTES || header.base_offset < offset);
    return error;
}

enum error log_consumer_advance(struct log *log, int64_t offset, size_t max_bytes,
                                bool at_least_one, enum log_read_limit limit,
                                struct log_lookup *lookup, struct log_slice *ret_slice,
                                int64_t *ret_from)
{
    bool may_lack = false;
    *ret_from = offset;
    enum error error =
        log_slice_find(log, offset, max_bytes, at_least_one, limit, lookup, ret_slice);
    if (error != ERROR_NONE || ret_slice->size == 0 || segment_is_dense(ret_slice->segment))
        return error;
    error = first_batch_doubt(log, ret_slice, offset, lookup, &may_lack);
    if (error != ERROR_NONE)
        log_slice_release(ret_slice);
    if (!may_lack)
        return error;
    struct search search = {.limit = limit, .lookup = lookup, .from = offset};
    error = record_search(log, ret_slice, &search);
    if (error != ERROR_NONE)
        return error;
    *ret_from = search.from;
    return log_slice_find(log, search.offset, max_bytes, at_least_one, limit, lookup, ret_slice);
}

enum error log_consumer_read(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                             enum log_read_limit limit, struct log_lookup *lookup,
                             struct log_slice *ret_slice)
{
    int64_t from;
    return log_consumer_advance(log, offset, max_bytes, at_least_one, limit, lookup, ret_slice,
                                &from);
}

/* ---- aborted transactions ---- */

struct placed {
    int64_t offset; /* Of the transaction's marker, or of its first batch in the slice. */
    struct log_aborted aborted;
};

static int marker_compare(const void *left, const void *right)
{
    const struct placed *one = left, *other = right;
    return (one->aborted.last_offset > other->aborted.last_offset) -
           (one->aborted.last_offset < other->aborted.last_offset);
}

static int place_compare(const void *left, const void *right)
{
    const struct placed *one = left, *other = right;
    return (one->offset > other->offset) - (one->offset < other->offset);
}

/* Each run of aborted batches is a gap, which names its marker. */
static void gaps_place(const struct gap_list *gaps, const struct log_slice *slice,
                       struct placed *all, uint32_t count)
{
    uint32_t first = gap_list_from_position(gaps, slice->position);
    uint32_t end = gap_list_from_position(gaps, slice->position + slice->size);
    qsort(all, count, sizeof *all, marker_compare);
    for (uint32_t i = first > 0 ? first - 1 : 0; i < end; i++) {
        struct text_gap gap = gap_list_at(gaps, i);
        struct placed wanted = {.aborted.last_offset = gap.marker_offset};
        struct placed *own = bsearch(&wanted, all, count, sizeof *all, marker_compare);
        if (own != NULL && gap.run.position_end > slice->position && gap.run.offset < own->offset)
            own->offset = gap.run.offset;
    }
}

enum error log_consumer_aborted(struct log *log, int64_t offset, const struct log_slice *slice,
                                struct arena *arena, struct log_aborted **ret_aborted,
                                uint32_t *ret_count)
{
    int64_t from = offset > slice->base_offset ? offset : slice->base_offset;
    enum error error =
        log_aborted_between(log, from, slice->end_offset, arena, ret_aborted, ret_count);
    if (error != ERROR_NONE || *ret_count < 2)
        return error;
    struct log_aborted *aborted = *ret_aborted;
    uint32_t count = *ret_count;
    /* The list is sorted by first offsets. That is the order, if each of them is in the slice. */
    if (aborted[0].first_offset >= from && segment_is_dense(slice->segment))
        return ERROR_NONE;
    struct placed *all = memory_allocate_array(count, sizeof *all);
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++)
        all[i] = (struct placed){aborted[i].last_offset, aborted[i]};
    gaps_place(committed_text_list(&log_of_slice(log, slice)->committed,
                                   slice->segment->place.base_offset),
               slice, all, count);
    qsort(all, count, sizeof *all, place_compare);
    for (uint32_t i = 0; i < count; i++)
        aborted[i] = all[i].aborted;
    memory_free(all);
    return ERROR_NONE;
}
