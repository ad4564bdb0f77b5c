/* SPDX-License-Identifier: Apache-2.0 */
/* A process that outlives the worker for a moment, even after kill -9. It kills the programs that
 * still run, and removes their files. */
#ifndef BROKER_PIPE_CHILD_GUARD_H
#define BROKER_PIPE_CHILD_GUARD_H

#include "fs/process/companion.h"
#include "pipe/child/child.h"

#include <limits.h>

/* The worker, the guard and a starting child share this memory. */
struct guard_slot {
    atomic_bool is_taken;
    atomic_int group;      /* The process group to kill. 0: none. */
    atomic_int exec_errno; /* Why the program did not start. */
};

struct pipe_guard {
    struct companion companion;
    struct guard_slot *slots;
    char directory[PATH_MAX]; /* Only this user may enter it. Empty: there is none. */
};

enum error pipe_guard_start(struct pipe_guard *guard, bool needs_directory,
                            struct failure *failure);
void pipe_guard_end(struct pipe_guard *guard);

/* Any thread. At most CHILD_RUNS_MAX are taken at a time. Clear is_taken to give one back. */
struct guard_slot *pipe_guard_slot_take(struct pipe_guard *guard);

#endif
