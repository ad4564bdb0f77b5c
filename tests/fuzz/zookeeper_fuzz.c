/* SPDX-License-Identifier: Apache-2.0 */
/* The input is all that a ZooKeeper server sends. The client ends its session whatever comes. */
#include "base/assertion.h"
#include "daemon/zookeeper.h"

#include <unistd.h>

enum { INPUT_BYTES_MAX = 8192 }; /* The socket takes this much without a reader. */

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    struct zookeeper session = {.descriptor = -1};
    int ends[2];
    if (size > INPUT_BYTES_MAX)
        return 0;
    bool is_sent = socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0 &&
                   write(ends[1], input, size) == (ssize_t)size && shutdown(ends[1], SHUT_WR) == 0;
    ASSERT(is_sent);
    if (zookeeper_open(ends[0], &session) == ERROR_NONE) {
        ASSERT(session.session_ms > 0);
        if (zookeeper_hold(&session, "/a", slice_of("mark")) == ERROR_EXISTS)
            (void)zookeeper_delete(&session, "/a");
    }
    zookeeper_close(&session);
    ASSERT(session.descriptor == -1);
    (void)close(ends[1]);
    return 0;
}
