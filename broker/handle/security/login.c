/* SPDX-License-Identifier: Apache-2.0 */
/* What logging in goes by: the listener's configuration and the users of the catalog. */
#include "handle/security/login.h"

#include "base/memory.h"
#include "handle/request.h"
#include "secure/gssapi.h"

#include <stdio.h>
#include <stdlib.h>

/* ApiVersions tells a client whether there is SASL at all; nodes prove themselves otherwise. */
static bool needs_no_login(int16_t api_key)
{
    return api_key == API_API_VERSIONS || api_key == API_PEER_HELLO || api_key == API_PEER_PROOF;
}

bool login_admits(const struct login *login, int16_t api_key, int64_t now_ms)
{
    if (atomic_load(&login->is_revoked))
        return false;
    if (api_key == API_SASL_HANDSHAKE || api_key == API_SASL_AUTHENTICATE)
        return true; /* Their handlers say what is out of order. */
    if (login->state == LOGIN_DONE)
        return login->ends_ms == 0 || now_ms < login->ends_ms;
    return login->state == LOGIN_NEEDED && needs_no_login(api_key);
}

void login_release(struct login *login)
{
    if (login == NULL)
        return;
    if (login->is_watched)
        list_remove(&login->link);
    if (login->scram != NULL)
        secret_wipe(login->scram, sizeof *login->scram);
    memory_free(login->scram);
    buffer_unref(login->groups);
    gssapi_session_free(login->gssapi_session);
    memory_free(login);
}

/* A later proof on the same connection must be of the same user, so the first one stays watched. */
static void watch(struct broker *broker, struct login *login, struct slice user)
{
    if (login->revoked == NULL || login->is_watched)
        return;
    if (broker->logins.next == NULL)
        list_init(&broker->logins);
    list_push(&broker->logins, &login->link);
    login->is_watched = true;
    login->watched_mechanism = login->mechanism;
    (void)snprintf(login->watched_user, sizeof login->watched_user, "%.*s", SLICE_PRINT(user));
}

void logins_check(struct broker *broker, struct slice user)
{
    const struct config_set *kept =
        catalog_resource_config(broker->catalog, CATALOG_RESOURCE_USER, user);
    bool can_log_in[SASL_MECHANISM_LAST + 1] = {false};
    for (enum sasl_mechanism i = SASL_SCRAM_SHA_256; i <= SASL_SCRAM_SHA_512; i++) {
        can_log_in[i] = config_set_get(kept, sasl_mechanism_name(i)) != NULL;
        can_log_in[SASL_PLAIN] = can_log_in[SASL_PLAIN] || can_log_in[i];
    }
    if (broker->logins.next == NULL)
        return;
    list_each(struct login, login, &broker->logins, link)
        if (!can_log_in[login->watched_mechanism] && slice_equals_text(user, login->watched_user) &&
            !atomic_exchange(&login->is_revoked, true))
            login->revoked(login->context);
}

bool login_enabled(const struct config_set *config, const char *listener,
                   enum sasl_mechanism mechanism)
{
    const char *list = config_listener_value(config, listener, "sasl.enabled.mechanisms");
    struct slice element;
    while (config_list_next(&list, &element))
        if (slice_equals_text(element, sasl_mechanism_name(mechanism)))
            return true;
    return false;
}

/* Whoever reads a password or a token on its way can use it. */
bool login_offers(const struct request *request, enum sasl_mechanism mechanism)
{
    const struct config_set *config = request->broker->config;
    const struct login *login = request->login;
    bool is_bare = mechanism == SASL_PLAIN || mechanism == SASL_OAUTHBEARER;
    return (!is_bare || login->encrypted || config_node_boolean(config, "topicfs.insecure")) &&
           (mechanism != SASL_OAUTHBEARER || login->oauth != NULL) &&
           (mechanism != SASL_GSSAPI || login->gssapi != NULL) &&
           login_enabled(config, request->requester.listener_name, mechanism);
}

/* The token is the same on all nodes, and so are then the answers to who does not exist. */
static enum error pretend(struct broker *broker, enum sasl_mechanism mechanism, struct slice user,
                          struct credential *ret_credential)
{
    const struct peer_token *token = broker->doorkeeper == NULL ? NULL : broker->doorkeeper->token;
    if (token != NULL)
        return credential_pretend(mechanism, slice_from(token->bytes, token->size), user,
                                  ret_credential);
    if (!broker->login_secret_made &&
        random_letters(broker->login_secret, sizeof broker->login_secret) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    broker->login_secret_made = true;
    return credential_pretend(mechanism,
                              slice_from(broker->login_secret, sizeof broker->login_secret), user,
                              ret_credential);
}

/* Anybody can begin a login, so its cost does not grow with the catalog. */
enum { VOTERS_MAX = 15, USERS_SEARCHED_MAX = 256 };

/* Boyer and Moore's majority vote, among the first users. */
struct iterations_vote {
    enum sasl_mechanism mechanism;
    uint32_t voters, lead;
    int32_t iterations;
};

static void iterations_count(void *context, struct slice name, const struct config_set *kept)
{
    struct iterations_vote *vote = context;
    struct credential credential;
    (void)name;
    const char *text = vote->voters == VOTERS_MAX
                           ? NULL
                           : config_set_get(kept, sasl_mechanism_name(vote->mechanism));
    if (text == NULL || !credential_parse(vote->mechanism, slice_of(text), &credential))
        return;
    vote->voters++;
    if (vote->lead == 0)
        vote->iterations = credential.iterations;
    vote->lead = vote->iterations == credential.iterations ? vote->lead + 1 : vote->lead - 1;
    secret_wipe(&credential, sizeof credential);
}

/* The pretended credential is made for known users too, so that both take the same time. SCRAM
 * shows its iterations to anybody: they are those that most users have. */
enum error login_credential(struct request *request, enum sasl_mechanism mechanism,
                            struct slice user, struct credential *ret_credential)
{
    const struct catalog *catalog = request->broker->catalog;
    struct credential known;
    struct iterations_vote vote = {.mechanism = mechanism, .iterations = CREDENTIAL_ITERATIONS};
    catalog_resource_first(catalog, CATALOG_RESOURCE_USER, USERS_SEARCHED_MAX, iterations_count,
                           &vote);
    enum error error = pretend(request->broker, mechanism, user, ret_credential);
    ret_credential->iterations = vote.iterations;
    const char *text = config_set_get(catalog_resource_config(catalog, CATALOG_RESOURCE_USER, user),
                                      sasl_mechanism_name(mechanism));
    if (text != NULL && credential_parse(mechanism, slice_of(text), &known)) {
        *ret_credential = known;
        watch(request->broker, request->login, user);
    } else if (credential_list_find(config_listener_value(request->broker->config,
                                                          request->requester.listener_name,
                                                          "topicfs.scram.credentials"),
                                    mechanism, user, &known)) {
        *ret_credential = known;
    }
    secret_wipe(&known, sizeof known);
    return error;
}

enum error login_accept(struct request *request, struct slice user, int64_t lasts_ms)
{
    struct login *login = request->login;
    struct broker *broker = request->broker;
    char principal[LOGIN_PRINCIPAL_BYTES];
    (void)snprintf(principal, sizeof principal, "User:%.*s", SLICE_PRINT(user));
    if (atomic_load(&login->is_revoked) ||
        (login->again && strcmp(principal, login->principal) != 0))
        return ERROR_SASL_AUTHENTICATION_FAILED;
    memcpy(login->principal, principal, sizeof principal);
    int64_t allowed_ms = strtoll(
        config_mechanism_value(broker->config, request->requester.listener_name,
                               sasl_mechanism_name(login->mechanism), "connections.max.reauth.ms"),
        NULL, 10);
    int64_t now_ms = executor_monotonic_ms(broker->executor);
    if (allowed_ms > 0 && allowed_ms < lasts_ms)
        lasts_ms = allowed_ms;
    login->ends_ms = lasts_ms > INT64_MAX - now_ms ? 0 : now_ms + lasts_ms;
    login->state = LOGIN_DONE;
    login->again = true;
    login->bare_tokens = false;
    return ERROR_NONE;
}
