/* SPDX-License-Identifier: Apache-2.0 */
/* How a leader ends the copy of another log, from a backup or from a mirror's source: the batches
 * that it makes itself, and the check that its followers have everything. */
#ifndef BROKER_PARTITION_SEALING_H
#define BROKER_PARTITION_SEALING_H

#include "partition/partition.h"

/* An empty batch for the offsets from the log's end up to `to_offset`, or for the first 2^30. */
enum error sealing_gap_make(int64_t end_offset, int64_t to_offset, int32_t leader_epoch,
                            struct buffer **ret_batch);

/* Markers that abort transactions, back to back. The caller sets the first three fields. */
struct sealing_markers {
    int64_t offset;
    int32_t leader_epoch;
    int64_t wall_clock_ms;
    uint32_t count;
    struct buffer *batches; /* The caller releases it, also after an error. */
    enum error error;
};

/* PRODUCER_EPOCH_NONE also makes every replica forget the producer's sequence. Markers beyond a
 * limit are left out, so the caller looks for open transactions again after the append. */
void sealing_marker_add(struct sealing_markers *markers, int64_t producer_id,
                        int16_t producer_epoch);

/* Whether every in-sync replica has compared its log with this leader's, and has these offsets. The
 * high watermark says nothing of the log start, nor of adopted pieces. */
bool sealing_replicas_agree(struct partition *partition, int64_t start_offset, int64_t end_offset);

#endif
