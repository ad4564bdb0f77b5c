/* SPDX-License-Identifier: Apache-2.0 */
/* The monitor's clock, and the length of its stays. */
#include "base/monitor.h"
#include "tests/test.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { THREADS = 8, ROUNDS = 2000 };

static struct monitor *monitor;
static struct executor *executor;
static atomic_int wakes;
static atomic_long woken_in_ms;

static void wake(void *context, int64_t delay_ms)
{
    atomic_store(&woken_in_ms, delay_ms);
    atomic_fetch_add((atomic_int *)context, 1);
}

/* How long the machine has slept. */
static atomic_long slept_s;

/* Instead of libc's: a machine that sleeps stops CLOCK_MONOTONIC and no other clock. */
int sleeping_clock(clockid_t clock, struct timespec *now) __asm__("clock_gettime");
int sleeping_clock(clockid_t clock, struct timespec *now)
{
    long refused = syscall(SYS_clock_gettime, clock, now);
    if (clock != CLOCK_MONOTONIC)
        now->tv_sec += atomic_load(&slept_s);
    return (int)refused;
}

static int set_up(void **state)
{
    (void)state;
    atomic_store(&wakes, 0);
    assert_int_equal(monitor_new(3, wake, &wakes, &monitor), ERROR_NONE);
    executor = monitor_executor(monitor);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    monitor_free(monitor);
    return 0;
}

FIXTURE(set_up, tear_down);

static void slow_timer(struct timer *timer)
{
    (void)timer;
    atomic_fetch_add(&slept_s, 1);
}

/* A leader that wakes up must know that its lease has ended. */
TEST(the_sleep_of_the_machine_counts)
{
    struct timer timer = {.fire = slow_timer};
    int64_t before_ms = executor_monotonic_ms(executor);
    monitor_enter(monitor);
    executor_timer_start(executor, &timer, 3600 * 1000);
    monitor_leave(monitor);
    atomic_store(&slept_s, 3600);
    int64_t passed_ms = executor_monotonic_ms(executor) - before_ms;
    int64_t timeout_ms = monitor_timeout_ms(monitor);
    atomic_store(&slept_s, 0);
    monitor_enter(monitor);
    executor_timer_stop(executor, &timer);
    monitor_leave(monitor);
    assert_true(passed_ms >= 3600 * 1000);
    assert_int_equal(timeout_ms, 0);
}

static int64_t longest_stay_s(void)
{
    monitor_enter(monitor);
    int64_t longest_ns = monitor_longest_stay_ns(monitor);
    monitor_leave(monitor);
    return longest_ns / 1000000000;
}

TEST(the_longest_stay_is_kept_for_one_to_two_minutes)
{
    monitor_enter(monitor);
    atomic_store(&slept_s, 1000);
    monitor_leave(monitor);
    atomic_store(&slept_s, 1030);
    assert_in_range(longest_stay_s(), 1000, 1020);
    atomic_store(&slept_s, 1120);
    assert_in_range(longest_stay_s(), 0, 20);
    atomic_store(&slept_s, 0);
}

/* A lease must see a pause at once, and other code soon. */
TEST(time_passes_within_a_stay)
{
    monitor_enter(monitor);
    int64_t begun_ms = executor_monotonic_ms(executor);
    atomic_store(&slept_s, 100);
    assert_true(executor_monotonic_ms(executor) == begun_ms);
    assert_true(executor_monotonic_ns(executor) / 1000000 >= begun_ms + 100000);
    assert_true(executor_monotonic_ms(executor) >= begun_ms + 100000);
    atomic_store(&slept_s, 200);
    for (int i = 0; i < 100; i++)
        (void)executor_monotonic_ms(executor);
    assert_true(executor_monotonic_ms(executor) >= begun_ms + 200000);
    monitor_leave(monitor);
    atomic_store(&slept_s, 0);
}

TEST(due_timers_do_not_add_up_to_one_stay)
{
    struct timer a = {.fire = slow_timer}, b = a;
    monitor_enter(monitor);
    executor_next_turn(executor, &a);
    executor_next_turn(executor, &b);
    monitor_leave(monitor);
    monitor_serve_timers(monitor);
    assert_true(!timer_running(&a) && timer_running(&b));
    assert_int_equal(atomic_load(&wakes), 2);
    assert_int_equal(atomic_load(&woken_in_ms), 0);
    monitor_serve_timers(monitor);
    assert_false(timer_running(&b));
    atomic_store(&slept_s, 0);
}

static long shared_count;

static void turn_until_counted(struct timer *timer)
{
    if (shared_count < (long)THREADS * ROUNDS)
        executor_next_turn(executor, timer);
}

static void *count_many(void *argument)
{
    for (int i = 0; i < ROUNDS; i++) {
        monitor_enter(monitor);
        shared_count++;
        monitor_leave(monitor);
    }
    return argument;
}

TEST(threads_get_in_between_turns)
{
    struct timer timer = {.fire = turn_until_counted};
    pthread_t threads[THREADS];
    monitor_enter(monitor);
    shared_count = 0;
    executor_next_turn(executor, &timer);
    monitor_leave(monitor);
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, count_many, NULL), 0);
    while (timer_running(&timer))
        monitor_serve_timers(monitor);
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    assert_int_equal(shared_count, THREADS * ROUNDS);
}
