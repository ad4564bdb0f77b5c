/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps two connections: one to a bootstrap broker, and one to the broker that was named last. */
#include "tools/admin.h"

#include "base/clock.h"
#include "wire/api_list_offsets.h"

#include <poll.h>

enum { RETRY_PAUSE_MS = 100 };

void admin_open(struct admin *admin, struct tool *tool)
{
    struct properties properties = properties_load(tool, "command-config", NULL);
    *admin = (struct admin){.tool = tool};
    admin->brokers = properties_brokers(&properties, &admin->broker_count);
    admin->login = properties_login(&properties);
    admin->timeout_ms = properties_take_ms(&properties, "default.api.timeout.ms", 60000);
    admin->request_timeout_ms = properties_take_ms(&properties, "request.timeout.ms", 30000);
    admin->bootstrap = admin->other = (struct connection){
        .tool = tool,
        .login = admin->login,
        .client_id = properties_take(&properties, "client.id", tool->name),
    };
}

void admin_close(struct admin *admin)
{
    connection_disconnect(&admin->bootstrap);
    connection_disconnect(&admin->other);
    login_free(admin->login);
}

void admin_pause(void)
{
    (void)poll(NULL, 0, RETRY_PAUSE_MS);
}

void *admin_try(struct admin *admin, const char *address, enum api_key key, const void *request,
                const char **ret_problem)
{
    struct connection *connection = address == NULL ? &admin->bootstrap : &admin->other;
    if (address != NULL && connection->is_open && strcmp(address, connection->address) != 0)
        connection_disconnect(connection);
    if (!connection->is_open)
        connection->address =
            address != NULL ? address : admin->brokers[admin->attempt++ % admin->broker_count];
    connection->deadline_ms =
        clock_now_ms() + (admin->request_timeout_ms < admin->timeout_ms ? admin->request_timeout_ms
                                                                        : admin->timeout_ms);
    void *response = connection->is_open || connection_connect(connection)
                         ? connection_call(connection, key, request)
                         : NULL;
    if (response == NULL)
        *ret_problem = tool_format(admin->tool, "%s: %s", connection->address, connection->problem);
    return response;
}

void *admin_call(struct admin *admin, const char *address, enum api_key key, const void *request)
{
    int64_t deadline_ms = clock_now_ms() + admin->timeout_ms;
    for (bool has_warned = false;; has_warned = true) {
        const char *problem = NULL;
        void *response = admin_try(admin, address, key, request, &problem);
        if (response != NULL)
            return response;
        if (clock_now_ms() >= deadline_ms)
            tool_fail(admin->tool, "Timed out waiting for a node assignment. %s", problem);
        if (!has_warned)
            tool_warn(admin->tool, "waiting for %s", problem);
        admin_pause();
    }
}

bool admin_retries(struct admin *admin, int16_t code)
{
    enum error error = error_from_kafka(code);
    if (admin->retry_deadline_ms == 0)
        admin->retry_deadline_ms = clock_now_ms() + admin->timeout_ms;
    if ((error_is_retriable(error) || error == ERROR_THROTTLING_QUOTA_EXCEEDED) &&
        clock_now_ms() < admin->retry_deadline_ms) {
        admin_pause();
        return true;
    }
    admin->retry_deadline_ms = 0;
    return false;
}

static int broker_compare(const void *a, const void *b)
{
    const struct metadata_response_broker *first = a, *second = b;
    return (first->node_id > second->node_id) - (first->node_id < second->node_id);
}

static int topic_compare(const void *a, const void *b)
{
    const struct metadata_response_topic *first = a, *second = b;
    return slice_compare(first->name, second->name);
}

struct metadata_response *admin_metadata(struct admin *admin, bool with_topics)
{
    const struct metadata_request request = {.topics = with_topics ? NULL : WIRE_EMPTY};
    struct metadata_response *metadata = admin_call(admin, NULL, API_METADATA, &request);
    for (int64_t deadline_ms = clock_now_ms() + admin->timeout_ms; metadata->brokers_count == 0;) {
        if (clock_now_ms() >= deadline_ms)
            tool_fail(admin->tool, "Timed out waiting for a node assignment. No broker is up.");
        admin_pause();
        metadata = admin_call(admin, NULL, API_METADATA, &request);
    }
    qsort(metadata->brokers, metadata->brokers_count, sizeof *metadata->brokers, broker_compare);
    if (metadata->topics_count > 0)
        qsort(metadata->topics, metadata->topics_count, sizeof *metadata->topics, topic_compare);
    return metadata;
}

const char *admin_join_address(struct admin *admin, struct slice host, int32_t port)
{
    return tool_format(admin->tool, "%.*s:%d", SLICE_PRINT(host), port);
}

const char *admin_address(struct admin *admin, const struct metadata_response *metadata, int32_t id)
{
    for (uint32_t i = 0; i < metadata->brokers_count; i++) {
        if (metadata->brokers[i].node_id == id)
            return admin_join_address(admin, metadata->brokers[i].host, metadata->brokers[i].port);
    }
    return NULL;
}

static int config_compare(const void *a, const void *b)
{
    const struct describe_configs_response_describe_configs_resource_result *first = a, *second = b;
    return slice_compare(first->name, second->name);
}

const struct describe_configs_response_describe_configs_result *
admin_configs(struct admin *admin, const char *address, int8_t type, struct slice name)
{
    struct describe_configs_request_describe_configs_resource resource = {.resource_type = type,
                                                                          .resource_name = name};
    const struct describe_configs_request request = {
        .resources = &resource, .resources_count = 1, .include_synonyms = true};
    struct describe_configs_response *response =
        admin_call(admin, address, API_DESCRIBE_CONFIGS, &request);
    struct describe_configs_response_describe_configs_result *result =
        ADMIN_ONLY(admin, response->results);
    if (result->configs_count > 0)
        qsort(result->configs, result->configs_count, sizeof *result->configs, config_compare);
    return result;
}

static const char *leader_address(struct admin *admin, const struct metadata_response *metadata,
                                  struct slice name, int32_t partition)
{
    const struct metadata_response_topic wanted = {.name = name};
    const struct metadata_response_topic *topic =
        bsearch(&wanted, metadata->topics, metadata->topics_count, sizeof wanted, topic_compare);
    for (uint32_t i = 0; topic != NULL && i < topic->partitions_count; i++) {
        if (topic->partitions[i].partition_index == partition)
            return admin_address(admin, metadata, topic->partitions[i].leader_id);
    }
    return NULL;
}

int64_t admin_offset(struct admin *admin, const struct metadata_response *metadata,
                     struct slice topic, int32_t partition, int64_t time)
{
    struct list_offsets_request_list_offsets_partition asked = {
        .partition_index = partition, .current_leader_epoch = -1, .timestamp = time};
    struct list_offsets_request_list_offsets_topic asked_topic = {
        .name = topic, .partitions = &asked, .partitions_count = 1};
    const struct list_offsets_request request = {.replica_id = -1,
                                                 .topics = &asked_topic,
                                                 .topics_count = 1,
                                                 .timeout_ms = (int32_t)admin->request_timeout_ms};
    for (;; metadata = admin_metadata(admin, true)) {
        const char *address = leader_address(admin, metadata, topic, partition);
        if (address == NULL)
            return -1;
        const struct list_offsets_response *response =
            admin_call(admin, address, API_LIST_OFFSETS, &request);
        const struct list_offsets_response_list_offsets_topic_response *answer =
            ADMIN_ONLY(admin, response->topics);
        const struct list_offsets_response_list_offsets_partition_response *found =
            ADMIN_ONLY(admin, answer->partitions);
        if (admin_retries(admin, found->error_code))
            continue;
        tool_check(admin->tool, found->error_code, SLICE_NULL);
        return found->offset;
    }
}

void *admin_only(const struct admin *admin, void *array, uint32_t count)
{
    if (count != 1)
        tool_fail(admin->tool, "the broker gave %u results for one item", count);
    return array;
}
