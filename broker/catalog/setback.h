/* SPDX-License-Identifier: Apache-2.0 */
/* A setback: a partition's log may have lost committed records, and gives their offsets to new
 * ones. "Setbacks" in README.md lists the causes, and what each listener does. */
#ifndef BROKER_CATALOG_SETBACK_H
#define BROKER_CATALOG_SETBACK_H

#include "catalog/catalog.h"

/* catalog_partition.setback_epoch, or a later one that shows without CATALOG_LEVEL_SETBACKS. */
int32_t catalog_setback_epoch(const struct catalog *catalog, const struct catalog_topic *topic,
                              int32_t partition);

/* A log's last epoch that is not above the one asked for, and the offset behind its records. */
struct setback_end {
    int32_t epoch;
    int64_t offset;
};

/* The last setback that a reader has passed, and the first offset after it. Zero: none. */
struct setback_fork {
    int32_t epoch;
    int64_t offset;
};

/* A reader relies on the log of `epoch`, and `end` is the present leader's answer for that epoch.
 * The two logs agree below the result. They part at the fork if a replica from before that setback
 * leads again. */
static inline int64_t setback_common_end(struct setback_fork fork, int32_t epoch,
                                         struct setback_end end)
{
    bool is_other_branch = end.epoch < fork.epoch && fork.epoch <= epoch;
    return is_other_branch && fork.offset < end.offset ? fork.offset : end.offset;
}

/* The command for a setback that no election has noticed: an EPOCH_RAISE without a node. It begins
 * a leader epoch, unless the last setback is above `lost_epoch` already. Since
 * CATALOG_LEVEL_SETBACKS. */
static inline struct catalog_command catalog_setback_command(const struct uuid *topic_id,
                                                             int32_t partition, int32_t lost_epoch)
{
    return (struct catalog_command){.kind = CATALOG_EPOCH_RAISE,
                                    .node_id = -1,
                                    .topic_id = *topic_id,
                                    .partition = {.index = partition, .leader_epoch = lost_epoch}};
}

/* A node may be down during a setback. So a listener stores the topic id and the leader epoch that
 * its state relies on, and compares them with the catalog in `heard` and after loading. */
struct setback_listener {
    /* Some partition has had a setback, or a topic was made, deleted or renamed. It may come at
     * other times too. It runs at the end of an apply. */
    void (*heard)(struct setback_listener *listener);
    struct catalog *catalog;
    struct catalog_watcher watcher;
    uint64_t version;
};

void setback_listen(struct catalog *catalog, struct setback_listener *listener,
                    void (*heard)(struct setback_listener *listener));
void setback_unlisten(struct setback_listener *listener);

#endif
