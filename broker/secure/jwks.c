/* SPDX-License-Identifier: Apache-2.0 */
/* From JSON to OpenSSL's keys (RFC 7518, section 6; RFC 8037). */
#include "secure/jwks.h"

#include "base/assertion.h"
#include "base/base64.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "schema/json_document.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#define NO_SET "is no JSON Web Key Set: "

enum { ED25519_BYTES = 32, COORDINATE_BYTES_MAX = 66, UNCOMPRESSED = 4 }; /* Begins a point. */

/* The bytes of a member in base64url; 0: it has none, or more than `size_max`. Some providers
 * publish padding or plain base64, against RFC 7518; Apache Kafka takes both. */
static size_t bytes_read(const struct jvalue *key, const char *name, uint8_t *ret_bytes,
                         size_t size_max)
{
    char text[BASE64_TEXT_BYTES(JWK_RSA_BYTES_MAX)];
    size_t size = 0;
    if (!json_text(jvalue_get(key, name), text, sizeof text))
        return 0;
    size_t length = strlen(text);
    while (length > 0 && text[length - 1] == '=')
        length--;
    for (size_t i = 0; i < length; i++) {
        if (text[i] == '+' || text[i] == '/')
            text[i] = text[i] == '+' ? '-' : '_';
    }
    return base64url_decode(slice_from(text, length), ret_bytes, size_max, &size) ? size : 0;
}

/* Exactly `size` bytes. Providers written in Java may drop leading zeros, or add one for the sign.
 */
static bool coordinate_read(const struct jvalue *key, const char *name, uint8_t *ret_bytes,
                            size_t size)
{
    uint8_t bytes[COORDINATE_BYTES_MAX + 1];
    size_t got = bytes_read(key, name, bytes, size + 1);
    if (got == 0 || (got > size && bytes[0] != 0))
        return false;
    size_t kept = got > size ? size : got;
    memset(ret_bytes, 0, size - kept);
    memcpy(ret_bytes + size - kept, bytes + got - kept, kept);
    return true;
}

static EVP_PKEY *key_make(const char *type, OSSL_PARAM_BLD *builder)
{
    EVP_PKEY *key = NULL;
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (parameters == NULL || context == NULL || EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters) != 1)
        key = NULL;
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    return key;
}

static EVP_PKEY *rsa_read(const struct jvalue *value)
{
    uint8_t modulus[JWK_RSA_BYTES_MAX], exponent[sizeof(uint64_t)];
    size_t modulus_size = bytes_read(value, "n", modulus, sizeof modulus);
    size_t exponent_size = bytes_read(value, "e", exponent, sizeof exponent);
    if (modulus_size == 0 || exponent_size == 0)
        return NULL;
    EVP_PKEY *key = NULL;
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    BIGNUM *n = BN_bin2bn(modulus, (int)modulus_size, NULL);
    BIGNUM *e = BN_bin2bn(exponent, (int)exponent_size, NULL);
    if (builder != NULL && n != NULL && e != NULL &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) == 1)
        key = key_make("RSA", builder);
    OSSL_PARAM_BLD_free(builder);
    BN_free(n);
    BN_free(e);
    if (key != NULL && EVP_PKEY_get_bits(key) < JWK_RSA_BITS_MIN) {
        EVP_PKEY_free(key);
        return NULL;
    }
    return key;
}

/* OpenSSL refuses a point that is not on its curve. */
static EVP_PKEY *ec_read(const struct jvalue *value, const struct jvalue *curve)
{
    static const struct {
        const char *name;
        size_t coordinate_bytes;
    } curves[] = {{"P-256", 32}, {"P-384", 48}, {"P-521", COORDINATE_BYTES_MAX}};
    uint8_t point[1 + 2 * COORDINATE_BYTES_MAX] = {UNCOMPRESSED};
    for (size_t i = 0; i < sizeof curves / sizeof curves[0]; i++) {
        size_t size = curves[i].coordinate_bytes;
        if (!jvalue_is_text(curve, curves[i].name))
            continue;
        if (!coordinate_read(value, "x", point + 1, size) ||
            !coordinate_read(value, "y", point + 1 + size, size))
            return NULL;
        EVP_PKEY *key = NULL;
        OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
        if (builder != NULL &&
            OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curves[i].name,
                                            0) == 1 &&
            OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point,
                                             1 + 2 * size) == 1)
            key = key_make("EC", builder);
        OSSL_PARAM_BLD_free(builder);
        return key;
    }
    return NULL;
}

static EVP_PKEY *ed25519_read(const struct jvalue *value, const struct jvalue *curve)
{
    uint8_t bytes[ED25519_BYTES];
    if (!jvalue_is_text(curve, "Ed25519") ||
        bytes_read(value, "x", bytes, sizeof bytes) != sizeof bytes)
        return NULL;
    return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, bytes, sizeof bytes);
}

/* "" when the member is not there. False: it is no text, or too long. */
static bool text_read(const struct jvalue *value, const char *name, char *ret_text, size_t size)
{
    const struct jvalue *member = jvalue_get(value, name);
    *ret_text = '\0';
    return member == NULL || json_text(member, ret_text, size);
}

/* False: it is of no use here. */
static bool key_read(const struct jvalue *value, struct jwk *ret_key)
{
    const struct jvalue *type = jvalue_get(value, "kty"), *use = jvalue_get(value, "use");
    const struct jvalue *curve = jvalue_get(value, "crv");
    if ((use != NULL && !jvalue_is_text(use, "sig")) ||
        !text_read(value, "kid", ret_key->id, sizeof ret_key->id) ||
        !text_read(value, "alg", ret_key->algorithm, sizeof ret_key->algorithm))
        return false;
    if (jvalue_is_text(type, "RSA"))
        ret_key->key = rsa_read(value);
    else if (jvalue_is_text(type, "EC"))
        ret_key->key = ec_read(value, curve);
    else if (jvalue_is_text(type, "OKP"))
        ret_key->key = ed25519_read(value, curve);
    ERR_clear_error();
    return ret_key->key != NULL;
}

static enum error keys_read(const struct jvalue *list, struct jwks **ret_keys,
                            struct failure *failure)
{
    if (!jvalue_is(list, JVALUE_ARRAY))
        return failure_because(failure, ERROR_INVALID_CONFIG, NO_SET "it has no array \"keys\"");
    size_t count = jvalue_length(list) < JWKS_KEYS_MAX ? jvalue_length(list) : JWKS_KEYS_MAX;
    struct jwks *keys = memory_allocate(sizeof *keys + count * sizeof keys->keys[0]);
    if (keys == NULL)
        return ERROR_OUT_OF_MEMORY;
    atomic_init(&keys->references, 1);
    for (size_t i = 0; i < count; i++)
        keys->count += key_read(jvalue_at(list, i), &keys->keys[keys->count]);
    if (keys->count == 0) {
        jwks_unref(keys);
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "has no key for signatures: it needs kty RSA with n of 2048 bits "
                               "and e, EC with crv, x and y, or OKP with crv Ed25519 and x");
    }
    *ret_keys = keys;
    return ERROR_NONE;
}

enum error jwks_parse(struct slice text, struct jwks **ret_keys, struct failure *failure)
{
    struct arena arena;
    struct json_document set;
    if (typed_has_nul(text))
        return failure_because(failure, ERROR_INVALID_CONFIG, NO_SET TYPED_NUL_PROBLEM);
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    enum error error = json_document_parse(typed_without_mark(text), &arena, &set);
    if (error == ERROR_MALFORMED)
        error = failure_because(failure, ERROR_INVALID_CONFIG, NO_SET "%s", set.problem.reason);
    else if (error == ERROR_NONE)
        error = keys_read(jvalue_get(set.root, "keys"), ret_keys, failure);
    arena_done(&arena);
    return error;
}

struct jwks *jwks_ref(struct jwks *keys)
{
    (void)atomic_fetch_add(&keys->references, 1);
    return keys;
}

void jwks_unref(struct jwks *keys)
{
    if (keys == NULL || atomic_fetch_sub(&keys->references, 1) != 1)
        return;
    for (uint32_t i = 0; i < keys->count; i++)
        EVP_PKEY_free(keys->keys[i].key);
    memory_free(keys);
}
