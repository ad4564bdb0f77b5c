/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of SCRAM (RFC 5802). Passwords are not normalised, as in Kafka. */
#include "base/base64.h"
#include "login/sasl.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

/* A broker's count costs the client time: this many take about a second. */
enum { NONCE_BYTES = 32, ITERATIONS_MAX = 1 << 20 };

struct scram {
    struct sasl *sasl;
    char nonce[NONCE_BYTES + 1];
    struct text said; /* RFC 5802's AuthMessage. */
    struct login_salt salt;
    struct credential credential; /* Only the mechanism and the keys. */
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX], proof[CREDENTIAL_HASH_BYTES_MAX];
    uint8_t signature[CREDENTIAL_HASH_BYTES_MAX], expected[CREDENTIAL_HASH_BYTES_MAX];
};

static enum error refuse(const struct scram *scram, const char *why)
{
    return failure_because(scram->sasl->conversation->failure, ERROR_SASL_AUTHENTICATION_FAILED,
                           "%s", why);
}

static enum error no_memory(const struct scram *scram)
{
    return failure_at(scram->sasl->conversation->failure, ERROR_OUT_OF_MEMORY, "SCRAM");
}

/* Takes "NAME=VALUE," off the message. Null: another attribute is next. */
static struct slice attribute_take(struct slice *rest, char name)
{
    if (rest->size < 2 || rest->data[0] != (uint8_t)name || rest->data[1] != '=')
        return SLICE_NULL;
    const uint8_t *comma = memchr(rest->data, ',', rest->size);
    size_t size = comma == NULL ? rest->size : (size_t)(comma - rest->data);
    struct slice value = slice_from(rest->data + 2, size - 2);
    size += comma != NULL;
    *rest = slice_from(rest->data + size, rest->size - size);
    return value;
}

static enum error first_send(struct scram *scram, struct slice *ret_challenge)
{
    const struct login *login = scram->sasl->login;
    struct text message = {0};
    if (random_letters((uint8_t *)scram->nonce, NONCE_BYTES) != ERROR_NONE)
        return no_memory(scram);
    text_add(&scram->said, "n=");
    for (const char *at = login_value(login, "sasl.username"); *at != '\0'; at++) {
        if (*at == ',' || *at == '=')
            text_add(&scram->said, "=%02X", (unsigned)*at);
        else
            text_add_bytes(&scram->said, at, 1);
    }
    text_add(&scram->said, ",r=%s%s", scram->nonce,
             login_value_is(login, "sasl.scram.tokenauth", "true") ? ",tokenauth=true" : "");
    if (scram->said.failed)
        return no_memory(scram);
    text_add(&message, "n,,%s", scram->said.bytes);
    return sasl_step_text(scram->sasl, &message, ret_challenge);
}

static enum error challenge_read(struct scram *scram, struct slice challenge,
                                 struct slice *ret_nonce)
{
    struct login_salt *asked = &scram->salt;
    struct slice nonce = attribute_take(&challenge, 'r');
    struct slice salt = attribute_take(&challenge, 's');
    struct slice count = attribute_take(&challenge, 'i');
    bool is_valid = nonce.size > NONCE_BYTES && salt.size > 0 && count.size > 0 &&
                    memcmp(nonce.data, scram->nonce, NONCE_BYTES) == 0 &&
                    base64_decode(salt, asked->bytes, sizeof asked->bytes, &asked->size);
    for (size_t i = 0; is_valid && i < count.size && asked->iterations <= ITERATIONS_MAX; i++) {
        is_valid = count.data[i] >= '0' && count.data[i] <= '9';
        asked->iterations = asked->iterations * 10 + (count.data[i] - '0');
    }
    if (!is_valid)
        return refuse(scram, "its SCRAM challenge is invalid");
    if (asked->iterations < CREDENTIAL_ITERATIONS_MIN)
        return refuse(scram, "it asks for too few SCRAM iterations: 4096 is the least");
    if (asked->iterations > ITERATIONS_MAX)
        return refuse(scram, "it asks for too many SCRAM iterations: 1048576 is the most");
    *ret_nonce = nonce;
    return ERROR_NONE;
}

/* All brokers of a cluster have the same salt, so the work is done once. */
static bool password_salt(struct scram *scram)
{
    struct login *login = scram->sasl->login;
    const struct login_salt *wanted = &scram->salt, *kept = &login->salt;
    const char *password = login_value(login, "sasl.password");
    const EVP_MD *hash =
        scram->credential.mechanism == SASL_SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
    bool is_made = true;
    (void)pthread_mutex_lock(&login->mutex);
    if (kept->iterations != wanted->iterations ||
        !slice_equals(slice_from(kept->bytes, kept->size),
                      slice_from(wanted->bytes, wanted->size))) {
        is_made =
            PKCS5_PBKDF2_HMAC(password, (int)strlen(password), wanted->bytes, (int)wanted->size,
                              wanted->iterations, hash, EVP_MD_get_size(hash), login->salted) == 1;
        login->salt = is_made ? *wanted : (struct login_salt){0};
    }
    memcpy(scram->salted, login->salted, sizeof scram->salted);
    (void)pthread_mutex_unlock(&login->mutex);
    return is_made;
}

static bool proof_make(struct scram *scram)
{
    struct credential *credential = &scram->credential;
    enum sasl_mechanism mechanism = credential->mechanism;
    size_t size = credential_hash_bytes(mechanism);
    struct slice salted = slice_from(scram->salted, size);
    struct slice said = slice_from(scram->said.bytes, scram->said.size);
    if (scram->said.failed || !password_salt(scram) ||
        credential_fill_keys(credential, salted) != ERROR_NONE ||
        credential_hmac(mechanism, salted, slice_of("Client Key"), scram->proof) != ERROR_NONE ||
        credential_hmac(mechanism, slice_from(credential->stored_key, size), said,
                        scram->signature) != ERROR_NONE ||
        credential_hmac(mechanism, slice_from(credential->server_key, size), said,
                        scram->expected) != ERROR_NONE)
        return false;
    for (size_t i = 0; i < size; i++)
        scram->proof[i] ^= scram->signature[i];
    return true;
}

static enum error exchange(struct scram *scram)
{
    struct slice challenge = SLICE_NULL, nonce = SLICE_NULL, verifier = SLICE_NULL;
    struct text message = {0};
    char encoded[BASE64_TEXT_BYTES(CREDENTIAL_HASH_BYTES_MAX)];
    size_t size = credential_hash_bytes(scram->credential.mechanism);
    enum error error = first_send(scram, &challenge);
    if (error == ERROR_NONE)
        error = challenge_read(scram, challenge, &nonce);
    if (error != ERROR_NONE)
        return error;
    text_add(&scram->said, ",%.*s,c=biws,r=%.*s", SLICE_PRINT(challenge), SLICE_PRINT(nonce));
    if (!proof_make(scram))
        return no_memory(scram);
    text_add(&message, "c=biws,r=%.*s,p=%s", SLICE_PRINT(nonce),
             base64_encode(slice_from(scram->proof, size), encoded));
    error = sasl_step_text(scram->sasl, &message, &verifier);
    if (error != ERROR_NONE)
        return error;
    if (!slice_is_null(attribute_take(&verifier, 'e')))
        return refuse(scram, "the SCRAM login was refused: check the user and the password");
    struct slice shown = attribute_take(&verifier, 'v');
    (void)base64_encode(slice_from(scram->expected, size), encoded);
    if (shown.size != strlen(encoded) || CRYPTO_memcmp(shown.data, encoded, shown.size) != 0)
        return refuse(scram, "it did not prove that it knows the user");
    return ERROR_NONE;
}

enum error scram_client_log_in(struct sasl *sasl)
{
    struct scram scram = {.sasl = sasl};
    (void)sasl_mechanism_find(slice_of(sasl->login->mechanism_name), &scram.credential.mechanism);
    enum error error = exchange(&scram);
    text_done(&scram.said);
    secret_wipe(&scram, sizeof scram);
    return error;
}
