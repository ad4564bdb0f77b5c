/* SPDX-License-Identifier: Apache-2.0 */
/* The process topicfs-notify. It sets the time of files in the mount, as `touch -m` does, so that
 * their watchers get IN_MODIFY. A thread of the node could wait for itself there. */
#ifndef FS_TOUCHER_H
#define FS_TOUCHER_H

#include "base/error.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* A directory in the root that only this process can see. A name in it is looked up once more after
 * its touch. The node then denies it, or the kernel would keep the inode for that name's sake. */
#define TOUCHER_ALIASES ".notifier"
/* An alias that begins so is only looked up, twice, and not touched. */
#define TOUCHER_ONLY_LOOKS '='

struct toucher;

/* Paths below the mount's root, each with a directory. Zero it to begin. */
struct touches {
    size_t size;
    char paths[PATH_MAX]; /* A NUL follows each. */
};

/* Forks the process, which ends with the node. Before any thread is started. */
enum error toucher_new(struct toucher **ret_toucher, struct failure *failure);
/* Kills the process. If it waits in the mount, it ends when the next node answers. Accepts NULL. */
void toucher_free(struct toucher *toucher);

/* Names the mount: by a copy (fs/kernel/mount_copy.h), or by its path if `copy` is -1. The process
 * lets go of it as soon as it is unmounted. The caller keeps its descriptor. */
enum error toucher_attach(struct toucher *toucher, int copy, const char *path);

/* Names the touch that this thread is in. 0: it is no thread of that process. Any thread. */
uint64_t toucher_ticket(const struct toucher *toucher, pid_t thread);
/* Waits a moment until that touch, whose request was answered, has returned. Any thread. */
void toucher_wait(const struct toucher *toucher, uint64_t ticket);

/* False: there is no room for it. */
bool touches_add(struct touches *touches, const char *path);
/* Never waits. PENDING: the process has not caught up. CLOSING: it was killed. */
enum error toucher_send(struct toucher *toucher, const struct touches *touches);
/* The same for an alias with TOUCHER_ONLY_LOOKS. No touch holds it up. */
enum error toucher_look_up(struct toucher *toucher, const char *path);

#endif
