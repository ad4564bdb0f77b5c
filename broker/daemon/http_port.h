/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs.http.listener: where probes, metrics and the status page are served. They are a help, not
 * the service: a node whose port is taken serves records all the same, and says so in its log. */
#ifndef BROKER_DAEMON_HTTP_PORT_H
#define BROKER_DAEMON_HTTP_PORT_H

#include "base/error.h"
#include "config/node/endpoint.h"
#include "daemon/probes.h"

struct admission;
struct broker;
struct monitor;
struct settings;

/* It belongs to the process, and stays open when the node starts again in it. */
struct http_port {
    const struct settings *settings;
    struct endpoint endpoint;
    struct probes probes;
    struct admission *admission; /* Its own: with access rules it differs from the node's. */
    struct http_server *server;  /* NULL: there is no port. */
    struct page_site *site;      /* NULL: the node is not running. */
    bool start_is_reported;
    bool refusal_is_reported;
};

/* INVALID_CONFIG: it is no HOST:PORT. */
enum error http_port_check(const struct settings *settings, struct failure *failure);

void http_port_open(struct http_port *port, const struct settings *settings);
void http_port_close(struct http_port *port);

/* Reports once where the port is. If it could not be opened, tries again and reports why not. */
void http_port_announce(struct http_port *port);

/* Metrics and pages answer 503 outside of these two calls. The page behind the login needs their
 * history, even without this port. */
void http_port_show_pages(struct http_port *port, struct monitor *monitor, struct broker *broker,
                          bool has_login_page);
void http_port_hide_pages(struct http_port *port);

#endif
