/* SPDX-License-Identifier: Apache-2.0 */
/* A hash table that keeps entries with equal keys, oldest first. Adding never fails: a table that
 * cannot grow only gets slower. */
#ifndef BROKER_REGISTRY_INDEX_H
#define BROKER_REGISTRY_INDEX_H

#include "base/list.h"
#include "base/slice.h"

struct index_entry {
    struct list link;
    uint32_t hash;
};

struct index {
    struct list *buckets;
    struct list only_bucket;
    uint32_t bucket_count;
    uint32_t count;
};

void index_init(struct index *index);
/* The index must be empty. It can be used again. */
void index_done(struct index *index);

uint32_t index_hash(struct slice bytes, uint32_t number);
void index_add(struct index *index, struct index_entry *entry, uint32_t hash);
void index_remove(struct index *index, struct index_entry *entry);
/* The next entry with this hash behind `after`, which may be NULL. The caller compares the keys. */
struct index_entry *index_next(const struct index *index, uint32_t hash,
                               const struct index_entry *after);

#endif
