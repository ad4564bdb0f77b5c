/* SPDX-License-Identifier: Apache-2.0 */
/* Documents are parsed strictly, within their bounds, and never misread when memory is refused. */
#include "schema/json_document.h"

#include "sim/sweep.h"
#include "tests/test.h"

static bool is_taken(struct slice text)
{
    struct arena arena;
    struct json_document document;
    arena_init(&arena, 64 << 10);
    enum error error = json_document_parse(text, &arena, &document);
    arena_done(&arena);
    assert_true(error == ERROR_NONE ||
                (error == ERROR_MALFORMED && document.problem.reason[0] != '\0'));
    return error == ERROR_NONE;
}

TEST(only_json_is_taken)
{
    static const char *const right[] = {
        "{}",
        "[]",
        " [ ] ",
        "null",
        "true",
        "-0.5e+10",
        "0",
        "\"\"",
        "{\"a\":{}}",
        "[1,[2,[3]]]",
        "\"\\u00e9\"",
        "\t{\n\"a\" : 1 }\r",
        "\"\\\"\"",
        "[0, 1]",
        "\"\\ud83d\\ude00\"",
        "[{}, [], \"\", null]",
    };
    static const char *const wrong[] = {
        "",
        " ",
        "{",
        "}",
        "[1,]",
        "{\"a\":1,}",
        "{a:1}",
        "{\"a\" 1}",
        "[1 2]",
        "01",
        "1.",
        ".5",
        "+1",
        "1e",
        "-",
        "nul",
        "truefalse",
        "\"",
        "\"\n\"",
        "\"\\x\"",
        "\"\\u12\"",
        "\"\\",
        "{} {}",
        "[1]]",
        "{\"a\"}",
        "\"\\ude00\"",
        "\"\\ud83d\"",
        "'a'",
        "{\"a\":1 \"b\":2}",
        "[",
        "[[]",
        "{\"a\":}",
        "NaN",
        "\"\xff\"",
        "\"\\ud83d\\u0041\"",
    };
    for (size_t i = 0; i < sizeof right / sizeof right[0]; i++)
        assert_true(is_taken(slice_of(right[i])));
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(is_taken(slice_of(wrong[i])));
    assert_false(is_taken(slice_from("1\0", 2)));
}

TEST(depth_is_bounded)
{
    char text[2 * (JOSE_DEPTH_MAX + 1) + 1];
    memset(text, '[', JOSE_DEPTH_MAX + 1);
    text[JOSE_DEPTH_MAX + 1] = '1';
    memset(text + JOSE_DEPTH_MAX + 2, ']', JOSE_DEPTH_MAX + 1);
    assert_false(is_taken(slice_from(text, sizeof text)));
    assert_true(is_taken(slice_from(text + 1, sizeof text - 2)));
}

TEST(brackets_in_strings_are_no_depth)
{
    assert_true(is_taken(slice_of("\"\\\"[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[\"")));
}

TEST(the_last_member_of_a_name_counts)
{
    struct arena arena;
    struct json_document document;
    arena_init(&arena, 64 << 10);
    const char *claims = "{\"sub\":\"eve\",\"s\\u0075b\":\"ann\",\"sub\\u0000\":\"bob\"}";
    assert_int_equal(json_document_parse(slice_of(claims), &arena, &document), ERROR_NONE);
    assert_true(jvalue_is_text(jvalue_get(document.root, "sub"), "ann"));
    arena_done(&arena);
}

TEST(memory_is_bounded)
{
    char text[1 + 3 * 10000] = "[";
    for (size_t at = 1; at < sizeof text; at += 3)
        memcpy(text + at, at + 3 < sizeof text ? "{}," : "{}]", 3);
    assert_false(is_taken(slice_from(text, sizeof text)));
    text[300] = ']';
    assert_true(is_taken(slice_from(text, 301)));
}

TEST(strings_are_whole_or_refused)
{
    char text[8];
    struct arena arena;
    struct json_document document;
    arena_init(&arena, 64 << 10);
    const char *list = "[\"a\\n\\u00e9\\ud83d\\ude00\", \"\\/\\\"ab\xc3\xa9 \", \"ann\\u0000\", 7]";
    assert_int_equal(json_document_parse(slice_of(list), &arena, &document), ERROR_NONE);
    const struct jvalue *value = jvalue_at(document.root, 0);
    assert_false(json_text(value, text, sizeof text)); /* 8 bytes and the NUL. */
    assert_true(jvalue_is_text(value, "a\n\xc3\xa9\xf0\x9f\x98\x80"));
    assert_false(jvalue_is_text(value, "a\n\xc3\xa9\xf0\x9f\x98"));
    assert_true(json_text(jvalue_at(document.root, 1), text, sizeof text));
    assert_string_equal(text, "/\"ab\xc3\xa9 ");
    for (size_t i = 2; i <= 4; i++) {
        value = jvalue_at(document.root, i);
        assert_false(json_text(value, text, sizeof text));
        assert_false(jvalue_is_text(value, "ann") || jvalue_is_text(value, ""));
    }
    arena_done(&arena);
}

static enum error parse_long_string(struct storage *storage, void *context)
{
    (void)storage;
    (void)context;
    char text[40000];
    struct arena arena;
    struct json_document document;
    memset(text, 'a', sizeof text);
    text[0] = text[sizeof text - 1] = '"';
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    enum error error = json_document_parse(slice_from(text, sizeof text), &arena, &document);
    if (error == ERROR_NONE)
        assert_true(
            slice_equals(jvalue_string(document.root), slice_from(text + 1, sizeof text - 2)));
    else
        assert_int_equal(error, ERROR_OUT_OF_MEMORY);
    arena_done(&arena);
    return error;
}

TEST(refused_memory_is_reported)
{
    assert_true(sweep_memory(&(struct sweep){.scenario = parse_long_string}) > 0);
}
