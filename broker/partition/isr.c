/* SPDX-License-Identifier: Apache-2.0 */
/* Which replicas are in sync: what the leader proposes to the quorum.
 *
 *   committed ISR --proposed--> maximal ISR (both) --applied or refused--> committed ISR
 *
 * A member leaves when it lags for replica.lag.time.max.ms or says it lost what was committed; one
 * joins when its vote is at the high watermark and at the epoch's start, it keeps up, and its node
 * may (invariants 5, 11; KIP-841, KIP-903). One that leaves counts until that is applied; one that
 * joins counts from the moment it is proposed. The other rules are the catalog's. */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"
#include "partition/comparison.h"

#include <stdio.h>

/* Until a change that was refused, or that a fenced node stood in the way of, is tried again;
 * doubles while changes are refused. */
enum { RETRY_MIN_MS = 50, RETRY_MAX_MS = 1000 };

enum {
    TURN_PARTITIONS = 512,
    REPORTS_MAX = 1000 /* Between two checks. Each line is a write inside the monitor. */
};

void isr_retry_later(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (table->closing)
        return;
    if (list_empty(&partition->isr_link))
        list_push(&table->isr_pending, &partition->isr_link);
    if (!timer_running(&table->retry_timer))
        executor_timer_start(table->options.executor, &table->retry_timer, table->retry_ms);
}

enum follower_exit {
    FOLLOWER_STAYS,
    FOLLOWER_LOST_RECORDS, /* It lacks some that are committed. */
    FOLLOWER_HANGS,        /* It was to lead next, and has held the handover up. */
    FOLLOWER_LAGS,
    FOLLOWER_STEPS_BACK /* Its node is sick or has a bad link, and the others can spare it. */
};

/* Why this leader takes a member out of the ISR. The catalog also drops fenced nodes, and a damaged
 * replica leaves by itself (renewal.c). */
static enum follower_exit follower_exit_reason(const struct partition *partition,
                                               const struct follower *follower, int64_t now_ms)
{
    if (follower->node_id == partition->table->options.node_id)
        return FOLLOWER_STAYS;
    if (follower->end_offset >= 0 && follower->end_offset < partition->high_watermark)
        return FOLLOWER_LOST_RECORDS;
    if (!follower_caught_up(partition, follower, now_ms)) {
        if (follower->caught_up_ms == CAUGHT_UP_NEVER)
            return FOLLOWER_HANGS;
        /* One that has not come to fetch since this node leads gets the same time. */
        if (now_ms - follower->caught_up_ms > partition->table->options.replica_lag_time_max_ms)
            return FOLLOWER_LAGS;
    }
    return step_back_excludes(partition, follower->node_id) ? FOLLOWER_STEPS_BACK : FOLLOWER_STAYS;
}

/* Whether the follower belongs into the ISR; *blocked when only its node stands in the way. A
 * member that steps back is left to sick_followers_remove. */
static bool belongs(const struct partition *partition, const struct follower *follower,
                    int64_t now_ms, bool *blocked)
{
    if (follower->in_isr || follower->node_id == partition->table->options.node_id) {
        enum follower_exit reason = follower_exit_reason(partition, follower, now_ms);
        return reason == FOLLOWER_STAYS || reason == FOLLOWER_STEPS_BACK;
    }
    if (!follower_caught_up(partition, follower, now_ms) ||
        !follower_in_sync(partition, follower) || step_back_excludes(partition, follower->node_id))
        return false;
    bool may = follower_may_join(partition, follower);
    *blocked = *blocked || !may;
    return may;
}

/* Removes the sick followers from an ISR that has no other change, and returns its new size. Beside
 * another change, step_back_excludes could count on a member that is leaving too. */
static uint32_t sick_followers_remove(const struct partition *partition, int32_t *isr,
                                      uint32_t count, int64_t now_ms)
{
    const struct followers *followers = partition->followers;
    uint32_t kept = followers == NULL ? count : 0;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        const struct follower *follower = &followers->each[i];
        if (follower->in_isr && follower_exit_reason(partition, follower, now_ms) == FOLLOWER_STAYS)
            isr[kept++] = follower->node_id;
    }
    return kept;
}

static void proposal_report(struct partition *partition, const int32_t *isr, uint32_t count)
{
    char text[12 * PARTITION_REPLICAS_MAX];
    size_t used = 0;
    for (uint32_t i = 0; i < count; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, i == 0 ? "%d" : ",%d", isr[i]);
    partition_report(partition, REPORT_INFO, "isr_proposed",
                     "isr=%s committed=%u high_watermark=%lld", text, partition_isr_size(partition),
                     (long long)partition->high_watermark);
}

static void propose(struct partition *partition, const int32_t *isr, uint32_t count)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    if (quorum->change_isr(quorum, partition, isr, count) != ERROR_NONE) {
        isr_retry_later(partition);
        return;
    }
    /* They count from now on: the proposal may be applied at any time. */
    struct followers *followers = partition->followers;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        for (uint32_t k = 0; k < count; k++) {
            if (followers->each[i].node_id == isr[k] && !followers->each[i].in_isr)
                followers->each[i].joining = true;
        }
    }
    if (++partition->table->isr_events <= REPORTS_MAX)
        proposal_report(partition, isr, count);
    partition->isr_changing = true;
    list_remove(&partition->isr_link);
}

void isr_consider(struct partition *partition)
{
    const struct followers *followers = partition->followers;
    struct partition_table *table = partition->table;
    if (table->options.quorum == NULL || table->closing || partition->deleted ||
        partition->isr_changing)
        return;
    bool unsound = renewal_consider(partition);
    if (partition->role != PARTITION_LEADER || partition->isr_changing)
        return;
    int32_t isr[PARTITION_REPLICAS_MAX] = {table->options.node_id};
    if (partition->comparing && partition->was_clean) /* Only the opening finds lost files. */
        (void)partition_await_stored(partition, NULL);
    if (partition->comparing && comparison_waits(partition)) {
        isr_retry_later(partition);
        return;
    }
    if (unsound) {
        if (partition->comparing) /* It serves its sound records, and takes nobody in. */
            propose(partition, isr, 1);
        return;
    }
    uint32_t count = followers == NULL ? 1 : 0;
    bool changed = partition->recovering || partition->comparing;
    bool blocked = false;
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        const struct follower *follower = &followers->each[i];
        bool in = belongs(partition, follower, now_ms, &blocked);
        changed = changed || in != follower->in_isr;
        if (in)
            isr[count++] = follower->node_id;
    }
    uint32_t kept = changed ? count : sick_followers_remove(partition, isr, count, now_ms);
    changed = changed || kept < count;
    if (!changed && step_back_consider(partition))
        return;
    if (changed)
        propose(partition, isr, kept);
    else if (blocked)
        isr_retry_later(partition);
    else
        list_remove(&partition->isr_link);
}

/* Said by the command's apply (Kafka: ReplicationControlManager.validateAlterPartitionData). Of
 * anything else nobody knows what became of the proposal: it counts on. */
static bool refused_for_certain(enum error error)
{
    return error == ERROR_INVALID_UPDATE_VERSION || error == ERROR_FENCED_LEADER_EPOCH ||
           error == ERROR_INELIGIBLE_REPLICA || error == ERROR_INVALID_REQUEST ||
           error == ERROR_UNKNOWN_TOPIC_ID || error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
           error == ERROR_NEW_LEADER_ELECTED || error == ERROR_STALE_BROKER_EPOCH ||
           error == ERROR_OPERATION_NOT_ATTEMPTED;
}

void isr_refused(struct partition *partition, enum error error)
{
    struct partition_table *table = partition->table;
    if (++table->isr_events <= REPORTS_MAX)
        partition_report(partition, REPORT_INFO, "isr_refused", "error=\"%s\"", error_text(error));
    isr_retry_later(partition);
    table->retry_ms = backoff_next(table->retry_ms, RETRY_MIN_MS, RETRY_MAX_MS);
}

void partition_isr_change_ended(struct partition *partition, enum error error)
{
    ASSERT(partition->isr_changing);
    partition->isr_changing = false;
    if (partition->role != PARTITION_LEADER || partition->deleted) {
        isr_consider(partition); /* Damage may have been found meanwhile. */
        return;
    }
    if (error != ERROR_NONE && !refused_for_certain(error))
        partition->isr_uncertain = true;
    struct followers *followers = partition->followers;
    for (uint32_t i = 0; !partition->isr_uncertain && followers != NULL && i < followers->count;
         i++)
        followers->each[i].joining = false;
    struct partition_table *table = partition->table;
    if (error == ERROR_NONE) {
        table->retry_ms = RETRY_MIN_MS;
        isr_consider(partition); /* What came up meanwhile. */
    } else {
        isr_refused(partition, error);
    }
    partition_commit(partition); /* A refused member does not hold it up any more. */
}

/* ---- now and then ---- */

static void retry_due(struct timer *timer)
{
    struct partition_table *table = container_of(timer, struct partition_table, retry_timer);
    struct executor *executor = table->options.executor;
    if (list_empty(&table->isr_due))
        list_move(&table->isr_pending, &table->isr_due);
    for (uint32_t left = executor_turn_size(executor, TURN_PARTITIONS);
         left > 0 && !list_empty(&table->isr_due); left--) {
        struct partition *partition =
            container_of(list_take(&table->isr_due), struct partition, isr_link);
        isr_consider(partition);
        partition_commit(partition);
    }
    if (!list_empty(&table->isr_due))
        executor_next_turn(executor, timer);
    else if (!list_empty(&table->isr_pending))
        executor_timer_start(executor, timer, table->retry_ms);
}

/* A follower says nothing of a partition without new records, and that time is no lag. Neither is
 * the time in which this node stood still (a debugger, a laptop's lid). */
static void forgive(struct partition *partition, int64_t now_ms, bool stood_still)
{
    bool is_idle = partition->high_watermark >= loan_position(partition).end_offset;
    for (uint32_t i = 0; i < partition->followers->count; i++) {
        struct follower *follower = &partition->followers->each[i];
        bool has_all = is_idle && follower->in_isr && follower_in_sync(partition, follower);
        if (has_all || (stood_still && follower->caught_up_ms != CAUGHT_UP_NEVER))
            follower->caught_up_ms = now_ms;
    }
}

/* One write or sync that takes as long as a follower may lag tells of the whole disk. */
static void stall_one(struct partition_walk *walk, struct partition *partition)
{
    int64_t now_ms = walk->table->isr_checked_ms;
    int64_t lag_max_ms = partition->table->options.replica_lag_time_max_ms;
    bool write = queue_is_busy(partition) && now_ms - partition->queue.begun_ms > lag_max_ms;
    int64_t sync_begun_ms = partition->syncing             ? partition->sync_begun_ms
                            : partition->journal.is_member ? partition->table->journal.begun_ms
                                                           : now_ms;
    bool sync = now_ms - sync_begun_ms > lag_max_ms;
    if (walk->table->isr_found_stall || !(write || sync))
        return;
    walk->table->isr_found_stall = true;
    if (partition->table->disk_stalled)
        return;
    partition->table->stalled_since_ms =
        executor_wall_clock_ms(partition->table->options.executor) -
        (now_ms - (write ? partition->queue.begun_ms : sync_begun_ms));
    partition_report(partition, REPORT_ERROR, "disk_stalled",
                     "reason=\"a %s has not ended for replica.lag.time.max.ms\" lost=nothing "
                     "do=\"check the disk; other replicas lead meanwhile\"",
                     write ? "write" : "sync");
}

int64_t partition_table_stalled_since(const struct partition_table *table)
{
    return table->disk_stalled ? table->stalled_since_ms : -1;
}

static void check_one(struct partition_walk *walk, struct partition *partition)
{
    const struct partition_table *table = walk->table;
    if (partition->role != PARTITION_LEADER || partition->followers == NULL) {
        if (partition_is_damaged(partition) || partition_disk_fails(partition))
            isr_consider(partition); /* Somebody may have come who has the records. */
        return;
    }
    forgive(partition, executor_monotonic_ms(table->options.executor), table->isr_stood_still);
    isr_consider(partition);
    partition_commit(partition); /* One that was waited for may not count any more. */
}

static int64_t check_interval_ms(const struct partition_table *table)
{
    int64_t interval_ms = table->options.replica_lag_time_max_ms / 2;
    return interval_ms > 0 ? interval_ms : 1;
}

static void stalls_seen(struct partition_walk *walk)
{
    static const struct partition_walk_kind lags = {.each = check_one,
                                                    .turn_size = TURN_PARTITIONS};
    struct partition_table *table = container_of(walk, struct partition_table, isr_walk);
    struct partition *any = partition_cursor_peek(table, &(struct partition_cursor){0});
    if (table->disk_stalled && !table->isr_found_stall && !table->isr_stood_still && any != NULL)
        partition_report(any, REPORT_NOTICE, "disk_answers", "lost=nothing");
    table->disk_stalled = table->isr_found_stall;
    partition_walk_start(walk, table, &lags);
}

static void unlisted_report(struct partition_table *table)
{
    struct partition_reporter *reporter = table->options.reporter;
    char detail[32];
    if (table->isr_events > REPORTS_MAX && reporter != NULL) {
        (void)snprintf(detail, sizeof detail, "count=%u", table->isr_events - REPORTS_MAX);
        reporter->report(reporter, REPORT_INFO, "isr_changes_unlisted", "", -1, detail);
    }
    table->isr_events = 0;
}

static void check_due(struct timer *timer)
{
    static const struct partition_walk_kind stalls = {
        .each = stall_one, .done = stalls_seen, .turn_size = 8 * TURN_PARTITIONS};
    struct partition_table *table = container_of(timer, struct partition_table, isr_timer);
    int64_t now_ms = executor_monotonic_ms(table->options.executor);
    int64_t interval_ms = check_interval_ms(table);
    bool stood_still = now_ms - table->isr_checked_ms > 2 * interval_ms;
    table->isr_checked_ms = now_ms;
    unlisted_report(table);
    executor_timer_start(table->options.executor, timer, interval_ms);
    if (partition_walk_is_running(&table->isr_walk) && !stood_still)
        return;
    table->isr_stood_still = stood_still;
    table->isr_found_stall = false;
    if (stood_still)
        stalls_seen(&table->isr_walk);
    else
        partition_walk_start(&table->isr_walk, table, &stalls);
}

void isr_watch_start(struct partition_table *table)
{
    list_init(&table->isr_pending);
    list_init(&table->isr_due);
    table->retry_ms = RETRY_MIN_MS;
    table->isr_timer.fire = check_due;
    table->retry_timer.fire = retry_due;
    table->isr_checked_ms = executor_monotonic_ms(table->options.executor);
    if (table->options.quorum != NULL)
        executor_timer_start(table->options.executor, &table->isr_timer, check_interval_ms(table));
}

void isr_watch_stop(struct partition_table *table)
{
    executor_timer_stop(table->options.executor, &table->isr_timer);
    executor_timer_stop(table->options.executor, &table->retry_timer);
    struct list *link;
    while ((link = list_take(&table->isr_pending)) != NULL)
        list_init(link);
    while ((link = list_take(&table->isr_due)) != NULL)
        list_init(link);
    partition_walk_stop(&table->isr_walk);
}
