/* SPDX-License-Identifier: Apache-2.0 */
/* Everything stored is read again: what rotted is found, and nothing else. */
#include "partition_fixture.h"

#include <cmocka.h>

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

/* In a sealed segment that nobody reads, in the round that follows; others are as they were. */
static void rot_is_found_in_the_next_round(void **state)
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

static void a_log_that_opens_after_the_round_is_read_at_once(void **state)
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

static void the_second_round_opens_an_unused_log(void **state)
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

static void the_patrol_opens_only_the_unused_logs_that_have_lost_a_segment(void **state)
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

static void a_log_that_grows_faster_than_it_is_read_holds_no_other_up(void **state)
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
static void a_stop_does_not_wait_for_the_round(void **state)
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

#define SCRUB_TEST(name)                                                                           \
    cmocka_unit_test_setup_teardown(name, partition_fixture_setup, partition_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCRUB_TEST(rot_is_found_in_the_next_round),
        SCRUB_TEST(a_log_that_opens_after_the_round_is_read_at_once),
        SCRUB_TEST(the_second_round_opens_an_unused_log),
        SCRUB_TEST(the_patrol_opens_only_the_unused_logs_that_have_lost_a_segment),
        SCRUB_TEST(a_log_that_grows_faster_than_it_is_read_holds_no_other_up),
        SCRUB_TEST(a_stop_does_not_wait_for_the_round),
    };
    return cmocka_run_group_tests_name("scrub", tests, NULL, NULL);
}
