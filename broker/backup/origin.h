/* SPDX-License-Identifier: Apache-2.0 */
/* The origin is the checkpoint that the cluster was restored from. Until the cluster has a whole
 * checkpoint of its own, the origin may be the only backup of a partition. */
#ifndef BROKER_BACKUP_ORIGIN_H
#define BROKER_BACKUP_ORIGIN_H

#include "backup/checkpoint.h"

struct origin {
    struct checkpoint_name name;
    bool hides_producers; /* The restore has changed the producer ids in the records. */
};

enum { ORIGIN_NOTE_BYTES = BUCKET_KEY_BYTES + 8 };

/* The value of NOTE_ORIGIN. */
void origin_write(const struct origin *origin, char ret_text[ORIGIN_NOTE_BYTES]);
/* False: the cluster needs none. */
bool origin_of(const struct catalog *catalog, struct origin *ret_origin);

/* Whether the origin's row has records that the cluster has not saved yet. `own` is the cluster's
 * newest checkpoint, or NULL. */
bool origin_has_more(const struct checkpoint_row *row, const struct checkpoint *own);

#endif
