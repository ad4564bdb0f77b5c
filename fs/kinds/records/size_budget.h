/* SPDX-License-Identifier: Apache-2.0 */
/* How much a stat(2) may download to count a file whose size is hidden (counted.h).
 *
 *   size_budget_begin --> the count spends it --> size_budget_end --> the size
 *           '--------------------------------------------'--> size_unknown_end: 0, or an error
 *
 * Only programs that are known to bear it have a limit (size_need.h). A thread that lists, as
 * `ls -lR` does, also has one for all files together. Inside the monitor. */
#ifndef FS_SIZE_BUDGET_H
#define FS_SIZE_BUDGET_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct node_op;
struct tree;

struct size_budget {
    uint64_t bytes_max;
    uint64_t bytes; /* The count adds what it has downloaded. */
    int64_t begun_ms;
    int64_t until_ms; /* Monotonic. */
    int64_t wait_ms;  /* For the leaders' first answer. */
    uint64_t start;   /* See size_budget_is_hopeless. */
    bool is_shared;   /* It comes out of the thread's limit. */
};

/* What a thread has spent in this minute. */
struct size_spender {
    pid_t thread;
    int64_t until_ms;
    uint64_t bytes;
    int64_t spent_ms;
};

enum { SIZE_SPENDERS = 32 };

/* A file was too large for the budget. */
struct size_excess {
    uint64_t start;
    int64_t until_ms;
};

/* False: nothing is counted for this caller, and the op is complete. */
bool size_budget_begin(struct node_op *op, bool is_open);

/* After size_budget_begin. It lives as long as the op. */
struct size_budget *size_budget_of(struct node_op *op);

/* Whether the file was too large a moment ago. `start` is a number that changes when the file loses
 * its first records. */
bool size_budget_is_hopeless(struct node_op *op, uint64_t start);

/* Accepts NULL, which is never spent. */
bool size_budget_is_spent(struct tree *tree, const struct size_budget *budget);

/* `error` is the count's. */
void size_budget_end(struct node_op *op, enum error error);

/* Completes a stat(2) without a count: with the size 0, or with the error if the caller trusts
 * sizes. TOO_LARGE: the budget is spent. `reason` may be NULL. */
void size_unknown_end(struct node_op *op, enum error error, const char *reason);

#endif
