/* SPDX-License-Identifier: Apache-2.0 */
/* StreamsGroupHeartbeat (KIP-1071). Missing internal topics are created as CreateTopics would
 * create them for the heartbeat's user. A refusal goes into the answer's status. */
#include "config/config_group.h"
#include "group/streams/streams.h"
#include "handle/groups/group_call.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/quotas.h"
#include "handle/topics/config_edit.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_streams_group_topology_description_update.h"

enum {
    CREATE_MAX = 500,      /* Topics for one heartbeat. Later ones create the rest. */
    CREATE_WAIT_MS = 1000, /* The answer waits no longer for the outcome. */
};

struct creator {
    struct streams_creator interface;
    struct request *request;
    struct slice *detail;
    bool has_reason; /* The status gives the first refusal only. */
};

struct internal_creation {
    struct topic_creation creation;
    struct creator *creator;
};

static void explain(struct creator *creator, struct slice name, enum error error,
                    struct slice reason)
{
    if (creator->has_reason)
        return;
    if (slice_is_null(reason))
        reason = slice_of(error_text(error));
    struct slice detail =
        arena_format(&creator->request->arena, "%.*s Topic %.*s cannot be created: %.*s",
                     SLICE_PRINT(*creator->detail), SLICE_PRINT(name), SLICE_PRINT(reason));
    creator->has_reason = !slice_is_null(detail);
    if (creator->has_reason)
        *creator->detail = detail;
}

static void created(struct topic_creation *creation)
{
    struct creator *creator = container_of(creation, struct internal_creation, creation)->creator;
    enum error error = creation->error;
    if (error == ERROR_NONE)
        config_tell_without_effect(creation->broker, CONFIG_TOPIC, creation->name, creation->pairs,
                                   creation->pair_count);
    else if (error != ERROR_TOPIC_ALREADY_EXISTS)
        explain(creator, creation->name, error, SLICE_NULL);
    request_release(creator->request);
}

/* The creation outlives the group's topology, which a reload may free. */
static bool copy_topic(struct arena *arena, const struct streams_new_topic *topic,
                       struct catalog_pair *pairs, struct topic_creation *creation)
{
    const struct streams_group_topology_value_topic_info *info = topic->info;
    *creation = (struct topic_creation){
        .name = arena_copy(arena, info->name),
        .partition_count = (int32_t)topic->partition_count,
        .replication_factor = info->replication_factor == 0 ? -1 : info->replication_factor,
        .pairs = pairs,
        .pair_count = info->topic_configs_count,
        .timeout_ms = CREATE_WAIT_MS,
        .done = created,
    };
    bool copied = !slice_is_null(creation->name);
    for (uint32_t i = 0; copied && i < info->topic_configs_count; i++) {
        pairs[i].key = arena_copy(arena, info->topic_configs[i].key);
        pairs[i].value = arena_copy(arena, info->topic_configs[i].value);
        copied = !slice_is_null(pairs[i].key) && !slice_is_null(pairs[i].value);
    }
    return copied;
}

/* The topics wait for the quota, not the connection: the member would lose its session. */
static bool quota_admits(struct request *request, uint32_t partition_count)
{
    int32_t throttle_ms = request->throttle_ms;
    bool admitted = quotas_admit_partitions(request, partition_count, 0);
    request->throttle_ms = throttle_ms;
    return admitted;
}

static enum error create_one(struct creator *creator, const struct streams_new_topic *topic,
                             struct slice *ret_reason)
{
    struct request *request = creator->request;
    struct internal_creation *one = arena_new(&request->arena, sizeof *one);
    struct catalog_pair *pairs =
        arena_allocate_array(&request->arena, topic->info->topic_configs_count, sizeof *pairs);
    if (pairs == NULL || !copy_topic(&request->arena, topic, pairs, &one->creation))
        return ERROR_OUT_OF_MEMORY;
    struct topic_creation *creation = &one->creation;
    enum error error = topic_creation_plan(request->broker, &request->arena, creation, ret_reason);
    if (error == ERROR_NONE)
        error = config_check_new_topic(request->broker, &request->arena, creation->name, pairs,
                                       creation->pair_count, ret_reason);
    if (error != ERROR_NONE)
        return error;
    if (!quota_admits(request, creation->assignment_count))
        return ERROR_THROTTLING_QUOTA_EXCEEDED;
    one->creator = creator;
    request_hold(request);
    topic_creation_start(request->broker, creation);
    return ERROR_NONE;
}

static bool create(struct streams_creator *interface, const struct streams_new_topic *topics,
                   uint32_t count, struct slice *detail)
{
    struct creator *creator = container_of(interface, struct creator, interface);
    creator->detail = detail;
    for (uint32_t i = 0; i < count; i++) {
        if (access_may_create(creator->request, topics[i].info->name))
            continue;
        explain(creator, topics[i].info->name, ERROR_TOPIC_AUTHORIZATION_FAILED,
                slice_of("the user has no CREATE right for it."));
        return false;
    }
    for (uint32_t i = 0; i < count && i < CREATE_MAX; i++) {
        struct slice reason = SLICE_NULL;
        enum error error = create_one(creator, &topics[i], &reason);
        if (error != ERROR_NONE) {
            explain(creator, topics[i].info->name, error, reason);
            return i > 0;
        }
    }
    return true;
}

/* Unlike the default, it lets the audit record a refusal. */
static bool may_describe(struct group_call *call, struct slice topic)
{
    return access_allowed(container_of(call, struct request_call, call)->request, ACL_TOPIC, topic);
}

static void refuse(struct request_call *call)
{
    struct streams_group_heartbeat_response *response = call->answer;
    streams_group_heartbeat_response_init(response);
    response->error_code = error_to_kafka(call->call.error);
    response->error_message = call->call.message;
}

/* A client of version 0 would fail on the status that names the missing tags. */
static const char *required_tags(const struct request *request)
{
    const struct streams_group_heartbeat_request *body = request->body;
    const struct broker *broker = request->broker;
    if (request->version == 0)
        return "";
    const struct config_set *own =
        catalog_resource_config(broker->catalog, CATALOG_RESOURCE_GROUP, body->group_id);
    return config_group_value(broker->config, own, "streams.rack.aware.assignment.tags");
}

void handle_streams_group_heartbeat(struct request *request)
{
    struct creator *creator = arena_new(&request->arena, sizeof *creator);
    struct request_call *call = request_call_new(request, request_response(request), refuse);
    if (!broker_serves_groups(request->broker, GROUP_STREAMS)) {
        request_call_refuse(call, ERROR_UNSUPPORTED_VERSION);
    } else {
        *creator = (struct creator){.interface.create = create, .request = request};
        call->call.may_describe = may_describe;
        streams_heartbeat_start(request->broker->groups, &call->call, request->body,
                                required_tags(request), &creator->interface, call->answer);
    }
}

/* No heartbeat asks for a description. Kafka answers the same without its plug-in (KIP-1331). */
void handle_streams_group_topology_description_update(struct request *request)
{
    struct streams_group_topology_description_update_response *response = request_response(request);
    response->error_code = error_to_kafka(ERROR_UNSUPPORTED_VERSION);
    response->error_message = slice_of("The cluster stores no descriptions of topologies.");
    request_complete(request);
}
