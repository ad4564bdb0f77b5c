/* SPDX-License-Identifier: Apache-2.0 */
/* Runs of plain bytes, found eight at a time or one by one, and room for records. */
#include "fs/formats/format.h"

#include <cmocka.h>
#include <stdlib.h>

/* Each byte at each place of a run, with each byte before it. */
static void a_run_ends_before_the_first_byte_that_needs_an_escape(void **state)
{
    (void)state;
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

static void a_record_begins_empty_and_its_room_stays(void **state)
{
    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_run_ends_before_the_first_byte_that_needs_an_escape),
        cmocka_unit_test(a_record_begins_empty_and_its_room_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
