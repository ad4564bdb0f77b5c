/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of a port that a test opens without a node's configuration. */
#ifndef TESTS_NET_DEFAULT_LIMITS_H
#define TESTS_NET_DEFAULT_LIMITS_H

#include "net/listener.h"

static inline struct net_limits net_limits_default(void)
{
    return (struct net_limits){
        .io_threads = 1,
        .backlog = 50,
        .send_buffer_bytes = -1,
        .receive_buffer_bytes = -1,
        .request_bytes_max = 100 << 20,
        .connections_max = INT32_MAX,
        .connections_per_ip_max = INT32_MAX,
        .connection_rate_max = 5000,
        .connection_requests_max = 64,
        .connection_bytes_max = 16 << 20,
        .clients_bytes_max = 1 << 30,
        .idle_ms = 600000,
        .receive_timeout_ms = 30000,
        .send_timeout_ms = 600000,
    };
}

#endif
