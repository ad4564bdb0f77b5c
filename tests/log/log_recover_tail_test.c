/* SPDX-License-Identifier: Apache-2.0 */
/* After a crash, neither a seal nor a later batch vouches for the last batch. One changed bit in it
 * is still damage, and does not pass for a torn write or for a gap. */
#include "log/fixture.h"

enum { FIRST_RECORDS = 7, LAST_RECORDS = 2 };

static void expect_damage(bool is_compacted, bool has_own_segment, uint64_t byte, unsigned bit)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture.config.compact_enabled = is_compacted;
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, FIRST_RECORDS, 0);
    const char *path = FIXTURE_DIRECTORY "/00000000000000000000.log";
    uint64_t position = (uint64_t)log_size_bytes(fixture.log);
    if (has_own_segment) {
        assert_int_equal(log_roll(fixture.log), ERROR_NONE);
        path = FIXTURE_DIRECTORY "/00000000000000000007.log";
        position = 0;
    }
    fixture_append(fixture.log, LAST_RECORDS, 0);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, false);
    simulated_storage_rot(fixture.disk, path, position + byte, bit);

    fixture_open(&fixture, false, 0);

    if (log_damage(fixture.log).offset != FIRST_RECORDS ||
        log_end_offset(fixture.log) < FIRST_RECORDS + LAST_RECORDS)
        fail_msg("compacted %d, own segment %d: bit %u of byte %d", is_compacted, has_own_segment,
                 bit, (int)byte);
    fixture_done(&fixture);
}

static void any_changed_bit_of_the_header_is_damage(void **state)
{
    (void)state;
    for (unsigned shape = 0; shape < 4; shape++) {
        for (unsigned bit = 0; bit < 8 * BATCH_HEADER_BYTES; bit++)
            expect_damage((shape & 1) != 0, (shape & 2) != 0, bit / 8, bit % 8);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_changed_bit_of_the_header_is_damage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
