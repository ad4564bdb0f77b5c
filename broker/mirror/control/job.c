/* SPDX-License-Identifier: Apache-2.0 */
/* Starts and cancels a job's procedure and its passes, and does the routine between orders. */
#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/restoring.h"
#include "mirror/control/order.h"

enum {
    DISCOVERY_MS = 2000,
    DISCOVERY_MS_PER_TOPIC = 3, /* Each discovery lists all topics of the source. */
    AFTER_SWITCH_MS = 3000,
    PASS_REST_FACTOR = 5, /* A long pass is followed by a longer rest. */
    PASS_REST_MAX_MS = 300000,
    GROUPS_REST_MS = 10000, /* Only a pass that took longer rests longer. */
};

static const int64_t pass_interval_ms[MIRROR_PASS_KINDS] = {
    [MIRROR_PASS_GROUPS] = 2000, [MIRROR_PASS_SECURITY] = 5000, [MIRROR_PASS_SCHEMAS] = 5000};

const struct catalog_topic *mirror_job_topic_next(const struct mirror_job *job,
                                                  const struct catalog_topic *after,
                                                  struct mirrored_topic *ret_note)
{
    const struct catalog *catalog = job->broker->catalog;
    do
        after = catalog_topic_next(catalog, after == NULL ? SLICE_NULL : slice_of(after->name));
    while (after != NULL && mirror_own_topic(job, after->name, ret_note) == NULL);
    return after;
}

static const char *stored_note(const struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES];
    return catalog_note_find(job->broker->catalog,
                             mirror_note(NOTE_MIRROR, job->definition.name, kind));
}

bool mirror_job_load(struct mirror_job *job)
{
    char name[MIRROR_NAME_BYTES];
    const char *note = stored_note(job);
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++)
        ASSERT(!procedure_is_running(&job->passes[i].pass.procedure));
    memcpy(name, job->definition.name, sizeof name);
    if (!mirror_definition_find(job->broker->catalog, name, &job->definition))
        mirror_definition_init(&job->definition, slice_of(name));
    memory_free(job->note);
    job->note = note == NULL ? NULL : memory_copy_text(note, strlen(note));
    mirror_contact_load(job);
    return note == NULL || job->note != NULL;
}

enum error mirror_job_connect(struct mirror_job *job)
{
    struct failure failure = {0};
    if (job->source != NULL)
        return ERROR_NONE;
    /* A start judges another cluster by its topics. */
    bool takes_any = job->order != NULL && job->order->verb == MIRROR_START;
    enum error error =
        mirror_source_take(job->control->mirrors, job->definition.client,
                           takes_any ? "" : job->definition.cluster_id, &job->source, &failure);
    if (error == ERROR_NONE) {
        (void)snprintf(job->address, sizeof job->address, "%s", job->source->address);
    } else if (error != ERROR_PENDING) {
        job->source_failure = failure;
        job->has_looked = true;
    }
    return error;
}

/* ---- passes ---- */

static void text_replace(struct text *text, const struct text *with)
{
    text_done(text);
    if (with->size > 0)
        text_add_bytes(text, with->bytes, with->size);
}

static int64_t pass_rest_ms(const struct mirror_job_pass *run)
{
    int64_t least_ms = pass_interval_ms[run->pass.kind];
    int64_t took_ms = mirror_now_ms(run->job->control) - run->started_ms - run->pass.waited_ms;
    int64_t rest_ms = run->pass.error == ERROR_NONE ? PASS_REST_FACTOR * took_ms : took_ms;
    /* The age of the offsets decides how much is read twice after a disaster. */
    if (run->pass.kind == MIRROR_PASS_GROUPS && rest_ms > GROUPS_REST_MS)
        rest_ms = took_ms > GROUPS_REST_MS ? took_ms : GROUPS_REST_MS;
    /* One pass that met an outage, or a sleep of this machine, says little about the next. */
    if (rest_ms > 2 * run->rest_ms)
        rest_ms = 2 * run->rest_ms;
    if (rest_ms < least_ms || run->pass.kind == MIRROR_PASS_SCHEMAS) /* It paces itself. */
        return least_ms;
    return rest_ms < PASS_REST_MAX_MS ? rest_ms : PASS_REST_MAX_MS;
}

static void pass_ended(struct procedure *procedure)
{
    struct mirror_job_pass *run = container_of(procedure, struct mirror_job_pass, pass.procedure);
    const struct mirror_pass *pass = &run->pass;
    struct mirror_job *job = run->job;
    mirror_control_wake(job->control);
    if (mirror_job_is_cancelled(job))
        return;
    if (pass->error == ERROR_NONE || pass->doubts.kind_count > 0) {
        doubts_done(&run->doubts);
        doubts_add_all(&run->doubts, &pass->doubts);
    }
    if (pass->switching != NULL)
        return;
    run->has_run = true;
    run->whole_ms = pass->error == ERROR_NONE ? run->began_ms : run->whole_ms;
    run->has_collisions =
        pass->has_collisions || (run->has_collisions && pass->error != ERROR_NONE);
    run->rest_ms = pass_rest_ms(run);
    run->due_ms = mirror_now_ms(job->control) + run->rest_ms - pass->waited_ms;
    if (pass->error == ERROR_NONE || pass->count > run->count)
        run->count = pass->count;
    text_replace(&run->troubles, &pass->troubles);
    text_replace(&run->remarks, &pass->remarks);
    if (pass->error != ERROR_NONE && run->troubles.size == 0)
        text_add(&run->troubles, "groups, rules or schemas are not copied: %s\n",
                 error_text(pass->error));
    if (pass->error == ERROR_NONE && pass->offsets_ms > 0)
        job->groups_ms = pass->offsets_ms;
}

static const struct mirror_job *job_of(const struct mirror_pass *pass)
{
    return container_of(pass, struct mirror_job_pass, pass)->job;
}

static bool copies_topic(const struct mirror_pass *pass, struct slice name)
{
    const struct mirror_job *job = job_of(pass);
    const struct found_topic *found = mirror_found(&job->discovery.found, name);
    const char *text = (const char *)name.data;
    struct mirrored_topic note;
    if (mirror_own_topic(job, text, &note) != NULL)
        return !note.is_switched;
    if (found == NULL) /* It is newer than the last discovery, or the mirror leaves it out. */
        return mirror_wants_topic(job, name) && !client_topic_is_denied(job->source->broker, name);
    return found->verdict != FOUND_IGNORED &&
           (found->verdict != FOUND_SKIPPED || found->is_passing);
}

static bool is_compared(const struct mirror_pass *pass, const struct uuid *topic_id,
                        int32_t partition, int64_t *ret_ms)
{
    const struct mirror_place *place = mirror_place_of(job_of(pass)->control, topic_id, partition);
    *ret_ms = place->heard_ms;
    return place->is_verified;
}

void mirror_job_pass_start(struct mirror_job *job, enum mirror_pass_kind kind,
                           const struct uuid *switching, uint32_t count)
{
    struct mirror_job_pass *run = &job->passes[kind];
    ASSERT(switching == NULL || (job->order != NULL && job->order->verb == MIRROR_SWITCH));
    run->job = job;
    run->began_ms = mirror_wall_ms(job->control);
    run->started_ms = mirror_now_ms(job->control);
    run->pass.kind = kind;
    run->pass.mirrors = job->control->mirrors;
    run->pass.source = job->source;
    run->pass.definition = &job->definition;
    run->pass.is_urgent = job->order != NULL;
    run->pass.switching = switching;
    run->pass.switching_count = count;
    run->pass.is_forced = job->order != NULL && job->order->body.is_without_source;
    run->pass.copies_topic = copies_topic;
    run->pass.is_compared = is_compared;
    mirror_pass_start(&run->pass, &job->procedure, pass_ended);
}

bool mirror_job_passes_await(struct mirror_job *job)
{
    (void)children_await(&job->procedure);
    return mirror_job_check(job);
}

static void passes_schedule(struct mirror_job *job)
{
    if (job->source == NULL || job->definition.is_switched || !job->has_looked ||
        job->source_failure.code != ERROR_NONE)
        return;
    for (enum mirror_pass_kind kind = 0; kind < MIRROR_PASS_KINDS; kind++)
        if (!procedure_is_running(&job->passes[kind].pass.procedure) &&
            job->passes[kind].due_ms <= mirror_now_ms(job->control))
            mirror_job_pass_start(job, kind, NULL, 0);
}

/* ---- the routine ---- */

/* The restore of another topic must not hold up the mirror. */
static bool is_being_restored(const struct mirror_job *job)
{
    const struct catalog *catalog = job->broker->catalog;
    struct mirrored_topic note;
    if (catalog_note_find(catalog, catalog_cluster_note(NOTE_RESTORE)) == NULL)
        return false;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++)
            if (catalog_is_restoring(catalog, &own->id, i))
                return true;
    return catalog_restore_closes_all(catalog) || catalog_awaits_refill(catalog);
}

static bool source_follow_await(struct mirror_job *job)
{
    if (!mirror_discovery_await(job, job->discovery.found.count == 0 ? DISCOVER_ALL_SETTINGS : 0))
        return false;
    if (job->source_failure.code != ERROR_NONE)
        return true;
    if (!mirror_exposure_watch_await(job) || !mirror_topics_apply_await(job))
        return false;
    mirror_opened_update(job);
    mirror_drills_note_own(job);
    if (mirror_changes_await(job))
        (void)mirror_late_count_await(job); /* Without memory the next turn counts them. */
    return !mirror_job_is_cancelled(job);
}

/* The timer starts passes beside it, so that a slow discovery does not hold them up. */
static void routine_run(struct procedure *self)
{
    struct mirror_job *job = container_of(self, struct mirror_job, procedure);
    int64_t due_ms = 0;
    if (!mirror_job_check(job))
        return;
    do {
        mirror_contact_store(job);
        if (!mirror_changes_await(job))
            return;
        if (job->definition.is_paused || mirror_now_ms(job->control) < due_ms ||
            is_being_restored(job) || mirror_job_connect(job) != ERROR_NONE)
            continue;
        passes_schedule(job);
        if (!source_follow_await(job))
            return;
        job->has_looked = true;
        due_ms =
            mirror_now_ms(job->control) +
            (job->definition.is_switched ? AFTER_SWITCH_MS : DISCOVERY_MS) +
            (int64_t)catalog_topic_count(job->source->broker->catalog) * DISCOVERY_MS_PER_TOPIC;
        mirror_control_wake(job->control);
    } while (mirror_job_tick_await(job));
}

/* ---- the job ---- */

struct mirror_job *mirror_job_find(struct mirror_control *control, const char *name)
{
    list_each(struct mirror_job, job, &control->jobs, link)
        if (strcmp(job->definition.name, name) == 0)
            return job;
    return NULL;
}

void mirror_job_provide(struct mirror_control *control, const char *name)
{
    if (mirror_job_find(control, name) != NULL)
        return;
    struct mirror_job *job = memory_new(sizeof *job);
    job->control = control;
    job->broker = control->broker;
    mirror_definition_init(&job->definition, slice_of(name));
    if (list_empty(&control->jobs))
        control->rounds.leads_since_ms = mirror_now_ms(control);
    list_push(&control->jobs, &job->link);
}

static void job_free(struct mirror_job *job)
{
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++) {
        mirror_pass_done(&job->passes[i].pass);
        text_done(&job->passes[i].troubles);
        text_done(&job->passes[i].remarks);
        doubts_done(&job->passes[i].doubts);
    }
    mirror_findings_done(&job->discovery.found);
    text_done(&job->late_writes);
    doubts_done(&job->miss_doubts);
    doubts_done(&job->late_doubts);
    doubts_done(&job->pattern_doubts);
    list_remove(&job->link);
    memory_free(job->note);
    memory_free(job);
}

static bool must_begin_again(const struct mirror_job *job)
{
    if (!mirror_control_leads(job->control) || mirror_order_due(job) != job->order)
        return true;
    if (job->order == NULL && !slice_equals(slice_of(job->note), slice_of(stored_note(job))))
        return true;
    return job->source != NULL && job->source->is_closed &&
           (job->order == NULL || !job->order->is_storing);
}

bool mirror_job_check(struct mirror_job *job)
{
    if (must_begin_again(job))
        procedure_cancel(&job->procedure);
    return !mirror_job_is_cancelled(job);
}

bool mirror_job_tick_await(struct mirror_job *job)
{
    (void)signal_await(&job->procedure, PROCEDURE_FOREVER);
    return mirror_job_check(job);
}

bool mirror_job_pause_await(struct mirror_job *job, int64_t delay_ms)
{
    (void)pause_await(&job->procedure, delay_ms);
    return mirror_job_check(job);
}

bool mirror_job_round_await(struct mirror_job *job, uint64_t round)
{
    while (job->control->rounds.ended < round)
        if (!mirror_job_tick_await(job))
            return false;
    return true;
}

static void procedure_ended(struct procedure *procedure)
{
    struct mirror_job *job = container_of(procedure, struct mirror_job, procedure);
    ASSERT(job->proposals == 0);
    mirror_control_wake(job->control);
}

/* Starts the next procedure, or frees the job. Without memory the next tick tries again. */
static void begin_again(struct mirror_job *job)
{
    mirror_source_release(job->source);
    job->source = NULL;
    /* A refused start's findings may be of another cluster, or of other patterns. */
    if (job->order != NULL && job->order->verb == MIRROR_START && !job->order->has_stored) {
        mirror_findings_done(&job->discovery.found);
        job->has_looked = false;
    }
    job->order = NULL;
    /* A later mirror of this name gets a new job, without these findings. */
    if (!mirror_control_leads(job->control) ||
        (stored_note(job) == NULL && (job->has_worked || mirror_order_due(job) == NULL))) {
        mirror_control_wake(job->control);
        job_free(job);
        return;
    }
    if (!mirror_job_load(job))
        return;
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++)
        job->passes[i].due_ms = 0;
    job->order = mirror_order_due(job);
    job->has_worked = true;
    procedure_start(&job->procedure, job->broker->executor,
                    job->order != NULL ? mirror_order_run : routine_run, procedure_ended);
}

void mirror_job_advance(struct mirror_job *job)
{
    if (!procedure_is_running(&job->procedure)) {
        begin_again(job);
    } else if (mirror_job_check(job)) {
        procedure_signal(&job->procedure);
        if (job->order == NULL)
            passes_schedule(job);
    }
}
