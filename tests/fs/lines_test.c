/* SPDX-License-Identifier: Apache-2.0 */
/* Cutting writes into lines: request edges, the kept rest, refused lines, refused memory. */
#include "fs/formats/lines.h"

#include "base/memory.h"
#include "fs/formats/json.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { LIMIT = 10 };

/* Cuts one request and writes "line|line|" down; returns how the cut ended. */
static enum error cut_request(struct lines *lines, const char *bytes, char *ret_seen,
                              struct lines_cut *ret_cut)
{
    struct slice line;
    enum error error;
    lines_cut_start(ret_cut, lines, slice_of(bytes), LIMIT);
    ret_seen[0] = '\0';
    while ((error = lines_cut_next(ret_cut, &line)) == ERROR_NONE)
        (void)snprintf(ret_seen + strlen(ret_seen), 100, "%.*s|", SLICE_PRINT(line));
    return error;
}

/* The same, finished as a write that was stored. */
static void write_stored(struct lines *lines, const char *bytes, const char *expected)
{
    char seen[200];
    struct lines_cut cut;
    struct lines previous;
    assert_int_equal(cut_request(lines, bytes, seen, &cut), ERROR_NOT_FOUND);
    assert_string_equal(seen, expected);
    assert_int_equal(lines_cut_finish(&cut, true, &previous), ERROR_NONE);
    lines_done(&previous);
}

static void assert_kept(const struct lines *lines, const char *expected)
{
    assert_true(slice_equals(lines_kept(lines), slice_from(lines->kept, strlen(expected))));
    assert_memory_equal(lines->kept == NULL ? (const uint8_t *)"" : lines->kept, expected,
                        strlen(expected));
}

/* Each line comes once; a request's edge ends none. */
TEST(lines_come_whole_over_any_request_edges)
{
    struct lines lines = {0};
    write_stored(&lines, "aaa\nbb", "aaa|");
    write_stored(&lines, "bbbb", "");
    write_stored(&lines, "bb\ncc", "bbbbbbbb|");
    assert_kept(&lines, "cc");
    write_stored(&lines, "\n\n", "cc||");
    assert_int_equal(lines_kept(&lines).size, 0);
    lines_done(&lines);
}

/* A write that could not be stored leaves what was kept before it, and only that. */
TEST(a_failed_write_is_as_if_it_had_not_come)
{
    struct lines lines = {0};
    char seen[200];
    struct lines_cut cut;
    struct lines previous;
    write_stored(&lines, "ab", "");

    assert_int_equal(cut_request(&lines, "cd\nef\ngh", seen, &cut), ERROR_NOT_FOUND);
    assert_string_equal(seen, "abcd|ef|");
    assert_int_equal(lines_cut_finish(&cut, true, &previous), ERROR_NONE);
    assert_kept(&lines, "gh");
    lines_restore(&lines, &previous);

    assert_kept(&lines, "ab");
    write_stored(&lines, "cd\n", "abcd|");
    lines_done(&lines);
}

/* Where only a prefix fits, the count ends on a line's edge and nothing behind it is kept. */
TEST(a_cut_without_its_rest_keeps_nothing)
{
    struct lines lines = {0};
    char seen[200];
    struct lines_cut cut;
    struct lines previous;

    assert_int_equal(cut_request(&lines, "ok\n12345678901\n", seen, &cut), ERROR_MESSAGE_TOO_LARGE);
    assert_string_equal(seen, "ok|");
    assert_int_equal(cut.taken, 3);
    assert_int_equal(lines_cut_finish(&cut, false, &previous), ERROR_NONE);

    lines_done(&previous);
    assert_int_equal(lines_kept(&lines).size, 0);
    assert_int_equal(lines.refusing, ERROR_NONE);
    lines_done(&lines);
}

/* A line of exactly the limit is whole; one byte more is refused, and the next line is not. */
TEST(a_line_beyond_the_limit_is_refused_alone)
{
    struct lines lines = {0};
    char seen[200];
    struct lines_cut cut;
    write_stored(&lines, "1234567890\n", "1234567890|");

    assert_int_equal(cut_request(&lines, "12345678901\n", seen, &cut), ERROR_MESSAGE_TOO_LARGE);
    lines_cut_refuse(&cut, ERROR_MESSAGE_TOO_LARGE);

    write_stored(&lines, "next\n", "next|");
    lines_done(&lines);
}

/* Once bytes of a line were accepted, a writer retries the rest: none of it becomes a record. */
TEST(the_rest_of_a_line_begun_and_refused_is_refused_too)
{
    struct lines lines = {0};
    char seen[200];
    struct lines_cut cut;
    write_stored(&lines, "1234567", "");

    assert_int_equal(cut_request(&lines, "89012", seen, &cut), ERROR_MESSAGE_TOO_LARGE);
    lines_cut_refuse(&cut, ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(lines_kept(&lines).size, 0);
    assert_int_equal(cut_request(&lines, "34", seen, &cut), ERROR_MESSAGE_TOO_LARGE);
    lines_cut_refuse(&cut, ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(cut_request(&lines, "5\nnext\n", seen, &cut), ERROR_MESSAGE_TOO_LARGE);
    lines_cut_refuse(&cut, ERROR_MESSAGE_TOO_LARGE);

    write_stored(&lines, "next\n", "next|");
    lines_done(&lines);
}

/* Whatever allocation is refused, the state is the one before or the one after. */
TEST(refused_memory_changes_nothing)
{
    for (long countdown = 0;; countdown++) {
        struct lines lines = {0};
        struct lines previous = {0};
        struct lines_cut cut;
        char seen[200];
        write_stored(&lines, "ab", "");
        memory_fault_arm(countdown);
        enum error error = cut_request(&lines, "cd\nefg", seen, &cut);
        if (error == ERROR_NOT_FOUND)
            error = lines_cut_finish(&cut, true, &previous);
        int fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        assert_kept(&lines, fired ? "ab" : "efg");
        lines_done(&previous);
        lines_done(&lines);
        if (!fired)
            return;
    }
}

/* The line is put back, and with it that it went on with what was kept. */
TEST(a_line_may_be_refused_after_it_was_given_out)
{
    struct lines lines = {0}, previous;
    struct lines_cut cut;
    struct slice line;
    lines_cut_start(&cut, &lines, slice_of("be"), 10);
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_NOT_FOUND);
    assert_int_equal(lines_cut_finish(&cut, true, &previous), ERROR_NONE);

    lines_cut_start(&cut, &lines, slice_of("gun\nnext\n"), 10);
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_NONE);
    assert_true(slice_equals_text(line, "begun"));
    lines_cut_back(&cut, 0);
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_NONE);
    assert_true(slice_equals_text(line, "begun"));
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_NONE);
    lines_cut_back(&cut, 4);
    assert_int_equal(cut.taken, 4);
    assert_int_equal(lines_cut_finish(&cut, false, &previous), ERROR_NONE);
    assert_int_equal(lines_kept(&lines).size, 0);
    lines_done(&previous);

    /* Whoever is told so writes the rest of that line again: it is refused for the same reason. */
    lines_cut_start(&cut, &lines, slice_of("be"), 10);
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_NOT_FOUND);
    assert_int_equal(lines_cut_finish(&cut, true, &previous), ERROR_NONE);
    lines_cut_start(&cut, &lines, slice_of("gun\n"), 10);
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_NONE);
    lines_cut_back(&cut, 0);
    lines_cut_refuse(&cut, ERROR_MALFORMED);
    lines_cut_start(&cut, &lines, slice_of("gun\n"), 10);
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_MALFORMED);
    lines_done(&lines);
}

static enum error unended(const struct record_format *format, struct slice bytes,
                          const char *reason)
{
    struct lines lines = {0};
    struct record_input input = {0};
    struct lines_cut cut;
    struct slice line;
    lines_cut_start(&cut, &lines, bytes, 1000);
    lines_cut_check(&cut, format, &input);
    enum error error = lines_cut_next(&cut, &line);
    assert_non_null(strstr(input.reason, reason));
    if (error == ERROR_MALFORMED) { /* The rest of the refused line is no line of its own. */
        lines_cut_refuse(&cut, error);
        lines_cut_start(&cut, &lines, slice_of("k\tv\n"), 1000);
        assert_int_equal(lines_cut_next(&cut, &line), ERROR_MALFORMED);
    }
    record_input_done(&input);
    lines_done(&lines);
    return error;
}

TEST(an_unended_line_is_refused_only_when_nothing_can_mend_it)
{
    static const struct {
        const struct record_format *format;
        const char *line, *reason; /* No reason: the line is right, and so is each start of it. */
    } cases[] = {
        {&kv_format, "\xef\xbb\xbfk\\\te\\\\\tv\\\t\r\\x41\r", NULL},
        {&json_format, "\xef\xbb\xbf {\"headers\":{\"a\":\"}\"},\r\"payload\":\"\\\"}\\\\\"} \r",
         NULL},
        {&json_place_format, "{\"group\":\"g\",\"topic\":\"t\",\"partition\":0,\"offset\":1}",
         NULL},
        {&json_place_format, "commit", NULL},
        {&kv_format, "a\t1\rb\t2\r", "carriage return inside"},
        {&kv_format, "a\t1\t", "second tab"},
        {&kv_format, "a\t\\q", "backslash"},
        {&kv_format, "a\\N", "backslash"},
        {&kv_format, "a\t\\xg", "backslash"},
        {&kv_format, "a\t\\", NULL},
        {&kv_format, "a\\x", NULL},
        {&kv_format, "\\N", NULL},
        {&kv_format, "a\\\\q\\\t\\101", NULL},
        {&json_format, "{\"payload\":\"a\"}\r{", "carriage return inside"},
        {&json_format, "{\"value\":\"a\"}", "no field value"},
        {&json_format, "[", "not an array"},
        {&json_place_format, "{\"topic\":\"t\",\"payload\":\"a\"}\rcommit\r",
         "carriage return inside"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct slice line = slice_of(cases[i].line);
        if (cases[i].reason != NULL)
            assert_int_equal(unended(cases[i].format, line, cases[i].reason), ERROR_MALFORMED);
        for (size_t size = 0; cases[i].reason == NULL && size <= line.size; size++)
            assert_int_equal(unended(cases[i].format, slice_from(line.data, size), ""),
                             ERROR_NOT_FOUND);
    }
}
