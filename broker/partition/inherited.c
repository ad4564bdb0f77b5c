/* SPDX-License-Identifier: Apache-2.0 */
/* One table for all partitions. An entry counts only in its leader epoch, because the log may be
 * truncated afterwards. */
#include "partition/replica.h"

#include <string.h>

_Static_assert(sizeof(struct inherited_key) == 48, "padding would spoil the comparison");

static struct inherited_key key_of(const struct partition *partition, int64_t producer_id,
                                   int16_t producer_epoch, int32_t last_sequence,
                                   int32_t offset_delta)
{
    return (struct inherited_key){.topic_id = partition_topic_id(partition),
                                  .producer_id = producer_id,
                                  .index = partition->index,
                                  .leader_epoch = partition->leader_epoch,
                                  .producer_epoch = producer_epoch,
                                  .last_sequence = last_sequence,
                                  .offset_delta = offset_delta,
                                  .is_used = 1};
}

static struct inherited_batch *place_of(const struct partition *partition,
                                        const struct inherited_key *key)
{
    uint64_t words[sizeof *key / sizeof(uint64_t)], hash = 0;
    memcpy(words, key, sizeof words);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        hash = (hash ^ words[i]) * 0x9e3779b97f4a7c15U;
        hash ^= hash >> 32;
    }
    return &partition->table->inherited.batches[hash % INHERITED_MAX];
}

void inherited_note(struct partition *partition, int64_t producer_id)
{
    const struct producer *producer = log_producer_peek(partition->log, producer_id);
    if (producer == NULL)
        return;
    for (uint8_t i = 0; i < producer->batch_count; i++) {
        if (producer->batches[i].last_offset >= partition->epoch_start)
            return;
    }
    for (uint8_t i = 0; i < producer->batch_count; i++) {
        const struct producer_batch *batch = &producer->batches[i];
        const struct inherited_key key = key_of(partition, producer_id, producer->epoch,
                                                batch->last_sequence, batch->offset_delta);
        *place_of(partition, &key) =
            (struct inherited_batch){key,
                                     {.base_offset = batch->last_offset - batch->offset_delta,
                                      .timestamp = batch->timestamp}};
    }
}

bool inherited_find(const struct partition *partition, const struct batch_header *header,
                    struct log_duplicate *ret_duplicate)
{
    const struct inherited_key key = key_of(partition, header->producer_id, header->producer_epoch,
                                            batch_last_sequence(header), header->last_offset_delta);
    const struct inherited_batch *batch = place_of(partition, &key);
    if (memcmp(&batch->key, &key, sizeof key) != 0 ||
        batch->place.base_offset + key.offset_delta >= log_end_offset(partition->log))
        return false;
    *ret_duplicate = batch->place;
    return true;
}
