/* SPDX-License-Identifier: Apache-2.0 */
/* Copies of input records. A zeroed inbox is empty. Pure. */
#ifndef BROKER_PIPE_INPUT_INBOX_H
#define BROKER_PIPE_INPUT_INBOX_H

#include "base/error.h"
#include "base/text.h"
#include "pipe/input/trust.h"
#include "record/record.h"

/* Earlier than any time, and safe to subtract a duration from. */
#define PIPE_NO_TIME (INT64_MIN / 2)
/* The year 5138. A state can store the span of any earlier time. */
#define PIPE_TIME_MAX INT64_C(100000000000000)

struct inbox_entry {
    int64_t offset, timestamp;
    int64_t time; /* See stamp.h. */
    union {
        int64_t turn;      /* In a source's queue: the time by which it is merged. */
        int64_t watermark; /* In a batch: see merge.h. */
    };
    struct trust trust; /* Of its source, before it. */
    uint32_t position, size, note_position, note_size;
    int32_t partition;
    uint16_t source; /* In the merge. */
    uint8_t input;   /* On the command line. */
    bool has_append_time;
};

struct inbox {
    struct text bytes, notes, index;
    uint32_t count;
};

/* OUT_OF_MEMORY. */
enum error inbox_add(struct inbox *inbox, const struct record_place *place,
                     const struct record *record);
/* Adds an entry of another inbox, with its bytes and its note. NULL: out of memory. */
struct inbox_entry *inbox_copy(struct inbox *inbox, const struct inbox_entry *other,
                               const void *bytes, const void *note);

/* The results of these three are valid until the inbox changes. */
struct inbox_entry *inbox_entry(const struct inbox *inbox, uint32_t index);
struct record inbox_record(const struct inbox *inbox, uint32_t index);
struct slice inbox_note(const struct inbox *inbox, uint32_t index);

struct inbox_sizes {
    size_t bytes, notes, index;
};

struct inbox_sizes inbox_measure(const struct inbox *inbox);
/* An inbox that grows step by step is copied. A failure shows at the next entry. */
void inbox_reserve(struct inbox *inbox, const struct inbox_sizes *sizes);
/* Removes the entries, and keeps their room. */
void inbox_clear(struct inbox *inbox);
void inbox_done(struct inbox *inbox);

#endif
