/* SPDX-License-Identifier: Apache-2.0 */
/* Starts threads, and runs the queue of a pool. */
#include "base/thread.h"

#include "base/assertion.h"
#include "base/crash.h"
#include "base/shortage.h"

#include <limits.h>
#include <stdatomic.h>
#include <sys/prctl.h>

/* Parsing Protobuf can take 5 MiB. The default follows `ulimit -s`, and can be less. */
enum { STACK_BYTES = 8 << 20 };

static atomic_int spares_left = INT_MAX, system_limit;

static bool create(pthread_t *ret_thread, const char *name, void *(*run)(void *), void *argument)
{
    pthread_t thread;
    pthread_t *started = ret_thread != NULL ? ret_thread : &thread;
    pthread_attr_t attributes;
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    bool has_started = crash_thread_create(started, &attributes, run, argument) == 0;
    (void)pthread_attr_destroy(&attributes);
    if (has_started && name != NULL)
        (void)pthread_setname_np(*started, name);
    if (has_started && ret_thread == NULL)
        (void)pthread_detach(thread);
    return has_started;
}

bool thread_start(pthread_t *ret_thread, const char *name, void *(*run)(void *), void *argument)
{
    bool has_started = create(ret_thread, name, run, argument);
    if (!has_started)
        shortage_note_thread();
    return has_started;
}

bool thread_start_spare(pthread_t *ret_thread, const char *name, void *(*run)(void *),
                        void *argument)
{
    bool has_started =
        atomic_fetch_sub(&spares_left, 1) > 0 && create(ret_thread, name, run, argument);
    if (!has_started)
        thread_spare_ended();
    return has_started;
}

void thread_spare_ended(void)
{
    (void)atomic_fetch_add(&spares_left, 1);
}

void thread_limit_set(int limit, int spares)
{
    system_limit = limit;
    spares_left = spares;
}

int thread_limit(void)
{
    return system_limit;
}

void thread_pool_init(struct thread_pool *pool, const struct thread_pool_ops *ops, const char *name,
                      int threads_max)
{
    ASSERT(threads_max > 0);
    *pool = (struct thread_pool){.ops = ops,
                                 .name = name,
                                 .threads_max = threads_max,
                                 .mutex = PTHREAD_MUTEX_INITIALIZER,
                                 .added = PTHREAD_COND_INITIALIZER,
                                 .settled = PTHREAD_COND_INITIALIZER};
    list_init(&pool->queue);
}

/* NULL: the pool is closing. */
static struct list *job_take(struct thread_pool *pool)
{
    (void)pthread_mutex_lock(&pool->mutex);
    while (list_empty(&pool->queue) && !pool->is_closing)
        (void)pthread_cond_wait(&pool->added, &pool->mutex);
    struct list *job = list_take(&pool->queue);
    (void)pthread_mutex_unlock(&pool->mutex);
    return job;
}

/* With the mutex. */
static void count_down(struct thread_pool *pool, int *count)
{
    ASSERT(*count > 0);
    if (--*count == 0)
        (void)pthread_cond_broadcast(&pool->settled);
}

static void *pool_thread(void *argument)
{
    struct thread_pool *pool = argument;
    void *session = NULL;
    /* Naming another thread opens a file in /proc, and the starter may hold the monitor. */
    (void)prctl(PR_SET_NAME, pool->name);
    for (struct list *job; (job = job_take(pool)) != NULL;) {
        pool->ops->run(pool, job, &session);
        (void)pthread_mutex_lock(&pool->mutex);
        count_down(pool, &pool->jobs);
        (void)pthread_mutex_unlock(&pool->mutex);
        if (pool->ops->deliver != NULL)
            pool->ops->deliver(pool, job);
    }
    if (session != NULL)
        pool->ops->session_free(pool, session);
    (void)pthread_mutex_lock(&pool->mutex);
    if (pool->has_ended)
        (void)pthread_join(pool->ended, NULL);
    pool->ended = pthread_self();
    pool->has_ended = !pool->is_abandoned;
    if (pool->is_abandoned)
        (void)pthread_detach(pool->ended);
    if (pool->spares > 0) {
        pool->spares--;
        thread_spare_ended();
    }
    count_down(pool, &pool->threads);
    (void)pthread_mutex_unlock(&pool->mutex);
    return NULL;
}

/* With the mutex. If the system refuses a thread, the others do its work. */
static bool make_room(struct thread_pool *pool)
{
    pthread_t thread;
    ASSERT(!pool->is_closing);
    if (pool->threads == 0 && !pool->is_spare) {
        pool->threads += thread_start(&thread, NULL, pool_thread, pool);
    } else if (pool->jobs >= pool->threads && pool->threads < pool->threads_max &&
               thread_start_spare(&thread, NULL, pool_thread, pool)) {
        pool->threads++;
        pool->spares++;
    }
    return pool->threads > 0;
}

bool thread_pool_reserve(struct thread_pool *pool)
{
    (void)pthread_mutex_lock(&pool->mutex);
    bool has_thread = make_room(pool);
    (void)pthread_mutex_unlock(&pool->mutex);
    return has_thread;
}

bool thread_pool_queue(struct thread_pool *pool, struct list *job)
{
    (void)pthread_mutex_lock(&pool->mutex);
    bool has_thread = make_room(pool);
    if (has_thread) {
        list_push(&pool->queue, job);
        pool->jobs++;
    }
    (void)pthread_mutex_unlock(&pool->mutex);
    return has_thread;
}

void thread_pool_wake(struct thread_pool *pool)
{
    (void)pthread_cond_signal(&pool->added);
}

bool thread_pool_submit(struct thread_pool *pool, struct list *job)
{
    bool is_queued = thread_pool_queue(pool, job);
    thread_pool_wake(pool);
    return is_queued;
}

bool thread_pool_withdraw(struct thread_pool *pool, struct list *job)
{
    (void)pthread_mutex_lock(&pool->mutex);
    bool is_queued = !list_empty(job);
    if (is_queued) {
        list_remove(job);
        count_down(pool, &pool->jobs);
    }
    (void)pthread_mutex_unlock(&pool->mutex);
    return is_queued;
}

void thread_pool_drain(struct thread_pool *pool)
{
    (void)pthread_mutex_lock(&pool->mutex);
    while (pool->jobs > 0)
        (void)pthread_cond_wait(&pool->settled, &pool->mutex);
    (void)pthread_mutex_unlock(&pool->mutex);
}

bool thread_pool_close_by(struct thread_pool *pool, int64_t deadline_ms)
{
    struct timespec end = {.tv_sec = deadline_ms / 1000, .tv_nsec = deadline_ms % 1000 * 1000000};
    (void)pthread_mutex_lock(&pool->mutex);
    pool->is_closing = true;
    (void)pthread_cond_broadcast(&pool->added);
    while (pool->threads > 0 &&
           pthread_cond_clockwait(&pool->settled, &pool->mutex, CLOCK_MONOTONIC, &end) == 0)
        continue;
    if (pool->has_ended)
        (void)pthread_join(pool->ended, NULL);
    pool->has_ended = false;
    pool->is_abandoned = true;
    bool is_closed = pool->threads == 0;
    (void)pthread_mutex_unlock(&pool->mutex);
    return is_closed;
}

void thread_pool_close(struct thread_pool *pool)
{
    bool is_closed = thread_pool_close_by(pool, (int64_t)INT32_MAX * 1000);
    ASSERT(is_closed);
}
