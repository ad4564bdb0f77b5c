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
#include "base/memory.h"

#include <stdlib.h>

enum { REMOVALS_AT_ONCE = 8, LOOK_MS_MAX = 3600 * 1000, LOOKS_PER_GRACE = 4, PRUNE_LOOK_MS = 20 };

struct garbage {
    struct uuid id;
    enum object_kind kind;
};

struct sweep {
    struct collector *collector;
    struct uuid generation;
    struct thinning thinning;
    enum error error;
    struct failure failure;
    struct backup_survey survey;
    const struct surveyed_generation *own;
    struct checkpoint_load newest;
    bool *kept;                   /* For each checkpoint of `own`. */
    struct checkpoint_name *read; /* Those to mark from. */
    struct marking marking;
    struct collector_prune *prune; /* May be NULL. */
    struct marking released;       /* By the checkpoints that a prune removes. */
    struct bucket_listing listing;
    int64_t newest_stored_ms; /* By the bucket's clock. */
    struct garbage *garbage;
    size_t garbage_count, garbage_capacity;
    struct bucket_request removals[REMOVALS_AT_ONCE];
    uint32_t removing;
    size_t next_removal;
    bool (*next_key)(struct sweep *sweep, char ret_key[BUCKET_KEY_BYTES]);
    void (*after_removals)(struct sweep *sweep);
};

struct collector {
    struct backup *backup;
    struct timer timer;
    int64_t due_ms;   /* Monotonic. */
    int64_t asked_ms; /* Wall clock: the backup must be current as of then. 0: not asked. */
    char swept[CHECKPOINT_NAME_BYTES]; /* The newest checkpoint of the last complete sweep. */
    struct sweep *sweep;               /* NULL: none runs. */
    struct collector_prune *prune;     /* It waits or runs. May be NULL. */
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

/* False: the sweep has to end. */
static bool goes_on(struct sweep *sweep, enum error error, const struct failure *failure)
{
    const struct backup *backup = sweep->collector->backup;
    if (sweep->error != ERROR_NONE)
        return false;
    if (!may_sweep(backup) || !uuid_equals(&backup->generation, &sweep->generation))
        error = ERROR_INTERRUPTED;
    else if (error != ERROR_NONE && failure != NULL)
        sweep->failure = *failure;
    sweep->error = error;
    return error == ERROR_NONE;
}

static void prune_end(struct collector *collector, const struct failure *failure)
{
    struct collector_prune *prune = collector->prune;
    collector->prune = NULL;
    (void)rounds_pause(collector->backup, false);
    prune->failure = *failure;
    prune->is_running = false;
}

static void sweep_end(struct sweep *sweep)
{
    struct collector *collector = sweep->collector;
    struct backup *backup = collector->backup;
    if (sweep->error == ERROR_NONE) {
        collector->due_ms = executor_monotonic_ms(backup->broker->executor) + grace_ms(backup);
        memcpy(collector->swept, sweep->newest.name.text, sizeof collector->swept);
        backup_trouble(backup, BACKUP_JOB_COLLECTION, NULL);
    } else if (sweep->error != ERROR_INTERRUPTED) {
        (void)failure_at(&sweep->failure, sweep->error, "remove old objects");
        backup_trouble(backup, BACKUP_JOB_COLLECTION, &sweep->failure);
    }
    if (sweep->error == ERROR_INTERRUPTED)
        sweep->failure = (struct failure){ERROR_NOT_CONTROLLER, "the prune was interrupted"};
    if (sweep->prune != NULL)
        prune_end(collector, &sweep->failure);
    backup_survey_done(&sweep->survey);
    marking_done(&sweep->released);
    marking_done(&sweep->marking);
    memory_free(sweep->kept);
    memory_free(sweep->read);
    memory_free(sweep->garbage);
    memory_free(sweep);
    collector->sweep = NULL;
}

/* ---- removing ---- */

static void removed(struct bucket_request *request);

static void removal_start(struct sweep *sweep, struct bucket_request *request)
{
    char key[BUCKET_KEY_BYTES];
    if (sweep->error != ERROR_NONE || !sweep->next_key(sweep, key))
        return;
    bucket_request_init(request, sweep->collector->backup->bucket, BUCKET_REMOVE, key);
    request->context = sweep;
    request->done = removed;
    sweep->removing++;
    bucket_start(request);
}

static void removals_settle(struct sweep *sweep)
{
    if (sweep->removing > 0)
        return;
    if (sweep->error == ERROR_NONE)
        sweep->after_removals(sweep);
    else
        sweep_end(sweep);
}

static void removed(struct bucket_request *request)
{
    struct sweep *sweep = request->context;
    sweep->removing--;
    (void)goes_on(sweep, request->error, &request->failure);
    bucket_request_done(request);
    removal_start(sweep, request);
    removals_settle(sweep);
}

static void remove_all(struct sweep *sweep, bool (*next_key)(struct sweep *, char *),
                       void (*after)(struct sweep *))
{
    sweep->next_removal = 0;
    sweep->next_key = next_key;
    sweep->after_removals = after;
    for (size_t i = 0; i < REMOVALS_AT_ONCE; i++)
        removal_start(sweep, &sweep->removals[i]);
    removals_settle(sweep);
}

/* ---- objects ---- */

static bool next_garbage(struct sweep *sweep, char ret_key[BUCKET_KEY_BYTES])
{
    if (sweep->next_removal == sweep->garbage_count)
        return false;
    const struct garbage *garbage = &sweep->garbage[sweep->next_removal++];
    object_key(garbage->kind, &sweep->generation, &garbage->id, ret_key);
    return true;
}

/* After the bucket's clock was set back, objects on their way look older than the checkpoint. */
static int64_t not_in_future(const struct sweep *sweep, int64_t stored_ms)
{
    int64_t latest_ms = executor_wall_clock_ms(sweep->collector->backup->broker->executor) +
                        sweep->thinning.grace_ms / 4;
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
static enum error look_at_object(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct sweep *sweep = container_of(listing, struct sweep, listing);
    char newest[BUCKET_KEY_BYTES];
    struct uuid generation;
    struct garbage garbage;
    if (!object_key_read(entry->key, &garbage.kind, &generation, &garbage.id)) {
        checkpoint_key(&sweep->newest.name, newest);
        if (strcmp(entry->key, newest) == 0)
            sweep->newest_stored_ms = not_in_future(sweep, entry->modified_ms);
        return ERROR_NONE;
    }
    if (may_be_on_its_way(sweep, entry, &garbage) || id_set_has(&sweep->marking.named, &garbage.id))
        return ERROR_NONE;
    if (sweep->garbage_count == sweep->garbage_capacity) {
        size_t capacity = 2 * sweep->garbage_capacity + 16;
        struct garbage *more = memory_resize(sweep->garbage, capacity * sizeof *more);
        if (more == NULL)
            return ERROR_OUT_OF_MEMORY;
        sweep->garbage = more;
        sweep->garbage_capacity = capacity;
    }
    sweep->garbage[sweep->garbage_count++] = garbage;
    if (sweep->prune != NULL)
        sweep->prune->bytes += entry->size;
    return ERROR_NONE;
}

static void objects_listed(struct bucket_listing *listing)
{
    struct sweep *sweep = container_of(listing, struct sweep, listing);
    (void)goes_on(sweep, listing->error, &listing->failure);
    remove_all(sweep, next_garbage, sweep_end);
}

static void objects_marked(struct marking *marking)
{
    struct sweep *sweep = container_of(marking, struct sweep, marking);
    if (!goes_on(sweep, marking->error, &marking->failure)) {
        sweep_end(sweep);
        return;
    }
    sweep->listing = (struct bucket_listing){
        .bucket = marking->bucket, .each = look_at_object, .done = objects_listed};
    object_hex(&sweep->generation, sweep->listing.folder);
    sweep->listing.folder[OBJECT_HEX_BYTES - 1] = '/';
    bucket_listing_start(&sweep->listing);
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

static void objects_mark(struct sweep *sweep)
{
    const struct backup *backup = sweep->collector->backup;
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
                                      .newest_ms = newest_whole_ms(sweep->own),
                                      .done = objects_marked};
    marking_start(&sweep->marking);
}

/* ---- checkpoints ---- */

static bool next_checkpoint(struct sweep *sweep, char ret_key[BUCKET_KEY_BYTES])
{
    while (sweep->next_removal < sweep->own->checkpoint_count && sweep->kept[sweep->next_removal])
        sweep->next_removal++;
    if (sweep->next_removal == sweep->own->checkpoint_count)
        return false;
    checkpoint_key(&sweep->own->checkpoints[sweep->next_removal++], ret_key);
    return true;
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(((const struct checkpoint_name *)a)->text,
                  ((const struct checkpoint_name *)b)->text);
}

static void released_marked(struct marking *marking)
{
    struct sweep *sweep = container_of(marking, struct sweep, released);
    (void)goes_on(sweep, marking->error, &marking->failure);
    remove_all(sweep, next_checkpoint, objects_mark);
}

/* False: the prune removes no checkpoint. */
static bool released_mark(struct sweep *sweep)
{
    const struct backup *backup = sweep->collector->backup;
    struct collector_prune *prune = sweep->prune;
    uint32_t last = sweep->own->checkpoint_count - 1;
    prune->newest = sweep->newest.name;
    for (uint32_t i = 0; i < last; i++) {
        const struct checkpoint_name *name = &sweep->own->checkpoints[i];
        if (!sweep->kept[i])
            sweep->read[prune->checkpoints++] = *name;
    }
    sweep->released = (struct marking){.bucket = backup->bucket,
                                       .generation = sweep->generation,
                                       .names = sweep->read,
                                       .name_count = prune->checkpoints,
                                       .newest_ms = INT64_MAX,
                                       .done = released_marked};
    if (prune->checkpoints > 0)
        marking_start(&sweep->released);
    return prune->checkpoints > 0;
}

static void kept_choose(struct sweep *sweep, const struct checkpoint *newest)
{
    const struct surveyed_generation *own = sweep->own;
    int64_t before_ms = sweep->prune != NULL ? sweep->prune->before_ms : 0;
    int64_t whole_ms = newest_whole_ms(own);
    bool is_ahead = catalog_note_find(sweep->collector->backup->broker->catalog,
                                      catalog_cluster_note(NOTE_AHEAD)) != NULL;
    thinning_choose(sweep->thinning, own->checkpoints, own->checkpoint_count, sweep->kept);
    for (uint32_t i = 0; i + 1 < own->checkpoint_count; i++)
        sweep->kept[i] &=
            own->checkpoints[i].time_ms >= before_ms || own->checkpoints[i].time_ms == whole_ms;
    /* No round has compared these with the logs yet. */
    struct gaps gaps = gaps_of(sweep->collector->backup->broker->catalog);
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
}

static void newest_loaded(struct checkpoint_load *load)
{
    struct sweep *sweep = container_of(load, struct sweep, newest);
    if (goes_on(sweep, load->error, &load->failure))
        kept_choose(sweep, load->checkpoint);
    checkpoint_free(load->checkpoint);
    if (sweep->error != ERROR_NONE || sweep->prune == NULL || !released_mark(sweep))
        remove_all(sweep, next_checkpoint, objects_mark);
}

static enum error own_find(struct sweep *sweep)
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
    sweep->kept = memory_allocate_array(sweep->own->checkpoint_count, sizeof *sweep->kept);
    sweep->read = memory_allocate_array(all, sizeof *sweep->read);
    return sweep->kept == NULL || sweep->read == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static void surveyed(struct backup_survey *survey)
{
    struct sweep *sweep = container_of(survey, struct sweep, survey);
    if (!goes_on(sweep, survey->error, &survey->failure) ||
        !goes_on(sweep, own_find(sweep), NULL)) {
        sweep_end(sweep);
        return;
    }
    sweep->newest =
        (struct checkpoint_load){.bucket = survey->bucket,
                                 .name = sweep->own->checkpoints[sweep->own->checkpoint_count - 1],
                                 .done = newest_loaded};
    checkpoint_load_start(&sweep->newest);
}

/* ---- when ---- */

static void sweep_begin(struct collector *collector)
{
    struct backup *backup = collector->backup;
    struct sweep *sweep = memory_allocate(sizeof *sweep);
    if (sweep == NULL)
        return; /* The next look tries again. */
    sweep->collector = collector;
    sweep->prune = collector->prune;
    sweep->generation = backup->generation;
    sweep->thinning = (struct thinning){
        .grace_ms = grace_ms(backup),
        .keep_ms = config_node_number(backup->broker->config, "topicfs.backup.keep.ms")};
    sweep->survey = (struct backup_survey){.bucket = backup->bucket, .done = surveyed};
    collector->sweep = sweep;
    collector->asked_ms = 0;
    backup_survey_start(&sweep->survey);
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
    struct backup *backup = collector->backup;
    struct checkpoint_name restored;
    struct failure failure = {0};
    if (restore_checkpoint(backup->broker->catalog, &restored))
        (void)failure_because(&failure, ERROR_INVALID_REQUEST,
                              "nothing is removed during a restore");
    else if (!may_sweep(backup))
        (void)failure_because(&failure, ERROR_NOT_CONTROLLER,
                              "the controller has not opened the backup: see .health");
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
    if (collector->sweep != NULL)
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
    if (collector->asked_ms == 0 || collector->asked_ms > now_ms)
        collector->asked_ms = now_ms;
    else if (status->current_ms >= collector->asked_ms)
        sweep_begin(collector);
}

static enum error collector_make(struct backup *backup)
{
    if (backup->bucket->is_read_only)
        return ERROR_NONE;
    backup->collector = memory_allocate(sizeof *backup->collector);
    if (backup->collector == NULL)
        return ERROR_OUT_OF_MEMORY;
    *backup->collector = (struct collector){.backup = backup, .timer.fire = look};
    return ERROR_NONE;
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
    struct sweep *sweep = backup->collector->sweep;
    if (backup->collector->prune != NULL && (sweep == NULL || sweep->prune == NULL))
        prune_look(backup->collector);
    if (sweep == NULL)
        return;
    backup_survey_cancel(&sweep->survey);
    checkpoint_load_cancel(&sweep->newest);
    marking_cancel(&sweep->marking);
    marking_cancel(&sweep->released);
    bucket_listing_cancel(&sweep->listing);
    for (size_t i = 0; i < REMOVALS_AT_ONCE; i++)
        bucket_cancel(&sweep->removals[i]);
}

static bool collector_idle(const struct backup *backup)
{
    return backup->collector == NULL || backup->collector->sweep == NULL;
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
