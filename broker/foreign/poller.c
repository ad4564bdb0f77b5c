/* SPDX-License-Identifier: Apache-2.0 */
/* The Fetches of one broker's two lanes, and their responses. */
#include "foreign/poller.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/numbers.h"
#include "foreign/fetched.h"
#include "handle/broker.h"
#include "wire/throttle.h"

enum {
    LONG_WAIT_MS = 2000,
    LONG_WAIT_MS_PER_TAIL = 8, /* A large request is sent less often. */
    LONG_WAIT_MS_MAX = 10000,
    SHORT_WAIT_MS_MIN = 2,
    SHORT_WAIT_MS_MAX = 100,
    ANSWER_MS = 10000, /* Beyond the wait. */
    FEW_TAILS = 32,
    BUSY_MS = 10000,    /* A tail that has grown counts as busy for so long. */
    LINGER_MS = 2000,   /* A tail without watches stays for so long, */
    LINGER_GROWTHS = 2, /* or until it has grown so often. */
    BACKOFF_MS_MIN = 10,
    BACKOFF_MS_MAX = 1000,
    REQUEST_BYTES_MAX = 64 << 20,
    /* A Fetch that gets a hint does not wait. A watch needs no records, and the leader's end. */
    FETCH_WITHOUT_HINTS = 10,
};

int64_t poller_now_ms(const struct poller *poller)
{
    return executor_monotonic_ms(poller->watches->broker->executor);
}

/* ---- waking ---- */

void watching_wake(struct foreign_watching *watching, int64_t end_offset)
{
    list_remove(&watching->link);
    watching->tail = NULL;
    watching->watch->end_offset = end_offset;
    executor_post(watching->executor, &watching->task);
}

struct client_target tail_target(const struct tail *tail)
{
    return client_to_leader(tail->key.topic_id, tail->key.partition);
}

void tail_end(struct tail *tail)
{
    while (!list_empty(&tail->watchings))
        watching_wake(container_of(tail->watchings.next, struct foreign_watching, link), -1);
    HASH_DEL(tail->poller->tails, tail);
    memory_free(tail);
}

static void tail_grow(struct tail *tail, int64_t end_offset)
{
    tail->offset = end_offset;
    tail->growths++;
    tail->busy_until_ms = poller_now_ms(tail->poller) + BUSY_MS;
    if (!list_empty(&tail->watchings))
        tail->wanted_ms = poller_now_ms(tail->poller);
    list_each_safe(struct foreign_watching, watching, &tail->watchings, link)
        if (watching->watch->offset < end_offset)
            watching_wake(watching, end_offset);
}

struct tail *tail_find(struct poller *poller, struct uuid topic_id, int32_t partition)
{
    struct tail_key key = {topic_id, partition};
    struct tail *tail;
    _Static_assert(sizeof key == sizeof topic_id + sizeof partition, "a key has no padding");
    HASH_FIND(hh, poller->tails, &key, sizeof key, tail);
    return tail;
}

/* ---- responses ---- */

/* Later and later, unless the round was `fruitful`. */
static void poller_pause(struct poller *poller, bool is_fruitful, int32_t throttle_ms)
{
    poller->backoff_ms =
        is_fruitful ? 0 : backoff_next(poller->backoff_ms, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
    int64_t until_ms =
        poller_now_ms(poller) + clamp(throttle_ms, poller->backoff_ms, THROTTLE_MS_MAX);
    if (until_ms > poller->paused_until_ms)
        poller->paused_until_ms = until_ms;
}

void poller_schedule(struct poller *poller)
{
    if (!poller->watches->is_stopped && !timer_running(&poller->timer))
        executor_timer_start(poller->watches->broker->executor, &poller->timer,
                             poller->paused_until_ms - poller_now_ms(poller));
}

static void route_doubt(const struct tail *tail, enum error error)
{
    struct broker *broker = tail->poller->watches->broker;
    struct client_target target = tail_target(tail);
    client_target_doubt(broker, &target, error);
    client_target_provide(broker, &target);
}

/* True: it has grown, or has ended. */
static bool partition_take(struct tail *tail, const struct fetch_response_partition_data *data)
{
    bool is_stable = !tail->poller->read_uncommitted && data->last_stable_offset >= 0;
    int64_t end_offset = is_stable ? data->last_stable_offset : data->high_watermark;
    enum error error = error_from_kafka(data->error_code);
    /* The owner may look with a ListOffsets, which names no epoch and so meets no such error. */
    if (error == ERROR_FENCED_LEADER_EPOCH || error == ERROR_UNKNOWN_LEADER_EPOCH)
        route_doubt(tail, error);
    if (data->error_code != 0 || end_offset < 0) {
        tail_end(tail);
        return true;
    }
    if (data->preferred_read_replica >= 0)
        tail->poller->has_met_hint = true;
    bool has_grown = end_offset > tail->offset;
    if (has_grown)
        tail_grow(tail, end_offset);
    tail->is_end = tail->is_end || end_offset == tail->offset;
    return has_grown;
}

static bool response_take(struct poller *poller, const struct fetch_response *response)
{
    bool has_news = false;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        const struct fetch_response_fetchable_topic_response *topic = &response->responses[i];
        const struct catalog_topic *named =
            topic->topic.size == 0
                ? NULL
                : catalog_topic_find(poller->watches->broker->catalog, topic->topic);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            struct tail *tail = tail_find(poller, named != NULL ? named->id : topic->topic_id,
                                          topic->partitions[k].partition_index);
            has_news = (tail != NULL && partition_take(tail, &topic->partitions[k])) || has_news;
        }
    }
    return has_news;
}

/* Watches stay while their broker is away. After a timeout they do not: the link may be too slow
 * for the batch that would wake them. */
static void tail_fail(struct tail *tail, enum error error)
{
    tail->is_end = false;
    if (error_is_retriable(error))
        route_doubt(tail, error);
    if (error == ERROR_REQUEST_TIMED_OUT || !error_is_retriable(error))
        tail_end(tail);
}

static void lane_answered(struct call *call)
{
    struct lane *lane = container_of(call, struct lane, call);
    struct poller *poller = lane->poller;
    const struct fetch_response *response = call->response;
    enum error error = response == NULL ? call->error : error_from_kafka(response->error_code);
    if (!poller->watches->is_stopped) {
        bool has_news = response != NULL && error == ERROR_NONE && response_take(poller, response);
        bool has_waited = poller_now_ms(poller) - lane->sent_ms >= lane->body.max_wait_ms / 2;
        poller_pause(poller, has_news || (error == ERROR_NONE && has_waited),
                     response == NULL ? 0 : response->throttle_time_ms);
    }
    struct tail *tail, *next;
    HASH_ITER(hh, poller->tails, tail, next)
    {
        if (tail->lane != lane)
            continue;
        tail->lane = NULL;
        if (error != ERROR_NONE && !poller->watches->is_stopped)
            tail_fail(tail, error);
    }
    lane->is_busy = false;
    call_done(call);
    arena_done(&lane->arena);
    poller_schedule(poller);
}

/* ---- requests ---- */

static bool lane_takes(const struct lane *lane, const struct tail *tail, int64_t time_ms)
{
    const struct poller *poller = lane->poller;
    if (lane == &poller->lanes[LANE_SHORT])
        return tail->lane == NULL;
    return HASH_COUNT(poller->tails) <= FEW_TAILS || time_ms >= tail->busy_until_ms;
}

static int32_t lane_wait_ms(const struct lane *lane, uint32_t count)
{
    const struct poller *poller = lane->poller;
    if (lane == &poller->lanes[LANE_LONG])
        return (int32_t)clamp(LONG_WAIT_MS + (int64_t)count * LONG_WAIT_MS_PER_TAIL, 0,
                              LONG_WAIT_MS_MAX);
    /* New tails come in bursts, and each has to wait until this Fetch is over. */
    return (int32_t)clamp((lane->sent_ms - poller->joined_ms) / 2, SHORT_WAIT_MS_MIN,
                          SHORT_WAIT_MS_MAX);
}

/* The tails are sorted, so that a topic is named once. */
static enum error body_add(struct lane *lane, const struct tail *tail,
                           struct fetch_request_fetch_partition *partition)
{
    struct fetch_request *body = &lane->body;
    struct fetch_request_fetch_topic *next = &body->topics[body->topics_count];
    if (body->topics_count == 0 || !uuid_equals(&next[-1].topic_id, &tail->key.topic_id)) {
        const struct catalog_topic *topic =
            catalog_topic_find_id(lane->poller->watches->broker->catalog, &tail->key.topic_id);
        if (topic == NULL)
            return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        fetch_request_fetch_topic_init(next);
        next->topic_id = topic->id;
        next->topic = arena_copy(&lane->arena, slice_of(topic->name));
        next->partitions = partition;
        if (slice_is_null(next->topic))
            return ERROR_OUT_OF_MEMORY;
        body->topics_count++;
    }
    fetch_request_fetch_partition_init(partition);
    partition->partition = tail->key.partition;
    partition->fetch_offset = tail->offset;
    partition->current_leader_epoch =
        fetch_epoch(lane->poller->watches->broker, tail_target(tail), lane->poller->node_id);
    partition->partition_max_bytes = 1;
    body->topics[body->topics_count - 1].partitions_count++;
    return ERROR_NONE;
}

static enum error body_make(struct lane *lane, uint32_t count)
{
    struct fetch_request *body = &lane->body;
    fetch_request_init(body);
    body->max_wait_ms = lane_wait_ms(lane, count);
    body->min_bytes = 1;
    body->max_bytes = 1;
    body->isolation_level = !lane->poller->read_uncommitted;
    body->topics = arena_allocate_array(&lane->arena, count, sizeof *body->topics);
    struct fetch_request_fetch_partition *partitions =
        arena_allocate_array(&lane->arena, count, sizeof *partitions);
    enum error error =
        body->topics == NULL || partitions == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (struct tail *tail = lane->poller->tails; tail != NULL && error == ERROR_NONE;
         tail = tail->hh.next) {
        if (lane_takes(lane, tail, lane->sent_ms))
            error = body_add(lane, tail, partitions++);
    }
    return error;
}

static enum error lane_send(struct lane *lane)
{
    struct poller *poller = lane->poller;
    struct broker *broker = poller->watches->broker;
    uint32_t count = 0;
    if (lane->is_busy)
        return ERROR_NONE;
    lane->sent_ms = poller_now_ms(poller);
    for (struct tail *tail = poller->tails; tail != NULL; tail = tail->hh.next)
        count += lane_takes(lane, tail, lane->sent_ms);
    enum error error = count == 0 ? ERROR_NONE : body_make(lane, count);
    if (count == 0 || error != ERROR_NONE) {
        arena_done(&lane->arena);
        return error;
    }
    for (struct tail *tail = poller->tails; tail != NULL; tail = tail->hh.next) {
        if (lane_takes(lane, tail, lane->sent_ms))
            tail->lane = lane;
    }
    lane->is_busy = true;
    /* A client has no other use for this channel, so no other lanes use up its limit. */
    call_init(&lane->call, broker->caller, api_find(API_FETCH), poller->node_id, CALL_REPLICA,
              lane->body.max_wait_ms + ANSWER_MS);
    lane->call.lane = 1 + (uint32_t)(lane - poller->lanes) + (poller->read_uncommitted ? LANES : 0);
    if (poller->has_met_hint)
        lane->call.version = FETCH_WITHOUT_HINTS;
    lane->call.body = &lane->body;
    lane->call.done = lane_answered;
    call_start(broker->executor, &lane->call);
    return ERROR_NONE;
}

/* ---- pollers ---- */

bool poller_is_busy(const struct poller *poller)
{
    return poller->lanes[LANE_LONG].is_busy || poller->lanes[LANE_SHORT].is_busy;
}

void poller_free(struct poller *poller)
{
    ASSERT(!poller_is_busy(poller) && poller->tails == NULL);
    executor_timer_stop(poller->watches->broker->executor, &poller->timer);
    list_remove(&poller->link);
    memory_free(poller);
}

static int tail_compare(const struct tail *left, const struct tail *right)
{
    return memcmp(&left->key.topic_id, &right->key.topic_id, sizeof left->key.topic_id);
}

static void tails_tidy(struct poller *poller)
{
    struct tail *tail, *next;
    int64_t since_ms = poller_now_ms(poller) - LINGER_MS;
    HASH_ITER(hh, poller->tails, tail, next)
    {
        bool lingers =
            tail->is_end && tail->wanted_ms > since_ms && tail->growths <= LINGER_GROWTHS;
        if (list_empty(&tail->watchings) && tail->lane == NULL && !lingers)
            tail_end(tail);
    }
    if (!poller->is_sorted)
        HASH_SORT(poller->tails, tail_compare);
    poller->is_sorted = true;
}

static void leaders_ask(struct poller *poller)
{
    struct broker *broker = poller->watches->broker;
    for (struct tail *tail = poller->tails; tail != NULL; tail = tail->hh.next) {
        struct client_target target = tail_target(tail);
        client_target_provide(broker, &target);
    }
}

static void poller_due(struct timer *timer)
{
    struct poller *poller = container_of(timer, struct poller, timer);
    if (poller_now_ms(poller) < poller->paused_until_ms) {
        poller_schedule(poller);
        return;
    }
    tails_tidy(poller);
    if (poller->tails == NULL && !poller_is_busy(poller)) {
        poller_free(poller);
        return;
    }
    if (poller->node_id < 0)
        leaders_ask(poller);
    else if (lane_send(&poller->lanes[LANE_LONG]) == ERROR_NONE &&
             lane_send(&poller->lanes[LANE_SHORT]) == ERROR_NONE)
        return;
    poller_pause(poller, false, 0);
    poller_schedule(poller);
}

struct poller *poller_find(struct watches *watches, int32_t node_id, bool read_uncommitted)
{
    list_each(struct poller, poller, &watches->pollers, link)
        if (poller->node_id == node_id && poller->read_uncommitted == read_uncommitted)
            return poller;
    return NULL;
}

struct poller *poller_new(struct watches *watches, int32_t node_id, bool read_uncommitted)
{
    struct poller *poller = memory_new(sizeof *poller);
    poller->watches = watches;
    poller->node_id = node_id;
    poller->read_uncommitted = read_uncommitted;
    poller->timer.fire = poller_due;
    for (size_t i = 0; i < LANES; i++) {
        poller->lanes[i].poller = poller;
        arena_init(&poller->lanes[i].arena, REQUEST_BYTES_MAX);
    }
    list_push(&watches->pollers, &poller->link);
    return poller;
}
