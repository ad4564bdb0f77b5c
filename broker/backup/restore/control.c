/* SPDX-License-Identifier: Apache-2.0 */
/* The controller moves the job on. Each step proposes what the catalog lacks, and the next one
 * looks again, so another controller can take over at any point.
 *
 *   PREPARING --> COPYING --> DONE
 *       '------------'--> CANCELLING --> CANCELLED */
#include "backup/restore/state.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "catalog/deletions.h"

enum { COMMANDS_MAX = 256, COMMANDS_RETRY_MS = 200 };

struct command {
    struct proposal proposal;
    struct restorer *restorer;
    int64_t job_ms;
    char topic[TOPIC_NAME_BYTES_MAX + 1];
};

static void command_done(struct proposal *proposal)
{
    struct command *command = container_of(proposal, struct command, proposal);
    struct restorer *restorer = command->restorer;
    enum error error = proposal->outcome.error;
    if (error != ERROR_NONE)
        restorer->commands_retry_ms = restorer_now_ms(restorer) + COMMANDS_RETRY_MS;
    bool is_final = error == ERROR_INVALID_REQUEST || error == ERROR_INVALID_CONFIG ||
                    error == ERROR_TOO_LARGE || error == ERROR_MALFORMED ||
                    error == ERROR_MEMORY_LIMIT;
    if (is_final && command->job_ms == restorer->job.started_ms &&
        restorer->refusal.code == ERROR_NONE)
        (void)failure_at(&restorer->refusal, error, "restore %s",
                         command->topic[0] != '\0' ? command->topic : "the settings");
    memory_free(command);
    if (--restorer->commands_running == 0)
        restorer_wake(restorer);
}

bool control_propose(struct restorer *restorer, const struct catalog_command *proposed)
{
    if (restorer->commands_running >= COMMANDS_MAX) {
        restorer->is_step_cut = true;
        return false;
    }
    struct command *command = memory_new(sizeof *command);
    command->restorer = restorer;
    command->job_ms = restorer->job.started_ms;
    command->proposal.done = command_done;
    if (proposed->topic_name.size > 0)
        memcpy(command->topic, proposed->topic_name.data, proposed->topic_name.size);
    restorer->commands_running++;
    proposal_start(restorer->broker, proposed, RESTORE_PROPOSAL_MS, &command->proposal);
    return true;
}

bool control_note(struct restorer *restorer, struct catalog_note note, const char *value)
{
    const char *present = catalog_note_find(restorer->broker->catalog, note);
    struct catalog_command command = catalog_note_command(note, -1, present, value);
    return slice_equals(slice_of(present), slice_of(value)) || control_propose(restorer, &command);
}

bool control_is_settled(const struct restorer *restorer)
{
    return restorer->commands_running == 0 && !restorer->is_step_cut;
}

static void job_measure(const struct restorer *restorer, struct restore_job *job)
{
    job->bytes = 0;
    job->partitions = 0;
    for (uint32_t i = 0; i < restorer->plan.entry_count; i++) {
        const struct restore_entry *entry = &restorer->plan.entries[i];
        if (!catalog_is_restoring(restorer->broker->catalog, &entry->topic_id, entry->partition))
            continue;
        job->bytes += entry->bytes;
        job->partitions++;
    }
}

/* With a NULL failure the job keeps its own. */
static void job_move(struct restorer *restorer, enum restore_state state,
                     const struct failure *failure)
{
    static const char *const events[] = {[RESTORE_COPYING] = "restore_prepared",
                                         [RESTORE_CANCELLING] = "restore_given_up",
                                         [RESTORE_DONE] = "restore_done",
                                         [RESTORE_CANCELLED] = "restore_cancelled"};
    struct restore_job job = restorer->job;
    char text[RESTORE_JOB_BYTES];
    /* All proposals of the old state must be done, because no later state repeats them. A job that
     * is being cancelled does not need them. */
    ASSERT(state == RESTORE_CANCELLING || control_is_settled(restorer));
    job.state = state;
    if (state == RESTORE_COPYING)
        job_measure(restorer, &job);
    if (failure != NULL)
        job.failure = *failure;
    restore_job_write(&job, text);
    if (control_note(restorer, catalog_cluster_note(NOTE_RESTORE), text))
        restorer_report(restorer, REPORT_NOTICE, events[state], job.topic, -1,
                        "checkpoint=%s partitions=%u bytes=%lld", job.checkpoint.text,
                        job.partitions, (long long)job.bytes);
}

static bool remove_if_unfinished(struct restorer *restorer, const struct catalog_topic *topic)
{
    struct catalog_command command = {.kind = CATALOG_TOPIC_DELETE, .topic_id = topic->id};
    if (!restore_has_topic(restorer->broker->catalog, topic))
        return true;
    /* Finished topics may have records that name its schemas. */
    struct catalog_command note;
    char text[DELETION_NOTE_BYTES];
    if (strcmp(topic->name, "_schemas") == 0 &&
        deletion_note_command(restorer->broker->catalog, topic, restorer->job.started_ms, text,
                              &note) &&
        !slice_equals(note.note_expected, note.note.value))
        return control_propose(restorer, &note);
    bool is_proposed = control_propose(restorer, &command);
    if (is_proposed)
        restorer_report(restorer, REPORT_NOTICE, "restore_deletes_topic", topic->name, -1,
                        "why=\"it is unfinished, and the restore is cancelled\"");
    return is_proposed;
}

static void preparing_step(struct restorer *restorer)
{
    const struct restore_plan *plan = &restorer->plan;
    struct failure remark;
    if (restore_error_is_damage(plan->failure.code))
        restorer->refusal = plan->failure;
    if (restorer->refusal.code == ERROR_NONE && plan->is_ready) {
        prepare_catalog(restorer);
        if (restorer->refusal.code == ERROR_NONE && control_is_settled(restorer) &&
            groups_restore(restorer, &remark))
            job_move(restorer, RESTORE_COPYING, &remark);
    }
    if (restorer->refusal.code != ERROR_NONE)
        job_move(restorer, RESTORE_CANCELLING, &restorer->refusal);
}

static void copying_step(struct restorer *restorer)
{
    struct restore_progress progress;
    if (!restorer->plan.is_ready)
        return;
    restore_progress(restorer->backup, &progress);
    if (progress.partitions_done + progress.partitions_failed < progress.partitions_all)
        return;
    prepare_last_rules(restorer);
    if (progress.partitions_failed == 0)
        prepare_origin(restorer);
    if ((restorer->job.flags & RESTORE_HAS_SKIPPED) != 0)
        prepare_partial(restorer);
    if (progress.partitions_failed == 0 && control_is_settled(restorer))
        job_move(restorer, RESTORE_DONE, NULL);
}

/* Only the operator cancels a refill, because that gives records up. */
static void refill_step(struct restorer *restorer)
{
    enum restore_state state = restorer->job.state;
    struct restore_progress progress;
    if (state == RESTORE_CANCELLING) {
        refill_open(restorer);
        if (control_is_settled(restorer))
            job_move(restorer, RESTORE_CANCELLED, NULL);
        return;
    }
    if (!plan_is_of(&restorer->plan, &restorer->job) || !restorer->plan.is_ready)
        return;
    if (state == RESTORE_PREPARING) {
        refill_close(restorer);
        if (control_is_settled(restorer))
            job_move(restorer, RESTORE_COPYING, NULL);
        return;
    }
    restore_progress(restorer->backup, &progress);
    bool is_done = progress.partitions_done == progress.partitions_all;
    (is_done ? refill_open : refill_release)(restorer);
    if (is_done && control_is_settled(restorer))
        job_move(restorer, RESTORE_DONE, NULL);
}

void control_step(struct restorer *restorer)
{
    struct broker *broker = restorer->broker;
    const struct restore_job *job = &restorer->job;
    if (job->state != RESTORE_PREPARING)
        restorer->refusal = (struct failure){0};
    if (!restore_job_runs(job) || broker_controller_id(broker) != broker->node_id ||
        restorer->commands_running > 0 || restorer->commands_retry_ms > restorer_now_ms(restorer))
        return;
    restorer->is_step_cut = false;
    if (restore_job_refills(job)) {
        refill_step(restorer);
    } else if (job->state == RESTORE_CANCELLING) {
        catalog_for_held(topic, broker->catalog)
            if (!remove_if_unfinished(restorer, topic))
                break;
        prepare_partial(restorer);
        if (control_is_settled(restorer))
            job_move(restorer, RESTORE_CANCELLED, NULL);
    } else if (plan_is_of(&restorer->plan, job)) {
        (job->state == RESTORE_PREPARING ? preparing_step : copying_step)(restorer);
    }
}
