/* SPDX-License-Identifier: Apache-2.0 */
/* The choice against modelled disks: it comes near the better way, and follows disk and load. */
#include "partition/sync_choice.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

enum { KIB = 1024, MIB = 1024 * KIB, PARTITIONS_MAX = 256, COMMIT_BYTES = 24 * KIB };

struct disk {
    double mib_per_second, operations_per_second, latency_ms;
    double burst_ms;   /* So much unused budget is saved up. */
    int64_t period_ms; /* A write beyond the budget waits for the next period; 0: there are none. */
};

static const struct disk narrow = {40, 3000, 0.5, 0, 0};
static const struct disk throttled = {40, 3000, 0.1, 100, 100};
static const struct disk few_operations = {40, 400, 0.5, 100, 100};
static const struct disk fast = {2000, 100000, 0.5, 0, 0};

/* Partitions that each sync `bytes` in every round. */
struct group {
    int count, bytes;
};

enum way { CHOSEN, JOURNAL, IN_PLACE };

struct model {
    struct disk disk;
    struct group groups[2];
    double pause_ms; /* Between rounds. */
    enum way way;
    uint64_t flush_bytes;
    double now_ms, bytes_paid_ms, operations_paid_ms;
    struct sync_choice choice;
    struct sync_load loads[PARTITIONS_MAX];
    uint64_t unflushed[PARTITIONS_MAX];
    struct sync_bytes record[PARTITIONS_MAX], round[PARTITIONS_MAX];
    double journaled, in_place; /* In the last run. */
};

static struct model model_of(struct disk disk, int count, int bytes)
{
    return (struct model){.disk = disk,
                          .groups = {{count, bytes}},
                          .flush_bytes = 16 << 20,
                          .now_ms = 1e7,
                          .choice.large_bytes = COMMIT_BYTES};
}

static int partition_count(const struct model *m)
{
    return m->groups[0].count + m->groups[1].count;
}

static double later(double a, double b)
{
    return a > b ? a : b;
}

/* Returns when the write began. */
static int64_t disk_write(struct model *m, uint64_t bytes, int operations)
{
    double begun_ms = m->now_ms, saved_ms = begun_ms - m->disk.burst_ms;
    m->bytes_paid_ms =
        later(m->bytes_paid_ms, saved_ms) + 1000.0 * (double)bytes / MIB / m->disk.mib_per_second;
    m->operations_paid_ms =
        later(m->operations_paid_ms, saved_ms) +
        1000 * (operations + 4.0 * (double)bytes / MIB) / m->disk.operations_per_second;
    double due_ms = later(m->bytes_paid_ms, m->operations_paid_ms);
    if (m->disk.period_ms > 0 && due_ms > begun_ms)
        due_ms =
            (double)((int64_t)due_ms - (int64_t)due_ms % m->disk.period_ms + m->disk.period_ms);
    m->now_ms = later(due_ms, begun_ms + m->disk.latency_ms);
    return (int64_t)begun_ms;
}

/* One record of the journal, or one round of syncs in place. */
static void write_together(struct model *m, const struct sync_bytes *each, bool is_record)
{
    uint64_t bytes = 0;
    int count = 0;
    for (int i = 0; i < partition_count(m); i++) {
        bytes += each[i].journaled + each[i].in_place + each[i].overhead;
        count += each[i].journaled + each[i].in_place + each[i].overhead > 0;
    }
    if (count == 0)
        return;
    int64_t begun_ms =
        is_record ? disk_write(m, bytes, 1)
                  : disk_write(m, bytes + COMMIT_BYTES + (uint64_t)count * 4 * KIB, 5 + 2 * count);
    for (int i = 0; i < partition_count(m); i++) {
        sync_choice_note(&m->choice, &m->loads[i], each[i], begun_ms, (int64_t)m->now_ms);
        m->journaled += (double)each[i].journaled;
        m->in_place += (double)each[i].in_place;
    }
    sync_choice_decide(&m->choice);
}

static void round_run(struct model *m)
{
    struct sync_bytes *record = m->record, *round = m->round;
    uint64_t unflushed = 0;
    for (int i = 0; i < partition_count(m); i++) {
        uint64_t bytes = (uint64_t)m->groups[i >= m->groups[0].count].bytes;
        record[i] = round[i] = (struct sync_bytes){0};
        if (m->way == CHOSEN ? sync_choice_route(&m->choice, &m->loads[i]) : m->way == IN_PLACE)
            round[i] = (struct sync_bytes){.in_place = bytes, .overhead = m->unflushed[i]};
        else
            record[i].journaled = bytes;
        m->unflushed[i] = m->unflushed[i] + record[i].journaled - round[i].overhead;
        unflushed += m->unflushed[i];
    }
    write_together(m, record, true);
    write_together(m, round, false);
    m->now_ms += m->pause_ms;
    if (unflushed < m->flush_bytes && !(m->way == CHOSEN && sync_choice_wants_flush(&m->choice)))
        return;
    for (int i = 0; i < partition_count(m); i++) {
        round[i] = (struct sync_bytes){.overhead = m->unflushed[i]};
        m->unflushed[i] = 0;
    }
    write_together(m, round, false);
}

/* Returns the percentage of the bytes that were synced in place. */
static int run(struct model *m, int seconds)
{
    double end_ms = m->now_ms + 1000.0 * seconds;
    m->journaled = m->in_place = 0;
    while (m->now_ms < end_ms)
        round_run(m);
    return (int)(100 * m->in_place / (m->in_place + m->journaled));
}

static void rest(struct model *m, int ms)
{
    m->now_ms += ms;
    sync_choice_note_idle(&m->choice, (int64_t)m->now_ms);
}

static double rate_of(struct model m, enum way way)
{
    m.way = way;
    (void)run(&m, 30);
    double begun_ms = m.now_ms;
    (void)run(&m, 120);
    return (m.journaled + m.in_place) / (m.now_ms - begun_ms);
}

static int percent_of_better_way(struct model m)
{
    return (int)(100 * rate_of(m, CHOSEN) / later(rate_of(m, JOURNAL), rate_of(m, IN_PLACE)));
}

TEST(it_comes_near_the_better_way)
{
    const struct disk disks[] = {narrow, throttled, few_operations, {125, 3000, 1, 1000, 0}};
    const struct group loads[] = {{1, 80 * KIB}, {6, 80 * KIB}, {50, 400 * KIB}, {200, 4 * KIB}};
    for (int i = 0; i < 32; i++) {
        struct model m = model_of(disks[i % 4], loads[i / 4 % 4].count, loads[i / 4 % 4].bytes);
        m.flush_bytes = i < 16 ? 16 << 20 : 128 << 20;
        int percent = percent_of_better_way(m);
        if (percent < 90)
            fail_msg("case %d reaches %d %%", i, percent);
    }
}

TEST(a_disk_with_room_and_small_syncs_get_no_trial)
{
    struct model models[] = {model_of(fast, 1, 80 * KIB), model_of(throttled, 200, 16 * KIB),
                             model_of(narrow, 1, 80 * KIB)};
    models[2].pause_ms = 20;
    for (int i = 0; i < 3; i++) {
        (void)run(&models[i], 20);
        assert_true(models[i].in_place == 0);
    }
}

TEST(each_partition_gets_its_own_way)
{
    struct model m = model_of(throttled, 4, 400 * KIB);
    m.groups[1] = (struct group){200, KIB};
    assert_in_range(percent_of_better_way(m), 140, 200);
    (void)run(&m, 10);
    assert_true(m.loads[3].is_in_place && !m.loads[4].is_in_place);
}

TEST(only_the_largest_leave_when_operations_are_scarce_too)
{
    struct model m = model_of(few_operations, 8, 480 * KIB);
    m.groups[1] = (struct group){60, 28 * KIB};
    m.flush_bytes = 64 << 20;
    assert_in_range(percent_of_better_way(m), 120, 200);
}

TEST(it_follows_the_load)
{
    struct model m = model_of(throttled, 6, 80 * KIB);
    for (int i = 0; i < 3; i++) {
        m.groups[0].bytes = 80 * KIB;
        (void)run(&m, 3);
        assert_in_range(run(&m, 10), 95, 100);
        rest(&m, 900); /* A short pause says nothing about the disk. */
        assert_int_equal(run(&m, 1), 100);
        m.groups[0].bytes = 2 * KIB;
        (void)run(&m, 1);
        assert_int_equal(run(&m, 10), 0);
    }
}

static void expect_burst_journaled(struct model *m)
{
    m->groups[0].bytes = 80 * KIB;
    m->flush_bytes = 128 << 20;
    assert_int_equal(run(m, 2), 0);
}

TEST(a_pause_ends_the_choice_also_beside_small_syncs)
{
    for (int trickle_bytes = 0; trickle_bytes <= 100; trickle_bytes += 100) {
        struct model m = model_of(throttled, 6, 80 * KIB);
        assert_in_range(run(&m, 10), 80, 100);
        m.groups[0].bytes = trickle_bytes;
        for (int i = 0; i < 4; i++) {
            round_run(&m);
            rest(&m, 250);
        }
        expect_burst_journaled(&m);
        (void)run(&m, 10);
        assert_in_range(run(&m, 10), 95, 100); /* A load that lasts leaves the journal again. */
    }
}

TEST(a_flush_in_a_pause_does_not_send_the_next_burst_in_place)
{
    struct model m = model_of(throttled, 6, 80 * KIB);
    for (int i = 0; i < 3; i++) {
        expect_burst_journaled(&m);
        m.flush_bytes = 0;
        round_run(&m);
        rest(&m, 0);
    }
}

TEST(it_follows_a_disk_whose_burst_ends)
{
    struct model m = model_of((struct disk){40, 3000, 2, 200000, 0}, 6, 80 * KIB);
    assert_int_equal(run(&m, 15), 0);
    (void)run(&m, 10);
    assert_in_range(run(&m, 60), 90, 100);
}

/* Syncs in place stay as fast as they were, so only a new measurement shows it. */
TEST(it_returns_when_the_disk_gets_more_bandwidth)
{
    struct model m = model_of((struct disk){40, 1500, 0.5, 100, 100}, 6, 80 * KIB);
    assert_in_range(run(&m, 10), 80, 100);
    m.disk.mib_per_second = 400;
    (void)run(&m, 10);
    assert_in_range(run(&m, 30), 0, 3);
}

TEST(one_stall_does_not_end_a_trial_that_wins)
{
    struct model m = model_of(throttled, 6, 80 * KIB);
    (void)run(&m, 5);
    m.bytes_paid_ms += 400;
    assert_int_equal(run(&m, 5), 100);
}
