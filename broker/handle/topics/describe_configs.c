/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeConfigs: the table of keys with the value in force, where it comes from, and every other
 * place that speaks for the key. Kafka's ConfigHelper. */
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "handle/topics/config_edit.h"
#include "handle/topics/logger.h"
#include "wire/api_describe_configs.h"

#include <stdio.h>

static bool is_asked(const struct describe_configs_request_describe_configs_resource *asked,
                     const char *key)
{
    if (asked->configuration_keys_count == 0) /* No keys named, or no list: all of them. */
        return true;
    for (uint32_t i = 0; i < asked->configuration_keys_count; i++) {
        if (slice_equals_text(asked->configuration_keys[i], key))
            return true;
    }
    return false;
}

static bool copy_value(struct request *request, const struct config_row *row, const char *value,
                       struct slice *ret_value)
{
    *ret_value = SLICE_NULL;
    if (value == NULL || row->sensitive)
        return true;
    *ret_value = slice_of(value);
    if (value != row->default_text) /* What was set may change before the answer is sent. */
        *ret_value = arena_copy(&request->arena, *ret_value);
    return ret_value->data != NULL;
}

static bool fill_synonyms(struct request *request, const struct config_row *row,
                          const struct config_place *places, uint32_t count,
                          struct describe_configs_response_describe_configs_resource_result *config)
{
    /* Kafka leaves out a default that is null. */
    if (places[count - 1].value == NULL)
        count--;
    config->synonyms = arena_allocate_array(&request->arena, count, sizeof *config->synonyms);
    if (config->synonyms == NULL)
        return false;
    config->synonyms_count = count;
    for (uint32_t i = 0; i < count; i++) {
        config->synonyms[i].name = slice_of(places[i].key); /* A row's. */
        config->synonyms[i].source = (int8_t)places[i].source;
        if (!copy_value(request, row, places[i].value, &config->synonyms[i].value))
            return false;
    }
    return true;
}

static bool fill_config(struct request *request, const struct config_row *row,
                        const struct config_set *topic,
                        struct describe_configs_response_describe_configs_resource_result *config)
{
    const struct describe_configs_request *body = request->body;
    struct config_place places[CONFIG_PLACES_MAX];
    uint32_t count = config_places(request->broker, row, topic, places);
    config->name = slice_of(row->key);
    config->read_only = row->read_only;
    config->is_sensitive = row->sensitive;
    config->config_source = (int8_t)places[0].source;
    config->config_type = (int8_t)row->type;
    config->synonyms = WIRE_EMPTY;
    if (body->include_documentation)
        config->documentation = slice_of(row->help);
    const char *value = config_in_force(request->broker, row, topic);
    char id[16];
    /* The id may come from either key, or from the cluster. */
    if (strcmp(row->key, "broker.id") == 0 || strcmp(row->key, "node.id") == 0) {
        (void)snprintf(id, sizeof id, "%d", request->broker->node_id);
        value = id;
    }
    if (!copy_value(request, row, value, &config->value))
        return false;
    return !body->include_synonyms || fill_synonyms(request, row, places, count, config);
}

static bool is_throttle(const struct config_row *row)
{
    return strstr(row->key, ".throttled.rate") != NULL ||
           strstr(row->key, ".log.dirs.io.max.") != NULL;
}

/* Kafka's internal keys, throttles, and the keys of missing features are shown only where they are
 * set. Programs wait for a removed throttle to disappear. */
static bool is_hidden(const struct broker *broker, const struct config_row *row,
                      const struct config_set *topic)
{
    if (row->foreign != CONFIG_FOREIGN_NONE)
        return config_in_force(broker, row, NULL) == NULL;
    if (row->scope == CONFIG_NODE && is_throttle(row))
        return config_set_get(broker->config, row->key) == NULL;
    return strncmp(row->key, "internal.", 9) == 0 && config_set_get(topic, row->key) == NULL;
}

static enum error fill_scope(struct request *request,
                             const struct describe_configs_request_describe_configs_resource *asked,
                             enum config_scope scope, const struct config_set *topic,
                             struct describe_configs_response_describe_configs_result *answer)
{
    answer->configs =
        arena_allocate_array(&request->arena, config_scope_count(scope), sizeof *answer->configs);
    if (answer->configs == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->scope != scope || is_hidden(request->broker, row, topic) ||
            !is_asked(asked, row->key))
            continue;
        if (!fill_config(request, row, topic, &answer->configs[answer->configs_count++]))
            return ERROR_OUT_OF_MEMORY;
    }
    return ERROR_NONE;
}

/* The cluster-wide dynamic default: only what is set there. */
static enum error
fill_every_node(struct request *request,
                const struct describe_configs_request_describe_configs_resource *asked,
                struct describe_configs_response_describe_configs_result *answer)
{
    const struct config_set *every = catalog_node_config(request->broker->catalog, -1);
    answer->configs =
        arena_allocate_array(&request->arena, config_set_count(every), sizeof *answer->configs);
    if (answer->configs == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        const char *value = row->scope == CONFIG_NODE ? config_set_get(every, row->key) : NULL;
        if (value == NULL || !is_asked(asked, row->key))
            continue;
        struct describe_configs_response_describe_configs_resource_result *config =
            &answer->configs[answer->configs_count++];
        if (!fill_config(request, row, NULL, config) ||
            !copy_value(request, row, value, &config->value))
            return ERROR_OUT_OF_MEMORY;
        config->config_source = CONFIG_SOURCE_DYNAMIC_DEFAULT_NODE;
    }
    return ERROR_NONE;
}

/* Only this node knows its own configuration: clients ask each node for its own. */
static enum error
check_own_id(struct request *request,
             const struct describe_configs_request_describe_configs_resource *asked,
             struct slice *ret_reason)
{
    char own[16];
    (void)snprintf(own, sizeof own, "%d", request->broker->node_id);
    if (slice_equals_text(asked->resource_name, own))
        return ERROR_NONE;
    *ret_reason = arena_format(&request->arena,
                               "Unexpected broker id, expected %s but received "
                               "%.*s",
                               own, SLICE_PRINT(asked->resource_name));
    return ERROR_INVALID_REQUEST;
}

static enum error fill_topic(struct request *request,
                             const struct describe_configs_request_describe_configs_resource *asked,
                             struct describe_configs_response_describe_configs_result *answer)
{
    if (!topic_name_valid(asked->resource_name))
        return ERROR_INVALID_TOPIC;
    const struct catalog_topic *topic =
        catalog_topic_find(request->broker->catalog, asked->resource_name);
    if (topic == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    return fill_scope(request, asked, CONFIG_TOPIC, topic->config, answer);
}

static enum error
fill_logger(struct request *request,
            const struct describe_configs_request_describe_configs_resource *asked,
            struct describe_configs_response_describe_configs_result *answer)
{
    if (!is_asked(asked, LOGGER_NAME))
        return ERROR_NONE;
    answer->configs = arena_new(&request->arena, sizeof *answer->configs);
    answer->configs_count = 1;
    answer->configs->name = slice_of(LOGGER_NAME);
    answer->configs->value = slice_of(logger_level());
    answer->configs->config_source = LOGGER_CONFIG_SOURCE;
    answer->configs->synonyms = WIRE_EMPTY;
    return ERROR_NONE;
}

static enum error fill_resource(
    struct request *request, const struct describe_configs_request_describe_configs_resource *asked,
    struct describe_configs_response_describe_configs_result *answer, struct slice *ret_reason)
{
    enum error error = access_config_check(request, asked->resource_type, asked->resource_name);
    if (error != ERROR_NONE)
        return error;
    switch (asked->resource_type) {
    case RESOURCE_TOPIC:
        return fill_topic(request, asked, answer);
    case RESOURCE_NODE:
        if (asked->resource_name.size == 0)
            return fill_every_node(request, asked, answer);
        error = check_own_id(request, asked, ret_reason);
        return error != ERROR_NONE ? error : fill_scope(request, asked, CONFIG_NODE, NULL, answer);
    case RESOURCE_LOGGER:
        error = check_own_id(request, asked, ret_reason);
        return error != ERROR_NONE ? error : fill_logger(request, asked, answer);
    case RESOURCE_CLIENT_METRICS:
        *ret_reason = slice_of(NO_CLIENT_METRICS);
        return ERROR_INVALID_REQUEST;
    case RESOURCE_GROUP:
        if (asked->resource_name.size == 0) {
            *ret_reason = slice_of("Default group resources are not allowed.");
            return ERROR_INVALID_REQUEST;
        }
        return fill_scope(request, asked, CONFIG_GROUP,
                          catalog_resource_config(request->broker->catalog, CATALOG_RESOURCE_GROUP,
                                                  asked->resource_name),
                          answer);
    default:
        *ret_reason =
            arena_format(&request->arena, "Unsupported resource type: %d", asked->resource_type);
        return ERROR_INVALID_REQUEST;
    }
}

static bool describe_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct describe_configs_request *body = request->body;
    struct describe_configs_response *response = request->response;
    struct describe_configs_response_describe_configs_result *answer = &response->results[index];
    struct slice reason = SLICE_NULL;
    describe_configs_response_describe_configs_result_init(answer);
    answer->error_message = SLICE_NULL;
    answer->resource_type = body->resources[index].resource_type;
    answer->resource_name = body->resources[index].resource_name;
    answer->configs = WIRE_EMPTY;
    enum error error = fill_resource(request, &body->resources[index], answer, &reason);
    walk->spent += answer->configs_count + body->resources[index].configuration_keys_count;
    answer->error_code = error_to_kafka(error);
    if (error != ERROR_NONE)
        answer->error_message = slice_is_null(reason) ? slice_of(error_text(error)) : reason;
    return error != ERROR_OUT_OF_MEMORY;
}

void handle_describe_configs(struct request *request)
{
    const struct describe_configs_request *body = request->body;
    struct describe_configs_response *response = request_response(request);
    response->results =
        arena_allocate_array(&request->arena, body->resources_count, sizeof *response->results);
    if (response->results == NULL) {
        request_fail(request);
        return;
    }
    response->results_count = body->resources_count;
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->resources_count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = describe_step});
}
