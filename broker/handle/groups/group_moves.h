/* SPDX-License-Identifier: Apache-2.0 */
/* Where groups lie while they move to Kafka's places (client/group_moves.h). Inside the monitor. */
#ifndef BROKER_HANDLE_GROUP_MOVES_H
#define BROKER_HANDLE_GROUP_MOVES_H

#include "group/group.h"
#include "handle/broker.h"

/* By which rule groups are placed now, as the catalog says. */
enum group_rule group_rule_of(const struct broker *broker);

#endif
