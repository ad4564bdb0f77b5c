/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the mount point can be one; the mount itself is fs/kernel/mount.h. */
#ifndef BROKER_DAEMON_MOUNT_POINT_H
#define BROKER_DAEMON_MOUNT_POINT_H

#include "config/node/settings.h"

/* INVALID_CONFIG: it is missing, no directory, or the data would be inside it; for a new node also
 * when it is not empty. A node that ran before serves its port in any case, and mounts once the
 * directory is empty. A mount left behind by a killed node (ENOTCONN) passes: fs detaches it.
 * Nothing without a mount point. In a container a missing directory is made, and only data inside
 * it is refused. */
enum error mount_point_check(const struct settings *settings, struct failure *failure);

/* Whether the node runs in a container that was given no /dev/fuse. It does not try to mount. */
bool mount_point_lacks_device(const struct settings *settings);

/* INVALID_CONFIG: the backup's directory lies in the mount point or the data directory, or holds
 * one of them. */
enum error mount_point_check_backup(const struct settings *settings, struct failure *failure);

/* Comes before the checks. A node that is still stopping on the same data answers no request to its
 * mount, so a check would wait until the mount is dead. EXISTS: that node has not ended in time. */
enum error mount_point_await_last_node(const struct settings *settings, struct failure *failure);

#endif
