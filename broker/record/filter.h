/* SPDX-License-Identifier: Apache-2.0 */
/* Taking records out of a batch, as compaction does (Kafka: MemoryRecords.filterTo).
 *
 * What is left keeps its place: base and last offset, producer id, epoch and sequence, leader
 * epoch, codec and timestamp type. Any thread, one codec context each. */
#ifndef BROKER_RECORD_FILTER_H
#define BROKER_RECORD_FILTER_H

#include "record/batch.h"
#include "record/codec.h"
#include "record/record.h"

enum record_fate {
    RECORD_GOES,
    RECORD_STAYS,
    /* A tombstone or marker that goes one day: its batch gets a delete horizon unless it has one.
     */
    RECORD_STAYS_FOR_NOW
};

struct batch_filter {
    /* Asked more than once for a record: it must say the same. */
    enum record_fate (*fate)(const struct batch_filter *filter, const struct record *record);
    int64_t delete_horizon_ms; /* What a batch gets that needs one (KIP-534). */
};

struct batch_left {
    struct buffer
        *batch; /* The caller's; NULL: the batch as it was, or nothing (record_count 0). */
    int32_t record_count;
    uint64_t text_bytes; /* Of the records left, as in struct batch_facts. */
};

/* `header` is that of a whole batch of a log, its CRC checked. Errors of record_walk,
 * OUT_OF_MEMORY; TOO_LARGE when what is left does not fit a batch. */
enum error batch_filter(const struct batch_header *header, const struct batch_filter *filter,
                        struct codec_context *context, struct batch_left *ret_left);

/* The same batch without records (Kafka keeps such ones for what they tell of their producer). */
enum error batch_empty(const struct batch_header *header, struct buffer **ret_batch);

/* The same batch with rising offsets. Kafka stores an uncompressed batch whatever its offset deltas
 * are. A record keeps its offset where that leaves room for the others. The CRC is not looked at.
 * CORRUPT_MESSAGE, OUT_OF_MEMORY, and the errors of codec_decompress. */
enum error batch_renumber(const struct batch_header *header, struct codec_context *context,
                          struct buffer **ret_batch);

#endif
