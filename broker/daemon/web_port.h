/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs.files.listener: where the files and their page are served over HTTP. */
#ifndef BROKER_DAEMON_WEB_PORT_H
#define BROKER_DAEMON_WEB_PORT_H

#include "daemon/login_port.h"

struct web;

/* Zero-filled is closed. */
struct web_port {
    struct login_port http;
    struct web *web;
};

/* INVALID_CONFIG: the value is malformed, or would serve other machines without TLS or a login. */
enum error web_port_check(const struct settings *settings, struct failure *failure);

enum error web_port_bind(struct node *node);
/* Comes after the door is open. Clients that came earlier have waited in the backlog. */
enum error web_port_serve(struct node *node);
/* Comes once the node has started, so that a start that fails prints only its reason. */
void web_port_report(const struct web_port *port);
/* Comes after the door is closed, and before the certificates and the monitor are freed. */
void web_port_close(struct web_port *port);

bool web_port_is_wanted(const struct settings *settings);

#endif
