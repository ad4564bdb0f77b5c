/* SPDX-License-Identifier: Apache-2.0 */
/* When a thread offers its processor. The clock and the other threads are played. */
#include "base/crc32c.h"
#include "base/monitor.h"
#include "base/polite.h"
#include "tests/test.h"

#include <sched.h>
#include <stdatomic.h>
#include <time.h>

static atomic_long now_us, offers, taken_us;
static uint8_t bytes[1 << 20];

/* These two replace the functions of libc, whose parameters have reserved names.
 * NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    (void)clock;
    long us = now_us;
    *now = (struct timespec){.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
    return 0;
}

int sched_yield(void)
{
    offers++;
    now_us += taken_us;
    return 0;
}

/* A second of checksums of `size` bytes, while other threads take `us` at each offer. Returns the
 * offers. */
static long checksum_a_second(size_t size, long us)
{
    offers = 0;
    taken_us = us;
    for (int i = 0; i < 10000; i++) {
        now_us += 100;
        (void)crc32c(0, bytes, size);
    }
    return offers;
}

static long work_a_second(long us)
{
    return checksum_a_second(4096, us);
}

TEST(a_busy_machine_leaves_it_half_of_its_time)
{
    bytes[100000] = 1;
    uint32_t whole = crc32c(0, bytes, sizeof bytes);
    polite_set(true);
    assert_int_equal(work_a_second(30), 10000);
    assert_in_range(work_a_second(4000), 250, 260);
    assert_in_range(work_a_second(30), 9900, 10000);
    assert_true(polite_step(sizeof bytes) < sizeof bytes);
    assert_int_equal(crc32c(0, bytes, sizeof bytes), whole);
    polite_set(false);
    assert_int_equal(polite_step(sizeof bytes), sizeof bytes);
}

TEST(small_checksums_share_an_offer)
{
    polite_set(true);
    assert_int_equal(checksum_a_second(256, 0), 10000 / 16);
    polite_set(false);
}

static long offers_outside, offers_inside;

static void work_run(struct work *work)
{
    (void)work;
    offers_outside = work_a_second(0);
}

static void work_done(struct work *work)
{
    (void)work;
    offers_inside = work_a_second(0);
}

TEST(only_upkeep_is_polite_and_only_outside_the_monitor)
{
    for (int i = 0; i < WORK_CLASSES; i++) {
        struct monitor *monitor;
        struct work work = {.run = work_run, .done = work_done};
        assert_int_equal(monitor_new(1, NULL, NULL, &monitor), ERROR_NONE);
        monitor_enter(monitor);
        executor_work_as(monitor_executor(monitor), (enum work_class)i, &work);
        monitor_leave(monitor);
        monitor_free(monitor);
        assert_int_equal(offers_outside, i == WORK_UPKEEP ? 10000 : 0);
        assert_int_equal(offers_inside, 0);
    }
}
