/* SPDX-License-Identifier: Apache-2.0 */
/* The place to mount at: what is there, and getting a dead mount of ours off it. */
#ifndef FS_MOUNT_POINT_H
#define FS_MOUNT_POINT_H

#include "base/error.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>

/* The mount that is seen at an absolute path. The table also lists mounts that are hidden by
 * another one on the same path or on a directory above it; those do not count. */
struct mount_point {
    bool is_mounted;
    bool is_ours;    /* Type fuse.topicfs. */
    bool is_of_node; /* Ours, and not made by `topicfs mount`. */
};

/* Whether a call failed so because the mount is dead, or died during the call. */
static inline bool mount_point_is_dead(int errno_value)
{
    return errno_value == ENOTCONN || errno_value == ECONNABORTED;
}

/* Reads it from the text of /proc/self/mountinfo (proc(5)); `path` has no symbolic links and no
 * slash at its end. Pure. */
struct mount_point mount_point_parse(const char *mountinfo, const char *path);

/* Makes `path` ready: a directory with nothing mounted on it, and an empty one unless the mount
 * `covers` what is there; else NOT_EMPTY, and `failure` names the first entries. A dead mount of
 * ours is detached. `ret_path` is the absolute path without symbolic links. */
enum error mount_point_prepare(const char *path, bool covers, char *ret_path, size_t size,
                               struct failure *failure);

/* The same for a mount that covers files and other file systems. It does not open the directory:
 * under autofs that would wait for this very mount. */
enum error mount_point_cover(const char *path, bool covers_topicfs, char *ret_path, size_t size,
                             struct failure *failure);

/* Whether the mount table shows that no node's mount is at `path`, which has no symbolic links.
 * After a lazy unmount the device does not tell: it works until the last open file is closed. */
bool mount_point_is_vacated(const char *path);

/* Takes the mount off the path, also when files in it are open (MNT_DETACH). */
enum error mount_point_detach(const char *path);

#endif
