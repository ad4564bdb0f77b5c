/* SPDX-License-Identifier: Apache-2.0 */
/* A run of the user's program, for a procedure. Inside the monitor. */
#ifndef BROKER_PIPE_WORK_PROGRAM_H
#define BROKER_PIPE_WORK_PROGRAM_H

#include "pipe/worker/batch.h"

/* Waits for one of the --jobs, and runs the program on the batch's records from `first` on.
 * INVALID_RECORD: the run has failed, and has a cause. PENDING: the program asks for a retry, and
 * the run has a cause. INTERRUPTED: the run says nothing about the records. */
enum error pipe_program_await(struct procedure *self, struct pipe_batch *batch, uint32_t first,
                              struct child_run *run);

static inline struct pipe_failure pipe_program_failure(const struct child_run *run)
{
    return (struct pipe_failure){.status = run->outcome == CHILD_OK ? 0 : run->status,
                                 .signal = run->outcome == CHILD_SIGNAL ? run->signal : 0};
}

#endif
