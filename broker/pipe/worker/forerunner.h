/* SPDX-License-Identifier: Apache-2.0 */
/* The inputs and the first output name a pipe's default group. So an edit of the command line can
 * make a new pipe, which would repeat the output of the old one, its forerunner. Inside the
 * monitor. */
#ifndef BROKER_PIPE_WORKER_FORERUNNER_H
#define BROKER_PIPE_WORKER_FORERUNNER_H

#include "pipe/worker/worker.h"

/* Fails the worker if it has a forerunner for a new input among the groups that this user may
 * describe. `has_run`: its own group has offsets. `marked` is a forerunner whose mark was found, or
 * empty. Errors have been through pipe_judge. */
enum error pipe_forerunner_check_await(struct procedure *self, struct pipe_worker *worker,
                                       bool has_run, struct slice marked);

/* Sets the worker's prior_list, so that `topicfs pipes` spares the records of earlier writers. */
enum error pipe_prior_find_await(struct procedure *self, struct pipe_worker *worker);

#endif
