/* SPDX-License-Identifier: Apache-2.0 */
/* Lines of key and value, as PostgreSQL's COPY writes and reads them. */
#include "fs/formats/format.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

static const struct record_place place = {.topic = "orders"};

static void assert_written(struct slice key, struct slice value, const char *expected)
{
    struct text line = {0};
    struct record_input input = {0};
    struct record record = {.key = key, .value = value, .headers = SLICE_EMPTY};
    kv_format.write(&place, &record, &line);
    assert_int_equal(line.size, strlen(expected));
    assert_memory_equal(line.bytes, expected, line.size);
    assert_int_equal(kv_format.read(slice_from(line.bytes, line.size - 1), &input), ERROR_NONE);
    assert_true(slice_equals(input.record.key, key));
    assert_true(slice_equals(input.record.value, value));
    assert_false(input.has_timestamp);
    record_input_done(&input);
    text_done(&line);
}

TEST(what_is_written_reads_back_equal)
{
    assert_written(slice_of("key"), slice_of("value"), "key\tvalue\n");
    assert_written(slice_of("\xef\xbb\xbfk"), slice_of("v"), "\\357\xbb\xbfk\tv\n");
    assert_written(SLICE_EMPTY, SLICE_EMPTY, "\t\n");
    assert_written(SLICE_NULL, SLICE_NULL, "\\N\t\\N\n");
    assert_written(slice_of("\\N"), slice_of("N\\"), "\\\\N\tN\\\\\n");
    assert_written(slice_of("a\tb"), slice_of("\b\t\n\v\f\r\\"), "a\\tb\t\\b\\t\\n\\v\\f\\r\\\\\n");
    assert_written(slice_of("\1\x1f\x7f\xff"), slice_of("d'\xc3\xa9j\xc3\xa0 vu"),
                   "\1\x1f\x7f\xff\td'\xc3\xa9j\xc3\xa0 vu\n");
}

static void assert_read(const char *line, const char *key, const char *value)
{
    struct record_input input = {0};
    assert_int_equal(kv_format.read(slice_of(line), &input), ERROR_NONE);
    assert_true(slice_equals_text(input.record.key, key));
    assert_true(slice_equals_text(input.record.value, value));
    record_input_done(&input);
}

TEST(octal_and_hexadecimal_bytes_are_read)
{
    assert_read("\\101\\x42\\x4g\t\\0611", "AB\4g", "11");
    assert_read("a\\\tb\tc", "a\tb", "c");
}

static void assert_refused(const char *line, const char *reason)
{
    struct record_input input = {0};
    assert_int_equal(kv_format.read(slice_of(line), &input), ERROR_MALFORMED);
    assert_non_null(strstr(input.reason, reason));
    record_input_done(&input);
}

TEST(a_line_that_is_none_says_why)
{
    assert_refused("", "no tab");
    assert_refused("key", "no tab");
    assert_refused("\\N", "no tab");
    assert_refused("key\tvalue\t", "second tab");
    assert_refused("key\\", "backslash");
    assert_refused("key\t\"a \\\"word\\\"\"", "kcat");
    assert_refused("key\tZo\\u00eb", "backslash");
    assert_refused("x\\N\tvalue", "backslash");
    assert_refused("key\t\\xg", "backslash");
    assert_refused("key\tvalue\\", "backslash");
}
