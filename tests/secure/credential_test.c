/* SPDX-License-Identifier: Apache-2.0 */
/* What is kept of a password, checked against the example of RFC 7677. */
#include "secure/credential.h"

#include "base/base64.h"
#include "tests/test.h"

static struct credential pencil(void)
{
    struct credential credential = {.mechanism = SASL_SCRAM_SHA_256, .iterations = 4096};
    assert_true(base64_decode(slice_of("W22ZaJ0SNY7soEsUEjb6gQ=="), credential.salt,
                              sizeof credential.salt, &credential.salt_size));
    return credential;
}

/* RFC 7677, section 3: the server's signature of that exchange. */
TEST(keys_are_those_of_the_standard)
{
    struct credential credential = pencil();
    uint8_t salted[32];
    size_t size;
    /* PBKDF2-HMAC-SHA-256 of "pencil", made with Python's hashlib. */
    assert_true(base64_decode(slice_of("xKSVEDI6tPlSysH6mUQZOeeOp01r6B3fcJbodRPcYV0="), salted,
                              sizeof salted, &size));
    assert_int_equal(credential_fill_keys(&credential, slice_from(salted, size)), ERROR_NONE);
    static const char said[] =
        "n=user,r=rOprNGfwEbeRWgbNEkqO,"
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,"
        "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    uint8_t signature[CREDENTIAL_HASH_BYTES_MAX];
    char text[BASE64_TEXT_BYTES(32)];
    assert_int_equal(credential_hmac(SASL_SCRAM_SHA_256, slice_from(credential.server_key, 32),
                                     slice_of(said), signature),
                     ERROR_NONE);
    assert_string_equal(base64_encode(slice_from(signature, 32), text),
                        "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_int_equal(credential_check(&credential, slice_of("pencil")), ERROR_NONE);
    assert_int_equal(credential_check(&credential, slice_of("pencil2")),
                     ERROR_SASL_AUTHENTICATION_FAILED);
}

TEST(text_brings_back_what_was_kept)
{
    for (int i = SASL_SCRAM_SHA_256; i <= SASL_SCRAM_SHA_512; i++) {
        enum sasl_mechanism mechanism = (enum sasl_mechanism)i;
        struct credential made;
        struct credential read;
        char text[CREDENTIAL_TEXT_BYTES];
        assert_int_equal(credential_make(mechanism, slice_of("secret"), &made), ERROR_NONE);
        credential_format(&made, text);
        assert_null(strstr(text, "secret"));
        assert_true(credential_parse(mechanism, slice_of(text), &read));
        assert_int_equal(credential_check(&read, slice_of("secret")), ERROR_NONE);
        /* Cut anywhere it is refused, but for the last digits of the iterations. */
        for (size_t size = 0; size < strlen(text) - 3; size++)
            assert_false(credential_parse(mechanism, slice_from(text, size), &read));
        enum sasl_mechanism other =
            mechanism == SASL_SCRAM_SHA_256 ? SASL_SCRAM_SHA_512 : SASL_SCRAM_SHA_256;
        assert_false(credential_parse(other, slice_of(text), &read));
    }
}

/* Nobody can tell by the salt that there is no such user. */
TEST(a_pretended_one_stays_the_same)
{
    struct credential first;
    struct credential again;
    struct credential other;
    struct slice secret = slice_of("of the node");
    assert_int_equal(credential_pretend(SASL_SCRAM_SHA_256, secret, slice_of("ann"), &first),
                     ERROR_NONE);
    assert_int_equal(credential_pretend(SASL_SCRAM_SHA_256, secret, slice_of("ann"), &again),
                     ERROR_NONE);
    assert_int_equal(credential_pretend(SASL_SCRAM_SHA_256, secret, slice_of("bob"), &other),
                     ERROR_NONE);
    assert_int_equal(first.salt_size, CREDENTIAL_SALT_BYTES);
    assert_memory_equal(first.salt, again.salt, first.salt_size);
    assert_memory_not_equal(first.salt, other.salt, first.salt_size);
    assert_int_equal(credential_check(&first, slice_of("secret")),
                     ERROR_SASL_AUTHENTICATION_FAILED);
}

TEST(mechanisms_have_names)
{
    enum sasl_mechanism mechanism;
    for (int i = SASL_SCRAM_SHA_256; i <= SASL_MECHANISM_LAST; i++) {
        assert_true(
            sasl_mechanism_find(slice_of(sasl_mechanism_name((enum sasl_mechanism)i)), &mechanism));
        assert_int_equal(mechanism, i);
    }
    assert_false(sasl_mechanism_find(slice_of("DIGEST-MD5"), &mechanism));
    assert_false(sasl_mechanism_find(SLICE_NULL, &mechanism));
}
