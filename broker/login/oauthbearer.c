/* SPDX-License-Identifier: Apache-2.0 */
/* OAUTHBEARER (RFC 7628), with one token for all connections. The first greeting in the last
 * quarter of a token's life fetches the next one. Meanwhile, and if that fails, the old one serves.
 */
#include "base/assertion.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "config/config.h"
#include "login/command.h"
#include "login/sasl.h"
#include "login/token.h"

#include <ctype.h>

#define COMMAND_KEY "sasl.oauthbearer.token.command"
#define FILE_KEY "sasl.oauthbearer.token.location"
#define URL_KEY "sasl.oauthbearer.token.endpoint.url"

enum {
    UNKNOWN_LIFE_MS = 60000,
    RETRY_MS = 1000, /* Connections that are made together share one attempt. */
};

struct oauthbearer {
    const char *source; /* Names the setting that gives the token. */
    const char *command, *file, *literal;
    struct token_endpoint *endpoint;
    struct text extensions; /* Each ends with \1. */

    pthread_mutex_t fetching; /* Taken before `mutex`. */
    pthread_mutex_t mutex;    /* Guards the rest. */
    struct token token;
    int64_t renew_ms;       /* Since 1970: that clock goes on while a laptop sleeps. */
    int64_t retry_ms;       /* By clock_now_ms: no attempt begins before. */
    struct failure problem; /* Why the last attempt has failed. */
};

static int64_t wall_clock_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* ---- the properties ---- */

static bool extension_add(struct text *extensions, struct slice name, struct slice value)
{
    bool is_valid = name.size > 0 && value.size > 0 && !slice_equals_text(name, "auth") &&
                    memchr(value.data, 1, value.size) == NULL;
    for (size_t i = 0; is_valid && i < name.size; i++)
        is_valid = isalpha(name.data[i]);
    text_add(extensions, "%.*s=%.*s\1", SLICE_PRINT(name), SLICE_PRINT(value));
    return is_valid;
}

static bool prefixed_add(struct text *extensions, const char *prefix, struct slice name,
                         struct slice value)
{
    size_t size = strlen(prefix);
    return name.size < size || memcmp(name.data, prefix, size) != 0 ||
           extension_add(extensions, slice_from(name.data + size, name.size - size), value);
}

static enum error extensions_read(const struct login *login, struct text *extensions,
                                  struct failure *failure)
{
    static const char *const prefixes[] = {"jaas.extension_", "jaas.unsecuredLoginExtension_",
                                           "jaas.oauth.sasl.extension."};
    const char *list = login_value(login, "sasl.oauthbearer.extensions");
    struct slice rest = slice_of(login_value(login, "sasl.oauthbearer.config")), name, value;
    bool is_valid = true;
    text_add_bytes(extensions, "", 0);
    while (is_valid && list != NULL && config_list_next(&list, &value)) {
        const uint8_t *sign = memchr(value.data, '=', value.size);
        name = slice_from(value.data, sign == NULL ? 0 : (size_t)(sign - value.data));
        is_valid = sign != NULL && extension_add(extensions, name,
                                                 slice_from(sign + 1, value.size - name.size - 1));
    }
    while (token_setting_next(&rest, &name, &value))
        is_valid &= prefixed_add(extensions, "extension_", name, value);
    for (const struct login_property *each = login->properties; each != NULL; each = each->next) {
        for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
            is_valid &=
                prefixed_add(extensions, prefixes[i], slice_of(each->key), slice_of(each->value));
    }
    if (!is_valid)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "an extension of OAUTHBEARER must be NAME=VALUE, with a name of "
                               "letters that is not \"auth\"");
    return extensions->failed ? failure_at(failure, ERROR_OUT_OF_MEMORY, "SASL") : ERROR_NONE;
}

/* The key of a source that only the other clients have. NULL: none is set. */
static const char *foreign_source(const struct login *login)
{
    static const char *const keys[] = {"sasl.login.callback.handler.class", "sasl.login.class",
                                       "sasl.oauthbearer.jwt.retriever.class",
                                       "sasl.oauthbearer.metadata.authentication.type"};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *value = login_value(login, keys[i]);
        if (value != NULL && strcmp(value, "none") != 0 && strstr(value, "Unsecured") == NULL)
            return keys[i];
    }
    return NULL;
}

static enum error unsecured_check(const struct login *login, struct failure *failure)
{
    const char *other = foreign_source(login);
    if (other != NULL && strstr(login_value(login, other), ".msk.") != NULL)
        return login_refuse_aws(failure);
    if (other != NULL && strstr(login_value(login, other), ".Gcp") != NULL)
        return failure_because(
            failure, ERROR_INVALID_CONFIG,
            "%s is not supported, and Google's Kafka takes no bare access token: "
            "LOGINS in topicfs-mount(1) has a command for it",
            other);
    if (other != NULL)
        return failure_because(
            failure, ERROR_INVALID_CONFIG,
            "%s is not supported: set " COMMAND_KEY " to a command that prints the token", other);
    if (!login_value_is(login, "enable.sasl.oauthbearer.unsecure.jwt", "true") &&
        login_value(login, "sasl.jaas.config") == NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "OAUTHBEARER needs " COMMAND_KEY ", " FILE_KEY " or " URL_KEY);
    struct text trial = {0};
    enum error error = token_unsecured_make(login, wall_clock_ms(), &trial, failure);
    text_done(&trial);
    return error;
}

static enum error source_choose(const struct login *login, struct oauthbearer *oauth,
                                struct failure *failure)
{
    const char *url = login_value(login, URL_KEY);
    /* librdkafka asks the endpoint only with this method. */
    if (login_value_is(login, "enable.sasl.oauthbearer.unsecure.jwt", "true") &&
        !login_value_is(login, "sasl.oauthbearer.method", "oidc"))
        url = NULL;
    oauth->command = login_value(login, COMMAND_KEY);
    oauth->file = login_value(login, FILE_KEY);
    oauth->source = oauth->command != NULL ? COMMAND_KEY : FILE_KEY;
    if (oauth->command != NULL || oauth->file != NULL)
        return ERROR_NONE;
    oauth->literal = login_value(login, "jaas.oauth.access.token");
    oauth->source = "oauth.access.token";
    if (oauth->literal != NULL)
        return ERROR_NONE;
    oauth->source = url != NULL ? URL_KEY : "the unsecured token";
    if (url == NULL)
        return unsecured_check(login, failure);
    if (strncmp(url, "file:", strlen("file:")) != 0)
        return token_endpoint_new(login, &oauth->endpoint, failure);
    oauth->file = url + strlen("file:");
    return ERROR_NONE;
}

enum error oauthbearer_prepare(struct login *login, struct failure *failure)
{
    struct oauthbearer *oauth = memory_new(sizeof *oauth);
    login->oauthbearer = oauth;
    (void)pthread_mutex_init(&oauth->fetching, NULL);
    (void)pthread_mutex_init(&oauth->mutex, NULL);
    enum error error = extensions_read(login, &oauth->extensions, failure);
    return error == ERROR_NONE ? source_choose(login, oauth, failure) : error;
}

void oauthbearer_free(struct oauthbearer *oauth)
{
    if (oauth == NULL)
        return;
    token_endpoint_free(oauth->endpoint);
    secret_text_done(&oauth->token.text);
    secret_text_done(&oauth->extensions);
    (void)pthread_mutex_destroy(&oauth->fetching);
    (void)pthread_mutex_destroy(&oauth->mutex);
    memory_free(oauth);
}

/* ---- the token ---- */

static enum error token_fetch(const struct login *login, struct conversation *conversation,
                              struct token *ret_token)
{
    const struct oauthbearer *oauth = login->oauthbearer;
    struct failure *failure = conversation->failure;
    struct text text = {0};
    enum error error = ERROR_NONE;
    if (oauth->command != NULL)
        error = command_run(login, COMMAND_KEY, oauth->command, conversation, &text);
    else if (oauth->file != NULL)
        error = login_file_load(oauth->file, &text, failure);
    else if (oauth->endpoint != NULL)
        error = token_endpoint_ask(oauth->endpoint, conversation, &text);
    else if (oauth->literal == NULL)
        error = token_unsecured_make(login, wall_clock_ms(), &text, failure);
    bool is_named = error != ERROR_NONE && oauth->command != NULL;
    struct slice given =
        oauth->literal != NULL ? slice_of(oauth->literal) : slice_from(text.bytes, text.size);
    if (error == ERROR_NONE)
        error = token_parse(given, wall_clock_ms(), ret_token, failure);
    secret_text_done(&text);
    if (error != ERROR_NONE && !is_named)
        (void)failure_at(failure, error, "%s", oauth->source);
    if (error != ERROR_NONE && error != ERROR_OUT_OF_MEMORY && !error_is_retriable(error))
        failure->code = ERROR_SASL_AUTHENTICATION_FAILED;
    return failure->code;
}

/* These two are called under the mutex. */
static bool is_good(const struct oauthbearer *oauth)
{
    return oauth->token.text.size > 0 &&
           (oauth->token.ends_ms <= 0 || wall_clock_ms() < oauth->token.ends_ms);
}

static bool is_due(const struct oauthbearer *oauth)
{
    return oauth->file != NULL ||
           (wall_clock_ms() >= oauth->renew_ms && clock_now_ms() >= oauth->retry_ms);
}

/* Under `fetching`. */
static void token_renew(const struct login *login, const struct conversation *conversation)
{
    struct oauthbearer *oauth = login->oauthbearer;
    struct failure problem = {0};
    struct conversation fetch = *conversation;
    struct token token = {0};
    fetch.failure = &problem;
    (void)pthread_mutex_lock(&oauth->mutex);
    bool is_wanted = is_due(oauth);
    /* A source that hangs must leave time to log in with the old token, or else to be named before
     * the caller gives up. */
    fetch.deadline_ms -= (fetch.deadline_ms - clock_now_ms()) / (is_good(oauth) ? 2 : 5);
    (void)pthread_mutex_unlock(&oauth->mutex);
    if (!is_wanted)
        return;
    enum error error = token_fetch(login, &fetch, &token);
    int64_t now_ms = wall_clock_ms();
    (void)pthread_mutex_lock(&oauth->mutex);
    oauth->problem = problem;
    /* The end of this one connection is no reason to make the others wait. */
    oauth->retry_ms = conversation_is_over(conversation) ? 0 : clock_now_ms() + RETRY_MS;
    if (error == ERROR_NONE) {
        secret_text_done(&oauth->token.text);
        oauth->token = token;
        oauth->renew_ms =
            now_ms + (token.ends_ms <= 0 ? UNKNOWN_LIFE_MS : (token.ends_ms - now_ms) / 4 * 3);
    }
    (void)pthread_mutex_unlock(&oauth->mutex);
}

static enum error message_make(struct sasl *sasl, struct text *ret_message)
{
    struct oauthbearer *oauth = sasl->login->oauthbearer;
    struct conversation *conversation = sasl->conversation;
    enum error error = ERROR_NONE;
    (void)pthread_mutex_lock(&oauth->mutex);
    bool has_good = is_good(oauth);
    (void)pthread_mutex_unlock(&oauth->mutex);
    if (!has_good)
        error = conversation_lock(conversation, &oauth->fetching, oauth->source);
    if (error != ERROR_NONE)
        return error;
    if (!has_good || pthread_mutex_trylock(&oauth->fetching) == 0) {
        token_renew(sasl->login, conversation);
        (void)pthread_mutex_unlock(&oauth->fetching);
    }
    (void)pthread_mutex_lock(&oauth->mutex);
    /* A new token is sent even if it seems to have ended: this machine's clock may be wrong. */
    if (oauth->problem.code != ERROR_NONE && !is_good(oauth)) {
        *conversation->failure = oauth->problem;
        error = oauth->problem.code;
    } else {
        ASSERT(oauth->token.text.size > 0);
        text_add(ret_message, "n,,\1auth=Bearer %s\1%s\1", oauth->token.text.bytes,
                 oauth->extensions.bytes);
    }
    (void)pthread_mutex_unlock(&oauth->mutex);
    return error;
}

/* ---- the exchange ---- */

/* The token may have been revoked, so the next greeting asks for another. */
static void refusal_note(struct oauthbearer *oauth, struct failure *refusal)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    oauth->renew_ms = 0;
    if (oauth->problem.code != ERROR_NONE)
        (void)failure_at(refusal, refusal->code, "no new token (%.120s)", oauth->problem.where);
    else if (!is_good(oauth))
        (void)failure_at(refusal, refusal->code, "%s gave a token that has expired", oauth->source);
    (void)pthread_mutex_unlock(&oauth->mutex);
}

enum error oauthbearer_log_in(struct sasl *sasl)
{
    struct failure *failure = sasl->conversation->failure;
    struct text message = {0};
    struct slice answer = SLICE_NULL;
    enum error error = message_make(sasl, &message);
    if (error != ERROR_NONE)
        return error;
    error = sasl_step_text(sasl, &message, &answer);
    if (error == ERROR_NONE && answer.size > 0) {
        /* The broker has refused, and logs it once the client has confirmed that. */
        char words[120], confirmation[] = "\1";
        if (sasl_step(sasl, slice_of(confirmation), NULL) != ERROR_SASL_AUTHENTICATION_FAILED) {
            *failure = (struct failure){0};
            (void)failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                                  "the OAUTHBEARER login was refused: %s",
                                  sasl_quote(answer, words, sizeof words));
        }
        error = ERROR_SASL_AUTHENTICATION_FAILED;
    }
    if (error == ERROR_SASL_AUTHENTICATION_FAILED)
        refusal_note(sasl->login->oauthbearer, failure);
    return error;
}
