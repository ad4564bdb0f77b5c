/* SPDX-License-Identifier: Apache-2.0 */
/* Takes a log away from its users, so that opening.c can open it again.
 *
 *   WAITS for the cleaner --> DRAINS writes and syncs --> a loan stores the damage --> OPENS */
#include "partition/repair/reopening.h"

#include "base/assertion.h"
#include "partition/cleaner.h"
#include "partition/repair/repairing.h"
#include "partition/replica.h"

enum { POLL_MS = 5 };

void reopening_end(struct partition *partition, enum error error)
{
    struct partition_reopening *reopening = partition->repair.reopening;
    ASSERT(reopening->step == REOPENING_OPENS);
    partition->repair.reopening = NULL;
    if (reopening->error == ERROR_NONE)
        reopening->error = error;
    procedure_resume(reopening->waiter);
}

bool reopening_holds(const struct partition *partition)
{
    const struct partition_reopening *reopening = partition->repair.reopening;
    return reopening != NULL && reopening->step != REOPENING_WAITS;
}

bool partition_is_being_patched(const struct partition *partition)
{
    return reopening_holds(partition);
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
    procedure_resume(reopening->waiter);
}

/* PENDING: try again later. */
static enum error drain(struct partition *partition, struct partition_reopening *reopening)
{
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

static enum error drain_await(struct partition *partition, struct partition_reopening *reopening)
{
    enum error error;
    while ((error = drain(partition, reopening)) == ERROR_PENDING)
        (void)pause_await(reopening->waiter, POLL_MS);
    return error;
}

/* PENDING: the log is being opened. */
static enum error close_await(struct partition *partition, struct partition_reopening *reopening)
{
    static const struct log_loan_kind remember = {
        .run = remember_run, .done = remember_done, .rewrites = true};
    enum error error = drain_await(partition, reopening);
    if (error == ERROR_NONE && partition->log != NULL) {
        if (!partition_is_damaged(partition))
            return ERROR_NONE;
        reopening->damage = partition->damage;
        loan_now(partition, &reopening->loan, &remember);
        (void)operation_await(reopening->waiter, NULL, NULL);
        error = drain_await(partition, reopening);
    }
    if (error == ERROR_NONE)
        error = partition_note_checkpoint(partition);
    if (error != ERROR_NONE)
        return error;
    if (partition->log != NULL) {
        reopening->end_offset = log_end_offset(partition->log);
        pins_release(partition);
    }
    renewal_log_drop(partition);
    if (partition->role == PARTITION_FOLLOWER)
        renewal_readers_detach(partition);
    reopening->step = REOPENING_OPENS;
    return opening_begin(partition);
}

enum error reopening_await(struct procedure *self, struct partition *partition,
                           struct partition_reopening *reopening)
{
    while (partition->repair.reopening != NULL && procedure_error(self) == ERROR_NONE)
        (void)pause_await(self, POLL_MS);
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    *reopening =
        (struct partition_reopening){.change = reopening->change, .waiter = self, .end_offset = -1};
    partition->repair.reopening = reopening;
    partition->table->works_under_way++;
    procedure_shield(self, true);
    enum error error = close_await(partition, reopening);
    if (error == ERROR_PENDING) {
        (void)operation_await(self, NULL, NULL);
        error = reopening->error;
    } else {
        partition->repair.reopening = NULL;
        if (!queue_is_busy(partition) && partition->log == NULL)
            queue_refuse(partition, error);
        if (!queue_is_busy(partition))
            partition_resume(partition);
    }
    procedure_shield(self, false);
    isr_consider(partition);
    partition->table->works_under_way--;
    return error;
}
