/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects that the backup builds on and the bucket lacks. It reads manifests and
 * listings, and no records. So it does not find a piece or a tail that is there but damaged:
 * verify.h does. */
#ifndef BROKER_BACKUP_INVENTORY_H
#define BROKER_BACKUP_INVENTORY_H

#include "backup/checkpoint.h"
#include "backup/collector/id_set.h"
#include "backup/listing.h"

enum { INVENTORY_LOADS = 8 };

struct inventory_object {
    enum object_kind kind; /* A tail, a piece, or the root of a manifest that cannot be read. */
    struct uuid generation, id;
    struct uuid topic_id; /* The rest is zero for a tail. */
    int32_t partition;
    int64_t from_offset, to_offset;
};

struct inventory_load {
    struct manifest_load load;
    struct inventory *inventory;
    struct uuid topic_id;
    int32_t partition;
};

/* The contract of executor.h holds. Zero-initialised, then filled. */
struct inventory {
    struct bucket *bucket;
    const struct catalog *catalog; /* Its manifests are read: the next checkpoint names them. */
    void (*done)(struct inventory *inventory);
    enum error error; /* After an error there is no verdict. */
    struct failure failure;
    struct checkpoint_name checkpoint;
    bool has_format, has_checkpoint;
    struct inventory_object *objects; /* At the end, the missing ones. */
    size_t count;

    /* The implementation's own. */
    size_t capacity;
    struct inventory_root *roots;
    size_t root_count, root_capacity, next_root;
    struct inventory_load loads[INVENTORY_LOADS];
    uint32_t running;
    struct bucket_listing listing;
    size_t next_object; /* The generations of those before it are listed. */
    struct id_set listed, present;
};

/* The checkpoint is borrowed only for the call. */
void inventory_start(struct inventory *inventory, const struct checkpoint *checkpoint);
/* It ends with INTERRUPTED. Accepts one that does not run. */
void inventory_cancel(struct inventory *inventory);
/* Not while it runs. Accepts a zeroed one. */
void inventory_done(struct inventory *inventory);

#endif
