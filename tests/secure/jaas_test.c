/* SPDX-License-Identifier: Apache-2.0 */
/* What the comparison with Kafka (tests/kafka/jaas) leaves out: messages, loose text and sizes. */
#include "secure/jaas.h"
#include "tests/test.h"

TEST(a_refusal_names_the_place_and_no_secret)
{
    static const char *const cases[][2] = {
        {"x required a=\"sesame;", "character 14, after 0 options: the quote is not closed"},
        {"x required a=open sesame;", "character 19, after 1 option: an option is not NAME="},
        {"x required é=1 b=2 // a=sesame;", "character 20, after 2 options: a slash hides"},
        {"x required /* a=sesame;", "character 12, after 0 options: the comment is not closed"},
        {"x required # a=sesame;", "character 12, after 0 options: # begins no comment"},
        {"x required /* b=2 */ a=sesame", "the closing ; is missing"},
        {"x required a=sesame; x required;", "only comments may follow"},
        {"x required a=sesame b=;", "an option has no value"},
        {"x sesame a=sesame;", "it must begin with a login module"},
        {"x required a=\"sesame\\", "the quote is not closed"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct failure failure = {0};
        char value[20];
        assert_int_equal(jaas_check(cases[i][0], &failure), JAAS_INVALID);
        if (strstr(failure.where, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], failure.where);
        assert_null(strstr(failure.where, "sesame"));
        assert_int_equal(jaas_option(cases[i][0], "a", value, sizeof value), ERROR_INVALID_CONFIG);
    }
}

TEST(loose_text_keeps_its_meaning)
{
    static const char *const cases[] = {"a=\"/b/c\"", "a=\"/b/c\";", "x required a=\"/b/c\"",
                                        "x required a=/b/c;", "x required b=1; a=\"/b/c\";"};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char value[20];
        assert_int_equal(jaas_check(cases[i], NULL), JAAS_LOOSE);
        assert_int_equal(jaas_option(cases[i], "a", value, sizeof value), ERROR_NONE);
        assert_string_equal(value, "/b/c");
    }
}

TEST(a_value_that_does_not_fit_hides_no_other_and_revives_none)
{
    static const char jaas[] = "x required a=old a=long b=\"a\\351\" c=\"ab\\351\";";
    char value[4];
    assert_int_equal(jaas_option(jaas, "a", value, sizeof value), ERROR_TOO_LARGE);
    assert_int_equal(jaas_option(jaas, "c", value, sizeof value), ERROR_TOO_LARGE);
    assert_int_equal(jaas_option(jaas, "d", value, sizeof value), ERROR_NOT_FOUND);
    assert_int_equal(jaas_option(jaas, "b", value, sizeof value), ERROR_NONE);
    assert_string_equal(value, "aé");
}
