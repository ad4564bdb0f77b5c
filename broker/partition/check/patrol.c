/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the files of the logs are there and have their sizes. This finds a deleted or cut
 * file long before the scrub comes to it. A closed log is opened only if it fails the check. */
#include "log/check/closed_check.h"
#include "log/check/damage.h"
#include "partition/replica.h"

enum { STEP_SEGMENTS = 100, STEP_MS = 1000, ROUND_PAUSE_MS = 5000, PASSED_IN_A_STEP = 4096 };

/* Closed logs take no writes, so most rounds skip them. That keeps an idle node quiet. */
enum { CLOSED_PAUSE_MS = 300000 };

struct visit {
    struct work work;
    struct partition *partition; /* Counted. The pool thread uses only the fields below. */
    struct storage *storage;
    char directory[LOG_DIRECTORY_NAME_BYTES];
    struct closed_check check;
};

static void patrol_rest(struct partition_table *table, int64_t ms)
{
    table->repairs.patrol_checks = 0;
    log_lookup_end(&table->repairs.patrol_lookup);
    executor_timer_start(table->options.executor, &table->repairs.patrol_timer, ms);
}

/* Returns the base of the next segment, or -1. The log tells its watcher what it finds. */
static int64_t segment_check(struct table_repairs *repairs, struct partition *partition)
{
    struct log *log = partition->log;
    int64_t next, offset = repairs->patrol_offset;
    if (offset < log_local_start(log))
        offset = log_local_start(log);
    return log_segment_check(log, offset, LOG_CHECK_SIZES, &repairs->patrol_lookup, &next) ==
                   ERROR_NONE
               ? next
               : -1;
}

static void patrol_proceed(struct log_lookup *lookup);

/* Replication opens every log that has other replicas. */
static bool stays_closed(struct partition *partition)
{
    return partition->log == NULL && partition->lent.log == NULL && partition->opening == NULL &&
           !partition->repair.is_replicated && partition->role != PARTITION_OFFLINE &&
           !partition->is_restoring && !partition->deleted && partition_has_log(partition);
}

static void visit_run(struct work *work)
{
    struct visit *visit = container_of(work, struct visit, work);
    visit->check = log_closed_check(visit->storage, visit->directory);
}

static void visit_done(struct work *work)
{
    struct visit *visit = container_of(work, struct visit, work);
    struct partition_table *table = visit->partition->table;
    if (visit->check.is_suspect && stays_closed(visit->partition))
        (void)partition_open(visit->partition); /* The opening reports what it finds. */
    table->repairs.patrol_checks += visit->check.segments > 0 ? visit->check.segments : 1;
    table->works_under_way--;
    partition_unref(visit->partition);
    memory_free(visit);
    if (!table->closing)
        patrol_proceed(&table->repairs.patrol_lookup);
}

static void visit_begin(struct partition *partition)
{
    struct partition_table *table = partition->table;
    struct visit *visit = memory_new(sizeof *visit);
    visit->work = (struct work){.run = visit_run, .done = visit_done};
    visit->partition = partition_ref(partition);
    visit->storage = table->options.storage;
    log_directory_name(partition->topic->directory, partition->index, visit->directory);
    table->works_under_way++;
    executor_work_as(table->options.executor, WORK_LOG, &visit->work);
}

static void round_end(struct partition_table *table)
{
    struct table_repairs *repairs = &table->repairs;
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    if (!repairs->patrol_skips_closed)
        repairs->patrol_closed_due_ms = now_ms + CLOSED_PAUSE_MS;
    /* A node that waits for its metadata has no partitions yet. */
    if (table->by_id == NULL)
        repairs->patrol_closed_due_ms = now_ms;
    repairs->patrol_skips_closed = now_ms < repairs->patrol_closed_due_ms;
    repairs->patrol_cursor = (struct partition_cursor){0};
    patrol_rest(table, ROUND_PAUSE_MS);
}

static void patrol_proceed(struct log_lookup *lookup)
{
    struct partition_table *table =
        container_of(lookup, struct partition_table, repairs.patrol_lookup);
    struct table_repairs *repairs = &table->repairs;
    for (uint32_t i = 0; i < PASSED_IN_A_STEP && repairs->patrol_checks < STEP_SEGMENTS; i++) {
        struct partition *partition = partition_cursor_peek(table, &repairs->patrol_cursor);
        if (partition == NULL) {
            round_end(table);
            return;
        }
        bool checks = partition->log != NULL && !partition_log_is_stopped(partition);
        int64_t next = checks ? segment_check(repairs, partition) : -1;
        if (log_lookup_wait(lookup, table->options.executor, patrol_proceed))
            return;
        log_lookup_end(lookup);
        repairs->patrol_checks += checks;
        repairs->patrol_offset = next;
        repairs->patrol_cursor.index += next < 0;
        if (!repairs->patrol_skips_closed && stays_closed(partition)) {
            visit_begin(partition);
            return;
        }
    }
    patrol_rest(table, STEP_MS);
}

static void patrol_due(struct timer *timer)
{
    patrol_proceed(&container_of(timer, struct table_repairs, patrol_timer)->patrol_lookup);
}

void patrol_start(struct partition_table *table)
{
    table->repairs.patrol_timer.fire = patrol_due;
    if (table->options.scrub_interval_ms > 0)
        patrol_rest(table, ROUND_PAUSE_MS);
}

void patrol_stop(struct partition_table *table)
{
    log_lookup_end(&table->repairs.patrol_lookup);
    executor_timer_stop(table->options.executor, &table->repairs.patrol_timer);
}
