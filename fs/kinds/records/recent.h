/* SPDX-License-Identifier: Apache-2.0 */
/* Copies of the batches that this mount has stored, for as long as an open transaction or a lagging
 * replica may hide them from scans. `.keys` shows them, so that a writer reads what it has written.
 *
 *   `.tx` --> a set of its own -- commit --.
 *   appends, keys -------------------------'--> the tree's set --> the key index
 *
 * A full set keeps only the end offset of its oldest batches. The index waits until it can scan
 * that far, so it is slower then, but shows no old value. Inside the monitor. */
#ifndef FS_RECENT_H
#define FS_RECENT_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/slice.h"
#include "base/uuid.h"

struct tree;

enum { RECENT_BYTES_MAX = 16 << 20, RECENT_TX_BYTES_MAX = 4 << 20 };

struct recent_batch {
    struct list link;
    struct buffer *bytes; /* With the base offset that the leader gave it. */
    int64_t end_offset;
};

struct recent_partition {
    struct list link;
    struct uuid topic_id;
    int32_t index;
    int32_t setback_epoch;
    int64_t written_ms; /* Monotonic. */
    int64_t dropped_to; /* Batches below this offset may be missing here. */
    struct list batches;
};

struct recent {
    struct tree *tree;
    struct list partitions; /* The one that was written last is at the end. */
    size_t bytes, bytes_max;
};

void recent_init(struct recent *recent, struct tree *tree, size_t bytes_max);
void recent_clear(struct recent *recent);

/* Adds a batch that was stored at `base_offset`. It does nothing if that is unknown, as -1. */
void recent_add(struct recent *recent, const struct uuid *topic_id, int32_t index,
                struct slice batch, int64_t base_offset);

/* Keeps only the end offsets, for batches that may or may not be committed. */
void recent_doubt(struct recent *recent);

/* Empties `from`. */
void recent_move(struct recent *from, struct recent *to);

/* Forgets what lies below `offset`, and all that the log may have lost. False: nothing was left,
 * and the partition is freed. */
bool recent_trim(struct recent *recent, struct recent_partition *partition, int64_t offset);

#endif
