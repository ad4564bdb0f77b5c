/* SPDX-License-Identifier: Apache-2.0 */
/* Signatures: every algorithm, and every way to do without one. */
#include "secure/jws.h"

#include "secure/token_maker.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

static const char claims[] = "{\"sub\":\"ann\"}";

static struct jwks *published(const struct token_key *keys, size_t count)
{
    struct jwks *parsed;
    char *text = token_keys_publish(keys, count);
    assert_int_equal(jwks_parse(slice_of(text), &parsed, NULL), ERROR_NONE);
    free(text);
    return parsed;
}

/* Frees the token. `ret_why` has room for a failure's text. */
static enum error check(char *token, const struct jwks *keys, const char **ret_why)
{
    static struct failure failure;
    struct slice payload = SLICE_EMPTY;
    uint8_t *room = malloc(strlen(token) + 1);
    failure = (struct failure){0};
    enum error error = jws_check(slice_of(token), keys, room, &payload, &failure);
    assert_int_equal(error == ERROR_NONE, slice_equals_text(payload, claims));
    *ret_why = failure.where;
    free(room);
    free(token);
    return error;
}

TEST(every_algorithm_is_checked)
{
    static const char *const algorithms[] = {"RS256", "RS384", "RS512", "PS256", "PS384",
                                             "PS512", "ES256", "ES384", "ES512", "EdDSA"};
    const char *why;
    struct token_key pair[2] = {{.key = NULL}, {.key = NULL}};
    for (size_t i = 0; i < sizeof algorithms / sizeof algorithms[0]; i++) {
        /* An RSA key takes long to make, so RS* and PS* share a pair. */
        for (int k = 0; k < 2; k++) {
            if (i == 0 || algorithms[i][0] == 'E') {
                token_key_done(&pair[k]);
                pair[k] = token_key_make(algorithms[i], "one");
            }
            pair[k].algorithm = algorithms[i];
        }
        struct jwks *keys = published(pair, 1);
        assert_int_equal(check(token_make(&pair[0], NULL, claims), keys, &why), ERROR_NONE);
        assert_int_equal(check(token_make(&pair[1], NULL, claims), keys, &why), ERROR_NOT_FOUND);
        assert_string_equal(why, "the token's signature is wrong");
        char *changed = token_make(&pair[0], NULL, claims);
        char *payload = strchr(changed, '.') + 5;
        *payload = *payload == 'A' ? 'B' : 'A';
        assert_int_equal(check(changed, keys, &why), ERROR_NOT_FOUND);
        jwks_unref(keys);
    }
    token_key_done(&pair[0]);
    token_key_done(&pair[1]);
}

TEST(a_key_is_found_by_its_id_or_tried)
{
    struct token_key pair[] = {token_key_make("ES256", "one"), token_key_make("ES256", "two")};
    struct jwks *keys = published(pair, 2);
    const char *why;
    assert_int_equal(check(token_make(&pair[1], NULL, claims), keys, &why), ERROR_NONE);
    assert_int_equal(check(token_make(&pair[1], "{\"alg\":\"ES256\"}", claims), keys, &why),
                     ERROR_NONE);
    pair[1].id = "three";
    assert_int_equal(check(token_make(&pair[1], NULL, claims), keys, &why), ERROR_NOT_FOUND);
    jwks_unref(keys);
    token_key_done(&pair[0]);
    token_key_done(&pair[1]);
}

/* The signature is right each time: what the header says is not. */
TEST(the_header_does_not_choose_freely)
{
    static const struct {
        const char *header;
        enum error expected;
    } cases[] = {
        {"{\"alg\":\"RS256\",\"kid\":\"k\"}", ERROR_NONE},
        {"{\"alg\":\"none\"}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"alg\":\"None\",\"kid\":\"k\"}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"alg\":\"HS256\",\"kid\":\"k\"}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"alg\":\"\"}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"alg\":[\"RS256\"]}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"kid\":\"k\"}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"alg\":\"RS256\",\"crit\":[\"b64\"],\"b64\":false}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"{\"alg\":\"PS256\",\"kid\":\"k\"}", ERROR_NOT_FOUND},
        {"{\"alg\":\"ES256\",\"kid\":\"k\"}", ERROR_NOT_FOUND},
        {"{\"alg\":\"RS256\",\"kid\":7}", ERROR_SASL_AUTHENTICATION_FAILED},
        {"[]", ERROR_SASL_AUTHENTICATION_FAILED},
    };
    struct token_key key = token_key_make("RS256", "k");
    struct jwks *keys = published(&key, 1);
    const char *why;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(check(token_make(&key, cases[i].header, claims), keys, &why),
                         cases[i].expected);
    jwks_unref(keys);
    token_key_done(&key);
}

TEST(what_is_no_token_is_refused)
{
    struct token_key key = token_key_make("ES256", "k");
    struct jwks *keys = published(&key, 1);
    const char *why;
    static const char *const texts[] = {
        "", ".", "..", "...", "a.b.c", "eyJhbGciOiJub25lIn0.e30.", "a.b.c.d.e"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_int_equal(check(strdup(texts[i]), keys, &why), ERROR_SASL_AUTHENTICATION_FAILED);
    char *token = token_make(&key, NULL, claims);
    *strrchr(token, '.') = '\0';
    assert_int_equal(check(token, keys, &why), ERROR_SASL_AUTHENTICATION_FAILED);
    token = token_make(&key, NULL, claims);
    strrchr(token, '.')[1] = '\0';
    assert_int_equal(check(token, keys, &why), ERROR_NOT_FOUND);
    jwks_unref(keys);
    token_key_done(&key);
}

TEST(a_token_cannot_name_its_own_keys)
{
    struct token_key ours = token_key_make("ES256", "k");
    struct token_key forged = token_key_make("ES256", "forged");
    struct jwks *keys = published(&ours, 1);
    char *set = token_keys_publish(&forged, 1);
    FILE *file = tmpfile();
    assert_non_null(file);
    assert_true(fputs(set, file) >= 0 && fflush(file) == 0);
    const char *key = strchr(set, '[') + 1;
    char header[1024];
    (void)snprintf(
        header, sizeof header,
        "{\"alg\":\"ES256\",\"kid\":\"forged\",\"jku\":\"file:///dev/fd/%d\",\"jwk\":%.*s}",
        fileno(file), (int)(strrchr(set, ']') - key), key);
    const char *why;
    assert_int_equal(check(token_make(&forged, header, claims), keys, &why), ERROR_NOT_FOUND);
    (void)fclose(file);
    free(set);
    jwks_unref(keys);
    token_key_done(&forged);
    token_key_done(&ours);
}
