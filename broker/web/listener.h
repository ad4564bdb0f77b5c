/* SPDX-License-Identifier: Apache-2.0 */
/* An HTTP port that has the TLS and the logins of a Kafka listener. */
#ifndef BROKER_WEB_LISTENER_H
#define BROKER_WEB_LISTENER_H

#include <stdbool.h>

struct admission;
struct broker;
struct monitor;
struct oauth;
struct tls_context;

struct web_listener {
    int socket; /* The server takes it over, also when it cannot start. */
    struct monitor *monitor;
    struct broker *broker;
    /* Clients prove themselves as on this Kafka listener. All of it outlives the server. */
    const char *listener_name;
    bool needs_login;            /* It has SASL, so a certificate names no user. */
    struct tls_context *tls;     /* NULL: none. */
    struct admission *admission; /* For clients without a login. NULL: all are admitted. */
    struct oauth *oauth;         /* NULL: no tokens are taken. */
};

#endif
