/* SPDX-License-Identifier: Apache-2.0 */
/* A mount counts a partition's text from where its first source began. A later source, another
 * leader or a new replica, may hold more old records: their positions lie below 0 and wrap. */
#ifndef FS_TEXT_POSITION_H
#define FS_TEXT_POSITION_H

#include <stdbool.h>
#include <stdint.h>

/* Behind every file, and near enough to be compared. */
#define TEXT_POSITION_MAX (UINT64_C(1) << 62)

static inline bool text_is_before(uint64_t position, uint64_t other)
{
    return (int64_t)(position - other) < 0;
}

/* 0 where `end` lies before `begin`. */
static inline uint64_t text_between(uint64_t begin, uint64_t end)
{
    return text_is_before(begin, end) ? end - begin : 0;
}

/* A place among the records: compaction moves positions in the text, offsets stay. */
struct text_anchor {
    int64_t offset;      /* -1: not known. */
    uint64_t line_bytes; /* Of that record's line, given out already. */
    uint32_t moves;      /* source_batches.moves when its text position was right. */
};

/* As in text_stat.schema. */
enum source_place_kind { SOURCE_OFFSET, SOURCE_BEFORE_END, SOURCE_TIME, SOURCE_COMMITTED };

struct source_place {
    enum source_place_kind kind;
    int64_t value;
    int64_t offset; /* Results: what is there, nearest to it; and where in the tree's text. */
    uint64_t text;
};

enum { SOURCE_PLACES_MAX = 2 };

#endif
