/* SPDX-License-Identifier: Apache-2.0 */
/* Implements share/link.h with client requests. */
#include "client/share_link.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "client/produce.h"
#include "handle/groups/group_catalog.h"
#include "handle/topics/topic_creation.h"
#include "share/leader.h"

enum {
    STATE_ATTEMPT_MS = 6000, /* Longer than a coordinator waits for its commit. */
    PRODUCE_MS = 10000,
    WRITE_STATE_VERSION = 1,
    MAKING_ARENA_BYTES_MAX = 1 << 20,
};

static const char consent_key[] = "errors.deadletterqueue.group.enable";

struct node_link {
    struct share_link link;
    struct share_leader leader;
    struct broker *broker;
    struct topic_making *making; /* One dead letter topic is made at a time. NULL: none is. */
    enum error making_error;     /* The error of the last one, until it is told. */
};

struct topic_making {
    struct topic_creation creation;
    struct arena arena;
    struct node_link *link; /* NULL: it is freed. */
};

static struct broker *broker_of(struct share_link *link)
{
    return container_of(link, struct node_link, link)->broker;
}

static void link_settings(struct share_link *link, struct slice group_id,
                          struct share_settings *ret)
{
    broker_share_settings(broker_of(link), group_id, ret);
}

/* ---- requests ---- */

static struct client_target target_of(const struct share_key *key)
{
    return client_to_share_state(key->group_id, key->topic_id, key->partition);
}

static int32_t link_coordinator(struct share_link *link, const struct share_key *key)
{
    struct client_target target = target_of(key);
    struct client_route route;
    return client_target_find(broker_of(link), &target, &route) == ERROR_NONE ? route.node_id : -1;
}

static void request_free(struct client_request *request)
{
    client_request_done(request);
    memory_free(request);
}

static void request_ended(struct client_request *request)
{
    struct share_call *call = request->context;
    bool has_response = request->error == ERROR_NONE && request->api->key != API_PRODUCE;
    call->implementation = NULL;
    call->done(call, request->error, has_response ? request->response : NULL);
    request_free(request);
}

static void request_begin(struct client_request *request, struct share_call *call,
                          int64_t timeout_ms)
{
    call->implementation = request;
    request->context = call;
    request->is_from_node = true;
    request->done = request_ended;
    client_request_start(request, timeout_ms);
}

static enum error link_ask(struct share_link *link, const struct share_key *key, int16_t api_key,
                           void *body, struct share_call *call)
{
    struct client_request *request = memory_new(sizeof *request);
    client_request_init(request, broker_of(link), SLICE_NULL, api_key,
                        api_key == API_WRITE_SHARE_GROUP_STATE ? WRITE_STATE_VERSION : 0);
    request->body = body;
    request->target = target_of(key);
    /* The partitions of one request may have different coordinators by the next attempt. */
    request->should_retry = client_never_retry;
    request_begin(request, call, STATE_ATTEMPT_MS);
    return ERROR_NONE;
}

static enum error link_produce(struct share_link *link, const struct dead_letter_target *target,
                               struct slice batch, struct share_call *call)
{
    struct client_produce produce = {
        .topic_id = target->topic_id, .partition = target->partition, .batch = batch, .acks = -1};
    struct client_request *request = memory_new(sizeof *request);
    client_produce_init(request, broker_of(link), SLICE_NULL, &produce);
    request_begin(request, call, PRODUCE_MS);
    return ERROR_NONE;
}

static void link_cancel(struct share_link *link, struct share_call *call)
{
    (void)link;
    if (call->implementation != NULL)
        client_request_cancel(call->implementation);
}

/* ---- dead letter topics ---- */

static void making_free(struct topic_making *making)
{
    arena_done(&making->arena);
    memory_free(making);
}

static void topic_made(struct topic_creation *creation)
{
    struct topic_making *making = container_of(creation, struct topic_making, creation);
    if (making->link != NULL) {
        making->link->making = NULL;
        if (creation->error != ERROR_TOPIC_ALREADY_EXISTS)
            making->link->making_error = creation->error;
    }
    making_free(making);
}

/* PENDING: a topic is being made. */
static enum error topic_make(struct node_link *link, struct slice name)
{
    static const struct catalog_pair consent = {
        {(const uint8_t *)consent_key, sizeof consent_key - 1}, {(const uint8_t *)"true", 4}};
    enum error error = link->making_error;
    struct slice reason;
    link->making_error = ERROR_NONE;
    if (error != ERROR_NONE || link->making != NULL)
        return error != ERROR_NONE ? error : ERROR_PENDING;
    struct topic_making *making = memory_new(sizeof *making);
    arena_init(&making->arena, MAKING_ARENA_BYTES_MAX);
    making->creation = (struct topic_creation){
        .name = arena_copy(&making->arena, name),
        .partition_count = -1,
        .replication_factor = -1,
        .pairs = &consent,
        .pair_count = 1,
        .timeout_ms = PRODUCE_MS,
        .done = topic_made,
    };
    error = slice_is_null(making->creation.name)
                ? ERROR_OUT_OF_MEMORY
                : topic_creation_plan(link->broker, &making->arena, &making->creation, &reason);
    if (error != ERROR_NONE) {
        making_free(making);
        return error;
    }
    making->link = link;
    link->making = making;
    topic_creation_start(link->broker, &making->creation);
    return ERROR_PENDING;
}

/* The node writes the letters with its own rights. In their place the node's prefix and the topic's
 * own key decide which topics take letters. */
static enum error link_dead_letter_target(struct share_link *link,
                                          const struct share_settings *settings,
                                          int32_t source_partition, struct dead_letter_target *ret,
                                          const char **ret_reason)
{
    const struct broker *broker = broker_of(link);
    struct slice name = settings->dead_letter_topic;
    const struct catalog_topic *topic = catalog_topic_find(broker->catalog, name);
    if (slice_has_prefix(name, slice_of("__")) ||
        !slice_has_prefix(name, settings->dead_letter_prefix)) {
        *ret_reason = "the dead letter topic's name lacks errors.deadletterqueue.topic.name.prefix";
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (topic == NULL && settings->dead_letter_creates) {
        *ret_reason = "the dead letter topic could not be made";
        return topic_make(container_of(link, struct node_link, link), name);
    }
    if (topic == NULL) {
        *ret_reason = "the dead letter topic does not exist";
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (strcmp(config_topic_value(broker->config, topic->config, consent_key, NULL), "true") != 0) {
        *ret_reason = "the dead letter topic lacks errors.deadletterqueue.group.enable=true";
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    *ret = (struct dead_letter_target){
        .topic_id = topic->id,
        .partition = source_partition % (int32_t)topic->partition_count,
        .max_message_bytes =
            (int32_t)config_topic_number(broker->config, topic->config, "max.message.bytes"),
    };
    return ERROR_NONE;
}

/* ---- life ---- */

void share_link_new(struct broker *broker, struct partition_reporter *reporter)
{
    struct node_link *link = memory_new(sizeof *link);
    link->link = (struct share_link){
        .settings = link_settings,
        .coordinator = link_coordinator,
        .ask = link_ask,
        .dead_letter_target = link_dead_letter_target,
        .produce = link_produce,
        .cancel = link_cancel,
    };
    link->broker = broker;
    link->leader = (struct share_leader){
        .executor = broker->executor,
        .catalog = broker->catalog,
        .link = &link->link,
        .reporter = reporter,
    };
    share_leader_init(&link->leader);
    broker->share_leader = &link->leader;
}

void share_link_stop(struct broker *broker)
{
    if (broker->share_leader != NULL)
        share_leader_stop(broker->share_leader);
}

bool share_link_idle(const struct broker *broker)
{
    return broker->share_leader == NULL || share_leader_idle(broker->share_leader);
}

void share_link_free(struct broker *broker)
{
    if (broker->share_leader == NULL)
        return;
    struct node_link *link = container_of(broker->share_leader, struct node_link, leader);
    ASSERT(share_leader_idle(&link->leader));
    if (link->making != NULL)
        link->making->link = NULL;
    broker->share_leader = NULL;
    memory_free(link);
}
