/* SPDX-License-Identifier: Apache-2.0 */
/* One round on the controller.
 *
 *   hold --> mark groups --> mark records --> save --> assemble --> list --> encode --> put
 *                                                         '--> nothing has changed */
#include "backup/rounds/state.h"

#include "base/memory.h"

#include <stdarg.h>
#include <stdio.h>

enum { ANSWER_MS = 5000, SAVE_MS_MAX = 600000, SAVE_PAUSE_MS = 1000 };

void round_note(struct round *round, enum error error, const char *format, ...)
{
    if (round->failure.code != ERROR_NONE)
        return;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(round->failure.where, sizeof round->failure.where, format, arguments);
    va_end(arguments);
    round->failure.code = error;
}

/* With is_saved, opening.base has all that the round has found. */
static void finish(struct rounds *rounds, bool is_saved)
{
    struct round *round = &rounds->round;
    struct backup_status *status = &rounds->backup->service.status;
    const struct checkpoint *base = rounds->opening.base;
    bool is_good = is_saved && round->is_complete && !round->is_torn;
    client_gather_done(&round->gather);
    memory_free(round->nodes);
    memory_free(round->entries);
    checkpoint_free(round->next);
    buffer_unref(round->object);
    round->is_running = false;
    if (base != NULL)
        memcpy(status->checkpoint, base->name.text, sizeof status->checkpoint);
    if (is_saved && round->is_complete) {
        status->current_ms = round->started_ms;
        rounds->complete_round = rounds->rounds_begun;
    }
    if (is_good) {
        status->whole_ms = round->started_ms;
        witness_was_compared(rounds);
    }
    status->has_compared |= is_saved && !round->lacks_schemas && rounds->ahead_proposals == 0;
    /* Nobody who waits for a save gets a checkpoint that is known to lack objects. */
    if (is_good && watch_losses(rounds).code != ERROR_NONE) {
        round->failure = watch_losses(rounds);
        is_good = false;
    }
    int64_t interval_ms = rounds_setting(rounds, "topicfs.backup.interval.ms");
    if (is_good)
        rounds->round_retry = (struct retry){0};
    else if (!list_empty(&rounds->telling.saves))
        retry_later(rounds, &rounds->round_retry, SAVE_PAUSE_MS);
    else
        retry_later(rounds, &rounds->round_retry,
                    is_saved ? interval_ms : rounds_pause_max_ms(rounds));
    round_note(round, is_good ? ERROR_NONE : ERROR_REQUEST_TIMED_OUT, "the round was disturbed");
    if (round->is_final)
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &round->failure);
    status_settle(rounds, is_good ? NULL : &round->failure, round->is_final);
    /* Only a checkpoint shows that the generation is still there. */
    if (base == NULL)
        opening_close(rounds);
    rounds_review_soon(rounds);
}

static void fail(struct rounds *rounds, enum error error, const struct failure *known)
{
    struct round *round = &rounds->round;
    if (!round->is_cancelled) {
        round->failure = known != NULL ? *known : (struct failure){0};
        if (known == NULL)
            (void)failure_at(&round->failure, error, "write a checkpoint");
        round->is_final = error == ERROR_NOT_PERMITTED || error == ERROR_TOO_LARGE;
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &round->failure);
    }
    finish(rounds, false);
}

/* ---- writing ---- */

static void was_put(struct bucket_request *request)
{
    struct rounds *rounds = container_of(request, struct rounds, round.request);
    struct opening *opening = &rounds->opening;
    bucket_request_done(request);
    if (request->error != ERROR_NONE) {
        fail(rounds, request->error, &request->failure);
        return;
    }
    checkpoint_free(opening->base);
    opening->base = rounds->round.next;
    rounds->round.next = NULL;
    memory_free(opening->base->memory);
    opening->base->memory = NULL;
    opening->base->image = SLICE_NULL;
    opening->last_ms = opening->base->name.time_ms;
    memcpy(opening->last_key, request->key, sizeof opening->last_key);
    if (!rounds->round.is_torn)
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &rounds->telling.setting);
    finish(rounds, true);
}

static void encode(struct work *work)
{
    struct round *round = container_of(work, struct round, work);
    round->encoded = checkpoint_encode(round->next, &round->object);
}

static void encoded(struct work *work)
{
    struct rounds *rounds = container_of(work, struct rounds, round.work);
    struct round *round = &rounds->round;
    char key[BUCKET_KEY_BYTES];
    round_review(rounds);
    if (round->encoded != ERROR_NONE || round->is_cancelled) {
        fail(rounds, round->encoded, NULL);
        return;
    }
    checkpoint_key(&round->next->name, key);
    bucket_request_init(&round->request, rounds->backup->bucket, BUCKET_PUT, key);
    round->request.body = round->object;
    round->request.done = was_put;
    round->object = NULL;
    bucket_start(&round->request);
}

/* The last checkpoint must still be the newest. Otherwise the bucket was emptied, another
 * controller has written, or a PUT that had failed has landed. */
static void was_listed(struct bucket_request *request)
{
    struct rounds *rounds = container_of(request, struct rounds, round.request);
    struct round *round = &rounds->round;
    const char *last_key = rounds->opening.last_key;
    struct checkpoint_name name;
    bool has_newer = false;
    for (uint32_t i = 0; request->error == ERROR_NONE && i < request->entry_count; i++) {
        const char *key = request->entries[i].key;
        round->has_found_last |= strcmp(key, last_key) == 0;
        has_newer |= strcmp(key, last_key) > 0 && checkpoint_key_read(key, &name);
        memcpy(request->after, key, sizeof request->after);
    }
    bucket_request_done(request);
    if (request->error != ERROR_NONE || round->is_cancelled) {
        fail(rounds, request->error, &request->failure);
    } else if (request->is_truncated && !has_newer) {
        request->is_truncated = false;
        bucket_start(request);
    } else if (has_newer || (last_key[0] != '\0' && !round->has_found_last)) {
        round->failure = (struct failure){0};
        round_note(round, ERROR_NOT_FOUND, "the checkpoints in the bucket have changed");
        finish(rounds, false);
        opening_close(rounds);
    } else if (round->next == NULL) {
        finish(rounds, true);
    } else {
        round->work = (struct work){.run = encode, .done = encoded};
        executor_work_as(rounds->executor, WORK_UPKEEP, &round->work);
    }
}

static void assemble(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    enum error error = assembly_run(rounds);
    if (error == ERROR_OUT_OF_MEMORY) {
        fail(rounds, error, NULL);
        return;
    }
    if (error != ERROR_NONE || (round->next == NULL && list_empty(&rounds->telling.saves))) {
        if (error == ERROR_NONE && !round->is_torn)
            backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &rounds->telling.setting);
        finish(rounds, error == ERROR_NONE);
        return;
    }
    char folder[BUCKET_KEY_BYTES];
    size_t size = strlen(rounds->opening.last_key);
    object_folder(OBJECT_CHECKPOINT, &rounds->opening.generation, folder);
    bucket_request_init(&round->request, rounds->backup->bucket, BUCKET_LIST, folder);
    if (size > 0)
        memcpy(round->request.after, rounds->opening.last_key, size - 1);
    round->request.done = was_listed;
    bucket_start(&round->request);
}

/* ---- stages ---- */

static void answer_take(struct rounds *rounds, struct round_node *node)
{
    struct round *round = &rounds->round;
    const struct backup_round_response *response = node->request->response;
    enum error error = node->request->error;
    struct slice why = slice_of("it does not answer");
    if (error == ERROR_NONE) {
        error = error_from_kafka(response->error_code);
        why = response->error_message;
        if (response->is_final && !round->is_final)
            round->failure = (struct failure){0}; /* This reason is the one to act upon. */
        round->is_final |= response->is_final;
    }
    if (error != ERROR_NONE) {
        node->has_failed = round->is_torn = true;
        round_note(round, error, "node %d cannot save its partitions: %.*s", node->id,
                   (int)why.size, (const char *)why.data);
        return;
    }
    if (node->holds && !round->is_torn && !response->is_held &&
        (round->stage == ROUND_HOLD || round->stage == ROUND_SAVE)) {
        round->is_torn = true;
        round_note(round, ERROR_REQUEST_TIMED_OUT, "node %d %s", node->id,
                   round->stage == ROUND_HOLD
                       ? "could not complete its transactions in time"
                       : "could not hold back commits until all were marked");
    }
    /* A topic that the controller does not know yet would be missing from the next stage. */
    if (round->stage != ROUND_SAVE &&
        response->applied_index > catalog_applied_index(rounds->broker->catalog)) {
        round->is_torn = true;
        round_note(round, ERROR_NOT_CONTROLLER, "the controller's catalog was not the newest");
    }
    if (round->stage == ROUND_SAVE && why.size > 0)
        round_note(round, ERROR_REQUEST_TIMED_OUT, "%.*s", (int)why.size, (const char *)why.data);
}

static void stage_start(struct rounds *rounds);

static void stage_ended(struct client_gather *gather)
{
    struct rounds *rounds = container_of(gather, struct rounds, round.gather);
    struct round *round = &rounds->round;
    round_review(rounds);
    if (round->is_cancelled) {
        finish(rounds, false);
        return;
    }
    for (uint32_t i = 0; i < round->node_count; i++)
        if (round->nodes[i].request != NULL)
            answer_take(rounds, &round->nodes[i]);
    if (round->stage == ROUND_SAVE) {
        assemble(rounds);
        return;
    }
    if (round->stage == ROUND_RECORDS &&
        plan_coordinators(rounds->broker->catalog) != round->coordinators) {
        round->is_torn = true;
        round_note(round, ERROR_NOT_COORDINATOR, "a transaction coordinator has changed");
    }
    client_gather_done(gather);
    round->stage++;
    stage_start(rounds);
}

static void out_of_memory(struct client_gather *gather)
{
    fail(container_of(gather, struct rounds, round.gather), ERROR_OUT_OF_MEMORY, NULL);
}

static void stage_start(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    client_gather_init(&round->gather, rounds->broker, SLICE_NULL);
    if ((round->stage == ROUND_HOLD && plan_begin(rounds) != ERROR_NONE) ||
        plan_stage(rounds) != ERROR_NONE) {
        client_gather_wait(&round->gather, out_of_memory);
        return;
    }
    list_for_each(link, &round->gather.requests)
    {
        struct client_request *request = container_of(link, struct client_request, link);
        const struct backup_round_request *body = request->body;
        client_gather_send(request,
                           body->step == STEP_SAVE ? SAVE_MS_MAX : body->max_wait_ms + ANSWER_MS);
    }
    client_gather_wait(&round->gather, stage_ended);
}

void round_start(struct rounds *rounds)
{
    rounds->rounds_begun++;
    rounds->round_begun_ms = rounds_now_ms(rounds);
    rounds->round =
        (struct round){.is_running = true,
                       .witness = rounds->witness.checkpoint,
                       .id = (int64_t)(executor_random(rounds->executor) | 1),
                       .started_ms = executor_wall_clock_ms(rounds->executor),
                       .deadline_ms = rounds->round_begun_ms +
                                      rounds_setting(rounds, "topicfs.backup.grace.ms") / 4};
    stage_start(rounds);
}

void round_cancel(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    if (!round->is_running || round->is_cancelled)
        return;
    round->is_cancelled = true;
    client_gather_cancel(&round->gather);
    bucket_cancel(&round->request);
}

void round_review(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    /* The collector may remove old objects that no checkpoint names yet. */
    if (rounds_now_ms(rounds) > round->deadline_ms && !round->is_cancelled) {
        round->failure = (struct failure){0};
        round_note(round, ERROR_REQUEST_TIMED_OUT,
                   "the round took more than a quarter of topicfs.backup.grace.ms");
        round_cancel(rounds);
    }
    for (uint32_t i = 0; i < round->node_count; i++) {
        int32_t id = round->nodes[i].id;
        const struct catalog_node *node = catalog_node_find(rounds->broker->catalog, id);
        if (round->nodes[i].request != NULL && (node == NULL || node->fenced) &&
            id != rounds->broker->node_id)
            client_request_cancel(round->nodes[i].request);
    }
}
