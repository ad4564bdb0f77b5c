/* SPDX-License-Identifier: Apache-2.0 */
/* Counting the memory of connections, and getting it back. */
#include "net/budget.h"

#include "base/account.h"
#include "base/arena_bytes.h"
#include "base/numbers.h"
#include "base/report.h"
#include "handle/security/login.h"
#include "record/codec_turn.h"
#include "secure/tls_session.h"

#include <malloc.h>

enum {
    SLACK_PART =
        8, /* Closing frees this part of the budget, so that it is not needed again at once. */
    TRIM_CONNECTIONS_MIN = 64,
    TRIM_DELAY_MS = 1000,
    REVIEW_MS = 20,
    CONNECTIONS_PART = 128,     /* Connections always get this part of the memory limit. */
    BUDGET_BYTES_MIN = 2 << 20, /* Small clients go on, whatever the account says. */
    ARENA_ROOM_MIN = 256 << 10,
    COUNT_BYTES_MIN = 32 << 10, /* A smaller request is counted at the end of the loop's turn. */
    SOCKET_BYTES = 14 << 10,    /* The kernel's structures, and a few packets in its buffers. */
    TLS_BYTES = 48 << 10,       /* OpenSSL's state, during the handshake or with two records. */
};

/* ---- connections ---- */

size_t budget_connection_bytes(const struct net_listener *listener)
{
    return sizeof(struct connection) + SOCKET_BYTES + (listener->tls == NULL ? 0 : TLS_BYTES) +
           (listener_protocol_has_sasl(listener->protocol) ? sizeof(struct login) : 0);
}

/* Deletions and loads can take a full node above its ceiling for a moment. An operator's tool must
 * still get its connections then. */
bool budget_admits_connection(const struct net_listener *listener)
{
    size_t bytes = budget_connection_bytes(listener);
    return account_admits(ACCOUNT_CONNECTIONS, bytes) ||
           (int64_t)(account_held(ACCOUNT_CONNECTIONS) + bytes) <=
               account_look().limit_bytes / CONNECTIONS_PART;
}

void budget_connection_open(struct connection *connection)
{
    account_set(ACCOUNT_CONNECTIONS, &connection->own_bytes,
                budget_connection_bytes(connection->listener));
}

void budget_connection_end(struct connection *connection)
{
    account_set(ACCOUNT_REPLICATION, &connection->node_bytes, 0);
    account_set(ACCOUNT_CONNECTIONS, &connection->own_bytes,
                sizeof *connection + connection->open_bytes + connection->work_bytes);
}

void budget_connection_free(struct connection *connection)
{
    account_set(ACCOUNT_CONNECTIONS, &connection->own_bytes, 0);
}

/* ---- requests and answers ---- */

/* The largest request may pass the share, as long as it leaves some memory free. */
static size_t memory_bound(const struct net *net)
{
    int64_t share = smaller((int64_t)account_share(ACCOUNT_REQUESTS), INT64_MAX / 2);
    int64_t request = net->limits.request_bytes_max;
    int64_t most = larger(share, smaller(request + request / SLACK_PART, share + share / 2));
    return (size_t)larger(most, BUDGET_BYTES_MIN);
}

static size_t within_setting(const struct net *net, size_t bytes)
{
    return net->limits.clients_bytes_max < bytes ? net->limits.clients_bytes_max : bytes;
}

static void review(struct io_loop *loop)
{
    loop->memory_bytes_max = memory_bound(loop->net);
    loop->reviewed_ms = loop_now_ms(loop);
}

static size_t budget_of(struct io_loop *loop)
{
    if (loop_now_ms(loop) - loop->reviewed_ms >= REVIEW_MS || loop->memory_bytes_max == 0)
        review(loop);
    return within_setting(loop->net, loop->memory_bytes_max);
}

static size_t held_by(const struct connection *connection)
{
    return (connection->partial == NULL ? 0 : connection->partial->capacity) +
           (connection->tls == NULL ? 0 : tls_session_unsent_bytes(connection->tls)) +
           connection->open_bytes + connection->answer_bytes + connection->file_bytes +
           connection->work_bytes +
           connection->exchange_count * (sizeof(struct exchange) + ARENA_BLOCK_BYTES);
}

void budget_count(struct connection *connection)
{
    size_t before = connection->held_bytes;
    size_t held = connection->is_client ? held_by(connection) : 0;
    if (!connection->is_client && connection->state != CONNECTION_CLOSED)
        account_follow(ACCOUNT_REPLICATION, &connection->node_bytes, held_by(connection));
    if (held == before)
        return;
    struct net *net = connection->loop->net;
    size_t change = held - before; /* Wraps when it shrinks, and the sums wrap back. */
    connection->held_bytes = held;
    connection->loop->held_bytes += change;
    account_follow(ACCOUNT_REQUESTS, &connection->loop->counted_bytes,
                   connection->loop->held_bytes);
    size_t total = atomic_fetch_add(&net->held_bytes, change) + change;
    if (held < before || total <= budget_of(connection->loop))
        return;
    for (uint32_t i = 0; i < net->loop_count; i++)
        loop_post_wake(&net->loops[i]);
}

void budget_count_request(struct exchange *exchange)
{
    struct connection *connection = exchange->connection;
    size_t before = exchange->work_bytes;
    exchange->work_bytes = exchange->slack_bytes + arena_bytes(&exchange->request.arena);
    connection->work_bytes += exchange->work_bytes - before;
    if (exchange->work_bytes >= before + COUNT_BYTES_MIN)
        budget_count(connection);
}

void budget_limit_arena(struct exchange *exchange)
{
    struct io_loop *loop = exchange->loop;
    struct arena *arena = &exchange->request.arena;
    if (connection_peer(exchange->connection) != PEER_CLIENT)
        return;
    (void)budget_of(loop);
    size_t most = loop->memory_bytes_max;
    size_t limit = arena->used_bytes + (loop->held_bytes > most ? ARENA_ROOM_MIN : most / 2);
    arena->limit_bytes = limit < REQUEST_ARENA_BYTES_MAX ? limit : REQUEST_ARENA_BYTES_MAX;
}

static void closing_report(const struct connection *connection, size_t bytes, bool is_configured)
{
    char reason[ACCOUNT_TEXT_BYTES] = "clients hold too much memory";
    if (!is_configured)
        (void)account_refuse(ACCOUNT_REQUESTS, reason);
    report(REPORT_WARNING, "connection_closed", "",
           "peer=%s bytes=%zu reason=\"%s\" lost=nothing do=\"raise %s\"",
           connection->client_host + 1, bytes, reason,
           is_configured ? "topicfs.clients.bytes.max" : "the memory limit");
}

void budget_request_failed(const struct exchange *exchange)
{
    const struct arena *arena = &exchange->request.arena;
    if (arena->limit_bytes < REQUEST_ARENA_BYTES_MAX)
        closing_report(exchange->connection, arena->used_bytes, false);
}

atomic_size_t *net_clients_bytes(struct net *net)
{
    return &net->held_bytes;
}

size_t net_clients_bytes_max(const struct net *net)
{
    return within_setting(net, memory_bound(net));
}

bool budget_rations(const struct connection *connection)
{
    const struct net *net = connection->loop->net;
    return connection->is_client && atomic_load(&net->held_bytes) > budget_of(connection->loop) / 2;
}

/* The requests of closed connections are not in `held_bytes`, but still wait for the disk. */
bool budget_defers_produce(const struct connection *connection, size_t bytes)
{
    struct io_loop *loop = connection->loop;
    size_t quarter = budget_of(loop) / 4;
    if (!connection->is_client || loop->produce_bytes <= quarter / loop->net->loop_count)
        return false;
    return atomic_load(&loop->net->held_bytes) + bytes > 3 * quarter ||
           loop->produce_bytes > 3 * quarter;
}

/* Closing frees no Produce that is under way, and budget_defers_produce bounds those. They count
 * half, so that a share that falls a little does not close the producers that wait. */
static bool holds_too_much(const struct io_loop *loop, size_t most)
{
    const struct net *net = loop->net;
    size_t spared = (size_t)smaller((int64_t)loop->produce_bytes, (int64_t)most) / 2;
    return atomic_load(&net->held_bytes) > most &&
           loop->held_bytes > most / net->loop_count + spared;
}

/* Closes connections that hold at least `least`, until all together hold `goal`. */
static void close_large(struct io_loop *loop, size_t least, size_t goal)
{
    list_each_safe(struct connection, connection, &loop->connections, link) {
        if (connection->held_bytes < least || !holds_too_much(loop, goal))
            continue;
        closing_report(connection, connection->held_bytes,
                       loop->net->limits.clients_bytes_max <= loop->memory_bytes_max);
        connection_close(connection);
    }
}

void budget_enforce(struct io_loop *loop)
{
    if (!holds_too_much(loop, budget_of(loop)))
        return;
    review(loop); /* Freed pages may have made the share look smaller. */
    size_t most = budget_of(loop);
    if (!holds_too_much(loop, most))
        return;
    size_t goal = most - most / SLACK_PART;
    for (size_t least = most / 2; least > 0 && holds_too_much(loop, goal); least /= 2)
        close_large(loop, least, goal);
}

/* ---- giving back ---- */

bool budget_keeps_spare(struct io_loop *loop, size_t spare_bytes)
{
    (void)budget_of(loop);
    return spare_bytes <= loop->memory_bytes_max / SLACK_PART / loop->net->loop_count;
}

void budget_sweep(struct io_loop *loop)
{
    budget_enforce(loop);
    codec_context_trim(&loop->codecs);
    zstd_decoders_trim();
    if (loop->net->broker != NULL)
        roster_trim(loop->net->broker->roster);
}

/* By itself the allocator returns only the end of its heap, and any small block pins that. */
static void trim_fired(uv_timer_t *timer)
{
    struct io_loop *loop = timer->data;
    /* The last connections of a crowd may close after this, and be too few to cause a trim. */
    if (loop->connection_peak > 2 * loop->connection_count)
        (void)uv_timer_start(timer, trim_fired, TRIM_DELAY_MS, 0);
    loop->connection_peak = loop->connection_count;
    (void)malloc_trim(0);
}

void budget_connections_changed(struct io_loop *loop)
{
    if (loop->connection_count > loop->connection_peak)
        loop->connection_peak = loop->connection_count;
    uint32_t gone = loop->connection_peak - loop->connection_count;
    if (gone >= TRIM_CONNECTIONS_MIN && gone >= loop->connection_count &&
        !uv_is_active((uv_handle_t *)&loop->trim))
        (void)uv_timer_start(&loop->trim, trim_fired, TRIM_DELAY_MS, 0);
}
