/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs.registry.listener: where the schema registry's REST API is served, and which Kafka
 * listener's TLS and logins it has. */
#ifndef BROKER_DAEMON_REGISTRY_PORT_H
#define BROKER_DAEMON_REGISTRY_PORT_H

#include "daemon/login_port.h"

struct node;
struct rest;
struct settings;

/* Zero-filled is closed. */
struct registry_port {
    struct login_port http;
    struct failure refusal; /* Why the default port could not be bound. */
    struct rest *rest;
};

/* INVALID_CONFIG: the value is malformed, or would let in clients that the Kafka port keeps out. */
enum error registry_port_check(const struct settings *settings, struct failure *failure);

/* After data_open. Only a port that was configured can fail the start. */
enum error registry_port_bind(struct node *node);
/* Once the node runs. Clients that came earlier have waited in the backlog. Also without a port the
 * registry then reads its schemas. */
enum error registry_port_serve(struct node *node);
/* Comes once the node has started, so that a start that fails prints only its reason. */
void registry_port_report(struct node *node);
/* After the core is closed, and before the certificates and the monitor are freed. */
void registry_port_close(struct registry_port *port);

#endif
