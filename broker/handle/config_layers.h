/* SPDX-License-Identifier: Apache-2.0 */
/* The node's configuration in force. Inside the monitor. */
#ifndef BROKER_HANDLE_CONFIG_LAYERS_H
#define BROKER_HANDLE_CONFIG_LAYERS_H

#include "handle/broker.h"

/* Later layers win: the static configuration, the values that hold while the nodes differ, the
 * dynamic default, and this node's dynamic values. The caller frees the result. */
enum error config_layers(const struct broker *broker, struct config_set **ret_config);

#endif
