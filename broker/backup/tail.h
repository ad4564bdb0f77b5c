/* SPDX-License-Identifier: Apache-2.0 */
/* A tail holds the newest batches of many partitions, which no piece has yet.
 *
 *   payload = extent | extent | ... | index
 *
 * An extent is whole batches of one partition. The index and each extent have checksums of their
 * own, so a restore reads only the ranges that it needs. */
#ifndef BROKER_BACKUP_TAIL_H
#define BROKER_BACKUP_TAIL_H

#include "backup/object.h"

/* What a checkpoint says of a tail. */
struct tail_name {
    struct uuid id;
    uint32_t object_bytes;
    uint32_t index_bytes;
};

struct tail_extent {
    struct uuid topic_id;
    int32_t partition;
    int64_t base_offset; /* It covers these offsets, though compaction may have left gaps. */
    int64_t end_offset;
    uint32_t position; /* In the object. */
    uint32_t size;
    uint32_t crc; /* crc32c(0, batches, size) */
};

/* The size of an index of so many extents. */
static inline size_t tail_index_bytes(uint32_t count)
{
    return (size_t)count * 48 + 4;
}

/* Makes the object out of a buffer that holds the extents' batches, and has room for the index and
 * the trailer. Sets each extent's `crc`. Any thread. */
struct tail_name tail_seal(struct buffer *object, const struct uuid *generation,
                           const struct uuid *id, struct tail_extent *extents, uint32_t count);

/* Any thread. The caller frees *ret_extents with memory_free. CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error tail_index_decode(const struct tail_name *tail, struct slice index,
                             struct tail_extent **ret_extents, uint32_t *ret_count);

static inline uint64_t tail_index_position(const struct tail_name *tail)
{
    return tail->object_bytes - OBJECT_TRAILER_BYTES - tail->index_bytes;
}

/* A tail's id has the time of its base: the checkpoint that its round builds on. So a copy of the
 * bucket shows when it lacks checkpoints. The ids of earlier releases have no such time.
 *
 *   id = uint8 folder, which is the base's hour | uint8 lane, plus 128 | uint48 time | uint64
 * number
 */
struct uuid tail_id_make(int64_t base_ms, uint32_t lane, uint64_t number);
/* 0: the key is no tail's, or tells of no checkpoint. */
int64_t tail_key_base_ms(const char *key);

#endif
