/* SPDX-License-Identifier: Apache-2.0 */
/* A topic's rules for the batches that are appended to it. */
#include "fs/kinds/records/append.h"

#include "fs/kinds/records/foreign_settings.h"
#include "handle/broker.h"
#include "record/build.h"

/* A batch is read and checked as a whole: one that stays in the processor's cache costs half. */
enum { BATCH_BYTES_WANTED = 256 << 10 };

/* The longest value that alone makes a batch of at most `batch_bytes_max`. */
static size_t line_bytes_max(size_t batch_bytes_max)
{
    static const uint8_t some_value[1];
    if (batch_bytes_max <= BATCH_HEADER_BYTES + RECORD_BYTES_MIN)
        return 0;
    size_t size = batch_bytes_max - BATCH_HEADER_BYTES - RECORD_BYTES_MIN;
    for (;; size--) {
        struct record record = {.value = slice_from(some_value, size)};
        if (size == 0 || BATCH_HEADER_BYTES + record_size(&record, 0, 0) <= batch_bytes_max)
            return size;
    }
}

size_t append_line_bytes_max(const struct append_settings *settings,
                             const struct record_format *format)
{
    size_t size = line_bytes_max((size_t)settings->batch_bytes_max);
    return format == NULL ? size : size * format->expansion + format->extra_bytes;
}

struct append_settings append_settings_of(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (tree->broker->foreign != NULL)
        return foreign_settings_of(tree, topic);
    struct partition_config here;
    const struct partition_config *config = &here;
    struct partition *replica = partition_table_find_id(tree->broker->partitions, &inode->topic_id,
                                                        inode->index < 0 ? 0 : inode->index);
    if (replica != NULL)
        config = partition_config(replica);
    else
        here = broker_partition_config(tree->broker, topic == NULL ? NULL : topic->config);
    struct append_settings settings = {
        .batch_bytes_max = config->max_message_bytes,
        .batch_bytes_wanted = BATCH_BYTES_WANTED,
        .codec = config->compression_codec > 0 ? (enum codec)config->compression_codec : CODEC_NONE,
        .level = config->compression_level,
        .append_time = config->log_append_time,
        .compacted = config->compacted,
        .timestamp_before_max_ms = config->timestamp_before_max_ms,
        .timestamp_after_max_ms = config->timestamp_after_max_ms,
    };
    if (settings.batch_bytes_max > config->log.segment_bytes)
        settings.batch_bytes_max = (int32_t)config->log.segment_bytes;
    return settings;
}

bool append_settings_equal(const struct append_settings *a, const struct append_settings *b)
{
    return a->batch_bytes_max == b->batch_bytes_max &&
           a->batch_bytes_wanted == b->batch_bytes_wanted && a->codec == b->codec &&
           a->level == b->level && a->append_time == b->append_time &&
           a->compacted == b->compacted &&
           a->timestamp_before_max_ms == b->timestamp_before_max_ms &&
           a->timestamp_after_max_ms == b->timestamp_after_max_ms;
}
