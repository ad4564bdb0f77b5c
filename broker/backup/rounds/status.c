/* SPDX-License-Identifier: Apache-2.0 */
/* The controller tells every node how the backup stands, and answers those who wait for a save. */
#include "backup/rounds/state.h"

#include "backup/uploader.h"
#include "client/await.h"

#include <stdio.h>

enum { TELL_MS = 3000, PROGRESS_MS = 500, SAVE_PATIENCE_MS = 30000, SAVE_CHECKS_MAX = 6 };

/* ---- saves ---- */

static void save_told(struct task *task)
{
    struct rounds_save *save = container_of(task, struct rounds_save, task);
    save->done(save);
}

static void save_end(struct rounds *rounds, struct rounds_save *save, const struct failure *failure)
{
    save->failure = failure == NULL ? (struct failure){0} : *failure;
    save->error = save->failure.code;
    save->is_waiting = false;
    list_remove(&save->task.link);
    save->task.run = save_told;
    executor_post(rounds->executor, &save->task);
}

void saves_refuse(struct rounds *rounds, const struct failure *failure)
{
    list_each_safe(struct rounds_save, save, &rounds->telling.saves, task.link)
        save_end(rounds, save, failure);
}

static bool awaits_reading(const struct rounds *rounds, const struct rounds_save *save)
{
    return save->repairs && rounds->watch.read_check < save->first_check;
}

static bool awaits_check(const struct rounds *rounds, const struct rounds_save *save)
{
    return !rounds->watch.is_checked || awaits_reading(rounds, save);
}

bool saves_want_round(struct rounds *rounds)
{
    list_each(struct rounds_save, save, &rounds->telling.saves, task.link)
        if (!awaits_check(rounds, save))
            return true;
    return false;
}

bool saves_want_reading(struct rounds *rounds)
{
    list_each(struct rounds_save, save, &rounds->telling.saves, task.link)
        if (awaits_reading(rounds, save))
            return true;
    return false;
}

void saves_prolong(struct rounds *rounds)
{
    list_each(struct rounds_save, save, &rounds->telling.saves, task.link)
        if (rounds->watch.checks_begun < save->first_check + SAVE_CHECKS_MAX)
            save->progress_ms = rounds_now_ms(rounds);
}

void saves_refuse_checked(struct rounds *rounds, const struct failure *failure)
{
    list_each_safe(struct rounds_save, save, &rounds->telling.saves, task.link)
        if (save->first_check <= rounds->watch.checks_begun)
            save_end(rounds, save, failure);
}

void rounds_save_start(struct backup *backup, struct rounds_save *save)
{
    struct rounds *rounds = backup->rounds;
    struct failure failure = {0};
    if (list_empty(&rounds->telling.saves))
        rounds->telling.sent_bytes = -1;
    list_init(&save->task.link);
    list_push(&rounds->telling.saves, &save->task.link);
    save->is_waiting = true;
    save->first_round = rounds->rounds_begun + 1;
    save->first_check = rounds->watch.checks_begun + 1;
    save->progress_ms = rounds_now_ms(rounds);
    save->saved_bytes = save->left_bytes = 0;
    if (backup->is_stopped)
        (void)failure_because(&failure, ERROR_CLOSING, "the node is stopping");
    else if (backup->bucket->is_read_only)
        (void)failure_because(&failure, ERROR_READ_ONLY,
                              "the backup is read-only for this cluster");
    if (failure.code != ERROR_NONE)
        save_end(rounds, save, &failure);
    rounds->round_retry = (struct retry){0};
    rounds->opening.retry = (struct retry){0};
    rounds->watch.retry = (struct retry){0};
    rounds_review_soon(rounds);
}

void rounds_save_cancel(struct backup *backup, struct rounds_save *save)
{
    struct failure failure = {0};
    (void)failure_at(&failure, ERROR_INTERRUPTED, "save");
    if (save->is_waiting)
        save_end(backup->rounds, save, &failure);
}

/* Uploads for new records are no progress, or a load would hide a partition without a leader. */
static void saves_progress(struct rounds *rounds, int64_t sent_bytes, int64_t left_bytes)
{
    struct telling *telling = &rounds->telling;
    int64_t more = telling->sent_bytes < 0 || sent_bytes < telling->sent_bytes
                       ? 0
                       : sent_bytes - telling->sent_bytes;
    telling->sent_bytes = sent_bytes;
    list_each(struct rounds_save, save, &telling->saves, task.link) {
        if (more > 0 && left_bytes > 0 && left_bytes < save->left_bytes)
            save->progress_ms = rounds_now_ms(rounds);
        save->saved_bytes += more;
        save->left_bytes = left_bytes;
        if (awaits_reading(rounds, save)) {
            save->saved_bytes = rounds->watch.inventory.read_bytes;
            save->left_bytes = rounds->watch.inventory.unread_bytes;
        }
    }
}

static void saves_expire(struct rounds *rounds)
{
    struct failure failure = rounds->backup->service.status.round;
    if (failure.code == ERROR_NONE)
        failure = rounds->watch.failure;
    if (failure.code == ERROR_NONE)
        (void)failure_because(&failure, ERROR_REQUEST_TIMED_OUT,
                              "the bucket or a node has not answered for half a minute");
    list_each_safe(struct rounds_save, save, &rounds->telling.saves, task.link)
        if (rounds_now_ms(rounds) - save->progress_ms > SAVE_PATIENCE_MS)
            save_end(rounds, save, &failure);
}

void status_settle(struct rounds *rounds, const struct failure *failure, bool is_final)
{
    rounds->backup->service.status.round = failure == NULL ? (struct failure){0} : *failure;
    rounds->telling.is_due = true;
    list_each_safe(struct rounds_save, save, &rounds->telling.saves, task.link) {
        if (failure == NULL && save->first_round <= rounds->rounds_begun &&
            !awaits_check(rounds, save)) {
            save->name = rounds->opening.base->name;
            save->left_bytes = 0;
            save_end(rounds, save, NULL);
        } else if (failure != NULL && is_final) {
            save_end(rounds, save, failure);
        }
    }
}

/* ---- the controller tells ---- */

static void node_tell(struct rounds *rounds, const struct catalog_node *node)
{
    const struct backup_status *status = &rounds->backup->service.status;
    const struct failure *why =
        status->round.code != ERROR_NONE ? &status->round : &rounds->telling.setting;
    if (node->fenced && node->id != rounds->broker->node_id)
        return;
    /* Without memory the node hears of the next round. */
    struct client_request *request =
        client_gather_add(&rounds->telling.gather, API_BACKUP_ROUND, 0);
    struct backup_round_request *body = request->body;
    body->step = STEP_STATUS;
    body->round_id = round_is_running(rounds) ? 0 : rounds->round.id;
    body->generation = rounds->opening.is_open ? rounds->opening.generation : UUID_ZERO;
    body->current_ms = status->current_ms;
    body->whole_ms = status->whole_ms;
    body->has_compared = status->has_compared;
    body->found_stranger =
        rounds->opening.found_stranger && rounds->opening.failure.code != ERROR_NONE;
    body->checkpoint = arena_copy(&request->arena, slice_of(status->checkpoint));
    body->round_error_code = error_to_kafka(why->code);
    body->round_error_message = arena_copy(&request->arena, slice_of(why->where));
    request->target = client_to_node(node->id);
    request->should_retry = client_never_retry;
    if (!slice_is_null(body->checkpoint) && !slice_is_null(body->round_error_message))
        client_gather_send(request, TELL_MS);
}

/* A round asks only the nodes that lead something, but any node may lead the next moment. */
static void settings_judge(struct rounds *rounds, bool is_all)
{
    struct telling *telling = &rounds->telling;
    struct failure found = {0};
    list_each(const struct client_request, request, &telling->gather.requests, link) {
        const struct backup_round_response *response = request->response;
        if (response != NULL && response->is_final && found.code == ERROR_NONE)
            (void)failure_because(&found, ERROR_INVALID_CONFIG,
                                  "node %d cannot save its partitions: %.*s",
                                  request->target.node_id, SLICE_PRINT(response->error_message));
    }
    if ((found.code == ERROR_NONE && !is_all) || strcmp(found.where, telling->setting.where) == 0)
        return;
    telling->setting = found;
    telling->is_due = true;
    enum error shown = rounds->backup->service.status.troubles[BACKUP_JOB_CHECKPOINTS].code;
    if (shown == ERROR_NONE || shown == ERROR_INVALID_CONFIG)
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &found);
}

static void answers_take(struct rounds *rounds)
{
    int64_t sent_bytes = 0, left_bytes = 0;
    bool is_all = true;
    list_each(struct client_request, request, &rounds->telling.gather.requests, link) {
        const struct backup_round_response *response = request->response;
        is_all &= response != NULL;
        sent_bytes += response == NULL ? 0 : response->sent_bytes;
        left_bytes += response == NULL ? 0 : response->left_bytes;
    }
    if (is_all)
        saves_progress(rounds, sent_bytes, left_bytes);
    if (rounds_is_controller(rounds))
        settings_judge(rounds, is_all);
}

static void telling_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, telling.procedure);
    struct telling *telling = &rounds->telling;
    if (procedure_error(self) != ERROR_NONE)
        return;
    telling->is_due = false;
    telling->told_ms = rounds_now_ms(rounds);
    client_gather_init(&telling->gather, rounds->broker, SLICE_NULL);
    catalog_for_nodes(node, rounds->broker->catalog)
        node_tell(rounds, node);
    if (client_gather_await(self, &telling->gather) == ERROR_NONE)
        answers_take(rounds);
    client_gather_done(&telling->gather);
    if (telling->is_due)
        rounds_review_soon(rounds);
}

static void tell(struct rounds *rounds)
{
    struct telling *telling = &rounds->telling;
    bool is_awaited =
        !list_empty(&telling->saves) && rounds_now_ms(rounds) - telling->told_ms >= PROGRESS_MS;
    if ((telling->is_due || is_awaited) && !procedure_is_running(&telling->procedure))
        procedure_start(&telling->procedure, rounds->executor, telling_run, NULL);
}

/* ---- the other nodes ---- */

/* A controller without a backup runs no round, so only this question finds it. */
static void question_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, telling.question);
    struct telling *telling = &rounds->telling;
    struct failure *round = &rounds->backup->service.status.round;
    struct client_request request;
    client_request_init(&request, rounds->broker, SLICE_NULL, API_BACKUP_ROUND, 0);
    telling->has_asked = true;
    ((struct backup_round_request *)request.body)->step = STEP_ASK;
    request.target = client_to_node(telling->asked_id);
    request.should_retry = client_never_retry;
    enum error error = client_request_await(self, &request, TELL_MS);
    const struct backup_round_response *response = request.response;
    if (error == ERROR_NONE && response->is_final) {
        *round = (struct failure){0};
        (void)failure_because(round, ERROR_INVALID_CONFIG,
                              "the controller, node %d, writes no checkpoints: %.*s",
                              telling->asked_id, SLICE_PRINT(response->error_message));
        telling->setting = *round;
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, round);
    }
    client_request_done(&request);
}

static void ask(struct rounds *rounds)
{
    struct telling *telling = &rounds->telling;
    int32_t controller_id = broker_controller_id(rounds->broker);
    int64_t silence_ms = 2 * rounds_pause_max_ms(rounds);
    if (procedure_is_running(&telling->question) || controller_id < 0 ||
        (telling->has_asked && telling->asked_id == controller_id &&
         rounds_now_ms(rounds) - telling->heard_ms < silence_ms))
        return;
    telling->asked_id = controller_id;
    telling->heard_ms = rounds_now_ms(rounds);
    procedure_start(&telling->question, rounds->executor, question_run, NULL);
}

static void status_take(struct rounds *rounds, const struct backup_round_request *body)
{
    struct backup_status *status = &rounds->backup->service.status;
    struct slice why = body->round_error_message;
    /* A new controller may know less than the last one has told. */
    if (body->current_ms > 0)
        status->current_ms = body->current_ms;
    if (body->whole_ms > 0)
        status->whole_ms = body->whole_ms;
    status->has_compared |= body->has_compared;
    if (body->checkpoint.size > 0)
        (void)snprintf(status->checkpoint, sizeof status->checkpoint, "%.*s",
                       (int)body->checkpoint.size, (const char *)body->checkpoint.data);
    status->round = (struct failure){0};
    if (body->round_error_code != 0)
        (void)failure_because(&status->round, error_from_kafka(body->round_error_code), "%.*s",
                              (int)why.size, (const char *)why.data);
    /* Waiting does not mend a setting, so every node names it before the backup is old. */
    bool is_setting = status->round.code == ERROR_INVALID_CONFIG;
    if (is_setting && uuid_is_zero(&body->generation)) /* The controller refuses the bucket. */
        rounds->check.told = UUID_ZERO;
    rounds->telling.setting = is_setting ? status->round : (struct failure){0};
    if (is_setting || (status->round.code == ERROR_NONE && body->current_ms > 0))
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS, &rounds->telling.setting);
    if (is_setting)
        status->found_stranger[BACKUP_JOB_CHECKPOINTS] = body->found_stranger;
}

void status_handle(struct rounds *rounds, struct request *request)
{
    const struct backup_round_request *body = request->body;
    struct backup_round_response *response = request->response;
    if (body->step == STEP_STATUS) {
        if (body->round_id != 0)
            marking_end(rounds, body->round_id);
        if (!rounds_is_controller(rounds))
            status_take(rounds, body);
        rounds->telling.heard_ms = rounds_now_ms(rounds);
        response->sent_bytes = rounds->marking.sent_bytes + uploader_uploaded_bytes(rounds->backup);
        response->left_bytes = rounds->marking.left_bytes;
    } else if (body->step == STEP_ASK) {
        rounds->telling.is_due = true;
        rounds_review_soon(rounds);
    } else {
        response->error_code = error_to_kafka(ERROR_INVALID_REQUEST);
    }
    request_complete(request);
}

void status_review(struct rounds *rounds)
{
    saves_expire(rounds);
    age_review(rounds);
    if (rounds_is_controller(rounds))
        tell(rounds);
    else
        ask(rounds);
}
