/* SPDX-License-Identifier: Apache-2.0 */
/* Checks sasl.jaas.config and super.users at the start, so that a mistake does not first show when
 * a user is refused. */
#ifndef BROKER_CONFIG_NODE_ACCESS_SETTINGS_H
#define BROKER_CONFIG_NODE_ACCESS_SETTINGS_H

#include "config/node/settings.h"

/* INVALID_CONFIG: the failure names the key and the place. */
enum error access_settings_check(const struct settings *settings, struct failure *failure);

#endif
