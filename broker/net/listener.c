/* SPDX-License-Identifier: Apache-2.0 */
/* The port as a whole: opening, starting, closing. */
#include "net/listener.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "net/accept.h"
#include "net/loop.h"

static void limits_check(const struct net_limits *limits)
{
    ASSERT(limits->io_threads > 0);
    ASSERT(limits->request_bytes_max > 0);
    ASSERT(limits->connection_rate_max > 0);
    ASSERT(limits->connection_requests_max > 0);
    ASSERT(limits->receive_timeout_ms > 0);
    ASSERT(limits->send_timeout_ms > 0);
}

/* kcat gives up at the first address of localhost that refuses it. Nobody asked for this address:
 * if it is taken, or IPv6 is off, the node does without. */
static void other_localhost_open(struct net *net, const struct net_listener *first,
                                 struct net_listener_options options)
{
    struct net_listener *other = &net->listeners[net->listener_count];
    options.host = address_other_localhost(&first->address);
    options.port = address_port(&first->address);
    if (options.host == NULL)
        return;
    *other =
        (struct net_listener){.descriptor = -1, .stands_for = &first->address, .use = first->use};
    if (listener_open(net, other, &options, NULL) == ERROR_NONE)
        net->listener_count++;
    else
        listener_close(other);
}

static enum error net_fill(struct net *net, const struct net_options *options,
                           struct failure *failure)
{
    enum error error = peers_init(&net->peers);
    if (error != ERROR_NONE)
        return error;
    net->listeners =
        memory_allocate_array(2 * (size_t)options->listener_count, sizeof net->listeners[0]);
    net->loops = memory_allocate_array((size_t)options->limits.io_threads, sizeof net->loops[0]);
    if (net->listeners == NULL || net->loops == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < options->listener_count; i++)
        net->listeners[i].descriptor = -1;
    net->listener_count = options->listener_count;
    net->loop_count = (uint32_t)options->limits.io_threads;
    for (uint32_t i = 0; i < net->listener_count; i++) {
        const struct net_listener_options *wanted = &options->listeners[i];
        error = listener_open(net, &net->listeners[i], wanted, failure);
        if (error != ERROR_NONE)
            return failure_at(failure, error, "listen on %s://%s:%u", wanted->name, wanted->host,
                              wanted->port);
    }
    for (uint32_t i = 0; i < options->listener_count; i++) {
        if (options->listeners[i].is_localhost)
            other_localhost_open(net, &net->listeners[i], options->listeners[i]);
    }
    for (uint32_t i = 0; i < net->loop_count; i++) {
        error = loop_init(&net->loops[i], net, i);
        if (error != ERROR_NONE)
            return failure_at(failure, error, "make an io loop");
    }
    return ERROR_NONE;
}

enum error net_open(const struct net_options *options, struct net **ret_net,
                    struct failure *failure)
{
    limits_check(&options->limits);
    struct net *net = memory_new(sizeof *net);
    net->monitor = options->monitor;
    net->broker = options->broker;
    net->handler = options->handler;
    net->admission = options->admission;
    net->limits = options->limits;
    atomic_init(&net->connections_max, accept_clients_max(options->limits.connections_max));
    atomic_init(&net->connections_per_ip_max, options->limits.connections_per_ip_max);
    atomic_init(&net->holds_clients, options->holds_clients);
    net->peer_left = options->peer_left;
    net->answers_late = options->answers_late;
    net->raft_accepted = options->raft_accepted;
    net->rate_paid_ns = INT64_MIN;
    net->raft_context = options->raft_context;
    enum error error = net_fill(net, options, failure);
    if (error != ERROR_NONE) {
        net_free(net);
        return failure_at(failure, error, "open the port");
    }
    *ret_net = net;
    return ERROR_NONE;
}

uint16_t net_port(const struct net *net, uint32_t listener)
{
    ASSERT(listener < net->listener_count);
    return address_port(&net->listeners[listener].address);
}

bool net_is_loopback(const struct net *net, uint32_t listener)
{
    ASSERT(listener < net->listener_count);
    return address_is_loopback(&net->listeners[listener].address);
}

static void closed_ignored(void *context)
{
    (void)context;
}

enum error net_start(struct net *net, struct failure *failure)
{
    enum error error = accept_start(net);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "start the port");
    atomic_store(&net->loops_running, net->loop_count);
    for (uint32_t i = 0; i < net->loop_count; i++) {
        error = loop_start(&net->loops[i], failure);
        if (error != ERROR_NONE) {
            net_close(net, 0, closed_ignored, NULL);
            return error;
        }
    }
    return ERROR_NONE;
}

uint32_t net_connection_count(const struct net *net)
{
    return atomic_load(&net->connection_count);
}

void net_release_clients(struct net *net)
{
    atomic_store(&net->holds_clients, false);
    for (uint32_t i = 0; i < net->loop_count; i++)
        loop_post_wake(&net->loops[i]);
}

void net_close(struct net *net, int64_t grace_ms, void (*closed)(void *context), void *context)
{
    net->grace_ms = grace_ms;
    net->closed = closed;
    net->closed_context = context;
    loop_post_closing(&net->loops[0]);
}

void net_free(struct net *net)
{
    if (net == NULL)
        return;
    if (net->loops != NULL) {
        for (uint32_t i = 0; i < net->loop_count; i++)
            loop_done(&net->loops[i]);
    }
    if (net->listeners != NULL) {
        for (uint32_t i = 0; i < net->listener_count; i++)
            listener_close(&net->listeners[i]);
    }
    memory_free(net->loops);
    memory_free(net->listeners);
    peers_done(&net->peers);
    memory_free(net);
}
