/* SPDX-License-Identifier: Apache-2.0 */
/* The gids of a user's processes, for an open file whose open(2) this program has not seen. */
#ifndef FS_PROCESS_CREDENTIALS_H
#define FS_PROCESS_CREDENTIALS_H

#include <stddef.h>
#include <sys/types.h>

/* Returns the count, with the primary gid first. 0: the thread is gone, or has another uid. */
size_t credentials_groups(pid_t thread, uid_t uid, gid_t *ret_groups, size_t groups_max);

/* The same for any one process of the user. */
size_t credentials_groups_of_user(uid_t uid, gid_t *ret_groups, size_t groups_max);

#endif
