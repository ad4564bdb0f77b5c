/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of magic 0 and 1 for the tests. */
#ifndef TESTS_RECORD_OLD_SAMPLES_H
#define TESTS_RECORD_OLD_SAMPLES_H

#include "base/byteorder.h"
#include "base/text.h"

#include <zlib.h>

static inline void old_field_add(struct text *set, struct slice field)
{
    uint8_t length[4];
    store_be32(length, slice_is_null(field) ? UINT32_MAX : (uint32_t)field.size);
    text_add_bytes(set, length, sizeof length);
    text_add_bytes(set, field.data, field.size);
}

/* With magic 1 its timestamp is 1000 plus its offset. */
static inline void old_message_add(struct text *set, uint8_t magic, uint8_t attributes,
                                   int64_t offset, struct slice key, struct slice value)
{
    uint8_t head[26] = {[16] = magic, [17] = attributes};
    size_t begin = set->size;
    store_be64(head, (uint64_t)offset);
    store_be64(head + 18, 1000 + (uint64_t)offset);
    text_add_bytes(set, head, magic == 0 ? 18 : 26);
    old_field_add(set, key);
    old_field_add(set, value);
    uint8_t *message = (uint8_t *)set->bytes + begin;
    size_t size = set->size - begin;
    store_be32(message + 8, (uint32_t)(size - 12));
    store_be32(message + 12, (uint32_t)crc32(0, message + 16, (uInt)(size - 16)));
}

#endif
