/* SPDX-License-Identifier: Apache-2.0 */
/* The journal grows while idle, is reused, forgets its records and gives its space back. A failure
 * or a power cut at any call of that loses nothing. */
#include "journal_load.h"
#include "log/journal/format.h"
#include "tests/test.h"

#include <string.h>

enum {
    FILES = 4,
    FILE_BYTES = LOAD_JOURNAL_BYTES / FILES,
    ROUNDS = 2 * LOAD_RECORDS_PER_TURN,
    IDLE_MS = 45000,
    PROMISED_MS = 300000,
    HOUR_MS = 3600000,
    MANY_FILES = 64,
};

static void idle(struct partition_fixture *f, int64_t ms)
{
    simulated_executor_run_for(f->events, ms);
}

static uint32_t files_with(struct partition_fixture *f, const char *text)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < FILES; i++) {
        char name[FILE_PATH_BYTES];
        uint64_t size;
        journal_file_name(i, name);
        const uint8_t *bytes = simulated_storage_contents(f->disk, name, &size);
        count += bytes != NULL && memmem(bytes, size, text, strlen(text)) != NULL;
    }
    return count;
}

static void ring_fill(struct partition_fixture *f)
{
    load_rounds(f, 2, ROUNDS);
    idle(f, 500);
    assert_int_equal(files_with(f, JOURNAL_MAGIC), FILES);
    assert_true(files_with(f, "orders-1") > 0);
}

FIXTURE(load_setup, partition_fixture_teardown);

TEST(only_load_makes_an_idle_journal_grow)
{
    struct partition_fixture *f = *state;
    for (int i = 0; i < 5; i++) {
        load_rounds(f, 1, 3);
        idle(f, IDLE_MS);
    }
    assert_int_equal(files_with(f, JOURNAL_MAGIC), JOURNAL_FILES_FIRST);
    fixture_close(f, true);
    assert_false(load_has_file(f, "topicfs.journal.0"));
    fixture_open(f);
    load_rounds(f, 1, 4);
    f->table->journal.figures.journaled_bytes += LOAD_JOURNAL_BYTES;
    idle(f, 3000);
    assert_int_equal(files_with(f, JOURNAL_MAGIC), FILES);
}

static uint32_t file_count(const struct partition_fixture *f)
{
    return f->table->journal.ring.mark.file_count;
}

/* With the setting alone, a ring of many files would have 4 MiB in each. */
static void many_files_allow(struct partition_fixture *f)
{
    f->table->journal.ring.files_max = f->table->journal.ring.files_limit = MANY_FILES;
    load_rounds(f, 1, 4);
}

static void burst_pretend(struct partition_fixture *f, uint64_t files)
{
    f->table->journal.figures.journaled_bytes += files * FILE_BYTES;
    idle(f, IDLE_MS);
}

TEST(a_journal_in_memory_stays_small)
{
    struct partition_fixture *f = *state;
    f->table->journal.ring.storage->is_in_memory = true;
    many_files_allow(f);
    burst_pretend(f, MANY_FILES);
    assert_int_equal(file_count(f), JOURNAL_FILES_FIRST);
    for (int i = 0; i < 10; i++) {
        load_rounds(f, 1, ROUNDS);
        idle(f, 300);
    }
    assert_int_equal(file_count(f), 8);
}

TEST(the_ring_shrinks_to_the_load_of_the_last_hour)
{
    struct partition_fixture *f = *state;
    many_files_allow(f);
    for (int i = 0; i < 2; i++) {
        burst_pretend(f, MANY_FILES);
        idle(f, HOUR_MS - PROMISED_MS);
        assert_int_equal(file_count(f), MANY_FILES);
    }
    burst_pretend(f, 2);
    idle(f, PROMISED_MS);
    assert_int_equal(file_count(f), 16);
    load_rounds(f, 1, 1);
    idle(f, HOUR_MS);
    assert_false(load_has_file(f, "topicfs.journal.2"));
    burst_pretend(f, MANY_FILES);
    assert_int_equal(file_count(f), MANY_FILES);
    load_expect_durable(f, 1, 5);
}

TEST(the_ring_of_the_last_run_shrinks_too)
{
    struct partition_fixture *f = *state;
    ring_fill(f);
    load_power_cut(f);
    idle(f, HOUR_MS - IDLE_MS);
    assert_int_equal(file_count(f), FILES);
    idle(f, PROMISED_MS);
    assert_int_equal(files_with(f, JOURNAL_MAGIC), JOURNAL_FILES_FIRST);
    load_expect_durable(f, 2, ROUNDS);
}

TEST(a_start_reads_few_files_soon_after_a_burst)
{
    enum { BURST_ROUNDS = 36, PROBES_BYTES = MANY_FILES * 2 * JOURNAL_BLOCK_BYTES };
    struct partition_fixture *f = *state;
    many_files_allow(f);
    burst_pretend(f, MANY_FILES);
    load_rounds(f, 1, BURST_ROUNDS);
    assert_in_range(f->table->journal.ring.live_count, 6, 8);
    idle(f, 2500);
    uint64_t before = simulated_storage_counters(f->disk).bytes_read;
    load_expect_durable(f, 1, 4 + BURST_ROUNDS);
    assert_in_range(simulated_storage_counters(f->disk).bytes_read - before, PROBES_BYTES,
                    PROBES_BYTES + 4 * FILE_BYTES);
}

TEST(an_idle_journal_forgets_its_records)
{
    struct partition_fixture *f = *state;
    ring_fill(f);
    idle(f, IDLE_MS);
    assert_int_equal(files_with(f, "orders-"), 0);
    uint64_t sequence = f->table->journal.record.sequence;
    idle(f, PROMISED_MS);
    assert_int_equal(f->table->journal.record.sequence, sequence);
    load_expect_durable(f, 2, ROUNDS);
    assert_int_equal(files_with(f, "orders-"), 0);
}

/* The few new records overwrite only the beginning of each file. */
TEST(a_node_that_is_never_idle_forgets_them_too)
{
    struct partition_fixture *f = *state;
    ring_fill(f);
    for (int second = 0; second < PROMISED_MS / 1000; second++) {
        load_rounds(f, 1, second % 10 == 0);
        f->table->journal.figures.in_place_bytes += FILE_BYTES;
        idle(f, 1000);
    }
    assert_int_equal(files_with(f, "orders-1"), 0);
    load_expect_durable(f, 1, ROUNDS + PROMISED_MS / 10000);
}

TEST(a_stop_keeps_the_files_without_their_records)
{
    struct partition_fixture *f = *state;
    ring_fill(f);
    fixture_close(f, true);
    simulated_storage_crash_losing_all(f->disk);
    assert_int_equal(files_with(f, "orders-"), 0);
    uint64_t written = simulated_storage_counters(f->disk).bytes_written;
    fixture_open(f);
    idle(f, IDLE_MS);
    assert_int_equal(f->table->journal.ring.mark.file_count, FILES);
    assert_true(simulated_storage_counters(f->disk).bytes_written - written < FILE_BYTES);
    fixture_close(f, true);
    f->journal_bytes = 0;
    fixture_open(f);
    idle(f, 1000);
    assert_int_equal(files_with(f, JOURNAL_MAGIC), 0);
}

/* The old records have higher sequences, and would hide the new ones. */
TEST(old_records_of_a_reused_journal_are_not_replayed)
{
    struct partition_fixture *f = *state;
    ring_fill(f);
    load_power_cut(f);
    idle(f, 500);
    load_rounds(f, 1, 4);
    assert_true(is_pinning(load_partition(f, 0)) && files_with(f, "orders-1") > 0);
    load_expect_durable(f, 1, ROUNDS + 4);
    idle(f, IDLE_MS);
    assert_int_equal(files_with(f, "orders-"), 0);
}

/* ---- faults at each call ---- */

static void disk_fill(struct partition_fixture *f)
{
    struct storage_space space;
    simulated_storage_limit(f->disk, 1 << 30);
    assert_int_equal(storage_space(simulated_storage_seam(f->disk), &space), ERROR_NONE);
    simulated_storage_limit(f->disk, space.total_bytes - space.free_bytes);
}

static void restart_cleanly(struct partition_fixture *f)
{
    fixture_close(f, true);
    fixture_open(f);
}

TEST(a_full_disk_gets_the_files_back)
{
    struct partition_fixture *f = *state;
    ring_fill(f);
    disk_fill(f);
    idle(f, 8000);
    assert_false(load_has_file(f, "topicfs.journal.2") || load_has_file(f, "topicfs.journal.3"));
    load_rounds(f, 2, ROUNDS);
    load_expect_durable(f, 2, 2 * (int64_t)ROUNDS);
}

/* Returns whether the fault was met. A lasting one stands for the moment of the power cut. */
static bool fault_try(struct partition_fixture *f, void (*prepare)(struct partition_fixture *),
                      long countdown, bool lasts)
{
    struct simulated_fault fault = {SIMULATED_CHANGE, NULL, countdown, ERROR_STORAGE, lasts};
    struct random random;
    random_seed(&random, (uint64_t)countdown);
    int64_t acknowledged = ROUNDS;
    ring_fill(f);
    prepare(f);
    simulated_storage_fail(f->disk, &fault);
    idle(f, IDLE_MS);
    bool was_met = simulated_storage_faults_met(f->disk) > 0;
    if (!lasts) {
        simulated_storage_fail_end(f->disk);
        idle(f, PROMISED_MS - IDLE_MS);
        assert_int_equal(files_with(f, "orders-"), 0);
        for (int i = 0; i < LOAD_RECORDS_PER_TURN; i++)
            acknowledged += load_try_round(f, 1);
    }
    simulated_storage_power_off(f->disk);
    fixture_close(f, false);
    simulated_storage_limit(f->disk, UINT64_MAX);
    simulated_storage_crash(f->disk, &random);
    fixture_open(f);
    assert_false(load_was_reported("event=journal_damaged"));
    assert_true(fixture_end(load_partition(f, 0)) >= acknowledged);
    assert_int_equal(fixture_end(load_partition(f, 1)), ROUNDS);
    return was_met;
}

TEST(any_call_of_erasing_reusing_or_shrinking_may_fail)
{
    static void (*const scenes[])(struct partition_fixture *) = {fixture_run, restart_cleanly,
                                                                 load_power_cut, disk_fill};
    for (size_t i = 0; i < 2 * (sizeof scenes / sizeof *scenes); i++) {
        long countdown = 0;
        for (bool was_met = true; was_met; countdown++) {
            was_met = fault_try(*state, scenes[i / 2], countdown, i % 2 == 1);
            (void)partition_fixture_teardown(state);
            (void)load_setup(state);
        }
        assert_true(countdown > FILES);
    }
}
