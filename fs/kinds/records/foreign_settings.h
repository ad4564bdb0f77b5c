/* SPDX-License-Identifier: Apache-2.0 */
/* The settings that appends need, of a topic in a foreign cluster. The catalog has them only if
 * they were asked for, and only if the mount's user may read them. Inside the monitor.
 *
 *   fresh:         lines are checked here, as on a node
 *   old, unknown:  the broker checks them, and the last known limit only sizes the batches
 *
 * A small write never asks, so `echo` costs one request. */
#ifndef FS_FOREIGN_SETTINGS_H
#define FS_FOREIGN_SETTINGS_H

#include "fs/kinds/records/appender.h"

/* Larger writes wait for fresh settings. They may leave a long line unended, and only write(2) can
 * tell its writer that it is too long. */
enum { SETTINGS_SMALL_WRITE_BYTES = 4096 };

/* A zeroed one does not wait. */
struct settings_wait {
    struct list link;
    bool is_waiting;
    void (*done)(struct settings_wait *wait);
};

/* `topic` may be NULL. */
struct append_settings foreign_settings_of(struct tree *tree, const struct catalog_topic *topic);

/* False: there is nothing to wait for, as on a node. Otherwise `done` comes once, as a task, within
 * a quarter of timeo, also if the settings cannot be had. */
bool foreign_settings_await(struct tree *tree, const struct uuid *topic_id,
                            struct settings_wait *wait);

/* Afterwards `done` does not come. Accepts one that does not wait. */
void foreign_settings_wait_stop(struct settings_wait *wait);

/* Records were refused, so the settings may have changed. `fitting_bytes` is a size of batches that
 * the broker took in place of larger ones, or 0. Does nothing on a node. */
void foreign_settings_doubt(struct tree *tree, const struct uuid *topic_id, size_t fitting_bytes);

/* False only if the cluster has said lately that the topic is not compacted. */
bool foreign_settings_may_compact(struct tree *tree, const struct uuid *topic_id);

void foreign_settings_done(struct tree *tree);

#endif
