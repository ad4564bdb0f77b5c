/* SPDX-License-Identifier: Apache-2.0 */
/* A name with two addresses, whose first accepts connections and leads nowhere. */
#include "peer_fixture.h"

#include "tests/test.h"
#include "wire/api_heartbeat.h"

#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* It resolves to 127.0.0.2 and then 127.0.0.1. */
#define TWO_ADDRESSES "two-addresses.test"

enum { WAIT_MS = 20000 };

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret_found);
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret_found);

int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret_found)
{
    const struct addrinfo numeric = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    if (host == NULL || strcmp(host, TWO_ADDRESSES) != 0 || (hints->ai_flags & AI_NUMERICHOST) != 0)
        return __real_getaddrinfo(host, service, hints, ret_found);
    int status = __real_getaddrinfo("127.0.0.2", service, &numeric, ret_found);
    return status != 0 ? status
                       : __real_getaddrinfo("127.0.0.1", service, &numeric, &(*ret_found)->ai_next);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int first_address_listen(uint16_t port)
{
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), one = 1;
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    (void)setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    assert_int_equal(bind(listener, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 64), 0);
    return listener;
}

static bool is_readable(int descriptor, int wait_ms)
{
    return poll(&(struct pollfd){descriptor, POLLIN, 0}, 1, wait_ms) == 1;
}

static int connection_accept(int listener)
{
    assert_true(is_readable(listener, WAIT_MS));
    return accept(listener, NULL, NULL);
}

TEST(a_node_goes_on_to_the_second_address)
{
    static const char *const answers[] = {"", "HTTP/1.1 503 No backend\r\n", NULL /* Silence. */};
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        struct answerer answerer;
        struct asker asker;
        struct asked asked;
        answerer_init(&answerer);
        answerer_start(&answerer);
        asker_init(&asker, answerer.port);
        asker.host = TWO_ADDRESSES;
        asker.attempt_timeout_ms = answers[i] == NULL ? 2000 : 0;
        int listener = first_address_listen(answerer.port);
        asker_start(&asker);
        ask_read(&asker, &asked, CALL_CONTROL, 7, 100);
        int useless = connection_accept(listener);
        if (answers[i] != NULL) {
            assert_int_equal(write(useless, answers[i], strlen(answers[i])), strlen(answers[i]));
            (void)shutdown(useless, SHUT_WR); /* The node may have reset it already. */
        }
        assert_int_equal(asked_wait(&asked), ERROR_NONE);
        ask_read(&asker, &asked, CALL_READ, 7, 100);
        assert_int_equal(asked_wait(&asked), ERROR_NONE);
        assert_false(is_readable(listener, 0)); /* The second channel went straight there. */
        asker_stop(&asker);
        answerer_stop(&answerer);
        (void)close(useless);
        (void)close(listener);
    }
}

/* ---- a client ---- */

struct client {
    struct asker asker; /* Only its monitor and peers are used. */
    struct wire wire;   /* Keeps the port, and counts the connections to the second address. */
    struct answerer answerer;
    int listener;
    atomic_int first_error; /* Of the first greeting. */
    struct asked asked;
    struct heartbeat_request body;
};

static enum error greet(void *context, struct greeting *greeting)
{
    struct client *client = context;
    enum error error = (enum error)atomic_exchange(&client->first_error, ERROR_NONE);
    return error == ERROR_NONE ? error : failure_because(&greeting->failure, error, "no");
}

static void client_call(struct client *client)
{
    client->asked = (struct asked){0};
    call_init(&client->asked.call, peers_caller(client->asker.peers), api_find(API_HEARTBEAT), -1,
              CALL_CONTROL, WAIT_MS);
    client->asked.call.host = TWO_ADDRESSES;
    client->asked.call.port = client->wire.port;
    client->asked.call.body = &client->body;
    asked_begin(&client->asker, &client->asked);
}

static void client_start(struct client *client, enum error first_error)
{
    *client = (struct client){.first_error = (int)first_error};
    heartbeat_request_init(&client->body);
    answerer_init(&client->answerer);
    answerer_start(&client->answerer);
    wire_start(&client->wire, client->answerer.port);
    client->listener = first_address_listen(client->wire.port);
    assert_int_equal(monitor_new(1, NULL, NULL, &client->asker.monitor), ERROR_NONE);
    const struct peers_options options = {
        .monitor = client->asker.monitor, .context = client, .client.greet = greet};
    assert_int_equal(peers_open(&options, &client->asker.peers, NULL), ERROR_NONE);
    client_call(client);
}

static void client_stop(struct client *client, int second_address_connections)
{
    (void)asked_wait(&client->asked); /* The node at the second address serves no Heartbeat. */
    wait_for(&client->wire.connections, second_address_connections);
    asker_stop(&client->asker);
    wire_stop(&client->wire);
    answerer_stop(&client->answerer);
    (void)close(client->listener);
}

TEST(a_client_goes_on_after_a_failed_greeting)
{
    static const enum error errors[] = {ERROR_NETWORK, ERROR_REQUEST_TIMED_OUT, ERROR_MALFORMED};
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        struct client client;
        client_start(&client, errors[i]);
        client_stop(&client, 1);
    }
}

/* Each refusal may count towards a lock of the account. */
TEST(a_refused_login_is_not_repeated_at_the_second_address)
{
    struct client client;
    client_start(&client, ERROR_SASL_AUTHENTICATION_FAILED);
    wait_flag(&client.asked.over);
    assert_int_equal(client.asked.call.error, ERROR_SASL_AUTHENTICATION_FAILED);
    client_stop(&client, 0);
}

TEST(a_client_goes_on_after_a_connection_without_a_response)
{
    struct client client;
    client_start(&client, ERROR_NONE);
    int useless = connection_accept(client.listener);
    assert_true(is_readable(useless, WAIT_MS));
    (void)close(useless);
    assert_int_equal(asked_wait(&client.asked), ERROR_NETWORK);
    client_call(&client);
    client_stop(&client, 1);
}
