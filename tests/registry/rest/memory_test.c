/* SPDX-License-Identifier: Apache-2.0 */
/* Each allocation of a REST request is refused once, each time on a new broker. The answer is the
 * one with memory, or a status that tells the client to try again. A second try then ends in the
 * same state as one request with memory. The test takes the place of the HTTP server. */
#include "base/monitor.h"
#include "http/server.h"
#include "registry/registry_fixture.h"
#include "registry/rest/rest.h"
#include "tests/test.h"

#include <stdio.h>

enum { RUNS_MAX = 5000, ANSWER_MS_MAX = 60000, ANSWER_BYTES = 4096, TARGET_BYTES = 128 };

#define RECORD(fields)                                                                             \
    "{\"schema\":\"{\\\"type\\\":\\\"record\\\",\\\"name\\\":\\\"R\\\",\\\"fields\\\":[" fields    \
    "]}\"}"
#define FIELD(more) "{\\\"name\\\":\\\"a\\\",\\\"type\\\":\\\"int\\\"" more "}"
#define REFERRER(schema)                                                                           \
    "{\"schema\":\"" schema "\",\"references\":[{\"name\":\"R\",\"subject\":\"r\",\"version\":1}]" \
    "}"
#define PROTOBUF(fields)                                                                           \
    "{\"schemaType\":\"PROTOBUF\",\"schema\":\"syntax = \\\"proto3\\\"; message M {" fields "}\"}"
#define JSON(type) "{\"schemaType\":\"JSON\",\"schema\":\"{\\\"type\\\":\\\"" type "\\\"}\"}"

struct swept_call {
    enum http_method method;
    const char *target, *body;
    int status;
    bool is_cold; /* The registry has not read its topic yet. */
};

#define CALL(method, ...)                                                                          \
    {                                                                                              \
        HTTP_METHOD_##method, __VA_ARGS__                                                          \
    }

static const struct swept_call before[] = {
    CALL(POST, "/subjects/r/versions", RECORD(""), 200, false),
    CALL(POST, "/subjects/user/versions", REFERRER("[\\\"R\\\"]"), 200, false),
    CALL(POST, "/subjects/p/versions", PROTOBUF(""), 200, false),
    CALL(POST, "/subjects/j/versions", JSON("integer"), 200, false),
    CALL(POST, "/subjects/gone/versions", JSON("integer"), 200, false),
    CALL(DELETE, "/subjects/gone", NULL, 200, false),
    CALL(PUT, "/config/alias", "{\"alias\":\"r\"}", 200, false),
    CALL(PUT, "/mode/j", "{\"mode\":\"READWRITE\"}", 200, false),
};

static const struct swept_call calls[] = {
    CALL(GET, "/schemas/ids/2", NULL, 200, true),
    CALL(GET, "/schemas/ids/1/schema", NULL, 200, false),
    CALL(GET, "/schemas/ids/3?format=serialized", NULL, 200, false),
    CALL(GET, "/schemas/ids/4/subjects?deleted=true", NULL, 200, false),
    CALL(GET, "/schemas/ids/4/versions", NULL, 200, false),
    CALL(GET, "/schemas/ids/9", NULL, 404, false),
    CALL(GET, "/schemas/guids/%ff", NULL, 404, false),
    CALL(GET, "/schemas", NULL, 200, false),
    CALL(GET, "/subjects", NULL, 200, false),
    CALL(GET, "/subjects/alias/versions", NULL, 200, false),
    CALL(GET, "/subjects/user/versions/latest", NULL, 200, false),
    CALL(GET, "/subjects/r/versions/1/referencedby", NULL, 200, false),
    CALL(GET, "/config/alias", NULL, 200, false),
    CALL(GET, "/contexts", NULL, 200, false),
    CALL(GET, "/mode", NULL, 200, false),
    CALL(GET, "/v1/metadata/id", NULL, 200, false),
    CALL(POST, "/subjects/r/versions", RECORD(FIELD(",\\\"default\\\":1")), 200, false),
    CALL(POST, "/subjects/r/versions", RECORD(FIELD("")), 409, false),
    CALL(POST, "/subjects/r/versions", "{\"schema\":\"[\"}", 422, false),
    CALL(POST, "/subjects/r/versions", "{", 400, false),
    CALL(POST, "/subjects/new/versions?normalize=true", REFERRER("\\\"R\\\""), 200, false),
    CALL(POST, "/subjects/p/versions", PROTOBUF("int32 a = 1;"), 200, false),
    CALL(POST, "/subjects/j/versions", JSON("number"), 200, false),
    CALL(POST, "/subjects/r", RECORD(" "), 200, false),
    CALL(POST, "/compatibility/subjects/r/versions?verbose=true", RECORD(FIELD("")), 200, false),
    CALL(POST, "/compatibility/subjects/j/versions/1", JSON("string"), 200, false),
    CALL(DELETE, "/subjects/r/versions/1", NULL, 422, false),
    CALL(DELETE, "/subjects/user/versions/1", NULL, 200, false),
    CALL(DELETE, "/subjects/j", NULL, 200, false),
    CALL(DELETE, "/subjects/gone?permanent=true", NULL, 200, false),
    CALL(PUT, "/config/r", "{\"compatibility\":\"FULL\"}", 200, false),
    CALL(DELETE, "/config/alias", NULL, 200, false),
    CALL(PUT, "/mode", "{\"mode\":\"READONLY\"}", 200, false),
    CALL(DELETE, "/mode/j", NULL, 200, false),
    CALL(GET, "/schemas?aliases=true", NULL, 200, false),
    CALL(POST, "/contexts/c/subjects/r/versions", RECORD(""), 200, false),
    CALL(POST, "/subjects/r/versions",
         "{\"version\":2,\"metadata\":{\"tags\":{\"a\":[\"b\"]}},\"ruleSet\":{\"domainRules\":[{"
         "\"name\":\"n\",\"type\":\"T\",\"x\":1}]}}",
         200, false),
    CALL(PUT, "/config/r", "{\"defaultMetadata\":{\"sensitive\":[\"a\"]}}", 200, false),
};

/* ---- in place of the server ---- */

static struct http_application application;
static bool is_answered;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
enum error __wrap_http_server_open(const struct http_server_options *options,
                                   struct http_server **ret_server);
void __wrap_http_server_answer(struct http_response *response);
bool __wrap_http_server_is_behind(struct http_server *server);

enum error __wrap_http_server_open(const struct http_server_options *options,
                                   struct http_server **ret_server)
{
    application = options->application;
    *ret_server = NULL;
    return ERROR_NONE;
}

void __wrap_http_server_answer(struct http_response *response)
{
    (void)response;
    assert_false(is_answered);
    is_answered = true;
}

bool __wrap_http_server_is_behind(struct http_server *server)
{
    (void)server;
    return false;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- calls ---- */

struct answer {
    int status;
    char body[ANSWER_BYTES];
};

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

static struct answer answer_of(struct broker_fixture *f, const struct swept_call *call)
{
    char target[TARGET_BYTES];
    struct answer answer = {0};
    struct http_request request = {.method = call->method,
                                   .headers[HTTP_CONTENT_TYPE] = slice_of("application/json"),
                                   .body = slice_of(call->body),
                                   .client = slice_of("127.0.0.1")};
    struct http_response response = {.status = 200};
    (void)snprintf(target, sizeof target, "%s", call->target);
    http_request_read_target(&request, target);
    is_answered = false;
    application.take(application.context, &request, &response);
    assert_true(simulated_executor_run_until(f->executor, is_set, &is_answered, ANSWER_MS_MAX));
    answer.status = response.body.failed ? 503 : response.status; /* As the server does. */
    assert_true(response.body.size < sizeof answer.body);
    if (response.body.size > 0)
        memcpy(answer.body, response.body.bytes, response.body.size);
    text_done(&response.body);
    /* A repeated call stores its record later. */
    for (char *at = answer.body; (at = strstr(at, "\"ts\":")) != NULL;)
        memmove(at, strchr(at, ','), strlen(strchr(at, ',')) + 1);
    return answer;
}

/* All versions and the settings that the calls change. */
static struct answer state_of(struct broker_fixture *f)
{
    static const char *const targets[] = {"/schemas?deleted=true&subjectPrefix=:*:", "/config/r",
                                          "/config/alias", "/mode", "/mode/j"};
    struct answer all = {0};
    for (size_t i = 0; i < sizeof targets / sizeof *targets; i++) {
        struct answer one = answer_of(f, &(struct swept_call){.target = targets[i]});
        assert_true(one.status < 500 && strlen(all.body) + strlen(one.body) < sizeof all.body);
        memcpy(all.body + strlen(all.body), one.body, strlen(one.body));
    }
    return all;
}

/* ---- the sweep ---- */

static struct monitor *monitor;

struct run {
    bool has_fired;
    struct answer answer, state;
};

static struct run run_once(const struct swept_call *call, long countdown)
{
    void *state;
    struct rest *rest;
    struct run run;
    assert_int_equal(registry_setup(&state), 0);
    struct broker_fixture *f = state;
    const struct web_listener options = {
        .socket = -1, .monitor = monitor, .broker = &f->broker, .listener_name = "PLAINTEXT"};
    assert_int_equal(rest_open(&options, &rest), ERROR_NONE);
    for (size_t i = 0; i < sizeof before / sizeof *before; i++)
        assert_int_equal(answer_of(f, &before[i]).status, before[i].status);
    registry_close(f, f->broker.registry); /* The next one has parsed nothing. */
    f->broker.registry = registry_new(&f->broker);
    if (!call->is_cold)
        assert_int_equal(registry_read(f), ERROR_NONE);
    memory_fault_arm(countdown);
    run.answer = answer_of(f, call);
    run.has_fired = memory_fault_fired() != 0;
    memory_fault_arm(-1);
    if (run.answer.status >= 500)
        assert_true(answer_of(f, call).status < 500);
    run.state = state_of(f);
    rest_close(rest);
    assert_int_equal(registry_teardown(&state), 0);
    return run;
}

static void sweep(const struct swept_call *call)
{
    const struct run expected = run_once(call, -1);
    assert_int_equal(expected.answer.status, call->status);
    for (long refused = 0; refused < RUNS_MAX; refused++) {
        const struct run run = run_once(call, refused);
        if (run.answer.status < 500 && (run.answer.status != call->status ||
                                        strcmp(run.answer.body, expected.answer.body) != 0))
            fail_msg("%s, allocation %ld: %d %s", call->target, refused, run.answer.status,
                     run.answer.body);
        if (strcmp(run.state.body, expected.state.body) != 0)
            fail_msg("%s, allocation %ld: the state is %s", call->target, refused, run.state.body);
        if (!run.has_fired) {
            assert_true(refused > 0 && run.answer.status == call->status);
            return;
        }
    }
    fail_msg("%s has no last allocation", call->target);
}

TEST(every_call_survives)
{
    assert_int_equal(monitor_new(1, NULL, NULL, &monitor), ERROR_NONE);
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        sweep(&calls[i]);
    monitor_free(monitor);
}
