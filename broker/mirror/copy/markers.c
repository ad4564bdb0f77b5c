/* SPDX-License-Identifier: Apache-2.0 */
/* Stops a copy that has the records of a transaction whose marker the source has compacted away.
 * The transaction would stay open, or the producer's next commit would commit aborted records.
 *
 * Only a commit behind a gap is suspect. It is appended if a Fetch of committed records confirms
 * the transaction's first batch, or if the marker cannot be gone yet: it stays for
 * delete.retention.ms after the last record of its transaction. Only half of that time is relied
 * on, and the setting may have been lower meanwhile. So the producer's epochs are asked first. */
#include "mirror/copy/copying.h"
#include "record/walk.h"

#include <stdio.h>
#include <stdlib.h>

/* An earlier leader may have appended gaps. */
static void markers_begin(struct copying *copying)
{
    if (copying->markers.has_begun)
        return;
    bool may_have_gaps = partition_config(copying->partition)->compacted;
    copying->markers =
        (struct markers){.has_begun = true,
                         .gap_end = may_have_gaps ? copying->offsets.log_end_offset : 0,
                         .node_id = -1,
                         .leader_epoch = copying->leader_epoch};
}

void markers_interrupt(struct copying *copying)
{
    struct markers *markers = &copying->markers;
    if (markers->leader_epoch != copying->leader_epoch ||
        copying->noted.state != MIRRORED_COPYING || copying->mirrored.is_switched)
        *markers = (struct markers){0};
    markers->interrupted_ms = copier_now_ms(copying->copier);
    markers->proven_end = 0; /* The source may compact further meanwhile. */
    markers->has_settings = false;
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

/* When the source still had the batch at that offset, at the earliest. */
static int64_t fetched_ms_of(const struct markers *markers, int64_t offset)
{
    size_t mark = offset >= markers->fetched[1].offset;
    return offset >= markers->fetched[mark].offset ? markers->fetched[mark].ms : INT64_MIN / 2;
}

static bool is_recent(struct copying *copying, int64_t first_offset)
{
    int64_t fetched_ms = fetched_ms_of(&copying->markers, first_offset);
    return fetched_ms >= copying->markers.interrupted_ms &&
           copier_now_ms(copying->copier) - fetched_ms <
               partition_config(copying->partition)->log.delete_retention_ms / 2;
}

/* A new leader knows only the batch's timestamp. False: the batch is being read.
 * *ret_epoch is its producer's, or INT16_MAX if that is not known. */
static bool seen_find(struct copying *copying, int64_t first_offset, int16_t *ret_epoch)
{
    struct batch_header own;
    int64_t wall_ms = executor_wall_clock_ms(copying->copier->broker->executor);
    enum error error = first_offset < copying->offsets.log_start_offset
                           ? ERROR_OFFSET_OUT_OF_RANGE
                           : compare_own_read(copying, first_offset, &own);
    copying->markers.seen_ms = fetched_ms_of(&copying->markers, first_offset);
    *ret_epoch = INT16_MAX;
    if (error == ERROR_NONE && own.base_offset == first_offset && batch_is_transactional(&own))
        *ret_epoch = own.producer_epoch;
    if (error == ERROR_NONE && own.max_timestamp > 0 && own.max_timestamp < INT64_MAX / 2) {
        int64_t written_ms = copier_now_ms(copying->copier) - llabs(wall_ms - own.max_timestamp);
        if (written_ms > copying->markers.seen_ms)
            copying->markers.seen_ms = written_ms;
    }
    return error != ERROR_PENDING;
}

/* The copy's setting may be out of date, and the source's catalog may lack a broker's default. */
static bool is_marker_kept(struct copying *copying)
{
    const struct broker *source = copying->source->broker;
    const struct catalog_topic *topic = catalog_topic_find_id(source->catalog, &copying->source_id);
    int64_t age_ms = copier_now_ms(copying->copier) - copying->markers.seen_ms;
    return topic != NULL &&
           age_ms < config_topic_number(source->config, topic->config, "delete.retention.ms") / 2 &&
           age_ms < partition_config(copying->partition)->log.delete_retention_ms / 2;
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
        int16_t first_epoch;
        if (!seen_find(copying, first, &first_epoch))
            return false;
        /* A transaction's own commit has the epoch of its batches, or the next one. */
        bool is_later = header->producer_epoch > first_epoch + 1;
        markers->has_settings = false;
        markers->state = is_emptied || is_later ? MARKERS_LOST : MARKERS_ASKED;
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
    bool is_committed =
        is_marker_kept(copying) ||
        (data->error_code == 0 && batches->facts[0].header.base_offset == markers->first_offset &&
         batches->facts[0].header.producer_id == markers->producer_id);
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
