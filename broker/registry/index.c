/* SPDX-License-Identifier: Apache-2.0 */
/* Buckets of linked entries, doubled when there are more entries than buckets. */
#include "registry/index.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"

void index_init(struct index *index)
{
    *index = (struct index){.buckets = &index->only_bucket, .bucket_count = 1};
    list_init(&index->only_bucket);
}

static void buckets_free(struct index *index)
{
    if (index->buckets != &index->only_bucket)
        memory_free(index->buckets);
}

void index_done(struct index *index)
{
    ASSERT(index->count == 0);
    buckets_free(index);
    index_init(index);
}

uint32_t index_hash(struct slice bytes, uint32_t number)
{
    uint64_t mixed = bytes.size == 0 ? 0 : crc32c(0, bytes.data, bytes.size);
    return (uint32_t)(((mixed << 32 | number) * UINT64_C(0x9e3779b97f4a7c15)) >> 32);
}

static struct list *bucket_of(struct list *buckets, uint32_t bucket_count, uint32_t hash)
{
    return &buckets[(uint64_t)hash * bucket_count >> 32];
}

static void grow(struct index *index)
{
    uint32_t count = 2 * index->count;
    struct list *buckets = memory_allocate_array(count, sizeof *buckets);
    if (buckets == NULL)
        return;
    for (uint32_t i = 0; i < count; i++)
        list_init(&buckets[i]);
    for (uint32_t i = 0; i < index->bucket_count; i++) {
        for (struct list *link; (link = list_take(&index->buckets[i])) != NULL;) {
            uint32_t hash = container_of(link, struct index_entry, link)->hash;
            list_push(bucket_of(buckets, count, hash), link);
        }
    }
    buckets_free(index);
    index->buckets = buckets;
    index->bucket_count = count;
}

void index_add(struct index *index, struct index_entry *entry, uint32_t hash)
{
    if (++index->count > index->bucket_count)
        grow(index);
    entry->hash = hash;
    list_push(bucket_of(index->buckets, index->bucket_count, hash), &entry->link);
}

void index_remove(struct index *index, struct index_entry *entry)
{
    list_remove(&entry->link);
    index->count--;
}

struct index_entry *index_next(const struct index *index, uint32_t hash,
                               const struct index_entry *after)
{
    const struct list *bucket = bucket_of(index->buckets, index->bucket_count, hash);
    struct list *link = after == NULL ? bucket->next : after->link.next;
    for (; link != bucket; link = link->next) {
        struct index_entry *entry = container_of(link, struct index_entry, link);
        if (entry->hash == hash)
            return entry;
    }
    return NULL;
}
