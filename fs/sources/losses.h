/* SPDX-License-Identifier: Apache-2.0 */
/* Finds marks that change when a topic's logs lose records. They come from the replica that this
 * node reads: its own, or else the leader's. It needs no tree. Inside the monitor. */
#ifndef FS_SOURCES_LOSSES_H
#define FS_SOURCES_LOSSES_H

#include "catalog/catalog.h"
#include "client/stats.h"

/* It outlasts a restart. */
struct loss_mark {
    int64_t start_offset;
    uint64_t compaction; /* It may also change without a compaction. */
    /* A restart may hide the last cleanings from `compaction`, but not from this. It changes with
     * each new segment too. */
    uint64_t layout;
};

/* Zero it, and set the two functions. Both may be called from inside. */
struct loss_look {
    /* A partition that gives no answer is left out. `rewrites` also shows a cleaning of tombstones
     * only, but begins at 0 in each run. */
    void (*found)(struct loss_look *look, int32_t index, struct loss_mark mark, uint32_t rewrites);
    void (*done)(struct loss_look *look);
    struct client_stats stats;
    bool may_compact;
};

void loss_look_start(struct loss_look *look, struct broker *broker,
                     const struct catalog_topic *topic);
/* Makes `done` come soon, but not from inside. Accepts a look that is not under way. */
void loss_look_cancel(struct loss_look *look);

/* Changes when the records that this node has of the partition are replaced by a repair. */
uint32_t loss_copies(const struct broker *broker, const struct uuid *topic_id, int32_t index);

#endif
