/* SPDX-License-Identifier: Apache-2.0 */
/* One mapping holds all buffers. */
#include "fs/kernel/request_buffers.h"

#include "base/assertion.h"

#include <sys/mman.h>

/* Where this fails, as before Linux 5.14, the pages come at their first use. */
static void populate(const struct request_buffers *buffers, size_t bytes_each)
{
    for (uint32_t i = 0; i < buffers->count; i++)
        (void)madvise(request_buffers_at(buffers, i), bytes_each, MADV_POPULATE_WRITE);
}

enum error request_buffers_init(struct request_buffers *buffers, uint32_t count)
{
    size_t size = (size_t)count * REQUEST_BUFFER_BYTES;
    void *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (bytes == MAP_FAILED)
        return ERROR_OUT_OF_MEMORY;
    (void)madvise(bytes, size, MADV_NOHUGEPAGE); /* A huge page would be resident as a whole. */
    *buffers = (struct request_buffers){.bytes = bytes, .count = count};
    populate(buffers, REQUEST_OTHER_BYTES_MAX);
    return ERROR_NONE;
}

void request_buffers_done(struct request_buffers *buffers)
{
    if (buffers->bytes != NULL)
        (void)munmap(buffers->bytes, (size_t)buffers->count * REQUEST_BUFFER_BYTES);
    *buffers = (struct request_buffers){0};
}

uint8_t *request_buffers_at(const struct request_buffers *buffers, uint32_t index)
{
    if (buffers->bytes == NULL)
        return NULL;
    ASSERT(index < buffers->count);
    return buffers->bytes + (size_t)index * REQUEST_BUFFER_BYTES;
}

void request_buffers_expect_writes(struct request_buffers *buffers)
{
    if (!atomic_exchange(&buffers->expects_writes, true))
        populate(buffers, REQUEST_BUFFER_BYTES);
}
