/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the files of Apache Kafka's metadata log, for the unit test and the fuzz target. */
#ifndef TESTS_DAEMON_KRAFT_FIXTURE_H
#define TESTS_DAEMON_KRAFT_FIXTURE_H

#include "base/assertion.h"
#include "base/buffer.h"
#include "base/text.h"
#include "record/build.h"

/* A segment or a snapshot. */
struct kraft_file {
    struct text bytes;
    int64_t next_offset;
};

/* Adds a batch of one record. With a key it is a control batch. */
static inline void kraft_file_add(struct kraft_file *file, int64_t timestamp, struct slice key,
                                  struct slice value)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch = NULL;
    options.base_offset = file->next_offset++;
    options.is_control = !slice_is_null(key);
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_append_next(&builder, timestamp, key, value);
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, NULL, &batch);
    ASSERT(error == ERROR_NONE);
    text_add_bytes(&file->bytes, batch->data, batch->size);
    buffer_unref(batch);
    batch_builder_done(&builder);
}

static inline void kraft_file_add_footer(struct kraft_file *file)
{
    kraft_file_add(file, 0, slice_from("\0\0\0\4", 4), SLICE_EMPTY);
}

#endif
