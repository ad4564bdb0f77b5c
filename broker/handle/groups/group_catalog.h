/* SPDX-License-Identifier: Apache-2.0 */
/* Topics, settings and features as consumer, share and streams groups need them. Inside the
 * monitor. */
#ifndef BROKER_HANDLE_GROUP_CATALOG_H
#define BROKER_HANDLE_GROUP_CATALOG_H

#include "group/types.h"
#include "share/settings.h"

struct broker;
struct config_set;

/* The context of its functions is the struct broker. */
extern const struct group_catalog broker_group_catalog;

/* Whether group.coordinator.rebalance.protocols allows such groups.
 * Otherwise their requests are answered with UNSUPPORTED_VERSION. */
bool broker_serves_groups(const struct broker *broker, enum group_type type);

void broker_share_settings(const struct broker *broker, struct slice group_id,
                           struct share_settings *ret_settings);

/* The coordinator's offsets_retention_ms, from offsets.retention.minutes. */
int64_t group_offsets_retention_ms(const struct config_set *config);

#endif
