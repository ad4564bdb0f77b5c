/* SPDX-License-Identifier: Apache-2.0 */
/* The commit rule: how far the high watermark may go, and who is answered when it goes.
 *
 *   append --> own vote --> high watermark --> answers, waits
 *                 ^
 *     sync (sync.c), with durability fsync */
#include "partition/replica.h"

#include "base/assertion.h"
#include "log/shared_start.h"

void partition_wake_waits(struct partition *partition)
{
    struct executor *executor = partition->table->options.executor;
    struct list *link;
    while ((link = list_take(&partition->waits)) != NULL) {
        struct partition_wait *wait = container_of(link, struct partition_wait, link);
        wait->posted = true;
        executor_post(executor, &wait->task);
    }
}

static enum error advance_begin(struct log_loan *loan)
{
    loan->partition->advance_start = loan->partition->leader_start;
    return ERROR_NONE;
}

static enum error advance_run(struct log_loan *loan, struct log *log)
{
    log_visible_advance(log, loan->partition->lent.position.high_watermark);
    return log_start_advance(log, loan->partition->advance_start);
}

/* After a read error the inspection finds out whether the failure lasts. */
static void advance_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    (void)loan;
    partition->visible_lags = false;
    if (partition->log == NULL || partition->deleted)
        partition_resume(partition);
    else if (error == ERROR_NONE &&
             partition->advance_start > partition->lent.position.log_start_offset)
        partition_tell(partition, PARTITION_NEWS_START);
    else if (error == ERROR_STORAGE)
        partition_suspect(partition, partition->advance_start, 1);
    if (partition->log != NULL && log_has_dead_segment(partition->log))
        partition_retain_soon(partition);
}

void partition_advance(struct partition *partition)
{
    static const struct log_loan_kind kind = {
        .begin = advance_begin, .run = advance_run, .done = advance_done};
    struct log *log = partition->log;
    if (log == NULL)
        return; /* The end of the loan comes here again. */
    if (log_visible_is_near(log, partition->high_watermark))
        log_visible_advance(log, partition->high_watermark);
    else
        partition->visible_lags = true;
    if (partition->advance.partition == NULL &&
        (partition->visible_lags || partition->leader_start > log_start_offset(log)))
        loan_ask(partition, &partition->advance, &kind);
}

/* Ends those of `waiting` that end at `offset` or below. */
static void answer_up_to(struct list *waiting, int64_t offset)
{
    while (!list_empty(waiting)) {
        struct partition_append *append =
            container_of(waiting->next, struct partition_append, link);
        if (append->end_offset > offset)
            return;
        append_complete(append, ERROR_NONE);
    }
}

void partition_commit(struct partition *partition)
{
    if (partition->role != PARTITION_LEADER || partition->log == NULL)
        return;
    int64_t votes = partition_votes(partition);
    ASSERT(votes <= log_end_offset(partition->log));
    if (votes > partition->high_watermark) {
        partition->high_watermark = votes;
        partition_advance(partition);
        partition_tell(partition, PARTITION_NEWS_HIGH_WATERMARK);
        partition_wake_waits(partition);
    }
    answer_up_to(&partition->appends, partition->high_watermark);
    /* Another may lead by now: invariant 16. */
    if (!list_empty(&partition->synced) && partition_table_is_leased(partition->table))
        answer_up_to(&partition->synced, partition_own_vote(partition));
    if (partition->queue.sync_offset == 0)
        partition_sync_vote(partition);
}

static void abandon(struct list *waiting, enum error error)
{
    while (!list_empty(waiting))
        append_complete(container_of(waiting->next, struct partition_append, link), error);
}

void partition_abandon(struct partition *partition, enum error error)
{
    abandon(&partition->appends, error);
    abandon(&partition->synced, error);
    queue_refuse(partition, error);
    guards_abandon(partition);
    partition_wake_waits(partition);
}
