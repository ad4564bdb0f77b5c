/* SPDX-License-Identifier: Apache-2.0 */
/* The index of a tail: its extents, and a checksum that also covers the tail's id. */
#include "backup/tail.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "catalog/bytes.h"

static uint32_t index_crc(const struct uuid *id, const uint8_t *bytes, size_t size)
{
    return crc32c(crc32c(0, id->bytes, UUID_BYTES), bytes, size);
}

struct tail_name tail_seal(struct buffer *object, const struct uuid *generation,
                           const struct uuid *id, struct tail_extent *extents, uint32_t count)
{
    size_t index_bytes = tail_index_bytes(count);
    ASSERT(object->capacity - object->size >= index_bytes + OBJECT_TRAILER_BYTES);
    uint8_t *index = object->data + object->size, *at = index;
    for (struct tail_extent *extent = extents; extent < extents + count; extent++, at += 48) {
        extent->crc = crc32c(0, object->data + extent->position, extent->size);
        memcpy(at, extent->topic_id.bytes, UUID_BYTES);
        store_be32(at + 16, (uint32_t)extent->partition);
        store_be64(at + 20, (uint64_t)extent->base_offset);
        store_be64(at + 28, (uint64_t)extent->end_offset);
        store_be32(at + 36, extent->position);
        store_be32(at + 40, extent->size);
        store_be32(at + 44, extent->crc);
    }
    store_be32(at, index_crc(id, index, (size_t)(at - index)));
    object->size += index_bytes;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_TAIL, generation, id, key);
    object_seal(object, OBJECT_TAIL, key);
    return (struct tail_name){
        .id = *id, .object_bytes = (uint32_t)object->size, .index_bytes = (uint32_t)index_bytes};
}

static bool extent_take(struct bytes_reader *reader, uint64_t batch_bytes,
                        struct tail_extent *extent)
{
    extent->topic_id = take_uuid(reader);
    extent->partition = (int32_t)take_u32(reader);
    extent->base_offset = (int64_t)take_u64(reader);
    extent->end_offset = (int64_t)take_u64(reader);
    extent->position = take_u32(reader);
    extent->size = take_u32(reader);
    extent->crc = take_u32(reader);
    return extent->partition >= 0 && extent->base_offset >= 0 &&
           extent->base_offset < extent->end_offset &&
           (uint64_t)extent->position + extent->size <= batch_bytes;
}

enum error tail_index_decode(const struct tail_name *tail, struct slice index,
                             struct tail_extent **ret_extents, uint32_t *ret_count)
{
    uint32_t count = tail->index_bytes / 48;
    if (index.size != tail->index_bytes || index.size != tail_index_bytes(count) ||
        index.size + OBJECT_TRAILER_BYTES > tail->object_bytes ||
        load_be32(index.data + index.size - 4) != index_crc(&tail->id, index.data, index.size - 4))
        return ERROR_CORRUPT_MESSAGE;
    struct tail_extent *extents = memory_allocate_array(count, sizeof *extents);
    if (extents == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct bytes_reader reader = {.at = index.data, .end = index.data + index.size};
    for (uint32_t i = 0; i < count; i++) {
        if (!extent_take(&reader, tail_index_position(tail), &extents[i])) {
            memory_free(extents);
            return ERROR_CORRUPT_MESSAGE;
        }
    }
    *ret_extents = extents;
    *ret_count = count;
    return ERROR_NONE;
}

/* ---- ids ---- */

enum { HOUR_MS = 3600000, HAS_TIME = 128 };

struct uuid tail_id_make(int64_t base_ms, uint32_t lane, uint64_t number)
{
    struct uuid id;
    store_be64(id.bytes, (uint64_t)base_ms);
    store_be64(id.bytes + 8, number);
    id.bytes[0] = (uint8_t)(base_ms / HOUR_MS);
    id.bytes[1] = (uint8_t)(HAS_TIME + lane);
    return id;
}

int64_t tail_key_base_ms(const char *key)
{
    enum object_kind kind;
    struct uuid generation, id;
    if (!object_key_read(key, &kind, &generation, &id) || kind != OBJECT_TAIL)
        return 0;
    int64_t base_ms = (int64_t)(load_be64(id.bytes) << 16 >> 16);
    return id.bytes[1] >= HAS_TIME && id.bytes[0] == (uint8_t)(base_ms / HOUR_MS) ? base_ms : 0;
}
