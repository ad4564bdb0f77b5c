/* SPDX-License-Identifier: Apache-2.0 */
/* What has to be done now and then: checkpoints, background syncs, a warning when files are
 * scarce; retention, compaction and scrubbing each have a file of their own. */
#include "partition/replica.h"

#include "base/report.h"

enum error partition_note_checkpoint(struct partition *partition)
{
    struct log *log = partition->log;
    /* A log that is half truncated has offsets that its files lack. */
    if (log == NULL || partition->deleted || partition->failure == LOG_HALF_CHANGED)
        return ERROR_NONE;
    int64_t synced = partition->cuts_expected > 0 ? -1 : log_recovery_point(log);
    bool may_go_back = partition->cuts_expected > 0 && partition->role == PARTITION_FOLLOWER;
    return log_directory_set(partition->table->options.directory, partition->topic->directory,
                             partition->index, synced, may_go_back ? -1 : log_start_offset(log),
                             partition->high_watermark);
}

/* ---- open files ---- */

enum { FILES_SCARCE_MS = 5000, FILES_TOLD_MS = 60000 };

void upkeep_files_check(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (!storage_files_scarce(table->options.storage))
        return;
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    table->files_scarce_until_ms = now_ms + FILES_SCARCE_MS;
    if (now_ms < table->files_told_ms)
        return;
    table->files_told_ms = now_ms + FILES_TOLD_MS;
    partition_report(partition, REPORT_WARNING, "files_scarce",
                     "reason=\"the limit of open files, or of memory for them, is near\" "
                     "lost=nothing do=\"raise it (ulimit "
                     "-n, LimitNOFILE=; the memory limit): until then appends wait while other "
                     "files are written back and "
                     "closed\"");
}

static void files_report_enough(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (table->files_told_ms == 0 || executor_monotonic_ms(table->options.executor) <
                                         table->files_scarce_until_ms + FILES_TOLD_MS)
        return;
    table->files_told_ms = 0;
    partition_report(partition, REPORT_NOTICE, "files_scarce_over", "lost=nothing");
}

/* ---- checkpoints ---- */

enum { CHECKPOINTS_IN_A_TURN = 1024 };

static void checkpoint_one(struct partition_walk *walk, struct partition *partition)
{
    (void)walk;
    if (partition->log == NULL)
        return;
    files_report_enough(partition);
    log_resume_want(partition->log);
    (void)partition_note_checkpoint(partition); /* Without memory: next time. */
}

/* A failed write is tried again next time; recovery then reads a little more. */
static void checkpoints_noted(struct partition_walk *walk)
{
    struct partition_table *table = container_of(walk, struct partition_table, checkpoint_walk);
    checkpoint_ask(table);
    /* With durability `replicated` nothing else syncs: this bounds what a recovery has to read. */
    flush_all(table);
    executor_timer_start(table->options.executor, &table->checkpoint_timer,
                         table->options.checkpoint_interval_ms);
}

static void checkpoint_due(struct timer *timer)
{
    static const struct partition_walk_kind kind = {checkpoint_one, checkpoints_noted,
                                                    CHECKPOINTS_IN_A_TURN};
    struct partition_table *table = container_of(timer, struct partition_table, checkpoint_timer);
    partition_walk_start(&table->checkpoint_walk, table, &kind);
}

void upkeep_start(struct partition_table *table)
{
    struct executor *executor = table->options.executor;
    table->checkpoint_timer.fire = checkpoint_due;
    executor_timer_start(executor, &table->checkpoint_timer, table->options.checkpoint_interval_ms);
    retention_start(table);
    cleaner_start(table);
    scrub_start(table);
    patrol_start(table);
    preallocation_start(table);
}

void upkeep_stop(struct partition_table *table)
{
    executor_timer_stop(table->options.executor, &table->checkpoint_timer);
    partition_walk_stop(&table->checkpoint_walk);
    retention_stop(table);
    cleaner_stop(table);
    scrub_stop(table);
    patrol_stop(table);
    former_logs_stop(table);
    preallocation_stop(table);
}
