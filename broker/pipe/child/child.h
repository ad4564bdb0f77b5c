/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the user's program on an input, and judges the run.
 *
 * Each process has a process group, which is killed when the process ends. A guard process kills
 * the groups and removes the files of state if the worker dies. */
#ifndef BROKER_PIPE_CHILD_CHILD_H
#define BROKER_PIPE_CHILD_CHILD_H

#include "base/error.h"
#include "base/text.h"

#include <stdatomic.h>

enum {
    CHILD_RUNS_MAX = 256, /* At the same time. */
    CHILD_STATUSES = 256,
    CHILD_CAUSE_BYTES = 768,
    CHILD_REDO_BYTES = 1024
};

/* The lists end with NULL, and outlive the runner. */
struct child_program {
    char **arguments;
    const char *const *secrets; /* The program gets no variable that holds one. May be NULL. */
    bool is_ok[CHILD_STATUSES], means_retry[CHILD_STATUSES];
    int64_t limit_ms;
    int64_t start_limit_ms; /* A kept process has so long to read its first input. */
    bool is_kept; /* A process serves many runs. An empty line ends each input and each output. */
    bool is_sink; /* The output is only shown, and need not be lines. */
    bool logs_errors; /* Its standard error is copied to the worker's, and fails no run. */
    bool takes_value; /* It need not read its input, and its output need not be lines. */
    bool has_state;
};

enum child_outcome {
    CHILD_OK,
    /* These five say nothing about the records. */
    CHILD_CANCELLED,
    CHILD_MISSING, /* The program cannot be executed. */
    CHILD_TROUBLE, /* The worker lacks memory, processes, descriptors or room for $STATE. */
    CHILD_UNFIT,   /* A kept program does not start, or breaks the rules for its answers. */
    CHILD_NOT_NOW, /* The program asks for a retry. */
    /* The run has failed. */
    CHILD_TOO_SLOW,
    CHILD_TOO_MUCH, /* Of output, of standard error, or in $STATE. */
    CHILD_SIGNAL,
    CHILD_STATUS,
    CHILD_STDERR,
    CHILD_LEFT_BEHIND, /* It has ended, but a process of its own may still add output. */
    CHILD_UNREAD,
    CHILD_HALF_LINE,
    CHILD_NO_STATE,  /* $STATE is no readable file any more, or is still being written. */
    CHILD_NO_ANSWER, /* A kept program has exited in the middle of a run. */
};

/* Zero-initialised. The caller fills the first part. */
struct child_run {
    struct slice input;
    struct slice state;           /* With has_state: the file $STATE. */
    const char *const *variables; /* "NAME=VALUE", ended by NULL. May be NULL. */
    /* A later run's cause ends with this if this run's answer may have been false. May be NULL. */
    const char *redo;
    size_t output_bytes_max, state_bytes_max;
    bool needs_new_process;   /* A kept process may have a broken cache or connection. */
    atomic_bool is_cancelled; /* Any thread may set it. The run then ends within 50 ms. */

    enum child_outcome outcome;
    struct text output, new_state; /* Whole only with CHILD_OK. */
    bool has_ignored_state;        /* $STATE had values, and its access time shows no read. */
    bool blames_program;           /* Any record would probably have failed in this way. */
    int status, signal;
    int64_t took_us; /* Without the start of a kept process. */
    /* One line of UTF-8, with the program's complaint and the option that would accept the run. */
    char cause[CHILD_CAUSE_BYTES];
};

struct child_runner;

/* It forks, so call it before the process has threads. NOT_FOUND: there is no such program. */
enum error child_runner_open(const struct child_program *program, struct child_runner **ret_runner,
                             struct failure *failure);
/* Closes the input of the kept processes, and lets them exit. No run is under way, and the threads
 * that have made runs still exist. The zeroed `ret_run` tells of output behind the last answer. */
void child_runner_finish(struct child_runner *runner, struct child_run *ret_run);
/* No run is under way, and no process is kept. */
void child_runner_close(struct child_runner *runner);

/* Blocks until the run has ended, and returns run->outcome. Any thread. A `run` may be reused. */
enum child_outcome child_run(struct child_runner *runner, struct child_run *run);
void child_run_done(struct child_run *run);

#endif
