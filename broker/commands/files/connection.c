/* SPDX-License-Identifier: Apache-2.0 */
/* Sends one request at a time through the transport. */
#include "commands/files/connection.h"

#include "base/clock.h"
#include "commands/session.h"
#include "login/conversation.h"
#include "wire/api_api_versions.h"

#include <errno.h>
#include <stdio.h>

enum { ANSWER_MS = FILES_PENDING_MS + 25000, NAMED_API_VERSIONS = 3 };

static enum error greet(void *context, struct greeting *greeting)
{
    struct files_connection *connection = context;
    enum error error = login_greet(connection->login, greeting);
    if (error != ERROR_NONE && !error_is_retriable(error))
        connection->is_refused = true;
    return error;
}

static void reported(void *context, int32_t node_id, const char *host, uint16_t port,
                     const char *reason)
{
    struct files_connection *connection = context;
    (void)node_id;
    if (reason != NULL && port == connection->call.port && strcmp(host, connection->call.host) == 0)
        (void)snprintf(connection->reason, sizeof connection->reason, "%s", reason);
}

static void throttled(void *context, int32_t node_id, const char *host, uint16_t port,
                      const struct api *api, int64_t ms)
{
    struct files_connection *connection = context;
    char notice[THROTTLE_NOTICE_BYTES];
    (void)node_id;
    throttle_add(&connection->throttle, clock_now_ms(), ms);
    if (throttle_notice(&connection->throttle, clock_now_ms(), api, ms, notice))
        tool_warn(connection->tool, "%s:%u: %s", host, port, notice);
}

static void wake(void *context)
{
    (void)sem_post(&((struct files_connection *)context)->woken);
}

static void call_ended(struct call *call)
{
    wake(container_of(call, struct files_connection, call));
}

static void wake_wait(struct files_connection *connection)
{
    while (sem_wait(&connection->woken) != 0 && errno == EINTR)
        continue;
}

/* NULL: the call has failed. */
static const void *exchange(struct files_connection *connection, enum api_key key, int16_t version,
                            const void *body)
{
    struct call *call = &connection->call;
    monitor_enter(connection->monitor);
    call_done(call);
    call_init(call, peers_caller(connection->peers), api_find((int16_t)key), -1, CALL_CONTROL,
              (key == API_FILES ? ANSWER_MS : connection->greeting_ms));
    call->host = connection->node->host;
    call->port = connection->node->port;
    call->lane = connection->lane; /* Only a lane may be silent for long. */
    call->version = version;
    call->body = body;
    call->done = call_ended;
    connection->reason[0] = '\0';
    call_start(monitor_executor(connection->monitor), call);
    monitor_leave(connection->monitor);
    wake_wait(connection);
    return call->response;
}

static const char *problem_of(struct files_connection *connection)
{
    monitor_enter(connection->monitor);
    const char *problem = tool_format(
        connection->tool, "%s",
        connection->reason[0] != '\0' ? connection->reason : error_text(connection->call.error));
    monitor_leave(connection->monitor);
    return problem;
}

/* NULL: the node serves files to this client. */
static const char *node_try(struct files_connection *connection)
{
    const struct api_versions_request request = {.client_software_name =
                                                     slice_of(FILES_SOFTWARE_NAME),
                                                 .client_software_version = slice_of("1")};
    const struct files_request top = {.action = FILES_STAT};
    const struct api_versions_response *versions =
        exchange(connection, API_API_VERSIONS, NAMED_API_VERSIONS, &request);
    if (versions != NULL ? conversation_version(versions, API_FILES, 0) < 0
                         : connection->call.error == ERROR_MALFORMED) {
        connection->is_refused = true;
        return "it serves no files: it is another Kafka, or an older topicfs. topicfs mount works "
               "with those";
    }
    const struct files_response *response =
        versions == NULL ? NULL : exchange(connection, API_FILES, 0, &top);
    if (response == NULL && (versions != NULL || connection->call.error == ERROR_NETWORK))
        return tool_format(connection->tool,
                           "%s; the node is starting, or this listener needs TLS or a login (-F)",
                           problem_of(connection));
    if (response == NULL)
        return problem_of(connection);
    if (response->is_pending)
        response = files_ask(connection, (struct files_request){.action = FILES_WAIT});
    return response->error_number == EAGAIN ? "the node is starting or stopping" : NULL;
}

/* NULL: one of them serves files. */
static const char *nodes_try(struct files_connection *connection, const struct brokers *brokers)
{
    const char *problems = "";
    connection->lane++; /* A new lane is dialled without the transport's back-off. */
    for (uint32_t i = 0; i < brokers->count; i++) {
        connection->node = &brokers->each[i];
        const char *problem = node_try(connection);
        if (problem == NULL)
            return NULL;
        problems = tool_format(connection->tool, "%.1500s%s%s:%u: %s", problems, i == 0 ? "" : "; ",
                               connection->node->host, connection->node->port, problem);
    }
    return problems;
}

void files_connect(struct files_connection *connection, const struct brokers *brokers,
                   int64_t timeout_ms)
{
    struct tool *tool = connection->tool;
    const char *id = login_value(connection->login, "client.id");
    struct failure failure = {0};
    if (sem_init(&connection->woken, 0, 0) != 0 ||
        monitor_new(1, NULL, NULL, &connection->monitor) != ERROR_NONE)
        tool_fail(tool, "out of memory or threads");
    const struct peers_options options = {.monitor = connection->monitor,
                                          .context = connection,
                                          .client = {.greet = greet,
                                                     .reported = reported,
                                                     .throttled = throttled,
                                                     .id = id != NULL ? id : FILES_SOFTWARE_NAME,
                                                     .lane_idle_ms = INT32_MAX}};
    if (peers_open(&options, &connection->peers, &failure) != ERROR_NONE)
        tool_fail(tool, "%s: %s", failure.where, error_text(failure.code));
    connection->greeting_ms =
        timeout_ms > 0 && timeout_ms < SESSION_SILENCE_MS ? timeout_ms : SESSION_SILENCE_MS;
    int64_t until_ms = clock_now_ms() + timeout_ms;
    for (const char *problems; (problems = nodes_try(connection, brokers)) != NULL; admin_pause()) {
        if (connection->is_refused)
            tool_fail(tool, "%s", problems);
        if (clock_now_ms() >= until_ms)
            tool_fail(tool, "no node answers: %s" SESSION_NO_NODE_ADVICE, problems);
    }
}

void files_disconnect(struct files_connection *connection)
{
    peers_close(connection->peers, wake, connection);
    wake_wait(connection);
    peers_free(connection->peers);
    monitor_free(connection->monitor);
    call_done(&connection->call);
    (void)sem_destroy(&connection->woken);
}

const struct files_response *files_ask(struct files_connection *connection,
                                       struct files_request request)
{
    for (;; request = (struct files_request){.action = FILES_WAIT}) {
        const struct files_response *response = exchange(connection, API_FILES, 0, &request);
        if (response == NULL)
            tool_fail(connection->tool, "%s:%u: %s; %s", connection->node->host,
                      connection->node->port, problem_of(connection),
                      connection->changes ? "the change, or its first lines, may be stored"
                                          : "the output is incomplete");
        if (!response->is_pending)
            return response;
    }
}
