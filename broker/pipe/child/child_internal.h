/* SPDX-License-Identifier: Apache-2.0 */
/* The process of a program, for child.c, child_kept.c and child_state.c. One thread at a time uses
 * a process. A function that fails sets the outcome of the run. */
#ifndef BROKER_PIPE_CHILD_CHILD_INTERNAL_H
#define BROKER_PIPE_CHILD_CHILD_INTERNAL_H

#include "base/list.h"
#include "pipe/child/guard.h"
#include "pipe/child/verdict.h"

#include <errno.h>
#include <pthread.h>
#include <unistd.h>

enum { CHILD_STREAMS = 3, CHILD_TURN_US = 50000 };

struct child_runner {
    struct child_program program;
    struct pipe_guard guard;
    pthread_mutex_t idle_lock;
    struct list idle;               /* struct child: the kept processes between two runs. */
    atomic_bool has_answered;       /* A kept process has finished a run. */
    atomic_uint empty_answers;      /* Counts the first answers that came without output. */
    atomic_int_fast64_t slowest_us; /* The longest time that an answer has taken. */
    size_t environment_count;
    atomic_uint_fast64_t directory_count;
    const char *environment[];
};

struct child {
    struct list link;
    struct child_runner *runner;
    struct guard_slot *slot;
    pid_t id;
    int ours[CHILD_STREAMS],
        theirs[CHILD_STREAMS]; /* The ends of the pipes, by the stream's number. */
    int exit_watch;            /* -1 on a kernel without pidfd_open(2). */
    bool has_exited;
    char directory[PATH_MAX + 32], state_variable[PATH_MAX + 64];
    char redo[CHILD_REDO_BYTES]; /* That of the last run that a kept process has answered. */
    /* The rest belongs to the present run. */
    struct child_run *run;
    size_t fed;
    struct complaint complaint;
};

static inline void child_descriptor_close(int *descriptor)
{
    if (*descriptor >= 0)
        (void)close(*descriptor);
    *descriptor = -1;
}

/* Fails the run with errno. Returns false. */
static inline bool child_trouble(struct child *child, const char *step)
{
    return verdict_fail(child->run, CHILD_TROUBLE, "cannot %s: %s", step, strerror(errno));
}

/* ---- child.c ---- */

void child_run_reset(struct child_run *run);

/* Writes $STATE and starts the process. Call child_close in any case, after child_kill if this has
 * succeeded. */
bool child_start(struct child *child, struct child_runner *runner, struct child_run *run);
void child_kill(struct child *child);
void child_close(struct child *child);

/* Waits for the streams and for the exit, and serves them once. Returns the microseconds that count
 * as the program's time. */
int64_t child_turn(struct child *child, int64_t timeout_us);
/* Reads once, and closes the descriptor at its end. Returns whether the text has grown. */
bool child_text_collect(struct child *child, int *descriptor, struct text *text, size_t size_max,
                        const char *name);
/* Reads all that waits on standard error. */
void child_errors_drain(struct child *child);
size_t child_input_unread(struct child *child);

/* ---- child_state.c ---- */

const char *child_state_path(const struct child *child);
bool child_state_write(struct child *child);
void child_state_read(struct child *child);

/* ---- child_kept.c ---- */

void child_kept_run(struct child_runner *runner, struct child_run *run);

#endif
