/* SPDX-License-Identifier: Apache-2.0 */
/* Adds, moves and drops the copies of the mount's own batches. */
#include "fs/kinds/records/recent.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "fs/sources/appending.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

enum { KEEP_MS = 900000 /* Kafka's longest transaction, by default. */ };

static struct recent_partition *partition_at(struct list *link)
{
    return container_of(link, struct recent_partition, link);
}

static size_t cost_of(const struct recent_batch *batch)
{
    return sizeof *batch + sizeof *batch->bytes + batch->bytes->capacity;
}

static void batch_drop(struct recent *recent, struct recent_batch *batch)
{
    recent->bytes -= cost_of(batch);
    account_give(ACCOUNT_CACHES, cost_of(batch));
    list_remove(&batch->link);
    buffer_unref(batch->bytes);
    memory_free(batch);
}

static void dropped_note(struct recent_partition *partition, int64_t end_offset)
{
    if (end_offset > partition->dropped_to)
        partition->dropped_to = end_offset;
}

/* -1: the topic is gone. */
static int32_t setback_epoch_of(struct tree *tree, const struct uuid *topic_id, int32_t index)
{
    struct catalog_partition partition;
    const struct catalog *catalog = tree->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, topic_id);
    return topic != NULL && catalog_partition_find(catalog, topic, index, &partition)
               ? partition.setback_epoch
               : -1;
}

bool recent_trim(struct recent *recent, struct recent_partition *partition, int64_t offset)
{
    struct tree *tree = recent->tree;
    if (executor_monotonic_ms(tree_executor(tree)) - partition->written_ms > KEEP_MS ||
        partition->setback_epoch != setback_epoch_of(tree, &partition->topic_id, partition->index))
        offset = INT64_MAX;
    list_each_safe(struct recent_batch, batch, &partition->batches, link) {
        if (batch->end_offset > offset)
            return true;
        batch_drop(recent, batch);
    }
    if (partition->dropped_to > offset)
        return true;
    list_remove(&partition->link);
    memory_free(partition);
    return false;
}

static void shrink(struct recent *recent, size_t bytes_max)
{
    list_each(struct recent_partition, partition, &recent->partitions, link) {
        list_each_safe(struct recent_batch, batch, &partition->batches, link) {
            if (recent->bytes <= bytes_max)
                return;
            dropped_note(partition, batch->end_offset);
            batch_drop(recent, batch);
        }
    }
}

/* Returns the partition's entry, which is in no list then, or NULL. */
static struct recent_partition *partition_take(struct recent *recent, const struct uuid *topic_id,
                                               int32_t index)
{
    for (struct list *link = recent->partitions.previous; link != &recent->partitions;
         link = link->previous) {
        struct recent_partition *partition = partition_at(link);
        if (partition->index != index || !uuid_equals(&partition->topic_id, topic_id))
            continue;
        list_remove(link);
        return recent_trim(recent, partition, 0) ? partition : NULL;
    }
    return NULL;
}

static void partition_put(struct recent *recent, struct recent_partition *partition)
{
    if (!list_empty(&recent->partitions)) /* So idle and deleted topics leave in time. */
        (void)recent_trim(recent, partition_at(recent->partitions.next), 0);
    partition->written_ms = executor_monotonic_ms(tree_executor(recent->tree));
    list_push(&recent->partitions, &partition->link);
    (void)recent_trim(
        recent, partition,
        appending_stable_offset(recent->tree, &partition->topic_id, partition->index));
    shrink(recent, account_admits(ACCOUNT_CACHES, 0) ? recent->bytes_max : 0);
}

void recent_add(struct recent *recent, const struct uuid *topic_id, int32_t index,
                struct slice batch, int64_t base_offset)
{
    struct batch_header header;
    if (base_offset < 0 || base_offset > INT64_MAX / 2 ||
        batch_header_read(batch.data, batch.size, &header) != ERROR_NONE)
        return;
    int64_t end_offset = base_offset + header.last_offset_delta + 1;
    if (end_offset <= appending_stable_offset(recent->tree, topic_id, index))
        return;
    struct recent_partition *partition = partition_take(recent, topic_id, index);
    if (partition == NULL) {
        partition = memory_new(sizeof *partition);
        partition->topic_id = *topic_id;
        partition->index = index;
        partition->setback_epoch = setback_epoch_of(recent->tree, topic_id, index);
        list_init(&partition->batches);
    }
    struct recent_batch *copy = memory_new(sizeof *copy);
    if ((copy->bytes = buffer_new(batch.size)) != NULL) {
        batch_set_base_offset(memcpy(copy->bytes->data, batch.data, batch.size), base_offset);
        copy->bytes->size = batch.size;
        copy->end_offset = end_offset;
        list_push(&partition->batches, &copy->link);
        recent->bytes += cost_of(copy);
        account_add(ACCOUNT_CACHES, cost_of(copy));
    } else {
        memory_free(copy);
        dropped_note(partition, end_offset);
    }
    partition_put(recent, partition);
}

void recent_doubt(struct recent *recent)
{
    shrink(recent, 0);
}

void recent_move(struct recent *from, struct recent *to)
{
    for (struct list *link; (link = list_take(&from->partitions)) != NULL;) {
        struct recent_partition *moved = partition_at(link);
        if (!recent_trim(from, moved, 0))
            continue;
        struct recent_partition *older = partition_take(to, &moved->topic_id, moved->index);
        list_each_safe(struct recent_batch, other, &moved->batches, link) {
            from->bytes -= cost_of(other);
            to->bytes += cost_of(other);
            if (older != NULL) {
                list_remove(&other->link);
                list_push(&older->batches, &other->link);
            }
        }
        if (older != NULL) {
            dropped_note(older, moved->dropped_to);
            memory_free(moved);
        }
        partition_put(to, older != NULL ? older : moved);
    }
    ASSERT(from->bytes == 0);
}

void recent_init(struct recent *recent, struct tree *tree, size_t bytes_max)
{
    *recent = (struct recent){.tree = tree, .bytes_max = bytes_max};
    list_init(&recent->partitions);
}

void recent_clear(struct recent *recent)
{
    shrink(recent, 0);
    for (struct list *link; (link = list_take(&recent->partitions)) != NULL;)
        memory_free(partition_at(link));
    ASSERT(recent->bytes == 0);
}
