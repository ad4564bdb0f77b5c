/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes and keys by OpenSSL. */
#include "secure/credential.h"

#include "base/assertion.h"
#include "base/base64.h"
#include "base/typed_text.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>

static const struct {
    enum sasl_mechanism mechanism;
    const char *name;
} mechanisms[] = {
    {SASL_SCRAM_SHA_256, "SCRAM-SHA-256"},
    {SASL_SCRAM_SHA_512, "SCRAM-SHA-512"},
    {SASL_PLAIN, "PLAIN"},
    {SASL_OAUTHBEARER, "OAUTHBEARER"},
    {SASL_GSSAPI, "GSSAPI"},
};

enum { MECHANISMS = sizeof mechanisms / sizeof mechanisms[0] };

bool sasl_mechanism_find(struct slice name, enum sasl_mechanism *ret_mechanism)
{
    for (size_t i = 0; i < MECHANISMS; i++) {
        if (!slice_equals_text(name, mechanisms[i].name))
            continue;
        *ret_mechanism = mechanisms[i].mechanism;
        return true;
    }
    return false;
}

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    for (size_t i = 0; i < MECHANISMS; i++)
        if (mechanisms[i].mechanism == mechanism)
            return mechanisms[i].name;
    return "unknown";
}

/* ---- hashes ---- */

static const EVP_MD *hash_function(enum sasl_mechanism mechanism)
{
    ASSERT(mechanism == SASL_SCRAM_SHA_256 || mechanism == SASL_SCRAM_SHA_512);
    return mechanism == SASL_SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
}

size_t credential_hash_bytes(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 ? 32 : 64;
}

enum error credential_hmac(enum sasl_mechanism mechanism, struct slice key, struct slice message,
                           uint8_t ret_hash[CREDENTIAL_HASH_BYTES_MAX])
{
    const uint8_t *made = HMAC(hash_function(mechanism), key.data, (int)key.size, message.data,
                               message.size, ret_hash, NULL);
    return made == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error credential_hash(enum sasl_mechanism mechanism, struct slice message,
                           uint8_t ret_hash[CREDENTIAL_HASH_BYTES_MAX])
{
    int made =
        EVP_Digest(message.data, message.size, ret_hash, NULL, hash_function(mechanism), NULL);
    return made == 1 ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

void secret_wipe(void *bytes, size_t size)
{
    OPENSSL_cleanse(bytes, size);
}

static void letters_of(uint8_t *bytes, size_t size)
{
    static const char letters[] = "0123456789abcdefghijklmnopqrstuvwxyz"; /* As Kafka's salts. */
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)letters[bytes[i] % 36];
}

enum error random_letters(uint8_t *ret_letters, size_t size)
{
    if (RAND_bytes(ret_letters, (int)size) != 1)
        return ERROR_OUT_OF_MEMORY;
    letters_of(ret_letters, size);
    return ERROR_NONE;
}

/* ---- keys ---- */

enum error credential_fill_keys(struct credential *credential, struct slice salted_password)
{
    enum sasl_mechanism mechanism = credential->mechanism;
    uint8_t client_key[CREDENTIAL_HASH_BYTES_MAX];
    enum error error =
        credential_hmac(mechanism, salted_password, slice_of("Client Key"), client_key);
    if (error == ERROR_NONE)
        error = credential_hash(mechanism, slice_from(client_key, credential_hash_bytes(mechanism)),
                                credential->stored_key);
    if (error == ERROR_NONE)
        error = credential_hmac(mechanism, salted_password, slice_of("Server Key"),
                                credential->server_key);
    secret_wipe(client_key, sizeof client_key);
    return error;
}

/* Kafka's clients take a password's bytes as they are (no SASLprep), and so does this. */
enum error credential_salt_password(const struct credential *credential, struct slice password,
                                    uint8_t ret_salted[CREDENTIAL_HASH_BYTES_MAX])
{
    int made = PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.size, credential->salt,
                                 (int)credential->salt_size, credential->iterations,
                                 hash_function(credential->mechanism),
                                 (int)credential_hash_bytes(credential->mechanism), ret_salted);
    return made == 1 ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

static enum error fill_from_password(struct credential *credential, struct slice password)
{
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX];
    enum error error = credential_salt_password(credential, password, salted);
    if (error == ERROR_NONE)
        error = credential_fill_keys(
            credential, slice_from(salted, credential_hash_bytes(credential->mechanism)));
    secret_wipe(salted, sizeof salted);
    return error;
}

enum error credential_make(enum sasl_mechanism mechanism, struct slice password,
                           struct credential *ret_credential)
{
    *ret_credential = (struct credential){
        .mechanism = mechanism,
        .iterations = CREDENTIAL_ITERATIONS,
        .salt_size = CREDENTIAL_SALT_BYTES,
    };
    enum error error = random_letters(ret_credential->salt, CREDENTIAL_SALT_BYTES);
    return error == ERROR_NONE ? fill_from_password(ret_credential, password) : error;
}

enum error credential_pretend(enum sasl_mechanism mechanism, struct slice secret, struct slice user,
                              struct credential *ret_credential)
{
    *ret_credential = (struct credential){
        .mechanism = mechanism,
        .iterations = CREDENTIAL_ITERATIONS,
        .salt_size = CREDENTIAL_SALT_BYTES,
        .is_pretended = true,
    };
    uint8_t hash[CREDENTIAL_HASH_BYTES_MAX];
    enum error error = credential_hmac(mechanism, secret, user, hash);
    if (error != ERROR_NONE)
        return error;
    letters_of(hash, CREDENTIAL_SALT_BYTES);
    memcpy(ret_credential->salt, hash, CREDENTIAL_SALT_BYTES);
    /* No key hashes to this one, so that no proof can be made for it. */
    error = random_letters(ret_credential->stored_key, CREDENTIAL_HASH_BYTES_MAX);
    return error == ERROR_NONE
               ? random_letters(ret_credential->server_key, CREDENTIAL_HASH_BYTES_MAX)
               : error;
}

enum error credential_check(const struct credential *credential, struct slice password)
{
    struct credential claimed = *credential;
    enum error error = fill_from_password(&claimed, password);
    if (error == ERROR_NONE && CRYPTO_memcmp(claimed.stored_key, credential->stored_key,
                                             credential_hash_bytes(credential->mechanism)) != 0)
        error = ERROR_SASL_AUTHENTICATION_FAILED;
    secret_wipe(&claimed, sizeof claimed);
    return error;
}

/* ---- text ---- */

void credential_format(const struct credential *credential, char ret_text[CREDENTIAL_TEXT_BYTES])
{
    char salt[BASE64_TEXT_BYTES(CREDENTIAL_SALT_BYTES_MAX)];
    char stored_key[BASE64_TEXT_BYTES(CREDENTIAL_HASH_BYTES_MAX)];
    char server_key[BASE64_TEXT_BYTES(CREDENTIAL_HASH_BYTES_MAX)];
    size_t size = credential_hash_bytes(credential->mechanism);
    int written = snprintf(ret_text, CREDENTIAL_TEXT_BYTES,
                           "salt=%s,stored_key=%s,server_key=%s,iterations=%d",
                           base64_encode(slice_from(credential->salt, credential->salt_size), salt),
                           base64_encode(slice_from(credential->stored_key, size), stored_key),
                           base64_encode(slice_from(credential->server_key, size), server_key),
                           credential->iterations);
    ASSERT(written > 0 && written < CREDENTIAL_TEXT_BYTES);
}

/* "name=value", up to the next comma or the end; moves `rest` behind it. */
static bool part_take(struct slice *rest, const char *name, struct slice *ret_value)
{
    size_t name_size = strlen(name);
    if (rest->size < name_size || memcmp(rest->data, name, name_size) != 0)
        return false;
    struct slice value = slice_from(rest->data + name_size, rest->size - name_size);
    const uint8_t *comma = memchr(value.data, ',', value.size);
    size_t behind = value.size;
    if (comma != NULL) {
        value.size = (size_t)(comma - value.data);
        behind = value.size + 1;
    }
    *rest = slice_from(rest->data + name_size + behind, rest->size - name_size - behind);
    *ret_value = value;
    return true;
}

static bool key_parse(enum sasl_mechanism mechanism, struct slice text,
                      uint8_t ret_key[CREDENTIAL_HASH_BYTES_MAX])
{
    size_t size;
    return base64_decode(text, ret_key, CREDENTIAL_HASH_BYTES_MAX, &size) &&
           size == credential_hash_bytes(mechanism);
}

bool credential_parse(enum sasl_mechanism mechanism, struct slice text,
                      struct credential *ret_credential)
{
    struct credential *to = ret_credential;
    *to = (struct credential){.mechanism = mechanism};
    struct slice salt;
    struct slice stored_key;
    struct slice server_key;
    struct slice iterations;
    if (!part_take(&text, "salt=", &salt) || !part_take(&text, "stored_key=", &stored_key) ||
        !part_take(&text, "server_key=", &server_key) ||
        !part_take(&text, "iterations=", &iterations) || text.size != 0 || iterations.size > 9)
        return false;
    for (size_t i = 0; i < iterations.size; i++) {
        if (iterations.data[i] < '0' || iterations.data[i] > '9')
            return false;
        to->iterations = to->iterations * 10 + (iterations.data[i] - '0');
    }
    return to->iterations > 0 && to->iterations <= CREDENTIAL_ITERATIONS_MAX &&
           base64_decode(salt, to->salt, sizeof to->salt, &to->salt_size) &&
           key_parse(mechanism, stored_key, to->stored_key) &&
           key_parse(mechanism, server_key, to->server_key);
}

enum error credential_list_add(struct text *list, struct slice user, struct slice password)
{
    static const enum sasl_mechanism scrams[] = {SASL_SCRAM_SHA_256, SASL_SCRAM_SHA_512};
    for (size_t i = 0; i < sizeof scrams / sizeof scrams[0]; i++) {
        struct credential credential;
        char text[CREDENTIAL_TEXT_BYTES];
        enum error error = credential_make(scrams[i], password, &credential);
        if (error != ERROR_NONE)
            return error;
        credential_format(&credential, text);
        text_add(list, "%s %.*s %s\n", sasl_mechanism_name(scrams[i]), SLICE_PRINT(user), text);
    }
    return list->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

bool credential_list_find(const char *list, enum sasl_mechanism mechanism, struct slice user,
                          struct credential *ret_credential)
{
    struct typed_text reader = typed_text_start(slice_of(list == NULL ? "" : list), TYPED_SETTINGS);
    struct slice line, found = SLICE_NULL;
    while (typed_text_next(&reader, &line)) {
        if (slice_equals_text(typed_word(&line), sasl_mechanism_name(mechanism)) &&
            slice_equals(typed_word(&line), user))
            found = line;
    }
    return !slice_is_null(found) && credential_parse(mechanism, found, ret_credential);
}
