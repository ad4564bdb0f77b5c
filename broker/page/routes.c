/* SPDX-License-Identifier: Apache-2.0 */
/* One handler for each route, and their table. */
#include "page/routes.h"

#include "base/memory.h"
#include "page/metrics.h"
#include "page/status_page.h"

struct page_site {
    struct monitor *monitor;
    struct broker *broker;
    struct rates rates;
};

static void finish(struct http_response *response, const char *type, enum error error)
{
    response->type = type;
    if (error != ERROR_NONE)
        http_response_refuse(response, 503,
                             error == ERROR_CLOSING ? "the node is stopping" : "out of memory");
}

static void serve_metrics(void *context, const struct http_request *request,
                          struct http_response *response)
{
    struct page_site *site = context;
    (void)request;
    finish(response, "text/plain; version=0.0.4; charset=utf-8",
           metrics_collect(site->monitor, site->broker, &response->body));
}

static void serve_overview(void *context, const struct http_request *request,
                           struct http_response *response)
{
    struct page_site *site = context;
    struct picture picture;
    (void)request;
    enum error error = picture_take(site->monitor, site->broker, true, &picture);
    if (error == ERROR_NONE) {
        status_page_write(&response->body, &picture, &site->rates);
        rates_keep(&site->rates, &picture);
    }
    picture_done(&picture);
    finish(response, HTTP_TYPE_HTML, error);
}

static const struct http_route routes[] = {
    {.path = "/", .handle = serve_overview},
    {.path = "/metrics", .handle = serve_metrics},
};

const struct http_table page_routes = {routes, sizeof routes / sizeof *routes};

enum error page_site_open(struct monitor *monitor, struct broker *broker,
                          struct page_site **ret_site)
{
    struct page_site *site = memory_allocate(sizeof *site);
    if (site == NULL)
        return ERROR_OUT_OF_MEMORY;
    site->monitor = monitor;
    site->broker = broker;
    *ret_site = site;
    return ERROR_NONE;
}

void page_site_close(struct page_site *site)
{
    if (site == NULL)
        return;
    rates_done(&site->rates);
    memory_free(site);
}
