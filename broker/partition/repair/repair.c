/* SPDX-License-Identifier: Apache-2.0 */
/* Paces the attempts to repair a replica, and runs the step that step.c chooses. */
#include "partition/repair/repair.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"
#include "partition/repair/attempt.h"
#include "partition/repair/reopening.h"
#include "partition/repair/step.h"
#include "partition/replica.h"

enum {
    RUNNING_MAX = 16,   /* Attempts on one node. Each holds one answer of a peer in memory. */
    OUTSIDERS_MAX = 12, /* The other slots are for replicas in the ISR, whose clients wait. */
    PAUSE_MIN_MS = 100,
    PAUSE_MAX_MS = 5000,
    FAILURE_PAUSE_MS = 1000,
    CALM_MS = 60000, /* A failure after so long counts as the first. */
};

bool partition_is_copied_anew(const struct partition *partition)
{
    return partition->condition == REPLICA_DROPPED || partition->condition == REPLICA_COPYING;
}

bool partition_leads_offline(const struct partition *partition)
{
    return partition->role == PARTITION_OFFLINE &&
           partition->leader == partition->table->options.node_id && !partition->comparing &&
           !partition->is_restoring;
}

int64_t partition_unreadable_offset(const struct partition *partition)
{
    return partition->repair.unreadable_offset;
}

static bool has_sources(const struct partition *partition)
{
    return partition->repair.is_replicated || partition->table->repairs.backup != NULL;
}

bool repair_is_incomplete(const struct partition *partition)
{
    return partition->condition == REPLICA_INCOMPLETE;
}

void repair_distrust(struct partition *partition)
{
    partition->repair.copy_reasons |= COPY_DISTRUSTED;
    condition_review(partition);
    isr_retry_later(partition);
}

void repair_outdated(struct partition *partition)
{
    partition->repair.copy_reasons |= COPY_OUTDATED;
    condition_review(partition);
    isr_retry_later(partition);
}

bool repair_is_distrusted(const struct partition *partition)
{
    return (partition->repair.copy_reasons & COPY_DISTRUSTED) != 0;
}

bool repair_was_outdated(const struct partition *partition)
{
    return partition->repair.was_outdated;
}

bool repair_is_exhausted(const struct partition *partition)
{
    return !has_sources(partition) || partition->repair.verdict == VERDICT_EXHAUSTED;
}

bool repair_awaits_backup(const struct partition *partition)
{
    return partition->table->repairs.backup != NULL && !partition->repair.backup_lacks &&
           partition->role == PARTITION_LEADER;
}

bool repair_needs_election(const struct partition *partition)
{
    return partition->role == PARTITION_OFFLINE &&
           partition->repair.verdict == VERDICT_NEEDS_ELECTION;
}

bool repair_needs_restart(const struct partition *partition)
{
    return partition->failure == LOG_FAILED && partition->role == PARTITION_LEADER &&
           partition_isr_size(partition) <= 1;
}

enum error partition_client_error(const struct partition *partition, enum error error)
{
    bool is_own = partition->inspecting || partition_is_damaged(partition); /* Not the bucket's. */
    return error == ERROR_CORRUPT_MESSAGE && is_own && !repair_is_exhausted(partition)
               ? ERROR_STORAGE
               : error;
}

void repair_assigned(struct partition *partition, const struct partition_assignment *assignment)
{
    struct partition_repair *repair = &partition->repair;
    repair->is_replicated = assignment->replica_count > 1;
    bool has_grown = (int32_t)assignment->isr_count > repair->isr_count;
    repair->isr_count = (int32_t)assignment->isr_count;
    repair->is_in_isr =
        followers_hold(assignment->isr, assignment->isr_count, partition->table->options.node_id);
    if (assignment->leader != partition->leader ||
        assignment->doubted_epoch != partition->doubted_epoch) {
        repair->verdict = VERDICT_OPEN;
        repair->copy_reasons &= ~(unsigned)COPY_OUTDATED;
        condition_step(partition, ON_CHECK_VOID);
    }
    /* A new leader, an accepted loss or a replica that has returned may end the wait for records.
     */
    if ((assignment->leader_epoch != partition->leader_epoch || has_grown) &&
        partition_is_damaged(partition)) {
        repair->pause_ms = 0;
        repair_stop(partition);
    }
    if (!repair->is_in_isr)
        return;
    if (partition->condition == REPLICA_COPYING)
        partition_report(partition, REPORT_NOTICE, "replica_repaired", "leader=%d",
                         (int)assignment->leader);
    condition_step(partition, ON_IN_ISR);
}

/* ---- pauses ---- */

static void pause_over(struct timer *timer)
{
    struct partition *partition = container_of(timer, struct partition, repair.pause);
    if (partition->condition == REPLICA_RELEASED && partition->repair.reopening == NULL)
        renewal_begin_anew(partition);
    else
        isr_consider(partition);
}

static void pause_for(struct partition *partition, int64_t ms)
{
    if (partition->deleted || partition->table->closing)
        return;
    partition->repair.pause.fire = pause_over;
    executor_timer_start(partition->table->options.executor, &partition->repair.pause, ms);
}

void repair_replace_soon(struct partition *partition)
{
    pause_for(partition, 0);
}

void repair_stop(struct partition *partition)
{
    executor_timer_stop(partition->table->options.executor, &partition->repair.pause);
}

static void attempt_ended(struct procedure *procedure)
{
    struct attempt *attempt = attempt_of(procedure);
    struct partition *partition = attempt->partition;
    bool has_progressed = attempt->has_progressed;
    struct partition_repair *repair = &partition->repair;
    ASSERT(repair->is_running && partition->table->repairs.running > 0);
    repair->is_running = false;
    partition->table->repairs.running--;
    repair->is_wait_told = repair->is_wait_told && !has_progressed;
    repair->pause_ms =
        has_progressed ? 0 : backoff_next(repair->pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
    pause_for(partition, repair->pause_ms);
    attempt_answer_free(attempt);
    memory_free(attempt);
    isr_consider(partition);
    partition->table->works_under_way--;
    partition_unref(partition);
}

/* ---- attempts ---- */

/* The log then opens as one hole, up to its recovery point. */
static enum error directory_make(struct partition_reopening *reopening,
                                 struct log_open_options *options, struct failure *failure)
{
    (void)reopening;
    (void)failure;
    options->create = true;
    return ERROR_NONE;
}

static void open_again_run(struct procedure *self)
{
    struct attempt *attempt = attempt_of(self);
    struct partition *partition = attempt->partition;
    bool is_refilled = partition_is_damaged(partition) && has_sources(partition);
    struct partition_reopening reopening = {.change = is_refilled ? directory_make : NULL};
    partition->repair.wants_measure = false;
    attempt->has_progressed = reopening_await(self, partition, &reopening) == ERROR_NONE;
}

/* The next write, or the inspection, tells whether the failure lasts. */
static void use_again_run(struct procedure *self)
{
    struct partition *partition = attempt_of(self)->partition;
    if (partition->role != PARTITION_OFFLINE)
        condition_forgive(partition, LOG_REFUSED);
    if (partition->repair.unreadable_offset >= 0)
        partition_suspect(partition, partition->repair.unreadable_offset, SUSPECT_BYTES);
}

static void fill_run(struct procedure *self)
{
    use_again_run(self); /* Holes may last, and a refused write must not. */
    holes_fill_await(attempt_of(self));
}

static void copy_run(struct procedure *self)
{
    leader_check_await(attempt_of(self));
}

/* The obstacle to a patch may have gone, and a leader with holes cannot be copied. */
static void fill_or_copy_run(struct procedure *self)
{
    fill_run(self);
    if (!attempt_of(self)->has_progressed)
        copy_run(self);
}

static procedure_function *const step_runs[REPAIR_STEPS] = {
    [REPAIR_OPEN_AGAIN] = open_again_run,
    [REPAIR_USE_AGAIN] = use_again_run,
    [REPAIR_FILL] = fill_run,
    [REPAIR_FILL_OR_COPY] = fill_or_copy_run,
    [REPAIR_COPY] = copy_run,
    [REPAIR_ASK_FOR_END] = lost_end_run,
};

static struct repair_facts facts_of(const struct partition *partition)
{
    const struct partition_repair *repair = &partition->repair;
    return (struct repair_facts){
        .condition = partition->condition,
        .failure = partition->failure,
        .retries = repair->retries,
        .has_leader = partition->leader >= 0,
        .follows = partition->leader >= 0 && partition->leader != partition->table->options.node_id,
        .is_replicated = repair->is_replicated,
        .has_sources = has_sources(partition),
        .wants_copy = repair->copy_reasons != 0,
        .is_offline = partition->role == PARTITION_OFFLINE,
        /* The kernel may have dropped pages that it still shows. */
        .is_final = partition_log_is_stopped(partition) ||
                    (partition->log != NULL && log_has_failed(partition->log)),
        .is_unreadable = repair->unreadable_offset >= 0,
        .is_damaged = partition_is_damaged(partition),
        .is_measured = repair->stage == DAMAGE_MEASURED,
        .wants_measure = repair->wants_measure,
        .was_clean = partition->was_clean};
}

void repair_attempt(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct partition_repair *repair = &partition->repair;
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    ASSERT(partition->condition != REPLICA_SPARE && partition->condition != REPLICA_RELEASED);
    if (repair->is_running || timer_running(&repair->pause) ||
        partition->condition == REPLICA_DROPPED)
        return;
    if (now_ms - repair->attempt_ms > CALM_MS)
        repair->pause_ms = repair->retries = 0;
    const struct repair_facts facts = facts_of(partition);
    enum repair_step step = repair_step_of(&facts);
    bool is_retry = !facts.is_damaged && !facts.wants_copy;
    if (step == REPAIR_NOTHING)
        return;
    /* While the whole disk fails, a new copy would be no better than this one. */
    if (table->step_back.disk_fails || table->disk_stalled || (is_retry && !repair->has_paused)) {
        repair->has_paused = true;
        pause_for(partition, FAILURE_PAUSE_MS);
        return;
    }
    if (table->repairs.running >= (repair->is_in_isr ? RUNNING_MAX : OUTSIDERS_MAX)) {
        pause_for(partition, PAUSE_MIN_MS);
        return;
    }
    struct attempt *attempt = memory_new(sizeof *attempt);
    repair->has_paused = false;
    repair->is_running = true;
    repair->attempt_ms = now_ms;
    repair->retries += is_retry;
    table->repairs.running++;
    table->works_under_way++;
    attempt->partition = partition_ref(partition);
    attempt->leader_epoch = partition->leader_epoch;
    procedure_start(&attempt->procedure, table->options.executor, step_runs[step], attempt_ended);
}
