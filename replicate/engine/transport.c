/* SPDX-License-Identifier: Apache-2.0 */
/* struct carrier over the peers' sockets. Whatever other threads bring waits in lists under the
 * mutex until the loop's own thread takes it. */
#include "replicate/engine/transport.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "replicate/engine/receiver.h"
#include "replicate/engine/sender.h"
#include "transport/peer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    ARRIVED_MAX = 256, /* Sockets that wait for Raft to listen: more than nodes have voters. */
    CONNECT_RETRY_MS = 200
};

struct engine_transport {
    struct carrier carrier;
    uv_loop_t *loop;
    struct peers *peers;
    uv_async_t wake;
    uv_timer_t retry;
    int open_handles;
    void (*closed)(void *context); /* NULL: not closing, or called. */
    void *closed_context;
    bool closing;
    struct list connecting; /* struct connecting.link */
    struct list senders;    /* struct sender.link */
    struct list receivers;  /* receiver_link */

    pthread_mutex_t mutex;  /* Guards the rest. */
    struct list finished;   /* struct connecting.finished_link */
    struct list arrived;    /* struct arrival.link */
    uint32_t arrived_count; /* Of them. */
    char address[];
};

/* A connection being made for a sender. */
struct connecting {
    struct peer_connect connect;
    struct list link;
    struct list finished_link;
    struct engine_transport *transport;
    struct sender *sender;
    int descriptor;
};

/* A connection another node has made. */
struct arrival {
    struct list link;
    int descriptor;
    int32_t node_id;
    char address[PEER_ADDRESS_BYTES_MAX + 1];
};

/* ---- connecting ---- */

static void retry_fired(uv_timer_t *timer)
{
    struct engine_transport *transport = timer->data;
    list_each(struct sender, other, &transport->senders, link)
        sender_retry(other);
}

static void finished_add(struct connecting *connecting, int descriptor)
{
    struct engine_transport *transport = connecting->transport;
    connecting->descriptor = descriptor;
    (void)pthread_mutex_lock(&transport->mutex);
    list_push(&transport->finished, &connecting->finished_link);
    (void)uv_async_send(&transport->wake);
    (void)pthread_mutex_unlock(&transport->mutex);
}

/* On the peers' thread. */
static void connect_done(struct peer_connect *connect, enum error error, int descriptor)
{
    finished_add(container_of(connect, struct connecting, connect),
                 error == ERROR_NONE ? descriptor : -1);
}

static void connecting_finish(struct connecting *connecting)
{
    struct sender *sender = connecting->sender;
    int descriptor = connecting->descriptor;
    struct engine_transport *transport = connecting->transport;
    list_remove(&connecting->link);
    memory_free(connecting);
    sender_connected(sender, descriptor);
    if (descriptor < 0 && !transport->closing)
        (void)uv_timer_start(&transport->retry, retry_fired, CONNECT_RETRY_MS, 0);
}

/* "host:port", "[address]:port"; false when it is neither. */
static bool address_split(const char *address, char ret_host[PEER_HOST_BYTES], uint16_t *ret_port)
{
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon == address)
        return false;
    char *end;
    unsigned long port = strtoul(colon + 1, &end, 10);
    if (end == colon + 1 || *end != '\0' || port == 0 || port > UINT16_MAX)
        return false;
    size_t size = (size_t)(colon - address);
    bool bracketed = address[0] == '[' && colon[-1] == ']' && size > 2;
    if (bracketed) {
        address++;
        size -= 2;
    }
    if (size >= PEER_HOST_BYTES)
        return false;
    memcpy(ret_host, address, size);
    ret_host[size] = '\0';
    *ret_port = (uint16_t)port;
    return true;
}

static void connect_start(struct sender *sender)
{
    struct engine_transport *transport = sender->context;
    struct connecting *connecting = memory_new(sizeof *connecting);
    ASSERT(!transport->closing);
    connecting->transport = transport;
    connecting->sender = sender;
    list_init(&connecting->finished_link);
    list_push(&transport->connecting, &connecting->link);
    struct peer_connect *connect = &connecting->connect;
    if (!address_split(sender->address, connect->host, &connect->port)) {
        finished_add(connecting, -1);
        return;
    }
    connect->node_id = (int32_t)(sender->to - 1);
    connect->address = transport->address;
    connect->done = connect_done;
    peers_connect(transport->peers, connect);
}

/* ---- sending ---- */

static void close_look(struct engine_transport *transport)
{
    if (transport->closed == NULL || !list_empty(&transport->connecting) ||
        !list_empty(&transport->senders) || !list_empty(&transport->receivers))
        return;
    void (*closed)(void *) = transport->closed;
    transport->closed = NULL;
    closed(transport->closed_context);
}

static void sender_closed(struct sender *sender)
{
    struct engine_transport *transport = sender->context;
    list_remove(&sender->link);
    memory_free(sender->address);
    memory_free(sender);
    (void)uv_async_send(&transport->wake); /* Looks whether that was all. */
}

static struct sender *sender_to(struct engine_transport *transport, const struct letter *letter)
{
    list_each(struct sender, sender, &transport->senders, link)
        if (sender->to == letter->to)
            return sender;
    char *address = memory_copy_text(letter->address, strlen(letter->address));
    if (address == NULL)
        return NULL;
    struct sender *sender = memory_new(sizeof *sender);
    sender->loop = transport->loop;
    sender->connect = connect_start;
    sender->closed = sender_closed;
    sender->context = transport;
    sender->to = letter->to;
    sender->address = address;
    sender_init(sender);
    list_push(&transport->senders, &sender->link);
    return sender;
}

static void carrier_send(struct carrier *carrier, struct letter *letter)
{
    struct engine_transport *transport = container_of(carrier, struct engine_transport, carrier);
    struct sender *sender = transport->closing ? NULL : sender_to(transport, letter);
    if (sender != NULL)
        sender_send(sender, letter);
    else
        letter_free(letter);
}

/* ---- accepting ---- */

static void carrier_listen(struct carrier *carrier)
{
    struct engine_transport *transport = container_of(carrier, struct engine_transport, carrier);
    (void)uv_async_send(&transport->wake); /* Some may wait already. */
}

static void arrival_drop(struct arrival *arrival)
{
    (void)close(arrival->descriptor);
    memory_free(arrival);
}

void transport_accept(void *context, int descriptor, int32_t node_id, const char *address)
{
    struct engine_transport *transport = context;
    struct arrival *arrival = memory_new(sizeof *arrival);
    arrival->descriptor = descriptor;
    arrival->node_id = node_id;
    (void)snprintf(arrival->address, sizeof arrival->address, "%s", address);
    struct arrival *oldest = NULL;
    (void)pthread_mutex_lock(&transport->mutex);
    list_push(&transport->arrived, &arrival->link);
    if (++transport->arrived_count > ARRIVED_MAX) {
        oldest = container_of(list_take(&transport->arrived), struct arrival, link);
        transport->arrived_count--;
    }
    (void)uv_async_send(&transport->wake);
    (void)pthread_mutex_unlock(&transport->mutex);
    if (oldest != NULL)
        arrival_drop(oldest);
}

static void receiver_closed(struct receiver *receiver, void *context)
{
    struct engine_transport *transport = context;
    (void)receiver;
    (void)uv_async_send(&transport->wake);
}

static void arrival_give(struct engine_transport *transport, struct arrival *arrival)
{
    struct receiver_options options = {
        .loop = transport->loop,
        .carrier = &transport->carrier,
        .from = (uint64_t)arrival->node_id + 1,
        .address = arrival->address,
        .closed = receiver_closed,
        .context = transport,
    };
    struct receiver *receiver = receiver_new(&options, arrival->descriptor);
    if (receiver != NULL)
        list_push(&transport->receivers, receiver_link(receiver));
    memory_free(arrival);
}

/* ---- the mailbox ---- */

static void woken(uv_async_t *wake)
{
    struct engine_transport *transport = wake->data;
    struct list finished;
    struct list arrived;
    list_init(&arrived);
    (void)pthread_mutex_lock(&transport->mutex);
    list_move(&transport->finished, &finished);
    if (transport->carrier.receive != NULL || transport->closing) {
        list_move(&transport->arrived, &arrived);
        transport->arrived_count = 0;
    }
    (void)pthread_mutex_unlock(&transport->mutex);
    for (struct list *link; (link = list_take(&finished)) != NULL;)
        connecting_finish(container_of(link, struct connecting, finished_link));
    for (struct list *link; (link = list_take(&arrived)) != NULL;) {
        struct arrival *arrival = container_of(link, struct arrival, link);
        if (transport->closing)
            arrival_drop(arrival);
        else
            arrival_give(transport, arrival);
    }
    close_look(transport);
}

/* ---- life ---- */

static void connects_cancel(struct engine_transport *transport)
{
    list_each(struct connecting, connecting, &transport->connecting, link) {
        (void)pthread_mutex_lock(&transport->mutex);
        bool finished = !list_empty(&connecting->finished_link);
        (void)pthread_mutex_unlock(&transport->mutex);
        if (!finished)
            peers_connect_cancel(transport->peers, &connecting->connect);
    }
}

static void carrier_close(struct carrier *carrier, void (*closed)(void *context), void *context)
{
    struct engine_transport *transport = container_of(carrier, struct engine_transport, carrier);
    ASSERT(!transport->closing);
    transport->closing = true;
    transport->closed = closed;
    transport->closed_context = context;
    connects_cancel(transport);
    struct list senders;
    list_move(&transport->senders, &senders);
    for (struct list *link; (link = list_take(&senders)) != NULL;) {
        list_push(&transport->senders, link);
        sender_close(container_of(link, struct sender, link));
    }
    for (struct list *link = transport->receivers.next; link != &transport->receivers;
         link = link->next)
        receiver_close(receiver_of_link(link));
    (void)uv_async_send(&transport->wake);
}

static void handle_closed(uv_handle_t *handle)
{
    struct engine_transport *transport = handle->data;
    if (--transport->open_handles > 0)
        return;
    (void)pthread_mutex_destroy(&transport->mutex);
    memory_free(transport);
}

enum error transport_new(const struct engine_transport_options *options,
                         struct engine_transport **ret_transport)
{
    size_t size = strlen(options->address) + 1;
    ASSERT(size <= PEER_ADDRESS_BYTES_MAX + 1);
    struct engine_transport *transport = memory_allocate(sizeof *transport + size);
    if (transport == NULL || uv_async_init(options->loop, &transport->wake, woken) != 0) {
        memory_free(transport);
        return ERROR_OUT_OF_MEMORY;
    }
    int refused = uv_timer_init(options->loop, &transport->retry); /* It only fills in memory. */
    ASSERT(refused == 0);
    transport->wake.data = transport->retry.data = transport;
    transport->open_handles = 2;
    (void)pthread_mutex_init(&transport->mutex, NULL);
    transport->loop = options->loop;
    transport->peers = options->peers;
    memcpy(transport->address, options->address, size);
    list_init(&transport->connecting);
    list_init(&transport->senders);
    list_init(&transport->receivers);
    list_init(&transport->finished);
    list_init(&transport->arrived);
    transport->carrier =
        (struct carrier){.listen = carrier_listen, .send = carrier_send, .close = carrier_close};
    *ret_transport = transport;
    return ERROR_NONE;
}

struct carrier *transport_carrier(struct engine_transport *transport)
{
    return &transport->carrier;
}

void transport_free(struct engine_transport *transport)
{
    if (transport == NULL)
        return;
    ASSERT(list_empty(&transport->connecting));
    for (struct list *link; (link = list_take(&transport->arrived)) != NULL;)
        arrival_drop(container_of(link, struct arrival, link));
    uv_close((uv_handle_t *)&transport->wake, handle_closed);
    uv_close((uv_handle_t *)&transport->retry, handle_closed);
}
