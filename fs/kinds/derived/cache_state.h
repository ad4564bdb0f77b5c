/* SPDX-License-Identifier: Apache-2.0 */
/* The cache and its files in memory. For this folder only. */
#ifndef FS_DERIVED_CACHE_STATE_H
#define FS_DERIVED_CACHE_STATE_H

#include "base/page_cache.h"
#include "base/table.h"
#include "fs/kinds/derived/deleted_topics.h"
#include "fs/kinds/derived/removals.h"
#include "fs/kinds/derived/write_back.h"

#include <limits.h>
#include <semaphore.h>

struct derived_file {
    struct derived_cache *cache;
    UT_hash_handle hh;
    struct list link; /* In cache->opened while it has a descriptor. */
    int descriptor;
    struct page_notes notes;
    atomic_uint holds;
    atomic_bool is_lost;
    _Atomic uint64_t size;
    time_t used_at;
    struct list unwritten_link; /* In cache->unwritten until write_back.c has taken all bytes. */
    uint64_t written_bytes;
    int64_t published_ms;
    char name[DERIVED_NAME_BYTES]; /* Begins with '.' until it is published. "": unlinked. */
};

struct derived_cache {
    struct list link; /* In `caches`. */
    struct broker *broker;
    uint32_t references;
    uint64_t limit;
    const char *chosen;
    pthread_t keeper;
    sem_t keeper_call;
    struct deleted_topics deleted;
    struct removals removals;
    struct write_back write_back;

    pthread_mutex_t lock; /* Around the rest. */
    bool has_keeper, is_ending;
    bool has_strays; /* The disk may have files that are not in `by_name`. */
    int directory;   /* -1 before the first use. */
    struct derived_file *by_name;
    struct list opened, closed, notes; /* The least recently used comes first. */
    struct list unwritten;
    uint64_t used, used_by_notes;
    uint64_t last_number;
    char path[PATH_MAX];
};

#endif
