/* SPDX-License-Identifier: Apache-2.0 */
/* Which checkpoints of a generation are kept. Time counts up to the newest checkpoint, so the
 * backup of an idle or lost cluster stays as it is. A gap between two checkpoints counts as one
 * grace at most. */
#ifndef BROKER_BACKUP_COLLECTOR_THINNING_H
#define BROKER_BACKUP_COLLECTOR_THINNING_H

#include "backup/checkpoint.h"

/* Older checkpoints are kept one a slot: one an hour with the default grace. */
enum { THINNING_SLOTS_PER_GRACE = 24 };

struct thinning {
    int64_t grace_ms; /* Every checkpoint is kept for so long after the next has replaced it. */
    int64_t keep_ms;  /* The same for the last of each slot. */
};

/* `names` are sorted, oldest first. Sets each of `ret_kept`. */
void thinning_choose(struct thinning thinning, const struct checkpoint_name *names, uint32_t count,
                     bool *ret_kept);

/* Whether names[index] stands for its slot: the last whole one there, or else the last one. */
bool thinning_is_last_of_slot(struct thinning thinning, const struct checkpoint_name *names,
                              uint32_t count, uint32_t index);

#endif
