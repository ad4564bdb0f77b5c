/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the topics of --table, and follows them. Each function accepts a worker without tables.
 * Errors have been through pipe_judge. Inside the monitor. */
#ifndef BROKER_PIPE_LINES_TABLES_H
#define BROKER_PIPE_LINES_TABLES_H

#include "pipe/lines/lookup.h"
#include "pipe/worker/batch.h"

/* It may be repeated, and then goes on where it has failed. */
enum error pipe_tables_load_await(struct procedure *self, struct pipe_worker *worker);
/* Starts worker->follower as a child of the worker. */
void pipe_tables_follow(struct pipe_worker *worker);
void pipe_tables_free(struct pipe_worker *worker);

/* Waits until the tables have every record that was written before the batch's records. */
enum error pipe_tables_await(struct procedure *self, struct pipe_batch *batch);

/* Warns once if a table's look-ups find nothing, and fails the worker if they never can. */
enum error pipe_tables_note(struct pipe_worker *worker, const struct lookup_run *run);

#endif
