/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds the producer state of all logs of the process (topicfs.producers.bytes.max). The
 * account's share lowers that budget when memory is short, to a quarter at most.
 *
 *   half of the budget is used   crowded logs forget the producers that have stopped retrying
 *   all of it is used            the leaders of crowded logs take no new producer
 *
 * A log is crowded if it has an equal share of that amount or more. So a client that makes a
 * producer for each request harms only the partitions that it writes to.
 *
 * Rebuilding the state from batches would bring forgotten producers back. Their timestamps cannot
 * tell which are idle, because clients choose them. So each log has an *expired offset*: the
 * producers that wrote only below it are forgotten. The list of segments stores it, and followers
 * learn it from their leader.
 *
 * Call these from the thread that owns the state. */
#ifndef BROKER_LOG_PRODUCER_BUDGET_H
#define BROKER_LOG_PRODUCER_BUDGET_H

#include "log/producer_state.h"

enum {
    PRODUCER_COST_BYTES = sizeof(struct producer) * 8 / 3, /* In a table that has just grown. */
    PRODUCER_SHARE_MIN = 100,
    PRODUCER_SHARE_LAST = 6, /* In its place, when the account's share is used up. */
    /* Three times the longest default of the clients' delivery timeouts. */
    PRODUCER_RETRIES_OVER_MS = 15 * 60 * 1000,
};

/* There is no limit before the first call. */
void producer_budget_set(int64_t bytes);
/* Enters `count` as the state's part of the total. */
void producer_budget_count(struct producer_state *state, uint32_t count);

bool producer_budget_is_tight(void); /* Half of it is used. */
bool producer_budget_is_crowded(const struct producer_state *state);
/* A log with this many producers has no room for another. 0: the budget is not used up. */
uint32_t producer_budget_log_max(void);

/* ---- state that is rebuilt from a snapshot or from stored batches ---- */

/* Reads the producer at `place`. False: there is none. */
typedef bool producer_reader(const void *context, uint32_t place, struct producer *ret_producer);

/* An earlier release had no budget, so its snapshot may have more producers than a leader admits
 * now. Returns the offset below which they are left out, or 0. */
int64_t producer_budget_cutoff(producer_reader *read, const void *context, uint32_t count);
bool producer_is_cut_off(const struct producer *producer, int64_t cutoff);
/* Returns the offset of its last batch or marker, or -1. */
int64_t producer_newest_offset(const struct producer *producer);

/* ---- a log ---- */

uint32_t log_producer_count(const struct log *log);
/* The time of the first check of expiry after the producer's last batch. 0: none so far. */
int64_t log_producer_idle_since_ms(const struct log *log, int64_t producer_id);
int64_t log_expired_offset(const struct log *log);
/* Raises the expired offset, at most to the log's end. */
void log_producers_expire_below(struct log *log, int64_t offset);

/* Call it between replayed batches. Each time the state has grown by a quarter, it applies the
 * expired offset and the bound of producer_budget_cutoff. */
void log_producers_shed(struct log *log);
/* Call it after the last replayed batch. */
void log_producers_rebuilt(struct log *log);
/* Forgets the older half of a crowded log's producers, whether they are idle or not. */
void log_producers_halve(struct log *log);

/* ---- producer_state.c ---- */

void producer_state_cut_off(struct producer_state *state, int64_t cutoff);
/* Frees spare room, also if it was reserved. */
void producer_state_shrink(struct producer_state *state);

#endif
