/* SPDX-License-Identifier: Apache-2.0 */
/* A server with an application, over real sockets: keep-alive, late answers and the limits. */
#include "base/account.h"
#include "base/memory.h"
#include "http/server.h"
#include "tests/test.h"

#include <arpa/inet.h>
#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

enum { BODY_BYTES = 4000000, CONNECTIONS = 4 };

struct fixture {
    struct http_server *server;
    struct sockaddr_in address;
    sem_t taken;
    struct http_response *held; /* The last request for /hold. */
    char body[200];             /* The last response's body. */
};

static void take(void *context, const struct http_request *request, struct http_response *response)
{
    struct fixture *fixture = context;
    text_add(&response->body, "%d %.*s %.*s %zu", (int)request->method, SLICE_PRINT(request->path),
             SLICE_PRINT(request->headers[HTTP_AUTHORIZATION]), request->body.size);
    response->delay_ms = slice_equals_text(request->path, "/delay") ? 20 : 0;
    if (!slice_equals_text(request->path, "/hold")) {
        http_server_answer(response);
        return;
    }
    fixture->held = response;
    (void)sem_post(&fixture->taken);
}

static enum error open_server(struct fixture *fixture)
{
    struct http_server_options options = {.listener = socket(AF_INET, SOCK_STREAM, 0),
                                          .application = {.take = take, .context = fixture},
                                          .limits = {4 * BODY_BYTES, CONNECTIONS, 60, 60}};
    struct sockaddr *address = (struct sockaddr *)&fixture->address;
    socklen_t size = sizeof fixture->address;
    fixture->address =
        (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(options.listener, address, size), 0);
    assert_int_equal(listen(options.listener, 64), 0);
    assert_int_equal(getsockname(options.listener, address, &size), 0);
    return http_server_open(&options, &fixture->server);
}

static int set_up(void **state)
{
    struct fixture *fixture = memory_allocate(sizeof *fixture);
    assert_int_equal(sem_init(&fixture->taken, 0, 0), 0);
    assert_int_equal(open_server(fixture), ERROR_NONE);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    http_server_close(fixture->server);
    account_open(0, NULL);
    memory_free(fixture);
    return account_held(ACCOUNT_HTTP) + account_held(ACCOUNT_CONNECTIONS) == 0 ? 0 : -1;
}

FIXTURE(set_up, tear_down);

static int say(int client, const char *text)
{
    (void)send(client, text, strlen(text), MSG_NOSIGNAL); /* The server may refuse early. */
    return client;
}

static int client_of(struct fixture *fixture)
{
    int client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(client, (struct sockaddr *)&fixture->address, sizeof fixture->address),
                     0);
    return client;
}

/* Reads one response. Returns its status, or 0 if the server closes first. */
static long receive(struct fixture *fixture, int client)
{
    char head[1024] = "";
    for (size_t size = 0; strstr(head, "\r\n\r\n") == NULL; size++) {
        if (recv(client, head + size, 1, 0) != 1)
            return 0;
    }
    const char *length = strstr(head, "Content-Length:");
    size_t size = length == NULL ? 0 : strtoul(length + strlen("Content-Length:"), NULL, 10);
    memset(fixture->body, 0, sizeof fixture->body);
    assert_true(size < sizeof fixture->body);
    if (size > 0)
        assert_int_equal(recv(client, fixture->body, size, MSG_WAITALL), size);
    return strtol(head + strlen("HTTP/1.1"), NULL, 10);
}

static void expect(struct fixture *fixture, int client, const char *body)
{
    assert_int_equal(receive(fixture, client), 200);
    assert_string_equal(fixture->body, body);
}

static int announce(int client, const char *path, const char *length)
{
    say(say(say(client, "POST "), path), " HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: ");
    return say(say(client, length), "\r\n\r\n");
}

static int send_body(struct fixture *fixture, int client)
{
    static char body[BODY_BYTES];
    assert_int_equal(receive(fixture, client), 100);
    assert_int_equal(send(client, body, sizeof body, MSG_NOSIGNAL), sizeof body);
    return client;
}

static int64_t nothing_measured(void)
{
    return 0;
}

/* There is room for one upload of BODY_BYTES. */
static void limit_memory(struct fixture *fixture)
{
    http_server_close(fixture->server);
    account_open(32 << 20, nothing_measured);
    assert_int_equal(open_server(fixture), ERROR_NONE);
}

TEST(requests_of_a_connection_are_answered_in_order)
{
    struct fixture *fixture = *state;
    int client = say(client_of(fixture), "GET /hold HTTP/1.1\r\n\r\n"
                                         "DELETE /delay HTTP/1.1\r\nauthorization: a b\r\n\r\n"
                                         "PUT /c HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
                                         "2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");
    assert_int_equal(sem_wait(&fixture->taken), 0);
    int other = say(client_of(fixture), "GET /other HTTP/1.1\r\n\r\n");
    expect(fixture, other, "0 /other  0");
    assert_false(http_server_is_behind(fixture->server));
    http_server_answer(fixture->held);
    expect(fixture, client, "0 /hold  0");
    expect(fixture, client, "3 /delay a b 0");
    expect(fixture, client, "2 /c  3");
    say(client, "POST /d HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    assert_int_equal(receive(fixture, client), 100);
    expect(fixture, say(client, "hi"), "1 /d  2");
    (void)close(client);
    (void)close(other);
}

TEST(an_upload_waits_for_memory_and_small_requests_go_on)
{
    struct fixture *fixture = *state;
    limit_memory(fixture);
    int first = send_body(fixture, announce(client_of(fixture), "/hold", "4000000"));
    assert_int_equal(sem_wait(&fixture->taken), 0);
    int second = announce(client_of(fixture), "/large", "4000000");
    int small = say(client_of(fixture), "GET /small HTTP/1.1\r\n\r\n");
    expect(fixture, small, "0 /small  0");
    assert_int_equal(recv(second, fixture->body, 1, MSG_DONTWAIT), -1);
    http_server_answer(fixture->held);
    expect(fixture, first, "1 /hold  4000000");
    expect(fixture, send_body(fixture, second), "1 /large  4000000");
    assert_int_equal(receive(fixture, announce(small, "/huge", "16000000")), 413);
    assert_non_null(strstr(fixture->body, "the memory limit of 32 MiB"));
    (void)close(first);
    (void)close(second);
    (void)close(small);
}

TEST(a_stalled_upload_gives_way)
{
    struct fixture *fixture = *state;
    limit_memory(fixture);
    int stalled = announce(client_of(fixture), "/stalled", "4000000");
    assert_int_equal(receive(fixture, stalled), 100);
    int next = announce(client_of(fixture), "/next", "4000000");
    assert_int_equal(receive(fixture, stalled), 503);
    assert_non_null(strstr(fixture->body, "the memory limit of 32 MiB"));
    expect(fixture, send_body(fixture, next), "1 /next  4000000");
    (void)close(stalled);
    (void)close(next);
}

TEST(the_longest_idle_connection_makes_room)
{
    struct fixture *fixture = *state;
    int clients[CONNECTIONS + 1];
    clients[0] = say(client_of(fixture), "GET /hold HTTP/1.1\r\n\r\n");
    assert_int_equal(sem_wait(&fixture->taken), 0);
    for (int i = 1; i <= CONNECTIONS; i++) {
        clients[i] = say(client_of(fixture), "GET / HTTP/1.1\r\n\r\n");
        expect(fixture, clients[i], "0 /  0");
    }
    assert_int_equal(receive(fixture, clients[1]), 0);
    http_server_answer(fixture->held);
    expect(fixture, clients[0], "0 /hold  0");
    for (int i = 0; i <= CONNECTIONS; i++)
        (void)close(clients[i]);
}

/* Clients that leave cannot make the application hold more and more. */
TEST(waiting_calls_have_a_limit)
{
    struct fixture *fixture = *state;
    struct http_response *held[2 * CONNECTIONS];
    for (int i = 0; i < 2 * CONNECTIONS; i++) {
        int client = say(client_of(fixture), "GET /hold HTTP/1.1\r\n\r\n");
        assert_int_equal(sem_wait(&fixture->taken), 0);
        held[i] = fixture->held;
        (void)close(client);
    }
    int client = say(client_of(fixture), "GET / HTTP/1.1\r\n\r\n");
    assert_int_equal(receive(fixture, client), 503);
    for (int i = 0; i < 2 * CONNECTIONS; i++)
        http_server_answer(held[i]);
    expect(fixture, say(client, "GET / HTTP/1.1\r\n\r\n"), "0 /  0");
    (void)close(client);
}

TEST(every_allocation_may_fail)
{
    struct fixture *fixture = *state;
    for (long granted = 0;; granted++) {
        long status = 0;
        http_server_close(fixture->server);
        fixture->server = NULL;
        memory_fault_arm(granted);
        if (open_server(fixture) == ERROR_NONE) {
            int client = say(client_of(fixture), "GET /delay HTTP/1.1\r\n\r\n");
            status = receive(fixture, client);
            (void)close(client);
        }
        bool fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(fired ? status == 0 || status == 503 : status == 200);
        if (!fired)
            return;
    }
}
