/* SPDX-License-Identifier: Apache-2.0 */
/* The verdict behind a mutex, and the two routes that show it. */
#include "daemon/probes.h"
#include "base/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

void probes_init(struct probes *probes)
{
    *probes = (struct probes){
        .mutex = PTHREAD_MUTEX_INITIALIZER, .reason = "starting", .beat_ms = clock_now_ms()};
}

void probes_beat(struct probes *probes, bool serves)
{
    (void)pthread_mutex_lock(&probes->mutex);
    probes->serves = serves;
    probes->beat_ms = clock_now_ms();
    (void)pthread_mutex_unlock(&probes->mutex);
}

void probes_set_unready(struct probes *probes, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)pthread_mutex_lock(&probes->mutex);
    (void)vsnprintf(probes->reason, sizeof probes->reason, format, arguments);
    (void)pthread_mutex_unlock(&probes->mutex);
    va_end(arguments);
}

void probes_set_ready(struct probes *probes)
{
    probes_set_unready(probes, "%s", "");
}

static void answer(struct probes *probes, bool asks_readiness, struct http_response *response)
{
    (void)pthread_mutex_lock(&probes->mutex);
    int64_t silent_ms = clock_now_ms() - probes->beat_ms;
    if (silent_ms > (probes->serves ? PROBES_STUCK_MS : PROBES_STUCK_OUTSIDE_SERVICE_MS)) {
        response->status = 503;
        text_add(&response->body, "stuck: the node has done nothing for %lld s\n",
                 (long long)(silent_ms / 1000));
    } else if (asks_readiness && probes->reason[0] != '\0') {
        response->status = 503;
        text_add(&response->body, "not ready: %s\n", probes->reason);
    } else {
        text_add(&response->body, "%s\n", asks_readiness ? "ready" : "alive");
    }
    (void)pthread_mutex_unlock(&probes->mutex);
}

static void serve_livez(void *probes, const struct http_request *request,
                        struct http_response *response)
{
    (void)request;
    answer(probes, false, response);
}

static void serve_readyz(void *probes, const struct http_request *request,
                         struct http_response *response)
{
    (void)request;
    answer(probes, true, response);
}

static const struct http_route routes[] = {
    {.path = "/livez", .handle = serve_livez, .is_quick = true},
    {.path = "/readyz", .handle = serve_readyz, .is_quick = true},
};

const struct http_table probes_routes = {routes, sizeof routes / sizeof *routes};
