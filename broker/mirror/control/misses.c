/* SPDX-License-Identifier: Apache-2.0 */
/* A copy that has missed tombstones differs only if it has a value for a key that the source lacks.
 * So both are read, one partition at a time: the copy fills a map of its keys, and the source
 * crosses them out. */
#include "mirror/control/misses.h"

#include "base/memory.h"
#include "client/consumer.h"
#include "log/key_map.h"
#include "mirror/control/order.h"
#include "mirror/missed.h"

#include <inttypes.h>

enum { WATCH_MS = 100, READ_MIN_MS = 5000, FETCH_BYTES = 1 << 20 };

struct key_comparison {
    struct mirror_job *job;
    int64_t deadline_ms;
    bool is_waived; /* The operator accepts any result, so nothing is read. */
    struct timer timer;
    uint32_t next; /* In job->ends. */

    const struct client_stat *stat;
    const char *topic;
    struct client_consumer consumer;
    bool is_reading, reads_source;
    const char *failure; /* NULL: none. */
    /* These belong to a thread of the pool while the consumer decodes. */
    struct key_map keys; /* The count of a key's changes: even while the copy alone has a value. */
    int64_t unmatched;
    bool is_full;
};

static enum error record_seen(struct client_consumer *consumer, const struct record_place *place,
                              const struct record *record, struct text *line)
{
    struct key_comparison *comparison = consumer->owner;
    (void)place;
    (void)line;
    if (slice_is_null(record->key))
        return ERROR_NONE;
    int64_t changes = key_map_get(&comparison->keys, record->key);
    bool is_unmatched = !comparison->reads_source && !slice_is_null(record->value);
    if (is_unmatched == (changes % 2 == 0))
        return ERROR_NONE;
    comparison->is_full |= !key_map_put(&comparison->keys, record->key, changes + 1);
    comparison->unmatched += is_unmatched ? 1 : -1;
    return ERROR_NONE;
}

static void read_end(struct key_comparison *comparison, const char *failure)
{
    comparison->failure = failure;
    comparison->is_reading = false;
    executor_timer_stop(comparison->job->broker->executor, &comparison->timer);
    client_consumer_end(&comparison->consumer);
}

static void records_arrived(struct client_consumer *consumer)
{
    struct key_comparison *comparison = consumer->owner;
    for (struct client_record *record; (record = client_consumer_take(consumer)) != NULL;)
        memory_free(record);
    if (consumer->error != ERROR_NONE)
        read_end(comparison, error_text(consumer->error));
    else if (comparison->is_full)
        read_end(comparison, "they do not fit into log.cleaner.dedupe.buffer.size");
    else if (client_consumer_is_over(consumer) ||
             (comparison->reads_source && comparison->unmatched == 0))
        read_end(comparison, NULL);
    else
        client_consumer_fetch(consumer);
}

static void consumer_ended(struct client_consumer *consumer)
{
    struct key_comparison *comparison = consumer->owner;
    executor_timer_start(comparison->job->broker->executor, &comparison->timer, 0);
}

static void read_begin(struct key_comparison *comparison, struct broker *broker, struct uuid id)
{
    struct client_consumer *consumer = &comparison->consumer;
    client_consumer_init(consumer, broker, SLICE_NULL);
    consumer->owner = comparison;
    consumer->topic_id = id;
    consumer->topic = slice_of(comparison->topic);
    consumer->partition = comparison->stat->index;
    consumer->end = comparison->stat->answer->high_watermark;
    consumer->fetch_bytes = FETCH_BYTES;
    consumer->try_line = record_seen;
    consumer->arrived = records_arrived;
    consumer->ended = consumer_ended;
    comparison->is_reading = true;
    comparison->reads_source = broker != comparison->job->broker;
    executor_timer_start(broker->executor, &comparison->timer, WATCH_MS);
    client_consumer_fetch(consumer);
}

static void keys_judge(struct key_comparison *comparison)
{
    struct mirror_job *job = comparison->job;
    if (comparison->failure != NULL)
        doubt_add(&job->miss_doubts, "comparison",
                  "%s/%d may keep keys that the source has deleted, and its keys were not "
                  "compared: %s",
                  comparison->topic, comparison->stat->index, comparison->failure);
    else if (comparison->unmatched > 0)
        doubt_add(&job->miss_doubts, "records",
                  "%s/%d keeps %" PRId64 " key%s that the source has deleted. To copy it anew: "
                  "topicfs mirror rewind %s --topics %s",
                  comparison->topic, comparison->stat->index, comparison->unmatched,
                  mirror_plural(comparison->unmatched), job->definition.name, comparison->topic);
    key_map_done(&comparison->keys);
    comparison->stat = NULL;
}

/* True: the copy is being read. */
static bool keys_begin(struct key_comparison *comparison, struct uuid id, int64_t offsets)
{
    struct broker *broker = comparison->job->broker;
    int64_t bytes = config_node_number(broker->config, "log.cleaner.dedupe.buffer.size");
    key_map_init(&comparison->keys, (struct key_hash){executor_random(broker->executor),
                                                      executor_random(broker->executor)});
    comparison->unmatched = 0;
    comparison->is_full = false;
    if (comparison->is_waived)
        comparison->failure = "the order does without that";
    else if (!key_map_reserve(&comparison->keys, (uint64_t)offsets, (uint64_t)bytes))
        comparison->failure = error_text(ERROR_OUT_OF_MEMORY);
    else
        comparison->failure = NULL;
    if (comparison->failure != NULL) {
        keys_judge(comparison);
        return false;
    }
    read_begin(comparison, broker, id);
    return true;
}

/* True: the copy is being read. */
static bool partition_begin(struct key_comparison *comparison, uint32_t at)
{
    struct mirror_job *job = comparison->job;
    const struct client_stat *stat = &job->ends.stats.each[at];
    const char *name = job->ends.topics[at]->name;
    struct mirrored_topic note;
    const struct catalog_topic *own = mirror_own_topic(job, name, &note);
    if (own == NULL || stat->answer == NULL)
        return false;
    struct mirror_missed missed = mirror_missed_of(job->broker->catalog, &own->id, stat->index);
    int64_t start = stat->answer->log_start_offset, end = stat->answer->high_watermark;
    if (missed.deleted_ms != 0 && start < missed.deleted_end) /* An old disk has brought them. */
        doubt_add(&job->miss_doubts, "records",
                  "%s/%d lacks the offsets %" PRId64 " to %" PRId64
                  ", which the source has again. Delete the topic here, and it is copied anew",
                  name, stat->index, start, missed.deleted_end - 1);
    if (missed.compacted_ms == 0 || start >= end)
        return false;
    comparison->stat = stat;
    comparison->topic = name;
    return keys_begin(comparison, own->id, end - start);
}

/* It watches a read, and goes on after one. While a consumer is ending, the timer does not run. */
static void timer_fired(struct timer *timer)
{
    struct key_comparison *comparison = container_of(timer, struct key_comparison, timer);
    struct mirror_job *job = comparison->job;
    if (comparison->is_reading) {
        if (job->is_cancelled || mirror_now_ms(job->control) >= comparison->deadline_ms)
            read_end(comparison, "that needs a longer --timeout");
        else
            executor_timer_start(job->broker->executor, timer, WATCH_MS);
        return;
    }
    if (comparison->stat != NULL && !comparison->reads_source && comparison->failure == NULL &&
        !job->is_cancelled) {
        read_begin(comparison, job->source->broker, comparison->stat->topic_id);
        return;
    }
    if (comparison->stat != NULL)
        keys_judge(comparison);
    while (!job->is_cancelled && comparison->next < job->ends.stats.count)
        if (partition_begin(comparison, comparison->next++))
            return;
    memory_free(comparison);
    mirror_job_operation_ended(job);
}

bool mirror_misses_compare(struct mirror_job *job)
{
    struct key_comparison *comparison = memory_allocate(sizeof *comparison);
    int64_t least_ms = mirror_now_ms(job->control) + READ_MIN_MS;
    doubts_done(&job->miss_doubts);
    if (comparison == NULL)
        return false;
    comparison->job = job;
    comparison->deadline_ms =
        job->order->deadline_ms > least_ms ? job->order->deadline_ms : least_ms;
    comparison->is_waived = doubts_accept(&job->order->doubts, "comparison") &&
                            doubts_accept(&job->order->doubts, "records");
    comparison->timer.fire = timer_fired;
    job->operations++;
    executor_timer_start(job->broker->executor, &comparison->timer, 0);
    return true;
}

void mirror_misses_show(const struct mirror_job *job, struct mirror_lines *lines)
{
    struct mirrored_topic note;
    char text[MIRROR_MISSED_BYTES], warning[MIRROR_MISSED_BYTES];
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            struct mirror_missed missed = mirror_missed_of(job->broker->catalog, &own->id, i);
            if (note.is_switched ||
                !mirror_missed_warning(&missed, mirror_wall_ms(job->control), warning))
                warning[0] = '\0';
            if (mirror_missed_deletion(&missed, text) != NULL && strcmp(text, warning) != 0)
                mirror_line(lines, "%s/%d: %s", own->name, i, text);
            missed.is_avoidable = missed.is_avoidable && !note.is_switched; /* No rewind is left. */
            if ((!note.is_switched || note.is_forced) &&
                mirror_missed_compaction(&missed, text) != NULL && strcmp(text, warning) != 0)
                mirror_line(lines, "%s/%d: %s", own->name, i, text);
        }
    }
}
