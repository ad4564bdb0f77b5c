/* SPDX-License-Identifier: Apache-2.0 */
/* From a host name to a socket that carries requests.
 *
 *   LOOKUP --> CONNECT --> a node's PROOF (prover.h), or a client's GREET (greeter.c) --> done
 *                 ^  |        |    lookup, connect and handshake each in time
 *                 '--'--------'    the next address, unless the node has refused */
#include "base/assertion.h"
#include "secure/tls_relay.h"
#include "transport/state.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    CONNECT_TIMEOUT_MS = 1500, /* One SYN and its repetition; later ones come too far apart. */
    USER_TIMEOUT_MS = 5000,    /* Bytes not acknowledged so long: the other end is gone. */
    KEEPALIVE_IDLE_S = 5,
    KEEPALIVE_INTERVAL_S = 2,
    KEEPALIVE_COUNT = 3,
    /* A client's link may be slow, and lose packets for some seconds. */
    CLIENT_CONNECT_TIMEOUT_MS = 4000,
    CLIENT_PATIENCE = 4 /* Multiplies the times of the user timeout and of keepalive. */
};

enum dial_state { DIAL_LOOKUP, DIAL_CONNECT, DIAL_PROOF, DIAL_GREET, DIAL_CLOSED };

/* One attempt at one address; its own block, because libuv lets go of it later. */
struct attempt {
    uv_poll_t poll;
    struct peers *peers;
    struct dial *dial; /* NULL once it is over. */
};

struct dial {
    struct peers *peers;
    enum dial_state state;
    struct dial_options options;
    char host[PEER_HOST_BYTES];
    char own_address[PEER_ADDRESS_BYTES_MAX + 1];
    struct timer deadline;
    struct lookup *lookup; /* LOOKUP */
    struct lookup_result found;
    uint32_t address_next;
    bool refused;      /* By every address so far. */
    bool was_accepted; /* By one of them. */
    struct attempt *attempt;
    int descriptor;                 /* -1: none. */
    struct proof proof;             /* PROOF */
    struct greeter *greeter;        /* GREET */
    char reason[PEER_REASON_BYTES]; /* Of the last address; one that accepted goes first. */
};

/* ---- ending ---- */

static void attempt_closed(uv_handle_t *handle)
{
    struct attempt *attempt = handle->data;
    struct peers *peers = attempt->peers;
    memory_free(attempt);
    ASSERT(peers->dials > 0);
    peers->dials--;
    peers_check_closed(peers);
}

/* Lets go of the socket, which is closed unless it is kept. */
static void attempt_end(struct dial *dial, bool keep)
{
    tls_session_free(dial->proof.tls);
    if (dial->proof.state != NULL)
        dial->peers->options.prover->state_free(dial->proof.state);
    dial->proof = (struct proof){0};
    if (dial->attempt != NULL) {
        dial->attempt->dial = NULL;
        uv_close((uv_handle_t *)&dial->attempt->poll, attempt_closed);
        dial->attempt = NULL;
    }
    if (dial->descriptor >= 0 && !keep)
        (void)close(dial->descriptor);
    dial->descriptor = -1;
}

static void dial_free(struct dial *dial)
{
    ASSERT(dial->state != DIAL_CLOSED);
    dial->state = DIAL_CLOSED;
    if (dial->lookup != NULL)
        lookup_cancel(dial->lookup);
    if (dial->greeter != NULL)
        greeter_cancel(dial->greeter);
    attempt_end(dial, false);
    peers_timer_stop(dial->peers, &dial->deadline);
    memory_free(dial);
}

const char *dial_waits_for(const struct dial *dial)
{
    if (dial->state == DIAL_LOOKUP)
        return "its name was not found in time";
    return dial->state == DIAL_CONNECT ? "it did not accept a connection in time"
                                       : "it accepts connections and did not answer in time";
}

void dial_cancel(struct dial *dial)
{
    dial_free(dial);
}

static void connect_next(struct dial *dial);

/* Gives up this address. LEADER_NOT_AVAILABLE lets the next one be tried. */
static void dial_fail(struct dial *dial, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void dial_fail(struct dial *dial, enum error error, const char *format, ...)
{
    char reason[PEER_REASON_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    if (error == ERROR_LEADER_NOT_AVAILABLE && dial->address_next < dial->found.count) {
        memcpy(dial->reason, reason, sizeof reason);
        attempt_end(dial, false);
        connect_next(dial);
        return;
    }
    struct dial_options options = dial->options;
    bool refused = dial->refused;
    dial_free(dial);
    options.done(options.context, error, -1, NULL, reason, refused);
}

static void dial_succeed(struct dial *dial, struct tls_session *tls)
{
    struct dial_options options = dial->options;
    int descriptor = dial->descriptor;
    if (options.ret_outcome != NULL) {
        const struct lookup_result *found = &dial->found;
        options.ret_outcome->is_direct = dial->proof.is_direct;
        options.ret_outcome->is_premature = dial->proof.is_premature;
        options.ret_outcome->address = found->addresses[dial->address_next - 1];
        options.ret_outcome->next_address = found->addresses[dial->address_next % found->count];
    }
    attempt_end(dial, true);
    dial_free(dial);
    if (options.purpose == PEER_RAFT && tls != NULL) {
        descriptor = tls_relay_start(tls, descriptor);
        tls = NULL;
    }
    enum error error = descriptor < 0 ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    options.done(options.context, error, descriptor, tls,
                 error == ERROR_NONE ? "" : error_text(error), false);
}

static void connect_failed(struct dial *dial, int errno_value);

static void deadline_fired(struct timer *timer)
{
    struct dial *dial = container_of(timer, struct dial, deadline);
    if (dial->state == DIAL_CONNECT) {
        connect_failed(dial, ETIMEDOUT);
        return;
    }
    dial->refused = false;
    dial_fail(dial, ERROR_LEADER_NOT_AVAILABLE, "%s",
              dial->state == DIAL_PROOF ? dial->proof.reason : dial_waits_for(dial));
}

/* ---- the handshake ---- */

static void dial_event(uv_poll_t *poll, int status, int events);

static void dial_wait(struct dial *dial, int events)
{
    if (uv_poll_start(&dial->attempt->poll, events, dial_event) != 0)
        dial_fail(dial, ERROR_OUT_OF_MEMORY, "%s", error_text(ERROR_OUT_OF_MEMORY));
}

static void dial_prove(struct dial *dial)
{
    struct prover *prover = dial->peers->options.prover;
    enum error error = prover->step(prover, &dial->proof);
    struct tls_session *tls = dial->proof.tls;
    if (error == ERROR_PENDING) {
        dial_wait(dial, dial->proof.wants_to_write ? UV_WRITABLE : UV_READABLE);
    } else if (error != ERROR_NONE) {
        dial_fail(dial, error, "%s", dial->proof.reason);
    } else {
        dial->proof.tls = NULL;
        dial_succeed(dial, tls);
    }
}

/* ---- a client's greeting ---- */

static void greeted(void *context, const struct greeting *greeting)
{
    struct dial *dial = context;
    enum error error = greeting->failure.code;
    dial->greeter = NULL;
    dial->descriptor = greeting->descriptor;
    if (error == ERROR_NONE) {
        dial->options.ret_outcome->lifetime_ms = greeting->lifetime_ms;
        dial->options.ret_outcome->sasl_version = greeting->sasl_version;
        dial_succeed(dial, greeting->tls);
        return;
    }
    bool is_kept = error == ERROR_SASL_AUTHENTICATION_FAILED || error == ERROR_OUT_OF_MEMORY;
    dial_fail(dial, is_kept ? error : ERROR_LEADER_NOT_AVAILABLE, "%s",
              greeting->failure.where[0] != '\0' ? greeting->failure.where : error_text(error));
}

/* The greeting has a deadline of its own. */
static void dial_greet(struct dial *dial)
{
    const struct greeting greeting = {.descriptor = dial->descriptor,
                                      .host = dial->host,
                                      .port = dial->options.port,
                                      .has_next_address = dial->address_next < dial->found.count};
    dial->greeter = greeter_start(dial->peers, &greeting, greeted, dial);
    if (dial->greeter == NULL) {
        dial_fail(dial, ERROR_OUT_OF_MEMORY, "%s", error_text(ERROR_OUT_OF_MEMORY));
        return;
    }
    dial->state = DIAL_GREET;
    attempt_end(dial, true);
    peers_timer_stop(dial->peers, &dial->deadline);
}

/* ---- TCP ---- */

static void options_set(int descriptor, int patience)
{
    const struct {
        int level;
        int name;
        int value;
    } options[] = {
        {IPPROTO_TCP, TCP_NODELAY, 1},
        {IPPROTO_TCP, TCP_USER_TIMEOUT, USER_TIMEOUT_MS * patience},
        {SOL_SOCKET, SO_KEEPALIVE, 1},
        {IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S * patience},
        {IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S * patience},
        {IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_COUNT},
    };
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        (void)setsockopt(descriptor, options[i].level, options[i].name, &options[i].value,
                         sizeof options[i].value);
}

static void address_leave(struct dial *dial, int errno_value)
{
    if (errno_value != ECONNREFUSED)
        dial->refused = false;
    if (!dial->was_accepted)
        (void)snprintf(dial->reason, sizeof dial->reason, "%s", strerror(errno_value));
    attempt_end(dial, false);
}

static void connect_failed(struct dial *dial, int errno_value)
{
    address_leave(dial, errno_value);
    connect_next(dial);
}

static void connected(struct dial *dial)
{
    int errno_value = 0;
    socklen_t size = sizeof errno_value;
    if (getsockopt(dial->descriptor, SOL_SOCKET, SO_ERROR, &errno_value, &size) != 0)
        errno_value = errno;
    if (errno_value != 0) {
        connect_failed(dial, errno_value);
        return;
    }
    struct peers *peers = dial->peers;
    dial->refused = false;
    dial->was_accepted = true;
    if (peers_are_clients(peers)) {
        dial_greet(dial);
        return;
    }
    dial->state = DIAL_PROOF;
    dial->proof = (struct proof){.descriptor = dial->descriptor,
                                 .host = dial->host,
                                 .port = dial->options.port,
                                 .node_id = dial->options.node_id,
                                 .purpose = dial->options.purpose,
                                 .own_address = dial->own_address};
    peers_timer_start(peers, &dial->deadline, peers->options.attempt_timeout_ms);
    dial_prove(dial);
}

static void dial_event(uv_poll_t *poll, int status, int events)
{
    struct attempt *attempt = poll->data;
    struct dial *dial = attempt->dial;
    struct peers *peers = attempt->peers;
    (void)events;
    if (dial->state == DIAL_CONNECT)
        connected(dial);
    else if (status < 0)
        dial_fail(dial, ERROR_LEADER_NOT_AVAILABLE, "it closed the connection in the handshake");
    else
        dial_prove(dial);
    peers_settle(peers);
}

/* 0, or the errno. */
static int attempt_start(struct dial *dial, const struct sockaddr_storage *address)
{
    socklen_t size =
        address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    dial->descriptor = socket(address->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (dial->descriptor < 0)
        return errno;
    options_set(dial->descriptor, peers_are_clients(dial->peers) ? CLIENT_PATIENCE : 1);
    if (connect(dial->descriptor, (const struct sockaddr *)address, size) != 0 &&
        errno != EINPROGRESS)
        return errno;
    struct attempt *attempt = memory_allocate(sizeof *attempt);
    if (attempt == NULL)
        return ENOMEM;
    if (uv_poll_init(&dial->peers->uv, &attempt->poll, dial->descriptor) != 0) {
        memory_free(attempt);
        return ENOMEM;
    }
    dial->peers->dials++;
    attempt->poll.data = attempt;
    attempt->peers = dial->peers;
    attempt->dial = dial;
    dial->attempt = attempt;
    return 0;
}

static void connect_next(struct dial *dial)
{
    dial->state = DIAL_CONNECT;
    while (dial->address_next < dial->found.count) {
        int errno_value = attempt_start(dial, &dial->found.addresses[dial->address_next++]);
        if (errno_value == 0) {
            int64_t most_ms = dial->peers->options.attempt_timeout_ms;
            int64_t wait_ms =
                peers_are_clients(dial->peers) ? CLIENT_CONNECT_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
            peers_timer_start(dial->peers, &dial->deadline, most_ms < wait_ms ? most_ms : wait_ms);
            dial_wait(dial, UV_WRITABLE);
            return;
        }
        address_leave(dial, errno_value);
    }
    dial_fail(dial, ERROR_LEADER_NOT_AVAILABLE, "%s", dial->reason);
}

/* ---- beginning ---- */

static void found(void *context, const struct lookup_result *result)
{
    struct dial *dial = context;
    dial->lookup = NULL;
    dial->found = *result;
    lookup_result_rotate(&dial->found, &dial->options.first_address);
    dial->refused = result->count > 0;
    memcpy(dial->reason, result->reason, sizeof result->reason);
    connect_next(dial);
}

/* The first step, from the loop and not from inside dial_start. */
static void begin_fired(struct timer *timer)
{
    struct dial *dial = container_of(timer, struct dial, deadline);
    struct peers *peers = dial->peers;
    dial->deadline.fire = deadline_fired;
    peers_timer_start(peers, &dial->deadline, peers->options.attempt_timeout_ms);
    struct lookup_result result;
    struct prover *prover = peers->options.prover;
    enum error error = ERROR_CLUSTER_AUTHORIZATION_FAILED;
    if (peers_are_clients(peers) || prover->can_prove(prover))
        error = lookup_start(peers->desk, dial->host, dial->options.port, found, dial,
                             &dial->lookup, &result);
    if (error != ERROR_NONE)
        dial_fail(dial, error, "%s", error_text(error));
    else if (dial->lookup == NULL)
        found(dial, &result);
}

struct dial *dial_start(struct peers *peers, const struct dial_options *options)
{
    struct dial *dial = memory_allocate(sizeof *dial);
    if (dial == NULL)
        return NULL;
    dial->peers = peers;
    dial->options = *options;
    dial->descriptor = -1;
    (void)snprintf(dial->host, sizeof dial->host, "%s", options->host);
    dial->options.host = dial->host;
    (void)snprintf(dial->own_address, sizeof dial->own_address, "%s", options->address);
    dial->deadline.fire = begin_fired;
    peers_timer_start(peers, &dial->deadline, 0);
    return dial;
}
