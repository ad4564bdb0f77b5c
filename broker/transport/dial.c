/* SPDX-License-Identifier: Apache-2.0 */
/* From a host name to a socket that carries requests.
 *
 *   LOOKUP --> CONNECT --> a node's PROOF (prover.h), or a client's GREET (greeter.c) --> done
 *                 ^  |        |    lookup, connect and handshake each in time
 *                 '--'--------'    the next address, unless the node has refused
 *
 * A slow look-up goes on beside the other steps, which use the name's last addresses meanwhile. If
 * its answer lacks the address in use, the dial begins again. */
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
    /* For an address that is in doubt, so that it does not delay the right one. */
    DOUBTED_TIMEOUT_MS = 400,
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
    struct list link; /* In peers.asking, or alone. */
    struct host_question question;
    struct host_answer found;
    /* Those of `found`. A node adds its proven address if the name has left that, and then the
     * name's addresses that were given too little time. */
    union host_address addresses[2 * HOST_ADDRESSES_MAX + 1];
    uint32_t address_count, address_next;
    bool has_fallback; /* The proven address was added. */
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
    host_question_end(&dial->question);
    list_remove(&dial->link);
    if (dial->greeter != NULL)
        greeter_cancel(dial->greeter);
    attempt_end(dial, false);
    peers_timer_stop(dial->peers, &dial->deadline);
    memory_free(dial);
}

const char *dial_waits_for(const struct dial *dial)
{
    if (dial->state == DIAL_LOOKUP)
        return dial->address_count > 0 ? dial->reason : "its name was not found in time";
    return dial->state == DIAL_CONNECT ? "it did not accept a connection in time"
                                       : "it accepts connections and did not answer in time";
}

void dial_cancel(struct dial *dial)
{
    dial_free(dial);
}

static void connect_next(struct dial *dial);

static bool is_at_fallback(const struct dial *dial)
{
    return dial->has_fallback && dial->address_next == dial->found.count + 1;
}

/* The name and the last proof disagree about this address, or the name is gone. */
static bool is_doubted(const struct dial *dial)
{
    return dial->found.is_gone ||
           (dial->has_fallback && dial->address_next <= dial->found.count + 1);
}

static void dial_end(struct dial *dial, enum error error, const char *why)
{
    char reason[PEER_REASON_BYTES];
    struct dial_options options = dial->options;
    /* The node may live at an address that no name server has told yet. */
    bool refused = dial->refused && dial->found.is_current;
    if (dial->found.reason[0] == '\0' || error != ERROR_LEADER_NOT_AVAILABLE)
        (void)snprintf(reason, sizeof reason, "%s", why);
    else
        (void)snprintf(reason, sizeof reason, "its name is not found: %s%s%.170s",
                       dial->found.reason, dial->address_count > 0 ? "; at its last address: " : "",
                       dial->address_count > 0 ? why : "");
    dial_free(dial);
    options.done(options.context, error, -1, NULL, reason, refused);
}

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
    /* A stranger may have got a doubted address, so its refusal is not the node's. */
    if (is_doubted(dial) && !peers_are_clients(dial->peers))
        error = ERROR_LEADER_NOT_AVAILABLE;
    if (error != ERROR_LEADER_NOT_AVAILABLE) {
        dial->refused = false;
        dial_end(dial, error, reason);
        return;
    }
    if (!is_at_fallback(dial))
        memcpy(dial->reason, reason, sizeof reason);
    attempt_end(dial, false);
    connect_next(dial);
}

static void dial_succeed(struct dial *dial, struct tls_session *tls)
{
    struct dial_options options = dial->options;
    int descriptor = dial->descriptor;
    if (options.ret_outcome != NULL) {
        options.ret_outcome->is_direct = dial->proof.is_direct;
        options.ret_outcome->is_premature = dial->proof.is_premature;
        options.ret_outcome->address = dial->addresses[dial->address_next - 1];
        options.ret_outcome->next_address =
            dial->addresses[dial->address_next % dial->address_count];
    }
    if (!peers_are_clients(dial->peers))
        host_proved(&dial->question, &dial->addresses[dial->address_next - 1],
                    is_at_fallback(dial));
    attempt_end(dial, true);
    dial_free(dial);
    if (options.purpose == PEER_RAFT && tls != NULL) {
        descriptor = tls_relay_start(tls, descriptor);
        tls = NULL;
    }
    enum error error = ERROR_NONE;
    if (descriptor < 0)
        error = errno == EAGAIN ? ERROR_OUT_OF_THREADS : ERROR_OUT_OF_MEMORY;
    options.done(options.context, error, descriptor, tls,
                 error == ERROR_NONE ? "" : error_text(error), false);
}

static void connect_failed(struct dial *dial, int errno_value);
static void lookup_overdue(struct dial *dial);

static void deadline_fired(struct timer *timer)
{
    struct dial *dial = container_of(timer, struct dial, deadline);
    if (dial->state == DIAL_LOOKUP) {
        lookup_overdue(dial);
        return;
    }
    if (dial->state == DIAL_CONNECT) {
        if (dial->has_fallback && dial->address_next <= dial->found.count && !dial->found.is_gone)
            dial->addresses[dial->address_count++] = dial->addresses[dial->address_next - 1];
        connect_failed(dial, ETIMEDOUT);
        return;
    }
    dial->refused = false;
    dial_fail(dial, ERROR_LEADER_NOT_AVAILABLE, "%s", dial->proof.reason);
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
                                      .is_name_gone = dial->found.is_gone,
                                      .has_next_address = dial->address_next < dial->address_count};
    dial->greeter = greeter_start(dial->peers, &greeting, greeted, dial);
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
    if (!dial->was_accepted && !is_at_fallback(dial))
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
static int attempt_start(struct dial *dial, const union host_address *host)
{
    struct sockaddr_storage address;
    socklen_t size = host_address_with_port(host, dial->options.port, &address);
    dial->descriptor = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (dial->descriptor < 0)
        return errno;
    options_set(dial->descriptor, peers_are_clients(dial->peers) ? CLIENT_PATIENCE : 1);
    if (connect(dial->descriptor, (const struct sockaddr *)&address, size) != 0 &&
        errno != EINPROGRESS)
        return errno;
    struct attempt *attempt = memory_new(sizeof *attempt);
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
    while (dial->address_next < dial->address_count) {
        int errno_value = attempt_start(dial, &dial->addresses[dial->address_next++]);
        if (errno_value == 0) {
            int64_t most_ms = dial->peers->options.attempt_timeout_ms;
            int64_t wait_ms =
                peers_are_clients(dial->peers) ? CLIENT_CONNECT_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
            if (is_doubted(dial))
                wait_ms = DOUBTED_TIMEOUT_MS;
            peers_timer_start(dial->peers, &dial->deadline, most_ms < wait_ms ? most_ms : wait_ms);
            dial_wait(dial, UV_WRITABLE);
            return;
        }
        address_leave(dial, errno_value);
    }
    if (list_empty(&dial->link)) {
        dial_end(dial, ERROR_LEADER_NOT_AVAILABLE, dial->reason);
        return;
    }
    /* The wait is short, because calls to a dead node must end soon to go to its successor. */
    dial->state = DIAL_LOOKUP;
    peers_timer_start(dial->peers, &dial->deadline,
                      host_patience_ms(&dial->question, HOST_SLOW_MS));
}

/* ---- the name ---- */

/* Lists the addresses of `found`, from `first` on if that is among them. A client has no fallback:
 * it would give its credentials to an address that the name has left. */
static void addresses_list(struct dial *dial, union host_address first)
{
    const struct host_answer *found = &dial->found;
    uint32_t start = 0;
    dial->has_fallback =
        !peers_are_clients(dial->peers) && found->proven.any.sa_family != AF_UNSPEC;
    for (uint32_t i = 0; i < found->count; i++) {
        if (host_address_equals(&found->addresses[i], &first))
            start = i;
        if (host_address_equals(&found->addresses[i], &found->proven))
            dial->has_fallback = false;
    }
    for (uint32_t i = 0; i < found->count; i++)
        dial->addresses[i] = found->addresses[(start + i) % found->count];
    dial->addresses[found->count] = found->proven;
    dial->address_count = found->count + dial->has_fallback;
    dial->address_next = 0;
}

static void connect_first(struct dial *dial)
{
    if (dial->greeter != NULL)
        greeter_cancel(dial->greeter);
    dial->greeter = NULL;
    attempt_end(dial, false);
    addresses_list(dial, dial->options.first_address);
    dial->refused = true;
    dial->was_accepted = false;
    connect_next(dial);
}

/* False: the look-up has not ended. */
static bool answer_take(struct dial *dial)
{
    struct host_answer answer;
    if (!host_answer_get(&dial->question, &answer))
        return false;
    /* The login has to know that the name is gone. */
    bool may_stay = dial->state != DIAL_LOOKUP &&
                    (dial->state != DIAL_GREET || dial->found.is_gone || !answer.is_gone);
    list_remove(&dial->link);
    dial->found = answer;
    if (may_stay) {
        union host_address in_use = dial->addresses[dial->address_next - 1];
        addresses_list(dial, in_use);
        dial->address_next = 1;
        if (host_address_equals(&dial->addresses[0], &in_use))
            return true;
    }
    connect_first(dial);
    return true;
}

static void lookup_overdue(struct dial *dial)
{
    if (answer_take(dial))
        return;
    if (dial->address_count == 0 && dial->found.count > 0)
        connect_first(dial);
    else
        dial_end(dial, ERROR_LEADER_NOT_AVAILABLE, dial_waits_for(dial));
}

void dials_deliver(struct peers *peers)
{
    struct list asking;
    list_move(&peers->asking, &asking);
    /* One at a time, because the end of a dial may cancel others. */
    for (struct list *link; (link = list_take(&asking)) != NULL;) {
        list_push(&peers->asking, link);
        (void)answer_take(container_of(link, struct dial, link));
    }
}

static void question_woke(struct host_question *question)
{
    (void)uv_async_send(&container_of(question, struct dial, question)->peers->wake);
}

/* ---- beginning ---- */

/* The first step, from the loop and not from inside dial_start. */
static void begin_fired(struct timer *timer)
{
    struct dial *dial = container_of(timer, struct dial, deadline);
    struct peers *peers = dial->peers;
    struct prover *prover = peers->options.prover;
    int family = peers->options.client.address_family;
    enum error error = ERROR_CLUSTER_AUTHORIZATION_FAILED;
    dial->deadline.fire = deadline_fired;
    if (peers_are_clients(peers) || prover->can_prove(prover))
        error = host_ask(&dial->question, dial->host,
                         family == AF_INET    ? HOST_IPV4
                         : family == AF_INET6 ? HOST_IPV6
                                              : HOST_USABLE);
    if (error != ERROR_NONE) {
        dial_end(dial, error, error_text(error));
        return;
    }
    if (host_answer_get(&dial->question, &dial->found)) {
        connect_first(dial);
        return;
    }
    list_push(&peers->asking, &dial->link);
    peers_timer_start(peers, &dial->deadline,
                      dial->found.count > 0 ? host_patience_ms(&dial->question, HOST_PROMPT_MS)
                                            : peers->options.attempt_timeout_ms);
}

struct dial *dial_start(struct peers *peers, const struct dial_options *options)
{
    struct dial *dial = memory_new(sizeof *dial);
    dial->peers = peers;
    dial->options = *options;
    dial->descriptor = -1;
    dial->question.wake = question_woke;
    list_init(&dial->link);
    (void)snprintf(dial->host, sizeof dial->host, "%s", options->host);
    dial->options.host = dial->host;
    (void)snprintf(dial->own_address, sizeof dial->own_address, "%s", options->address);
    dial->deadline.fire = begin_fired;
    peers_timer_start(peers, &dial->deadline, 0);
    return dial;
}
