/* SPDX-License-Identifier: Apache-2.0 */
/* The four requests to S3, signed anew for each attempt, and their retries. */
#include "s3/server.h"

#include "base/backoff.h"
#include "base/base64.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "s3/credentials.h"
#include "s3/listing.h"
#include "s3/refusal.h"

#include <openssl/evp.h>

enum {
    MD5_BYTES = 16,
    CUSTOMER_KEY_BYTES = 32,
    LISTING_BYTES_MAX = 8 << 20,
    ANSWER_BYTES_MAX = 64 << 10,
    PAUSE_MS_MIN = 50,
    PAUSE_MS_MAX = 2000,
    STALL_MS_MAX = 20000, /* Of the first attempt. */
    LIST_TIMEOUTS_MAX = 10,
    RENEWALS_MAX = 2, /* Of refused credentials, for one request. */
};

struct server {
    struct store store;
    struct s3_settings settings;
    struct libraries libraries;
    struct credentials_cache credentials;
    char customer_key[BASE64_TEXT_BYTES(CUSTOMER_KEY_BYTES)];
    char customer_key_md5[BASE64_TEXT_BYTES(MD5_BYTES)];
};

/* One job, over all its attempts. */
struct call {
    struct server *server;
    struct s3_channel channel;
    struct bucket_request *request;
    struct text path, query;
    char body_hash[SHA256_HEX_BYTES];
    char body_md5[BASE64_TEXT_BYTES(MD5_BYTES)];
    char range[48], time[24];
    char token[XML_TEXT_BYTES]; /* Continues a listing. */
    struct credentials credentials;
    bool are_credentials_refused;
    int64_t stall_ms;
    struct failure failure;
};

/* Empty where OpenSSL has no MD5, as in FIPS mode. */
static void md5_base64(struct slice bytes, char ret_text[BASE64_TEXT_BYTES(MD5_BYTES)])
{
    uint8_t digest[MD5_BYTES];
    ret_text[0] = '\0';
    if (digest_of(EVP_md5(), bytes, digest))
        (void)base64_encode(slice_from(digest, sizeof digest), ret_text);
}

/* ---- the request ---- */

static void query_write(struct call *call)
{
    const struct bucket_request *request = call->request;
    const char *prefix = call->server->settings.prefix;
    struct text *query = &call->query;
    text_done(query);
    if (call->token[0] != '\0') {
        text_add(query, "continuation-token=");
        query_escape(query, call->token);
        text_add(query, "&");
    }
    text_add(query, "%sencoding-type=url&list-type=2&max-keys=%d&prefix=",
             request->lists_folders ? "delimiter=%2F&" : "", BUCKET_ENTRIES_MAX);
    query_escape(query, prefix);
    query_escape(query, request->key);
    /* Some servers refuse a start outside the prefix. listing_read filters in any case. */
    if (call->token[0] == '\0' && request->after[0] != '\0' &&
        strncmp(request->after, request->key, strlen(request->key)) == 0) {
        text_add(query, "&start-after=");
        query_escape(query, prefix);
        query_escape(query, request->after);
    }
}

static void encryption_add(const struct call *call, struct exchange *exchange)
{
#define SSE "x-amz-server-side-encryption"
    const struct server *server = call->server;
    enum s3_encryption encryption = server->settings.encryption;
    enum bucket_verb verb = call->request->verb;
    if (encryption == ENCRYPTION_CUSTOMER && (verb == BUCKET_PUT || verb == BUCKET_GET)) {
        exchange_add_header(exchange, SSE "-customer-algorithm", "AES256");
        exchange_add_header(exchange, SSE "-customer-key", server->customer_key);
        exchange_add_header(exchange, SSE "-customer-key-md5", server->customer_key_md5);
    } else if (encryption != ENCRYPTION_NONE && verb == BUCKET_PUT) {
        exchange_add_header(exchange, SSE, encryption == ENCRYPTION_S3 ? "AES256" : "aws:kms");
        if (server->settings.kms_key_id != NULL)
            exchange_add_header(exchange, SSE "-aws-kms-key-id", server->settings.kms_key_id);
    }
}

/* In the order of their names, as the signature needs them. */
static void headers_add(struct call *call, struct exchange *exchange)
{
    struct tm parts;
    time_t now = time(NULL);
    (void)strftime(call->time, sizeof call->time, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &parts));
    if (call->body_md5[0] != '\0')
        exchange_add_header(exchange, "content-md5", call->body_md5);
    exchange_add_header(exchange, "host", exchange->address->host);
    if (exchange->is_range)
        exchange_add_header(exchange, "range", call->range);
    exchange_add_header(exchange, "x-amz-content-sha256", call->body_hash);
    exchange_add_header(exchange, "x-amz-date", call->time);
    if (call->credentials.token[0] != '\0')
        exchange_add_header(exchange, "x-amz-security-token", call->credentials.token);
    encryption_add(call, exchange);
    exchange->has_no_secret = call->credentials.token[0] == '\0' &&
                              call->server->settings.encryption != ENCRYPTION_CUSTOMER;
}

static struct exchange exchange_of(struct call *call)
{
    static const char *const methods[] = {"PUT", "GET", "GET", "DELETE"};
    const struct bucket_request *request = call->request;
    struct exchange exchange = {.method = methods[request->verb],
                                .address = &call->server->settings.server,
                                .bytes_max = ANSWER_BYTES_MAX,
                                .stall_ms = call->stall_ms};
    if (request->verb == BUCKET_PUT)
        exchange.upload = slice_from(request->body->data, request->body->size);
    else if (request->verb == BUCKET_LIST)
        exchange.bytes_max = LISTING_BYTES_MAX;
    else if (request->verb == BUCKET_GET)
        exchange.bytes_max = request->size;
    exchange.is_range = request->verb == BUCKET_GET && request->is_range;
    if (exchange.is_range) {
        /* HTTP has no empty range. The byte before it shows whether the object is long enough. */
        exchange.position = request->position - (request->size == 0 && request->position > 0);
        exchange.bytes_max += request->size == 0;
        (void)snprintf(call->range, sizeof call->range, "bytes=%llu-%llu",
                       (unsigned long long)exchange.position,
                       (unsigned long long)(exchange.position + exchange.bytes_max - 1));
    }
    return exchange;
}

static enum error send_signed(struct call *call, struct exchange *exchange)
{
    struct text authorization = {0}, target = {0};
    const char *query = call->query.size == 0 ? "" : call->query.bytes;
    headers_add(call, exchange);
    const struct signed_request request = {.method = exchange->method,
                                           .path = call->path.bytes,
                                           .query = query,
                                           .headers = exchange->headers,
                                           .header_count = exchange->header_count,
                                           .body_hash = call->body_hash,
                                           .time = call->time,
                                           .region = call->server->settings.region,
                                           .key_id = call->credentials.key_id,
                                           .secret = call->credentials.secret};
    signature_add(&authorization, &request);
    text_add(&target, "%s%s%s", request.path, query[0] == '\0' ? "" : "?", query);
    exchange_add_header(exchange, "authorization", authorization.bytes);
    exchange->target = target.bytes;
    enum error error = authorization.failed || target.failed || call->query.failed
                           ? ERROR_OUT_OF_MEMORY
                           : exchange_run(&call->channel.http, exchange, &call->failure);
    text_done(&authorization);
    text_done(&target);
    return error;
}

/* ---- the answer ---- */

static enum error not_s3(struct call *call, enum error error, const char *flaw)
{
    return failure_because(&call->failure, error, "%s does not answer as an S3 server (%s)",
                           call->server->settings.server.host, flaw);
}

static enum error object_take(struct call *call, struct exchange *exchange)
{
    struct bucket_request *request = call->request;
    char start[40];
    (void)snprintf(start, sizeof start, "bytes %llu-", (unsigned long long)exchange->position);
    const char *range = channel_header(&call->channel.http, "content-range");
    if (exchange->status != 200 && (exchange->status != 206 || !exchange->is_range ||
                                    range == NULL || strncmp(range, start, strlen(start)) != 0))
        return not_s3(call, ERROR_NOT_PERMITTED, "not the bytes that were asked for");
    if (exchange->is_range && exchange->body->size < exchange->bytes_max &&
        (request->size > 0 || request->position > 0))
        return failure_because(&call->failure, ERROR_MALFORMED,
                               "the object is shorter than expected");
    request->body = buffer_ref(exchange->body);
    if (exchange->is_range)
        request->body->size = request->size;
    return ERROR_NONE;
}

static enum error page_take(struct call *call, const struct exchange *exchange)
{
    char token[XML_TEXT_BYTES];
    enum error error = listing_read(&call->server->libraries, exchange_body(exchange),
                                    call->server->settings.prefix, call->channel.job, token);
    bool goes_on = call->request->is_truncated && call->request->entry_count == 0;
    if (error == ERROR_MALFORMED ||
        (error == ERROR_NONE && goes_on && strcmp(token, call->token) == 0))
        return not_s3(call, ERROR_MALFORMED, "a malformed listing");
    memcpy(call->token, token, strlen(token) + 1);
    return error;
}

static enum error receipt_take(struct call *call)
{
    /* Many web servers answer 200 to anything, and store nothing. */
    if (channel_header(&call->channel.http, "etag") == NULL)
        return not_s3(call, ERROR_NOT_PERMITTED, "no ETag");
    const char *expiry = channel_header(&call->channel.http, "x-amz-expiration");
    if (expiry != NULL && strstr(expiry, "expiry-date") != NULL)
        call->server->store.expires_objects = true;
    const char *version = channel_header(&call->channel.http, "x-amz-version-id");
    if (version != NULL && version[0] != '\0' && strcmp(version, "null") != 0)
        call->server->store.keeps_versions = true;
    return ERROR_NONE;
}

static enum error answer_take(struct call *call, struct exchange *exchange)
{
    struct bucket_request *request = call->request;
    if (exchange->status == 416 && exchange->is_range && request->size + request->position == 0) {
        exchange->status = 200; /* The object is empty. */
        exchange->body->size = 0;
    }
    if (exchange->status / 100 != 2) {
        enum error error = refusal_explain(&call->channel, exchange, &call->are_credentials_refused,
                                           &call->failure);
        return error == ERROR_NOT_FOUND && request->verb == BUCKET_REMOVE ? ERROR_NONE : error;
    }
    if (request->verb == BUCKET_LIST)
        return page_take(call, exchange);
    if (request->verb == BUCKET_GET)
        return object_take(call, exchange);
    return request->verb == BUCKET_PUT ? receipt_take(call) : ERROR_NONE;
}

/* ---- attempts ---- */

/* After a refusal of the credentials it tries again at once, if newer ones can be had. */
static enum error attempt(struct call *call)
{
    struct credentials fresh;
    enum error error = ERROR_NONE;
    call->are_credentials_refused = false;
    for (int renewals = 0; renewals <= RENEWALS_MAX; renewals++) {
        struct failure failure = {0};
        const struct credentials *refused = renewals > 0 ? &call->credentials : NULL;
        enum error lack =
            credentials_get(&call->server->credentials, &call->channel, refused, &fresh, &failure);
        if (lack == ERROR_NONE && refused != NULL && credentials_equal(&fresh, refused))
            return error;
        call->failure = failure;
        if (lack != ERROR_NONE)
            return lack;
        call->credentials = fresh;
        call->are_credentials_refused = false;
        struct exchange exchange = exchange_of(call);
        error = send_signed(call, &exchange);
        if (error == ERROR_NONE)
            error = answer_take(call, &exchange);
        buffer_unref(exchange.body);
        if (error != ERROR_NOT_PERMITTED || !call->are_credentials_refused)
            break;
    }
    return error;
}

static enum error attempt_until_deadline(struct call *call)
{
    struct job *job = call->channel.job;
    int64_t stall_ms = call->request->timeout_ms / 3;
    stall_ms = stall_ms < STALL_MS_MAX ? stall_ms : STALL_MS_MAX;
    for (int64_t pause_ms = PAUSE_MS_MIN;;) {
        call->stall_ms = stall_ms;
        enum error error = attempt(call);
        if (error != ERROR_NETWORK && error != ERROR_REQUEST_TIMED_OUT)
            return error;
        /* A connection may be dead, or the server slow: the next attempt has more patience. */
        if (error == ERROR_REQUEST_TIMED_OUT)
            stall_ms *= 2;
        job->random = job->random * 6364136223846793005U + 1442695040888963407U;
        int64_t delay_ms = pause_ms / 2 + (int64_t)(job->random >> 33) % (pause_ms / 2);
        if (clock_now_ms() + delay_ms >= job->deadline_ms || !job_wait(job, delay_ms))
            return error;
        pause_ms = backoff_next(pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
    }
}

static enum error list(struct call *call)
{
    const struct bucket_request *request = call->request;
    /* Foreign keys and delete markers give empty pages, but not without end. */
    int64_t end_ms = clock_now_ms() + LIST_TIMEOUTS_MAX * request->timeout_ms;
    for (;;) {
        query_write(call);
        enum error error = attempt_until_deadline(call);
        if (error != ERROR_NONE || !request->is_truncated || request->entry_count > 0)
            return error;
        if (clock_now_ms() >= end_ms) {
            call->failure = (struct failure){0};
            return failure_because(&call->failure, ERROR_REQUEST_TIMED_OUT,
                                   "the server sends only empty pages");
        }
        call->channel.job->deadline_ms = clock_now_ms() + request->timeout_ms;
    }
}

static enum error call_run(struct call *call)
{
    const struct s3_settings *settings = &call->server->settings;
    const struct bucket_request *request = call->request;
    struct slice body = SLICE_EMPTY;
    if (request->verb == BUCKET_GET && request->is_range && request->position > INT64_MAX / 2)
        return failure_because(&call->failure, ERROR_MALFORMED,
                               "the object is shorter than expected");
    if (request->verb == BUCKET_PUT) {
        body = slice_from(request->body->data, request->body->size);
        md5_base64(body, call->body_md5); /* A bucket with Object Lock demands it. */
    }
    if (request->verb == BUCKET_LIST)
        text_add(&call->path, "%s", settings->server.path[0] == '\0' ? "/" : settings->server.path);
    else
        text_add(&call->path, "%s/%s%s", settings->server.path, settings->prefix, request->key);
    if (call->path.failed || !sha256_hex(body, call->body_hash))
        return ERROR_OUT_OF_MEMORY;
    return request->verb == BUCKET_LIST ? list(call) : attempt_until_deadline(call);
}

static bool job_goes_on(const struct channel *channel, bool bytes_moved)
{
    struct job *job = container_of(channel, const struct s3_channel, http)->job;
    if (bytes_moved)
        job_progress(job);
    return !job_is_abandoned(job);
}

/* ---- the store ---- */

static enum error server_perform(struct store *store, void **session, struct job *job)
{
    struct server *server = container_of(store, struct server, store);
    if (*session == NULL)
        *session = server->libraries.easy_init();
    if (*session == NULL)
        return ERROR_OUT_OF_MEMORY;
    const struct channel_tls tls = {.ca_file = server->settings.ca_file,
                                    .ca_directory = server->settings.ca_directory,
                                    .hint = "topicfs.backup.s3.ca.file"};
    struct call call = {.server = server,
                        .channel = {.http.tls = &tls,
                                    .http.goes_on = job_goes_on,
                                    .http.libraries = &server->libraries,
                                    .settings = &server->settings,
                                    .http.handle = *session,
                                    .job = job},
                        .request = &job->request};
    enum error error = call_run(&call);
    text_done(&call.path);
    text_done(&call.query);
    if (error == ERROR_NONE)
        return error;
    return job_fail(job, error,
                    call.failure.code == error ? call.failure.where : error_text(error));
}

static void server_session_free(struct store *store, void *session)
{
    container_of(store, struct server, store)->libraries.easy_cleanup(session);
}

static void server_free(struct store *store)
{
    struct server *server = container_of(store, struct server, store);
    s3_settings_done(&server->settings);
    (void)pthread_mutex_destroy(&server->credentials.mutex);
    memory_free(server);
}

/* Once only: objects that were written with one key cannot be read with another. */
static enum error customer_key_read(struct server *server, struct failure *failure)
{
    const char *path = server->settings.customer_key_file;
    uint8_t key[CUSTOMER_KEY_BYTES];
    char *text;
    size_t size;
    enum error error = watched_file_read(path, CREDENTIALS_FILE_BYTES_MAX, &text, &size, failure);
    if (error != ERROR_NONE)
        return error;
    if (size == sizeof key)
        memcpy(key, text, size);
    else if (!base64_decode(typed_trim(typed_without_mark(slice_from(text, size))), key, sizeof key,
                            &size))
        size = 0;
    memory_free(text);
    if (size != sizeof key)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s must hold a key of 32 bytes, or its base64", path);
    (void)base64_encode(slice_from(key, sizeof key), server->customer_key);
    md5_base64(slice_from(key, sizeof key), server->customer_key_md5);
    return ERROR_NONE;
}

enum error server_store_new(const struct config_set *config, struct store **ret_store,
                            struct failure *failure)
{
    struct server *server = memory_new(sizeof *server);
    server->store = (struct store){
        .perform = server_perform, .session_free = server_session_free, .free = server_free};
    (void)pthread_mutex_init(&server->credentials.mutex, NULL);
    enum error error = s3_settings_read(config, &server->settings, failure);
    if (error == ERROR_NONE && server->settings.customer_key_file != NULL)
        error = customer_key_read(server, failure);
    if (error == ERROR_NONE)
        error = libraries_load(&server->libraries, failure);
    if (error == ERROR_NONE)
        *ret_store = &server->store;
    else
        server_free(&server->store);
    return error;
}
