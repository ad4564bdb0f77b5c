/* SPDX-License-Identifier: Apache-2.0 */
/* Divides a partition's records among files. Pure.
 *
 *   log start                                                              end
 *       | old |       final       |     final     |  new  |  new  |  new  |
 *
 * A range ends behind a record whose own offset and size say so, about every 32 MiB. So all nodes
 * agree on the ends, wherever their logs start. A range also ends before the first record of a
 * later day, so that a slow topic gets final files. The last range is listed in stretches of about
 * 4 MiB, and only the last of these changes when the topic grows. */
#ifndef FS_TABLES_RANGES_H
#define FS_TABLES_RANGES_H

#include "client/place.h"
#include "fs/kinds/tables/name.h"
#include "fs/kinds/tables/tags.h"

enum { RANGE_DAY_BYTES = 3384 };

enum range_cut { CUT_NONE, CUT_STRETCH, CUT_RANGE };

/* The records of one file. */
struct stretch {
    int64_t first, last;
    uint64_t sum; /* The sum of their table_record_hash. */
    uint32_t begins_range, ends_range;
};

/* A zeroed one knows nothing. */
struct ranges {
    struct ranges_head {
        int64_t start, end; /* It covers these offsets. */
        int32_t day;        /* The earliest since the last cut by size. 0: no record came yet. */
        enum range_cut cut; /* Behind the last record. */
        uint64_t last_hash; /* The last record's table_record_hash. */
        uint8_t days[RANGE_DAY_BYTES]; /* A bit for each day since that cut. */
        /* For survey.c: the text from `start` to `text_offset` has `text_bytes`. */
        int64_t text_offset;
        uint64_t text_bytes;
        struct client_place place;
    } head;
    struct stretch *stretches;
    uint32_t count, capacity;
    struct used_tags tags[2]; /* For values and for keys. */
};

enum range_cut range_cut_behind(const struct record *record);

/* Frees everything, and begins anew at `start`. */
void ranges_reset(struct ranges *ranges, int64_t start);

/* Adds the next record. After OUT_OF_MEMORY it can be added again. */
enum error ranges_add(struct ranges *ranges, const struct record *record);

/* Drops the stretches before the log's new start. True: the first one has lost some of its records,
 * and the caller has to replace it. */
bool ranges_trim(struct ranges *ranges, int64_t start);

struct table_name ranges_name(const struct ranges *ranges, uint32_t index, int32_t partition,
                              uint64_t edition);

/* For the cache, in this machine's byte order. After a failed load the ranges are empty. */
void ranges_save(const struct ranges *ranges, struct text *bytes);
bool ranges_load(struct ranges *ranges, struct slice bytes);

#endif
