/* SPDX-License-Identifier: Apache-2.0 */
/* The keys of one group. A number is the group's own value within the node's bounds, else the value
 * of the node's key "group.KEY", else the default. `group` is the group's own set, or NULL. */
#ifndef BROKER_CONFIG_CONFIG_GROUP_H
#define BROKER_CONFIG_CONFIG_GROUP_H

#include "config/config.h"

#define SHARE_RETRY_DELAY_KEY "topicfs.share.retry.delay.ms"

/* The longest time for which a record of a share group waits for its next delivery. */
enum { SHARE_DELAY_MS_MAX = 12 * 3600 * 1000 };

/* The value in force, as text. Valid until either set changes. */
const char *config_group_value(const struct config_set *node, const struct config_set *group,
                               const char *key);
int32_t config_group_number(const struct config_set *node, const struct config_set *group,
                            const char *key);
bool config_group_boolean(const struct config_set *node, const struct config_set *group,
                          const char *key);

/* Checks the rules that no single row states. INVALID_CONFIG: `ret_reason` names the key. */
enum error config_group_check(const struct config_set *node, const struct config_set *group,
                              char ret_reason[CONFIG_REASON_BYTES]);

/* Reads "by_duration:P1DT2H3M4.5S". The parts are those of ISO 8601, and at least one is there.
 * False: the text is something else, or the duration is over 100,000 years. */
bool config_reset_duration(const char *value, int64_t *ret_ms);

#endif
