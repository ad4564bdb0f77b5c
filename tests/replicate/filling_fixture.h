/* SPDX-License-Identifier: Apache-2.0 */
/* Three replicas with small segments of keyed records. Node 0 leads. */
#ifndef TESTS_REPLICATE_FILLING_FIXTURE_H
#define TESTS_REPLICATE_FILLING_FIXTURE_H

#include "record/build.h"
#include "replicas_fixture.h"
#include "sim/settled.h"

#include <cmocka.h>

/* A segment holds ten records. */
enum { KEY_BYTES = 900, SEGMENT_BYTES = 10000, DAY_MS = 86400000, REPAIR_MS = 20000 };

static inline void begin(struct replicas *c, bool is_compacted, int64_t delete_retention_ms)
{
    c->config.min_insync_replicas = 1;
    c->config.log.segment_bytes = SEGMENT_BYTES;
    c->config.log.compact_enabled = is_compacted;
    c->config.log.max_compaction_lag_ms = INT64_MAX;
    c->config.log.delete_retention_ms = delete_retention_ms;
    replicas_make(c, 1, 0);
}

static inline void put_done(struct partition_append *append)
{
    container_of(append, struct replicas_append, append)->done++;
}

static inline void put_as(struct replicas *c, struct batch_options options, int64_t key,
                          struct slice value)
{
    const uint8_t bytes[KEY_BYTES] = {(uint8_t)key};
    struct batch_builder builder;
    struct replicas_append one = {0};
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS,
                                               slice_from(bytes, sizeof bytes), value),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &one.batch), ERROR_NONE);
    batch_builder_done(&builder);
    one.append = (struct partition_append){.buffer = one.batch,
                                           .batch = one.batch->data,
                                           .size = one.batch->size,
                                           .acks = -1,
                                           .timeout_ms = 60000,
                                           .done = put_done};
    assert_int_equal(batch_validate_log(one.batch->data, one.batch->size,
                                        CODEC_DECOMPRESSED_BYTES_MAX, NULL, &one.append.facts),
                     ERROR_NONE);
    partition_append(replicas_at(c, 0, 0), &one.append);
    while (one.done == 0)
        replicas_run_for(c, 1);
    assert_int_equal(one.append.error, ERROR_NONE);
    buffer_unref(one.batch);
}

static inline void put(struct replicas *c, int64_t key, struct slice value)
{
    put_as(c, batch_options_default(), key, value);
}

/* The key of each record is its offset. */
static inline void put_until(struct replicas *c, int64_t end)
{
    for (int64_t offset = replicas_end(c, 0, 0); offset < end; offset++)
        put(c, offset, slice_of("v"));
    assert_true(replicas_settle(c, 0, 5000));
}

static inline bool has_record(struct replicas *c, int32_t node, int64_t offset)
{
    struct log *log;
    struct log_slice slice;
    struct batch_header header;
    uint8_t bytes[BATCH_HEADER_BYTES];
    size_t size;
    assert_int_equal(settled_log(replicas_at(c, node, 0), &log), ERROR_NONE);
    assert_int_equal(log_read(log, offset, 1, true, LOG_READ_END, NULL, &slice), ERROR_NONE);
    assert_int_equal(storage_read(slice.file, slice.position, bytes, sizeof bytes, &size),
                     ERROR_NONE);
    log_slice_release(&slice);
    assert_int_equal(batch_header_peek(bytes, size, &header), ERROR_NONE);
    return header.base_offset == offset && header.record_count == 1;
}

/* Until the node's next start. */
static inline void cleaner_run(struct replicas *c, int32_t node)
{
    const struct partition_cleaner_options options = {
        .enabled = true, .map_bytes = 1 << 16, .buffer_bytes = 1 << 16};
    partition_table_configure_cleaner(c->nodes[node].broker.partitions, &options);
    replicas_run_for(c, 2000);
}

static inline void followers_stop(struct replicas *c)
{
    replicas_stop(c, 1, true, false);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "0");
}

static inline void start_without(struct replicas *c, int32_t node, const char *path)
{
    assert_int_equal(storage_remove(simulated_storage_seam(c->nodes[node].disk), path), ERROR_NONE);
    replicas_start(c, node);
    (void)partition_need_log(replicas_at(c, node, 0), NULL);
}

#endif
