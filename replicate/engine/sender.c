/* SPDX-License-Identifier: Apache-2.0 */
/* Letters to one member over one connection after the other. */
#include "replicate/engine/sender.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <string.h>
#include <unistd.h>

enum { WAITING_MAX = 3 /* For a member that cannot be reached. */ };

struct writing {
    uv_write_t write;
    struct sender *sender;
    struct letter *letter;
};

static void letters_free(struct list *letters)
{
    for (struct list *link; (link = list_take(letters)) != NULL;)
        letter_free(container_of(link, struct letter, link));
}

static void close_look(struct sender *sender)
{
    if (sender->closing && !sender->connecting && sender->tcps == 0) {
        letters_free(&sender->waiting);
        letters_free(&sender->again);
        memory_free(sender->previous_address);
        sender->closed(sender);
    }
}

static void connect_look(struct sender *sender)
{
    if (sender->closing || sender->connecting || sender->tcps > 0 || list_empty(&sender->waiting))
        return;
    sender->connecting = true;
    sender->failed = false;
    sender->connect(sender);
}

/* All writes were called back before: what they carried comes first. */
static void tcp_closed(uv_handle_t *handle)
{
    struct sender *sender = handle->data;
    memory_free(handle);
    sender->tcps--;
    struct list later;
    list_move(&sender->waiting, &later);
    list_move(&sender->again, &sender->waiting);
    for (struct list *link; (link = list_take(&later)) != NULL;)
        list_push(&sender->waiting, link);
    connect_look(sender);
    close_look(sender);
}

static void disconnect(struct sender *sender)
{
    if (sender->tcp != NULL)
        uv_close((uv_handle_t *)sender->tcp, tcp_closed);
    sender->tcp = NULL;
}

/* ---- writing ---- */

static void written(uv_write_t *write, int status)
{
    struct writing *writing = container_of(write, struct writing, write);
    struct sender *sender = writing->sender;
    struct letter *letter = writing->letter;
    memory_free(writing);
    /* A snapshot is too large to go twice, and watched over by libraft. */
    if (status == 0 || sender->closing || letter->repeated ||
        letter->type == RAFT_INSTALL_SNAPSHOT) {
        letter_free(letter);
    } else {
        letter->repeated = true;
        list_push(&sender->again, &letter->link);
    }
    if (status != 0)
        disconnect(sender);
}

static void letters_write(struct sender *sender)
{
    while (sender->tcp != NULL) {
        struct list *link = list_take(&sender->waiting);
        if (link == NULL)
            return;
        struct letter *letter = container_of(link, struct letter, link);
        struct writing *writing = memory_new(sizeof *writing);
        writing->sender = sender;
        writing->letter = letter;
        uv_buf_t bytes = uv_buf_init((char *)letter->bytes, (unsigned)letter->size);
        if (uv_write(&writing->write, (uv_stream_t *)sender->tcp, &bytes, 1, written) != 0) {
            letter_free(letter);
            memory_free(writing);
            disconnect(sender);
        }
    }
}

/* A member that has moved has two addresses in Raft: the configuration keeps its first one, and
 * most answers go to its present one. A change between these two is no further move, so the
 * connection stays. Returns false when out of memory. */
static bool address_take(struct sender *sender, const char *address)
{
    if (strcmp(sender->address, address) == 0)
        return true;
    char *next = sender->previous_address;
    if (next == NULL || strcmp(next, address) != 0) {
        next = memory_copy_text(address, strlen(address));
        if (next == NULL)
            return false;
        memory_free(sender->previous_address);
        disconnect(sender);
    }
    sender->previous_address = sender->address;
    sender->address = next;
    return true;
}

void sender_send(struct sender *sender, struct letter *letter)
{
    if (!address_take(sender, letter->address)) {
        letter_free(letter);
        return;
    }
    list_push(&sender->waiting, &letter->link);
    letters_write(sender);
    if (!sender->failed)
        connect_look(sender);
}

/* ---- connecting ---- */

static void room_give(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    static char nothing[64]; /* Members answer over connections of their own. */
    (void)handle;
    (void)suggested;
    *buffer = uv_buf_init(nothing, sizeof nothing);
}

/* The other end has gone: a system would take the first write to it, and lose it. */
static void end_seen(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer)
{
    struct sender *sender = stream->data;
    (void)buffer;
    if (count < 0 && (uv_stream_t *)sender->tcp == stream)
        disconnect(sender);
}

static bool tcp_open(struct sender *sender, int descriptor)
{
    uv_tcp_t *tcp = memory_new(sizeof *tcp);
    if (uv_tcp_init(sender->loop, tcp) != 0) {
        memory_free(tcp);
        (void)close(descriptor);
        return false;
    }
    tcp->data = sender;
    sender->tcp = tcp;
    sender->tcps++;
    if (uv_tcp_open(tcp, descriptor) != 0)
        (void)close(descriptor);
    else if (uv_read_start((uv_stream_t *)tcp, room_give, end_seen) == 0)
        return true;
    disconnect(sender);
    return false;
}

void sender_connected(struct sender *sender, int descriptor)
{
    ASSERT(sender->connecting);
    sender->connecting = false;
    if (sender->closing) {
        if (descriptor >= 0)
            (void)close(descriptor);
        close_look(sender);
        return;
    }
    if (descriptor >= 0 && tcp_open(sender, descriptor)) {
        letters_write(sender);
        return;
    }
    sender->failed = true;
    for (size_t count = list_length(&sender->waiting); count > WAITING_MAX; count--)
        letter_free(container_of(list_take(&sender->waiting), struct letter, link));
}

void sender_retry(struct sender *sender)
{
    if (sender->failed)
        connect_look(sender);
}

/* ---- life ---- */

void sender_init(struct sender *sender)
{
    list_init(&sender->waiting);
    list_init(&sender->again);
}

void sender_close(struct sender *sender)
{
    sender->closing = true;
    disconnect(sender);
    close_look(sender);
}
