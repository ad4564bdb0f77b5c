/* SPDX-License-Identifier: Apache-2.0 */
/* One sweep:
 *
 *   survey -> read the newest -> remove checkpoints -> mark -> list -> remove objects
 *
 * Any error ends it, because an object that was not marked looks like garbage.
 *
 * A prune is a sweep that waits neither for a complete round nor for the grace. Rounds pause
 * meanwhile, so no tail is on its way. Nor is an object that a removed checkpoint has named. */
#include "backup/collector/collector.h"

#include "backup/collector/marking.h"
#include "backup/collector/thinning.h"
#include "backup/gaps.h"
#include "backup/listing.h"
#include "backup/restore.h"
#include "backup/rounds.h"
#include "backup/survey.h"
#include "backup/transfers.h"
#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/note_check.h"
#include "handle/cluster/clock_state.h"

#include <stdlib.h>

enum { REMOVALS_AT_ONCE = 8, LOOK_MS_MAX = 3600 * 1000, LOOKS_PER_GRACE = 4, PRUNE_LOOK_MS = 20 };

struct garbage {
    struct uuid id;
    enum object_kind kind;
};

struct sweep {
    struct procedure procedure;
    struct backup *backup;
    struct uuid generation;
    struct thinning thinning;
    struct failure failure;
    struct backup_survey survey;
    const struct surveyed_generation *own;
    struct checkpoint_name newest;
    bool *kept;                   /* For each checkpoint of `own`. */
    struct checkpoint_name *read; /* Those to mark from. */
    struct marking marking;
    struct collector_prune *prune; /* May be NULL. */
    struct marking released;       /* By the checkpoints that a prune removes. */
    int64_t newest_stored_ms;      /* By the bucket's clock. */
    ARRAY(struct garbage) garbage;
};

struct collector {
    struct backup *backup;
    struct timer timer;
    int64_t due_ms;   /* Monotonic. */
    int64_t asked_ms; /* Wall clock: the backup must be current as of then. 0: not asked. */
    char swept[CHECKPOINT_NAME_BYTES]; /* The newest checkpoint of the last complete sweep. */
    struct sweep sweep;
    struct collector_prune *prune; /* It waits or runs. May be NULL. */
};

static int64_t grace_ms(const struct backup *backup)
{
    return config_node_number(backup->broker->config, "topicfs.backup.grace.ms");
}

/* A restore may take pieces of a checkpoint that the sweep is about to remove. */
static bool may_sweep(const struct backup *backup)
{
    struct checkpoint_name restored;
    return !backup->is_stopped && !uuid_is_zero(&backup->generation) &&
           broker_controller_id(backup->broker) == backup->broker->node_id &&
           !restore_checkpoint(backup->broker->catalog, &restored);
}

/* Returns the error of a step, or INTERRUPTED if this node may no longer sweep. */
static enum error sweep_error(const struct sweep *sweep, enum error error)
{
    const struct backup *backup = sweep->backup;
    bool may_go_on = may_sweep(backup) && uuid_equals(&backup->generation, &sweep->generation);
    return may_go_on ? error : ERROR_INTERRUPTED;
}

static void prune_end(struct collector *collector, const struct failure *failure)
{
    struct collector_prune *prune = collector->prune;
    collector->prune = NULL;
    (void)rounds_pause(collector->backup, false);
    prune->failure = *failure;
    prune->is_running = false;
}

static enum error key_remove_await(struct procedure *self, struct sweep *sweep, const char *key)
{
    struct bucket_request request;
    struct failure failure;
    if (sweep_error(sweep, ERROR_NONE) != ERROR_NONE)
        return ERROR_INTERRUPTED;
    bucket_request_init(&request, sweep->backup->bucket, BUCKET_REMOVE, key);
    enum error error = transfer_await(self, &request, &failure);
    if (sweep->failure.code == ERROR_NONE)
        sweep->failure = failure;
    return sweep_error(sweep, error);
}

/* ---- objects ---- */

static enum error garbage_remove_await(struct procedure *self, void *context, size_t index)
{
    struct sweep *sweep = context;
    char key[BUCKET_KEY_BYTES];
    ASSERT(!id_set_has(&sweep->marking.named, &sweep->garbage.items[index].id));
    object_key(sweep->garbage.items[index].kind, &sweep->generation,
               &sweep->garbage.items[index].id, key);
    return key_remove_await(self, sweep, key);
}

/* After the bucket's clock was set back, objects on their way look older than the checkpoint. */
static int64_t not_in_future(const struct sweep *sweep, int64_t stored_ms)
{
    int64_t latest_ms =
        executor_expiry_clock_ms(sweep->backup->broker->executor) + sweep->thinning.grace_ms / 4;
    return stored_ms < latest_ms ? stored_ms : latest_ms;
}

static bool may_be_on_its_way(const struct sweep *sweep, const struct bucket_entry *entry,
                              const struct garbage *garbage)
{
    if (sweep->prune != NULL &&
        (garbage->kind == OBJECT_TAIL || id_set_has(&sweep->released.named, &garbage->id)))
        return false;
    return entry->modified_ms > sweep->newest_stored_ms - sweep->thinning.grace_ms;
}

/* Checkpoints are listed first. Ages count up to the newest one that was marked, and by the
 * bucket's clock alone: a younger object may belong to a checkpoint or a manifest on its way. */
static enum error look_at_object(struct sweep *sweep, const struct bucket_entry *entry)
{
    char newest[BUCKET_KEY_BYTES];
    struct uuid generation;
    struct garbage garbage;
    if (!object_key_read(entry->key, &garbage.kind, &generation, &garbage.id)) {
        checkpoint_key(&sweep->newest, newest);
        if (strcmp(entry->key, newest) == 0)
            sweep->newest_stored_ms = not_in_future(sweep, entry->modified_ms);
        return ERROR_NONE;
    }
    if (may_be_on_its_way(sweep, entry, &garbage) || id_set_has(&sweep->marking.named, &garbage.id))
        return ERROR_NONE;
    if (!array_push(&sweep->garbage, garbage))
        return ERROR_OUT_OF_MEMORY;
    if (sweep->prune != NULL)
        sweep->prune->bytes += entry->size;
    return ERROR_NONE;
}

static enum error garbage_list_await(struct procedure *self, struct sweep *sweep)
{
    struct bucket_listing listing = {.bucket = sweep->backup->bucket};
    const struct bucket_entry *entry;
    object_hex(&sweep->generation, listing.folder);
    listing.folder[OBJECT_HEX_BYTES - 1] = '/';
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        enum error error = look_at_object(sweep, entry);
        if (error != ERROR_NONE)
            bucket_listing_fail(&listing, error);
    }
    return bucket_listing_end(&listing, &sweep->failure);
}

/* A cluster that was restored from this generation may use its pieces. It only drops them later,
 * so one checkpoint a slot is enough. */
static bool may_borrow(const struct sweep *sweep, const struct surveyed_generation *other,
                       uint32_t index)
{
    const struct checkpoint_name *names = other->checkpoints;
    uint32_t count = other->checkpoint_count;
    bool is_later = uuid_equals(&other->generation.parent, &sweep->generation) ||
                    names[index].time_ms >= sweep->own->generation.created_ms;
    return is_later && (index == 0 || index == count - 1 ||
                        thinning_is_last_of_slot(sweep->thinning, names, count, index));
}

/* Of the checkpoint that a restore takes, or else of the last one. */
static int64_t newest_whole_ms(const struct surveyed_generation *own)
{
    for (uint32_t i = own->checkpoint_count; i-- > 0;)
        if (own->checkpoints[i].is_whole)
            return own->checkpoints[i].time_ms;
    return own->checkpoints[own->checkpoint_count - 1].time_ms;
}

static enum error objects_mark_await(struct procedure *self, struct sweep *sweep)
{
    const struct backup *backup = sweep->backup;
    uint32_t count = 0;
    for (uint32_t i = 0; i < sweep->survey.generation_count; i++) {
        const struct surveyed_generation *found = &sweep->survey.generations[i];
        for (uint32_t k = 0; k < found->checkpoint_count; k++)
            if (found == sweep->own ? sweep->kept[k] : may_borrow(sweep, found, k))
                sweep->read[count++] = found->checkpoints[k];
    }
    sweep->marking = (struct marking){.bucket = backup->bucket,
                                      .catalog = backup->broker->catalog,
                                      .generation = sweep->generation,
                                      .names = sweep->read,
                                      .name_count = count,
                                      .newest_ms = newest_whole_ms(sweep->own)};
    return marking_await(self, &sweep->marking, &sweep->failure);
}

/* ---- checkpoints ---- */

static enum error checkpoint_remove_await(struct procedure *self, void *context, size_t index)
{
    struct sweep *sweep = context;
    char key[BUCKET_KEY_BYTES];
    checkpoint_key(&sweep->own->checkpoints[index], key);
    return sweep->kept[index] ? ERROR_NONE : key_remove_await(self, sweep, key);
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(((const struct checkpoint_name *)a)->text,
                  ((const struct checkpoint_name *)b)->text);
}

/* Marks the objects of the checkpoints that a prune removes. */
static enum error released_mark_await(struct procedure *self, struct sweep *sweep)
{
    const struct backup *backup = sweep->backup;
    struct collector_prune *prune = sweep->prune;
    uint32_t last = sweep->own->checkpoint_count - 1;
    prune->newest = sweep->newest;
    for (uint32_t i = 0; i < last; i++) {
        const struct checkpoint_name *name = &sweep->own->checkpoints[i];
        if (!sweep->kept[i])
            sweep->read[prune->checkpoints++] = *name;
    }
    sweep->released = (struct marking){.bucket = backup->bucket,
                                       .generation = sweep->generation,
                                       .names = sweep->read,
                                       .name_count = prune->checkpoints,
                                       .newest_ms = INT64_MAX};
    return marking_await(self, &sweep->released, &sweep->failure);
}

/* The next round builds on the newest checkpoint, and a restore takes the newest whole one. */
static bool keeps_newest(const struct sweep *sweep)
{
    uint32_t count = sweep->own->checkpoint_count, whole_end = count;
    while (whole_end > 0 && !sweep->own->checkpoints[whole_end - 1].is_whole)
        whole_end--;
    return sweep->kept[count - 1] && (whole_end == 0 || sweep->kept[whole_end - 1]);
}

static void kept_choose(struct sweep *sweep, const struct checkpoint *newest)
{
    const struct surveyed_generation *own = sweep->own;
    int64_t before_ms = sweep->prune != NULL ? sweep->prune->before_ms : 0;
    int64_t whole_ms = newest_whole_ms(own);
    bool is_ahead =
        catalog_note_find(sweep->backup->broker->catalog, catalog_cluster_note(NOTE_AHEAD)) != NULL;
    thinning_choose(sweep->thinning, own->checkpoints, own->checkpoint_count, sweep->kept);
    for (uint32_t i = 0; i + 1 < own->checkpoint_count; i++)
        sweep->kept[i] &=
            own->checkpoints[i].time_ms >= before_ms || own->checkpoints[i].time_ms == whole_ms;
    /* No round has compared these with the logs yet. */
    struct gaps gaps = gaps_of(sweep->backup->broker->catalog);
    for (uint32_t i = 0; i < own->checkpoint_count; i++)
        sweep->kept[i] |= gaps_have(&gaps, own->checkpoints[i].time_ms);
    for (uint32_t i = 0; i < newest->gone_count; i++) {
        const struct checkpoint_gone *gone = &newest->gone[i];
        const struct checkpoint_name *last = bsearch(
            &gone->last, own->checkpoints, own->checkpoint_count, sizeof *last, name_compare);
        if (last != NULL &&
            (last->time_ms >= before_ms || (is_ahead && checkpoint_gone_is_partition(gone))))
            sweep->kept[last - own->checkpoints] = true;
    }
    ASSERT(keeps_newest(sweep));
}

static enum error own_find(struct sweep *sweep, struct arena *arena)
{
    size_t all = 0;
    for (uint32_t i = 0; i < sweep->survey.generation_count; i++) {
        const struct surveyed_generation *found = &sweep->survey.generations[i];
        all += found->checkpoint_count;
        if (uuid_equals(&found->generation.id, &sweep->generation))
            sweep->own = found;
    }
    if (sweep->own == NULL || sweep->own->checkpoint_count == 0)
        return failure_because(&sweep->failure, ERROR_NOT_FOUND,
                               "the bucket has no checkpoint of this cluster");
    sweep->kept = arena_allocate_array(arena, sweep->own->checkpoint_count, sizeof *sweep->kept);
    sweep->read = arena_allocate_array(arena, all, sizeof *sweep->read);
    return sweep->kept == NULL || sweep->read == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error checkpoints_choose_await(struct procedure *self, struct sweep *sweep)
{
    enum error error = backup_survey_await(self, &sweep->survey, &sweep->failure);
    if (error == ERROR_NONE)
        error = notes_check_backup(sweep->backup->broker->catalog, &sweep->failure);
    if (error == ERROR_NONE)
        error = sweep_error(sweep, own_find(sweep, &self->arena));
    if (error != ERROR_NONE)
        return error;
    struct checkpoint *newest;
    sweep->newest = sweep->own->checkpoints[sweep->own->checkpoint_count - 1];
    error = checkpoint_load_await(self, sweep->backup->bucket, &sweep->newest, &newest,
                                  &sweep->failure);
    if (error == ERROR_NONE)
        kept_choose(sweep, newest);
    checkpoint_free(newest);
    return error;
}

/* ---- one sweep ---- */

static void result_tell(struct collector *collector, enum error error)
{
    struct sweep *sweep = &collector->sweep;
    struct backup *backup = collector->backup;
    if (error == ERROR_NONE) {
        collector->due_ms = executor_monotonic_ms(backup->broker->executor) + grace_ms(backup);
        memcpy(collector->swept, sweep->newest.text, sizeof collector->swept);
        backup_trouble(backup, BACKUP_JOB_COLLECTION, NULL);
    } else if (error == ERROR_INTERRUPTED) {
        sweep->failure = (struct failure){ERROR_NOT_CONTROLLER, "the prune was interrupted"};
    } else {
        (void)failure_at(&sweep->failure, error, "remove old objects");
        backup_trouble(backup, BACKUP_JOB_COLLECTION, &sweep->failure);
    }
    if (sweep->prune != NULL)
        prune_end(collector, &sweep->failure);
}

static void sweep_run(struct procedure *self)
{
    struct collector *collector = container_of(self, struct collector, sweep.procedure);
    struct sweep *sweep = &collector->sweep;
    enum error error = sweep_error(sweep, checkpoints_choose_await(self, sweep));
    if (error == ERROR_NONE && sweep->prune != NULL)
        error = sweep_error(sweep, released_mark_await(self, sweep));
    if (error == ERROR_NONE)
        error = each_await(self, sweep->own->checkpoint_count, REMOVALS_AT_ONCE,
                           checkpoint_remove_await, sweep);
    if (error == ERROR_NONE)
        error = sweep_error(sweep, objects_mark_await(self, sweep));
    if (error == ERROR_NONE)
        error = sweep_error(sweep, garbage_list_await(self, sweep));
    if (error == ERROR_NONE)
        error =
            each_await(self, sweep->garbage.count, REMOVALS_AT_ONCE, garbage_remove_await, sweep);
    result_tell(collector, error);
    backup_survey_done(&sweep->survey);
    id_set_done(&sweep->released.named);
    id_set_done(&sweep->marking.named);
    array_free(&sweep->garbage);
}

/* ---- when ---- */

static void sweep_begin(struct collector *collector)
{
    struct backup *backup = collector->backup;
    collector->sweep = (struct sweep){
        .backup = backup,
        .prune = collector->prune,
        .generation = backup->generation,
        .thinning.grace_ms = grace_ms(backup),
        .thinning.keep_ms = config_node_number(backup->broker->config, "topicfs.backup.keep.ms"),
        .survey.bucket = backup->bucket};
    collector->asked_ms = 0;
    procedure_start(&collector->sweep.procedure, backup->broker->executor, sweep_run, NULL);
}

static void look_later(struct collector *collector)
{
    int64_t delay_ms =
        collector->prune != NULL ? PRUNE_LOOK_MS : grace_ms(collector->backup) / LOOKS_PER_GRACE;
    executor_timer_start(collector->backup->broker->executor, &collector->timer,
                         delay_ms < LOOK_MS_MAX ? delay_ms : LOOK_MS_MAX);
}

static void prune_look(struct collector *collector)
{
    enum { PRUNE_UNCERTAINTY_MS = 60000 };
    struct backup *backup = collector->backup;
    struct checkpoint_name restored;
    struct failure failure = {0};
    if (restore_checkpoint(backup->broker->catalog, &restored))
        (void)failure_because(&failure, ERROR_INVALID_REQUEST,
                              "nothing is removed during a restore");
    else if (!may_sweep(backup))
        (void)failure_because(&failure, ERROR_NOT_CONTROLLER,
                              "the controller has not opened the backup: see .health");
    else if (collector->prune->before_ms > 0 &&
             clock_uncertainty_ms(backup->broker) > PRUNE_UNCERTAINTY_MS)
        (void)failure_because(
            &failure, ERROR_INVALID_REQUEST,
            "the controller doubts its clock, so --before could remove too much: see .health");
    if (failure.code != ERROR_NONE)
        prune_end(collector, &failure);
    else if (rounds_pause(backup, true))
        sweep_begin(collector);
}

void collector_prune_start(struct backup *backup, struct collector_prune *prune)
{
    struct collector *collector = backup->collector;
    if (collector == NULL) {
        (void)failure_because(&prune->failure, ERROR_READ_ONLY,
                              "the backup is read-only for this cluster");
    } else if (collector->prune != NULL) {
        (void)failure_because(&prune->failure, ERROR_NOT_CONTROLLER, "another prune is running");
    } else {
        prune->is_running = true;
        collector->prune = prune;
        look_later(collector);
    }
}

/* A sweep waits for a round that began after it was due. Else a round under way might name an old
 * manifest that the catalog has just replaced, and that no checkpoint has yet. */
static void look(struct timer *timer)
{
    struct collector *collector = container_of(timer, struct collector, timer);
    struct backup *backup = collector->backup;
    struct executor *executor = backup->broker->executor;
    const struct backup_status *status = &backup->service.status;
    look_later(collector);
    if (procedure_is_running(&collector->sweep.procedure))
        return;
    if (collector->prune != NULL) {
        prune_look(collector);
        return;
    }
    /* Objects that are missing may be on their way back, with manifests that name others. */
    if (!may_sweep(backup) || status->troubles[BACKUP_JOB_CHECK].code == ERROR_NOT_FOUND) {
        collector->asked_ms = 0;
        backup_trouble(backup, BACKUP_JOB_COLLECTION, NULL);
        return;
    }
    if (executor_monotonic_ms(executor) < collector->due_ms ||
        strcmp(status->checkpoint, collector->swept) == 0)
        return;
    int64_t now_ms = executor_wall_clock_ms(executor);
    /* Checkpoints age by the time of the newest one, which a doubted clock has stamped. */
    if (backup->broker->clock != NULL && backup->broker->clock->doubt != CLOCK_DOUBT_NONE)
        return;
    if (collector->asked_ms == 0 || collector->asked_ms > now_ms)
        collector->asked_ms = now_ms;
    else if (status->current_ms >= collector->asked_ms)
        sweep_begin(collector);
}

static void collector_make(struct backup *backup)
{
    if (backup->bucket->is_read_only)
        return;
    backup->collector = memory_new(sizeof *backup->collector);
    *backup->collector = (struct collector){.backup = backup, .timer.fire = look};
}

static void collector_start(struct backup *backup)
{
    if (backup->collector != NULL)
        look_later(backup->collector);
}

static void collector_stop(struct backup *backup)
{
    if (backup->collector == NULL)
        return;
    executor_timer_stop(backup->broker->executor, &backup->collector->timer);
    struct sweep *sweep = &backup->collector->sweep;
    bool is_pruning = procedure_is_running(&sweep->procedure) && sweep->prune != NULL;
    if (backup->collector->prune != NULL && !is_pruning)
        prune_look(backup->collector);
    procedure_cancel(&sweep->procedure);
}

static bool collector_idle(const struct backup *backup)
{
    return backup->collector == NULL || !procedure_is_running(&backup->collector->sweep.procedure);
}

static void collector_free(struct backup *backup)
{
    memory_free(backup->collector);
    backup->collector = NULL;
}

const struct backup_part collector_part = {.make = collector_make,
                                           .start = collector_start,
                                           .stop = collector_stop,
                                           .idle = collector_idle,
                                           .free = collector_free};
