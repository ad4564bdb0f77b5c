/* SPDX-License-Identifier: Apache-2.0 */
/* Values behind their lengths: written and read back, whatever requests they come in. */
#include "fs/formats/format.h"
#include "fs/formats/lines.h"
#include "tests/test.h"

#include <stdlib.h>

enum { RECORDS = 200, VALUE_BYTES_MAX = 300, LIMIT = VALUE_BYTES_MAX + 4 };

static uint32_t next_random(uint32_t *seed)
{
    *seed = *seed * 1664525 + 1013904223;
    return *seed >> 8;
}

/* Any bytes, now and then none, now and then null. */
static struct slice value_of(uint32_t number, uint8_t room[VALUE_BYTES_MAX])
{
    uint32_t seed = number * 7919 + 1;
    size_t size = next_random(&seed) % VALUE_BYTES_MAX;
    if (number % 9 == 0)
        return number % 2 == 0 ? SLICE_NULL : SLICE_EMPTY;
    for (size_t i = 0; i < size; i++)
        room[i] = (uint8_t)next_random(&seed);
    return slice_from(room, size);
}

static void write_all(struct text *bytes)
{
    static const struct record_place place = {.topic = "orders"};
    uint8_t room[VALUE_BYTES_MAX];
    for (uint32_t i = 0; i < RECORDS; i++) {
        struct record record = {.value = value_of(i, room), .headers = SLICE_EMPTY};
        bin_format.write(&place, &record, bytes);
    }
    assert_false(bytes->failed);
}

/* One request; returns how many records there are by now. */
static uint32_t read_request(struct lines *lines, struct slice bytes, uint32_t number)
{
    struct record_input input = {0};
    struct lines previous;
    struct lines_cut cut;
    struct slice line;
    uint8_t room[VALUE_BYTES_MAX];
    enum error error;
    lines_cut_start(&cut, lines, bytes, LIMIT);
    cut.measure = bin_format.measure;
    while ((error = lines_cut_next(&cut, &line)) == ERROR_NONE) {
        assert_int_equal(bin_format.read(line, &input), ERROR_NONE);
        assert_true(slice_equals(input.record.value, value_of(number++, room)));
        assert_true(slice_is_null(input.record.key));
        assert_false(input.has_timestamp);
    }
    assert_int_equal(error, ERROR_NOT_FOUND);
    assert_int_equal(lines_cut_finish(&cut, true, &previous), ERROR_NONE);
    lines_done(&previous);
    record_input_done(&input);
    return number;
}

TEST(values_come_back_whatever_requests_they_come_in)
{
    struct text bytes = {0};
    write_all(&bytes);
    static const size_t sizes[] = {1, 2, 3, 5, 64, 301, 4096, 1 << 20};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct lines lines = {0};
        uint32_t number = 0;
        for (size_t at = 0; at < bytes.size; at += sizes[i]) {
            size_t left = bytes.size - at;
            number = read_request(
                &lines, slice_from(bytes.bytes + at, sizes[i] < left ? sizes[i] : left), number);
        }
        assert_int_equal(number, RECORDS);
        assert_int_equal(lines_kept(&lines).size, 0);
        lines_done(&lines);
    }
    text_done(&bytes);
}

/* Refused by its length, before any of it is kept; and nothing that follows is taken for a record.
 */
TEST(a_length_beyond_the_limit_is_refused_at_once)
{
    static const uint8_t large[] = {0x7f, 0xff, 0xff, 0xff, 'a'};
    struct lines lines = {0};
    struct lines_cut cut;
    struct slice line;
    lines_cut_start(&cut, &lines, slice_from(large, sizeof large), LIMIT);
    cut.measure = bin_format.measure;
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_MESSAGE_TOO_LARGE);
    lines_cut_refuse(&cut, ERROR_MESSAGE_TOO_LARGE);
    assert_null(lines.kept);

    assert_int_equal(read_request(&lines, slice_from(large, 3), 0), 0);
    lines_cut_start(&cut, &lines, slice_from(large + 3, 2), LIMIT);
    cut.measure = bin_format.measure;
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_MESSAGE_TOO_LARGE);
    lines_cut_refuse(&cut, ERROR_MESSAGE_TOO_LARGE);
    lines_cut_start(&cut, &lines, slice_from("\0\0\0\1a\n", 6), LIMIT);
    cut.measure = bin_format.measure;
    assert_int_equal(lines_cut_next(&cut, &line), ERROR_MESSAGE_TOO_LARGE);
    lines_done(&lines);
}
