/* SPDX-License-Identifier: Apache-2.0 */
/* Reading below the local start. The list tells which piece is meant. That piece is a log of its
 * own (piece_format.h), so the same call is made on it, and text positions are translated. */
#include "log/tier_state.h"

#include "base/arena.h"
#include "base/assertion.h"
#include "base/search.h"

#include <stdlib.h>
#include <string.h>

/* ---- a piece as a log ---- */

static enum error source_ask(struct log *log, uint32_t index, uint32_t count,
                             struct log_lookup *lookup, struct piece_file **ret_file)
{
    if (log->tier->is_lost)
        return ERROR_CORRUPT_MESSAGE;
    if (log->source == NULL)
        return ERROR_STORAGE;
    const struct log_piece *piece = &log->tier->pieces[index];
    enum error error = log->source->get(log->source, piece, count, lookup, ret_file);
    /* Callers would take these two for the end of the log, or for deleted records. */
    if (error == ERROR_NOT_FOUND || error == ERROR_OFFSET_OUT_OF_RANGE)
        return ERROR_STORAGE;
    /* Another manifest may say something else of the same object. */
    if (error == ERROR_NONE && ((*ret_file)->end.offset != piece->end_offset ||
                                (*ret_file)->end.text != piece->text_bytes ||
                                (*ret_file)->log.committed.left_out != piece->aborted_text_bytes))
        return ERROR_CORRUPT_MESSAGE;
    return error;
}

/* The segments have the rest of the last piece, and only they know how far it is visible. */
static enum error border_find(const struct tier_range *range, struct piece_file *file,
                              struct log_lookup *lookup)
{
    if (file->border.offset != range->local_start) {
        struct tier_mark mark;
        enum error error = log_mark_find(&file->log, range->local_start, lookup, &mark);
        if (error != ERROR_NONE)
            return error;
        if (!tier_sums_equal(mark.batch, range->border))
            return ERROR_CORRUPT_MESSAGE;
        file->border = (struct log_point){mark.offset, file->segment, (uint64_t)mark.batch.bytes,
                                          mark.batch.text};
    }
    file->log.visible = file->border;
    return ERROR_NONE;
}

static enum error start_find(struct log_tier *tier, struct log *piece, struct log_lookup *lookup)
{
    struct tier_range range = tier->range;
    if (!range.is_exact) {
        enum error error = log_mark_find(piece, range.start.offset, lookup, &range.start);
        if (error != ERROR_NONE)
            return error;
        if (!tier_range_fits(&range, tier->pieces, tier->count))
            return ERROR_CORRUPT_MESSAGE;
        range.is_exact = tier->is_dirty = true;
        tier->range = range;
    }
    piece->start_offset = range.start.offset;
    piece->start_text = range.start.record.text;
    return ERROR_NONE;
}

/* *ret_piece has just this log's part of the piece, until the next call. It may move the start of
 * the text up. `reads_on`: the next pieces will probably be wanted too. */
static enum error piece_get(struct log *log, uint32_t index, bool reads_on,
                            struct log_lookup *lookup, struct log **ret_piece)
{
    struct log_tier *tier = log->tier;
    struct piece_file *file;
    if (lookup == NULL)
        return ERROR_STORAGE;
    enum error error = source_ask(log, index, reads_on ? tier->count - index : 1, lookup, &file);
    if (error != ERROR_NONE)
        return error;
    for (int view = 0; view < 2; view++)
        tier->places[index].records[view] = (uint32_t)file->records[view] + 1;
    struct log *piece = &file->log;
    piece->start_offset = tier->pieces[index].base_offset;
    piece->start_text = 0;
    piece->end_offset = file->end.offset;
    piece->visible = file->end;
    if (file->end.offset > tier->range.local_start)
        error = border_find(&tier->range, file, lookup);
    piece->visible_offset = piece->visible.offset;
    if (error == ERROR_NONE && index == 0)
        error = start_find(tier, piece, lookup);
    *ret_piece = piece;
    return error;
}

static uint32_t index_of(const struct log *log, int64_t offset)
{
    return tier_piece_index(log->tier->pieces, log->tier->count, offset);
}

enum error log_start_find(struct log *log, struct log_lookup *lookup)
{
    struct log *piece;
    if (!log_has_pieces(log) || log->tier->range.is_exact)
        return ERROR_NONE;
    return piece_get(log, 0, false, lookup, &piece);
}

/* ---- batches ---- */

/* A reader of the records behind empty pieces need not download them. */
static int64_t behind_empty_pieces(const struct log *log, int64_t offset)
{
    const struct log_tier *tier = log->tier;
    for (uint32_t i = index_of(log, offset);
         i < tier->count && tier_piece_is_empty(&tier->pieces[i]) &&
         tier->pieces[i].end_offset < log_stable_offset(log);
         i++)
        offset = tier->pieces[i].end_offset;
    return offset;
}

enum error log_tier_read(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                         enum log_read_limit limit, struct log_lookup *lookup,
                         struct log_slice *ret_slice)
{
    struct log *piece;
    struct log_point point;
    struct batch_header header;
    *ret_slice = (struct log_slice){0};
    if (max_bytes == 0 && !at_least_one)
        return ERROR_NONE;
    if (limit != LOG_READ_END)
        offset = behind_empty_pieces(log, offset);
    if (offset >= log->start_offset)
        return log_slice_find(log, offset, max_bytes, at_least_one, limit, lookup, ret_slice);
    enum error error = piece_get(log, index_of(log, offset), true, lookup, &piece);
    if (error == ERROR_NONE)
        error = log_locate(piece, offset, lookup, &point, &header);
    if (error != ERROR_NONE) /* A piece ends with a batch, so one must be found. */
        return error == ERROR_NOT_FOUND ? ERROR_CORRUPT_MESSAGE : error;
    if (point.position >= piece->visible.position) /* A gap reaches the local start. */
        return log_slice_find(log, log->start_offset, max_bytes, at_least_one, limit, lookup,
                              ret_slice);
    return log_slice_find(piece, offset, max_bytes, at_least_one,
                          limit == LOG_READ_STABLE ? limit : LOG_READ_VISIBLE, lookup, ret_slice);
}

/* A transaction that overlaps two pieces is listed by both. */
static enum error aborted_join(struct arena *arena, struct log_aborted **all, uint32_t *count,
                               struct log_aborted *later, uint32_t later_count, int64_t border)
{
    if (*count == 0) {
        *all = later;
        *count = later_count;
        return ERROR_NONE;
    }
    struct log_aborted *joined = arena_allocate_array(arena, *count + later_count, sizeof *joined);
    if (joined == NULL)
        return ERROR_OUT_OF_MEMORY;
    *all = memcpy(joined, *all, *count * sizeof *joined);
    for (uint32_t i = 0; i < later_count; i++) {
        if (later[i].first_offset >= border)
            joined[(*count)++] = later[i];
    }
    return ERROR_NONE;
}

enum error log_tier_aborted(struct log *log, int64_t offset, int64_t end, struct arena *arena,
                            struct log_aborted **ret_aborted, uint32_t *ret_count)
{
    const struct log_tier *tier = log->tier;
    enum error error = ERROR_NONE;
    *ret_aborted = NULL;
    *ret_count = 0;
    for (uint32_t i = index_of(log, offset); error == ERROR_NONE && offset < end; i++) {
        struct log *part = log;
        struct log_aborted *aborted;
        uint32_t count;
        int64_t part_end = end;
        if (i < tier->count && tier_piece_is_empty(&tier->pieces[i])) {
            offset = tier->pieces[i].end_offset;
            continue;
        }
        if (i < tier->count) {
            struct piece_file *file;
            error = source_ask(log, i, 1, NULL, &file);
            if (error != ERROR_NONE)
                return error;
            part = &file->log;
            part_end = i + 1 < tier->count ? file->end.offset : log->start_offset;
        }
        error = log_aborted_between(part, offset, part_end < end ? part_end : end, arena, &aborted,
                                    &count);
        if (error == ERROR_NONE)
            error = aborted_join(arena, ret_aborted, ret_count, aborted, count, offset);
        offset = part_end;
    }
    return error;
}

/* ---- text ---- */

static int64_t text_of(struct tier_sums sums, enum log_view view)
{
    return view == LOG_VIEW_ALL ? sums.text : sums.text - sums.left_out;
}

/* Where a piece begins. It may be negative for the first one. */
static int64_t piece_position(const struct log *log, enum log_view view, uint32_t index)
{
    return log_local_view_start(log, view) - text_of(tier_sums_from(log->tier, index), view);
}

uint64_t log_tier_view_start(const struct log *log, enum log_view view)
{
    return (uint64_t)(piece_position(log, view, 0) + text_of(log->tier->range.start.record, view));
}

/* The last piece that begins at or before `position`. */
static uint32_t index_of_text(const struct log *log, enum log_view view, int64_t position)
{
    int64_t back = log_local_view_start(log, view) - position;
    uint32_t after =
        lower_bound(i, 1, log->tier->count, text_of(tier_sums_from(log->tier, i), view) >= back);
    return after - 1;
}

/* The reader checks the batches too, but only a look-up gets a damaged file replaced. */
static enum error cached_slice_check(struct log *piece, struct log_lookup *lookup,
                                     struct log_slice *slice)
{
    enum { CHECKED_BYTES = 1 << 20 };
    struct answer answer;
    struct question question = {
        .kind = QUESTION_SOUND,
        .value = (int64_t)slice->position,
        .limit = slice->position + (slice->size < CHECKED_BYTES ? slice->size : CHECKED_BYTES),
        .limit_offset = slice->base_offset};
    enum error error = log_ask(piece, slice->segment, question, lookup, &answer);
    if (error != ERROR_NONE)
        log_slice_release(slice);
    else if (answer.position - slice->position < slice->size)
        slice->size = (size_t)(answer.position - slice->position);
    return error;
}

enum error log_tier_locate(struct log *log, enum log_view view, uint64_t position,
                           struct log_lookup *lookup, struct log_text_location *ret_location)
{
    *ret_location = (struct log_text_location){0};
    uint32_t index;
    struct log *piece;
    do {
        uint64_t start = log_tier_view_start(log, view);
        position = position < start ? start : position;
        if (position >= (uint64_t)log_local_view_start(log, view))
            return log_view_locate(log, view, position, lookup, ret_location);
        index = index_of_text(log, view, (int64_t)position);
        enum error error = piece_get(log, index, true, lookup, &piece);
        if (error != ERROR_NONE)
            return error;
    } while (position < log_tier_view_start(log, view));
    uint64_t base = (uint64_t)piece_position(log, view, index);
    enum error error = log_view_locate(piece, view, position - base, lookup, ret_location);
    if (error != ERROR_NONE)
        return error;
    ret_location->text_position += base;
    return ret_location->slice.size > 0 ? cached_slice_check(piece, lookup, &ret_location->slice)
                                        : ERROR_CORRUPT_MESSAGE;
}

enum error log_tier_of_offset(struct log *log, enum log_view view, int64_t offset,
                              struct log_lookup *lookup, uint64_t *ret_position)
{
    const struct log_tier *tier = log->tier;
    uint32_t index = index_of(log, offset);
    uint64_t inside = 0;
    if (offset == tier->range.start.offset && tier->range.is_exact) {
        inside = (uint64_t)text_of(tier->range.start.record, view);
    } else if (index == 0 || offset != tier->pieces[index].base_offset) {
        struct log *piece;
        enum error error = piece_get(log, index, false, lookup, &piece);
        if (error == ERROR_NONE)
            error = log_view_of_offset(piece, view, offset, lookup, &inside);
        if (error != ERROR_NONE)
            return error;
    }
    *ret_position = (uint64_t)piece_position(log, view, index) + inside;
    return ERROR_NONE;
}

/* A whole piece is counted by a number that the list remembers, so that a long way back neither
 * pins the pieces on it nor needs them again in the next attempt. */
static bool last_skips(const struct log_tier *tier, uint32_t index, enum log_view view,
                       int64_t count, struct log_last *last)
{
    int64_t records = (int64_t)tier->places[index].records[view] - 1;
    if (index == 0 || records < 0 || last->offset < tier->pieces[index].end_offset ||
        last->count + records >= count)
        return false;
    *last = (struct log_last){tier->pieces[index].base_offset, last->count + records};
    return true;
}

enum error log_tier_last(struct log *log, enum log_view view, int64_t count,
                         struct log_lookup *lookup, struct log_last *last)
{
    const struct log_tier *tier = log->tier;
    if (last->count < count && last->offset > log->start_offset)
        last->offset = log->start_offset;
    while (last->count < count && last->offset > tier->range.start.offset) {
        uint32_t index = index_of(log, last->offset - 1);
        struct log *piece;
        struct log_last part;
        if (last_skips(tier, index, view, count, last))
            continue;
        enum error error = piece_get(log, index, false, lookup, &piece);
        if (error == ERROR_NONE && last_skips(tier, index, view, count, last))
            continue;
        /* Any question pins it. Else a full cache could drop it for the next piece, for ever. */
        struct question pin = {.kind = QUESTION_BEGINNING};
        if (error == ERROR_NONE && piece->segments[0]->place.base_offset >= last->offset)
            error = log_ask(piece, piece->segments[0], pin, lookup, &(struct answer){0});
        if (error == ERROR_NONE)
            error = log_view_last(piece, view, last->offset, count - last->count, lookup, &part);
        if (error != ERROR_NONE)
            return error;
        last->count += part.count;
        last->offset = last->count < count ? piece->start_offset : part.offset;
    }
    return ERROR_NONE;
}

/* ---- time ---- */

enum error log_tier_find_timestamp(struct log *log, int64_t timestamp, struct log_lookup *lookup,
                                   struct log_found *found)
{
    const struct log_tier *tier = log->tier;
    if (tier->is_lost)
        return ERROR_CORRUPT_MESSAGE;
    enum error error = ERROR_NONE;
    for (uint32_t i = tier_piece_of_time(tier, timestamp);
         i < tier->count && error == ERROR_NONE && found->offset < 0; i++) {
        struct log *piece;
        /* A piece without text has only markers, which the search leaves out. */
        if (tier->pieces[i].largest_timestamp < timestamp || tier->pieces[i].text_bytes == 0)
            continue;
        error = piece_get(log, i, false, lookup, &piece);
        if (error == ERROR_NONE)
            error = log_find_timestamp(piece, timestamp, lookup, found);
    }
    return error;
}

/* Of records with the same timestamp the earliest counts, so pieces are asked newest first. */
static enum error newest_ask(struct log *log, uint32_t index, struct log_lookup *lookup,
                             struct log_found *found)
{
    int64_t largest = log->tier->pieces[index].largest_timestamp;
    struct log *piece;
    struct log_found newest;
    if (largest < 0 || largest < found->timestamp)
        return ERROR_NONE;
    enum error error = piece_get(log, index, false, lookup, &piece);
    if (error == ERROR_NONE)
        error = log_find_max_timestamp(piece, lookup, &newest);
    if (error == ERROR_NONE && newest.offset >= 0 && newest.timestamp >= found->timestamp)
        *found = newest;
    return error;
}

/* The largest timestamp of the first or the last piece may be outside the log's part of it. */
enum error log_tier_find_max_timestamp(struct log *log, struct log_lookup *lookup,
                                       struct log_found *found)
{
    const struct log_tier *tier = log->tier;
    uint32_t last = tier->count - 1, best = 1;
    if (tier->is_lost)
        return ERROR_CORRUPT_MESSAGE;
    int64_t largest = tier->places[last > 0 ? last - 1 : 0].largest_timestamp;
    bool is_hidden = largest == tier->pieces[0].largest_timestamp;
    if (!is_hidden)
        best = tier_piece_of_time(tier, largest);
    for (uint32_t i = 2; is_hidden && i < last; i++) {
        if (tier->pieces[i].largest_timestamp > tier->pieces[best].largest_timestamp)
            best = i;
    }
    enum error error = newest_ask(log, last, lookup, found);
    if (error == ERROR_NONE && best < last)
        error = newest_ask(log, best, lookup, found);
    if (error == ERROR_NONE && last > 0)
        error = newest_ask(log, 0, lookup, found);
    return error;
}
