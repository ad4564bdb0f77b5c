/* SPDX-License-Identifier: Apache-2.0 */
/* Basic and Bearer, against the users and keys of a Kafka listener.
 *
 * A password takes milliseconds to check and comes with every request, so successes are cached. The
 * key is a digest of the header and of all that it was checked against: a changed or removed
 * password ends the login at once. Checks run on the pool one at a time, so that guesses cannot
 * fill it. */
#include "base/base64.h"
#include "base/report.h"
#include "handle/security/access.h"
#include "handle/security/login.h"
#include "registry/rest/call.h"
#include "secure/oauth.h"
#include "secure/plain.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <strings.h>

enum {
    DIGEST_BYTES = 32,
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
    uint8_t digest[DIGEST_BYTES];
};

struct cached_login {
    uint8_t digest[DIGEST_BYTES];
    int64_t ends_ms; /* Wall clock. */
    uint64_t last_use;
    char user[USER_NAME_BYTES_MAX + 1];
    struct buffer *groups; /* One reference, or NULL. */
};

struct check {
    struct rest_call *call; /* NULL: no check runs. */
    struct work work;
    struct proof proof;
    struct credential credentials[2];
    bool is_enabled[2];
    char configured[PLAIN_PASSWORD_BYTES_MAX + 1];
    bool is_configured;
    enum error error;
    struct bearer_user user;
    struct failure failure;
};

struct rest_logins {
    EVP_MD_CTX *hasher;
    uint8_t salt[DIGEST_BYTES];
    uint64_t uses;
    struct list waiting;
    struct check check;
    struct cached_login cache[CACHE_SETS][CACHE_WAYS];
};

enum error rest_logins_new(struct rest_logins **ret_logins)
{
    struct rest_logins *logins = memory_allocate(sizeof *logins);
    if (logins == NULL)
        return ERROR_OUT_OF_MEMORY;
    list_init(&logins->waiting);
    logins->hasher = EVP_MD_CTX_new();
    if (logins->hasher == NULL || EVP_DigestInit_ex2(logins->hasher, EVP_sha256(), NULL) != 1 ||
        random_letters(logins->salt, sizeof logins->salt) != ERROR_NONE) {
        rest_logins_free(logins);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_logins = logins;
    return ERROR_NONE;
}

void rest_logins_free(struct rest_logins *logins)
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

static const char *listener_value(const struct rest_call *call, const char *key)
{
    return config_listener_value(call->request.broker->config, call->rest->options.listener_name,
                                 key);
}

static bool is_enabled(const struct rest_call *call, enum sasl_mechanism mechanism)
{
    return login_enabled(call->request.broker->config, call->rest->options.listener_name,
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

static bool proof_parse(const struct rest_call *call, struct proof *proof)
{
    struct slice header = call->http->headers[HTTP_AUTHORIZATION];
    struct slice basic = behind(header, "Basic ");
    size_t size;
    proof->token = behind(header, "Bearer ");
    proof->plain = (struct plain){SLICE_EMPTY, SLICE_EMPTY};
    if (!slice_is_null(proof->token))
        return call->rest->options.oauth != NULL;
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

static bool proof_digest(const struct rest_call *call, struct proof *proof)
{
    struct rest_logins *logins = call->rest->logins;
    const struct config_set *kept = catalog_resource_config(
        call->request.broker->catalog, CATALOG_RESOURCE_USER, proof->plain.user);
    const struct slice parts[] = {
        slice_from(logins->salt, sizeof logins->salt),
        call->http->headers[HTTP_AUTHORIZATION],
        slice_of(config_set_get(kept, sasl_mechanism_name(SASL_SCRAM_SHA_256))),
        slice_of(config_set_get(kept, sasl_mechanism_name(SASL_SCRAM_SHA_512))),
        slice_of(listener_value(call, "plain.sasl.jaas.config")),
        slice_of(listener_value(call, "sasl.enabled.mechanisms")),
    };
    bool is_whole = EVP_DigestInit_ex2(logins->hasher, NULL, NULL) == 1;
    for (size_t i = 0; is_whole && i < sizeof parts / sizeof *parts; i++)
        is_whole = EVP_DigestUpdate(logins->hasher, &parts[i].size, sizeof parts[i].size) == 1 &&
                   EVP_DigestUpdate(logins->hasher, parts[i].data, parts[i].size) == 1;
    return is_whole && EVP_DigestFinal_ex(logins->hasher, proof->digest, NULL) == 1;
}

/* ---- the cache ---- */

static const struct cached_login *cache_find(struct rest_logins *logins, const struct proof *proof,
                                             int64_t now_ms)
{
    struct cached_login *set = logins->cache[proof->digest[0]];
    for (size_t i = 0; i < CACHE_WAYS; i++) {
        if (now_ms < set[i].ends_ms && memcmp(set[i].digest, proof->digest, DIGEST_BYTES) == 0) {
            set[i].last_use = ++logins->uses;
            return &set[i];
        }
    }
    return NULL;
}

static void cache_add(struct rest_logins *logins, const struct check *check)
{
    struct cached_login *set = logins->cache[check->proof.digest[0]], *oldest = set;
    for (size_t i = 1; i < CACHE_WAYS; i++)
        oldest = set[i].last_use < oldest->last_use ? &set[i] : oldest;
    buffer_unref(oldest->groups);
    *oldest = (struct cached_login){.ends_ms = check->user.ends_ms, .last_use = ++logins->uses};
    memcpy(oldest->digest, check->proof.digest, DIGEST_BYTES);
    memcpy(oldest->user, check->user.name, sizeof oldest->user);
    oldest->groups = check->user.groups == NULL ? NULL : buffer_ref(check->user.groups);
}

/* ---- verdicts ---- */

static void admit(struct rest_call *call, const char *user, const struct buffer *groups)
{
    struct requester *requester = &call->request.requester;
    if (groups != NULL)
        requester->groups = arena_copy(&call->request.arena, user_groups_of(groups));
    requester->principal = arena_format(&call->request.arena, "User:%s", user);
    if (slice_is_null(requester->principal) || (groups != NULL && slice_is_null(requester->groups)))
        rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
    else
        rest_route(call);
}

static void challenge(struct rest_call *call, const char *message)
{
    call->response->challenge = call->rest->options.oauth == NULL
                                    ? "Basic realm=\"topicfs\""
                                    : "Basic realm=\"topicfs\", Bearer realm=\"topicfs\"";
    rest_refuse(call, CODE_NO_LOGIN, "%s", message);
}

/* The client is told the same whether there is such a user or not. */
static void refuse(struct rest_call *call, const struct check *check)
{
    struct slice user = check->proof.plain.user;
    char name[USER_NAME_BYTES_MAX + 1];
    rest_audit_refusal(call, "USER", user, ERROR_SASL_AUTHENTICATION_FAILED);
    report(REPORT_WARNING, "registry_login_refused", "",
           "from=%.*s user=\"%s\" reason=\"%s\" lost=nothing do=\"check the client's login\"",
           SLICE_PRINT(call->http->client), report_escape(user.data, user.size, name, sizeof name),
           slice_is_null(check->proof.token) ? "no such user, or a wrong password"
                                             : check->failure.where);
    call->response->delay_ms = (int32_t)config_node_number(
        call->request.broker->config, "connection.failed.authentication.delay.ms");
    challenge(call, "The login is refused");
}

/* ---- checks ---- */

/* The work is the same for every user, so its time does not tell who exists. */
static void password_check(struct work *work)
{
    struct check *check = container_of(work, struct check, work);
    struct slice password = check->proof.plain.password;
    check->error = ERROR_SASL_AUTHENTICATION_FAILED;
    for (size_t i = 0; i < 2; i++) {
        enum error error = credential_check(&check->credentials[i], password);
        if (check->is_enabled[i] && error != ERROR_SASL_AUTHENTICATION_FAILED)
            check->error = error;
    }
    if (check->is_configured && secret_equals(slice_of(check->configured), password))
        check->error = ERROR_NONE;
    (void)snprintf(check->user.name, sizeof check->user.name, "%.*s",
                   SLICE_PRINT(check->proof.plain.user));
    check->user.ends_ms = INT64_MAX;
}

static void token_check(struct work *work)
{
    struct check *check = container_of(work, struct check, work);
    const struct rest_options *options = &check->call->rest->options;
    int64_t now_ms = executor_wall_clock_ms(options->broker->executor);
    struct text message = {0};
    text_add(&message, "n,,\001auth=Bearer %.*s\001\001", SLICE_PRINT(check->proof.token));
    check->error = message.failed
                       ? ERROR_OUT_OF_MEMORY
                       : oauth_check(options->oauth, slice_from(message.bytes, message.size),
                                     now_ms, &check->user, &check->failure);
    text_done(&message);
    if (check->user.ends_ms > now_ms + TOKEN_CACHE_MS)
        check->user.ends_ms = now_ms + TOKEN_CACHE_MS;
}

static void check_done(struct work *work)
{
    struct check *check = container_of(work, struct check, work);
    struct rest_logins *logins = container_of(check, struct rest_logins, check);
    struct rest_call *call = check->call;
    if (check->error == ERROR_NONE)
        check->error = access_token_check(call->request.broker, user_groups_of(check->user.groups),
                                          &check->failure);
    if (check->error == ERROR_NONE)
        cache_add(logins, check);
    if (rest_resume(call)) {
        if (check->error == ERROR_NONE)
            admit(call, check->user.name, check->user.groups);
        else if (check->error == ERROR_OUT_OF_MEMORY)
            rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
        else
            refuse(call, check);
    }
    buffer_unref(check->user.groups);
    secret_wipe(check, sizeof *check);
    while (check->call == NULL && !list_empty(&logins->waiting)) {
        call = container_of(list_take(&logins->waiting), struct rest_call, link);
        if (rest_resume(call))
            rest_login(call);
    }
}

static bool credentials_find(struct rest_call *call, struct check *check)
{
    struct login unwatched = {0};
    struct slice user = check->proof.plain.user;
    const char *jaas = listener_value(call, "plain.sasl.jaas.config");
    bool has_plain = is_enabled(call, SASL_PLAIN), is_found = true;
    check->is_configured =
        has_plain && jaas != NULL && plain_configured_password(jaas, user, check->configured);
    call->request.login = &unwatched;
    for (size_t i = 0; is_found && i < 2; i++) {
        enum sasl_mechanism mechanism = i == 0 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
        check->is_enabled[i] = has_plain || is_enabled(call, mechanism);
        is_found =
            login_credential(&call->request, mechanism, user, &check->credentials[i]) == ERROR_NONE;
    }
    call->request.login = NULL;
    return is_found;
}

static void check_start(struct rest_call *call, struct check *check)
{
    bool is_basic = proof_parse(call, &check->proof) && slice_is_null(check->proof.token);
    if (!proof_digest(call, &check->proof) || (is_basic && !credentials_find(call, check))) {
        secret_wipe(check, sizeof *check);
        rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
        return;
    }
    rest_suspend(call);
    check->call = call;
    check->work = (struct work){.run = is_basic ? password_check : token_check, .done = check_done};
    executor_work(call->request.broker->executor, &check->work);
}

void rest_login(struct rest_call *call)
{
    struct rest_logins *logins = call->rest->logins;
    int64_t now_ms = executor_wall_clock_ms(call->request.broker->executor);
    struct proof proof;
    bool is_parsed = proof_parse(call, &proof);
    const struct cached_login *cached =
        is_parsed && proof_digest(call, &proof) ? cache_find(logins, &proof, now_ms) : NULL;
    secret_wipe(&proof, sizeof proof);
    if (!is_parsed) {
        challenge(call, "This registry needs a login, as the Kafka listener does");
    } else if (cached != NULL) {
        admit(call, cached->user, cached->groups);
    } else if (logins->check.call == NULL) {
        check_start(call, &logins->check);
    } else {
        rest_suspend(call);
        list_push(&logins->waiting, &call->link);
    }
}
