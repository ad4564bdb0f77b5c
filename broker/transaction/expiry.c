/* SPDX-License-Identifier: Apache-2.0 */
/* Transactions that take longer than their client allowed are aborted; transactional ids that
 * nobody used for long are forgotten. */
#include "transaction/state.h"

/* Removed in one go, and the pause before the next: each is a record. */
enum { REMOVALS_MAX = 1000, REMOVALS_PAUSE_MS = 1000 };

/* A write takes as long as a look at WRITE_COST ids. */
enum { TURN_IDS = 10000, WRITE_COST = 50 };

static bool is_active(const struct transaction *transaction)
{
    return !transaction->is_stale &&
           transaction->coordinator->shards.each[transaction->shard].state == SHARD_ACTIVE;
}

/* An open transaction blocks consumers. So the monotonic clock ends it too, while expiry waits or
 * if a wrong clock has put its start into the future. */
static bool timeout_check(struct transaction *transaction, int64_t expiry_ms, int64_t monotonic_ms)
{
    const struct transaction_record *record = &transaction->record;
    if (transaction->seen_started_ms != record->started_ms) {
        transaction->seen_started_ms = record->started_ms;
        transaction->seen_since_ms = monotonic_ms;
    }
    /* Kafka's two-phase commit has no timeout: INT32_MAX. */
    return record->state == TRANSACTION_ONGOING && record->timeout_ms != INT32_MAX &&
           (expiry_ms - record->started_ms > record->timeout_ms ||
            monotonic_ms - transaction->seen_since_ms > record->timeout_ms);
}

void transaction_timeouts_due(struct timer *timer)
{
    struct transaction_coordinator *coordinator =
        container_of(timer, struct transaction_coordinator, timeout_timer);
    struct executor *executor = coordinator->options.executor;
    int64_t now_ms = executor_wall_clock_ms(executor);
    int64_t expiry_ms = executor_expiry_clock_ms(executor);
    int64_t monotonic_ms = executor_monotonic_ms(executor);
    struct table_cursor *cursor = &coordinator->timeout_cursor;
    if (!table_cursor_has_more(cursor)) {
        uint32_t count = coordinator->options.partition_count(coordinator->options.context, false);
        for (uint32_t i = 0; i < count; i++)
            (void)transaction_shard_take_up(coordinator, (int32_t)i);
        (void)transaction_cursor_start(coordinator, cursor);
    }
    uint32_t size = executor_turn_size(executor, TURN_IDS);
    for (uint32_t spent = 0; spent < size && table_cursor_has_more(cursor); spent++) {
        struct transaction *transaction = table_cursor_next(cursor);
        if (!is_active(transaction) || transaction->writing)
            continue;
        if (timeout_check(transaction, expiry_ms, monotonic_ms)) {
            struct transaction_record fenced = transaction_fenced(&transaction->record, now_ms);
            /* Refused: the next look tries again. */
            (void)transaction_write(transaction, &fenced, NULL, ERROR_NONE);
            spent += WRITE_COST;
        } else {
            transaction_go_on(transaction);
        }
    }
    if (table_cursor_has_more(cursor))
        executor_next_turn(executor, timer);
    else
        executor_timer_start(executor, timer,
                             coordinator->options.config.timeout_check_interval_ms);
}

static bool expiry_check(struct transaction *transaction, int64_t now_ms, int64_t limit_ms)
{
    const struct transaction_record *record = &transaction->record;
    struct executor *executor = transaction->coordinator->options.executor;
    future_stamps_update(&transaction->future, executor, limit_ms,
                         future_stamps_mark(limit_ms, record->updated_ms));
    int64_t updated_ms = future_stamps_correct(&transaction->future, executor, record->updated_ms);
    return record->state != TRANSACTION_ONGOING && !transaction_is_busy(transaction) &&
           now_ms - updated_ms >= transaction->coordinator->options.config.id_expiration_ms;
}

void transaction_expiry_due(struct timer *timer)
{
    struct transaction_coordinator *coordinator =
        container_of(timer, struct transaction_coordinator, expiry_timer);
    struct executor *executor = coordinator->options.executor;
    int64_t now_ms = executor_expiry_clock_ms(executor);
    int64_t limit_ms = future_stamps_limit_ms(executor);
    struct table_cursor *cursor = &coordinator->expiry_cursor;
    if (!table_cursor_has_more(cursor))
        (void)transaction_cursor_start(coordinator, cursor);
    uint32_t size = executor_turn_size(executor, TURN_IDS);
    for (uint32_t spent = 0;
         spent < size && coordinator->removals < REMOVALS_MAX && table_cursor_has_more(cursor);
         spent++) {
        struct transaction *transaction = table_cursor_next(cursor);
        if (is_active(transaction) && expiry_check(transaction, now_ms, limit_ms) &&
            transaction_write(transaction, NULL, NULL, ERROR_NONE) == ERROR_NONE) {
            coordinator->removals++;
            spent += WRITE_COST;
        }
    }
    bool has_more = table_cursor_has_more(cursor);
    if (has_more && coordinator->removals < REMOVALS_MAX) {
        executor_next_turn(executor, timer);
        return;
    }
    coordinator->removals = 0;
    executor_timer_start(executor, timer,
                         has_more ? REMOVALS_PAUSE_MS
                                  : coordinator->options.config.expiry_check_interval_ms);
}
