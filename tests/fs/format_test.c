/* SPDX-License-Identifier: Apache-2.0 */
/* Runs of plain bytes, found eight at a time or one by one, room for records, and sizes of
 * lines. */
#include "fs/formats/format.h"
#include "tests/test.h"

#include <stdlib.h>

/* Each byte at each place of a run, with each byte before it. */
TEST(a_run_ends_before_the_first_byte_that_needs_an_escape)
{
    uint8_t bytes[24];
    for (unsigned byte = 0; byte < 256; byte++) {
        bool is_plain = byte >= ' ' && byte != '\\' && byte != '"';
        for (size_t at = 0; at < sizeof bytes; at++) {
            memset(bytes, byte % 2 == 0 ? 'a' : 0xff, sizeof bytes);
            bytes[at] = (uint8_t)byte;
            assert_int_equal(plain_run(bytes, sizeof bytes, '"'), is_plain ? sizeof bytes : at);
        }
    }
    assert_int_equal(plain_run(bytes, 0, '"'), 0);
    assert_int_equal(plain_run((const uint8_t *)"say \"", 5, '\\'), 5);
}

TEST(a_record_begins_empty_and_its_room_stays)
{
    struct record_input input = {0};
    assert_int_equal(record_input_begin(&input, 10), ERROR_NONE);
    const uint8_t *room = input.room;
    assert_int_equal(record_input_refuse(&input, "no %s", "tab"), ERROR_MALFORMED);
    assert_string_equal(input.reason, "no tab");
    input.record.key = SLICE_EMPTY;
    assert_int_equal(record_input_begin(&input, 10), ERROR_NONE);
    assert_ptr_equal(input.room, room);
    assert_string_equal(input.reason, "");
    assert_true(slice_is_null(input.record.key));
    assert_int_equal(record_input_begin(&input, 100000), ERROR_NONE);
    assert_true(input.room_size >= 100000);
    record_input_done(&input);
    assert_null(input.room);
}

enum { FIELD_BYTES = 70, HEADERS_MAX = 3, ROUNDS = 100000 };

static uint64_t draw(uint64_t *seed)
{
    *seed ^= *seed << 13;
    *seed ^= *seed >> 7;
    *seed ^= *seed << 17;
    return *seed;
}

/* Null, empty, any bytes, ASCII, or pieces that some format treats specially. */
static struct slice field_draw(uint64_t *seed, uint8_t room[FIELD_BYTES])
{
    static const struct {
        const char *bytes;
        size_t size;
    } pieces[] = {{"\"", 1},       {"\\", 1},           {"\t", 1},       {"\v", 1},
                  {"\0", 1},       {"a\0", 2},          {"\0a", 2},      {"\xff\xfe", 2},
                  {"\xfe\xff", 2}, {"\xef\xbb\xbf", 3}, {"\xc3\xa9", 2}, {"plain text", 10}};
    enum { PIECES = sizeof pieces / sizeof pieces[0] };
    uint64_t kind = draw(seed) % 7, same = draw(seed) % PIECES;
    size_t size = kind == 1 ? 0 : draw(seed) % (FIELD_BYTES - 10), at = 0;
    while (at < size) {
        uint64_t drawn = draw(seed), piece = kind == 5 ? same : drawn % PIECES;
        if (kind >= 5) {
            memcpy(room + at, pieces[piece].bytes, pieces[piece].size);
            at += pieces[piece].size;
        } else {
            room[at++] = (uint8_t)(kind == 2 ? drawn : kind == 3 ? drawn % 128 : ' ' + drawn % 96);
        }
    }
    return kind == 0 ? SLICE_NULL : slice_from(room, at);
}

/* Numbers of all lengths, and those next to a power of ten. */
static int64_t number_draw(uint64_t *seed)
{
    uint64_t number = 1, kind = draw(seed) % 4;
    for (uint64_t digits = draw(seed) % 19; digits > 0; digits--)
        number *= 10;
    if (kind == 0)
        return (int64_t)(draw(seed) % 2 == 0 ? draw(seed) : UINT64_C(1) << 63);
    return kind == 1 ? -(int64_t)number : (int64_t)(number - kind % 2);
}

TEST(every_format_counts_what_it_writes)
{
#define ROW(name) &name##_format,
    static const struct record_format *const formats[] = {RECORD_FORMATS(ROW)};
#undef ROW
    uint8_t key[FIELD_BYTES], value[FIELD_BYTES], headers[HEADERS_MAX * 3 * FIELD_BYTES];
    struct text line = {0};
    for (size_t f = 0; f < sizeof formats / sizeof formats[0]; f++) {
        uint64_t seed = 88172645463325252, counted = 0;
        for (int round = 0; round < ROUNDS && formats[f]->written_size != NULL; round++) {
            struct record_place place = {&"orders"[round % 5], round, round % 2 == 0};
            struct record record = {.headers = slice_from(headers, 0)};
            for (; record.header_count < round % (HEADERS_MAX + 1); record.header_count++) {
                struct slice name = field_draw(&seed, key);
                record.headers.size += record_header_write(headers + record.headers.size,
                                                           slice_is_null(name) ? SLICE_EMPTY : name,
                                                           field_draw(&seed, value));
            }
            record.offset = number_draw(&seed);
            record.timestamp = number_draw(&seed);
            record.key = field_draw(&seed, key);
            record.value = field_draw(&seed, value);
            line.size = 0;
            formats[f]->write(&place, &record, &line);
            uint64_t size = formats[f]->written_size(&place, &record);
            counted += size != 0;
            if (size != 0)
                assert_int_equal(size, line.size);
        }
        assert_true(formats[f]->written_size == NULL || counted > ROUNDS / 2);
    }
    text_done(&line);
}
