/* SPDX-License-Identifier: Apache-2.0 */
/* The doubts of an order (base/doubts.h): records that the restore would lack, and records that
 * retention would delete as soon as their partition opens. */
#include "backup/generation.h"
#include "backup/restore/ordering.h"
#include "catalog/placement.h"

#include <stdio.h>

enum {
    AGAIN_MS = 2000,      /* For the round of a living cluster to end. */
    AGED_TOPICS_MAX = 64, /* They share the nodes' default, so a few tell enough. */
    LINE_SHOWN = 170,
    RETENTION_SLACK_MS = 3600 * 1000
};

static bool is_for_reading(const struct ordering *ordering)
{
    return (ordering->job.flags & RESTORE_BY_REFERENCE) != 0;
}

static bool is_named(const struct ordering *ordering)
{
    return strcmp(ordering->wanted_checkpoint, ordering->job.checkpoint.text) == 0;
}

/* ---- later tails ---- */

bool order_round_end_await(struct procedure *self, struct ordering *ordering)
{
    const struct checkpoint_name *chosen = &ordering->job.checkpoint;
    struct uuid own = generation_noted(ordering->broker->catalog, NOTE_GENERATION);
    struct failure *doubt = &ordering->order->doubt;
    const struct checkpoint_name *last =
        backup_survey_last(&ordering->survey, &chosen->generation, INT64_MAX);
    if (doubt->code != ERROR_NOT_FOUND || is_named(ordering) || is_for_reading(ordering))
        return false;
    /* The tails of a cluster that still writes checkpoints belong to its running round. */
    if (uuid_equals(&own, &chosen->generation) ||
        (ordering->first_seen_ms != 0 && ordering->first_seen_ms != last->time_ms)) {
        *doubt = (struct failure){0};
        return false;
    }
    if (ordering->first_seen_ms != 0 || doubts_accept(&ordering->doubts, "records"))
        return false;
    ordering->first_seen_ms = last->time_ms;
    (void)pause_await(self, AGAIN_MS);
    return true;
}

/* ---- retention ---- */

/* -1: time deletes none of the topic's records. A whole cluster gets the image's defaults. */
static int64_t retention_of(const struct broker *broker, const struct catalog *image,
                            const struct restore_job *job, const struct catalog_topic *topic,
                            bool *ret_is_saved)
{
    const struct config_set *saved = catalog_node_config(image, -1), *node = broker->config;
    bool is_whole = restore_job_is_whole(job);
    if (is_whole && config_set_get(saved, "log.cleanup.policy") != NULL)
        node = saved;
    if (topic->internal || topic->deleted_ms != 0 ||
        strstr(config_topic_value(node, topic->config, "cleanup.policy", NULL), "delete") == NULL)
        return -1;
    node = is_whole && config_set_get(saved, "log.retention.ms") != NULL ? saved : broker->config;
    *ret_is_saved = node == saved || config_set_get(topic->config, "retention.ms") != NULL;
    return config_topic_number(node, topic->config, "retention.ms");
}

bool restore_topic_has_expired(const struct broker *broker, const struct catalog *image,
                               const struct restore_job *job, const struct catalog_topic *topic)
{
    bool is_saved;
    int64_t retention_ms = retention_of(broker, image, job, topic, &is_saved);
    return retention_ms >= 0 && job->started_ms - job->checkpoint.time_ms > retention_ms;
}

/* NULL: the checkpoint has no record of the topic, or with `in_pieces` none in a piece. */
static const struct checkpoint_row *row_first(const struct ordering *ordering,
                                              const struct catalog_topic *topic, bool in_pieces)
{
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        const struct checkpoint_row *row = checkpoint_row_find(ordering->checkpoint, &topic->id, i);
        if (row != NULL &&
            row->start_offset < (in_pieces ? row->manifest.end_offset : row->end_offset))
            return row;
    }
    return NULL;
}

static bool expired_find(void *context, const struct catalog_topic *topic)
{
    struct ordering *ordering = context;
    if (row_first(ordering, topic, false) != NULL &&
        restore_topic_has_expired(ordering->broker, ordering->image, &ordering->job, topic))
        doubt_add(&ordering->doubts, "retention",
                  "the checkpoint is older than retention.ms of %s, so all its records would be "
                  "deleted at once: --keep-expired sets that to -1",
                  topic->name);
    return true;
}

/* The old cluster cannot have kept a piece that ends before this time under these nodes' default.
 * 0: the topic has its retention from the backup, or is too young. */
static int64_t oldest_kept_ms(const struct ordering *ordering, const struct catalog_topic *topic)
{
    const struct broker *broker = ordering->broker;
    bool is_saved = true;
    int64_t retention_ms = retention_of(broker, ordering->image, &ordering->job, topic, &is_saved);
    int64_t segment_ms = config_topic_number(broker->config, topic->config, "segment.ms");
    int64_t time_ms = ordering->job.checkpoint.time_ms - RETENTION_SLACK_MS;
    if (retention_ms < 0 || is_saved || retention_ms >= time_ms || segment_ms >= time_ms)
        return 0;
    time_ms -= retention_ms + segment_ms;
    return time_ms > topic->created_ms ? time_ms : 0;
}

/* These topics of the image may have records that are older than the nodes' retention. */
struct aged_topics {
    const struct ordering *ordering;
    const struct catalog_topic *topics[AGED_TOPICS_MAX];
    uint32_t count;
};

static bool aged_find(void *context, const struct catalog_topic *topic)
{
    struct aged_topics *aged = context;
    if (aged->count < AGED_TOPICS_MAX && oldest_kept_ms(aged->ordering, topic) > 0 &&
        row_first(aged->ordering, topic, true) != NULL)
        aged->topics[aged->count++] = topic;
    return aged->count < AGED_TOPICS_MAX;
}

static enum error aged_doubt_await(struct procedure *self, struct ordering *ordering)
{
    struct aged_topics aged = {.ordering = ordering};
    restore_topic_each(ordering->image, &ordering->job, aged_find, &aged);
    for (uint32_t i = 0; i < aged.count; i++) {
        struct manifest_load load = {.bucket = ordering->backup->bucket,
                                     .head = row_first(ordering, aged.topics[i], true)->manifest};
        struct failure failure = {0};
        enum error error = manifest_load_await(self, &load, &failure);
        if (restore_error_is_damage(error)) /* The copy names a damaged manifest. */
            continue;
        if (error != ERROR_NONE)
            return failure_because(&ordering->failure, error, "%s", failure.where);
        int64_t time_ms =
            load.manifest->piece_count == 0 ? -1 : load.manifest->pieces[0].largest_timestamp;
        char time[TIME_TEXT_BYTES];
        manifest_free(load.manifest);
        if (time_ms >= 0 && time_ms < oldest_kept_ms(ordering, aged.topics[i]))
            doubt_add(
                &ordering->doubts, "retention",
                "%s has records of %s, which the log.retention.ms of these nodes would delete "
                "at once: set it as on the old nodes",
                aged.topics[i]->name, text_time(time_ms, time));
    }
    return ERROR_NONE;
}

/* ---- all doubts ---- */

enum error order_doubts_collect_await(struct procedure *self, struct ordering *ordering)
{
    struct restore_order *order = ordering->order;
    struct restore_job *job = &ordering->job;
    struct failure later_tails = order->doubt;
    order->behind = checkpoint_behind(ordering->checkpoint, ordering->image, &job->source);
    enum error error = order_pieces_doubt_await(self, ordering);
    if (error == ERROR_NONE)
        error = order_newer_doubt_await(self, ordering);
    if (error != ERROR_NONE)
        return error;
    /* An operator who names a checkpoint has left out the later ones. */
    bool is_beside = strcmp(job->topic, ordering->topic) != 0;
    if (order->behind.code != ERROR_NONE && !(is_named(ordering) && is_beside))
        doubt_add(&ordering->doubts, "records", "%s", order->behind.where);
    if (later_tails.code != ERROR_NONE && !is_named(ordering))
        doubt_add(&ordering->doubts, "records", "%s", later_tails.where);
    job->started_ms = executor_wall_clock_ms(self->executor);
    if ((job->flags & RESTORE_KEEPS_EXPIRED) == 0)
        restore_topic_each(ordering->image, job, expired_find, ordering);
    if (!is_for_reading(ordering))
        error = aged_doubt_await(self, ordering);
    if (error == ERROR_NONE && !restore_job_is_whole(job) && !is_for_reading(ordering))
        error = order_removed_doubt_await(self, ordering, is_named(ordering));
    return error != ERROR_NONE ? error : order_rights_doubt_await(self, ordering);
}

static bool replicas_count(void *context, const struct catalog_topic *topic)
{
    struct ordering *ordering = context;
    struct catalog_partition partition;
    ordering->thinned_count += !topic->internal &&
                               catalog_partition_find(ordering->image, topic, 0, &partition) &&
                               partition.replica_count - partition.removing_count >
                                   catalog_placeable_count(ordering->broker->catalog);
    return true;
}

enum error order_doubts_check(struct ordering *ordering)
{
    struct restore_order *order = ordering->order;
    struct text text = {0};
    if (is_for_reading(ordering))
        return ERROR_NONE;
    bool refuses = doubts_refuse(&ordering->doubts);
    doubts_show(&ordering->doubts, "--accept ", &text);
    if (!refuses && !restore_job_refills(&ordering->job))
        restore_topic_each(ordering->image, &ordering->job, replicas_count, ordering);
    if (ordering->thinned_count > 0)
        text_add(&text,
                 "this cluster has too few nodes, so %u of the topics get fewer replicas%s\n",
                 ordering->thinned_count,
                 restore_job_is_whole(&ordering->job)
                     ? ", and the old cluster's min.insync.replicas may be left out"
                     : "");
    (void)snprintf(order->notes, sizeof order->notes, "%s", text.size > 0 ? text.bytes : "");
    size_t first = strcspn(order->notes, "\n");
    if (text.failed)
        (void)failure_at(&ordering->failure, ERROR_OUT_OF_MEMORY, "list the doubts");
    else if (refuses)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "%.*s; to go on: topicfs backup restore --accept %s",
                              (int)(first < LINE_SHOWN ? first : LINE_SHOWN), order->notes,
                              ordering->doubts.kinds[0].name);
    order->is_doubted = refuses && !text.failed;
    text_done(&text);
    return ordering->failure.code;
}

/* ---- a cancel ---- */

/* A partition takes new records as soon as it is restored, and no backup has them until all
 * partitions of its topic are. */
static void open_partition_doubt(struct ordering *ordering, const struct catalog_topic *topic)
{
    const struct catalog *catalog = ordering->broker->catalog;
    uint32_t open_count = 0;
    bool was_in_trash = topic->deleted_ms != 0 && topic->deleted_ms < ordering->job.started_ms;
    if (was_in_trash || !restore_has_topic(catalog, topic))
        return;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
        open_count += !restore_has_partition(catalog, &topic->id, i);
    if (open_count > 0)
        doubt_add(&ordering->doubts, "records",
                  "%s would be deleted for good, but %u of its %u partitions are open and may have "
                  "new records: copy those first, or finish the restore with --skip-damaged",
                  topic->name, open_count, topic->partition_count);
}

enum error order_cancel_check(struct ordering *ordering)
{
    ordering->doubts.accepted = ordering->order->accept;
    catalog_for_held(topic, ordering->broker->catalog)
        open_partition_doubt(ordering, topic);
    return doubts_refuse(&ordering->doubts) ? order_doubts_check(ordering) : ERROR_NONE;
}
