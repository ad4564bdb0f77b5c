/* SPDX-License-Identifier: Apache-2.0 */
/* PLAIN's one message, and users named in a configuration of Kafka. */
#include "secure/plain.h"
#include "tests/test.h"

#define MESSAGE(text_) slice_from(text_, sizeof(text_) - 1)

TEST(a_name_and_a_password_are_read)
{
    struct plain plain;
    assert_true(plain_parse(MESSAGE("\0ann\0secret"), &plain));
    assert_true(slice_equals_text(plain.user, "ann"));
    assert_true(slice_equals_text(plain.password, "secret"));
    assert_true(plain_parse(MESSAGE("ann\0ann\0secret"), &plain));
}

TEST(anything_else_is_refused)
{
    struct plain plain;
    assert_false(plain_parse(SLICE_NULL, &plain));
    assert_false(plain_parse(SLICE_EMPTY, &plain));
    assert_false(plain_parse(MESSAGE("ann"), &plain));
    assert_false(plain_parse(MESSAGE("\0ann"), &plain));
    assert_false(plain_parse(MESSAGE("\0ann\0"), &plain));
    assert_false(plain_parse(MESSAGE("\0\0secret"), &plain));
    assert_false(plain_parse(MESSAGE("\0ann\0secret\0more"), &plain));
    assert_false(plain_parse(MESSAGE("root\0ann\0secret"), &plain)); /* Acting as another. */
    char large[4096];
    memset(large, 'x', sizeof large);
    large[0] = large[4] = '\0';
    assert_false(plain_parse(slice_from(large, sizeof large), &plain));
}

static void expect_password(const char *jaas, const char *user, const char *expected)
{
    char password[PLAIN_PASSWORD_BYTES_MAX + 1];
    bool found = plain_configured_password(jaas, slice_of(user), password);
    assert_int_equal(found, expected != NULL);
    if (found)
        assert_string_equal(password, expected);
}

TEST(users_of_a_configuration_are_found)
{
    static const char jaas[] =
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"admin\" "
        "password=\"user_carl\" user_admin=\"a=b;c d\" user_ann = 'x\\'y' user_bob=plain;";
    expect_password(jaas, "admin", "a=b;c d");
    expect_password(jaas, "ann", "x'y");
    expect_password(jaas, "bob", "plain");
    expect_password(jaas, "carl", NULL); /* The value of another option. */
    expect_password(jaas, "name", NULL);
    expect_password("", "ann", NULL);
    expect_password("user_ann=", "ann", NULL);
    expect_password("user_ann=\"never ended", "ann", NULL);
    expect_password("x required /* user_ann=\"old\" */ user_bob=b; // user_ann=old", "ann", NULL);
    expect_password("x required user_ann=\"old\" user_ann=\"new\";", "ann", "new");
}

TEST(secrets_are_compared_whole)
{
    assert_true(secret_equals(slice_of("secret"), slice_of("secret")));
    assert_false(secret_equals(slice_of("secret"), slice_of("secreT")));
    assert_false(secret_equals(slice_of("secret"), slice_of("secre")));
}
