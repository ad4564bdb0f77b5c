/* SPDX-License-Identifier: Apache-2.0 */
/* Stops a copy that has the records of a transaction whose marker the source has compacted away.
 * The transaction would stay open, or the producer's next commit would commit aborted records.
 *
 * Only a commit behind a gap is suspect. It is appended if the marker cannot be gone yet, or if a
 * Fetch of committed records confirms the transaction's first batch. */
#include "mirror/copy/copying.h"
#include "record/walk.h"

#include <stdio.h>

/* An earlier leader may have appended gaps. */
static void markers_begin(struct copying *copying)
{
    if (copying->markers.has_begun)
        return;
    bool may_have_gaps = partition_config(copying->partition)->compacted;
    copying->markers =
        (struct markers){.has_begun = true,
                         .gap_end = may_have_gaps ? copying->offsets.log_end_offset : 0,
                         .node_id = -1};
}

void markers_note_gap(struct copying *copying, int64_t end)
{
    markers_begin(copying);
    if (end > copying->markers.gap_end)
        copying->markers.gap_end = end;
}

/* Each replica of the source compacts by itself, so the marks hold for one broker. */
static void fetched_mark(struct copying *copying, const struct answer_part *part)
{
    struct markers *markers = &copying->markers;
    struct log *log = copying_log(copying);
    struct log_producer oldest;
    bool is_other = part->node_id != markers->node_id;
    if (!is_other && log != NULL && log_oldest_transaction(log, &oldest) &&
        oldest.current_transaction_start_offset < markers->fetched[1].offset)
        return;
    markers->node_id = part->node_id;
    markers->fetched[0] = markers->fetched[1];
    markers->fetched[1].offset = copying->offsets.log_end_offset;
    markers->fetched[1].ms = part->asked_ms;
    if (is_other)
        markers->fetched[0] = markers->fetched[1];
}

/* A marker stays for delete.retention.ms after the last record of its transaction is gone. */
static bool is_recent(struct copying *copying, int64_t first_offset)
{
    const struct markers *markers = &copying->markers;
    size_t mark = first_offset >= markers->fetched[1].offset;
    return first_offset >= markers->fetched[mark].offset &&
           copier_now_ms(copying->copier) - markers->fetched[mark].ms <
               partition_config(copying->partition)->log.delete_retention_ms / 2;
}

static bool is_commit(const struct batch_header *header)
{
    struct record_walk walk;
    struct record record;
    struct control_record control = {0};
    if (batch_codec(header) != CODEC_NONE) /* The log takes it for no marker either. */
        return false;
    (void)record_walk_init(&walk, header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
    bool is_read =
        record_walk_next(&walk, &record) && control_record_read(&record, &control) == ERROR_NONE;
    record_walk_done(&walk);
    return is_read && control.is_commit;
}

/* The first offset of the log's open transaction that this control batch ends; -1: none. */
static int64_t transaction_ended_by(struct copying *copying,
                                    const struct partition_batches *batches, uint32_t index)
{
    int64_t producer_id = batches->facts[index].header.producer_id;
    struct log *log = copying_log(copying);
    struct log_producer producer;
    if (log == NULL || !log_producer_find(log, producer_id, &producer) ||
        producer.current_transaction_start_offset < 0)
        return -1;
    while (index-- > 0) {
        const struct batch_header *earlier = &batches->facts[index].header;
        if (batch_is_control(earlier) && earlier->producer_id == producer_id)
            return -1;
    }
    return producer.current_transaction_start_offset;
}

/* A wrong abort is harmless: the source has removed all records of a transaction before its marker.
 */
bool markers_admit(struct copying *copying, const struct answer_part *part)
{
    struct markers *markers = &copying->markers;
    int64_t next = copying->offsets.log_end_offset;
    markers_begin(copying);
    fetched_mark(copying, part);
    for (uint32_t i = 0; i < part->batches.count; i++) {
        const struct batch_header *header = &part->batches.facts[i].header;
        if (header->base_offset > next)
            markers_note_gap(copying, header->base_offset);
        next = batch_last_offset(header) + 1;
        if (header->record_count == 0) /* It may stand for a gap in another copy. */
            markers_note_gap(copying, next);
        int64_t first =
            batch_is_control(header) ? transaction_ended_by(copying, &part->batches, i) : -1;
        bool is_emptied = header->record_count == 0;
        if (first < 0 ||
            (!is_emptied && (first >= markers->gap_end || next <= markers->proven_end ||
                             is_recent(copying, first) || !is_commit(header))))
            continue;
        markers->state = is_emptied ? MARKERS_LOST : MARKERS_ASKED;
        markers->producer_id = header->producer_id;
        markers->first_offset = first;
        markers->commit_offset = header->base_offset;
        write_drop_parts(copying);
        compare_again(copying, INT64_MAX);
        return false;
    }
    return true;
}

void markers_take(struct copying *copying, const struct fetch_response_partition_data *data,
                  const struct partition_batches *batches)
{
    struct markers *markers = &copying->markers;
    if (data->error_code == 0 && batches->count == 0) {
        if (data->preferred_read_replica < 0)
            (void)snprintf(copying->trouble, sizeof copying->trouble,
                           "the source has not confirmed the transaction at offset %lld yet",
                           (long long)markers->first_offset);
        return;
    }
    bool is_committed = data->error_code == 0 &&
                        batches->facts[0].header.base_offset == markers->first_offset &&
                        batches->facts[0].header.producer_id == markers->producer_id;
    for (uint32_t i = 0; i < data->aborted_transactions_count; i++)
        if (data->aborted_transactions[i].producer_id == markers->producer_id &&
            data->aborted_transactions[i].first_offset <= markers->first_offset)
            is_committed = false;
    markers->state = is_committed ? MARKERS_SOUND : MARKERS_LOST;
    markers->proven_end = markers->commit_offset + 1;
    compare_again(copying, INT64_MAX);
}

/* The copy has all batches, and its oldest open transaction is over on the source. The source's
 * stable offset says nothing about a transaction that began below its start. */
static bool is_left_open(struct copying *copying, int64_t *ret_first_offset)
{
    struct log *log = copying_log(copying);
    struct log_producer open;
    if (!copying_is_verified(copying) || log == NULL ||
        copying->source_end != copying->offsets.log_end_offset ||
        copying->source_stable <= copying->source_start || !log_oldest_transaction(log, &open))
        return false;
    int64_t first = *ret_first_offset = open.current_transaction_start_offset;
    markers_begin(copying);
    return copying->source_stable == copying->source_end ||
           (copying->source_start >= 0 && first >= copying->source_start &&
            first < copying->source_stable && first < copying->markers.gap_end);
}

bool markers_stop(struct copying *copying)
{
    int64_t first = copying->markers.first_offset;
    if (copying->markers.state != MARKERS_LOST && !is_left_open(copying, &first))
        return false;
    copying_stop(copying, copying->offsets.log_start_offset,
                 "the source has compacted the transaction at offset %lld before its end was "
                 "copied, so it may be aborted and the partition has to be copied anew",
                 (long long)first);
    return true;
}
