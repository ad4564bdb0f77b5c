/* SPDX-License-Identifier: Apache-2.0 */
/* Hexadecimal digits, percent escapes and single characters of UTF-8. */
#include "base/hex.h"
#include "base/percent.h"
#include "base/utf8.h"
#include "tests/test.h"

TEST(stored_digits_have_one_spelling)
{
    char text[4];
    uint8_t bytes[2];
    assert_true(slice_equals_text(hex_write(slice_of("\x0a\xf9"), text), "0af9"));
    assert_true(hex_read(slice_of("0af9"), bytes, 2));
    assert_memory_equal(bytes, "\x0a\xf9", 2);
    assert_false(hex_read(slice_of("0aF9"), bytes, 2));
    assert_false(hex_read(slice_of("0ag9"), bytes, 2));
    assert_false(hex_read(slice_of("0af"), bytes, 2));
}

TEST(a_guid_is_read_in_both_cases_and_needs_its_dashes)
{
    char text[GUID_TEXT_SIZE];
    uint8_t bytes[GUID_BYTES];
    assert_true(guid_read(slice_of("123E4567-e89b-12d3-A456-426614174000"), bytes));
    assert_true(slice_equals_text(guid_write(bytes, text), "123e4567-e89b-12d3-a456-426614174000"));
    assert_false(guid_read(slice_of("123e45670e89b-12d3-a456-426614174000"), bytes));
    assert_false(guid_read(slice_of("123e4567-e89b-12d3-a456-42661417400g"), bytes));
    assert_false(guid_read(SLICE_NULL, bytes));
}

TEST(percent_escapes)
{
    struct text text = {0};
    char out[32];
    percent_encode(&text, slice_from("a9-~ \xe4", sizeof "a9-~ \xe4"), "-");
    assert_string_equal(text.bytes, "a9-%7E%20%E4%00");
    text_done(&text);
    assert_true(slice_equals_text(percent_decode(slice_of("%2b+%zz%4A"), true, out), "+ %zzJ"));
    assert_true(slice_equals_text(percent_decode(slice_from("+%41", 3), false, out), "+%4"));
}

TEST(each_character_but_a_surrogate_is_read_back)
{
    uint8_t bytes[UTF8_BYTES_MAX];
    for (uint32_t code = 0; code <= 0x110000; code += 0x80) {
        size_t size = utf8_write(code, bytes);
        bool is_character = code < 0xd800 || (code >= 0xe000 && code < 0x110000);
        assert_int_equal(utf8_size(bytes, size), is_character ? size : 0);
        assert_int_equal(utf8_read(bytes, size), code);
        assert_true(size == 1 || utf8_size(bytes, size - 1) == 0);
    }
}
