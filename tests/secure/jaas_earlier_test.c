/* SPDX-License-Identifier: Apache-2.0 */
/* Which users' passwords release 0.1 read differently. */
#include "secure/jaas_earlier.h"

#include "base/text.h"
#include "tests/test.h"

static void add_user(void *context, const char *user)
{
    text_add(context, " %s", user);
}

TEST(changed_users_are_named_once)
{
    static const char *const cases[][2] = {
        {"x required user_a=\"1\" user_b='2\\\\\\'' user_c=3 password=\"\\b\";", "users:"},
        {"x required user_a=\"1\\b\";", "users: a"},
        {"x required user_a=\"1\" user_a=\"2\" user_a=\"3\";", "users: a"},
        {"x required /* user_a=\"1\" */ user_b=\"2\" /* user_b=\"3\" */;", "users: a"},
        {"x required user_a=\"1\\", "users:"},
        {"x required user_a=", "users:"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct text users = {0};
        text_add(&users, "users:");
        jaas_each_changed_user(cases[i][0], add_user, &users);
        assert_string_equal(users.bytes, cases[i][1]);
        text_done(&users);
    }
}
