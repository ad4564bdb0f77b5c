/* SPDX-License-Identifier: Apache-2.0 */
/* Collecting a value: pieces, starting over, what is refused. */
#include "fs/formats/value.h"

#include "base/memory.h"
#include "tests/test.h"

static enum error add(struct value *value, off_t position, const char *piece)
{
    return value_add(value, position, false, slice_of(piece));
}

static void assert_holds(const struct value *value, const char *expected)
{
    struct slice found;
    assert_null(value_find(slice_from(value->text.bytes, value->text.size), VALUE_SETTING, &found));
    assert_true(slice_equals_text(found, expected));
}

TEST(pieces_are_one_value)
{
    struct value value = {0};
    assert_true(value_is_empty(&value));
    assert_int_equal(add(&value, 0, " 6048"), ERROR_NONE);
    assert_false(value_is_line(&value));
    assert_int_equal(add(&value, 5, "00000\n"), ERROR_NONE);
    assert_true(value_is_line(&value));
    assert_holds(&value, "604800000");
    value_reset(&value);
    assert_true(value_is_empty(&value));
    assert_int_equal(add(&value, 11, "\n"), ERROR_NONE); /* The next one follows it. */
    assert_holds(&value, "");
    assert_true(value_is_line(&value));
    value_done(&value);
}

TEST(each_kind_finds_its_value)
{
    static const struct {
        enum value_kind kind;
        const char *text, *value;
    } cases[] = {
        {VALUE_SETTING, "\xef\xbb\xbf# days\r\n\r\n\t7d # a week\r\n\r\n", "7d"},
        {VALUE_SETTING, "# only this\n\n", NULL},
        {VALUE_SETTING, "\r\n", ""},
        {VALUE_PASSWORD, "\xef\xbb\xbf# a b \r\n\r\n", "# a b "},
        {VALUE_DOCUMENT, "\xef\xbb\xbf\n a\nb", "\n a\nb"},
    };
    struct slice found;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_null(value_find(slice_of(cases[i].text), cases[i].kind, &found));
        assert_true(slice_equals_text(found, cases[i].value));
    }
    assert_non_null(value_find(slice_of("1\n\n2"), VALUE_SETTING, &found));
    assert_non_null(value_find(slice_of("a\n# b\n"), VALUE_PASSWORD, &found));
    assert_non_null(value_find(slice_from("\xff\xfe{\0", 4), VALUE_DOCUMENT, &found));
}

/* O_APPEND: the kernel's position is that of a file that was larger. */
TEST(appended_pieces_have_no_position)
{
    struct value value = {0};
    assert_int_equal(value_add(&value, 10, true, slice_of("4")), ERROR_NONE);
    assert_int_equal(value_add(&value, 10, true, slice_of("2")), ERROR_NONE);
    assert_holds(&value, "42");
    value_done(&value);
}

TEST(what_is_written_again_replaces)
{
    struct value value = {0};
    assert_int_equal(add(&value, 0, "604800000"), ERROR_NONE);
    assert_int_equal(add(&value, 0, "5"), ERROR_NONE);
    assert_holds(&value, "5");
    assert_int_equal(add(&value, 1, "432"), ERROR_NONE);
    assert_int_equal(add(&value, 2, "1"), ERROR_NONE);
    assert_holds(&value, "541");
    value_done(&value);
}

TEST(what_follows_a_refused_piece_is_refused)
{
    struct value value = {0};
    static const char large[VALUE_TEXT_BYTES_MAX + 1];
    assert_int_equal(add(&value, 3, "the end of one"), ERROR_INVALID_REQUEST);
    assert_int_equal(add(&value, 3, "5"), ERROR_INVALID_REQUEST);
    assert_int_equal(value.refused, ERROR_INVALID_REQUEST);
    assert_int_equal(add(&value, 0, "5"), ERROR_NONE); /* From its beginning. */
    assert_int_equal(value_add(&value, 1, false, slice_from(large, sizeof large)),
                     ERROR_MESSAGE_TOO_LARGE);
    assert_true(value_is_empty(&value));
    value_reset(&value);
    assert_int_equal(value.refused, ERROR_NONE);
    value_done(&value);
}

TEST(an_interrupted_piece_may_be_written_again)
{
    struct value value = {0};
    assert_int_equal(add(&value, 0, "4"), ERROR_NONE);
    assert_int_equal(add(&value, 1, "2\n"), ERROR_NONE);
    value_interrupt(&value, 2);
    assert_int_equal(value.refused, ERROR_INTERRUPTED); /* Closed now, it changes nothing. */
    assert_int_equal(add(&value, 1, "2\n"), ERROR_NONE);
    assert_int_equal(value.refused, ERROR_NONE);
    assert_holds(&value, "42");
    value_done(&value);
}

static enum error add_failing(struct value *value, off_t position, const char *piece)
{
    enum error error = add(value, position, piece);
    if (error == ERROR_NONE)
        value_fail(value, ERROR_INVALID_CONFIG, position, strlen(piece));
    return error;
}

TEST(a_failed_piece_is_continued_at_its_own_position)
{
    struct value value = {0};
    assert_int_equal(add_failing(&value, 0, "co"), ERROR_NONE);
    assert_int_equal(value.refused, ERROR_INVALID_CONFIG); /* Closed now, it changes nothing. */
    assert_int_equal(add_failing(&value, 0, "m"), ERROR_NONE);
    assert_int_equal(add(&value, 0, "pact"), ERROR_NONE);
    value_interrupt(&value, 4);
    assert_int_equal(add(&value, 0, "pact"), ERROR_NONE);
    assert_int_equal(add(&value, 4, ",delete"), ERROR_NONE);
    assert_int_equal(value.refused, ERROR_NONE);
    assert_holds(&value, "compact,delete");
    assert_int_equal(add(&value, 0, "delete"), ERROR_NONE);
    assert_holds(&value, "delete");
    value_done(&value);
}

TEST(a_repeated_piece_is_not_doubled)
{
    struct value value = {0};
    assert_int_equal(add_failing(&value, 0, "60"), ERROR_NONE);
    assert_int_equal(add_failing(&value, 0, "60"), ERROR_NONE);
    /* The text could be 60d or 6060d. */
    assert_int_equal(add(&value, 0, "d"), ERROR_INVALID_CONFIG);
    assert_int_equal(add(&value, 0, "60"), ERROR_NONE);
    assert_holds(&value, "60");
    value_done(&value);
}

TEST(the_rest_of_a_dropped_value_does_not_start_over)
{
    struct value value = {0};
    assert_int_equal(add_failing(&value, 0, "6"), ERROR_NONE);
    value_refuse(&value, ERROR_INVALID_REQUEST);
    assert_int_equal(add(&value, 0, "0d"), ERROR_INVALID_REQUEST);
    value_done(&value);
}

TEST(refused_memory_refuses_the_value)
{
    struct value value = {0};
    memory_fault_arm(0);
    assert_int_equal(add(&value, 0, "5"), ERROR_OUT_OF_MEMORY);
    memory_fault_arm(-1);
    assert_true(value_is_empty(&value));
    assert_int_equal(add(&value, 0, "5"), ERROR_NONE);
    assert_holds(&value, "5");
    value_done(&value);
}

TEST(a_schema_in_lines_is_checked_at_its_end_and_seldom_before)
{
    struct value value = {.bytes_max = 1 << 20};
    for (int round = 0; round < 2; round++) {
        size_t checked = 0;
        value_reset(&value);
        for (int i = 0; i < 20000; i++) {
            const char *line = i == 0 ? "[\n" : "{\"]\\\"]\": 1}, /* ]**/ // ]\"\n";
            assert_int_equal(value_add(&value, 0, true, slice_of(line)), ERROR_NONE);
            checked += value_schema_is_due(&value) ? value.text.size : 0;
        }
        assert_true(checked < 3 * value.text.size);
        assert_int_equal(value_add(&value, 0, true, slice_of("1]\n")), ERROR_NONE);
        assert_true(value_schema_is_due(&value));
    }
    value_done(&value);
}
