/* SPDX-License-Identifier: Apache-2.0 */
/* Calls that do nothing, and succeed for any user, fail under the filter. */
#include "daemon/call_filter.h"
#include "tests/test.h"

#include <errno.h>
#include <sched.h>
#include <sys/uio.h>
#include <unistd.h>

TEST(denied_calls_fail_and_others_work)
{
    assert_int_equal(call_filter_load(), 0);
    assert_int_equal(unshare(0), -1);
    assert_int_equal(errno, EPERM);
    assert_int_equal(process_vm_writev(getpid(), NULL, 0, NULL, 0, 0), -1);
    assert_int_equal(errno, EPERM);
    assert_int_equal(access("/", F_OK), 0);
}
