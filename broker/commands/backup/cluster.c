/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup status, now, repair, prune and restore: the verbs that ask a cluster. */
#include "backup/restore.h"
#include "base/assertion.h"
#include "base/clock.h"
#include "base/doubts.h"
#include "base/text.h"
#include "commands/backup/command.h"
#include "commands/json_output.h"
#include "commands/session.h"
#include "handle/cluster/backup_request.h"
#include "wire/api_backup.h"

#include <errno.h>
#include <sys/random.h>

/* The node reads the bucket before it answers the order of a restore. */
enum { ORDER_MS = 180000 };

struct backup_session {
    struct session session;
    const char *denial; /* Replaces the node's words about a missing right. May be NULL. */
    bool takes_losses;  /* The answer CORRUPT_MESSAGE does not end the command. */
};

static struct session *backup_session_open(struct backup_session *backup,
                                           struct backup_command *command)
{
    *backup = (struct backup_session){0};
    session_open(&backup->session, &command->tool, command->line, "backups");
    return &backup->session;
}

static const void *attempt(struct session *session, const void *body, const char **ret_problem)
{
    const struct backup_session *backup = container_of(session, struct backup_session, session);
    const struct backup_request *request = body;
    struct admin *admin = &session->admin;
    int64_t timeout_ms = admin->timeout_ms, request_timeout_ms = admin->request_timeout_ms;
    if ((request->action == BACKUP_RESTORE || request->action == BACKUP_REFILL) &&
        admin->bootstrap != NULL)
        admin->timeout_ms = admin->request_timeout_ms = ORDER_MS;
    const struct backup_response *response =
        admin_try(admin, NULL, API_BACKUP, request, ret_problem);
    admin->timeout_ms = timeout_ms;
    admin->request_timeout_ms = request_timeout_ms;
    if (response == NULL || response->error_code == 0)
        return response;
    enum error error = error_from_kafka(response->error_code);
    if (error == ERROR_CORRUPT_MESSAGE && backup->takes_losses)
        return response;
    *ret_problem = response->error_message.size == 0
                       ? error_text(error)
                       : tool_format(session->tool, "%.*s", SLICE_PRINT(response->error_message));
    if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED && backup->denial != NULL)
        *ret_problem = backup->denial;
    if (error != ERROR_NOT_CONTROLLER && error != ERROR_NOT_LEADER_OR_FOLLOWER) {
        progress_clear(&session->progress);
        tool_fail(session->tool, "%s", *ret_problem);
    }
    return NULL;
}

static const struct backup_response *ask(struct session *session,
                                         const struct backup_request *request)
{
    return session_ask(session, attempt, request);
}

static struct backup_request request_of(enum backup_action action)
{
    struct backup_request request;
    backup_request_init(&request);
    request.action = (int8_t)action;
    return request;
}

static const struct backup_response *look(struct session *session)
{
    const struct backup_request request = request_of(BACKUP_LOOK);
    return ask(session, &request);
}

/* "topic orders from checkpoint NAME of TIME" */
static const char *job_text(struct tool *tool, const struct backup_response *job)
{
    char time[TIME_TEXT_BYTES];
    const char *part = job->restore_kind == RESTORE_OF_OFFLINE     ? "offline partitions of "
                       : job->restore_kind == RESTORE_OF_SURVIVORS ? "the missing records of "
                                                                   : "";
    if (job->restore_checkpoint_ms == 0)
        return tool_format(tool, "%sthe cluster", part);
    return tool_format(tool, "%s%s%.*s from checkpoint %.*s of %s", part,
                       job->restore_topic.size > 0 ? "topic " : "the cluster",
                       SLICE_PRINT(job->restore_topic), SLICE_PRINT(job->restore_checkpoint),
                       text_time(job->restore_checkpoint_ms, time));
}

static bool job_runs(const struct backup_response *job)
{
    return job->restore_state != RESTORE_NONE && job->restore_state != RESTORE_DONE &&
           job->restore_state != RESTORE_CANCELLED;
}

/* ---- status ---- */

static void time_print(const char *label, int64_t time_ms, int64_t now_ms)
{
    char time[TIME_TEXT_BYTES], age[AMOUNT_BYTES];
    if (time_ms == 0)
        tool_print("%-12s nothing yet\n", label);
    else
        tool_print("%-12s until %s, %s ago\n", label, text_time(time_ms, time),
                   duration_text(now_ms - time_ms, age));
}

/* NULL: there was no restore. */
static const char *job_state(const struct backup_response *job)
{
    static const char *const states[] = {
        [RESTORE_PREPARING] = "preparing", [RESTORE_COPYING] = "copying",
        [RESTORE_STUCK] = "stuck",         [RESTORE_CANCELLING] = "being cancelled",
        [RESTORE_DONE] = "done",           [RESTORE_CANCELLED] = "cancelled"};
    if (job->restore_state <= RESTORE_NONE || job->restore_state > RESTORE_CANCELLED)
        return NULL;
    return states[job->restore_state];
}

static const char *job_line(struct tool *tool, const struct backup_response *job)
{
    const char *count = tool_format(tool, ", %d of %d partitions", job->restore_partitions_done,
                                    job->restore_partitions);
    const char *state = job_state(job);
    if (state == NULL)
        return NULL;
    return tool_format(tool, "%s: %s%s%s%.*s", state, job_text(tool, job),
                       job_runs(job) ? count : "", job->restore_failure.size > 0 ? "; " : "",
                       SLICE_PRINT(job->restore_failure));
}

const char *backup_running_restore(struct tool *tool, const struct backup_response *job)
{
    return job_runs(job) ? job_line(tool, job) : NULL;
}

static void job_output(struct json_output *json, const struct backup_response *job)
{
    if (job_state(job) == NULL) {
        output_text(json, "restore", NULL);
        return;
    }
    output_open(json, "restore", '{');
    output_text(json, "state", job_state(job));
    output_slice(json, "topic", job->restore_topic);
    output_slice(json, "checkpoint", job->restore_checkpoint);
    output_number(json, "partitions", job->restore_partitions);
    output_number(json, "partitions_done", job->restore_partitions_done);
    output_number(json, "partitions_failed", job->restore_partitions_failed);
    output_number(json, "bytes", job->restore_bytes);
    output_number(json, "bytes_done", job->restore_bytes_done);
    output_slice(json, "failure", job->restore_failure);
    output_close(json, '}');
}

static void status_output(const struct tool *tool, const struct backup_response *status)
{
    struct json_output json = {0};
    int64_t age_ms = status->now_ms > status->whole_ms ? status->now_ms - status->whole_ms : 0;
    output_number(&json, "node", status->node_id);
    output_slice(&json, "url", status->url);
    output_flag(&json, "read_only", status->is_read_only);
    output_slice(&json, "generation", status->generation);
    output_slice(&json, "checkpoint", status->newest_checkpoint);
    output_time(&json, "saved_until", status->whole_ms);
    output_number(&json, "age_seconds", status->whole_ms == 0 ? -1 : age_ms / 1000);
    output_time(&json, "saved_torn_until",
                status->current_ms > status->whole_ms ? status->current_ms : 0);
    job_output(&json, status);
    output_open(&json, "failing", '[');
    for (uint32_t i = 0; i < status->troubles_count; i++) {
        output_open(&json, NULL, '{');
        output_slice(&json, "job", status->troubles[i].job);
        output_slice(&json, "reason", status->troubles[i].reason);
        output_close(&json, '}');
    }
    output_close(&json, ']');
    output_print(&json, tool);
}

static void status_print(struct tool *tool, const struct backup_response *status)
{
    const char *restore = job_line(tool, status);
    tool_print("url          %.*s%s\n", SLICE_PRINT(status->url),
               status->is_read_only ? " (read-only: this cluster saves nothing)" : "");
    if (status->generation.size > 0)
        tool_print("generation   %.*s\n", SLICE_PRINT(status->generation));
    if (status->newest_checkpoint.size > 0)
        tool_print("checkpoint   %.*s\n", SLICE_PRINT(status->newest_checkpoint));
    if (!status->is_read_only)
        time_print("saved", status->whole_ms, status->now_ms);
    if (status->current_ms > status->whole_ms)
        time_print("saved torn", status->current_ms, status->now_ms);
    if (restore != NULL)
        tool_print("restore      %s\n", restore);
    for (uint32_t i = 0; i < status->troubles_count; i++)
        tool_print("failing      %.*s, as node %d sees it: %.*s\n",
                   SLICE_PRINT(status->troubles[i].job), status->node_id,
                   SLICE_PRINT(status->troubles[i].reason));
}

int backup_status_run(struct backup_command *command)
{
    struct backup_session backup;
    struct session *session = backup_session_open(&backup, command);
    const struct backup_response *status = look(session);
    if (line_has(command->line, OPTION_JSON))
        status_output(session->tool, status);
    else
        status_print(session->tool, status);
    admin_close(&session->admin);
    return status->troubles_count > 0 || status->restore_state == RESTORE_STUCK ? EXIT_UNSOUND
                                                                                : EXIT_SUCCESS;
}

/* ---- now, repair and prune ---- */

/* Repeats the request until the controller has done its work. */
static const struct backup_response *work_follow(struct session *session,
                                                 struct backup_request request, const char *head)
{
    if (getrandom(&request.save_id, sizeof request.save_id, 0) != sizeof request.save_id)
        tool_fail(session->tool, "getrandom: %s", strerror(errno));
    const struct backup_response *work = ask(session, &request);
    session_learn_nodes(session);
    int64_t tell_ms = clock_now_ms() + SESSION_PATIENT_MS;
    struct slice told = SLICE_EMPTY;
    for (; work->checkpoint.size == 0 && work->error_code == 0; work = ask(session, &request)) {
        if (work->troubles_count > 0 && clock_now_ms() >= tell_ms &&
            !slice_equals(work->troubles[0].reason, told)) {
            told = work->troubles[0].reason;
            progress_clear(&session->progress);
            tool_warn(session->tool, "waiting: %.*s", SLICE_PRINT(told));
        }
        progress_show(&session->progress, head, work->saved_bytes,
                      work->saved_bytes + work->left_bytes);
        session_pause(session);
    }
    progress_clear(&session->progress);
    return work;
}

int backup_now_run(struct backup_command *command)
{
    struct backup_session backup;
    struct session *session = backup_session_open(&backup, command);
    const struct backup_response *save = work_follow(session, request_of(BACKUP_SAVE), "saving");
    tool_print("%.*s\n", SLICE_PRINT(save->checkpoint));
    admin_close(&session->admin);
    return EXIT_SUCCESS;
}

int backup_repair_run(struct backup_command *command)
{
    struct backup_session backup;
    struct backup_request order = request_of(BACKUP_GIVE_UP);
    order.topic = slice_of(command->topic);
    struct session *session = backup_session_open(&backup, command);
    if (order.topic.size > 0) {
        struct slice named = ask(session, &order)->error_message;
        tool_print("giving up the records that no disk has, of:\n%.*s", SLICE_PRINT(named));
    }
    backup.takes_losses = true;
    const struct backup_response *save = work_follow(
        session, request_of(order.topic.size > 0 ? BACKUP_SAVE : BACKUP_REPAIR), "repairing");
    if (save->error_code == 0) {
        tool_print("the bucket has all that checkpoint %.*s needs\n",
                   SLICE_PRINT(save->checkpoint));
    } else {
        const struct backup_response *status = look(session);
        if (status->troubles_count == 0)
            tool_print("%.*s\n", SLICE_PRINT(save->error_message));
        for (uint32_t i = 0; i < status->troubles_count; i++)
            tool_print("%.*s\n", SLICE_PRINT(status->troubles[i].reason));
    }
    admin_close(&session->admin);
    return save->error_code == 0 ? EXIT_SUCCESS : EXIT_UNSOUND;
}

int backup_prune_run(struct backup_command *command)
{
    struct backup_session backup;
    struct backup_request request = request_of(BACKUP_PRUNE);
    char size[AMOUNT_BYTES];
    request.checkpoint = slice_of(command->checkpoint);
    struct session *session = backup_session_open(&backup, command);
    /* On a machine whose clock is ahead, --before -7d would remove the whole history. */
    if (command->typed_checkpoint[0] == '-')
        request.checkpoint = slice_of(backup_command_checkpoint(
            session->tool, command->typed_checkpoint, look(session)->now_ms));
    const struct backup_response *prune = work_follow(session, request, "pruning");
    tool_print("removed %d checkpoint%s and %s of other objects; the newest is %.*s\n",
               prune->pruned_checkpoints, plural(prune->pruned_checkpoints),
               size_text(prune->pruned_bytes, size), SLICE_PRINT(prune->checkpoint));
    admin_close(&session->admin);
    return EXIT_SUCCESS;
}

/* ---- restore ---- */

/* Returns the job's last state. */
static const struct backup_response *job_follow(struct session *session,
                                                const struct backup_response *job, bool cancels)
{
    struct slice told = SLICE_EMPTY;
    session->advice = "; the restore goes on when it is back, and this command follows it again";
    session_learn_nodes(session);
    while (job_runs(job) && (cancels || job->restore_state != RESTORE_STUCK)) {
        char head[PROGRESS_BYTES];
        (void)snprintf(head, sizeof head, "%d of %d partitions", job->restore_partitions_done,
                       job->restore_partitions);
        if (job->restore_failure.size > 0 && !slice_equals(job->restore_failure, told) &&
            !cancels) {
            told = job->restore_failure;
            progress_clear(&session->progress);
            tool_warn(session->tool, "%.*s", SLICE_PRINT(told));
        }
        if (job->restore_state == RESTORE_COPYING)
            progress_show(&session->progress, head, job->restore_bytes_done, job->restore_bytes);
        else
            progress_show(&session->progress, cancels ? "cancelling" : "preparing", 0, 0);
        session_pause(session);
        const struct backup_response *next = look(session);
        /* A node that has just restarted may not know this job yet. */
        if (next->restore_started_ms > job->restore_started_ms)
            tool_fail(session->tool, "this restore has ended unseen, and another has begun");
        if (next->restore_started_ms == job->restore_started_ms)
            job = next;
    }
    progress_clear(&session->progress);
    return job;
}

static int outcome_print(struct session *session, const struct backup_response *job, bool cancels)
{
    char size[AMOUNT_BYTES];
    const char *what = job_text(session->tool, job);
    if (job->restore_state == RESTORE_STUCK) {
        tool_print("restored only %d of %d partitions of %s\n%d failed, such as: %.*s\n"
                   "They stay closed. topicfs backup verify names every damaged object. Run this "
                   "command again to retry, with --skip-damaged to do without the damaged records, "
                   "or with --cancel.\n",
                   job->restore_partitions_done, job->restore_partitions, what,
                   job->restore_partitions_failed, SLICE_PRINT(job->restore_failure));
        return EXIT_UNSOUND;
    }
    if (job->restore_state == RESTORE_CANCELLED && cancels) {
        tool_print("cancelled the restore of %s\n", what);
        if (job->restore_kind != RESTORE_OF_TOPICS)
            tool_print("The partitions go on without the records that were not copied yet. The "
                       "checkpoint is kept for topicfs.backup.keep.ms.\n");
        return EXIT_SUCCESS;
    }
    if (job->restore_state != RESTORE_DONE)
        tool_fail(session->tool, "the restore of %s was cancelled%s%.*s", what,
                  job->restore_failure.size > 0 ? ": " : "", SLICE_PRINT(job->restore_failure));
    tool_print("restored %s: %d partition%s", what, job->restore_partitions,
               plural(job->restore_partitions));
    if (job->restore_kind == RESTORE_OF_TOPICS)
        tool_print(", %s downloaded\n", size_text(job->restore_bytes, size));
    else
        tool_print("\nRecords that neither the backup nor a running replica had are lost.\n");
    if (job->error_message.size > 0)
        tool_warn(session->tool, "%.*s", SLICE_PRINT(job->error_message));
    if (job->restore_kind == RESTORE_OF_OFFLINE && job->error_message.size > 0 &&
        job->restore_failure.size == 0)
        return EXIT_UNSOUND; /* A partition stays offline. */
    if (job->restore_failure.size == 0)
        return cancels ? EXIT_FAILURE : EXIT_SUCCESS;
    tool_print("records are missing: %.*s\n", SLICE_PRINT(job->restore_failure));
    return EXIT_UNSOUND;
}

/* The notes have the warnings that were doubts. */
static void warnings_print(struct session *session, const struct backup_response *order)
{
    const struct slice warnings[] = {order->error_message, order->newer, order->doubt};
    const char *notes = tool_format(session->tool, "%.*s", SLICE_PRINT(order->notes));
    (void)fputs(notes, stderr);
    for (size_t i = 0; i < sizeof warnings / sizeof *warnings; i++)
        if (warnings[i].size > 0 &&
            memmem(notes, strlen(notes), warnings[i].data, warnings[i].size) == NULL)
            tool_warn(session->tool, "%.*s", SLICE_PRINT(warnings[i]));
}

int backup_restore_run(struct backup_command *command)
{
    struct backup_session backup;
    struct backup_request request = request_of(command->cancels      ? BACKUP_CANCEL
                                               : command->is_offline ? BACKUP_REFILL
                                                                     : BACKUP_RESTORE);
    request.partition = command->partition;
    request.generation = slice_of(command->generation);
    request.checkpoint = slice_of(command->checkpoint);
    request.topic = slice_of(command->topic);
    request.new_name = slice_of(command->new_name);
    request.accept = slice_of(command->accept);
    request.keeps_expired = command->keeps_expired;
    request.skips_damage = command->skips_damage;
    struct session *session = backup_session_open(&backup, command);
    /* The first request only looks, so its refusal would name too small a right. */
    backup.denial = "not authorized: this needs ALTER on the cluster. Log in as one of "
                    "super.users with --command-config: see RESTORING in topicfs-backup(7)";
    const struct backup_response *job = look(session);
    const char *name = command->new_name[0] != '\0' ? command->new_name : command->topic;
    bool joins = job_runs(job) && slice_equals_text(job->restore_topic, name);
    /* By now another checkpoint may be the newest. */
    if (joins && job->restore_kind == RESTORE_OF_TOPICS && request.checkpoint.size == 0 &&
        job->restore_generation.size >= request.generation.size &&
        slice_equals(slice_from(job->restore_generation.data, request.generation.size),
                     request.generation))
        request.checkpoint = job->restore_checkpoint;
    job = ask(session, &request);
    if (!command->cancels)
        (void)fprintf(stderr, "%s %s\n", joins ? "following the restore of" : "restoring",
                      job_text(session->tool, job));
    const struct backup_response *order = job;
    warnings_print(session, order);
    job = job_follow(session, job, command->cancels);
    int status = outcome_print(session, job, command->cancels);
    /* Only the job finds the groups that get no offsets, so they cannot refuse the order. */
    if (status == EXIT_SUCCESS && job->restore_state == RESTORE_DONE &&
        job->error_message.size > 0 && job->restore_kind == RESTORE_OF_TOPICS &&
        !doubts_accept(&(struct doubts){.accepted = command->accept}, "groups"))
        status = EXIT_UNSOUND;
    if (order->is_half_copied) {
        tool_print("records are missing: %.*s\n", SLICE_PRINT(order->doubt));
        status = EXIT_UNSOUND;
    }
    admin_close(&session->admin);
    return status;
}
