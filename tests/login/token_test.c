/* SPDX-License-Identifier: Apache-2.0 */
/* The forms in which programs print a token, and the claims of unsecured ones. */
#include "base/base64.h"
#include "login/token.h"
#include "tests/test.h"

#define NOW_MS 1700000000000
#define JWT "e30.eyJleHAiOjE3MDAwMDAxMDB9.c2ln" /* It ends 100 seconds after NOW_MS. */

TEST(tokens_and_their_ends_are_read)
{
    static const struct {
        const char *text, *token;
        int64_t seconds; /* From now. -1: not known. */
    } cases[] = {
        {"\xef\xbb\xbf opaque\r\n", "opaque", -1},
        {"a.b.c", "a.b.c", -1},
        {JWT "\n", JWT, 100},
        {"{\"token\":\"t\"}", "t", -1},
        {"{\"token\":\"t\",\"expiryTime\":1700000900000}", "t", 900},
        {"{\"Token\":\"t\",\"expiry\":1700000900}", "t", 900},
        {"[\"t\", 1700000900000]", "t", 900},
        {"{\"accessToken\":\"t\",\"expires_on\":\"1700000060\"}", "t", 60},
        {"{\"token\":\"t\",\"expiry\":\"2023-11-14T22:14:20Z\"}", "t", 60},
        {"{\"token_type\":\"Bearer\",\"access_token\":\"t\",\"expires_in\":30}", "t", 30},
        {"{\"access_token\":\"" JWT "\",\"expires_in\":300}", JWT, 100},
        /* Google's server for credentials writes fractions. */
        {"{\"access_token\": \"" JWT "\", \"token_type\": \"Bearer\", \"expires_in\": 100.25}", JWT,
         100},
        {"{\"token\":\"t\",\"expires_in\":1e300,\"expiry\":-1}", "t", -1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct token token;
        assert_int_equal(token_parse(slice_of(cases[i].text), NOW_MS, &token, NULL), ERROR_NONE);
        assert_string_equal(token.text.bytes, cases[i].token);
        assert_int_equal(token.ends_ms,
                         cases[i].seconds < 0 ? 0 : NOW_MS + cases[i].seconds * 1000);
        secret_text_done(&token.text);
    }
}

TEST(other_output_is_refused_and_not_quoted)
{
    static const char *const cases[] = {"",   "\n",        "note\nhush",    "{\"token\":\"hush",
                                        "[]", "{\"a\":1}", "{\"token\":7}", "[\"hush\\u0001\"]"};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct token token;
        struct failure failure = {0};
        assert_int_equal(token_parse(slice_of(cases[i]), NOW_MS, &token, &failure),
                         ERROR_SASL_AUTHENTICATION_FAILED);
        assert_null(strstr(failure.where, "hush"));
    }
}

static void claims_check(const char *pair, const char *expected)
{
    struct login *login = login_new();
    struct text token = {0};
    char claims[200] = "";
    size_t size;
    assert_int_equal(login_set(login, pair, NULL), ERROR_NONE);
    assert_int_equal(jaas_login_apply(login, NULL), ERROR_NONE);
    assert_int_equal(token_unsecured_make(login, NOW_MS, &token, NULL), ERROR_NONE);
    const char *middle = strchr(token.bytes, '.') + 1;
    assert_true(base64url_decode(slice_from(middle, strlen(middle) - 1), (uint8_t *)claims,
                                 sizeof claims - 1, &size));
    assert_string_equal(claims, expected);
    text_done(&token);
    login_free(login);
}

TEST(unsecured_tokens_have_the_claims_of_both_clients)
{
    claims_check("sasl.oauthbearer.config=principalClaimName=azp principal=a\"n scope=x,y "
                 "lifeSeconds=5",
                 "{\"iat\":1700000000,\"exp\":1700000005.000,\"azp\":\"a\\\"n\","
                 "\"scope\":[\"x\",\"y\"]}");
    claims_check("sasl.jaas.config=M required unsecuredLoginListClaim_scope=\"|x|y\" "
                 "unsecuredLoginNumberClaim_n=2 unsecuredLoginStringClaim_sub=ann;",
                 "{\"iat\":1700000000,\"exp\":1700003600.000,\"sub\":\"ann\",\"n\":2,"
                 "\"scope\":[\"x\",\"y\"]}");
}

int main(void)
{
    (void)unsetenv("KAFKA_OPTS");
    return tests_run(NULL, NULL);
}
