/* SPDX-License-Identifier: Apache-2.0 */
/* What the list of segments costs, and faults that no single batch shows. */
#include "log/cleaning_fixture.h"
#include "log/log_state.h"
#include "log/text_era.h"

#include "base/memory.h"
#include "tests/test.h"

TEST(a_long_list_is_not_written_whole)
{
    struct fixture fixture;
    struct segment_list list = {.count = 5000}, read;
    struct segment_list_file file = {0};
    fixture_init(&fixture, 1);
    assert_int_equal(storage_make_directory(fixture.storage, FIXTURE_DIRECTORY), ERROR_NONE);
    list.seals = memory_allocate_array(list.count + 1, sizeof *list.seals);
    for (uint32_t i = 0; i <= list.count; i++)
        list.seals[i] = (struct seal){.base_offset = i, .next_offset = i + 1};
    assert_int_equal(segment_list_write(fixture.storage, FIXTURE_DIRECTORY, &list, false, &file),
                     0);
    uint64_t written = simulated_storage_counters(fixture.disk).bytes_written;
    list.seals[list.count++ - 1].size = 77;
    assert_int_equal(segment_list_write(fixture.storage, FIXTURE_DIRECTORY, &list, false, &file),
                     0);
    assert_in_range(simulated_storage_counters(fixture.disk).bytes_written - written, 1, 300);
    assert_int_equal(segment_list_read(fixture.storage, FIXTURE_DIRECTORY, &read, &file), 0);
    assert_int_equal(read.count, list.count);
    assert_memory_equal(read.seals, list.seals, list.count * sizeof *list.seals);
    segment_list_done(&read);
    segment_list_done(&list);
    fixture_done(&fixture);
}

TEST(a_segment_newer_than_the_checkpoint_is_missed)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 2; i++) {
        fixture_append(fixture.log, 2, 0);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    }
    assert_int_equal(segment_remove_files(&log_active(fixture.log)->place, ""), ERROR_NONE);
    fixture_close(&fixture, false);
    fixture_open(&fixture, false, -1);
    assert_int_equal(log_damage(fixture.log).offset, 0);
    fixture_done(&fixture);
}

TEST(an_epoch_does_not_go_back_between_segments)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, 2, 10);
    assert_int_equal(log_roll(fixture.log), ERROR_NONE);
    fixture_append(fixture.log, 2, 10);
    fixture_close(&fixture, false);
    simulated_storage_rot(fixture.disk, FIXTURE_DIRECTORY "/00000000000000000002.log",
                          BATCH_MAGIC_AT - 1, 1);
    fixture_open(&fixture, false, -1);
    assert_int_equal(log_damage(fixture.log).offset, 2);
    assert_int_equal(log_epoch_at(fixture.log, 1), 10);
    fixture_done(&fixture);
}

/* Compaction takes a record out of each batch, and leaves no gap between them. */
TEST(an_older_copy_with_the_same_offsets_is_not_served)
{
    struct fixture fixture;
    struct log_slice slice;
    char *older;
    size_t size;
    int64_t cleaned = 0;
    fixture_init(&fixture, 1);
    fixture.config = keyed_config();
    fixture_open(&fixture, false, -1);
    for (int i = 1; i < 4; i++)
        assert_int_equal(keyed_append(fixture.log, NULL, (int[]){0, i}, 2, CODEC_NONE), 0);
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    assert_int_equal(storage_read_whole(fixture.storage,
                                        FIXTURE_DIRECTORY "/00000000000000000000.log", 1 << 20,
                                        &older, &size),
                     0);
    assert_int_equal(keyed_clean(fixture.log, 0, KEYED_MAP_BYTES, &cleaned), ERROR_NONE);
    simulated_executor_run_for(fixture.time, 60000);
    assert_int_equal(storage_write(fixture.log->segments[0]->file, 0, older, size), ERROR_NONE);
    assert_int_equal(log_read(fixture.log, 0, 1, true, LOG_READ_VISIBLE, NULL, &slice),
                     ERROR_CORRUPT_MESSAGE);
    memory_free(older);
    fixture_done(&fixture);
}

TEST(a_copy_that_begins_behind_a_gap_is_no_damage)
{
    struct fixture fixture;
    struct batch_facts facts = {0};
    struct buffer *batch = fixture_batch(3, 2, CODEC_NONE);
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    assert_int_equal(log_batch_number(batch->data, batch->size, 3, 0, &facts), ERROR_NONE);
    assert_int_equal(log_append_replica(fixture.log, &facts, 1), ERROR_NONE);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, false);
    simulated_storage_crash_losing_all(fixture.disk);
    fixture_open(&fixture, false, -1);
    assert_int_equal(log_damage(fixture.log).offset, -1);
    assert_int_equal(fixture_verify(fixture.log, 3), 5);
    buffer_unref(batch);
    fixture_done(&fixture);
}

TEST(a_read_error_keeps_no_purged_record)
{
    struct fixture fixture;
    struct log_text_location location;
    struct log_damage damage;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, 5, 0);
    log_visible_advance(fixture.log, 5);
    simulated_storage_fail(fixture.disk, &(struct simulated_fault){.operations = SIMULATED_READ,
                                                                   .error = ERROR_STORAGE});
    assert_int_equal(log_start_advance(fixture.log, 2), ERROR_STORAGE);
    assert_int_equal(log_start_offset(fixture.log), 2);
    assert_int_equal(log_text_locate(fixture.log, 0, NULL, &location), ERROR_STORAGE);
    assert_int_equal(log_text_start_error(fixture.log), ERROR_STORAGE);
    assert_int_equal(log_verify(fixture.log, log_suspicion_take(fixture.log), 1, &damage), 0);
    assert_int_equal(log_text_start(fixture.log), fixture_text_between(0, 2));
    assert_int_equal(log_text_start_error(fixture.log), ERROR_NONE);
    fixture_done(&fixture);
}
