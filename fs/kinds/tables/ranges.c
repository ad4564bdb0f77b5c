/* SPDX-License-Identifier: Apache-2.0 */
/* Exports rely on the ends of ranges, so these numbers must stay the same in later releases. */
#include "fs/kinds/tables/ranges.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"

enum {
    RANGE_BITS = 25,
    STRETCHES_IN_RANGE = 8,
    ROW_BYTES = 32, /* Added to the size of each record. */
    DAY_MS = 86400000,
    /* 2026 to 2100. Imported history and mistaken units would give a file for each record. */
    FIRST_DAY = 20454,
    LAST_DAY = 47482,
    LATE_DAYS = 7,
};

_Static_assert(LAST_DAY - FIRST_DAY + 1 + LATE_DAYS < RANGE_DAY_BYTES * 8, "each day has a bit");

/* Multiples of the golden ratio spread evenly, also if only every nth record is large. A record is
 * picked in proportion to its size, so ranges differ little in bytes. */
enum range_cut range_cut_behind(const struct record *record)
{
    uint64_t bytes = record->key.size + record->value.size + record->headers.size + ROW_BYTES;
    uint64_t lot =
        ((uint64_t)record->offset + 1) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - RANGE_BITS);
    return lot < bytes ? CUT_RANGE : lot < bytes * STRETCHES_IN_RANGE ? CUT_STRETCH : CUT_NONE;
}

static int32_t day_of(const struct record *record)
{
    int64_t day = record->timestamp / DAY_MS;
    return day < FIRST_DAY || day > LAST_DAY ? FIRST_DAY - 1 : (int32_t)day;
}

/* Notes the day, and returns whether it begins a range. Only the next few days make a record late,
 * so a record from the far future does not stop the daily ranges. */
static bool day_begins(struct ranges_head *head, int32_t day)
{
    int32_t bit = day - (FIRST_DAY - 1);
    bool begins = head->day != 0 && day > head->day;
    for (int32_t at = bit; begins && at <= bit + LATE_DAYS; at++)
        begins = (head->days[at / 8] >> at % 8 & 1) == 0;
    head->days[bit / 8] |= (uint8_t)(1 << bit % 8);
    if (head->day == 0 || day < head->day)
        head->day = day;
    return begins;
}

void ranges_reset(struct ranges *ranges, int64_t start)
{
    memory_free(ranges->stretches);
    memory_free(ranges->tags[0].each);
    memory_free(ranges->tags[1].each);
    *ranges = (struct ranges){
        .head = {.start = start, .end = start, .cut = start == 0 ? CUT_RANGE : CUT_NONE}};
}

/* Joins the stretches of the last range. */
static void range_end(struct ranges *ranges)
{
    ranges->head.cut = CUT_RANGE;
    if (ranges->count == 0)
        return;
    struct stretch *last = &ranges->stretches[ranges->count - 1];
    for (; ranges->count > 1 && !last[-1].ends_range; last--, ranges->count--) {
        last[-1].last = last->last;
        last[-1].sum += last->sum;
    }
    last->ends_range = true;
}

static enum error room_make(struct ranges *ranges)
{
    return array_room(ranges->stretches, ranges->capacity, ranges->count, 1) ? ERROR_NONE
                                                                             : ERROR_OUT_OF_MEMORY;
}

enum error ranges_add(struct ranges *ranges, const struct record *record)
{
    struct ranges_head *head = &ranges->head;
    struct schema_tag tag;
    struct schema_datum datum;
    ASSERT(record->offset >= head->end);
    enum error error = room_make(ranges);
    for (int is_key = 0; is_key < 2 && error == ERROR_NONE; is_key++)
        if (claim_read(record, is_key, &tag, &datum))
            error = used_tags_add(&ranges->tags[is_key], &tag, record->offset);
    if (error != ERROR_NONE)
        return error;
    if (day_begins(head, day_of(record)))
        range_end(ranges);
    if (head->cut != CUT_NONE || ranges->count == 0)
        ranges->stretches[ranges->count++] =
            (struct stretch){.first = record->offset, .begins_range = head->cut == CUT_RANGE};
    ranges->stretches[ranges->count - 1].last = record->offset;
    head->last_hash = table_record_hash(record);
    ranges->stretches[ranges->count - 1].sum += head->last_hash;
    head->end = record->offset + 1;
    head->cut = range_cut_behind(record);
    if (head->cut == CUT_RANGE) {
        range_end(ranges);
        head->day = 0;
        memset(head->days, 0, sizeof head->days);
    }
    return ERROR_NONE;
}

bool ranges_trim(struct ranges *ranges, int64_t start)
{
    uint32_t gone = 0;
    ASSERT(start >= ranges->head.start && start <= ranges->head.end);
    while (gone < ranges->count && ranges->stretches[gone].last < start)
        gone++;
    ranges->count -= gone;
    if (gone > 0)
        memmove(ranges->stretches, ranges->stretches + gone,
                ranges->count * sizeof *ranges->stretches);
    ranges->head.start = start;
    used_tags_trim(&ranges->tags[0], start);
    used_tags_trim(&ranges->tags[1], start);
    return ranges->count > 0 && ranges->stretches[0].first < start;
}

struct table_name ranges_name(const struct ranges *ranges, uint32_t index, int32_t partition,
                              uint64_t edition)
{
    const struct stretch *stretch = &ranges->stretches[index];
    enum table_standing ended = stretch->begins_range ? TABLE_FINAL : TABLE_OLD;
    return (struct table_name){.partition = partition,
                               .first = stretch->first,
                               .last = stretch->last,
                               .edition = edition,
                               .digest = table_digest(stretch->sum),
                               .standing = stretch->ends_range ? ended : TABLE_NEW};
}

/* ---- saving ---- */

static void array_save(struct text *bytes, const void *array, uint32_t count, size_t size)
{
    text_add_bytes(bytes, &count, sizeof count);
    if (count > 0)
        text_add_bytes(bytes, array, count * size);
}

void ranges_save(const struct ranges *ranges, struct text *bytes)
{
    text_add_bytes(bytes, &ranges->head, sizeof ranges->head);
    array_save(bytes, ranges->stretches, ranges->count, sizeof(struct stretch));
    for (size_t i = 0; i < 2; i++)
        array_save(bytes, ranges->tags[i].each, ranges->tags[i].count, sizeof(struct used_tag));
}

static bool take(struct slice *bytes, void *out, size_t size)
{
    if (bytes->size < size)
        return false;
    memcpy(out, bytes->data, size);
    *bytes = slice_from(bytes->data + size, bytes->size - size);
    return true;
}

static void *array_load(struct slice *bytes, uint32_t *ret_count, size_t size)
{
    if (!take(bytes, ret_count, sizeof *ret_count) || *ret_count > bytes->size / size)
        return NULL;
    void *array = memory_allocate_array(*ret_count, size);
    if (array != NULL)
        (void)take(bytes, array, *ret_count * size);
    return array;
}

bool ranges_load(struct ranges *ranges, struct slice bytes)
{
    ranges_reset(ranges, 0);
    if (take(&bytes, &ranges->head, sizeof ranges->head))
        ranges->stretches = array_load(&bytes, &ranges->count, sizeof(struct stretch));
    ranges->capacity = ranges->count;
    bool is_whole = ranges->stretches != NULL;
    for (size_t i = 0; i < 2 && is_whole; i++) {
        struct used_tags *tags = &ranges->tags[i];
        tags->each = array_load(&bytes, &tags->count, sizeof(struct used_tag));
        is_whole = tags->each != NULL && tags->count <= USED_TAGS_MAX;
    }
    if (!is_whole)
        ranges_reset(ranges, 0);
    return is_whole;
}
