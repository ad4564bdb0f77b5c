/* SPDX-License-Identifier: Apache-2.0 */
/* The walker finds the end of each value, and stays inside any text. */
#include "base/json_walk.h"
#include "tests/test.h"

#include <stdio.h>

static void assert_value(const char *text, const char *value)
{
    struct slice rest = slice_of(text), taken = json_value_take(&rest);
    if (!slice_equals_text(taken, value))
        fail_msg("%s begins with %s, not with %.*s", text, value, SLICE_PRINT(taken));
    assert_ptr_equal(rest.data + rest.size, text + strlen(text));
    assert_ptr_equal(rest.data, taken.data + taken.size);
}

TEST(a_value_ends_at_its_own_mark)
{
    assert_value(" \n{\"a\":[1,{\"b\":\"}]\"}]},2", "{\"a\":[1,{\"b\":\"}]\"}]}");
    assert_value("-1.5e3}", "-1.5e3");
    assert_value("true false", "true");
    assert_value("1{}", "1{");
    assert_value("],", "]");
    assert_value("[1, ", "[1, ");
    assert_value("  ", "");
}

TEST(escapes_and_other_bytes_count_at_each_place_of_a_string)
{
    static const char *const insides[] = {"\\\"", "\\\\", "\\\\\\\"", "\xa2\xdc\n#]"};
    char string[64], text[80];
    for (int before = 0; before < 20; before++) {
        for (size_t i = 0; i < sizeof insides / sizeof insides[0]; i++) {
            (void)snprintf(string, sizeof string, "\"%*s%s\"", before, "", insides[i]);
            (void)snprintf(text, sizeof text, "%s,\"more text\"", string);
            assert_value(string, string);
            assert_value(text, string);
        }
    }
}

TEST(a_value_that_is_cut_off_has_no_end)
{
    struct slice text = slice_of("[\"a long string \\\" ]\\\\\",{\"b\":[]}]");
    for (size_t size = 1; size < text.size; size++)
        assert_null(json_value_end(text.data, text.data + size));
    assert_ptr_equal(json_value_end(text.data, text.data + text.size), text.data + text.size);
}

TEST(tokens_and_marks)
{
    struct slice text = slice_of(" { \"a b\":12,");
    assert_false(json_mark_take(&text, '['));
    assert_true(slice_equals_text(json_token_take(&text), "{"));
    assert_true(slice_equals_text(json_token_take(&text), "\"a b\""));
    assert_true(json_mark_take(&text, ':'));
    assert_true(slice_equals_text(json_token_take(&text), "12"));
    assert_true(json_mark_take(&text, ','));
    assert_false(json_mark_take(&text, ','));
    assert_int_equal(json_token_take(&text).size, 0);
}
