/* SPDX-License-Identifier: Apache-2.0 */
/* The last setback of a partition, and the listeners. */
#include "catalog/setback.h"

#include "catalog/survivors.h"

/* A recovery and a restore also show in the leader epoch, which they raise by a gap. */
int32_t catalog_setback_epoch(const struct catalog *catalog, const struct catalog_topic *topic,
                              int32_t partition)
{
    struct catalog_partition found;
    if (!catalog_partition_find(catalog, topic, partition, &found))
        return 0;
    if (found.recovering)
        return found.leader_epoch;
    int32_t jumped = found.leader_epoch / SURVIVORS_EPOCH_GAP * SURVIVORS_EPOCH_GAP;
    return found.setback_epoch > jumped ? found.setback_epoch : jumped;
}

static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct setback_listener *listener = container_of(watcher, struct setback_listener, watcher);
    (void)index;
    if (listener->version == catalog_topics_version(listener->catalog))
        return;
    listener->version = catalog_topics_version(listener->catalog);
    listener->heard(listener);
}

void setback_listen(struct catalog *catalog, struct setback_listener *listener,
                    void (*heard)(struct setback_listener *listener))
{
    *listener =
        (struct setback_listener){.heard = heard, .catalog = catalog, .watcher.applied = applied};
    catalog_watch(catalog, &listener->watcher);
}

void setback_unlisten(struct setback_listener *listener)
{
    catalog_unwatch(listener->catalog, &listener->watcher);
}
