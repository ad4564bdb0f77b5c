/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a node that serves files, and sends each request to it once. */
#include "commands/files/connection.h"

#include "base/clock.h"
#include "commands/session.h"
#include "login/conversation.h"

#include <errno.h>

enum { ANSWER_MS = FILES_PENDING_MS + 25000 };

/* NULL: the node serves files to this client. */
static const char *node_try(struct files_connection *connection, int64_t greeting_ms)
{
    struct admin *admin = &connection->admin;
    const char *address = connection->address, *problem = NULL;
    const struct api_versions_request request = {.client_software_name =
                                                     slice_of(FILES_SOFTWARE_NAME),
                                                 .client_software_version = slice_of("1"),
                                                 .node_id = -1};
    const struct files_request top = {.action = FILES_STAT};
    admin->timeout_ms = greeting_ms;
    const struct api_versions_response *versions =
        admin_try(admin, address, API_API_VERSIONS, &request, &problem);
    admin->timeout_ms = ANSWER_MS;
    bool has_greeted = versions != NULL;
    if (has_greeted ? conversation_version(versions, API_FILES, 0) < 0
                    : admin->error == ERROR_MALFORMED) {
        connection->is_refused = true;
        return tool_format(connection->tool,
                           "%s: it serves no files: it is another Kafka, or an older topicfs. "
                           "topicfs mount works with those",
                           address);
    }
    const struct files_response *response =
        has_greeted ? admin_try(admin, address, API_FILES, &top, &problem) : NULL;
    connection->is_refused |= admin->is_refused;
    if (response == NULL && (has_greeted || admin->error == ERROR_NETWORK))
        return tool_format(connection->tool,
                           "%s; the node is starting, or this listener needs TLS or a login (-F)",
                           problem);
    if (response == NULL)
        return problem;
    if (response->is_pending)
        response = files_ask(connection, (struct files_request){.action = FILES_WAIT});
    if (response->error_number == EAGAIN)
        return tool_format(connection->tool, "%s: the node is starting or stopping", address);
    return NULL;
}

/* NULL: one of them serves files. */
static const char *nodes_try(struct files_connection *connection, const struct brokers *brokers,
                             int64_t greeting_ms)
{
    const char *problems = "";
    for (uint32_t i = 0; i < brokers->count; i++) {
        connection->address = admin_join_address(
            &connection->admin, slice_of(brokers->each[i].host), brokers->each[i].port);
        const char *problem = node_try(connection, greeting_ms);
        if (problem == NULL)
            return NULL;
        problems =
            tool_format(connection->tool, "%.1500s%s%s", problems, i == 0 ? "" : "; ", problem);
    }
    return problems;
}

void files_connect(struct files_connection *connection, struct login *login,
                   const struct brokers *brokers, int64_t timeout_ms)
{
    struct tool *tool = connection->tool;
    const char *id = login_value(login, "client.id"), *problems;
    admin_open_stateful(&connection->admin, tool, login, id != NULL ? id : FILES_SOFTWARE_NAME);
    connection->admin.request_timeout_ms = ANSWER_MS;
    int64_t greeting_ms =
        timeout_ms > 0 && timeout_ms < SESSION_SILENCE_MS ? timeout_ms : SESSION_SILENCE_MS;
    int64_t until_ms = clock_now_ms() + timeout_ms;
    for (; (problems = nodes_try(connection, brokers, greeting_ms)) != NULL; admin_pause()) {
        if (connection->is_refused)
            tool_fail(tool, "%s", problems);
        if (clock_now_ms() >= until_ms)
            tool_fail(tool, "no node answers: %s" SESSION_NO_NODE_ADVICE, problems);
    }
}

const struct files_response *files_ask(struct files_connection *connection,
                                       struct files_request request)
{
    for (;; request = (struct files_request){.action = FILES_WAIT}) {
        const char *problem = NULL;
        const struct files_response *response =
            admin_try(&connection->admin, connection->address, API_FILES, &request, &problem);
        if (response == NULL)
            tool_fail(connection->tool, "%s; %s", problem,
                      connection->changes ? "the change, or its first lines, may be stored"
                                          : "the output is incomplete");
        if (!response->is_pending)
            return response;
    }
}
