/* SPDX-License-Identifier: Apache-2.0 */
/* The four types of group, their settings, and what the coordinator needs to know of topics. */
#ifndef BROKER_GROUP_TYPES_H
#define BROKER_GROUP_TYPES_H

#include "base/slice.h"
#include "base/uuid.h"

enum group_type { GROUP_CLASSIC, GROUP_CONSUMER, GROUP_SHARE, GROUP_STREAMS, GROUP_TYPE_COUNT };

/* As ListGroups has it: "classic", "consumer", "share", "streams". */
const char *group_type_name(enum group_type type);

/* The bits of group.consumer.migration.policy. */
enum { GROUP_MAY_UPGRADE = 1, GROUP_MAY_DOWNGRADE = 2 };

/* The settings in force for one group of one type: its own keys over the node's, within the node's
 * bounds. They are looked up for each request, so a change takes effect at once. */
struct group_settings {
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t assignment_interval_ms;
    int32_t max_size;
    int32_t regex_refresh_ms; /* Consumer groups. */
    unsigned migration;       /* Consumer groups. */
    const char *assignors;    /* Consumer groups: a list with commas, the default first. */
    int32_t standby_replicas; /* Streams groups. */
    int32_t initial_rebalance_delay_ms; /* Streams groups. */
};

/* The name is valid until the monitor is left. */
struct group_topic {
    struct slice name;
    struct uuid id;
    uint32_t partition_count;
};

/* The coordinator's view of the catalog. Each function gets the coordinator's `context`. */
struct group_catalog {
    void (*settings)(void *context, struct slice group_id, enum group_type type,
                     struct group_settings *ret_settings);
    /* False: there is no such topic. */
    bool (*topic_by_name)(void *context, struct slice name, struct group_topic *ret_topic);
    bool (*topic_by_id)(void *context, const struct uuid *id, struct group_topic *ret_topic);
    void (*topic_each)(void *context, void (*each)(void *argument, const struct group_topic *topic),
                       void *argument);
    /* Differs from every earlier value once a topic was made, deleted or grown. It may change at
     * other times too. */
    uint64_t (*topics_version)(void *context);
};

#endif
