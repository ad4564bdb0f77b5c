/* SPDX-License-Identifier: Apache-2.0 */
/* Marks of the kernel's requests, from bytes as they lie in /dev/fuse. */
#include "fs/kernel/device.h"
#include "tests/test.h"

#include <fcntl.h>
#include <linux/fuse.h>

#define AGAIN (UINT64_C(1) << 63)

struct request {
    struct fuse_in_header header;
    union {
        struct fuse_poll_in poll;
        struct fuse_interrupt_in interrupt;
        struct fuse_init_in init;
        struct fuse_open_in open;
    } body;
};

static struct device_mark mark_of(const struct request *request)
{
    return device_mark_of(slice_from(request, sizeof *request));
}

TEST(a_request_that_is_asked_again_keeps_its_number)
{
    struct request request = {.header = {.opcode = FUSE_WRITE, .unique = 42 | AGAIN, .nodeid = 7}};
    struct device_mark mark = mark_of(&request);
    assert_int_equal(mark.request, 42);
    assert_true(mark.is_again);
    assert_true(mark.answer_to == (42 | AGAIN));
    assert_false(device_mark_wants_root(&mark));
}

TEST(what_is_asked_is_told_apart)
{
    struct request request = {.header = {.opcode = FUSE_GETATTR, .nodeid = FUSE_ROOT_ID}};
    struct device_mark mark = mark_of(&request);
    assert_true(device_mark_wants_root(&mark));
    request = (struct request){.header = {.opcode = FUSE_POLL},
                               .body.poll = {.fh = 3, .kh = 4, .flags = FUSE_POLL_SCHEDULE_NOTIFY}};
    mark = mark_of(&request);
    assert_true(mark.waits_for_poll);
    assert_int_equal(mark.poll_file, 3);
    assert_int_equal(mark.poll_handle, 4);
    request.body.poll.flags = 0;
    assert_false(mark_of(&request).waits_for_poll);
    request =
        (struct request){.header = {.opcode = FUSE_INTERRUPT}, .body.interrupt = {.unique = 9}};
    assert_int_equal(mark_of(&request).interrupts, 9);
    request = (struct request){.header = {.opcode = FUSE_OPEN}, .body.open = {.flags = O_RDONLY}};
    assert_false(mark_of(&request).opens_to_write);
    request.body.open.flags = O_WRONLY | O_APPEND;
    assert_true(mark_of(&request).opens_to_write);
}

TEST(a_kernel_says_whether_it_can_ask_again)
{
    struct request request = {.header = {.opcode = FUSE_INIT},
                              .body.init = {.flags = FUSE_INIT_EXT, .flags2 = 1 << 7}};
    struct slice bytes = slice_from(&request, sizeof request);
    assert_true(device_can_ask_again(bytes));
    request.body.init.flags2 = 1;
    assert_false(device_can_ask_again(bytes));
    request.body.init = (struct fuse_init_in){.flags2 = 1 << 7}; /* Older: that is no flag there. */
    assert_false(device_can_ask_again(bytes));
}

TEST(short_requests_have_no_marks)
{
    struct request request = {.header = {.opcode = FUSE_POLL, .unique = 5},
                              .body.poll = {.kh = 4, .flags = FUSE_POLL_SCHEDULE_NOTIFY}};
    for (size_t size = 0; size < sizeof request; size++) {
        struct slice bytes = slice_from(&request, size);
        struct device_mark mark = device_mark_of(bytes);
        assert_int_equal(mark.request, size < sizeof request.header ? 0 : 5);
        if (size < sizeof request.header + sizeof request.body.poll)
            assert_false(mark.waits_for_poll);
        assert_false(device_can_ask_again(bytes) && size < sizeof request.header);
    }
}
