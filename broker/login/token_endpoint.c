/* SPDX-License-Identifier: Apache-2.0 */
/* Asks an identity provider for a token: the client's own, or with Strimzi's options a user's. */
#include "base/base64.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/percent.h"
#include "http/client/exchange.h"
#include "login/sasl.h"
#include "login/token.h"
#include "schema/json_document.h"
#include "secure/tls_store.h"

#include <openssl/pem.h>
#include <sys/stat.h>

#define URL_KEY "sasl.oauthbearer.token.endpoint.url"
#define REFRESH_KEY "jaas.oauth.refresh.token"
#define USER_KEY "jaas.oauth.password.grant.username"
#define PASSWORD_KEY "jaas.oauth.password.grant.password"
#define FORM_KEPT "-._*"

enum { ANSWER_BYTES_MAX = 1 << 20, ADDRESS_BYTES_MAX = 64 << 10 };

struct token_endpoint {
    const struct login *login;
    struct libraries libraries;
    struct arena arena;
    struct http_address address;
    struct text authorization, form;
};

static void encoded_add(struct text *text, const char *value, const char *kept)
{
    if (kept == NULL)
        text_add_bytes(text, value, strlen(value));
    else
        percent_encode(text, slice_of(value), kept);
}

static bool authorization_make(struct token_endpoint *endpoint, const char *id, const char *secret)
{
    const char *kept = login_value_is(endpoint->login, "sasl.oauthbearer.header.urlencode", "true")
                           ? FORM_KEPT
                           : NULL;
    struct text pair = {0};
    (void)text_reserve(&pair, 3 * (strlen(id) + strlen(secret)) + 1);
    encoded_add(&pair, id, kept);
    text_add(&pair, ":");
    encoded_add(&pair, secret, kept);
    text_add(&endpoint->authorization, "Basic ");
    char *room = text_room(&endpoint->authorization, BASE64_TEXT_BYTES(pair.size));
    bool is_made = room != NULL && !pair.failed;
    if (is_made)
        endpoint->authorization.size += strlen(base64_encode(slice_of(pair.bytes), room));
    secret_text_done(&pair);
    return is_made;
}

/* As in Strimzi, a refresh token goes before a password, and that before the client's secret. */
static bool request_make(struct token_endpoint *endpoint, const char *id, const char *secret)
{
    const struct login *login = endpoint->login;
    const char *refresh = login_value(login, REFRESH_KEY);
    const char *user = refresh == NULL ? login_value(login, USER_KEY) : NULL;
    const char *grant = login_value(login, "jaas.oauth.client.credentials.grant.type");
    if (refresh != NULL || user != NULL)
        grant = refresh != NULL ? "refresh_token" : "password";
    const struct {
        const char *start, *value, *kept;
    } fields[] = {
        {"grant_type=", grant != NULL ? grant : "client_credentials", FORM_KEPT},
        {"&refresh_token=", refresh, FORM_KEPT},
        {"&client_id=", refresh != NULL ? id : NULL, FORM_KEPT},
        {"&username=", user, FORM_KEPT},
        {"&password=", user != NULL ? login_value(login, PASSWORD_KEY) : NULL, FORM_KEPT},
        /* librdkafka sends the scope as it is, so its users encode it, and append other fields. */
        {"&scope=", login_value(login, "sasl.oauthbearer.scope"),
         login->has_java_properties ? FORM_KEPT : FORM_KEPT "%+&=:/"},
        {"&audience=", login_value(login, "jaas.oauth.audience"), FORM_KEPT},
    };
    size_t size = 0;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        size += strlen(fields[i].start) + 3 * slice_of(fields[i].value).size;
    (void)text_reserve(&endpoint->form, size);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (fields[i].value == NULL)
            continue;
        text_add(&endpoint->form, "%s", fields[i].start);
        encoded_add(&endpoint->form, fields[i].value, fields[i].kept);
    }
    /* With a refresh token, a client without a secret is named in the form alone. */
    bool has_header = secret != NULL || refresh == NULL;
    return !endpoint->form.failed &&
           (!has_header || authorization_make(endpoint, id, secret != NULL ? secret : ""));
}

/* The setting that asks for a grant which is not made here. NULL: none is set. */
static const char *other_grant(const struct login *login)
{
    static const char grant_key[] = "sasl.oauthbearer.grant.type";
    static const char metadata_key[] = "sasl.oauthbearer.metadata.authentication.type";
    static const char retriever_key[] = "sasl.oauthbearer.jwt.retriever.class";
    const char *retriever = login_value(login, retriever_key);
    if (login_value(login, REFRESH_KEY ".location") != NULL)
        return "oauth.refresh.token.location";
    if (retriever != NULL && strstr(retriever, "JwtBearer") != NULL)
        return retriever_key;
    if (login_value(login, metadata_key) != NULL && !login_value_is(login, metadata_key, "none"))
        return metadata_key;
    bool is_other = login_value(login, grant_key) != NULL &&
                    !login_value_is(login, grant_key, "client_credentials");
    return is_other ? grant_key : NULL;
}

static enum error endpoint_prepare(struct token_endpoint *endpoint, struct failure *failure)
{
    const struct login *login = endpoint->login;
    const char *id = login_value(login, "sasl.oauthbearer.client.id");
    const char *secret = login_value(login, "sasl.oauthbearer.client.secret");
    const char *other = other_grant(login);
    bool has_refresh = login_value(login, REFRESH_KEY) != NULL;
    bool has_user = login_value(login, USER_KEY) != NULL;
    if (other != NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s asks for a grant that is not supported: set "
                               "sasl.oauthbearer.token.command to a command that prints the token",
                               other);
    if (!has_refresh && has_user != (login_value(login, PASSWORD_KEY) != NULL))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "the password grant needs both oauth.password.grant.username and "
                               "oauth.password.grant.password");
    if (id == NULL || (secret == NULL && !has_refresh && !has_user))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               URL_KEY " needs sasl.oauthbearer.client.id and "
                                       "sasl.oauthbearer.client.secret; for a client assertion "
                                       "use sasl.oauthbearer.token.command");
    enum error error =
        http_address_parse(login_value(login, URL_KEY), &endpoint->arena, &endpoint->address);
    if (error == ERROR_INVALID_CONFIG)
        return failure_because(failure, error, URL_KEY " must be https://HOST[:PORT]/PATH");
    if (error != ERROR_NONE || !request_make(endpoint, id, secret))
        return failure_at(failure, ERROR_OUT_OF_MEMORY, URL_KEY);
    return libraries_load_curl("a token endpoint", &endpoint->libraries, failure);
}

enum error token_endpoint_new(const struct login *login, struct token_endpoint **ret_endpoint,
                              struct failure *failure)
{
    struct token_endpoint *endpoint = memory_new(sizeof *endpoint);
    endpoint->login = login;
    arena_init(&endpoint->arena, ADDRESS_BYTES_MAX);
    enum error error = endpoint_prepare(endpoint, failure);
    if (error == ERROR_NONE)
        *ret_endpoint = endpoint;
    else
        token_endpoint_free(endpoint);
    return error;
}

void token_endpoint_free(struct token_endpoint *endpoint)
{
    if (endpoint == NULL)
        return;
    secret_text_done(&endpoint->authorization);
    secret_text_done(&endpoint->form);
    arena_done(&endpoint->arena);
    memory_free(endpoint);
}

/* libcurl takes PEM, and Java's files name stores of any kind. */
static enum error authorities_read(const struct tls_store_settings *settings, struct text *ret_pem,
                                   struct failure *failure)
{
    struct tls_store store;
    enum error error = tls_store_read(settings, false, &store, failure);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "https.ca.location");
    BIO *pem = BIO_new(BIO_s_mem());
    bool is_written = pem != NULL;
    for (int i = 0; is_written && i < sk_X509_num(store.certificates); i++)
        is_written = PEM_write_bio_X509(pem, sk_X509_value(store.certificates, i)) == 1;
    if (is_written) {
        char *bytes = NULL;
        size_t size = (size_t)BIO_get_mem_data(pem, &bytes);
        text_add_bytes(ret_pem, bytes, size);
    }
    BIO_free(pem);
    tls_store_done(&store);
    return is_written && !ret_pem->failed ? ERROR_NONE
                                          : failure_at(failure, ERROR_OUT_OF_MEMORY, "TLS");
}

/* Only the code of RFC 6749, 5.2 is quoted: a description may repeat the secret. */
static enum error status_refuse(const struct exchange *exchange, struct failure *failure)
{
    char code[48] = "", quoted[sizeof code];
    struct arena arena;
    struct json_document document;
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    if (json_document_parse(exchange_body(exchange), &arena, &document) != ERROR_NONE ||
        !json_text(jvalue_get(document.root, "error"), code, sizeof code))
        code[0] = '\0';
    arena_done(&arena);
    bool may_pass = exchange->status >= 500 || exchange->status == 408 || exchange->status == 429;
    return failure_because(failure, may_pass ? ERROR_NETWORK : ERROR_SASL_AUTHENTICATION_FAILED,
                           "%s answers with status %ld%s%s", exchange->address->host,
                           exchange->status, code[0] == '\0' ? "" : ": ",
                           sasl_quote(slice_of(code), quoted, sizeof quoted));
}

static enum error post(const struct token_endpoint *endpoint, struct channel *channel,
                       struct conversation *conversation, struct text *ret_answer)
{
    int64_t ms = conversation->deadline_ms - clock_now_ms();
    struct exchange exchange = {
        .method = "POST",
        .address = &endpoint->address,
        .target = endpoint->address.path,
        .upload = slice_of(endpoint->form.bytes),
        .is_repeatable = true,
        .bytes_max = ANSWER_BYTES_MAX,
        .stall_ms = ms < 1 ? 1 : ms,
        .limit_ms = ms < 1 ? 1 : ms,
    };
    if (endpoint->authorization.size > 0)
        exchange_add_header(&exchange, "Authorization", endpoint->authorization.bytes);
    exchange_add_header(&exchange, "Content-Type", "application/x-www-form-urlencoded");
    exchange_add_header(&exchange, "Accept", "application/json");
    channel->socket = &conversation->descriptor;
    channel->handle = endpoint->libraries.easy_init();
    if (channel->handle == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = exchange_run(channel, &exchange, conversation->failure);
    endpoint->libraries.easy_cleanup(channel->handle);
    if (error == ERROR_INTERRUPTED) /* The connection that needed the token has ended. */
        error = conversation->failure->code = ERROR_NETWORK;
    if (error != ERROR_NONE)
        return error;
    if (exchange.status / 100 == 2)
        text_add_bytes(ret_answer, exchange.body->data, exchange.body->size);
    else
        error = status_refuse(&exchange, conversation->failure);
    secret_wipe(exchange.body->data, exchange.body->size);
    buffer_unref(exchange.body);
    return ret_answer->failed ? ERROR_OUT_OF_MEMORY : error;
}

enum error token_endpoint_ask(struct token_endpoint *endpoint, struct conversation *conversation,
                              struct text *ret_answer)
{
    const struct login *login = endpoint->login;
    struct tls_store_settings store = {
        .location = login_value_is(login, "https.ca.location", "probe")
                        ? NULL
                        : login_value(login, "https.ca.location"),
        .password = login_value(login, "https.ca.password"),
        .certificates = login_value(login, "https.ca.pem"),
    };
    struct channel_tls tls = {.hint = "https.ca.location"};
    struct channel channel = {.libraries = &endpoint->libraries, .tls = &tls};
    struct stat status;
    enum error error = ERROR_NONE;
    if (store.location != NULL && stat(store.location, &status) == 0 && S_ISDIR(status.st_mode))
        tls.ca_directory = store.location;
    else if (tls_store_is_set(&store))
        error = authorities_read(&store, &tls.authorities, conversation->failure);
    if (error == ERROR_NONE)
        error = post(endpoint, &channel, conversation, ret_answer);
    text_done(&tls.authorities);
    return error;
}
