/* SPDX-License-Identifier: Apache-2.0 */
/* OAUTHBEARER's message, and which claims let a user in. */
#include "secure/bearer.h"
#include "tests/test.h"

#include <stdio.h>

TEST(a_token_is_read)
{
    static const struct {
        const char *message, *acting_as;
    } cases[] = {
        {"n,,\1auth=Bearer a.b-c_d\1\1", ""},
        {"n,,\1auth=bearer  a.b-c_d\1\1", ""},
        {"n,a=ann,\1auth=Bearer a.b-c_d\1\1", "ann"},
        {"n,a=a=2Cb=3Dc,\1auth=Bearer a.b-c_d\1\1", "a,b=c"},
        {"n,,\1host=h\1auth=Bearer a.b-c_d\1logicalCluster=a=b c\1\1", ""},
    };
    struct bearer bearer;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(bearer_parse(slice_of(cases[i].message), &bearer));
        assert_true(slice_equals_text(bearer.token, "a.b-c_d"));
        assert_string_equal(bearer.acting_as, cases[i].acting_as);
    }
}

TEST(anything_else_is_refused)
{
    static const char *const messages[] = {
        "",
        "\1",
        "n,,",
        "n,,\1\1",
        "n,,\1auth=Bearer a\1",
        "n,,\1auth=Bearer a",
        "n,,\1auth=Bearer a\1\1\1",
        "n,,auth=Bearer a\1\1",
        "y,,\1auth=Bearer a\1\1",
        "n,b=ann,\1auth=Bearer a\1\1",
        "n,a=,\1auth=Bearer a\1\1",
        "n,a=x=y,\1auth=Bearer a\1\1",
        "n,,\1auth=Bearer \1\1",
        "n,,\1auth=Bearer a b\1\1",
        "n,,\1auth=Bearer a\"\1\1",
        "n,,\1auth=Basic a\1\1",
        "n,,\1auth=Bearer a\1auth=Bearer b\1\1",
        "n,,\1auth=Bearer a\1=b\1\1",
        "n,,\1auth=Bearer a\1k1=b\1\1",
        "n,,\1auth=Bearer a\1k=\1\1",
        "n,,\1auth=Bearer a\1k=\x7f\1\1",
    };
    struct bearer bearer;
    for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++)
        assert_false(bearer_parse(slice_of(messages[i]), &bearer));
    assert_false(bearer_parse(SLICE_NULL, &bearer));
    static const char with_nul[] = "n,,\1auth=Bearer a\0b\1\1";
    assert_false(bearer_parse(slice_from(with_nul, sizeof with_nul - 1), &bearer));
}

TEST(a_token_has_a_largest_size)
{
    static char message[BEARER_TOKEN_BYTES_MAX + 40];
    struct bearer bearer;
    int head = snprintf(message, sizeof message, "n,,\1auth=Bearer ");
    memset(message + head, 'x', BEARER_TOKEN_BYTES_MAX + 1);
    memcpy(message + head + BEARER_TOKEN_BYTES_MAX, "\1\1", 2);
    size_t size = (size_t)head + BEARER_TOKEN_BYTES_MAX + 2;
    assert_true(bearer_parse(slice_from(message, size), &bearer));
    memcpy(message + head + BEARER_TOKEN_BYTES_MAX, "x\1\1", 3);
    assert_false(bearer_parse(slice_from(message, size + 1), &bearer));
}

enum { NOW_S = 1000000 };

static const struct bearer_rules usual = {.issuer = "https://issuer",
                                          .audiences = "kafka,other",
                                          .subject_claim = "sub",
                                          .skew_seconds = 30};

static enum error judge(const struct bearer_rules *rules, const char *claims,
                        struct bearer_user *ret_user)
{
    struct failure failure = {0};
    enum error error =
        bearer_claims_check(rules, slice_of(claims), NOW_S * 1000LL, ret_user, &failure);
    assert_int_equal(error == ERROR_NONE, failure.where[0] == '\0');
    assert_null(strstr(failure.where, "ann")); /* Nothing of the token. */
    return error;
}

#define TIMES "\"iat\":999990,\"exp\":1000060"
#define PLACES "\"iss\":\"https://issuer\",\"aud\":\"kafka\""

TEST(the_right_claims_let_in)
{
    static const char *const claims[] = {
        "{" TIMES "," PLACES ",\"sub\":\"ann\"}",
        "{" TIMES "," PLACES ",\"sub\":\" ann \",\"scope\":\"a b\",\"nbf\":1000030}",
        "{" TIMES ",\"iss\":\"https:\\/\\/issuer\",\"aud\":[\"x\",\"other\"],\"sub\":\"ann\"}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\",\"scope\":[\"a\",\"b\"]}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\",\"scope\":null}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\",\"scope\":\"\"}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\",\"scope\":[\"a\",\" \"]}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\",\"id\":18446744073709551616,\"x\":\"\\u0000\"}",
        "{" TIMES "," PLACES ",\"sub\":\"bob\",\"sub\":\"ann\"}",
        "{\"iat\":1000030,\"exp\":1000060.5," PLACES ",\"sub\":\"ann\"}",
    };
    struct bearer_user user;
    for (size_t i = 0; i < sizeof claims / sizeof claims[0]; i++) {
        assert_int_equal(judge(&usual, claims[i], &user), ERROR_NONE);
        assert_string_equal(user.name, "ann");
        assert_int_equal(user.ends_ms, 1000060000);
    }
}

TEST(a_token_at_its_end_gets_the_rest_of_the_skew)
{
    struct bearer_user user;
    char claims[200];
    for (int ends = 999971; ends <= 1000001; ends++) {
        (void)snprintf(claims, sizeof claims, "{\"iat\":1,\"exp\":%d," PLACES ",\"sub\":\"ann\"}",
                       ends);
        assert_int_equal(judge(&usual, claims, &user), ERROR_NONE);
        assert_int_equal(user.ends_ms, (ends + usual.skew_seconds) * 1000);
    }
}

TEST(any_other_claims_do_not)
{
    static const char *const claims[] = {
        "",
        "[]",
        "{}",
        "{" TIMES "," PLACES "}",
        "{" TIMES "," PLACES ",\"sub\":7}",
        "{" TIMES "," PLACES ",\"sub\":\" \"}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\\u0000\"}",
        "{" TIMES "," PLACES ",\"sub\":\"ann\\nbob\"}",
        "{" TIMES ",\"aud\":\"kafka\",\"sub\":\"ann\"}",
        "{" TIMES ",\"iss\":\"https://issuer/\",\"aud\":\"kafka\",\"sub\":\"ann\"}",
        "{" TIMES ",\"iss\":\"https://issuer\",\"sub\":\"ann\"}",
        "{" TIMES ",\"iss\":\"https://issuer\",\"aud\":\"kafka,other\",\"sub\":\"ann\"}",
        "{" TIMES ",\"iss\":\"https://issuer\",\"aud\":[],\"sub\":\"ann\"}",
        "{\"iat\":999990," PLACES ",\"sub\":\"ann\"}",
        "{\"exp\":1000060," PLACES ",\"sub\":\"ann\"}",
        "{\"iat\":1,\"exp\":999970," PLACES ",\"sub\":\"ann\"}",
        "{\"iat\":1,\"exp\":1e19," PLACES ",\"sub\":\"ann\"}",
        "{" TIMES ",\"nbf\":null," PLACES ",\"sub\":\"ann\"}",
        "{" TIMES ",\"iss\":\"https://issuer\\u0000\",\"aud\":\"kafka\",\"sub\":\"ann\"}",
        "{" TIMES "," PLACES ",\"sub\\u0000\":\"ann\"}",
        "{\"iat\":1,\"exp\":-1," PLACES ",\"sub\":\"ann\"}",
        "{\"iat\":1,\"exp\":\"1000060\"," PLACES ",\"sub\":\"ann\"}",
        "{\"iat\":1000031,\"exp\":1000060," PLACES ",\"sub\":\"ann\"}",
        "{" TIMES ",\"nbf\":1000031," PLACES ",\"sub\":\"ann\"}",
    };
    struct bearer_user user;
    for (size_t i = 0; i < sizeof claims / sizeof claims[0]; i++)
        assert_int_equal(judge(&usual, claims[i], &user), ERROR_SASL_AUTHENTICATION_FAILED);
}

TEST(rules_may_be_fewer_or_have_other_names)
{
    struct bearer_rules rules = {.subject_claim = "client_id"};
    struct bearer_user user;
    assert_int_equal(judge(&rules, "{" TIMES ",\"client_id\":\"ann\",\"scope\":\"\"}", &user),
                     ERROR_NONE);
    assert_string_equal(user.name, "ann");
    /* Issued for others, so not for this cluster. */
    assert_int_equal(judge(&rules, "{" TIMES ",\"client_id\":\"ann\",\"aud\":\"x\"}", &user),
                     ERROR_SASL_AUTHENTICATION_FAILED);
    assert_int_equal(
        judge(&rules, "{\"iat\":1,\"exp\":9223372036854775807,\"client_id\":\"ann\"}", &user),
        ERROR_NONE);
    assert_int_equal(user.ends_ms, INT64_MAX);
    rules.life_seconds_max = 60;
    assert_int_equal(judge(&rules, "{" TIMES ",\"client_id\":\"ann\"}", &user), ERROR_NONE);
    assert_int_equal(judge(&rules, "{\"iat\":1,\"exp\":1000091,\"client_id\":\"ann\"}", &user),
                     ERROR_SASL_AUTHENTICATION_FAILED);
}

TEST(a_refused_token_is_described)
{
    char claims[2000];
    struct bearer_user user;
    assert_int_not_equal(judge(&usual, "{\"sub\":7,\"aud\":[\"a\",\"b\"]}", &user), ERROR_NONE);
    assert_string_equal(user.description, " (user not a text, issuer missing, audience a,b)");
    (void)snprintf(claims, sizeof claims,
                   "{\"sub\":\"%0500d\",\"iss\":\"%0500d\",\"aud\":[\"a%0500d\",\"b\"]}", 0, 0, 0);
    assert_int_not_equal(judge(&usual, claims, &user), ERROR_NONE);
    assert_int_equal(strlen(user.description), sizeof user.description - 1);
    assert_non_null(strstr(user.description, ", audience a000"));
}
