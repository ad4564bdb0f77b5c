/* SPDX-License-Identifier: Apache-2.0 */
/* A mount whose node is gone, kept for the next one. The process that mounted it does so (see
 * fs/kernel/mounter.h): whoever uses the mount waits meanwhile, and notices nothing else.
 *
 *   node ends without unmounting --> keeper_wait --time is over--> the mount is dead
 *                                        ^  '--device, ledger--> the next node's mounter
 *   the next node --> keeper_look, keeper_take
 *
 * Found by the mount's path, through a socket that only the same user and root are answered on. */
#ifndef FS_KEEPER_H
#define FS_KEEPER_H

#include "base/slice.h"

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* What both nodes must agree in. */
struct kept_mount {
    char path[PATH_MAX]; /* As the user names it. */
    bool allow_other;
    bool read_only;
    uint64_t data_device, data_inode; /* The data directory. */
};

struct keeper {
    struct kept_mount mount;
    const char *point; /* Its path without symbolic links. */
    int listener;      /* -1: nobody can ask. */
    int device;        /* Opened; the keeper's, like the next two. */
    int ledger;
    int asked; /* The requests that the kernel will not send again; -1: none. */
    int64_t keep_ms;
    bool asks_again; /* The kernel can. */
    bool unmounts;   /* When nobody comes: the node has ended by itself. */
    mode_t root_mode;
    uid_t uid;
    gid_t gid;
};

/* While the node still runs, so that the next one never comes too early. -1: another process has
 * the name. */
int keeper_listen(const char *path);

/* Somebody asks while the node runs: he is told so. */
void keeper_decline(const struct keeper *keeper);

/* The node is gone. Over when the next one has it, a node of other data has asked for the place, it
 * was unmounted, or nobody came. */
void keeper_wait(struct keeper *keeper);

/* ---- the next node ---- */

/* Whether a mount at the path is being kept: nobody would answer who looks into it. */
bool keeper_look(const char *path);
/* Whether the process that has mounted there still counts its node as running. */
bool keeper_has_node(const char *path);

/* Closes the files of that mount which this process has inherited, except the standard ones. They
 * would never be released, and the node would wait for itself when it ends. */
void keeper_inherited_close(const char *path);

/* Whether one is kept there, and not of another kind, which is unmounted then. The files and the
 * point of `ret_keeper` are what was kept. */
bool keeper_take(const struct kept_mount *wanted, struct keeper *ret_keeper,
                 char ret_point[PATH_MAX]);

/* The requests in the file `asked`, in their order. Each is valid until the next one. */
void keeper_asked_each(int asked, void (*each)(void *context, uint8_t *request, size_t size),
                       void *context);

/* One of those may be no request, but the handle of a file that a killed process had open; else 0.
 * Earlier releases skip it, as it is too short for a request. */
uint64_t keeper_abandoned_file(struct slice request);

#endif
