/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the node of this machine or container. */
#ifndef BROKER_COMMANDS_LOCAL_NODE_H
#define BROKER_COMMANDS_LOCAL_NODE_H

#include "foreign/brokers.h"

/* Gives the listeners for clients that speak `protocol`, from the service's configuration or the
 * container's variables. Without any, it gives localhost:9092. */
void local_node_find(const char *protocol, struct brokers *ret_brokers);

#endif
