/* SPDX-License-Identifier: Apache-2.0 */
/* The last hour of this node in numbers, within HISTORY_BYTES_MAX. A series has a point every ten
 * seconds. It takes memory only while one of its points is not zero.
 *
 *   history_put ... -> history_close_step -> history_copy -> history_points
 *
 * One thread writes, and any thread reads. Keys and encoded points travel between nodes, so their
 * meaning must not change. */
#ifndef BROKER_PAGE_HISTORY_H
#define BROKER_PAGE_HISTORY_H

#include "base/arena.h"
#include "base/uuid.h"

enum {
    HISTORY_STEP_MS = 10000,
    HISTORY_POINTS = 360,
    HISTORY_SERIES_BYTES = 2 * HISTORY_POINTS, /* Encoded. */
    HISTORY_KEYS_MAX = 128,                    /* In one copy. */
    HISTORY_BYTES_MAX = 4 << 20,
};

/* Each kind has a share of the memory, so that many groups cannot crowd out the topics. */
enum history_kind {
    HISTORY_NODE,
    HISTORY_TOPIC_RECORDS, /* These two: a second, to partitions that this node leads. */
    HISTORY_TOPIC_BYTES,
    HISTORY_GROUP_LAG, /* For groups that this node coordinates. */
    HISTORY_COPY,      /* Bytes left to copy from partitions that this node leads. */
    HISTORY_KINDS
};

/* The key of a series of the kind HISTORY_NODE is one of these. */
enum {
    HISTORY_RECORDS,
    HISTORY_BYTES,
    HISTORY_LAG,
    HISTORY_PRODUCE_MEDIAN, /* These three: seconds; 0: there was no request. */
    HISTORY_PRODUCE_99,
    HISTORY_FILE_WRITE_99,
    HISTORY_DISK_PERCENT,
    HISTORY_NODES_UP,       /* These two show the gaps in a sum. Older releases send 0. */
    HISTORY_GROUPS_MISSING, /* 1: a coordinator was absent or loading. */
};

int64_t history_key(enum history_kind kind, struct slice name);
int64_t history_topic_key(enum history_kind kind, const struct uuid *topic_id);
uint32_t history_kind_of(int64_t key);

struct page_history;

/* NULL: out of memory. */
struct page_history *history_new(void);
/* Accepts NULL. */
void history_free(struct page_history *history);

/* Sets a series' point of the open step. Where its kind has no room left, series with small values
 * give way to those with large ones, a step later. */
void history_put(struct page_history *history, int64_t key, double value);

/* The newest point; 0 if there is none. */
double history_last(struct page_history *history, int64_t key);

/* Ends the open step, after `missed` steps in which nothing was measured. A series that was not put
 * gets 0, or repeats its last point if the bit of its kind is set in `repeated_kinds`. */
void history_close_step(struct page_history *history, uint32_t missed, uint32_t repeated_kinds);

/* HISTORY_SERIES_BYTES for each of the first HISTORY_KEYS_MAX keys. Null: out of memory. */
struct slice history_copy(struct page_history *history, const int64_t *keys, uint32_t count,
                          struct arena *arena);

/* Oldest first, exact to 0.2 percent. A point that is not known is negative. */
void history_points(const uint8_t encoded[HISTORY_SERIES_BYTES], float ret_points[HISTORY_POINTS]);

size_t history_bytes(struct page_history *history);

#endif
