/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the name servers answer. getaddrinfo(3) gives the result of the last source in
 * nsswitch.conf(5), so behind a dead name server "myhostname" or "files" denies every name. */
#ifndef BROKER_BASE_RESOLVER_H
#define BROKER_BASE_RESOLVER_H

enum resolver_verdict {
    RESOLVER_DENIES, /* Or this machine asks no name server for such a name. */
    RESOLVER_KNOWS,
    RESOLVER_FAILS
};

/* Blocks for as long as a look-up does. */
enum resolver_verdict resolver_ask(const char *host);

#endif
