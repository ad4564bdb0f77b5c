/* SPDX-License-Identifier: Apache-2.0 */
/* A mounted node: from the mount point's directory to the threads that answer the kernel.
 *
 * Nothing in the program may touch the mount itself: the thread that would have to answer may be
 * the one that waits. Callers make and check paths before mount_open. */
#ifndef FS_MOUNT_H
#define FS_MOUNT_H

#include "fs/tree/options.h"

#include "base/monitor.h"

struct admission;
struct broker;
struct mount;
struct mounter;
struct toucher;

enum { MOUNT_THREADS_DEFAULT = 2 };

struct mount_settings {
    const char *path;           /* Absolute, of an existing directory. */
    struct mounter *mounter;    /* Outlives the mount. */
    struct toucher *toucher;    /* The same; NULL: watchers are not notified. */
    const char *data_directory; /* The node's: with the path it says whose mount this is. */
    bool earlier_data;          /* Release 0.1 made that directory. */
    int64_t keep_ms;            /* topicfs.mount.keep.ms. */
    struct mount_options options;
    /* The brokers of a mount without a node, for /proc/mounts; NULL: it is a node's. It may be
     * mounted over another file system, such as the autofs of systemd. */
    const char *source;
    const char *fuse_options; /* With `source`: more options of libfuse, each behind a comma. */
    uint32_t threads;         /* These start at once. */
    uint32_t threads_max;     /* Up to so many start when all are busy. */
    struct monitor *monitor;  /* Outlives the mount, as the broker does. */
    struct broker *broker;
    struct admission *admission; /* It outlives the mount too. NULL: every user is admitted. */
    /* The mount ended by itself: umount(8) or fusermount3 -u. Called once, on one of its threads,
     * outside the monitor; must only set the stop of the node going (mount_close waits for that
     * thread). Not called when mount_close began first. */
    void (*ended)(void *context);
    void *context;
};

/* Mounts and starts answering, or goes on with the mount that the program before has left: its open
 * files are open still, and whoever waits is answered (fs/tree/kept.h). A mount that a killed node
 * left at `path` (ENOTCONN, of type fuse.topicfs) is detached first; EXISTS for anything else that
 * is mounted there; NOT_EMPTY for a directory with something in it, unless the option nonempty
 * covers that; NOT_FOUND, NOT_PERMITTED (with what to do about it in `failure`). */
enum error mount_open(const struct mount_settings *settings, struct mount **ret_mount,
                      struct failure *failure);

/* For the next program: threads end, and all that uses the mount waits for it. Else as
 * mount_close, which comes before or after. Accepts NULL. */
void mount_leave(struct mount *mount);

/* Threads end; open files' unended lines become records; operations under way end (after a moment,
 * as interrupted); the path is unmounted, also when files in it are open. Outside the monitor, on
 * none of the mount's threads, before partitions and catalog go. What was asked of the quorum and
 * is still under way is waited for by mount_free. Accepts NULL. */
void mount_close(struct mount *mount);

/* After mount_close: whether all that the files began has ended, such as the abort of a transaction
 * or a member's leave. Accepts NULL. */
bool mount_is_idle(const struct mount *mount);

/* After mount_close, once the parts that may still complete operations have ended them. */
void mount_free(struct mount *mount);

#endif
