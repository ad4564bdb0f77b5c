/* SPDX-License-Identifier: Apache-2.0 */
/* Tells systemd how the service is: sd_notify(3)'s protocol, a datagram to $NOTIFY_SOCKET. */
#ifndef BROKER_DAEMON_NOTIFY_H
#define BROKER_DAEMON_NOTIFY_H

#include <stdbool.h>

/* Whether systemd started this process as a service. */
bool notify_is_service(void);

/* `state` is "READY=1", "STOPPING=1". Nothing without $NOTIFY_SOCKET or when nobody listens. */
void notify_service_manager(const char *state);

/* Why the node does not start: a line on standard error, and the status that `systemctl status`
 * shows, which leaves out what a service wrote before it was started again. */
void notify_refusal(const char *line);

/* Reports the words that Testcontainers and scripts wait for in the log of a Kafka container. */
void notify_container_ready(int node_id);

#endif
