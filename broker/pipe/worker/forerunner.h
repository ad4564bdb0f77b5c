/* SPDX-License-Identifier: Apache-2.0 */
/* The inputs and the first output name a pipe's default group. So an edit of the command line can
 * make a new pipe, which would repeat the output of the old one, its forerunner. Inside the
 * monitor. */
#ifndef BROKER_PIPE_WORKER_FORERUNNER_H
#define BROKER_PIPE_WORKER_FORERUNNER_H

#include "pipe/worker/worker.h"

/* For a default group without offsets: fails the worker if it has a forerunner among the groups
 * that this user may describe. `marked` is one whose mark was found, or empty. Errors have been
 * through pipe_judge. */
enum error pipe_forerunner_check_await(struct procedure *self, struct pipe_worker *worker,
                                       struct slice marked);

#endif
