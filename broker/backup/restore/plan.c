/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the running job's checkpoint, and lists the job's partitions. */
#include "backup/restore/state.h"
#include "base/memory.h"
#include "catalog/growth.h"

/* A topic that was itself being restored then has no records in the checkpoint. */
static bool has_records(const struct catalog *image, const struct catalog_topic *topic)
{
    return backup_saves(topic) && !restore_has_topic(image, topic);
}

void restore_topic_each(const struct catalog *image, const struct restore_job *job,
                        bool (*each)(void *context, const struct catalog_topic *topic),
                        void *context)
{
    const struct catalog_topic *one = catalog_held_find_id(image, &job->source);
    if (restore_job_is_whole(job)) {
        catalog_for_held(topic, image)
            if (has_records(image, topic) && !each(context, topic))
                break;
    } else if (one != NULL && has_records(image, one)) {
        (void)each(context, one);
    }
}

static int64_t bytes_of(const struct restore_entry *entry)
{
    const struct checkpoint_extent *extents;
    uint32_t count = 0;
    int64_t bytes = entry->is_by_reference ? 0 : entry->row->manifest.batch_bytes;
    /* The partition's leader reports a damaged tail. */
    if (entry->row->end_offset == 0 ||
        checkpoint_extents_of(entry->extents, entry->row, &extents, &count, NULL) != ERROR_NONE)
        return bytes;
    for (uint32_t i = 0; i < count; i++)
        bytes += extents[i].extent.size;
    return bytes;
}

static void origin_take(const struct restore_plan *plan, struct restore_entry *entry)
{
    const struct restorer *restorer = container_of(plan, struct restorer, plan);
    const struct checkpoint *origin = plan->origin_checkpoint;
    const struct checkpoint_row *row =
        origin == NULL ? NULL : checkpoint_row_find(origin, &entry->topic_id, entry->partition);
    if (row != NULL && origin_has_more(row, plan->checkpoint)) {
        entry->row = row;
        entry->extents = &plan->origin_extents;
    } else if (!refill_is_from_origin(restorer->broker->catalog, &plan->job)) {
        return;
    }
    entry->is_of_origin = true;
    entry->hides_producers = plan->origin.hides_producers;
}

static bool entries_add(void *context, const struct catalog_topic *topic)
{
    static const struct checkpoint_row no_records = {.last_epoch = -1};
    struct restore_plan *plan = context;
    const struct restore_job *job = &plan->job;
    bool is_whole = restore_job_is_whole(job);
    bool is_by_reference = (job->flags & RESTORE_BY_REFERENCE) != 0 || tiers_topic_is_tiered(topic);
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        const struct checkpoint_row *row = checkpoint_row_find(plan->checkpoint, &topic->id, i);
        struct restore_entry *entry = &plan->entries[plan->entry_count++];
        *entry = (struct restore_entry){
            .topic_id = is_whole ? topic->id : job->target,
            .partition = i,
            .is_by_reference = is_by_reference,
            .has_schemas = i == 0 && !restore_job_refills(job) &&
                           strcmp(is_whole ? topic->name : job->topic, "_schemas") == 0,
            .hides_producers = (job->flags & RESTORE_HIDES_PRODUCERS) != 0,
            .row = row == NULL ? &no_records : row,
            .extents = &plan->extents};
        origin_take(plan, entry);
        entry->bytes = bytes_of(entry);
    }
    return true;
}

static enum error entries_make(struct restore_plan *plan, struct failure *failure)
{
    const struct catalog_topic *one = catalog_held_find_id(plan->image, &plan->job.source);
    uint32_t all =
        catalog_partition_count(plan->image) + catalog_trash_partition_count(plan->image);
    plan->entries =
        memory_allocate_array(one != NULL ? one->partition_count : all, sizeof *plan->entries);
    if (plan->entries == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "list the partitions to restore");
    restore_topic_each(plan->image, &plan->job, entries_add, plan);
    return ERROR_NONE;
}

static enum error plan_load_await(struct procedure *self, struct restorer *restorer,
                                  struct failure *failure)
{
    struct restore_plan *plan = &restorer->plan;
    struct bucket *bucket = restorer->backup->bucket;
    enum error error =
        checkpoint_load_await(self, bucket, &plan->job.checkpoint, &plan->checkpoint, failure);
    if (error == ERROR_NONE)
        error = checkpoint_image_open(self->executor, plan->checkpoint, &plan->image, failure);
    if (error != ERROR_NONE)
        return error;
    plan->is_of_small_cluster = growth_is_ahead(plan->image) || growth_is_marked(plan->image);
    plan->extents = (struct checkpoint_extents){.bucket = bucket, .checkpoint = plan->checkpoint};
    error = checkpoint_extents_await(self, &plan->extents, failure);

    bool has_origin = origin_of(restorer->broker->catalog, &plan->origin);
    if (error == ERROR_NONE && has_origin && (plan->job.flags & RESTORE_USES_ORIGIN) != 0) {
        error = checkpoint_load_await(self, bucket, &plan->origin.name, &plan->origin_checkpoint,
                                      failure);
        if (error != ERROR_NONE)
            return error;
        plan->origin_extents =
            (struct checkpoint_extents){.bucket = bucket, .checkpoint = plan->origin_checkpoint};
        error = checkpoint_extents_await(self, &plan->origin_extents, failure);
    }
    return error != ERROR_NONE ? error : entries_make(plan, failure);
}

static void plan_load_run(struct procedure *self)
{
    struct restorer *restorer = container_of(self, struct restorer, plan_loader);
    struct restore_plan *plan = &restorer->plan;
    struct failure failure = {0};
    while (plan_load_await(self, restorer, &failure) != ERROR_NONE) {
        plan_free(plan);
        plan->failure = failure;
        restorer_wake(restorer);
        if (pause_await(self, RESTORE_RETRY_MS) != ERROR_NONE)
            break;
    }
    plan->is_ready = procedure_error(self) == ERROR_NONE;
    plan->failure = (struct failure){0};
    restorer_wake(restorer);
}

bool plan_is_of(const struct restore_plan *plan, const struct restore_job *job)
{
    return restore_job_runs(job) && job->state != RESTORE_CANCELLING &&
           plan->job.started_ms == job->started_ms && plan->job.attempt == job->attempt;
}

void plan_keep(struct restorer *restorer)
{
    struct restore_plan *plan = &restorer->plan;
    const struct restore_job *job = &restorer->job;
    /* A new attempt reads the tails' indexes again: one may have been mended. */
    bool is_current = plan_is_of(plan, job) && !restorer->backup->is_stopped;
    if (is_current && (plan->is_ready || procedure_is_running(&restorer->plan_loader)))
        return;
    procedure_cancel(&restorer->plan_loader);
    if (procedure_is_running(&restorer->plan_loader) || restorer->copy_count > 0 ||
        restorer->wave.items != NULL || restorer->groups != NULL)
        return;
    plan_free(plan);
    plan->job = *job;
    if (plan_is_of(plan, job) && !restorer->backup->is_stopped)
        procedure_start(&restorer->plan_loader, restorer->broker->executor, plan_load_run, NULL);
}

void plan_free(struct restore_plan *plan)
{
    checkpoint_extents_done(&plan->extents);
    checkpoint_free(plan->checkpoint);
    checkpoint_extents_done(&plan->origin_extents);
    checkpoint_free(plan->origin_checkpoint);
    if (plan->image != NULL)
        catalog_free(plan->image);
    memory_free(plan->entries);
    *plan = (struct restore_plan){.job = plan->job};
}
