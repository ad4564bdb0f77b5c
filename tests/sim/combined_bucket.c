/* SPDX-License-Identifier: Apache-2.0 */
/* What the bucket of a combined seed holds. Checked:
 *
 *   while health is ok, the newest whole checkpoint has all its objects, from one check after the
 *   bucket has changed */
#include "sim/combined.h"

#include "backup/verify.h"
#include "sim/simulated_file.h"

#include <stdlib.h>

/* ---- checkpoints ---- */

static bool is_abandoned(const struct combined *all, const struct uuid *generation)
{
    for (uint32_t i = 0; i < all->abandoned_count; i++)
        if (uuid_equals(&all->abandoned[i], generation))
            return true;
    return false;
}

bool combined_newest(struct combined *all, bool is_whole, struct checkpoint_name *ret_name)
{
    struct checkpoint_name name;
    *ret_name = (struct checkpoint_name){0};
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(all->store, "/checkpoints/", object)) != NULL;)
        if (checkpoint_key_read(object->key, &name) && (name.is_whole || !is_whole) &&
            name.time_ms >= ret_name->time_ms && !is_abandoned(all, &name.generation))
            *ret_name = name;
    return ret_name->time_ms > 0;
}

static const struct checkpoint_row *row_of(const struct checkpoint *checkpoint,
                                           const struct combined_log *log)
{
    for (uint32_t i = 0; i < checkpoint->live_count; i++)
        if (strcmp(checkpoint->live[i].name, log->topic) == 0)
            return checkpoint_row_find(checkpoint, &checkpoint->live[i].topic_id, log->partition);
    return NULL;
}

void combined_checkpoint_search(struct combined *all, const struct checkpoint_name *name)
{
    char key[BUCKET_KEY_BYTES];
    struct checkpoint *checkpoint = NULL;
    checkpoint_key(name, key);
    const struct simulated_object *object = simulated_store_find(all->store, key);
    if (object == NULL ||
        checkpoint_decode(name, slice_from(object->bytes, object->size - OBJECT_TRAILER_BYTES),
                          &checkpoint) != ERROR_NONE)
        cluster_fail(all->cluster, "checkpoint %s cannot be read", name->text);
    for (uint32_t i = 0; i < all->record_count; i++) {
        struct combined_record *record = &all->records[i];
        const struct checkpoint_row *row = row_of(checkpoint, record->log);
        if (row != NULL && (record->found & HELD_BY_OBJECT) != 0 &&
            record->sent_ms <= name->time_ms && record->offset >= row->start_offset &&
            record->offset < row->end_offset)
            record->found |= HELD_BY_CHECKPOINT;
    }
    checkpoint_free(checkpoint);
}

void combined_bucket_search(struct combined *all, const struct checkpoint_name *name)
{
    struct combined_sight sight = {.to_offset = INT64_MAX, .holder = HELD_BY_OBJECT};
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(all->store, "", object)) != NULL;)
        if (strstr(object->key, "/pieces/") != NULL || strstr(object->key, "/tails/") != NULL)
            combined_batches_note(all, slice_from(object->bytes, object->size), &sight);
    if (name != NULL)
        combined_checkpoint_search(all, name);
}

/* ---- copies ---- */

void combined_objects_done(struct combined_objects *copy)
{
    while (copy->count > 0)
        free(copy->each[--copy->count].bytes);
}

void combined_bucket_copy(struct combined *all, struct combined_objects *ret_copy)
{
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(all->store, "", object)) != NULL;) {
        ASSERT(ret_copy->count < COMBINED_OBJECTS_MAX);
        struct simulated_object *copy = &ret_copy->each[ret_copy->count++];
        *copy = *object;
        copy->bytes = memcpy(simulation_allocate(object->size + 1), object->bytes, object->size);
    }
}

void combined_bucket_set_back(struct combined *all, const struct combined_objects *older,
                              struct combined_objects *ret_newer)
{
    combined_bucket_copy(all, ret_newer);
    for (uint32_t i = 0; i < ret_newer->count; i++) {
        bool is_older = false;
        for (uint32_t k = 0; k < older->count; k++)
            is_older |= strcmp(older->each[k].key, ret_newer->each[i].key) == 0;
        if (is_older)
            continue;
        simulated_store_remove(all->store, ret_newer->each[i].key);
        ASSERT(all->withheld_count < COMBINED_OBJECTS_MAX);
        memcpy(all->withheld[all->withheld_count++], ret_newer->each[i].key, BUCKET_KEY_BYTES);
    }
}

bool combined_names_withheld(const struct combined *all, const char *detail)
{
    for (uint32_t i = 0; i < all->withheld_count; i++)
        if (strstr(detail, all->withheld[i]) != NULL)
            return strstr(detail, ": not found") != NULL;
    return false;
}

void combined_bucket_put_back(struct combined *all, struct combined_objects *copy)
{
    for (uint32_t i = 0; i < copy->count; i++)
        if (simulated_store_find(all->store, copy->each[i].key) == NULL)
            (void)simulated_store_put(all->store, copy->each[i].key,
                                      slice_from(copy->each[i].bytes, copy->each[i].size));
    combined_objects_done(copy);
}

/* ---- the check ---- */

struct verifying {
    struct backup_verify verify;
    bool is_done;
};

static void verified(struct backup_verify *verify)
{
    container_of(verify, struct verifying, verify)->is_done = true;
}

/* It has a clock of its own, so the cluster stands still and can mend nothing meanwhile. */
static void verify(struct combined *all, const struct checkpoint_name *name)
{
    struct simulated_executor *events = simulated_executor_new(all->cluster->seed, NULL);
    struct simulated_bucket *view = simulated_bucket_new(all->store, events);
    struct verifying run = {.verify = {.bucket = simulated_bucket_seam(view),
                                       .checkpoints = name,
                                       .checkpoint_count = 1,
                                       .done = verified}};
    backup_verify_start(&run.verify);
    while (!run.is_done)
        if (!simulated_executor_step(events))
            cluster_fail(all->cluster, "verify does not end");
    if (run.verify.error != ERROR_NONE || run.verify.fault_count > 0)
        cluster_fail(all->cluster, "health is ok, and checkpoint %s cannot be restored: %s%s",
                     name->text, run.verify.failure.where, run.verify.first_fault.where);
    simulated_bucket_free(view);
    simulated_executor_free(events);
}

void combined_backup_check(struct combined *all)
{
    struct checkpoint_name name;
    if (cluster_now_ms(all->cluster) < all->bucket_changed_ms + COMBINED_CHECK_MS ||
        !combined_is_healthy(all))
        return;
    if (!combined_newest(all, true, &name))
        cluster_fail(all->cluster, "health is ok, and the bucket has no whole checkpoint");
    if (name.time_ms != all->verified_ms)
        verify(all, &name);
    all->verified_ms = name.time_ms;
    combined_seen(SEEN_VERIFIED, true);
}
