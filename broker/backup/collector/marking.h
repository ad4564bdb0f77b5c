/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects of one generation that checkpoints and the catalog name. */
#ifndef BROKER_BACKUP_COLLECTOR_MARKING_H
#define BROKER_BACKUP_COLLECTOR_MARKING_H

#include "backup/checkpoint.h"
#include "backup/collector/id_set.h"

enum { MARKING_LANES = 8 };

struct marking;

/* Reads the manifests of one partition after another, so that each page is read once. */
struct marking_lane {
    struct marking *marking;
    struct manifest_load load;
    struct manifest *known;
    size_t next, end; /* Of the roots. */
};

/* The contract of executor.h holds. Zero-initialised, then filled. */
struct marking {
    struct bucket *bucket;
    const struct catalog *catalog; /* May be NULL. */
    struct uuid generation;
    /* Borrowed; at least one. Only our own from `newest_ms` on must be sound. */
    const struct checkpoint_name *names;
    uint32_t name_count;
    int64_t newest_ms;
    void (*done)(struct marking *marking);
    enum error error; /* After an error `named` is only a part. */
    struct failure failure;
    struct id_set named;

    /* The implementation's own. */
    struct checkpoint_load load;
    uint32_t next_name;
    struct id_set seen;   /* Roots, of any generation. */
    struct id_set needed; /* The roots that our newest checkpoints or the catalog name. */
    struct marking_root *roots;
    size_t root_count, root_capacity, next_root;
    struct marking_lane lanes[MARKING_LANES];
    uint32_t running;
};

void marking_start(struct marking *marking);
/* Accepts one that does not run. */
void marking_cancel(struct marking *marking);
/* Not while it runs. Accepts a zeroed one. */
void marking_done(struct marking *marking);

#endif
