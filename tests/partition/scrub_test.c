/* SPDX-License-Identifier: Apache-2.0 */
/* Everything stored is read again: what rotted is found, and nothing else. */
#include "base/memory.h"
#include "partition/check/scrub.h"
#include "partition/repair/loss.h"
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

enum { ROUND_MS = 60000 };

/* Reads again every minute; small segments. */
static void open_again(struct partition_fixture *f)
{
    fixture_close(f, true);
    f->scrub_interval_ms = ROUND_MS;
    f->config.log.segment_bytes = 500;
    fixture_open(f);
}

static struct partition *filled(struct partition_fixture *f, const char *topic, uint8_t id)
{
    struct partition *partition = fixture_assign(f, topic, id, 0);
    for (int i = 0; i < 20; i++)
        (void)fixture_append_one(f, partition);
    return partition;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* In a sealed segment that nobody reads, in the round that follows; others are as they were. */
TEST(rot_is_found_in_the_next_round)
{
    struct partition_fixture *f = *state;
    open_again(f);
    struct partition *rotten = filled(f, "orders", 1);
    struct partition *sound = filled(f, "others", 2);
    simulated_executor_run_for(f->events, 2 * ROUND_MS);
    assert_string_equal(f->reported, "");

    simulated_storage_rot(f->disk, "orders-0/00000000000000000000.log", 100, 1);
    simulated_executor_run_for(f->events, 2 * ROUND_MS);

    assert_int_equal(partition_damage(rotten), 1);
    assert_int_equal(partition_damage(sound), -1);
    simulated_executor_run_for(f->events, 5 * ROUND_MS);
    assert_string_equal(f->reported, "log_damaged orders-0;"); /* Once. */
}

TEST(a_log_that_opens_after_the_round_is_read_at_once)
{
    struct partition_fixture *f = *state;
    open_again(f);
    (void)filled(f, "orders", 1);
    open_again(f);
    simulated_storage_rot(f->disk, "orders-0/00000000000000000000.log", 100, 1);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    simulated_executor_run_for(f->events, ROUND_MS / 4);
    assert_int_equal(partition_damage(partition), -1);
    assert_int_equal(fixture_end(partition), 20);
    simulated_executor_run_for(f->events, ROUND_MS / 4);
    assert_int_equal(partition_damage(partition), 1);
}

TEST(the_second_round_opens_an_unused_log)
{
    struct partition_fixture *f = *state;
    open_again(f);
    (void)filled(f, "orders", 1);
    open_again(f);
    simulated_storage_rot(f->disk, "orders-0/00000000000000000000.log", 100, 1);
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    simulated_executor_run_for(f->events, 2 * ROUND_MS);
    assert_int_equal(partition_damage(partition), 1);
}

TEST(the_patrol_opens_only_the_unused_logs_that_have_lost_a_segment)
{
    struct partition_fixture *f = *state;
    struct partition_glance glance;
    open_again(f);
    (void)filled(f, "orders", 1);
    (void)filled(f, "others", 2);
    fixture_close(f, true);
    f->scrub_interval_ms = 100 * ROUND_MS;
    f->config.log.delete_enabled = false; /* Retention would open the logs. */
    struct storage *storage = simulated_storage_seam(f->disk);
    assert_int_equal(storage_remove(storage, "orders-0/00000000000000000000.log"), ERROR_NONE);
    fixture_open(f);
    struct partition *early = fixture_assign(f, "orders", 1, 0);
    struct partition *late = fixture_assign(f, "others", 2, 0);
    simulated_executor_run_for(f->events, 6000);
    assert_int_equal(partition_damage(early), 0);
    partition_glance(late, &glance);
    assert_int_equal(glance.size_bytes, -1); /* It is still closed. */

    simulated_storage_guard(f->disk, false);
    assert_int_equal(storage_remove(storage, "others-0/00000000000000000000.log"), ERROR_NONE);
    simulated_storage_guard(f->disk, true);
    simulated_executor_run_for(f->events, 315000);
    assert_int_equal(partition_damage(late), 0);
}

TEST(a_log_that_grows_faster_than_it_is_read_holds_no_other_up)
{
    struct partition_fixture *f = *state;
    open_again(f);
    struct partition *busy = fixture_assign(f, "orders", 1, 0);
    struct partition *rotten = fixture_assign(f, "orders", 1, 1);
    for (int i = 0; i < 20; i++)
        (void)fixture_append_one(f, rotten);
    simulated_storage_rot(f->disk, "orders-1/00000000000000000000.log", 100, 1);
    for (int second = 0; second < 6; second++) {
        /* Each batch fills a segment, and the scrub reads at most 64 segments a second. */
        struct fixture_append appends[100];
        for (int i = 0; i < 100; i++)
            fixture_append_large(busy, &appends[i], 300);
        simulated_executor_run_for(f->events, 1000);
        for (int i = 0; i < 100; i++) {
            assert_int_equal(appends[i].done, 1);
            fixture_append_done(&appends[i]);
        }
    }
    assert_int_equal(partition_damage(rotten), 1);
}

/* A table that stops ends what is being read. */
TEST(a_stop_does_not_wait_for_the_round)
{
    struct partition_fixture *f = *state;
    open_again(f);
    (void)filled(f, "orders", 1);
    for (int ms = 0; ms < 20; ms++) {
        simulated_executor_run_for(f->events, 990 + ms);
        fixture_close(f, true);
        fixture_open(f);
        (void)fixture_append_one(f, fixture_assign(f, "orders", 1, 0));
    }
    assert_string_equal(f->reported, "");
}

/* The scrub takes a second for 64 segments, unless it hurries. */
static void segments_write(struct partition_fixture *f, int count)
{
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < count; i++) {
        struct fixture_append append;
        fixture_append_large(partition, &append, 300);
        while (append.done == 0)
            simulated_executor_run_for(f->events, 1);
        fixture_append_done(&append);
    }
}

static struct partition *killed_and_started(struct partition_fixture *f)
{
    simulated_storage_power_off(f->disk);
    fixture_close(f, false);
    simulated_storage_kill(f->disk);
    f->reported[0] = '\0'; /* A real kill leaves no time to report that. */
    fixture_open(f);
    return fixture_assign(f, "orders", 1, 0);
}

TEST(it_keeps_its_place_through_kills)
{
    struct partition_fixture *f = *state;
    open_again(f);
    segments_write(f, 400);
    simulated_executor_run_for(f->events, ROUND_MS / 4);
    open_again(f);
    simulated_storage_rot(f->disk, "orders-0/00000000000000000390.log", 100, 1);
    int runs = 0;
    for (; f->reported[0] == '\0' && runs < 10; runs++) {
        assert_int_equal(settled_open(killed_and_started(f)), ERROR_NONE);
        simulated_executor_run_for(f->events, 4500);
    }
    assert_string_equal(f->reported, "log_damaged orders-0;");
    assert_in_range(runs, 2, 5);
}

TEST(short_runs_add_up_to_a_pass_over_closed_logs)
{
    struct partition_fixture *f = *state;
    open_again(f);
    (void)filled(f, "orders", 1);
    f->config.log.delete_enabled = false; /* Retention would open the log. */
    simulated_storage_rot(f->disk, "orders-0/00000000000000000000.log", 100, 1);
    for (int run = 0; run < 4; run++) {
        open_again(f);
        struct partition *partition = fixture_assign(f, "orders", 1, 0);
        simulated_executor_run_for(f->events, ROUND_MS * 3 / 10);
        assert_int_equal(partition_damage(partition), run < 3 ? -1 : 1);
    }
}

TEST(a_pass_hurries_to_end_within_its_interval)
{
    struct partition_fixture *f = *state;
    open_again(f);
    segments_write(f, 400);
    fixture_close(f, true);
    f->scrub_interval_ms = 4000;
    fixture_open(f);
    simulated_executor_work_takes(f->events, 0);
    (void)fixture_assign(f, "orders", 1, 0);
    simulated_executor_run_for(f->events, 10000);
    for (int i = 0; i < 20; i++) {
        simulated_executor_run_for(f->events, 500);
        assert_in_range(scrub_figures_of(f->table).age_ms, 0, 5500);
    }
}

TEST(only_a_slow_pass_is_behind)
{
    enum { HOUR_MS = 3600000 };
    struct partition_fixture *f = *state;
    open_again(f);
    segments_write(f, 400);
    while (!scrub_figures_of(f->table).is_running)
        simulated_executor_run_for(f->events, 100);
    fixture_close(f, true);
    simulated_executor_run_for(f->events, 100L * HOUR_MS);
    fixture_open(f);
    simulated_executor_run_for(f->events, 50); /* The figures do not wait for the partitions. */
    assert_true(scrub_figures_of(f->table).is_running);
    assert_true(scrub_figures_of(f->table).age_ms >= ROUND_MS);
    (void)fixture_assign(f, "orders", 1, 0);
    simulated_executor_skew(f->events, 100L * HOUR_MS);
    simulated_executor_run_for(f->events, 1500);
    simulated_executor_clock(f->events)->now_ns += INT64_C(1000000) * 100 * HOUR_MS; /* A sleep. */
    simulated_executor_run_for(f->events, 1);
    assert_true(scrub_figures_of(f->table).is_running);
    assert_false(scrub_figures_of(f->table).is_behind);
    assert_in_range(scrub_figures_of(f->table).age_ms, ROUND_MS, 4 * ROUND_MS);

    simulated_executor_work_takes(f->events, 20000);
    simulated_executor_run_for(f->events, HOUR_MS);
    assert_true(scrub_figures_of(f->table).is_behind);
    simulated_executor_work_takes(f->events, 0);
    simulated_executor_run_for(f->events, 2L * ROUND_MS);
    assert_false(scrub_figures_of(f->table).is_behind);
}

TEST(rot_is_found_behind_a_hole_that_stays)
{
    struct partition_fixture *f = *state;
    open_again(f);
    segments_write(f, 20);
    simulated_storage_rot(f->disk, "orders-0/00000000000000000003.log", 100, 1);
    simulated_executor_run_for(f->events, 2L * ROUND_MS);
    assert_int_equal(loss_extent_of(fixture_assign(f, "orders", 1, 0)).count, 1);
    simulated_storage_rot(f->disk, "orders-0/00000000000000000015.log", 100, 1);
    simulated_executor_run_for(f->events, 2L * ROUND_MS);
    assert_int_equal(loss_extent_of(fixture_assign(f, "orders", 1, 0)).count, 2);
}

TEST(a_damaged_place_begins_a_pass)
{
    struct partition_fixture *f = *state;
    open_again(f);
    (void)filled(f, "orders", 1);
    simulated_executor_run_for(f->events, 5000);
    fixture_close(f, true);
    simulated_storage_rot(f->disk, "topicfs.scrub", 12, 1);
    fixture_open(f);
    (void)fixture_assign(f, "orders", 1, 0);
    simulated_executor_run_for(f->events, 5000);
    assert_true(scrub_figures_of(f->table).read_bytes > 0);
    assert_string_equal(f->reported, "");
}

/* Changes the epoch of the second batch, in a log that has lost its seals. */
static struct partition *with_wrong_epoch(struct partition_fixture *f, int32_t epoch)
{
    const char *path = "orders-0/00000000000000000000.log";
    struct storage *storage = simulated_storage_seam(f->disk);
    char *bytes;
    size_t size;
    open_again(f);
    (void)filled(f, "orders", 1);
    fixture_close(f, true);
    assert_int_equal(storage_read_whole(storage, path, 1000, &bytes, &size), ERROR_NONE);
    size = 12 + load_be32((uint8_t *)bytes + 8);
    uint32_t flips = load_be32((uint8_t *)bytes + size + 12) ^ (uint32_t)epoch;
    memory_free(bytes);
    for (unsigned bit = 0; bit < 32; bit++)
        if ((flips >> bit & 1) != 0)
            simulated_storage_rot(f->disk, path, size + 15 - bit / 8, bit % 8);
    assert_int_equal(storage_remove(storage, "orders-0/topicfs.segments"), ERROR_NONE);
    fixture_open(f);
    return fixture_assign(f, "orders", 1, 0);
}

TEST(a_wrong_epoch_is_found_without_a_seal)
{
    struct partition_fixture *f = *state;
    struct partition *partition = with_wrong_epoch(f, 64);
    simulated_executor_run_for(f->events, 2L * ROUND_MS);
    assert_int_equal(partition_damage(partition), 1);
    assert_int_equal(loss_extent_of(partition).count, 1);
}

/* The log takes -1 for a batch from before the epochs, but no follower would copy it. */
TEST(a_read_that_fails_without_damage_holds_nothing_up)
{
    struct partition_fixture *f = *state;
    struct partition *partition = with_wrong_epoch(f, -1);
    simulated_executor_run_for(f->events, 5L * ROUND_MS / 2);
    assert_non_null(strstr(f->reported, "scrub_skipped orders-0;"));
    assert_int_equal(partition_damage(partition), -1);
    assert_false(scrub_figures_of(f->table).is_running);
    assert_in_range(scrub_figures_of(f->table).age_ms, 0, ROUND_MS);

    segments_write(f, 5);
    simulated_storage_rot(f->disk, "orders-0/00000000000000000022.log", 100, 1);
    simulated_executor_run_for(f->events, ROUND_MS);
    assert_int_equal(partition_damage(partition), 22);
}
