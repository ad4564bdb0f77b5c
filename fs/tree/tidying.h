/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a tool that removes a whole tree from a user's rmdir. Such a tool calls rmdir(2) on
 * directories that are not empty, and counts on ENOTEMPTY. Here that call would delete a topic or a
 * group with all that it holds, so the tool gets the answer that it expects. */
#ifndef FS_TIDYING_H
#define FS_TIDYING_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct node_op;

/* A thread that was refused the removal of a name. */
enum { REMOVERS_MAX = 32 };
struct remover {
    pid_t thread;
    int64_t until_ms; /* Monotonic. */
    uint64_t parent;  /* These two name the directory that has the name. */
    char directory[256];
    bool was_number; /* The name was one. */
    bool is_tidying;
};

/* The kernel's unlink(2), rmdir(2) or rename(2) is refused. Inside the monitor. */
void tidying_note_refusal(const struct node_op *op);

/* For a directory whose files with a number can be removed, and which lists its other files first.
 * Whether the op's caller has tried to remove one of the others, or is a known tool. Inside the
 * monitor. */
bool tidying_empties_directory(const struct node_op *op);

/* Runs the kernel's rmdir(2), or refuses it to such a tool. Outside the monitor. */
void tidying_rmdir_run(struct node_op *op);

#endif
