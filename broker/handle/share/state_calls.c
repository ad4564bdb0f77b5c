/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a state_call out in rounds. A round sends each node one request with its open items, and
 * the next round follows when all have answered: after a pause if an item has to be retried. */
#include "base/backoff.h"
#include "base/memory.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_delete_share_group_state.h"
#include "wire/api_initialize_share_group_state.h"
#include "wire/api_list_offsets.h"
#include "wire/api_read_share_group_state_summary.h"
#include "wire/call.h"

enum {
    TIMEOUT_MS = 10000,
    END_OFFSET_TIMEOUT_MS = 1000, /* A partition without a leader only has no lag. */
    CALL_TIMEOUT_MS = 4000,       /* A node that fell silent is replaced sooner. */
    PAUSE_MIN_MS = 5,
    PAUSE_MAX_MS = 200,
    ITEMS_MAX = 4096, /* In one request. */
};

struct rounds {
    struct list link; /* In state->calls. */
    struct share_state *state;
    struct state_call *call;
    struct timer timer;
    struct list lanes;
    struct arena arena; /* Lasts for this round. */
    int64_t deadline_ms, pause_ms;
    uint32_t under_way;
    bool has_failed; /* An item of this round is to be retried. */
    bool is_open[];  /* By item. */
};

/* The items of one round for one node. Each is a topic of its own in the request. */
struct lane {
    struct list link;
    struct rounds *rounds;
    int32_t node_id;
    uint32_t count;
    bool is_remote; /* And under way. */
    struct request local;
    struct call remote;
    struct state_item *items[];
};

/* ---- messages ---- */

/* Declares `body` with a topic for each item, and runs `fill` with its `item` and `part`. */
#define BODY(api, partition_field, fill)                                                           \
    struct api##_request *body = arena_allocate(arena, sizeof *body);                              \
    __typeof__(body->topics) topics = arena_allocate_array(arena, lane->count, sizeof *topics);    \
    __typeof__(topics->partitions) parts =                                                         \
        arena_allocate_array(arena, lane->count, sizeof *parts);                                   \
    if (body == NULL || topics == NULL || parts == NULL)                                           \
        return NULL;                                                                               \
    api##_request_init(body);                                                                      \
    body->topics = topics;                                                                         \
    body->topics_count = lane->count;                                                              \
    for (uint32_t i = 0; i < lane->count; i++) {                                                   \
        topics[i].partitions = &parts[i];                                                          \
        topics[i].partitions_count = 1;                                                            \
        parts[i].partition_field = lane->items[i]->partition;                                      \
        fill;                                                                                      \
    }

#define STATE_BODY(api)                                                                            \
    BODY(api, partition, topics[i].topic_id = lane->items[i]->topic_id)                            \
    body->group_id = lane->rounds->call->group_id

static void *initialize_body(const struct lane *lane, struct arena *arena)
{
    STATE_BODY(initialize_share_group_state);
    for (uint32_t i = 0; i < lane->count; i++) {
        int32_t own_epoch = lane->items[i]->state_epoch;
        parts[i].state_epoch = own_epoch > 0 ? own_epoch : lane->rounds->call->state_epoch;
        parts[i].start_offset = lane->items[i]->start_offset;
    }
    return body;
}

static void *delete_body(const struct lane *lane, struct arena *arena)
{
    STATE_BODY(delete_share_group_state);
    return body;
}

static void *summarize_body(const struct lane *lane, struct arena *arena)
{
    STATE_BODY(read_share_group_state_summary);
    return body;
}

static void *end_offset_body(const struct lane *lane, struct arena *arena)
{
    BODY(list_offsets, partition_index, parts[i].timestamp = parts[i].current_leader_epoch = -1)
    body->replica_id = -1;
    for (uint32_t i = 0; i < lane->count; i++) {
        const struct catalog_topic *topic =
            catalog_topic_find_id(lane->rounds->state->broker->catalog, &lane->items[i]->topic_id);
        topics[i].name = arena_copy(arena, slice_of(topic->name));
        if (slice_is_null(topics[i].name))
            return NULL;
    }
    return body;
}

/* Declares `part` as the answer for item `i`. */
#define PART(api, list)                                                                            \
    const struct api##_response *body = response;                                                  \
    if (i >= body->list##_count || body->list[i].partitions_count != 1)                            \
        return ERROR_NETWORK;                                                                      \
    const __typeof__(*body->list->partitions) *part = body->list[i].partitions

static enum error initialize_answer(const void *response, uint32_t i, struct state_item *item)
{
    (void)item;
    PART(initialize_share_group_state, results);
    return error_from_kafka(part->error_code);
}

static enum error delete_answer(const void *response, uint32_t i, struct state_item *item)
{
    (void)item;
    PART(delete_share_group_state, results);
    enum error error = error_from_kafka(part->error_code);
    /* A coordinator that does not know the topic has no state for it. */
    return error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_NONE : error;
}

static enum error summarize_answer(const void *response, uint32_t i, struct state_item *item)
{
    PART(read_share_group_state_summary, results);
    item->start_offset = part->start_offset;
    item->leader_epoch = part->leader_epoch;
    item->completed_count = part->delivery_complete_count;
    return error_from_kafka(part->error_code);
}

static enum error epoch_answer(const void *response, uint32_t i, struct state_item *item)
{
    PART(read_share_group_state_summary, results);
    item->state_epoch = part->state_epoch;
    item->is_missing = part->state_epoch == 0 && part->start_offset < 0;
    return error_from_kafka(part->error_code);
}

static enum error end_offset_answer(const void *response, uint32_t i, struct state_item *item)
{
    PART(list_offsets, topics);
    item->end_offset = part->offset;
    return error_from_kafka(part->error_code);
}

static const struct {
    enum api_key key;
    int16_t version;
    void *(*body)(const struct lane *lane, struct arena *arena);
    enum error (*answer)(const void *response, uint32_t i, struct state_item *item);
} kinds[] = {
    [STATE_CALL_INITIALIZE] = {API_INITIALIZE_SHARE_GROUP_STATE, 0, initialize_body,
                               initialize_answer},
    [STATE_CALL_DELETE] = {API_DELETE_SHARE_GROUP_STATE, 0, delete_body, delete_answer},
    [STATE_CALL_SUMMARIZE] = {API_READ_SHARE_GROUP_STATE_SUMMARY, 1, summarize_body,
                              summarize_answer},
    [STATE_CALL_EPOCH] = {API_READ_SHARE_GROUP_STATE_SUMMARY, 1, summarize_body, epoch_answer},
    [STATE_CALL_END_OFFSET] = {API_LIST_OFFSETS, 6, end_offset_body, end_offset_answer},
};

/* ---- rounds ---- */

static void item_end(struct rounds *rounds, struct state_item *item, enum error error)
{
    /* The other node's catalog may be behind ours. If ours lacks the topic too, the next round
     * finds that. */
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_OUT_OF_MEMORY)
        error = ERROR_COORDINATOR_NOT_AVAILABLE;
    item->error = error;
    if (error_is_retriable(error))
        rounds->has_failed = true;
    else
        rounds->is_open[item - rounds->call->items] = false;
}

static void round_release(struct rounds *rounds)
{
    if (--rounds->under_way > 0)
        return;
    bool pauses = rounds->has_failed && !rounds->state->stopping;
    executor_timer_start(rounds->state->broker->executor, &rounds->timer,
                         pauses ? rounds->pause_ms : 0);
    if (pauses)
        rounds->pause_ms = backoff_next(rounds->pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
}

/* `response` is NULL if there is none. */
static void lane_answered(struct lane *lane, const void *response)
{
    struct rounds *rounds = lane->rounds;
    for (uint32_t i = 0; i < lane->count; i++)
        item_end(rounds, lane->items[i],
                 response == NULL ? ERROR_COORDINATOR_NOT_AVAILABLE
                                  : kinds[rounds->call->kind].answer(response, i, lane->items[i]));
    round_release(rounds);
}

static void answered_here(struct request *request)
{
    lane_answered(container_of(request, struct lane, local),
                  request->close_connection ? NULL : request->response);
    request_done(request);
}

static void answered_there(struct call *call)
{
    struct lane *lane = container_of(call, struct lane, remote);
    lane->is_remote = false;
    lane_answered(lane, call->response);
    call_done(call);
}

static void lane_send(struct lane *lane)
{
    struct rounds *rounds = lane->rounds;
    struct broker *broker = rounds->state->broker;
    const struct api *api = api_find((int16_t)kinds[rounds->call->kind].key);
    int16_t version = kinds[rounds->call->kind].version;
    void *body = kinds[rounds->call->kind].body(lane, &rounds->arena);
    rounds->under_way++;
    if (body == NULL) {
        lane_answered(lane, NULL);
    } else if (lane->node_id == broker->node_id) {
        request_init(&lane->local, broker, api, version);
        lane->local.requester = (struct requester){.principal = slice_of("User:ANONYMOUS"),
                                                   .peer_node_id = broker->node_id};
        lane->local.body = body;
        lane->local.done = answered_here;
        handle_start(&lane->local);
    } else {
        call_init(&lane->remote, broker->caller, api, lane->node_id, CALL_CONTROL, CALL_TIMEOUT_MS);
        lane->remote.version = version;
        lane->remote.body = body;
        lane->remote.done = answered_there;
        lane->is_remote = true;
        call_start(broker->executor, &lane->remote);
    }
}

static uint32_t lane_capacity(const struct rounds *rounds)
{
    return rounds->call->count < ITEMS_MAX ? rounds->call->count : ITEMS_MAX;
}

static struct lane *lane_of(struct rounds *rounds, int32_t node_id)
{
    list_for_each(link, &rounds->lanes)
    {
        struct lane *lane = container_of(link, struct lane, link);
        if (lane->node_id == node_id)
            return lane;
    }
    struct lane *lane = arena_allocate(
        &rounds->arena, sizeof *lane + lane_capacity(rounds) * sizeof(struct state_item *));
    if (lane != NULL) {
        lane->rounds = rounds;
        lane->node_id = node_id;
        list_push(&rounds->lanes, &lane->link);
    }
    return lane;
}

static void item_route(struct rounds *rounds, struct state_item *item)
{
    struct broker *broker = rounds->state->broker;
    bool to_leader = rounds->call->kind == STATE_CALL_END_OFFSET;
    const struct catalog_topic *topic = (to_leader ? catalog_topic_find_id : catalog_held_find_id)(
        broker->catalog, &item->topic_id);
    struct catalog_partition place;
    if (topic == NULL || !catalog_partition_find(broker->catalog, topic, item->partition, &place)) {
        item_end(rounds, item, ERROR_NONE);
        if (rounds->call->kind != STATE_CALL_DELETE)
            item->error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        return;
    }
    /* An offline partition may stay so for long, and only its own lag depends on it. */
    if (to_leader && place.leader < 0) {
        item_end(rounds, item, ERROR_NONE);
        item->error = ERROR_LEADER_NOT_AVAILABLE;
        return;
    }
    struct state_key key = {rounds->call->group_id, item->topic_id, item->partition};
    if (!to_leader && !share_state_place(broker, &key, &place))
        place.leader = -1;
    struct lane *lane = place.leader < 0 ? NULL : lane_of(rounds, place.leader);
    if (lane == NULL)
        item_end(rounds, item,
                 to_leader ? ERROR_LEADER_NOT_AVAILABLE : ERROR_COORDINATOR_NOT_AVAILABLE);
    else if (lane->count < lane_capacity(rounds))
        lane->items[lane->count++] = item;
}

static void round_start(struct timer *timer)
{
    struct rounds *rounds = container_of(timer, struct rounds, timer);
    struct state_call *call = rounds->call;
    struct broker *broker = rounds->state->broker;
    arena_done(&rounds->arena);
    list_init(&rounds->lanes);
    if (memchr(rounds->is_open, true, call->count) == NULL || call->is_cancelled ||
        rounds->state->stopping || executor_monotonic_ms(broker->executor) >= rounds->deadline_ms) {
        list_remove(&rounds->link);
        memory_free(rounds);
        call->done(call);
        return;
    }
    (void)share_topic_partitions(broker, true);
    /* Without its lease this node may have lost the group, and must not change its state. */
    rounds->has_failed = !partition_table_is_leased(broker->partitions);
    rounds->under_way = 1;
    for (uint32_t i = 0, count = rounds->has_failed ? 0 : call->count; i < count; i++) {
        if (rounds->is_open[i])
            item_route(rounds, &call->items[i]);
    }
    list_for_each(link, &rounds->lanes) lane_send(container_of(link, struct lane, link));
    round_release(rounds);
}

enum error state_calls_start(struct state_service *service, struct state_call *call)
{
    struct share_state *state = container_of(service, struct share_state, service);
    struct executor *executor = state->broker->executor;
    struct rounds *rounds = memory_allocate(sizeof *rounds + call->count);
    if (rounds == NULL)
        return ERROR_OUT_OF_MEMORY;
    rounds->state = state;
    rounds->call = call;
    rounds->timer.fire = round_start;
    rounds->deadline_ms =
        executor_monotonic_ms(executor) +
        (call->kind == STATE_CALL_END_OFFSET ? END_OFFSET_TIMEOUT_MS : TIMEOUT_MS);
    rounds->pause_ms = PAUSE_MIN_MS;
    list_init(&rounds->lanes);
    arena_init(&rounds->arena, REQUEST_ARENA_BYTES_MAX);
    for (uint32_t i = 0; i < call->count; i++) {
        rounds->is_open[i] = true;
        call->items[i].error = ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    list_push(&state->calls, &rounds->link);
    executor_timer_start(executor, &rounds->timer, 0);
    return ERROR_NONE;
}

void state_calls_stop(struct share_state *state)
{
    list_for_each(link, &state->calls)
    {
        struct rounds *rounds = container_of(link, struct rounds, link);
        if (timer_running(&rounds->timer))
            executor_timer_start(state->broker->executor, &rounds->timer, 0);
        list_for_each(lane_link, &rounds->lanes)
        {
            struct lane *lane = container_of(lane_link, struct lane, link);
            if (lane->is_remote)
                call_cancel(&lane->remote);
        }
    }
}
