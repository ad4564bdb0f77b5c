/* SPDX-License-Identifier: Apache-2.0 */
/* A refusal is kept as a hash of the batch that would follow it, a deferral as one of its own
 * batch. */
#include "partition/refusals.h"

/* The topic is left out: a node that does not know it yet has only its name or its id. A false
 * match costs one retry. */
static uint64_t hash_of(int32_t partition_index, const struct batch_header *header,
                        int32_t sequence)
{
    const int64_t words[] = {header->producer_id, header->producer_epoch, partition_index,
                             sequence};
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        hash = (hash ^ (uint64_t)words[i]) * 0x9e3779b97f4a7c15u;
        hash ^= hash >> 32;
    }
    return hash | 1;
}

static bool is_retriable(enum error error)
{
    switch (error_from_kafka(error_to_kafka(error))) {
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERROR_UNKNOWN_TOPIC_ID:
    case ERROR_LEADER_NOT_AVAILABLE:
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_REQUEST_TIMED_OUT:
    case ERROR_NOT_ENOUGH_REPLICAS:
    case ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ERROR_CONCURRENT_TRANSACTIONS:
    case ERROR_STORAGE:
        return true;
    default:
        return false;
    }
}

void refusals_note(struct refusals *refusals, int32_t partition_index,
                   const struct batch_header *header, enum error error)
{
    /* The header may not have been validated. */
    if (!batch_has_producer(header) || header->base_sequence < 0 || header->last_offset_delta < 0 ||
        !is_retriable(error))
        return;
    refusals->batches[refusals->count++ % REFUSALS_MAX] =
        hash_of(partition_index, header, sequence_add(batch_last_sequence(header), 1));
}

bool refusals_take(struct refusals *refusals, int32_t partition_index,
                   const struct batch_header *header)
{
    uint64_t hash = hash_of(partition_index, header, header->base_sequence);
    bool found = false;
    for (uint64_t i = 0; i < refusals->count && i < REFUSALS_MAX; i++) {
        if (refusals->batches[i] == hash) {
            refusals->batches[i] = 0;
            found = true;
        }
    }
    return found;
}

bool refusals_defer(struct refusals *refusals, int32_t partition_index,
                    const struct batch_header *header, uint32_t most)
{
    uint64_t hash = hash_of(partition_index, header, ~header->base_sequence); /* No successor's. */
    uint32_t deferred = 0;
    for (uint64_t i = 0; i < refusals->count && i < REFUSALS_MAX; i++)
        deferred += refusals->batches[i] == hash;
    if (deferred >= most)
        return false;
    refusals->batches[refusals->count++ % REFUSALS_MAX] = hash;
    return true;
}
