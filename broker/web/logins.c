/* SPDX-License-Identifier: Apache-2.0 */
/* Basic and Bearer, against the users and keys of a Kafka listener.
 *
 * A password takes milliseconds to check and comes with every request, so successes are cached. The
 * key is a digest of the header and of all that it was checked against: a changed or removed
 * password ends the login at once. Checks run on the pool one at a time, so that guesses cannot
 * fill it. */
#include "web/logins.h"

#include "base/base64.h"
#include "base/memory.h"
#include "base/report.h"
#include "handle/clients/requests.h"
#include "handle/security/access.h"
#include "handle/security/audit.h"
#include "handle/security/login.h"
#include "secure/hashing.h"
#include "secure/oauth.h"
#include "secure/plain.h"
#include "secure/tls_context.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <strings.h>

enum {
    CACHE_SETS = 256, /* Chosen by the digest's first byte. */
    CACHE_WAYS = 4,
    TOKEN_CACHE_MS = 60000, /* The provider may withdraw a key. */
    BASIC_BYTES_MAX = USER_NAME_BYTES_MAX + 1 + PLAIN_PASSWORD_BYTES_MAX,
};

/* The Authorization header of a request. */
struct proof {
    struct slice token; /* Null: Basic. */
    uint8_t decoded[BASIC_BYTES_MAX];
    struct plain plain;
    uint8_t digest[WEB_DIGEST_BYTES];
};

struct cached_login {
    uint8_t digest[WEB_DIGEST_BYTES];
    int64_t ends_ms, cached_until_ms; /* Wall clock. */
    uint64_t last_use;
    char user[USER_NAME_BYTES_MAX + 1];
    struct buffer *groups; /* One reference, or NULL. */
};

struct check {
    struct web_login *login; /* NULL: no check runs. */
    struct work work;
    struct proof proof;
    struct password_check password;
    enum error error;
    struct bearer_user user;
    struct failure failure;
};

struct web_logins {
    const struct web_listener *listener;
    const char *operation;
    void (*refused)(const char *fields);
    bool is_stopped;
    EVP_MD_CTX *hasher;
    uint8_t salt[WEB_DIGEST_BYTES];
    uint64_t uses;
    struct list waiting;
    struct list lacking_keys; /* These wait for the provider, and hold up no other login. */
    struct timer keys_timer;  /* It runs while there are any. */
    struct check check;
    struct cached_login cache[CACHE_SETS][CACHE_WAYS];
};

static void keys_wait(struct web_logins *logins, struct web_login *login)
{
    if (list_empty(&logins->lacking_keys))
        executor_timer_start(logins->listener->broker->executor, &logins->keys_timer,
                             OAUTH_POLL_MS);
    list_push(&logins->lacking_keys, &login->link);
}

static void keys_poll(struct timer *timer)
{
    struct web_logins *logins = container_of(timer, struct web_logins, keys_timer);
    struct list polled, *link;
    list_init(&polled);
    while ((link = list_take(&logins->lacking_keys)) != NULL)
        list_push(&polled, link);
    while ((link = list_take(&polled)) != NULL) {
        struct web_login *login = container_of(link, struct web_login, link);
        if (logins->is_stopped || oauth_wait_is_over(logins->listener->oauth, &login->wait))
            web_login_check(logins, login);
        else
            keys_wait(logins, login);
    }
}

enum error web_logins_new(const struct web_listener *listener, const char *operation,
                          void (*refused)(const char *fields), struct web_logins **ret_logins)
{
    struct web_logins *logins = memory_allocate(sizeof *logins);
    if (logins == NULL)
        return ERROR_OUT_OF_MEMORY;
    logins->listener = listener;
    logins->operation = operation;
    logins->refused = refused;
    list_init(&logins->waiting);
    list_init(&logins->lacking_keys);
    logins->keys_timer.fire = keys_poll;
    logins->hasher = EVP_MD_CTX_new();
    if (logins->hasher == NULL || EVP_DigestInit_ex2(logins->hasher, EVP_sha256(), NULL) != 1 ||
        random_letters(logins->salt, sizeof logins->salt) != ERROR_NONE) {
        web_logins_free(logins);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_logins = logins;
    return ERROR_NONE;
}

void web_logins_stop(struct web_logins *logins)
{
    if (logins == NULL)
        return;
    logins->is_stopped = true;
    executor_timer_stop(logins->listener->broker->executor, &logins->keys_timer);
    keys_poll(&logins->keys_timer);
}

void web_logins_free(struct web_logins *logins)
{
    if (logins == NULL)
        return;
    for (size_t set = 0; set < CACHE_SETS; set++)
        for (size_t i = 0; i < CACHE_WAYS; i++)
            buffer_unref(logins->cache[set][i].groups);
    EVP_MD_CTX_free(logins->hasher);
    memory_free(logins);
}

/* ---- the header ---- */

static const char *listener_value(const struct web_login *login, const char *key)
{
    return config_listener_value(login->request->broker->config,
                                 login->logins->listener->listener_name, key);
}

static bool is_enabled(const struct web_login *login, enum sasl_mechanism mechanism)
{
    return login_enabled(login->request->broker->config, login->logins->listener->listener_name,
                         mechanism);
}

/* The text behind the scheme; null: the header has another. */
static struct slice behind(struct slice header, const char *scheme)
{
    size_t size = strlen(scheme);
    if (header.size <= size || strncasecmp((const char *)header.data, scheme, size) != 0)
        return SLICE_NULL;
    return slice_from(header.data + size, header.size - size);
}

static bool proof_parse(const struct web_login *login, struct proof *proof)
{
    struct slice header = login->http->headers[HTTP_AUTHORIZATION];
    struct slice basic = behind(header, "Basic ");
    size_t size;
    proof->token = behind(header, "Bearer ");
    proof->plain = (struct plain){SLICE_EMPTY, SLICE_EMPTY};
    if (!slice_is_null(proof->token))
        return login->logins->listener->oauth != NULL;
    if (slice_is_null(basic) || !base64_decode(basic, proof->decoded, BASIC_BYTES_MAX, &size))
        return false;
    const uint8_t *colon = memchr(proof->decoded, ':', size);
    if (colon == NULL || memchr(proof->decoded, '\0', size) != NULL)
        return false;
    size_t user_size = (size_t)(colon - proof->decoded);
    proof->plain.user = slice_from(proof->decoded, user_size);
    proof->plain.password = slice_from(colon + 1, size - user_size - 1);
    return user_size > 0 && user_size <= USER_NAME_BYTES_MAX && proof->plain.password.size > 0;
}

static bool proof_digest(const struct web_login *login, struct proof *proof)
{
    struct web_logins *logins = login->logins;
    const struct config_set *kept = catalog_resource_config(
        login->request->broker->catalog, CATALOG_RESOURCE_USER, proof->plain.user);
    const struct slice parts[] = {
        slice_from(logins->salt, sizeof logins->salt),
        login->http->headers[HTTP_AUTHORIZATION],
        slice_of(config_set_get(kept, sasl_mechanism_name(SASL_SCRAM_SHA_256))),
        slice_of(config_set_get(kept, sasl_mechanism_name(SASL_SCRAM_SHA_512))),
        slice_of(listener_value(login, "plain.sasl.jaas.config")),
        slice_of(listener_value(login, "topicfs.scram.credentials")),
        slice_of(listener_value(login, "sasl.enabled.mechanisms")),
    };
    bool is_whole = EVP_DigestInit_ex2(logins->hasher, NULL, NULL) == 1;
    for (size_t i = 0; is_whole && i < sizeof parts / sizeof *parts; i++)
        is_whole = EVP_DigestUpdate(logins->hasher, &parts[i].size, sizeof parts[i].size) == 1 &&
                   EVP_DigestUpdate(logins->hasher, parts[i].data, parts[i].size) == 1;
    return is_whole && EVP_DigestFinal_ex(logins->hasher, proof->digest, NULL) == 1;
}

/* ---- the cache ---- */

static int64_t wall_clock_ms(const struct web_logins *logins)
{
    return executor_system_clock_ms(logins->listener->broker->executor);
}

static const struct cached_login *cache_find(struct web_logins *logins, const struct proof *proof,
                                             int64_t now_ms)
{
    struct cached_login *set = logins->cache[proof->digest[0]];
    for (size_t i = 0; i < CACHE_WAYS; i++) {
        if (now_ms < set[i].cached_until_ms &&
            memcmp(set[i].digest, proof->digest, WEB_DIGEST_BYTES) == 0) {
            set[i].last_use = ++logins->uses;
            return &set[i];
        }
    }
    return NULL;
}

static const struct cached_login *cache_add(struct web_logins *logins, const struct check *check)
{
    struct cached_login *set = logins->cache[check->proof.digest[0]], *oldest = set;
    for (size_t i = 1; i < CACHE_WAYS; i++)
        oldest = set[i].last_use < oldest->last_use ? &set[i] : oldest;
    buffer_unref(oldest->groups);
    *oldest = (struct cached_login){.ends_ms = check->user.ends_ms, .last_use = ++logins->uses};
    int64_t soon_ms = wall_clock_ms(logins) + TOKEN_CACHE_MS;
    bool is_cut_short = !slice_is_null(check->proof.token) && soon_ms < oldest->ends_ms;
    oldest->cached_until_ms = is_cut_short ? soon_ms : oldest->ends_ms;
    memcpy(oldest->digest, check->proof.digest, WEB_DIGEST_BYTES);
    memcpy(oldest->user, check->user.name, sizeof oldest->user);
    oldest->groups = check->user.groups == NULL ? NULL : buffer_ref(check->user.groups);
    return oldest;
}

/* ---- verdicts ---- */

static void admit(struct web_login *login, const struct cached_login *cached)
{
    struct requester *requester = &login->request->requester;
    if (cached->groups != NULL)
        requester->groups = arena_copy(&login->request->arena, user_groups_of(cached->groups));
    requester->principal = arena_format(&login->request->arena, "User:%s", cached->user);
    bool is_whole = !slice_is_null(requester->principal) &&
                    (cached->groups == NULL || !slice_is_null(requester->groups));
    memcpy(login->digest, cached->digest, WEB_DIGEST_BYTES);
    login->ends_ms = cached->ends_ms;
    login->done(login, is_whole ? ERROR_NONE : ERROR_OUT_OF_MEMORY);
}

static void challenge(struct web_login *login, enum error error)
{
    login->response->challenge = login->logins->listener->oauth == NULL
                                     ? "Basic realm=\"topicfs\""
                                     : "Basic realm=\"topicfs\", Bearer realm=\"topicfs\"";
    login->done(login, error);
}

/* The client is told the same whether there is such a user or not. */
static void refuse(struct web_login *login, const struct check *check)
{
    struct slice user = check->proof.plain.user;
    char name[USER_NAME_BYTES_MAX + 1];
    char reason[sizeof check->failure.where], token[BEARER_DESCRIPTION_BYTES];
    char fields[sizeof name + sizeof reason + sizeof token + 100];
    audit_tell(login->request->broker,
               &(struct audit_event){.principal = slice_of("User:ANONYMOUS"),
                                     .host = login->http->client,
                                     .operation = login->logins->operation,
                                     .resource_type = "USER",
                                     .resource = user,
                                     .outcome = ERROR_SASL_AUTHENTICATION_FAILED});
    (void)snprintf(fields, sizeof fields, "from=%.*s user=\"%s\" reason=\"%s%s\"",
                   SLICE_PRINT(login->http->client),
                   report_escape(user.data, user.size, name, sizeof name),
                   slice_is_null(check->proof.token)
                       ? "no such user, or a wrong password"
                       : report_escape(check->failure.where, strlen(check->failure.where), reason,
                                       sizeof reason),
                   report_escape(check->user.description, strlen(check->user.description), token,
                                 sizeof token));
    login->logins->refused(fields);
    struct slice agent = http_request_header(login->http, "User-Agent");
    roster_login_failed(login->request->broker->roster,
                        roster_http_client(&login->request->requester, agent),
                        login->logins->operation, ERROR_SASL_AUTHENTICATION_FAILED);
    login->response->delay_ms = (int32_t)config_node_number(
        login->request->broker->config, "connection.failed.authentication.delay.ms");
    challenge(login, ERROR_SASL_AUTHENTICATION_FAILED);
}

/* ---- checks ---- */

static void token_check(struct work *work)
{
    struct check *check = container_of(work, struct check, work);
    const struct web_logins *logins = check->login->logins;
    int64_t now_ms = wall_clock_ms(logins);
    struct text message = {0};
    text_add(&message, "n,,\001auth=Bearer %.*s\001\001", SLICE_PRINT(check->proof.token));
    check->error = message.failed ? ERROR_OUT_OF_MEMORY
                                  : oauth_check(logins->listener->oauth,
                                                slice_from(message.bytes, message.size), now_ms,
                                                &check->login->wait, &check->user, &check->failure);
    text_done(&message);
}

static void check_done(struct work *work)
{
    struct check *check = container_of(work, struct check, work);
    struct web_logins *logins = container_of(check, struct web_logins, check);
    struct web_login *login = check->login;
    if (check->error == ERROR_NONE && !logins->is_stopped && !slice_is_null(check->proof.token))
        check->error =
            access_token_check(login->request->broker, &check->user.groups, &check->failure);
    if (logins->is_stopped)
        login->done(login, ERROR_CLOSING);
    else if (check->error == ERROR_NONE)
        admit(login, cache_add(logins, check));
    else if (check->error == ERROR_PENDING)
        keys_wait(logins, login);
    else if (check->error == ERROR_OUT_OF_MEMORY || check->error == ERROR_NETWORK)
        login->done(login, check->error);
    else
        refuse(login, check);
    buffer_unref(check->user.groups);
    secret_wipe(check, sizeof *check);
    while (check->login == NULL && !list_empty(&logins->waiting))
        web_login_check(logins, container_of(list_take(&logins->waiting), struct web_login, link));
}

static void password_checked(struct password_check *password, enum error error)
{
    struct check *check = container_of(password, struct check, password);
    check->error = error;
    (void)snprintf(check->user.name, sizeof check->user.name, "%.*s",
                   SLICE_PRINT(check->proof.plain.user));
    check->user.ends_ms = INT64_MAX;
    check_done(&check->work);
}

static bool credentials_find(struct web_login *login, struct slice user,
                             struct password_check *check)
{
    struct login unwatched = {0};
    const char *jaas = listener_value(login, "plain.sasl.jaas.config");
    bool has_plain = is_enabled(login, SASL_PLAIN), is_found = true;
    check->is_configured =
        has_plain && jaas != NULL && plain_configured_password(jaas, user, check->configured);
    login->request->login = &unwatched;
    for (size_t i = 0; is_found && i < 2; i++) {
        enum sasl_mechanism mechanism = i == 0 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
        check->is_disabled[i] = !has_plain && !is_enabled(login, mechanism);
        is_found =
            login_credential(login->request, mechanism, user, &check->credentials[i]) == ERROR_NONE;
    }
    login->request->login = NULL;
    return is_found;
}

static void check_start(struct web_login *login, struct check *check)
{
    bool is_basic = proof_parse(login, &check->proof) && slice_is_null(check->proof.token);
    if (!proof_digest(login, &check->proof) ||
        (is_basic && !credentials_find(login, check->proof.plain.user, &check->password))) {
        secret_wipe(check, sizeof *check);
        login->done(login, ERROR_OUT_OF_MEMORY);
        return;
    }
    check->login = login;
    if (is_basic) {
        check->password.password = check->proof.plain.password;
        check->password.is_needless = &login->logins->is_stopped;
        check->password.done = password_checked;
        hashing_check(login->request->broker->hashing, login->request->broker->executor,
                      &check->password);
        return;
    }
    check->work = (struct work){.run = token_check, .done = check_done};
    executor_work(login->request->broker->executor, &check->work);
}

void web_login_check(struct web_logins *logins, struct web_login *login)
{
    login->logins = logins;
    if (logins->is_stopped) {
        login->done(login, ERROR_CLOSING);
        return;
    }
    int64_t now_ms = wall_clock_ms(logins);
    struct proof proof;
    bool is_parsed = proof_parse(login, &proof);
    const struct cached_login *cached =
        is_parsed && proof_digest(login, &proof) ? cache_find(logins, &proof, now_ms) : NULL;
    secret_wipe(&proof, sizeof proof);
    if (!is_parsed) {
        challenge(login, ERROR_NOT_FOUND);
    } else if (cached != NULL) {
        admit(login, cached);
    } else if (logins->check.login == NULL) {
        check_start(login, &logins->check);
    } else {
        list_push(&logins->waiting, &login->link);
    }
}

bool web_login_is_valid(const struct web_login *login)
{
    struct proof proof;
    bool is_unchanged = proof_parse(login, &proof) && proof_digest(login, &proof) &&
                        memcmp(proof.digest, login->digest, WEB_DIGEST_BYTES) == 0;
    secret_wipe(&proof, sizeof proof);
    return is_unchanged && wall_clock_ms(login->logins) < login->ends_ms;
}

enum error web_login_by_certificate(const struct web_listener *listener,
                                    const struct x509_st *certificate, struct request *request)
{
    struct requester *requester = &request->requester;
    char principal[PRINCIPAL_BYTES_MAX];
    enum error error =
        certificate_user_find(tls_context_principal_rules(listener->tls), certificate, principal);
    if (error != ERROR_NONE)
        return error;
    requester->principal = arena_copy(&request->arena, slice_of(principal));
    return slice_is_null(requester->principal) ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}
