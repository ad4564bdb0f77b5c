/* SPDX-License-Identifier: Apache-2.0 */
/* Records that rot after they were written: found, and found again by the next open. */
#include "log/fixture.h"
#include "tests/test.h"

enum { RECORDS = 100, ROTTEN_AT = 500 };

#define SEALED FIXTURE_DIRECTORY "/00000000000000000000.log"

/* Some sealed segments, all synced. */
static void filled(struct fixture *fixture)
{
    fixture_init(fixture, 81);
    fixture->config.segment_bytes = 1000;
    fixture_open(fixture, false, -1);
    for (int i = 0; i < RECORDS; i++)
        fixture_append(fixture->log, 1, 0);
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    log_visible_advance(fixture->log, RECORDS);
}

static int64_t damage_from(struct log *log, int64_t offset, size_t max_bytes)
{
    struct log_damage damage = {.offset = -2};
    assert_int_equal(log_verify(log, offset, max_bytes, &damage), ERROR_NONE);
    return damage.offset;
}

/* From anywhere at or before it, and no further than asked. */
TEST(rot_is_found_where_it_is)
{
    struct fixture fixture;
    filled(&fixture);
    assert_int_equal(damage_from(fixture.log, 0, SIZE_MAX), -1);
    simulated_storage_rot(fixture.disk, SEALED, ROTTEN_AT, 3);
    int64_t offset = damage_from(fixture.log, 0, SIZE_MAX);
    assert_true(offset > 0 && offset < RECORDS);
    assert_int_equal(damage_from(fixture.log, offset, 1), offset);
    assert_int_equal(damage_from(fixture.log, 0, 1), -1);
    assert_int_equal(damage_from(fixture.log, RECORDS, SIZE_MAX), -1);
    fixture_done(&fixture);
}

/* A sealed segment is trusted by the next open, unless it is told not to: after a clean stop as
 * after a crash. */
TEST(the_next_open_finds_it_again)
{
    for (int clean = 0; clean < 2; clean++) {
        for (int remembered = 0; remembered < 2; remembered++) {
            struct fixture fixture;
            struct log_damage damage;
            filled(&fixture);
            simulated_storage_rot(fixture.disk, SEALED, ROTTEN_AT, 3);
            assert_int_equal(log_verify(fixture.log, 0, SIZE_MAX, &damage), ERROR_NONE);
            if (remembered)
                assert_int_equal(log_damage_remember(fixture.log, &damage), ERROR_NONE);
            fixture_close(&fixture, clean);
            if (!clean)
                simulated_storage_kill(fixture.disk);
            fixture_open(&fixture, clean, RECORDS);
            assert_int_equal(log_damage(fixture.log).offset, remembered ? damage.offset : -1);
            assert_int_equal(log_end_offset(fixture.log), RECORDS);
            fixture_done(&fixture);
        }
    }
}
