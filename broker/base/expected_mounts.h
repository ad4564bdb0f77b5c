/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a directory whose filesystem is not mounted. Such a directory looks empty, and the
 * filesystem later hides all that was written into it. */
#ifndef BROKER_BASE_EXPECTED_MOUNTS_H
#define BROKER_BASE_EXPECTED_MOUNTS_H

#include "base/error.h"

/* INVALID_CONFIG if /etc/fstab or a mount unit of systemd names a mount point on the way to `path`,
 * and nothing is mounted there. `nofail` and `noauto` make no difference. An automount is
 * triggered, so the call may block. `path` need not exist. */
enum error expected_mounts_check(const char *path, struct failure *failure);

#endif
