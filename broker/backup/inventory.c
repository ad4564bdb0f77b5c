/* SPDX-License-Identifier: Apache-2.0 */
/*   note the tails and the heads -> list the generation -> read the manifests -> list the others
 *
 * All that is looked for was named before the first listing began, and so was uploaded before. */
#include "backup/inventory.h"

#include "backup/tiers.h"
#include "base/memory.h"

struct inventory_root {
    struct uuid topic_id;
    int32_t partition;
    struct manifest_head head;
};

/* `failure` may be NULL. */
static void fail(struct inventory *inventory, enum error error, const struct failure *failure)
{
    if (inventory->error != ERROR_NONE || error == ERROR_NONE)
        return;
    inventory->error = error;
    if (failure != NULL)
        inventory->failure = *failure;
    (void)failure_at(&inventory->failure, error, "look for missing objects");
}

/* An array with room for one more element. NULL: out of memory. */
static void *grown(struct inventory *inventory, void *array, size_t count, size_t *capacity,
                   size_t size)
{
    if (count < *capacity)
        return array;
    void *more = memory_resize(array, (2 * count + 16) * size);
    if (more == NULL)
        fail(inventory, ERROR_OUT_OF_MEMORY, NULL);
    else
        *capacity = 2 * count + 16;
    return more;
}

/* Only an object that no listing has shown so far takes memory. */
static void need(struct inventory *inventory, struct inventory_object object)
{
    if (object.kind != OBJECT_MANIFEST && id_set_has(&inventory->present, &object.id))
        return;
    struct inventory_object *objects =
        grown(inventory, inventory->objects, inventory->count, &inventory->capacity, sizeof object);
    if (objects == NULL)
        return;
    inventory->objects = objects;
    objects[inventory->count++] = object;
}

/* ---- listings ---- */

static enum error object_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct inventory *inventory = container_of(listing, struct inventory, listing);
    char key[BUCKET_KEY_BYTES];
    enum object_kind kind;
    struct uuid generation, id;
    if (object_key_read(entry->key, &kind, &generation, &id))
        return kind == OBJECT_MANIFEST ? ERROR_NONE : id_set_add(&inventory->present, &id);
    checkpoint_key(&inventory->checkpoint, key);
    inventory->has_checkpoint |= strcmp(entry->key, key) == 0;
    object_folder(OBJECT_FORMAT, &inventory->checkpoint.generation, key);
    inventory->has_format |= strcmp(entry->key, key) == 0;
    return ERROR_NONE;
}

static void generation_list(struct inventory *inventory, const struct uuid *generation,
                            void (*done)(struct bucket_listing *listing))
{
    fail(inventory, id_set_add(&inventory->listed, generation), NULL);
    inventory->listing =
        (struct bucket_listing){.bucket = inventory->bucket, .each = object_found, .done = done};
    object_hex(generation, inventory->listing.folder);
    inventory->listing.folder[OBJECT_HEX_BYTES - 1] = '/';
    bucket_listing_start(&inventory->listing);
}

static void other_listed(struct bucket_listing *listing);

/* A tiered topic that was restored has pieces in older generations. */
static void others_list(struct inventory *inventory)
{
    for (; inventory->error == ERROR_NONE && inventory->next_object < inventory->count;
         inventory->next_object++) {
        const struct inventory_object *object = &inventory->objects[inventory->next_object];
        if (object->kind == OBJECT_PIECE && !id_set_has(&inventory->listed, &object->generation)) {
            generation_list(inventory, &object->generation, other_listed);
            return;
        }
    }
    size_t needed = inventory->count;
    inventory->count = 0;
    for (size_t i = 0; i < needed; i++)
        need(inventory, inventory->objects[i]);
    inventory->done(inventory);
}

static void other_listed(struct bucket_listing *listing)
{
    struct inventory *inventory = container_of(listing, struct inventory, listing);
    fail(inventory, listing->error, &listing->failure);
    others_list(inventory);
}

/* ---- manifests ---- */

static void manifest_loaded(struct manifest_load *load);

static void load_start(struct inventory *inventory, struct inventory_load *slot)
{
    if (inventory->error != ERROR_NONE || inventory->next_root == inventory->root_count)
        return;
    const struct inventory_root *root = &inventory->roots[inventory->next_root++];
    *slot = (struct inventory_load){
        .load = {.bucket = inventory->bucket, .head = root->head, .done = manifest_loaded},
        .inventory = inventory,
        .topic_id = root->topic_id,
        .partition = root->partition};
    inventory->running++;
    manifest_load_start(&slot->load);
}

static void manifest_loaded(struct manifest_load *load)
{
    struct inventory_load *slot = container_of(load, struct inventory_load, load);
    struct inventory *inventory = slot->inventory;
    const struct manifest_head *head = &load->head;
    inventory->running--;
    if (load->error == ERROR_NOT_FOUND || load->error == ERROR_CORRUPT_MESSAGE)
        need(inventory,
             (struct inventory_object){OBJECT_MANIFEST, head->generation, head->id, slot->topic_id,
                                       slot->partition, head->start_offset, head->end_offset});
    else
        fail(inventory, load->error, &load->failure);
    for (uint32_t i = 0; load->error == ERROR_NONE && i < load->manifest->piece_count; i++) {
        const struct log_piece *piece = &load->manifest->pieces[i];
        need(inventory,
             (struct inventory_object){OBJECT_PIECE, piece->generation, piece->id, slot->topic_id,
                                       slot->partition, piece->base_offset, piece->end_offset});
    }
    manifest_free(load->manifest);
    load_start(inventory, slot);
    if (inventory->running == 0)
        others_list(inventory);
}

static void own_listed(struct bucket_listing *listing)
{
    struct inventory *inventory = container_of(listing, struct inventory, listing);
    fail(inventory, listing->error, &listing->failure);
    for (size_t i = 0; i < INVENTORY_LOADS; i++)
        load_start(inventory, &inventory->loads[i]);
    if (inventory->running == 0)
        others_list(inventory);
}

/* A manifest of another generation counts as none, unless the topic is tiered. */
static bool roots_add(void *context, const struct catalog_topic *topic)
{
    struct inventory *inventory = context;
    for (int32_t i = 0; inventory->error == ERROR_NONE && i < (int32_t)topic->partition_count;
         i++) {
        struct inventory_root root = {topic->id, i,
                                      manifest_head_of(inventory->catalog, &topic->id, i)};
        if (uuid_is_zero(&root.head.id) ||
            (!tiers_topic_is_tiered(topic) &&
             !uuid_equals(&root.head.generation, &inventory->checkpoint.generation)))
            continue;
        struct inventory_root *roots = grown(inventory, inventory->roots, inventory->root_count,
                                             &inventory->root_capacity, sizeof root);
        if (roots == NULL)
            break;
        inventory->roots = roots;
        roots[inventory->root_count++] = root;
    }
    return inventory->error == ERROR_NONE;
}

/* ---- the whole ---- */

void inventory_start(struct inventory *inventory, const struct checkpoint *checkpoint)
{
    inventory->checkpoint = checkpoint->name;
    for (uint32_t i = 0; i < checkpoint->tail_count; i++)
        need(inventory, (struct inventory_object){.kind = OBJECT_TAIL,
                                                  .generation = checkpoint->name.generation,
                                                  .id = checkpoint->tails[i].id});
    catalog_held_each(inventory->catalog, roots_add, inventory);
    generation_list(inventory, &checkpoint->name.generation, own_listed);
}

void inventory_cancel(struct inventory *inventory)
{
    fail(inventory, ERROR_INTERRUPTED, NULL);
    bucket_listing_cancel(&inventory->listing);
    for (size_t i = 0; i < INVENTORY_LOADS; i++)
        manifest_load_cancel(&inventory->loads[i].load);
}

void inventory_done(struct inventory *inventory)
{
    memory_free(inventory->objects);
    memory_free(inventory->roots);
    id_set_done(&inventory->listed);
    id_set_done(&inventory->present);
    *inventory = (struct inventory){0};
}
