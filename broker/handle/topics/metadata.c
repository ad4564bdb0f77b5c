/* SPDX-License-Identifier: Apache-2.0 */
/* Metadata: nodes, topics, leaders. Asking for a topic that is not there makes it, when the client
 * and the node allow; the answer waits for that, so that a first produce does not have to ask
 * twice. */
#include "base/assertion.h"
#include "catalog/roles.h"
#include "handle/cluster/cluster_cause.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/node_address.h"
#include "handle/handlers.h"
#include "handle/operations.h"
#include "handle/request_walk.h"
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
    const struct slice *names; /* NULL unless all topics are wanted. */
    int64_t applied_index;     /* In the first turn. */
    bool lacks_memory;         /* For a topic that it would create. */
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
    nodes.leader = nodes.error == ERROR_NONE ? node_likely_leader(request->broker, known) : -1;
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

/* Clients give up at this refusal. So it waits for creations under way: one may be this topic's. */
static bool is_past_limit(struct request *request, struct slice name)
{
    struct broker *broker = request->broker;
    uint32_t count = (uint32_t)config_node_number(broker->config, "num.partitions");
    struct slice reason;
    return broker->partitions_pending == 0 && !topic_is_internal(name) &&
           topic_quota_check(broker, &request->arena, count, &reason) != ERROR_NONE;
}

static bool fill_asked(const struct metadata *metadata, const struct metadata_request_topic *asked,
                       struct metadata_response_topic *answer)
{
    struct request *request = metadata->request;
    const struct catalog_topic *topic = find_topic(request, asked);
    enum error error = hidden_error(request, asked, topic);
    if (topic != NULL && error == ERROR_NONE)
        return fill_topic(request, topic, answer);
    if (error == ERROR_NONE)
        error = missing_error(asked);
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION && may_create(request) &&
        !access_may_create(request, asked->name))
        error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION && may_create(request) &&
        is_past_limit(request, asked->name))
        error = ERROR_QUOTA_EXCEEDED;
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION && metadata->lacks_memory &&
        request->broker->partitions_pending == 0 && !topic_is_internal(asked->name))
        error = ERROR_MEMORY_LIMIT;
    metadata_response_topic_init(answer);
    answer->error_code = error_to_kafka(error);
    answer->name = is_by_name(asked) ? asked->name : SLICE_NULL;
    answer->topic_id = asked->topic_id;
    answer->partitions = WIRE_EMPTY;
    return true;
}

static bool topic_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct metadata_request *body = request->body;
    struct metadata_response *response = request->response;
    const struct metadata *metadata = walk->context;
    struct metadata_response_topic *answer = &response->topics[response->topics_count];
    if (metadata->names != NULL) {
        struct slice name = metadata->names[index];
        const struct catalog_topic *topic = catalog_topic_find(request->broker->catalog, name);
        if (topic == NULL || !access_sees(request, ACL_TOPIC, name))
            return true;
        if (!fill_topic(request, topic, answer))
            return false;
    } else if (!fill_asked(metadata, &body->topics[index], answer)) {
        return false;
    }
    response->topics_count++;
    walk->spent += answer->partitions_count / 2;
    /* Also for a topic that is not there. */
    answer->topic_authorized_operations =
        body->include_topic_authorized_operations
            ? access_operations(request, ACL_TOPIC, answer->name, TOPIC_OPERATIONS)
            : OPERATIONS_NOT_ASKED;
    return true;
}

/* It cannot learn that it is fenced. While it lists itself, clients keep asking it for metadata,
 * and miss new topics and partitions. */
static bool is_left_behind(const struct broker *broker, int32_t node_id)
{
    int32_t controller_id;
    return node_id == broker->node_id && cluster_goes_on_without(broker, &controller_id);
}

static bool fill_nodes(struct request *request, struct metadata_response *response)
{
    uint32_t count = catalog_node_count(request->broker->catalog);
    response->brokers = arena_allocate_array(&request->arena, count, sizeof *response->brokers);
    if (response->brokers == NULL)
        return false;
    catalog_for_nodes(node, request->broker->catalog) {
        struct node_address address;
        if (node->fenced || is_left_behind(request->broker, node->id) ||
            !roles_is_broker(request->broker->catalog, node->id) ||
            !node_address_find(request, node, &address))
            continue;
        struct metadata_response_broker *answer = &response->brokers[response->brokers_count++];
        metadata_response_broker_init(answer);
        answer->node_id = node->id;
        answer->host = arena_copy(&request->arena, slice_of(address.host));
        answer->port = address.port;
        bool racked = node->rack[0] != '\0';
        if (racked)
            answer->rack = arena_copy(&request->arena, slice_of(node->rack));
        if (answer->host.data == NULL || (racked && answer->rack.data == NULL))
            return false;
    }
    return true;
}

/* v0 says "all" with an empty list, v1+ with null (MetadataRequest.isAllTopics). */
static bool wants_all(const struct request *request)
{
    const struct metadata_request *body = request->body;
    return request->version == 0 ? body->topics_count == 0 : body->topics == NULL;
}

static bool has_node(const struct metadata_response *response, int32_t id)
{
    for (uint32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].node_id == id)
            return true;
    }
    return false;
}

/* A leader of an earlier turn may be fenced by now. Clients need the address of every leader. */
static void drop_unlisted_leaders(struct metadata_response *response)
{
    for (uint32_t i = 0; i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++) {
            struct metadata_response_partition *partition = &response->topics[i].partitions[k];
            if (partition->leader_id < 0 || has_node(response, partition->leader_id))
                continue;
            partition->leader_id = -1;
            partition->error_code = error_to_kafka(ERROR_LEADER_NOT_AVAILABLE);
        }
    }
}

static void fill_cluster(struct request_walk *walk)
{
    struct request *request = walk->request;
    const struct metadata *metadata = walk->context;
    const struct metadata_request *body = request->body;
    struct metadata_response *response = request->response;
    if (walk->has_failed)
        return;
    struct cluster_name cluster_id = broker_cluster_id(request->broker);
    response->cluster_id = arena_copy(&request->arena, slice_of(cluster_id.text));
    walk->has_failed = response->cluster_id.data == NULL || !fill_nodes(request, response);
    response->controller_id = broker_controller_for_clients(request->broker);
    response->cluster_authorized_operations =
        body->include_cluster_authorized_operations
            ? access_operations(request, ACL_CLUSTER, SLICE_NULL, CLUSTER_OPERATIONS)
            : OPERATIONS_NOT_ASKED;
    if (metadata->applied_index != catalog_applied_index(request->broker->catalog))
        drop_unlisted_leaders(response);
}

static void metadata_answer(struct metadata *metadata)
{
    struct request *request = metadata->request;
    const struct metadata_request *body = request->body;
    struct metadata_response *response = request_response(request);
    uint32_t count = body->topics_count;
    if (wants_all(request))
        metadata->names = request_topic_names(request, &count);
    if (wants_all(request) && metadata->names == NULL) {
        request_fail(request);
        return;
    }
    metadata->applied_index = catalog_applied_index(request->broker->catalog);
    response->topics = arena_allocate_array(&request->arena, count, sizeof *response->topics);
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = topic_step,
                                             .context = metadata,
                                             .end = fill_cluster,
                                             .has_failed = response->topics == NULL});
}

static void metadata_release(struct metadata *metadata)
{
    ASSERT(metadata->pending > 0);
    if (--metadata->pending == 0)
        metadata_answer(metadata);
}

static void creation_done(struct topic_creation *creation)
{
    /* Whatever the outcome: the answer says what is there now. */
    metadata_release(container_of(creation, struct metadata_creation, creation)->metadata);
}

static const char limit_event[] = "topics are not created automatically: ";

static void limit_event_find(void *is_last, const struct cluster_event *event)
{
    *(bool *)is_last = slice_starts_with(slice_of(event->text), limit_event);
}

/* The answer has no place for a reason, so the cluster's events name the limit. */
static void limit_tell(struct cluster_view *view, struct slice reason)
{
    bool is_last = false;
    if (view == NULL)
        return;
    cluster_view_event_each(view, limit_event_find, &is_last);
    if (!is_last)
        cluster_view_note(view, "%s%.*s", limit_event, SLICE_PRINT(reason));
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
    enum error error =
        topic_creation_plan(request->broker, &request->arena, &creation->creation, &reason);
    metadata->lacks_memory |= error == ERROR_MEMORY_LIMIT;
    if (error == ERROR_QUOTA_EXCEEDED)
        limit_tell(request->broker->cluster_view, slice_of("topicfs.partitions.max is reached"));
    if (error == ERROR_MEMORY_LIMIT && !slice_is_null(reason))
        limit_tell(request->broker->cluster_view, reason);
    if (error != ERROR_NONE)
        return;
    metadata->pending++;
    topic_creation_start(request->broker, &creation->creation);
}

void handle_metadata(struct request *request)
{
    const struct metadata_request *body = request->body;
    struct metadata *metadata = arena_new(&request->arena, sizeof *metadata);
    *metadata = (struct metadata){.request = request, .pending = 1};
    uint32_t missing = 0;
    bool creates = body->topics_count > 0 && may_create(request);
    for (uint32_t i = 0; i < body->topics_count && creates; i++) {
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
