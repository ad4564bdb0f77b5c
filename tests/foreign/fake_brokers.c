/* SPDX-License-Identifier: Apache-2.0 */
/* The scripted brokers' versions, topics and own answers. */
#include "cluster_fixture.h"

#include "wire/api_alter_configs.h"
#include "wire/api_api_versions.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_metadata.h"

#include <cmocka.h>
#include <stdio.h>

/* The newest versions of each release before KAFKA_NEWEST. An API without a row is in none of them.
 */
static const int16_t releases[][1 + KAFKA_NEWEST] = {
    {API_PRODUCE, 1, 2, 2, 3, 7, 9},
    {API_FETCH, 1, 2, 3, 5, 10, 12},
    {API_LIST_OFFSETS, 0, 0, 1, 2, 4, 6},
    {API_METADATA, 0, 1, 2, 4, 7, 11},
    {API_OFFSET_COMMIT, 2, 2, 2, 3, 6, 8},
    {API_OFFSET_FETCH, 1, 1, 2, 3, 5, 7},
    {API_FIND_COORDINATOR, 0, 0, 0, 1, 2, 3},
    {API_JOIN_GROUP, 0, 0, 1, 2, 3, 7},
    {API_HEARTBEAT, 0, 0, 0, 1, 2, 4},
    {API_LEAVE_GROUP, 0, 0, 0, 1, 2, 4},
    {API_SYNC_GROUP, 0, 0, 0, 1, 2, 5},
    {API_DESCRIBE_GROUPS, 0, 0, 0, 1, 2, 5},
    {API_LIST_GROUPS, 0, 0, 0, 1, 2, 4},
    {API_API_VERSIONS, -1, 0, 0, 1, 2, 3},
    {API_CREATE_TOPICS, -1, -1, 1, 2, 3, 7},
    {API_DELETE_TOPICS, -1, -1, 0, 1, 3, 6},
    {API_INIT_PRODUCER_ID, -1, -1, -1, 0, 1, 4},
    {API_OFFSET_FOR_LEADER_EPOCH, -1, -1, -1, 0, 2, 4},
    {API_ADD_PARTITIONS_TO_TXN, -1, -1, -1, 0, 1, 3},
    {API_ADD_OFFSETS_TO_TXN, -1, -1, -1, 0, 1, 3},
    {API_END_TXN, -1, -1, -1, 0, 1, 3},
    {API_TXN_OFFSET_COMMIT, -1, -1, -1, 0, 2, 3},
    {API_DESCRIBE_CONFIGS, -1, -1, -1, 0, 2, 4},
    {API_ALTER_CONFIGS, -1, -1, -1, 0, 1, 2},
    {API_CREATE_PARTITIONS, -1, -1, -1, -1, 1, 3},
    {API_DELETE_GROUPS, -1, -1, -1, -1, 1, 2},
    {API_INCREMENTAL_ALTER_CONFIGS, -1, -1, -1, -1, -1, 1},
    {API_OFFSET_DELETE, -1, -1, -1, -1, -1, 0},
};

void fake_broker_install(struct fake_broker *broker, enum fake_release release)
{
    broker->release = release;
    for (int16_t key = 0; key < (int16_t)FAKE_KEYS; key++) {
        const struct api *api = release >= KAFKA_NEWEST ? api_find(key) : NULL;
        broker->version_max[key] = (int16_t)(api == NULL ? -1 : api->version_max);
    }
    for (size_t i = 0; release < KAFKA_NEWEST && i < sizeof releases / sizeof releases[0]; i++)
        broker->version_max[releases[i][0]] = releases[i][1 + release];
}

void fake_broker_lag(struct cluster_fixture *f, struct fake_broker *broker)
{
    broker->lags = true;
    broker->view = f->truth;
}

struct fake_topic *fake_topic_find(struct fake_view *view, struct slice name)
{
    for (size_t i = 0; i < FAKE_TOPICS; i++)
        if (slice_equals_text(name, view->topics[i].name))
            return &view->topics[i];
    return NULL;
}

struct fake_topic *fake_topic_add(struct cluster_fixture *f, const char *name, uint32_t partitions)
{
    struct fake_topic *topic = fake_topic_find(&f->truth, SLICE_EMPTY);
    assert_non_null(topic);
    *topic = (struct fake_topic){.id = uuid_random(f->options.executor),
                                 .partition_count = partitions,
                                 .leader = 1,
                                 .replica_count = 1};
    (void)snprintf(topic->name, sizeof topic->name, "%s", name);
    return topic;
}

/* ---- the brokers' own answers ---- */

struct serving {
    struct cluster_fixture *f;
    struct fake_broker *broker;
    struct fake_view *view;
    struct call *call;
};

static void *items(const struct serving *s, size_t count, size_t size)
{
    void *array = arena_allocate_array(&s->call->arena, count + 1, size);
    assert_non_null(array);
    return array;
}

#define ITEMS(array, count) ((array) = items(s, count, sizeof *(array)))
#define ONE(array) (array##_count = 1, ITEMS(array, 1))

static void versions_serve(const struct serving *s, const struct api_versions_request *request,
                           struct api_versions_response *response)
{
    bool has_text = s->broker->release == TOPICFS &&
                    slice_equals_text(request->client_software_name, "topicfs");
    ITEMS(response->api_keys, FAKE_KEYS + 2);
    for (int16_t key = 0; key < (int16_t)FAKE_KEYS; key++)
        if (s->broker->version_max[key] >= 0)
            response->api_keys[response->api_keys_count++] =
                (struct api_versions_response_api_version){key, 0, s->broker->version_max[key]};
    for (int i = 0; has_text && i < 2; i++) {
        const struct api *api = api_find(i == 0 ? API_TEXT_STAT : API_TEXT_READ);
        response->api_keys[response->api_keys_count++] =
            (struct api_versions_response_api_version){(int16_t)api->key, 0, api->version_max};
    }
    if (s->broker->release == TOPICFS)
        ONE(response->supported_features)->name = slice_of("topicfs.version");
    if (s->broker->release < KAFKA_NEWEST)
        return;
    response->finalized_features_epoch = 1;
    ONE(response->finalized_features)->name = slice_of("transaction.version");
    response->finalized_features->max_version_level = s->f->transaction_version;
}

static void topic_describe(const struct serving *s, const struct fake_topic *topic,
                           struct metadata_response_topic *answer)
{
    answer->name = slice_of(topic->name);
    answer->topic_id = topic->id;
    answer->error_code = error_to_kafka(topic->error);
    answer->partitions_count = topic->error == ERROR_NONE ? topic->partition_count : 0;
    ITEMS(answer->partitions, answer->partitions_count);
    int32_t *replicas = items(s, topic->replica_count, sizeof *replicas);
    for (uint32_t i = 0; i < topic->replica_count; i++)
        replicas[i] = (int32_t)i + 1;
    for (uint32_t i = 0; i < answer->partitions_count; i++) /* Kafka does not sort them either. */
        answer->partitions[i] = (struct metadata_response_partition){
            .partition_index = (int32_t)(answer->partitions_count - 1 - i),
            .leader_id = topic->leader,
            .leader_epoch = topic->leader_epoch,
            .replica_nodes = replicas,
            .replica_nodes_count = topic->replica_count,
            .isr_nodes = replicas,
            .isr_nodes_count = topic->replica_count};
}

static void topics_list(const struct serving *s, struct metadata_response *response)
{
    ITEMS(response->topics, FAKE_TOPICS + s->f->bulk_topics);
    for (const struct fake_topic *topic = s->view->topics; topic < s->view->topics + FAKE_TOPICS;
         topic++)
        if (topic->name[0] != '\0' && topic->error != ERROR_TOPIC_AUTHORIZATION_FAILED)
            topic_describe(s, topic, &response->topics[response->topics_count++]);
    for (uint32_t i = 0; i < s->f->bulk_topics; i++) {
        struct fake_topic topic = {.partition_count = 1, .leader = 1, .id = {{1}}};
        struct metadata_response_topic *answer = &response->topics[response->topics_count++];
        memcpy(topic.id.bytes + 4, &i, sizeof i);
        topic_describe(s, &topic, answer);
        answer->name = arena_format(&s->call->arena, "bulk%05u", i);
    }
}

static void metadata_serve(const struct serving *s, const struct metadata_request *request,
                           struct metadata_response *response)
{
    /* Before version 4 a broker makes each topic that is named. */
    assert_false(s->call->version < 4 ? request->topics_count > 0
                                      : request->allow_auto_topic_creation);
    response->cluster_id = slice_of(s->broker->cluster_id);
    response->controller_id = s->broker->lacks_controller ? -1 : s->f->controller_id;
    ITEMS(response->brokers, FAKE_BROKERS);
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        response->brokers[response->brokers_count++] =
            (struct metadata_response_broker){.node_id = s->f->brokers[i].id,
                                              .host = slice_of("localhost"),
                                              .port = s->f->brokers[i].port};
    if (request->topics == NULL || s->call->version == 0) {
        topics_list(s, response);
        return;
    }
    ITEMS(response->topics, request->topics_count);
    for (uint32_t i = 0; i < request->topics_count; i++) {
        const struct fake_topic unknown = {.error = ERROR_UNKNOWN_TOPIC_OR_PARTITION};
        const struct fake_topic *topic = fake_topic_find(s->view, request->topics[i].name);
        topic_describe(s, topic != NULL ? topic : &unknown, &response->topics[i]);
        response->topics[response->topics_count++].name = request->topics[i].name;
    }
}

static void coordinator_serve(const struct serving *s, struct find_coordinator_response *response)
{
    response->error_code = error_to_kafka(s->f->coordinator_error);
    response->node_id = s->f->coordinator_id;
    response->host = slice_of("localhost");
    response->port = s->f->brokers[s->f->coordinator_id - 1].port;
}

static int16_t controller_code(const struct serving *s, enum error error)
{
    bool forwards = s->broker->release >= KAFKA_NEWEST || s->broker->id == s->f->controller_id;
    return error_to_kafka(forwards ? error : ERROR_NOT_CONTROLLER);
}

static void create_serve(const struct serving *s, const struct create_topics_request *request,
                         struct create_topics_response *response)
{
    const struct create_topics_request_creatable_topic *asked = request->topics;
    bool lacks_counts = asked->num_partitions < 0 || asked->replication_factor < 0;
    enum error error = fake_topic_find(&s->f->truth, asked->name) ? ERROR_TOPIC_ALREADY_EXISTS
                       : lacks_counts && s->call->version < 4     ? ERROR_INVALID_PARTITIONS
                                                                  : ERROR_NONE;
    if (s->f->name_refusals > 0) {
        s->f->name_refusals--;
        error = ERROR_TOPIC_ALREADY_EXISTS;
    }
    ONE(response->topics)->name = asked->name;
    response->topics->error_code = controller_code(s, error);
    if (response->topics->error_code == 0)
        response->topics->topic_id =
            fake_topic_add(s->f, (const char *)arena_copy(&s->call->arena, asked->name).data, 1)
                ->id;
}

static void delete_serve(const struct serving *s, const struct delete_topics_request *request,
                         struct delete_topics_response *response)
{
    bool by_id = request->topics_count > 0;
    struct slice name = by_id ? request->topics->name : request->topic_names[0];
    struct fake_topic *topic = by_id ? NULL : fake_topic_find(&s->f->truth, name);
    assert_true(by_id == slice_is_null(name)); /* Kafka refuses a name beside an id. */
    for (size_t i = 0; by_id && i < FAKE_TOPICS; i++) {
        struct fake_topic *one = &s->f->truth.topics[i];
        if (one->name[0] != '\0' && uuid_equals(&one->id, &request->topics->topic_id))
            topic = one;
    }
    enum error absence = by_id ? ERROR_UNKNOWN_TOPIC_ID : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    ONE(response->responses)->name = name;
    response->responses->error_code = controller_code(s, topic == NULL ? absence : ERROR_NONE);
    if (topic != NULL && response->responses->error_code == 0)
        topic->name[0] = '\0';
}

static void grow_serve(const struct serving *s, const struct create_partitions_request *request,
                       struct create_partitions_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->topics->name);
    uint32_t count = (uint32_t)request->topics->count;
    ONE(response->results)->error_code =
        controller_code(s, count <= topic->partition_count ? ERROR_INVALID_PARTITIONS : ERROR_NONE);
    if (response->results->error_code == 0 && !request->validate_only)
        topic->partition_count = count;
}

static void describe_serve(const struct serving *s, const struct describe_configs_request *request,
                           struct describe_configs_response *response)
{
    const struct fake_topic *topic = fake_topic_find(s->view, request->resources->resource_name);
    struct describe_configs_response_describe_configs_result *result = ONE(response->results);
    result->error_code =
        error_to_kafka(topic == NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : topic->error);
    if (result->error_code != 0)
        return;
    const char *pairs[][2] = {{"retention.ms", topic->retention_ms},
                              {"segment.ms", topic->segment_ms},
                              {"vendor.secret", ""}};
    ITEMS(result->configs, 3);
    for (result->configs_count = 0; result->configs_count < 3; result->configs_count++) {
        const char *const *pair = pairs[result->configs_count];
        result->configs[result->configs_count] =
            (struct describe_configs_response_describe_configs_resource_result){
                .name = slice_of(pair[0]),
                .value = slice_of(pair[1][0] != '\0' ? pair[1] : "604800000"),
                .config_source = pair[1][0] != '\0' ? CONFIG_SOURCE_TOPIC : CONFIG_SOURCE_DEFAULT,
                .is_sensitive = result->configs_count == 2};
    }
}

static void key_set(struct fake_topic *topic, struct slice key, struct slice value)
{
    (void)snprintf(slice_equals_text(key, "retention.ms") ? topic->retention_ms : topic->segment_ms,
                   sizeof topic->retention_ms, "%.*s", SLICE_PRINT(value));
}

static void incremental_serve(const struct serving *s,
                              const struct incremental_alter_configs_request *request,
                              struct incremental_alter_configs_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->resources->resource_name);
    ONE(response->responses);
    if (topic != NULL && !request->validate_only)
        key_set(topic, request->resources->configs->name, request->resources->configs->value);
}

static void alter_serve(const struct serving *s, const struct alter_configs_request *request,
                        struct alter_configs_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->resources->resource_name);
    ONE(response->responses);
    if (request->validate_only)
        return;
    topic->retention_ms[0] = topic->segment_ms[0] = '\0';
    for (uint32_t i = 0; i < request->resources->configs_count; i++)
        key_set(topic, request->resources->configs[i].name, request->resources->configs[i].value);
}

void fake_broker_serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                       const void *request, void *response)
{
    const struct serving *s =
        &(struct serving){f, broker, broker->lags ? &broker->view : &f->truth, call};
    enum api_key key = call->api->key;
    if (key == API_API_VERSIONS)
        versions_serve(s, request, response);
    else if (key == API_METADATA)
        metadata_serve(s, request, response);
    else if (key == API_FIND_COORDINATOR)
        coordinator_serve(s, response);
    else if (key == API_CREATE_TOPICS)
        create_serve(s, request, response);
    else if (key == API_DELETE_TOPICS)
        delete_serve(s, request, response);
    else if (key == API_CREATE_PARTITIONS)
        grow_serve(s, request, response);
    else if (key == API_DESCRIBE_CONFIGS)
        describe_serve(s, request, response);
    else if (key == API_INCREMENTAL_ALTER_CONFIGS)
        incremental_serve(s, request, response);
    else if (key == API_ALTER_CONFIGS)
        alter_serve(s, request, response);
}
