/* SPDX-License-Identifier: Apache-2.0 */
/* One partition that is read record by record, by a group's member or with the topic's others: how
 * far it was read, and the next records, fetched from its leader.
 *
 *   begin (-1) --ListOffsets--> next --Fetch--> decode (pool thread) --> jobs --> next ...
 *
 * Inside the monitor, but for decoding. */
#ifndef FS_WORK_PLACE_H
#define FS_WORK_PLACE_H

#include "fs/formats/format.h"
#include "fs/tree/ask.h"
#include "record/codec.h"

struct place;

/* One record, as a line. */
struct job {
    struct list link;
    struct place *place; /* NULL once the partition is another member's. */
    int64_t offset;
    int64_t timestamp;
    size_t size;
    uint8_t line[];
};

struct place {
    struct list link; /* These two are the owner's. */
    void *owner;
    struct tree *tree;
    const struct principal *caller; /* Who reads: see fs/tree/ask.h. */
    struct uuid topic_id;
    struct slice topic; /* Borrowed, with a NUL behind it. */
    int32_t partition;
    bool is_known;       /* `next` is set: until then nothing is fetched. */
    int64_t next;        /* The offset to fetch from; -1: the first that is kept. */
    int64_t end;         /* Records from this offset on are not wanted; INT64_MAX: all are. */
    int32_t fetch_bytes; /* What is asked for at a time. */
    const struct record_format *format; /* What a job's line is; NULL: the record's value. */
    int64_t confirmed; /* What the group has done: below this offset. -1: nothing new to commit. */
    int64_t committed; /* What its coordinator has stored since. */
    int64_t sent;      /* Of `.tx`: what is being committed. */
    struct list jobs;  /* Fetched and not taken yet. */
    enum error error;  /* It cannot be read, for good. */
    /* There are jobs now, or an error, or `end` is reached. Never from inside place_fetch. */
    void (*arrived)(struct place *place);
    /* After place_end: nothing is under way, the owner frees it. */
    void (*ended)(struct place *place);
    /* Its own. */
    struct ask ask;
    struct work work;
    struct timer retry;
    bool decoding;
    bool ending;
    struct list decoded;
    int64_t decoded_to;
    enum error decode_error;
};

void place_init(struct place *place, struct tree *tree);

/* Whether all that is wanted was fetched. */
static inline bool place_is_over(const struct place *place)
{
    return place->next >= place->end;
}

static inline bool place_is_busy(const struct place *place)
{
    return place->ask.running || place->decoding;
}

/* Sees to it that there are jobs, soon. Nothing to do where there are. */
void place_fetch(struct place *place);

/* ListOffsets for one partition, in PLACE_OFFSET_VERSION: the first offset that is kept, or the one
 * where committed records end. False: out of memory. */
enum { PLACE_OFFSET_VERSION = 9 };
#define TIMESTAMP_LATEST ((int64_t)-1)
#define TIMESTAMP_EARLIEST ((int64_t)-2)
bool place_offset_fill(struct ask *ask, struct slice topic, int32_t partition_index,
                       int64_t timestamp);

/* Drops its jobs; `ended` comes at once or later. */
void place_end(struct place *place);

#endif
