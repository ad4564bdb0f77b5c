/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas whose records rot: found, replaced by a copy of what another has, and never believed
 * again, whatever crash comes between. */
#include "replicas_fixture.h"
#include "sim/settled.h"

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#define FIRST_SEGMENT "orders-0/00000000000000000000.log"

enum { RECORDS = 60, ROUND_MS = 5000 };

/* Three replicas in sync with three sealed segments or more, looked through every few seconds. */
static void make_records(struct replicas *c)
{
    c->config.log.segment_bytes = 10000;
    c->scrub_interval_ms = ROUND_MS;
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        replicas_stop(c, i, true, false);
        replicas_start(c, i);
    }
    replicas_make(c, 1, 0);
    for (int i = 0; i < RECORDS; i++)
        replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);
    assert_true(replicas_settle(c, 0, 5000));
}

static void rot(struct replicas *c, int32_t node)
{
    simulated_storage_rot(c->nodes[node].disk, FIRST_SEGMENT, 5000, 3);
}

static void count_aside(void *context, const struct storage_entry *entry)
{
    *(int *)context += strstr(entry->name, "-stray") != NULL;
}

/* Old copies that wait for the new one to be in sync. */
static int copies_aside(struct replicas *c, int32_t node)
{
    int count = 0;
    assert_int_equal(
        storage_list(simulated_storage_seam(c->nodes[node].disk), "", count_aside, &count),
        ERROR_NONE);
    return count;
}

static void expect_all_sound(struct replicas *c)
{
    replicas_run_for(c, 2 * REPLICAS_LAG_MS);
    assert_true(replicas_settle(c, 0, 60000));
    replicas_expect_equal(c, 0);
    assert_int_equal(c->agreed[0].isr_count, REPLICAS_NODES);
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        struct log_damage damage;
        struct log *log;
        assert_int_equal(partition_damage(replicas_at(c, i, 0)), -1);
        assert_int_equal(settled_log(replicas_at(c, i, 0), &log), ERROR_NONE);
        assert_int_equal(log_verify(log, 0, SIZE_MAX, &damage), ERROR_NONE);
        assert_int_equal(damage.offset, -1);
        assert_int_equal(replicas_end(c, i, 0), replicas_end(c, c->agreed[0].leader, 0));
    }
    assert_true(replicas_end(c, 0, 0) >= RECORDS);
}

/* Nobody reads there: it is found because everything is read again. One line tells of it. */
static void a_follower_that_rots_is_copied_anew(void **state)
{
    struct replicas *c = *state;
    make_records(c);
    rot(c, 1);
    replicas_run_for(c, 3 * ROUND_MS);
    assert_int_equal(c->yields, 1);
    expect_all_sound(c);
    assert_string_equal(c->nodes[1].reported, "log_damaged orders-0;");
    assert_int_equal(copies_aside(c, 1), 0);
}

/* Another leads, and writes go on. */
static void a_leader_that_rots_gives_its_place(void **state)
{
    struct replicas *c = *state;
    make_records(c);
    rot(c, 0);
    replicas_run_for(c, 3 * ROUND_MS);
    assert_int_not_equal(c->agreed[0].leader, 0);
    replicas_append(c, c->agreed[0].leader, 0, 1, 500, -1, ERROR_NONE);
    expect_all_sound(c);
    assert_string_equal(c->nodes[0].reported, "log_damaged orders-0;");
}

/* Nobody looks by himself here: who copies finds it, and says so. */
static void a_leader_hears_of_its_damage_from_who_copies(void **state)
{
    struct replicas *c = *state;
    make_records(c);
    c->scrub_interval_ms = 0;
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        replicas_stop(c, i, true, false);
        replicas_start(c, i);
    }
    replicas_elect(c, 0, 0, "01");
    assert_true(replicas_settle(c, 0, 5000));
    rot(c, 0);
    replicas_stop(c, 2, true, false);
    simulated_storage_free(c->nodes[2].disk);
    c->nodes[2].disk = simulated_storage_new(77);
    c->nodes[2].broker.storage = simulated_storage_seam(c->nodes[2].disk);
    replicas_start(c, 2);
    replicas_run_for(c, 5000);
    assert_int_equal(c->agreed[0].leader, 1);
    expect_all_sound(c);
    assert_string_equal(c->nodes[0].reported, "log_damaged orders-0;");
}

/* The last one in sync keeps what it has, and goes on with it, until somebody else has all. */
static void the_last_copy_is_kept(void **state)
{
    struct replicas *c = *state;
    c->config.min_insync_replicas = 1;
    make_records(c);
    replicas_stop(c, 1, true, false);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "0");
    rot(c, 0);
    replicas_run_for(c, 3 * ROUND_MS);
    assert_true(partition_damage(replicas_at(c, 0, 0)) > 0);
    assert_int_equal(c->yields, 0);
    replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);

    /* They have what is damaged here, copy the rest, and are in sync. */
    replicas_start(c, 1);
    replicas_start(c, 2);
    replicas_run_for(c, 3 * REPLICAS_LAG_MS);
    assert_true(c->yields > 0);
    expect_all_sound(c);
}

/* A directory that is gone is damage like any other. */
static void a_missing_log_is_copied_anew(void **state)
{
    struct replicas *c = *state;
    make_records(c);
    replicas_stop(c, 1, true, false);
    assert_int_equal(storage_remove(simulated_storage_seam(c->nodes[1].disk), "orders-0"),
                     ERROR_NONE);
    replicas_start(c, 1);
    replicas_run_for(c, 2 * REPLICAS_LAG_MS);
    expect_all_sound(c);
}

/* Power cuts and clean stops from before it is found until after all is well: what was unsound is
 * never taken for sound, whoever leads. */
static void no_stop_brings_the_damage_back(void **state)
{
    struct replicas *c = *state;
    make_records(c);
    for (int round = 0; round < 60; round++) {
        int32_t victim = round % REPLICAS_NODES;
        rot(c, victim);
        /* Its own look is due within a second after the start, and done within milliseconds. */
        replicas_stop(c, victim, true, false);
        replicas_start(c, victim);
        replicas_run_for(c, 990 + round / 2);
        replicas_stop(c, victim, round % 2 == 0, round % 4 == 1);
        replicas_start(c, victim);
        expect_all_sound(c);
    }
}

#define RENEWAL_TEST(name) cmocka_unit_test_setup_teardown(name, replicas_setup, replicas_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RENEWAL_TEST(a_follower_that_rots_is_copied_anew),
        RENEWAL_TEST(a_leader_that_rots_gives_its_place),
        RENEWAL_TEST(a_leader_hears_of_its_damage_from_who_copies),
        RENEWAL_TEST(the_last_copy_is_kept),
        RENEWAL_TEST(a_missing_log_is_copied_anew),
        RENEWAL_TEST(no_stop_brings_the_damage_back),
    };
    return cmocka_run_group_tests_name("renewal", tests, NULL, NULL);
}
