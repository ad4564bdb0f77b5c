/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the requests to one broker of a source. A fetch session (KIP-227) keeps idle partitions out
 * of them. The next Fetch goes out while the last answer is being written. */
#include "base/account.h"
#include "base/assertion.h"
#include "base/numbers.h"
#include "foreign/fetched.h"
#include "mirror/copy/copying.h"
#include "wire/throttle.h"

#include <stdio.h>

enum {
    ANSWERS_MAX = 2,
    ANSWER_BYTES_MIN = 64 << 10,
    ANSWER_BYTES_FIRST = 1 << 20,
    ANSWER_BYTES_MAX = 8 << 20,
    /* Two answers of each puller take half of the share of copies. */
    SHARE_PART = 2 * ANSWERS_MAX,
    REQUEST_BYTES_MAX = 64 << 20,
    WAIT_MS_MIN = 10,
    WAIT_MS_MAX = 500,
    OUTCOME_WAIT_MS = 100, /* An older transaction may be open, and other partitions wait. */
    GATHER_MS = 5,         /* After a small answer, so that the next one is worth its cost. */
    SLOW_MS = 2000,
    SILENT_MS = 5000,
    TIMEOUT_MS = 30000,
    STARVED_MS = 1000,
    RATE_ANSWERS_PER_SECOND = 4,
    LIST_OFFSETS_VERSION = 7,
    LIST_EARLIEST = -2
};

void puller_schedule(struct puller *puller)
{
    if (puller->state == PULLER_RESTS)
        executor_timer_start(puller->copier->broker->executor, &puller->timer, 0);
}

/* ---- the end of a request ---- */

/* Pullers pay for their bytes in turn, so each gets its share of the rate. */
static void rate_charge(struct puller *puller, int64_t bytes)
{
    struct mirror_feed *feed = puller->feed;
    if (feed->bytes_per_second <= 0 || bytes == 0)
        return;
    if (feed->paid_ns < puller->sent_ms * 1000000)
        feed->paid_ns = puller->sent_ms * 1000000;
    feed->paid_ns += bytes * 1000000000 / feed->bytes_per_second;
    puller->limited_until_ms = feed->paid_ns / 1000000;
}

void puller_finish(struct puller *puller, enum error error, int64_t bytes, int32_t throttle_ms)
{
    int64_t now_ms = copier_now_ms(puller->copier);
    int64_t max_bytes = puller->max_bytes;
    if (now_ms - puller->sent_ms > SLOW_MS)
        max_bytes /= 2;
    else if (bytes >= max_bytes / 2)
        max_bytes *= 2;
    puller->max_bytes = (int32_t)clamp(max_bytes, ANSWER_BYTES_MIN, ANSWER_BYTES_MAX);
    puller->rests_until_ms =
        now_ms +
        clamp(throttle_ms, bytes < ANSWER_BYTES_FIRST / 4 ? GATHER_MS : 0, THROTTLE_MS_MAX);
    rate_charge(puller, bytes);
    account_follow(ACCOUNT_COPIES, &puller->counted, ANSWERS_MAX * (size_t)bytes);
    puller->state = PULLER_RESTS;
    puller->is_session_stale = puller->is_session_stale || error != ERROR_NONE;
    list_each_safe(struct copying, copying, &puller->copyings, puller_link) {
        copying->is_asked = false;
        if (error != ERROR_NONE)
            route_fail(copying, error);
    }
    call_done(&puller->call);
    arena_done(&puller->arena);
    puller_schedule(puller);
}

/* ---- requests ---- */

static bool is_part_of(const struct copying *copying, enum pull_kind kind, int64_t now_ms)
{
    if (kind == PULL_OUTCOME || copying_asks_outcome(copying))
        return kind == PULL_OUTCOME && copying_asks_outcome(copying);
    if (kind == PULL_STARVED)
        return copying->is_answered && copying->source_end > copying->asked.fetch_offset &&
               now_ms - copying->fed_ms >= STARVED_MS;
    return kind == PULL_SESSION || copying->is_out_of_range || copying->gap == GAP_ASKED;
}

static enum pull_kind kind_choose(const struct puller *puller, int64_t now_ms)
{
    enum pull_kind kind = PULL_SESSION;
    bool may_feed = puller->kind == PULL_SESSION && now_ms - puller->starved_ms >= STARVED_MS;
    list_each(struct copying, copying, &puller->copyings, puller_link) {
        if (is_part_of(copying, PULL_OFFSETS, now_ms))
            return PULL_OFFSETS;
        if (may_feed && is_part_of(copying, PULL_STARVED, now_ms))
            kind = PULL_STARVED;
        else if (kind == PULL_SESSION && puller->kind != PULL_OUTCOME &&
                 is_part_of(copying, PULL_OUTCOME, now_ms))
            kind = PULL_OUTCOME;
    }
    return kind;
}

static bool is_named(const struct puller *puller, const struct copying *copying)
{
    return copying->is_asked && (puller->kind != PULL_SESSION || puller->session_epoch == 0 ||
                                 copying->session_offset != copying->asked.fetch_offset);
}

static void fetch_begin(struct puller *puller)
{
    struct fetch_request *body = &puller->body.fetch;
    int64_t rate = puller->feed->bytes_per_second;
    int64_t all_bytes = (int64_t)account_share(ACCOUNT_COPIES) / SHARE_PART;
    int64_t bytes =
        clamp(all_bytes / puller->copier->puller_count, ANSWER_BYTES_MIN, puller->max_bytes);
    fetch_request_init(body);
    body->min_bytes = 1;
    body->max_bytes = (int32_t)(rate > 0 ? clamp(rate / RATE_ANSWERS_PER_SECOND, 1, bytes) : bytes);
    if (puller->kind == PULL_STARVED) {
        puller->starved_ms = puller->sent_ms;
        body->max_wait_ms = WAIT_MS_MAX; /* Some releases give remote storage only this long. */
        return;
    }
    if (puller->kind == PULL_OUTCOME) {
        body->isolation_level = 1;
        body->max_wait_ms = OUTCOME_WAIT_MS;
        return;
    }
    /* Partitions join in bursts, and each has to wait until this Fetch is over. */
    body->max_wait_ms =
        (int32_t)clamp(puller->sent_ms - puller->changed_ms, WAIT_MS_MIN, WAIT_MS_MAX);
    body->session_id = puller->session_id;
    body->session_epoch = puller->session_epoch;
}

/* These two return false without memory. */
static bool fetch_make(struct puller *puller, uint32_t count)
{
    struct fetch_request *body = &puller->body.fetch;
    struct fetch_request_fetch_topic *topic = NULL;
    struct fetch_request_fetch_partition *partition =
        arena_allocate_array(&puller->arena, count + 1, sizeof *partition);
    fetch_begin(puller);
    body->topics = arena_allocate_array(&puller->arena, count + 1, sizeof *body->topics);
    if (partition == NULL || body->topics == NULL)
        return false;
    list_each(struct copying, copying, &puller->copyings, puller_link) {
        if (!is_named(puller, copying))
            continue;
        if (topic == NULL || !uuid_equals(&topic->topic_id, &copying->source_id)) {
            topic = &body->topics[body->topics_count++];
            topic->topic = arena_copy(&puller->arena, slice_of(copying->topic));
            topic->topic_id = copying->source_id;
            topic->partitions = partition;
        }
        if (slice_is_null(topic->topic))
            return false;
        topic->partitions_count++;
        *partition = copying->asked;
        if (partition->partition_max_bytes > COPYING_FETCH_BYTES >> copying->halvings)
            partition->partition_max_bytes = COPYING_FETCH_BYTES >> copying->halvings;
        partition++;
        if (puller->kind == PULL_SESSION)
            copying->session_offset = copying->asked.fetch_offset;
    }
    return true;
}

static bool offsets_make(struct puller *puller, uint32_t count)
{
    struct list_offsets_request *body = &puller->body.offsets;
    struct list_offsets_request_list_offsets_partition *partition =
        arena_allocate_array(&puller->arena, count, sizeof *partition);
    list_offsets_request_init(body);
    body->replica_id = -1;
    body->topics = arena_allocate_array(&puller->arena, count, sizeof *body->topics);
    if (partition == NULL || body->topics == NULL)
        return false;
    list_each(const struct copying, copying, &puller->copyings, puller_link) {
        if (!copying->is_asked)
            continue;
        struct list_offsets_request_list_offsets_topic *topic = &body->topics[body->topics_count++];
        partition->partition_index = copying->name.index;
        partition->current_leader_epoch = copying->asked.current_leader_epoch;
        partition->timestamp = copying->is_out_of_range ? LIST_EARLIEST : copying->gap_timestamp;
        topic->partitions = partition++;
        topic->partitions_count = 1;
        topic->name = arena_copy(&puller->arena, slice_of(copying->topic));
        if (slice_is_null(topic->name))
            return false;
    }
    return true;
}

static void request_send(struct puller *puller)
{
    struct executor *executor = puller->copier->broker->executor;
    uint32_t count = 0;
    puller->sent_ms = copier_now_ms(puller->copier);
    puller->kind = kind_choose(puller, puller->sent_ms);
    if (puller->is_session_stale) /* The broker replaces the session. */
        puller->session_epoch = 0;
    puller->is_session_stale = false;
    list_each(struct copying, copying, &puller->copyings, puller_link) {
        copying->is_asked = is_part_of(copying, puller->kind, puller->sent_ms);
        count += is_named(puller, copying);
    }
    bool is_fetch = puller->kind != PULL_OFFSETS;
    call_init(&puller->call, puller->source->broker->caller,
              api_find(is_fetch ? API_FETCH : API_LIST_OFFSETS), puller->node_id, CALL_READ,
              TIMEOUT_MS);
    if (!(is_fetch ? fetch_make : offsets_make)(puller, count)) {
        puller_finish(puller, ERROR_OUT_OF_MEMORY, 0, 0);
        return;
    }
    if (!is_fetch)
        puller->call.version = LIST_OFFSETS_VERSION;
    puller->call.lane = puller->lane.number;
    puller->call.body = &puller->body;
    puller->call.arrived = fetched_keep;
    puller->call.done = answer_arrived;
    puller->state = PULLER_CALLS;
    call_start(executor, &puller->call);
    executor_timer_start(executor, &puller->timer, SLOW_MS);
}

/* A broker that hangs ends no connection. Its partitions leave once they have another leader. */
static void silence_check(struct puller *puller)
{
    struct broker *source = puller->source->broker;
    bool is_silent = copier_now_ms(puller->copier) - puller->sent_ms >= SILENT_MS;
    list_each_safe(struct copying, copying, &puller->copyings, puller_link) {
        struct client_target target = client_to_leader(copying->source_id, copying->name.index);
        struct client_route route;
        client_target_doubt(source, &target, ERROR_REQUEST_TIMED_OUT);
        if (client_target_find(source, &target, &route) != ERROR_NONE ||
            route.node_id != copying->route.node_id)
            route_fail(copying, ERROR_NOT_LEADER_OR_FOLLOWER);
        else if (is_silent && copying_reads_follower(copying))
            route_fail(copying, ERROR_REQUEST_TIMED_OUT);
        else if (is_silent)
            (void)snprintf(copying->trouble, sizeof copying->trouble,
                           "broker %d of the source does not answer", puller->node_id);
    }
    executor_timer_start(source->executor, &puller->timer, SLOW_MS / 2);
}

/* ---- pullers ---- */

static void puller_free(struct puller *puller)
{
    client_lane_give(puller->source->broker, &puller->lane);
    mirror_source_release(puller->source);
    copier_release_feed(puller->feed);
    puller->copier->puller_count--;
    list_remove(&puller->link);
    account_give(ACCOUNT_COPIES, puller->counted);
    memory_free(puller);
}

static void puller_due(struct timer *timer)
{
    struct puller *puller = container_of(timer, struct puller, timer);
    int64_t until_ms = puller->rests_until_ms;
    if (puller->feed->paid_ns == 0) /* The rate has been changed. */
        puller->limited_until_ms = 0;
    if (puller->limited_until_ms > until_ms)
        until_ms = puller->limited_until_ms;
    if (puller->count == 0) /* Its partitions may come back, and the session serves them again. */
        until_ms = puller->copier->is_watching ? puller->changed_ms + SILENT_MS : 0;
    int64_t rest_ms = until_ms - copier_now_ms(puller->copier);
    if (puller->state == PULLER_CALLS)
        silence_check(puller);
    else if (puller->state == PULLER_CHECKS || puller->answer_count >= ANSWERS_MAX)
        return;
    else if (rest_ms > 0)
        executor_timer_start(puller->copier->broker->executor, timer, rest_ms);
    else if (puller->count > 0)
        request_send(puller);
    else if (puller->answer_count == 0)
        puller_free(puller);
}

static struct puller *puller_find(const struct copying *copying)
{
    struct mirror_copier *copier = copying->copier;
    list_each(struct puller, puller, &copier->pullers, link) {
        if (puller->feed == copying->feed && puller->source == copying->source &&
            puller->node_id == copying->replica.node_id)
            return puller;
    }
    struct puller *puller = memory_new(sizeof *puller);
    enum error error =
        mirror_source_take(copier->mirrors, copying->feed->client, "", &puller->source, NULL);
    ASSERT(error == ERROR_NONE && puller->source == copying->source);
    puller->copier = copier;
    puller->feed = copying->feed;
    puller->feed->users++;
    puller->node_id = copying->replica.node_id;
    puller->max_bytes = ANSWER_BYTES_FIRST;
    puller->limited_until_ms = puller->feed->paid_ns / 1000000;
    puller->timer.fire = puller_due;
    list_init(&puller->copyings);
    arena_init(&puller->arena, REQUEST_BYTES_MAX);
    client_lane_take(puller->source->broker, &puller->lane);
    list_push(&copier->pullers, &puller->link);
    copier->puller_count++;
    return puller;
}

void puller_enter(struct copying *copying)
{
    struct puller *puller = puller_find(copying);
    copying->puller = puller;
    copying->session_offset = -1;
    copying->is_answered = copying->is_out_of_range = false;
    puller->changed_ms = copier_now_ms(copying->copier);
    list_push(&puller->copyings, &copying->puller_link);
    puller->count++;
    puller_schedule(puller);
}

enum error puller_join(struct copying *copying)
{
    copying->skips = false;
    copying->empty_answers = 0;
    copying->gap = GAP_UNKNOWN;
    copying->fed_ms = copier_now_ms(copying->copier);
    puller_enter(copying);
    return ERROR_NONE;
}

void puller_leave(struct copying *copying)
{
    struct puller *puller = copying->puller;
    if (puller == NULL)
        return;
    copying->puller = NULL;
    copying->is_asked = false;
    list_remove(&copying->puller_link);
    puller->count--;
    puller->is_session_stale = true;
    puller->changed_ms = copier_now_ms(copying->copier);
    puller_schedule(puller);
}

void pullers_stop(struct mirror_copier *copier)
{
    list_each(struct puller, puller, &copier->pullers, link) {
        if (puller->state == PULLER_CALLS)
            call_cancel(&puller->call);
        puller_schedule(puller);
    }
}
