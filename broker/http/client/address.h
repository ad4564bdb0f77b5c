/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a URL. */
#ifndef BROKER_HTTP_CLIENT_ADDRESS_H
#define BROKER_HTTP_CLIENT_ADDRESS_H

#include "base/arena.h"
#include "base/error.h"
#include "base/text.h"

#define ALPHANUMERIC "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

struct http_address {
    bool is_tls;
    bool is_direct;         /* No proxy is used, whatever https_proxy and http_proxy say. */
    const char *host;       /* With the port, unless that is the scheme's own. */
    const char *path;       /* Empty, or begins with '/'. */
    struct slice user_info; /* "USER:PASSWORD@" or empty. http_address_parse never sets it. */
};

/* The path points into `url`, as it is. INVALID_CONFIG, OUT_OF_MEMORY. */
enum error http_address_parse(const char *url, struct arena *arena,
                              struct http_address *ret_address);

/* Adds a value of a query or a form, with %XX for all but letters, digits and "-._~". */
void query_escape(struct text *text, const char *value);

#endif
