/* SPDX-License-Identifier: Apache-2.0 */
/* Attempts, and the words for their failures. No redirect is followed, so the login reaches only
 * the hosts that the user has named. */
#include "registry/remote/talk.h"
#include "base/backoff.h"
#include "base/clock.h"

#include <ctype.h>
#include <poll.h>
#include <stdarg.h>

enum {
    PAUSE_FIRST_MS = 50,
    PAUSE_MOST_MS = 500,
    PATIENCE_MS = 5000, /* With a silent URL in the first round, if there is another. */
    MESSAGE_BYTES = 300,
    PACE_MS = 40, /* A third of the 75 reads a second that Confluent Cloud allows. */
    HOLD_SECONDS_MAX = 300,
};

#define API_TYPE "application/vnd.schemaregistry.v1+json"

/* ---- reasons ---- */

static enum error __attribute__((format(printf, 3, 4)))
fail(struct talk *talk, enum error error, const char *format, ...)
{
    va_list arguments;
    int size = snprintf(talk->reason, SCHEMA_REASON_BYTES, "the schema registry at %.100s",
                        talk->url->shown);
    va_start(arguments, format);
    (void)vsnprintf(talk->reason + size, SCHEMA_REASON_BYTES - (size_t)size, format, arguments);
    va_end(arguments);
    return error;
}

static bool quotes_login(const struct registry_url *url, const char *text)
{
    return url->authorization != NULL &&
           (strstr(text, strchr(url->authorization, ' ') + 1) != NULL ||
            (url->secret[0] != '\0' && strstr(text, url->secret) != NULL));
}

/* ": " and the first line of the registry's message, or nothing. */
static const char *message_of(const struct talk *talk, char out[MESSAGE_BYTES])
{
    const char *message = jvalue_text(jvalue_get(talk->root, "message"));
    int size = 0;
    out[0] = '\0';
    if (message == NULL || quotes_login(talk->url, message))
        return out;
    while (size < MESSAGE_BYTES - 3 && !iscntrl((unsigned char)message[size]))
        size++;
    while (size > 0 && (message[size] & 0xc0) == 0x80) /* Not within a character. */
        size--;
    if (size > 0)
        (void)snprintf(out, MESSAGE_BYTES, ": %.*s", size, message);
    return out;
}

enum error talk_refused(struct talk *talk, enum error error)
{
    char message[MESSAGE_BYTES];
    return fail(talk, error, " answers %s %.100s with status %ld%s", talk->method, talk->path.bytes,
                talk->status, message_of(talk, message));
}

enum error talk_unexpected(struct talk *talk)
{
    if (talk->status / 100 == 3)
        return fail(talk, ERROR_UNKNOWN_SERVER,
                    " redirects with status %ld, which is not followed: give the final URL",
                    talk->status);
    if (!talk_succeeded(talk))
        return talk_refused(talk, ERROR_UNKNOWN_SERVER);
    return fail(talk, ERROR_UNKNOWN_SERVER,
                " answers %s %.100s with a body that is not of Confluent's API: check the URL",
                talk->method, talk->path.bytes);
}

/* ---- one attempt ---- */

/* A date in Retry-After counts as no value. */
static void hold_begin(struct talk *talk)
{
    const char *asked = channel_header(&talk->channel, "Retry-After");
    long seconds = asked == NULL ? 0 : strtol(asked, NULL, 10);
    seconds = seconds < 1 ? 1 : seconds > HOLD_SECONDS_MAX ? HOLD_SECONDS_MAX : seconds;
    talk->habits->held_ms = clock_now_ms() + seconds * 1000;
}

static enum error answer_judge(struct talk *talk, struct slice body)
{
    long status = talk->status;
    if (answer_parse(body, &talk->arena, &talk->root) == ERROR_OUT_OF_MEMORY)
        return ERROR_OUT_OF_MEMORY;
    talk->code = talk_succeeded(talk) ? 0 : answer_number(jvalue_get(talk->root, "error_code"));
    talk->is_in_doubt |= status >= 500;
    if (status == 401)
        return fail(talk, ERROR_SASL_AUTHENTICATION_FAILED,
                    " %s: see basic.auth.user.info or bearer.auth.token",
                    talk->url->authorization == NULL ? "needs a login" : "refuses the login");
    if (status == 403)
        return talk_refused(talk, ERROR_CLUSTER_AUTHORIZATION_FAILED);
    if (status == 429)
        hold_begin(talk);
    if ((status >= 500 && status != 501) || status == 408 || status == 429)
        return talk_refused(talk, ERROR_NETWORK);
    if (status / 100 == 4 || (talk_succeeded(talk) && talk->root != NULL))
        return ERROR_NONE;
    return talk_unexpected(talk);
}

static enum error failure_judge(struct talk *talk, enum error error, const struct failure *failure)
{
    if (error == ERROR_INTERRUPTED || error == ERROR_OUT_OF_MEMORY)
        return error == ERROR_INTERRUPTED ? ERROR_CLOSING : error;
    if (error == ERROR_TOO_LARGE)
        return fail(talk, ERROR_UNKNOWN_SERVER, " answers %s %.100s with more than %d MiB",
                    talk->method, talk->path.bytes, ANSWER_BYTES_MAX >> 20);
    return fail(talk, error == ERROR_NOT_PERMITTED ? ERROR_SASL_AUTHENTICATION_FAILED : error,
                ": %s", failure->where);
}

static enum error attempt(struct talk *talk, struct slice body, int64_t left_ms, int64_t stall_ms)
{
    const struct registry_access *access = talk->access;
    struct failure failure = {0};
    struct text target = {0};
    text_add(&target, "%s%s", talk->url->address.path, talk->path.bytes);
    struct exchange exchange = {.method = talk->method,
                                .address = &talk->url->address,
                                .target = target.bytes,
                                .upload = body,
                                .has_no_secret = talk->url->authorization == NULL,
                                .bytes_max = ANSWER_BYTES_MAX,
                                .stall_ms = stall_ms,
                                .limit_ms = left_ms};
    const struct header headers[] = {{"Accept", API_TYPE ", application/json"},
                                     {"Content-Type", slice_is_null(body) ? NULL : API_TYPE},
                                     {"Authorization", talk->url->authorization},
                                     {"target-sr-cluster", access->logical_cluster},
                                     {"Confluent-Identity-Pool-Id", access->identity_pool}};
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        if (headers[i].value != NULL)
            exchange_add_header(&exchange, headers[i].name, headers[i].value);
    }
    arena_done(&talk->arena);
    talk->root = NULL;
    enum error error =
        target.failed ? ERROR_OUT_OF_MEMORY : exchange_run(&talk->channel, &exchange, &failure);
    talk->status = exchange.status;
    talk->is_in_doubt |= error != ERROR_NONE && exchange.is_sent;
    error = error == ERROR_NONE ? answer_judge(talk, exchange_body(&exchange))
                                : failure_judge(talk, error, &failure);
    buffer_unref(exchange.body);
    text_done(&target);
    return error;
}

/* ---- all URLs ---- */

static int64_t turn_take(struct talk *talk)
{
    int_fast64_t next_ms = talk->habits->paced_ms, turn_ms;
    do {
        int64_t now_ms = clock_now_ms();
        turn_ms = next_ms > now_ms ? next_ms : now_ms;
    } while (!atomic_compare_exchange_weak(&talk->habits->paced_ms, &next_ms, turn_ms + PACE_MS));
    return turn_ms;
}

/* Waits until the next request may be sent. */
static enum error turn_wait(struct talk *talk)
{
    for (int64_t turn_ms = talk->is_paced ? -1 : 0;;) {
        int64_t now_ms = clock_now_ms(), held_ms = talk->habits->held_ms;
        if (*talk->channel.is_stopped)
            return ERROR_CLOSING;
        if (held_ms > now_ms && talk->is_patient) {
            talk->deadline_ms += held_ms - now_ms;
            talk->is_patient = false;
        }
        if (held_ms > now_ms && held_ms >= talk->deadline_ms)
            return fail(talk, ERROR_NETWORK, " has answered with status 429, and asks for a pause");
        if (turn_ms < 0 && held_ms <= now_ms)
            turn_ms = turn_take(talk);
        int64_t left_ms = (held_ms > turn_ms ? held_ms : turn_ms) - clock_now_ms();
        if (left_ms <= 0 && turn_ms >= 0)
            return ERROR_NONE;
        (void)poll(NULL, 0,
                   left_ms > PAUSE_FIRST_MS ? PAUSE_FIRST_MS
                   : left_ms > 0            ? (int)left_ms
                                            : 0);
    }
}

/* Tries each URL once. A URL that was away is tried last by the requests that follow. */
static enum error round_run(struct talk *talk, struct slice body, int64_t patience_ms)
{
    uint32_t count = talk->access->url_count, first = *talk->preferred;
    enum error error = ERROR_REQUEST_TIMED_OUT;
    for (uint32_t i = 0; i < count; i++) {
        enum error held = turn_wait(talk);
        if (held != ERROR_NONE)
            return held;
        int64_t left_ms = talk->deadline_ms - clock_now_ms(), share_ms = left_ms / (count - i);
        if (left_ms <= 0)
            break;
        talk->url = &talk->access->urls[(first + i) % count];
        /* A stall is noticed up to a second late, which a short share does not leave room for. */
        bool is_short = count == 1 || share_ms <= patience_ms;
        error = attempt(talk, body, is_short ? share_ms + 1 : left_ms,
                        is_short ? INT64_MAX : patience_ms);
        if (!error_is_retriable(error))
            break;
        *talk->preferred = (first + i + 1) % count;
    }
    return error;
}

static enum error rounds_run(struct talk *talk, struct slice body)
{
    (void)fail(talk, ERROR_REQUEST_TIMED_OUT, " has not answered earlier requests within timeo");
    int64_t pause_ms = PAUSE_FIRST_MS;
    for (int64_t patience_ms = PATIENCE_MS;; patience_ms += PATIENCE_MS) {
        enum error error =
            *talk->channel.is_stopped ? ERROR_CLOSING : round_run(talk, body, patience_ms);
        /* A last attempt without time would replace the true reason by a timeout. */
        if (!error_is_retriable(error) ||
            talk->deadline_ms - clock_now_ms() < pause_ms + PAUSE_MOST_MS)
            return error;
        (void)poll(NULL, 0, (int)pause_ms);
        pause_ms = backoff_next(pause_ms, PAUSE_FIRST_MS, PAUSE_MOST_MS);
    }
}

enum error talk_send(struct talk *talk, const char *method, struct slice body, const char *before,
                     struct slice subject, const char *after, ...)
{
    char end[400]; /* It may hold the name of a topic. */
    va_list arguments;
    va_start(arguments, after);
    (void)vsnprintf(end, sizeof end, after, arguments);
    va_end(arguments);
    const struct failure *fault = &talk->access->failure;
    if (fault->code != ERROR_NONE) {
        (void)snprintf(talk->reason, SCHEMA_REASON_BYTES, "%s", fault->where);
        return ERROR_INVALID_CONFIG;
    }
    talk->url = &talk->access->urls[*talk->preferred];
    /* Servers resolve these even when they are escaped: /config/. would change every subject. */
    if (slice_equals_text(subject, ".") || slice_equals_text(subject, ".."))
        return fail(talk, ERROR_INVALID_REQUEST, ": no URL can name the subjects . and ..");
    char *name = slice_is_null(subject) ? NULL : memory_copy_text(subject.data, subject.size);
    text_done(&talk->path);
    text_add(&talk->path, "%s%s", before, name == NULL ? "" : "/");
    query_escape(&talk->path, name == NULL ? "" : name);
    text_add(&talk->path, "%s", end);
    bool has_memory = !talk->path.failed && (name != NULL || slice_is_null(subject));
    memory_free(name);
    talk->method = method;
    enum error error = has_memory ? rounds_run(talk, body) : ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE || error == ERROR_CLOSING || error == ERROR_OUT_OF_MEMORY)
        talk->reason[0] = '\0';
    return error;
}

/* ---- listings ---- */

static enum error page_get(struct talk *talk, struct slice subject, bool with_deleted,
                           size_t offset)
{
    char place[40] = "";
    if (offset > 0)
        (void)snprintf(place, sizeof place, "%coffset=%zu", with_deleted ? '&' : '?', offset);
    return talk_get(talk, "/subjects", subject, "%s%s%s", slice_is_null(subject) ? "" : "/versions",
                    with_deleted ? "?deleted=true" : "", place);
}

/* A registry cuts a listing at a length that its operator sets, and does not say so. Only a page
 * that is shorter than an earlier one is known to be the last. A registry that knows no `offset`
 * refuses it, or sends the same page again. */
enum error talk_list(struct talk *talk, struct slice subject, bool with_deleted,
                     enum error (*take)(void *context, struct talk *talk, bool *ret_goes_on),
                     void *context)
{
    bool has_subject = !slice_is_null(subject);
    if (!has_subject) /* The operator may have lowered the limit. */
        talk->habits->longest_versions = 0;
    size_t longest = talk->habits->longest_versions;
    for (size_t offset = 0, pages = 0;; pages++) {
        bool goes_on = false;
        enum error error = page_get(talk, subject, with_deleted, offset);
        if (error != ERROR_NONE || (has_subject && talk_is_absent(talk)) ||
            (pages == 1 && !talk_succeeded(talk)))
            return error;
        if (!talk_succeeded(talk) || !jvalue_is(talk->root, JVALUE_ARRAY))
            return talk_unexpected(talk);
        size_t length = jvalue_length(talk->root);
        if (has_subject && length > talk->habits->longest_versions)
            talk->habits->longest_versions = length;
        error = take(context, talk, &goes_on);
        if (error != ERROR_NONE || !goes_on || length < longest)
            return error;
        longest = length;
        offset += length;
    }
}

/* ---- versions ---- */

enum error talk_version_read(struct talk *talk, struct answer_version *ret_version)
{
    if (!talk_succeeded(talk))
        return talk_is_absent(talk) ? ERROR_NOT_FOUND : talk_unexpected(talk);
    enum error error = answer_version_read(talk->root, &talk->arena, ret_version);
    return error == ERROR_MALFORMED ? talk_unexpected(talk) : error;
}

enum error talk_version_get(struct talk *talk, struct slice subject, int32_t number,
                            bool with_deleted, struct answer_version *ret_version)
{
    const char *query = with_deleted ? "?deleted=true" : "";
    enum error error = number < 0
                           ? talk_get(talk, "/subjects", subject, "/versions/latest%s", query)
                           : talk_get(talk, "/subjects", subject, "/versions/%d%s", number, query);
    if (error == ERROR_NONE)
        error = talk_version_read(talk, ret_version);
    if (error == ERROR_NONE && (ret_version->schema.id == 0 || ret_version->number == 0 ||
                                (number > 0 && ret_version->number != number)))
        return talk_unexpected(talk);
    return error;
}

void talk_done(struct talk *talk)
{
    text_done(&talk->path);
    arena_done(&talk->arena);
}
