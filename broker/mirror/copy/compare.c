/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the source still has the copy's records, before anything is appended to them.
 *
 * Leader epochs reveal most losses. But a source that comes back on an old disk may write other
 * records under the same offsets and epochs. So the last batch is fetched again, and compared. If
 * it differs, a binary search finds the first that does. */
#include "mirror/copy/copying.h"

enum {
    PROBE_SPARE_BYTES = 4096,
    /* A deposed leader that is cut off from its controller answers for about this long. */
    DEPOSED_MS = 10000
};

static void probe_end(struct copying *copying)
{
    puller_leave(copying);
    copying_step_soon(copying);
}

void compare_again(struct copying *copying, int64_t differs)
{
    copying->comparison.state = COMPARISON_DUE;
    copying->comparison.differs = differs < 0 ? 0 : differs;
    copying->source_start = copying->source_stable = copying->heard_ms = -1;
    probe_end(copying);
}

/* An empty batch may have been made here, with an epoch that the source does not know there. */
int32_t compare_epoch_of(const struct batch_header *header)
{
    return header->record_count == 0 && !batch_has_producer(header) ? -1 : header->leader_epoch;
}

/* ---- answers ---- */

static bool is_compacted(const struct batch_header *header)
{
    return header->record_count <= header->last_offset_delta ||
           (header->attributes & BATCH_DELETE_HORIZON) != 0;
}

/* Each side compacts by itself, so a batch that is missing or thinned out proves nothing. */
static bool batches_differ(const struct batch_header *own, const struct batch_header *theirs)
{
    if (theirs->base_offset > batch_last_offset(own) || own->record_count == 0 ||
        theirs->record_count == 0)
        return false;
    return own->leader_epoch != theirs->leader_epoch || own->base_offset != theirs->base_offset ||
           own->last_offset_delta != theirs->last_offset_delta ||
           own->producer_id != theirs->producer_id ||
           (own->crc != theirs->crc && !is_compacted(own) && !is_compacted(theirs));
}

void compare_lacks(struct copying *copying, int64_t source_end)
{
    struct comparison *comparison = &copying->comparison;
    comparison->tries_last = source_end <= comparison->own.base_offset;
    comparison->differs = comparison->tries_last ? source_end : comparison->own.base_offset;
    probe_end(copying);
}

void compare_batch(struct copying *copying, const struct batch_header *first)
{
    struct comparison *comparison = &copying->comparison;
    if (first != NULL && batches_differ(&comparison->own, first)) {
        compare_lacks(copying, INT64_MAX);
        return;
    }
    comparison->agreed = batch_last_offset(&comparison->own) + 1;
    probe_end(copying);
}

void compare_starts(struct copying *copying, int64_t source_start)
{
    copying->comparison.agreed = copying->comparison.source_start = source_start;
    probe_end(copying);
}

/* ---- questions ---- */

/* The first batch at or behind `offset`, which may have to come from the bucket. */
static enum error own_read(struct copying *copying, int64_t offset, struct batch_header *ret_header)
{
    struct log *log = copying_log(copying);
    struct log_slice found;
    struct slice bytes;
    *ret_header =
        (struct batch_header){.base_offset = offset, .leader_epoch = log_epoch_at(log, offset)};
    enum error error = log_read(log, offset, 1, true, LOG_READ_END, &copying->lookup, &found);
    if (error != ERROR_NONE || found.size == 0)
        return error;
    found.size = BATCH_HEADER_BYTES;
    error = log_slice_bytes(log, &found, &copying->lookup, &bytes);
    if (error == ERROR_NONE)
        error = batch_header_peek(bytes.data, bytes.size, ret_header);
    ret_header->bytes = NULL;
    log_slice_release(&found);
    return error;
}

static bool probe_make(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    const struct batch_header *own = &comparison->own;
    int64_t offset = comparison->tries_last
                         ? comparison->differs - 1
                         : comparison->agreed + (comparison->differs - comparison->agreed) / 2;
    enum error error = own_read(copying, offset, &comparison->own);
    if (error != ERROR_NONE) {
        if (error != ERROR_PENDING)
            copying_fail_locally(copying, error);
        return false;
    }
    if (own->base_offset >= comparison->differs) { /* The copy has no record in between. */
        comparison->differs = offset;
        comparison->tries_last = false;
        copying_step_soon(copying);
        return false;
    }
    comparison->offset = own->base_offset > offset ? own->base_offset : offset;
    copying->asked.fetch_offset = comparison->offset;
    copying->asked.last_fetched_epoch = compare_epoch_of(own);
    copying->asked.partition_max_bytes = own->size < COPYING_FETCH_BYTES
                                             ? (int32_t)own->size + PROBE_SPARE_BYTES
                                             : COPYING_FETCH_BYTES;
    return true;
}

static void loss_found(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    int32_t epoch = copying->route.leader_epoch;
    int64_t now_ms = copier_now_ms(copying->copier);
    if (comparison->lost_since_ms == 0)
        comparison->lost_since_ms = now_ms;
    if (epoch >= 0 && epoch < log_epoch_latest(copying_log(copying)) &&
        now_ms - comparison->lost_since_ms < DEPOSED_MS)
        copying_fail(copying, "the source's leader epoch has gone back to %d", epoch);
    else
        copying_stop(
            copying, comparison->differs,
            "the source lacks the records from offset %lld to %lld, which this cluster has",
            (long long)comparison->differs, (long long)copying->offsets.log_end_offset - 1);
}

/* Whether the log ends with records from before the source's switch, of which none could be
 * compared. The source may never have had them, so following its start would delete the only copy.
 */
static bool is_uncomparable(struct copying *copying)
{
    const struct partition_offsets *offsets = &copying->offsets;
    bool is_taken_over = copying->created_ms < copying->mirrored.switched_ms;
    return is_taken_over && offsets->log_start_offset < offsets->log_end_offset &&
           copying->comparison.source_start >= offsets->log_end_offset &&
           log_epoch_latest(copying_log(copying)) <=
               copying->route.leader_epoch - MIRRORED_EPOCH_LEAD;
}

bool compare_next(struct copying *copying)
{
    struct comparison *comparison = &copying->comparison;
    int64_t end = copying->offsets.log_end_offset;
    if (comparison->state == COMPARISON_DUE) {
        comparison->state = COMPARISON_RUNS;
        comparison->agreed = copying->offsets.log_start_offset;
        comparison->differs = comparison->differs < end ? comparison->differs : end;
        comparison->tries_last = true;
        comparison->source_start = -1;
        /* A log whose records are all deleted still knows its last epoch. */
        copying->asked.last_fetched_epoch = end == 0 ? -1 : log_epoch_latest(copying_log(copying));
    }
    if (comparison->state == COMPARISON_RUNS && comparison->agreed < comparison->differs)
        return probe_make(copying);
    if (comparison->state == COMPARISON_RUNS && comparison->differs < end) {
        loss_found(copying);
        return false;
    }
    if (comparison->state == COMPARISON_RUNS && is_uncomparable(copying)) {
        copying_stop(copying, copying->offsets.log_start_offset,
                     "the source starts at offset %lld, so it is not known whether it ever had "
                     "this cluster's last records",
                     (long long)comparison->source_start);
        return false;
    }
    comparison->state = COMPARISON_AGREED;
    copying->asked.fetch_offset = end;
    copying->asked.partition_max_bytes = COPYING_FETCH_BYTES;
    return true;
}
