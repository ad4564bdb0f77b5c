/* SPDX-License-Identifier: Apache-2.0 */
/* Translations of the requests about consumer groups and share groups. */
#include "foreign/exchange.h"
#include "handle/broker.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_describe_groups.h"
#include "wire/api_describe_share_group_offsets.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_offset_commit.h"
#include "wire/api_share_fetch.h"
#include "wire/api_share_group_describe.h"
#include "wire/api_share_group_heartbeat.h"
#include "wire/api_streams_group_describe.h"
#include "wire/old_offsets.h"

enum {
    DESCRIBE_NOT_FOUND_VERSION = 6,
    OFFSET_FETCH_ALL_VERSION = 2,
    LEAVE_MEMBERS_VERSION = 3,
    SHARE_GROUP_VERSION = 1,
    SHARE_RENEWAL_VERSION = 2,
    JAVA_SESSION_TIMEOUT_MS = 45000,
    HEARTBEAT_INTERVAL_MIN_MS = 100,
    EPOCH_LEAVE = -1,
};

static int16_t common_version(const struct exchange *exchange)
{
    return exchange_version(exchange, exchange->asked->api->key, exchange->asked->version);
}

static void send_as(struct exchange *exchange, const void *body,
                    void (*answered)(struct exchange *exchange, struct call *sent))
{
    exchange_send(exchange, exchange->asked->api->key, common_version(exchange), body, answered);
}

/* NULL: out of memory, and the exchange has ended. */
static void *body_copy(struct exchange *exchange)
{
    size_t size = exchange->asked->api->request.size;
    void *copy = arena_allocate(&exchange->arena, size);
    if (copy == NULL)
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
    else
        memcpy(copy, exchange->asked->body, size);
    return copy;
}

/* ---- descriptions ---- */

static void classic_described(struct exchange *exchange, struct call *sent)
{
    struct describe_groups_response *response = sent->response;
    for (uint32_t i = 0; i < response->groups_count; i++) {
        struct describe_groups_response_described_group *group = &response->groups[i];
        if (sent->version < DESCRIBE_NOT_FOUND_VERSION && group->error_code == 0 &&
            slice_equals_text(group->group_state, "Dead"))
            group->error_code = error_to_kafka(ERROR_GROUP_ID_NOT_FOUND);
    }
    exchange_pass(exchange, sent);
}

static void classic_describe(struct exchange *exchange)
{
    send_as(exchange, exchange->asked->body, classic_described);
}

/* A broker without the request answers as a node that has that type of group turned off. */
#define DESCRIBE_DEFINE(name)                                                                      \
    static void name(struct exchange *exchange)                                                    \
    {                                                                                              \
        const struct name##_request *body = exchange->asked->body;                                 \
        if (common_version(exchange) >= 0) {                                                       \
            send_as(exchange, body, exchange_pass);                                                \
            return;                                                                                \
        }                                                                                          \
        struct name##_response *answer = exchange_response(exchange, NULL);                        \
        struct name##_response_described_group *groups =                                           \
            arena_allocate_array(&exchange->asked->arena, body->group_ids_count, sizeof *groups);  \
        if (answer == NULL || groups == NULL) {                                                    \
            exchange_end(exchange, ERROR_OUT_OF_MEMORY);                                           \
            return;                                                                                \
        }                                                                                          \
        answer->groups = groups;                                                                   \
        while (answer->groups_count < body->group_ids_count)                                       \
            groups[answer->groups_count++].error_code = error_to_kafka(ERROR_UNSUPPORTED_VERSION); \
        exchange_end(exchange, ERROR_NONE);                                                        \
    }
DESCRIBE_DEFINE(consumer_group_describe)
DESCRIBE_DEFINE(share_group_describe)
DESCRIBE_DEFINE(streams_group_describe)

/* ---- OffsetFetch: one group a request before version 8 ---- */

static void offsets_fetched(struct exchange *exchange, struct call *sent)
{
    const struct offset_fetch_request *body = exchange->asked->body;
    if (old_offsets_convert(sent->response, body->groups->group_id, &sent->arena))
        exchange_pass(exchange, sent);
    else
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
}

/* After UNSUPPORTED_VERSION a caller with several groups asks for each alone. */
static void offsets_fetch(struct exchange *exchange)
{
    const struct offset_fetch_request *asked = exchange->asked->body;
    int16_t version = common_version(exchange);
    if (version >= OFFSET_FETCH_GROUPS_VERSION) {
        send_as(exchange, asked, exchange_pass);
        return;
    }
    if (version < OFFSET_FETCH_ALL_VERSION || asked->groups_count != 1) {
        exchange_end(exchange, ERROR_UNSUPPORTED_VERSION);
        return;
    }
    const struct offset_fetch_request_group *group = asked->groups;
    struct offset_fetch_request *body = body_copy(exchange);
    if (body == NULL)
        return;
    body->group_id = group->group_id;
    body->topics =
        arena_allocate_array(&exchange->arena, group->topics_count, sizeof *body->topics);
    body->topics_count = group->topics_count;
    if (body->topics == NULL) {
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
        return;
    }
    for (uint32_t i = 0; i < group->topics_count; i++)
        body->topics[i] = (struct offset_fetch_request_topic){
            .name = group->topics[i].name,
            .partition_indexes = group->topics[i].partition_indexes,
            .partition_indexes_count = group->topics[i].partition_indexes_count};
    if (group->topics == NULL) /* All of them. */
        body->topics = NULL;
    send_as(exchange, body, offsets_fetched);
}

/* ---- OffsetCommit ---- */

/* Kafka deletes a group that has lost its members and has no offsets. A member that comes back
 * after an outage has to join again then, as it does where the group is still there. */
static void offsets_committed(struct exchange *exchange, struct call *sent)
{
    const struct offset_commit_request *body = exchange->asked->body;
    struct offset_commit_response *response = sent->response;
    for (uint32_t i = 0; body->member_id.size > 0 && i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++) {
            int16_t *code = &response->topics[i].partitions[k].error_code;
            if (error_from_kafka(*code) == ERROR_GROUP_ID_NOT_FOUND)
                *code = error_to_kafka(ERROR_UNKNOWN_MEMBER_ID);
        }
    }
    exchange_pass(exchange, sent);
}

static void offsets_commit(struct exchange *exchange)
{
    send_as(exchange, exchange->asked->body, offsets_committed);
}

/* ---- members of classic groups ---- */

/* Every cluster has to take the default of Java's consumer. */
static void joined(struct exchange *exchange, struct call *sent)
{
    const struct join_group_response *response = sent->response;
    if (error_from_kafka(response->error_code) != ERROR_INVALID_SESSION_TIMEOUT) {
        exchange_pass(exchange, sent);
        return;
    }
    struct join_group_request *body = body_copy(exchange);
    if (body == NULL)
        return;
    body->session_timeout_ms = JAVA_SESSION_TIMEOUT_MS;
    send_as(exchange, body, exchange_pass);
}

static void join(struct exchange *exchange)
{
    send_as(exchange, exchange->asked->body, joined);
}

static void leave(struct exchange *exchange)
{
    struct leave_group_request *body = body_copy(exchange);
    if (body == NULL)
        return;
    if (common_version(exchange) < LEAVE_MEMBERS_VERSION && body->members_count != 1) {
        exchange_end(exchange, ERROR_UNSUPPORTED_VERSION);
        return;
    }
    if (body->members_count == 1)
        body->member_id = body->members->member_id;
    send_as(exchange, body, exchange_pass);
}

/* ---- members of share groups ---- */

static void share_heartbeat_answered(struct exchange *exchange, struct call *sent)
{
    struct share_group_heartbeat_response *response = sent->response;
    if (response->heartbeat_interval_ms < HEARTBEAT_INTERVAL_MIN_MS)
        response->heartbeat_interval_ms = HEARTBEAT_INTERVAL_MIN_MS;
    exchange_pass(exchange, sent);
}

static void share_heartbeat(struct exchange *exchange)
{
    send_as(exchange, exchange->asked->body, share_heartbeat_answered);
}

/* The member relies on ranges that ascend. */
static bool acquired_are_sound(const struct share_fetch_response_partition_data *data)
{
    int64_t reached = -1;
    for (uint32_t i = 0; i < data->acquired_records_count; i++) {
        const struct share_fetch_response_acquired_records *range = &data->acquired_records[i];
        if (range->first_offset <= reached || range->last_offset < range->first_offset)
            return false;
        reached = range->last_offset;
    }
    return data->partition_index >= 0 && reached < INT64_MAX;
}

static void share_fetched(struct exchange *exchange, struct call *sent)
{
    const struct share_fetch_response *response = sent->response;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        for (uint32_t k = 0; k < response->responses[i].partitions_count; k++) {
            if (!acquired_are_sound(&response->responses[i].partitions[k])) {
                exchange_end(exchange, ERROR_MALFORMED);
                return;
            }
        }
    }
    exchange_pass(exchange, sent);
}

/* Older versions cannot renew a lock, nor acquire single records. */
static void share_fetch(struct exchange *exchange)
{
    if (common_version(exchange) < SHARE_RENEWAL_VERSION)
        exchange_end(exchange, ERROR_UNSUPPORTED_VERSION);
    else
        send_as(exchange, exchange->asked->body, share_fetched);
}

/* ---- DescribeShareGroupOffsets ---- */

static void start_offsets_refuse(struct exchange *exchange, enum error error)
{
    struct describe_share_group_offsets_response *answer = exchange_response(exchange, NULL);
    struct describe_share_group_offsets_response_group *group =
        arena_new(&exchange->asked->arena, sizeof *group);
    group->error_code = error_to_kafka(error);
    answer->groups = group;
    answer->groups_count = 1;
    exchange_end(exchange, ERROR_NONE);
}

static void start_offsets_type_known(struct exchange *exchange, struct call *sent)
{
    const struct share_group_describe_response *response = sent->response;
    if (response->groups_count != 1) {
        exchange_end(exchange, ERROR_MALFORMED);
        return;
    }
    enum error error = error_from_kafka(response->groups->error_code);
    /* The user may be allowed the topic in question and not the group's others. */
    if (error == ERROR_NONE || error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        send_as(exchange, exchange->asked->body, exchange_pass);
    else
        start_offsets_refuse(exchange,
                             error == ERROR_UNSUPPORTED_VERSION ? ERROR_GROUP_ID_NOT_FOUND : error);
}

/* The client asks this of every group without offsets. Kafka would create __share_group_state for
 * the answer, also for a group of another type, so the type is looked at first. */
static void start_offsets_describe(struct exchange *exchange)
{
    const struct describe_share_group_offsets_request *asked = exchange->asked->body;
    struct share_group_describe_request *body = arena_new(&exchange->arena, sizeof *body);
    int16_t version = exchange_version(exchange, API_SHARE_GROUP_DESCRIBE, SHARE_GROUP_VERSION);
    if (asked->groups_count != 1) {
        exchange_end(exchange, ERROR_UNSUPPORTED_VERSION);
    } else if (version < 0 || common_version(exchange) < 0) {
        start_offsets_refuse(exchange, ERROR_GROUP_ID_NOT_FOUND);
    } else {
        body->group_ids = &asked->groups->group_id;
        body->group_ids_count = 1;
        exchange_send(exchange, API_SHARE_GROUP_DESCRIBE, version, body, start_offsets_type_known);
    }
}

/* ---- AlterShareGroupOffsets ---- */

/* On a node that request without topics makes a share group. In Kafka only a member does, so one
 * joins and leaves. It has to subscribe to something: first to a name that no topic has, and where
 * access rules forbid that name, to a topic that the user may describe. */
struct founder {
    struct share_group_heartbeat_request join, leave;
    struct slice topic;
    char id[UUID_TEXT_BYTES];
};

static void founding_end(struct exchange *exchange, enum error error)
{
    struct alter_share_group_offsets_response *answer = exchange_response(exchange, NULL);
    answer->error_code = error_to_kafka(error);
    exchange_end(exchange, ERROR_NONE);
}

/* The group is there whatever the answer says, and a member without heartbeats expires. */
static void founder_left(struct exchange *exchange, struct call *sent)
{
    (void)sent;
    founding_end(exchange, ERROR_NONE);
}

static const struct catalog_topic *smallest_topic_find(const struct catalog *catalog)
{
    const struct catalog_topic *smallest = NULL;
    catalog_for_topics(topic, catalog)
        if (smallest == NULL || topic->partition_count < smallest->partition_count)
            smallest = topic;
    return smallest;
}

static void founder_joined(struct exchange *exchange, struct call *sent)
{
    struct founder *founder = exchange->state;
    const struct share_group_heartbeat_response *response = sent->response;
    enum error error = error_from_kafka(response->error_code);
    const struct catalog_topic *topic = NULL;
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED && founder->topic.size == 0)
        topic = smallest_topic_find(exchange->broker->catalog);
    if (topic != NULL) {
        founder->topic = arena_copy(&exchange->arena, slice_of(topic->name));
        if (slice_is_null(founder->topic))
            exchange_end(exchange, ERROR_OUT_OF_MEMORY);
        else
            exchange_send(exchange, API_SHARE_GROUP_HEARTBEAT, sent->version, &founder->join,
                          founder_joined);
    } else if (error == ERROR_NONE) {
        exchange_send(exchange, API_SHARE_GROUP_HEARTBEAT, sent->version, &founder->leave,
                      founder_left);
    } else {
        founding_end(exchange,
                     error == ERROR_GROUP_MAX_SIZE_REACHED ? ERROR_NON_EMPTY_GROUP : error);
    }
}

static void start_offsets_alter(struct exchange *exchange)
{
    const struct alter_share_group_offsets_request *asked = exchange->asked->body;
    if (asked->topics_count > 0 || client_backend(exchange->broker)->is_topicfs) {
        send_as(exchange, asked, exchange_pass);
        return;
    }
    struct founder *founder = exchange->state = arena_new(&exchange->arena, sizeof *founder);
    struct uuid id = uuid_random(exchange->broker->executor);
    uuid_to_text(&id, founder->id);
    founder->topic = SLICE_EMPTY;
    share_group_heartbeat_request_init(&founder->leave);
    founder->leave.group_id = asked->group_id;
    founder->leave.member_id = slice_of(founder->id);
    founder->join = founder->leave;
    founder->leave.member_epoch = EPOCH_LEAVE;
    founder->join.subscribed_topic_names = &founder->topic;
    founder->join.subscribed_topic_names_count = 1;
    exchange_send(exchange, API_SHARE_GROUP_HEARTBEAT,
                  exchange_version(exchange, API_SHARE_GROUP_HEARTBEAT, SHARE_GROUP_VERSION),
                  &founder->join, founder_joined);
}

const struct translation group_translations[] = {
    {.key = API_LIST_GROUPS},
    {.key = API_DESCRIBE_GROUPS, .start = classic_describe},
    {.key = API_CONSUMER_GROUP_DESCRIBE, .start = consumer_group_describe},
    {.key = API_SHARE_GROUP_DESCRIBE, .start = share_group_describe},
    {.key = API_STREAMS_GROUP_DESCRIBE, .start = streams_group_describe},
    {.key = API_DELETE_GROUPS},
    {.key = API_OFFSET_FETCH, .start = offsets_fetch},
    {.key = API_OFFSET_COMMIT, .start = offsets_commit},
    {.key = API_OFFSET_DELETE},
    {.key = API_JOIN_GROUP, .start = join},
    {.key = API_SYNC_GROUP},
    {.key = API_HEARTBEAT},
    {.key = API_LEAVE_GROUP, .start = leave},
    {.key = API_SHARE_GROUP_HEARTBEAT, .start = share_heartbeat},
    {.key = API_SHARE_FETCH, .start = share_fetch},
    {.key = API_SHARE_ACKNOWLEDGE, .version_min = SHARE_RENEWAL_VERSION},
    {.key = API_DESCRIBE_SHARE_GROUP_OFFSETS, .start = start_offsets_describe},
    {.key = API_ALTER_SHARE_GROUP_OFFSETS, .start = start_offsets_alter},
    {.key = API_DELETE_SHARE_GROUP_OFFSETS},
    TRANSLATIONS_END,
};
