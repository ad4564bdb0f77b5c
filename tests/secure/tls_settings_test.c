/* SPDX-License-Identifier: Apache-2.0 */
/* ssl.* keys and the stores they name. */
#include "secure/tls_settings.h"

#include "base/memory.h"
#include "secure/authority.h"
#include "secure/tls_context.h"
#include "secure/tls_store.h"
#include "tests/test.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>

static void put(struct config_set *set, const char *key, const char *value)
{
    assert_int_equal(config_set_put_agreed(set, CONFIG_NODE, key, value), ERROR_NONE);
}

TEST(the_listeners_own_keys_count_first)
{
    struct config_set *set;
    struct tls_settings settings;
    set = config_set_new();
    put(set, "ssl.keystore.location", "/all");
    put(set, "listener.name.outside.ssl.keystore.location", "/outside");
    put(set, "listener.name.outside.ssl.client.auth", "required");
    put(set, "listener.name.outside.ssl.truststore.location", "/trust");
    assert_int_equal(tls_settings_read(set, "OUTSIDE", &settings, NULL), ERROR_NONE);
    assert_string_equal(settings.keystore.location, "/outside");
    assert_int_equal(settings.client_auth, TLS_CLIENTS_REQUIRED);
    assert_int_equal(tls_settings_read(set, "INSIDE", &settings, NULL), ERROR_NONE);
    assert_string_equal(settings.keystore.location, "/all");
    assert_int_equal(settings.client_auth, TLS_CLIENTS_UNKNOWN);
    assert_string_equal(settings.principal_rules, "DEFAULT");
    config_set_free(set);
}

TEST(the_listeners_own_certificates_count_before_a_store_of_the_node)
{
    struct config_set *set;
    struct tls_settings settings;
    set = config_set_new();
    put(set, "ssl.keystore.location", "/all");
    put(set, "ssl.truststore.location", "/everybody");
    put(set, "listener.name.inside.ssl.truststore.certificates", "/staff");
    assert_int_equal(tls_settings_read(set, "INSIDE", &settings, NULL), ERROR_NONE);
    assert_null(settings.truststore.location);
    assert_string_equal(settings.truststore.certificates, "/staff");
    assert_string_equal(settings.keystore.location, "/all");
    config_set_free(set);
}

TEST(with_sasl_clients_are_asked_only_by_the_prefixed_key)
{
    struct config_set *set;
    struct tls_settings settings;
    set = config_set_new();
    put(set, "ssl.keystore.location", "/all");
    put(set, "ssl.client.auth", "required");
    assert_int_equal(tls_settings_read_sasl(set, "USERS", &settings, NULL), ERROR_NONE);
    assert_int_equal(settings.node_auth, TLS_CLIENTS_UNKNOWN);
    put(set, "ssl.truststore.location", "/trust");
    assert_int_equal(tls_settings_read_sasl(set, "USERS", &settings, NULL), ERROR_NONE);
    assert_int_equal(settings.client_auth, TLS_CLIENTS_UNKNOWN);
    assert_int_equal(settings.node_auth, TLS_CLIENTS_REQUIRED);
    put(set, "listener.name.users.ssl.client.auth", "requested");
    assert_int_equal(tls_settings_read_sasl(set, "USERS", &settings, NULL), ERROR_NONE);
    assert_int_equal(settings.client_auth, TLS_CLIENTS_REQUESTED);
    assert_int_equal(settings.node_auth, TLS_CLIENTS_REQUESTED);
    config_set_free(set);
}

TEST(versions_are_bounded_by_both_keys)
{
    static const struct {
        const char *enabled, *newest;
        int least, most;
    } cases[] = {
        {"TLSv1.2,TLSv1.3", "TLSv1.3", TLS1_2_VERSION, TLS1_3_VERSION},
        {"TLSv1.2,TLSv1.3", "TLSv1.2", TLS1_2_VERSION, TLS1_2_VERSION},
        {"TLSv1.3", "TLSv1.3", TLS1_3_VERSION, TLS1_3_VERSION},
        {"TLSv1.2", "TLS", TLS1_2_VERSION, TLS1_2_VERSION},
        {"TLSv1.3", "TLSv1.2", 0, 0},
        {"TLSv1.2,TLSv1.1,TLSv1", "TLS", TLS1_2_VERSION, TLS1_2_VERSION},
        {"TLSv1.3,TLSv1.1", "TLS", TLS1_3_VERSION, TLS1_3_VERSION},
        {"TLSv1.1,TLSv1", "TLS", 0, 0},
        {"", "TLS", TLS1_2_VERSION, TLS1_3_VERSION},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct config_set *set;
        struct tls_settings settings;
        set = config_set_new();
        put(set, "ssl.keystore.location", "/x");
        put(set, "ssl.enabled.protocols", cases[i].enabled);
        put(set, "ssl.protocol", cases[i].newest);
        enum error error = tls_settings_read(set, "SSL", &settings, NULL);
        assert_int_equal(error, cases[i].least == 0 ? ERROR_INVALID_CONFIG : ERROR_NONE);
        if (error == ERROR_NONE) {
            assert_int_equal(settings.oldest_version, cases[i].least);
            assert_int_equal(settings.newest_version, cases[i].most);
        }
        config_set_free(set);
    }
}

/* The context that `key`=`value` make on top of a good keystore, or the reason there is none. */
static const char *context_of(const char *store, const char *key, const char *value)
{
    static struct failure failure;
    failure = (struct failure){0};
    struct config_set *set;
    struct tls_settings settings;
    struct tls_context *context = NULL;
    set = config_set_new();
    if (store != NULL)
        put(set, "ssl.keystore.location", store);
    put(set, key, value);
    if (tls_settings_read(set, "SSL", &settings, &failure) == ERROR_NONE)
        (void)tls_context_new(&settings, &context, &failure);
    tls_context_free(context);
    config_set_free(set);
    return context != NULL ? "" : failure.where;
}

TEST(what_does_not_work_is_named)
{
    struct issued made = issue("/CN=node", NULL, 3600);
    struct issued other = issue("/CN=other", NULL, 3600);
    char *pem = store_write(&made, true, STORE_PEM, NULL);
    char *locked = store_write(&made, true, STORE_PEM, "secret");
    char *trust = store_write(&made, false, STORE_PEM, NULL);
    char *pkcs12 = store_write(&made, true, STORE_PKCS12, "secret");
    struct issued mixed = {.key = made.key, .certificate = other.certificate};
    char *foreign = store_write(&mixed, true, STORE_PEM, NULL);
    char *jks = store_write(&made, false, STORE_PEM, NULL);
    FILE *file = fopen(jks, "w");
    assert_int_equal(fwrite("\xfe\xed\xfe\xed\0\0\0\2", 1, 8, file), 8);
    assert_int_equal(fclose(file), 0);

    const char *suites = "ssl.cipher.suites";
    assert_string_equal(context_of(pem, suites, ""), "");
    assert_string_equal(context_of(pem, suites, "TLS_AES_128_GCM_SHA256"), "");
    assert_string_equal(context_of(pem, suites, "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"), "");
    assert_non_null(strstr(context_of(pem, suites, "AES"), "there is no AES"));
    assert_non_null(strstr(context_of(NULL, suites, ""), "has no certificate"));
    assert_non_null(strstr(context_of("/none", suites, ""), "/none: No such file"));
    assert_non_null(strstr(context_of(trust, suites, ""), "holds no private key"));
    assert_non_null(strstr(context_of(foreign, suites, ""), "mismatch"));
    assert_non_null(strstr(context_of(jks, suites, ""), "JKS store is truncated"));
    assert_non_null(strstr(context_of(locked, suites, ""), "set ssl.key.password"));
    assert_non_null(strstr(context_of(locked, "ssl.key.password", "no"), "may be wrong"));
    assert_string_equal(context_of(locked, "ssl.key.password", "secret"), "");
    assert_non_null(strstr(context_of(pkcs12, "ssl.keystore.password", "no"), "may be wrong"));
    assert_string_equal(context_of(pkcs12, "ssl.keystore.password", "secret"), "");
    assert_non_null(strstr(context_of(pem, "ssl.client.auth", "required"), "ssl.truststore"));

    char *paths[] = {pem, locked, trust, pkcs12, foreign, jks};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        store_remove(paths[i]);
    issued_done(&made);
    issued_done(&other);
}

/* A properties file takes the line breaks out of a value. */
TEST(pem_without_line_breaks_is_read)
{
    struct issued made = issue("/CN=node", NULL, 3600);
    BIO *bytes = BIO_new(BIO_s_mem());
    char *text;
    assert_int_equal(PEM_write_bio_X509(bytes, made.certificate), 1);
    long size = BIO_get_mem_data(bytes, &text);
    char *flat = memory_copy_text(text, (size_t)size);
    for (long i = 0; i < size; i++)
        flat[i] = flat[i] == '\n' ? ' ' : flat[i];
    struct tls_store_settings settings = {.certificates = flat};
    struct tls_store store;
    assert_int_equal(tls_store_read(&settings, false, &store, NULL), ERROR_NONE);
    assert_int_equal(sk_X509_num(store.certificates), 1);
    assert_int_equal(X509_cmp(sk_X509_value(store.certificates, 0), made.certificate), 0);
    tls_store_done(&store);
    memory_free(flat);
    BIO_free(bytes);
    issued_done(&made);
}

TEST(broken_pem_does_no_harm)
{
    static const char *const texts[] = {
        "",
        "-----BEGIN ",
        "-----BEGIN X",
        "-----BEGIN X-----",
        "-----BEGIN X-----a:\n",
        "-----BEGIN CERTIFICATE----- !!! -----END CERTIFICATE-----",
        "-----BEGIN X----------END ",
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct tls_store_settings settings = {.certificates = texts[i]};
        struct tls_store store;
        assert_int_equal(tls_store_read(&settings, false, &store, NULL), ERROR_INVALID_CONFIG);
    }
}
