/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the last batches of a copy, and compares the replicas. */
#include "partition/sealing.h"

#include "base/assertion.h"
#include "record/build.h"

enum { GAP_MAX = 1 << 30, MARKERS_MAX = 1024, MARKER_BYTES_MAX = 96 };

enum error sealing_gap_make(int64_t end_offset, int64_t to_offset, int32_t leader_epoch,
                            struct buffer **ret_batch)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    if (end_offset > 0 && to_offset - end_offset > GAP_MAX)
        to_offset = end_offset + GAP_MAX;
    options.base_offset = to_offset - end_offset > GAP_MAX ? to_offset - GAP_MAX : end_offset;
    options.last_offset_delta = (int32_t)(to_offset - 1 - options.base_offset);
    options.leader_epoch = leader_epoch;
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_finish(&builder, NULL, ret_batch);
    batch_builder_done(&builder);
    return error;
}

void sealing_marker_add(struct sealing_markers *markers, int64_t producer_id,
                        int16_t producer_epoch)
{
    struct transaction_marker abort = {.producer_id = producer_id,
                                       .producer_epoch = producer_epoch,
                                       .timestamp = markers->wall_clock_ms};
    struct buffer *batch = NULL;
    if (markers->count == MARKERS_MAX || markers->error != ERROR_NONE)
        return;
    if (markers->batches == NULL)
        markers->batches = buffer_new((size_t)MARKERS_MAX * MARKER_BYTES_MAX);
    markers->error =
        markers->batches == NULL ? ERROR_OUT_OF_MEMORY : batch_build_marker(&abort, &batch);
    if (markers->error != ERROR_NONE)
        return;
    ASSERT(batch->size <= MARKER_BYTES_MAX);
    batch_set_base_offset(batch->data, markers->offset + markers->count++);
    batch_set_leader_epoch(batch->data, markers->leader_epoch);
    memcpy(markers->batches->data + markers->batches->size, batch->data, batch->size);
    markers->batches->size += batch->size;
    buffer_unref(batch);
}

struct agreement {
    int64_t start_offset, end_offset;
    bool holds;
};

static void replica_compare(void *context, const struct partition_replica_view *replica)
{
    struct agreement *agreement = context;
    if (replica->in_isr && (replica->end_offset < agreement->end_offset ||
                            replica->log_start_offset < agreement->start_offset))
        agreement->holds = false;
}

bool sealing_replicas_agree(struct partition *partition, int64_t start_offset, int64_t end_offset)
{
    struct agreement agreement = {start_offset, end_offset, true};
    partition_replica_each(partition, replica_compare, &agreement);
    return agreement.holds;
}
