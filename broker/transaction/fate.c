/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a partition's open transaction is its producer's present one. */
#include "transaction/fate.h"

#include "transaction/state.h"

bool transaction_shard_is_complete(struct transaction_coordinator *coordinator, int32_t shard)
{
    (void)transaction_shard_take_up(coordinator, shard);
    return !coordinator->stopping && (uint32_t)shard < coordinator->shards.count &&
           coordinator->shards.each[shard].state == SHARD_ACTIVE &&
           !state_log_may_be_stale(coordinator->options.partitions, "__transaction_state", shard);
}

enum transaction_fate transaction_fate_of(struct transaction_coordinator *coordinator,
                                          struct slice transactional_id,
                                          struct transaction_inquiry inquiry)
{
    struct transaction *transaction = transaction_find(coordinator, transactional_id);
    if (transaction == NULL || transaction->writing ||
        !transaction_shard_is_complete(coordinator, transaction->shard))
        return TRANSACTION_FATE_CHANGING;
    const struct transaction_record *record = &transaction->record;
    bool commits = record->state == TRANSACTION_PREPARE_COMMIT;
    int epoch = record->producer_epoch - (commits && record->version >= 2);
    if ((record->state != TRANSACTION_ONGOING && !commits) || !inquiry.has_partition ||
        epoch != inquiry.producer_epoch)
        return TRANSACTION_FATE_ENDED;
    /* Before version 2 a producer's transactions share an epoch. The open one may then be an
     * earlier one, which matters only if that was aborted. */
    if (record->version >= 2 || transaction->has_no_abort || !inquiry.has_lost_records)
        return TRANSACTION_FATE_AWAITED;
    if (commits)
        return TRANSACTION_FATE_ENDED;
    struct transaction_record fenced =
        transaction_fenced(record, executor_wall_clock_ms(coordinator->options.executor));
    /* If that is refused, the next inquiry tries again. */
    (void)transaction_write(transaction, &fenced, NULL, ERROR_NONE);
    return TRANSACTION_FATE_CHANGING;
}
