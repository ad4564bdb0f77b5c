/* SPDX-License-Identifier: Apache-2.0 */
/* Retention removes whole segments, and those end at other offsets on each replica. Two rules give
 * the replicas one start all the same:
 *
 *   by size   the leader decides, unless the follower is cut off or its disk is full
 *   by time   each replica erases its segments on time, and the leader's start follows */
#include "log/shared_start.h"
#include "partition/replica.h"

struct start_adoption {
    struct log_loan loan;
    int64_t offset;
    int64_t wall_clock_ms;
};

void sharing_note_leader(struct partition *partition)
{
    if (!partition->repair.is_in_isr)
        partition->sharing.heard_ms = executor_monotonic_ms(partition->table->options.executor);
}

bool sharing_follows(const struct partition *partition)
{
    const struct partition_table *table = partition->table;
    if (partition->role != PARTITION_FOLLOWER || !partition->repair.is_replicated || table->full)
        return false;
    if (partition->repair.is_in_isr)
        return partition_table_is_leased(table);
    return executor_monotonic_ms(table->options.executor) - partition->sharing.heard_ms <=
           table->options.replica_lag_time_max_ms;
}

static int64_t highest_start(const struct partition *partition)
{
    const struct followers *followers = partition->followers;
    int64_t highest = -1;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        if (followers->each[i].log_start_offset > highest)
            highest = followers->each[i].log_start_offset;
    }
    return highest;
}

static enum error adoption_check(struct log_loan *loan)
{
    return partition_check_leader(loan->partition, -1);
}

static enum error adoption_run(struct log_loan *loan, struct log *log)
{
    const struct start_adoption *adoption = container_of(loan, struct start_adoption, loan);
    return log_expire_below(log, adoption->offset, adoption->wall_clock_ms);
}

/* After an error the next round of retention tries again. */
static void adoption_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct start_adoption *adoption = container_of(loan, struct start_adoption, loan);
    bool has_news = highest_start(partition) > adoption->offset;
    memory_free(adoption);
    partition->sharing.is_adopting = false;
    if (error != ERROR_NONE || partition->deleted)
        return;
    if (log_start_offset(partition->log) > partition->lent.position.log_start_offset) {
        partition_tell(partition, PARTITION_NEWS_START);
        partition_retain_soon(partition);
    }
    if (has_news)
        sharing_adopt(partition);
}

void sharing_adopt(struct partition *partition)
{
    static const struct log_loan_kind kind = {
        .begin = adoption_check, .run = adoption_run, .done = adoption_done};
    if (partition->sharing.is_adopting || partition->table->closing ||
        highest_start(partition) <= loan_position(partition).log_start_offset)
        return;
    struct start_adoption *adoption = memory_new(sizeof *adoption);
    adoption->offset = highest_start(partition);
    adoption->wall_clock_ms = executor_expiry_clock_ms(partition->table->options.executor);
    partition->sharing.is_adopting = true;
    loan_ask(partition, &adoption->loan, &kind);
}
