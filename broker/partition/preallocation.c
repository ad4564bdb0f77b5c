/* SPDX-License-Identifier: Apache-2.0 */
/* Partitions that keep syncing in place get blocks ahead of their log, which makes each sync write
 * less. A grant lets one partition do that. It ends when the partition is idle or uses the journal
 * again, or when the disk fills up. A failure costs only speed, so it is not reported. */
#include "partition/replica.h"

#include "base/memory.h"
#include "log/log_preallocate.h"

enum {
    SYNCS_IN_A_ROW = 8,
    GRANTS_MAX = 16,
    /* Large steps keep the extents few. Beyond four, each sync also writes a block of them. */
    STEP_BYTES_MAX = 64 << 20,
    STEP_BYTES_MIN = 1 << 20,
    FREE_SPACE_PART = 8, /* For all grants together. */
    LOOK_MS = 5000,
};

struct grant {
    struct list link;
    struct partition *partition; /* Counted. */
    struct log_loan loan;
    uint64_t bytes; /* The last step; 0: the blocks are being given back. */
    bool is_used;   /* Since the last look. */
};

static bool is_lending(const struct grant *grant)
{
    return grant->loan.partition != NULL;
}

static void grant_free(struct grant *grant)
{
    list_remove(&grant->link);
    grant->partition->syncs_in_place = 0;
    grant->partition->table->preallocation.count--;
    partition_unref(grant->partition);
    memory_free(grant);
}

/* 0: the disk is too full. */
static uint64_t step_bytes(const struct partition_table *table)
{
    struct storage_space space;
    if (table->full || storage_space(table->options.storage, &space) != ERROR_NONE)
        return 0;
    uint64_t bytes = space.free_bytes / FREE_SPACE_PART / GRANTS_MAX;
    return bytes < STEP_BYTES_MAX ? bytes / STEP_BYTES_MIN * STEP_BYTES_MIN : STEP_BYTES_MAX;
}

static void pause_steps(struct partition_table *table)
{
    table->preallocation.paused_until_ms = executor_monotonic_ms(table->options.executor) + LOOK_MS;
}

static enum error step_run(struct log_loan *loan, struct log *log)
{
    return log_preallocate(log, container_of(loan, struct grant, loan)->bytes);
}

static void step_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct grant *grant = container_of(loan, struct grant, loan);
    if (error == ERROR_NOT_PERMITTED)
        partition->table->preallocation.paused_until_ms = INT64_MAX;
    else if (error != ERROR_NONE)
        pause_steps(partition->table);
    if (grant->bytes == 0 || partition->table->closing)
        grant_free(grant);
}

static void step_ask(struct grant *grant, uint64_t bytes)
{
    static const struct log_loan_kind kind = {.run = step_run, .done = step_done};
    grant->bytes = bytes;
    loan_ask(grant->partition, &grant->loan, &kind);
}

static void grants_look(struct timer *timer)
{
    struct partition_table *table =
        container_of(timer, struct partition_table, preallocation.timer);
    uint64_t bytes = step_bytes(table);
    list_each(struct grant, grant, &table->preallocation.grants, link) {
        if (!is_lending(grant) && (!grant->is_used || grant->bytes > 2 * bytes))
            step_ask(grant, 0);
        grant->is_used = false;
    }
    if (table->preallocation.count > 0)
        executor_timer_start(table->options.executor, timer, LOOK_MS);
}

static struct grant *grant_find(const struct partition *partition)
{
    list_each(struct grant, other, &partition->table->preallocation.grants, link)
        if (other->partition == partition)
            return other;
    return NULL;
}

static struct grant *grant_new(struct partition *partition)
{
    struct preallocation *all = &partition->table->preallocation;
    struct grant *grant = memory_new(sizeof *grant);
    *grant = (struct grant){.partition = partition_ref(partition), .is_used = true};
    list_push(&all->grants, &grant->link);
    if (all->count++ == 0)
        executor_timer_start(partition->table->options.executor, &all->timer, LOOK_MS);
    return grant;
}

void preallocation_note_sync(struct partition *partition, bool is_journaled)
{
    struct partition_table *table = partition->table;
    if (is_journaled || partition->syncs_in_place < SYNCS_IN_A_ROW) {
        partition->syncs_in_place = is_journaled ? 0 : (uint8_t)(partition->syncs_in_place + 1);
        return;
    }
    struct grant *grant = grant_find(partition);
    if (grant != NULL)
        grant->is_used = true;
    if ((grant != NULL ? is_lending(grant) : table->preallocation.count == GRANTS_MAX) ||
        table->closing || !log_preallocation_is_due(partition->log) ||
        executor_monotonic_ms(table->options.executor) < table->preallocation.paused_until_ms)
        return;
    uint64_t bytes = step_bytes(table);
    if (bytes > 0)
        step_ask(grant != NULL ? grant : grant_new(partition), bytes);
    else
        pause_steps(table);
}

void preallocation_start(struct partition_table *table)
{
    list_init(&table->preallocation.grants);
    table->preallocation.timer.fire = grants_look;
}

/* The logs give their blocks back when they are closed. */
void preallocation_stop(struct partition_table *table)
{
    executor_timer_stop(table->options.executor, &table->preallocation.timer);
    list_each_safe(struct grant, other, &table->preallocation.grants, link)
        if (!is_lending(other))
            grant_free(other);
}
