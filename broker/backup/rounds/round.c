/* SPDX-License-Identifier: Apache-2.0 */
/* One round on the controller.
 *
 *   hold --> mark groups --> mark records --> save --> assemble --> list --> encode --> put
 *                                                         '--> nothing has changed */
#include "backup/rounds/state.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "client/await.h"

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

/* Makes the error the round's reason and the node's trouble, unless the round is cancelled. `known`
 * may be NULL. */
static enum error round_fail(struct rounds *rounds, enum error error, const struct failure *known)
{
    struct round *round = &rounds->round;
    if (procedure_error(&round->procedure) != ERROR_NONE)
        return error;
    round->failure = known != NULL ? *known : (struct failure){0};
    if (known == NULL)
        (void)failure_at(&round->failure, error, "write a checkpoint");
    round->is_final = error == ERROR_NOT_PERMITTED || error == ERROR_TOO_LARGE;
    backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &round->failure);
    return error;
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

/* The answers stay in round.gather until the next stage. */
static enum error stage_await(struct procedure *self, struct rounds *rounds, enum round_stage stage)
{
    struct round *round = &rounds->round;
    ASSERT(stage == ROUND_HOLD || stage == round->stage + 1);
    round->stage = stage;
    client_gather_done(&round->gather);
    client_gather_init(&round->gather, rounds->broker, SLICE_NULL);
    if (plan_stage(rounds) != ERROR_NONE)
        return round_fail(rounds, ERROR_OUT_OF_MEMORY, NULL);
    list_each(struct client_request, request, &round->gather.requests, link) {
        const struct backup_round_request *body = request->body;
        client_gather_send(request,
                           body->step == STEP_SAVE ? SAVE_MS_MAX : body->max_wait_ms + ANSWER_MS);
    }
    (void)client_gather_await(self, &round->gather);
    round_review(rounds);
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    for (uint32_t i = 0; i < round->node_count; i++)
        if (round->nodes[i].request != NULL)
            answer_take(rounds, &round->nodes[i]);
    return ERROR_NONE;
}

static enum error stages_await(struct procedure *self, struct rounds *rounds)
{
    struct round *round = &rounds->round;
    if (plan_begin(rounds) != ERROR_NONE)
        return round_fail(rounds, ERROR_OUT_OF_MEMORY, NULL);
    enum error error = stage_await(self, rounds, ROUND_HOLD);
    if (error == ERROR_NONE)
        error = stage_await(self, rounds, ROUND_GROUPS);
    if (error == ERROR_NONE)
        error = stage_await(self, rounds, ROUND_RECORDS);
    if (error != ERROR_NONE)
        return error;
    if (plan_coordinators(rounds->broker->catalog) != round->coordinators) {
        round->is_torn = true;
        round_note(round, ERROR_NOT_COORDINATOR, "a transaction coordinator has changed");
    }
    return stage_await(self, rounds, ROUND_SAVE);
}

/* ---- writing ---- */

/* The last checkpoint must still be the newest. Otherwise the bucket was emptied, another
 * controller has written, or a PUT that had failed has landed. */
static enum error base_confirm_await(struct procedure *self, struct rounds *rounds)
{
    const char *last_key = rounds->opening.last_key;
    bool lacks_last = last_key[0] != '\0', has_newer = false;
    struct bucket_listing listing = {.bucket = rounds->backup->bucket};
    const struct bucket_entry *entry;
    object_folder(OBJECT_CHECKPOINT, &rounds->opening.generation, listing.folder);
    if (last_key[0] != '\0')
        memcpy(listing.after, last_key, strlen(last_key) - 1);
    while (!has_newer && (entry = bucket_listing_next_await(self, &listing)) != NULL) {
        struct checkpoint_name name;
        lacks_last &= strcmp(entry->key, last_key) != 0;
        has_newer = strcmp(entry->key, last_key) > 0 && checkpoint_key_read(entry->key, &name);
    }
    struct failure failure;
    if (bucket_listing_end(&listing, &failure) != ERROR_NONE)
        return round_fail(rounds, failure.code, &failure);
    if (!has_newer && !lacks_last)
        return ERROR_NONE;
    rounds->round.has_stale_base = true;
    rounds->round.failure = (struct failure){0};
    return failure_because(&rounds->round.failure, ERROR_NOT_FOUND,
                           "the checkpoints in the bucket have changed");
}

struct encoding {
    const struct checkpoint *checkpoint;
    struct buffer *object;
    enum error error;
};

static void encode(void *context)
{
    struct encoding *encoding = context;
    encoding->error = checkpoint_encode(encoding->checkpoint, &encoding->object);
}

/* Uploads round.next, which becomes the base of the next round. */
static enum error checkpoint_put_await(struct procedure *self, struct rounds *rounds)
{
    struct opening *opening = &rounds->opening;
    struct encoding encoding = {.checkpoint = rounds->round.next};
    (void)work_await(self, WORK_UPKEEP, encode, &encoding);
    round_review(rounds); /* A round that is late or cancelled sends no PUT. */
    if (encoding.error != ERROR_NONE)
        return round_fail(rounds, encoding.error, NULL);

    char key[BUCKET_KEY_BYTES];
    struct bucket_request put;
    struct failure failure;
    checkpoint_key(&rounds->round.next->name, key);
    bucket_request_init(&put, rounds->backup->bucket, BUCKET_PUT, key);
    put.body = encoding.object;
    if (transfer_await(self, &put, &failure) != ERROR_NONE)
        return round_fail(rounds, put.error, &failure);

    checkpoint_free(opening->base);
    opening->base = rounds->round.next;
    rounds->round.next = NULL;
    memory_free(opening->base->memory);
    opening->base->memory = NULL;
    opening->base->image = SLICE_NULL;
    opening->last_ms = opening->base->name.time_ms;
    memcpy(opening->last_key, key, sizeof opening->last_key);
    return ERROR_NONE;
}

static enum error checkpoint_write_await(struct procedure *self, struct rounds *rounds)
{
    const struct round *round = &rounds->round;
    enum error error = assembly_make(rounds);
    /* No later look would find a copy that was made just before the stop. */
    if (error == ERROR_NONE && round->next == NULL && rounds->last_chance_ms != 0) {
        copies_look_await(self, rounds);
        if (copies_want_checkpoint(rounds))
            error = assembly_make(rounds);
    }
    if (error != ERROR_NONE)
        return error == ERROR_OUT_OF_MEMORY ? round_fail(rounds, error, NULL) : error;
    if (round->next != NULL) {
        /* A row that is behind may lack a part of a transaction. */
        ASSERT(round->is_complete || round->coordinators == 0 || round->is_torn);
        error = base_confirm_await(self, rounds);
        if (error == ERROR_NONE)
            error = checkpoint_put_await(self, rounds);
    } else if (!list_empty(&rounds->telling.saves)) {
        /* Nothing has changed, so the save gets the last checkpoint. */
        return base_confirm_await(self, rounds);
    }
    if (error == ERROR_NONE && !round->is_torn)
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &rounds->telling.setting);
    return error;
}

/* ---- the whole round ---- */

/* With is_saved, opening.base has all that the round has found. */
static void outcome_publish(struct rounds *rounds, bool is_saved)
{
    struct round *round = &rounds->round;
    struct backup_status *status = &rounds->backup->service.status;
    const struct checkpoint *base = rounds->opening.base;
    bool is_good = is_saved && round->is_complete && !round->is_torn;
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
}

static void round_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, round.procedure);
    struct round *round = &rounds->round;
    enum error error = procedure_error(self);
    if (error == ERROR_NONE)
        error = stages_await(self, rounds);
    if (error == ERROR_NONE)
        error = checkpoint_write_await(self, rounds);
    outcome_publish(rounds, error == ERROR_NONE);
    client_gather_done(&round->gather);
    memory_free(round->nodes);
    memory_free(round->entries);
    checkpoint_free(round->next);
}

static void round_ended(struct procedure *procedure)
{
    struct rounds *rounds = container_of(procedure, struct rounds, round.procedure);
    /* Only a checkpoint shows that the generation is still there. */
    if (rounds->opening.base == NULL || rounds->round.has_stale_base)
        opening_close(rounds);
    rounds_review_soon(rounds);
}

void round_start(struct rounds *rounds)
{
    ASSERT(rounds->opening.is_open);
    rounds->rounds_begun++;
    rounds->round_begun_ms = rounds_now_ms(rounds);
    rounds->round =
        (struct round){.witness = rounds->witness.checkpoint,
                       .id = (int64_t)(executor_random(rounds->executor) | 1),
                       .started_ms = executor_wall_clock_ms(rounds->executor),
                       .deadline_ms = rounds->round_begun_ms +
                                      rounds_setting(rounds, "topicfs.backup.grace.ms") / 4};
    procedure_start(&rounds->round.procedure, rounds->executor, round_run, round_ended);
}

void round_review(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    /* The collector may remove old objects that no checkpoint names yet. */
    if (rounds_now_ms(rounds) > round->deadline_ms &&
        procedure_error(&round->procedure) == ERROR_NONE) {
        round->failure = (struct failure){0};
        round_note(round, ERROR_REQUEST_TIMED_OUT,
                   "the round took more than a quarter of topicfs.backup.grace.ms");
        procedure_cancel(&round->procedure);
    }
    for (uint32_t i = 0; i < round->node_count; i++) {
        int32_t id = round->nodes[i].id;
        const struct catalog_node *node = catalog_node_find(rounds->broker->catalog, id);
        if (round->nodes[i].request != NULL && (node == NULL || node->fenced) &&
            id != rounds->broker->node_id)
            client_request_cancel(round->nodes[i].request);
    }
}
