/* SPDX-License-Identifier: Apache-2.0 */
/* The collector removes the checkpoints that are not kept, and then the objects that nothing names.
 * It runs on the controller. */
#ifndef BROKER_BACKUP_COLLECTOR_COLLECTOR_H
#define BROKER_BACKUP_COLLECTOR_COLLECTOR_H

#include "backup/backup.h"
#include "backup/checkpoint.h"

extern const struct backup_part collector_part;

/* A sweep on the operator's order, also while the backup is behind. Zero-initialised, then
 * `before_ms` is set. It is the collector's while it is running. */
struct collector_prune {
    /* Wall clock. Older checkpoints go too, but never the newest or the newest whole one. */
    int64_t before_ms;
    bool is_running;
    struct failure failure; /* NOT_CONTROLLER: order it again. */
    uint32_t checkpoints;   /* These two count what was removed. */
    int64_t bytes;
    struct checkpoint_name newest;
};
void collector_prune_start(struct backup *backup, struct collector_prune *prune);

#endif
