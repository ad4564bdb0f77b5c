/* SPDX-License-Identifier: Apache-2.0 */
/* SaslHandshake, SaslAuthenticate, and PLAIN (RFC 4616). */
#include "login/sasl.h"

#include "wire/api_sasl_authenticate.h"
#include "wire/api_sasl_handshake.h"

const char *sasl_quote(struct slice words, char *out, size_t size)
{
    size_t count = words.size < size ? words.size : size - 1;
    for (size_t i = 0; i < count; i++)
        out[i] = (char)(words.data[i] >= ' ' && words.data[i] <= '~' ? words.data[i] : '?');
    out[count] = '\0';
    return out;
}

/* Kafka before 1.0 refuses a login by closing the connection. */
static enum error bare_step(struct sasl *sasl, struct slice message, struct slice *ret_answer)
{
    sasl->conversation->close_advice = "a broker before Kafka 1.0 refuses a login in this way";
    enum error error = conversation_send(sasl->conversation, message);
    return error != ERROR_NONE || ret_answer == NULL
               ? error
               : conversation_receive(sasl->conversation, ret_answer);
}

enum error sasl_step(struct sasl *sasl, struct slice message, struct slice *ret_answer)
{
    if (sasl->version < 0)
        return bare_step(sasl, message, ret_answer);
    const struct sasl_authenticate_request request = {.auth_bytes = message};
    struct sasl_authenticate_response response;
    char words[160];
    enum error error = conversation_call(sasl->conversation, API_SASL_AUTHENTICATE, sasl->version,
                                         &request, &response);
    if (error != ERROR_NONE)
        return error;
    if (response.error_code != 0) {
        error = error_from_kafka(response.error_code);
        struct slice said =
            response.error_message.size > 0 ? response.error_message : slice_of(error_text(error));
        return failure_because(sasl->conversation->failure,
                               error_is_retriable(error) ? ERROR_NETWORK
                                                         : ERROR_SASL_AUTHENTICATION_FAILED,
                               "the %s login was refused: %s", sasl->login->mechanism_name,
                               sasl_quote(said, words, sizeof words));
    }
    sasl->lifetime_ms = response.session_lifetime_ms > 0 ? response.session_lifetime_ms : 0;
    if (ret_answer != NULL)
        *ret_answer = response.auth_bytes;
    return ERROR_NONE;
}

enum error sasl_step_text(struct sasl *sasl, struct text *message, struct slice *ret_answer)
{
    enum error error = message->failed
                           ? failure_at(sasl->conversation->failure, ERROR_OUT_OF_MEMORY, "SASL")
                           : sasl_step(sasl, slice_from(message->bytes, message->size), ret_answer);
    secret_text_done(message);
    return error;
}

static enum error plain_log_in(struct sasl *sasl)
{
    const char *user = login_value(sasl->login, "sasl.username");
    const char *password = login_value(sasl->login, "sasl.password");
    struct text message = {0};
    struct slice answer;
    (void)text_reserve(&message, strlen(user) + strlen(password) + 2);
    text_add_bytes(&message, "", 1);
    text_add_bytes(&message, user, strlen(user) + 1);
    text_add_bytes(&message, password, strlen(password));
    return sasl_step_text(sasl, &message, &answer);
}

static enum error handshake_refuse(const struct sasl *sasl,
                                   const struct sasl_handshake_response *response)
{
    char offered[120] = "", name[32];
    if (error_from_kafka(response->error_code) == ERROR_ILLEGAL_SASL_STATE)
        return failure_because(sasl->conversation->failure, ERROR_SASL_AUTHENTICATION_FAILED,
                               "its listener has no SASL: set security.protocol=%s",
                               sasl->login->tls != NULL ? "SSL" : "PLAINTEXT");
    for (uint32_t i = 0; i < response->mechanisms_count; i++) {
        size_t used = strlen(offered);
        (void)snprintf(offered + used, sizeof offered - used, "%s%s", i == 0 ? "" : ", ",
                       sasl_quote(response->mechanisms[i], name, sizeof name));
    }
    return failure_because(sasl->conversation->failure, ERROR_SASL_AUTHENTICATION_FAILED,
                           "it does not take %s; check sasl.mechanism and security.protocol%s%s",
                           sasl->login->mechanism_name, offered[0] == '\0' ? "" : ": it offers ",
                           offered);
}

/* `version` is SaslHandshake's. -1: the broker has none. */
static enum error log_in(struct sasl *sasl, int16_t version)
{
    const struct sasl_handshake_request request = {slice_of(sasl->login->mechanism_name)};
    struct sasl_handshake_response response = {.error_code =
                                                   error_to_kafka(ERROR_ILLEGAL_SASL_STATE)};
    sasl->conversation->close_advice = "check sasl.mechanism and security.protocol";
    enum error error = version < 0 ? ERROR_NONE
                                   : conversation_call(sasl->conversation, API_SASL_HANDSHAKE,
                                                       version, &request, &response);
    if (error != ERROR_NONE)
        return error;
    if (response.error_code != 0)
        return handshake_refuse(sasl, &response);
    sasl->conversation->close_advice =
        sasl->login->mechanism == LOGIN_OAUTHBEARER
            ? "the login was not finished: it may lack the keys of the token's provider"
            : "the login was not finished";
    switch (sasl->login->mechanism) {
    case LOGIN_SCRAM:
        return scram_client_log_in(sasl);
    case LOGIN_OAUTHBEARER:
        return oauthbearer_log_in(sasl);
    case LOGIN_GSSAPI:
        return kerberos_log_in(sasl);
    default:
        return plain_log_in(sasl);
    }
}

enum error sasl_log_in(struct sasl *sasl, const struct api_versions_response *versions)
{
    sasl->version = conversation_version(versions, API_SASL_AUTHENTICATE, INT16_MAX);
    int16_t version = conversation_version(versions, API_SASL_HANDSHAKE, sasl->version < 0 ? 0 : 1);
    if (version == 0)
        sasl->version = -1;
    return log_in(sasl, version);
}

/* No ApiVersions: once the lifetime is over, a broker closes the connection at that request too. */
enum error sasl_log_in_again(struct sasl *sasl)
{
    return log_in(sasl, 1);
}
