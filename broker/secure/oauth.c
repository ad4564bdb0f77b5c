/* SPDX-License-Identifier: Apache-2.0 */
/* Keeping a provider's keys, and asking them. */
#include "secure/oauth.h"

#include "base/backoff.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/thread.h"
#include "base/watched_file.h"
#include "secure/jaas.h"
#include "secure/jws.h"
#include "secure/saved_keys.h"
#include "secure/tls_store.h"

#include <openssl/bio.h>
#include <openssl/pem.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FILE_LOOK_MS = 2000, /* How often the file is looked at: as certificates are. */
    ASK_AGAIN_MS = 2000, /* Unknown keys of tokens make a provider be asked so often at most. */
    FILE_AGAIN_MS = 10,  /* The same for a file. */
    WAIT_MS = 5000,      /* Of a login for the keys. Clients give a login 10 seconds or more. */
    BACKOFF_MIN_MS = 100,
    REFRESH_MIN_MS = 1000,
    OPTION_BYTES = 1024,
    WHY_BYTES = sizeof((struct failure *)NULL)->where,
};

/* Of any setting in milliseconds: thirty years, which can be added to any time. */
static const int64_t number_max = 1000000000000;

static const char http_key[] = "topicfs.oauthbearer.jwks.http.enable";
static const char address_key[] = "sasl.oauthbearer.jwks.endpoint.url";

struct oauth {
    struct bearer_rules rules;
    const char *listener;
    const char *address;
    const char *path; /* Of a file:; else NULL. */
    struct https_request request;
    https_get *get;
    int64_t refresh_ms, backoff_ms, backoff_max_ms;
    oauth_told *told;
    struct saved_keys saved;
    struct file_state file; /* What the keys were read from. */
    pthread_t thread;
    bool thread_started;
    pthread_mutex_t mutex; /* Guards the rest. */
    pthread_cond_t wake;
    bool stopping;
    uint64_t begun_fetch, ended_fetch, good_fetch; /* The last of each, counted from 1. */
    int64_t keys_end_ms;                           /* Only saved keys end. */
    int64_t due_ms, fetched_ms;
    struct jwks *keys;   /* NULL: none yet. */
    char why[WHY_BYTES]; /* The last attempt to refresh them failed; "": it did not. */
};

/* ---- fetching keys ---- */

static enum error file_fetch(struct oauth *oauth, struct jwks **ret_keys, struct failure *failure)
{
    char *bytes;
    size_t size;
    struct file_state state = file_state_of(oauth->path);
    if (oauth->keys != NULL && file_state_equals(&state, &oauth->file))
        return ERROR_NONE;
    enum error error =
        watched_file_read(oauth->path, WATCHED_FILE_BYTES_MAX, &bytes, &size, failure);
    if (error != ERROR_NONE)
        return error;
    error = jwks_parse(slice_from(bytes, size), ret_keys, failure);
    memory_free(bytes);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "%s", oauth->path);
    oauth->file = state;
    return ERROR_NONE;
}

static enum error https_fetch(struct oauth *oauth, struct jwks **ret_keys, struct failure *failure)
{
    struct text body;
    enum error error = oauth->get(&oauth->request, &body, failure);
    if (error != ERROR_NONE)
        return error;
    error = jwks_parse(slice_from(body.bytes, body.size), ret_keys, failure);
    if (error == ERROR_NONE)
        saved_keys_write(&oauth->saved, slice_from(body.bytes, body.size));
    text_done(&body);
    return error == ERROR_NONE ? error : failure_at(failure, error, "the answer");
}

static enum error refresh(struct oauth *oauth, struct failure *failure)
{
    struct jwks *keys = NULL;
    enum error error = oauth->path != NULL ? file_fetch(oauth, &keys, failure)
                                           : https_fetch(oauth, &keys, failure);
    if (error == ERROR_CLOSING)
        return error;
    const char *why = error == ERROR_NONE         ? ""
                      : failure->where[0] != '\0' ? failure->where
                                                  : error_text(error);
    (void)pthread_mutex_lock(&oauth->mutex);
    bool has_changed = strncmp(oauth->why, why, sizeof oauth->why - 1) != 0;
    (void)snprintf(oauth->why, sizeof oauth->why, "%s", why);
    struct jwks *before = keys == NULL ? NULL : oauth->keys;
    oauth->keys = keys == NULL ? oauth->keys : keys;
    oauth->ended_fetch = oauth->begun_fetch;
    if (error == ERROR_NONE) {
        oauth->good_fetch = oauth->begun_fetch;
        oauth->keys_end_ms = INT64_MAX;
    }
    (void)pthread_cond_broadcast(&oauth->wake);
    (void)pthread_mutex_unlock(&oauth->mutex);
    jwks_unref(before);
    if (has_changed)
        oauth->told(oauth->listener, oauth->address, error == ERROR_NONE ? NULL : why);
    return error;
}

/* ---- the thread ---- */

/* False: the node stops. */
static bool wait_until_due(struct oauth *oauth)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    while (!oauth->stopping && clock_now_ms() < oauth->due_ms) {
        struct timespec due = {.tv_sec = oauth->due_ms / 1000,
                               .tv_nsec = oauth->due_ms % 1000 * 1000000};
        (void)pthread_cond_timedwait(&oauth->wake, &oauth->mutex, &due);
    }
    bool goes_on = !oauth->stopping;
    oauth->fetched_ms = clock_now_ms();
    oauth->begun_fetch++;
    oauth->due_ms = INT64_MAX;
    (void)pthread_mutex_unlock(&oauth->mutex);
    return goes_on;
}

/* An unknown key that came meanwhile may want it earlier. */
static void wait_again(struct oauth *oauth, int64_t wait_ms)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    int64_t due_ms = clock_now_ms() + wait_ms;
    if (due_ms < oauth->due_ms)
        oauth->due_ms = due_ms;
    (void)pthread_mutex_unlock(&oauth->mutex);
}

static void *keep_fresh(void *context)
{
    struct oauth *oauth = context;
    int64_t backoff_ms = oauth->backoff_ms;
    while (wait_until_due(oauth)) {
        struct failure failure = {0};
        if (refresh(oauth, &failure) == ERROR_NONE) {
            backoff_ms = oauth->backoff_ms;
            wait_again(oauth, oauth->refresh_ms);
            continue;
        }
        wait_again(oauth, backoff_ms);
        backoff_ms = backoff_next(backoff_ms, oauth->backoff_ms, oauth->backoff_max_ms);
    }
    return NULL;
}

/* The first clients come when the node serves, and would be refused. */
static void wait_until_tried(struct oauth *oauth)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    while (oauth->ended_fetch == 0)
        (void)pthread_cond_wait(&oauth->wake, &oauth->mutex);
    (void)pthread_mutex_unlock(&oauth->mutex);
}

static enum error refresh_start(struct oauth *oauth)
{
    oauth->thread_started = thread_start(&oauth->thread, "oauth keys", keep_fresh, oauth);
    return oauth->thread_started ? ERROR_NONE : ERROR_OUT_OF_THREADS;
}

/* ---- settings ---- */

static int64_t number_of(const struct config_set *config, const char *listener, const char *key,
                         int64_t least)
{
    int64_t number = strtoll(config_listener_value(config, listener, key), NULL, 10);
    return number < least ? least : number > number_max ? number_max : number;
}

enum oauth_expectation oauth_expectation(const struct config_set *config, const char *listener,
                                         const char *claim)
{
    char key[64];
    (void)snprintf(key, sizeof key, "sasl.oauthbearer.expected.%s", claim);
    const char *expected = config_listener_value(config, listener, key);
    if (expected != NULL && expected[0] != '\0')
        return OAUTH_EXPECTED;
    (void)snprintf(key, sizeof key, "sasl.oauthbearer.allow.unverified.%s", claim);
    return strcasecmp(config_listener_value(config, listener, key), "true") == 0 ? OAUTH_WAIVED
                                                                                 : OAUTH_MISSING;
}

static enum error token_file_choose(struct oauth *oauth, const struct config_set *config,
                                    struct failure *failure)
{
    static const char key[] = "topicfs.oauthbearer.jwks.token.file";
    const char *path = config_listener_value(config, oauth->listener, key);
    if (path == NULL || path[0] == '\0')
        return ERROR_NONE;
    if (oauth_expectation(config, oauth->listener, "audience") != OAUTH_EXPECTED)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s needs sasl.oauthbearer.expected.audience, so that a pod's token "
                               "for another service is no login",
                               key);
    if (path[0] != '/')
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s must be a full path", key);
    oauth->request.token_file = path;
    return ERROR_NONE;
}

static enum error address_choose(struct oauth *oauth, const struct config_set *config,
                                 struct failure *failure)
{
    static const char file[] = "file:", local[] = "//localhost/", https[] = "https://";
    const char *address = oauth->address;
    if (address == NULL || address[0] == '\0')
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "OAUTHBEARER needs %s: where the provider's keys are", address_key);
    if (strncmp(address, https, sizeof https - 1) == 0 || http_address_is_local(address))
        return ERROR_NONE;
    if (strncmp(address, "http://", strlen("http://")) == 0) {
        if (strcasecmp(config_listener_value(config, oauth->listener, http_key), "true") == 0)
            return ERROR_NONE;
        return failure_because(
            failure, ERROR_INVALID_CONFIG,
            "%s: the network could forge keys that come by http://; use https://, or set %s=true",
            address_key, http_key);
    }
    if (strncmp(address, file, sizeof file - 1) == 0) {
        oauth->path = address + sizeof file - 1;
        if (strncmp(oauth->path, local, sizeof local - 1) == 0)
            oauth->path += sizeof local - 2;
        else if (strncmp(oauth->path, "///", 3) == 0)
            oauth->path += 2;
    }
    if (oauth->path == NULL || oauth->path[0] != '/' || oauth->path[1] == '/')
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s: \"%s\" is neither file:///PATH nor https://...", address_key,
                               address);
    return ERROR_NONE;
}

static enum error authorities_copy(const struct tls_store *store, struct text *ret_pem)
{
    char *bytes;
    BIO *pem = BIO_new(BIO_s_mem());
    bool is_written = pem != NULL;
    for (int i = 0; is_written && i < sk_X509_num(store->certificates); i++)
        is_written = PEM_write_bio_X509(pem, sk_X509_value(store->certificates, i)) == 1;
    if (is_written) {
        long size = BIO_get_mem_data(pem, &bytes);
        text_add_bytes(ret_pem, bytes, (size_t)size);
    }
    BIO_free(pem);
    return is_written && !ret_pem->failed ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* As in Apache Kafka the truststore for the provider is an option of the login module. */
static enum error authorities_choose(struct oauth *oauth, const struct config_set *config,
                                     struct failure *failure)
{
    char location[OPTION_BYTES], password[OPTION_BYTES];
    const char *jaas =
        config_listener_value(config, oauth->listener, "oauthbearer.sasl.jaas.config");
    if (jaas == NULL || jaas[0] == '\0')
        return ERROR_NONE;
    enum error error = jaas_option(jaas, "ssl.truststore.location", location, sizeof location);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error == ERROR_NONE)
        error = jaas_option(jaas, "ssl.truststore.password", password, sizeof password);
    bool has_password = error == ERROR_NONE;
    if (error == ERROR_INVALID_CONFIG)
        (void)jaas_check(jaas, failure);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return failure_at(failure, error, "oauthbearer.sasl.jaas.config");
    struct tls_store_settings settings = {.location = location,
                                          .password = has_password ? password : NULL};
    struct tls_store store;
    error = tls_store_read(&settings, false, &store, failure);
    secret_wipe(password, sizeof password);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "oauthbearer.sasl.jaas.config");
    error = authorities_copy(&store, &oauth->request.authorities);
    tls_store_done(&store);
    return error;
}

static enum error settings_read(struct oauth *oauth, const struct config_set *config,
                                struct failure *failure)
{
    const char *listener = oauth->listener;
    oauth->address = config_listener_value(config, listener, address_key);
    oauth->request.address = oauth->address;
    oauth->rules = (struct bearer_rules){
        .takes_any_audience = oauth_expectation(config, listener, "audience") == OAUTH_WAIVED,
        .issuer = config_listener_value(config, listener, "sasl.oauthbearer.expected.issuer"),
        .audiences = config_listener_value(config, listener, "sasl.oauthbearer.expected.audience"),
        .subject_claim = config_listener_value(config, listener, "sasl.oauthbearer.sub.claim.name"),
        .life_seconds_max =
            number_of(config, listener, "topicfs.oauthbearer.lifetime.max.seconds", 0),
        .skew_seconds = number_of(config, listener, "sasl.oauthbearer.clock.skew.seconds", 0),
    };
    oauth->backoff_ms = number_of(
        config, listener, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", BACKOFF_MIN_MS);
    oauth->backoff_max_ms = number_of(
        config, listener, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", oauth->backoff_ms);
    enum error error = address_choose(oauth, config, failure);
    if (error == ERROR_NONE)
        error = token_file_choose(oauth, config, failure);
    if (error != ERROR_NONE)
        return error;
    oauth->refresh_ms = oauth->path != NULL ? FILE_LOOK_MS
                                            : number_of(config, listener,
                                                        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
                                                        REFRESH_MIN_MS);
    return authorities_choose(oauth, config, failure);
}

/* ---- its life ---- */

static struct oauth *oauth_new(const char *listener, oauth_told *told)
{
    struct oauth *oauth = memory_new(sizeof *oauth);
    pthread_condattr_t attributes;
    oauth->listener = listener;
    oauth->told = told;
    (void)pthread_mutex_init(&oauth->mutex, NULL);
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&oauth->wake, &attributes);
    (void)pthread_condattr_destroy(&attributes);
    return oauth;
}

enum error oauth_open(const struct config_set *config, const char *listener, const char *directory,
                      https_get *get, oauth_told *told, struct oauth **ret_oauth,
                      struct failure *failure)
{
    struct oauth *oauth = oauth_new(listener, told);
    oauth->get = get;
    enum error error = settings_read(oauth, config, failure);
    oauth->saved = (struct saved_keys){
        .directory = directory,
        .listener = listener,
        .address = oauth->address,
        .age_max_ms = number_of(config, listener, "topicfs.oauthbearer.jwks.saved.max.ms", 0)};
    if (error == ERROR_NONE)
        error = groups_claim_configure(config, listener, &oauth->rules.groups, failure);
    if (error == ERROR_NONE && oauth->path != NULL) {
        error = file_fetch(oauth, &oauth->keys, failure);
        oauth->due_ms = clock_now_ms() + oauth->refresh_ms;
        oauth->keys_end_ms = INT64_MAX;
    } else if (error == ERROR_NONE) {
        int64_t left_ms = 0;
        oauth->keys = saved_keys_read(&oauth->saved, &left_ms);
        oauth->keys_end_ms = clock_now_ms() + left_ms;
    }
    if (error == ERROR_NONE)
        error = refresh_start(oauth);
    if (error == ERROR_NONE && oauth->path == NULL)
        wait_until_tried(oauth);
    if (error != ERROR_NONE) {
        oauth_close(oauth);
        return failure_at(failure, error, "listener %s", listener);
    }
    *ret_oauth = oauth;
    return ERROR_NONE;
}

void oauth_close(struct oauth *oauth)
{
    if (oauth == NULL)
        return;
    (void)pthread_mutex_lock(&oauth->mutex);
    oauth->stopping = true;
    (void)pthread_cond_signal(&oauth->wake);
    (void)pthread_mutex_unlock(&oauth->mutex);
    oauth->request.is_stopped = true;
    if (oauth->thread_started)
        (void)pthread_join(oauth->thread, NULL);
    jwks_unref(oauth->keys);
    text_done(&oauth->request.authorities);
    (void)pthread_cond_destroy(&oauth->wake);
    (void)pthread_mutex_destroy(&oauth->mutex);
    memory_free(oauth);
}

struct groups_claim oauth_groups_claim(const struct oauth *oauth)
{
    return oauth->rules.groups;
}

/* ---- checking ---- */

/* The keys at one moment. */
struct held_keys {
    struct jwks *keys; /* One reference; NULL: there are none. */
    uint64_t ended_fetch, good_fetch;
    char why[WHY_BYTES];
};

static struct held_keys keys_take(struct oauth *oauth)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    struct held_keys held = {.ended_fetch = oauth->ended_fetch, .good_fetch = oauth->good_fetch};
    if (oauth->keys != NULL && clock_now_ms() < oauth->keys_end_ms)
        held.keys = jwks_ref(oauth->keys);
    memcpy(held.why, oauth->why, sizeof held.why);
    (void)pthread_mutex_unlock(&oauth->mutex);
    return held;
}

bool oauth_has_keys(struct oauth *oauth, struct failure *failure)
{
    struct held_keys held = keys_take(oauth);
    bool has_keys = held.keys != NULL;
    if (!has_keys)
        (void)failure_because(failure, ERROR_NETWORK, "%s", held.why);
    jwks_unref(held.keys);
    return has_keys;
}

/* A provider signs with new keys from time to time. Returns the number of the fetch. */
static uint64_t ask_soon(struct oauth *oauth)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    int64_t due_ms = oauth->fetched_ms + (oauth->path != NULL ? FILE_AGAIN_MS : ASK_AGAIN_MS);
    if (due_ms < oauth->due_ms)
        oauth->due_ms = due_ms;
    uint64_t fetch = oauth->begun_fetch + 1;
    (void)pthread_cond_signal(&oauth->wake);
    (void)pthread_mutex_unlock(&oauth->mutex);
    return fetch;
}

bool oauth_wait_is_over(struct oauth *oauth, const struct oauth_wait *wait)
{
    (void)pthread_mutex_lock(&oauth->mutex);
    bool has_ended = oauth->ended_fetch > wait->seen_fetch;
    (void)pthread_mutex_unlock(&oauth->mutex);
    return has_ended || clock_now_ms() >= wait->until_ms;
}

/* None of the held keys has signed the token. */
static enum error unknown_signer_judge(struct oauth *oauth, const struct held_keys *held,
                                       struct oauth_wait *wait, struct failure *failure)
{
    if (wait->fetch == 0)
        *wait = (struct oauth_wait){.fetch = ask_soon(oauth), .until_ms = clock_now_ms() + WAIT_MS};
    if (held->good_fetch >= wait->fetch)
        return ERROR_SASL_AUTHENTICATION_FAILED;
    *failure = (struct failure){0};
    wait->seen_fetch = held->ended_fetch;
    if (held->ended_fetch < wait->fetch && clock_now_ms() < wait->until_ms)
        return ERROR_PENDING;
    return failure_because(failure, ERROR_NETWORK, "%s: %s",
                           held->keys == NULL
                               ? "there are no keys to check tokens with"
                               : "the token's key is unknown, and no new keys can be fetched",
                           held->why[0] != '\0' ? held->why : "the provider has not answered yet");
}

/* NOT_FOUND: none of the keys has signed it. */
static enum error token_check(const struct oauth *oauth, const struct jwks *keys,
                              const struct bearer *bearer, int64_t now_ms,
                              struct bearer_user *ret_user, struct failure *failure)
{
    struct slice claims;
    uint8_t *room = memory_allocate_raw(bearer->token.size);
    if (room == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = jws_check(bearer->token, keys, room, &claims, failure);
    if (error == ERROR_NONE)
        error = bearer_claims_check(&oauth->rules, claims, now_ms, ret_user, failure);
    if (error == ERROR_NONE && bearer->acting_as[0] != '\0' &&
        strcmp(bearer->acting_as, ret_user->name) != 0) {
        buffer_unref(ret_user->groups);
        ret_user->groups = NULL;
        error = failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                                "it asks to act as another user than its token's");
    }
    secret_wipe(room, bearer->token.size);
    memory_free(room);
    return error;
}

enum error oauth_check(struct oauth *oauth, struct slice message, int64_t now_ms,
                       struct oauth_wait *wait, struct bearer_user *ret_user,
                       struct failure *failure)
{
    struct bearer bearer;
    ret_user->description[0] = '\0';
    if (!bearer_parse(message, &bearer))
        return failure_because(
            failure, ERROR_MALFORMED,
            "not a message with a token, or the token is no JWT of at most 64 KiB");
    struct held_keys held = keys_take(oauth);
    enum error error = held.keys == NULL
                           ? ERROR_NOT_FOUND
                           : token_check(oauth, held.keys, &bearer, now_ms, ret_user, failure);
    if (error == ERROR_NOT_FOUND)
        error = unknown_signer_judge(oauth, &held, wait, failure);
    jwks_unref(held.keys);
    return error;
}
