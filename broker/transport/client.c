/* SPDX-License-Identifier: Apache-2.0 */
/* Where the links of a Kafka client differ from those between nodes: lanes, logins that are refused
 * or expire, brokers that move, and slow networks.
 *
 *   READY --the login gets old--> calls wait, in their order --the last response--> next login
 *         --the broker has moved--> calls wait --the last response--> closed, and dialled again */
#include "base/backoff.h"
#include "base/byteorder.h"
#include "transport/state.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
    REFUSAL_MS_MIN = 250,
    REFUSAL_MS_MAX = 10000,
    LOCATE_MS = 1000,      /* A broker that is in use is looked up so often. */
    QUIET_MS = 1000,       /* A connection that was idle so long is checked before it is used. */
    WATCHDOG_TIMEOUTS = 6, /* A silence of so many attempt timeouts is death, whatever waits. */
    LARGE_REQUEST_BYTES = 16 * 1024, /* It may take long to arrive. */
};

/* ---- retiring, and old logins ---- */

static void link_retire(struct link *link)
{
    link->is_retiring = true;
    if (link->on_way != NULL)
        return;
    /* A connection that was used is replaced at once, so that the next call waits for no login. */
    link_renew(link, link->lane == 0 && link->stream->has_served);
}

/* The connection has to stay, because a share session and its locks end with it. */
static void login_renew(struct link *link)
{
    int64_t pause_ms =
        MAX(link->next_login_ms, link->throttle.until_ms) - peers_now_ms(link->peers);
    link->is_login_old = true;
    /* A broker keeps an idle connection whose login has ended, so that one waits for a call. */
    if (link->on_way != NULL || (!link->was_used && list_empty(&link->waiting)))
        return;
    if (pause_ms > 0)
        peers_timer_start(link->peers, &link->expiry, pause_ms);
    else
        link_log_in_again(link);
}

static void expiry_fired(struct timer *timer)
{
    struct link *link = container_of(timer, struct link, expiry);
    if (link->is_retiring)
        link_retire(link);
    else
        login_renew(link);
}

void client_link_ready(struct link *link)
{
    link->node->refusal_delay_ms = 0;
    link->node->refused_until_ms = 0;
    link->was_used = false;
    link->expiry.fire = expiry_fired;
    /* The last fifth is for requests that the broker reads late. */
    int64_t lifetime_ms = link->outcome.lifetime_ms;
    if (lifetime_ms > 0 && lifetime_ms < INT64_MAX / 2)
        peers_timer_start(link->peers, &link->expiry, lifetime_ms - lifetime_ms / 5);
}

void client_link_answered(struct link *link, const struct api *api)
{
    struct stream *stream = link->stream;
    if (!peers_are_clients(link->peers))
        return;
    bool is_news = !stream->has_answered || link->node->reason[0] != '\0';
    stream->has_answered = true;
    stream->has_served = stream->has_served || api->key != API_API_VERSIONS;
    if (is_news)
        peer_node_tell(link->node, "");
    link->was_used = true;
    if (link->is_retiring ||
        link->is_login_old) /* The stream is in use here, so a timer goes on. */
        peers_timer_start(link->peers, &link->expiry, 0);
    if (link->lane != 0)
        peers_timer_start(link->peers, &link->unused, link->peers->options.client.lane_idle_ms);
}

/* ---- addresses ---- */

static void link_move(struct link *link, const struct link *dialling)
{
    if (link == NULL || link == dialling)
        return;
    if (link->state == LINK_READY)
        link_retire(link);
    else
        link_renew(link, false);
}

void client_node_located(struct peer_node *node, const char *host, uint16_t port,
                         const struct link *dialling)
{
    node->located_ms = peers_now_ms(node->peers);
    if (node->port == port && strcmp(node->host, host) == 0)
        return;
    (void)snprintf(node->host, sizeof node->host, "%s", host);
    node->port = port;
    node->refused_until_ms = 0;
    for (size_t i = 0; i < CALL_CHANNELS; i++)
        link_move(node->links[i], dialling);
    list_each(struct link, other, &node->lanes, lane_link)
        link_move(other, dialling);
}

/* A connection to the old address may stay open, and lead to another broker by now. */
static void address_follow(struct peer_node *node)
{
    char host[PEER_HOST_BYTES];
    uint16_t port;
    if (peers_now_ms(node->peers) - node->located_ms >= LOCATE_MS &&
        peer_node_locate(node, host, &port))
        client_node_located(node, host, port, NULL);
}

/* ---- lanes ---- */

static void unused_fired(struct timer *timer)
{
    struct link *link = container_of(timer, struct link, unused);
    if (link_is_unused(link))
        link_free(link);
    else
        peers_timer_start(link->peers, timer, link->peers->options.client.lane_idle_ms);
}

/* Closing a connection may end a share session, so lanes without one go first. */
static bool lane_goes_before(const struct link *link, const struct link *other)
{
    if (other == NULL || link->state != other->state)
        return other == NULL || link->state == LINK_IDLE;
    return link->received_ms < other->received_ms;
}

static enum error lanes_full(struct peer_node *node)
{
    char reason[PEER_REASON_BYTES];
    (void)snprintf(reason, sizeof reason,
                   "%d requests wait there on connections of their own, which is the limit",
                   PEER_LANES_MAX);
    peer_node_tell(node, reason);
    return ERROR_TOO_MANY_OPEN_FILES;
}

static enum error lane_find(struct peer_node *node, const struct call *call, struct link **ret_link)
{
    struct link *spare = NULL;
    uint32_t count = 0;
    list_each(struct link, link, &node->lanes, lane_link) {
        if (link->channel != call->channel)
            continue;
        if (link->lane == call->lane) {
            *ret_link = link;
            return ERROR_NONE;
        }
        count++;
        if (link_is_unused(link) && lane_goes_before(link, spare))
            spare = link;
    }
    if (count >= PEER_LANES_MAX && spare == NULL)
        return lanes_full(node);
    if (count >= PEER_LANES_MAX)
        link_free(spare);
    struct link *link = link_new(node, call->channel);
    link->lane = call->lane;
    link->unused.fire = unused_fired;
    peers_timer_start(node->peers, &link->unused, node->peers->options.client.lane_idle_ms);
    list_push(&node->lanes, &link->lane_link);
    *ret_link = link;
    return ERROR_NONE;
}

/* ---- calls ---- */

void client_link_refused(struct link *link)
{
    struct peer_node *node = link->node;
    int64_t now_ms = peers_now_ms(link->peers);
    if (now_ms < node->refused_until_ms) /* Links that were dialled together count once. */
        return;
    node->refusal_delay_ms = backoff_next(node->refusal_delay_ms, REFUSAL_MS_MIN, REFUSAL_MS_MAX);
    node->refused_until_ms = now_ms + node->refusal_delay_ms;
}

enum error client_link_find(struct peer_node *node, const struct call *call, struct link **ret_link)
{
    address_follow(node);
    enum error error = call->lane == 0 ? ERROR_NONE : lane_find(node, call, ret_link);
    if (error != ERROR_NONE)
        return error;
    struct link *link = *ret_link;
    int64_t now_ms = peers_now_ms(node->peers);
    /* The broker may have closed it while this process was stopped, or a moment ago. */
    if (link->state == LINK_READY && link->on_way == NULL && now_ms - link->received_ms >= QUIET_MS)
        stream_receive(link->stream);
    if (link->is_login_old)
        peers_timer_start(node->peers, &link->expiry, 0);
    bool is_refused = link->state == LINK_IDLE && now_ms < node->refused_until_ms;
    return is_refused ? ERROR_SASL_AUTHENTICATION_FAILED : ERROR_NONE;
}

/* Responses come in order, so only the oldest request counts: a stopped broker's system goes on
 * acknowledging the later ones. */
static int64_t progress_ms(struct link *link)
{
    const struct outbound *oldest = link->on_way;
    struct stream *stream = link->stream;
    if (oldest->end_position - oldest->start_position >= LARGE_REQUEST_BYTES) {
        uint64_t delivered = stream_delivered(stream);
        if (delivered > oldest->end_position)
            delivered = oldest->end_position;
        if (delivered > stream->delivered_bytes) {
            stream->delivered_bytes = delivered;
            link->received_ms = peers_now_ms(link->peers);
        }
    }
    int64_t moved_ms = MAX(link->received_ms, oldest->sent_ms);
    return MAX(moved_ms, link->throttle.until_ms);
}

void client_link_overdue(struct link *link, struct outbound *outbound)
{
    struct peers *peers = link->peers;
    int64_t left_ms = progress_ms(link) + peers->options.attempt_timeout_ms - peers_now_ms(peers);
    if (left_ms <= 0)
        link_failed(link, "it does not answer");
    else if (link->lane != 0)
        link_renew(link, false);
    else
        peers_timer_start(peers, &outbound->deadline, left_ms);
}

static void watchdog_fired(struct timer *timer)
{
    struct link *link = container_of(timer, struct link, watchdog);
    struct peers *peers = link->peers;
    stream_receive(link->stream); /* SO_RCVLOWAT may hide bytes that have come. */
    if (link->on_way == NULL)
        return;
    int64_t left_ms = progress_ms(link) + WATCHDOG_TIMEOUTS * peers->options.attempt_timeout_ms -
                      peers_now_ms(peers);
    if (left_ms <= 0)
        link_failed(link, "it does not answer");
    else
        peers_timer_start(peers, timer, left_ms);
}

void client_link_asked(struct link *link)
{
    struct peers *peers = link->peers;
    if (!peers_are_clients(peers) || link->lane != 0 || timer_running(&link->watchdog))
        return;
    link->watchdog.fire = watchdog_fired;
    peers_timer_start(peers, &link->watchdog,
                      WATCHDOG_TIMEOUTS * peers->options.attempt_timeout_ms);
}

/* ---- words ---- */

const char *client_closed_reason(const struct stream *stream, const char *why)
{
    /* The end of a long wait has other causes, and so has that of a later connection. */
    const struct link *link = stream->owner;
    if (!peers_are_clients(stream->peers) || stream->has_served || link->lane != 0 ||
        peers_now_ms(stream->peers) - link->ready_ms >= stream->peers->options.attempt_timeout_ms)
        return why;
    if (stream->tls != NULL || stream->has_answered)
        return "it closed the connection at the first request: it is stopping, or it wants a SASL "
               "login (security.protocol)";
    return "it closed the connection at the first request: it is stopping, it wants TLS or a SASL "
           "login (security.protocol), it serves only nodes, or it is no Kafka broker";
}

const char *client_garbage_reason(const struct stream *stream, const uint8_t *size_bytes)
{
    enum { TLS_ALERT = 0x1503, TLS_HANDSHAKE = 0x1603 };
    if (!peers_are_clients(stream->peers))
        return NULL;
    if (stream->has_answered)
        return size_bytes == NULL ? "it sent a response that cannot be decoded" : NULL;
    uint16_t start = size_bytes == NULL ? 0 : load_be16(size_bytes);
    if (start == TLS_ALERT || start == TLS_HANDSHAKE)
        return "it speaks TLS: set security.protocol to SSL or SASL_SSL";
    if (size_bytes != NULL && memcmp(size_bytes, "HTTP", 4) == 0)
        return "it speaks HTTP, and is no Kafka broker";
    return "its response is not Kafka's: it may be no Kafka broker";
}
