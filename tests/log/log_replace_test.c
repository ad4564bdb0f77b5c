/* SPDX-License-Identifier: Apache-2.0 */
/* Segments that were compacted take the place of the old ones, whatever fails on the way. */
#include "log/cleaning_fixture.h"
#include "sim/sweep.h"
#include "tests/test.h"

#include <stdio.h>

static struct keyed_records written;
static struct keyed_records found;

enum { DELETE_RETENTION_MS = 1000 };

/* Text positions behind what was compacted stay; before it they close up, as when the head goes. */
TEST(text_positions_never_shrink)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 6);
    int64_t cleaned = -1;
    uint64_t start = 0;
    for (int round = 0; round < 4; round++) {
        keyed_fill(fixture.log, &written, &random, 50, 8);
        assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
        int64_t settled = log_end_offset(fixture.log);
        keyed_fill(fixture.log, &written, &random, 5, 8);
        log_visible_advance(fixture.log, log_end_offset(fixture.log));
        uint64_t end = log_text_end(fixture.log);
        uint64_t behind;
        assert_int_equal(log_text_of_offset(fixture.log, settled, NULL, &behind), ERROR_NONE);
        keyed_clean_all(fixture.log, &written, &found, 1, &cleaned);
        assert_int_equal(log_text_end(fixture.log), end);
        assert_true(log_text_start(fixture.log) > start);
        start = log_text_start(fixture.log);
        uint64_t text = start;
        for (int64_t offset = 0; offset < found.end_offset; offset++) {
            uint64_t at;
            assert_int_equal(log_text_of_offset(fixture.log, offset, NULL, &at), ERROR_NONE);
            assert_int_equal(at, text);
            if (offset == settled)
                assert_int_equal(at, behind);
            if (!found.each[offset].is_there)
                continue;
            char value[64];
            int size = snprintf(value, sizeof value, "value %lld %.*s", (long long)offset,
                                (int)(offset % 23), "abcdefghijklmnopqrstuvwxyz");
            text += found.each[offset].is_tombstone ? 1 : (uint64_t)size + 1;
        }
        assert_int_equal(text, end);
    }
    fixture_done(&fixture);
}

/* What was emptied has no time: the newest record left is found. */
TEST(records_are_found_by_their_time)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 9);
    keyed_fill(fixture.log, &written, &random, 80, 6);
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    int64_t cleaned = -1;
    keyed_clean_all(fixture.log, &written, &found, 1, &cleaned);
    int64_t latest = -1;
    for (int64_t offset = 0; offset < found.end_offset; offset++) {
        struct log_found at;
        if (!found.each[offset].is_there)
            continue;
        if (latest < 0 || fixture_timestamp(offset) > fixture_timestamp(latest))
            latest = offset;
        assert_int_equal(log_find_timestamp(fixture.log, fixture_timestamp(offset), NULL, &at),
                         ERROR_NONE);
        assert_in_range(at.offset, 0, offset);
        assert_true(found.each[at.offset].is_there);
    }
    struct log_found newest;
    assert_int_equal(log_find_max_timestamp(fixture.log, NULL, &newest), ERROR_NONE);
    assert_int_equal(newest.offset, latest);
    fixture_done(&fixture);
}

/* A reader's slice is of a file that is there until it is released. */
TEST(readers_of_old_segments_go_on)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 7);
    keyed_fill(fixture.log, &written, &random, 100, 3);
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    struct log_slice slice;
    assert_int_equal(log_read(fixture.log, 0, 1500, true, LOG_READ_VISIBLE, NULL, &slice),
                     ERROR_NONE);
    uint8_t before[1500], after[1500];
    size_t size;
    assert_int_equal(storage_read(slice.file, slice.position, before, slice.size, &size),
                     ERROR_NONE);
    int64_t cleaned = -1;
    keyed_clean_all(fixture.log, &written, &found, 1, &cleaned);
    assert_int_equal(storage_read(slice.file, slice.position, after, slice.size, &size),
                     ERROR_NONE);
    assert_memory_equal(before, after, size);
    log_slice_release(&slice);
    fixture_done(&fixture);
}

/* ---- everything refused once, and the power cut at each change ---- */

struct scene {
    struct simulated_executor *time;
    struct log_config config;
    int64_t cleaned;
};

static void scene_prepare(struct storage *storage, void *context)
{
    struct scene *scene = context;
    struct random random;
    random_seed(&random, 11);
    struct log *log;
    assert_int_equal(fixture_open_on(storage, simulated_executor_seam(scene->time), &scene->config,
                                     false, -1, &log),
                     ERROR_NONE);
    memset(&written, 0, sizeof written);
    scene->cleaned = -1;
    for (int i = 0; i < 50; i++) {
        assert_int_equal(keyed_append_random(log, &written, &random, 9), ERROR_NONE);
        if (i != 30)
            continue;
        assert_int_equal(keyed_settle(log), ERROR_NONE);
        assert_int_equal(keyed_clean(log, 1, KEYED_MAP_BYTES, &scene->cleaned), ERROR_NONE);
    }
    assert_int_equal(keyed_settle(log), ERROR_NONE);
    log_close(log, true);
}

static enum error scene_run(struct storage *storage, void *context)
{
    struct scene *scene = context;
    struct log *log;
    enum error error = fixture_open_on(storage, simulated_executor_seam(scene->time),
                                       &scene->config, true, written.end_offset, &log);
    if (error != ERROR_NONE)
        return error;
    log_visible_advance(log, log_end_offset(log));
    if (log_visible_offset(log) < log_end_offset(log))
        error = ERROR_STORAGE; /* It had no other way to say it. */
    if (error == ERROR_NONE)
        error = keyed_clean(log, 1 + 2 * DELETE_RETENTION_MS, KEYED_MAP_BYTES, &scene->cleaned);
    if (error == ERROR_NONE) /* Removes the files of old segments. */
        fixture_remove_deleted(log, INT64_MAX);
    log_close(log, false);
    return error;
}

static void scene_check(struct storage *storage, void *context, enum error got)
{
    struct scene *scene = context;
    struct log *log;
    for (int again = 0; again < 2; again++) {
        assert_int_equal(fixture_open_on(storage, simulated_executor_seam(scene->time),
                                         &scene->config, false, again == 0 ? written.end_offset : 0,
                                         &log),
                         ERROR_NONE);
        assert_int_equal(log_damage(log).offset, -1);
        assert_int_equal(log_end_offset(log), written.end_offset);
        log_visible_advance(log, log_end_offset(log));
        keyed_read(log, &found);
        keyed_check_state(&written, &found);
        if (got == ERROR_NONE && again == 0)
            keyed_check(&written, &found, scene->cleaned, true, true);
        /* Whatever was left half done is no hindrance to the next cleaning. */
        int64_t cleaned = -1;
        assert_int_equal(fixture_sync(log), ERROR_NONE);
        assert_int_equal(keyed_clean(log, 1 + 4 * DELETE_RETENTION_MS, KEYED_MAP_BYTES, &cleaned),
                         ERROR_NONE);
        keyed_read(log, &found);
        keyed_check_state(&written, &found);
        keyed_check(&written, &found, cleaned, true, true);
        log_close(log, again == 0);
    }
}

TEST(a_cleaning_survives_every_fault_and_power_cut)
{
    struct scene scene = {.time = simulated_executor_new(5, NULL), .config = keyed_config()};
    scene.config.file_delete_delay_ms = 0;
    scene.config.delete_retention_ms = DELETE_RETENTION_MS;
    /* Snapshots that go and files that stay are seen to at the next open. */
    struct sweep sweep = {.prepare = scene_prepare,
                          .scenario = scene_run,
                          .check = scene_check,
                          .context = &scene,
                          .seed = 7,
                          .may_succeed = true,
                          .is_long = true};
    (void)sweep_faults(&sweep);
    sweep.persistent = true;
    (void)sweep_faults(&sweep);
    (void)sweep_memory(&sweep);
    assert_true(sweep_crashes(&sweep, 4) > 100);
    simulated_executor_free(scene.time);
}
