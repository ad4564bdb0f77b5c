/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's side of share groups (share/leader.h), joined to this node's client: its state goes
 * to the share coordinators and its dead letters to their topics. Inside the monitor. */
#ifndef BROKER_CLIENT_SHARE_LINK_H
#define BROKER_CLIENT_SHARE_LINK_H

#include "handle/broker.h"

/* Sets broker->share_leader. `reporter` may be NULL. */
void share_link_new(struct broker *broker, struct partition_reporter *reporter);

/* Free it once it is stopped and idle. These three accept a broker without a share leader. */
void share_link_stop(struct broker *broker);
bool share_link_idle(const struct broker *broker);
void share_link_free(struct broker *broker);

#endif
