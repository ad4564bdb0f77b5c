/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the bytes of a keystore or truststore, as PKCS12, JKS and PEM text. The files
 * of corpus/tls_store are read without a check of their integrity, so that changes reach the
 * reader. */
#include "base/assertion.h"
#include "base/memory.h"
#include "secure/tls_jks.h"
#include "secure/tls_pkcs12.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void store_check(enum error error, bool wants_key, struct tls_store *store)
{
    if (error == ERROR_NONE && wants_key)
        ASSERT(X509_check_private_key(store->certificate, store->key) == 1);
    else if (error == ERROR_NONE)
        ASSERT(store->key == NULL && sk_X509_num(store->certificates) > 0);
    tls_store_done(store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* A text that begins with a slash would name a file. */
    if (size == 0 || data[0] == '/')
        return 0;
    char *text = memory_copy_text((const char *)data, size);
    ASSERT(text != NULL);
    const struct tls_store_settings file = {.location = "fuzz.p12"};
    const struct tls_store_settings jks = {.location = "fuzz.jks", .key_password = "key-secret"};
    const struct tls_store_settings pem = {.certificates = text, .key = text};
    for (int wants_key = 0; wants_key < 2; wants_key++) {
        struct tls_store store = {0};
        store_check(tls_pkcs12_read(&file, slice_from(data, size), wants_key, &store, NULL),
                    wants_key, &store);
        store_check(tls_jks_read(&jks, slice_from(data, size), wants_key, &store, NULL), wants_key,
                    &store);
        store_check(tls_store_read(&pem, wants_key, &store, NULL), wants_key, &store);
    }
    memory_free(text);
    return 0;
}
