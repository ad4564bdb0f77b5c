/* SPDX-License-Identifier: Apache-2.0 */
/* How a node names its clients for the access rules, as one digest for each group of settings. A
 * DENY rule misses its client on a node that names the client differently, so the nodes of a
 * cluster compare these digests, and a mirror compares them with its source's. */
#ifndef BROKER_HANDLE_NAMING_H
#define BROKER_HANDLE_NAMING_H

#include <stdint.h>

/* The order and the digests are a part of the protocol. */
enum naming_kind {
    NAMING_AUTHORIZER,
    NAMING_TOKEN_GROUPS,
    NAMING_UNIX_GROUPS,
    NAMING_TOKEN_USER,
    NAMING_CERTIFICATE_USER,
    NAMING_KERBEROS_USER,
    NAMING_KINDS
};

enum {
    NAMING_UNKNOWN, /* The node has no such clients, or its release does not tell. */
    NAMING_OFF,     /* It has such clients, and no setting for them. */
    NAMING_ON,      /* Digests are at least this. */
};

struct naming {
    int32_t digests[NAMING_KINDS];
};

/* Another release may send more or fewer digests. */
static inline struct naming naming_from(const int32_t *digests, uint32_t count)
{
    struct naming naming = {{0}};
    for (uint32_t i = 0; i < count && i < NAMING_KINDS; i++)
        naming.digests[i] = digests[i];
    return naming;
}

#endif
