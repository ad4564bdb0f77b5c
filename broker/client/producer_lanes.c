/* SPDX-License-Identifier: Apache-2.0 */
/* A partition's lanes, and the choice that lets writers share a commit and keep their order. */
#include "client/producer_queue.h"

#include "base/assertion.h"
#include "base/memory.h"

struct producer_partition *lanes_get(struct client_producer *producer,
                                     const struct client_batch *batch)
{
    struct producer_partition *partition;
    const struct partition_key key = {batch->topic_id, batch->partition};
    _Static_assert(sizeof key == sizeof key.topic_id + sizeof key.index, "hashed as bytes");
    HASH_FIND(hh, producer->partitions, &key, sizeof key, partition);
    if (partition != NULL)
        return partition;
    partition = memory_new(sizeof *partition);
    partition->key = key;
    HASH_ADD(hh, producer->partitions, key, sizeof key, partition);
    if (partition->hh.tbl != NULL)
        return partition;
    memory_free(partition);
    return NULL;
}

void lanes_free(struct client_producer *producer, struct producer_partition *partition)
{
    ASSERT(partition->batch_count == 0);
    HASH_DEL(producer->partitions, partition);
    for (uint32_t lane = 0; lane < LANES; lane++) {
        struct producer_queue *queue = partition->lanes[lane];
        if (queue == NULL)
            continue;
        list_remove(&queue->link);
        executor_timer_stop(producer->broker->executor, &queue->timer);
        memory_free(queue);
    }
    memory_free(partition);
}

static struct writer_slot *slot_of(struct producer_partition *partition,
                                   const struct client_batch *batch)
{
    return &partition->writers[batch->writer % WRITER_SLOTS];
}

/* The first lane from `first` on that has room, or else the one with the fewest batches. */
static uint32_t lane_with_room(const struct producer_partition *partition, uint32_t first,
                               uint32_t count, uint32_t room)
{
    uint32_t best = first;
    for (uint32_t lane = first; lane < first + count; lane++) {
        const struct producer_queue *queue = partition->lanes[lane];
        if (queue == NULL || queue->batch_count < room)
            return lane;
        if (queue->batch_count < partition->lanes[best]->batch_count)
            best = lane;
    }
    return best;
}

uint32_t lane_choose(struct producer_partition *partition, const struct client_batch *batch)
{
    if (has_conditions(batch))
        return lane_with_room(partition, PLAIN_LANES, CONDITION_LANES, 1);
    const struct writer_slot *slot = slot_of(partition, batch);
    if (slot->batch_count > 0 || slot->has_doubt)
        return slot->lane;
    /* The next command of a script is another writer, and should follow the failed one too. */
    for (uint32_t lane = 0; lane < PLAIN_LANES && partition->lanes[lane] != NULL; lane++)
        if (partition->lanes[lane]->has_doubt)
            return lane;
    return lane_with_room(partition, 0, PLAIN_LANES, CLIENT_IN_FLIGHT_MAX);
}

void lane_enter(struct client_batch *batch)
{
    struct producer_partition *partition = batch->queue->partition;
    batch->arrival = partition->next_arrival++;
    batch->queue->batch_count++;
    partition->batch_count++;
    if (has_conditions(batch))
        return;
    struct writer_slot *slot = slot_of(partition, batch);
    slot->lane = (uint8_t)batch->queue->key.lane;
    slot->batch_count++;
}

void lane_leave(const struct client_batch *batch)
{
    if (!has_conditions(batch))
        slot_of(batch->queue->partition, batch)->batch_count--;
}

void lane_doubt_begin(const struct client_batch *batch)
{
    if (has_conditions(batch))
        return;
    batch->queue->has_doubt = true;
    slot_of(batch->queue->partition, batch)->has_doubt = true;
}

void lane_doubts_end(struct producer_queue *queue)
{
    for (uint32_t i = 0; queue->has_doubt && i < WRITER_SLOTS; i++)
        if (queue->partition->writers[i].lane == queue->key.lane)
            queue->partition->writers[i].has_doubt = false;
    queue->has_doubt = false;
}

static bool begins_before(const struct list *batches, const struct client_batch *batch)
{
    return !list_empty(batches) &&
           container_of(batches->next, struct client_batch, link)->arrival < batch->arrival;
}

bool lane_holds_back(const struct client_batch *batch)
{
    struct producer_partition *partition = batch->queue->partition;
    if (!batch->follows_all || has_conditions(batch))
        return false;
    for (uint32_t lane = 0; lane < PLAIN_LANES && partition->lanes[lane] != NULL; lane++) {
        const struct producer_queue *other = partition->lanes[lane];
        if (other != batch->queue &&
            (begins_before(&other->waiting, batch) || begins_before(&other->in_flight, batch))) {
            partition->holds_back = true;
            return true;
        }
    }
    return false;
}
