/* SPDX-License-Identifier: Apache-2.0 */
/* A request for a small document from a server whose certificate is checked. This module knows no
 * HTTP, so its caller passes the function in. */
#ifndef BROKER_SECURE_HTTPS_H
#define BROKER_SECURE_HTTPS_H

#include "base/error.h"
#include "base/text.h"

#include <stdatomic.h>

enum { HTTPS_BYTES_MAX = 1 << 20 };

struct https_request {
    const char *address;     /* https:// or http://. A redirection must lead to https://. */
    struct text authorities; /* In PEM: who may vouch for the server. Empty: the system's. */
    const char *token_file;  /* It holds a bearer token for the server; NULL: none is sent. */
    atomic_bool is_stopped;  /* Ends the request within a second. */
};

/* Whether the address is http://HOST[:PORT]/..., and HOST is localhost or a loopback address. */
bool http_address_is_local(const char *address);

/* Blocks for about 10 seconds at most. The whole document in `ret_body`, which text_done frees.
 * NETWORK: the failure says why. CLOSING: it was stopped. INVALID_CONFIG: the token file
 * cannot be used. OUT_OF_MEMORY. */
typedef enum error https_get(const struct https_request *request, struct text *ret_body,
                             struct failure *failure);

#endif
