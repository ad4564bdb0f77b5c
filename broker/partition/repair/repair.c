/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses and paces the attempts to repair a replica.
 *
 *   damaged, and the only replica -------------> open the log again, to measure the damage
 *   damaged, and the last one in sync ---------> fill the hole from the other replicas
 *   damaged, and it has given up its place --.
 *   a sync has failed -----------------------+-> check the leader's log; renewal.c begins anew
 *   an opening, read or write has failed --> retry --' (when that keeps failing) */
#include "partition/repair/repair.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"
#include "partition/repair/reopening.h"
#include "partition/replica.h"

enum {
    RUNNING_MAX = 16, /* Attempts on one node. Each holds one answer of a peer in memory. */
    CHECKS_MAX = 12,  /* A check reads a whole log. The other slots are for clients who wait. */
    PAUSE_MIN_MS = 100,
    PAUSE_MAX_MS = 5000,
    FAILURE_PAUSE_MS = 1000,
    RETRIES_BEFORE_COPY = 3,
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

bool repair_is_exhausted(const struct partition *partition)
{
    return !partition->repair.is_replicated || partition->repair.verdict == VERDICT_EXHAUSTED;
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
    repair->is_in_isr =
        followers_hold(assignment->isr, assignment->isr_count, partition->table->options.node_id);
    if (assignment->leader != partition->leader ||
        assignment->doubted_epoch != partition->doubted_epoch) {
        repair->verdict = VERDICT_OPEN;
        condition_step(partition, ON_CHECK_VOID);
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

void repair_ended(struct partition *partition, bool has_progressed)
{
    struct partition_repair *repair = &partition->repair;
    ASSERT(repair->is_running && partition->table->repairs.running > 0);
    repair->is_running = false;
    partition->table->repairs.running--;
    repair->is_wait_told = repair->is_wait_told && !has_progressed;
    repair->pause_ms =
        has_progressed ? 0 : backoff_next(repair->pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
    pause_for(partition, repair->pause_ms);
}

/* ---- attempts ---- */

static void opened_again(struct partition_reopening *reopening)
{
    repair_ended(reopening->partition, reopening->error == ERROR_NONE);
    memory_free(reopening);
}

/* The log then opens as one hole, up to its recovery point. */
static enum error directory_make(struct partition_reopening *reopening,
                                 struct log_open_options *options, struct failure *failure)
{
    (void)reopening;
    (void)failure;
    options->create = true;
    return ERROR_NONE;
}

static void open_again(struct partition *partition)
{
    partition->repair.wants_measure = false;
    struct partition_reopening *reopening = memory_allocate(sizeof *reopening);
    if (reopening != NULL)
        *reopening = (struct partition_reopening){.change = partition_is_damaged(partition) &&
                                                                    partition->repair.is_replicated
                                                                ? directory_make
                                                                : NULL,
                                                  .done = opened_again};
    if (reopening == NULL || !partition_reopen(partition, reopening)) {
        memory_free(reopening);
        repair_ended(partition, false);
    }
}

/* The next write, or the inspection, tells whether the failure lasts. */
static void use_again(struct partition *partition)
{
    condition_forgive(partition, LOG_REFUSED);
    if (partition->repair.unreadable_offset >= 0)
        partition_suspect(partition, partition->repair.unreadable_offset, SUSPECT_BYTES);
    repair_ended(partition, false);
}

typedef void attempt_begin(struct partition *partition);

/* NULL: nothing can be done in this role. */
static attempt_begin *attempt_choose(const struct partition *partition)
{
    const struct partition_repair *repair = &partition->repair;
    const struct log *log = partition->log;
    bool leads = partition->leader == partition->table->options.node_id;
    bool follows = partition->leader >= 0 && !leads;
    bool is_offline = partition->role == PARTITION_OFFLINE;
    /* The kernel may have dropped pages that it still shows, so these files are never used again.
     */
    bool is_final = partition_log_is_stopped(partition) || (log != NULL && log_has_failed(log));
    /* An opening finds all lost segments, and closes deleted files so that their space is freed. */
    bool measures = partition_is_damaged(partition) && repair->stage != DAMAGE_MEASURED &&
                    !is_offline && !is_final;
    if (partition_is_damaged(partition) && repair->is_replicated) {
        if (measures && repair->wants_measure)
            return open_again;
        if (follows && partition->condition == REPLICA_YIELDED)
            return transfer_check_leader;
        if (!leads || is_final)
            return NULL;
        if (!is_offline)
            return transfer_fill_hole;
        /* Only after a clean stop does the checkpoint say where the log ended. */
        return partition->was_clean ? open_again : lost_end_inquire;
    }
    if (partition->failure == LOG_WORKS && repair->unreadable_offset < 0)
        return measures ? open_again : NULL;
    if (follows && (is_final || repair->retries % (RETRIES_BEFORE_COPY + 1) == RETRIES_BEFORE_COPY))
        return transfer_check_leader;
    if (is_final)
        return NULL;
    return is_offline ? open_again : use_again;
}

void repair_attempt(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct partition_repair *repair = &partition->repair;
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    if (repair->is_running || timer_running(&repair->pause))
        return;
    if (now_ms - repair->attempt_ms > CALM_MS)
        repair->pause_ms = repair->retries = 0;
    attempt_begin *begin = attempt_choose(partition);
    bool is_damaged = partition_is_damaged(partition);
    if (begin == NULL)
        return;
    /* While the whole disk fails, a new copy would be no better than this one. */
    if (table->step_back.disk_fails || table->disk_stalled || !(is_damaged || repair->has_paused)) {
        repair->has_paused = true;
        pause_for(partition, FAILURE_PAUSE_MS);
    } else if (table->repairs.running >=
               (begin == transfer_check_leader ? CHECKS_MAX : RUNNING_MAX)) {
        pause_for(partition, PAUSE_MIN_MS);
    } else {
        repair->has_paused = false;
        repair->is_running = true;
        repair->attempt_ms = now_ms;
        repair->retries += !is_damaged;
        table->repairs.running++;
        begin(partition);
    }
}
