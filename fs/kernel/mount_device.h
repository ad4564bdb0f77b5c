/* SPDX-License-Identifier: Apache-2.0 */
/* Gets the FUSE device of a mount, and its hand-over store. */
#ifndef FS_MOUNT_DEVICE_H
#define FS_MOUNT_DEVICE_H

#include "base/error.h"

struct kept;
struct mount_files;
struct mount_settings;

/* Asks for the mount; its requests wait until somebody reads the device. */
enum error mount_device_open(const struct mount_settings *settings, struct mount_files *ret_files,
                             struct kept **ret_kept, struct failure *failure);

#endif
