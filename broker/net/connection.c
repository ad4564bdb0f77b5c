/* SPDX-License-Identifier: Apache-2.0 */
/* A connection's life: events, backpressure, closing. */
#include "net/connection.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "handle/security/login.h"
#include "net/accept.h"
#include "net/arrival.h"
#include "net/budget.h"
#include "net/displace.h"
#include "net/frames.h"
#include "net/mute.h"
#include "net/order.h"
#include "net/outbox.h"
#include "net/read_line.h"
#include "net/stream.h"
#include "secure/tls_relay.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool door_open(const struct connection *connection)
{
    return connection->door != NULL && connection->door->state == PEER_DOOR_OPEN;
}

/* What comes next is not ours to read. */
static bool becomes_raft(const struct connection *connection)
{
    return door_open(connection) && connection->door->purpose == PEER_RAFT;
}

/* The proof is answered in clear; what follows is not. */
static bool becomes_encrypted(const struct connection *connection)
{
    return door_open(connection) && connection->tls == NULL;
}

bool connection_may_read(const struct connection *connection)
{
    const struct net_limits *limits = &connection->loop->net->limits;
    return connection->state == CONNECTION_OPEN && !connection->peer_finished &&
           connection->open_requests < connection->requests_max &&
           connection->open_bytes < limits->connection_bytes_max &&
           connection->unsent_bytes < limits->connection_bytes_max &&
           connection->exchange_count < connection->requests_max + NET_UNSENT_ANSWERS_MAX &&
           connection->congested_count == 0 &&
           !(connection->is_rationed && connection->exchange_count > 0) &&
           !becomes_raft(connection) && !becomes_encrypted(connection) &&
           !connection->login_under_way && connection->muted_until_ms == 0;
}

static void connection_event(uv_poll_t *poll, int status, int events);

static int events_wanted(const struct connection *connection)
{
    if (connection->greeting)
        return connection->greeting_writes ? UV_WRITABLE : UV_READABLE;
    int wanted = 0;
    if (connection_may_read(connection) && !read_line_unpolls(connection))
        /* Of what is decrypted already the socket does not tell, but it can be written to. */
        wanted = stream_has_more(connection) ? UV_READABLE | UV_WRITABLE : UV_READABLE;
    else if (!connection->peer_finished && !connection->peer_hung_up)
        wanted = UV_DISCONNECT;
    if (connection->send_blocked)
        wanted |= UV_WRITABLE;
    return wanted;
}

/* Asks for the events that matter now; a system call only when they change. */
static void connection_poll(struct connection *connection)
{
    if (connection->state == CONNECTION_CLOSED)
        return;
    budget_count(connection);
    int wanted = events_wanted(connection);
    if (wanted == connection->polled)
        return;
    connection->polled = wanted;
    int refused = wanted == 0 ? uv_poll_stop(&connection->poll)
                              : uv_poll_start(&connection->poll, wanted, connection_event);
    if (refused != 0)
        connection_close(connection);
}

/* ---- ending ---- */

static void connection_free(struct connection *connection)
{
    ASSERT(connection->state == CONNECTION_CLOSED);
    ASSERT(list_empty(&connection->exchanges));
    struct io_loop *loop = connection->loop;
    roster_leave(connection->seat.roster, connection->seat.id);
    budget_connection_free(connection);
    memory_free(connection->door);
    memory_free(connection->principal);
    bool is_watched = connection->login != NULL && connection->login->is_watched;
    if (is_watched)
        monitor_enter(loop->net->monitor);
    login_release(connection->login);
    if (is_watched)
        monitor_leave(loop->net->monitor);
    memory_free(connection);
    loop_connection_gone(loop);
}

void connection_release(struct connection *connection)
{
    ASSERT(connection->holds > 0);
    if (--connection->holds == 0)
        connection_free(connection); /* Last line: it may have been the loop's last. */
}

static void connection_poll_closed(uv_handle_t *handle)
{
    connection_release(handle->data);
}

/* Drops every answer not sent, and requests not started. A load still needs the answers' files. */
static void exchanges_drop(struct connection *connection)
{
    list_each_safe(struct exchange, exchange, &connection->exchanges, link) {
        if (exchange->state == EXCHANGE_STARTED || exchange->is_deferred ||
            (exchange->state == EXCHANGE_ANSWERED && connection->is_loading))
            continue;
        list_remove(&exchange->step);
        connection_drop(connection, exchange);
    }
}

static void trial_end(struct connection *connection)
{
    if (list_empty(&connection->trial))
        return;
    list_remove(&connection->trial);
    connection->loop->trial_count--;
}

static void client_end(struct connection *connection)
{
    if (!connection->is_client)
        return;
    connection->is_client = false;
    budget_count(connection);
    accept_client_gone(connection->listener, connection->peer_key, connection->counted_by_ip);
    connection->counted_by_ip = false;
}

/* CLOSED, but for the socket. */
static void connection_end(struct connection *connection)
{
    connection->state = CONNECTION_CLOSED;
    trial_end(connection);
    connection_mute_end(connection);
    arrival_watch_end(connection);
    read_line_leave(connection);
    list_remove(&connection->link);
    list_remove(&connection->flush);
    buffer_unref(connection->partial);
    connection->partial = NULL;
    client_end(connection);
    tls_session_free(connection->tls);
    connection->tls = NULL;
    uv_close((uv_handle_t *)&connection->poll, connection_poll_closed);
    connection->descriptor = -1;
    exchanges_drop(connection);
    budget_connection_end(connection);
    connection_cancel(connection, true);
    exchanges_disconnect(connection);
}

void connection_close(struct connection *connection)
{
    if (connection->state == CONNECTION_CLOSED)
        return;
    int descriptor = connection->descriptor;
    struct net *net = connection->loop->net;
    if (net->peer_left != NULL && connection_peer(connection) >= 0 && !connection->ends_for_probe) {
        monitor_enter(net->monitor);
        net->peer_left(net->broker, connection_peer(connection),
                       connection->peer_finished && connection->door->is_direct);
        monitor_leave(net->monitor);
    }
    connection_end(connection);
    (void)close(descriptor);
}

/* ---- on trial ---- */

/* The oldest has had the most time to say that it is a node. */
static void trial_begin(struct connection *connection)
{
    struct io_loop *loop = connection->loop;
    uint32_t most = NET_TRIALS_MAX / loop->net->loop_count;
    list_push(&loop->trials, &connection->trial);
    if (++loop->trial_count > (most > 0 ? most : 1))
        connection_close(container_of(loop->trials.next, struct connection, trial));
}

bool connection_admits_client(struct connection *connection)
{
    if (list_empty(&connection->trial))
        return true;
    if (connection->over_rate ||
        !accept_as_client(connection->loop->net, connection->peer_key, &connection->counted_by_ip))
        return false;
    trial_end(connection);
    return true;
}

/* ---- ending, after what is owed ---- */

void connection_finish(struct connection *connection)
{
    if (connection->state != CONNECTION_OPEN)
        return;
    connection->state = CONNECTION_FINISHING;
    buffer_unref(connection->partial);
    connection->partial = NULL;
    connection_flush_later(connection);
}

/* ---- answers ---- */

void connection_flush_later(struct connection *connection)
{
    if (connection->state != CONNECTION_CLOSED && list_empty(&connection->flush))
        list_push(&connection->loop->flushing, &connection->flush);
}

void connection_drop(struct connection *connection, struct exchange *exchange)
{
    ASSERT(connection->exchange_count > 0);
    connection->exchange_count--;
    connection->answer_bytes -= exchange->answer_bytes;
    connection->work_bytes -= exchange->work_bytes;
    connection->loop->produce_bytes -= exchange->produce_bytes;
    list_remove(&exchange->link);
    exchange_free(exchange);
}

/* Before those that are not answered yet. */
static void answer_first(struct connection *connection, struct exchange *exchange)
{
    struct list *at = connection->exchanges.next;
    while (at != &exchange->link &&
           container_of(at, struct exchange, link)->state == EXCHANGE_ANSWERED)
        at = at->next;
    if (at == &exchange->link)
        return;
    list_remove(&exchange->link);
    list_push(at, &exchange->link); /* The list is a ring: behind the one before `at`. */
}

void connection_answered(struct connection *connection, struct exchange *exchange, enum error error)
{
    ASSERT(connection->open_requests > 0);
    connection->open_requests--;
    connection->open_bytes -= exchange->frame_bytes;
    connection->work_bytes -= exchange->work_bytes;
    exchange->work_bytes = 0;
    connection->loop->produce_bytes -= exchange->produce_bytes;
    exchange->produce_bytes = 0;
    connection->congested_count -= exchange->is_congested;
    connection->answer_bytes += exchange->answer_bytes;
    if (connection->state == CONNECTION_CLOSED) {
        connection_drop(connection, exchange);
        return;
    }
    if (connection->unsent_bytes == 0)
        connection->sent_ms = loop_now_ms(connection->loop);
    connection->unsent_bytes += exchange->outgoing.size_bytes;
    if (door_open(connection) && connection->door->purpose == PEER_UNORDERED)
        answer_first(connection, exchange);
    if (error != ERROR_NONE)
        connection_finish(connection);
    connection_flush_later(connection);
}

void connection_loaded(struct connection *connection, enum error error)
{
    connection->is_loading = false;
    connection->sent_ms = loop_now_ms(connection->loop);
    if (connection->state == CONNECTION_CLOSED)
        exchanges_drop(connection);
    else if (error != ERROR_NONE)
        connection_close(connection);
    connection_flush_later(connection);
    connection_release(connection);
}

static void frames_settle(struct connection *connection, enum frames_result result);

/* ---- other nodes ---- */

struct peer_door *connection_door(struct connection *connection)
{
    if (connection->door == NULL) {
        connection->door = memory_new(sizeof *connection->door);
        connection->door_ms = loop_now_ms(connection->loop);
        struct address peer = {.size = sizeof peer.storage};
        if (getpeername(connection->descriptor, (struct sockaddr *)&peer.storage, &peer.size) == 0)
            connection->door->source_port = address_port(&peer);
    }
    return connection->door;
}

int32_t connection_peer(const struct connection *connection)
{
    return door_open(connection) ? connection->door->peer_node_id : PEER_CLIENT;
}

static void peer_report(const struct connection *connection, const char *reason)
{
    char subject[ADDRESS_TEXT_BYTES + 8];
    char text[4 * PEER_REFUSAL_BYTES];
    (void)snprintf(subject, sizeof subject, "peer=%s", connection->client_host + 1);
    report(REPORT_WARNING, "node_refused", subject, "reason=\"%s\" lost=nothing",
           report_escape(reason, strlen(reason), text, sizeof text));
}

void connection_door_moved(struct connection *connection)
{
    struct peer_door *door = connection->door;
    if (door->refusal[0] != '\0') {
        peer_report(connection, door->refusal);
        stream_audit_refusal(connection, "NodeHandshake");
    }
    if (door->state != PEER_DOOR_OPEN || connection->state == CONNECTION_CLOSED)
        return;
    trial_end(connection);
    client_end(connection);
    connection->requests_max = NET_PEER_REQUESTS_MAX;
    int timeout_ms = NET_PEER_SEND_TIMEOUT_MS;
    (void)setsockopt(connection->descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms,
                     sizeof timeout_ms);
    int unbounded = 0; /* Whatever it was as one of many clients. */
    (void)setsockopt(connection->descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unbounded,
                     sizeof unbounded);
}

/* ---- users ---- */

bool connection_is_known(const struct connection *connection)
{
    const struct login *login = connection->login;
    if (door_open(connection))
        return true;
    if (connection->listener->nodes_only || connection->is_node)
        return false;
    return login == NULL || (!connection->login_under_way && login->state == LOGIN_DONE);
}

void connection_login_moved(struct connection *connection)
{
    struct login *login = connection->login;
    connection->login_under_way = false;
    if (login->refusal[0] == '\0')
        return;
    char subject[ADDRESS_TEXT_BYTES + 8];
    char text[4 * LOGIN_REFUSAL_BYTES];
    (void)snprintf(subject, sizeof subject, "peer=%s", connection->client_host + 1);
    report(REPORT_WARNING, "login_refused", subject, "reason=\"%s\" lost=nothing",
           report_escape(login->refusal, strlen(login->refusal), text, sizeof text));
    login->refusal[0] = '\0';
}

/* The answer to the proof is with the system: nothing of the stream is ours any more. */
static void raft_hand_over(struct connection *connection)
{
    struct net *net = connection->loop->net;
    if (connection->partial != NULL || net->raft_accepted == NULL) {
        peer_report(connection, net->raft_accepted == NULL ? "this node takes no Raft connections"
                                                           : "it sent more than its proof");
        connection_close(connection);
        return;
    }
    int descriptor = connection->descriptor;
    struct tls_session *tls = connection->tls;
    connection->tls = NULL;
    connection_end(connection);
    if (tls != NULL)
        descriptor = tls_relay_start(tls, descriptor);
    if (descriptor >= 0)
        net->raft_accepted(net->raft_context, descriptor, connection->door->peer_node_id,
                           connection->door->address);
}

/* The answer to the proof is with the system: the other node begins TLS now. */
static void encryption_begin(struct connection *connection)
{
    if (connection->partial == NULL)
        connection->tls = tls_session_new_for_node(
            PEER_ANSWERING, connection->door->token, connection->door->secret,
            connection->door->certificates, connection->descriptor);
    if (connection->tls == NULL) {
        connection_close(connection);
        return;
    }
    connection->greeting = true;
    connection->active_ms = loop_now_ms(connection->loop);
    connection_poll(connection);
}

void connection_flush(struct connection *connection)
{
    if (connection->state == CONNECTION_CLOSED)
        return;
    if (!connection->send_blocked && outbox_send(connection) != ERROR_NONE) {
        connection_close(connection);
        return;
    }
    if (connection->state == CONNECTION_FINISHING && list_empty(&connection->exchanges)) {
        connection_close(connection);
        return;
    }
    if (becomes_encrypted(connection) && list_empty(&connection->exchanges)) {
        encryption_begin(connection);
        return;
    }
    if (becomes_raft(connection) && !connection->greeting && list_empty(&connection->exchanges)) {
        raft_hand_over(connection);
        return;
    }
    /* Only here may rationing end: the frames that waited are taken before more is read. */
    connection->is_rationed = budget_rations(connection);
    if (connection->partial != NULL && connection_may_read(connection))
        frames_settle(connection, frames_resume(connection));
    connection_poll(connection);
}

/* ---- reading ---- */

static void frames_settle(struct connection *connection, enum frames_result result)
{
    if (connection->state == CONNECTION_CLOSED)
        return;
    switch (result) {
    case FRAMES_MORE:
        break;
    case FRAMES_DAMAGED:
        connection_cancel(connection, false);
        connection_finish(connection);
        break;
    case FRAMES_FINISHED:
        connection->peer_finished = true;
        connection_cancel(connection, false);
        connection_finish(connection);
        break;
    case FRAMES_FAILED:
        connection_close(connection);
        break;
    }
}

static void event_end(struct connection *connection)
{
    budget_enforce(connection->loop);
    loop_settle(connection->loop);
    connection_poll(connection);
}

void connection_read(struct connection *connection)
{
    connection->is_rationed |= budget_rations(connection);
    if (connection_may_read(connection)) {
        enum frames_result result = frames_read(connection);
        loop_settle(connection->loop); /* What came before the end is still asked for. */
        frames_settle(connection, result);
    }
    event_end(connection);
}

static void connection_event(uv_poll_t *poll, int status, int events)
{
    struct connection *connection = poll->data;
    struct io_loop *loop = connection->loop;
    if (status < 0) {
        connection_close(connection);
        loop_settle(loop);
        return;
    }
    if (connection->greeting) {
        if (stream_greet(connection))
            connection_flush_later(connection); /* Raft's is handed over there. */
        loop_settle(loop);
        connection_poll(connection);
        return;
    }
    if ((events & UV_WRITABLE) != 0) {
        connection->send_blocked = false;
        connection_flush_later(connection);
        loop_settle(loop);
    }
    if (((events & UV_READABLE) != 0 || stream_has_more(connection)) &&
        connection_may_read(connection) && !read_line_holds(connection)) {
        connection_read(connection);
        return;
    }
    if ((events & UV_DISCONNECT) != 0 && connection->state != CONNECTION_CLOSED) {
        /* It sends no more; what it sent before is read when there is room again. */
        connection->peer_hung_up = true;
        connection_cancel(connection, false);
    }
    event_end(connection);
}

static void login_revoked(void *loop)
{
    loop_post_revoked(loop);
}

static void login_make(struct io_loop *loop, struct connection *connection,
                       const struct net_listener *listener)
{
    if (!listener_protocol_has_sasl(listener->protocol))
        return;
    connection->login = memory_new(sizeof *connection->login);
    connection->login->encrypted = listener_protocol_has_tls(listener->protocol);
    connection->login->oauth = listener->oauth;
    connection->login->gssapi = listener->gssapi;
    connection->login->revoked = login_revoked;
    connection->login->context = loop;
}

void connection_open(struct io_loop *loop, struct accepted *accepted)
{
    /* The newcomer may be a node, which its trial shows. */
    if (accepted->displaces && !displace(loop, accepted) && !accepted_put_on_trial(accepted)) {
        accepted_refuse(accepted);
        return;
    }
    struct connection *connection = memory_new(sizeof *connection);
    struct tls_context *tls = accepted->listener->tls;
    if (tls != NULL)
        connection->tls = tls_session_new(tls, accepted->descriptor);
    if ((tls != NULL && connection->tls == NULL) ||

        uv_poll_init(&loop->uv, &connection->poll, accepted->descriptor) != 0) {
        tls_session_free(connection->tls);
        memory_free(connection);
        accepted_refuse(accepted);
        return;
    }
    login_make(loop, connection, accepted->listener);
    connection->greeting = tls != NULL;
    connection->loop = loop;
    connection->listener = accepted->listener;
    connection->poll.data = connection;
    connection->descriptor = accepted->descriptor;
    connection->holds = 1;
    connection->id = atomic_fetch_add(&loop->net->connection_ids, 1) + 1;
    address_key(&accepted->peer, connection->peer_key);
    connection->client_host[0] = '/';
    address_text(&accepted->peer, connection->client_host + 1);
    memcpy(connection->local_host, accepted->local_host, sizeof connection->local_host);
    list_init(&connection->link);
    list_init(&connection->flush);
    list_init(&connection->trial);
    list_init(&connection->muted);
    list_init(&connection->watched);
    list_init(&connection->exchanges);
    list_init(&connection->held);
    connection->active_ms = loop_now_ms(loop);
    connection->login_ms = connection->active_ms;
    connection->requests_max = loop->net->limits.connection_requests_max;
    connection->is_client = true;
    connection->counted_by_ip = accepted->counted_by_ip;
    connection->over_rate = accepted->over_rate;
    connection->has_user = accepted->has_user;
    connection->user = accepted->user;
    connection->verdict = accepted->has_user ? ADMISSION_PENDING : ADMISSION_GRANTED;
    bool on_trial = accepted->on_trial;
    memory_free(accepted);
    budget_connection_open(connection);
    loop_connection_added(loop, connection);
    connection_poll(connection);
    if (on_trial && connection->state == CONNECTION_OPEN)
        trial_begin(connection);
}
