/* SPDX-License-Identifier: Apache-2.0 */
/* What a worker says on standard error, and which errors end it. Inside the monitor. */
#ifndef BROKER_PIPE_WORKER_MESSAGES_H
#define BROKER_PIPE_WORKER_MESSAGES_H

#include "pipe/worker/worker.h"

void pipe_say(struct pipe_worker *worker, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* For trouble that is retried: at most one line in a few seconds. */
void pipe_warn(struct pipe_worker *worker, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Stops the worker with status 1. Only the first failure is printed. Returns INTERRUPTED. */
enum error pipe_fail(struct pipe_worker *worker, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The same, with a cause for `topicfs pipes`. PIPE_CAUSE_NONE: the group gets no note. */
enum error pipe_fail_as(struct pipe_worker *worker, enum pipe_cause cause, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Gives the pipe_fail that follows at once its cause, and a record of an input. */
void pipe_blame(struct pipe_worker *worker, struct pipe_failure failure, const char *input,
                int32_t partition, int64_t offset);

/* Judges the result of a request to `verb` a topic, for which the user needs `right`. An error that
 * may pass is returned after a warning, and any other goes to pipe_fail. */
enum error pipe_judge(struct pipe_worker *worker, enum error error, const char *verb,
                      const char *topic, const char *right);

/* Whether the cluster does not allow the topic of the marks. pipe_judge returns such an error of
 * that topic without a message. */
bool pipe_is_refusal_of_marks(enum error error);

#endif
