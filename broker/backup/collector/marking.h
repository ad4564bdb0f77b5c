/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects of one generation that checkpoints and the catalog name. */
#ifndef BROKER_BACKUP_COLLECTOR_MARKING_H
#define BROKER_BACKUP_COLLECTOR_MARKING_H

#include "backup/checkpoint.h"
#include "backup/collector/id_set.h"
#include "base/array.h"

/* Zero-initialised, then filled. */
struct marking {
    struct bucket *bucket;
    const struct catalog *catalog; /* May be NULL. */
    struct uuid generation;
    /* Borrowed. Only our own from `newest_ms` on must be sound. */
    const struct checkpoint_name *names;
    uint32_t name_count;
    int64_t newest_ms;
    struct id_set named; /* The result, which the caller frees. After an error it is only a part. */

    /* The implementation's own. */
    enum error error;
    struct failure failure;
    struct id_set seen;   /* Roots, of any generation. */
    struct id_set needed; /* The roots that our newest checkpoints or the catalog name. */
    ARRAY(struct marking_root) roots;
};

enum error marking_await(struct procedure *self, struct marking *marking,
                         struct failure *ret_failure);

#endif
