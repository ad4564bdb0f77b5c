/* SPDX-License-Identifier: Apache-2.0 */
/* What a partition of __transaction_state says when it is read back; then what was prepared is
 * completed. */
#include "transaction/state.h"

static struct transaction_coordinator *coordinator_of(struct state_shards *shards)
{
    return container_of(shards, struct transaction_coordinator, shards);
}

static enum error apply(struct state_shards *shards, int32_t partition,
                        const struct batch_header *header, const struct record *record)
{
    return batch_is_control(header)
               ? ERROR_NONE
               : transaction_apply(coordinator_of(shards), partition, record->key, record->value);
}

static void loaded(struct state_shards *shards, int32_t partition)
{
    struct transaction_coordinator *coordinator = coordinator_of(shards);
    list_each_safe(struct transaction, transaction, &coordinator->prepared, prepared_link)
        if (transaction->shard == partition)
            transaction_go_on(transaction);
}

void transaction_shards_init(struct transaction_coordinator *coordinator)
{
    struct state_shards_options options = {.executor = coordinator->options.executor,
                                           .partitions = coordinator->options.partitions,
                                           .topic = "__transaction_state",
                                           .apply = apply,
                                           .loaded = loaded};
    state_shards_init(&coordinator->shards, &options);
}

void transaction_coordinator_take_over(struct transaction_coordinator *coordinator)
{
    coordinator->taken_over_ms = executor_wall_clock_ms(coordinator->options.executor);
}

bool transaction_coordinator_loading(const struct transaction_coordinator *coordinator)
{
    return state_shards_loading(&coordinator->shards);
}
