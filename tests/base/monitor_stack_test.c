/* SPDX-License-Identifier: Apache-2.0 */
/* The threads of the pool have a stack of their own size, whatever `ulimit -s` says. */
#include "base/monitor.h"
#include "tests/test.h"

#include <pthread.h>

enum { MIB = 1024 * 1024 };

static size_t stack_bytes;

static void wake(void *context, int64_t delay_ms)
{
    (void)context, (void)delay_ms;
}

static void stack_measure(struct work *work)
{
    pthread_attr_t attributes;
    (void)work;
    if (pthread_getattr_np(pthread_self(), &attributes) != 0)
        return;
    (void)pthread_attr_getstacksize(&attributes, &stack_bytes);
    (void)pthread_attr_destroy(&attributes);
}

static void measured(struct work *work)
{
    (void)work;
}

TEST(a_work_has_eight_mib_where_the_default_is_two)
{
    struct monitor *monitor;
    pthread_attr_t small;
    struct work work = {.run = stack_measure, .done = measured};
    assert_int_equal(pthread_attr_init(&small), 0);
    assert_int_equal(pthread_attr_setstacksize(&small, (size_t)2 * MIB), 0);
    assert_int_equal(pthread_setattr_default_np(&small), 0);
    (void)pthread_attr_destroy(&small);
    assert_int_equal(monitor_new(1, wake, NULL, &monitor), ERROR_NONE);
    monitor_enter(monitor);
    executor_work(monitor_executor(monitor), &work);
    monitor_leave(monitor);
    monitor_free(monitor); /* Waits for the work. */
    assert_true(stack_bytes >= (size_t)8 * MIB);
}
