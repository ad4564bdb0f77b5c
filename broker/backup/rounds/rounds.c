/* SPDX-License-Identifier: Apache-2.0 */
/* The part's life, and the review that starts whatever is due. */
#include "backup/rounds/state.h"

#include "backup/restore.h"
#include "base/backoff.h"
#include "base/memory.h"
#include "catalog/note_check.h"
#include "catalog/note_kinds.h"
#include "catalog/notes.h"

enum { REVIEW_MS = 500, PAUSE_FIRST_MS = 50, PAUSE_MAX_MS = 30000, LAST_CHANCE_MS = 3000 };

int64_t rounds_setting(const struct rounds *rounds, const char *key)
{
    return config_node_number(rounds->broker->config, key);
}

bool rounds_is_controller(const struct rounds *rounds)
{
    return broker_controller_id(rounds->broker) == rounds->broker->node_id;
}

void retry_later(const struct rounds *rounds, struct retry *retry, int64_t most_ms)
{
    retry->pause_ms = backoff_next(retry->pause_ms, PAUSE_FIRST_MS, most_ms);
    retry->due_ms = rounds_now_ms(rounds) + retry->pause_ms;
}

int64_t rounds_pause_max_ms(const struct rounds *rounds)
{
    int64_t interval_ms = rounds_setting(rounds, "topicfs.backup.interval.ms");
    return interval_ms < 1000 ? 1000 : interval_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : interval_ms;
}

static int64_t round_due_ms(struct rounds *rounds)
{
    if (rounds->round_retry.pause_ms > 0 && rounds->last_chance_ms == 0)
        return rounds->round_retry.due_ms;
    if (rounds->rounds_begun == 0 || rounds->last_chance_ms != 0 || saves_want_round(rounds))
        return 0;
    return rounds->round_begun_ms + rounds_setting(rounds, "topicfs.backup.interval.ms");
}

static void controller_resign(struct rounds *rounds)
{
    watch_cancel(rounds);
    procedure_cancel(&rounds->round.procedure);
    if (!round_is_running(rounds))
        opening_close(rounds);
}

/* Reading the notes of all partitions takes too long for each round. So the opening reads them,
 * and this function then reads those that change. */
static void changed_notes_check(struct rounds *rounds, struct catalog_note place)
{
    union note_value value;
    enum note_scope scope = place.partition < 0 ? NOTE_OF_CLUSTER : NOTE_OF_PARTITION;
    for (const struct note_kind *kind = note_kinds; kind->name != NULL; kind++) {
        if (kind->scope != scope || kind->if_malformed != note_stops_backup)
            continue;
        place.kind = kind->name;
        const char *text = catalog_note_find(rounds->broker->catalog, place);
        if (note_decode(kind->format, text, &value, NULL) == NOTE_MALFORMED)
            rounds->saw_malformed_note = true;
    }
}

static bool has_malformed_note(struct rounds *rounds)
{
    if (rounds->saw_malformed_note &&
        notes_check_backup(rounds->broker->catalog, NULL) == ERROR_NONE)
        rounds->saw_malformed_note = false;
    return rounds->saw_malformed_note;
}

/* Returns when the next thing is due. */
static int64_t controller_review(struct rounds *rounds)
{
    struct opening *opening = &rounds->opening;
    const struct catalog *catalog = rounds->broker->catalog;
    struct failure failure = {0};
    if (!rounds_is_controller(rounds)) {
        (void)failure_because(&failure, ERROR_NOT_CONTROLLER, "node %d is not the controller",
                              rounds->broker->node_id);
        saves_refuse(rounds, &failure);
        controller_resign(rounds);
        opening->failure = (struct failure){0};
        return INT64_MAX;
    }
    if (round_is_running(rounds))
        round_review(rounds);
    if (round_is_running(rounds) || procedure_is_running(&opening->procedure) || rounds->is_paused)
        return INT64_MAX;
    if (restore_has_cluster(catalog)) {
        (void)failure_because(&failure, ERROR_INVALID_REQUEST,
                              "checkpoints begin when the cluster is restored");
        opening->failure = (struct failure){0};
        opening->retry = (struct retry){0};
        if (strcmp(failure.where, rounds->backup->service.status.round.where) != 0)
            status_settle(rounds, &failure, false);
        saves_refuse(rounds, &failure);
        return INT64_MAX;
    }
    struct uuid noted = generation_noted(catalog, NOTE_GENERATION);
    struct uuid halted = generation_noted(catalog, NOTE_HALTED);
    if (opening->is_open && (rounds->watch.reopens || !uuid_equals(&opening->generation, &noted) ||
                             uuid_equals(&halted, &noted) || opening_is_left(rounds, &noted)))
        opening_close(rounds);
    rounds->watch.reopens = false;
    if (opening->is_open && !witness_review(rounds))
        return INT64_MAX;
    int64_t due_ms = opening->is_open ? round_due_ms(rounds) : opening->retry.due_ms;
    if (due_ms > rounds_now_ms(rounds))
        return due_ms;
    if (opening->is_open && has_malformed_note(rounds))
        opening_close(rounds); /* The next opening fails, and reports the note. */
    if (opening->is_open)
        round_start(rounds);
    else
        procedure_start(&opening->procedure, rounds->executor, opening_run, NULL);
    return INT64_MAX;
}

static void trouble_tell(struct rounds *rounds)
{
    const struct failure *all[] = {&rounds->access.failure, &rounds->opening.failure,
                                   &rounds->check.failure};
    const struct failure *first = NULL;
    for (size_t i = 0; i < sizeof all / sizeof all[0] && first == NULL; i++)
        first = all[i]->code == ERROR_NONE ? NULL : all[i];
    backup_trouble(rounds->backup, BACKUP_JOB_ACCESS, first);
    rounds->backup->service.status.found_stranger[BACKUP_JOB_ACCESS] =
        first == &rounds->opening.failure && rounds->opening.found_stranger;
}

static void last_chance_end(struct rounds *rounds)
{
    rounds->last_chance_ms = 0;
    executor_timer_stop(rounds->executor, &rounds->timer);
    controller_resign(rounds);
    marking_end(rounds, rounds->marking.round_id);
}

static void last_chance_review(struct rounds *rounds)
{
    bool is_over = rounds->rounds_begun >= rounds->last_round && !round_is_running(rounds);
    int64_t left_ms = rounds->last_chance_ms - rounds_now_ms(rounds);
    if (is_over || left_ms <= 0 || !rounds->opening.is_open || !rounds->witness.has_looked) {
        last_chance_end(rounds);
        return;
    }
    executor_timer_start(rounds->executor, &rounds->timer, left_ms);
    if (!round_is_running(rounds))
        round_start(rounds);
}

static int64_t sooner(int64_t due_ms, const struct retry *retry, int64_t now_ms)
{
    return retry->due_ms > now_ms && retry->due_ms < due_ms ? retry->due_ms : due_ms;
}

static void review(struct timer *timer)
{
    struct rounds *rounds = container_of(timer, struct rounds, timer);
    if (rounds->backup->is_stopped) {
        last_chance_review(rounds);
        return;
    }
    int64_t now_ms = rounds_now_ms(rounds), due_ms = INT64_MAX;
    access_review(rounds);
    if (!rounds->backup->bucket->is_read_only) {
        due_ms = controller_review(rounds);
        generation_review(rounds);
        status_review(rounds);
        watch_review(rounds);
        copies_review(rounds);
        due_ms = due_ms - now_ms < REVIEW_MS ? due_ms : now_ms + REVIEW_MS;
    }
    trouble_tell(rounds);
    due_ms = sooner(sooner(due_ms, &rounds->access.retry, now_ms), &rounds->check.retry, now_ms);
    if (due_ms != INT64_MAX && !timer_running(timer))
        executor_timer_start(rounds->executor, timer, due_ms - now_ms);
}

void rounds_review_soon(struct rounds *rounds)
{
    const struct backup *backup = rounds->backup;
    if (backup->is_started && (!backup->is_stopped || rounds->last_chance_ms != 0))
        executor_timer_start(rounds->executor, &rounds->timer, 0);
}

static void topic_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct rounds *rounds = container_of(watcher, struct rounds, watcher);
    if (round_is_running(rounds) && restore_has_topic(rounds->broker->catalog, topic))
        rounds->round.has_new_restore = true;
}

static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct rounds *rounds = container_of(watcher, struct rounds, watcher);
    struct catalog_note note;
    bool is_note = resource == CATALOG_RESOURCE_NOTE && catalog_note_of_name(name, &note);
    if (is_note)
        changed_notes_check(rounds, note);
    if (resource == CATALOG_RESOURCE_NODE || (is_note && uuid_is_zero(&note.topic_id))) {
        rounds->opening.retry.due_ms = 0;
        rounds_review_soon(rounds);
    } else if (is_note) {
        watch_noted(rounds, &note);
    }
}

static void handle(struct backup_service *service, struct request *request)
{
    struct rounds *rounds = container_of(service, struct backup, service)->rounds;
    const struct backup_round_request *body = request->body;
    struct backup_round_response *response = request->response;
    const struct backup *backup = rounds->backup;
    if (!backup->is_started || (backup->is_stopped && rounds->last_chance_ms == 0)) {
        response->error_code = error_to_kafka(ERROR_LEADER_NOT_AVAILABLE);
        response->error_message =
            slice_of(backup->is_started ? "it is stopping" : "it is starting");
        request_complete(request);
        return;
    }
    if (body->step != STEP_ASK && !uuid_equals(&rounds->check.told, &body->generation) &&
        !uuid_is_zero(&body->generation)) {
        rounds->check.told = body->generation;
        rounds->check.retry = (struct retry){0};
        rounds_review_soon(rounds);
    }
    if (body->step >= STEP_HOLD && body->step <= STEP_SAVE)
        marking_handle(rounds, request);
    else
        status_handle(rounds, request);
}

static void rounds_make(struct backup *backup)
{
    struct rounds *rounds = memory_new(sizeof *rounds);
    rounds->backup = backup;
    rounds->broker = backup->broker;
    rounds->executor = backup->broker->executor;
    rounds->timer.fire = review;
    rounds->watcher.topic_changed = topic_changed;
    rounds->watcher.config_changed = config_changed;
    list_init(&rounds->telling.saves);
    backup->rounds = rounds;
    backup->service.round = handle;
}

static void rounds_start(struct backup *backup)
{
    struct rounds *rounds = backup->rounds;
    catalog_watch(rounds->broker->catalog, &rounds->watcher);
    rounds->is_watching = true;
    rounds_review_soon(rounds);
}

static void rounds_stop(struct backup *backup)
{
    struct rounds *rounds = backup->rounds;
    struct failure failure = {0};
    if (rounds == NULL)
        return;
    if (rounds->is_watching)
        catalog_unwatch(rounds->broker->catalog, &rounds->watcher);
    (void)failure_because(&failure, ERROR_CLOSING, "the node is stopping");
    saves_refuse(rounds, &failure);
    procedure_cancel(&rounds->access.procedure);
    procedure_cancel(&rounds->check.procedure);
    watch_cancel(rounds);
    procedure_cancel(&rounds->copies.procedure);
    procedure_cancel(&rounds->witness.procedure);
    procedure_cancel(&rounds->telling.procedure);
    procedure_cancel(&rounds->telling.question);
    /* No other node would save the newest records of a single node. */
    if (catalog_node_count(rounds->broker->catalog) != 1 || !rounds->opening.is_open ||
        restore_has_cluster(rounds->broker->catalog) || has_malformed_note(rounds)) {
        last_chance_end(rounds);
        return;
    }
    rounds->last_chance_ms = rounds_now_ms(rounds) + LAST_CHANCE_MS;
    rounds->last_round = rounds->rounds_begun + 1;
    rounds_review_soon(rounds);
}

static bool rounds_idle(const struct backup *backup)
{
    const struct rounds *rounds = backup->rounds;
    if (rounds == NULL)
        return true;
    const struct procedure *all[] = {
        &rounds->access.procedure,  &rounds->check.procedure,  &rounds->opening.procedure,
        &rounds->witness.procedure, &rounds->round.procedure,  &rounds->watch.procedure,
        &rounds->telling.procedure, &rounds->telling.question, &rounds->copies.procedure};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if (procedure_is_running(all[i]))
            return false;
    return rounds->last_chance_ms == 0 && rounds->marking.request == NULL &&
           !rounds->age.is_running && rounds->ahead_proposals == 0;
}

static void rounds_free(struct backup *backup)
{
    struct rounds *rounds = backup->rounds;
    if (rounds == NULL)
        return;
    opening_close(rounds);
    marking_free(&rounds->marking);
    id_set_done(&rounds->watch.lost_tails);
    memory_free(rounds);
    backup->rounds = NULL;
    backup->service.round = NULL;
}

const struct backup_part rounds_part = {.make = rounds_make,
                                        .start = rounds_start,
                                        .stop = rounds_stop,
                                        .idle = rounds_idle,
                                        .free = rounds_free};

bool rounds_pause(struct backup *backup, bool is_paused)
{
    struct rounds *rounds = backup->rounds;
    rounds->is_paused = is_paused;
    if (is_paused)
        procedure_cancel(&rounds->round.procedure);
    else /* A checkpoint whose upload was given up may have landed, without its tails. */
        rounds->watch.reopens = true;
    rounds->round_retry = rounds->access.retry = (struct retry){0};
    rounds_review_soon(rounds);
    return !round_is_running(rounds);
}

const struct checkpoint *rounds_newest(const struct backup *backup)
{
    const struct rounds *rounds = backup->rounds;
    return rounds->opening.is_open && rounds_is_controller(rounds) ? rounds->opening.base : NULL;
}
