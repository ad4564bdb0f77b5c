/* SPDX-License-Identifier: Apache-2.0 */
/* A process beside the node: it does what the node has no right to, or must not do itself.
 *
 * It is forked before the node has threads, talks to it by a socket, keeps no other file of the
 * node's, and ends with it. */
#ifndef FS_COMPANION_H
#define FS_COMPANION_H

#include "base/error.h"

#include <sys/types.h>

struct companion {
    pid_t process;
    int socket;
};

/* `run` gets its end of the socket (SOCK_SEQPACKET) and is over when the node has closed the other
 * one. `name` is what ps(1) shows, 15 bytes at most. */
enum error companion_start(struct companion *companion, const char *name,
                           void (*run)(int socket, const void *context), const void *context,
                           struct failure *failure);

/* Ends the process and waits for it. */
void companion_end(struct companion *companion);

/* Kills the process, and waits for it only for a moment. SIGKILL does not end a call that waits for
 * the mount or for a lock in it, and such a call may need the next node. */
void companion_kill(struct companion *companion);

/* The node goes, and the process stays for as long as it has something to do. */
void companion_leave(struct companion *companion);

/* For a process that may outlive the node. A supervisor may start the next node only when the last
 * one's output has ended. */
void companion_output_close(void);

#endif
