/* SPDX-License-Identifier: Apache-2.0 */
/* How far TCP has come with the bytes that a socket was given. */
#ifndef BROKER_NET_TCP_PROGRESS_H
#define BROKER_NET_TCP_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct tcp_progress {
    uint64_t acknowledged_bytes; /* Since the connection began. */
    uint64_t queued_bytes;       /* Not acknowledged yet, whether sent or not. */
    bool is_under_way;           /* False behind a closed window, and after a reset or a timeout. */
    bool is_resending;           /* An acknowledgement is overdue. */
};

/* All zero if the kernel does not tell. */
struct tcp_progress tcp_progress_of(int descriptor);

#endif
