/* SPDX-License-Identifier: Apache-2.0 */
/* The system calls that write a file. A failure leaves its reason in errno. */
#ifndef BROKER_BASE_DESCRIPTOR_WRITE_H
#define BROKER_BASE_DESCRIPTOR_WRITE_H

#include "base/slice.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Writes all parts and returns their size, or -1. `is_uncached` says that the descriptor has
 * O_DIRECT, and is cleared if the filesystem refuses such a write. */
ssize_t descriptor_write(int descriptor, bool *is_uncached, uint64_t at, const struct slice *parts,
                         uint32_t count);

/* Linux reports a failed write-back to only one sync of an open file. This passes the error on to
 * the syncs that run beside it or after it. */
struct sync_state {
    pthread_mutex_t mutex;   /* Is held during a sync. */
    atomic_int failed_errno; /* A writer clears it: it may be writing the lost bytes again. */
};

/* Calls fdatasync(2). False: bytes of the file may be lost. */
bool descriptor_sync(int descriptor, struct sync_state *state);

/* Starts writing a range to the disk, and with `wait` waits for it. A size of 0 reaches the end of
 * the file. False: bytes of the file may be lost. */
bool descriptor_write_back(int descriptor, struct sync_state *state, uint64_t at, uint64_t size,
                           bool wait);

#endif
