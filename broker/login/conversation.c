/* SPDX-License-Identifier: Apache-2.0 */
/* Sends and receives frames, and says why a connection has ended. */
#include "login/conversation.h"

#include "base/byteorder.h"
#include "base/clock.h"
#include "base/memory.h"
#include "secure/credential.h"
#include "secure/tls_session.h"
#include "wire/frame.h"

#include <errno.h>
#include <grp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

enum { SIZE_BYTES = 4, LOCK_STEP_MS = 50 };

enum error conversation_wait(struct conversation *conversation, short events)
{
    for (;;) {
        struct pollfd watched = {.fd = conversation->descriptor, .events = events};
        int64_t ms = conversation->deadline_ms - clock_now_ms();
        if (ms <= 0)
            return failure_because(conversation->failure, ERROR_REQUEST_TIMED_OUT,
                                   "it does not answer");
        int count = poll(&watched, 1, ms > INT32_MAX ? INT32_MAX : (int)ms);
        if (count > 0)
            return ERROR_NONE;
        if (count < 0 && errno != EINTR)
            return conversation_lost(conversation, errno);
    }
}

/* Not POLLRDHUP: a token is still of use when the broker has tired of waiting for it. */
bool conversation_is_over(const struct conversation *conversation)
{
    struct pollfd watched = {.fd = conversation->descriptor};
    return poll(&watched, 1, 0) > 0;
}

enum error conversation_lock(struct conversation *conversation, pthread_mutex_t *mutex,
                             const char *holder)
{
    while (clock_now_ms() < conversation->deadline_ms && !conversation_is_over(conversation)) {
        struct timespec until;
        (void)clock_gettime(CLOCK_REALTIME, &until);
        until.tv_nsec += LOCK_STEP_MS * 1000000L;
        until.tv_sec += until.tv_nsec / 1000000000;
        until.tv_nsec %= 1000000000;
        if (pthread_mutex_timedlock(mutex, &until) == 0)
            return ERROR_NONE;
    }
    return failure_because(conversation->failure, ERROR_REQUEST_TIMED_OUT,
                           "%s has not finished in time", holder);
}

static const char *alert_advice(int alert)
{
    switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_UNKNOWN_CA:
        return "the broker wants a client certificate that it trusts; check "
               "ssl.certificate.location and ssl.key.location, or ssl.keystore.location";
    default:
        return "the broker refused it; check the client certificate, ssl.cipher.suites and "
               "ssl.enabled.protocols";
    }
}

enum error conversation_lost(struct conversation *conversation, int cause)
{
    struct failure *failure = conversation->failure;
    unsigned long fault = conversation->tls == NULL ? 0 : tls_session_fault(conversation->tls);
    if (ERR_GET_LIB(fault) == ERR_LIB_SSL) {
        int alert = ERR_GET_REASON(fault) - SSL_AD_REASON_OFFSET;
        const char *reason = ERR_reason_error_string(fault);
        bool is_refusal = alert >= 0 && alert <= UINT8_MAX && alert != SSL_AD_INTERNAL_ERROR &&
                          alert != SSL_AD_USER_CANCELLED;
        return failure_because(failure,
                               is_refusal ? ERROR_SASL_AUTHENTICATION_FAILED : ERROR_NETWORK,
                               "SSL handshake failed: %s: %s", reason == NULL ? "error" : reason,
                               is_refusal ? alert_advice(alert) : conversation->close_advice);
    }
    if (cause == 0 || cause == ECONNRESET || cause == EPIPE)
        return failure_because(failure, ERROR_NETWORK, "it closed the connection: %s",
                               conversation->close_advice);
    return failure_because(failure, ERROR_NETWORK, "%s", strerror(cause));
}

static ssize_t receive_some(struct conversation *conversation, uint8_t *to, size_t size)
{
    return conversation->tls != NULL ? tls_session_receive(conversation->tls, to, size)
                                     : recv(conversation->descriptor, to, size, 0);
}

static enum error receive_all(struct conversation *conversation, uint8_t *to, size_t size)
{
    enum error error = ERROR_NONE;
    for (size_t done = 0; error == ERROR_NONE && done < size;) {
        ssize_t count = receive_some(conversation, to + done, size - done);
        if (count > 0)
            done += (size_t)count;
        else if (count < 0 && (errno == EAGAIN || errno == EINTR))
            error = conversation_wait(conversation, POLLIN);
        else
            error = conversation_lost(conversation, count == 0 ? 0 : errno);
    }
    return error;
}

/* With TLS 1.3 a broker refuses a certificate after the client's handshake is over, and may have
 * closed before the first request. Its alert is then still to be read. */
static enum error send_failed(struct conversation *conversation, int cause)
{
    uint8_t byte;
    if (conversation->tls != NULL)
        (void)tls_session_receive(conversation->tls, &byte, 1);
    return conversation_lost(conversation, cause);
}

/* Wipes and frees the frame, which may hold a password. */
static enum error frame_send(struct conversation *conversation, uint8_t *frame, size_t size)
{
    enum error error = ERROR_NONE;
    for (size_t done = 0; error == ERROR_NONE && done < size;) {
        ssize_t count =
            conversation->tls != NULL
                ? tls_session_send(conversation->tls, frame + done, size - done)
                : send(conversation->descriptor, frame + done, size - done, MSG_NOSIGNAL);
        if (count >= 0)
            done += (size_t)count;
        else if (errno == EAGAIN || errno == EINTR)
            error = conversation_wait(conversation, POLLOUT);
        else
            error = send_failed(conversation, errno);
    }
    secret_wipe(frame, size);
    memory_free(frame);
    return error;
}

enum error conversation_send(struct conversation *conversation, struct slice bytes)
{
    uint8_t *frame = memory_allocate_raw(SIZE_BYTES + bytes.size);
    if (frame == NULL)
        return failure_at(conversation->failure, ERROR_OUT_OF_MEMORY, "a request");
    store_be32(frame, (uint32_t)bytes.size);
    memcpy(frame + SIZE_BYTES, bytes.data, bytes.size);
    return frame_send(conversation, frame, SIZE_BYTES + bytes.size);
}

enum error conversation_receive(struct conversation *conversation, struct slice *ret_bytes)
{
    enum { TLS_ALERT = 21, TLS_MAJOR = 3 };
    uint8_t head[SIZE_BYTES];
    enum error error = receive_all(conversation, head, sizeof head);
    if (error != ERROR_NONE)
        return error;
    uint32_t size = load_be32(head);
    if (head[0] == TLS_ALERT && head[1] == TLS_MAJOR)
        return failure_because(conversation->failure, ERROR_MALFORMED,
                               "its listener wants TLS: set security.protocol to SSL or SASL_SSL");
    if (size > conversation->answer_bytes_max)
        return failure_because(conversation->failure, ERROR_MALFORMED,
                               "it does not answer in Kafka's protocol; check the port and "
                               "security.protocol");
    uint8_t *bytes = arena_allocate(conversation->arena, (size_t)size + 1);
    if (bytes == NULL)
        return failure_at(conversation->failure, ERROR_OUT_OF_MEMORY, "an answer");
    *ret_bytes = slice_from(bytes, size);
    return receive_all(conversation, bytes, size);
}

static enum error request_send(struct conversation *conversation, const struct api *api,
                               int16_t version, const void *request)
{
    struct outgoing outgoing;
    enum error error = frame_request_encode(api, version, ++conversation->correlation_id,
                                            slice_of(conversation->client_id), request, &outgoing);
    if (error != ERROR_NONE)
        return failure_at(conversation->failure, error, "%s cannot be sent", api->name);
    size_t size = 0;
    for (const struct chunk *chunk = outgoing.first; chunk != NULL; chunk = chunk->next)
        size += chunk->size;
    uint8_t *frame = memory_allocate_raw(size), *to = frame;
    for (const struct chunk *chunk = outgoing.first; chunk != NULL; chunk = chunk->next) {
        if (frame != NULL)
            to = mempcpy(to, chunk->data, chunk->size);
        if (api->key == API_SASL_AUTHENTICATE) /* The encoder has copied the secret. */
            secret_wipe((void *)(uintptr_t)chunk->data, chunk->size);
    }
    outgoing_done(&outgoing);
    return frame == NULL ? failure_at(conversation->failure, ERROR_OUT_OF_MEMORY, "a request")
                         : frame_send(conversation, frame, size);
}

enum error conversation_call(struct conversation *conversation, enum api_key key, int16_t version,
                             const void *request, void *ret_response)
{
    const struct api *api = api_find((int16_t)key);
    struct slice frame = SLICE_NULL;
    struct reader reader;
    int32_t echoed;
    enum error error = request_send(conversation, api, version, request);
    if (error == ERROR_NONE)
        error = conversation_receive(conversation, &frame);
    if (error != ERROR_NONE)
        return error;
    reader_init(&reader, frame);
    error = frame_response_decode(&reader, api, version, &echoed);
    if (error == ERROR_NONE && echoed != conversation->correlation_id)
        error = ERROR_MALFORMED;
    if (error == ERROR_NONE)
        error = api->response.decode(&reader, version, conversation->arena, ret_response);
    if (error == ERROR_NONE)
        return ERROR_NONE;
    return failure_because(conversation->failure,
                           error == ERROR_OUT_OF_MEMORY ? error : ERROR_MALFORMED,
                           "its answer to %s cannot be read", api->name);
}

enum error conversation_user_refused(struct failure *failure)
{
    char bytes[4096];
    struct passwd entry, *found = NULL;
    if (getpwuid_r(geteuid(), &entry, bytes, sizeof bytes, &found) != 0 || found == NULL)
        return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                               "it does not admit the uid %u; add that to topicfs.admit",
                               (unsigned)geteuid());
    /* The node is on this machine. A group that is too large for the buffer exists. */
    char members[4096];
    struct group group, *known = NULL;
    bool lacks_group =
        getgrnam_r("topicfs-users", &group, members, sizeof members, &known) != ERANGE &&
        known == NULL;
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                           "it does not admit this Unix user; as root, run: %susermod -aG "
                           "topicfs-users %.64s (or see the node's log)",
                           lacks_group ? "groupadd -r topicfs-users && " : "", found->pw_name);
}

enum error conversation_versions(struct conversation *conversation,
                                 struct api_versions_response *ret_versions)
{
    const struct api_versions_request request = {0};
    enum error error = conversation_call(conversation, API_API_VERSIONS, 0, &request, ret_versions);
    if (error == ERROR_NONE &&
        ret_versions->error_code == error_to_kafka(ERROR_CLUSTER_AUTHORIZATION_FAILED))
        return conversation_user_refused(conversation->failure);
    if (error == ERROR_NONE && ret_versions->error_code != 0)
        return failure_because(conversation->failure, ERROR_NETWORK, "it refuses ApiVersions: %s",
                               error_text(error_from_kafka(ret_versions->error_code)));
    return error;
}

int16_t conversation_version(const struct api_versions_response *versions, enum api_key key,
                             int16_t newest)
{
    const struct api *api = api_find((int16_t)key);
    for (uint32_t i = 0; i < versions->api_keys_count; i++) {
        const struct api_versions_response_api_version *offer = &versions->api_keys[i];
        if (offer->api_key != (int16_t)key)
            continue;
        int both = offer->max_version < newest ? offer->max_version : newest;
        both = api->version_max < both ? api->version_max : both;
        return (int16_t)(both >= offer->min_version && both >= api->version_min ? both : -1);
    }
    return -1;
}
