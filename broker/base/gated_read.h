/* SPDX-License-Identifier: Apache-2.0 */
/* Brings pages into the cache in the pieces that disk_gate.h grants. For page_cache.c.
 *
 * The kernel's read-ahead would pass the gate, with megabytes at once. It begins at a read that
 * misses, also with RWF_NOWAIT, and goes on whenever a read meets a page that it has marked.
 * POSIX_FADV_WILLNEED reads only its range and marks no page. So the pages come that way, before
 * any read can miss them.
 *
 * A failure only ends the loading. The caller's read meets it again, if it needs those pages. */
#ifndef BROKER_BASE_GATED_READ_H
#define BROKER_BASE_GATED_READ_H

#include <stdint.h>

/* Loads the range, and reads ahead if it follows cached bytes. */
void gated_read_load(int descriptor, uint64_t at, uint64_t size);

/* Ends a read-ahead of the kernel for a reader that is at this position. */
void gated_read_overtake(int descriptor, uint64_t at);

/* The blocks that this thread has asked disks for. It stays 0 if the kernel does not count them. */
long gated_read_thread_blocks(void);

#endif
