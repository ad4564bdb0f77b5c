/* SPDX-License-Identifier: Apache-2.0 */
/*   note the tails and the heads -> list the generation -> read the manifests -> list the others
 *                                                               read the doubted objects <-'
 *
 * All that is looked for was named before the first listing began, and so was uploaded before. */
#include "backup/inventory.h"

#include "backup/losses.h"
#include "backup/tiers.h"
#include "backup/transfers.h"
#include "base/array.h"
#include "base/byteorder.h"
#include "base/memory.h"

#include <stdlib.h>

enum { LOADS_MAX = 8, READS_MAX = 4 };

struct inventory_root {
    struct uuid topic_id;
    int32_t partition;
    struct manifest_head head;
};

/* An interrupted copy leaves short objects, so the size is part of what must be present. */
static struct uuid sized_id(struct uuid id, int64_t bytes)
{
    store_be64(id.bytes, load_be64(id.bytes) ^ (uint64_t)bytes);
    return id;
}

static bool is_listed(const struct inventory *inventory, const struct inventory_object *object)
{
    struct uuid id = sized_id(object->id, object->bytes);
    if (object->kind == OBJECT_PIECE || object->kind == OBJECT_TAIL)
        return id_set_has(&inventory->present, &id);
    return object->kind != OBJECT_MANIFEST;
}

/* Only an object that is doubted, or that no listing has shown so far, takes memory. */
static void need(struct inventory *inventory, struct inventory_object object)
{
    if (!object.is_doubted && is_listed(inventory, &object))
        return;
    if (array_room(inventory->objects, inventory->capacity, inventory->count, 1))
        inventory->objects[inventory->count++] = object;
    else
        inventory->lacks_memory = true;
}

/* ---- reading ---- */

static int object_compare(const void *left, const void *right)
{
    const struct inventory_object *a = left, *b = right;
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, UUID_BYTES);
    if (order == 0 && a->partition != b->partition)
        return a->partition < b->partition ? -1 : 1;
    if (order == 0 && a->from_offset != b->from_offset)
        return a->from_offset < b->from_offset ? -1 : 1;
    return order != 0 ? order : memcmp(a->id.bytes, b->id.bytes, UUID_BYTES);
}

static void lost_keep(struct inventory *inventory)
{
    size_t needed = inventory->count;
    inventory->count = 0;
    for (size_t i = 0; i < needed; i++) {
        struct inventory_object object = inventory->objects[i];
        if (object.kind == OBJECT_FORMAT)
            inventory->has_format &= object.is_sound;
        else if (object.kind == OBJECT_CHECKPOINT)
            inventory->has_checkpoint &= object.is_sound;
        else if (!object.is_sound)
            inventory->objects[inventory->count++] = object;
    }
    if (inventory->count > 1)
        qsort(inventory->objects, inventory->count, sizeof *inventory->objects, object_compare);
}

static enum error object_read_await(struct procedure *self, void *context, size_t index,
                                    struct failure *failure)
{
    struct inventory *inventory = context;
    struct inventory_object *object = &inventory->objects[index];
    if (!object->is_doubted)
        return ERROR_NONE;
    char key[BUCKET_KEY_BYTES];
    struct bucket_request get;
    if (object->kind == OBJECT_FORMAT)
        object_folder(OBJECT_FORMAT, &inventory->checkpoint.generation, key);
    else if (object->kind == OBJECT_CHECKPOINT)
        checkpoint_key(&inventory->checkpoint, key);
    else
        object_key(object->kind, &object->generation, &object->id, key);
    object_get_init(&get, inventory->bucket, key);
    enum error error = transfer_await(self, &get, failure);
    inventory->progress++;
    inventory->read_bytes += object->bytes;
    inventory->unread_bytes -= object->bytes;
    object->is_sound = error != ERROR_CORRUPT_MESSAGE;
    /* Reading may take days. An object that has gone since the listing was probably collected. */
    return error == ERROR_CORRUPT_MESSAGE || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static enum error doubted_read_await(struct procedure *self, struct inventory *inventory,
                                     struct failure *failure)
{
    for (size_t i = 0; i < inventory->count; i++) {
        struct inventory_object *object = &inventory->objects[i];
        object->is_sound = is_listed(inventory, object);
        object->is_doubted &= object->is_sound;
        inventory->unread_bytes += object->is_doubted ? object->bytes : 0;
    }
    return transfers_await(self, inventory->count, READS_MAX, object_read_await, inventory,
                           "read the objects", failure);
}

/* ---- listings ---- */

static enum error present_add(struct inventory *inventory, const struct bucket_entry *entry)
{
    char key[BUCKET_KEY_BYTES];
    enum object_kind kind;
    struct uuid generation, id;
    inventory->progress++;
    if (object_key_read(entry->key, &kind, &generation, &id)) {
        id = sized_id(id, entry->size);
        return kind == OBJECT_MANIFEST ? ERROR_NONE : id_set_add(&inventory->present, &id);
    }
    checkpoint_key(&inventory->checkpoint, key);
    inventory->has_checkpoint |= strcmp(entry->key, key) == 0;
    object_folder(OBJECT_FORMAT, &inventory->checkpoint.generation, key);
    inventory->has_format |= strcmp(entry->key, key) == 0;
    return ERROR_NONE;
}

/* Lists a generation only once. */
static enum error generation_list_await(struct procedure *self, struct inventory *inventory,
                                        const struct uuid *generation, struct failure *failure)
{
    if (id_set_has(&inventory->listed, generation))
        return ERROR_NONE;
    if (id_set_add(&inventory->listed, generation) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    struct bucket_listing listing = {.bucket = inventory->bucket};
    const struct bucket_entry *entry;
    object_hex(generation, listing.folder);
    listing.folder[OBJECT_HEX_BYTES - 1] = '/';
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        enum error error = present_add(inventory, entry);
        if (error != ERROR_NONE)
            bucket_listing_fail(&listing, error);
    }
    return bucket_listing_end(&listing, failure);
}

/* ---- manifests ---- */

static enum error manifest_read_await(struct procedure *self, void *context, size_t index,
                                      struct failure *failure)
{
    struct inventory *inventory = context;
    const struct inventory_root *root = &inventory->roots[index];
    const struct manifest_head *head = &root->head;
    struct manifest_load load = {.bucket = inventory->bucket, .head = *head};
    enum error error = manifest_load_await(self, &load, failure);
    inventory->progress++;
    if (error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE)
        need(inventory,
             (struct inventory_object){OBJECT_MANIFEST, head->generation, head->id, root->topic_id,
                                       root->partition, head->start_offset, head->end_offset,
                                       .lacks_page = load.has_root});
    else if (error != ERROR_NONE)
        return error;
    struct loss loss;
    bool was_damaged = losses_of(inventory->catalog, &root->topic_id, root->partition, &loss) &&
                       (loss.flags & LOSS_DAMAGED) != 0;
    for (uint32_t i = 0; error == ERROR_NONE && i < load.manifest->piece_count; i++) {
        const struct log_piece *piece = &load.manifest->pieces[i];
        bool is_doubted = inventory->reads_all ||
                          (was_damaged && loss_next(&loss, piece->base_offset) < piece->end_offset);
        need(inventory,
             (struct inventory_object){OBJECT_PIECE, piece->generation, piece->id, root->topic_id,
                                       root->partition, piece->base_offset, piece->end_offset,
                                       piece->object_bytes, .is_doubted = is_doubted});
    }
    manifest_free(load.manifest);
    return inventory->lacks_memory ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* A manifest of another generation counts as none, unless the topic is tiered. */
static void roots_add(struct inventory *inventory, const struct catalog_topic *topic)
{
    for (int32_t i = 0; !inventory->lacks_memory && i < (int32_t)topic->partition_count; i++) {
        struct inventory_root root = {topic->id, i,
                                      manifest_head_of(inventory->catalog, &topic->id, i)};
        if (uuid_is_zero(&root.head.id) ||
            (!tiers_topic_is_tiered(topic) &&
             !uuid_equals(&root.head.generation, &inventory->checkpoint.generation)))
            continue;
        if (!array_room(inventory->roots, inventory->root_capacity, inventory->root_count, 1)) {
            inventory->lacks_memory = true;
            break;
        }
        inventory->roots[inventory->root_count++] = root;
    }
}

/* ---- the whole ---- */

static enum error needs_note(struct inventory *inventory, const struct checkpoint *checkpoint)
{
    inventory->checkpoint = checkpoint->name;
    for (uint32_t i = 0; i < checkpoint->tail_count; i++)
        need(inventory,
             (struct inventory_object){
                 .kind = OBJECT_TAIL,
                 .generation = checkpoint->name.generation,
                 .id = checkpoint->tails[i].id,
                 .bytes = checkpoint->tails[i].object_bytes,
                 .is_doubted = inventory->reads_all ||
                               id_set_has(inventory->doubted_tails, &checkpoint->tails[i].id)});
    need(inventory,
         (struct inventory_object){.kind = OBJECT_FORMAT, .is_doubted = inventory->reads_all});
    need(inventory,
         (struct inventory_object){.kind = OBJECT_CHECKPOINT, .is_doubted = inventory->reads_all});
    catalog_for_held(topic, inventory->catalog)
        roots_add(inventory, topic);
    return inventory->lacks_memory ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error inventory_await(struct procedure *self, struct inventory *inventory,
                           const struct checkpoint *checkpoint, struct failure *ret_failure)
{
    *ret_failure = (struct failure){0};
    enum error error = needs_note(inventory, checkpoint);
    if (error == ERROR_NONE)
        error =
            generation_list_await(self, inventory, &inventory->checkpoint.generation, ret_failure);
    if (error == ERROR_NONE)
        error = transfers_await(self, inventory->root_count, LOADS_MAX, manifest_read_await,
                                inventory, "read the manifests", ret_failure);
    /* A tiered topic that was restored has pieces in older generations. */
    for (size_t i = 0; error == ERROR_NONE && i < inventory->count; i++) {
        const struct inventory_object *object = &inventory->objects[i];
        if (object->kind == OBJECT_PIECE)
            error = generation_list_await(self, inventory, &object->generation, ret_failure);
    }
    inventory->listed_ms = executor_monotonic_ms(self->executor);
    if (error == ERROR_NONE)
        error = doubted_read_await(self, inventory, ret_failure);
    if (error != ERROR_NONE)
        return failure_at(ret_failure, error, "look for missing objects");
    lost_keep(inventory);
    return ERROR_NONE;
}

void inventory_done(struct inventory *inventory)
{
    memory_free(inventory->objects);
    memory_free(inventory->roots);
    id_set_done(&inventory->listed);
    id_set_done(&inventory->present);
    *inventory = (struct inventory){0};
}
