/* SPDX-License-Identifier: Apache-2.0 */
/* Metadata: nodes, topics, leaders. Asking for a topic that is not there makes it, when the client
 * and the node allow; the answer waits for that, so that a first produce does not have to ask
 * twice. */
#include "base/assertion.h"
#include "catalog/roles.h"
#include "handle/cluster/node_address.h"
#include "handle/handlers.h"
#include "handle/operations.h"
#include "handle/security/access.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_metadata.h"

/* More unknown topics in one request than this are answered as unknown (reliability: no auto-create
 * flood). */
enum {
    METADATA_CREATE_MAX = 100,
    METADATA_CREATE_WAIT_MS = 5000 /* Then it is unknown yet, and the client asks again. */
};

struct metadata_creation {
    struct topic_creation creation;
    struct metadata *metadata;
};

struct metadata {
    struct request *request;
    uint32_t pending;
};

/* With an id, the Java client sends an empty name instead of null. */
static bool is_by_name(const struct metadata_request_topic *asked)
{
    return asked->name.size > 0 || (asked->name.data != NULL && uuid_is_zero(&asked->topic_id));
}

static const struct catalog_topic *find_topic(struct request *request,
                                              const struct metadata_request_topic *asked)
{
    const struct catalog *catalog = request->broker->catalog;
    if (is_by_name(asked))
        return catalog_topic_find(catalog, asked->name);
    return catalog_topic_find_id(catalog, &asked->topic_id);
}

/* As Kafka's KRaftMetadataCache: before version 6 of Metadata clients do not know the second error.
 */
static enum error leader_error(const struct request *request, const struct catalog_partition *known)
{
    struct node_address address;
    if (node_address_of_leader(request, known, &address))
        return ERROR_NONE;
    bool missing = catalog_node_find(request->broker->catalog, known->leader) == NULL ||
                   node_leadership_is_lost(request->broker, known);
    bool told = request->api->key != API_METADATA || request->version >= 6;
    return missing || !told ? ERROR_LEADER_NOT_AVAILABLE : ERROR_LISTENER_NOT_FOUND;
}

bool partition_nodes_copy(struct request *request, const struct catalog_partition *known,
                          struct partition_nodes *ret_nodes)
{
    struct arena *arena = &request->arena;
    uint32_t replicas = known->replica_count;
    struct partition_nodes nodes = {
        .error = leader_error(request, known),
        .replicas = arena_allocate_array(arena, replicas, sizeof(int32_t)),
        .isr = arena_allocate_array(arena, known->isr_count, sizeof(int32_t)),
        .offline = arena_allocate_array(arena, replicas, sizeof(int32_t)),
    };
    if (nodes.replicas == NULL || nodes.isr == NULL || nodes.offline == NULL)
        return false;
    nodes.leader = nodes.error == ERROR_NONE ? known->leader : -1;
    memcpy(nodes.replicas, known->replicas, replicas * sizeof(int32_t));
    memcpy(nodes.isr, known->isr, known->isr_count * sizeof(int32_t));
    for (uint32_t i = 0; i < replicas; i++) {
        const struct catalog_node *node =
            catalog_node_find(request->broker->catalog, known->replicas[i]);
        struct node_address address;
        if (node == NULL || node->fenced || !node_address_find(request, node, &address))
            nodes.offline[nodes.offline_count++] = known->replicas[i];
    }
    *ret_nodes = nodes;
    return true;
}

static bool fill_partition(struct request *request, const struct catalog_topic *topic,
                           int32_t index, struct metadata_response_partition *answer)
{
    struct catalog_partition known;
    struct partition_nodes nodes;
    bool found = catalog_partition_find(request->broker->catalog, topic, index, &known);
    ASSERT(found);
    metadata_response_partition_init(answer);
    if (!partition_nodes_copy(request, &known, &nodes))
        return false;
    answer->error_code = error_to_kafka(nodes.error);
    answer->partition_index = index;
    answer->leader_id = nodes.leader;
    answer->leader_epoch = known.leader_epoch;
    answer->replica_nodes = nodes.replicas;
    answer->replica_nodes_count = known.replica_count;
    answer->isr_nodes = nodes.isr;
    answer->isr_nodes_count = known.isr_count;
    answer->offline_replicas = nodes.offline;
    answer->offline_replicas_count = nodes.offline_count;
    return true;
}

static bool fill_topic(struct request *request, const struct catalog_topic *topic,
                       struct metadata_response_topic *answer)
{
    metadata_response_topic_init(answer);
    answer->name = arena_copy(&request->arena, slice_of(topic->name));
    answer->topic_id = topic->id;
    answer->is_internal = topic->internal;
    answer->partitions =
        arena_allocate_array(&request->arena, topic->partition_count, sizeof *answer->partitions);
    if (answer->name.data == NULL || answer->partitions == NULL)
        return false;
    answer->partitions_count = topic->partition_count;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        if (!fill_partition(request, topic, (int32_t)i, &answer->partitions[i]))
            return false;
    }
    return true;
}

static enum error missing_error(const struct metadata_request_topic *asked)
{
    if (!is_by_name(asked))
        return ERROR_UNKNOWN_TOPIC_ID;
    return topic_name_valid(asked->name) ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_INVALID_TOPIC;
}

/* A topic that may not be described: by its name the client hears that it may not, by its id
 * nothing. */
static enum error hidden_error(const struct request *request,
                               const struct metadata_request_topic *asked,
                               const struct catalog_topic *topic)
{
    bool by_name = is_by_name(asked);
    if (!by_name && topic == NULL)
        return ERROR_NONE;
    if (access_allowed(request, ACL_TOPIC, by_name ? asked->name : slice_of(topic->name)))
        return ERROR_NONE;
    return by_name ? ERROR_TOPIC_AUTHORIZATION_FAILED : ERROR_UNKNOWN_TOPIC_ID;
}

static bool may_create(const struct request *request)
{
    const struct metadata_request *body = request->body;
    return (request->version < 4 || body->allow_auto_topic_creation) &&
           config_node_boolean(request->broker->config, "auto.create.topics.enable");
}

static bool fill_asked(struct request *request, struct metadata_response *response)
{
    const struct metadata_request *body = request->body;
    response->topics =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->topics);
    if (response->topics == NULL)
        return false;
    response->topics_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct metadata_response_topic *answer = &response->topics[i];
        const struct catalog_topic *topic = find_topic(request, &body->topics[i]);
        enum error error = hidden_error(request, &body->topics[i], topic);
        if (topic != NULL && error == ERROR_NONE) {
            if (!fill_topic(request, topic, answer))
                return false;
            continue;
        }
        if (error == ERROR_NONE)
            error = missing_error(&body->topics[i]);
        if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION && may_create(request) &&
            !access_may_create(request, body->topics[i].name))
            error = ERROR_TOPIC_AUTHORIZATION_FAILED;
        metadata_response_topic_init(answer);
        answer->error_code = error_to_kafka(error);
        answer->name = is_by_name(&body->topics[i]) ? body->topics[i].name : SLICE_NULL;
        answer->topic_id = body->topics[i].topic_id;
        answer->partitions = WIRE_EMPTY;
    }
    return true;
}

static bool fill_all(struct request *request, struct metadata_response *response)
{
    const struct catalog *catalog = request->broker->catalog;
    response->topics = arena_allocate_array(&request->arena, catalog_topic_count(catalog),
                                            sizeof *response->topics);
    if (response->topics == NULL)
        return false;
    const struct catalog_topic *topic = NULL;
    while ((topic = catalog_topic_next(catalog, topic == NULL ? SLICE_NULL
                                                              : slice_of(topic->name))) != NULL) {
        if (access_sees(request, ACL_TOPIC, slice_of(topic->name)) &&
            !fill_topic(request, topic, &response->topics[response->topics_count++]))
            return false;
    }
    return true;
}

struct node_fill {
    struct request *request;
    struct metadata_response *response;
    bool failed;
};

static void fill_node(void *context, const struct catalog_node *node)
{
    struct node_fill *fill = context;
    struct request *request = fill->request;
    struct node_address address;
    if (node->fenced || !roles_is_broker(request->broker->catalog, node->id) ||
        !node_address_find(request, node, &address))
        return;
    struct metadata_response_broker *answer =
        &fill->response->brokers[fill->response->brokers_count++];
    metadata_response_broker_init(answer);
    answer->node_id = node->id;
    answer->host = arena_copy(&request->arena, slice_of(address.host));
    answer->port = address.port;
    bool racked = node->rack[0] != '\0';
    if (racked)
        answer->rack = arena_copy(&request->arena, slice_of(node->rack));
    fill->failed =
        fill->failed || answer->host.data == NULL || (racked && answer->rack.data == NULL);
}

static bool fill_nodes(struct request *request, struct metadata_response *response)
{
    uint32_t count = catalog_node_count(request->broker->catalog);
    response->brokers = arena_allocate_array(&request->arena, count, sizeof *response->brokers);
    if (response->brokers == NULL)
        return false;
    struct node_fill fill = {.request = request, .response = response};
    catalog_node_each(request->broker->catalog, fill_node, &fill);
    return !fill.failed;
}

/* v0 says "all" with an empty list, v1+ with null (MetadataRequest.isAllTopics). */
static bool wants_all(const struct request *request)
{
    const struct metadata_request *body = request->body;
    return request->version == 0 ? body->topics_count == 0 : body->topics == NULL;
}

/* What the client may do, where it asks: also of topics that are not there. */
static void fill_operations(const struct request *request, struct metadata_response *response)
{
    const struct metadata_request *body = request->body;
    response->cluster_authorized_operations =
        body->include_cluster_authorized_operations
            ? access_operations(request, ACL_CLUSTER, SLICE_NULL, CLUSTER_OPERATIONS)
            : OPERATIONS_NOT_ASKED;
    for (uint32_t i = 0; i < response->topics_count; i++)
        response->topics[i].topic_authorized_operations =
            body->include_topic_authorized_operations
                ? access_operations(request, ACL_TOPIC, response->topics[i].name, TOPIC_OPERATIONS)
                : OPERATIONS_NOT_ASKED;
}

static void metadata_answer(struct request *request)
{
    struct metadata_response *response = request_response(request);
    struct cluster_name cluster_id = broker_cluster_id(request->broker);
    if (response != NULL)
        response->cluster_id = arena_copy(&request->arena, slice_of(cluster_id.text));
    if (response == NULL || response->cluster_id.data == NULL || !fill_nodes(request, response) ||
        !(wants_all(request) ? fill_all(request, response) : fill_asked(request, response))) {
        request_fail(request);
        return;
    }
    response->controller_id = broker_controller_for_clients(request->broker);
    fill_operations(request, response);
    request_complete(request);
}

static void metadata_release(struct metadata *metadata)
{
    ASSERT(metadata->pending > 0);
    if (--metadata->pending == 0)
        metadata_answer(metadata->request);
}

static void creation_done(struct topic_creation *creation)
{
    /* Whatever the outcome: the answer says what is there now. */
    metadata_release(container_of(creation, struct metadata_creation, creation)->metadata);
}

static void create_missing(struct metadata *metadata, struct slice name)
{
    struct request *request = metadata->request;
    struct metadata_creation *creation = arena_allocate(&request->arena, sizeof *creation);
    struct slice reason;
    if (creation == NULL)
        return;
    creation->metadata = metadata;
    creation->creation = (struct topic_creation){.name = name,
                                                 .partition_count = -1,
                                                 .replication_factor = -1,
                                                 .timeout_ms = METADATA_CREATE_WAIT_MS,
                                                 .done = creation_done};
    if (topic_creation_plan(request->broker, &request->arena, &creation->creation, &reason) !=
        ERROR_NONE)
        return;
    metadata->pending++;
    topic_creation_start(request->broker, &creation->creation);
}

void handle_metadata(struct request *request)
{
    const struct metadata_request *body = request->body;
    struct metadata *metadata = arena_allocate(&request->arena, sizeof *metadata);
    if (metadata == NULL) {
        request_fail(request);
        return;
    }
    *metadata = (struct metadata){.request = request, .pending = 1};
    uint32_t missing = 0;
    for (uint32_t i = 0; i < body->topics_count && may_create(request); i++) {
        if (!is_by_name(&body->topics[i]) || find_topic(request, &body->topics[i]) != NULL ||
            hidden_error(request, &body->topics[i], NULL) != ERROR_NONE ||
            !access_may_create(request, body->topics[i].name))
            continue;
        if (slice_equals_text(body->topics[i].name, "__consumer_offsets"))
            (void)offsets_topic_partitions(request->broker, true);
        else if (topic_name_valid(body->topics[i].name) && ++missing <= METADATA_CREATE_MAX)
            create_missing(metadata, body->topics[i].name);
    }
    metadata_release(metadata);
}
