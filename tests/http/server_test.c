/* SPDX-License-Identifier: Apache-2.0 */
/* The server over real sockets on loopback: responses, refusals and each limit. */
#include "http/server.h"

#include "base/account.h"
#include "base/memory.h"
#include "tests/test.h"

#include <arpa/inet.h>
#include <poll.h>
#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

enum { LARGE_BYTES = 24 << 20 };

struct fixture {
    struct http_server *server;
    struct sockaddr_in address;
    sem_t entered, released;
    char response[4096]; /* The beginning of the last one. */
    size_t response_size;
};

static void echo(void *context, const struct http_request *request, struct http_response *response)
{
    (void)context;
    text_add(&response->body, "<%.*s|%.*s|%.*s>", SLICE_PRINT(request->rest),
             SLICE_PRINT(http_request_parameter(request, "q")), SLICE_PRINT(request->body));
}

static void hold(void *context, const struct http_request *request, struct http_response *response)
{
    struct fixture *fixture = context;
    (void)sem_post(&fixture->entered);
    (void)sem_wait(&fixture->released);
    echo(context, request, response);
}

static void large(void *context, const struct http_request *request, struct http_response *response)
{
    (void)context;
    (void)request;
    char *room = text_room(&response->body, LARGE_BYTES);
    if (room != NULL) {
        memset(room, 'x', LARGE_BYTES);
        response->body.size = LARGE_BYTES;
    }
}

static const struct http_route routes[] = {
    {.path = "/quick", .handle = echo, .is_quick = true},
    {.path = "/echo/", .handle = echo, .is_prefix = true},
    {.path = "/echo/", .handle = echo, .method = HTTP_METHOD_POST},
    {.path = "/hold", .handle = hold},
    {.path = "/large", .handle = large},
};
static const struct http_table table = {routes, sizeof routes / sizeof *routes};

static enum error open_server(struct fixture *fixture)
{
    struct http_server_options options = {.listener = socket(AF_INET, SOCK_STREAM, 0),
                                          .services = {{.table = &table, .context = fixture}},
                                          .service_count = 1};
    struct sockaddr *address = (struct sockaddr *)&fixture->address;
    socklen_t size = sizeof fixture->address;
    fixture->address =
        (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(options.listener, address, size), 0);
    assert_int_equal(listen(options.listener, 4 * HTTP_CONNECTIONS_MAX), 0);
    assert_int_equal(getsockname(options.listener, address, &size), 0);
    return http_server_open(&options, &fixture->server);
}

static int set_up(void **state)
{
    struct fixture *fixture = memory_allocate(sizeof *fixture);
    assert_int_equal(sem_init(&fixture->entered, 0, 0), 0);
    assert_int_equal(sem_init(&fixture->released, 0, 0), 0);
    assert_int_equal(open_server(fixture), ERROR_NONE);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    http_server_close(fixture->server);
    memory_free(fixture);
    return 0;
}

FIXTURE(set_up, tear_down);

static int send_request(struct fixture *fixture, const char *request)
{
    int client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(client, (struct sockaddr *)&fixture->address, sizeof fixture->address),
                     0);
    (void)send(client, request, strlen(request), MSG_NOSIGNAL); /* The server may refuse early. */
    return client;
}

/* Reads until the server closes. Returns the status, or 0 without a response. */
static long receive(struct fixture *fixture, int client)
{
    char piece[65536];
    memset(fixture->response, 0, sizeof fixture->response);
    fixture->response_size = 0;
    for (ssize_t got; (got = recv(client, piece, sizeof piece, 0)) > 0;) {
        size_t at = fixture->response_size;
        if (at + (size_t)got < sizeof fixture->response)
            memcpy(fixture->response + at, piece, (size_t)got);
        fixture->response_size += (size_t)got;
    }
    (void)close(client);
    return strtol(fixture->response + strlen("HTTP/1.1"), NULL, 10);
}

static long status_of(struct fixture *fixture, const char *request)
{
    return receive(fixture, send_request(fixture, request));
}

static bool has(const struct fixture *fixture, const char *text)
{
    return strstr(fixture->response, text) != NULL;
}

TEST(handlers_get_path_query_and_body)
{
    assert_int_equal(status_of(*state, "GET /echo/a%20b?q=c%26 HTTP/1.1\r\n\r\n"), 200);
    assert_true(has(*state, "\r\n\r\n<a b|c&|>"));
    assert_true(has(*state, "\r\nContent-Security-Policy: default-src 'none';"));
    assert_int_equal(status_of(*state, "POST /echo/ HTTP/1.1\r\nContent-Length: 2\r\n\r\nhi"), 200);
    assert_true(has(*state, "\r\n\r\n<||hi>"));
    assert_int_equal(status_of(*state, "HEAD /quick HTTP/1.0\nConnection: keep-alive\n\n"), 200);
    assert_true(has(*state, "\r\nContent-Length: 4\r\n"));
    assert_false(has(*state, "<||>") || has(*state, "keep-alive"));

    int client = send_request(*state, "GET /echo/ HTTP/1.1\r\n\r\n");
    assert_int_equal(shutdown(client, SHUT_WR), 0); /* As nc does. */
    assert_int_equal(receive(*state, client), 200);
}

TEST(bad_requests_are_refused)
{
    struct fixture *fixture = *state;
    assert_int_equal(status_of(fixture, "GET /none HTTP/1.1\r\n\r\n"), 404);
    assert_int_equal(status_of(fixture, "DELETE /quick HTTP/1.1\r\n\r\n"), 405);
    assert_int_equal(status_of(fixture, "GET /quick HTTP/1.1\r\nhost: evil.example\r\n\r\n"), 403);
    assert_int_equal(status_of(fixture, "GET /quick HTTP/1.1\nHost: localhost\nHost: a\n\n"), 400);
    assert_int_equal(status_of(fixture, "\x16\x03\x01\x02\n"), 400);
    assert_int_equal(status_of(fixture, "POST /echo/ HTTP/1.1\nContent-Length: 65537\n\n"), 413);
    struct text head = {0};
    text_add(&head, "GET /quick HTTP/1.1\r\nA: %0*d\r\n\r\n", HTTP_HEAD_BYTES_MAX, 0);
    assert_int_not_equal(status_of(fixture, head.bytes), 200);
    text_done(&head);
    http_server_set_context(fixture->server, &table, NULL);
    assert_int_equal(status_of(fixture, "GET /quick HTTP/1.1\r\n\r\n"), 503);
    assert_int_equal(status_of(fixture, "GET /echo/ HTTP/1.1\r\n\r\n"), 503);
}

/* A proxy in front might find the end of such a request elsewhere. */
TEST(doubtful_framing_is_refused)
{
    static const char *const rests[] = {
        "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
        "Content-Length: +1\r\n\r\na",
        "Content-Length: 1, 2\r\n\r\nab",
        "Content-Length:\r\n\r\n",
        "Content-Length : 1\r\n\r\na",
        "A: b\r\n Content-Length: 1\r\n\r\na",
        "A: b\rContent-Length: 1\r\n\r\na",
        "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n0x1\r\na\r\n0\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n1;\na\r\n0\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n",
    };
    for (size_t i = 0; i < sizeof rests / sizeof *rests; i++) {
        struct text request = {0};
        text_add(&request, "POST /echo/ HTTP/1.1\r\n%s", rests[i]);
        assert_int_equal(status_of(*state, request.bytes), 400);
        text_done(&request);
    }
}

TEST(rare_forms_are_understood)
{
    assert_int_equal(status_of(*state, "\r\nGET http://localhost/quick HTTP/1.1\r\n\r\n"), 200);
    assert_int_equal(status_of(*state, "GET http://a/quick HTTP/1.1\nHost: localhost\n\n"), 403);
    assert_int_equal(status_of(*state, "GET /quick HTTP/1.1\nIf-Match: \"a\"\n\n"), 412);
    assert_int_equal(status_of(*state, "GET /quick HTTP/1.1\nIf-None-Match: *\n\n"), 304);
    assert_false(has(*state, "<||>"));
    assert_int_equal(status_of(*state, "PRI * HTTP/2.0\r\n\r\n"), 505);
    assert_int_equal(status_of(*state, "POST /echo/ HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n"
                                       "2;a=b\r\nhi\r\n0\r\nHost: a\r\n\r\n"),
                     200);
    assert_true(has(*state, "<||hi>"));
}

TEST(an_endless_chunk_size_is_cut_off)
{
    char digits[65536];
    size_t sent = 0;
    memset(digits, '0', sizeof digits);
    int client = send_request(*state, "POST /echo/ HTTP/1.1\nTransfer-Encoding: chunked\n\n");
    for (ssize_t more; (more = send(client, digits, sizeof digits, MSG_NOSIGNAL)) > 0;)
        sent += (size_t)more;
    assert_true(sent < 16 << 20); /* The kernel's buffers take a few MiB. */
    (void)close(client);
}

TEST(idle_connections_make_room)
{
    int idle[2 * HTTP_CONNECTIONS_MAX];
    char byte;
    for (int i = 0; i < 2 * HTTP_CONNECTIONS_MAX; i++)
        idle[i] = send_request(*state, i % 2 == 0 ? "" : "GET /quick HTTP/1.1\r\nHost: ");
    assert_int_equal(status_of(*state, "GET /echo/ HTTP/1.1\r\n\r\n"), 200);
    assert_int_equal(recv(idle[0], &byte, 1, MSG_DONTWAIT), 0);
    for (int i = 0; i < 2 * HTTP_CONNECTIONS_MAX; i++)
        (void)close(idle[i]);
}

/* The handler is held for longer than a request may take, which the dripping client measures. */
TEST(a_slow_handler_holds_up_only_the_worker)
{
    struct fixture *fixture = *state;
    int waiting[HTTP_WAITING_MAX];
    int held = send_request(fixture, "GET /hold HTTP/1.1\r\n\r\n");
    assert_int_equal(sem_wait(&fixture->entered), 0);
    for (int i = 0; i < HTTP_WAITING_MAX; i++) {
        waiting[i] = send_request(fixture, "GET /echo/ HTTP/1.1\r\n\r\n");
        assert_int_equal(status_of(fixture, "GET /quick HTTP/1.1\r\n\r\n"), 200);
    }
    assert_int_equal(status_of(fixture, "GET /echo/ HTTP/1.1\r\n\r\n"), 503);
    (void)close(waiting[0]);

    struct pollfd dripping = {send_request(fixture, "GET /quick"), POLLIN, 0};
    while (poll(&dripping, 1, 500) == 0)
        (void)send(dripping.fd, "k", 1, MSG_NOSIGNAL);
    assert_int_equal(receive(fixture, dripping.fd), 0);

    assert_int_equal(sem_post(&fixture->released), 0);
    assert_int_equal(receive(fixture, held), 200);
    for (int i = 1; i < HTTP_WAITING_MAX; i++)
        assert_int_equal(receive(fixture, waiting[i]), 200);
}

static int64_t nothing_measured(void)
{
    return 0;
}

TEST(unread_responses_are_dropped)
{
    struct fixture *fixture = *state;
    struct pollfd clients[3];
    http_server_close(fixture->server);
    account_open(64 << 20, nothing_measured);
    assert_int_equal(open_server(fixture), ERROR_NONE);
    for (int i = 0; i < 3; i++) {
        clients[i] = (struct pollfd){send_request(fixture, "GET /large HTTP/1.1\n\n"), POLLIN, 0};
        assert_int_equal(poll(&clients[i], 1, -1), 1);
    }
    (void)receive(fixture, clients[2].fd);
    assert_true(fixture->response_size > LARGE_BYTES);
    (void)receive(fixture, clients[0].fd);
    assert_true(fixture->response_size < LARGE_BYTES);
    (void)close(clients[1].fd);
    http_server_close(fixture->server);
    fixture->server = NULL;
    account_open(0, NULL);
    assert_int_equal(account_held(ACCOUNT_HTTP), 0);
}

TEST(every_allocation_may_fail)
{
    struct fixture *fixture = *state;
    for (long granted = 0;; granted++) {
        long status = 0;
        http_server_close(fixture->server);
        fixture->server = NULL;
        memory_fault_arm(granted);
        if (open_server(fixture) == ERROR_NONE)
            status = status_of(fixture, "GET /echo/ HTTP/1.1\r\n\r\n");
        bool fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(fired ? status == 0 || status == 503 : status == 200);
        if (!fired)
            return;
    }
}
