/* SPDX-License-Identifier: Apache-2.0 */
/* A page can set neither Origin, Host nor Sec-Fetch-*. It can send other headers to another site
 * only after a preflight request, and that is always refused. */
#include "web/guards.h"

#include <strings.h>

static bool begins_with(struct slice text, const char *start)
{
    return text.size >= strlen(start) &&
           strncasecmp((const char *)text.data, start, strlen(start)) == 0;
}

static bool origin_has_host(struct slice origin, struct slice host)
{
    const char *scheme = begins_with(origin, "https://") ? "https://" : "http://";
    return host.size > 0 && begins_with(origin, scheme) &&
           origin.size == strlen(scheme) + host.size &&
           strncasecmp((const char *)origin.data + strlen(scheme), (const char *)host.data,
                       host.size) == 0;
}

/* The browser's own verdict counts first, because it holds also where a proxy has replaced Host. */
bool web_is_from_other_site(const struct http_request *request)
{
    struct slice site = http_request_header(request, "Sec-Fetch-Site");
    struct slice origin = request->headers[HTTP_ORIGIN];
    if (!slice_is_null(site) && !slice_equals_text(site, "none"))
        return !slice_equals_text(site, "same-origin");
    return !slice_is_null(origin) && !origin_has_host(origin, request->headers[HTTP_HOST]) &&
           !origin_has_host(origin, http_request_header(request, "X-Forwarded-Host"));
}

bool web_is_navigation(const struct http_request *request)
{
    return request->method == HTTP_METHOD_GET &&
           slice_equals_text(http_request_header(request, "Sec-Fetch-Dest"), "document");
}

static bool is_loopback(struct slice host)
{
    return http_host_is_local(host) && (begins_with(host, "localhost") ||
                                        begins_with(host, "127.") || begins_with(host, "[::1]"));
}

const char *web_sign_of_distance(const struct http_request *request)
{
    static const char *const marks[] = {"Forwarded",          "Via",
                                        "X-Forwarded-For",    "X-Forwarded-Host",
                                        "X-Forwarded-Port",   "X-Forwarded-Proto",
                                        "X-Forwarded-Server", "X-Real-IP"};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        if (!slice_is_null(http_request_header(request, marks[i])))
            return "a proxy has forwarded it";
    }
    /* By default nginx adds no header, and replaces Host. */
    if (request->is_http_1_0)
        return "it uses HTTP/1.0, as proxies do";
    return is_loopback(request->headers[HTTP_HOST]) ? NULL
                                                    : "its host is not localhost or 127.0.0.1";
}
