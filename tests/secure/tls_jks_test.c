/* SPDX-License-Identifier: Apache-2.0 */
/* Reading JKS files, sound and damaged. keytool made the file: the
 * key of CN=node with its issuer CN=public, and the trusted entry CN=clients. */
#include "secure/tls_jks.h"

#include "base/memory.h"
#include "tests/test.h"

static const struct tls_store_settings right = {
    .location = JKS_FILE, .password = "store-secret", .key_password = "key-secret"};

static char *file_load(size_t *ret_size)
{
    char *bytes = NULL;
    assert_int_equal(watched_file_read(JKS_FILE, WATCHED_FILE_BYTES_MAX, &bytes, ret_size, NULL),
                     ERROR_NONE);
    return bytes;
}

static void assert_named(const X509 *certificate, const char *expected)
{
    char name[64];
    assert_string_equal(X509_NAME_oneline(X509_get_subject_name(certificate), name, sizeof name),
                        expected);
}

static void assert_refused(struct tls_store_settings settings, struct slice bytes, bool wants_key,
                           const char *words)
{
    struct tls_store store = {0};
    struct failure failure = {0};
    settings.location = "store";
    assert_int_equal(tls_jks_read(&settings, bytes, wants_key, &store, &failure),
                     ERROR_INVALID_CONFIG);
    assert_non_null(strstr(failure.where, words));
    assert_null(strstr(failure.where, "secret"));
    tls_store_done(&store);
}

TEST(a_keystore_gives_the_key_and_its_chain)
{
    struct tls_store store;
    assert_int_equal(tls_store_read(&right, true, &store, NULL), ERROR_NONE);
    assert_named(store.certificate, "/CN=node");
    assert_int_equal(sk_X509_num(store.certificates), 1);
    assert_named(sk_X509_value(store.certificates, 0), "/CN=public");
    tls_store_done(&store);
}

TEST(a_truststore_needs_no_password_and_trusts_no_issuer_of_a_key)
{
    const struct tls_store_settings without = {.location = JKS_FILE};
    struct tls_store store;
    assert_int_equal(tls_store_read(&without, false, &store, NULL), ERROR_NONE);
    assert_null(store.key);
    assert_int_equal(sk_X509_num(store.certificates), 2);
    assert_named(sk_X509_value(store.certificates, 0), "/CN=clients");
    assert_named(sk_X509_value(store.certificates, 1), "/CN=node");
    tls_store_done(&store);
}

TEST(a_refusal_names_the_password)
{
    size_t size;
    char *bytes = file_load(&size);
    struct slice file = slice_from(bytes, size);
    struct tls_store_settings settings = {0};
    assert_refused(settings, file, true, "set ssl.keystore.password");
    settings.password = "other-secret";
    assert_refused(settings, file, true, "ssl.keystore.password is wrong");
    assert_refused(settings, file, false, "ssl.truststore.password is wrong");
    settings.password = right.password;
    assert_refused(settings, file, true, "set ssl.key.password");
    settings.key_password = "other-secret";
    assert_refused(settings, file, true, "ssl.key.password is wrong");
    memory_free(bytes);
}

TEST(every_cut_and_every_changed_byte_is_refused)
{
    size_t size;
    char *bytes = file_load(&size);
    for (size_t i = 4; i < size; i++) {
        assert_refused(right, slice_from(bytes, i), i % 2 == 0, "truncated");
        bytes[i] ^= 0x41;
        assert_refused(right, slice_from(bytes, size), i % 2 == 0, "store: ");
        bytes[i] ^= 0x41;
    }
    memory_free(bytes);
}

TEST(refused_memory_is_reported)
{
    for (long countdown = 0;; countdown++) {
        struct tls_store store = {0};
        memory_fault_arm(countdown);
        enum error error = tls_store_read(&right, true, &store, NULL);
        bool has_fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        tls_store_done(&store);
        assert_int_equal(error, has_fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        if (!has_fired)
            return;
    }
}
