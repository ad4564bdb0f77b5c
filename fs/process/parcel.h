/* SPDX-License-Identifier: Apache-2.0 */
/* Messages between processes of this machine that carry open files (SCM_RIGHTS). */
#ifndef FS_PARCEL_H
#define FS_PARCEL_H

#include <stdbool.h>
#include <stddef.h>

enum { PARCEL_FILES_MAX = 3 };

/* Over a socket that keeps messages apart. Files below 0 are not sent, and arrive as -1; the
 * receiver's are closed on exec. False: the other end is gone, or has sent something else. */
bool parcel_send(int socket, const void *bytes, size_t size, const int files[PARCEL_FILES_MAX]);
bool parcel_receive(int socket, void *bytes, size_t size, int ret_files[PARCEL_FILES_MAX]);

#endif
