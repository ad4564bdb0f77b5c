/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a partition's log where its window has available offsets, and acquires them. Only the
 * headers of batches are read: the records stay in their file. Inside the monitor. */
#ifndef BROKER_SHARE_ACQUIRE_H
#define BROKER_SHARE_ACQUIRE_H

#include "base/arena.h"
#include "share/share_partition.h"
#include "wire/records.h"

struct share_ask {
    uint64_t owner;
    int32_t max_records;
    int32_t batch_size;
    bool is_exact;
    int64_t max_bytes;
    bool at_least_one; /* The first batch comes whatever its size. */
    struct arena *arena;
    struct log_lookup *lookup;
};

struct share_acquired {
    struct window_range *ranges; /* In the arena. */
    uint32_t range_count;
    struct records records; /* The batches that hold them. Each part counts its segment. */
    int64_t offset_count;
    int64_t bytes;
    int64_t lock_until_ms;
};

/* For the waiter whose turn it is. NONE also when there was nothing to acquire. PENDING: call it
 * again when the lookup is answered. OUT_OF_MEMORY, or an error of the log. Nothing is acquired
 * after an error. */
enum error share_acquire(struct share_partition *share, const struct share_ask *ask,
                         struct share_acquired *ret_acquired);

/* The bytes from the first available offset to the end of the log, for min_bytes. INT32_MAX when
 * share_acquire has other work to do first. The lookup may be pending afterwards. */
int64_t share_bytes_ready(struct share_partition *share, struct log_lookup *lookup);

#endif
