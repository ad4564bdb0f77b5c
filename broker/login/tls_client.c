/* SPDX-License-Identifier: Apache-2.0 */
/* Makes OpenSSL's context from the keys of both kinds of client. */
#include "login/tls_client.h"

#include "base/memory.h"
#include "login/state.h"
#include "login/tls_engine.h"
#include "secure/tls_session.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/provider.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/stat.h>

enum { PROVIDERS_MAX = 8, NAME_BYTES = 256 };

struct tls_client {
    const struct login *login;
    OSSL_PROVIDER *providers[PROVIDERS_MAX];
    ENGINE *engine;        /* May be NULL. */
    pthread_mutex_t mutex; /* Guards the rest. */
    SSL_CTX *context;
    struct tls_store_state keystore, truststore;
    struct file_state authorities, revocations;
    struct failure renewal;
};

static enum error refuse(struct failure *failure, const char *key)
{
    return failure_because(failure, ERROR_INVALID_CONFIG, "%s: %s", key, openssl_reason());
}

static const char *first_value(const struct login *login, const char *a, const char *b,
                               const char *c)
{
    const char *value = login_value(login, a);
    value = value != NULL ? value : login_value(login, b);
    return value != NULL ? value : login_value(login, c);
}

struct tls_store_settings tls_client_store(const struct login *login, bool wants_key)
{
    if (!wants_key)
        return (struct tls_store_settings){
            .location = login_value(login, "ssl.truststore.location"),
            .password = login_value(login, "ssl.truststore.password"),
            .certificates = login_value(login, "ssl.truststore.certificates"),
        };
    struct tls_store_settings store = {
        .location = login_value(login, "ssl.keystore.location"),
        .password = login_value(login, "ssl.keystore.password"),
        .certificates = first_value(login, "ssl.keystore.certificate.chain", "ssl.certificate.pem",
                                    "ssl.certificate.location"),
        .key = first_value(login, "ssl.keystore.key", "ssl.key.pem", "ssl.key.location"),
        .key_password = login_value(login, "ssl.key.password"),
    };
    /* librdkafka connects without a certificate that has no key. */
    if (store.key == NULL)
        store.certificates = login_value(login, "ssl.keystore.certificate.chain");
    return store;
}

/* ---- the context ---- */

static enum error identify(const struct login *login, SSL_CTX *context, struct failure *failure)
{
    struct tls_store_settings settings = tls_client_store(login, true);
    struct tls_store store;
    if (!tls_store_is_set(&settings))
        return ERROR_NONE;
    if (settings.location == NULL && settings.certificates == NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "the key has no certificate: set ssl.certificate.location or "
                               "ssl.keystore.certificate.chain");
    enum error error = tls_store_read(&settings, true, &store, failure);
    if (error != ERROR_NONE)
        return error;
    if (SSL_CTX_use_cert_and_key(context, store.certificate, store.key, store.certificates, 1) != 1)
        error = refuse(failure, "the client's certificate");
    tls_store_done(&store);
    return error;
}

static enum error store_trust(const struct tls_store_settings *settings, SSL_CTX *context,
                              struct failure *failure)
{
    struct tls_store store;
    if (!tls_store_is_set(settings))
        return ERROR_NONE;
    enum error error = tls_store_read(settings, false, &store, failure);
    if (error != ERROR_NONE)
        return error;
    for (int i = 0; error == ERROR_NONE && i < sk_X509_num(store.certificates); i++) {
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context),
                                sk_X509_value(store.certificates, i)) != 1)
            error = refuse(failure, "a trusted certificate");
    }
    tls_store_done(&store);
    return error;
}

static enum error location_trust(const char *path, SSL_CTX *context, struct failure *failure)
{
    struct stat status;
    if (strcmp(path, "probe") == 0)
        return SSL_CTX_set_default_verify_paths(context) == 1
                   ? ERROR_NONE
                   : refuse(failure, "the system's authorities");
    if (stat(path, &status) == 0 && S_ISDIR(status.st_mode))
        return SSL_CTX_load_verify_dir(context, path) == 1 ? ERROR_NONE
                                                           : refuse(failure, "ssl.ca.location");
    enum error error =
        store_trust(&(struct tls_store_settings){.location = path}, context, failure);
    return error == ERROR_NONE ? ERROR_NONE : failure_at(failure, error, "ssl.ca.location");
}

static enum error trust(const struct login *login, SSL_CTX *context, struct failure *failure)
{
    const struct tls_store_settings truststore = tls_client_store(login, false);
    const struct tls_store_settings pem = {.certificates = login_value(login, "ssl.ca.pem")};
    const char *location = login_value(login, "ssl.ca.location");
    const char *revocations = login_value(login, "ssl.crl.location");
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    if (location == NULL && !tls_store_is_set(&truststore) && !tls_store_is_set(&pem))
        location = "probe";
    enum error error = store_trust(&pem, context, failure);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "ssl.ca.pem");
    error = store_trust(&truststore, context, failure);
    if (error == ERROR_NONE && location != NULL)
        error = location_trust(location, context, failure);
    if (error == ERROR_NONE && revocations != NULL && X509_STORE_load_file(store, revocations) != 1)
        error = refuse(failure, "ssl.crl.location");
    /* Java trusts every certificate of a truststore, also one that is not a root. */
    (void)X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN |
                                          (revocations != NULL ? X509_V_FLAG_CRL_CHECK : 0));
    if (!login_value_is(login, "enable.ssl.certificate.verification", "false"))
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    return error;
}

struct versions {
    bool has_older, has_newest; /* TLS 1.2 and 1.3. */
};

/* Java lists the names of IANA, some of which OpenSSL lacks, and a version of TLS without a suite
 * is off. librdkafka has a text of OpenSSL, which says nothing about TLS 1.3. */
static enum error suites_choose(const char *value, SSL_CTX *context, struct versions *versions,
                                struct failure *failure)
{
    struct text older = {0}, newest = {0};
    struct slice suite;
    bool is_java = true;
    for (const char *list = value; is_java && config_list_next(&list, &suite);) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "%.*s", SLICE_PRINT(suite));
        const char *known = OPENSSL_cipher_name(name);
        struct text *chosen = strncmp(known, "TLS_", 4) == 0 ? &newest : &older;
        is_java = (strncmp(name, "TLS_", 4) == 0 || strncmp(name, "SSL_", 4) == 0) &&
                  strpbrk(name, ": ") == NULL;
        if (strcmp(known, "(NONE)") != 0 && strstr(known, "_SCSV") == NULL)
            text_add(chosen, "%s%s", chosen->size == 0 ? "" : ":", known);
    }
    versions->has_older &= !is_java || older.size > 0;
    versions->has_newest &= !is_java || newest.size > 0;
    enum error error = older.failed || newest.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    const char *list = is_java ? older.bytes : value;
    if (error == ERROR_NONE &&
        ((list != NULL && SSL_CTX_set_cipher_list(context, list) != 1) ||
         (is_java && newest.size > 0 && SSL_CTX_set_ciphersuites(context, newest.bytes) != 1)))
        error = refuse(failure, "ssl.cipher.suites");
    text_done(&older);
    text_done(&newest);
    return error;
}

static enum error algorithms_choose(const struct login *login, SSL_CTX *context,
                                    struct failure *failure)
{
    const char *enabled = login_value(login, "ssl.enabled.protocols");
    const char *suites = login_value(login, "ssl.cipher.suites");
    const char *curves = login_value(login, "ssl.curves.list");
    const char *signatures = login_value(login, "ssl.sigalgs.list");
    struct versions versions = {
        .has_older = enabled == NULL || strcasestr(enabled, "TLSv1.2") != NULL,
        .has_newest = (enabled == NULL || strcasestr(enabled, "TLSv1.3") != NULL) &&
                      !login_value_is(login, "ssl.protocol", "TLSv1.2"),
    };
    enum error error =
        suites == NULL ? ERROR_NONE : suites_choose(suites, context, &versions, failure);
    if (error != ERROR_NONE)
        return error;
    if (!versions.has_older && !versions.has_newest)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "ssl.enabled.protocols, ssl.protocol and ssl.cipher.suites leave no "
                               "version of TLS from 1.2 on");
    (void)SSL_CTX_set_min_proto_version(context,
                                        versions.has_older ? TLS1_2_VERSION : TLS1_3_VERSION);
    (void)SSL_CTX_set_max_proto_version(context, versions.has_newest ? 0 : TLS1_2_VERSION);
    if (curves != NULL && SSL_CTX_set1_curves_list(context, (char *)(uintptr_t)curves) != 1)
        return refuse(failure, "ssl.curves.list");
    if (signatures != NULL &&
        SSL_CTX_set1_sigalgs_list(context, (char *)(uintptr_t)signatures) != 1)
        return refuse(failure, "ssl.sigalgs.list");
    return ERROR_NONE;
}

static enum error context_load(struct tls_client *client, struct failure *failure)
{
    ERR_clear_error();
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context == NULL)
        return refuse(failure, "TLS cannot be set up");
    /* The end of an answer is told by its size, so TLS need not tell the end of the stream. */
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    (void)SSL_CTX_set_mode(context,
                           SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    enum error error = algorithms_choose(client->login, context, failure);
    if (error == ERROR_NONE)
        error = identify(client->login, context, failure);
    if (error == ERROR_NONE)
        error = tls_engine_use(client->engine, context, failure);
    if (error == ERROR_NONE)
        error = trust(client->login, context, failure);
    if (error != ERROR_NONE) {
        SSL_CTX_free(context);
        return failure->code == ERROR_NONE ? failure_at(failure, error, "TLS") : error;
    }
    SSL_CTX_free(client->context); /* Open connections keep it. */
    client->context = context;
    return ERROR_NONE;
}

static bool file_changed(const char *path, struct file_state *state)
{
    struct file_state before = *state;
    *state = file_state_of(path);
    return !file_state_equals(&before, state);
}

/* Since the last call. */
static bool files_changed(struct tls_client *client)
{
    const struct login *login = client->login;
    const struct tls_store_settings own = tls_client_store(login, true);
    const struct tls_store_settings trusted = tls_client_store(login, false);
    bool changed = tls_store_changed(&own, true, &client->keystore);
    changed |= tls_store_changed(&trusted, false, &client->truststore);
    changed |= file_changed(login_value(login, "ssl.ca.location"), &client->authorities);
    changed |= file_changed(login_value(login, "ssl.crl.location"), &client->revocations);
    return changed;
}

static enum error providers_load(struct tls_client *client, struct failure *failure)
{
    const char *list = login_value(client->login, "ssl.providers");
    struct slice provider;
    for (size_t i = 0; list != NULL && config_list_next(&list, &provider); i++) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "%.*s", SLICE_PRINT(provider));
        if (i == PROVIDERS_MAX)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "ssl.providers has more than %d names", PROVIDERS_MAX);
        client->providers[i] = OSSL_PROVIDER_load(NULL, name);
        if (client->providers[i] == NULL)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "ssl.providers: %.80s cannot be loaded: %s", name,
                                   openssl_reason());
    }
    return ERROR_NONE;
}

enum error tls_client_new(const struct login *login, struct tls_client **ret_client,
                          struct failure *failure)
{
    struct tls_client *client = memory_new(sizeof *client);
    client->login = login;
    (void)pthread_mutex_init(&client->mutex, NULL);
    (void)files_changed(client);
    enum error error = providers_load(client, failure);
    if (error == ERROR_NONE)
        error = tls_engine_load(login, &client->engine, failure);
    if (error == ERROR_NONE)
        error = context_load(client, failure);
    if (error == ERROR_NONE)
        *ret_client = client;
    else
        tls_client_free(client);
    return error;
}

void tls_client_free(struct tls_client *client)
{
    if (client == NULL)
        return;
    SSL_CTX_free(client->context);
    tls_engine_free(client->engine);
    for (size_t i = 0; i < PROVIDERS_MAX && client->providers[i] != NULL; i++)
        (void)OSSL_PROVIDER_unload(client->providers[i]);
    (void)pthread_mutex_destroy(&client->mutex);
    memory_free(client);
}

/* ---- a connection ---- */

/* An address is compared with the certificate's addresses, and is not sent as a server name. */
static bool host_set(const struct login *login, SSL *ssl, const char *host)
{
    char name[NAME_BYTES];
    struct in6_addr number;
    size_t size = strcspn(host, "%"); /* The zone of an IPv6 address. */
    size -= size > 0 && host[size - 1] == '.';
    (void)snprintf(name, sizeof name, "%.*s", (int)size, host);
    bool is_address =
        inet_pton(AF_INET, name, &number) == 1 || inet_pton(AF_INET6, name, &number) == 1;
    if (name[0] == '\0' || (!is_address && SSL_set_tlsext_host_name(ssl, name) != 1))
        return false;
    if (login_value_is(login, "ssl.endpoint.identification.algorithm", "none"))
        return true;
    return is_address ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) == 1
                      : SSL_set1_host(ssl, name) == 1;
}

static SSL *ssl_new(struct tls_client *client)
{
    (void)pthread_mutex_lock(&client->mutex);
    /* A failure is tried again: it may have been a lack of memory or of descriptors. */
    if (files_changed(client) || client->renewal.code != ERROR_NONE) {
        client->renewal = (struct failure){0};
        (void)context_load(client, &client->renewal);
    }
    SSL *ssl = SSL_new(client->context);
    (void)pthread_mutex_unlock(&client->mutex);
    return ssl;
}

static enum error distrust(long verdict, const char *host, struct failure *failure)
{
    const char *reason = X509_verify_cert_error_string(verdict);
    if (verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH)
        return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                               "SSL handshake failed: %s: the broker's certificate is not for %s; "
                               "ssl.endpoint.identification.algorithm=none turns this check off",
                               reason, host);
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED,
                           "SSL handshake failed: the broker's certificate is not trusted: %s; "
                           "check ssl.ca.location or ssl.truststore.location",
                           reason);
}

enum error tls_client_handshake(struct tls_client *client, struct conversation *conversation,
                                const char *host)
{
    SSL *ssl = ssl_new(client);
    if (ssl == NULL || !host_set(client->login, ssl, host)) {
        SSL_free(ssl);
        return failure_because(conversation->failure, ERROR_NETWORK,
                               "TLS cannot be set up for \"%s\": %s", host, openssl_reason());
    }
    conversation->tls = tls_session_new_for_client(ssl, conversation->descriptor);
    if (conversation->tls == NULL)
        return failure_at(conversation->failure, ERROR_OUT_OF_MEMORY, "TLS");
    for (;;) {
        const char *reason;
        enum tls_handshake state = tls_session_handshake(conversation->tls, &reason);
        if (state == TLS_HANDSHAKE_DONE)
            return ERROR_NONE;
        if (state == TLS_REFUSED)
            break;
        enum error error =
            conversation_wait(conversation, state == TLS_HANDSHAKE_READS ? POLLIN : POLLOUT);
        if (error != ERROR_NONE)
            return error;
    }
    if (SSL_get_verify_mode(ssl) != SSL_VERIFY_NONE && SSL_get_verify_result(ssl) != X509_V_OK)
        return distrust(SSL_get_verify_result(ssl), host, conversation->failure);
    return conversation_lost(conversation, 0);
}

void tls_client_explain(struct tls_client *client, struct failure *refusal)
{
    (void)pthread_mutex_lock(&client->mutex);
    if (client->renewal.code != ERROR_NONE)
        (void)failure_at(refusal, refusal->code, "the earlier certificates are in use (%.120s)",
                         client->renewal.where);
    (void)pthread_mutex_unlock(&client->mutex);
}
