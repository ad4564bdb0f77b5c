/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: any path, headers and body as a request for the files. This file stands in for
 * the server, and checks that each call ends once.
 *
 * Input: a byte of flags, the target in a line, each header's name and value in a line each, an
 * empty line, and the body. */
#include "base/assertion.h"
#include "fs/door_fixture.h"
#include "fs/web/serve.h"
#include "fs/web/syntax.h"
#include "web/call.h"
#include "web/guards.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { METHOD_BITS = 3, IS_HEAD = 4, IS_SLOW = 8, LEAVES_AT_ONCE = 16, TURNS = 4, TURN_MS = 2000 };

struct client {
    struct web_call call;
    bool is_slow, is_streaming, is_answered;
};

static struct client *client_of(struct web_call *call)
{
    struct client *client = container_of(call, struct client, call);
    ASSERT(!client->is_answered);
    return client;
}

void web_answer(struct web_call *call)
{
    client_of(call)->is_answered = true;
}

void web_abort(struct web_call *call)
{
    web_answer(call);
}

void web_refuse(struct web_call *call, int status, const char *format, ...)
{
    ASSERT(status >= 400 && format != NULL);
    web_answer(call);
}

void web_stream_begin(struct web_call *call, int64_t length)
{
    ASSERT(!client_of(call)->is_streaming && length >= HTTP_LENGTH_UNKNOWN);
    client_of(call)->is_streaming = true;
}

bool web_stream_send(struct web_call *call, struct slice bytes)
{
    ASSERT(client_of(call)->is_streaming && bytes.size > 0);
    return !client_of(call)->is_slow;
}

/* Adds the next line with a NUL in place of its newline, and returns its size. */
static size_t line_move(struct slice *rest, struct text *out)
{
    size_t size = 0;
    while (size < rest->size && rest->data[size] != '\n' && rest->data[size] != '\0')
        size++;
    text_add_bytes(out, rest->data, size);
    text_add_bytes(out, "", 1);
    *rest =
        size < rest->size ? slice_from(rest->data + size + 1, rest->size - size - 1) : SLICE_EMPTY;
    return size;
}

/* The fixture has no cache for Parquet files, so no request gets as far as its range. */
static void range_check(struct slice header, int64_t size)
{
    int64_t from, to;
    if (byte_range_parse(header, size, &from, &to) == 206)
        ASSERT(from >= 0 && from < to && to <= size);
}

static bool is_answered(void *client)
{
    return ((struct client *)client)->is_answered;
}

static void serve(const struct http_request *http, uint8_t flags)
{
    struct door_fixture door;
    struct http_response response = {.status = 200};
    struct client client = {.call = {.http = http, .response = &response},
                            .is_slow = (flags & IS_SLOW) != 0};
    client.call.requester.principal = slice_of("User:ann");
    client.call.requester.client_host = slice_of("/10.0.0.7");
    door_fixture_open(&door);
    fixture_append(door.broker, "orders", 0, 3, -1);
    files_serve_http(door.door, &client.call);
    for (int turn = 0; turn < TURNS && !(flags & LEAVES_AT_ONCE); turn++) {
        if (!simulated_executor_run_until(door.broker->executor, is_answered, &client, TURN_MS) &&
            client.call.drained != NULL)
            client.call.drained(&client.call);
    }
    if (!client.is_answered)
        client.call.cut(&client.call);
    door_fixture_close(&door);
    ASSERT(client.is_answered);
    text_done(&response.body);
    text_done(&response.headers);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct text target = {0}, headers = {0};
    struct slice rest = slice_from(data + 1, size - 1);
    struct http_request http = {.method = (enum http_method)(data[0] & METHOD_BITS)};
    (void)line_move(&rest, &target);
    while (line_move(&rest, &headers) > 0)
        (void)line_move(&rest, &headers);
    struct slice raw_path = slice_from(data + 1, strcspn(target.bytes, "?"));
    http_request_read_target(&http, target.bytes);
    http.raw_path = raw_path;
    http.is_head = http.method == HTTP_METHOD_GET && (data[0] & IS_HEAD);
    http.all_headers = slice_from(headers.bytes, headers.size - 1);
    http.headers[HTTP_HOST] = http_request_header(&http, "Host");
    http.headers[HTTP_ORIGIN] = http_request_header(&http, "Origin");
    http.body = rest;
    (void)web_is_from_other_site(&http);
    (void)web_is_navigation(&http);
    (void)web_sign_of_distance(&http);
    range_check(http_request_header(&http, "Range"), (int64_t)rest.size);
    serve(&http, data[0]);
    text_done(&target);
    text_done(&headers);
    return 0;
}
