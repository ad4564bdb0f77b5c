/* SPDX-License-Identifier: Apache-2.0 */
/* The order of a refill. It takes the newest checkpoint of the cluster's own generation, torn or
 * not: the partitions that it leaves alone have gone further anyway. */
#include "backup/restore/ordering.h"
#include "base/report.h"
#include "catalog/survivors.h"

void refill_order_take(struct ordering *ordering)
{
    const struct catalog *catalog = ordering->restorer->broker->catalog;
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
        return;
    if (catalog_level(catalog) < CATALOG_LEVEL_SETBACKS)
        (void)failure_because(failure, ERROR_INVALID_REQUEST,
                              "not every node is known to run a release that restores single "
                              "partitions: upgrade or remove the others");
    else if (ordering->generation[0] != '\0' || ordering->checkpoint[0] != '\0' ||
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
    order_begin_job(ordering);
}

static void nothing_found(struct ordering *ordering, const char *why)
{
    if (ordering->job.kind == RESTORE_OF_SURVIVORS) {
        refill_order_give_up(ordering, why);
        return;
    }
    (void)failure_because(&ordering->failure, ERROR_NOT_FOUND, "%s", why);
    (void)order_is_over(ordering);
}

static const char foreign[] = "the newest checkpoint was written by a copy of this cluster";

/* False: the cluster needs no origin, or the bucket lacks it. */
static bool origin_find(const struct ordering *ordering, struct checkpoint_name *ret_name)
{
    struct origin origin;
    if (!origin_of(ordering->restorer->broker->catalog, &origin))
        return false;
    const struct checkpoint_name *found =
        backup_survey_last(&ordering->survey, &origin.name.generation, origin.name.time_ms + 1);
    *ret_name = origin.name;
    return found != NULL && strcmp(found->text, origin.name.text) == 0;
}

void refill_order_choose(struct ordering *ordering)
{
    const struct catalog *catalog = ordering->restorer->broker->catalog;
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
    struct uuid needed = uuid_is_zero(&own) ? generation_noted(catalog, NOTE_PARENT) : own;
    object_hex(&needed, hex);
    /* A share that is not mounted looks like an empty bucket. */
    if (ordering->job.kind == RESTORE_OF_SURVIVORS &&
        backup_survey_find(&ordering->survey, hex, &found, &(struct failure){0}) != ERROR_NONE) {
        (void)failure_because(
            &ordering->failure, ERROR_NOT_FOUND,
            "the bucket lacks the cluster's generation %.8s: bring it back, or go "
            "on without it: topicfs backup restore --cancel",
            hex);
        (void)order_is_over(ordering);
    } else if (last == NULL) {
        nothing_found(ordering, "the bucket has no sound checkpoint of this cluster");
    } else if (!uuid_is_zero(&own) && uuid_equals(&own, &halted)) {
        nothing_found(ordering, foreign);
    } else {
        *name = *last;
        order_read_checkpoint(ordering);
    }
}

struct offline_count {
    const struct ordering *ordering;
    uint32_t taken;
    struct failure left; /* Why an offline partition stays so. */
};

static bool offline_count(void *context, const struct catalog_topic *topic)
{
    struct offline_count *count = context;
    const struct restore_job *job = &count->ordering->job;
    const struct catalog *catalog = count->ordering->restorer->broker->catalog;
    const struct catalog *image = count->ordering->image;
    const struct catalog_topic *saved = catalog_held_find_id(image, &topic->id);
    struct catalog_partition partition;
    if (!restore_job_is_whole(job) && !uuid_equals(&job->source, &topic->id))
        return true;
    bool is_saved = saved != NULL && backup_saves(saved) && !restore_has_topic(image, saved);
    for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++) {
        const char *why = NULL;
        if (partition.leader >= 0 || (job->partition >= 0 && job->partition != i))
            continue;
        if (!is_saved || (uint32_t)i >= saved->partition_count)
            why = "the backup does not have it, so only an unclean election helps";
        else if ((job->flags & RESTORE_USES_ORIGIN) == 0 &&
                 refill_is_unsaved(
                     catalog, checkpoint_row_find(count->ordering->load.checkpoint, &topic->id, i)))
            why =
                "it was not saved since the cluster's restore; restore its topic with --generation";
        else if (!refill_can_revive(catalog, &partition))
            why = "its nodes are down; start one, or drain them if they are lost";
        count->taken += why == NULL;
        if (why != NULL && count->left.code == ERROR_NONE)
            (void)failure_because(&count->left, ERROR_INVALID_REQUEST,
                                  "%.120s/%d stays offline: %s", topic->name, i, why);
    }
    return true;
}

static void offline_check(struct ordering *ordering)
{
    struct restore_job *job = &ordering->job;
    struct offline_count count = {.ordering = ordering};
    catalog_topic_each(ordering->restorer->broker->catalog, offline_count, &count);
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
}

static void ids_raised(struct proposal *proposal)
{
    struct ordering *ordering = container_of(proposal, struct ordering, proposal);
    if (proposal->outcome.error != ERROR_NONE)
        (void)failure_at(&ordering->failure, proposal->outcome.error, "raise the producer ids");
    if (!order_is_over(ordering))
        order_begin_job(ordering);
}

/* After old disks the backup may have producer ids and epochs that the cluster would give again.
 * The leader would drop their new records as duplicates. A recovery has raised the ids already. */
static void ids_raise(struct ordering *ordering)
{
    struct broker *broker = ordering->restorer->broker;
    int64_t own = survivors_first_producer_id(broker->catalog);
    int64_t saved = survivors_first_producer_id(ordering->image);
    struct catalog_command command = catalog_producer_ids_command(
        broker->node_id, (own > saved ? own : saved) + (INT64_C(1) << SURVIVORS_PRODUCER_ID_BITS));
    ordering->proposal.done = ids_raised;
    proposal_start(broker, &command, RESTORE_PROPOSAL_MS, &ordering->proposal);
}

void refill_order_check(struct ordering *ordering)
{
    struct restorer *restorer = ordering->restorer;
    int64_t index = catalog_applied_index(restorer->broker->catalog);
    bool is_offline = ordering->job.kind == RESTORE_OF_OFFLINE;
    if (ordering->failure.code == ERROR_CORRUPT_MESSAGE && !restorer->backup->is_stopped) {
        restorer_report(restorer, REPORT_ERROR, "restore_damaged", "", -1,
                        "checkpoint=%s lost=\"the records that only this checkpoint names\" "
                        "do=\"nothing: the one before it is taken\"",
                        ordering->job.checkpoint.text);
        ordering->failure = (struct failure){0};
        refill_order_choose(ordering);
        return;
    }
    if (ordering->failure.code == ERROR_NONE && is_offline)
        offline_check(ordering);
    struct failure *doubt = &ordering->order->doubt;
    *doubt = backup_survey_doubt(&ordering->survey, &ordering->job.checkpoint);
    /* Mere later tails are those of a round that runs, or that the disaster has ended. */
    if (doubt->code == ERROR_CORRUPT_MESSAGE)
        doubt_add(&ordering->doubts, "records", "%s", doubt->where);
    if (order_is_over(ordering) || order_is_doubted(ordering))
        return;
    /* This cluster has written no checkpoint since its recovery, which made the index jump. */
    if (!is_offline && !refill_is_from_origin(restorer->broker->catalog, &ordering->job) &&
        ordering->load.checkpoint->catalog_index >> SURVIVORS_INDEX_BITS >= index >>
            SURVIVORS_INDEX_BITS)
        nothing_found(ordering, foreign);
    else if (is_offline)
        ids_raise(ordering);
    else
        order_begin_job(ordering);
}
