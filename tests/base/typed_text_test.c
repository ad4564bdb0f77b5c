/* SPDX-License-Identifier: Apache-2.0 */
/* Text as editors save it: lines and their numbers, comments, encodings, escapes. */
#include "base/typed_text.h"
#include "tests/test.h"

#define BYTES(literal) slice_from(literal, sizeof(literal) - 1)
#define MARK "\xef\xbb\xbf"

/* `expected` has "NUMBER:LINE|" for each line. */
static void assert_lines(const char *text, enum typed_kind kind, const char *expected)
{
    struct slice line;
    struct text got = {0};
    struct typed_text reader = typed_text_start(slice_of(text), kind);
    while (typed_text_next(&reader, &line))
        text_add(&got, "%u:%.*s|", reader.line, SLICE_PRINT(line));
    assert_null(reader.problem);
    assert_string_equal(got.size == 0 ? "" : got.bytes, expected);
    text_done(&got);
}

TEST(line_ends_and_marks_do_not_matter)
{
    static const char *const texts[] = {
        "a\nb\n",        "a\r\nb\r\n",           "a\nb", "a\r\nb\r", "a\nb\n\n\r\n",
        (MARK "a\r\nb"), (MARK "a\n" MARK "b\n")};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_lines(texts[i], TYPED_SETTINGS, "1:a|2:b|");
        assert_lines(texts[i], TYPED_DATA, "1:a|2:b|");
    }
    assert_lines(NULL, TYPED_SETTINGS, "");
    assert_lines(MARK, TYPED_DATA, "");
}

TEST(blanks_and_comments_are_data_in_data)
{
    const char *text = "# a\n\n \t\n\tb # c \r\n  #d";
    assert_lines(text, TYPED_SETTINGS, "4:b # c|");
    assert_lines(text, TYPED_DATA, "1:# a|3: \t|4:\tb # c |5:  #d|");
}

static void assert_problem(struct slice text, enum typed_kind kind, uint32_t number,
                           const char *words)
{
    struct slice line;
    struct typed_text reader = typed_text_start(text, kind);
    while (typed_text_next(&reader, &line))
        assert_true(reader.line < number);
    assert_int_equal(reader.line, number);
    assert_true(reader.problem != NULL && strstr(reader.problem, words) != NULL);
}

TEST(other_encodings_are_refused)
{
    assert_problem(BYTES("\xff\xfez\0\n\0"), TYPED_DATA, 1, "UTF-16");
    assert_problem(BYTES("\xfe\xff\0z\0\n"), TYPED_SETTINGS, 1, "UTF-16");
    assert_problem(BYTES("y\0z\0\n\0"), TYPED_DATA, 1, "UTF-16");
    assert_problem(BYTES("\0y\0z\0\n"), TYPED_DATA, 1, "UTF-16");
    assert_problem(BYTES("\xff\xfe\0\0z\0\0\0"), TYPED_DATA, 1, "NUL");
    assert_problem(BYTES("a\n\xff\xfez\0"), TYPED_DATA, 2, "UTF-16");
    assert_problem(BYTES("a\nb\0c\nd\n"), TYPED_SETTINGS, 2, "NUL");
    assert_problem(BYTES("a\n# b\rc\r"), TYPED_SETTINGS, 2, "carriage return");
}

TEST(words_and_comments)
{
    struct slice rest = slice_of(" uid\t 7  User:a b ");
    assert_true(slice_equals_text(typed_word(&rest), "uid"));
    assert_true(slice_equals_text(typed_word(&rest), "7"));
    assert_true(slice_equals_text(rest, "User:a b"));
    rest = SLICE_EMPTY;
    assert_int_equal(typed_word(&rest).size, 0);
    assert_true(slice_equals_text(typed_without_comment(slice_of("7d\t#a week")), "7d"));
    assert_true(slice_equals_text(typed_without_comment(slice_of("a#b")), "a#b"));
}

TEST(a_principal_keeps_its_own_hash_sign)
{
    static const char *const cases[][2] = {
        {"User:ann  # since May", "User:ann"},
        {"User:ann\t#", "User:ann"},
        {"User:ann#EXT#", "User:ann#EXT#"},
        {"User:1.2.3=#1603,CN=a b", "User:1.2.3=#1603,CN=a b"},
        {"User:ann #1", NULL},
        {"User:CN=Team # 1", NULL},
        {"User:ops team # 1", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct slice principal;
        const char *problem = typed_principal(slice_of(cases[i][0]), &principal);
        if (cases[i][1] == NULL)
            assert_true(problem != NULL && strstr(problem, "\\x23") != NULL);
        else
            assert_true(problem == NULL && slice_equals_text(principal, cases[i][1]));
    }
}

TEST(escapes_read_back)
{
    uint8_t out[32];
    struct slice back;
    struct text text = {0};
    struct slice bytes = BYTES(" a #b#\\x41\"'\r\xc3\xab ");
    typed_escape(&text, bytes, "'");
    assert_string_equal(text.bytes, "\\x20a \\x23b#\\x5cx41\\x22\\x27\\x0d\\xc3\\xab\\x20");
    assert_true(typed_unescape(slice_of(text.bytes), out, bytes.size, &back));
    assert_true(slice_equals(back, bytes));
    assert_false(typed_unescape(slice_of(text.bytes), out, bytes.size - 1, &back));
    assert_true(typed_unescape(slice_of("a\\,\\xg1\\x4A\\x4"), out, sizeof out, &back));
    assert_true(slice_equals_text(back, "a\\,\\xg1J\\x4"));
    text_done(&text);
}
