/* SPDX-License-Identifier: Apache-2.0 */
/* The offsets that groups have committed for one topic, gathered from the batches of one partition
 * of __consumer_offsets, or the start offsets of share groups from one of __share_group_state. One
 * thread at a time. */
#ifndef BROKER_BACKUP_RESTORE_POSITIONS_H
#define BROKER_BACKUP_RESTORE_POSITIONS_H

#include "base/error.h"
#include "base/list.h"
#include "base/slice.h"
#include "base/table.h"
#include "base/uuid.h"

enum { POSITIONS_BYTES_MAX = 64 << 20 };

struct position {
    UT_hash_handle hh; /* By partition and group. */
    struct list link;  /* In positions.pending. */
    int64_t producer_id;
    int64_t log_offset;
    struct slice group, metadata;
    int32_t partition;
    int32_t leader_epoch;
    int64_t offset; /* Negative: it was deleted. */
    uint8_t bytes[];
};

struct positions {
    const char *directory; /* Offsets are kept under this name of the topic. Borrowed. */
    struct uuid shared_id; /* Not zero: the batches hold share state, and this is the topic. */
    struct position *committed;
    struct list pending; /* These wait for the marker of their transaction. */
    size_t bytes;
};

void positions_init(struct positions *positions, const char *directory);
/* Takes the batches that end at or above `from_offset` and begin below `to_offset`. Calls must come
 * in the log's order. CORRUPT_MESSAGE, MALFORMED, UNSUPPORTED_VERSION, TOO_LARGE, OUT_OF_MEMORY. */
enum error positions_read(struct positions *positions, struct slice batches, int64_t from_offset,
                          int64_t to_offset);
/* Afterwards the positions of a group follow each other in `committed`. */
void positions_sort(struct positions *positions);
/* Leaves it empty. */
void positions_clear(struct positions *positions);

#endif
