/* SPDX-License-Identifier: Apache-2.0 */
/* Pools of real threads, alone and as the monitor's classes of work. */
#include "base/clock.h"
#include "base/monitor.h"
#include "base/thread.h"
#include "tests/test.h"

#include <errno.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/prctl.h>

static atomic_bool refuses_threads;
static atomic_int sessions;
static sem_t begun, released, delivered;

int real_create(pthread_t *, const pthread_attr_t *, void *(*)(void *),
                void *) __asm__("__real_pthread_create");
int wrap_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *),
                void *argument) __asm__("__wrap_pthread_create");

int wrap_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *),
                void *argument)
{
    return refuses_threads ? EAGAIN : real_create(thread, attributes, run, argument);
}

static int set_up(void **state)
{
    (void)state;
    refuses_threads = false;
    sessions = 0;
    return sem_init(&begun, 0, 0) | sem_init(&released, 0, 0) | sem_init(&delivered, 0, 0);
}

FIXTURE(set_up, NULL);

static void await(sem_t *event, int count)
{
    const struct timespec end = {.tv_sec = time(NULL) + 20};
    for (int i = 0; i < count; i++)
        assert_int_equal(sem_timedwait(event, &end), 0);
}

static void release(int count)
{
    for (int i = 0; i < count; i++)
        (void)sem_post(&released);
}

static void hold(void)
{
    (void)sem_post(&begun);
    (void)sem_wait(&released);
}

static void job_run(struct thread_pool *pool, struct list *job, void **session)
{
    (void)job;
    sessions += *session == NULL;
    *session = pool;
    hold();
}

static void job_deliver(struct thread_pool *pool, struct list *job)
{
    (void)pool;
    (void)job;
    (void)sem_post(&delivered);
}

static void session_free(struct thread_pool *pool, void *session)
{
    sessions -= session == pool;
}

static const struct thread_pool_ops ops = {job_run, job_deliver, session_free};

TEST(threads_start_on_demand_up_to_the_limit)
{
    struct thread_pool pool;
    struct list jobs[5];
    thread_pool_init(&pool, &ops, "test", 3);
    assert_int_equal(pool.threads, 0);
    for (int i = 0; i < 5; i++) {
        assert_true(thread_pool_submit(&pool, &jobs[i]));
        release(1);
        await(&delivered, 1);
    }
    assert_int_equal(pool.threads, 1);
    for (int i = 0; i < 5; i++)
        assert_true(thread_pool_submit(&pool, &jobs[i]));
    await(&begun, 5 + 3);
    assert_int_equal(pool.threads, 3);
    assert_int_equal(sessions, 3);
    assert_false(thread_pool_withdraw(&pool, &jobs[2]));
    assert_true(thread_pool_withdraw(&pool, &jobs[3]));
    release(5);
    thread_pool_close(&pool);
    await(&delivered, 4);
    assert_int_equal(sem_trywait(&delivered), -1);
    assert_int_equal(sessions, 0);
}

TEST(a_job_is_refused_only_without_any_thread)
{
    struct thread_pool pool;
    struct list jobs[2];
    thread_pool_init(&pool, &ops, "test", 2);
    refuses_threads = true;
    assert_false(thread_pool_submit(&pool, &jobs[0]));
    refuses_threads = false;
    assert_true(thread_pool_submit(&pool, &jobs[0]));
    refuses_threads = true;
    assert_true(thread_pool_submit(&pool, &jobs[1]));
    release(2);
    await(&delivered, 2);
    thread_pool_close(&pool);
}

TEST(a_close_gives_up_on_a_thread_that_hangs)
{
    static struct thread_pool pool;
    static struct list job;
    thread_pool_init(&pool, &ops, "test", 1);
    assert_true(thread_pool_submit(&pool, &job));
    assert_false(thread_pool_close_by(&pool, clock_now_ms()));
    release(1);
    thread_pool_close(&pool);
    assert_int_equal(sessions, 0);
}

struct named_work {
    struct work work;
    char thread[16];
    int hops; /* So many times it is submitted again, each time in another class. */
};

static struct monitor *monitor;

static void work_run(struct work *work)
{
    (void)prctl(PR_GET_NAME, container_of(work, struct named_work, work)->thread);
    hold();
}

static void work_done(struct work *work)
{
    struct named_work *named = container_of(work, struct named_work, work);
    if (named->hops > 0)
        executor_work_as(monitor_executor(monitor), (enum work_class)(--named->hops % WORK_CLASSES),
                         work);
}

static void submit(struct named_work *named, int class, int hops)
{
    *named = (struct named_work){.work = {.run = work_run, .done = work_done}, .hops = hops};
    monitor_enter(monitor);
    executor_work_as(monitor_executor(monitor), (enum work_class)(class), &named->work);
    monitor_leave(monitor);
}

TEST(a_sync_begins_while_all_other_classes_are_full)
{
    struct named_work works[WORK_CLASSES][3];
    assert_int_equal(monitor_new(2, NULL, NULL, &monitor), ERROR_NONE);
    for (int class = WORK_CLASSES - 1; class >= WORK_SYNC; class -= 1) {
        for (int i = 0; i < 3; i++)
            submit(&works[class][i], class, 0);
        await(&begun, 2);
    }
    assert_string_equal(works[WORK_SYNC][0].thread, "sync");
    assert_string_equal(works[WORK_UPKEEP][0].thread, "upkeep");
    release(3 * WORK_CLASSES);
    monitor_free(monitor);
}

TEST(work_crosses_classes_until_the_end_also_without_new_threads)
{
    for (int refuses = 0; refuses <= 1; refuses++) {
        struct named_work work;
        assert_int_equal(monitor_new(2, NULL, NULL, &monitor), ERROR_NONE);
        refuses_threads = refuses;
        release(21);
        submit(&work, WORK_UPKEEP, 20);
        monitor_free(monitor);
        assert_int_equal(work.hops, 0);
        assert_string_equal(work.thread, refuses ? "log" : "sync");
    }
    assert_int_equal(monitor_new(2, NULL, NULL, &monitor), ERROR_OUT_OF_THREADS);
}

TEST(spare_threads_leave_each_pool_its_first)
{
    struct thread_pool greedy, late;
    struct list jobs[5];
    thread_limit_set(20, 1);
    for (int round = 0; round < 2; round++) {
        thread_pool_init(&greedy, &ops, "greedy", 4);
        thread_pool_init(&late, &ops, "late", 4);
        for (int i = 0; i < 5; i++)
            assert_true(thread_pool_submit(i < 3 ? &greedy : &late, &jobs[i]));
        assert_int_equal(greedy.threads, 2);
        assert_int_equal(late.threads, 1);
        release(5);
        thread_pool_close(&greedy);
        thread_pool_close(&late);
    }
    thread_limit_set(0, INT32_MAX);
}

TEST(two_pools_keep_long_work_away_from_syncs)
{
    struct named_work works[WORK_CLASSES];
    assert_int_equal(monitor_new(2, NULL, NULL, &monitor), ERROR_NONE);
    monitor_limit_pools(monitor, 2);
    release(WORK_CLASSES);
    for (int class = 0; class < WORK_CLASSES; class += 1)
        submit(&works[class], class, 0);
    monitor_free(monitor);
    assert_string_equal(works[WORK_SYNC].thread, "log");
    assert_string_equal(works[WORK_URGENT].thread, "log");
    assert_string_equal(works[WORK_COLD].thread, "request");
    assert_string_equal(works[WORK_UPKEEP].thread, "request");
}
