/* SPDX-License-Identifier: Apache-2.0 */
/* A partition that a mirror has adopted. It may hold records that the source never had, so nothing
 * changes its log until its note says that the two agree. */
#include "catalog/restoring.h"
#include "mirror/copy/copying.h"

enum { SPARE_MS = 2000 };

bool adopted_notes_agreement(struct copying *copying)
{
    /* A log without batches is compared only by the first Fetch at its end. */
    bool is_answered =
        copying->heard_ms >= 0 || !list_empty(&copying->parts) || copying->source_start >= 0;
    if (!copying->noted.is_uncompared)
        return false;
    if (!copying_is_verified(copying) || !is_answered) {
        write_drop_parts(copying); /* The agreement under which they came has ended. */
        return false;
    }
    compare_again(copying, INT64_MAX);
    copying_note(copying, &(struct mirrored_partition){.state = MIRRORED_COPYING});
    return true;
}

/* A partition cannot be removed, so one that the source lacks follows an empty log. */
bool adopted_is_spare(struct copying *copying)
{
    const struct catalog_topic *theirs =
        catalog_topic_find_id(copying->source->broker->catalog, &copying->source_id);
    uint32_t index = (uint32_t)copying->name.index, first = copying->mirrored.source_partitions;
    bool has_records = copying->offsets.log_start_offset < copying->offsets.log_end_offset;
    if (first == 0 || index < first || index < theirs->partition_count)
        return false;
    if (has_records && !copying->noted.is_uncompared) /* They are copies: the metadata is old. */
        return false;
    if (has_records) {
        copying_stop(copying, copying->offsets.log_start_offset,
                     "the source's topic has no such partition");
        return true;
    }
    copying->comparison.state = COMPARISON_AGREED;
    copying->source_end = copying->offsets.high_watermark;
    copying->heard_ms = copier_now_ms(copying->copier);
    copying->trouble[0] = '\0';
    copying->is_refreshed = false;
    copying->view = 0; /* It is compared when the source gets the partition. */
    progress_advance(copying);
    if (!adopted_notes_agreement(copying))
        copying_step_in(copying, SPARE_MS);
    return true;
}

/* Whether the log's transaction of that producer is still open at this batch. */
static bool is_open_at(struct log *log, const struct partition_batches *batches, uint32_t index,
                       int64_t producer_id)
{
    struct log_producer producer;
    if (!log_producer_find(log, producer_id, &producer) ||
        producer.current_transaction_start_offset < 0)
        return false;
    while (index-- > 0) {
        const struct batch_header *earlier = &batches->facts[index].header;
        if (batch_is_control(earlier) && earlier->producer_id == producer_id)
            return false;
    }
    return true;
}

/* A restore may hide the producer ids of one side. A marker with the other id would never end the
 * transaction, so its remaining batches get the id under which it began here. */
void adopted_join_transactions(struct copying *copying, struct partition_batches *batches)
{
    struct log *log = copying_log(copying);
    struct log_producer oldest;
    if (log == NULL || !log_oldest_transaction(log, &oldest))
        return;
    for (uint32_t i = 0; i < batches->count; i++) {
        struct batch_header *header = &batches->facts[i].header;
        int64_t other_id = header->producer_id ^ RESTORE_PRODUCER_BIT;
        if (!batch_has_producer(header) || !is_open_at(log, batches, i, other_id))
            continue;
        header->producer_id = other_id;
        batch_set_producer((uint8_t *)header->bytes, header->size, other_id, header->producer_epoch,
                           header->base_sequence);
        header->crc = load_be32(header->bytes + BATCH_CRC_AT);
    }
}
