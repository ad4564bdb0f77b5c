/* SPDX-License-Identifier: Apache-2.0 */
/* The pages of request buffers are resident before a request needs them, and not earlier. */
#include "fs/kernel/request_buffers.h"
#include "tests/test.h"

#include <sys/mman.h>
#include <unistd.h>

enum { COUNT = 3, PAGE_BYTES_MIN = 4096 };

/* The bytes from the buffer's start up to its first page that is not resident. */
static size_t resident_bytes(uint8_t *buffer)
{
    unsigned char pages[REQUEST_BUFFER_BYTES / PAGE_BYTES_MIN];
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), bytes = 0;
    assert_int_equal(mincore(buffer, REQUEST_BUFFER_BYTES, pages), 0);
    while (bytes < REQUEST_BUFFER_BYTES && (pages[bytes / page_bytes] & 1))
        bytes += page_bytes;
    return bytes;
}

TEST(all_pages_are_resident_once_writes_are_expected)
{
    struct request_buffers buffers;
    assert_int_equal(request_buffers_init(&buffers, COUNT + 1), ERROR_NONE);
    uint8_t *taken[COUNT];
    for (uint32_t i = 0; i < COUNT; i++) {
        taken[i] = request_buffers_take(&buffers);
        assert_int_equal(resident_bytes(taken[i]), REQUEST_OTHER_BYTES_MAX);
        taken[i][0] = (uint8_t)(i + 1);
    }
    request_buffers_expect_writes(&buffers);
    for (uint32_t i = 0; i < COUNT; i++) {
        assert_int_equal(resident_bytes(taken[i]), REQUEST_BUFFER_BYTES);
        assert_int_equal(taken[i][0], i + 1);
    }
    assert_int_equal(resident_bytes(taken[COUNT - 1] + REQUEST_BUFFER_BYTES), 0);
    assert_int_equal(resident_bytes(request_buffers_take(&buffers)), REQUEST_BUFFER_BYTES);
    request_buffers_done(&buffers);
}

TEST(a_mount_that_is_not_kept_has_none)
{
    struct request_buffers buffers = {0};
    request_buffers_expect_writes(&buffers);
    assert_null(request_buffers_take(&buffers));
    request_buffers_done(&buffers);
}
