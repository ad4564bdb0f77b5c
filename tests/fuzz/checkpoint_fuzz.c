/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the same bytes as a checkpoint, a tail's index, a format object and a key. The
 * target compresses them and adds the checksum, so that the parsers are reached. */
#include "backup/generation.h"
#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "record/codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void checkpoint_read(struct slice bytes)
{
    static struct codec_context codec;
    struct checkpoint_name name = checkpoint_name_make(&UUID_ZERO, 0, 0, true);
    struct checkpoint *checkpoint = NULL, *again = NULL;
    struct buffer *frame = NULL, *object = NULL;
    enum error error = codec_compress(&codec, CODEC_ZSTD, 1, bytes, 0, &frame);
    ASSERT(error == ERROR_NONE);
    if (checkpoint_decode(&name, slice_from(frame->data, frame->size), &checkpoint) == ERROR_NONE) {
        error = checkpoint_encode(checkpoint, &object);
        ASSERT(error == ERROR_NONE);
        error = checkpoint_decode(
            &name, slice_from(object->data, object->size - OBJECT_TRAILER_BYTES), &again);
        ASSERT(error == ERROR_NONE && slice_equals(again->image, checkpoint->image));
        for (const struct checkpoint_row *row = again->rows; row < again->rows + again->row_count;
             row++)
            ASSERT(checkpoint_row_find(again, &row->topic_id, row->partition) == row);
    }
    checkpoint_free(checkpoint);
    checkpoint_free(again);
    buffer_unref(frame);
    buffer_unref(object);
}

static void index_read(struct slice bytes)
{
    size_t size = tail_index_bytes((uint32_t)(bytes.size / 48));
    struct tail_name tail = {.object_bytes = 1 << 24, .index_bytes = (uint32_t)size};
    uint8_t *index = memory_allocate(size);
    struct tail_extent *extents = NULL;
    uint32_t count = 0;
    ASSERT(index != NULL);
    memcpy(index, bytes.data, size - 4);
    store_be32(index + size - 4, crc32c(crc32c(0, &tail.id, UUID_BYTES), index, size - 4));
    if (tail_index_decode(&tail, slice_from(index, size), &extents, &count) == ERROR_NONE)
        for (uint32_t i = 0; i < count; i++)
            ASSERT((uint64_t)extents[i].position + extents[i].size <= tail_index_position(&tail));
    memory_free(extents);
    memory_free(index);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct generation generation;
    struct checkpoint_name name;
    char key[BUCKET_KEY_BYTES];
    char *text = memory_copy_text(data, size);
    ASSERT(text != NULL);
    checkpoint_read(slice_from(text, size));
    index_read(slice_from(text, size));
    (void)generation_decode(&UUID_ZERO, slice_from(text, size), &generation);
    if (checkpoint_key_read(text, &name)) {
        checkpoint_key(&name, key);
        ASSERT(strcmp(key, text) == 0);
    }
    memory_free(text);
    return 0;
}
