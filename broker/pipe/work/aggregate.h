/* SPDX-License-Identifier: Apache-2.0 */
/* A piece for which no program runs. Inside the monitor. */
#ifndef BROKER_PIPE_WORK_AGGREGATE_H
#define BROKER_PIPE_WORK_AGGREGATE_H

#include "pipe/worker/batch.h"

/* Tallies the piece's records, if it has any, and closes windows. It ends the piece before a bad
 * record. */
enum error pipe_aggregate_await(struct procedure *self, struct piece *piece);

#endif
