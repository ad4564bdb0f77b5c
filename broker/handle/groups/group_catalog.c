/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up topics and settings for groups in the catalog and the node's configuration. */
#include "handle/groups/group_catalog.h"

#include "base/assertion.h"
#include "config/config_group.h"
#include "group/expiry.h"
#include "handle/broker.h"

#include <strings.h>

static const struct type_keys {
    const char *session, *heartbeat, *assignment, *max_size;
} type_keys[GROUP_TYPE_COUNT] = {
    [GROUP_CONSUMER] = {"consumer.session.timeout.ms", "consumer.heartbeat.interval.ms",
                        "consumer.assignment.interval.ms", "group.consumer.max.size"},
    [GROUP_SHARE] = {"share.session.timeout.ms", "share.heartbeat.interval.ms",
                     "share.assignment.interval.ms", "group.share.max.size"},
    [GROUP_STREAMS] = {"streams.session.timeout.ms", "streams.heartbeat.interval.ms",
                       "streams.assignment.interval.ms", "group.streams.max.size"},
};

static const struct config_set *own_keys(const struct broker *broker, struct slice group_id)
{
    return catalog_resource_config(broker->catalog, CATALOG_RESOURCE_GROUP, group_id);
}

static unsigned migration(const struct config_set *node)
{
    const char *policy = config_node_value(node, "group.consumer.migration.policy", NULL);
    if (strcasecmp(policy, "bidirectional") == 0)
        return GROUP_MAY_UPGRADE | GROUP_MAY_DOWNGRADE;
    if (strcasecmp(policy, "upgrade") == 0)
        return GROUP_MAY_UPGRADE;
    return strcasecmp(policy, "downgrade") == 0 ? GROUP_MAY_DOWNGRADE : 0;
}

/* Where the list names an assignor, by either of its names. NULL: nowhere. */
static const char *place_of(const char *list, const char *name, const char *class_name)
{
    const char *place = strstr(list, name);
    return place != NULL ? place : strstr(list, class_name);
}

/* The key may have Kafka's class names. The coordinator gets short ones. */
static const char *assignors(const struct config_set *node)
{
    const char *list = config_node_value(node, "group.consumer.assignors", NULL);
    const char *uniform = place_of(list, "uniform", "UniformAssignor");
    const char *range = place_of(list, "range", "RangeAssignor");
    if (range == NULL)
        return "uniform";
    if (uniform == NULL)
        return "range";
    return uniform < range ? "uniform,range" : "range,uniform";
}

static void settings(void *context, struct slice group_id, enum group_type type,
                     struct group_settings *ret_settings)
{
    const struct broker *broker = context;
    const struct config_set *node = broker->config, *own = own_keys(broker, group_id);
    const struct type_keys *keys = &type_keys[type];
    ASSERT(keys->session != NULL);
    struct group_settings found = {
        .session_timeout_ms = config_group_number(node, own, keys->session),
        .heartbeat_interval_ms = config_group_number(node, own, keys->heartbeat),
        .assignment_interval_ms = config_group_number(node, own, keys->assignment),
        .max_size = (int32_t)config_node_number(node, keys->max_size),
    };
    /* The node's values and new bounds can bring this about. Every member would time out. */
    if (found.heartbeat_interval_ms >= found.session_timeout_ms)
        found.heartbeat_interval_ms = found.session_timeout_ms / 3 + 1;
    if (type == GROUP_CONSUMER) {
        found.migration = migration(node);
        found.assignors = assignors(node);
        found.regex_refresh_ms =
            (int32_t)config_node_number(node, "group.consumer.regex.refresh.interval.ms");
    } else if (type == GROUP_STREAMS) {
        found.standby_replicas = config_group_number(node, own, "streams.num.standby.replicas");
        found.initial_rebalance_delay_ms =
            config_group_number(node, own, "streams.initial.rebalance.delay.ms");
    }
    *ret_settings = found;
}

static bool describe(const struct catalog_topic *topic, struct group_topic *ret_topic)
{
    if (topic == NULL)
        return false;
    *ret_topic = (struct group_topic){
        .name = slice_of(topic->name), .id = topic->id, .partition_count = topic->partition_count};
    return true;
}

static bool topic_by_name(void *context, struct slice name, struct group_topic *ret_topic)
{
    const struct broker *broker = context;
    return describe(catalog_topic_find(broker->catalog, name), ret_topic);
}

static bool topic_by_id(void *context, const struct uuid *id, struct group_topic *ret_topic)
{
    const struct broker *broker = context;
    return describe(catalog_topic_find_id(broker->catalog, id), ret_topic);
}

static void topic_each(void *context, void (*each)(void *argument, const struct group_topic *topic),
                       void *argument)
{
    const struct broker *broker = context;
    catalog_for_topics(topic, broker->catalog) {
        struct group_topic described;
        if (describe(topic, &described))
            each(argument, &described);
    }
}

static uint64_t topics_version(void *context)
{
    const struct broker *broker = context;
    return catalog_topics_version(broker->catalog);
}

const struct group_catalog broker_group_catalog = {
    .settings = settings,
    .topic_by_name = topic_by_name,
    .topic_by_id = topic_by_id,
    .topic_each = topic_each,
    .topics_version = topics_version,
};

bool broker_serves_groups(const struct broker *broker, enum group_type type)
{
    if (type == GROUP_CLASSIC || type == GROUP_SHARE)
        return true;
    const char *protocols =
        config_node_value(broker->config, "group.coordinator.rebalance.protocols", NULL);
    return strstr(protocols, type == GROUP_CONSUMER ? "consumer" : "streams") != NULL;
}

static struct share_reset reset_of(const char *value)
{
    struct share_reset reset = {.kind = SHARE_RESET_LATEST};
    if (strcmp(value, "earliest") == 0)
        reset.kind = SHARE_RESET_EARLIEST;
    else if (config_reset_duration(value, &reset.duration_ms))
        reset.kind = SHARE_RESET_BY_DURATION;
    return reset;
}

void broker_share_settings(const struct broker *broker, struct slice group_id,
                           struct share_settings *ret_settings)
{
    const struct config_set *node = broker->config, *own = own_keys(broker, group_id);
    *ret_settings = (struct share_settings){
        .lock_duration_ms = config_group_number(node, own, "share.record.lock.duration.ms"),
        .delivery_count_limit = config_group_number(node, own, "share.delivery.count.limit"),
        .max_record_locks = config_group_number(node, own, "share.partition.max.record.locks"),
        .retry_delay_ms = config_group_number(node, own, SHARE_RETRY_DELAY_KEY),
        .reset = reset_of(config_group_value(node, own, "share.auto.offset.reset")),
        .read_committed =
            strcmp(config_group_value(node, own, "share.isolation.level"), "read_committed") == 0,
        .renew_enabled = config_group_boolean(node, own, "share.renew.acknowledge.enable"),
        .dead_letter_topic =
            slice_of(config_group_value(node, own, "errors.deadletterqueue.topic.name")),
    };
    if (ret_settings->dead_letter_topic.size == 0)
        return;
    ret_settings->dead_letter_prefix =
        slice_of(config_node_value(node, "errors.deadletterqueue.topic.name.prefix", NULL));
    ret_settings->dead_letter_copies =
        config_group_boolean(node, own, "errors.deadletterqueue.copy.record.enable");
    ret_settings->dead_letter_creates =
        config_node_boolean(node, "errors.deadletterqueue.auto.create.topics.enable");
}

/* The key keeps Kafka's default. Each node derives the agreed value with its own default, so two
 * releases with different ones would overrule each other without end. */
int64_t group_offsets_retention_ms(const struct config_set *config)
{
    enum config_source source;
    (void)config_node_value(config, "offsets.retention.minutes", &source);
    return source == CONFIG_SOURCE_DEFAULT
               ? OFFSETS_KEPT_WITH_RECORDS
               : config_node_number(config, "offsets.retention.minutes") * 60000;
}
