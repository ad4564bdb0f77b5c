/* SPDX-License-Identifier: Apache-2.0 */
/* `listeners` and `advertised.listeners`: NAME://HOST:PORT, comma-separated. */
#ifndef BROKER_CONFIG_NODE_ENDPOINT_H
#define BROKER_CONFIG_NODE_ENDPOINT_H

#include "base/error.h"
#include "base/slice.h"
#include "net/listener.h"

#include <stdint.h>

enum { ENDPOINTS_MAX = 16, ENDPOINT_NAME_BYTES = 64, ENDPOINT_HOST_BYTES = 256 };

struct endpoint {
    char name[ENDPOINT_NAME_BYTES]; /* Upper case, as Kafka has it. */
    char host[ENDPOINT_HOST_BYTES]; /* "": every address. An IPv6 address has no brackets. */
    uint16_t port;
    enum listener_protocol protocol; /* Of a listener; PLAINTEXT until it is looked up. */
    bool is_kept_to_machine;         /* It was given no host, and is on loopback for safety. */
};

/* One element. INVALID_CONFIG with a failure that quotes it. */
enum error endpoint_parse(struct slice text, struct endpoint *ret_endpoint,
                          struct failure *failure);

/* A list of at most ENDPOINTS_MAX. */
enum error endpoint_parse_list(const char *key, const char *list, struct endpoint *ret_endpoints,
                               uint32_t *ret_count, struct failure *failure);

/* PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, in any case as in Kafka. */
bool endpoint_protocol_parse(struct slice text, enum listener_protocol *ret_protocol);

/* What the listener of that name speaks, by listener.security.protocol.map. */
enum error endpoint_protocol(const char *map, const char *name,
                             enum listener_protocol *ret_protocol, struct failure *failure);

/* INVALID_CONFIG: an entry of the map cannot be understood, or contradicts an earlier one. */
enum error endpoint_check_map(const char *map, struct failure *failure);

#endif
