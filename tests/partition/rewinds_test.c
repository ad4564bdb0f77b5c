/* SPDX-License-Identifier: Apache-2.0 */
/* A log that has missed a mirror's rewind is cut before it is used, and no other log is. */
#include "handle/cluster/noted_rewinds.h"
#include "log/file_name.h"
#include "pair_fixture.h"
#include "partition/mirrored.h"
#include "sim/settled.h"
#include "tests/test.h"

static void note(struct partition *partition, const char *text)
{
    partition_set_mirroring(partition, (struct partition_mirroring){.rewinds = rewinds_read(text)});
}

static struct partition *restart(struct partition_fixture *f, int32_t epoch, const char *text)
{
    fixture_close(f, false);
    fixture_open(f);
    struct partition *partition = pair_lead(f, 'a', epoch);
    note(partition, text);
    settled_recover(f->table);
    return partition;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(each_rewind_is_followed_once)
{
    struct partition_fixture *f = *state;
    struct partition_position position;
    struct partition *a = pair_lead(f, 'a', 1);
    pair_append(f, a, 9);
    note(a, "2 3");
    assert_int_equal(fixture_end(a), 9); /* Its epoch has not begun. */
    a = pair_follow(f, 'a', 2);
    assert_int_equal(partition_position(a, &position), ERROR_PENDING);
    assert_int_equal(fixture_end(a), 3);

    pair_append(f, pair_lead(f, 'a', 3), 6);
    assert_int_equal(fixture_end(restart(f, 4, "2 3")), 9);
    assert_int_equal(fixture_end(restart(f, 9, "2 3 5 6 7 8")), 6);
}

TEST(a_lost_file_cuts_nothing)
{
    struct partition_fixture *f = *state;
    char path[FILE_PATH_BYTES];
    struct log *log;
    pair_append(f, pair_lead(f, 'a', 1), 9);
    struct partition *a = restart(f, 2, "2 3");
    assert_int_equal(fixture_end(a), 3);
    pair_append(f, a, 6);
    assert_int_equal(partition_log(a, &log), ERROR_NONE);
    struct storage *storage = log_file_path(log, "topicfs.rewind", path);
    fixture_close(f, true);
    assert_int_equal(storage_remove(storage, path), ERROR_NONE);
    fixture_open(f);
    assert_int_equal(fixture_end(restart(f, 3, "2 3")), 9);
}

TEST(a_full_disk_only_delays_the_cut)
{
    struct partition_fixture *f = *state;
    struct simulated_fault fault = {.operations = SIMULATED_OPEN | SIMULATED_WRITE |
                                                  SIMULATED_TRUNCATE | SIMULATED_RENAME,
                                    .error = ERROR_DISK_FULL};
    for (bool has_failed = true; has_failed; fault.countdown++) {
        struct partition_offsets offsets;
        fixture_close(f, true);
        simulated_storage_free(f->disk);
        f->disk = simulated_storage_new(1);
        fixture_open(f);
        pair_append(f, pair_lead(f, 'a', 1), 9);
        struct partition *a = pair_lead(f, 'a', 2);
        note(a, "2 3");
        simulated_storage_fail(f->disk, &fault);
        assert_int_equal(partition_offsets(a, &offsets), ERROR_PENDING);
        simulated_executor_run_for(f->events, 3000);
        has_failed = simulated_storage_faults_met(f->disk) > 0;
        simulated_storage_fail_end(f->disk);
        assert_int_equal(fixture_end(a), 3);
        assert_int_equal(fixture_append_one(f, a), 3);
    }
}

TEST_WITH(old_rewinds_are_joined, NULL, NULL)
{
    char text[REWINDS_TEXT_BYTES];
    struct rewinds rewinds = rewinds_read("2 3 5 6 7 8 9 0");
    rewinds_add(&rewinds, INT32_MAX, INT64_MAX);
    rewinds_write(&rewinds, text);
    assert_string_equal(text, "5 3 7 8 9 0 2147483647 9223372036854775807");
    assert_int_equal(rewinds_read("nonsense").count, 0);
}
