/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the socket. broker/login greets the broker and carries the requests. */
#include "tools/connection.h"

#include "base/clock.h"
#include "secure/tls_session.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RESPONSE_BYTES_MAX = 100 << 20, CONNECT_MS_MAX = 10000 };

void connection_disconnect(struct connection *connection)
{
    tls_session_free(connection->conversation.tls);
    if (connection->is_open)
        (void)close(connection->conversation.descriptor);
    connection->conversation.tls = NULL;
    connection->is_open = false;
}

/* Ends the process unless another attempt may succeed. */
static bool lost(struct connection *connection, const struct failure *failure)
{
    if (!error_is_retriable(failure->code))
        tool_fail(connection->tool, "%s: %s", connection->address, failure->where);
    connection->problem = tool_format(connection->tool, "%s", failure->where);
    connection_disconnect(connection);
    return false;
}

static struct conversation *conversation_begin(struct connection *connection,
                                               struct failure *failure)
{
    struct conversation *conversation = &connection->conversation;
    conversation->client_id = connection->client_id;
    conversation->deadline_ms = clock_now_ms() + connection->deadline_ms - clock_now_ms();
    conversation->answer_bytes_max = RESPONSE_BYTES_MAX;
    conversation->arena = &connection->tool->arena;
    conversation->failure = failure;
    conversation->close_advice = "it is starting, or security.protocol is wrong";
    return conversation;
}

static enum error address_connect(struct conversation *conversation, const struct addrinfo *address)
{
    const int on = 1;
    int descriptor = conversation->descriptor, cause = 0;
    socklen_t size = sizeof cause;
    int64_t latest_ms = clock_now_ms() + CONNECT_MS_MAX;
    if (conversation->deadline_ms > latest_ms)
        conversation->deadline_ms = latest_ms;
    if (descriptor < 0 || setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        (connect(descriptor, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS))
        return conversation_lost(conversation, errno);
    enum error error = conversation_wait(conversation, POLLOUT);
    if (error == ERROR_NONE && getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &cause, &size) != 0)
        cause = errno;
    return cause == 0 ? error : conversation_lost(conversation, cause);
}

static bool address_open(struct connection *connection, const char *host,
                         const struct addrinfo *address)
{
    struct failure failure = {0};
    struct conversation *conversation = conversation_begin(connection, &failure);
    conversation->descriptor =
        socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    connection->is_open = conversation->descriptor >= 0;
    if (address_connect(conversation, address) != ERROR_NONE)
        return lost(connection, &failure);
    struct greeting greeting = {.descriptor = conversation->descriptor,
                                .host = host[0] == '\0' ? "localhost" : host,
                                .timeout_ms = connection->deadline_ms - clock_now_ms(),
                                .has_next_address = address->ai_next != NULL};
    struct api_versions_response *versions = tool_allocate(connection->tool, 1, sizeof *versions);
    if (login_greet(connection->login, &greeting) != ERROR_NONE)
        return lost(connection, &greeting.failure);
    conversation->tls = greeting.tls;
    connection->versions = versions;
    return conversation_versions(conversation_begin(connection, &failure), versions) ==
               ERROR_NONE ||
           lost(connection, &failure);
}

int16_t connection_version(const struct connection *connection, enum api_key key)
{
    if ((int)key >= API_KEY_OWN_MIN) /* A node does not advertise the requests of topicfs. */
        return api_find((int16_t)key)->version_max;
    /* Version 10 of OffsetFetch has ids in place of the names of topics. */
    return conversation_version(connection->versions, key, key == API_OFFSET_FETCH ? 9 : INT16_MAX);
}

void *connection_call(struct connection *connection, enum api_key key, const void *request)
{
    const struct api *api = api_find((int16_t)key);
    struct failure failure = {0};
    int16_t version = connection_version(connection, key);
    if (version < 0)
        tool_fail(connection->tool, "%s does not support %s", connection->address, api->name);
    void *response = tool_allocate(connection->tool, 1, api->response.size);
    if (conversation_call(conversation_begin(connection, &failure), key, version, request,
                          response) == ERROR_NONE)
        return response;
    (void)lost(connection, &failure);
    return NULL;
}

bool connection_connect(struct connection *connection)
{
    const char *address = connection->address, *colon = strrchr(address, ':');
    int brackets = address[0] == '[' && colon - address >= 2;
    const char *host = tool_format(connection->tool, "%.*s", (int)(colon - address) - 2 * brackets,
                                   address + brackets);
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *found;
    int status = getaddrinfo(host[0] == '\0' ? NULL : host, colon + 1, &hints, &found);
    if (status != 0) {
        connection->problem = gai_strerror(status);
        return false;
    }
    const char *problem = NULL;
    for (const struct addrinfo *each = found; each != NULL && !address_open(connection, host, each);
         each = each->ai_next) {
        /* An address that has accepted the connection tells more than one that refuses it. */
        if (problem == NULL || strcmp(connection->problem, strerror(ECONNREFUSED)) != 0)
            problem = connection->problem;
    }
    connection->problem = problem;
    freeaddrinfo(found);
    return connection->is_open;
}
