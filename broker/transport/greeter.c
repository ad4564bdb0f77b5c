/* SPDX-License-Identifier: Apache-2.0 */
/* A client's greetings. Each blocks, so it has a thread, and the peers' thread joins that.
 *
 *   greeter_start -> waits for its turn -> thread: greet -> wake -> greeters_deliver -> done
 *
 * A cancelled greeter keeps its socket until its thread has returned: the descriptor's number must
 * not be given out again before. */
#include "base/assertion.h"
#include "base/memory.h"
#include "base/thread.h"
#include "transport/state.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct greeter {
    struct list link;
    struct peers *peers;
    void (*done)(void *context, const struct greeting *greeting); /* NULL: cancelled. */
    void *context;
    pthread_t thread;
    bool has_thread;
    atomic_bool is_over;
    struct greeting greeting; /* The thread's until then, but for the descriptor. */
    char host[PEER_HOST_BYTES];
};

static void *greeter_thread(void *argument)
{
    struct greeter *greeter = argument;
    const struct peers_options *options = &greeter->peers->options;
    greeter->greeting.failure.code = options->client.greet(options->context, &greeter->greeting);
    atomic_store(&greeter->is_over, true);
    (void)uv_async_send(&greeter->peers->wake);
    return NULL;
}

static void threads_start(struct peers *peers)
{
    uint32_t count = 0;
    list_each(struct greeter, greeter, &peers->greeters, link) {
        if (++count > PEER_GREETINGS_MAX)
            return;
        if (greeter->has_thread || atomic_load(&greeter->is_over))
            continue;
        greeter->has_thread = thread_start(&greeter->thread, "login", greeter_thread, greeter);
        if (greeter->has_thread)
            continue;
        (void)failure_because(&greeter->greeting.failure, ERROR_OUT_OF_THREADS,
                              "the limit of threads leaves none for the login");
        atomic_store(&greeter->is_over, true);
        (void)uv_async_send(&peers->wake);
    }
}

struct greeter *greeter_start(struct peers *peers, const struct greeting *greeting,
                              void (*done)(void *context, const struct greeting *greeting),
                              void *context)
{
    struct greeter *greeter = memory_new(sizeof *greeter);
    greeter->peers = peers;
    greeter->done = done;
    greeter->context = context;
    (void)snprintf(greeter->host, sizeof greeter->host, "%s", greeting->host);
    greeter->greeting = *greeting;
    greeter->greeting.host = greeter->host;
    greeter->greeting.timeout_ms = peers->options.attempt_timeout_ms;
    peers->dials++;
    list_push(&peers->greeters, &greeter->link);
    threads_start(peers);
    return greeter;
}

void greeter_cancel(struct greeter *greeter)
{
    greeter->done = NULL;
    (void)shutdown(greeter->greeting.descriptor, SHUT_RDWR);
    if (greeter->has_thread)
        return;
    atomic_store(&greeter->is_over, true);
    (void)uv_async_send(&greeter->peers->wake);
}

static void greeter_end(struct greeter *greeter)
{
    if (greeter->has_thread)
        (void)pthread_join(greeter->thread, NULL);
    list_remove(&greeter->link);
    ASSERT(greeter->peers->dials > 0);
    greeter->peers->dials--;
    if (greeter->done != NULL) {
        greeter->done(greeter->context, &greeter->greeting);
    } else {
        tls_session_free(greeter->greeting.tls);
        (void)close(greeter->greeting.descriptor);
    }
    memory_free(greeter);
}

void greeters_deliver(struct peers *peers)
{
    list_each_safe(struct greeter, greeter, &peers->greeters, link)
        if (atomic_load(&greeter->is_over))
            greeter_end(greeter);
    threads_start(peers);
}
