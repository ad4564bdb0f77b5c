/* SPDX-License-Identifier: Apache-2.0 */
/* A copy that has missed tombstones differs only if it has a value for a key that the source lacks.
 * So both are read, one partition at a time: the copy fills a map of its keys, and the source
 * crosses them out. */
#include "mirror/control/misses.h"

#include "base/memory.h"
#include "client/await.h"
#include "client/consumer.h"
#include "log/key_map.h"
#include "mirror/control/order.h"
#include "mirror/missed.h"

#include <inttypes.h>

enum { COMPARISON_MIN_MS = 5000, READ_MIN_MS = 100, FETCH_BYTES = 1 << 20 };

struct key_comparison {
    struct mirror_job *job;
    int64_t deadline_ms;
    const struct client_stat *stat; /* The partition on the source. */
    const char *topic;
    bool reads_source, has_arrived;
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

static void records_arrived(struct client_consumer *consumer)
{
    struct key_comparison *comparison = consumer->owner;
    comparison->has_arrived = true;
    procedure_signal(&comparison->job->procedure);
}

/* This and the next two return why the keys could not be compared, or NULL. */
static const char *records_fetch_await(struct key_comparison *comparison,
                                       struct client_consumer *consumer)
{
    struct mirror_job *job = comparison->job;
    /* A short log is still read when a long one has used up the time. */
    int64_t until_ms = mirror_now_ms(job->control) + READ_MIN_MS;
    if (until_ms < comparison->deadline_ms)
        until_ms = comparison->deadline_ms;
    do {
        comparison->has_arrived = false;
        client_consumer_fetch(consumer);
        while (!comparison->has_arrived)
            if (mirror_now_ms(job->control) >= until_ms || !mirror_job_tick_await(job))
                return "that needs a longer --timeout";
        for (struct client_record *record; (record = client_consumer_take(consumer)) != NULL;)
            memory_free(record);
        if (consumer->error != ERROR_NONE)
            return error_text(consumer->error);
        if (comparison->is_full)
            return "they do not fit into log.cleaner.dedupe.buffer.size";
    } while (!client_consumer_is_over(consumer) &&
             !(comparison->reads_source && comparison->unmatched == 0));
    return NULL;
}

static const char *log_read_await(struct key_comparison *comparison, struct broker *broker,
                                  struct uuid id)
{
    struct client_consumer consumer;
    client_consumer_init(&consumer, broker, SLICE_NULL);
    consumer.owner = comparison;
    consumer.topic_id = id;
    consumer.topic = slice_of(comparison->topic);
    consumer.partition = comparison->stat->index;
    consumer.end = comparison->stat->answer->high_watermark;
    consumer.fetch_bytes = FETCH_BYTES;
    consumer.try_line = record_seen;
    consumer.arrived = records_arrived;
    comparison->reads_source = broker != comparison->job->broker;
    const char *failure = records_fetch_await(comparison, &consumer);
    (void)client_consumer_end_await(&comparison->job->procedure, &consumer);
    return failure;
}

static const char *keys_compare_await(struct key_comparison *comparison, struct uuid own_id,
                                      int64_t offsets)
{
    struct mirror_job *job = comparison->job;
    struct broker *broker = job->broker;
    int64_t bytes = config_node_number(broker->config, "log.cleaner.dedupe.buffer.size");
    const char *failure = error_text(ERROR_OUT_OF_MEMORY);
    /* Nothing is read if the operator accepts any result. */
    if (doubts_accept(&job->order->doubts, "comparison") &&
        doubts_accept(&job->order->doubts, "records"))
        return "the order does without that";
    key_map_init(&comparison->keys, (struct key_hash){executor_random(broker->executor),
                                                      executor_random(broker->executor)});
    if (key_map_reserve(&comparison->keys, (uint64_t)offsets, (uint64_t)bytes))
        failure = log_read_await(comparison, broker, own_id);
    if (failure == NULL)
        failure = log_read_await(comparison, job->source->broker, comparison->stat->topic_id);
    key_map_done(&comparison->keys);
    return failure;
}

static bool partition_compare_await(struct mirror_job *job, const char *name,
                                    const struct client_stat *stat, int64_t deadline_ms)
{
    struct mirrored_topic note;
    const struct catalog_topic *own = mirror_own_topic(job, name, &note);
    if (own == NULL || stat->answer == NULL)
        return true;
    struct mirror_missed missed = mirror_missed_of(job->broker->catalog, &own->id, stat->index);
    int64_t start = stat->answer->log_start_offset, end = stat->answer->high_watermark;
    if (missed.deleted_ms != 0 && start < missed.deleted_end) /* An old disk has brought them. */
        doubt_add(&job->miss_doubts, "records",
                  "%s/%d lacks the offsets %" PRId64 " to %" PRId64
                  ", which the source has again. Delete the topic here, and it is copied anew",
                  name, stat->index, start, missed.deleted_end - 1);
    if (missed.compacted_ms == 0 || start >= end)
        return true;
    struct key_comparison comparison = {
        .job = job, .deadline_ms = deadline_ms, .stat = stat, .topic = name};
    const char *failure = keys_compare_await(&comparison, own->id, end - start);
    if (failure != NULL)
        doubt_add(&job->miss_doubts, "comparison",
                  "%s/%d may keep keys that the source has deleted, and its keys were not "
                  "compared: %s",
                  name, stat->index, failure);
    else if (comparison.unmatched > 0)
        doubt_add(&job->miss_doubts, "records",
                  "%s/%d keeps %" PRId64 " key%s that the source has deleted. To copy it anew: "
                  "topicfs mirror rewind %s --topics %s",
                  name, stat->index, comparison.unmatched, mirror_plural(comparison.unmatched),
                  job->definition.name, name);
    return mirror_job_check(job);
}

bool mirror_misses_compare_await(struct mirror_job *job, const struct mirror_ends *ends)
{
    int64_t deadline_ms = mirror_order_deadline_ms(job, COMPARISON_MIN_MS);
    doubts_done(&job->miss_doubts);
    for (uint32_t i = 0; i < ends->stats.count; i++)
        if (!partition_compare_await(job, ends->topics[i]->name, &ends->stats.each[i], deadline_ms))
            return false;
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
