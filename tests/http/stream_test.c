/* SPDX-License-Identifier: Apache-2.0 */
/* Streamed responses over real sockets. The test's thread is both the client and the application.
 */
#include "base/memory.h"
#include "http/server.h"
#include "tests/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <semaphore.h>
#include <unistd.h>

#define GET "GET / HTTP/1.1\r\n\r\n"
#define OLD_GET "GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"

struct fixture {
    struct http_server *server;
    int client;
    sem_t taken, left, drained;
    const struct http_request *request;
    struct http_response *response;
    char head[1024];
};

static void take(void *context, const struct http_request *request, struct http_response *response)
{
    struct fixture *f = context;
    f->request = request;
    f->response = response;
    (void)sem_post(&f->taken);
}

static void left(void *context, struct http_response *response)
{
    (void)response;
    (void)sem_post(&((struct fixture *)context)->left);
}

static void drained(void *context, struct http_response *response)
{
    (void)response;
    (void)sem_post(&((struct fixture *)context)->drained);
}

static int set_up_with(void **state, int seconds)
{
    struct fixture *f = memory_allocate(sizeof *f);
    const struct http_server_options options = {.listener = socket(AF_INET, SOCK_STREAM, 0),
                                                .application = {.take = take,
                                                                .context = f,
                                                                .left = left,
                                                                .drained = drained,
                                                                .response_seconds = seconds},
                                                .limits = {1000, 4, seconds, seconds / 10}};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    assert_int_equal(
        sem_init(&f->taken, 0, 0) | sem_init(&f->left, 0, 0) | sem_init(&f->drained, 0, 0), 0);
    assert_int_equal(bind(options.listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(options.listener, 4), 0);
    assert_int_equal(getsockname(options.listener, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(http_server_open(&options, &f->server), ERROR_NONE);
    f->client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(f->client, (struct sockaddr *)&address, size), 0);
    *state = f;
    return 0;
}

static int set_up(void **state)
{
    return set_up_with(state, 600);
}

static int set_up_impatient(void **state)
{
    return set_up_with(state, 4);
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    (void)close(f->client);
    http_server_close(f->server);
    memory_free(f);
    return 0;
}

FIXTURE(set_up, tear_down);

static void ask(struct fixture *f, const char *request)
{
    assert_int_equal(send(f->client, request, strlen(request), MSG_NOSIGNAL), strlen(request));
    assert_int_equal(sem_wait(&f->taken), 0);
}

static void read_head(struct fixture *f)
{
    memset(f->head, 0, sizeof f->head);
    for (size_t size = 0; strstr(f->head, "\r\n\r\n") == NULL; size++)
        assert_int_equal(recv(f->client, f->head + size, 1, 0), 1);
    assert_memory_equal(f->head, "HTTP/1.", 7);
}

/* The head arrives before there is any body. The body then begins with "abc". */
static struct fixture *begin(void **state, const char *request, int64_t length)
{
    struct fixture *f = *state;
    ask(f, request);
    http_stream_begin(f->response, length);
    read_head(f);
    assert_true(http_stream_send(f->response, slice_of("abc")));
    return f;
}

static void expect(struct fixture *f, const char *text)
{
    char got[100] = "";
    assert_int_equal(recv(f->client, got, strlen(text), MSG_WAITALL), strlen(text));
    assert_string_equal(got, text);
}

static void expect_close(struct fixture *f)
{
    assert_int_equal(recv(f->client, f->head, 1, 0), 0);
}

TEST(streams_of_all_kinds_share_a_connection)
{
    struct fixture *f = begin(state, GET, HTTP_LENGTH_UNKNOWN);
    expect(f, "3\r\nabc\r\n");
    http_server_answer(f->response);
    expect(f, "0\r\n\r\n");
    http_server_answer(begin(state, "HEAD / HTTP/1.1\r\n\r\n", 5000000000)->response);
    assert_non_null(strstr(f->head, "Content-Length: 5000000000\r"));
    http_server_answer(begin(state, "HEAD / HTTP/1.1\r\n\r\n", HTTP_LENGTH_UNKNOWN)->response);
    assert_null(strstr(f->head, "Content-Length"));
    http_server_answer(begin(state, GET, 3)->response);
    expect(f, "abc");
}

TEST(an_abort_leaves_out_the_last_chunk)
{
    http_stream_abort(begin(state, GET, HTTP_LENGTH_UNKNOWN)->response);
    expect(*state, "3\r\nabc\r\n");
    expect_close(*state);
}

TEST(a_short_body_closes_the_connection)
{
    http_server_answer(begin(state, GET, 4)->response);
    expect(*state, "abc");
    expect_close(*state);
}

TEST(a_long_body_is_not_sent)
{
    http_server_answer(begin(state, GET, 2)->response);
    expect_close(*state);
}

TEST(http_1_0_ends_with_a_close)
{
    struct fixture *f = begin(state, OLD_GET, HTTP_LENGTH_UNKNOWN);
    http_server_answer(f->response);
    assert_null(strstr(f->head, "Content-Length"));
    expect(f, "abc");
    expect_close(f);
}

TEST(http_1_0_fails_with_a_reset)
{
    struct fixture *f = begin(state, OLD_GET, HTTP_LENGTH_UNKNOWN);
    expect(f, "abc");
    http_stream_abort(f->response);
    assert_int_equal(recv(f->client, f->head, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
}

TEST(a_full_stream_waits_for_its_reader)
{
    enum { SIZE = 48 << 20 }; /* The kernel's buffers hold less. */
    struct fixture *f = begin(state, GET, 3 + SIZE);
    char *bytes = memory_allocate(SIZE);
    assert_false(http_stream_send(f->response, slice_from(bytes, SIZE)));
    expect(f, "abc");
    assert_int_equal(recv(f->client, bytes, 1, 0), 1);
    assert_int_equal(sem_trywait(&f->drained), -1);
    assert_int_equal(recv(f->client, bytes, SIZE - 1, MSG_WAITALL), SIZE - 1);
    assert_int_equal(sem_wait(&f->drained), 0);
    http_server_answer(f->response);
    memory_free(bytes);
}

TEST_WITH(a_silent_stream_lasts_until_its_client_leaves, set_up_impatient, tear_down)
{
    struct fixture *f = begin(state, GET, 100);
    expect(f, "abc");
    assert_int_equal(poll(&(struct pollfd){.fd = f->client, .events = POLLIN}, 1, 4500), 0);
    assert_int_equal(shutdown(f->client, SHUT_RDWR), 0);
    assert_int_equal(sem_wait(&f->left), 0);
    (void)http_stream_send(f->response, slice_of("late"));
    http_server_answer(f->response);
}

TEST(a_client_may_leave_before_the_head)
{
    struct fixture *f = *state;
    ask(f, GET);
    assert_int_equal(shutdown(f->client, SHUT_RDWR), 0);
    assert_int_equal(sem_wait(&f->left), 0);
    http_stream_begin(f->response, 1);
    http_stream_abort(f->response);
}

TEST(headers_and_the_raw_path_pass)
{
    struct fixture *f = *state;
    ask(f, "GET /a%2Fb//c?d HTTP/1.1\r\nEmpty:\r\nrange: bytes=1-\r\n\r\n");
    assert_true(slice_equals_text(f->request->raw_path, "/a%2Fb//c"));
    assert_true(slice_equals_text(http_request_header(f->request, "Range"), "bytes=1-"));
    assert_true(slice_is_null(http_request_header(f->request, "bytes=1-")));
    http_response_header(f->response, "Cache-Control", "private");
    http_server_answer(f->response);
    read_head(f);
    assert_true(strstr(f->head, "private") != NULL && strstr(f->head, "no-store") == NULL);
    ask(f, GET);
    http_response_header(f->response, "ETag", "a\r\n b");
    http_server_answer(f->response);
    expect(f, "HTTP/1.1 503");
}
