/* SPDX-License-Identifier: Apache-2.0 */
/* The process that mounts and unmounts for a node, so that the node can do without the right to.
 *
 *   node --order--> mounter: prepares the point, mounts --/dev/fuse, opened--> node: serves
 *
 * It ends with the node (companion.h), unless the node has left the mount to it: then it keeps that
 * for the next node (fs/kernel/keeper.h). A mount that nobody has taken stays, dead: in an empty
 * directory other programs would go on writing. */
#ifndef FS_MOUNTER_H
#define FS_MOUNTER_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct mounter;

enum { MOUNT_SOURCE_BYTES = 2048, MOUNT_FUSE_OPTIONS_BYTES = 1024 /* Both with the NUL. */ };

/* What is mounted, and where. */
struct mount_order {
    const char *path; /* Absolute. */
    bool covers;      /* Over whatever lies in the directory. */
    bool allow_other;
    bool read_only;
    const char *data_directory; /* Whose mount it is. */
    const char *source;         /* These two: see struct mount_settings. */
    const char *fuse_options;
};

/* How it is kept once the node is gone. */
struct mount_keeping {
    int ledger;      /* What the next node needs to know. */
    int64_t keep_ms; /* For how long; 0: the mount is dead as soon as the node is. */
    bool asks_again; /* The kernel can: see fs/kernel/device.h. */
    mode_t root_mode;
    uid_t uid;
    gid_t gid;
};

/* Returns 0 if this process can open /dev/fuse, else the errno. */
int mounter_device_refusal(void);

/* Before any thread is started. */
enum error mounter_new(struct mounter **ret_mounter, struct failure *failure);

/* The caller's to close. */
struct mount_files {
    int device; /* Without anybody who has it open the mount is dead. */
    int ledger; /* Of the node before, when it has left its mount to this one; else -1. */
    int asked;  /* The requests since then, if the kernel will not send them again; else -1. */
};

/* Waits until it is mounted. A mount that this process has left is given back to it.
 * For the errors see mount_open. */
enum error mounter_mount(struct mounter *mounter, const struct mount_order *order,
                         struct mount_files *ret_files, struct failure *failure);

/* From now on the last mount outlives the node, unless it is unmounted. */
enum error mounter_keep(struct mounter *mounter, const struct mount_keeping *keeping,
                        struct failure *failure);

/* mount_copy_open for the last mount. The descriptor is the caller's to close. */
int mounter_copy(struct mounter *mounter);

/* Takes the last mount off its path, also when files in it are open. */
enum error mounter_unmount(struct mounter *mounter, struct failure *failure);

/* Ends the process and waits for it; `keeps`: leaves the mount to it, which takes it off its path
 * when no other node comes. Accepts NULL. */
void mounter_free(struct mounter *mounter, bool keeps);

#endif
