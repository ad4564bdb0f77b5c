/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the state of share partitions at their coordinators.
 *
 *   changed --> due --(end of the turn)--> one request for each group and node --> stored
 *                ^-------------- after a pause <-- no answer, or a passing error
 *
 * A share partition has one request under way at a time. Changes that come meanwhile go into its
 * next write together. Inside the monitor. */
#ifndef BROKER_SHARE_PERSIST_H
#define BROKER_SHARE_PERSIST_H

#include "share/share_partition.h"

/* Asks for a read of the state that begins after this call, and returns its number. The read
 * replaces the window if an administrator has changed or deleted the state. */
uint64_t persist_verify(struct share_partition *share);

/* Makes the share partition due if it has something to read or to write. */
void persist_consider(struct share_partition *share);

/* For a share partition that has failed. */
void persist_cancel(struct share_partition *share);

/* The leader's task. */
void persist_flush(struct task *task);

#endif
