/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's gaps as the rows of a packed table. */
#include "log/gap_list.h"

#include "base/assertion.h"
#include "log/check/sum.h"

#include <sys/param.h>

enum {
    COLUMN_OFFSET,
    COLUMN_LENGTH, /* From the offset to the marker. */
    COLUMN_POSITION,
    COLUMN_SIZE,
    COLUMN_TEXT,
    COLUMN_THROUGH, /* The text of this gap and of those before it. */
    COLUMNS,
};

uint32_t gap_term(const struct text_run *run, int64_t marker_offset)
{
    return sum_term(sum_term(run->offset, marker_offset, run->position),
                    sum_term(run->position_end, run->text, 0), run->text_end);
}

void gap_list_done(struct gap_list *list)
{
    packed_table_done(&list->gaps);
}

enum error gap_list_add(struct gap_list *list, const struct text_run *run, int64_t marker_offset)
{
    ASSERT(run->segment_base == list->segment_base);
    enum error error = packed_table_reserve(&list->gaps, COLUMNS, 1);
    if (error != ERROR_NONE)
        return error;
    list->text_bytes += run->text_end - run->text;
    list->marker_end = MAX(list->marker_end, marker_offset + 1);
    list->sum += gap_term(run, marker_offset);
    const int64_t row[COLUMNS] = {[COLUMN_OFFSET] = run->offset,
                                  [COLUMN_LENGTH] = marker_offset - run->offset,
                                  [COLUMN_POSITION] = (int64_t)run->position,
                                  [COLUMN_SIZE] = (int64_t)(run->position_end - run->position),
                                  [COLUMN_TEXT] = run->text,
                                  [COLUMN_THROUGH] = list->text_bytes};
    packed_table_append(&list->gaps, row);
    return ERROR_NONE;
}

void gap_list_truncate(struct gap_list *list, uint32_t count)
{
    for (uint32_t i = count; i < list->gaps.count; i++) {
        struct text_gap gap = gap_list_at(list, i);
        list->text_bytes -= gap.run.text_end - gap.run.text;
        list->sum -= gap_term(&gap.run, gap.marker_offset);
    }
    packed_table_truncate(&list->gaps, count);
}

struct text_gap gap_list_at(const struct gap_list *list, uint32_t index)
{
    const struct packed_table *gaps = &list->gaps;
    int64_t before = index == 0 ? 0 : packed_table_at(gaps, index - 1, COLUMN_THROUGH);
    struct text_run run = {.offset = packed_table_at(gaps, index, COLUMN_OFFSET),
                           .segment_base = list->segment_base,
                           .position = (uint64_t)packed_table_at(gaps, index, COLUMN_POSITION),
                           .text = packed_table_at(gaps, index, COLUMN_TEXT)};
    run.position_end = run.position + (uint64_t)packed_table_at(gaps, index, COLUMN_SIZE);
    run.text_end = run.text + packed_table_at(gaps, index, COLUMN_THROUGH) - before;
    return (struct text_gap){run, run.offset + packed_table_at(gaps, index, COLUMN_LENGTH),
                             list->left_out + before};
}

uint32_t gap_list_place(const struct gap_list *list, uint32_t index, uint32_t *ret_size)
{
    *ret_size = (uint32_t)packed_table_at(&list->gaps, index, COLUMN_SIZE);
    return (uint32_t)packed_table_at(&list->gaps, index, COLUMN_POSITION);
}

uint32_t gap_list_from(const struct gap_list *list, int64_t offset)
{
    return list == NULL ? 0 : packed_table_find(&list->gaps, COLUMN_OFFSET, offset);
}

uint32_t gap_list_from_position(const struct gap_list *list, uint64_t position)
{
    return list == NULL ? 0 : packed_table_find(&list->gaps, COLUMN_POSITION, (int64_t)position);
}

uint32_t gap_list_marked_from(const struct gap_list *list, uint32_t first, int64_t offset)
{
    const struct packed_table *gaps = &list->gaps;
    for (uint32_t i = first; i < gaps->count && list->marker_end > offset; i++) {
        if (packed_table_at(gaps, i, COLUMN_OFFSET) + packed_table_at(gaps, i, COLUMN_LENGTH) >=
            offset)
            return i;
    }
    return gaps->count;
}
