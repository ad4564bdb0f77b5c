/* SPDX-License-Identifier: Apache-2.0 */
/* The figures outlive the servers, so the metrics can be read while a port opens or closes. */
#include "http/counts.h"

struct http_counts *http_counts_of(enum http_api api)
{
    static struct http_counts counts[HTTP_API_COUNT];
    return &counts[api];
}

enum descriptor_use http_port_of(enum http_api api)
{
    if (api == HTTP_API_STATUS)
        return DESCRIPTORS_STATUS_PORT;
    return api == HTTP_API_REGISTRY ? DESCRIPTORS_REGISTRY_PORT : DESCRIPTORS_FILES_PORT;
}
