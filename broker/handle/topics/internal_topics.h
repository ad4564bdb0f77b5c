/* SPDX-License-Identifier: Apache-2.0 */
/* Guards the topics that hold the cluster's own state against changes that would make that state
 * unreachable. A refusal is a text for the client; NULL: the change is harmless. Inside the
 * monitor. */
#ifndef BROKER_HANDLE_INTERNAL_TOPICS_H
#define BROKER_HANDLE_INTERNAL_TOPICS_H

#include "handle/broker.h"

const char *internal_growth_refusal(const struct broker *broker, const struct catalog_topic *topic);
const char *internal_deletion_refusal(const struct broker *broker,
                                      const struct catalog_topic *topic);
/* `before` and `after` are the topic's own settings. `before` may be NULL. */
const char *internal_config_refusal(struct slice name, const struct config_set *before,
                                    const struct config_set *after);

/* Overrides what gets past the refusals: a node's or the cluster's default, and a setting that an
 * earlier release has accepted. */
void internal_config_apply(const struct catalog_topic *topic, struct partition_config *config);

#endif
