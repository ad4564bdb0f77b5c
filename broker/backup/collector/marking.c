/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the checkpoints one at a time, then the catalog, and then all their manifests. */
#include "backup/collector/marking.h"

#include "base/memory.h"

#include <stdlib.h>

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
    if (marking->root_count == marking->root_capacity) {
        size_t capacity = 2 * marking->root_capacity + 16;
        struct marking_root *roots = memory_resize(marking->roots, capacity * sizeof *roots);
        if (roots == NULL) {
            fail(marking, ERROR_OUT_OF_MEMORY, NULL);
            return;
        }
        marking->roots = roots;
        marking->root_capacity = capacity;
    }
    marking->roots[marking->root_count++] = root;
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

/* The pieces that the load has omitted were marked with an earlier manifest of the lane. */
static void mark_manifest(struct marking *marking, const struct manifest *manifest)
{
    for (uint32_t i = 0; i < manifest->page_count; i++)
        mark(marking, &manifest->head.generation, &manifest->pages[i].id);
    for (uint32_t i = 0; i < manifest->piece_count; i++)
        mark(marking, &manifest->pieces[i].generation, &manifest->pieces[i].id);
}

static void manifest_loaded(struct manifest_load *load);

static void lane_go_on(struct marking_lane *lane)
{
    struct marking *marking = lane->marking;
    if (lane->next == lane->end) {
        lane->next = lane->end = marking->next_root;
        while (lane->end < marking->root_count &&
               partition_compare(&marking->roots[lane->next], &marking->roots[lane->end]) == 0)
            lane->end++;
        marking->next_root = lane->end;
    }
    if (lane->next == lane->end || marking->error != ERROR_NONE)
        return;
    lane->load = (struct manifest_load){.bucket = marking->bucket,
                                        .head = marking->roots[lane->next++].head,
                                        .known = lane->known,
                                        .omits_known = true,
                                        .done = manifest_loaded};
    marking->running++;
    manifest_load_start(&lane->load);
}

static void manifest_loaded(struct manifest_load *load)
{
    struct marking_lane *lane = container_of(load, struct marking_lane, load);
    struct marking *marking = lane->marking;
    marking->running--;
    fail_reading(marking,
                 is_own(marking, &load->head.generation) &&
                     id_set_has(&marking->needed, &load->head.id),
                 load->error, &load->failure);
    if (load->error == ERROR_NONE) {
        mark_manifest(marking, load->manifest);
        manifest_free(lane->known);
        lane->known = load->manifest;
    }
    lane_go_on(lane);
    if (marking->running == 0)
        marking->done(marking);
}

/* A manifest may be in the catalog and in no checkpoint yet. */
static bool add_topic_roots(void *context, const struct catalog_topic *topic)
{
    struct marking *marking = context;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
        root_add(
            marking,
            (struct marking_root){topic->id, i, manifest_head_of(marking->catalog, &topic->id, i)},
            true);
    return marking->error == ERROR_NONE;
}

static void manifests_read(struct marking *marking)
{
    if (marking->catalog != NULL)
        catalog_held_each(marking->catalog, add_topic_roots, marking);
    if (marking->root_count > 1)
        qsort(marking->roots, marking->root_count, sizeof *marking->roots, root_compare);
    for (size_t i = 0; i < MARKING_LANES; i++) {
        marking->lanes[i].marking = marking;
        lane_go_on(&marking->lanes[i]);
    }
    if (marking->running == 0)
        marking->done(marking);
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

static void checkpoint_loaded(struct checkpoint_load *load)
{
    struct marking *marking = container_of(load, struct marking, load);
    marking->running--;
    fail_reading(marking, is_newest(marking, &load->name), load->error, &load->failure);
    if (load->error == ERROR_NONE)
        mark_checkpoint(marking, load->checkpoint);
    checkpoint_free(load->checkpoint);
    if (marking->error != ERROR_NONE)
        marking->done(marking);
    else if (marking->next_name < marking->name_count)
        marking_start(marking);
    else
        manifests_read(marking);
}

void marking_start(struct marking *marking)
{
    marking->load = (struct checkpoint_load){.bucket = marking->bucket,
                                             .name = marking->names[marking->next_name++],
                                             .done = checkpoint_loaded};
    marking->running++;
    checkpoint_load_start(&marking->load);
}

void marking_cancel(struct marking *marking)
{
    if (marking->running == 0)
        return;
    fail(marking, ERROR_INTERRUPTED, NULL);
    checkpoint_load_cancel(&marking->load);
    for (size_t i = 0; i < MARKING_LANES; i++)
        manifest_load_cancel(&marking->lanes[i].load);
}

void marking_done(struct marking *marking)
{
    for (size_t i = 0; i < MARKING_LANES; i++)
        manifest_free(marking->lanes[i].known);
    memory_free(marking->roots);
    id_set_done(&marking->seen);
    id_set_done(&marking->needed);
    id_set_done(&marking->named);
    *marking = (struct marking){0};
}
