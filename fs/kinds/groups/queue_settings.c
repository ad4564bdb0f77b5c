/* SPDX-License-Identifier: Apache-2.0 */
/* The settings and the dead letter topic that .type gives a new queue, with the writer's rights.
 *
 *   the group's keys --> the topic's consent --> make or alter the topic --> set the group's keys
 *
 * The group names the topic last, because a queue whose dead letters have no topic stops. */
#include "base/topic_name.h"
#include "config/config_group.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/status/status.h"
#include "wire/api_create_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_incremental_alter_configs.h"

#include <stdio.h>

#define TOPIC_KEY "errors.deadletterqueue.topic.name"
#define COPY_KEY "errors.deadletterqueue.copy.record.enable"
#define CONSENT_KEY "errors.deadletterqueue.group.enable"
#define PREFIX_KEY "errors.deadletterqueue.topic.name.prefix"

enum { DESCRIBE_CONFIGS_VERSION = 4, CREATE_TOPICS_VERSION = 7, KEYS_MAX = 5 };

typedef struct describe_configs_response_describe_configs_result described;
typedef struct describe_configs_response_describe_configs_resource_result described_key;
/* Its operation 0 sets the key. */
typedef struct incremental_alter_configs_request_alterable_config setting;

/* The result lives until the op's next request. `node_id` is for a node's keys. */
static const described *describe_await(struct node_op *op, int8_t type, struct slice name,
                                       int32_t node_id)
{
    struct describe_configs_request_describe_configs_resource resource = {.resource_type = type,
                                                                          .resource_name = name};
    struct describe_configs_request *body =
        node_op_request(op, API_DESCRIBE_CONFIGS, DESCRIBE_CONFIGS_VERSION);
    body->resources = &resource;
    body->resources_count = 1;
    if (type == CATALOG_RESOURCE_NODE)
        op->request.target = client_to_node(node_id);
    const struct describe_configs_response *response = node_op_response_await(op);
    if (response != NULL && response->results_count != 1)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    return response == NULL || op->op.complete ? NULL : response->results;
}

/* NULL: the cluster has no such key, or has refused to describe it. */
static const described_key *key_find(const described *resource, const char *key)
{
    for (uint32_t i = 0; i < resource->configs_count; i++) {
        if (slice_equals_text(resource->configs[i].name, key))
            return &resource->configs[i];
    }
    return NULL;
}

static bool is_chosen(const described *group, const char *key)
{
    const described_key *found = key_find(group, key);
    return found != NULL && found->config_source == CONFIG_SOURCE_GROUP;
}

/* ---- the dead letter topic, whose name is op->topic_name ---- */

static bool topic_refuse(struct node_op *op, enum error error, struct slice why)
{
    op->op.asked = NULL; /* Otherwise a missing right replaces this reason. */
    node_op_fail(op, error,
                 "no queue was made, because its dead letter topic %.80s cannot be set up: %.*s. "
                 "Or first write another topic, or an empty line for none, to .config/" TOPIC_KEY,
                 op->topic_name, (int)(why.size < 140 ? why.size : 140), (const char *)why.data);
    return false;
}

static bool topic_name_await(struct node_op *op, struct slice id)
{
    const struct broker *broker = op->op.tree->broker;
    struct slice prefix = slice_of(config_node_value(broker->config, PREFIX_KEY, NULL));
    if (!client_backend(broker)->knows_config) {
        /* A user who may not describe the cluster has to go by the default. */
        char node[16];
        int32_t node_id = broker_controller_for_clients(broker);
        (void)snprintf(node, sizeof node, "%d", node_id);
        const described *told = describe_await(op, CATALOG_RESOURCE_NODE, slice_of(node), node_id);
        if (told == NULL)
            return false;
        const described_key *key = key_find(told, PREFIX_KEY);
        prefix = key != NULL ? key->value : prefix;
    }
    /* Without a prefix it might be the very topic that the queue reads. */
    if (prefix.size == 0)
        prefix = slice_of(config_find(CONFIG_NODE, PREFIX_KEY)->default_text);
    (void)snprintf(op->topic_name, sizeof op->topic_name, "%.*s%.*s", SLICE_PRINT(prefix),
                   SLICE_PRINT(id));
    if (strlen(op->topic_name) == prefix.size + id.size &&
        topic_name_valid(slice_of(op->topic_name)))
        return true;
    return topic_refuse(op, ERROR_INVALID_TOPIC,
                        slice_of("give the group a name that a topic can have too"));
}

/* `may_be_hidden`: the group's settings name the topic, and the writer may not look at it. Then it
 * is enough that somebody else may have set it up. */
static bool topic_create_await(struct node_op *op, bool may_be_hidden)
{
    /* A compacted topic would refuse the records that have no key. */
    struct create_topics_request_creatable_topic_config keys[] = {
        {slice_of(CONSENT_KEY), slice_of("true")},
        {slice_of("cleanup.policy"), slice_of("delete")}};
    struct create_topics_request_creatable_topic topic = {.name = slice_of(op->topic_name),
                                                          .num_partitions = 1,
                                                          .replication_factor = -1,
                                                          .assignments = WIRE_EMPTY,
                                                          .configs = keys,
                                                          .configs_count = 2};
    struct create_topics_request *body =
        node_op_request(op, API_CREATE_TOPICS, CREATE_TOPICS_VERSION);
    body->topics = &topic;
    body->topics_count = 1;
    body->timeout_ms = (int32_t)op->op.tree->options.write_timeout_ms;
    body->validate_only = op->only_checks;
    const struct create_topics_response *response = node_op_response_await(op);
    if (response != NULL && response->topics_count != 1)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    if (response == NULL || op->op.complete)
        return false;
    enum error error = error_from_kafka(response->topics->error_code);
    struct slice why = response->topics->error_message;
    if (error == ERROR_TOPIC_ALREADY_EXISTS) /* An earlier attempt may have made it. */
        return may_be_hidden || op->request.maybe_applied || op->op.is_again ||
               topic_refuse(op, error, slice_of("it exists, and you need ALTER_CONFIGS on it"));
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        return may_be_hidden || topic_refuse(op, error, slice_of("you need CREATE on it"));
    if (error == ERROR_POLICY_VIOLATION)
        error = tree_can(op->op.tree)->policy_error;
    return error == ERROR_NONE ||
           topic_refuse(op, error, why.size > 0 ? why : slice_of(error_text(error)));
}

static bool topic_set_up_await(struct node_op *op, bool is_named)
{
    struct slice name = slice_of(op->topic_name);
    const described *topic = describe_await(op, CATALOG_RESOURCE_TOPIC, name, -1);
    if (topic == NULL)
        return false;
    const described_key *consent = key_find(topic, CONSENT_KEY);
    bool is_denied = error_from_kafka(topic->error_code) == ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (consent == NULL)
        return topic_create_await(op, is_named && is_denied);
    if (slice_equals_text(consent->value, "true"))
        return true;
    setting key = {.name = slice_of(CONSENT_KEY), .value = slice_of("true")};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CATALOG_RESOURCE_TOPIC,
        .resource_name = name,
        .configs = &key,
        .configs_count = 1};
    const struct incremental_alter_configs_response_alter_configs_resource_response *altered =
        configs_send_await(op, &resource);
    if (altered == NULL)
        return false;
    enum error error = error_from_kafka(altered->error_code);
    return error == ERROR_NONE ||
           topic_refuse(op, error,
                        slice_of(error == ERROR_TOPIC_AUTHORIZATION_FAILED
                                     ? "you need ALTER_CONFIGS on it, to set " CONSENT_KEY
                                     : error_text(error)));
}

/* ---- the group ---- */

/* Adds the keys that make failed jobs wait and keep them, except those that the group has. */
static bool retry_keys_await(struct node_op *op, struct slice id, setting *keys, uint32_t *count)
{
    const described *group = describe_await(op, CATALOG_RESOURCE_GROUP, id, -1);
    if (group == NULL || node_op_refused(op, group->error_code, group->error_message))
        return false;
    if (key_find(group, SHARE_RETRY_DELAY_KEY) == NULL) /* Apache Kafka keeps its own ways. */
        return true;
    if (!is_chosen(group, SHARE_RETRY_DELAY_KEY))
        keys[(*count)++] =
            (setting){.name = slice_of(SHARE_RETRY_DELAY_KEY), .value = slice_of("10000")};
    if (!is_chosen(group, COPY_KEY))
        keys[(*count)++] = (setting){.name = slice_of(COPY_KEY), .value = slice_of("true")};
    if (is_chosen(group, TOPIC_KEY)) {
        (void)snprintf(op->topic_name, sizeof op->topic_name, "%.*s",
                       SLICE_PRINT(key_find(group, TOPIC_KEY)->value));
        return op->topic_name[0] == '\0' || topic_set_up_await(op, true);
    }
    if (!topic_name_await(op, id))
        return false;
    keys[(*count)++] = (setting){.name = slice_of(TOPIC_KEY), .value = slice_of(op->topic_name)};
    return topic_set_up_await(op, false);
}

bool queue_configure_await(struct node_op *op, struct slice id)
{
    /* Kafka's defaults would skip the jobs that are there, and give out aborted ones. */
    setting keys[KEYS_MAX] = {
        {.name = slice_of("share.auto.offset.reset"), .value = slice_of("earliest")},
        {.name = slice_of("share.isolation.level"), .value = slice_of("read_committed")},
    };
    struct incremental_alter_configs_request_alter_configs_resource group = {
        .resource_type = CATALOG_RESOURCE_GROUP,
        .resource_name = id,
        .configs = keys,
        .configs_count = 2};
    return retry_keys_await(op, id, keys, &group.configs_count) && configs_alter_await(op, &group);
}
