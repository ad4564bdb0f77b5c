/* SPDX-License-Identifier: Apache-2.0 */
/*   note the tails and the heads -> list the generation -> read the manifests -> list the others
 *                                                               read the doubted objects <-'
 *
 * All that is looked for was named before the first listing began, and so was uploaded before. */
#include "backup/inventory.h"

#include "backup/losses.h"
#include "backup/tiers.h"
#include "base/byteorder.h"
#include "base/memory.h"

#include <stdlib.h>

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
    struct inventory_object *objects =
        grown(inventory, inventory->objects, inventory->count, &inventory->capacity, sizeof object);
    if (objects == NULL)
        return;
    inventory->objects = objects;
    objects[inventory->count++] = object;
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

static void finish(struct inventory *inventory)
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
    inventory->done(inventory);
}

static void was_read(struct bucket_request *request);

static void read_start(struct inventory *inventory, struct inventory_read *read)
{
    while (inventory->error == ERROR_NONE && inventory->next_object < inventory->count) {
        struct inventory_object *object = &inventory->objects[inventory->next_object++];
        char key[BUCKET_KEY_BYTES];
        if (!object->is_doubted)
            continue;
        if (object->kind == OBJECT_FORMAT)
            object_folder(OBJECT_FORMAT, &inventory->checkpoint.generation, key);
        else if (object->kind == OBJECT_CHECKPOINT)
            checkpoint_key(&inventory->checkpoint, key);
        else
            object_key(object->kind, &object->generation, &object->id, key);
        object_get_init(&read->request, inventory->bucket, key);
        read->request.context = inventory;
        read->request.done = was_read;
        read->object = object;
        inventory->running++;
        bucket_start(&read->request);
        return;
    }
}

/* Reading may take days. An object that has gone since the listing was probably collected. */
static void was_read(struct bucket_request *request)
{
    struct inventory_read *read = container_of(request, struct inventory_read, request);
    struct inventory *inventory = request->context;
    inventory->running--;
    inventory->progress++;
    inventory->read_bytes += read->object->bytes;
    inventory->unread_bytes -= read->object->bytes;
    read->object->is_sound = request->error != ERROR_CORRUPT_MESSAGE;
    if (read->object->is_sound && request->error != ERROR_NOT_FOUND)
        fail(inventory, request->error, &request->failure);
    bucket_request_done(request);
    read_start(inventory, read);
    if (inventory->running == 0)
        finish(inventory);
}

static void doubted_read(struct inventory *inventory)
{
    inventory->listed_ms = executor_monotonic_ms(inventory->bucket->executor);
    for (size_t i = 0; i < inventory->count; i++) {
        struct inventory_object *object = &inventory->objects[i];
        object->is_sound = is_listed(inventory, object);
        object->is_doubted &= object->is_sound;
        inventory->unread_bytes += object->is_doubted ? object->bytes : 0;
    }
    inventory->next_object = 0;
    for (size_t i = 0; i < INVENTORY_READS; i++)
        read_start(inventory, &inventory->reads[i]);
    if (inventory->running == 0)
        finish(inventory);
}

/* ---- listings ---- */

static enum error object_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct inventory *inventory = container_of(listing, struct inventory, listing);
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
    doubted_read(inventory);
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
    struct loss loss;
    bool was_damaged = losses_of(inventory->catalog, &slot->topic_id, slot->partition, &loss) &&
                       (loss.flags & LOSS_DAMAGED) != 0;
    inventory->running--;
    inventory->progress++;
    if (load->error == ERROR_NOT_FOUND || load->error == ERROR_CORRUPT_MESSAGE)
        need(inventory,
             (struct inventory_object){OBJECT_MANIFEST, head->generation, head->id, slot->topic_id,
                                       slot->partition, head->start_offset, head->end_offset,
                                       .lacks_page = load->has_root});
    else
        fail(inventory, load->error, &load->failure);
    for (uint32_t i = 0; load->error == ERROR_NONE && i < load->manifest->piece_count; i++) {
        const struct log_piece *piece = &load->manifest->pieces[i];
        bool is_doubted = inventory->reads_all ||
                          (was_damaged && loss_next(&loss, piece->base_offset) < piece->end_offset);
        need(inventory,
             (struct inventory_object){OBJECT_PIECE, piece->generation, piece->id, slot->topic_id,
                                       slot->partition, piece->base_offset, piece->end_offset,
                                       piece->object_bytes, .is_doubted = is_doubted});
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
    catalog_held_each(inventory->catalog, roots_add, inventory);
    generation_list(inventory, &checkpoint->name.generation, own_listed);
}

void inventory_cancel(struct inventory *inventory)
{
    fail(inventory, ERROR_INTERRUPTED, NULL);
    bucket_listing_cancel(&inventory->listing);
    for (size_t i = 0; i < INVENTORY_LOADS; i++)
        manifest_load_cancel(&inventory->loads[i].load);
    for (size_t i = 0; i < INVENTORY_READS; i++)
        bucket_cancel(&inventory->reads[i].request);
}

void inventory_done(struct inventory *inventory)
{
    memory_free(inventory->objects);
    memory_free(inventory->roots);
    id_set_done(&inventory->listed);
    id_set_done(&inventory->present);
    *inventory = (struct inventory){0};
}

static void awaited_ended(struct inventory *inventory)
{
    procedure_resume(inventory->waiter);
}

static void awaited_cancel(void *inventory)
{
    inventory_cancel(inventory);
}

enum error inventory_await(struct procedure *self, struct inventory *inventory,
                           const struct checkpoint *checkpoint, struct failure *ret_failure)
{
    *ret_failure = (struct failure){0};
    inventory->done = awaited_ended;
    inventory->waiter = self;
    if (procedure_error(self) == ERROR_NONE) {
        inventory_start(inventory, checkpoint);
        (void)operation_await(self, awaited_cancel, inventory);
    }
    if (procedure_error(self) != ERROR_NONE) {
        inventory->error = failure_at(ret_failure, procedure_error(self), "use the bucket");
    } else if (inventory->error != ERROR_NONE) {
        *ret_failure = inventory->failure;
    }
    return inventory->error;
}
