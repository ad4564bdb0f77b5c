/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the node of this machine or container. */
#ifndef BROKER_COMMANDS_LOCAL_NODE_H
#define BROKER_COMMANDS_LOCAL_NODE_H

#include "foreign/brokers.h"
#include "tools/tool.h"

#define SERVICE_FILE "/etc/topicfs/server.properties"

/* Gives the listeners for clients that speak `protocol`, from the service's configuration or the
 * container's variables. Without any, it gives localhost:9092. */
void local_node_find(const char *protocol, struct brokers *ret_brokers);

/* The same as a list of HOST:PORT, for tool.default_brokers. */
const char *local_node_brokers(struct tool *tool, const char *protocol);

#endif
