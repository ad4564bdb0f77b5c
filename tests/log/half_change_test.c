/* SPDX-License-Identifier: Apache-2.0 */
/* A disk error stops a change of segments half way, and the log is still read and checked. That
 * never counts as damage, neither at once nor after the next opening. */
#include "log/cleaning_fixture.h"
#include "tests/test.h"

enum { BATCHES = 120, KEYS = 7, CUT_OFFSET = 10, CHANGES_MAX = 4000 };

static struct keyed_records written;

static enum error compact(struct log *log)
{
    enum error error = ERROR_NONE;
    for (int round = 0; round < 2 && error == ERROR_NONE; round++) { /* The second one merges. */
        int64_t cleaned = -1;
        error = keyed_clean(log, 5000, KEYED_MAP_BYTES, &cleaned);
    }
    return error;
}

static enum error cut(struct log *log)
{
    return log_truncate(log, CUT_OFFSET);
}

static enum error reset(struct log *log)
{
    return log_reset(log, BATCHES + 1);
}

static void assert_sound(struct log *log)
{
    struct log_damage damage;
    assert_int_equal(log_verify(log, 0, SIZE_MAX, &damage), ERROR_NONE);
    assert_int_equal(damage.offset, -1);
    assert_int_equal(log_damage(log).offset, -1);
}

/* Fails each disk operation of `change` in turn. The offsets below `kept_end` must stay. */
static void sweep(enum error (*change)(struct log *log), int64_t kept_end)
{
    int failed_logs = 0;
    bool is_met = true;
    for (long changes = 0; is_met; changes++) {
        assert_true(changes < CHANGES_MAX);
        struct fixture fixture;
        struct random random;
        keyed_init(&fixture, &written, &random, 1);
        for (int i = 0; i < BATCHES; i++)
            assert_int_equal(keyed_append(fixture.log, NULL, (int[]){i % KEYS}, 1, CODEC_NONE),
                             ERROR_NONE);
        assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
        struct simulated_fault fault = {
            .operations = SIMULATED_CHANGE, .countdown = changes, .error = ERROR_STORAGE};
        simulated_storage_fail(fixture.disk, &fault);
        enum error error = change(fixture.log);
        is_met = simulated_storage_faults_met(fixture.disk);
        simulated_storage_fail_end(fixture.disk);
        assert_true(is_met || error == ERROR_NONE);

        assert_sound(fixture.log);
        if (log_has_failed(fixture.log)) {
            failed_logs++;
            /* A suspicion from before the change must not store the old list of segments. */
            (void)log_damage_remember(fixture.log, &(struct log_damage){.end_offset = 1});
        }
        log_discard(fixture.log);
        fixture_open(&fixture, false, kept_end);
        assert_sound(fixture.log);
        assert_true(log_end_offset(fixture.log) >= kept_end);
        fixture_done(&fixture);
    }
    assert_true(failed_logs > 0);
}

TEST(a_failed_compaction_is_no_damage)
{
    sweep(compact, BATCHES);
}

TEST(a_failed_truncation_is_no_damage)
{
    sweep(cut, CUT_OFFSET);
}

TEST(a_failed_reset_is_no_damage)
{
    sweep(reset, 0);
}
