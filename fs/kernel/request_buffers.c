/* SPDX-License-Identifier: Apache-2.0 */
/* One mapping holds all buffers. */
#include "fs/kernel/request_buffers.h"

#include "base/assertion.h"

#include <sys/mman.h>

/* Where this fails, as before Linux 5.14, the pages come at their first use. */
static uint8_t *populate(const struct request_buffers *buffers, uint32_t index, size_t bytes)
{
    uint8_t *buffer = buffers->bytes + (size_t)index * REQUEST_BUFFER_BYTES;
    (void)madvise(buffer, bytes, MADV_POPULATE_WRITE);
    return buffer;
}

enum error request_buffers_init(struct request_buffers *buffers, uint32_t count)
{
    size_t size = (size_t)count * REQUEST_BUFFER_BYTES;
    void *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (bytes == MAP_FAILED)
        return ERROR_OUT_OF_MEMORY;
    (void)madvise(bytes, size, MADV_NOHUGEPAGE); /* A huge page would be resident as a whole. */
    *buffers = (struct request_buffers){.bytes = bytes, .count = count};
    return ERROR_NONE;
}

void request_buffers_done(struct request_buffers *buffers)
{
    if (buffers->bytes != NULL)
        (void)munmap(buffers->bytes, (size_t)buffers->count * REQUEST_BUFFER_BYTES);
    *buffers = (struct request_buffers){0};
}

uint8_t *request_buffers_take(struct request_buffers *buffers)
{
    if (buffers->bytes == NULL)
        return NULL;
    uint32_t index = atomic_fetch_add(&buffers->used, 1);
    ASSERT(index < buffers->count);
    return populate(buffers, index,
                    atomic_load(&buffers->expects_writes) ? REQUEST_BUFFER_BYTES
                                                          : REQUEST_OTHER_BYTES_MAX);
}

void request_buffers_expect_writes(struct request_buffers *buffers)
{
    if (atomic_exchange(&buffers->expects_writes, true))
        return;
    for (uint32_t i = 0; i < atomic_load(&buffers->used); i++)
        (void)populate(buffers, i, REQUEST_BUFFER_BYTES);
}
