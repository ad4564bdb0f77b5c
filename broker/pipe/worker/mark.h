/* SPDX-License-Identifier: Apache-2.0 */
/* Kafka deletes the offsets of a group that has had no member for a week. So on any cluster but
 * topicfs, a pipe leaves a mark in a compacted topic. Inside the monitor. */
#ifndef BROKER_PIPE_WORKER_MARK_H
#define BROKER_PIPE_WORKER_MARK_H

#include "pipe/worker/worker.h"

/* For a group without offsets: fails the worker if the pipe has run before. */
enum error pipe_mark_check_await(struct procedure *self, struct pipe_worker *worker);

/* Writes the mark with the group's present offsets. A pipe also works without a mark, so a failure
 * gives only a warning. */
void pipe_mark_write_await(struct procedure *self, struct pipe_worker *worker);

#endif
