/* SPDX-License-Identifier: Apache-2.0 */
/* How far a replica may purge, and what a leader tells its followers about that. */
#include "partition/purge.h"

#include "log/purges.h"
#include "partition/cleaner.h"
#include "partition/replica.h"

int64_t partition_purge_limit(const struct partition *partition)
{
    if (partition->role != PARTITION_LEADER)
        return partition->purge.limit;
    int64_t vote;
    (void)followers_slowest(partition, &vote);
    return vote > 0 ? vote : 0;
}

void partition_purge_limit_told(struct partition *partition, int64_t limit)
{
    partition->purge.limit = limit > 0 ? limit : 0;
    partition->purge.wants_limit = false;
}

static bool holds_tombstones(const struct partition *partition)
{
    return partition->topic->config.log.compact_enabled && partition->log != NULL &&
           log_purges(partition->log).held_offset > partition_purge_limit(partition);
}

/* The limit comes with every answer, but an idle partition gets none. */
void purge_limit_refresh(struct partition *partition)
{
    if (partition->role != PARTITION_FOLLOWER || !holds_tombstones(partition))
        return;
    partition->purge.wants_limit = true;
    partition_tell(partition, PARTITION_NEWS_AWAITED);
}

bool partition_wants_purge_limit(const struct partition *partition)
{
    return partition->purge.wants_limit;
}

int32_t partition_purge_holder(const struct partition *partition)
{
    int64_t vote;
    if (partition->role != PARTITION_LEADER || !holds_tombstones(partition))
        return -1;
    const struct follower *slowest = followers_slowest(partition, &vote);
    return slowest != NULL && !slowest->in_isr ? slowest->node_id : -1;
}

/* ---- the leader's side of a copy ---- */

struct purge_source partition_purge_source(struct partition *partition, int64_t offset)
{
    struct purge_source source = {.purged_offset = log_purges(partition->log).purged_offset,
                                  .log_start_offset = log_start_offset(partition->log),
                                  .high_watermark = partition->high_watermark};
    /* A follower that has come this far may be joining the ISR, and must keep its log. Compaction
     * never gets further, but a cut leaves the purged offset too high. */
    int64_t in_sync = partition_epoch_start(partition);
    if (in_sync < source.high_watermark)
        in_sync = source.high_watermark;
    if (source.purged_offset > in_sync)
        source.purged_offset = in_sync;
    if (offset < in_sync) {
        int64_t cleaned = partition_cleaned_offset(partition);
        source.cleaned_offset = cleaned > 0 && cleaned <= in_sync ? cleaned : 0;
    } else if (source.purged_offset <= source.log_start_offset) {
        source.purged_offset = -1; /* The usual answer needs no bytes for it. */
    }
    return source;
}
