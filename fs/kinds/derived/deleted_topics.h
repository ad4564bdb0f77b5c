/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cache's thread which topics are deleted for good. The monitor cannot take the cache's
 * lock, which is held across calls to the disk. */
#ifndef FS_DERIVED_DELETED_TOPICS_H
#define FS_DERIVED_DELETED_TOPICS_H

#include "base/text.h"
#include "catalog/catalog.h"

#include <pthread.h>
#include <stdatomic.h>

struct monitor;

struct deleted_topics {
    struct catalog *catalog;
    struct catalog_watcher watcher;
    atomic_bool are_wanted; /* The cache may hold files. */
    pthread_mutex_t lock;
    struct text heard; /* An array of struct uuid, under the lock. */
    struct text taken; /* The same, sorted. Only the cache's thread uses these two. */
    uint32_t looks_left;
};

/* Inside the monitor. */
void deleted_topics_init(struct deleted_topics *topics, struct catalog *catalog);
void deleted_topics_done(struct deleted_topics *topics);

/* Finds the topics that were deleted while no program had the cache. `names` holds names of files,
 * each with its NUL. It enters the monitor. */
void deleted_topics_find(struct deleted_topics *topics, struct monitor *monitor,
                         const struct text *names);

/* The cache's thread calls it at each look. True: it has to check its files with the next one. */
bool deleted_topics_are_due(struct deleted_topics *topics);
bool deleted_topics_own(const struct deleted_topics *topics, const char *name);

#endif
