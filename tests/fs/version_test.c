/* SPDX-License-Identifier: Apache-2.0 */
/* A version has exactly one spelling. */
#include "fs/formats/version.h"

#include "tests/test.h"

TEST(a_version_is_read_as_it_is_written)
{
    static const char *const texts[] = {"none",
                                        "0:0",
                                        "0:41",
                                        "2147483647:9223372036854775806",
                                        "0:41:q1Z-_AAAAAAAAAAAAAAAAQ",
                                        "2147483647:9223372036854775806:q1Z-_AAAAAAAAAAAAAAAAQ"};
    char again[VERSION_TEXT_BYTES];
    struct version version;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_true(version_read(slice_of(texts[i]), &version));
        assert_int_equal(version_is_none(version), i == 0);
        assert_string_equal(version_write(version, again), texts[i]);
    }
}

/* None of them may turn into `none`, or into another version. */
TEST(other_texts_are_refused)
{
    static const char *const texts[] = {"",
                                        "0",
                                        "0:",
                                        ":1",
                                        "-1:-1",
                                        "0:-1",
                                        "+0:1",
                                        "00:1",
                                        "0:01",
                                        " 0:1",
                                        "0:1 ",
                                        "0:1:2",
                                        "0:1:",
                                        "0:1:AAAAAAAAAAAAAAAAAAAAAA",
                                        "0:1:q1Z-_AAAAAAAAAAAAAAAAQx",
                                        "0::q1Z-_AAAAAAAAAAAAAAAAQ",
                                        "none:q1Z-_AAAAAAAAAAAAAAAAQ",
                                        "None",
                                        "0:1x",
                                        "2147483648:0",
                                        "0:9223372036854775807",
                                        "0:99999999999999999999999999999999999999"};
    struct version version;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_false(version_read(slice_of(texts[i]), &version));
    assert_false(version_read(slice_from("0:1\0", 4), &version));
    assert_false(version_read(SLICE_NULL, &version));
}
