/* SPDX-License-Identifier: Apache-2.0 */
/* The order of a refill. It takes the newest checkpoint of the cluster's own generation, torn or
 * not: the partitions that it leaves alone have gone further anyway. */
#include "backup/restore/ordering.h"
#include "base/report.h"
#include "catalog/note_check.h"
#include "catalog/survivors.h"

enum error refill_order_take(struct ordering *ordering)
{
    const struct catalog *catalog = ordering->broker->catalog;
    const struct restore_order *order = ordering->order;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(ordering->topic));
    struct restore_job *job = &ordering->job, running = restore_job_of(catalog);
    struct failure *failure = &ordering->failure;
    bool is_recovered = restore_job_runs(&running) ? running.kind == RESTORE_OF_SURVIVORS
                                                   : catalog_awaits_refill(catalog);
    job->partition = order->has_partition ? order->partition : -1;
    if (order->is_offline || order->has_partition)
        job->kind = RESTORE_OF_OFFLINE;
    else if (is_recovered && job->topic[0] == '\0')
        job->kind = RESTORE_OF_SURVIVORS;
    else
        return ERROR_NONE;
    if (notes_check_backup(catalog, failure) != ERROR_NONE)
        return failure->code;
    if (ordering->wanted_generation[0] != '\0' || ordering->wanted_checkpoint[0] != '\0' ||
        strcmp(job->topic, ordering->topic) != 0)
        (void)failure_because(failure, ERROR_INVALID_REQUEST,
                              "partitions are refilled in place, from the newest checkpoint: name "
                              "no checkpoint, generation or new name");
    else if (topic == NULL && (order->has_partition || job->topic[0] != '\0'))
        (void)failure_because(failure, ERROR_NOT_FOUND, "the cluster has no topic '%.120s'",
                              job->topic);
    else if (order->has_partition && (uint32_t)order->partition >= topic->partition_count)
        (void)failure_because(failure, ERROR_NOT_FOUND, "topic %.120s has no partition %d",
                              job->topic, order->partition);
    else if (topic != NULL)
        job->source = job->target = topic->id;
    return failure->code;
}

void refill_order_give_up(struct ordering *ordering, const char *why)
{
    ordering->job = (struct restore_job){.state = RESTORE_CANCELLING,
                                         .kind = RESTORE_OF_SURVIVORS,
                                         .partition = -1,
                                         .attempt = 1,
                                         .checkpoint.text = "-"};
    if (why[0] != '\0')
        (void)failure_because(&ordering->job.failure, ERROR_NOT_FOUND, "%s", why);
}

static enum error refuse_or_give_up(struct ordering *ordering, const char *why)
{
    if (ordering->job.kind != RESTORE_OF_SURVIVORS)
        return failure_because(&ordering->failure, ERROR_NOT_FOUND, "%s", why);
    refill_order_give_up(ordering, why);
    return ERROR_NONE;
}

static const char foreign[] = "the newest checkpoint was written by a copy of this cluster";

/* False: the cluster needs no origin, or the bucket lacks it. */
static bool origin_find(const struct ordering *ordering, struct checkpoint_name *ret_name)
{
    struct origin origin;
    if (!origin_of(ordering->broker->catalog, &origin))
        return false;
    const struct checkpoint_name *found =
        backup_survey_last(&ordering->survey, &origin.name.generation, origin.name.time_ms + 1);
    *ret_name = origin.name;
    return found != NULL && strcmp(found->text, origin.name.text) == 0;
}

/* A further call takes the checkpoint before the job's. It may give the refill up. */
static enum error checkpoint_choose(struct ordering *ordering)
{
    const struct catalog *catalog = ordering->broker->catalog;
    struct checkpoint_name *name = &ordering->job.checkpoint;
    struct uuid own = generation_noted(catalog, NOTE_GENERATION);
    struct uuid halted = generation_noted(catalog, NOTE_HALTED);
    const struct checkpoint_name *last = backup_survey_last(
        &ordering->survey, &own, name->text[0] == '\0' ? INT64_MAX : name->time_ms);
    char hex[OBJECT_HEX_BYTES];
    const struct surveyed_generation *found;
    struct checkpoint_name origin;
    bool has_origin = origin_find(ordering, &origin);
    ordering->job.flags &= ~(unsigned)RESTORE_USES_ORIGIN;
    if (refill_is_from_origin(catalog, &ordering->job)) /* It was tried, and is damaged. */
        last = NULL;
    else if (has_origin && last == NULL)
        last = &origin;
    else if (has_origin && !last->is_whole)
        ordering->job.flags |= RESTORE_USES_ORIGIN;
    struct uuid needed = uuid_is_zero(&own) ? generation_parent(catalog).generation : own;
    object_hex(&needed, hex);
    /* A share that is not mounted looks like an empty bucket. */
    if (ordering->job.kind == RESTORE_OF_SURVIVORS &&
        backup_survey_find(&ordering->survey, hex, &found, &(struct failure){0}) != ERROR_NONE)
        return failure_because(
            &ordering->failure, ERROR_NOT_FOUND,
            "the bucket lacks the cluster's generation %.8s: bring it back, or go "
            "on without it: topicfs backup restore --cancel",
            hex);
    if (last == NULL)
        return refuse_or_give_up(ordering, "the bucket has no sound checkpoint of this cluster");
    if (!uuid_is_zero(&own) && uuid_equals(&own, &halted))
        return refuse_or_give_up(ordering, foreign);
    *name = *last;
    return ERROR_NONE;
}

struct offline_count {
    const struct ordering *ordering;
    uint32_t taken;
    struct failure left; /* Why an offline partition stays so. */
};

static void offline_count(struct offline_count *count, const struct catalog_topic *topic)
{
    const struct restore_job *job = &count->ordering->job;
    const struct catalog *catalog = count->ordering->broker->catalog;
    const struct catalog *image = count->ordering->image;
    const struct catalog_topic *saved = catalog_held_find_id(image, &topic->id);
    struct catalog_partition partition;
    if (!restore_job_is_whole(job) && !uuid_equals(&job->source, &topic->id))
        return;
    bool is_saved = saved != NULL && backup_saves(saved) && !restore_has_topic(image, saved);
    for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++) {
        const char *why = NULL;
        if (partition.leader >= 0 || (job->partition >= 0 && job->partition != i))
            continue;
        if (!is_saved || (uint32_t)i >= saved->partition_count)
            why = "the backup does not have it, so only an unclean election helps";
        else if ((job->flags & RESTORE_USES_ORIGIN) == 0 &&
                 refill_is_unsaved(catalog,
                                   checkpoint_row_find(count->ordering->checkpoint, &topic->id, i)))
            why =
                "it was not saved since the cluster's restore; restore its topic with --generation";
        else if (!refill_can_revive(catalog, &partition))
            why = "its nodes are down; start one, or drain them if they are lost";
        count->taken += why == NULL;
        if (why != NULL && count->left.code == ERROR_NONE)
            (void)failure_because(&count->left, ERROR_INVALID_REQUEST,
                                  "%.120s/%d stays offline: %s", topic->name, i, why);
    }
}

static enum error offline_check(struct ordering *ordering)
{
    struct restore_job *job = &ordering->job;
    struct offline_count count = {.ordering = ordering};
    catalog_for_topics(topic, ordering->broker->catalog)
        offline_count(&count, topic);
    if (count.taken > 0)
        job->failure = count.left;
    else if (count.left.code != ERROR_NONE)
        ordering->failure = count.left;
    else
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "%s, and a partition with a leader is never overwritten: restore its "
                              "topic beside it, with --topic and --as",
                              job->partition >= 0 ? "the partition is not offline"
                                                  : "no such partition is offline");
    return ordering->failure.code;
}

/* After old disks the backup may have producer ids and epochs that the cluster would give again.
 * The leader would drop their new records as duplicates. A recovery has raised the ids already. */
static enum error producer_ids_raise_await(struct procedure *self, struct ordering *ordering)
{
    struct broker *broker = ordering->broker;
    int64_t own = survivors_first_producer_id(broker->catalog);
    int64_t saved = survivors_first_producer_id(ordering->image);
    struct catalog_command command = catalog_producer_ids_command(
        broker->node_id, (own > saved ? own : saved) + (INT64_C(1) << SURVIVORS_PRODUCER_ID_BITS));
    enum error error = proposal_await(self, broker, &command, RESTORE_PROPOSAL_MS, NULL);
    return error == ERROR_NONE ? error
                               : failure_at(&ordering->failure, error, "raise the producer ids");
}

enum error refill_prepare_await(struct procedure *self, struct ordering *ordering)
{
    const struct catalog *catalog = ordering->broker->catalog;
    const struct restore_job *job = &ordering->job;
    enum error error;
    for (;;) {
        error = checkpoint_choose(ordering);
        if (error != ERROR_NONE || job->state == RESTORE_CANCELLING)
            return error;
        error = order_checkpoint_load_await(self, ordering);
        if (error != ERROR_CORRUPT_MESSAGE)
            break;
        restorer_report(ordering->backup->restorer, REPORT_ERROR, "restore_damaged", "", -1,
                        "checkpoint=%s lost=\"the records that only this checkpoint names\" "
                        "do=\"nothing: the one before it is taken\"",
                        job->checkpoint.text);
        ordering->failure = (struct failure){0};
    }
    if (error == ERROR_NONE && job->kind == RESTORE_OF_OFFLINE)
        error = offline_check(ordering);
    struct failure *doubt = &ordering->order->doubt;
    *doubt = backup_survey_doubt(&ordering->survey, &job->checkpoint);
    /* Mere later tails are those of a round that runs, or that the disaster has ended. */
    if (doubt->code == ERROR_CORRUPT_MESSAGE)
        doubt_add(&ordering->doubts, "records", "%s", doubt->where);
    if (error == ERROR_NONE)
        error = order_doubts_check(ordering);
    if (error != ERROR_NONE)
        return error;
    if (job->kind == RESTORE_OF_OFFLINE)
        return producer_ids_raise_await(self, ordering);
    /* This cluster has written no checkpoint since its recovery, which made the index jump. */
    int64_t recoveries = catalog_applied_index(catalog) >> SURVIVORS_INDEX_BITS;
    if (!refill_is_from_origin(catalog, job) &&
        ordering->checkpoint->catalog_index >> SURVIVORS_INDEX_BITS >= recoveries)
        return refuse_or_give_up(ordering, foreign);
    return ERROR_NONE;
}
