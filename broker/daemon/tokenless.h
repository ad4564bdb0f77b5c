/* SPDX-License-Identifier: Apache-2.0 */
/* Containers may form a cluster without a token. Any host can then act as a node, and nodes are
 * exempt from the access rules. So such a cluster must not enforce rules, unless any host is a
 * super user without a login. Apache Kafka's brokers need as much on a PLAINTEXT listener. */
#ifndef BROKER_DAEMON_TOKENLESS_H
#define BROKER_DAEMON_TOKENLESS_H

#include "config/node/settings.h"

/* Whether a host that joins without a token would get more rights than enforced rules give it. */
bool tokenless_undoes_rules(const struct settings *settings);

/* For the start, before the port is served. If the settings ask for rules, the only node of a list
 * must admit no other node, and every other node is refused with INVALID_CONFIG. */
enum error tokenless_check(const struct settings *settings, bool *ret_admits_no_node,
                           struct failure *failure);

/* Names the step that helps, and returns INVALID_CONFIG. */
enum error tokenless_refuse(struct failure *failure);

#endif
