/* SPDX-License-Identifier: Apache-2.0 */
/* A second mount of the same filesystem, which is attached nowhere.
 *
 * umount(8) fails with EBUSY while any call is under way in the mount. A call in the copy does not
 * count, so the notifier works there. */
#ifndef FS_MOUNT_COPY_H
#define FS_MOUNT_COPY_H

#include <stdbool.h>

/* Returns the root of a writable copy. The mount at `point` stays read-only if it is.
 * -1: that takes CAP_SYS_ADMIN, or for a writable mount the right to make a user namespace.
 * Only in a process without threads. */
int mount_copy_open(const char *point, bool is_read_only);

#endif
