/* SPDX-License-Identifier: Apache-2.0 */
/* How far a waiting follower has come, including transaction markers and aborted records. */
#ifndef FS_PASSED_H
#define FS_PASSED_H

#include "fs/tree/file_ops.h"

/* The file is a partition, `all` or a search. Each record before these offsets was given by a read
 * that another read has followed. False: they are not known now. Inside the monitor. */
bool follower_passed(const struct open_file *file, struct next_offsets *ret_offsets);

#endif
