/* SPDX-License-Identifier: Apache-2.0 */
/* The layout, with numbers in big-endian order:
 *
 *   file         magic, version (1 or 2), count of entries, entries, SHA-1 of password and file
 *   entry        1, alias, time, encrypted key, count of certificates, certificates
 *                2, alias, time, trusted certificate
 *   certificate  the type's name (not in version 1), DER */
#include "secure/tls_jks.h"

#include "base/byteorder.h"
#include "base/memory.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/sha.h>

enum { ENTRY_KEY = 1, ENTRY_TRUSTED = 2, TIME_BYTES = 8, HASH_BYTES = SHA_DIGEST_LENGTH };

static const uint32_t magic_jks = 0xfeedfeed, magic_jceks = 0xcececece;

struct jks {
    const struct tls_store_settings *settings;
    struct failure *failure;
    struct slice rest;
    uint32_t version;
    bool is_cut; /* A read went past the end. Later reads give nothing. */
    bool wants_key, has_key;
};

bool tls_jks_has_magic(struct slice bytes)
{
    return bytes.size >= 4 &&
           (load_be32(bytes.data) == magic_jks || load_be32(bytes.data) == magic_jceks);
}

static enum error refuse(const struct jks *jks, const char *why)
{
    return failure_because(jks->failure, ERROR_INVALID_CONFIG, "%s: %s", jks->settings->location,
                           why);
}

static enum error refuse_damaged(const struct jks *jks)
{
    return refuse(jks, jks->is_cut ? "this JKS store is truncated: copy it again, as a binary file"
                                   : "this JKS store is damaged: copy it again, as a binary file");
}

static struct slice take(struct jks *jks, size_t size)
{
    jks->is_cut = jks->is_cut || size > jks->rest.size;
    if (jks->is_cut)
        return SLICE_EMPTY;
    struct slice taken = slice_from(jks->rest.data, size);
    jks->rest = slice_from(jks->rest.data + size, jks->rest.size - size);
    return taken;
}

static uint32_t take_number(struct jks *jks, size_t size)
{
    struct slice bytes = take(jks, size);
    uint32_t number = 0;
    for (size_t i = 0; i < bytes.size; i++)
        number = number << 8 | bytes.data[i];
    return number;
}

/* Bytes behind their count, which has `count_size` bytes. */
static struct slice take_counted(struct jks *jks, size_t count_size)
{
    return take(jks, take_number(jks, count_size));
}

/* SHA-1 of the password in UTF-16 and of the two parts. False: out of memory. */
static bool hash(const char *password, struct slice first, struct slice second,
                 uint8_t ret_hash[HASH_BYTES])
{
    int size = 0;
    uint8_t *wide = OPENSSL_utf82uni(password, -1, NULL, &size); /* Ends with a NUL of 2 bytes. */
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_done = wide != NULL && context != NULL && EVP_DigestInit(context, EVP_sha1()) == 1 &&
                   EVP_DigestUpdate(context, wide, (size_t)size - 2) == 1 &&
                   EVP_DigestUpdate(context, first.data, first.size) == 1 &&
                   EVP_DigestUpdate(context, second.data, second.size) == 1 &&
                   EVP_DigestFinal(context, ret_hash, NULL) == 1;
    EVP_MD_CTX_free(context);
    OPENSSL_clear_free(wide, (size_t)size);
    return is_done;
}

/* `sealed` is a salt, the key XORed with a chain of hashes, and a hash of the key. A wrong password
 * is no error, and leaves `*ret_key` as it is. */
static enum error key_open(struct slice sealed, const char *password, EVP_PKEY **ret_key)
{
    uint8_t block[HASH_BYTES];
    size_t size = sealed.size - 2 * (size_t)HASH_BYTES;
    uint8_t *plain = memory_allocate(size);
    bool is_hashed = plain != NULL;
    memcpy(block, sealed.data, HASH_BYTES);
    for (size_t i = 0; is_hashed && i < size; i++) {
        if (i % HASH_BYTES == 0)
            is_hashed = hash(password, slice_from(block, HASH_BYTES), SLICE_EMPTY, block);
        plain[i] = sealed.data[HASH_BYTES + i] ^ block[i % HASH_BYTES];
    }
    is_hashed = is_hashed && hash(password, slice_from(plain, size), SLICE_EMPTY, block);
    if (is_hashed && CRYPTO_memcmp(block, sealed.data + HASH_BYTES + size, HASH_BYTES) == 0) {
        const uint8_t *at = plain;
        *ret_key = d2i_AutoPrivateKey(NULL, &at, (long)size);
    }
    if (plain != NULL)
        OPENSSL_cleanse(plain, size);
    memory_free(plain);
    return is_hashed ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

static enum error key_read(const struct jks *jks, struct slice der, struct tls_store *store)
{
    const char *passwords[] = {jks->settings->key_password, jks->settings->password};
    const ASN1_OCTET_STRING *bytes = NULL;
    X509_SIG *encrypted = d2i_X509_SIG(NULL, &der.data, (long)der.size);
    if (encrypted == NULL)
        return refuse_damaged(jks);
    X509_SIG_get0(encrypted, NULL, &bytes);
    struct slice sealed =
        slice_from(ASN1_STRING_get0_data(bytes), (size_t)ASN1_STRING_length(bytes));
    enum error error = sealed.size > 2 * (size_t)HASH_BYTES ? ERROR_NONE : refuse_damaged(jks);
    for (size_t i = 0; error == ERROR_NONE && store->key == NULL && i < 2; i++) {
        if (passwords[i] != NULL)
            error = key_open(sealed, passwords[i], &store->key);
    }
    X509_SIG_free(encrypted);
    return error;
}

/* Adds the next certificate to `certificates`, or with NULL skips it. */
static enum error certificate_read(struct jks *jks, STACK_OF(X509) * certificates)
{
    if (jks->version > 1)
        (void)take_counted(jks, 2);
    struct slice der = take_counted(jks, 4);
    if (certificates == NULL)
        return jks->is_cut ? refuse_damaged(jks) : ERROR_NONE;
    X509 *certificate = d2i_X509(NULL, &der.data, (long)der.size);
    if (certificate == NULL)
        return refuse_damaged(jks);
    if (sk_X509_push(certificates, certificate) > 0)
        return ERROR_NONE;
    X509_free(certificate);
    return ERROR_OUT_OF_MEMORY;
}

static enum error entry_read(struct jks *jks, struct tls_store *store)
{
    uint32_t kind = take_number(jks, 4);
    if (kind != ENTRY_KEY && kind != ENTRY_TRUSTED)
        return refuse_damaged(jks);
    (void)take_counted(jks, 2);
    (void)take(jks, TIME_BYTES);
    if (kind == ENTRY_TRUSTED)
        return certificate_read(jks, jks->wants_key ? NULL : store->certificates);
    struct slice key = take_counted(jks, 4);
    uint32_t count = take_number(jks, 4);
    bool is_tried = jks->wants_key && store->key == NULL && count > 0;
    enum error error = is_tried ? key_read(jks, key, store) : ERROR_NONE;
    jks->has_key = jks->has_key || is_tried;
    for (uint32_t i = 0; error == ERROR_NONE && i < count; i++) {
        bool is_kept = jks->wants_key ? is_tried && store->key != NULL : i == 0;
        error = certificate_read(jks, is_kept ? store->certificates : NULL);
    }
    return error;
}

/* As in Java, the file's integrity is checked only if a password is given. */
static enum error integrity_check(struct jks *jks, struct slice file)
{
    uint8_t expected[HASH_BYTES];
    struct slice covered = slice_from(file.data, file.size - jks->rest.size);
    struct slice found = take(jks, HASH_BYTES);
    if (jks->is_cut)
        return refuse_damaged(jks);
    if (jks->settings->password == NULL)
        return ERROR_NONE;
    if (!hash(jks->settings->password, slice_of("Mighty Aphrodite"), covered, expected))
        return ERROR_OUT_OF_MEMORY;
    if (CRYPTO_memcmp(expected, found.data, HASH_BYTES) == 0)
        return ERROR_NONE;
    return refuse(jks, jks->wants_key ? "ssl.keystore.password is wrong, or the file is damaged"
                                      : "ssl.truststore.password is wrong, or the file is damaged");
}

static enum error keystore_finish(const struct jks *jks, struct tls_store *store)
{
    if (!jks->has_key)
        return refuse(jks, "holds no private key with its certificate");
    if (store->key == NULL && jks->settings->key_password != NULL)
        return refuse(jks, "its key cannot be decrypted: ssl.key.password is wrong");
    if (store->key == NULL)
        return refuse(jks, jks->settings->password == NULL
                               ? "its key is encrypted: set ssl.keystore.password"
                               : "its key has a password of its own: set ssl.key.password");
    store->certificate = sk_X509_shift(store->certificates);
    if (X509_check_private_key(store->certificate, store->key) != 1)
        return refuse(jks, "key mismatch: its certificate is not that of the private key");
    return ERROR_NONE;
}

enum error tls_jks_read(const struct tls_store_settings *settings, struct slice bytes,
                        bool wants_key, struct tls_store *store, struct failure *failure)
{
    struct jks jks = {
        .settings = settings, .failure = failure, .rest = bytes, .wants_key = wants_key};
    if (take_number(&jks, 4) == magic_jceks)
        return refuse(&jks, "JCEKS stores are not read: convert it with keytool -importkeystore "
                            "-srcstoretype JCEKS -deststoretype PKCS12");
    jks.version = take_number(&jks, 4);
    uint32_t count = take_number(&jks, 4);
    if (jks.version != 1 && jks.version != 2)
        return refuse_damaged(&jks);
    store->certificates = sk_X509_new_null();
    enum error error = store->certificates == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < count; i++)
        error = entry_read(&jks, store);
    if (error == ERROR_NONE)
        error = integrity_check(&jks, bytes);
    if (error == ERROR_NONE && wants_key)
        error = keystore_finish(&jks, store);
    else if (error == ERROR_NONE && sk_X509_num(store->certificates) == 0)
        error = refuse(&jks, "holds no certificate that is trusted");
    ERR_clear_error();
    return error;
}
