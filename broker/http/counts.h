/* SPDX-License-Identifier: Apache-2.0 */
/* The figures of this process's HTTP servers, for the metrics. Any thread. */
#ifndef BROKER_HTTP_COUNTS_H
#define BROKER_HTTP_COUNTS_H

#include "base/descriptors.h"
#include "base/latency.h"

#include <stdatomic.h>

enum http_api { HTTP_API_STATUS, HTTP_API_REGISTRY, HTTP_API_FILES, HTTP_API_COUNT };
enum http_figure {
    HTTP_OPEN_CONNECTIONS,
    HTTP_RECEIVED_BYTES,
    HTTP_SENT_BYTES,
    HTTP_FAILED_STREAMS,
    HTTP_FIGURE_COUNT
};
enum { HTTP_STATUS_END = 600 };

struct http_counts {
    atomic_ullong figures[HTTP_FIGURE_COUNT];
    atomic_ullong responses[HTTP_STATUS_END];
    struct latency latency; /* From a request's first byte to the head of its response. */
};

struct http_counts *http_counts_of(enum http_api api);

enum descriptor_use http_port_of(enum http_api api);

#endif
