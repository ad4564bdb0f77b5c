/* SPDX-License-Identifier: Apache-2.0 */
/* Lending a log to a pool thread, for work that changes it and blocks: truncation, a new start, the
 * renames of compaction, a search for damage.
 *
 *   loan_ask --> behind the write under way --> partition->log is NULL --> run, outside --.
 *      all who waited go on <-- done <-- the log is back <--------------------------------'
 *
 * To everybody else a lent log is one that is not open yet: appends are held, readers hear PENDING.
 * Only this partition waits. Slices in readers' hands and a sync under way go on.
 *
 * A loan that cuts or rewrites the log makes its entries in the journal void, after a sync of its
 * own. The kernel reports lost pages to one sync only. So that loan waits for a sync under way, and
 * finds the log failed if that one fails. It also waits for a sync that writes a resume point,
 * which it may have to remove. */
#include "partition/replica.h"

#include "base/assertion.h"

struct partition_position loan_position(const struct partition *partition)
{
    const struct log *log = partition->log;
    struct partition_position position = {.last_epoch = -1};
    if (partition->lent.log != NULL)
        position = partition->lent.position;
    else if (log != NULL)
        position = (struct partition_position){.end_offset = log_end_offset(log),
                                               .synced_offset = log_synced_offset(log),
                                               .log_start_offset = log_start_offset(log),
                                               .last_epoch = log_epoch_latest(log)};
    position.high_watermark = partition->high_watermark;
    return position;
}

void partition_resume(struct partition *partition)
{
    if (partition->deleted) {
        partition_discard_log(partition);
    } else if (partition->log != NULL) {
        log_configure(partition->log, &partition->topic->config.log);
        renewal_take_findings(partition);
        mirrored_forget_producers(partition);
        if (partition->role == PARTITION_LEADER && partition->epoch_start < 0) {
            followers_epoch_begun(partition);
            tiering_consider(partition);
        }
        partition_commit(partition);
        partition_sync_vote(partition); /* Of a follower, too: nothing more may come for long. */
        partition_check(partition);
        unsettled_consider(partition);
        appends_resume(partition);
    }
    for (struct list *link; (link = list_take(&partition->lookups)) != NULL;)
        executor_post(partition->table->options.executor, container_of(link, struct task, link));
    /* Not after a shortage: those who are woken would open the log again, without end. */
    if (partition->log != NULL || partition->role == PARTITION_OFFLINE)
        partition_wake_waits(partition);
    queue_start(partition);
}

static void loan_end(struct log_loan *loan, enum error error)
{
    struct partition *partition = loan->partition;
    loan->partition = NULL;
    loan->kind->done(loan, partition, error);
    partition->table->works_under_way--;
    partition_unref(partition);
}

static void loan_run(struct work *work)
{
    struct lent_log *lent = &container_of(work, struct partition, queue.work)->lent;
    lent->error = lent->loan->kind->run(lent->loan, lent->log);
}

static void loan_returned(struct work *work)
{
    struct partition *partition = partition_ref(container_of(work, struct partition, queue.work));
    bool has_moved = partition->high_watermark > partition->lent.position.high_watermark;
    partition->log = partition->lent.log;
    partition->lent.log = NULL;
    loan_end(partition->lent.loan, partition->lent.error);
    if (has_moved || partition->leader_start > partition->advance_start)
        partition_advance(partition);
    sync_resume(partition);
    partition_resume(partition);
    partition_unref(partition);
}

static void loan_begin(struct log_loan *loan)
{
    struct partition *partition = loan->partition;
    struct executor *executor = partition->table->options.executor;
    ASSERT(!queue_is_busy(partition));
    enum error error = ERROR_NONE;
    if (partition->deleted || partition->log == NULL)
        error = partition->deleted ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_STORAGE;
    else if (loan->kind->begin != NULL)
        error = loan->kind->begin(loan);
    if (error != ERROR_NONE) {
        loan_end(loan, error);
        return;
    }
    partition->lent = (struct lent_log){.log = partition->log,
                                        .loan = loan,
                                        .position = loan_position(partition),
                                        .size_bytes = log_local_bytes(partition->log)};
    partition->log = NULL;
    partition->queue.begun_ms = executor_monotonic_ms(executor);
    partition->queue.work = (struct work){.run = loan_run, .done = loan_returned};
    partition->lent.awaits_sync = (loan->kind->cuts || loan->kind->rewrites) &&
                                  partition->syncing &&
                                  (is_pinning(partition) || partition->sync->resume != NULL);
    if (!partition->lent.awaits_sync)
        executor_work_as(executor, WORK_LOG, &partition->queue.work);
}

void loan_sync_ended(struct partition *partition)
{
    partition->lent.sync_ended = true;
    if (!partition->lent.awaits_sync)
        return;
    partition->lent.awaits_sync = false;
    if (partition->sync->error != ERROR_NONE)
        log_fail(partition->lent.log);
    executor_work_as(partition->table->options.executor, WORK_LOG, &partition->queue.work);
}

bool loan_next(struct partition *partition)
{
    for (struct list *link;
         !queue_is_busy(partition) && (link = list_take(&partition->queue.loans)) != NULL;)
        loan_begin(container_of(link, struct log_loan, task.link));
    return queue_is_busy(partition);
}

static void loan_due(struct task *task)
{
    struct log_loan *loan = container_of(task, struct log_loan, task);
    if (queue_is_busy(loan->partition))
        list_push(&loan->partition->queue.loans, &task->link);
    else
        loan_begin(loan);
}

static void loan_init(struct partition *partition, struct log_loan *loan,
                      const struct log_loan_kind *kind)
{
    *loan = (struct log_loan){
        .task.run = loan_due, .kind = kind, .partition = partition_ref(partition)};
    partition->table->works_under_way++;
}

void loan_ask(struct partition *partition, struct log_loan *loan, const struct log_loan_kind *kind)
{
    loan_init(partition, loan, kind);
    executor_post(partition->table->options.executor, &loan->task);
}

void loan_now(struct partition *partition, struct log_loan *loan, const struct log_loan_kind *kind)
{
    loan_init(partition, loan, kind);
    loan_begin(loan);
}
