/* SPDX-License-Identifier: Apache-2.0 */
/* It needs the kernel's own struct tcp_info, whose header clashes with those of libuv. */
#include "net/tcp_progress.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

struct tcp_progress tcp_progress_of(int descriptor)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    int queued = 0;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        size <= offsetof(struct tcp_info, tcpi_bytes_acked) ||
        ioctl(descriptor, SIOCOUTQ, &queued) != 0 || queued < 0)
        return (struct tcp_progress){0};
    return (struct tcp_progress){info.tcpi_bytes_acked, (uint64_t)queued, info.tcpi_unacked > 0,
                                 info.tcpi_retransmits > 0};
}
