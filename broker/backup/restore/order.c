/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an operator's order, and writes it into the catalog as the job's note. Each order is one
 * procedure, which only the node's stop cancels. begin_await, near the end, lists the steps. */
#include "backup/restore/ordering.h"
#include "catalog/survivors.h"
#include "client/await.h"
#include "client/consumer.h"
#include "handle/cluster/memory_room.h"
#include "handle/security/open_brokers.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_list_offsets.h"

#include <stdio.h>

enum { ORDER_WAIT_MS = 30000, APPLIED_POLL_MS = 10, NAMES_BYTES = 120 };

/* ---- the job's note ---- */

static bool is_job_running(const struct catalog *catalog)
{
    struct restore_job job = restore_job_of(catalog);
    return restore_job_runs(&job);
}

static enum error job_note_await(struct procedure *self, struct ordering *ordering)
{
    struct broker *broker = ordering->broker;
    char text[RESTORE_JOB_BYTES];
    restore_job_write(&ordering->job, text);
    struct catalog_command command = catalog_note_command(catalog_cluster_note(NOTE_RESTORE), -1,
                                                          restore_job_text(broker->catalog), text);
    struct catalog_outcome outcome;
    enum error error = proposal_await(self, broker, &command, RESTORE_PROPOSAL_MS, &outcome);
    if (error == ERROR_INVALID_UPDATE_VERSION)
        return failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                               "a restore began or changed at the same moment: try again");
    if (outcome.error != ERROR_NONE)
        return failure_at(&ordering->failure, outcome.error,
                          "note the restore, which may still begin");
    /* The order has succeeded. The wait only lets the caller see the job on this node. */
    procedure_set_deadline(self, ORDER_WAIT_MS);
    while (error == ERROR_NONE && catalog_applied_index(broker->catalog) < outcome.index)
        error = pause_await(self, APPLIED_POLL_MS);
    return ERROR_NONE;
}

/* An order that repeats the running job has its failed partitions tried again. */
static enum error job_join_await(struct procedure *self, struct ordering *ordering)
{
    struct restore_job *job = &ordering->job, running = restore_job_of(ordering->broker->catalog);
    const char *chosen = job->checkpoint.text;
    if (running.state == RESTORE_CANCELLING || strcmp(running.topic, job->topic) != 0 ||
        running.kind != job->kind || running.partition != job->partition ||
        (chosen[0] != '\0' && strcmp(chosen, running.checkpoint.text) != 0))
        return failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                               "%.120s is being restored from %s: wait for that, or cancel it",
                               running.topic[0] != '\0' ? running.topic : "the cluster",
                               running.checkpoint.text);
    unsigned skips = job->flags & RESTORE_SKIPS_DAMAGE;
    struct restore_progress progress;
    restore_progress(ordering->backup, &progress);
    *job = running;
    job->attempt++;
    job->flags |= skips;
    /* A new attempt interrupts the copies under way, so a healthy job gets none. */
    if (progress.failure.code == ERROR_NONE && job->flags == running.flags &&
        (running.state == RESTORE_PREPARING || ordering->backup->restorer->plan.is_ready))
        return ERROR_NONE;
    return job_note_await(self, ordering);
}

static enum error job_begin_or_join_await(struct procedure *self, struct ordering *ordering)
{
    struct broker *broker = ordering->broker;
    if (is_job_running(broker->catalog))
        return job_join_await(self, ordering);
    /* After a recovery the refill comes first, and only while it finds all partitions closed. */
    if ((ordering->job.kind == RESTORE_OF_SURVIVORS) != catalog_awaits_refill(broker->catalog))
        return failure_because(
            &ordering->failure, ERROR_INVALID_REQUEST,
            "the refill after a recovery came in between: see topicfs backup status");
    int64_t now_ms = executor_wall_clock_ms(broker->executor);
    int64_t last_ms = restore_job_of(broker->catalog).started_ms;
    ordering->job.started_ms = now_ms > last_ms ? now_ms : last_ms + 1; /* It names the job. */
    return job_note_await(self, ordering);
}

/* ---- finding the checkpoint ---- */

/* A cluster that has just been restored has no checkpoint of its own yet. A topic then comes from
 * its parent, and never from another cluster that was restored from there. */
static enum error checkpoint_choose(struct ordering *ordering)
{
    const struct backup_survey *survey = &ordering->survey;
    struct uuid own = generation_noted(ordering->broker->catalog, NOTE_GENERATION);
    struct uuid parent = generation_parent(ordering->broker->catalog).generation;
    const struct uuid *taken = NULL;
    bool is_topic = ordering->job.topic[0] != '\0';
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        /* After a cancelled restore, a second attempt does not mean what the first one left. */
        bool is_remnant = found->generation.is_partial && !is_topic;
        if (found->checkpoint_count == 0)
            continue;
        if (uuid_equals(&found->generation.id, &own) && !is_remnant)
            taken = &own;
        else if (uuid_equals(&found->generation.id, &parent) && taken == NULL && is_topic &&
                 !survey->bucket->is_read_only)
            taken = &parent;
    }
    (void)backup_survey_choose(survey, ordering->wanted_generation, taken,
                               ordering->wanted_checkpoint, &ordering->job.checkpoint,
                               &ordering->failure);
    ordering->order->doubt = backup_survey_doubt(survey, &ordering->job.checkpoint);
    return ordering->failure.code;
}

enum error order_checkpoint_load_await(struct procedure *self, struct ordering *ordering)
{
    struct bucket *bucket = ordering->backup->bucket;
    checkpoint_free(ordering->checkpoint);
    catalog_free(ordering->image);
    ordering->checkpoint = NULL;
    ordering->image = NULL;
    enum error error = checkpoint_load_await(self, bucket, &ordering->job.checkpoint,
                                             &ordering->checkpoint, &ordering->failure);
    if (error != ERROR_NONE)
        return error;
    return checkpoint_image_open(self->executor, ordering->checkpoint, &ordering->image,
                                 &ordering->failure);
}

const struct checkpoint_gone *order_gone_find(const struct ordering *ordering)
{
    const struct checkpoint_gone *last = NULL;
    for (uint32_t i = 0; i < ordering->checkpoint->gone_count; i++) {
        const struct checkpoint_gone *gone = &ordering->checkpoint->gone[i];
        /* A topic that left through the trash has the time behind its name. */
        size_t size = strcspn(gone->name, "@");
        if (slice_equals_text(slice_from(gone->name, size), ordering->topic) &&
            !checkpoint_gone_is_partition(gone) &&
            (last == NULL || gone->last.time_ms > last->last.time_ms))
            last = gone;
    }
    return last;
}

/* Points the job at an earlier checkpoint that may have the deleted topic. False: there is none. */
static bool checkpoint_step_back(struct ordering *ordering)
{
    const struct checkpoint_gone *last = order_gone_find(ordering);
    /* A restored cluster does not remember the topics that were deleted before. */
    if (last == NULL)
        return backup_survey_go_to_parent(&ordering->survey, &ordering->job.checkpoint);
    ordering->has_followed_gone = true;
    ordering->gone_ms = last->gone_ms;
    ordering->job.checkpoint = last->last;
    ordering->job.source = last->topic_id;
    return true;
}

static const struct catalog_topic *source_find(const struct ordering *ordering)
{
    struct slice name = slice_of(ordering->topic);
    if (ordering->has_followed_gone)
        return catalog_held_find_id(ordering->image, &ordering->job.source);
    const struct catalog_topic *topic = catalog_topic_find(ordering->image, name);
    if (topic == NULL)
        topic = catalog_trash_find(ordering->image, name);
    return topic != NULL ? topic : catalog_trash_former(ordering->image, name);
}

/* Loads the chosen checkpoint. For a deleted topic it loads the last one that has the topic. */
static enum error source_load_await(struct procedure *self, struct ordering *ordering)
{
    struct restore_job *job = &ordering->job;
    do {
        enum error error = order_checkpoint_load_await(self, ordering);
        if (restore_error_is_damage(error) && !ordering->has_followed_gone)
            backup_survey_suggest(&ordering->survey, &job->checkpoint, &ordering->failure);
        if (error != ERROR_NONE || ordering->topic[0] == '\0')
            return error;
        const struct catalog_topic *source = source_find(ordering);
        if (source != NULL && backup_saves(source) && !restore_has_topic(ordering->image, source)) {
            job->source = source->id;
            job->target = uuid_random(self->executor);
            job->flags |= RESTORE_HIDES_PRODUCERS;
            return ERROR_NONE;
        }
    } while (!ordering->has_followed_gone && checkpoint_step_back(ordering));
    return failure_because(&ordering->failure, ERROR_NOT_FOUND,
                           "checkpoint %s has no topic %.100s: see topicfs backup list, also "
                           "with another --generation",
                           job->checkpoint.text, ordering->topic);
}

/* ---- whether this cluster can take the topics ---- */

static bool topic_check(void *context, const struct catalog_topic *source)
{
    struct ordering *ordering = context;
    const struct catalog *catalog = ordering->broker->catalog;
    const struct catalog_topic *same = catalog_held_find_id(catalog, &source->id);
    const struct catalog_topic *owner =
        catalog_held_find_directory(catalog, slice_of(source->directory));
    ordering->job.partitions += source->partition_count;
    if (!restore_job_is_whole(&ordering->job))
        return true;
    /* A user's topic says more than __audit does, so the search goes on for one. */
    bool is_users_topic = same != NULL && same->name[0] != '_';
    if (is_users_topic)
        ordering->failure = (struct failure){0};
    if (ordering->failure.code != ERROR_NONE)
        return true;
    if (same != NULL)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "the cluster is not empty: it has topic %.100s of this backup. "
                              "Restore onto new nodes, or one topic at a time",
                              same->name);
    else if (owner != NULL && owner->deleted_ms != 0)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "the cluster is not empty: remove %.150s from .trash first",
                              owner->name);
    return !is_users_topic;
}

/* Counts the job's partitions, and refuses topics that clash or exceed a limit. */
static enum error topics_check(struct ordering *ordering, struct arena *arena)
{
    struct slice reason = SLICE_NULL;
    restore_topic_each(ordering->image, &ordering->job, topic_check, ordering);
    if (ordering->failure.code != ERROR_NONE)
        return ordering->failure.code;
    uint32_t count = ordering->job.partitions;
    if (((ordering->job.flags & RESTORE_BY_REFERENCE) != 0 ||
         topic_quota_check(ordering->broker, arena, count, &reason) == ERROR_NONE) &&
        room_check_count(ordering->broker, count, arena, &reason) == ERROR_NONE)
        return ERROR_NONE;
    return failure_because(
        &ordering->failure, ERROR_INVALID_REQUEST, "%.*s",
        SLICE_PRINT(slice_is_null(reason) ? slice_of("too many partitions") : reason));
}

/* A single topic comes without its rules, so the operator may accept that it is open. */
static void open_topic_doubt(struct ordering *ordering)
{
    const struct broker *broker = ordering->broker;
    const char *name = ordering->job.topic;
    struct uuid own = catalog_cluster_id(broker->catalog),
                old = catalog_cluster_id(ordering->image);
    bool is_own = uuid_equals(&own, &old);
    int32_t node_id = is_own ? -1 : open_broker_find(broker, OPEN_BROKERS_ALL);
    if (node_id >= 0)
        doubt_add(&ordering->doubts, "rules",
                  "the old cluster had access rules, and node %d enforces none, so every client "
                  "could read %s: set authorizer.class.name on all nodes",
                  node_id, name);
    else if (topic_is_open_to_all(broker, slice_of(name)) &&
             !(is_own && topic_is_open_to_all(broker, slice_of(ordering->topic))))
        doubt_add(&ordering->doubts, "rules",
                  "the topic comes without its access rules, and those of this cluster let every "
                  "user read %s: first make rules for that name",
                  name);
}

/* A node decides at its start whether it enforces rules. */
static enum error access_check(struct ordering *ordering)
{
    if ((ordering->job.flags & RESTORE_BY_REFERENCE) != 0 ||
        !saved_cluster_was_guarded(ordering->image))
        return ERROR_NONE;
    if (!restore_job_is_whole(&ordering->job)) {
        open_topic_doubt(ordering);
        return ERROR_NONE;
    }
    int32_t node_id = open_broker_find(ordering->broker, OPEN_BROKERS_WITHOUT_KEY);
    if (node_id < 0)
        return ERROR_NONE;
    return failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                           "the old cluster had access rules, and node %d enforces none. "
                           "Restart all nodes with authorizer.class.name="
                           "org.apache.kafka.metadata.authorizer.StandardAuthorizer, or with an "
                           "empty value to let everybody in",
                           node_id);
}

static enum error records_find_await(struct procedure *self, struct broker *broker,
                                     struct slice name, bool *ret_has_records)
{
    struct client_consumer place = {.broker = broker, .topic = name};
    for (*ret_has_records = false; !*ret_has_records; place.partition++) {
        const struct catalog_topic *topic = catalog_topic_find(broker->catalog, name);
        if (topic == NULL || (uint32_t)place.partition >= topic->partition_count)
            break;
        place.topic_id = topic->id;
        struct client_request request;
        client_offset_request_init(&request, &place, CLIENT_OFFSET_LATEST);
        struct list_offsets_request *body = request.body;
        body->isolation_level = PARTITION_READ_UNCOMMITTED;
        enum error error = client_request_await(self, &request, ORDER_WAIT_MS);
        *ret_has_records = error == ERROR_NONE && client_offset_found(&request) > 0;
        client_request_done(&request);
        if (error != ERROR_NONE && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION)
            return error;
    }
    return ERROR_NONE;
}

static enum error cluster_empty_check_await(struct procedure *self, struct ordering *ordering)
{
    char name[TOPIC_NAME_BYTES_MAX + 1] = "", used[NAMES_BYTES] = "";
    uint32_t used_count = 0;
    const struct catalog_topic *topic;
    while ((topic = catalog_topic_next(ordering->broker->catalog, slice_of(name))) != NULL) {
        (void)snprintf(name, sizeof name, "%s", topic->name);
        if (topic->internal)
            continue;
        bool has_records;
        enum error error = records_find_await(self, ordering->broker, slice_of(name), &has_records);
        if (error != ERROR_NONE)
            return failure_at(&ordering->failure, error, "look for records in %s", name);
        if (!has_records)
            continue;
        size_t size = strlen(used), room = sizeof used - size;
        if (snprintf(used + size, room, "%s%s", size > 0 ? ", " : "", name) >= (int)room)
            memcpy(used + sizeof used - sizeof "...", "...", sizeof "...");
        used_count++;
    }
    if (used_count == 0)
        return ERROR_NONE;
    return failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                           "the cluster is not empty; %u of its topics have had records: %s. "
                           "Restore onto new nodes, or one topic at a time",
                           used_count, used);
}

/* New producers must not get the ids that the restored batches have. */
static enum error producer_ids_raise_await(struct procedure *self, struct ordering *ordering)
{
    struct broker *broker = ordering->broker;
    struct catalog_command command = catalog_producer_ids_command(
        broker->node_id,
        survivors_first_producer_id(ordering->image) + (INT64_C(2) << SURVIVORS_PRODUCER_ID_BITS));
    struct catalog_outcome outcome;
    enum error error = proposal_await(self, broker, &command, RESTORE_PROPOSAL_MS, &outcome);
    if (error != ERROR_NONE)
        return failure_at(&ordering->failure, error, "raise the producer ids");
    if (outcome.producer_id_first > 0)
        ordering->job.flags |= RESTORE_HIDES_PRODUCERS;
    return ERROR_NONE;
}

/* ---- the words of the order ---- */

static enum error name_check(struct ordering *ordering)
{
    const struct catalog *catalog = ordering->broker->catalog;
    const char *text = ordering->job.topic;
    struct slice name = slice_of(text);
    const struct catalog_topic *taken = catalog_topic_find(catalog, name);
    if (taken == NULL)
        taken = catalog_topic_colliding(catalog, name);
    if (ordering->topic[0] == '\0')
        return failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                               "a new name needs the topic that is to get it");
    if (!topic_name_valid(name) || topic_name_internal(name) || topic_is_reserved(name))
        return failure_because(&ordering->failure, ERROR_INVALID_TOPIC,
                               "a topic cannot be restored as %.120s: give it another name", text);
    if (taken != NULL && !restore_has_topic(catalog, taken))
        return failure_because(&ordering->failure, ERROR_TOPIC_ALREADY_EXISTS,
                               "topic %.120s exists: restore under a new name, or delete it first. "
                               "--offline restores only its offline partitions",
                               taken->name);
    return ERROR_NONE;
}

static void word_copy(struct ordering *ordering, char *to, size_t capacity, const char *from)
{
    if (from != NULL && (size_t)snprintf(to, capacity, "%s", from) >= capacity &&
        ordering->failure.code == ERROR_NONE)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "%.60s... is too long; the limit is %zu bytes", from, capacity - 1);
}

static enum error order_read(struct ordering *ordering)
{
    const struct restore_order *order = ordering->order;
    struct restore_job *job = &ordering->job;
    bool is_renamed = order->new_name != NULL && order->new_name[0] != '\0';
    job->state = RESTORE_PREPARING;
    job->attempt = 1;
    job->flags = (order->is_by_reference ? RESTORE_BY_REFERENCE : 0U) |
                 (order->skips_damage ? RESTORE_SKIPS_DAMAGE : 0U) |
                 (order->keeps_expired ? RESTORE_KEEPS_EXPIRED : 0U);
    word_copy(ordering, ordering->accept, WORD_BYTES, order->accept);
    ordering->doubts.accepted = ordering->accept;
    word_copy(ordering, ordering->wanted_generation, WORD_BYTES, order->generation);
    word_copy(ordering, ordering->wanted_checkpoint, WORD_BYTES, order->checkpoint);
    word_copy(ordering, ordering->topic, sizeof ordering->topic, order->topic);
    word_copy(ordering, job->topic, sizeof job->topic, is_renamed ? order->new_name : order->topic);
    if (ordering->failure.code != ERROR_NONE || refill_order_take(ordering) != ERROR_NONE)
        return ordering->failure.code;
    return job->topic[0] == '\0' || restore_job_refills(job) ? ERROR_NONE : name_check(ordering);
}

/* ---- the steps of an order ---- */

/* Prepares a job that makes its topics: one topic, or the whole cluster. */
static enum error topics_prepare_await(struct procedure *self, struct ordering *ordering)
{
    bool is_whole = ordering->topic[0] == '\0';
    enum error error = source_load_await(self, ordering);
    if (error == ERROR_NONE)
        error = topics_check(ordering, &self->arena);
    if (error == ERROR_NONE)
        error = access_check(ordering);
    if (error == ERROR_NONE)
        error = order_doubts_collect_await(self, ordering);
    if (error == ERROR_NONE && is_whole)
        error = cluster_empty_check_await(self, ordering);
    if (error == ERROR_NONE)
        error = order_doubts_check(ordering);
    if (error == ERROR_NONE && is_whole)
        error = producer_ids_raise_await(self, ordering);
    return error;
}

static enum error begin_await(struct procedure *self, struct ordering *ordering)
{
    const struct catalog *catalog = ordering->broker->catalog;
    enum error error = order_read(ordering);
    if (error != ERROR_NONE)
        return error;
    if (ordering->wanted_generation[0] == '\0' && ordering->wanted_checkpoint[0] == '\0' &&
        is_job_running(catalog))
        return job_join_await(self, ordering);

    bool is_refill = restore_job_refills(&ordering->job);
    ordering->survey =
        (struct backup_survey){.bucket = ordering->backup->bucket, .is_hurried = true};
    /* The bucket is surveyed once more if the old cluster seems to be in the middle of a round. */
    do {
        error = backup_survey_await(self, &ordering->survey, &ordering->failure);
        if (error == ERROR_NONE && !is_refill)
            error = checkpoint_choose(ordering);
        if (error != ERROR_NONE)
            return error;
        if (is_job_running(catalog))
            return job_join_await(self, ordering);
    } while (!is_refill && order_round_end_await(self, ordering));

    error = is_refill ? refill_prepare_await(self, ordering) : topics_prepare_await(self, ordering);
    return error != ERROR_NONE ? error : job_begin_or_join_await(self, ordering);
}

/* Replaces a malformed job with one that is being cancelled. It deletes no topic: the job may have
 * been a refill, whose topics have records that the backup lacks. */
static enum error malformed_cancel_await(struct procedure *self, struct ordering *ordering)
{
    const struct catalog *catalog = ordering->broker->catalog;
    catalog_for_held(topic, catalog)
        if (restore_has_topic(catalog, topic))
            return failure_because(
                &ordering->failure, ERROR_INVALID_REQUEST,
                "the note of the last restore is malformed, and topic %.100s is unfinished: "
                "if you can do without its records, delete it for good and cancel again",
                topic->name);
    refill_order_give_up(ordering, "its note was malformed");
    if (!catalog_restore_refills(catalog))
        ordering->job.kind = RESTORE_OF_TOPICS;
    ordering->job.started_ms = executor_wall_clock_ms(self->executor);
    return job_note_await(self, ordering);
}

static enum error job_cancel_await(struct procedure *self, struct ordering *ordering)
{
    struct restore_job *job = &ordering->job;
    *job = restore_job_of(ordering->broker->catalog);
    if (job->is_malformed)
        return malformed_cancel_await(self, ordering);
    if (!restore_job_runs(job) && catalog_awaits_refill(ordering->broker->catalog)) {
        refill_order_give_up(ordering, "");
        return job_begin_or_join_await(self, ordering);
    }
    if (!restore_job_runs(job))
        return failure_because(&ordering->failure, ERROR_NOT_FOUND, "no restore is running");
    if (job->state != RESTORE_CANCELLING) {
        if (order_cancel_check(ordering) != ERROR_NONE)
            return ordering->failure.code;
        job->failure = (struct failure){0};
    }
    job->state = RESTORE_CANCELLING;
    return job_note_await(self, ordering);
}

static void order_run(struct procedure *self)
{
    struct restore_order *order = container_of(self, struct restore_order, procedure);
    struct backup *backup = order->backup;
    struct ordering ordering = {.backup = backup, .broker = backup->broker, .order = order};
    enum error error = ERROR_INTERRUPTED;
    if (!backup->is_started)
        error = failure_because(&ordering.failure, ERROR_NOT_CONTROLLER,
                                "the cluster is still starting");
    else if (!order->is_cancel && restore_job_of(backup->broker->catalog).is_malformed)
        error = failure_because(&ordering.failure, ERROR_INVALID_REQUEST,
                                "the note of the last restore is malformed: see .health, or end "
                                "that restore with --cancel");
    else if (!backup->is_stopped)
        error = order->is_cancel ? job_cancel_await(self, &ordering) : begin_await(self, &ordering);
    if (error == ERROR_INTERRUPTED)
        ordering.failure = (struct failure){ERROR_CLOSING, "the node is stopping"};
    order->error = ordering.failure.code;
    order->failure = ordering.failure;
    order->name = ordering.job.checkpoint;
    doubts_done(&ordering.doubts);
    backup_survey_done(&ordering.survey);
    checkpoint_free(ordering.checkpoint);
    catalog_free(ordering.image);
}

static void order_ended(struct procedure *procedure)
{
    struct restore_order *order = container_of(procedure, struct restore_order, procedure);
    list_remove(&order->link);
    order->done(order);
}

static void order_start(struct backup *backup, struct restore_order *order, bool is_cancel)
{
    order->backup = backup;
    order->is_cancel = is_cancel;
    list_push(&backup->restorer->orders, &order->link);
    procedure_start(&order->procedure, backup->broker->executor, order_run, order_ended);
}

void restore_begin(struct backup *backup, struct restore_order *order)
{
    order_start(backup, order, false);
}

void restore_cancel(struct backup *backup, struct restore_order *order)
{
    order_start(backup, order, true);
}

void orders_stop(struct restorer *restorer)
{
    list_each(struct restore_order, order, &restorer->orders, link)
        procedure_cancel(&order->procedure);
}
