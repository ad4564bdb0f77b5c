/* SPDX-License-Identifier: Apache-2.0 */
/* Subjects with and without Kafka's escapes. */
#include "secure/certificate_user.h"
#include "tests/test.h"

TEST(a_subject_loses_only_the_escapes_that_kafka_adds)
{
    static const char *const cases[][2] = {
        {"User:CN=a\\=b", "User:CN=a=b"},
        {"User:CN=a\\,b,OU=Team \\#1", "User:CN=a\\,b,OU=Team #1"},
        {"User:CN=\\#a\\=\\#b", "User:CN=\\#a=#b"},
        {"User:CN=a\\\\\\=b+O=c", "User:CN=a\\\\=b+O=c"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char buffer[PRINCIPAL_BYTES_MAX];
        struct slice escaped = slice_of(cases[i][0]), plain = slice_of(cases[i][1]);
        assert_true(slice_equals(certificate_user_without_escapes(escaped, buffer), plain));
        assert_false(certificate_user_lacks_escapes(escaped));
        assert_true(certificate_user_lacks_escapes(plain));
    }
}

TEST(other_names_have_one_spelling)
{
    static const char *const cases[] = {"User:ann",
                                        "User:ann#12",
                                        "User:YW5u==",
                                        "User:shop\\ann",
                                        "User:ann\\",
                                        "User:CN=\\#a,O=b+C=c",
                                        "User:1.2.840.113549.1.9.1=#160161,CN=ann",
                                        "User:*",
                                        ""};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char buffer[PRINCIPAL_BYTES_MAX];
        assert_true(slice_is_null(certificate_user_without_escapes(slice_of(cases[i]), buffer)));
        assert_false(certificate_user_lacks_escapes(slice_of(cases[i])));
    }
}
