/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the properties together, and greets a broker:
 *
 *   TLS handshake -> ApiVersions -> SaslHandshake -> SaslAuthenticate ... */
#include "base/clock.h"
#include "base/memory.h"
#include "login/sasl.h"
#include "login/tls_client.h"
#include "secure/tls_session.h"
#include "wire/api_metadata.h"

#include <limits.h>
#include <strings.h>
#include <unistd.h>

enum { ANSWER_BYTES_MAX = 1 << 20, ARENA_BYTES_MAX = 16 << 20 };

struct login *login_new(void)
{
    char directory[PATH_MAX];
    return login_new_in(getcwd(directory, sizeof directory));
}

struct login *login_new_in(const char *directory)
{
    struct login *login = memory_new(sizeof *login);
    (void)pthread_mutex_init(&login->mutex, NULL);
    if (directory == NULL)
        return login;
    login->directory = memory_copy_text(directory, strlen(directory));
    if (login->directory != NULL)
        return login;
    login_free(login);
    return NULL;
}

void login_free(struct login *login)
{
    if (login == NULL)
        return;
    tls_client_free(login->tls);
    oauthbearer_free(login->oauthbearer);
    kerberos_free(login->kerberos);
    login_properties_free(login);
    memory_free(login->directory);
    (void)pthread_mutex_destroy(&login->mutex);
    secret_wipe(login, sizeof *login);
    memory_free(login);
}

/* ---- the properties together ---- */

enum error login_refuse_aws(struct failure *failure)
{
    return failure_because(
        failure, ERROR_INVALID_CONFIG,
        "AWS_MSK_IAM is a plugin of Java. Write sasl.mechanism=OAUTHBEARER and "
        "sasl.oauthbearer.token.command=COMMAND, where COMMAND prints a token of "
        "AWS's MSK IAM SASL signer: see LOGINS in topicfs-mount(1)");
}

static enum error mechanism_choose(struct login *login, struct failure *failure)
{
    static const struct {
        const char *name;
        enum login_mechanism mechanism;
    } known[] = {
        {"PLAIN", LOGIN_PLAIN},         {"SCRAM-SHA-256", LOGIN_SCRAM},
        {"SCRAM-SHA-512", LOGIN_SCRAM}, {"OAUTHBEARER", LOGIN_OAUTHBEARER},
        {"GSSAPI", LOGIN_GSSAPI},
    };
    const char *name = login_value(login, "sasl.mechanism");
    name = name == NULL ? "GSSAPI" : name;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcasecmp(name, known[i].name) != 0)
            continue;
        login->mechanism = known[i].mechanism;
        login->mechanism_name = known[i].name;
        return login_store(login, slice_of("sasl.mechanism"), slice_of(known[i].name), failure);
    }
    if (strcasecmp(name, "AWS_MSK_IAM") == 0)
        return login_refuse_aws(failure);
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "sasl.mechanism=%.40s is not supported: use PLAIN, SCRAM-SHA-256, "
                           "SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
                           name);
}

static enum error password_check(const struct login *login, struct failure *failure)
{
    bool has_user = login_value(login, "sasl.username") != NULL;
    if (has_user && login_value(login, "sasl.password") != NULL)
        return ERROR_NONE;
    if (login_value(login, "sasl.jaas.config") != NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG, "sasl.jaas.config has no %s",
                               has_user ? "password" : "username");
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "%s needs sasl.jaas.config, or sasl.username and sasl.password",
                           login->mechanism_name);
}

static enum error sasl_prepare(struct login *login, struct failure *failure)
{
    enum error error = mechanism_choose(login, failure);
    if (error == ERROR_NONE)
        error = jaas_login_apply(login, failure);
    if (error != ERROR_NONE)
        return error;
    if (login->mechanism == LOGIN_OAUTHBEARER)
        return oauthbearer_prepare(login, failure);
    return login->mechanism == LOGIN_GSSAPI ? kerberos_prepare(login, failure)
                                            : password_check(login, failure);
}

/* Java would replace ${provider:...}. Sent as it is, it would be a wrong password. */
static enum error variables_refuse(const struct login *login, struct failure *failure)
{
    if (login_value(login, "config.providers") == NULL)
        return ERROR_NONE;
    for (const struct login_property *each = login->properties; each != NULL; each = each->next) {
        if (strstr(each->value, "${") != NULL)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "config.providers is not supported: give the value of %s itself",
                                   each->key);
    }
    return ERROR_NONE;
}

enum error login_finish(struct login *login, struct failure *failure)
{
    struct failure unread = {0};
    const char *protocol = login_value(login, "security.protocol");
    failure = failure == NULL ? &unread : failure;
    protocol = protocol == NULL ? "plaintext" : protocol;
    enum error error = variables_refuse(login, failure);
    if (error == ERROR_NONE && strstr(protocol, "ssl") != NULL)
        error = tls_client_new(login, &login->tls, failure);
    if (error == ERROR_NONE && strstr(protocol, "sasl") != NULL)
        error = sasl_prepare(login, failure);
    return error;
}

/* ---- a greeting ---- */

bool login_lacks_api_versions(const struct login *login)
{
    const char *asks = login_value(login, "api.version.request");
    const char *release = login_value(login, "broker.version.fallback");
    return asks != NULL && strcmp(asks, "false") == 0 && release != NULL &&
           (strncmp(release, "0.8", 3) == 0 || strncmp(release, "0.9", 3) == 0);
}

/* A listener with SASL answers ApiVersions too, and closes at any other request. */
static enum error admission_check(const struct login *login, struct conversation *conversation,
                                  const struct api_versions_response *versions)
{
    const struct metadata_request request = {.topics = WIRE_EMPTY};
    struct metadata_response response;
    int16_t version = conversation_version(versions, API_METADATA, INT16_MAX);
    if (version < 1) /* An empty list means all topics in version 0. */
        return ERROR_NONE;
    conversation->close_advice =
        login->tls != NULL
            ? "it seems to want a login: set security.protocol=SASL_SSL and sasl.mechanism"
            : "it seems to want a login: set security.protocol=SASL_PLAINTEXT and sasl.mechanism";
    return conversation_call(conversation, API_METADATA, version, &request, &response);
}

static bool checks_name(const struct login *login)
{
    return login->tls != NULL &&
           !login_value_is(login, "enable.ssl.certificate.verification", "false") &&
           !login_value_is(login, "ssl.endpoint.identification.algorithm", "none");
}

static enum error greet(struct login *login, struct conversation *conversation,
                        struct greeting *greeting)
{
    struct api_versions_response versions = {0};
    struct sasl sasl = {.login = login, .conversation = conversation, .host = greeting->host};
    bool has_sasl = login->mechanism != LOGIN_NONE;
    enum error error = ERROR_NONE;
    if (greeting->is_name_gone && has_sasl && !checks_name(login))
        return failure_because(conversation->failure, ERROR_NETWORK,
                               "no login is tried there, because TLS does not check the name");
    /* A silent proxy must leave time for the next address. */
    int64_t spared_ms = greeting->has_next_address ? greeting->timeout_ms / 2 : 0;
    conversation->deadline_ms -= spared_ms;
    if (login->tls != NULL) {
        conversation->close_advice =
            "it is starting, or has no TLS: then set security.protocol to PLAINTEXT or "
            "SASL_PLAINTEXT";
        error = tls_client_handshake(login->tls, conversation, greeting->host);
        conversation->close_advice = "it is stopping, or does not accept the client certificate";
    } else if (!has_sasl && login->has_greeted && !greeting->has_next_address) {
        return ERROR_NONE;
    }
    /* With TLS 1.3 only this first read shows that the client's certificate is refused. */
    if (error == ERROR_NONE && !login_lacks_api_versions(login))
        error = conversation_versions(conversation, &versions);
    conversation->deadline_ms += spared_ms;
    if (error == ERROR_SASL_AUTHENTICATION_FAILED && login->tls != NULL)
        tls_client_explain(login->tls, conversation->failure);
    if (error == ERROR_NONE && has_sasl)
        error = sasl_log_in(&sasl, &versions);
    else if (error == ERROR_NONE && !login->has_greeted)
        error = admission_check(login, conversation, &versions);
    greeting->lifetime_ms = sasl.lifetime_ms;
    greeting->sasl_version = sasl.version;
    return error;
}

static enum error greet_again(struct login *login, struct conversation *conversation,
                              struct greeting *greeting)
{
    struct sasl sasl = {.login = login,
                        .conversation = conversation,
                        .host = greeting->host,
                        .version = greeting->sasl_version};
    conversation->tls = greeting->tls;
    enum error error = sasl_log_in_again(&sasl);
    greeting->lifetime_ms = sasl.lifetime_ms;
    return error;
}

enum error login_greet(struct login *login, struct greeting *greeting)
{
    const char *client_id = login_value(login, "client.id");
    struct arena arena;
    struct conversation conversation = {
        .descriptor = greeting->descriptor,
        .client_id = client_id == NULL ? "topicfs-mount" : client_id,
        .deadline_ms = clock_now_ms() + greeting->timeout_ms,
        .answer_bytes_max = ANSWER_BYTES_MAX,
        .arena = &arena,
        .failure = &greeting->failure,
        .close_advice = "it is starting, serves only nodes on this port, or wants TLS: then set "
                        "security.protocol to SSL or SASL_SSL",
    };
    greeting->failure = (struct failure){0};
    greeting->lifetime_ms = 0;
    arena_init(&arena, ARENA_BYTES_MAX);
    enum error error = greeting->is_again ? greet_again(login, &conversation, greeting)
                                          : greet(login, &conversation, greeting);
    arena_done(&arena);
    greeting->tls = error == ERROR_NONE ? conversation.tls : NULL;
    if (error == ERROR_NONE)
        login->has_greeted = true;
    else
        tls_session_free(conversation.tls);
    return greeting->failure.code;
}
