/* SPDX-License-Identifier: Apache-2.0 */
/* TextStat of a cluster that is not topicfs. A text position is an offset there.
 *
 *   TextStat -> ListOffsets, all at once [-> Fetch, to count records before the end]
 *
 * Inside the monitor. */
#ifndef BROKER_FOREIGN_TEXT_H
#define BROKER_FOREIGN_TEXT_H

#include "foreign/fetched.h"
#include "wire/api_text_stat.h"

/* As in text_stat.schema. */
enum { PLACE_OFFSET, PLACE_BEFORE_END, PLACE_TIME, PLACE_COMMITTED };

/* Values of a ListOffsets' timestamp, and its first version that has them all. */
enum { OFFSET_LATEST = -1, OFFSET_EARLIEST = -2, OFFSET_NEWEST = -3, LIST_OFFSETS_NEWEST = 7 };

/* The `start` of a translation. */
void text_stat_translate(struct exchange *exchange);

enum { LAST_BYTES_MAX = 1 << 20, LAST_RECORDS_MAX = 10000, LAST_FETCHES_MAX = 10 };

/* Moves a place before the end back over markers, aborted records and compacted offsets, within the
 * log's last LAST_BYTES_MAX. If the first attempt exceeds them, the place stays and its `records`
 * is -1. */
struct last_records {
    struct fetch_one fetch; /* The caller initialises it, and sets the next six. */
    int64_t wanted;         /* Records. */
    int64_t start;
    int64_t end;
    struct text_stat_response_place_answer *place;
    int16_t *error_code;                     /* The partition's. It is set if the broker refuses. */
    void (*done)(struct exchange *exchange); /* Never from inside last_records_start. */

    enum error error;
    uint32_t fetches;
    int64_t from; /* The pieces hold the batches from this offset on. */
    const struct fetch_response_partition_data *pieces[LAST_FETCHES_MAX];
    uint32_t piece_count;
};

void last_records_start(struct exchange *exchange, struct last_records *last);

#endif
