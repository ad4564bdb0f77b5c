/* SPDX-License-Identifier: Apache-2.0 */
/* The interface to the kernel, for the layers below fs/kernel/, which implements it with libfuse.
 * fs/door/ implements it for requests from the network, without groups, polls and pages.
 * A request is opaque here. Each is answered exactly once. Any thread. */
#ifndef FS_KERNEL_OPS_H
#define FS_KERNEL_OPS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct fuse_pollhandle;
struct fuse_req;
struct fuse_session;
struct principal;

/* The thread that made a request. `thread` is 0 when it is outside the node's pid namespace. */
struct request_origin {
    uid_t uid;
    gid_t gid;
    pid_t thread;
    struct principal *visitor; /* A client of a listener; NULL: a user of this machine. */
};

enum { PRUNE_INODES = 32 };

struct kernel_ops {
    /* These three return 0 when the kernel took the answer. */
    int (*reply_errno)(struct fuse_req *request, int number);
    int (*reply_written)(struct fuse_req *request, size_t count);
    int (*reply_data)(struct fuse_req *request, const char *bytes, size_t size);
    /* Precedes the answer to a failed request. Inside the monitor; may be NULL. */
    void (*tell_reason)(struct fuse_req *request, const char *reason);
    /* A request that has waited is always answered inside the monitor. */
    bool replies_inside;

    struct request_origin (*origin)(struct fuse_req *request);
    /* Returns the number of the caller's supplementary groups, of which `size` at most are stored.
     */
    int (*groups)(struct fuse_req *request, int size, gid_t *groups);
    /* Not inside the monitor: the callback may run at once. NULL: requests get no signals. */
    void (*on_interrupt)(struct fuse_req *request, void (*callback)(struct fuse_req *, void *),
                         void *context);

    /* Wakes the programs that poll a file, and frees the handle. */
    void (*wake_poll)(struct fuse_pollhandle *handle);
    /* Drops a file's cached pages from `position` on. May wait for a read that is under way. */
    void (*drop_pages)(struct fuse_session *session, uint64_t inode, uint64_t position);
    /* Stores a newline as the file's last byte in the page cache, which raises its size. */
    void (*raise_size)(struct fuse_session *session, uint64_t inode, uint64_t size);
    /* Asks the kernel to forget those of these inodes that nothing uses. It never waits. */
    void (*prune)(struct fuse_session *session, const uint64_t inodes[PRUNE_INODES]);
};

#endif
