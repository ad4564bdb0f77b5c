/* SPDX-License-Identifier: Apache-2.0 */
/* The real executor: one mutex, and what is done with it held.
 *
 *   io loop, FUSE thread, control loop          pool thread
 *        | monitor_enter                            | run()   outside
 *        v                                          v
 *   [ core calls ... post, timer, work ]       [ done() ]     inside
 *        |                                          |
 *        '--> monitor_leave: runs posted tasks, one by one, then unlocks;
 *             then the writes of executor_write, and comes back for their done()
 */
#include "base/monitor.h"

#include "base/assertion.h"
#include "base/disk_gate.h"
#include "base/hash.h"
#include "base/memory.h"
#include "base/polite.h"
#include "base/thread.h"
#include "base/timer_heap.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/random.h>
#include <time.h>

enum {
    NANOSECONDS_PER_MS = 1000000,
    /* A write into the page cache takes microseconds. One that takes so long waits for the disk, or
     * its thread for a processor. */
    WRITE_SLOW_MS = 20,
    WRITE_SLOW_REST_MS = 1000, /* So long after a slow write the pool writes. */
    /* A thread comes back for so many rounds of writes before it goes on with its own affairs. */
    WRITE_ROUNDS_MAX = 8,
    TIMERS_STAY_MS = 2, /* After this time the other due timers wait for the next stay. */
    CLOCK_REUSES = 32,  /* A long stay must see the time pass. */
    STAY_PERIOD_MS = 60000,
};

/* Writes under way on a thread that has left the monitor. On that thread's stack. */
struct write_round {
    struct list link;
    struct list works;
    int64_t begun_ns;
};

struct class_pool {
    struct thread_pool threads;
    struct monitor *monitor;
    int wakes_owed; /* Work submitted during this stay: threads to wake after it. */
    bool is_unused; /* See monitor_limit_pools. */
};

struct monitor {
    struct executor base;
    void (*wake)(void *context, int64_t delay_ms); /* May be NULL. */
    void *wake_context;

    pthread_mutex_t inside;
    atomic_uintptr_t owner; /* Marks the thread that is inside, 0 when none is. */
    atomic_uint arrivals;   /* Counts the threads that found another inside. */
    unsigned admissions;    /* Counts their entries. Guarded by inside, as is all up to `pools`. */
    bool timers_give_way;   /* The timer thread waits for `admitted`. */
    bool timers_were_busy;  /* They left due timers, or a next turn. */
    int clock_reuses;       /* How often `clock_ms` may still be given out. */
    int64_t clock_ms;
    int64_t stay_begun_ns;
    int64_t stay_period;        /* The number of the current period. */
    int64_t longest_stay_ns[2]; /* In that period, and in the one before. */
    struct list tasks;
    struct list deferred;     /* Tasks for after this stay. */
    struct list writes;       /* Of executor_write, submitted during this stay. */
    struct list write_rounds; /* Under way, oldest first. */
    int64_t slow_until_ns;    /* Until then the pool writes. */
    uintptr_t timer_thread;   /* Serves the timers, and never writes: the quorum's heartbeats come
                                 from it too. */
    struct timer_heap timers;
    int64_t told_ms;    /* When the control loop was told to come next; INT64_MAX: not at all. */
    bool has_submitted; /* Work, since monitor_free last looked. */
    pthread_cond_t admitted;
    struct class_pool pools[WORK_CLASSES];
    struct disk_gate disk_gate;

    atomic_uint_fast64_t random_counter;
    uint64_t random_keys[2];
};

static struct monitor *monitor_of(struct executor *executor)
{
    return container_of(executor, struct monitor, base);
}

/* The address of a thread-local variable differs between live threads. */
static uintptr_t this_thread(void)
{
    /* Aligned for mold 1.10 (Debian 12): it protects memory from where this lies, which may be a
     * page that is not there. The program does not start then. */
    static _Thread_local _Alignas(64) char mark;
    return (uintptr_t)&mark;
}

bool monitor_is_inside(struct monitor *monitor)
{
    return atomic_load_explicit(&monitor->owner, memory_order_relaxed) == this_thread();
}

static void lock(pthread_mutex_t *mutex)
{
    int refused = pthread_mutex_lock(mutex);
    ASSERT(refused == 0);
}

static void unlock(pthread_mutex_t *mutex)
{
    int refused = pthread_mutex_unlock(mutex);
    ASSERT(refused == 0);
}

/* ---- the clock ---- */

static int64_t nanoseconds_of(clockid_t clock)
{
    struct timespec now;
    int refused = clock_gettime(clock, &now);
    ASSERT(refused == 0);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static int64_t monitor_monotonic_ns(struct executor *executor)
{
    struct monitor *monitor = monitor_of(executor);
    int64_t now_ns = nanoseconds_of(CLOCK_BOOTTIME);
    if (monitor_is_inside(monitor)) {
        monitor->clock_ms = now_ns / NANOSECONDS_PER_MS;
        monitor->clock_reuses = CLOCK_REUSES;
    }
    return now_ns;
}

static int64_t monitor_monotonic_ms(struct executor *executor)
{
    struct monitor *monitor = monitor_of(executor);
    if (monitor_is_inside(monitor) && monitor->clock_reuses-- > 0)
        return monitor->clock_ms;
    return monitor_monotonic_ns(executor) / NANOSECONDS_PER_MS;
}

/* ---- stays ---- */

static void stay_begin(struct monitor *monitor)
{
    atomic_store_explicit(&monitor->owner, this_thread(), memory_order_relaxed);
    monitor->stay_begun_ns = monitor_monotonic_ns(&monitor->base);
}

static void stay_note(struct monitor *monitor)
{
    int64_t *longest_ns = monitor->longest_stay_ns;
    int64_t now_ns = nanoseconds_of(CLOCK_BOOTTIME);
    int64_t period = now_ns / ((int64_t)STAY_PERIOD_MS * NANOSECONDS_PER_MS);
    if (period != monitor->stay_period) {
        longest_ns[1] = period == monitor->stay_period + 1 ? longest_ns[0] : 0;
        longest_ns[0] = 0;
        monitor->stay_period = period;
    }
    if (now_ns - monitor->stay_begun_ns > longest_ns[0])
        longest_ns[0] = now_ns - monitor->stay_begun_ns;
}

static void stay_end(struct monitor *monitor)
{
    stay_note(monitor);
    atomic_store_explicit(&monitor->owner, 0, memory_order_relaxed);
}

int64_t monitor_longest_stay_ns(struct monitor *monitor)
{
    const int64_t *longest_ns = monitor->longest_stay_ns;
    ASSERT(monitor_is_inside(monitor));
    stay_note(monitor);
    return longest_ns[0] > longest_ns[1] ? longest_ns[0] : longest_ns[1];
}

void monitor_enter(struct monitor *monitor)
{
    uintptr_t owner = atomic_load_explicit(&monitor->owner, memory_order_relaxed);
    ASSERT(owner != this_thread());
    ASSERT(!polite_is_set());
    if (owner != 0)
        atomic_fetch_add_explicit(&monitor->arrivals, 1, memory_order_relaxed);
    lock(&monitor->inside);
    if (owner != 0) {
        monitor->admissions++;
        if (monitor->timers_give_way)
            (void)pthread_cond_signal(&monitor->admitted);
    }
    stay_begin(monitor);
}

static void run_each(struct list *tasks)
{
    for (struct list *link; (link = list_take(tasks)) != NULL;) {
        struct task *task = container_of(link, struct task, link);
        task->run(task);
    }
}

/* Pool threads are woken with no lock held: they would only wait for it. This thread belongs to
 * `own`, if that is not NULL, and is about to look for work anyway. */
static void unlock_and_wake(struct monitor *monitor, const struct class_pool *own)
{
    int wakes[WORK_CLASSES];
    for (int i = 0; i < WORK_CLASSES; i++) {
        wakes[i] = monitor->pools[i].wakes_owed - (&monitor->pools[i] == own);
        monitor->pools[i].wakes_owed = 0;
    }
    struct list deferred;
    list_move(&monitor->deferred, &deferred);
    stay_end(monitor);
    unlock(&monitor->inside);
    for (int i = 0; i < WORK_CLASSES; i++) {
        for (; wakes[i] > 0; wakes[i]--)
            thread_pool_wake(&monitor->pools[i].threads);
    }
    run_each(&deferred);
}

void monitor_defer(struct monitor *monitor, struct task *task)
{
    ASSERT(monitor_is_inside(monitor));
    list_push(&monitor->deferred, &task->link);
}

/* ---- writes ---- */

static void write_took(struct monitor *monitor, int64_t begun_ns, int64_t now_ns)
{
    if (now_ns - begun_ns >= (int64_t)WRITE_SLOW_MS * NANOSECONDS_PER_MS)
        monitor->slow_until_ns = now_ns + (int64_t)WRITE_SLOW_REST_MS * NANOSECONDS_PER_MS;
}

/* The last writes took long, or one under way does. */
static bool disk_is_slow(struct monitor *monitor, int64_t now_ns)
{
    if (!list_empty(&monitor->write_rounds)) {
        const struct write_round *oldest =
            container_of(monitor->write_rounds.next, struct write_round, link);
        write_took(monitor, oldest->begun_ns, now_ns);
    }
    return now_ns < monitor->slow_until_ns;
}

static void writes_to_pool(struct monitor *monitor)
{
    for (struct list *link; (link = list_take(&monitor->writes)) != NULL;)
        executor_work_as(&monitor->base, WORK_LOG, container_of(link, struct work, link));
}

/* Leaves the monitor, writes, and comes back. */
static void writes_run(struct monitor *monitor, int64_t now_ns)
{
    struct write_round round = {.begun_ns = now_ns};
    list_move(&monitor->writes, &round.works);
    list_push(&monitor->write_rounds, &round.link);
    unlock_and_wake(monitor, NULL);
    list_each(struct work, work, &round.works, link)
        work->run(work);
    monitor_enter(monitor);
    list_remove(&round.link);
    write_took(monitor, round.begun_ns, monitor_monotonic_ns(&monitor->base));
    for (struct list *link; (link = list_take(&round.works)) != NULL;) {
        struct work *work = container_of(link, struct work, link);
        work->done(work); /* May free itself. */
    }
}

static void leave(struct monitor *monitor, const struct class_pool *own)
{
    ASSERT(monitor_is_inside(monitor));
    run_each(&monitor->tasks);
    for (int rounds = 0; !list_empty(&monitor->writes); rounds++) {
        int64_t now_ns = monitor_monotonic_ns(&monitor->base);
        if (monitor->timer_thread == this_thread() || rounds == WRITE_ROUNDS_MAX ||
            disk_is_slow(monitor, now_ns)) {
            writes_to_pool(monitor);
            break;
        }
        writes_run(monitor, now_ns);
        run_each(&monitor->tasks);
    }
    unlock_and_wake(monitor, own);
}

void monitor_leave(struct monitor *monitor)
{
    leave(monitor, NULL);
}

static void monitor_post(struct executor *executor, struct task *task)
{
    struct monitor *monitor = monitor_of(executor);
    ASSERT(monitor_is_inside(monitor));
    ASSERT(task->run != NULL);
    list_push(&monitor->tasks, &task->link);
}

static int64_t monitor_wall_clock_ms(struct executor *executor)
{
    (void)executor;
    return nanoseconds_of(CLOCK_REALTIME) / 1000000;
}

static void monitor_timer_start(struct executor *executor, struct timer *timer, int64_t delay_ms)
{
    struct monitor *monitor = monitor_of(executor);
    ASSERT(monitor_is_inside(monitor));
    int64_t now_ms = monitor_monotonic_ms(executor);
    int64_t due_ms = now_ms;
    if (delay_ms > 0)
        due_ms = delay_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + delay_ms;
    timer_heap_start(&monitor->timers, timer, due_ms);
    if (due_ms >= monitor->told_ms)
        return; /* It comes early enough, perhaps for timers that were stopped, and asks again. */
    monitor->told_ms = due_ms;
    if (monitor->wake != NULL)
        monitor->wake(monitor->wake_context, due_ms - now_ms);
}

static void monitor_timer_stop(struct executor *executor, struct timer *timer)
{
    struct monitor *monitor = monitor_of(executor);
    ASSERT(monitor_is_inside(monitor));
    timer_heap_stop(&monitor->timers, timer);
}

/* Notes that the control loop comes when the earliest is due, and says when that is; -1: never. */
static int64_t timeout_tell(struct monitor *monitor)
{
    run_each(&monitor->tasks); /* They may start or stop timers. */
    const struct timer *earliest = monitor->timers.root;
    monitor->told_ms = earliest == NULL ? INT64_MAX : earliest->due_ms;
    if (earliest == NULL)
        return -1;
    int64_t now_ms = monitor_monotonic_ms(&monitor->base);
    return earliest->due_ms > now_ms ? earliest->due_ms - now_ms : 0;
}

int64_t monitor_timeout_ms(struct monitor *monitor)
{
    monitor_enter(monitor);
    int64_t timeout_ms = timeout_tell(monitor);
    monitor_leave(monitor);
    return timeout_ms;
}

static void fire_due(struct monitor *monitor, int64_t until_ns)
{
    int64_t now_ms = monitor_monotonic_ms(&monitor->base);
    /* A timer that restarts itself with no delay waits for the next call. */
    uint64_t order_end = monitor->timers.order;
    for (;;) {
        struct timer *timer = monitor->timers.root;
        if (timer == NULL || timer->due_ms > now_ms || timer->order >= order_end)
            break;
        timer_heap_stop(&monitor->timers, timer);
        timer->fire(timer);
        run_each(&monitor->tasks);
        if (monitor_monotonic_ns(&monitor->base) >= until_ns)
            break;
    }
}

void monitor_run_timers(struct monitor *monitor)
{
    monitor_enter(monitor);
    fire_due(monitor, INT64_MAX);
    monitor_leave(monitor);
}

/* The mutex is not fair: a thread that comes back at once takes it before a woken one runs. */
static void give_way(struct monitor *monitor)
{
    unsigned arrivals = atomic_load_explicit(&monitor->arrivals, memory_order_relaxed);
    stay_end(monitor);
    monitor->timers_give_way = true;
    while ((int)(arrivals - monitor->admissions) > 0)
        (void)pthread_cond_wait(&monitor->admitted, &monitor->inside);
    monitor->timers_give_way = false;
    stay_begin(monitor);
}

void monitor_pause(struct monitor *monitor)
{
    monitor_leave(monitor);
    monitor_enter(monitor);
    give_way(monitor);
}

void monitor_serve_timers(struct monitor *monitor)
{
    monitor_enter(monitor);
    monitor->timer_thread = this_thread();
    if (monitor->timers_were_busy)
        give_way(monitor);
    fire_due(monitor, monitor->stay_begun_ns + (int64_t)TIMERS_STAY_MS * NANOSECONDS_PER_MS);
    int64_t timeout_ms = timeout_tell(monitor);
    monitor->timers_were_busy = timeout_ms == 0;
    if (timeout_ms >= 0 && monitor->wake != NULL)
        monitor->wake(monitor->wake_context, timeout_ms);
    monitor_leave(monitor);
}

static void work_run(struct thread_pool *threads, struct list *job, void **session)
{
    (void)session;
    struct class_pool *pool = container_of(threads, struct class_pool, threads);
    struct monitor *monitor = pool->monitor;
    struct work *work = container_of(job, struct work, link);
    int64_t begun_ns = work->is_write ? monitor_monotonic_ns(&monitor->base) : 0;
    bool is_upkeep = pool == &monitor->pools[WORK_UPKEEP];
    polite_set(is_upkeep);
    disk_gate_join(is_upkeep || pool == &monitor->pools[WORK_COLD] ? &monitor->disk_gate : NULL);
    work->run(work);
    disk_gate_join(NULL);
    polite_set(false);
    monitor_enter(monitor);
    if (work->is_write)
        write_took(monitor, begun_ns, monitor_monotonic_ns(&monitor->base));
    work->done(work); /* May free itself. */
    leave(monitor, pool);
}

/* A class without a thread uses those of its helper. So two threads keep long work away from
 * appends. No work waits for another, so one is enough. */
static enum work_class helper_of(enum work_class class)
{
    return class == WORK_UPKEEP || class == WORK_COLD ? WORK_REQUEST : WORK_LOG;
}

void monitor_limit_pools(struct monitor *monitor, int count)
{
    static const enum work_class ranks[WORK_CLASSES] = {WORK_LOG,    WORK_REQUEST, WORK_SYNC,
                                                        WORK_UPKEEP, WORK_COLD,    WORK_URGENT};
    ASSERT(count > 0);
    for (int rank = count; rank < WORK_CLASSES; rank++)
        monitor->pools[ranks[rank]].is_unused = true;
}

static void monitor_work_submit(struct executor *executor, enum work_class class, struct work *work)
{
    struct monitor *monitor = monitor_of(executor);
    ASSERT(monitor_is_inside(monitor));
    ASSERT(work->run != NULL);
    ASSERT(work->done != NULL);
    /* Submitting cannot fail, because the last helper always has a thread. */
    while (monitor->pools[class].is_unused ||
           !thread_pool_queue(&monitor->pools[class].threads, &work->link)) {
        ASSERT(class != WORK_LOG);
        class = helper_of(class);
    }
    monitor->pools[class].wakes_owed++;
    monitor->has_submitted = true;
}

static void monitor_write_submit(struct executor *executor, struct work *work)
{
    struct monitor *monitor = monitor_of(executor);
    ASSERT(monitor_is_inside(monitor));
    ASSERT(work->run != NULL);
    ASSERT(work->done != NULL);
    work->is_write = true;
    list_push(&monitor->writes, &work->link);
}

static int64_t monitor_write_stall_ms(struct executor *executor)
{
    struct monitor *monitor = monitor_of(executor);
    ASSERT(monitor_is_inside(monitor));
    if (list_empty(&monitor->write_rounds))
        return 0;
    int64_t begun_ns = container_of(monitor->write_rounds.next, struct write_round, link)->begun_ns;
    return (monitor_monotonic_ns(executor) - begun_ns) / NANOSECONDS_PER_MS;
}

/* A counter through a keyed mixer twice: no lock, no two threads get the same number. Not for
 * secrets: those come from OpenSSL. */
static uint64_t monitor_random(struct executor *executor)
{
    struct monitor *monitor = monitor_of(executor);
    uint64_t count = atomic_fetch_add_explicit(&monitor->random_counter, 1, memory_order_relaxed);
    uint64_t value = hash_mix(count * 0x9e3779b97f4a7c15 + monitor->random_keys[0]);
    return hash_mix(value ^ monitor->random_keys[1]);
}

static const struct executor_ops monitor_ops = {
    .post = monitor_post,
    .timer_start = monitor_timer_start,
    .timer_stop = monitor_timer_stop,
    .work_submit = monitor_work_submit,
    .write_submit = monitor_write_submit,
    .write_stall_ms = monitor_write_stall_ms,
    .monotonic_ms = monitor_monotonic_ms,
    .monotonic_ns = monitor_monotonic_ns,
    .wall_clock_ms = monitor_wall_clock_ms,
    .random = monitor_random,
};

static enum error seed_random(struct monitor *monitor)
{
    uint64_t seed[3];
    ssize_t got;
    do
        got = getrandom(seed, sizeof seed, 0);
    while (got < 0 && errno == EINTR);
    if (got != (ssize_t)sizeof seed)
        return ERROR_UNKNOWN_SERVER;
    monitor->random_keys[0] = seed[0];
    monitor->random_keys[1] = seed[1];
    atomic_init(&monitor->random_counter, seed[2]);
    return ERROR_NONE;
}

enum error monitor_new(int work_threads, void (*wake)(void *context, int64_t delay_ms),
                       void *context, struct monitor **ret_monitor)
{
    static const struct thread_pool_ops pool_ops = {.run = work_run};
    static const char *const names[WORK_CLASSES] = {
        [WORK_SYNC] = "sync", [WORK_LOG] = "log",       [WORK_REQUEST] = "request",
        [WORK_COLD] = "cold", [WORK_URGENT] = "urgent", [WORK_UPKEEP] = "upkeep"};
    struct monitor *monitor = memory_new(sizeof *monitor);

    monitor->base.ops = &monitor_ops;
    monitor->wake = wake;
    monitor->wake_context = context;
    monitor->base.work_threads = work_threads;
    monitor->told_ms = INT64_MAX;
    list_init(&monitor->tasks);
    list_init(&monitor->deferred);
    list_init(&monitor->writes);
    list_init(&monitor->write_rounds);
    enum error error = seed_random(monitor);
    if (error != ERROR_NONE) {
        memory_free(monitor);
        return error;
    }
    (void)pthread_mutex_init(&monitor->inside, NULL); /* Cannot fail without attributes. */
    (void)pthread_cond_init(&monitor->admitted, NULL);
    disk_gate_init(&monitor->disk_gate);
    monitor->base.disk_gate = &monitor->disk_gate;
    for (int i = 0; i < WORK_CLASSES; i++) {
        monitor->pools[i].monitor = monitor;
        thread_pool_init(&monitor->pools[i].threads, &pool_ops, names[i], work_threads);
    }
    if (!thread_pool_reserve(&monitor->pools[WORK_LOG].threads)) {
        monitor_free(monitor);
        return ERROR_OUT_OF_THREADS;
    }
    *ret_monitor = monitor;
    return ERROR_NONE;
}

void monitor_free(struct monitor *monitor)
{
    if (monitor == NULL)
        return;
    monitor_enter(monitor);
    monitor_leave(monitor);

    /* The done() of one class may submit work to a class that is drained already. */
    for (bool has_more = true; has_more;) {
        for (int i = 0; i < WORK_CLASSES; i++)
            thread_pool_drain(&monitor->pools[i].threads);
        lock(&monitor->inside);
        has_more = monitor->has_submitted;
        monitor->has_submitted = false;
        unlock(&monitor->inside);
    }
    for (int i = 0; i < WORK_CLASSES; i++)
        thread_pool_close(&monitor->pools[i].threads);

    ASSERT(list_empty(&monitor->tasks));
    ASSERT(list_empty(&monitor->writes));
    disk_gate_done(&monitor->disk_gate);
    (void)pthread_cond_destroy(&monitor->admitted);
    (void)pthread_mutex_destroy(&monitor->inside);
    memory_free(monitor);
}

struct executor *monitor_executor(struct monitor *monitor)
{
    return &monitor->base;
}
