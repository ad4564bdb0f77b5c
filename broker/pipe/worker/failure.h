/* SPDX-License-Identifier: Apache-2.0 */
/* A worker that fails leaves the cause in the metadata of one offset, for `topicfs pipes` and the
 * metrics. The worker has printed its message already, so a note that cannot be written is left
 * out. Inside the monitor. */
#ifndef BROKER_PIPE_WORKER_FAILURE_H
#define BROKER_PIPE_WORKER_FAILURE_H

#include "pipe/worker/worker.h"

/* For a worker that has failed before it joined: whether it should join, to write the note. */
bool pipe_failure_wants_group_await(struct procedure *self, struct pipe_worker *worker);

/* The worker is a member, or is joining, and its partitions have ended. Needs a deadline. */
void pipe_failure_write_await(struct procedure *self, struct pipe_worker *worker);

#endif
