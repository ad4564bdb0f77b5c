/* SPDX-License-Identifier: Apache-2.0 */
/* Making and renewing OpenSSL's context. */
#include "secure/tls_context.h"

#include "base/memory.h"
#include "secure/tls_names.h"
#include "secure/tls_store.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { SUITES_BYTES = 2048, SUITE_NAME_BYTES = 80 };

/* Without a list of the operator's own: those whose recorded traffic stays closed when the key is
 * stolen later. AES-128 comes first: it is the cheapest, and as strong as the usual key exchange.
 */
#define USUAL_SUITES "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20"
#define USUAL_NEWEST_SUITES                                                                        \
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

struct tls_context {
    bool is_outdated; /* The last refresh has failed. */
    struct tls_settings settings;
    struct principal_rules *principal_rules;
    struct tls_store_state keystore, truststore; /* As of the last attempt to read them. */
    struct tls_store_state sni_keystores[TLS_NAMES_MAX];
    pthread_mutex_t mutex; /* Guards the rest. */
    SSL_CTX *current;
    struct tls_names names;
    int64_t expires_ms;
};

/* ---- OpenSSL's context ---- */

static enum error refuse(const struct tls_settings *settings, struct failure *failure,
                         const char *what)
{
    return failure_because(failure, ERROR_INVALID_CONFIG, "listener %s: %s: %s", settings->listener,
                           what, openssl_reason());
}

static bool append(char *list, const char *name)
{
    size_t used = strlen(list);
    int size = snprintf(list + used, SUITES_BYTES - used, "%s%s", used == 0 ? "" : ":", name);
    return size > 0 && (size_t)size < SUITES_BYTES - used;
}

/* Java's names are IANA's. TLS 1.3 has a list of its own; a version that no suite is of is off. */
static enum error choose_suites(const struct tls_settings *settings, SSL_CTX *made,
                                struct failure *failure)
{
    char older[SUITES_BYTES] = "";
    char newest[SUITES_BYTES] = "";
    const char *list = settings->cipher_suites;
    struct slice suite;
    while (config_list_next(&list, &suite)) {
        char name[SUITE_NAME_BYTES];
        (void)snprintf(name, sizeof name, "%.*s", SLICE_PRINT(suite));
        const char *known = OPENSSL_cipher_name(name);
        bool is_newest = strncmp(known, "TLS_", 4) == 0;
        if (strcmp(known, "(NONE)") == 0 || !append(is_newest ? newest : older, known))
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "listener %s: ssl.cipher.suites: there is no %s",
                                   settings->listener, name);
    }
    if (older[0] == '\0' && newest[0] == '\0')
        return SSL_CTX_set_cipher_list(made, USUAL_SUITES) == 1 &&
                       SSL_CTX_set_ciphersuites(made, USUAL_NEWEST_SUITES) == 1
                   ? ERROR_NONE
                   : refuse(settings, failure, "cipher suites");
    int least = older[0] == '\0' ? TLS1_3_VERSION : settings->oldest_version;
    int most = newest[0] == '\0' ? TLS1_2_VERSION : settings->newest_version;
    if (least > most)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "listener %s: ssl.cipher.suites has none for the enabled versions "
                               "of TLS",
                               settings->listener);
    if ((older[0] != '\0' && SSL_CTX_set_cipher_list(made, older) != 1) ||
        (newest[0] != '\0' && SSL_CTX_set_ciphersuites(made, newest) != 1) ||
        SSL_CTX_set_min_proto_version(made, least) != 1 ||
        SSL_CTX_set_max_proto_version(made, most) != 1)
        return refuse(settings, failure, "ssl.cipher.suites");
    return ERROR_NONE;
}

/* OpenSSL lets a trusted certificate issue others if only its key usage allows that. Java also
 * wants it to be an authority: else a client whose own certificate is trusted could make up other
 * users. Certificates of version 1 cannot say what they are. */
static int issuer_check(int is_valid, X509_STORE_CTX *check)
{
    int depth = X509_STORE_CTX_get_error_depth(check);
    /* An issuer counts only if the certificate below it is not trusted by itself. */
    if (!is_valid || depth == 0 || depth > X509_STORE_CTX_get_num_untrusted(check))
        return is_valid;
    if ((X509_get_extension_flags(X509_STORE_CTX_get_current_cert(check)) &
         (EXFLAG_CA | EXFLAG_V1)) != 0)
        return 1;
    X509_STORE_CTX_set_error(check, X509_V_ERR_INVALID_CA);
    return 0;
}

/* Whether the store is a system's or Java's list of public authorities, or a copy with additions.
 * An operator who chooses a public authority for the clients has no need of three. */
static bool is_public_list(const struct tls_store *store)
{
    enum { OPERATORS_MIN = 3 };
    static const char *const roots[] = {"ISRG Root X1", "DigiCert Global Root G2",
                                        "Amazon Root CA 1", "GTS Root R1",
                                        "USERTrust RSA Certification Authority"};
    unsigned found = 0;
    for (int i = 0; i < sk_X509_num(store->certificates); i++) {
        char name[64];
        if (X509_NAME_get_text_by_NID(X509_get_subject_name(sk_X509_value(store->certificates, i)),
                                      NID_commonName, name, sizeof name) <= 0)
            continue;
        for (size_t root = 0; root < sizeof roots / sizeof *roots; root++)
            found |= (unsigned)(strcmp(name, roots[root]) == 0) << root;
    }
    return __builtin_popcount(found) >= OPERATORS_MIN;
}

/* Every certificate there is trusted by itself, as in Java, whoever issued it. */
static enum error trust(const struct tls_settings *settings, SSL_CTX *made, struct failure *failure)
{
    struct tls_store store;
    enum error error = tls_store_read(&settings->truststore, false, &store, failure);
    if (error != ERROR_NONE)
        return error;
    X509_STORE *trusted = SSL_CTX_get_cert_store(made);
    (void)X509_STORE_set_flags(trusted, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_set_verify_cb(trusted, issuer_check);
    if (settings->client_auth != TLS_CLIENTS_UNKNOWN && is_public_list(&store))
        error = failure_because(failure, ERROR_INVALID_CONFIG,
                                "ssl.truststore has the public authorities, so any of their "
                                "customers could log in: keep only the authorities of your "
                                "clients and nodes in it");
    for (int i = 0; error == ERROR_NONE && i < sk_X509_num(store.certificates); i++) {
        X509 *certificate = sk_X509_value(store.certificates, i);
        if (X509_STORE_add_cert(trusted, certificate) != 1 ||
            SSL_CTX_add_client_CA(made, certificate) != 1)
            error = refuse(settings, failure, "ssl.truststore");
    }
    tls_store_done(&store);
    if (settings->client_auth != TLS_CLIENTS_UNKNOWN) /* Sessions between nodes set their own. */
        SSL_CTX_set_verify(made,
                           settings->client_auth == TLS_CLIENTS_REQUIRED
                               ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT
                               : SSL_VERIFY_PEER,
                           NULL);
    return error;
}

static int64_t ends_ms(const X509 *certificate)
{
    struct tm when;
    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &when) != 1)
        return INT64_MAX;
    return (int64_t)timegm(&when) * 1000;
}

static enum error identify(const struct tls_settings *settings, SSL_CTX *made,
                           int64_t *ret_expires_ms, struct failure *failure)
{
    struct tls_store store;
    enum error error = tls_store_read(&settings->keystore, true, &store, failure);
    if (error != ERROR_NONE)
        return error;
    if (SSL_CTX_use_cert_and_key(made, store.certificate, store.key, store.certificates, 1) != 1)
        error = refuse(settings, failure, "ssl.keystore");
    *ret_expires_ms = ends_ms(store.certificate);
    tls_store_done(&store);
    return error;
}

static enum error make(const struct tls_settings *settings, SSL_CTX **ret_made,
                       int64_t *ret_expires_ms, struct failure *failure)
{
    ERR_clear_error();
    SSL_CTX *made = SSL_CTX_new(TLS_method());
    if (made == NULL)
        return ERROR_OUT_OF_MEMORY;
    /* Every connection proves itself anew: what a file no longer allows is not resumed. The end of
     * a request is told by its size, so nobody needs TLS to tell the end of the stream. */
    (void)SSL_CTX_set_options(made, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                                        SSL_OP_NO_COMPRESSION | SSL_OP_IGNORE_UNEXPECTED_EOF |
                                        SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_ENABLE_KTLS);
    (void)SSL_CTX_set_session_cache_mode(made, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(made, 0);
    (void)SSL_CTX_set_mode(made, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                     SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                     SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_min_proto_version(made, settings->oldest_version);
    (void)SSL_CTX_set_max_proto_version(made, settings->newest_version);
    enum error error = choose_suites(settings, made, failure);
    if (error == ERROR_NONE)
        error = identify(settings, made, ret_expires_ms, failure);
    if (error == ERROR_NONE && (settings->client_auth != TLS_CLIENTS_UNKNOWN ||
                                settings->node_auth != TLS_CLIENTS_UNKNOWN))
        error = trust(settings, made, failure);
    if (error != ERROR_NONE) {
        SSL_CTX_free(made);
        return failure_at(failure, error, "listener %s", settings->listener);
    }
    *ret_made = made;
    return ERROR_NONE;
}

/* ---- the context ---- */

/* Called by OpenSSL when it has read a client's hello. */
static int certificate_choose(SSL *ssl, void *argument)
{
    struct tls_context *context = argument;
    (void)pthread_mutex_lock(&context->mutex);
    bool chosen = tls_names_choose(&context->names, ssl);
    (void)pthread_mutex_unlock(&context->mutex);
    return chosen;
}

/* Since the last call. */
static bool files_changed(struct tls_context *context)
{
    const struct tls_settings *settings = &context->settings;
    bool changed = tls_names_changed(settings, context->sni_keystores);
    changed |= tls_store_changed(&settings->keystore, true, &context->keystore);
    changed |= tls_store_changed(&settings->truststore, false, &context->truststore);
    return changed;
}

/* Puts all files in force, or none. */
static enum error load(struct tls_context *context, struct failure *failure)
{
    SSL_CTX *made = NULL;
    int64_t expires_ms = 0;
    struct tls_names names;
    enum error error = make(&context->settings, &made, &expires_ms, failure);
    if (error == ERROR_NONE)
        error = tls_names_read(&context->settings, &names, failure);
    if (error != ERROR_NONE) {
        SSL_CTX_free(made);
        return error;
    }
    for (uint32_t i = 0; i < names.count; i++) {
        int64_t other_ms = ends_ms(names.stores[i].certificate);
        expires_ms = other_ms < expires_ms ? other_ms : expires_ms;
    }
    if (names.count > 0)
        SSL_CTX_set_cert_cb(made, certificate_choose, context);
    (void)pthread_mutex_lock(&context->mutex);
    SSL_CTX_free(context->current); /* Its connections keep it while they last. */
    tls_names_done(&context->names);
    context->current = made;
    context->names = names;
    context->expires_ms = expires_ms;
    (void)pthread_mutex_unlock(&context->mutex);
    return ERROR_NONE;
}

enum error tls_context_new(const struct tls_settings *settings, struct tls_context **ret_context,
                           struct failure *failure)
{
    struct tls_context *context = memory_new(sizeof *context);
    context->settings = *settings;
    (void)files_changed(context);
    (void)pthread_mutex_init(&context->mutex, NULL);
    enum error error =
        principal_rules_parse(settings->principal_rules, &context->principal_rules, failure);
    if (error == ERROR_NONE)
        error = load(context, failure);
    if (error != ERROR_NONE) {
        tls_context_free(context);
        return error;
    }
    *ret_context = context;
    return ERROR_NONE;
}

void tls_context_free(struct tls_context *context)
{
    if (context == NULL)
        return;
    SSL_CTX_free(context->current);
    tls_names_done(&context->names);
    principal_rules_free(context->principal_rules);
    (void)pthread_mutex_destroy(&context->mutex);
    memory_free(context);
}

enum error tls_context_refresh(struct tls_context *context, bool *ret_renewed,
                               struct failure *failure)
{
    *ret_renewed = false;
    bool has_changed = files_changed(context);
    if (!has_changed && !context->is_outdated)
        return ERROR_NONE;
    /* A failure is reported once but tried again, because the disk may have caused it. */
    enum error error = load(context, has_changed ? failure : &(struct failure){0});
    context->is_outdated = error != ERROR_NONE;
    *ret_renewed = error == ERROR_NONE;
    return has_changed ? error : ERROR_NONE;
}

int64_t tls_context_expires_ms(struct tls_context *context)
{
    (void)pthread_mutex_lock(&context->mutex);
    int64_t expires_ms = context->expires_ms;
    (void)pthread_mutex_unlock(&context->mutex);
    return expires_ms;
}

const char *tls_context_listener(const struct tls_context *context)
{
    return context->settings.listener;
}

enum tls_client_auth tls_context_client_auth(const struct tls_context *context)
{
    return context->settings.client_auth;
}

enum tls_client_auth tls_context_node_auth(const struct tls_context *context)
{
    return context->settings.node_auth;
}

SSL *tls_context_session(struct tls_context *context)
{
    (void)pthread_mutex_lock(&context->mutex);
    SSL *session = SSL_new(context->current);
    (void)pthread_mutex_unlock(&context->mutex);
    return session;
}

const struct principal_rules *tls_context_principal_rules(const struct tls_context *context)
{
    return context->principal_rules;
}
