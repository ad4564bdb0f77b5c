/* SPDX-License-Identifier: Apache-2.0 */
/* Which keys of a provider's set are taken. */
#include "secure/jwks.h"

#include "secure/token_maker.h"
#include "tests/test.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

TEST(every_kind_of_key_is_read)
{
    static const char *const algorithms[] = {"RS256", "ES256", "ES384", "ES512", "EdDSA"};
    enum { COUNT = sizeof algorithms / sizeof algorithms[0] };
    struct token_key made[COUNT];
    struct jwks *keys;
    for (size_t i = 0; i < COUNT; i++)
        made[i] = token_key_make(algorithms[i], algorithms[i]);
    char *text = token_keys_publish(made, COUNT);
    assert_int_equal(jwks_parse(slice_of(text), &keys, NULL), ERROR_NONE);
    assert_int_equal(keys->count, COUNT);
    for (size_t i = 0; i < COUNT; i++) {
        assert_string_equal(keys->keys[i].id, algorithms[i]);
        assert_int_equal(EVP_PKEY_eq(keys->keys[i].key, made[i].key), 1);
        token_key_done(&made[i]);
    }
    jwks_unref(jwks_ref(keys));
    jwks_unref(keys);
    free(text);
}

/* The point is on the curve but for its last byte, the modulus has 2048 bits but for its last byte.
 */
TEST(keys_of_no_use_are_passed_over)
{
    struct token_key good = token_key_make("ES256", "good");
    char *one = token_keys_publish(&good, 1);
    char *object = strchr(one, '[') + 1;
    *strrchr(one, ']') = '\0';
    char *off_curve = strdup(object);
    char *x = strstr(off_curve, "\"x\":\"") + 5;
    *x = *x == 'A' ? 'B' : 'A';
    const char *const others[] = {
        off_curve,
        "7",
        "{}",
        "{\"kty\":\"oct\",\"k\":\"c2VjcmV0\",\"kid\":\"good\"}",
        "{\"kty\":\"RSA\",\"n\":\"v_-A\",\"e\":\"AQAB\"}",
        "{\"kty\":\"RSA\",\"n\":\"\",\"e\":\"AQAB\"}",
        "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AA\",\"y\":\"AA\"}",
        "{\"kty\":\"EC\",\"crv\":\"secp256k1\",\"x\":\"AA\",\"y\":\"AA\"}",
        "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"AA\"}",
    };
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        char text[2000];
        struct jwks *keys;
        struct failure failure = {0};
        (void)snprintf(text, sizeof text, "{\"keys\":[%s]}", others[i]);
        assert_int_equal(jwks_parse(slice_of(text), &keys, &failure), ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, "has no key for signatures"));
        (void)snprintf(text, sizeof text, "{\"keys\":[%s,%s]}", others[i], object);
        assert_int_equal(jwks_parse(slice_of(text), &keys, NULL), ERROR_NONE);
        assert_int_equal(keys->count, 1);
        assert_int_equal(EVP_PKEY_eq(keys->keys[0].key, good.key), 1);
        jwks_unref(keys);
    }
    free(off_curve);
    free(one);
    token_key_done(&good);
}

/* One key: as RFC 7518 wants it, in padded base64, without x's leading zero, with a sign byte. */
TEST(numbers_are_read_as_providers_write_them)
{
    static const char *const spellings[][2] = {
        {"ANxMcAr8Du5cxfD5IBhIs9UW4Mhpejc2sXD4kaUuEt4",
         "j_2bAggHczDD-imfafq4yqpYRUhQYKT3T511jke3_JY"},
        {"ANxMcAr8Du5cxfD5IBhIs9UW4Mhpejc2sXD4kaUuEt4=",
         "j/2bAggHczDD+imfafq4yqpYRUhQYKT3T511jke3/JY="},
        {"3ExwCvwO7lzF8PkgGEiz1RbgyGl6NzaxcPiRpS4S3g",
         "j_2bAggHczDD-imfafq4yqpYRUhQYKT3T511jke3_JY"},
        {"ANxMcAr8Du5cxfD5IBhIs9UW4Mhpejc2sXD4kaUuEt4",
         "AI_9mwIIB3Mww_opn2n6uMqqWEVIUGCk90-ddY5Ht_yW"},
    };
    struct jwks *first = NULL;
    for (size_t i = 0; i < sizeof spellings / sizeof spellings[0]; i++) {
        char text[300];
        struct jwks *keys;
        (void)snprintf(text, sizeof text,
                       "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"%s\",\"y\":\"%s\"}]}",
                       spellings[i][0], spellings[i][1]);
        assert_int_equal(jwks_parse(slice_of(text), &keys, NULL), ERROR_NONE);
        first = first == NULL ? jwks_ref(keys) : first;
        assert_int_equal(EVP_PKEY_eq(keys->keys[0].key, first->keys[0].key), 1);
        jwks_unref(keys);
    }
    jwks_unref(first);
}

TEST(anything_else_is_no_set)
{
    static const char *const texts[] = {"", "{}", "[]", "{\"keys\":{}}", "{\"keys\":[}", "<html>"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct jwks *keys;
        struct failure failure = {0};
        assert_int_equal(jwks_parse(slice_of(texts[i]), &keys, &failure), ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, "is no JSON Web Key Set: "));
        assert_null(strstr(failure.where, "near '"));
    }
}
