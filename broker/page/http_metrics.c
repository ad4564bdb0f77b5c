/* SPDX-License-Identifier: Apache-2.0 */
/* No label holds anything that a client chose, so the number of series is bounded. */
#include "page/http_metrics.h"

#include "base/series.h"
#include "http/counts.h"

#include <stdio.h>

enum { LABELS_BYTES = 64 };

static const char *const apis[HTTP_API_COUNT] = {[HTTP_API_STATUS] = "api=\"status\"",
                                                 [HTTP_API_REGISTRY] = "api=\"registry\"",
                                                 [HTTP_API_FILES] = "api=\"files\""};

static void responses_write(struct text *text)
{
    static const char name[] = "topicfs_http_requests_total";
    char labels[LABELS_BYTES];
    series_begin(text, name, "counter", "Answered HTTP requests, by API and status.");
    for (enum http_api api = 0; api < HTTP_API_COUNT; api++) {
        for (int status = 200; status < HTTP_STATUS_END; status++) {
            int64_t count = (int64_t)http_counts_of(api)->responses[status];
            if (count == 0 && status != 200)
                continue;
            (void)snprintf(labels, sizeof labels, "{%s,code=\"%d\"}", apis[api], status);
            series_add(text, name, slice_of(labels), count);
        }
    }
}

void http_metrics_write(struct text *text)
{
    static const char latency_name[] = "topicfs_http_request_latency_seconds";
    static const struct {
        const char *name, *type, *help;
    } rows[HTTP_FIGURE_COUNT] = {
        [HTTP_OPEN_CONNECTIONS] = {"topicfs_http_connections", "gauge", "Open HTTP connections."},
        [HTTP_RECEIVED_BYTES] = {"topicfs_http_received_bytes_total", "counter",
                                 "Bytes of HTTP requests, before decompression."},
        [HTTP_SENT_BYTES] = {"topicfs_http_sent_bytes_total", "counter",
                             "Bytes of HTTP responses."},
        [HTTP_FAILED_STREAMS] = {"topicfs_http_failed_streams_total", "counter",
                                 "Responses that failed after their status was sent."},
    };
    char labels[LABELS_BYTES];
    responses_write(text);
    for (size_t i = 0; i < HTTP_FIGURE_COUNT; i++) {
        series_begin(text, rows[i].name, rows[i].type, rows[i].help);
        for (enum http_api api = 0; api < HTTP_API_COUNT; api++) {
            (void)snprintf(labels, sizeof labels, "{%s}", apis[api]);
            series_add(text, rows[i].name, slice_of(labels),
                       (int64_t)http_counts_of(api)->figures[i]);
        }
    }
    series_begin(text, latency_name, "histogram",
                 "Time from a request's first byte until its response's status is sent. It "
                 "includes the time that a read from a queue waits for records.");
    for (enum http_api api = 0; api < HTTP_API_COUNT; api++)
        series_add_latency(text, latency_name, apis[api], &http_counts_of(api)->latency);
}
