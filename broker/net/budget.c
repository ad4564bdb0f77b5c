/* SPDX-License-Identifier: Apache-2.0 */
/* Counting the memory of connections, and getting it back. */
#include "net/budget.h"

#include "base/report.h"
#include "secure/tls_session.h"

#include <malloc.h>

enum {
    SLACK_PART =
        8, /* Closing frees this part of the budget, so that it is not needed again at once. */
    TRIM_CONNECTIONS_MIN = 64,
    TRIM_DELAY_MS = 1000,
};

static size_t held_by(const struct connection *connection)
{
    if (!connection->is_client)
        return 0;
    return (connection->partial == NULL ? 0 : connection->partial->capacity) +
           (connection->tls == NULL ? 0 : tls_session_unsent_bytes(connection->tls)) +
           connection->open_bytes + connection->answer_bytes + connection->file_bytes +
           connection->exchange_count * sizeof(struct exchange);
}

void budget_count(struct connection *connection)
{
    size_t before = connection->held_bytes;
    size_t held = held_by(connection);
    if (held == before)
        return;
    struct net *net = connection->loop->net;
    size_t change = held - before; /* Wraps when it shrinks, and the sums wrap back. */
    connection->held_bytes = held;
    connection->loop->held_bytes += change;
    size_t total = atomic_fetch_add(&net->held_bytes, change) + change;
    if (held < before || total <= net->limits.clients_bytes_max)
        return;
    for (uint32_t i = 0; i < net->loop_count; i++)
        loop_post_wake(&net->loops[i]);
}

atomic_size_t *net_clients_bytes(struct net *net, size_t *ret_bytes_max)
{
    *ret_bytes_max = net->limits.clients_bytes_max;
    return &net->held_bytes;
}

bool budget_rations(const struct connection *connection)
{
    const struct net *net = connection->loop->net;
    return connection->is_client &&
           atomic_load(&net->held_bytes) > net->limits.clients_bytes_max / 2;
}

static bool holds_too_much(const struct io_loop *loop, size_t most)
{
    const struct net *net = loop->net;
    return atomic_load(&net->held_bytes) > most && loop->held_bytes > most / net->loop_count;
}

/* Closes connections that hold at least `least`, until all together hold `goal`. */
static void close_large(struct io_loop *loop, size_t least, size_t goal)
{
    list_each_safe(struct connection, connection, &loop->connections, link) {
        if (connection->held_bytes < least || !holds_too_much(loop, goal))
            continue;
        report(REPORT_WARNING, "connection_closed", "",
               "peer=%s bytes=%zu reason=\"clients hold too much memory\" lost=nothing "
               "do=\"raise topicfs.clients.bytes.max\"",
               connection->client_host + 1, connection->held_bytes);
        connection_close(connection);
    }
}

void budget_enforce(struct io_loop *loop)
{
    size_t most = loop->net->limits.clients_bytes_max;
    if (!holds_too_much(loop, most))
        return;
    size_t goal = most - most / SLACK_PART;
    for (size_t least = most / 2; least > 0 && holds_too_much(loop, goal); least /= 2)
        close_large(loop, least, goal);
}

/* By itself the allocator returns only the end of its heap, and any small block pins that. */
static void trim_fired(uv_timer_t *timer)
{
    struct io_loop *loop = timer->data;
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
