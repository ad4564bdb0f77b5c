/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the seeds of checkpoint_fuzz into a directory: a checkpoint before compression, a tail's
 * index, and a key. */
#include "backup/checkpoint.h"
#include "record/codec.h"

#include <stdio.h>

static bool seed_write(const char *directory, const char *name, struct slice bytes)
{
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "wb");
    if (file == NULL)
        return false;
    bool is_written = fwrite(bytes.data, bytes.size, 1, file) == 1;
    return fclose(file) == 0 && is_written;
}

int main(int count, char **arguments)
{
    const struct uuid id = {{1}};
    struct tail_extent extent = {.topic_id = id, .end_offset = 9};
    struct buffer *object = NULL, *tail = buffer_new(tail_index_bytes(1) + OBJECT_TRAILER_BYTES);
    if (count != 2 || tail == NULL)
        return 2;
    struct tail_name name = tail_seal(tail, &id, &id, &extent, 1);
    struct checkpoint_row rows[] = {{.topic_id = id, .end_offset = 9, .span_count = 1},
                                    {.topic_id = id, .partition = 1, .is_behind = true}};
    struct checkpoint_span span = {.end_offset = 9};
    struct checkpoint_gone topic = {"orders", id, checkpoint_name_make(&id, 1000, 1, false), 2000};
    struct checkpoint checkpoint = {.name = topic.last,
                                    .image = slice_of("image"),
                                    .rows = rows,
                                    .row_count = 2,
                                    .tails = &name,
                                    .tail_count = 1,
                                    .spans = &span,
                                    .span_count = 1,
                                    .gone = &topic,
                                    .gone_count = 1,
                                    .live = &topic,
                                    .live_count = 1};
    struct codec_context codec;
    struct slice bytes;
    char key[BUCKET_KEY_BYTES];
    checkpoint_key(&checkpoint.name, key);
    codec_context_init(&codec);
    bool is_written =
        checkpoint_encode(&checkpoint, &object) == ERROR_NONE &&
        codec_decompress(&codec, CODEC_ZSTD,
                         slice_from(object->data, object->size - OBJECT_TRAILER_BYTES),
                         CHECKPOINT_BYTES_MAX, &bytes) == ERROR_NONE &&
        seed_write(arguments[1], "checkpoint", bytes) &&
        seed_write(arguments[1], "index", slice_from(tail->data, name.index_bytes)) &&
        seed_write(arguments[1], "key", slice_of(key));
    codec_context_done(&codec);
    buffer_unref(object);
    buffer_unref(tail);
    return is_written ? 0 : 1;
}
