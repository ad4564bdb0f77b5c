/* SPDX-License-Identifier: Apache-2.0 */
/* Traffic, latency and disk are read from counters in every step. Lag and copies need a picture,
 * which is taken only when they may have changed, and less often the larger it is. */
#include "page/sampler.h"

#include "base/memory.h"
#include "base/monitor.h"
#include "base/thread.h"
#include "handle/ask/target.h"
#include "handle/broker.h"
#include "page/copies.h"

#include <pthread.h>
#include <sys/statvfs.h>
#include <time.h>

enum {
    WAIT_MS_MIN = 1000,
    ENTRIES_PER_STEP = 4000, /* A picture of more partitions and offsets rests for more steps. */
    REST_STEPS_MAX = 6,      /* Also the rest of a quiet node in a cluster. */
    QUIET_ALONE_STEPS = 30,  /* Only retention changes the lag then. */
};

struct sampler {
    struct monitor *monitor;
    struct broker *broker;
    struct page_history *history;
    pthread_t thread;
    bool has_thread;
    pthread_mutex_t mutex;
    pthread_cond_t woken;
    bool stops;

    int64_t sampled_ms; /* Monotonic. */
    double seconds;     /* The length of the step under way. */
    struct partition_traffic traffic;
    uint64_t counted[TIMED_KINDS][LATENCY_BUCKETS];

    uint32_t picture_age; /* In steps. */
    uint32_t rest_steps;
    int64_t pictured_index; /* The metadata that the last picture had. */
    bool has_writes;        /* In this step. They may be committed only after its picture. */
    bool has_changed;       /* Records or commits came since, or the lag was moving. */
    bool has_copies;
    bool lacks_groups;
    double lag;
};

/* ---- counters ---- */

static void put_traffic(void *context, const struct uuid *topic_id,
                        struct partition_traffic traffic)
{
    struct sampler *sampler = context;
    const struct catalog_topic *topic = catalog_topic_find_id(sampler->broker->catalog, topic_id);
    sampler->has_writes = sampler->has_changed = true;
    if (topic != NULL && !topic->internal) {
        sampler->traffic.records += traffic.records;
        sampler->traffic.bytes += traffic.bytes;
    }
    history_put(sampler->history, history_topic_key(HISTORY_TOPIC_RECORDS, topic_id),
                (double)traffic.records / sampler->seconds);
    history_put(sampler->history, history_topic_key(HISTORY_TOPIC_BYTES, topic_id),
                (double)traffic.bytes / sampler->seconds);
}

/* Adds what a histogram has counted since the last step. */
static void latency_take(struct sampler *sampler, enum timed kind, uint64_t counts[LATENCY_BUCKETS])
{
    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        uint64_t now = atomic_load(&sampler->broker->latencies[kind].buckets[i]);
        counts[i] += now - sampler->counted[kind][i];
        sampler->counted[kind][i] = now;
    }
}

/* Interpolates inside the bucket, as Prometheus does. */
static double quantile_seconds(const uint64_t counts[LATENCY_BUCKETS], double quantile)
{
    double rank = 0, low = 0, high = LATENCY_FIRST_NS / 1e9;
    for (size_t i = 0; i < LATENCY_BUCKETS; i++)
        rank += (double)counts[i] * quantile;
    for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
        if (counts[i] > 0 && rank <= (double)counts[i])
            return low + (high - low) * rank / (double)counts[i];
        rank -= (double)counts[i];
        low = high;
        high *= 2;
    }
    return 0;
}

static void put_latencies(struct sampler *sampler)
{
    uint64_t produce[LATENCY_BUCKETS] = {0}, files[LATENCY_BUCKETS] = {0};
    latency_take(sampler, TIMED_PRODUCE, produce);
    latency_take(sampler, TIMED_FILE_WRITE, files);
    latency_take(sampler, TIMED_FILE_SYNC, files);
    history_put(sampler->history, HISTORY_PRODUCE_MEDIAN, quantile_seconds(produce, 0.5));
    history_put(sampler->history, HISTORY_PRODUCE_99, quantile_seconds(produce, 0.99));
    history_put(sampler->history, HISTORY_FILE_WRITE_99, quantile_seconds(files, 0.99));
}

/* The bytes that the filesystem keeps back, such as those for root. 0: none, or not known.
 * Call it outside the monitor, because the look-up of the path may wait for the disk. */
static uint64_t disk_reserve(const struct broker *broker)
{
    struct statvfs disk;
    if (broker->data_directory == NULL || statvfs(broker->data_directory, &disk) != 0 ||
        disk.f_bfree < disk.f_bavail)
        return 0;
    return (uint64_t)(disk.f_bfree - disk.f_bavail) * disk.f_frsize;
}

/* As in df(1), the filesystem's reserve counts neither as used nor as free. */
static void put_disk(struct sampler *sampler, uint64_t reserved_bytes)
{
    struct storage_space space;
    if (storage_space(sampler->broker->storage, &space) != ERROR_NONE || space.total_bytes == 0)
        return;
    double available = (double)space.free_bytes;
    double used = (double)space.total_bytes - available - (double)reserved_bytes;
    history_put(sampler->history, HISTORY_DISK_PERCENT,
                used > 0 ? 100 * used / (used + available) : 0);
}

/* Inside the monitor. */
static void put_counters(struct sampler *sampler)
{
    uint32_t up = 0;
    catalog_for_nodes(node, sampler->broker->catalog)
        up += !node->fenced;
    history_put(sampler->history, HISTORY_NODES_UP, up);
    sampler->traffic = (struct partition_traffic){0};
    sampler->has_writes = false;
    partition_table_take_traffic(sampler->broker->partitions, put_traffic, sampler);
    history_put(sampler->history, HISTORY_RECORDS,
                (double)sampler->traffic.records / sampler->seconds);
    history_put(sampler->history, HISTORY_BYTES, (double)sampler->traffic.bytes / sampler->seconds);
    put_latencies(sampler);
}

/* ---- pictures ---- */

/* Inside the monitor. */
static bool is_picture_due(const struct sampler *sampler)
{
    const struct broker *broker = sampler->broker;
    bool is_alone = catalog_node_count(broker->catalog) <= 1;
    bool has_news = catalog_applied_index(broker->catalog) != sampler->pictured_index;
    if (sampler->has_copies || (has_news && !is_alone))
        return true;
    if (!client_groups_exist(broker))
        return false;
    if (sampler->has_changed || has_news)
        return sampler->picture_age >= sampler->rest_steps;
    return sampler->picture_age >= (is_alone ? QUIET_ALONE_STEPS : REST_STEPS_MAX);
}

static bool lacks_coordinator(const struct picture *picture)
{
    const struct picture_topic *topic = picture_topic_find(picture, slice_of("__consumer_offsets"));
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        if (picture->partitions[topic->first + i].leader < 0)
            return true;
    }
    return false;
}

static void put_lags(struct sampler *sampler, const struct picture *picture)
{
    uint32_t entries = picture->partition_count;
    double sum = 0;
    for (uint32_t i = 0; i < picture->group_count; i++) {
        const struct picture_group *group = &picture->groups[i];
        int64_t key = history_key(HISTORY_GROUP_LAG, group->name);
        double lag = (double)group->lag.records;
        /* A leader that does not answer must not make the lag seem to drop. */
        bool is_partial = group->lag.unknown > 0 || group->lacks_offsets;
        if (is_partial && history_last(sampler->history, key) > lag)
            lag = history_last(sampler->history, key);
        history_put(sampler->history, key, lag);
        sum += lag;
        entries += 1 + group->offset_count;
    }
    sampler->lacks_groups = picture->groups_missing || lacks_coordinator(picture);
    sampler->has_changed = sampler->has_writes || sum != sampler->lag || sampler->lacks_groups;
    sampler->lag = sum;
    sampler->picture_age = 0;
    sampler->rest_steps = 1 + entries / ENTRIES_PER_STEP;
    if (sampler->rest_steps > REST_STEPS_MAX)
        sampler->rest_steps = REST_STEPS_MAX;
}

static bool put_copies(struct sampler *sampler, struct picture *picture)
{
    const struct copy_job *jobs = copies_sum(picture, true);
    if (jobs == NULL)
        return false;
    sampler->has_copies = false;
    for (uint32_t i = 0; i < picture->node_count * COPY_KINDS; i++) {
        history_put(sampler->history, copy_history_key(&jobs[i]), (double)jobs[i].bytes_left);
        sampler->has_copies = sampler->has_copies || jobs[i].partitions > 0;
    }
    sampler->pictured_index = picture->applied_index;
    return true;
}

/* Returns the bits of the kinds that it has put. After a failure the next step tries again. */
static uint32_t put_picture(struct sampler *sampler)
{
    struct picture_scope scope = {.with_details = true,
                                  .without_health = true,
                                  .without_groups = sampler->picture_age < sampler->rest_steps};
    struct picture picture;
    uint32_t kinds = 0;
    if (picture_take(sampler->monitor, sampler->broker, scope, &picture) == ERROR_NONE) {
        kinds |= put_copies(sampler, &picture) ? 1u << HISTORY_COPY : 0;
        if (!scope.without_groups) {
            put_lags(sampler, &picture);
            kinds |= 1u << HISTORY_GROUP_LAG;
        }
    }
    picture_done(&picture);
    return kinds;
}

/* ---- steps ---- */

void sampler_step(struct sampler *sampler)
{
    uint32_t repeated = 1u << HISTORY_GROUP_LAG | 1u << HISTORY_COPY;
    int64_t now_ms = executor_monotonic_ms(sampler->broker->executor);
    int64_t passed_ms = now_ms - sampler->sampled_ms;
    int64_t steps = (passed_ms + HISTORY_STEP_MS / 2) / HISTORY_STEP_MS;
    sampler->seconds = (double)(passed_ms < WAIT_MS_MIN ? WAIT_MS_MIN : passed_ms) / 1000;
    sampler->sampled_ms = now_ms;
    sampler->picture_age++;
    uint64_t reserved_bytes = disk_reserve(sampler->broker);
    if (sampler->monitor != NULL)
        monitor_enter(sampler->monitor);
    bool is_running = !sampler->broker->stopping;
    if (is_running) {
        put_counters(sampler);
        put_disk(sampler, reserved_bytes);
    }
    bool is_due = is_running && is_picture_due(sampler);
    if (sampler->monitor != NULL)
        monitor_leave(sampler->monitor);
    if (!is_running)
        return;
    if (is_due)
        repeated &= ~put_picture(sampler);
    history_put(sampler->history, HISTORY_LAG, sampler->lag);
    history_put(sampler->history, HISTORY_GROUPS_MISSING, sampler->lacks_groups);
    history_close_step(sampler->history, steps > 1 ? (uint32_t)(steps - 1) : 0, repeated);
}

/* Steps end at multiples of the wall clock, so that the points of all nodes can be added up. */
static struct timespec next_step(const struct sampler *sampler)
{
    struct timespec due;
    int64_t wait_ms =
        HISTORY_STEP_MS - executor_wall_clock_ms(sampler->broker->executor) % HISTORY_STEP_MS;
    wait_ms += wait_ms < WAIT_MS_MIN ? HISTORY_STEP_MS : 0;
    (void)clock_gettime(CLOCK_MONOTONIC, &due);
    int64_t due_ns = due.tv_nsec + wait_ms * 1000000;
    return (struct timespec){due.tv_sec + due_ns / 1000000000, due_ns % 1000000000};
}

/* False: the sampler stops. */
static bool wait_for_step(struct sampler *sampler)
{
    struct timespec due = next_step(sampler);
    (void)pthread_mutex_lock(&sampler->mutex);
    while (!sampler->stops && pthread_cond_timedwait(&sampler->woken, &sampler->mutex, &due) == 0)
        ;
    bool goes_on = !sampler->stops;
    (void)pthread_mutex_unlock(&sampler->mutex);
    return goes_on;
}

static void *run(void *argument)
{
    while (wait_for_step(argument))
        sampler_step(argument);
    return NULL;
}

static bool sampling_start(struct sampler *sampler)
{
    pthread_condattr_t attributes;
    (void)pthread_mutex_init(&sampler->mutex, NULL);
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&sampler->woken, &attributes);
    (void)pthread_condattr_destroy(&attributes);
    return thread_start_spare(&sampler->thread, "history", run, sampler);
}

static void sampling_stop(struct sampler *sampler)
{
    (void)pthread_mutex_lock(&sampler->mutex);
    sampler->stops = true;
    (void)pthread_cond_signal(&sampler->woken);
    (void)pthread_mutex_unlock(&sampler->mutex);
    (void)pthread_join(sampler->thread, NULL);
    thread_spare_ended();
    (void)pthread_cond_destroy(&sampler->woken);
    (void)pthread_mutex_destroy(&sampler->mutex);
}

static void publish(struct sampler *sampler, struct page_history *history)
{
    if (sampler->monitor != NULL)
        monitor_enter(sampler->monitor);
    sampler->broker->history = history;
    sampler->broker->history_copy = history == NULL ? NULL : history_copy;
    if (sampler->monitor != NULL)
        monitor_leave(sampler->monitor);
}

enum error sampler_open(struct monitor *monitor, struct broker *broker,
                        struct sampler **ret_sampler)
{
    struct sampler *sampler = memory_new(sizeof *sampler);
    *sampler = (struct sampler){.monitor = monitor,
                                .broker = broker,
                                .history = history_new(),
                                .sampled_ms = executor_monotonic_ms(broker->executor),
                                .pictured_index = -1};
    if (sampler->history == NULL) {
        memory_free(sampler);
        return ERROR_OUT_OF_MEMORY;
    }
    /* Without a thread the pages have no plots, and show all else. */
    sampler->has_thread = monitor != NULL && sampling_start(sampler);
    if (monitor == NULL || sampler->has_thread)
        publish(sampler, sampler->history);
    *ret_sampler = sampler;
    return ERROR_NONE;
}

void sampler_close(struct sampler *sampler)
{
    if (sampler == NULL)
        return;
    if (sampler->has_thread)
        sampling_stop(sampler);
    publish(sampler, NULL);
    history_free(sampler->history);
    memory_free(sampler);
}
