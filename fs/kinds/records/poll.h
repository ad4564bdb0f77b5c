/* SPDX-License-Identifier: Apache-2.0 */
/* poll(2), select(2) and epoll(7) on files that are followed: ready when there is a record that was
 * not read. All others are ready at any time, as files are. */
#ifndef FS_POLL_H
#define FS_POLL_H

#include "fs/kinds/records/partition_file.h"

/* file_ops.poll. Inside the monitor, as the next. */
bool partition_poll(struct tree *tree, struct open_file *file, bool notifies);

/* Accepts NULL. */
void polled_free(struct polled *polled);

#endif
