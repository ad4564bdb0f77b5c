/* SPDX-License-Identifier: Apache-2.0 */
/* The socket blocks, and its timeouts are set from the deadline before each call. */
#include "tools/connection.h"

#include "wire/frame.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RESPONSE_BYTES_MAX = 100 << 20, CONNECT_MS_MAX = 10000 };

void connection_disconnect(struct connection *connection)
{
    SSL_free(connection->tls);
    if (connection->is_open)
        (void)close(connection->descriptor);
    connection->tls = NULL;
    connection->is_open = false;
}

static bool lost(struct connection *connection, const char *problem)
{
    connection->problem = problem;
    connection_disconnect(connection);
    return false;
}

static bool timeout_set(const struct connection *connection, int64_t ms_max)
{
    int64_t ms = connection->deadline_ms - tool_now_ms();
    ms = ms < 1 ? 1 : (ms > ms_max ? ms_max : ms);
    struct timeval timeout = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
    int descriptor = connection->descriptor;
    return setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
           setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0;
}

/* After a failed call on the socket. A TLS alert is final: the broker has refused this client. */
static bool transfer_failed(struct connection *connection)
{
    int cause = errno, reason = ERR_GET_REASON(ERR_peek_last_error());
    if (connection->tls != NULL && reason >= SSL_AD_REASON_OFFSET)
        tool_fail(connection->tool, "%s: SSL handshake failed: %s", connection->address,
                  openssl_reason());
    ERR_clear_error();
    if (cause == EAGAIN || cause == EINPROGRESS)
        return lost(connection, "it does not answer");
    return lost(connection,
                cause == 0 || cause == ECONNRESET
                    ? "it closed the connection: it is starting, or security.protocol is wrong"
                    : strerror(cause));
}

static bool socket_open(struct connection *connection, const char *host, const char *port)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    const int on = 1;
    struct addrinfo *found;
    int status = getaddrinfo(host[0] == '\0' ? NULL : host, port, &hints, &found);
    if (status != 0)
        return lost(connection, gai_strerror(status));
    for (struct addrinfo *each = found; each != NULL && !connection->is_open;
         each = each->ai_next) {
        connection->descriptor = socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        connection->is_open = connection->descriptor >= 0;
        if (!connection->is_open || !timeout_set(connection, CONNECT_MS_MAX) ||
            setsockopt(connection->descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
            connect(connection->descriptor, each->ai_addr, each->ai_addrlen) != 0)
            (void)transfer_failed(connection);
    }
    freeaddrinfo(found);
    return connection->is_open;
}

static SSL *tls_new(const struct security *security, const char *host)
{
    const struct tls_store *own = &security->keystore;
    const STACK_OF(X509) *trusted = security->truststore.certificates;
    struct in6_addr number;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    bool is_set = context != NULL && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
                  (trusted != NULL || SSL_CTX_set_default_verify_paths(context) == 1);
    for (int i = 0; is_set && i < sk_X509_num(trusted); i++)
        is_set = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), sk_X509_value(trusted, i));
    if (is_set && own->key != NULL)
        is_set =
            SSL_CTX_use_cert_and_key(context, own->certificate, own->key, own->certificates, 1);
    SSL *tls = is_set ? SSL_new(context) : NULL;
    SSL_CTX_free(context);
    if (tls == NULL)
        return NULL;
    SSL_set_verify(tls, SSL_VERIFY_PEER, NULL);
    /* Java trusts every certificate of a truststore, also one that is not a root. */
    is_set = X509_VERIFY_PARAM_set_flags(SSL_get0_param(tls), X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
             (!security->checks_name || SSL_set1_host(tls, host) == 1);
    if (is_set && inet_pton(AF_INET, host, &number) != 1 && inet_pton(AF_INET6, host, &number) != 1)
        is_set = SSL_set_tlsext_host_name(tls, (char *)(uintptr_t)host) == 1;
    if (is_set)
        return tls;
    SSL_free(tls);
    return NULL;
}

static bool tls_open(struct connection *connection, const char *host)
{
    connection->tls = tls_new(connection->security, host[0] == '\0' ? "localhost" : host);
    if (connection->tls == NULL || SSL_set_fd(connection->tls, connection->descriptor) != 1)
        tool_fail(connection->tool, "TLS cannot be set up: %s", openssl_reason());
    errno = 0;
    if (SSL_connect(connection->tls) == 1)
        return true;
    long verdict = SSL_get_verify_result(connection->tls);
    if (verdict != X509_V_OK)
        tool_fail(connection->tool,
                  "%s: SSL handshake failed: %s; check ssl.truststore.location and the names in "
                  "the broker's certificate",
                  connection->address, X509_verify_cert_error_string(verdict));
    return transfer_failed(connection);
}

/* Sends `from`, or receives into `to`. */
static bool transfer(struct connection *connection, const uint8_t *from, uint8_t *to, size_t size)
{
    SSL *tls = connection->tls;
    for (size_t done = 0; done < size;) {
        int rest = (int)(size - done);
        ssize_t count = -1;
        errno = 0;
        if (!timeout_set(connection, INT32_MAX))
            return transfer_failed(connection);
        if (to != NULL)
            count = tls != NULL ? SSL_read(tls, to + done, rest)
                                : read(connection->descriptor, to + done, (size_t)rest);
        else
            count = tls != NULL ? SSL_write(tls, from + done, rest)
                                : write(connection->descriptor, from + done, (size_t)rest);
        if (count <= 0 && errno != EINTR)
            return transfer_failed(connection);
        done += count > 0 ? (size_t)count : 0;
    }
    return true;
}

static void *exchange(struct connection *connection, const struct api *api, int16_t version,
                      const void *request)
{
    struct tool *tool = connection->tool;
    struct outgoing outgoing;
    struct reader reader;
    uint8_t head[4];
    int32_t echoed;
    enum error error = frame_request_encode(api, version, ++connection->correlation_id,
                                            slice_of(connection->client_id), request, &outgoing);
    if (error != ERROR_NONE)
        tool_fail(tool, "%s cannot be sent: %s", api->name, error_text(error));
    bool is_sent = true;
    for (const struct chunk *chunk = outgoing.first; is_sent && chunk != NULL; chunk = chunk->next)
        is_sent = transfer(connection, chunk->data, NULL, chunk->size);
    outgoing_done(&outgoing);
    if (!is_sent || !transfer(connection, NULL, head, sizeof head))
        return NULL;
    uint32_t size = load_be32(head);
    if (size > RESPONSE_BYTES_MAX)
        tool_fail(tool,
                  "%s does not answer in Kafka's protocol; check the port and "
                  "security.protocol",
                  connection->address);
    uint8_t *frame = tool_allocate(tool, size, 1);
    void *response = tool_allocate(tool, 1, api->response.size);
    if (!transfer(connection, NULL, frame, size))
        return NULL;
    reader_init(&reader, slice_from(frame, size));
    if (frame_response_decode(&reader, api, version, &echoed) != ERROR_NONE ||
        echoed != connection->correlation_id ||
        api->response.decode(&reader, version, &tool->arena, response) != ERROR_NONE)
        tool_fail(tool, "%s: its answer to %s cannot be read", connection->address, api->name);
    return response;
}

int16_t connection_version(const struct connection *connection, enum api_key key)
{
    const struct api *api = api_find((int16_t)key);
    if ((int)key >= API_KEY_OWN_MIN)
        return api->version_max; /* A node does not advertise the requests of topicfs. */
    for (uint32_t i = 0; i < connection->versions->api_keys_count; i++) {
        const struct api_versions_response_api_version *offer = &connection->versions->api_keys[i];
        if (offer->api_key != (int16_t)key)
            continue;
        /* Version 10 of OffsetFetch has ids in place of the names of topics. */
        int newest = key == API_OFFSET_FETCH ? 9 : api->version_max;
        newest = offer->max_version < newest ? offer->max_version : newest;
        return (int16_t)(newest >= offer->min_version && newest >= api->version_min ? newest : -1);
    }
    return -1;
}

void *connection_call(struct connection *connection, enum api_key key, const void *request)
{
    const struct api *api = api_find((int16_t)key);
    int16_t version = connection_version(connection, key);
    if (version < 0)
        tool_fail(connection->tool, "%s does not support %s", connection->address, api->name);
    return exchange(connection, api, version, request);
}

bool connection_connect(struct connection *connection)
{
    const char *address = connection->address, *colon = strrchr(address, ':');
    int brackets = address[0] == '[' && colon - address >= 2;
    const char *host = tool_format(connection->tool, "%.*s", (int)(colon - address) - 2 * brackets,
                                   address + brackets);
    const struct api_versions_request request = {0};
    if (!socket_open(connection, host, colon + 1) ||
        (connection->security->has_tls && !tls_open(connection, host)))
        return false;
    /* Every broker answers version 0. */
    connection->versions = exchange(connection, api_find(API_API_VERSIONS), 0, &request);
    if (connection->versions == NULL)
        return false;
    tool_check(connection->tool, connection->versions->error_code, SLICE_NULL);
    return !connection->security->has_sasl || connection_login(connection);
}
