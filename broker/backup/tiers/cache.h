/* SPDX-License-Identifier: Apache-2.0 */
/* The pieces that readers need, as files in the data directory. Inside the monitor. */
#ifndef BROKER_BACKUP_TIERS_CACHE_H
#define BROKER_BACKUP_TIERS_CACHE_H

#include "backup/backup.h"
#include "log/tier.h"

struct cache;

/* Begins to remove what the node's last run has left. */
struct cache *cache_new(struct backup *backup);

/* As partition_tiers.get. CORRUPT_MESSAGE: the object is damaged or missing. STORAGE: the bucket
 * does not answer, or the disk has no room. */
enum error cache_get(struct cache *cache, const struct log_piece *pieces, uint32_t count,
                     struct log_lookup *lookup, struct piece_file **ret_file, struct failure *why);

/* Drops the pieces that exceed the cache's share of the free space, unless they are in use. */
void cache_give_way(struct cache *cache);
bool cache_is_empty(const struct cache *cache);

/* After backup->is_stopped is set. Wakes all readers, and removes the files. */
void cache_stop(struct cache *cache);
bool cache_idle(const struct cache *cache);
void cache_free(struct cache *cache);

#endif
