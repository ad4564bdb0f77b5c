/* SPDX-License-Identifier: Apache-2.0 */
/* Bytes from one side to the other, until one of them ends. */
#include "secure/tls_relay.h"

#include "base/crash.h"
#include "base/memory.h"
#include "base/shortage.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RELAY_STACK_BYTES = 128 * 1024 };

/* What was read from one side and not yet taken by the other. */
struct carried {
    size_t size;
    size_t sent;
    uint8_t bytes[TLS_RECORD_BYTES];
};

struct relay {
    struct tls_session *session;
    int network;
    int owner;
    struct carried outwards, inwards;
};

enum moved { MOVED_NOTHING, MOVED_SOME, MOVED_END };

/* What recv or send returned. */
static enum moved judge(ssize_t result)
{
    if (result > 0)
        return MOVED_SOME;
    bool later = result < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR);
    return later ? MOVED_NOTHING : MOVED_END;
}

static enum moved move_outwards(struct relay *relay)
{
    struct carried *carried = &relay->outwards;
    if (carried->size == 0) {
        ssize_t got = recv(relay->owner, carried->bytes, sizeof carried->bytes, 0);
        carried->size = got > 0 ? (size_t)got : 0;
        carried->sent = 0;
        if (got <= 0)
            return judge(got);
    }
    ssize_t sent = tls_session_send(relay->session, carried->bytes + carried->sent,
                                    carried->size - carried->sent);
    carried->sent += sent > 0 ? (size_t)sent : 0;
    if (carried->sent == carried->size)
        carried->size = 0;
    return judge(sent);
}

static enum moved move_inwards(struct relay *relay)
{
    struct carried *carried = &relay->inwards;
    if (carried->size == 0) {
        ssize_t got = tls_session_receive(relay->session, carried->bytes, sizeof carried->bytes);
        carried->size = got > 0 ? (size_t)got : 0;
        carried->sent = 0;
        if (got <= 0)
            return judge(got);
    }
    ssize_t sent = send(relay->owner, carried->bytes + carried->sent, carried->size - carried->sent,
                        MSG_NOSIGNAL);
    carried->sent += sent > 0 ? (size_t)sent : 0;
    if (carried->sent == carried->size)
        carried->size = 0;
    return judge(sent);
}

/* Each side is read while the other takes what comes. One that nothing is wanted of is left out:
 * its end would wake the thread again and again. */
static void wait_for_either(const struct relay *relay)
{
    bool outwards = relay->outwards.size > 0;
    bool inwards = relay->inwards.size > 0;
    struct pollfd sides[] = {
        {.fd = relay->network,
         .events = (short)((inwards ? 0 : POLLIN) | (outwards ? POLLOUT : 0))},
        {.fd = relay->owner, .events = (short)((outwards ? 0 : POLLIN) | (inwards ? POLLOUT : 0))},
    };
    for (int i = 0; i < 2; i++)
        sides[i].fd = sides[i].events == 0 ? -1 : sides[i].fd;
    (void)poll(sides, 2, -1);
}

static void relay_free(struct relay *relay)
{
    tls_session_free(relay->session);
    (void)close(relay->network);
    (void)close(relay->owner);
    memory_free(relay);
}

static void *relay_thread(void *argument)
{
    struct relay *relay = argument;
    for (;;) {
        enum moved outwards = move_outwards(relay);
        enum moved inwards = move_inwards(relay);
        if (outwards == MOVED_END || inwards == MOVED_END)
            break;
        if (outwards == MOVED_NOTHING && inwards == MOVED_NOTHING)
            wait_for_either(relay);
    }
    relay_free(relay);
    return NULL;
}

static bool thread_start(struct relay *relay)
{
    pthread_attr_t attributes;
    pthread_t thread;
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, RELAY_STACK_BYTES);
    (void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    int refused = crash_thread_create(&thread, &attributes, relay_thread, relay);
    (void)pthread_attr_destroy(&attributes);
    if (refused != 0)
        shortage_note_thread();
    return refused == 0;
}

int tls_relay_start(struct tls_session *session, int descriptor)
{
    struct relay *relay = memory_allocate(sizeof *relay);
    int pair[2];
    if (relay == NULL ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) {
        memory_free(relay);
        tls_session_free(session);
        (void)close(descriptor);
        errno = ENOMEM;
        return -1;
    }
    relay->session = session;
    relay->network = descriptor;
    relay->owner = pair[0];
    if (!thread_start(relay)) {
        relay_free(relay);
        (void)close(pair[1]);
        errno = EAGAIN;
        return -1;
    }
    return pair[1];
}
