/* SPDX-License-Identifier: Apache-2.0 */
/* Retention: every partition is looked at once in a round, a few at a time, so that thousands of
 * partitions or hundreds of old segments hold nobody up.
 *
 *   timer --> a turn: some partitions ---------------> soon the next turn --> the round is over
 *                '--> one has old segments, which leave its log            '--> timer
 *                '--> or deleted ones whose delay is over: files are removed on the pool
 *                       '--> next turn */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/check/damage.h"
#include "log/misdated.h"
#include "log/shared_start.h"
#include "partition/check/found.h"
#include "partition/check/inquest.h"

enum {
    PARTITIONS_IN_A_TURN = 64,
    TURN_PAUSE_MS = 1, /* Requests that wait for the monitor come first. */
    SOON_MS = 20       /* Partitions that ask for a turn within this time share one. */
};

/* ---- the partitions that wait for a turn ---- */

static void due_add(struct partition *partition)
{
    struct retention *retention = &partition->table->retention;
    if (partition->retention_due || partition->deleted || partition->table->closing)
        return;
    partition->retention_due = true;
    list_push(&retention->due, &partition_ref(partition)->retention_link);
    retention->due_count++;
}

/* A partition that has asked again meanwhile goes behind the others. */
static void due_end(struct partition *partition)
{
    if (!partition->retention_due)
        return;
    partition->retention_due = false;
    list_remove(&partition->retention_link);
    partition->table->retention.due_count--;
    if (partition->retention_asked)
        due_add(partition);
    partition_unref(partition);
}

/* ---- the files of deleted segments ---- */

static void files_remove(struct work *work)
{
    log_deleted_remove(&container_of(work, struct retention, work)->files);
}

/* The partition has had its turn; the next may have theirs. */
static void turn_end(struct retention *retention)
{
    struct partition_table *table = container_of(retention, struct partition_table, retention);
    struct partition *partition = retention->partition;
    retention->partition = NULL;
    partition_unref(partition);
    if (!table->closing)
        executor_timer_start(table->options.executor, &retention->timer, 0);
}

static void files_removed(struct work *work)
{
    struct retention *retention = container_of(work, struct retention, work);
    struct partition *partition = retention->partition;
    /* What is left of a log that was closed meanwhile is removed when it is opened. */
    if (partition->log != NULL && partition->log == retention->log && retention->files.count > 0) {
        log_deleted_return(partition->log, &retention->files);
        due_end(partition); /* Tried again in the next round. */
    }
    partition->table->works_under_way--;
    turn_end(retention);
}

/* False when no delay is over. */
static bool files_remove_start(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct retention *retention = &table->retention;
    if (partition->log == NULL || partition->deleted || table->closing ||
        !log_deleted_take(partition->log, executor_monotonic_ms(table->options.executor),
                          &retention->files))
        return false;
    retention->log = partition->log;
    table->works_under_way++;
    executor_work_as(table->options.executor, WORK_UPKEEP, &retention->work);
    return true;
}

/* ---- rounds ---- */

static bool has_retention(const struct partition *partition)
{
    const struct log_config *log = &partition->topic->config.log;
    return (log->delete_enabled && (log->retention_ms >= 0 || log->retention_bytes >= 0)) ||
           partition_has_local_limit(partition);
}

void retention_trimmed(struct partition *partition, const struct log_retained *retained,
                       enum error error)
{
    struct retention *retention = &partition->table->retention;
    ASSERT(retention->partition == partition);
    bool is_damage = error == ERROR_CORRUPT_MESSAGE;
    if (error != ERROR_NONE && !(is_damage && partition_has_uncompacted_pieces(partition)))
        partition_report(partition, REPORT_ERROR, "retention_failed",
                         "error=\"%s\" lost=nothing do=\"%s\"", error_text(error),
                         error_advice(error));
    if (retained->segments > 0 && !partition->deleted) {
        partition_report(partition, REPORT_INFO, "retention", "segments=%u log_start_offset=%lld",
                         retained->segments, (long long)log_start_offset(partition->log));
        retention->has_trimmed |= partition_note_checkpoint(partition) == ERROR_NONE;
        partition_tell(partition, PARTITION_NEWS_START);
        partition_wake_waits(partition); /* Fetch sessions tell their clients the log start. */
    }
    if (files_remove_start(partition))
        return;
    if (!retained->more)
        due_end(partition);
    turn_end(retention);
}

static enum error damaged_trim(struct log_loan *loan, struct log *log)
{
    struct log_retained *retained = &container_of(loan, struct retention, loan)->retained;
    enum error error =
        log_retention(log, executor_expiry_clock_ms(loan->partition->table->options.executor),
                      &retained->segments);
    retained->more = error == ERROR_NONE && retained->segments >= LOG_DELETED_MAX;
    return error;
}

static void damaged_trimmed(struct log_loan *loan, struct partition *partition, enum error error)
{
    retention_trimmed(partition, &container_of(loan, struct retention, loan)->retained,
                      partition->log == NULL ? ERROR_NONE : error);
}

static void retain(struct partition *partition)
{
    static const struct log_loan_kind damaged = {.run = damaged_trim, .done = damaged_trimmed};
    struct partition_table *table = partition->table;
    struct retention *retention = &table->retention;
    /* Unused since the start, and nothing to delete: there is nothing to open it for. */
    bool has_work = partition->retention_asked || has_retention(partition);
    bool idle = partition->log == NULL && partition->lent.log == NULL &&
                (!has_work || !partition_has_log(partition));
    idle =
        idle || partition->is_restoring || partition->deleted || opening_inquest(partition) != NULL;
    enum error error = idle ? ERROR_NOT_FOUND : partition_need_log(partition, &retention->lookup);
    if (error == ERROR_PENDING)
        return; /* In the next turn. */
    /* The offer holds for the further turns that many old segments take. */
    bool is_offered = partition->offer_round == retention->round && !partition->retention_asked;
    partition->offer_round = retention->round;
    partition->retention_asked = false;
    if (error != ERROR_NONE || partition_log_is_stopped(partition)) {
        due_end(partition);
        return;
    }
    log_producer_expire(partition->log, executor_expiry_clock_ms(table->options.executor));
    if (!is_offered)
        tiering_prepare(partition);
    log_misdated_find(partition->log, partition->topic->config.timestamp_after_max_ms);
    log_retention_follow(partition->log, sharing_follows(partition));
    sharing_adopt(partition);
    retention->partition = partition_ref(partition);
    retention->retained = (struct log_retained){0};
    log_damage_tolerate(partition->log, found_damage_is_tolerated(partition));
    if (log_damage(partition->log).offset >= 0)
        loan_ask(partition, &retention->loan, &damaged);
    else
        queue_trim(partition);
}

/* Adds at least one, so that the round ends however many ask. True: it has come to all. */
static bool due_fill(struct partition_table *table)
{
    struct retention *retention = &table->retention;
    do {
        struct partition *partition = partition_cursor_next(table, &retention->cursor);
        if (partition == NULL)
            return true;
        due_add(partition);
    } while (retention->due_count <
             executor_turn_size(table->options.executor, PARTITIONS_IN_A_TURN));
    return false;
}

static void due_retain(struct partition_table *table)
{
    uint32_t left = executor_turn_size(table->options.executor, PARTITIONS_IN_A_TURN);
    list_each_safe(struct partition, partition, &table->retention.due, retention_link) {
        retain(partition);
        if (--left == 0 || table->retention.partition != NULL)
            break;
    }
}

static void logs_opened(struct log_lookup *lookup)
{
    struct partition_table *table = container_of(lookup, struct partition_table, retention.lookup);
    executor_timer_start(table->options.executor, &table->retention.timer, 0);
}

static void round_end(struct partition_table *table)
{
    int64_t interval_ms = table->options.retention_check_interval_ms;
    /* A second record of the new starts, in case a power cut tears a list of segments. */
    if (table->retention.has_trimmed)
        checkpoint_ask(table);
    table->retention.has_trimmed = false;
    table->retention.is_over = true;
    table->retention.next_round_ms = executor_monotonic_ms(table->options.executor) +
                                     (interval_ms < INT64_MAX / 4 ? interval_ms : INT64_MAX / 4);
}

static void turn_due(struct timer *timer)
{
    struct retention *retention = container_of(timer, struct retention, timer);
    struct partition_table *table = container_of(retention, struct partition_table, retention);
    if (retention->partition != NULL || log_lookup_is_waiting(&retention->lookup))
        return; /* Whichever ends last goes on. */
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    if (retention->is_over && now_ms >= retention->next_round_ms) {
        retention->is_over = false;
        retention->round++;
        retention->cursor = (struct partition_cursor){0};
    }
    bool has_all = retention->is_over || due_fill(table);
    due_retain(table);
    if (log_lookup_wait(&retention->lookup, table->options.executor, logs_opened) ||
        retention->partition != NULL)
        return;
    log_lookup_end(&retention->lookup);
    bool over = has_all && retention->due_count == 0;
    if (over && !retention->is_over)
        round_end(table);
    executor_timer_start(table->options.executor, timer,
                         over ? retention->next_round_ms - now_ms : TURN_PAUSE_MS);
}

void partition_retain_soon(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct timer *timer = &table->retention.timer;
    partition->retention_asked = true;
    due_add(partition);
    /* Without the timer a turn is under way, and another follows it. */
    if (timer_running(timer) &&
        timer->due_ms > executor_monotonic_ms(table->options.executor) + SOON_MS)
        executor_timer_start(table->options.executor, timer, SOON_MS);
}

void retention_start(struct partition_table *table)
{
    struct retention *retention = &table->retention;
    round_end(table);
    list_init(&retention->due);
    retention->timer.fire = turn_due;
    retention->work = (struct work){.run = files_remove, .done = files_removed};
    executor_timer_start(table->options.executor, &retention->timer,
                         table->options.retention_check_interval_ms);
}

void retention_stop(struct partition_table *table)
{
    ASSERT(table->closing);
    log_lookup_end(&table->retention.lookup);
    while (!list_empty(&table->retention.due))
        due_end(container_of(table->retention.due.next, struct partition, retention_link));
    executor_timer_stop(table->options.executor, &table->retention.timer);
}
