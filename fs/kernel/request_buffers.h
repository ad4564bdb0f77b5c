/* SPDX-License-Identifier: Apache-2.0 */
/* The buffers into which the workers of a kept mount read requests.
 *
 * The kernel cannot fault a page in for a process that has been killed. It then fails the request
 * that it was copying with EIO, where the next program would have answered it. So the pages are
 * resident before a request needs them. Only writes need all of them: a mount without writers stays
 * small. */
#ifndef FS_REQUEST_BUFFERS_H
#define FS_REQUEST_BUFFERS_H

#include "base/error.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    REQUEST_WRITE_BYTES_MAX = 1 << 20,
    /* Any other request: the largest sets an extended attribute of 64 KiB. A multiple of every page
     * size. */
    REQUEST_OTHER_BYTES_MAX = 128 << 10,
    /* After the kernel's first request libfuse reads at most a write and 4 KiB of headers. */
    REQUEST_BUFFER_BYTES = REQUEST_WRITE_BYTES_MAX + REQUEST_OTHER_BYTES_MAX,
};

/* Zeroed: there are none. */
struct request_buffers {
    uint8_t *bytes;
    uint32_t count;
    atomic_uint used; /* Only so many have resident pages. */
    atomic_bool expects_writes;
};

/* OUT_OF_MEMORY. */
enum error request_buffers_init(struct request_buffers *buffers, uint32_t count);
void request_buffers_done(struct request_buffers *buffers);

/* The next buffer, for a worker that starts. Any thread. NULL: there are none. */
uint8_t *request_buffers_take(struct request_buffers *buffers);

/* Makes all pages resident, and changes no byte. Any thread, also while the buffers are in use. */
void request_buffers_expect_writes(struct request_buffers *buffers);

#endif
