/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of keys that are set and have no effect. Each start names all of them, because the operator
 * may rely on any one for safety or as a limit. */
#ifndef BROKER_DAEMON_UNUSED_KEYS_H
#define BROKER_DAEMON_UNUSED_KEYS_H

#include "config/node/settings.h"
#include "handle/broker.h"

/* Reports the keys of the node's own configuration. */
void unused_keys_report_static(const struct settings *settings);

/* Reports the keys of nodes, topics and groups in the catalog, with one line for each key. Inside
 * the monitor. */
void unused_keys_report_stored(const struct broker *broker);

/* Reports a key that a request has just set. */
void unused_key_report(const struct config_row *row, struct slice resource_name);

#endif
