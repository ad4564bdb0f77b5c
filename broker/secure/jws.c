/* SPDX-License-Identifier: Apache-2.0 */
/* Signatures by OpenSSL (RFC 7518, section 3; RFC 8037). */
#include "secure/jws.h"

#include "base/base64.h"
#include "schema/json_document.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

enum { EC_SIGNATURE_BYTES_MAX = 160 };       /* As OpenSSL wants it. */
enum { HEADER_ARENA_BYTES_MAX = 512 << 10 }; /* A header is parsed before any login. */

/* "none", and HS*, whose key would be a secret that both sides know, have no row. */
static const struct algorithm {
    const char *name;
    const char *key_type;
    const char *digest;
    int key_bits; /* 0: any. */
    bool is_pss;
} algorithms[] = {
    {"RS256", "RSA", "SHA256", 0, false},  {"RS384", "RSA", "SHA384", 0, false},
    {"RS512", "RSA", "SHA512", 0, false},  {"PS256", "RSA", "SHA256", 0, true},
    {"PS384", "RSA", "SHA384", 0, true},   {"PS512", "RSA", "SHA512", 0, true},
    {"ES256", "EC", "SHA256", 256, false}, {"ES384", "EC", "SHA384", 384, false},
    {"ES512", "EC", "SHA512", 521, false}, {"EdDSA", "ED25519", NULL, 0, false},
};

struct signature {
    const struct algorithm *algorithm;
    char key_id[JWK_ID_BYTES]; /* "": not said. */
    struct slice message;      /* HEADER.PAYLOAD */
    uint8_t bytes[JWK_RSA_BYTES_MAX];
    size_t size;
};

static enum error refuse(struct failure *failure, const char *why)
{
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED, "%s", why);
}

static bool part_take(struct slice *rest, struct slice *ret_part)
{
    const uint8_t *dot = memchr(rest->data, '.', rest->size);
    if (dot == NULL)
        return false;
    *ret_part = slice_from(rest->data, (size_t)(dot - rest->data));
    *rest = slice_from(dot + 1, rest->size - ret_part->size - 1);
    return true;
}

static enum error header_check(const struct jvalue *header, struct signature *signature,
                               struct failure *failure)
{
    const struct jvalue *name = jvalue_get(header, "alg"), *key_id = jvalue_get(header, "kid");
    if (name == NULL)
        return refuse(failure, "the token's header is not readable");
    for (size_t i = 0; i < sizeof algorithms / sizeof algorithms[0]; i++) {
        if (jvalue_is_text(name, algorithms[i].name))
            signature->algorithm = &algorithms[i];
    }
    if (signature->algorithm == NULL)
        return refuse(failure, "the token is not signed by an algorithm with a public key");
    if (jvalue_get(header, "crit") != NULL)
        return refuse(failure, "the token wants an extension that is not known here");
    if (key_id != NULL && !json_text(key_id, signature->key_id, sizeof signature->key_id))
        return refuse(failure, "the id of the token's key is too long");
    return ERROR_NONE;
}

static enum error header_read(struct slice text, struct signature *signature,
                              struct failure *failure)
{
    struct arena arena;
    struct json_document header;
    arena_init(&arena, HEADER_ARENA_BYTES_MAX);
    enum error error = json_document_parse(text, &arena, &header);
    if (error != ERROR_OUT_OF_MEMORY)
        error = header_check(header.root, signature, failure);
    arena_done(&arena);
    return error;
}

static bool fits(const struct jwk *key, const struct signature *signature)
{
    const struct algorithm *algorithm = signature->algorithm;
    return (signature->key_id[0] == '\0' || strcmp(signature->key_id, key->id) == 0) &&
           (key->algorithm[0] == '\0' || strcmp(key->algorithm, algorithm->name) == 0) &&
           EVP_PKEY_is_a(key->key, algorithm->key_type) == 1 &&
           (algorithm->key_bits == 0 || algorithm->key_bits == EVP_PKEY_get_bits(key->key));
}

/* Two numbers of the same size, one behind the other, become what OpenSSL reads. 0: they are not.
 */
static size_t ec_signature_convert(const struct signature *signature,
                                   uint8_t ret_bytes[EC_SIGNATURE_BYTES_MAX])
{
    int half = (signature->algorithm->key_bits + 7) / 8;
    if (signature->size != 2 * (size_t)half)
        return 0;
    int size = 0;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature->bytes, half, NULL);
    BIGNUM *s = BN_bin2bn(signature->bytes + half, half, NULL);
    if (pair != NULL && r != NULL && s != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
        r = s = NULL; /* They are the pair's. */
        if (i2d_ECDSA_SIG(pair, NULL) <= EC_SIGNATURE_BYTES_MAX)
            size = i2d_ECDSA_SIG(pair, &ret_bytes);
    }
    ECDSA_SIG_free(pair);
    BN_free(r);
    BN_free(s);
    return size > 0 ? (size_t)size : 0;
}

static bool is_of(const struct signature *signature, EVP_PKEY *key)
{
    const struct algorithm *algorithm = signature->algorithm;
    uint8_t converted[EC_SIGNATURE_BYTES_MAX];
    const uint8_t *bytes = signature->bytes;
    size_t size = signature->size;
    if (algorithm->key_bits != 0) {
        size = ec_signature_convert(signature, converted);
        bytes = converted;
    }
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    bool is_valid =
        size > 0 && context != NULL &&
        EVP_DigestVerifyInit_ex(context, &options, algorithm->digest, NULL, NULL, key, NULL) == 1 &&
        (!algorithm->is_pss ||
         (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
          EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1)) &&
        EVP_DigestVerify(context, bytes, size, signature->message.data, signature->message.size) ==
            1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_valid;
}

enum error jws_check(struct slice token, const struct jwks *keys, uint8_t *room,
                     struct slice *ret_payload, struct failure *failure)
{
    struct signature signature = {.message = token};
    struct slice header, payload, rest = token;
    size_t size;
    if (!part_take(&rest, &header) || !part_take(&rest, &payload) ||
        !base64url_decode(rest, signature.bytes, sizeof signature.bytes, &signature.size) ||
        !base64url_decode(header, room, token.size, &size))
        return refuse(failure, "the token is no signed one: HEADER.PAYLOAD.SIGNATURE");
    signature.message.size -= rest.size + 1;
    enum error error = header_read(slice_from(room, size), &signature, failure);
    if (error != ERROR_NONE)
        return error;
    bool is_known = false, is_signed = false;
    for (uint32_t i = 0; i < keys->count && !is_signed; i++) {
        if (!fits(&keys->keys[i], &signature))
            continue;
        is_known = true;
        is_signed = is_of(&signature, keys->keys[i].key);
    }
    if (!is_known)
        return failure_because(failure, ERROR_NOT_FOUND,
                               "the provider lists no key like that of the token (kid %.64s, %s): "
                               "is it from another provider or realm?",
                               signature.key_id[0] == '\0' ? "missing" : signature.key_id,
                               signature.algorithm->name);
    if (!is_signed) /* A new key may have the id of an old one, or none. */
        return failure_because(failure, ERROR_NOT_FOUND, "the token's signature is wrong");
    if (!base64url_decode(payload, room, token.size, &size))
        return refuse(failure, "the token's payload is not readable");
    *ret_payload = slice_from(room, size);
    return ERROR_NONE;
}
