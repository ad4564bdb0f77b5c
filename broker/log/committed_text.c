/* SPDX-License-Identifier: Apache-2.0 */
/* Runs of batches from their first record to the decision about their transaction. */
#include "log/committed_text.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <string.h>

enum { RUNS_MIN = 4 };

void committed_text_init(struct committed_text *text)
{
    *text = (struct committed_text){.marker_next = INT64_MAX};
}

void committed_text_done(struct committed_text *text)
{
    memory_free(text->gaps);
    memory_free(text->undecided);
    committed_text_init(text);
}

enum error committed_text_reserve(struct committed_text *text, uint32_t count)
{
    if (text->undecided_capacity - text->undecided_count >= count)
        return ERROR_NONE;
    uint32_t capacity = text->undecided_capacity == 0 ? RUNS_MIN : text->undecided_capacity * 2;
    if (capacity < text->undecided_count + count)
        capacity = text->undecided_count + count;
    struct undecided_run *grown = memory_resize(text->undecided, capacity * sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    text->undecided = grown;
    text->undecided_capacity = capacity;
    return ERROR_NONE;
}

void committed_text_add(struct committed_text *text, const struct undecided_run *run)
{
    struct undecided_run *last =
        text->undecided_count == 0 ? NULL : &text->undecided[text->undecided_count - 1];
    if (last != NULL && last->producer_id == run->producer_id &&
        last->marker_offset == run->marker_offset &&
        last->run.segment_base == run->run.segment_base &&
        last->run.position_end == run->run.position) {
        last->run.position_end = run->run.position_end;
        last->run.text_end = run->run.text_end;
        return;
    }
    ASSERT(text->undecided_count < text->undecided_capacity);
    text->undecided[text->undecided_count++] = *run;
    if (run->marker_offset >= 0 && run->marker_offset < text->marker_next)
        text->marker_next = run->marker_offset;
}

void committed_text_end(struct committed_text *text, const struct producer_end *end)
{
    for (uint32_t i = text->undecided_count; i > 0; i--) {
        struct undecided_run *run = &text->undecided[i - 1];
        if (run->run.offset < end->first_offset)
            break;
        if (run->producer_id != end->producer_id || run->marker_offset >= 0)
            continue;
        run->marker_offset = end->last_offset;
        run->is_aborted = end->is_aborted;
        if (end->last_offset < text->marker_next)
            text->marker_next = end->last_offset;
    }
}

/* ---- gaps ---- */

uint32_t committed_text_gap_from(const struct committed_text *text, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = text->gap_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (text->gaps[middle].run.offset >= offset)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static enum error gaps_reserve(struct committed_text *text)
{
    if (text->gap_count < text->gap_capacity)
        return ERROR_NONE;
    uint32_t capacity = text->gap_capacity == 0 ? RUNS_MIN : text->gap_capacity * 2;
    struct text_gap *grown = memory_resize(text->gaps, capacity * sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    text->gaps = grown;
    text->gap_capacity = capacity;
    return ERROR_NONE;
}

static void gap_insert(struct committed_text *text, const struct text_run *run)
{
    int64_t size = run->text_end - run->text;
    uint32_t place = text->gap_count;
    int64_t left_out = text->left_out;
    while (place > 0 && text->gaps[place - 1].run.offset > run->offset) {
        struct text_gap *behind = &text->gaps[--place];
        left_out = behind->left_out;
        behind->left_out += size;
    }
    memmove(&text->gaps[place + 1], &text->gaps[place],
            (text->gap_count - place) * sizeof *text->gaps);
    text->gaps[place] = (struct text_gap){.run = *run, .left_out = left_out};
    text->gap_count++;
    text->left_out += size;
}

void committed_text_settle(struct committed_text *text, int64_t visible_offset)
{
    if (text->marker_next >= visible_offset)
        return;
    uint32_t kept = 0;
    text->marker_next = INT64_MAX;
    for (uint32_t i = 0; i < text->undecided_count; i++) {
        const struct undecided_run *run = &text->undecided[i];
        bool is_decided = run->marker_offset >= 0 && run->marker_offset < visible_offset;
        if (is_decided && run->is_aborted) {
            is_decided = gaps_reserve(text) == ERROR_NONE;
            if (is_decided)
                gap_insert(text, &run->run);
        }
        if (is_decided)
            continue;
        if (run->marker_offset >= 0 && run->marker_offset < text->marker_next)
            text->marker_next = run->marker_offset;
        text->undecided[kept++] = *run;
    }
    text->undecided_count = kept;
}

void committed_text_drop(struct committed_text *text, int64_t offset, int64_t offset_end)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < text->undecided_count; i++) {
        int64_t at = text->undecided[i].run.offset;
        if (at < offset || at >= offset_end)
            text->undecided[kept++] = text->undecided[i];
    }
    text->undecided_count = kept;
    uint32_t first = 0;
    while (first < text->gap_count && text->gaps[first].run.offset < offset)
        first++;
    uint32_t behind = first;
    int64_t size = 0;
    for (; behind < text->gap_count && text->gaps[behind].run.offset < offset_end; behind++)
        size += text->gaps[behind].run.text_end - text->gaps[behind].run.text;
    for (uint32_t i = 0; i < first; i++)
        text->gaps[i].left_out += size;
    if (behind == first)
        return;
    memmove(&text->gaps[first], &text->gaps[behind],
            (text->gap_count - behind) * sizeof *text->gaps);
    text->gap_count -= behind - first;
}

void committed_text_reset(struct committed_text *text)
{
    text->gap_count = 0;
    text->undecided_count = 0;
    text->marker_next = INT64_MAX;
}

void committed_text_rewind(struct committed_text *text)
{
    if (text->gap_count > 0)
        text->left_out = text->gaps[0].left_out;
    committed_text_reset(text);
}
