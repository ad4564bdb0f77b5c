/* SPDX-License-Identifier: Apache-2.0 */
/* A reader's place, and its values in the hand-over store.
 *
 *   KEPT_BORDERS   the borders of the layout
 *   KEPT_EXCERPTS  one excerpt or two: a border, a size of 8 bytes, and so many bytes
 *   KEPT_CURSOR    struct kept_all, and the checkpoint behind it
 *   KEPT_RANGE     the range from the start to the checkpoint's end; a follower's checkpoint
 *
 * Releases before 0.7.0 know only the last two. They merge the checkpoint again, and count bytes.
 */
#include "base/memory.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/all/all_reader_state.h"
#include "fs/kinds/records/counted.h"
#include "fs/tree/kept.h"

struct kept_all {
    struct kept_cursor cursor;
    struct all_course course;
};

_Static_assert(offsetof(struct kept_all, course) == 48, "new fields belong to struct all_course");

/* ---- the place ---- */

static bool checkpoint_renew(struct all_reader *reader, uint64_t from, uint64_t to)
{
    if (from < reader->stream_begin && reader->stream_begin <= to)
        from = reader->stream_begin;
    const struct border *border = window_before(&reader->window, from);
    if (border == NULL || reader->tree->kept == NULL)
        return true;
    const struct border *end = layout_ahead(&reader->layout, border, true);
    struct range *range = range_between(border, end != NULL ? end : window_last(&reader->window));
    if (range == NULL)
        return false;
    memory_free(reader->checkpoint);
    reader->checkpoint = range;
    reader->checkpoint_position = border->position;
    return true;
}

bool all_place_note(struct all_reader *reader, uint64_t from, uint64_t to, uint64_t request)
{
    const struct all_window *window = &reader->window;
    struct excerpt *place = &reader->place;
    uint64_t first =
        to - window_begin(window) > STEP_BACK_BYTES ? to - STEP_BACK_BYTES : window_begin(window);
    uint64_t lowest = from < first ? from : first;
    if (reader->is_exact || (!reader->has_left_place && to <= place->border->position &&
                             lowest >= place->border->position - place->size))
        return true;
    /* The reader has not seen a lost answer. If it goes straight on, any records will do. */
    bool is_split = from == reader->given_to && from + STEP_BACK_BYTES < first;
    reader->are_excerpts_kept = false;
    reader->course.request = request;
    excerpt_done(&reader->again);
    if ((is_split && !window_excerpt(window, from, from, &reader->again)) ||
        !checkpoint_renew(reader, from, to) ||
        !window_excerpt(window, is_split ? first : lowest, to, place))
        return false;
    reader->has_left_place = false;
    return true;
}

/* The range gives the bytes from `position` on. */
static bool checkpoint_set(struct all_reader *reader, const struct range *range, uint64_t position)
{
    reader->checkpoint = range_copy(slice_from(range, range_bytes(range->count)));
    reader->checkpoint_position = position;
    return reader->checkpoint != NULL;
}

/* The reader is at its checkpoint, in a file of this range. */
static bool layout_make(struct all_reader *reader, const struct range *range, uint64_t size)
{
    struct border *start = border_at_start(range, 0);
    if (start == NULL)
        return false;
    layout_append(&reader->layout, start);
    struct border *end = border_at_end(range, start);
    if (end == NULL)
        return false;
    end->position = size;
    layout_append(&reader->layout, end);
    reader->place.border = border_at_start(reader->checkpoint, reader->checkpoint_position);
    return reader->place.border != NULL;
}

bool all_place_begin(struct all_reader *reader, const struct range *range)
{
    bool is_sized = !inode_is_counted(reader->tree, reader->file->inode) && range->skip == 0 &&
                    !reader->follows && !reader->is_exact;
    return checkpoint_set(reader, range, 0) &&
           layout_make(reader, range, is_sized ? range->text_bytes : POSITION_UNKNOWN);
}

/* ---- saving ---- */

static void excerpt_add(struct ledger *ledger, struct ledger_key key, const struct excerpt *excerpt)
{
    uint64_t size = excerpt->size;
    if (excerpt->border == NULL)
        return;
    ledger_add(ledger, key, border_bytes(excerpt->border));
    ledger_add(ledger, key, slice_from(&size, sizeof size));
    if (size > 0)
        ledger_add(ledger, key, slice_from(excerpt->bytes, excerpt->size));
}

static void range_keep(struct all_reader *reader)
{
    struct range *rest = reader->checkpoint;
    const struct border *start = layout_start(&reader->layout);
    struct slice bytes = slice_from(rest, range_bytes(rest->count));
    rest->has_end = reader->has_end;
    /* Without memory for it, only a seek after a downgrade is affected. */
    struct range *whole = reader->follows ? NULL : range_copy(bytes);
    if (whole != NULL) {
        whole->skip = start->skip;
        for (uint32_t i = 0; i < whole->count; i++)
            whole->each[i].from = i < start->count ? start->next[i] : 0;
    }
    kept_put(reader->tree->kept, KEPT_RANGE, reader->file->kernel_number,
             whole != NULL ? whole : rest, bytes.size);
    memory_free(whole);
}

static void cursor_keep(struct all_reader *reader)
{
    const struct range *rest = reader->checkpoint;
    const struct border *at = reader->place.border;
    struct kept_all value = {.cursor = {.size = sizeof value,
                                        .end_was_told = reader->end_was_told,
                                        .is_merged = at->count == rest->count,
                                        .end_request = reader->end_request,
                                        .position = reader->checkpoint_position,
                                        .merged_to = at->position,
                                        .given_to = reader->given_to,
                                        .shift = reader->shift},
                             .course = reader->course};
    for (uint32_t i = 0; value.cursor.is_merged && i < at->count; i++)
        value.cursor.is_merged = at->next[i] == rest->each[i].to;
    if (value.cursor.merged_to < reader->course.replay_to)
        value.cursor.merged_to = reader->course.replay_to;
    kept_put_with(reader->tree->kept, KEPT_CURSOR, reader->file->kernel_number, &value,
                  sizeof value, slice_from(rest, reader->follows ? 0 : range_bytes(rest->count)));
}

void all_reader_keep(struct all_reader *reader)
{
    if (reader->tree->kept == NULL || !reader->is_saved)
        return;
    struct ledger *ledger = kept_ledger(reader->tree->kept);
    const struct ledger_key layout = {KEPT_BORDERS, reader->file->kernel_number};
    const struct ledger_key excerpts = {KEPT_EXCERPTS, reader->file->kernel_number};
    ledger_begin(ledger);
    if (!reader->layout.is_kept) {
        ledger_put(ledger, layout, SLICE_EMPTY);
        list_each(struct border, border, &reader->layout.borders, link)
            ledger_add(ledger, layout, border_bytes(border));
    }
    if (!reader->are_excerpts_kept) {
        ledger_put(ledger, excerpts, SLICE_EMPTY);
        excerpt_add(ledger, excerpts, &reader->place);
        excerpt_add(ledger, excerpts, &reader->again);
        range_keep(reader);
    }
    cursor_keep(reader);
    ledger_end(ledger);
    reader->layout.is_kept = reader->are_excerpts_kept = true;
}

/* ---- in the next program ---- */

static bool excerpt_take(struct slice *bytes, struct excerpt *excerpt)
{
    uint64_t size;
    excerpt->border = border_take(bytes);
    if (excerpt->border == NULL || bytes->size < sizeof size)
        return false;
    memcpy(&size, bytes->data, sizeof size);
    if (size > bytes->size - sizeof size || size > excerpt->border->position)
        return false;
    excerpt->bytes = (uint8_t *)memory_copy_text(bytes->data + sizeof size, size);
    excerpt->size = size;
    *bytes = slice_from(bytes->data + sizeof size + size, bytes->size - sizeof size - size);
    return excerpt->bytes != NULL;
}

static bool layout_take(struct slice bytes, struct all_layout *layout)
{
    for (struct border *border; (border = border_take(&bytes)) != NULL;)
        list_push(&layout->borders, &border->link);
    return bytes.size == 0 && !list_empty(&layout->borders) && !layout_start(layout)->is_end &&
           layout_start(layout)->position == 0 && layout_last(layout)->is_end;
}

static bool older_resume(struct all_reader *reader, const struct range *range,
                         const struct kept_cursor *cursor)
{
    reader->course.replay_to = reader->course.reached = cursor->merged_to;
    bool is_sized = cursor->is_merged || reader->follows;
    return layout_make(reader, range, is_sized ? cursor->merged_to : POSITION_UNKNOWN);
}

bool all_place_resume(struct all_reader *reader, const struct range *range)
{
    struct kept_all was;
    const struct kept *kept = reader->tree->kept;
    uint64_t file = reader->file->kernel_number;
    struct slice behind = kept_read(kept_left(kept, KEPT_CURSOR, file), &was, sizeof was);
    /* An older program kept no cursor. Its `tail -f` must not be told the end a second time. */
    reader->end_was_told = was.cursor.end_was_told || slice_is_null(behind);
    reader->end_request = was.cursor.end_request;
    reader->given_to = was.cursor.given_to;
    reader->shift = was.cursor.shift;
    reader->course = was.course;
    struct range *rest = range_copy(behind);
    bool is_set = (rest != NULL || behind.size == 0) &&
                  checkpoint_set(reader, rest != NULL ? rest : range, was.cursor.position);
    memory_free(rest);
    if (!is_set)
        return false;
    if (was.cursor.size <= sizeof was.cursor)
        return older_resume(reader, range, &was.cursor);
    struct slice excerpts = kept_left(kept, KEPT_EXCERPTS, file);
    return layout_take(kept_left(kept, KEPT_BORDERS, file), &reader->layout) &&
           excerpt_take(&excerpts, &reader->place) &&
           (excerpts.size == 0 || excerpt_take(&excerpts, &reader->again));
}
