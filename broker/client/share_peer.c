/* SPDX-License-Identifier: Apache-2.0 */
/* A share member's sessions, and ShareAcknowledge. One request runs at each leader, and the next
 * carries all that became due meanwhile. */
#include "client/share_member_state.h"

#include "base/memory.h"
#include "config/config_group.h"
#include "wire/api_share_acknowledge.h"

#include <stdlib.h>

enum { EPOCH_CLOSE = -1, RENEWALS_A_LOCK = 3 };

typedef struct share_acknowledge_request_acknowledge_topic acknowledged_topic;
typedef struct share_acknowledge_request_acknowledge_partition acknowledged_partition;
typedef struct share_acknowledge_request_acknowledgement_batch acknowledged_range;

static struct share_peer *peer_of(struct client_request *request)
{
    return container_of(request, struct share_peer, request);
}

/* ---- sessions ---- */

struct share_peer *share_peer_to(struct client_share *share, int32_t node_id)
{
    list_each(struct share_peer, peer, &share->state->peers, link)
        if (peer->node_id == node_id)
            return peer;
    struct share_peer *peer = memory_new(sizeof *peer);
    peer->share = share;
    peer->node_id = node_id;
    list_push(&share->state->peers, &peer->link);
    return peer;
}

int32_t share_peer_epoch(struct share_peer *peer)
{
    int32_t epoch = peer->epoch;
    peer->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    return epoch;
}

/* The other node's catalog may be behind ours, and a leader cannot load a partition's state until
 * the coordinator has set it up. Only a refusal is final. */
void share_peer_rest(struct share_peer *peer, enum error error)
{
    bool passes = client_retry_patiently(NULL, error) || error == ERROR_INTERRUPTED ||
                  error == ERROR_UNKNOWN_TOPIC_ID || error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
                  error == ERROR_SHARE_SESSION_NOT_FOUND ||
                  error == ERROR_INVALID_SHARE_SESSION_EPOCH ||
                  error == ERROR_SHARE_SESSION_LIMIT_REACHED || error == ERROR_UNKNOWN_SERVER;
    if (!passes)
        share_fail(peer->share, error);
    peer->backoff_ms = client_backoff_after(peer->backoff_ms);
    /* A node that hangs must not keep the one fetch from the other leaders. */
    int64_t rest_ms = error == ERROR_REQUEST_TIMED_OUT
                          ? client_backend(peer->share->broker)->answer_wait_ms
                          : peer->backoff_ms;
    peer->share->state->topic_upkeep_ms = 0; /* The leader may be another by now. */
    peer->rests_until_ms = share_now_ms(peer->share) + rest_ms;
}

/* A leader releases the records of a session that it ends. */
void share_peer_failed(struct share_peer *peer, enum error error)
{
    struct client_share *share = peer->share;
    peer->epoch = 0;
    share_peer_rest(peer, error);
    list_each_safe(struct client_delivery, delivery, &share->state->deliveries, in_member) {
        if (share_route(share, delivery->partition).node_id != peer->node_id)
            continue;
        delivery->is_sure = false;
        delivery->is_doubted = true;
        if (share->state->is_ending && delivery->sent_on == NULL && error != ERROR_INTERRUPTED &&
            error != ERROR_SHARE_SESSION_NOT_FOUND)
            share_delivery_end(share, delivery, error);
    }
}

static void peer_send(struct share_peer *peer, void (*done)(struct client_request *request))
{
    peer->sent_ms = peer->share->state->now_ms;
    peer->request.target = client_to_node(peer->node_id);
    peer->request.done = done;
    client_request_start(&peer->request, CLIENT_NO_DEADLINE);
}

static void opened(struct client_request *request)
{
    struct share_peer *peer = peer_of(request);
    const struct share_fetch_response *response = request->response;
    enum error error =
        request->error != ERROR_NONE ? request->error : error_from_kafka(response->error_code);
    peer->lacks_delays = error == ERROR_NONE && !response->supports_delays;
    client_request_done(request);
    /* After these two errors a member that ends opens a new session at once. A node that stops
     * would give the same answer for ever. */
    if (error == ERROR_INTERRUPTED || error == ERROR_SHARE_SESSION_NOT_FOUND)
        error = ERROR_NOT_LEADER_OR_FOLLOWER;
    if (error == ERROR_NONE)
        peer->epoch = 1;
    else
        share_peer_failed(peer, error);
    share_wake(peer->share);
}

/* A ShareFetch without partitions. */
static void peer_open(struct share_peer *peer)
{
    struct client_share *share = peer->share;
    struct share_fetch_request *body =
        share_request_make(share, &peer->request, API_SHARE_FETCH, SHARE_VERSION);
    body->group_id = share->group;
    body->member_id = share->member_id;
    body->max_records = body->batch_size = 1;
    body->asks_about_delays = true;
    body->topics = WIRE_EMPTY;
    body->forgotten_topics_data = WIRE_EMPTY;
    peer_send(peer, opened);
}

static struct share_acknowledge_request *acknowledge_make(struct share_peer *peer)
{
    struct share_acknowledge_request *body =
        share_request_make(peer->share, &peer->request, API_SHARE_ACKNOWLEDGE, SHARE_VERSION);
    body->group_id = peer->share->group;
    body->member_id = peer->share->member_id;
    body->topics = WIRE_EMPTY;
    return body;
}

/* The result does not matter: the session holds no record. */
static void closed(struct client_request *request)
{
    client_request_done(request);
    share_wake(peer_of(request)->share);
}

bool share_peers_close(struct client_share *share)
{
    struct share_member_state *state = share->state;
    list_each_safe(struct share_peer, peer, &state->peers, link) {
        if (peer->epoch != 0 && state->leaves && !peer->request.is_running) {
            acknowledge_make(peer)->share_session_epoch = EPOCH_CLOSE;
            /* Kafka keeps a partition's state until the last member's connection is closed. It
             * would not see offsets that are set meanwhile. */
            peer->request.ends_lane = true;
            peer->epoch = 0;
            peer_send(peer, closed);
        }
        if (state->fetching.on == peer) {
            if (peer->epoch == 0 || share_is_stopped(share))
                client_request_cancel(&state->fetching.request);
        } else if (!peer->request.is_running) {
            list_remove(&peer->link);
            memory_free(peer);
        }
    }
    return !list_empty(&state->peers);
}

/* ---- the answer to acknowledgements ---- */

static enum error partition_error(const struct share_acknowledge_response *response,
                                  int32_t partition)
{
    for (uint32_t i = 0;
         response->responses_count == 1 && i < response->responses->partitions_count; i++) {
        if (response->responses->partitions[i].partition_index == partition)
            return error_from_kafka(response->responses->partitions[i].error_code);
    }
    return ERROR_NETWORK;
}

static bool went_alone(const struct share_acknowledge_request *body, int32_t partition)
{
    const acknowledged_partition *sent = body->topics->partitions;
    while (sent->partition_index != partition)
        sent++;
    return sent->acknowledgement_batches_count == 1;
}

/* The leader does not count the record as this member's. It may be free, so the member tries once
 * to get it back. */
static void refused(struct client_share *share, struct client_delivery *delivery)
{
    bool is_settled = delivery->outcome != CLIENT_RENEW;
    delivery->is_sure = false;
    if (share_is_plain_release(share, delivery) || (is_settled && !delivery->is_taken))
        share_delivery_end(share, delivery, ERROR_NONE);
    else if (delivery->lock == LOCK_GONE)
        share_delivery_remember(share, delivery,
                                delivery->may_be_stored ? ERROR_NONE : ERROR_STALE);
    else
        delivery->lock = LOCK_LOST;
}

/* A new leader may not have loaded the group's window yet, or the offset may lie beyond it. */
static bool means_no_lock(enum error error)
{
    return error == ERROR_INVALID_RECORD_STATE || error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
           error == ERROR_INVALID_REQUEST;
}

static void delivery_answered(struct share_peer *peer, struct client_delivery *delivery,
                              enum error error)
{
    struct client_share *share = peer->share;
    bool is_refused = means_no_lock(error);
    bool came_again = delivery->came_again;
    delivery->sent_on = NULL;
    delivery->came_again = false;
    if (error == ERROR_NONE && delivery->is_sent_renew) {
        delivery->locked_ms = peer->sent_ms;
        delivery->is_doubted = delivery->goes_alone = false;
    } else if (error == ERROR_NONE && !delivery->is_sure && delivery->is_taken &&
               delivery->outcome != CLIENT_RELEASE) {
        /* The lock may be that of a fetch whose answer is still to come. */
        share_delivery_remember(share, delivery, ERROR_NONE);
    } else if (error == ERROR_NONE && peer->lacks_delays && delivery->has_delay &&
               delivery->due_ms > peer->sent_ms) {
        share_delivery_end(share, delivery, ERROR_UNSUPPORTED_VERSION);
    } else if (error == ERROR_NONE || (came_again && !delivery->is_sent_renew &&
                                       share_is_plain_release(share, delivery))) {
        share_delivery_end(share, delivery, ERROR_NONE);
    } else if (is_refused && !came_again) {
        if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
            went_alone(peer->request.body, delivery->partition))
            refused(share, delivery);
        else
            delivery->goes_alone = true;
    } else if (!is_refused) {
        if (!delivery->is_sent_renew && client_error_leaves_doubt(error) &&
            error != ERROR_SHARE_SESSION_NOT_FOUND)
            delivery->may_be_stored = true;
        delivery->is_sure = false;
        if (share->state->is_ending && error != ERROR_SHARE_SESSION_NOT_FOUND)
            share_delivery_end(share, delivery, error);
    }
}

static void acknowledged(struct client_request *request)
{
    struct share_peer *peer = peer_of(request);
    struct client_share *share = peer->share;
    const struct share_acknowledge_response *response = request->response;
    enum error whole =
        request->error != ERROR_NONE ? request->error : error_from_kafka(response->error_code);
    enum error trouble = ERROR_NONE;
    list_each_safe(struct client_delivery, delivery, &share->state->deliveries, in_member) {
        if (delivery->sent_on != peer)
            continue;
        enum error error =
            whole != ERROR_NONE ? whole : partition_error(response, delivery->partition);
        if (error != ERROR_NONE && !means_no_lock(error))
            trouble = error;
        delivery_answered(peer, delivery, error);
    }
    client_request_done(request);
    if (whole != ERROR_NONE)
        share_peer_failed(peer, whole);
    else if (trouble != ERROR_NONE)
        share_peer_rest(peer, trouble);
    else
        peer->backoff_ms = 0;
    share_wake(share);
}

/* ---- sending acknowledgements ---- */

/* If the lock is lost, a fetch may acquire the record again. The release would then end the new
 * lock unnoticed, so the two never run at the same time. */
static bool is_unsure_release(const struct client_share *share,
                              const struct client_delivery *delivery)
{
    const struct share_member_state *state = share->state;
    if (delivery->has_delay && delivery->lock == LOCK_LOST)
        return false; /* It needs a fetch to get its lock back. */
    return delivery->outcome == CLIENT_RELEASE && !state->is_ending &&
           (!delivery->is_sure ||
            state->now_ms >= delivery->locked_ms + state->settings.lock_duration_ms);
}

/* The leader withholds a released record until the release is stored, and gives later ones
 * meanwhile. The owner never saw this record, so a lone reader would get the two out of order. */
static bool is_spare_release(const struct client_delivery *delivery)
{
    return delivery->outcome == CLIENT_RELEASE && !delivery->is_taken;
}

bool share_peer_is_releasing(const struct share_peer *peer)
{
    list_each(const struct client_delivery, delivery, &peer->share->state->deliveries, in_member)
        if ((is_unsure_release(peer->share, delivery) || is_spare_release(delivery)) &&
            share_route(peer->share, delivery->partition).node_id == peer->node_id)
            return true;
    return false;
}

static bool is_due(struct client_share *share, const struct client_delivery *delivery)
{
    const struct share_settings *settings = &share->state->settings;
    if (delivery->sent_on != NULL || (delivery->lock != LOCK_HELD && delivery->lock != LOCK_GONE))
        return false;
    if (delivery->outcome != CLIENT_RENEW)
        return true;
    if (delivery->lock == LOCK_GONE || !settings->renew_enabled)
        return false;
    return delivery->is_doubted ||
           share_is_due(share, delivery->locked_ms + settings->lock_duration_ms / RENEWALS_A_LOCK);
}

static int by_place(const void *a, const void *b)
{
    const struct client_delivery *one = *(struct client_delivery *const *)a;
    const struct client_delivery *other = *(struct client_delivery *const *)b;
    if (one->partition != other->partition)
        return one->partition < other->partition ? -1 : 1;
    return one->offset < other->offset ? -1 : one->offset > other->offset;
}

/* Writes the deliveries that are due at the peer to `out`, which may be NULL, and counts them. */
static uint32_t due_at(struct share_peer *peer, struct client_delivery **out)
{
    uint32_t count = 0;
    list_each(struct client_delivery, delivery, &peer->share->state->deliveries, in_member) {
        if (!is_due(peer->share, delivery) ||
            share_route(peer->share, delivery->partition).node_id != peer->node_id ||
            (peer->share->state->fetching.on == peer && is_unsure_release(peer->share, delivery)))
            continue;
        if (out != NULL)
            out[count] = delivery;
        count++;
    }
    return count;
}

static void terms_fill(const struct share_member_state *state,
                       const struct client_delivery *delivery, acknowledged_range *range)
{
    /* A group without a delay counts deliveries as Kafka does. */
    range->is_unread = delivery->is_unread && state->settings.retry_delay_ms > 0;
    range->has_delay = delivery->has_delay;
    if (delivery->has_delay && delivery->due_ms > state->now_ms) {
        int64_t left_ms = delivery->due_ms - state->now_ms;
        range->delay_ms = left_ms < SHARE_DELAY_MS_MAX ? (int32_t)left_ms : SHARE_DELAY_MS_MAX;
    }
}

/* `ranges` and the topic have room for all of `due`, which is sorted. */
static void ranges_fill(struct share_peer *peer, struct client_delivery **due, uint32_t count,
                        acknowledged_range *ranges)
{
    static int8_t types[] = {CLIENT_GAP, CLIENT_ACCEPT, CLIENT_RELEASE, CLIENT_REJECT,
                             CLIENT_RENEW};
    struct share_acknowledge_request *body = peer->request.body;
    const struct share_member_state *state = peer->share->state;
    acknowledged_partition *partition = NULL;
    const struct client_delivery *last = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct client_delivery *delivery = due[i];
        if (last == NULL || last->partition != delivery->partition) {
            partition = &body->topics->partitions[body->topics->partitions_count++];
            partition->partition_index = delivery->partition;
            partition->acknowledgement_batches = ranges;
        } else if (last->goes_alone || delivery->goes_alone ||
                   delivery->offset <= last->last_offset) {
            continue;
        }
        *ranges = (acknowledged_range){.first_offset = delivery->offset,
                                       .last_offset = delivery->last_offset,
                                       .acknowledge_types = &types[delivery->outcome],
                                       .acknowledge_types_count = 1};
        terms_fill(state, delivery, ranges++);
        partition->acknowledgement_batches_count++;
        last = delivery;
        delivery->sent_on = peer;
        delivery->is_sent_renew = delivery->outcome == CLIENT_RENEW;
        body->is_renew_ack = body->is_renew_ack || delivery->is_sent_renew;
        if (state->now_ms >= delivery->locked_ms + state->settings.lock_duration_ms)
            delivery->is_sure = false;
    }
}

static void acknowledge(struct share_peer *peer, uint32_t count)
{
    struct arena *arena = &peer->request.arena;
    struct share_acknowledge_request *body = acknowledge_make(peer);
    struct client_delivery **due = arena_allocate_array(arena, count, sizeof(void *));
    acknowledged_range *ranges = arena_allocate_array(arena, count, sizeof *ranges);
    acknowledged_partition *partitions = arena_allocate_array(arena, count, sizeof *partitions);
    acknowledged_topic *topic = arena_new(arena, sizeof *topic);
    if (due == NULL || ranges == NULL || partitions == NULL) {
        share_await_memory(peer->share, &peer->request);
        return;
    }
    *topic = (acknowledged_topic){.topic_id = peer->share->topic_id, .partitions = partitions};
    body->topics = topic;
    body->topics_count = 1;
    body->share_session_epoch = share_peer_epoch(peer);
    qsort((void *)due, due_at(peer, due), sizeof(void *), by_place);
    ranges_fill(peer, due, count, ranges);
    /* The handler has a limit of its own. Giving up on a slow disk would leave the outcomes in
     * doubt, and `take` skips such records. */
    peer->request.waits_for_handler = true;
    peer_send(peer, acknowledged);
}

static void peer_go_on(struct share_peer *peer)
{
    struct client_share *share = peer->share;
    struct share_member_state *state = share->state;
    if (peer->request.is_running) {
        if (share_is_stopped(share) && peer->epoch != 0)
            client_request_cancel(&peer->request);
        return;
    }
    uint32_t count = share_is_stopped(share) ? 0 : due_at(peer, NULL);
    bool is_wanted = peer->is_wanted;
    peer->is_wanted = false;
    if ((count == 0 && !is_wanted) ||
        (!state->is_ending && !share_is_due(share, peer->rests_until_ms)))
        return;
    if (peer->epoch != 0 && count > 0)
        acknowledge(peer, count);
    else if (peer->epoch == 0 && state->fetching.on != peer)
        peer_open(peer);
}

void share_peers_go_on(struct client_share *share)
{
    list_each(struct client_delivery, delivery, &share->state->deliveries, in_member) {
        int32_t node_id = share_route(share, delivery->partition).node_id;
        if (node_id >= 0)
            (void)share_peer_to(share, node_id);
    }
    list_each(struct share_peer, peer, &share->state->peers, link)
        peer_go_on(peer);
}
