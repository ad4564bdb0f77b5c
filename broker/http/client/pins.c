/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the names that a request may dial, and writes them in the form of CURLOPT_RESOLVE. */
#include "http/client/pins.h"

#include <stdio.h>

static const char *const decoys[PINS] = {"0.0.0.1", "0.0.0.2"};

/* From "host", "host:port" or either with a path. */
static void pin_init(struct pin *pin, const char *authority, unsigned usual_port)
{
    size_t size = strspn(authority, ALPHANUMERIC "-._");
    unsigned long port =
        authority[size] == ':' ? strtoul(authority + size + 1, NULL, 10) : usual_port;
    if (size == 0 || size >= sizeof pin->host || port > UINT16_MAX)
        return;
    (void)snprintf(pin->host, sizeof pin->host, "%.*s", (int)size, authority);
    pin->port = (unsigned)port;
    /* libcurl knows localhost by itself. */
    if (host_is_number(pin->host) || strcasecmp(pin->host, "localhost") == 0 ||
        slice_ends_with(slice_of(pin->host), ".localhost"))
        pin->host[0] = '\0';
}

/* In libcurl's order. If libcurl chooses another proxy or none, this pin is only unused. */
static const char *proxy_url(const struct http_address *address)
{
    const char *const variables[] = {address->is_tls ? "https_proxy" : "http_proxy",
                                     address->is_tls ? "HTTPS_PROXY" : "http_proxy", "all_proxy",
                                     "ALL_PROXY"};
    for (size_t i = 0; i < sizeof variables / sizeof *variables && !address->is_direct; i++) {
        const char *url = getenv(variables[i]);
        if (url != NULL && url[0] != '\0')
            return url;
    }
    return NULL;
}

void pins_init(struct pins *pins, const struct http_address *address)
{
    *pins = (struct pins){0};
    pin_init(&pins->pins[PIN_SERVER], address->host, address->is_tls ? 443 : 80);
    const char *url = proxy_url(address);
    if (url != NULL) {
        const char *user_end = strrchr(url, '@'), *scheme_end = strstr(url, "://");
        pin_init(&pins->pins[PIN_PROXY],
                 user_end != NULL     ? user_end + 1
                 : scheme_end != NULL ? scheme_end + 3
                                      : url,
                 strncasecmp(url, "https://", 8) == 0 ? 443 : 1080);
    }
    struct pin *server = &pins->pins[PIN_SERVER], *proxy = &pins->pins[PIN_PROXY];
    if (proxy->port == server->port && strcasecmp(proxy->host, server->host) == 0)
        proxy->host[0] = '\0';
    pins->are_decoys = server->host[0] != '\0' || proxy->host[0] != '\0';
}

struct pin *pins_wanted(struct pins *pins, const char *ip)
{
    for (size_t i = 0; i < PINS; i++) {
        if (strcmp(ip, decoys[i]) == 0 && pins->pins[i].host[0] != '\0')
            return &pins->pins[i];
    }
    return NULL;
}

static void line_write(const struct pin *pin, const char *decoy, struct text *line)
{
    if (decoy == NULL && pin->answer.count == 0) {
        text_add(line, "-%s:%u", pin->host, pin->port); /* The handle has kept the decoy. */
        return;
    }
    text_add(line, "%s:%u:%s", pin->host, pin->port, decoy != NULL ? decoy : "");
    host_answer_write(&pin->answer, line);
}

bool pins_list(const struct pins *pins, const struct libraries *libraries,
               struct curl_slist **lines)
{
    for (size_t i = 0; i < PINS; i++) {
        struct text line = {0};
        if (pins->pins[i].host[0] == '\0')
            continue;
        line_write(&pins->pins[i], pins->are_decoys ? decoys[i] : NULL, &line);
        struct curl_slist *longer =
            line.failed ? NULL : libraries->slist_append(*lines, line.bytes);
        text_done(&line);
        if (longer == NULL)
            return false;
        *lines = longer;
    }
    return true;
}
