/* SPDX-License-Identifier: Apache-2.0 */
/* ZooKeeper's messages: a size, then big-endian numbers and counted bytes. */
#include "daemon/zookeeper.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "wire/reader.h"

#include <sys/time.h>
#include <unistd.h>

enum { MESSAGE_BYTES = 1024, TIMEOUT_SECONDS = 2, SESSION_MS = 4000, SESSION_MS_MAX = 60000 };
enum operation { CREATE = 1, DELETE = 2, GET_DATA = 4, CLOSE_SESSION = -11 };
enum { CODE_NO_NODE = -101, CODE_NODE_EXISTS = -110 };

/* The answer replaces the request. */
struct message {
    uint8_t bytes[MESSAGE_BYTES];
    size_t size;
    struct reader answer;
    int32_t code;
};

static void add_zeros(struct message *message, size_t count)
{
    ASSERT(message->size + count <= MESSAGE_BYTES);
    message->size += count;
}

static void add_number(struct message *message, int32_t number)
{
    add_zeros(message, 4);
    store_be32(message->bytes + message->size - 4, (uint32_t)number);
}

static void add_bytes(struct message *message, struct slice bytes)
{
    add_number(message, (int32_t)bytes.size);
    add_zeros(message, bytes.size);
    memcpy(message->bytes + message->size - bytes.size, bytes.data, bytes.size);
}

static enum error exchange(int descriptor, struct message *message)
{
    store_be32(message->bytes, (uint32_t)message->size - 4);
    if (send(descriptor, message->bytes, message->size, MSG_NOSIGNAL) != (ssize_t)message->size ||
        recv(descriptor, message->bytes, 4, MSG_WAITALL) != 4)
        return ERROR_NOT_FOUND;
    uint32_t size = load_be32(message->bytes);
    if (size == 0 || size > MESSAGE_BYTES)
        return ERROR_MALFORMED;
    if (recv(descriptor, message->bytes, size, MSG_WAITALL) != (ssize_t)size)
        return ERROR_NOT_FOUND;
    reader_init(&message->answer, slice_from(message->bytes, size));
    return ERROR_NONE;
}

static void request_begin(struct zookeeper *session, enum operation operation,
                          struct message *ret_message)
{
    *ret_message = (struct message){.size = 4};
    session->request_id = session->request_id % INT32_MAX + 1;
    add_number(ret_message, (int32_t)session->request_id);
    add_number(ret_message, operation);
}

/* `expected` is the one error code that the caller deals with. */
static enum error request_run(const struct zookeeper *session, struct message *message,
                              int32_t expected)
{
    enum error error = exchange(session->descriptor, message);
    if (error != ERROR_NONE)
        return error;
    uint32_t request_id = read_uint32(&message->answer);
    (void)read_int64(&message->answer); /* This is the server's last transaction. */
    message->code = read_int32(&message->answer);
    if (!reader_good(&message->answer) || request_id != session->request_id)
        return ERROR_MALFORMED;
    return message->code == 0 || message->code == expected ? ERROR_NONE : ERROR_POLICY_VIOLATION;
}

int zookeeper_dial(const struct address *address)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_SECONDS};
    int descriptor = socket(address->storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return -1;
    if (setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
        connect(descriptor, (const struct sockaddr *)&address->storage, address->size) == 0)
        return descriptor;
    (void)close(descriptor);
    return -1;
}

enum error zookeeper_open(int descriptor, struct zookeeper *ret_session)
{
    static const uint8_t no_password[16] = {0};
    struct message message = {.size = 4};
    add_zeros(&message, 4 + 8); /* The protocol's version is 0, and no transaction was seen. */
    add_number(&message, SESSION_MS);
    add_zeros(&message, 8); /* The session is new. */
    add_bytes(&message, slice_from(no_password, sizeof no_password));
    add_zeros(&message, 1); /* A read-only server will not do. */
    enum error error = exchange(descriptor, &message);
    if (error == ERROR_NONE) {
        int32_t version = read_int32(&message.answer);
        int32_t session_ms = read_int32(&message.answer);
        if (version == 0 && session_ms > 0 && session_ms <= SESSION_MS_MAX) {
            *ret_session = (struct zookeeper){.descriptor = descriptor, .session_ms = session_ms};
            return ERROR_NONE;
        }
        error = ERROR_MALFORMED;
    }
    (void)close(descriptor);
    return error;
}

static enum error create(struct zookeeper *session, const char *path, struct slice data)
{
    enum { RULE_COUNT = 1, ALL_RIGHTS = 31, EPHEMERAL = 1 };
    struct message message;
    request_begin(session, CREATE, &message);
    add_bytes(&message, slice_of(path));
    add_bytes(&message, data);
    add_number(&message, RULE_COUNT);
    add_number(&message, ALL_RIGHTS);
    add_bytes(&message, slice_of("world"));
    add_bytes(&message, slice_of("anyone"));
    add_number(&message, EPHEMERAL);
    enum error error = request_run(session, &message, CODE_NODE_EXISTS);
    return error == ERROR_NONE && message.code != 0 ? ERROR_EXISTS : error;
}

enum error zookeeper_hold(struct zookeeper *session, const char *path, struct slice data)
{
    struct message message;
    request_begin(session, GET_DATA, &message);
    add_bytes(&message, slice_of(path));
    add_zeros(&message, 1); /* No watch is set. */
    enum error error = request_run(session, &message, CODE_NO_NODE);
    if (error != ERROR_NONE)
        return error;
    if (message.code != 0)
        return create(session, path, data);
    struct slice found = read_bytes(&message.answer, false, false);
    if (!reader_good(&message.answer))
        return ERROR_MALFORMED;
    return slice_equals(found, data) ? ERROR_NONE : ERROR_EXISTS;
}

enum error zookeeper_delete(struct zookeeper *session, const char *path)
{
    enum { ANY_VERSION = -1 };
    struct message message;
    request_begin(session, DELETE, &message);
    add_bytes(&message, slice_of(path));
    add_number(&message, ANY_VERSION);
    return request_run(session, &message, CODE_NO_NODE);
}

void zookeeper_close(struct zookeeper *session)
{
    struct message message;
    if (session->descriptor < 0)
        return;
    request_begin(session, CLOSE_SESSION, &message);
    (void)request_run(session, &message, 0); /* Without an answer the session expires. */
    (void)close(session->descriptor);
    session->descriptor = -1;
}
