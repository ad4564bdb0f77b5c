/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a TCP socket lose packets. Its system then neither takes nor acknowledges them. */
#ifndef TESTS_NET_PACKET_LOSS_H
#define TESTS_NET_PACKET_LOSS_H

#include "tests/test.h"

#include <errno.h>
#include <linux/filter.h>
#include <sys/socket.h>
#include <unistd.h>

/* Returns 0 or an errno. */
static inline int lose_packets_above(int descriptor, uint32_t bytes)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, bytes, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    struct sock_fprog filter = {sizeof steps / sizeof steps[0], steps};
    int result = setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
    return result == 0 ? 0 : errno;
}

/* A recent kernel allows it only to root. Call it before the test starts a thread. */
static inline void skip_without_packet_loss(void)
{
    int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int error = lose_packets_above(descriptor, 0);
    (void)close(descriptor);
    if (error == EPERM)
        skip();
}

#endif
