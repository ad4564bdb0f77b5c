/* SPDX-License-Identifier: Apache-2.0 */
/* Single threads, and pools of threads that take jobs from a queue. */
#ifndef BROKER_BASE_THREAD_H
#define BROKER_BASE_THREAD_H

#include "base/list.h"

#include <pthread.h>
#include <stdint.h>

/* The thread takes no signals, so they reach the control loop and interrupt no sync. It is detached
 * if `ret_thread` is NULL. `name` has at most 15 bytes; NULL: the caller's. False: the system
 * refuses a thread, which health then shows. The error for that is OUT_OF_THREADS. */
bool thread_start(pthread_t *ret_thread, const char *name, void *(*run)(void *), void *argument);

/* The same for a thread that the process can do without. So many of those may run as
 * thread_limit_set allows, and a refusal is no shortage. */
bool thread_start_spare(pthread_t *ret_thread, const char *name, void *(*run)(void *),
                        void *argument);
void thread_spare_ended(void);

/* `limit` is the system's, for health. Call it before any spare thread starts. */
void thread_limit_set(int limit, int spares);
int thread_limit(void); /* 0: none is known. */

struct thread_pool;

/* These run on the pool's threads, without its lock. A job is a link in the caller's struct. */
struct thread_pool_ops {
    /* `session` belongs to the thread, and is NULL at first. */
    void (*run)(struct thread_pool *pool, struct list *job, void **session);
    /* Optional, and short. The thread counts as free already, so a job that this call causes needs
     * no further thread and session. */
    void (*deliver)(struct thread_pool *pool, struct list *job);
    void (*session_free)(struct thread_pool *pool, void *session); /* Only if it is not NULL. */
};

/* Jobs begin in order. A thread starts when a job finds none free, and stays until the close.
 * All threads but the first are spare ones. */
struct thread_pool {
    const struct thread_pool_ops *ops;
    const char *name;
    int threads_max;
    bool is_spare;         /* So is the first. The owner sets it after the init. */
    pthread_mutex_t mutex; /* Guards the rest. No other lock is taken under it. */
    pthread_cond_t added;
    pthread_cond_t settled; /* `jobs` or `threads` has become 0. */
    struct list queue;
    int jobs; /* Queued or running. */
    int threads;
    int spares; /* Of those. */
    bool is_closing;
    bool is_abandoned; /* The close has returned, so no thread is joined any more. */
    bool has_ended;
    pthread_t ended; /* The thread that ended last. The next one joins it. */
};

void thread_pool_init(struct thread_pool *pool, const struct thread_pool_ops *ops, const char *name,
                      int threads_max);

/* Starts the first thread now, so that no job is ever refused. False: the system refuses it. */
bool thread_pool_reserve(struct thread_pool *pool);

/* False: the pool has no thread, and the system refuses one. The job is not queued then. */
bool thread_pool_submit(struct thread_pool *pool, struct list *job);

/* The same in two steps, for a caller that first releases a lock that the job needs. */
bool thread_pool_queue(struct thread_pool *pool, struct list *job);
void thread_pool_wake(struct thread_pool *pool);

/* False: a thread has taken the job. */
bool thread_pool_withdraw(struct thread_pool *pool, struct list *job);

/* Waits until no job is queued or running. */
void thread_pool_drain(struct thread_pool *pool);

/* Lets the threads finish all jobs, and joins them. */
void thread_pool_close(struct thread_pool *pool);

/* The same until `deadline_ms` of clock_now_ms. False: a thread hangs, and still needs the pool. */
bool thread_pool_close_by(struct thread_pool *pool, int64_t deadline_ms);

#endif
