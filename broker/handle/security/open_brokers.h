/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether records that come from a guarded cluster would be open to every client of this one.
 * One open broker is enough for that. Inside the monitor. */
#ifndef BROKER_HANDLE_OPEN_BROKERS_H
#define BROKER_HANDLE_OPEN_BROKERS_H

#include "handle/broker.h"

enum open_brokers {
    OPEN_BROKERS_ALL,
    OPEN_BROKERS_WITHOUT_KEY /* An empty authorizer.class.name is the operator's choice. */
};

/* Returns a broker that enforces no access rules, or -1. A stopped one counts too, because it will
 * serve the records when it returns. */
int32_t open_broker_find(const struct broker *broker, enum open_brokers wanted);

/* Whether a user whom no rule names could read a topic of that name through this node. That is so
 * with a rule for User:*, or with allow.everyone.if.no.acl.found. */
bool topic_is_open_to_all(const struct broker *broker, struct slice name);

/* Whether the cluster of a saved catalog had access rules, or denied by default. */
bool saved_cluster_was_guarded(const struct catalog *saved);

#endif
