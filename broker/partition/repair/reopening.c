/* SPDX-License-Identifier: Apache-2.0 */
/* Takes a log away from its users, so that opening.c can open it again.
 *
 *   WAITS for the cleaner --> DRAINS writes and syncs --> a loan stores the damage --> OPENS */
#include "partition/repair/reopening.h"

#include "partition/cleaner.h"
#include "partition/replica.h"

enum { POLL_MS = 5 };

static void step_after(struct partition_reopening *reopening, int64_t ms)
{
    executor_timer_start(reopening->partition->table->options.executor, &reopening->timer, ms);
}

static void finish(struct timer *timer)
{
    struct partition_reopening *reopening = container_of(timer, struct partition_reopening, timer);
    struct partition *partition = reopening->partition;
    reopening->done(reopening); /* It may free `reopening`. */
    isr_consider(partition);
    partition->table->works_under_way--;
    partition_unref(partition);
}

void reopening_end(struct partition *partition, enum error error)
{
    struct partition_reopening *reopening = partition->repair.reopening;
    partition->repair.reopening = NULL;
    if (reopening->error == ERROR_NONE)
        reopening->error = error;
    reopening->timer.fire = finish;
    step_after(reopening, 0);
}

bool reopening_holds(const struct partition *partition)
{
    const struct partition_reopening *reopening = partition->repair.reopening;
    return reopening != NULL && reopening->step != REOPENING_WAITS;
}

static enum error remember_run(struct log_loan *loan, struct log *log)
{
    enum error error =
        log_damage_remember(log, &container_of(loan, struct partition_reopening, loan)->damage);
    /* The opening takes the whole log for synced. */
    for (struct log_sync sync = {0};
         error == ERROR_NONE && log_synced_offset(log) < log_end_offset(log);
         sync = (struct log_sync){0}) {
        if (!log_sync_begin(log, &sync))
            return ERROR_STORAGE;
        log_sync_run(&sync);
        error = log_sync_end(log, &sync);
    }
    return error;
}

static void remember_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct partition_reopening *reopening = container_of(loan, struct partition_reopening, loan);
    if (partition->log != NULL)
        (void)renewal_check_log(partition, error, "sync_failed");
    reopening->error = error;
    reopening->step = REOPENING_SYNCED;
    step_after(reopening, 0);
}

/* PENDING: try again later. */
static enum error drain(struct partition_reopening *reopening)
{
    struct partition *partition = reopening->partition;
    if (partition->deleted)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (partition->table->closing)
        return ERROR_CLOSING;
    if (reopening->error != ERROR_NONE)
        return reopening->error;
    if (partition_log_is_stopped(partition) ||
        (partition->log != NULL && log_has_failed(partition->log)))
        return ERROR_STORAGE;
    if (partition_is_being_cleaned(partition)) { /* The cleaner needs the log to finish. */
        bool held = reopening_holds(partition);
        reopening->step = REOPENING_WAITS;
        if (held && !queue_is_busy(partition))
            partition_resume(partition);
        return ERROR_PENDING;
    }
    if (reopening->step == REOPENING_WAITS)
        reopening->step = REOPENING_DRAINS;
    return renewal_log_is_used(partition) ? ERROR_PENDING : ERROR_NONE;
}

static enum error close_and_open(struct partition_reopening *reopening)
{
    struct partition *partition = reopening->partition;
    enum error error = partition_note_checkpoint(partition);
    if (error != ERROR_NONE)
        return error;
    if (reopening->step == REOPENING_SYNCED) {
        reopening->end_offset = log_end_offset(partition->log);
        pins_release(partition);
    }
    renewal_log_drop(partition);
    reopening->step = REOPENING_OPENS;
    return opening_begin(partition);
}

static void step(struct timer *timer)
{
    static const struct log_loan_kind remember = {
        .run = remember_run, .done = remember_done, .rewrites = true};
    struct partition_reopening *reopening = container_of(timer, struct partition_reopening, timer);
    struct partition *partition = reopening->partition;
    enum error error = drain(reopening);
    if (error == ERROR_PENDING) {
        step_after(reopening, POLL_MS);
        return;
    }
    if (error == ERROR_NONE && partition->log != NULL && reopening->step == REOPENING_DRAINS) {
        reopening->damage = partition->damage;
        if (partition_is_damaged(partition)) {
            loan_now(partition, &reopening->loan, &remember);
            return;
        }
    } else if (error == ERROR_NONE && (error = close_and_open(reopening)) == ERROR_PENDING) {
        return;
    }
    reopening_end(partition, error);
    if (queue_is_busy(partition))
        return;
    if (partition->log == NULL)
        queue_refuse(partition, error);
    partition_resume(partition);
}

bool partition_reopen(struct partition *partition, struct partition_reopening *reopening)
{
    if (partition->repair.reopening != NULL)
        return false;
    *reopening = (struct partition_reopening){.change = reopening->change,
                                              .done = reopening->done,
                                              .partition = partition_ref(partition),
                                              .timer.fire = step,
                                              .end_offset = -1};
    partition->repair.reopening = reopening;
    partition->table->works_under_way++;
    step_after(reopening, 0);
    return true;
}
