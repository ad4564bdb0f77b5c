/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects that the backup builds on and the bucket lacks, or has with a wrong size. It
 * reads manifests and listings. Other objects are read only on request, or if they were damaged. */
#ifndef BROKER_BACKUP_INVENTORY_H
#define BROKER_BACKUP_INVENTORY_H

#include "backup/checkpoint.h"
#include "backup/collector/id_set.h"
#include "backup/listing.h"

struct inventory_object {
    enum object_kind kind; /* A tail, a piece, or the root of a manifest that cannot be read. */
    struct uuid generation, id;
    struct uuid topic_id; /* These four are zero for a tail. */
    int32_t partition;
    int64_t from_offset, to_offset;
    uint32_t bytes;  /* Of a tail or a piece. */
    bool lacks_page; /* Of a manifest. Later ones may have the same page. */
    bool is_doubted; /* It is read. At the end: it is there, but damaged. */
    bool is_sound;
};

/* Zero-initialised, then filled. */
struct inventory {
    struct bucket *bucket;
    const struct catalog *catalog; /* Its manifests are read: the next checkpoint names them. */
    bool reads_all;
    const struct id_set *doubted_tails; /* Borrowed until the first wait. */
    struct checkpoint_name checkpoint;
    bool has_format, has_checkpoint;
    struct inventory_object *objects; /* At the end, the lost ones, by partition and offset. */
    size_t count;
    int64_t listed_ms; /* Monotonic: when the last listing or manifest came. */
    int64_t read_bytes, unread_bytes;
    uint64_t progress; /* It grows with each answer of the bucket. */

    /* The implementation's own. */
    size_t capacity;
    struct inventory_root *roots;
    size_t root_count, root_capacity;
    struct id_set listed, present;
    bool lacks_memory;
};

/* The checkpoint is borrowed only until the first wait. After an error there is no verdict. */
enum error inventory_await(struct procedure *self, struct inventory *inventory,
                           const struct checkpoint *checkpoint, struct failure *ret_failure);
/* Not while it runs. Accepts a zeroed one. */
void inventory_done(struct inventory *inventory);

#endif
