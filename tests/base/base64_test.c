/* SPDX-License-Identifier: Apache-2.0 */
/* Base64 there and back, and what is not base64. */
#include "base/base64.h"
#include "tests/test.h"

static void expect(const char *bytes, const char *text)
{
    char encoded[64];
    uint8_t decoded[64];
    size_t size;
    assert_string_equal(base64_encode(slice_of(bytes), encoded), text);
    assert_true(base64_decode(slice_of(text), decoded, sizeof decoded, &size));
    assert_true(slice_equals(slice_from(decoded, size), slice_of(bytes)));
}

/* The examples of RFC 4648, section 10. */
TEST(bytes_go_there_and_back)
{
    expect("", "");
    expect("f", "Zg==");
    expect("fo", "Zm8=");
    expect("foo", "Zm9v");
    expect("foob", "Zm9vYg==");
    expect("fooba", "Zm9vYmE=");
    expect("foobar", "Zm9vYmFy");
    expect("\xff\xfe\xfd", "//79");
}

TEST(anything_else_is_refused)
{
    static const char *const wrong[] = {"Zg",   "Zg=",  "Zg===",    "Z===", "====",     "Zm9v ",
                                        "Zm=v", "Zm 9", "Zm9vZg\n", "Zm-_", "Zg==Zg==", "Zh=="};
    uint8_t decoded[64];
    size_t size;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(base64_decode(slice_of(wrong[i]), decoded, sizeof decoded, &size));
    assert_false(base64_decode(slice_of("Zm9vYmFy"), decoded, 5, &size));
    assert_true(base64_decode(slice_of("Zm9vYmFy"), decoded, 6, &size));
}

TEST(a_long_text_is_decoded_in_place_and_checked_everywhere)
{
    uint8_t bytes[2000];
    char text[BASE64_TEXT_BYTES(sizeof bytes)];
    size_t size;
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i * 7 + i / 256);
    struct slice letters = slice_of(base64_encode(slice_from(bytes, sizeof bytes), text));
    for (size_t at = 0; at + 2 < letters.size; at++) {
        uint8_t decoded[sizeof bytes];
        char letter = text[at];
        text[at] = at % 2 == 0 ? ' ' : '=';
        assert_false(base64_decode(letters, decoded, sizeof decoded, &size));
        text[at] = letter;
    }
    assert_true(base64_decode(letters, (uint8_t *)text, sizeof bytes, &size));
    assert_true(slice_equals(slice_from(text, size), slice_from(bytes, sizeof bytes)));
}

TEST(addresses_have_letters_of_their_own)
{
    static const char *const wrong[] = {"Z", "Zg==", "Zm9vY", "Zh", "__+_", "Zm9v\n", "Zm 9"};
    uint8_t decoded[8];
    size_t size;
    assert_true(base64url_decode(slice_of("__79"), decoded, sizeof decoded, &size));
    assert_true(slice_equals(slice_from(decoded, size), slice_of("\xff\xfe\xfd")));
    assert_true(base64url_decode(slice_of("Zm8"), decoded, 2, &size));
    assert_true(slice_equals(slice_from(decoded, size), slice_of("fo")));
    assert_true(base64url_decode(SLICE_EMPTY, decoded, 0, &size));
    assert_int_equal(size, 0);
    assert_false(base64url_decode(slice_of("Zm8"), decoded, 1, &size));
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(base64url_decode(slice_of(wrong[i]), decoded, sizeof decoded, &size));
}
