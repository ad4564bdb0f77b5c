/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the checkpoints one at a time, then the catalog, and then all their manifests. */
#include "backup/collector/marking.h"

#include "base/array.h"

#include <stdlib.h>

enum { PARTITIONS_AT_ONCE = 8 };

struct marking_root {
    struct uuid topic_id;
    int32_t partition;
    struct manifest_head head;
};

static bool is_own(const struct marking *marking, const struct uuid *generation)
{
    return uuid_equals(generation, &marking->generation);
}

static void fail(struct marking *marking, enum error error, const struct failure *failure)
{
    if (marking->error != ERROR_NONE || error == ERROR_NONE)
        return;
    marking->error = error;
    if (failure != NULL)
        marking->failure = *failure;
    else
        (void)failure_at(&marking->failure, error, "find the objects in use");
}

/* Another cluster thins out its checkpoints meanwhile, and old checkpoints are never repaired.
 * Their damage must not stop the sweeps. */
static void fail_reading(struct marking *marking, bool is_needed, enum error error,
                         const struct failure *failure)
{
    if (is_needed || (error != ERROR_NOT_FOUND && error != ERROR_CORRUPT_MESSAGE))
        fail(marking, error, failure);
}

static bool is_newest(const struct marking *marking, const struct checkpoint_name *name)
{
    return is_own(marking, &name->generation) && name->time_ms >= marking->newest_ms;
}

static void mark(struct marking *marking, const struct uuid *generation, const struct uuid *id)
{
    if (is_own(marking, generation))
        fail(marking, id_set_add(&marking->named, id), NULL);
}

/* ---- manifests ---- */

static void root_add(struct marking *marking, struct marking_root root, bool is_needed)
{
    if (is_needed)
        fail(marking, id_set_add(&marking->needed, &root.head.id), NULL);
    if (uuid_is_zero(&root.head.id) || id_set_has(&marking->seen, &root.head.id))
        return;
    if (!array_push(&marking->roots, root)) {
        fail(marking, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    fail(marking, id_set_add(&marking->seen, &root.head.id), NULL);
    mark(marking, &root.head.generation, &root.head.id);
}

static int partition_compare(const struct marking_root *a, const struct marking_root *b)
{
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, UUID_BYTES);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int root_compare(const void *left, const void *right)
{
    const struct marking_root *a = left, *b = right;
    int order = partition_compare(a, b);
    if (order == 0 && a->head.end_offset != b->head.end_offset)
        return a->head.end_offset < b->head.end_offset ? -1 : 1;
    return order != 0 ? order : memcmp(a->head.id.bytes, b->head.id.bytes, UUID_BYTES);
}

/* The pieces that the load has omitted were marked with an earlier manifest of the partition. */
static void mark_manifest(struct marking *marking, const struct manifest *manifest)
{
    for (uint32_t i = 0; i < manifest->page_count; i++)
        mark(marking, &manifest->head.generation, &manifest->pages[i].id);
    for (uint32_t i = 0; i < manifest->piece_count; i++)
        mark(marking, &manifest->pieces[i].generation, &manifest->pieces[i].id);
}

/* The item of a partition's first root reads all its manifests in turn, so that each page is read
 * once. */
static enum error partition_mark_await(struct procedure *self, void *context, size_t index)
{
    struct marking *marking = context;
    const struct marking_root *first = &marking->roots.items[index],
                              *end = marking->roots.items + marking->roots.count;
    struct manifest *known = NULL;
    if (index > 0 && partition_compare(first - 1, first) == 0)
        return ERROR_NONE;
    for (const struct marking_root *root = first;
         root < end && partition_compare(first, root) == 0 && marking->error == ERROR_NONE;
         root++) {
        struct manifest_load load = {
            .bucket = marking->bucket, .head = root->head, .known = known, .omits_known = true};
        struct failure failure;
        enum error error = manifest_load_await(self, &load, &failure);
        bool is_needed =
            is_own(marking, &root->head.generation) && id_set_has(&marking->needed, &root->head.id);
        fail_reading(marking, is_needed, error, &failure);
        if (error == ERROR_NONE) {
            mark_manifest(marking, load.manifest);
            manifest_free(known);
            known = load.manifest;
        }
    }
    manifest_free(known);
    return marking->error;
}

/* A manifest may be in the catalog and in no checkpoint yet. */
static void add_topic_roots(struct marking *marking, const struct catalog_topic *topic)
{
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
        root_add(
            marking,
            (struct marking_root){topic->id, i, manifest_head_of(marking->catalog, &topic->id, i)},
            true);
}

static void manifests_mark_await(struct procedure *self, struct marking *marking)
{
    if (marking->catalog != NULL) {
        catalog_for_held(topic, marking->catalog) {
            add_topic_roots(marking, topic);
            if (marking->error != ERROR_NONE)
                break;
        }
    }
    if (marking->roots.count > 1)
        qsort(marking->roots.items, marking->roots.count, sizeof *marking->roots.items,
              root_compare);
    enum error error =
        each_await(self, marking->roots.count, PARTITIONS_AT_ONCE, partition_mark_await, marking);
    fail(marking, error, NULL);
}

/* ---- checkpoints ---- */

static void mark_checkpoint(struct marking *marking, const struct checkpoint *checkpoint)
{
    for (uint32_t i = 0; i < checkpoint->tail_count; i++)
        mark(marking, &checkpoint->name.generation, &checkpoint->tails[i].id);
    for (uint32_t i = 0; i < checkpoint->row_count; i++) {
        const struct checkpoint_row *row = &checkpoint->rows[i];
        root_add(marking, (struct marking_root){row->topic_id, row->partition, row->manifest},
                 is_newest(marking, &checkpoint->name));
    }
}

enum error marking_await(struct procedure *self, struct marking *marking,
                         struct failure *ret_failure)
{
    for (uint32_t i = 0; i < marking->name_count && marking->error == ERROR_NONE; i++) {
        const struct checkpoint_name *name = &marking->names[i];
        struct checkpoint *checkpoint;
        struct failure failure;
        enum error error =
            checkpoint_load_await(self, marking->bucket, name, &checkpoint, &failure);
        fail_reading(marking, is_newest(marking, name), error, &failure);
        if (error == ERROR_NONE)
            mark_checkpoint(marking, checkpoint);
        checkpoint_free(checkpoint);
    }
    if (marking->error == ERROR_NONE)
        manifests_mark_await(self, marking);
    array_free(&marking->roots);
    id_set_done(&marking->seen);
    id_set_done(&marking->needed);
    *ret_failure = marking->failure;
    return marking->error;
}
