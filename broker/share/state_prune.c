/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the state topic short. It cannot be compacted, since all updates of an entry have one key.
 *
 *   the interval is over, or much was written -> note the end of the log
 *   -> a new snapshot of each entry, a few at a time -> wait for the disk -> cut at that end */
#include "share/state_internal.h"

#include <stdio.h>

enum {
    ROUND_AFTER_BYTES = 16 << 20, /* Bounds what the next coordinator has to load. */
    ENTRIES_A_STEP = 256,
    SEARCH_ENTRIES_A_TURN = 5000,
    RETRY_MS = 100,
};

struct state_cut {
    struct partition_deletion deletion;
    struct state_coordinator *coordinator;
    int32_t shard;
};

static void step_after(struct state_store *store, int64_t delay_ms)
{
    if (!store->coordinator->stopping)
        executor_timer_start(store->coordinator->options.executor, &store->prune_timer, delay_ms);
}

static bool topic_is_gone(const struct state_store *store, const struct state_entry *entry)
{
    const struct state_coordinator_options *options = &store->coordinator->options;
    struct uuid id = state_entry_topic(entry);
    return options->topic_partitions(options->context, &id) == 0;
}

/* The next round cuts what this one could not. */
static void cut_done(struct partition_deletion *deletion)
{
    struct state_cut *cut = container_of(deletion, struct state_cut, deletion);
    struct state_store *store = cut->coordinator->stores[cut->shard];
    if (store != NULL && store->cuts == 0) {
        /* This store was loaded during the cut. It may have read a snapshot and missed its
         * tombstone. */
        state_store_reload(store, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        store = NULL;
    }
    if (store != NULL)
        store->cuts--;
    if (deletion->error != ERROR_NONE && store != NULL) {
        store->new_bytes++;
        if (!error_is_retriable(deletion->error) && deletion->error != ERROR_CLOSING) {
            char detail[96];
            (void)snprintf(detail, sizeof detail, "reason=\"%s\"", error_text(deletion->error));
            state_store_report(store, "share_state_not_pruned", detail);
        }
    }
    cut->coordinator->under_way--;
    memory_free(cut);
}

/* With durability `replicated` a committed snapshot may not be on the disk yet, but the cut is. */
static bool cut_start(struct state_store *store, struct partition *partition)
{
    bool is_durable = false;
    if (partition_is_durable(partition, store->durable_offset, &is_durable) != ERROR_NONE)
        return false;
    if (!is_durable) {
        (void)partition_sync(partition); /* A failed sync is reported, and ends the leadership. */
        return false;
    }
    struct state_cut *cut = memory_new(sizeof *cut);
    *cut = (struct state_cut){.deletion = {.offset = store->cut_offset, .done = cut_done},
                              .coordinator = store->coordinator,
                              .shard = store->shard};
    store->cuts++;
    store->coordinator->under_way++;
    partition_delete_records(partition, &cut->deletion);
    return true;
}

/* True: every entry has a snapshot of this round. */
static bool add_snapshots(struct state_store *store)
{
    for (int i = 0; i < ENTRIES_A_STEP; i++) {
        if (list_empty(&store->by_snapshot))
            return true;
        struct state_entry *entry = container_of(store->by_snapshot.next, struct state_entry, link);
        if (entry->round == store->round)
            return true;
        enum error error = topic_is_gone(store, entry)
                               ? state_entry_delete(store, entry)
                               : state_entry_snapshot(store, entry, &entry->value);
        if (error != ERROR_NONE)
            return false;
    }
    return false;
}

/* Gives the time until the next step. A commit brings it sooner. */
static int64_t advance(struct state_store *store)
{
    const struct state_coordinator_options *options = &store->coordinator->options;
    if (store->phase == PRUNE_IDLE && store->new_bytes == 0)
        return options->prune_interval_ms;
    /* Without the lease the catalog may be old, and a topic that it lacks may exist. */
    struct partition *partition = state_store_partition(store);
    struct partition_offsets offsets;
    if (partition == NULL || !partition_table_is_leased(options->partitions) ||
        partition_offsets(partition, &offsets) != ERROR_NONE)
        return RETRY_MS;
    if (store->phase == PRUNE_IDLE) {
        store->phase = PRUNE_SNAPSHOTS;
        store->round++;
        store->new_bytes = 0;
        store->cut_offset = offsets.high_watermark;
    }
    if (store->phase == PRUNE_SNAPSHOTS) {
        if (store->awaited != NULL)
            return RETRY_MS;
        bool is_complete = add_snapshots(store);
        if (!list_empty(&store->batches))
            store->awaited = container_of(store->batches.previous, struct state_batch, link);
        if (is_complete)
            store->phase = PRUNE_COMMITTING;
    }
    if (store->phase == PRUNE_COMMITTING && store->awaited == NULL) {
        store->phase = PRUNE_CUTTING;
        store->durable_offset = offsets.high_watermark;
    }
    if (store->phase != PRUNE_CUTTING || !cut_start(store, partition))
        return RETRY_MS;
    store->phase = PRUNE_IDLE;
    store->round_bytes = store->new_bytes;
    store->new_bytes = 0;
    return options->prune_interval_ms;
}

static void step(struct timer *timer)
{
    struct state_store *store = container_of(timer, struct state_store, prune_timer);
    step_after(store, advance(store));
}

void state_prune_start(struct state_store *store)
{
    store->prune_timer.fire = step;
    step_after(store, store->coordinator->options.prune_interval_ms);
}

void state_prune_committed(struct state_store *store, const struct state_batch *batch)
{
    bool was_awaited = store->awaited == batch;
    if (was_awaited)
        store->awaited = NULL;
    /* A large store waits longer, so that snapshots stay a small part of what is written. */
    if (was_awaited || (store->phase == PRUNE_IDLE &&
                        store->new_bytes > ROUND_AFTER_BYTES + 2 * store->round_bytes))
        step_after(store, 0);
}

/* A round deletes the entries of topics that are gone. */
void state_prune_deleted_topics(struct timer *timer)
{
    struct state_coordinator *coordinator =
        container_of(timer, struct state_coordinator, deletion_timer);
    uint32_t size = executor_turn_size(coordinator->options.executor, SEARCH_ENTRIES_A_TURN);
    for (uint32_t spent = 0; spent < size && coordinator->deletion_left > 0;
         coordinator->deletion_left--) {
        uint32_t shard = coordinator->deletion_shard;
        coordinator->deletion_shard = (shard + 1) % coordinator->store_count;
        struct state_store *store = coordinator->stores[shard];
        if (state_shards_look(&coordinator->shards, (int32_t)shard) != SHARD_ACTIVE)
            continue;
        const struct state_entry *entry = store->entries;
        for (; entry != NULL && !topic_is_gone(store, entry); spent++)
            entry = entry->hh.next;
        if (entry != NULL && store->phase != PRUNE_IDLE) {
            coordinator->deletion_repeats = true; /* This round may have passed it. */
        } else if (entry != NULL) {
            store->new_bytes++;
            step_after(store, 0);
        }
    }
    if (coordinator->deletion_left > 0) {
        executor_next_turn(coordinator->options.executor, timer);
    } else if (coordinator->deletion_repeats) {
        coordinator->deletion_repeats = false;
        state_coordinator_topic_deleted(coordinator);
    }
}
