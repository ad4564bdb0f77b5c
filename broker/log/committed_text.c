/* SPDX-License-Identifier: Apache-2.0 */
/* Runs of batches from their first record to the decision about their transaction. */
#include "log/committed_text.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/search.h"

#include <string.h>
#include <sys/param.h>

enum { RUNS_MIN = 4, RUNS_IDLE_MAX = 1024, RUNS_MAX = 1 << 30 };

void committed_text_init(struct committed_text *text)
{
    *text = (struct committed_text){.held.offset = INT64_MAX};
}

void committed_text_done(struct committed_text *text)
{
    committed_text_reset(text);
    memory_free(text->lists);
    memory_free(text->queue);
    committed_text_init(text);
}

/* ---- gaps ---- */

/* The number of lists whose segments begin at or below `offset`. */
static uint32_t lists_through(const struct committed_text *text, int64_t offset)
{
    return lower_bound(i, 0, text->list_count, text->lists[i].segment_base <= offset);
}

const struct gap_list *committed_text_list(const struct committed_text *text, int64_t segment_base)
{
    uint32_t count = lists_through(text, segment_base);
    return count > 0 && text->lists[count - 1].segment_base == segment_base
               ? &text->lists[count - 1]
               : NULL;
}

static enum error list_join(struct committed_text *text, const struct gap_list *list)
{
    ASSERT(lists_through(text, list->segment_base - 1) == text->list_count);
    if (!array_room(text->lists, text->list_capacity, text->list_count, 1))
        return ERROR_OUT_OF_MEMORY;
    text->lists[text->list_count] = *list;
    text->lists[text->list_count++].left_out = text->left_out;
    text->left_out += list->text_bytes;
    return ERROR_NONE;
}

static enum error gap_add(struct committed_text *text, const struct waiting_run *waiting)
{
    const struct text_run *run = &waiting->run;
    struct gap_list *last = text->list_count == 0 ? NULL : &text->lists[text->list_count - 1];
    if (last != NULL && last->segment_base == run->segment_base) {
        enum error error = gap_list_add(last, run, waiting->marker_offset);
        text->left_out = last->left_out + last->text_bytes;
        return error;
    }
    struct gap_list list = {.segment_base = run->segment_base};
    enum error error = gap_list_add(&list, run, waiting->marker_offset);
    if (error == ERROR_NONE)
        error = list_join(text, &list);
    if (error != ERROR_NONE)
        gap_list_done(&list);
    return error;
}

/* The first gap at or above `offset` whose marker is not visible; offset INT64_MAX: none. */
static struct text_run held_from(const struct committed_text *text, int64_t offset)
{
    uint32_t through = lists_through(text, offset);
    for (uint32_t i = through > 0 ? through - 1 : 0; i < text->list_count; i++) {
        const struct gap_list *list = &text->lists[i];
        uint32_t at = gap_list_marked_from(list, gap_list_from(list, offset), text->visible_offset);
        if (at < gap_list_count(list))
            return gap_list_at(list, at).run;
    }
    return (struct text_run){.offset = INT64_MAX};
}

static void held_renew(struct committed_text *text)
{
    if (text->held.offset < INT64_MAX)
        text->held = held_from(text, text->held.offset);
}

static void hold(struct committed_text *text, struct text_run run)
{
    if (run.offset < text->held.offset)
        text->held = run;
}

enum error committed_text_add_list(struct committed_text *text, const struct gap_list *list)
{
    ASSERT(text->queue_first == text->queue_end);
    enum error error = list_join(text, list);
    if (error == ERROR_NONE)
        hold(text, gap_list_at(list, 0).run);
    return error;
}

/* ---- the queue ---- */

static bool is_decided(const struct committed_text *text, const struct waiting_run *run)
{
    return run->marker_offset >= 0 && run->marker_offset < text->visible_offset;
}

/* Moves the queue to the start of its memory. It loses the committed runs that wait behind an open
 * transaction, and the runs from `offset` up to `offset_end`. */
static void queue_close_up(struct committed_text *text, int64_t offset, int64_t offset_end)
{
    uint32_t kept = 0;
    for (uint32_t i = text->queue_first; i < text->queue_end; i++) {
        const struct waiting_run *run = &text->queue[i];
        if ((run->is_aborted || !is_decided(text, run)) &&
            (run->run.offset < offset || run->run.offset >= offset_end))
            text->queue[kept++] = *run;
    }
    text->queue_first = 0;
    text->queue_end = kept;
}

enum error committed_text_reserve(struct committed_text *text, uint32_t count)
{
    if (text->queue_capacity - text->queue_end >= count)
        return ERROR_NONE;
    queue_close_up(text, 0, 0);
    /* With room to spare, or each append would close up a long queue. */
    uint32_t capacity = MAX(2 * text->queue_end + count, (uint32_t)RUNS_MIN);
    if (capacity <= text->queue_capacity)
        return ERROR_NONE;
    struct waiting_run *grown =
        capacity > RUNS_MAX ? NULL : memory_resize(text->queue, capacity * sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    text->queue = grown;
    text->queue_capacity = capacity;
    return ERROR_NONE;
}

void committed_text_shrink(struct committed_text *text)
{
    if (text->queue_first < text->queue_end || text->queue_capacity <= RUNS_IDLE_MAX)
        return;
    memory_free(text->queue);
    text->queue = NULL;
    text->queue_first = text->queue_end = text->queue_capacity = 0;
}

void committed_text_add(struct committed_text *text, const struct waiting_run *run)
{
    struct waiting_run *last =
        text->queue_first == text->queue_end ? NULL : &text->queue[text->queue_end - 1];
    if (last != NULL && last->producer_id == run->producer_id &&
        last->marker_offset == run->marker_offset &&
        last->run.segment_base == run->run.segment_base &&
        last->run.position_end == run->run.position) {
        last->run.position_end = run->run.position_end;
        last->run.text_end = run->run.text_end;
        return;
    }
    ASSERT(text->queue_end < text->queue_capacity);
    text->queue[text->queue_end++] = *run;
}

enum error committed_text_add_found(struct committed_text *text, const struct waiting_run *run)
{
    bool waits = !run->is_aborted || text->queue_first < text->queue_end;
    enum error error = waits ? committed_text_reserve(text, 1) : gap_add(text, run);
    if (error == ERROR_NONE && waits)
        committed_text_add(text, run);
    else if (error == ERROR_NONE)
        hold(text, run->run);
    return error;
}

void committed_text_end(struct committed_text *text, const struct producer_end *end)
{
    for (uint32_t i = text->queue_end; i > text->queue_first; i--) {
        struct waiting_run *run = &text->queue[i - 1];
        if (run->run.offset < end->first_offset)
            break;
        if (run->producer_id != end->producer_id || run->marker_offset >= 0)
            continue;
        run->marker_offset = end->last_offset;
        run->is_aborted = end->is_aborted;
    }
}

void committed_text_settle(struct committed_text *text, int64_t visible_offset)
{
    text->visible_offset = visible_offset;
    held_renew(text);
    for (; text->queue_first < text->queue_end; text->queue_first++) {
        const struct waiting_run *run = &text->queue[text->queue_first];
        if (!is_decided(text, run) || (run->is_aborted && gap_add(text, run) != ERROR_NONE))
            return;
    }
    text->queue_first = text->queue_end = 0;
}

/* ---- all of it ---- */

const struct text_run *committed_text_limit(const struct committed_text *text)
{
    if (text->held.offset < INT64_MAX)
        return &text->held;
    return text->queue_first < text->queue_end ? &text->queue[text->queue_first].run : NULL;
}

int64_t committed_text_listed_end(const struct committed_text *text)
{
    return text->queue_first < text->queue_end ? text->queue[text->queue_first].run.offset
                                               : INT64_MAX;
}

int64_t committed_text_decided(const struct committed_text *text)
{
    int64_t bytes = text->left_out;
    for (uint32_t i = 0; i < text->list_count && text->held.offset < INT64_MAX; i++) {
        const struct gap_list *list = &text->lists[i];
        for (uint32_t at = gap_list_from(list, text->held.offset);
             (at = gap_list_marked_from(list, at, text->visible_offset)) < gap_list_count(list);
             at++) {
            struct text_run run = gap_list_at(list, at).run;
            bytes -= run.text_end - run.text;
        }
    }
    for (uint32_t i = text->queue_first; i < text->queue_end; i++) {
        const struct waiting_run *run = &text->queue[i];
        if (run->is_aborted && is_decided(text, run))
            bytes += run->run.text_end - run->run.text;
    }
    return bytes;
}

void committed_text_shift(struct committed_text *text, int64_t left_out)
{
    text->left_out += left_out;
    for (uint32_t i = 0; i < text->list_count; i++)
        text->lists[i].left_out += left_out;
}

void committed_text_drop(struct committed_text *text, int64_t offset, int64_t offset_end)
{
    uint32_t first = lists_through(text, offset - 1), behind = lists_through(text, offset_end - 1);
    int64_t bytes = 0;
    for (uint32_t i = first; i < behind; i++) {
        bytes += text->lists[i].text_bytes;
        gap_list_done(&text->lists[i]);
    }
    if (behind > first) {
        for (uint32_t i = 0; i < first; i++)
            text->lists[i].left_out += bytes;
        memmove(&text->lists[first], &text->lists[behind],
                (text->list_count - behind) * sizeof *text->lists);
        text->list_count -= behind - first;
    }
    if (committed_text_listed_end(text) < offset_end)
        queue_close_up(text, offset, offset_end);
    committed_text_settle(text, text->visible_offset);
}

void committed_text_rewind(struct committed_text *text, int64_t offset)
{
    text->queue_first = text->queue_end = 0;
    for (; text->list_count > 0; text->list_count--) {
        struct gap_list *last = &text->lists[text->list_count - 1];
        uint32_t kept = gap_list_from(last, offset);
        gap_list_truncate(last, kept);
        text->left_out = last->left_out + last->text_bytes;
        if (kept > 0)
            break;
        gap_list_done(last);
    }
    if (text->held.offset >= offset)
        text->held.offset = INT64_MAX;
}

void committed_text_reset(struct committed_text *text)
{
    for (uint32_t i = 0; i < text->list_count; i++)
        gap_list_done(&text->lists[i]);
    text->list_count = 0;
    text->queue_first = text->queue_end = 0;
    text->held.offset = INT64_MAX;
    text->visible_offset = 0;
}
