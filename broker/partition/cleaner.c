/* SPDX-License-Identifier: Apache-2.0 */
/* Compaction (cleanup.policy=compact): which log is next, and its cleaning on the pool, a piece at
 * a time. One log is cleaned at a time, the dirtiest first (Kafka: LogCleaner, LogCleanerManager).
 *
 *   backoff --> look at every compacted log --> none due --> backoff
 *             ^          '--> run a piece (pool) --> step (here) --> ... --> checkpoint --.
 *             '---------------------------------------------------------------------------'
 *
 * On a large node a look covers one window of the table, and the windows take turns. So the cost of
 * a choice does not grow with the node.
 *
 * Nothing is allocated while no log is due. */
#include "partition/cleaner.h"

#include "base/assertion.h"
#include "base/disk_gate.h"
#include "base/report.h"
#include "partition/replica.h"

enum {
    PIECE_BYTES = 4 << 20, /* Some ten milliseconds: a sync does not wait for more. */
    FAILED_WAIT_MS = 600000,
    OPENED_IN_A_LOOK = 16,
    WINDOW_PARTITIONS = 1024,
    WINDOW_CLEANINGS_MAX = 16,
    BACKOFF_MS_MIN = 100,
    THROTTLE_MS_MAX = 60000,
    /* A cleaning plans to end within this time, and to be so many times as fast as producers. */
    PLAN_MS = 120000,
    PLAN_LEAD = 2,
    DIRTY_READS = 3, /* Dirty records are counted, mapped and filtered. */
};

void partition_table_gate_cleaner(struct partition_table *table, struct cleaner_gate *gate)
{
    table->cleaner.gate = gate;
    table->cleaner.is_barred = gate == NULL;
}

int64_t partition_cleaned_offset(const struct partition *partition)
{
    return log_directory_cleaned_offset(partition->table->options.directory,
                                        partition->topic->directory, partition->index);
}

int64_t partition_compacted_to(const struct partition *partition)
{
    int64_t cleaned = partition_is_being_cleaned(partition) ? log_end_offset(partition->log)
                                                            : partition_cleaned_offset(partition);
    if (cleaned > log_start_offset(partition->log))
        return cleaned;
    return partition->topic->config.compacted ? 0 : -1;
}

bool partition_is_being_cleaned(const struct partition *partition)
{
    return partition->table->cleaner.partition == partition;
}

void partition_hurry_cleaning(struct partition *partition)
{
    if (partition_is_being_cleaned(partition))
        partition->table->cleaner.is_hurried = true;
}

/* ---- which log ---- */

struct cleaner_choice {
    struct partition_table *table;
    struct partition *partition; /* NULL: none is due. */
    struct log_cleanable cleanable;
    double ratio;
    int64_t expiry_ms;
    int64_t monotonic_ms;
    uint32_t opened;
};

/* An idle log that was closed by a clean stop may be dirty all the same; some of them are opened at
 * each look, not all at once. */
static bool is_candidate(struct cleaner_choice *choice, struct partition *partition)
{
    if (!partition->topic->config.log.compact_enabled || partition_log_is_stopped(partition) ||
        partition->is_restoring || partition_is_damaged(partition) ||
        partition->clean_after_ms > choice->monotonic_ms)
        return false;
    if (partition->log != NULL)
        return true;
    struct log_lookup *lookup = &choice->table->cleaner.lookup;
    if (lookup->rounds == 0 && choice->opened < OPENED_IN_A_LOOK)
        choice->opened += partition_await_stored(partition, lookup) == ERROR_PENDING;
    return false;
}

static void choice_consider(struct cleaner_choice *choice, struct partition *partition)
{
    struct partition_table *table = choice->table;
    struct log_cleanable cleanable;
    if (!is_candidate(choice, partition) || sums_hold_cleaning(partition))
        return;
    purge_limit_refresh(partition);
    struct cleaner_gate *gate = table->cleaner.gate;
    int64_t limit = gate != NULL ? gate->limit(gate, partition) : INT64_MAX;
    /* What cannot be read now is looked at again after the next backoff. */
    if (log_cleanable(partition->log, limit, partition_cleaned_offset(partition), choice->expiry_ms,
                      &table->cleaner.lookup, &cleanable) != ERROR_NONE)
        return;
    if (!log_cleanable_due(partition->log, &cleanable) &&
        !log_purging_due(partition->log, &cleanable, partition_purge_limit(partition),
                         choice->expiry_ms))
        return;
    /* Beyond the limit a tombstone could be removed before the backup has it. */
    ASSERT(cleanable.end_offset <= limit);
    double ratio =
        (double)cleanable.dirty_bytes / (double)(cleanable.clean_bytes + cleanable.dirty_bytes);
    if (choice->partition != NULL && ratio <= choice->ratio)
        return;
    choice->partition = partition;
    choice->cleanable = cleanable;
    choice->ratio = ratio;
}

/* Returns the start of the next window. */
static struct partition_cursor window_look(struct cleaner_choice *choice)
{
    struct partition_table *table = choice->table;
    struct partition_cursor cursor = table->cleaner.window;
    struct partition *partition;
    for (uint32_t left = executor_turn_size(table->options.executor, WINDOW_PARTITIONS);
         left > 0 && (partition = partition_cursor_next(table, &cursor)) != NULL; left--)
        choice_consider(choice, partition);
    return cursor;
}

/* False: a pass over the table has ended, and has left nothing that is due. */
static bool window_move(struct partition_table *table, struct partition_cursor next)
{
    struct cleaner *cleaner = &table->cleaner;
    cleaner->window = next;
    cleaner->window_cleanings = 0;
    if (partition_cursor_peek(table, &cleaner->window) != NULL)
        return true;
    bool was_behind = cleaner->is_behind;
    cleaner->window = (struct partition_cursor){0};
    cleaner->is_behind = false;
    return was_behind;
}

/* ---- one cleaning ---- */

static void piece_run(struct work *work)
{
    struct cleaner *cleaner = container_of(work, struct cleaner, work);
    if (cleaner->turn_bytes == PACE_BYTES_MAX) /* An urgent cleaning passes the budget too. */
        disk_gate_join(NULL);
    log_cleaning_run(cleaner->cleaning, cleaner->turn_bytes);
}

static void piece_turn(struct paced_job *job, uint32_t bytes)
{
    struct partition_table *table = container_of(job, struct partition_table, cleaner.job);
    table->cleaner.turn_bytes = bytes;
    executor_work_as(table->options.executor, WORK_UPKEEP, &table->cleaner.work);
}

static uint32_t piece_urgency(struct paced_job *job)
{
    struct partition_table *table = container_of(job, struct partition_table, cleaner.job);
    const struct cleaner *cleaner = &table->cleaner;
    if (cleaner->is_hurried)
        return PACE_URGENT;
    double dirty = (double)cleaner->cleanable.dirty_bytes;
    double all = (double)cleaner->cleanable.clean_bytes + DIRTY_READS * dirty;
    double by_load = PLAN_LEAD * (double)cleaner->appended_bytes / (dirty > 0 ? dirty : all);
    double by_time =
        (double)(executor_monotonic_ms(table->options.executor) - cleaner->begun_ms) / PLAN_MS;
    return pace_by_lag((double)cleaner->bytes_read / all, by_load > by_time ? by_load : by_time);
}

static void piece_submit(struct partition_table *table)
{
    pacer_ask(&table->pacer, &table->cleaner.job);
}

/* No faster than log.cleaner.io.max.bytes.per.second. */
static void piece_next(struct partition_table *table)
{
    struct cleaner *cleaner = &table->cleaner;
    double rate = table->options.cleaner.bytes_per_second;
    uint64_t bytes = log_cleaning_result(cleaner->cleaning).bytes_read;
    double wait_ms = rate > 0 ? (double)(bytes - cleaner->bytes_read) * 1000 / rate : 0;
    if (wait_ms > (double)THROTTLE_MS_MAX)
        wait_ms = THROTTLE_MS_MAX;
    cleaner->bytes_read = bytes;
    if (wait_ms >= 1 && !table->closing)
        executor_timer_start(table->options.executor, &cleaner->timer, (int64_t)wait_ms);
    else
        piece_submit(table);
}

static void cleaning_report(struct partition *partition, const struct log_cleaning_result *result)
{
    int32_t holder = partition_purge_holder(partition);
    if (result->error == ERROR_NONE && holder >= 0)
        partition_report(partition, REPORT_INFO, "tombstones_held",
                         "offset=%lld replica=%d reason=\"tombstones and transaction markers stay "
                         "until this replica has them, or is removed\"",
                         (long long)partition_purge_limit(partition), (int)holder);
    if (result->error == ERROR_NONE)
        partition_report(
            partition, REPORT_INFO, "compacted", "offset=%lld bytes_before=%llu bytes_after=%llu",
            (long long)result->cleaned_offset, (unsigned long long)result->bytes_before,
            (unsigned long long)result->bytes_after);
    else if (result->error == ERROR_TOO_LARGE)
        partition_report(partition, REPORT_ERROR, "compaction_failed",
                         "reason=\"one batch has more keys than fit\" lost=nothing "
                         "do=\"raise log.cleaner.dedupe.buffer.size\"");
    else if (result->error != ERROR_INTERRUPTED)
        partition_report(partition, REPORT_ERROR, "compaction_failed",
                         "error=\"%s\" lost=nothing do=\"%s\"", error_text(result->error),
                         error_advice(result->error));
}

static void cleaning_end(struct partition_table *table)
{
    struct cleaner *cleaner = &table->cleaner;
    struct partition *partition = cleaner->partition;
    struct executor *executor = table->options.executor;
    struct log_cleaning_result result = log_cleaning_result(cleaner->cleaning);
    log_cleaning_free(cleaner->cleaning);
    cleaner->cleaning = NULL;
    cleaner->partition = NULL;
    /* Without memory for the note it is done once more. */
    if (result.error == ERROR_NONE)
        (void)log_directory_note_cleaned(table->options.directory, partition->topic->directory,
                                         partition->index, result.cleaned_offset);
    if (result.error != ERROR_NONE && result.error != ERROR_INTERRUPTED)
        partition->clean_after_ms = executor_monotonic_ms(executor) + FAILED_WAIT_MS;
    if (!partition->deleted && !cleaner->is_reported)
        cleaning_report(partition, &result);
    cleaner->is_reported = false;
    if (cleaner->gate != NULL)
        cleaner->gate->cleaned(cleaner->gate, partition);
    partition_unref(partition);
    table->works_under_way--;
    if (!table->closing)
        executor_timer_start(executor, &cleaner->timer, 0);
}

static void step_end(struct partition_table *table, bool goes_on)
{
    if (goes_on)
        piece_next(table);
    else
        cleaning_end(table);
}

/* Since the cleaning began, a new replica may have copied the values that it removes. */
static enum error step_begin(struct log_loan *loan)
{
    if (loan->partition->role == PARTITION_LEADER)
        log_cleaning_confirm(container_of(loan, struct cleaner, step)->cleaning,
                             partition_purge_limit(loan->partition));
    return ERROR_NONE;
}

static enum error step_run(struct log_loan *loan, struct log *log)
{
    struct cleaner *cleaner = container_of(loan, struct cleaner, step);
    cleaner->goes_on = log_cleaning_step(cleaner->cleaning, log);
    return ERROR_NONE;
}

static void step_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct cleaner *cleaner = container_of(loan, struct cleaner, step);
    bool is_gone = error != ERROR_NONE || partition->deleted;
    error = log_cleaning_result(cleaner->cleaning).error;
    /* INTERRUPTED: the log had failed before, in a sync that reports it. */
    if (!is_gone && error != ERROR_NONE && error != ERROR_INTERRUPTED)
        cleaner->is_reported = renewal_check_log(partition, error, "compaction_failed");
    step_end(partition->table,
             is_gone ? log_cleaning_step(cleaner->cleaning, NULL) : cleaner->goes_on);
}

static void piece_done(struct work *work)
{
    static const struct log_loan_kind step = {step_begin, step_run, step_done, .rewrites = true};
    struct cleaner *cleaner = container_of(work, struct cleaner, work);
    struct partition *partition = cleaner->partition;
    pacer_done(&partition->table->pacer, &cleaner->job);
    if (partition->deleted || partition_log_is_stopped(partition))
        step_end(partition->table, log_cleaning_step(cleaner->cleaning, NULL));
    else if (partition->lent.log != NULL || log_cleaning_replaces(cleaner->cleaning))
        loan_ask(partition, &cleaner->step, &step);
    else
        step_end(partition->table, log_cleaning_step(cleaner->cleaning, partition->log));
}

static bool cleaning_begin(struct partition_table *table, const struct cleaner_choice *choice)
{
    struct cleaner *cleaner = &table->cleaner;
    int64_t now_ms = executor_wall_clock_ms(table->options.executor);
    struct log_cleaning_options options = {
        .map_bytes = table->options.cleaner.map_bytes,
        .buffer_bytes = table->options.cleaner.buffer_bytes,
        .piece_bytes = PIECE_BYTES,
        .now_ms = now_ms,
        .expiry_lag_ms = now_ms - choice->expiry_ms,
        .purge_limit = partition_purge_limit(choice->partition),
    };
    if (log_cleaning_new(choice->partition->log, &choice->cleanable, &options,
                         &cleaner->cleaning) != ERROR_NONE)
        return false; /* Memory may be there the next time. */
    cleaner->partition = partition_ref(choice->partition);
    cleaner->bytes_read = cleaner->appended_bytes = 0;
    cleaner->cleanable = choice->cleanable;
    cleaner->is_hurried = false;
    cleaner->begun_ms = choice->monotonic_ms;
    cleaner->work = (struct work){.run = piece_run, .done = piece_done};
    table->works_under_way++;
    piece_submit(table);
    return true;
}

/* ---- when ---- */

static void backoff(struct partition_table *table)
{
    int64_t wait_ms = table->options.cleaner.backoff_ms;
    executor_timer_start(table->options.executor, &table->cleaner.timer,
                         wait_ms > BACKOFF_MS_MIN ? wait_ms : BACKOFF_MS_MIN);
}

static void cleaner_due(struct timer *timer);

static void cleaner_looked_up(struct log_lookup *lookup)
{
    cleaner_due(&container_of(lookup, struct cleaner, lookup)->timer);
}

static void cleaner_due(struct timer *timer)
{
    struct partition_table *table = container_of(timer, struct partition_table, cleaner.timer);
    if (table->cleaner.cleaning != NULL) {
        piece_submit(table);
        return;
    }
    struct log_lookup *lookup = &table->cleaner.lookup;
    if (!table->options.cleaner.enabled || table->cleaner.is_barred) {
        log_lookup_end(lookup);
        return;
    }
    struct executor *executor = table->options.executor;
    struct cleaner_choice choice = {.table = table,
                                    .expiry_ms = executor_expiry_clock_ms(executor),
                                    .monotonic_ms = executor_monotonic_ms(executor)};
    struct partition_cursor next = window_look(&choice);
    bool begun = choice.partition != NULL && !log_lookup_is_pending(lookup) &&
                 cleaning_begin(table, &choice);
    if (log_lookup_wait(lookup, executor, cleaner_looked_up))
        return;
    log_lookup_end(lookup);
    if (begun && ++table->cleaner.window_cleanings < WINDOW_CLEANINGS_MAX)
        return;
    table->cleaner.is_behind = table->cleaner.is_behind || begun;
    if (!window_move(table, next))
        backoff(table);
    else if (!begun)
        executor_next_turn(executor, timer);
}

void cleaner_start(struct partition_table *table)
{
    table->cleaner.timer.fire = cleaner_due;
    table->cleaner.job = (struct paced_job){.turn = piece_turn, .urgency = piece_urgency};
    if (table->options.cleaner.enabled)
        backoff(table);
}

void partition_table_configure_cleaner(struct partition_table *table,
                                       const struct partition_cleaner_options *options)
{
    table->options.cleaner = *options;
    bool rests = table->cleaner.cleaning == NULL && !timer_running(&table->cleaner.timer) &&
                 !log_lookup_is_waiting(&table->cleaner.lookup);
    if (options->enabled && rests && !table->closing)
        backoff(table);
}

void cleaner_stop(struct partition_table *table)
{
    struct cleaner *cleaner = &table->cleaner;
    bool waits = timer_running(&cleaner->timer);
    log_lookup_end(&cleaner->lookup);
    executor_timer_stop(table->options.executor, &cleaner->timer);
    if (cleaner->cleaning == NULL)
        return;
    log_cleaning_cancel(cleaner->cleaning);
    if (waits)
        piece_submit(table);
}
