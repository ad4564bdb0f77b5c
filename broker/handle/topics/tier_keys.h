/* SPDX-License-Identifier: Apache-2.0 */
/* Apache Kafka's topic keys of tiered storage, and the rules that tie them together. Inside the
 * monitor. */
#ifndef BROKER_HANDLE_TOPICS_TIER_KEYS_H
#define BROKER_HANDLE_TOPICS_TIER_KEYS_H

#include "handle/broker.h"

/* remote.storage.enable. No node key stands behind it, so all nodes agree. NULL: nothing is set. */
bool tier_keys_enabled(const struct config_set *topic);

/* Adds what the keys mean to a partition. */
void tier_keys_apply(const struct config_set *node, const struct config_set *topic,
                     struct partition_config *config);

/* Why the topic `name` may not go from the settings `before` (NULL: it is new) to `after`. NULL: it
 * may. */
const char *tier_keys_refusal(const struct broker *broker, struct slice name,
                              const struct config_set *before, const struct config_set *after);

#endif
