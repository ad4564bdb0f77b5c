/* SPDX-License-Identifier: Apache-2.0 */
/* libcurl's options and callbacks. A body of known size is allocated once and filled in place. */
#include "http/client/exchange.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "http/client/pins.h"
#include "http/client/shunned.h"

#include <arpa/inet.h>
#include <poll.h>

enum {
    BUFFER_BYTES = 256 << 10,
    REFUSAL_BYTES_MAX = 64 << 10,
    FIRST_BYTES = 16 << 10, /* Of a body of unknown size. */
    ATTEMPTS_MAX = 9,       /* One with decoys, and each other at another address of the name. */
};

struct transfer {
    const struct channel *channel;
    struct exchange *exchange;
    struct pins *pins;
    bool needs_socket;  /* A run with decoys has found no kept connection. */
    struct pin *wanted; /* The name that it tried to dial, or NULL. */
    size_t sent;
    uint64_t to_skip;
    size_t bytes_max;
    bool is_cut_short; /* More came than is wanted, and that is no error. */
    curl_off_t moved;
    int64_t moved_ms;
    int64_t limit_ms;          /* What is left of the exchange's. */
    uint32_t skipped;          /* Shunned addresses. */
    char ip[INET6_ADDRSTRLEN]; /* The last one dialled; empty on a kept connection. */
    long port;
    enum error error; /* Why a callback has ended it. */
};

void exchange_add_header(struct exchange *exchange, const char *name, const char *value)
{
    ASSERT(exchange->header_count < HEADERS_MAX);
    exchange->headers[exchange->header_count++] = (struct header){name, value};
}

const char *channel_header(const struct channel *channel, const char *name)
{
    struct curl_header *header;
    return channel->libraries->easy_header(channel->handle, name, 0, CURLH_HEADER, -1, &header) ==
                   CURLHE_OK
               ? header->value
               : NULL;
}

/* ---- callbacks ---- */

static enum error body_begin(struct transfer *transfer)
{
    const struct channel *channel = transfer->channel;
    struct exchange *exchange = transfer->exchange;
    curl_off_t length = -1;
    (void)channel->libraries->easy_getinfo(channel->handle, CURLINFO_RESPONSE_CODE,
                                           &exchange->status);
    (void)channel->libraries->easy_getinfo(channel->handle, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T,
                                           &length);
    bool succeeds = exchange->status / 100 == 2;
    transfer->bytes_max = succeeds ? exchange->bytes_max : REFUSAL_BYTES_MAX;
    transfer->to_skip = exchange->is_range && exchange->status == 200 ? exchange->position : 0;
    if (succeeds && !exchange->is_range && length > (curl_off_t)exchange->bytes_max)
        return ERROR_TOO_LARGE;
    size_t size = length < 0 ? FIRST_BYTES : (size_t)length;
    exchange->body = buffer_new_to_fill(size < transfer->bytes_max ? size : transfer->bytes_max);
    return exchange->body == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error body_add(struct transfer *transfer, const char *bytes, size_t size)
{
    struct exchange *exchange = transfer->exchange;
    struct buffer *body = exchange->body;
    if (size > transfer->bytes_max - body->size) {
        if (exchange->status / 100 == 2 && !exchange->is_range)
            return ERROR_TOO_LARGE;
        size = transfer->bytes_max - body->size;
        transfer->is_cut_short = true;
    }
    if (size > body->capacity - body->size) {
        size_t capacity = 2 * (body->size + size);
        body = buffer_new(capacity < transfer->bytes_max ? capacity : transfer->bytes_max);
        if (body == NULL)
            return ERROR_OUT_OF_MEMORY;
        body->size = exchange->body->size;
        memcpy(body->data, exchange->body->data, body->size);
        buffer_unref(exchange->body);
        exchange->body = body;
    }
    memcpy(body->data + body->size, bytes, size);
    body->size += size;
    return ERROR_NONE;
}

static size_t on_received(const char *bytes, size_t one, size_t size, void *context)
{
    (void)one;
    struct transfer *transfer = context;
    if (transfer->exchange->body == NULL)
        transfer->error = body_begin(transfer);
    size_t skipped = transfer->to_skip < size ? (size_t)transfer->to_skip : size;
    transfer->to_skip -= skipped;
    if (transfer->error == ERROR_NONE)
        transfer->error = body_add(transfer, bytes + skipped, size - skipped);
    return transfer->error != ERROR_NONE || transfer->is_cut_short ? size + 1 : size;
}

static size_t on_send(char *bytes, size_t one, size_t room, void *context)
{
    (void)one;
    struct transfer *transfer = context;
    struct slice upload = transfer->exchange->upload;
    size_t size = upload.size - transfer->sent < room ? upload.size - transfer->sent : room;
    memcpy(bytes, upload.data + transfer->sent, size);
    transfer->sent += size;
    return size;
}

/* libcurl sends again when the server had closed a kept connection. */
static int on_seek(void *context, curl_off_t position, int origin)
{
    struct transfer *transfer = context;
    if (origin != SEEK_SET || (size_t)position > transfer->exchange->upload.size)
        return CURL_SEEKFUNC_FAIL;
    transfer->sent = (size_t)position;
    return CURL_SEEKFUNC_OK;
}

/* At least once a second. */
static int on_progress(void *context, curl_off_t to_receive, curl_off_t received,
                       curl_off_t to_send, curl_off_t sent)
{
    (void)to_receive, (void)to_send;
    struct transfer *transfer = context;
    const struct channel *channel = transfer->channel;
    int64_t now_ms = clock_now_ms();
    bool bytes_moved = received + sent != transfer->moved;
    if (bytes_moved) {
        transfer->moved = received + sent;
        transfer->moved_ms = now_ms;
    }
    if ((channel->goes_on != NULL && !channel->goes_on(channel, bytes_moved)) ||
        (channel->is_stopped != NULL && *channel->is_stopped) ||
        (channel->socket != NULL && poll(&(struct pollfd){.fd = *channel->socket}, 1, 0) > 0))
        transfer->error = ERROR_INTERRUPTED;
    else if (now_ms - transfer->moved_ms >= transfer->exchange->stall_ms)
        transfer->error = ERROR_REQUEST_TIMED_OUT;
    return transfer->error != ERROR_NONE;
}

static curl_socket_t on_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
    (void)purpose;
    struct transfer *transfer = context;
    union {
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } to = {.six = {0}};
    char ip[INET6_ADDRSTRLEN] = "";
    /* The address is longer than the member that libcurl declares. */
    memcpy(&to, (const char *)address + offsetof(struct curl_sockaddr, addr),
           address->addrlen < sizeof to ? address->addrlen : sizeof to);
    (void)inet_ntop(address->family,
                    address->family == AF_INET ? (void *)&to.four.sin_addr
                                               : (void *)&to.six.sin6_addr,
                    ip, sizeof ip);
    if (transfer->pins->are_decoys) {
        transfer->needs_socket = true;
        transfer->wanted = pins_wanted(transfer->pins, ip);
        return CURL_SOCKET_BAD;
    }
    uint32_t entries = shunned_find(ip, ntohs(to.four.sin_port), clock_now_ms());
    transfer->skipped |= entries;
    if (entries != 0)
        return CURL_SOCKET_BAD;
    memcpy(transfer->ip, ip, sizeof ip);
    transfer->port = ntohs(to.four.sin_port);
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* ---- the request ---- */

static bool line_add(const struct libraries *libraries, struct curl_slist **lines,
                     struct header header)
{
    struct text line = {0};
    text_add(&line, "%s:%s%s", header.name, header.value[0] == '\0' ? "" : " ", header.value);
    struct curl_slist *longer = line.failed ? NULL : libraries->slist_append(*lines, line.bytes);
    text_done(&line);
    if (longer != NULL)
        *lines = longer;
    return longer != NULL;
}

#define SET(option, value)                                                                         \
    (channel->libraries->easy_setopt(channel->handle, CURLOPT_##option, value) == CURLE_OK)

static bool blob_set(const struct channel *channel, CURLoption option, const struct text *text)
{
    struct curl_blob blob = {.data = text->bytes, .len = text->size, .flags = CURL_BLOB_NOCOPY};
    return text->size == 0 ||
           channel->libraries->easy_setopt(channel->handle, option, &blob) == CURLE_OK;
}

static bool tls_set(const struct channel *channel)
{
    const struct channel_tls *tls = channel->tls;
    if (tls->ca_file != NULL || tls->ca_directory != NULL)
        (void)SET(CAPATH, tls->ca_directory); /* Not every TLS library has it. */
    if (tls->authorities.size > 0)
        (void)(SET(CAINFO, NULL) && SET(CAPATH, NULL));
    return (tls->ca_file == NULL || SET(CAINFO, tls->ca_file)) &&
           blob_set(channel, CURLOPT_CAINFO_BLOB, &tls->authorities) &&
           blob_set(channel, CURLOPT_SSLCERT_BLOB, &tls->certificates) &&
           blob_set(channel, CURLOPT_SSLKEY_BLOB, &tls->key) &&
           SET(SSL_VERIFYHOST, tls->skips_name ? 0L : 2L);
}

static bool options_set(struct transfer *transfer, const char *url, struct curl_slist *lines)
{
    const struct channel *channel = transfer->channel;
    const struct exchange *exchange = transfer->exchange;
    bool is_set =
        SET(URL, url) && SET(CUSTOMREQUEST, exchange->method) && SET(HTTPHEADER, lines) &&
        SET(USERAGENT, "topicfs/" TOPICFS_VERSION) && SET(NOSIGNAL, 1L) &&
        SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) && SET(TCP_KEEPALIVE, 1L) &&
        SET(SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) && SET(WRITEFUNCTION, on_received) &&
        SET(WRITEDATA, transfer) && SET(NOPROGRESS, 0L) && SET(XFERINFOFUNCTION, on_progress) &&
        SET(XFERINFODATA, transfer) && SET(TIMEOUT_MS, (long)transfer->limit_ms) &&
        SET(OPENSOCKETFUNCTION, on_socket) && SET(OPENSOCKETDATA, transfer) && tls_set(channel);
    /* libcurl 7.88 keeps its buffer after a request that got no connection, and refuses this. */
    (void)SET(BUFFERSIZE, (long)BUFFER_BYTES);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    /* Otherwise a request outlasts its limit while a name server does not answer. */
    (void)SET(QUICK_EXIT, (long)(exchange->limit_ms > 0));
#endif
    if (exchange->address->is_direct)
        is_set = is_set && SET(PROXY, "");
    if (!slice_is_null(exchange->upload))
        is_set = is_set && SET(UPLOAD, 1L) && SET(UPLOAD_BUFFERSIZE, (long)BUFFER_BYTES) &&
                 SET(INFILESIZE_LARGE, (curl_off_t)exchange->upload.size) &&
                 SET(READFUNCTION, on_send) && SET(READDATA, transfer) &&
                 SET(SEEKFUNCTION, on_seek) && SET(SEEKDATA, transfer);
    return is_set;
}

static CURLcode perform(struct transfer *transfer, char ret_reason[CURL_ERROR_SIZE])
{
    const struct channel *channel = transfer->channel;
    const struct libraries *libraries = channel->libraries;
    const struct exchange *exchange = transfer->exchange;
    struct curl_slist *lines = NULL, *pins = NULL;
    struct text url = {0};
    text_add(&url, "%s://%.*s%s%s", exchange->address->is_tls ? "https" : "http",
             SLICE_PRINT(exchange->address->user_info), exchange->address->host, exchange->target);
    /* A server that refuses a large upload closes the connection, and its reason would be lost. */
    const struct header expect = {"Expect",
                                  exchange->upload.size > BUFFER_BYTES ? "100-continue" : ""};
    bool is_ready = !url.failed && line_add(libraries, &lines, expect) &&
                    pins_list(transfer->pins, libraries, &pins);
    for (size_t i = 0; is_ready && i < exchange->header_count; i++)
        is_ready = line_add(libraries, &lines, exchange->headers[i]);
    libraries->easy_reset(channel->handle);
    CURLcode code = CURLE_OUT_OF_MEMORY;
    if (is_ready && options_set(transfer, url.bytes, lines) && SET(RESOLVE, pins) &&
        SET(ERRORBUFFER, ret_reason))
        code = libraries->easy_perform(channel->handle);
    /* The handle outlives this call's memory. */
    (void)(SET(ERRORBUFFER, NULL) && SET(NOPROGRESS, 1L) && SET(HTTPHEADER, NULL) &&
           SET(RESOLVE, NULL));
    libraries->slist_free_all(pins);
    libraries->slist_free_all(lines);
    text_done(&url);
    return code;
}

static enum error explain(const struct transfer *transfer, CURLcode code, const char *reason,
                          struct failure *failure)
{
    const char *host = transfer->exchange->address->host;
    const struct channel_tls *tls = transfer->channel->tls;
    if (transfer->error == ERROR_REQUEST_TIMED_OUT)
        return failure_because(failure, transfer->error, "no answer from %s in %lld ms", host,
                               (long long)transfer->exchange->stall_ms);
    if (code == CURLE_OPERATION_TIMEDOUT && transfer->exchange->limit_ms > 0)
        return failure_because(failure, ERROR_REQUEST_TIMED_OUT, "no answer from %s in time", host);
    if (transfer->error == ERROR_TOO_LARGE)
        return failure_because(failure, transfer->error, "the object is larger than expected");
    if (transfer->error != ERROR_NONE || code == CURLE_OUT_OF_MEMORY) {
        enum error error = transfer->error != ERROR_NONE ? transfer->error : ERROR_OUT_OF_MEMORY;
        return failure_because(failure, error, "%s", error_text(error));
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
        return failure_because(failure, ERROR_NOT_PERMITTED, "%s: %.100s (see %s)", host, reason,
                               tls->hint);
    /* libcurl's text quotes a malformed proxy's URL, with the password in it. */
    if (code == CURLE_COULDNT_RESOLVE_PROXY || code == CURLE_NOT_BUILT_IN)
        return failure_because(failure, ERROR_NETWORK,
                               "cannot use the proxy for %s: its URL is malformed, or its host is "
                               "unknown",
                               host);
    if (code == CURLE_COULDNT_CONNECT) /* Its own text holds a time, and would never repeat. */
        return failure_because(failure, ERROR_NETWORK, "cannot connect to %s", host);
    return failure_because(failure, ERROR_NETWORK, "%s: %.100s", host, reason);
}

/* Whether a new connection was accepted, and then ended or stalled without an answer. */
static bool shun_if_mute(const struct transfer *transfer, CURLcode code)
{
    const struct channel *channel = transfer->channel;
    const char *ip = NULL;
    long port = 0, status = 0;
    bool is_mute = code == CURLE_GOT_NOTHING || code == CURLE_SEND_ERROR ||
                   code == CURLE_RECV_ERROR || code == CURLE_SSL_CONNECT_ERROR ||
                   code == CURLE_OPERATION_TIMEDOUT || transfer->error == ERROR_REQUEST_TIMED_OUT;
    (void)channel->libraries->easy_getinfo(channel->handle, CURLINFO_RESPONSE_CODE, &status);
    (void)channel->libraries->easy_getinfo(channel->handle, CURLINFO_PRIMARY_IP, &ip);
    (void)channel->libraries->easy_getinfo(channel->handle, CURLINFO_PRIMARY_PORT, &port);
    if (!is_mute || status != 0 || transfer->ip[0] == '\0')
        return false;
    bool is_told = ip != NULL && ip[0] != '\0'; /* Some releases tell it only after TLS began. */
    shunned_add(is_told ? ip : transfer->ip, is_told ? port : transfer->port, clock_now_ms());
    return true;
}

static enum error attempt(struct transfer *transfer, CURLcode *ret_code, struct failure *failure)
{
    const struct channel *channel = transfer->channel;
    struct exchange *exchange = transfer->exchange;
    char reason[CURL_ERROR_SIZE] = "";
    exchange->body = NULL;
    exchange->status = 0;
    CURLcode code = *ret_code = perform(transfer, reason);
    long sent = 0;
    (void)channel->libraries->easy_getinfo(channel->handle, CURLINFO_REQUEST_SIZE, &sent);
    exchange->is_sent = exchange->is_sent || sent > 0;
    if (code == CURLE_OK && exchange->body == NULL)
        transfer->error = body_begin(transfer);
    if (transfer->error == ERROR_NONE && (code == CURLE_OK || transfer->is_cut_short))
        return ERROR_NONE;
    buffer_unref(exchange->body);
    exchange->body = NULL;
    return explain(transfer, code,
                   reason[0] != '\0' ? reason : channel->libraries->easy_strerror(code), failure);
}

/* ---- names ---- */

/* Waits for the first addresses of a name as long as the exchange allows, and for newer ones only
 * briefly. */
static enum error answer_wait(struct transfer *transfer, int64_t deadline_ms)
{
    enum { STEP_MS = 100 };
    const struct exchange *exchange = transfer->exchange;
    struct pin *pin = transfer->wanted;
    struct host_question question = {0};
    if (exchange->limit_ms == 0)
        deadline_ms = INT64_MAX;
    enum error error = host_ask(&question, pin->host, HOST_ANY);
    if (error != ERROR_NONE)
        return error;
    host_wait(&question, host_patience_ms(&question, HOST_PROMPT_MS));
    while (!host_answer_get(&question, &pin->answer) && pin->answer.count == 0 &&
           error == ERROR_NONE) {
        host_wait(&question, STEP_MS);
        if (on_progress(transfer, 0, transfer->moved, 0, 0) != 0)
            error = transfer->error;
        else if (clock_now_ms() >= deadline_ms)
            error = ERROR_REQUEST_TIMED_OUT;
    }
    host_question_end(&question);
    return pin->answer.count > 0 && error == ERROR_REQUEST_TIMED_OUT ? ERROR_NONE : error;
}

/* Replaces the decoys. */
static enum error pins_fill(struct transfer *transfer, int64_t deadline_ms, struct failure *failure)
{
    const struct exchange *exchange = transfer->exchange;
    const struct pin *pin = transfer->wanted;
    transfer->pins->are_decoys = false;
    if (pin == NULL)
        return ERROR_NONE;
    /* A proxy's URL may be malformed so that its host is a part of its password. */
    bool is_proxy = pin == &transfer->pins->pins[PIN_PROXY];
    enum error error = answer_wait(transfer, deadline_ms);
    if (error != ERROR_NONE && error != ERROR_REQUEST_TIMED_OUT)
        return failure_because(failure, error, "%s", error_text(error));
    bool is_safe = !is_proxy && (exchange->has_no_secret || (exchange->address->is_tls &&
                                                             !transfer->channel->tls->skips_name));
    if (pin->answer.count > 0 && (!pin->answer.is_gone || is_safe))
        return ERROR_NONE;
    if (is_proxy)
        return explain(
            &(struct transfer){.channel = transfer->channel, .exchange = transfer->exchange},
            CURLE_COULDNT_RESOLVE_PROXY, "", failure);
    if (error != ERROR_NONE)
        return failure_because(failure, error, "%s: its name was not found in time",
                               exchange->address->host);
    return failure_because(failure, ERROR_NETWORK, "%s: its name is not found: %s",
                           exchange->address->host, pin->answer.reason);
}

/* After a timeout, or a request that must not be repeated, the caller's next exchange goes on to
 * the next address. */
enum error exchange_run(const struct channel *channel, struct exchange *exchange,
                        struct failure *failure)
{
    bool is_repeatable = exchange->is_repeatable || strcmp(exchange->method, "GET") == 0;
    bool has_connected = false, goes_on = true;
    int64_t deadline_ms = clock_now_ms() + exchange->limit_ms;
    struct failure kept = {0};
    struct pins pins;
    pins_init(&pins, exchange->address);
    exchange->is_sent = false;
    for (int i = 0; i < ATTEMPTS_MAX && goes_on; i++) {
        struct transfer transfer = {
            .channel = channel, .exchange = exchange, .pins = &pins, .moved_ms = clock_now_ms()};
        struct failure met = {0};
        CURLcode code;
        if (exchange->limit_ms > 0)
            transfer.limit_ms =
                deadline_ms > transfer.moved_ms ? deadline_ms - transfer.moved_ms : 1;
        enum error error = attempt(&transfer, &code, &met);
        if (error == ERROR_NONE)
            return ERROR_NONE;
        if (transfer.needs_socket && transfer.error == ERROR_NONE) {
            error = pins_fill(&transfer, deadline_ms, failure);
            if (error != ERROR_NONE)
                return error;
            continue;
        }
        if (code != CURLE_COULDNT_CONNECT || !has_connected)
            kept = met;
        if (code == CURLE_COULDNT_CONNECT) { /* The name has no better address. */
            shunned_remove(transfer.skipped);
            goes_on = transfer.skipped != 0 && !has_connected;
        } else {
            has_connected = true;
            goes_on = shun_if_mute(&transfer, code) && error == ERROR_NETWORK &&
                      (is_repeatable || !exchange->is_sent);
        }
    }
    return failure_because(failure, kept.code, "%s", kept.where);
}
