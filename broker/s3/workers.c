/* SPDX-License-Identifier: Apache-2.0 */
/* Queues, threads and deadlines of a bucket.
 *
 *   QUEUED --a thread takes it--> RUNNING --the store returns--> DELIVERING --> bucket_complete
 *      '---------------------------'-- cancelled or timed out: the request ends at once
 *
 * A thread may hang in a network file system for good. It therefore works on a copy of the request,
 * and touches neither the request nor the monitor unless its job has become DELIVERING. */
#include "s3/workers.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/polite.h"
#include "base/thread.h"

#include <pthread.h>

enum {
    SMALL_BYTES_MAX = 256 << 10,
    LANE_THREADS_SMALL = 12,
    /* A store that ends a request itself knows the reason, so the timer comes later. */
    TIMER_LATE_MS = 1000,
    CLOSE_WAIT_MS = 2000,
};

/* Each lane has its own threads, so no kind of request waits for another kind. */
enum { LANE_SMALL, LANE_UPLOAD, LANE_DOWNLOAD, LANE_UNKNOWN_SIZE, LANES };

struct lane {
    struct workers *workers;
    struct thread_pool pool;
    atomic_int_fast64_t progress_ms;
};

struct workers {
    struct bucket bucket;
    struct store *store;
    struct monitor *monitor;
    char *url;
    pthread_mutex_t mutex;  /* Taken after the monitor. Guards the jobs' states. */
    pthread_cond_t changed; /* A job was abandoned or delivered. */
    int delivering;
    bool is_closing;
    struct lane lanes[LANES];
};

enum job_state { JOB_QUEUED, JOB_RUNNING, JOB_DELIVERING, JOB_ABANDONED };

struct queued_job {
    struct job job;
    struct list link;
    struct lane *lane;
    struct bucket_request *origin;
    struct timer timer;
    _Atomic enum job_state state;
    enum error error;
    atomic_int_fast64_t progress_ms;
};

static void lock(struct workers *workers)
{
    int refused = pthread_mutex_lock(&workers->mutex);
    ASSERT(refused == 0);
}

static void unlock(struct workers *workers)
{
    int refused = pthread_mutex_unlock(&workers->mutex);
    ASSERT(refused == 0);
}

/* ---- for stores ---- */

bool job_is_abandoned(const struct job *job)
{
    return container_of(job, const struct queued_job, job)->state == JOB_ABANDONED;
}

void job_progress(struct job *job)
{
    struct queued_job *queued = container_of(job, struct queued_job, job);
    int64_t now_ms = clock_now_ms();
    queued->progress_ms = now_ms;
    queued->lane->progress_ms = now_ms;
    polite_offer();
}

bool job_wait(struct job *job, int64_t delay_ms)
{
    struct workers *workers = container_of(job, struct queued_job, job)->lane->workers;
    int64_t end_ms = clock_now_ms() + delay_ms;
    struct timespec end = {.tv_sec = end_ms / 1000, .tv_nsec = end_ms % 1000 * 1000000};
    lock(workers);
    while (!job_is_abandoned(job) &&
           pthread_cond_clockwait(&workers->changed, &workers->mutex, CLOCK_MONOTONIC, &end) == 0)
        continue;
    unlock(workers);
    return !job_is_abandoned(job);
}

/* The key matters more than the URL, if there is no room for both. */
static enum error describe(struct bucket_request *request, enum error error, const char *reason)
{
    static const char *const verbs[] = {"write", "read", "list", "remove"};
    const char *url = request->bucket->url;
    bool fits = strlen(reason) + strlen(url) + strlen(request->key) + sizeof ": remove /" <=
                sizeof request->failure.where;
    return failure_because(&request->failure, error, "%s: %s %s%s%s", reason, verbs[request->verb],
                           fits ? url : "", fits ? "/" : "", request->key);
}

enum error job_fail(struct job *job, enum error error, const char *reason)
{
    return describe(&job->request, error, reason);
}

enum error job_add_entry(struct job *job, const char *key, int64_t size, int64_t modified_ms)
{
    struct bucket_request *request = &job->request;
    ASSERT(request->entry_count < BUCKET_ENTRIES_MAX && bucket_key_valid(key));
    if (request->entries == NULL)
        request->entries = memory_allocate_raw(BUCKET_ENTRIES_MAX * sizeof *request->entries);
    if (request->entries == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct bucket_entry *entry = &request->entries[request->entry_count++];
    *entry = (struct bucket_entry){.size = size, .modified_ms = modified_ms};
    memcpy(entry->key, key, strlen(key) + 1);
    return ERROR_NONE;
}

/* ---- the threads ---- */

static void job_free(struct queued_job *queued)
{
    bucket_request_done(&queued->job.request);
    memory_free(queued);
}

static void results_move(struct bucket_request *from, struct bucket_request *to)
{
    if (to->verb == BUCKET_GET) {
        to->body = from->body;
        from->body = NULL;
    } else if (to->verb == BUCKET_LIST) {
        memory_free(to->entries);
        to->entries = from->entries;
        to->entry_count = from->entry_count;
        to->is_truncated = from->is_truncated;
        from->entries = NULL;
    }
}

static void deliver(struct workers *workers, struct queued_job *queued, enum error error)
{
    struct bucket_request *request = queued->origin;
    if (error == ERROR_NONE) {
        results_move(&queued->job.request, request);
        if (request->arrived != NULL)
            request->arrived(request);
        error = request->error;
    } else {
        request->failure = queued->job.request.failure;
    }
    /* The job holds an upload's body until it has left the monitor: unmapping a piece takes
     * milliseconds. */
    monitor_enter(workers->monitor);
    executor_timer_stop(workers->bucket.executor, &queued->timer);
    bucket_complete(request, error);
    monitor_leave(workers->monitor);
}

/* Time in the queue counts only while the lane stands still. */
static int64_t deadline_of(const struct queued_job *queued)
{
    int64_t since_ms = queued->progress_ms;
    if (queued->state == JOB_QUEUED && queued->lane->progress_ms > since_ms)
        since_ms = queued->lane->progress_ms;
    return since_ms + queued->job.request.timeout_ms;
}

static void job_run(struct thread_pool *pool, struct list *link, void **session)
{
    struct workers *workers = container_of(pool, struct lane, pool)->workers;
    struct queued_job *queued = container_of(link, struct queued_job, link);
    lock(workers);
    bool is_wanted = queued->state == JOB_QUEUED;
    if (is_wanted) {
        queued->job.deadline_ms = deadline_of(queued);
        queued->progress_ms = queued->job.deadline_ms - queued->job.request.timeout_ms;
        queued->state = JOB_RUNNING;
    }
    unlock(workers);
    if (!is_wanted)
        return;
    polite_set(queued->lane == &workers->lanes[LANE_UPLOAD]);
    queued->error = workers->store->perform(workers->store, session, &queued->job);
    polite_set(false);
    if (queued->error == ERROR_NONE || queued->error == ERROR_NOT_FOUND)
        job_progress(&queued->job);
}

static void job_end(struct thread_pool *pool, struct list *link)
{
    struct workers *workers = container_of(pool, struct lane, pool)->workers;
    struct queued_job *queued = container_of(link, struct queued_job, link);
    lock(workers);
    bool is_wanted = queued->state == JOB_RUNNING;
    if (is_wanted) {
        queued->state = JOB_DELIVERING;
        workers->delivering++;
    }
    unlock(workers);
    if (is_wanted)
        deliver(workers, queued, queued->error);
    job_free(queued);
    lock(workers);
    workers->delivering -= is_wanted;
    if (workers->is_closing)
        (void)pthread_cond_broadcast(&workers->changed);
    unlock(workers);
}

static void session_free(struct thread_pool *pool, void *session)
{
    struct store *store = container_of(pool, struct lane, pool)->workers->store;
    store->session_free(store, session);
}

/* ---- inside the monitor ---- */

/* False: the result is already on its way. Otherwise the caller completes the request. */
static bool abandon(struct queued_job *queued)
{
    struct workers *workers = queued->lane->workers;
    executor_timer_stop(workers->bucket.executor, &queued->timer);
    lock(workers);
    enum job_state state = queued->state;
    bool is_withdrawn = thread_pool_withdraw(&queued->lane->pool, &queued->link);
    if (!is_withdrawn && state != JOB_DELIVERING) {
        queued->state = JOB_ABANDONED;
        (void)pthread_cond_broadcast(&workers->changed);
    }
    unlock(workers);
    if (is_withdrawn)
        job_free(queued);
    return state != JOB_DELIVERING;
}

static void timer_fired(struct timer *timer)
{
    struct queued_job *queued = container_of(timer, struct queued_job, timer);
    struct bucket_request *request = queued->origin;
    int64_t left_ms = deadline_of(queued) + TIMER_LATE_MS - clock_now_ms();
    if (left_ms > 0)
        executor_timer_start(request->bucket->executor, timer, left_ms);
    else if (abandon(queued))
        bucket_complete(request, describe(request, ERROR_REQUEST_TIMED_OUT, "no answer in time"));
}

static int lane_of(const struct bucket_request *request)
{
    if (request->verb == BUCKET_PUT && request->body->size > SMALL_BYTES_MAX)
        return LANE_UPLOAD;
    if (request->verb == BUCKET_GET && request->size > SMALL_BYTES_MAX)
        return request->size >= BUCKET_OBJECT_BYTES_MAX ? LANE_UNKNOWN_SIZE : LANE_DOWNLOAD;
    return LANE_SMALL;
}

static void workers_start(struct bucket *bucket, struct bucket_request *request)
{
    struct workers *workers = container_of(bucket, struct workers, bucket);
    struct lane *lane = &workers->lanes[lane_of(request)];
    size_t size = request->verb == BUCKET_PUT ? request->body->size : request->size;
    if (size > BUCKET_OBJECT_BYTES_MAX && (request->verb == BUCKET_PUT || request->is_range)) {
        bucket_complete(request, ERROR_TOO_LARGE);
        return;
    }
    struct queued_job *queued = memory_new(sizeof *queued);
    struct bucket_request *copy = &queued->job.request;
    *copy = *request;
    copy->is_running = copy->is_truncated = false;
    copy->body = request->body == NULL ? NULL : buffer_ref(request->body);
    copy->entries = NULL;
    copy->entry_count = 0;
    copy->size = size < BUCKET_OBJECT_BYTES_MAX ? size : BUCKET_OBJECT_BYTES_MAX;
    queued->job.random = executor_random(bucket->executor);
    queued->lane = lane;
    queued->origin = request;
    queued->progress_ms = clock_now_ms();
    queued->timer.fire = timer_fired;
    request->implementation = queued;
    if (!thread_pool_submit(&lane->pool, &queued->link)) {
        job_free(queued);
        bucket_complete(request, ERROR_OUT_OF_THREADS);
        return;
    }
    executor_timer_start(bucket->executor, &queued->timer, request->timeout_ms + TIMER_LATE_MS);
}

static void workers_cancel(struct bucket *bucket, struct bucket_request *request)
{
    (void)bucket;
    if (abandon(request->implementation))
        bucket_complete(request, ERROR_INTERRUPTED);
}

/* ---- life ---- */

enum error workers_new(struct store *store, struct monitor *monitor, const char *url,
                       struct bucket **ret_bucket)
{
    static const struct bucket_ops ops = {.start = workers_start, .cancel = workers_cancel};
    static const struct thread_pool_ops pool_ops = {job_run, job_end, session_free};
    static const char *const names[LANES] = {"bucket", "bucket put", "bucket get", "bucket get"};
    size_t size = strlen(url);
    while (size > 1 && url[size - 1] == '/')
        size--;
    char *copy = memory_copy_text(url, size);
    if (copy == NULL) {
        store->free(store);
        return ERROR_OUT_OF_MEMORY;
    }
    struct workers *workers = memory_new(sizeof *workers);
    workers->bucket =
        (struct bucket){.ops = &ops, .executor = monitor_executor(monitor), .url = copy};
    workers->store = store;
    workers->monitor = monitor;
    workers->url = copy;
    (void)pthread_mutex_init(&workers->mutex, NULL);
    (void)pthread_cond_init(&workers->changed, NULL);
    for (struct lane *lane = workers->lanes; lane < workers->lanes + LANES; lane++) {
        lane->workers = workers;
        thread_pool_init(&lane->pool, &pool_ops, names[lane - workers->lanes],
                         (int)executor_width(workers->bucket.executor, LANE_THREADS_SMALL));
    }
    *ret_bucket = &workers->bucket;
    return ERROR_NONE;
}

const struct store *workers_store(struct bucket *bucket)
{
    return container_of(bucket, struct workers, bucket)->store;
}

void workers_free(struct bucket *bucket)
{
    struct workers *workers = container_of(bucket, struct workers, bucket);
    lock(workers);
    workers->is_closing = true;
    while (workers->delivering > 0)
        (void)pthread_cond_wait(&workers->changed, &workers->mutex);
    unlock(workers);

    int64_t deadline_ms = clock_now_ms() + CLOSE_WAIT_MS;
    bool hangs = false;
    for (struct lane *lane = workers->lanes; lane < workers->lanes + LANES; lane++)
        hangs |= !thread_pool_close_by(&lane->pool, deadline_ms);
    if (hangs)
        return; /* The thread needs all this when its call returns. */

    (void)pthread_cond_destroy(&workers->changed);
    (void)pthread_mutex_destroy(&workers->mutex);
    workers->store->free(workers->store);
    memory_free(workers->url);
    memory_free(workers);
}
