/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of one channel to one node, and the connection they need.
 *
 *   IDLE --a call--> DIALING --proved--> READY
 *    ^                |  ^                 | ended: once more at once, to learn whether
 *    '-- cannot be ---'  '-----------------'        anybody is left there
 *        reached: what waits ends with LEADER_NOT_AVAILABLE */
#include "base/assertion.h"
#include "base/backoff.h"
#include "base/memory.h"
#include "transport/state.h"
#include "wire/frame.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { LOGIN_PAUSE_MS = 1000 /* Kafka refuses a repeated login so soon after the last one. */ };
enum { DROPPED_ARENA_BYTES_MAX = 16 << 20 };

/* ---- outbounds ---- */

static void deadline_fired(struct timer *timer);

struct outbound *outbound_new(struct peers *peers, struct call *call)
{
    struct list *spare = list_take(&peers->spares);
    struct outbound *outbound;
    if (spare != NULL) {
        peers->spare_count--;
        outbound = container_of(spare, struct outbound, link);
    } else {
        outbound = memory_new(sizeof *outbound);
    }
    *outbound = (struct outbound){
        .call = call,
        .api = call->api,
        .version = call->version,
        .timeout_ms = call->timeout_ms,
        .deadline = {.fire = deadline_fired},
    };
    list_init(&outbound->link);
    return outbound;
}

/* Takes it off the way and frees it; its call must have ended. */
static void outbound_free(struct outbound *outbound)
{
    ASSERT(outbound->call == NULL);
    struct link *link = outbound->owner;
    struct peers *peers = link->peers;
    peers_timer_stop(peers, &outbound->deadline);
    list_remove(&outbound->link);
    if (outbound->hh.tbl != NULL)
        HASH_DEL(link->on_way, outbound);
    outgoing_done(&outbound->outgoing);
    if (peers->spare_count < PEER_SPARE_OUTBOUNDS) {
        peers->spare_count++;
        list_push(&peers->spares, &outbound->link);
    } else {
        memory_free(outbound);
    }
}

void outbound_end(struct outbound *outbound, enum error error)
{
    struct call *call = outbound->call;
    outbound->call = NULL;
    if (call != NULL)
        peers_call_end(outbound->owner->peers, call, error);
    outbound_free(outbound);
}

/* The other node can not have seen all of it. */
static bool certainly_not_sent(const struct outbound *outbound)
{
    return outbound->sent_ms == 0;
}

static void deadline_fired(struct timer *timer)
{
    struct outbound *outbound = container_of(timer, struct outbound, deadline);
    struct link *link = outbound->owner;
    if (outbound_deadline_postpone(outbound))
        return;
    if (outbound->hh.tbl == NULL) { /* Not encoded. */
        bool is_news = peers_are_clients(link->peers) && link->node->reason[0] == '\0';
        if (is_news && link->dial != NULL)
            peer_node_tell(link->node, dial_waits_for(link->dial));
        else if (is_news && link->greeter != NULL)
            peer_node_tell(link->node, "the renewal of the login did not end in time");
        outbound_end(outbound, ERROR_LEADER_NOT_AVAILABLE);
        return;
    }
    int32_t correlation_id = outbound->correlation_id;
    stream_receive(link->stream); /* When this thread was held up, the answer may be here. */
    HASH_FIND_INT(link->on_way, &correlation_id, outbound);
    if (outbound == NULL)
        return;
    struct call *call = outbound->call;
    /* A client goes on sending it, because the link may only be slow. */
    bool unsent = certainly_not_sent(outbound) && !peers_are_clients(link->peers);
    outbound->call = NULL;
    if (call != NULL)
        peers_call_end(link->peers, call,
                       unsent ? ERROR_LEADER_NOT_AVAILABLE : ERROR_REQUEST_TIMED_OUT);
    if (peers_are_clients(link->peers)) {
        client_link_overdue(link, outbound);
        return;
    }
    if (unsent || link->received_ms <= outbound->sent_ms) {
        link_failed(link, "it does not answer");
        return;
    }
    /* It answers others: this one may come late. */
    outbound->sent_ms = peers_now_ms(link->peers);
    peers_timer_start(link->peers, &outbound->deadline, outbound->timeout_ms);
}

/* ---- connecting ---- */

static void link_dial(struct link *link);

static void link_idle(struct link *link)
{
    link->state = LINK_IDLE;
    link->dial = NULL;
    if (link->greeter != NULL)
        greeter_cancel(link->greeter);
    link->greeter = NULL;
    link->is_retiring = link->expects_close = false;
    link->is_login_old = false;
    link->next_login_ms = 0;
    link_throttle_end(link);
    peers_timer_stop(link->peers, &link->retry);
    peers_timer_stop(link->peers, &link->expiry);
    peers_timer_stop(link->peers, &link->watchdog);
    peers_timer_stop(link->peers, &link->trickle);
}

static void waiting_end(struct link *link, enum error error)
{
    while (!list_empty(&link->waiting))
        outbound_end(container_of(link->waiting.next, struct outbound, link), error);
}

static void link_lost(struct link *link, enum peer_loss loss)
{
    struct peers *peers = link->peers;
    if (link->node->node_id < 0 || peers->options.lost == NULL)
        return;
    link->losses |= 1U << loss;
    if (list_empty(&link->lost_link))
        list_push(&peers->lost, &link->lost_link);
}

/* Later and later, between half and all of the delay. */
static void retry_postpone(struct link *link)
{
    struct peers *peers = link->peers;
    link->retry_delay_ms = backoff_next(link->retry_delay_ms, PEER_RETRY_MS_MIN, PEER_RETRY_MS_MAX);
    link->retry_at_ms = peers_now_ms(peers) +
                        backoff_jitter(link->retry_delay_ms, executor_random(peers->executor));
}

static void link_not_reached(struct link *link, enum error error, const char *reason, bool refused)
{
    link_idle(link);
    retry_postpone(link);
    peer_node_tell(link->node, reason);
    if (error == ERROR_SASL_AUTHENTICATION_FAILED)
        client_link_refused(link);
    if (refused)
        link_lost(link, PEER_REFUSED);
    waiting_end(link, error);
}

static void dialled(void *context, enum error error, int descriptor, struct tls_session *tls,
                    const char *reason, bool refused)
{
    struct link *link = context;
    link->dial = NULL;
    if (error == ERROR_NONE)
        error = stream_new(link, descriptor, tls, &link->stream);
    if (error != ERROR_NONE) {
        link_not_reached(link, error, reason, refused);
        return;
    }
    link->state = LINK_READY;
    link->node->first_address = link->outcome.address;
    link->ready_ms = peers_now_ms(link->peers);
    link->received_ms = link->ready_ms;
    if (peers_are_clients(link->peers))
        client_link_ready(link);
    else
        peer_node_tell(link->node, "");
    stream_pump(link->stream);
}

static void retry_fired(struct timer *timer)
{
    struct link *link = container_of(timer, struct link, retry);
    struct peers *peers = link->peers;
    struct peer_node *node = link->node;
    struct dial_options options = {
        .first_address = node->first_address,
        .node_id = node->node_id,
        .purpose = link->channel == CALL_REPLICA ? PEER_ORDERED : PEER_UNORDERED,
        .address = "",
        .done = dialled,
        .context = link,
        .ret_outcome = &link->outcome,
    };
    char host[PEER_HOST_BYTES];
    bool known = peer_node_locate(node, host, &options.port);
    options.host = host;
    if (!known) {
        link_not_reached(link, ERROR_LEADER_NOT_AVAILABLE, "no node of this id is known", false);
        return;
    }
    if (peers_are_clients(peers))
        client_node_located(node, host, options.port, link);
    link->dial = dial_start(peers, &options);
}

static void link_dial(struct link *link)
{
    ASSERT(link->state == LINK_IDLE);
    link->state = LINK_DIALING;
    link->retry.fire = retry_fired;
    peers_timer_start(link->peers, &link->retry, link->retry_at_ms - peers_now_ms(link->peers));
}

static void logged_in_again(void *context, const struct greeting *greeting)
{
    struct link *link = context;
    enum error error = greeting->failure.code;
    link->greeter = NULL;
    if (error == ERROR_NONE) {
        error = stream_new(link, greeting->descriptor, greeting->tls, &link->stream);
    } else {
        tls_session_free(greeting->tls);
        (void)close(greeting->descriptor);
    }
    /* A broker refuses a token of another user here, and takes it on a new connection. */
    if (error != ERROR_NONE) {
        link_renew(link, false);
        return;
    }
    link->state = LINK_READY;
    link->stream->has_answered = link->stream->has_served = true;
    link->received_ms = peers_now_ms(link->peers);
    link->next_login_ms = link->received_ms + LOGIN_PAUSE_MS;
    link->outcome.lifetime_ms = greeting->lifetime_ms;
    client_link_ready(link);
    stream_pump(link->stream);
}

void link_log_in_again(struct link *link)
{
    ASSERT(link->state == LINK_READY && link->on_way == NULL);
    const struct greeting greeting = {.descriptor = link->stream->descriptor,
                                      .host = link->node->host,
                                      .port = link->node->port,
                                      .is_again = true,
                                      .tls = link->stream->tls,
                                      .sasl_version = link->outcome.sasl_version};
    struct greeter *greeter = greeter_start(link->peers, &greeting, logged_in_again, link);
    stream_release(link->stream);
    link->stream = NULL;
    link_idle(link);
    link->state = LINK_DIALING;
    link->greeter = greeter;
}

/* ---- the connection's end ---- */

/* What the other node can not have seen whole goes again, in its order. */
static void sending_wait_again(struct link *link)
{
    while (!list_empty(&link->sending)) {
        struct outbound *outbound = container_of(link->sending.previous, struct outbound, link);
        list_remove(&outbound->link);
        HASH_DEL(link->on_way, outbound);
        outbound->hh.tbl = NULL;
        outgoing_done(&outbound->outgoing);
        outbound->outgoing = (struct outgoing){0};
        if (outbound->call == NULL)
            outbound_free(outbound);
        else
            list_push(link->waiting.next, &outbound->link); /* A ring: before the first. */
    }
    link->unsent_bytes = 0;
}

static void connection_end(struct link *link, enum error error)
{
    stream_close(link->stream);
    link->stream = NULL;
    link_idle(link);
    sending_wait_again(link);
    struct outbound *outbound;
    struct outbound *next;
    HASH_ITER(hh, link->on_way, outbound, next)
    {
        outbound_end(outbound, error);
    }
    ASSERT(link->on_way == NULL);
}

void link_renew(struct link *link, bool is_wanted)
{
    if (link->state == LINK_READY)
        connection_end(link, ERROR_NETWORK);
    if (link->dial != NULL)
        dial_cancel(link->dial);
    link_idle(link);
    link->retry_delay_ms = 0;
    link->retry_at_ms = 0;
    if (is_wanted || !list_empty(&link->waiting))
        link_dial(link);
}

void link_hurry(struct link *link)
{
    if (link == NULL)
        return;
    link->retry_at_ms = 0;
    if (timer_running(&link->retry))
        peers_timer_start(link->peers, &link->retry, 0);
}

/* Brokers close idle connections, so that is no fault. One that closes each new connection is not
 * dialled in a loop. */
static void client_link_failed(struct link *link, const char *why)
{
    bool was_needed = link->on_way != NULL;
    bool has_served = link->stream->has_served;
    bool has_lasted = peers_now_ms(link->peers) - link->ready_ms >= PEER_RETRY_MS_MAX;
    /* A greeting may have sent nothing, so a proxy without a broker behind it shows only now. */
    if (!link->stream->has_answered)
        link->node->first_address = link->outcome.next_address;
    connection_end(link, ERROR_NETWORK);
    if (has_served && has_lasted)
        link->retry_delay_ms = 0;
    else
        retry_postpone(link);
    if (was_needed)
        peer_node_tell(link->node, why);
    if (!list_empty(&link->waiting))
        link_dial(link);
}

void link_failed(struct link *link, const char *why)
{
    if (link->state != LINK_READY)
        return;
    struct peers *peers = link->peers;
    if (peers_are_clients(peers)) {
        client_link_failed(link, why);
        return;
    }
    if (link->expects_close && link->stream->was_closed) {
        link_renew(link, false);
        return;
    }
    link_lost(link, link->stream->was_closed && link->outcome.is_direct ? PEER_CLOSED : PEER_LOST);
    /* With a reset: a close in order would tell the other node that this process has ended. */
    const struct linger reset = {.l_onoff = 1};
    (void)setsockopt(link->stream->descriptor, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (link->stream->tls != NULL)
        tls_session_abandon(link->stream->tls);
    connection_end(link, ERROR_NETWORK);
    if (peers_now_ms(peers) - link->ready_ms >= PEER_RETRY_MS_MAX)
        link->retry_delay_ms = 0; /* It was of use. */
    peer_node_tell(link->node, why);
    if (link->retry_delay_ms == 0)
        link->retry_at_ms = 0;
    else
        retry_postpone(link);
    if (link->node->node_id >= 0 || !list_empty(&link->waiting))
        link_dial(link);
}

/* ---- calls ---- */

void link_add(struct link *link, struct outbound *outbound)
{
    /* The other node may have joined since, but on this connection it would still see a guest. */
    if (link->state == LINK_READY && link->outcome.is_premature && link_is_unused(link))
        link_renew(link, false);
    outbound->owner = link;
    list_push(&link->waiting, &outbound->link);
    outbound_deadline_start(outbound);
    if (link->state == LINK_IDLE)
        link_dial(link);
    else if (link->state == LINK_READY)
        stream_pump(link->stream);
}

void link_cancel(struct link *link, struct outbound *outbound)
{
    if (outbound->hh.tbl == NULL) {
        outbound_end(outbound, ERROR_INTERRUPTED);
        return;
    }
    struct call *call = outbound->call;
    outbound->call = NULL;
    peers_call_end(link->peers, call, ERROR_INTERRUPTED);
    if (link->lane != 0) /* The broker would go on holding it up. */
        link_renew(link, false);
}

/* A broker that lacks a version of ApiVersions says so in version 0. */
static int16_t answer_version(const struct outbound *outbound, struct slice frame)
{
    bool is_refusal = outbound->api->key == API_API_VERSIONS && frame.size >= 6 &&
                      load_be16(frame.data + 4) == error_to_kafka(ERROR_UNSUPPORTED_VERSION);
    return is_refusal ? 0 : outbound->version;
}

static enum error answer_take(const struct outbound *outbound, struct slice frame,
                              struct arena *arena, void **ret_response)
{
    const struct api *api = outbound->api;
    struct reader reader;
    int32_t correlation_id;
    reader_init(&reader, frame);
    if (api->key == API_METADATA) /* It may list a whole cluster. The arena bounds it. */
        reader.elements_left = UINT32_MAX;
    enum error error = frame_response_decode(&reader, api, outbound->version, &correlation_id);
    if (error != ERROR_NONE)
        return error;
    *ret_response = arena_allocate(arena, api->response.size);
    if (*ret_response == NULL)
        return ERROR_OUT_OF_MEMORY;
    error = api->response.decode(&reader, answer_version(outbound, frame), arena, *ret_response);
    if (error == ERROR_NONE)
        link_throttle_take(outbound->owner, api, outbound->version, *ret_response);
    return error;
}

/* The call has ended, but the throttle in its answer holds for the calls behind it. */
static void answer_drop(struct outbound *outbound, struct slice frame)
{
    struct link *link = outbound->owner;
    if (peers_are_clients(link->peers) && outbound->api->throttle_at >= 0) {
        struct arena arena;
        void *response;
        arena_init(&arena, DROPPED_ARENA_BYTES_MAX);
        (void)answer_take(outbound, frame, &arena, &response); /* No call waits for an error. */
        arena_done(&arena);
    }
    client_link_answered(link, outbound->api);
    outbound_free(outbound);
}

enum error link_answered(struct link *link, struct buffer *buffer, struct slice frame)
{
    if (frame.size < 4)
        return ERROR_MALFORMED;
    int32_t correlation_id = (int32_t)load_be32(frame.data);
    struct outbound *outbound;
    HASH_FIND_INT(link->on_way, &correlation_id, outbound);
    if (outbound == NULL || certainly_not_sent(outbound))
        return ERROR_MALFORMED;
    struct call *call = outbound->call;
    if (call == NULL) {
        answer_drop(outbound, frame);
        return ERROR_NONE;
    }
    void *response = NULL;
    enum error error = answer_take(outbound, frame, &call->arena, &response);
    if (call->ends_lane && link->lane != 0)
        link->is_retiring = true;
    link->expects_close = call->ends_lane && link->channel == CALL_PROBE;
    if (error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY)
        client_link_answered(link, outbound->api);
    if (error == ERROR_NONE) {
        if (!peers_are_clients(link->peers))
            link->retry_delay_ms = 0; /* The node is back, and its next death is found at once. */
        call->response = response;
        call->frame = buffer_ref(buffer);
        if (call->arrived != NULL)
            call->arrived(call);
    }
    outbound_end(outbound, error);
    return error == ERROR_OUT_OF_MEMORY ? ERROR_NONE : error;
}

/* ---- life ---- */

struct link *link_new(struct peer_node *node, enum call_channel channel)
{
    struct link *link = memory_new(sizeof *link);
    link->node = node;
    link->peers = node->peers;
    link->channel = channel;
    list_init(&link->lost_link);
    list_init(&link->lane_link);
    list_init(&link->waiting);
    list_init(&link->sending);
    return link;
}

bool link_is_unused(const struct link *link)
{
    return link->state != LINK_DIALING && list_empty(&link->waiting) && link->on_way == NULL &&
           list_empty(&link->lost_link);
}

void link_free(struct link *link)
{
    if (link->state == LINK_READY)
        connection_end(link, ERROR_CLOSING);
    if (link->dial != NULL)
        dial_cancel(link->dial);
    link_idle(link);
    waiting_end(link, ERROR_CLOSING);
    list_remove(&link->lost_link);
    list_remove(&link->lane_link);
    peers_timer_stop(link->peers, &link->unused);
    memory_free(link);
}
