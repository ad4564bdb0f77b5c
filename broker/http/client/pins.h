/* SPDX-License-Identifier: Apache-2.0 */
/* Gives libcurl the addresses of a server and of its proxy, so that it asks no name server. It
 * would forget an answer that comes late, and the address that served last.
 *
 * A request first runs with decoys, to which no socket is opened. So a kept connection needs no
 * look-up, and libcurl shows which of the two names it wants to dial. */
#ifndef BROKER_HTTP_CLIENT_PINS_H
#define BROKER_HTTP_CLIENT_PINS_H

#include "base/host_names.h"
#include "http/client/address.h"
#include "http/client/libraries.h"

enum { PIN_SERVER, PIN_PROXY, PINS };

struct pin {
    char host[HOST_NAME_BYTES]; /* "": there is no name to look up. */
    unsigned port;
    struct host_answer answer; /* Without addresses, libcurl resolves the name if it needs it. */
};

struct pins {
    struct pin pins[PINS];
    bool are_decoys;
};

void pins_init(struct pins *pins, const struct http_address *address);

/* The pin whose decoy `ip` is, or NULL. */
struct pin *pins_wanted(struct pins *pins, const char *ip);

/* Adds the lines for CURLOPT_RESOLVE. False: out of memory. */
bool pins_list(const struct pins *pins, const struct libraries *libraries,
               struct curl_slist **lines);

#endif
