/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds the producer state of all logs of the process (topicfs.producers.bytes.max).
 *
 *   half of the budget is used   crowded logs forget the producers that have stopped retrying
 *   all of it is used            crowded logs that lead take no new producer
 *
 * A log is crowded if it has an equal share of that amount or more. So a client that makes a
 * producer for each request harms only the partitions that it writes to.
 *
 * Any thread that owns the state. */
#ifndef BROKER_LOG_PRODUCER_BUDGET_H
#define BROKER_LOG_PRODUCER_BUDGET_H

#include "log/producer_state.h"

enum {
    PRODUCER_COST_BYTES = sizeof(struct producer) * 8 / 3, /* In a table that has just grown. */
    PRODUCER_SHARE_MIN = 100,
    /* Three times the longest default of the clients' delivery timeouts. */
    PRODUCER_RETRIES_OVER_MS = 15 * 60 * 1000,
};

/* There is no limit before the first call. */
void producer_budget_set(int64_t bytes);
/* Enters `count` as the state's part of the total. */
void producer_budget_count(struct producer_state *state, uint32_t count);

bool producer_budget_is_tight(void); /* Half of it is used. */
bool producer_budget_is_crowded(const struct producer_state *state);
bool producer_budget_is_full(const struct producer_state *state);

/* ---- state that is rebuilt from a snapshot or from stored batches ----
 *
 * These bring back producers that were forgotten, and do not say when a batch arrived. So the
 * order of the log and its timestamps stand in for the node's clock. */

/* Reads the producer at `place`. False: there is none. */
typedef bool producer_reader(const void *context, uint32_t place, struct producer *ret_producer);

/* The offset below which producers are left out. 0: all stay. `state` is the one they go into. */
int64_t producer_budget_cutoff(const struct producer_state *state, producer_reader *read,
                               const void *context, uint32_t places);
bool producer_is_cut_off(const struct producer *producer, int64_t cutoff);

/* Applies the cutoff each time the state has grown by a quarter. Reserved room stays. */
void producer_budget_shed(struct producer_state *state);

/* ---- the same for a log ---- */

void log_producers_shed(struct log *log);
/* The number of its producers if it takes no new one, and otherwise 0. */
uint32_t log_producers_at_limit(const struct log *log);

/* ---- producer_state.c ---- */

void producer_state_cut_off(struct producer_state *state, int64_t cutoff);
/* Frees spare room, also if it was reserved. */
void producer_state_shrink(struct producer_state *state);

#endif
