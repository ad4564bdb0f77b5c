/* SPDX-License-Identifier: Apache-2.0 */
/* --each: a run of the program for each record, several at a time. Inside the monitor. */
#ifndef BROKER_PIPE_WORK_JOBS_H
#define BROKER_PIPE_WORK_JOBS_H

#include "pipe/worker/batch.h"

/* Fills the piece, and ends it before a failed job. The batch keeps the results, so that a failure
 * repeats no other job. */
enum error pipe_jobs_await(struct procedure *self, struct piece *piece);

/* Accepts a batch without jobs. */
void pipe_jobs_free(struct pipe_batch *batch);

#endif
