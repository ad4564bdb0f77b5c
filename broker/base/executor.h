/* SPDX-License-Identifier: Apache-2.0 */
/* Time, order and background work for the core, as one seam.
 *
 * The core (partition, group, catalog, handle, replicate/core) is a monitor: at any moment at most
 * one thread runs in it. In the daemon the monitor is one mutex that io loops, FUSE threads and the
 * control loop take for the length of one event; in the simulator there is one thread. The core
 * itself never locks, never blocks (no sync, no socket), and never asks the OS for the time.
 *
 * The contract of every asynchronous operation built on this:
 *  1. the caller owns the request struct until its `done`;
 *  2. `done` comes exactly once, also at shutdown (ERROR_CLOSING);
 *  3. never from inside the call that started it: completions are posted as tasks;
 *  4. `done` may free the request and may start new work. */
#ifndef BROKER_BASE_EXECUTOR_H
#define BROKER_BASE_EXECUTOR_H

#include "base/list.h"

#include <stdbool.h>
#include <stdint.h>

struct disk_gate;
struct executor;

/* Something to run soon, inside the monitor, from a clean stack, in the order posted.
 * Owned by the poster until it runs; it may free itself when it does. list_remove(&task->link)
 * withdraws it. */
struct task {
    struct list link;
    void (*run)(struct task *task);
};

/* Runs once inside the monitor, not before `due_ms`. Embedded; zero-initialised is stopped. */
struct timer {
    int64_t due_ms; /* On the executor's monotonic clock. */
    void (*fire)(struct timer *timer);
    /* The executor's own: starting a timer must not need memory, so its links live in here. */
    void *slot; /* NULL while stopped. */
    uint64_t order;
    struct timer *child;
    struct timer *next;
    struct timer *previous;
};

/* Each class has its own threads, so work never queues behind that of another class. */
enum work_class {
    WORK_SYNC,    /* Syncs of logs, the journal and the quorum. */
    WORK_LOG,     /* Other work on logs that appends and fetches wait for. */
    WORK_REQUEST, /* Schemas, assignors, logins, remote reads and the mount's files. */
    WORK_COLD,    /* Reads for clients that the page cache cannot serve: see disk_wait.h. */
    WORK_URGENT,  /* Reads and syncs for replicas that must not wait behind those reads. */
    WORK_UPKEEP,  /* No client waits for it: compaction, retention, the scrub and the backup. */
    WORK_CLASSES
};

/* The threads that each class may have on a machine of up to four cores. */
enum { WORK_THREADS_SMALL = 8 };

/* Work that blocks: run() outside the monitor, then done() inside it. */
struct work {
    struct list link;
    void (*run)(struct work *work);
    void (*done)(struct work *work);
    bool is_write; /* The executor's own: submitted with executor_write. */
};

struct executor_ops {
    void (*post)(struct executor *, struct task *);
    void (*timer_start)(struct executor *, struct timer *, int64_t delay_ms);
    void (*timer_stop)(struct executor *, struct timer *);
    void (*work_submit)(struct executor *, enum work_class, struct work *);
    void (*write_submit)(struct executor *, struct work *);
    int64_t (*write_stall_ms)(struct executor *);
    int64_t (*monotonic_ms)(struct executor *);
    int64_t (*monotonic_ns)(struct executor *);
    int64_t (*wall_clock_ms)(struct executor *);
    uint64_t (*random)(struct executor *);
};

/* The corrections of the system clock. replicate/core/timekeeper.h sets them, and any thread reads
 * them. An origin is a clock's reading minus the monotonic clock's, so only a jump changes it. */
struct kept_time {
    _Atomic bool is_kept;         /* False: the system clock is used as it is. */
    _Atomic bool follows_forward; /* The wall clock follows a system clock that is ahead of it. */
    _Atomic bool expiry_waits;
    _Atomic int64_t origin_ms;
    _Atomic int64_t expiry_origin_ms;
};

struct executor {
    const struct executor_ops *ops;
    int work_threads;       /* The limit of each class; 0 in the simulator. */
    uint32_t turn_size_max; /* Tests make turns short with it; 0: no limit. */
    struct kept_time time;
    struct disk_gate *disk_gate; /* WORK_COLD and WORK_UPKEEP wait at it. NULL in the simulator. */
};

/* Scales a limit on parallel work that suits a small machine to this one. Any thread. */
static inline uint32_t executor_width(const struct executor *executor, uint32_t small)
{
    uint32_t scaled = small * (uint32_t)executor->work_threads / WORK_THREADS_SMALL;
    return scaled > small ? scaled : small;
}

/* Inside the monitor only. */
static inline void executor_post(struct executor *executor, struct task *task)
{
    executor->ops->post(executor, task);
}

/* Inside the monitor only. Restarts a running timer. delay_ms < 0 counts as 0; set timer->fire
 * first. */
static inline void executor_timer_start(struct executor *executor, struct timer *timer,
                                        int64_t delay_ms)
{
    executor->ops->timer_start(executor, timer, delay_ms);
}

/* Inside the monitor only. Afterwards `fire` does not come. Accepts a stopped timer. */
static inline void executor_timer_stop(struct executor *executor, struct timer *timer)
{
    executor->ops->timer_stop(executor, timer);
}

static inline bool timer_running(const struct timer *timer)
{
    return timer->slot != NULL;
}

/* A walk that grows with the node is cut into turns, so that clients are served in between. `usual`
 * is the number of items that take a millisecond or two. A count repeats in the simulator, and a
 * time would not. */
static inline uint32_t executor_turn_size(const struct executor *executor, uint32_t usual)
{
    uint32_t most = executor->turn_size_max;
    return most != 0 && most < usual ? most : usual;
}

/* Inside the monitor only. Fires the timer after the waiting threads have had the monitor, so
 * anything may have changed by then. A posted task would run in this stay. */
static inline void executor_next_turn(struct executor *executor, struct timer *timer)
{
    executor_timer_start(executor, timer, 0);
}

/* Inside the monitor only. Runs on a thread of the class's pool. */
static inline void executor_work_as(struct executor *executor, enum work_class class,
                                    struct work *work)
{
    executor->ops->work_submit(executor, class, work);
}

static inline void executor_work(struct executor *executor, struct work *work)
{
    executor_work_as(executor, WORK_REQUEST, work);
}

/* Inside the monitor only. For short calls that the page cache mostly serves: runs on the thread
 * that is inside now, as soon as it has left the monitor, because waking another thread costs more
 * than the write. Runs as WORK_LOG while the disk is slow, so that a thread that also serves
 * sockets does not hang on it. */
static inline void executor_write(struct executor *executor, struct work *work)
{
    executor->ops->write_submit(executor, work);
}

/* Inside the monitor only. For how long a thread has been in the works of executor_write, and has
 * not read its sockets; 0: none is. */
static inline int64_t executor_write_stall_ms(struct executor *executor)
{
    return executor->ops->write_stall_ms(executor);
}

/* CLOCK_BOOTTIME: timeouts and ages. It never goes back and counts the machine's sleep. Any thread.
 * Inside the monitor it may be the time at which the stay began. */
static inline int64_t executor_monotonic_ms(struct executor *executor)
{
    return executor->ops->monotonic_ms(executor);
}

/* Always reads the clock: for leases and latencies. */
static inline int64_t executor_monotonic_ns(struct executor *executor)
{
    return executor->ops->monotonic_ns(executor);
}

/* The next three give milliseconds since 1970, on any thread. This one is the machine's own clock,
 * which may be wrong: for tokens and certificates, and to compare it with other nodes' clocks. */
static inline int64_t executor_system_clock_ms(struct executor *executor)
{
    return executor->ops->wall_clock_ms(executor);
}

/* The time that the node stores, shows and checks timestamps against. It is the system clock, or
 * the cluster's time while the system clock is wrong. */
int64_t executor_wall_clock_ms(struct executor *executor);

/* The time that decides whether something is old enough to be deleted. It is never ahead of the
 * wall clock, and it is 0 while the node does not know the time. Never store it. */
int64_t executor_expiry_clock_ms(struct executor *executor);

/* 64 random bits: ids and jitter; seeded in the simulator. Any thread. */
static inline uint64_t executor_random(struct executor *executor)
{
    return executor->ops->random(executor);
}

#endif
