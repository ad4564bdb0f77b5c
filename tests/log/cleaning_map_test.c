/* SPDX-License-Identifier: Apache-2.0 */
/* Which keys a cleaning knows: no more than fit, and none of what was aborted. */
#include "log/cleaning_fixture.h"
#include "tests/test.h"

static struct keyed_records written;
static struct keyed_records found;

/* What the map cannot take waits for the next time; a map for less than a batch says so. */
TEST(a_small_map_takes_more_cleanings)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 3);
    assert_int_equal(keyed_append(fixture.log, &written, (int[]){1, 2, 3}, 3, CODEC_NONE),
                     ERROR_NONE);
    keyed_fill(fixture.log, &written, &random, 200, KEYS_MAX);
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    int64_t cleaned = -1, before = -1;
    assert_int_equal(keyed_clean(fixture.log, 1, 2 * 24, &cleaned), ERROR_TOO_LARGE);
    int rounds = 0;
    while (cleaned < log_end_offset(fixture.log)) {
        assert_int_equal(keyed_clean(fixture.log, 1, 20 * 24, &cleaned), ERROR_NONE);
        assert_true(cleaned > before);
        before = cleaned;
        keyed_read(fixture.log, &found);
        keyed_check(&written, &found, cleaned, true, false);
        rounds++;
    }
    assert_true(rounds > 3);
    fixture_done(&fixture);
}

/* Aborted records are nobody's newest; committed ones are. */
TEST(aborted_records_replace_nothing)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 8);
    const int key = 0;
    for (int round = 0; round < 2; round++) {
        bool commits = round == 1;
        assert_int_equal(keyed_append(fixture.log, NULL, &key, 1, CODEC_NONE), ERROR_NONE);
        int64_t base = log_end_offset(fixture.log);
        keyed_append_transactional(fixture.log, 9, round, key);
        struct transaction_marker marker = {
            .producer_id = 9, .producer_epoch = 0, .is_commit = commits, .timestamp = 1};
        keyed_append_marker(fixture.log, &marker);
        assert_int_equal(keyed_append(fixture.log, NULL, (int[]){5}, 1, CODEC_NONE), ERROR_NONE);
        assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
        int64_t cleaned = -1;
        assert_int_equal(keyed_clean(fixture.log, 1, KEYED_MAP_BYTES, &cleaned), ERROR_NONE);
        keyed_read(fixture.log, &found);
        assert_int_equal(found.each[base - 1].is_there, !commits);
        assert_int_equal(found.each[base].is_there, commits);
    }
    fixture_done(&fixture);
}
