/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the files of the open logs are there and have their sizes. A file that is deleted or
 * cut under a running node is so found long before the scrub comes to it. */
#include "log/damage.h"
#include "partition/replica.h"

enum { STEP_SEGMENTS = 100, STEP_MS = 1000, ROUND_PAUSE_MS = 5000, PASSED_IN_A_STEP = 4096 };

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

static void patrol_proceed(struct log_lookup *lookup)
{
    struct partition_table *table =
        container_of(lookup, struct partition_table, repairs.patrol_lookup);
    struct table_repairs *repairs = &table->repairs;
    for (uint32_t i = 0; i < PASSED_IN_A_STEP && repairs->patrol_checks < STEP_SEGMENTS; i++) {
        struct partition *partition = partition_cursor_peek(table, &repairs->patrol_cursor);
        if (partition == NULL) {
            repairs->patrol_cursor = (struct partition_cursor){0};
            patrol_rest(table, ROUND_PAUSE_MS);
            return;
        }
        bool checks = partition->log != NULL && !partition->sync_failed;
        int64_t next = checks ? segment_check(repairs, partition) : -1;
        if (log_lookup_wait(lookup, table->options.executor, patrol_proceed))
            return;
        log_lookup_end(lookup);
        repairs->patrol_checks += checks;
        repairs->patrol_offset = next;
        repairs->patrol_cursor.index += next < 0;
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
