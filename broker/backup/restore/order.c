/* SPDX-License-Identifier: Apache-2.0 */
/* An operator's order becomes the job's note.
 *
 *   survey --> load the checkpoint --> [is the cluster empty? --> raise producer ids] --> note */
#include "backup/restore/ordering.h"
#include "base/arena.h"
#include "base/memory.h"
#include "catalog/survivors.h"
#include "handle/security/access.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_list_offsets.h"

#include <stdio.h>

static void order_finished(struct task *task)
{
    struct ordering *ordering = container_of(task, struct ordering, task);
    struct restore_order *order = ordering->order;
    order->error = ordering->failure.code;
    order->failure = ordering->failure;
    order->name = ordering->job.checkpoint;
    list_remove(&ordering->link);
    doubts_done(&ordering->doubts);
    backup_survey_done(&ordering->survey);
    checkpoint_free(ordering->load.checkpoint);
    if (ordering->image != NULL)
        catalog_free(ordering->image);
    memory_free(ordering);
    order->done(order);
}

static void order_end(struct ordering *ordering)
{
    ordering->awaited_index = ordering->again_ms = 0;
    ordering->task.run = order_finished;
    executor_post(ordering->restorer->broker->executor, &ordering->task);
}

bool order_is_over(struct ordering *ordering)
{
    if (ordering->restorer->backup->is_stopped && ordering->failure.code == ERROR_NONE)
        (void)failure_because(&ordering->failure, ERROR_CLOSING, "the node is stopping");
    if (ordering->failure.code != ERROR_NONE)
        order_end(ordering);
    return ordering->failure.code != ERROR_NONE;
}

/* ---- the note ---- */

static void job_noted(struct proposal *proposal)
{
    struct ordering *ordering = container_of(proposal, struct ordering, proposal);
    enum error error = proposal->outcome.error;
    if (error == ERROR_INVALID_UPDATE_VERSION)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "a restore began or changed at the same moment: try again");
    else if (error != ERROR_NONE)
        (void)failure_at(&ordering->failure, error, "note the restore, which may still begin");
    if (order_is_over(ordering))
        return;
    ordering->awaited_index = proposal->outcome.index;
    ordering->awaited_until_ms = restorer_now_ms(ordering->restorer) + ORDER_WAIT_MS;
    restorer_wake(ordering->restorer);
}

static void job_note(struct ordering *ordering)
{
    struct broker *broker = ordering->restorer->broker;
    char text[RESTORE_JOB_BYTES];
    restore_job_write(&ordering->job, text);
    struct catalog_command command = catalog_note_command(catalog_cluster_note(NOTE_RESTORE), -1,
                                                          restore_job_text(broker->catalog), text);
    ordering->proposal.done = job_noted;
    proposal_start(broker, &command, RESTORE_PROPOSAL_MS, &ordering->proposal);
}

void orders_look(struct restorer *restorer)
{
    list_for_each(link, &restorer->orders)
    {
        struct ordering *ordering = container_of(link, struct ordering, link);
        if (ordering->awaited_index > 0 &&
            (ordering->awaited_index <= catalog_applied_index(restorer->broker->catalog) ||
             ordering->awaited_until_ms <= restorer_now_ms(restorer)))
            order_end(ordering);
        if (ordering->again_ms > 0 && ordering->again_ms <= restorer_now_ms(restorer)) {
            ordering->again_ms = 0;
            backup_survey_start(&ordering->survey);
        }
    }
}

/* False: no job runs. Else the order has been dealt with. */
static bool job_join(struct ordering *ordering)
{
    struct restore_job running = restore_job_of(ordering->restorer->broker->catalog);
    const char *chosen = ordering->job.checkpoint.text;
    if (!restore_job_runs(&running))
        return false;
    if (running.state == RESTORE_CANCELLING || strcmp(running.topic, ordering->job.topic) != 0 ||
        running.kind != ordering->job.kind || running.partition != ordering->job.partition ||
        (chosen[0] != '\0' && strcmp(chosen, running.checkpoint.text) != 0)) {
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "%.120s is being restored from %s: wait for that, or cancel it",
                              running.topic[0] != '\0' ? running.topic : "the cluster",
                              running.checkpoint.text);
        order_end(ordering);
        return true;
    }
    unsigned skips = ordering->job.flags & RESTORE_SKIPS_DAMAGE;
    struct restore_progress progress;
    restore_progress(ordering->restorer->backup, &progress);
    ordering->job = running;
    ordering->job.attempt++;
    ordering->job.flags |= skips;
    /* A new attempt interrupts the copies under way. */
    if (progress.failure.code == ERROR_NONE && ordering->job.flags == running.flags &&
        (running.state == RESTORE_PREPARING || ordering->restorer->plan.state == PLAN_READY))
        order_end(ordering);
    else
        job_note(ordering);
    return true;
}

void order_begin_job(struct ordering *ordering)
{
    struct broker *broker = ordering->restorer->broker;
    if (job_join(ordering))
        return;
    /* After a recovery the refill comes first, and only while it finds all partitions closed. */
    if ((ordering->job.kind == RESTORE_OF_SURVIVORS) != catalog_awaits_refill(broker->catalog))
        (void)failure_because(
            &ordering->failure, ERROR_INVALID_REQUEST,
            "the refill after a recovery came in between: see topicfs backup status");
    if (order_is_over(ordering))
        return;
    int64_t now_ms = executor_wall_clock_ms(broker->executor);
    int64_t last_ms = restore_job_of(broker->catalog).started_ms;
    ordering->job.started_ms = now_ms > last_ms ? now_ms : last_ms + 1; /* It names the job. */
    job_note(ordering);
}

/* ---- the whole cluster ---- */

static void ids_raised(struct proposal *proposal)
{
    struct ordering *ordering = container_of(proposal, struct ordering, proposal);
    if (proposal->outcome.error != ERROR_NONE)
        (void)failure_at(&ordering->failure, proposal->outcome.error, "raise the producer ids");
    if (proposal->outcome.producer_id_first > 0)
        ordering->job.flags |= RESTORE_HIDES_PRODUCERS;
    if (!order_is_over(ordering))
        order_begin_job(ordering);
}

static void search_end(struct ordering *ordering)
{
    struct broker *broker = ordering->restorer->broker;
    if (ordering->found_count > 0)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "the cluster is not empty; %u of its topics have had records: %s. "
                              "Restore onto new nodes, or one topic at a time",
                              ordering->found_count, ordering->found);
    if (order_is_over(ordering) || order_is_doubted(ordering))
        return;
    struct catalog_command command = catalog_producer_ids_command(
        broker->node_id,
        survivors_first_producer_id(ordering->image) + (INT64_C(2) << SURVIVORS_PRODUCER_ID_BITS));
    ordering->proposal.done = ids_raised;
    proposal_start(broker, &command, RESTORE_PROPOSAL_MS, &ordering->proposal);
}

static void search_step(struct ordering *ordering);

static void end_known(struct client_request *request)
{
    struct ordering *ordering = container_of(request, struct ordering, request);
    size_t size = strlen(ordering->found);
    ordering->searched_partition++;
    if (request->error == ERROR_NONE && client_offset_found(request) > 0) {
        ordering->searched_partition = INT32_MAX;
        if (snprintf(ordering->found + size, NAMES_BYTES - size, "%s%s",
                     ordering->found_count++ > 0 ? ", " : "",
                     ordering->searched) >= (int)(NAMES_BYTES - size))
            memcpy(ordering->found + NAMES_BYTES - sizeof "...", "...", sizeof "...");
    } else if (request->error != ERROR_NONE && request->error != ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        (void)failure_at(&ordering->failure, request->error, "look for records in %s",
                         ordering->searched);
    }
    client_request_done(request);
    if (!order_is_over(ordering))
        search_step(ordering);
}

static void search_step(struct ordering *ordering)
{
    struct broker *broker = ordering->restorer->broker;
    struct slice name = slice_of(ordering->searched);
    const struct catalog_topic *topic = catalog_topic_find(broker->catalog, name);
    if (topic == NULL || (uint32_t)ordering->searched_partition >= topic->partition_count) {
        topic = catalog_topic_next(broker->catalog, name);
        while (topic != NULL && topic->internal)
            topic = catalog_topic_next(broker->catalog, slice_of(topic->name));
        ordering->searched_partition = 0;
    }
    if (topic == NULL) {
        search_end(ordering);
        return;
    }
    (void)snprintf(ordering->searched, sizeof ordering->searched, "%s", topic->name);
    struct client_consumer place = {.broker = broker,
                                    .topic_id = topic->id,
                                    .topic = slice_of(ordering->searched),
                                    .partition = ordering->searched_partition};
    struct client_request *request = &ordering->request;
    enum error error = client_offset_request_init(request, &place, CLIENT_OFFSET_LATEST);
    if (error != ERROR_NONE) {
        client_request_done(request);
        (void)failure_at(&ordering->failure, error, "look for records in %s", topic->name);
        order_end(ordering);
        return;
    }
    ((struct list_offsets_request *)request->body)->isolation_level = PARTITION_READ_UNCOMMITTED;
    request->done = end_known;
    client_request_start(request, ORDER_WAIT_MS);
}

static bool topic_check(void *context, const struct catalog_topic *source)
{
    struct ordering *ordering = context;
    const struct catalog *catalog = ordering->restorer->broker->catalog;
    const struct catalog_topic *same = catalog_held_find_id(catalog, &source->id);
    const struct catalog_topic *owner =
        catalog_held_find_directory(catalog, slice_of(source->directory));
    ordering->job.partitions += source->partition_count;
    if (!restore_job_is_whole(&ordering->job))
        return true;
    /* A user's topic says more than __audit does, so the search goes on for one. */
    bool is_telling = same != NULL && same->name[0] != '_';
    if (is_telling)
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
    return !is_telling;
}

/* ---- the checkpoint ---- */

static void checkpoint_loaded(struct checkpoint_load *load);

void order_read_checkpoint(struct ordering *ordering)
{
    checkpoint_free(ordering->load.checkpoint);
    ordering->load = (struct checkpoint_load){.bucket = ordering->restorer->backup->bucket,
                                              .name = ordering->job.checkpoint,
                                              .done = checkpoint_loaded};
    checkpoint_load_start(&ordering->load);
}

/* A deleted topic: the last checkpoint that has it is read instead. False: there is none. */
static bool gone_follow(struct ordering *ordering)
{
    const struct checkpoint *checkpoint = ordering->load.checkpoint;
    const struct checkpoint_gone *last = NULL;
    for (uint32_t i = 0; i < checkpoint->gone_count && !ordering->has_followed_gone; i++) {
        const struct checkpoint_gone *gone = &checkpoint->gone[i];
        /* A topic that left through the trash has the time behind its name. */
        size_t size = strcspn(gone->name, "@");
        if (slice_equals_text(slice_from(gone->name, size), ordering->topic) &&
            !checkpoint_gone_is_partition(gone) &&
            (last == NULL || gone->last.time_ms > last->last.time_ms))
            last = gone;
    }
    /* A restored cluster does not remember the topics that were deleted before. */
    if (last == NULL && !ordering->has_followed_gone &&
        backup_survey_go_to_parent(&ordering->survey, &ordering->job.checkpoint)) {
        order_read_checkpoint(ordering);
        return true;
    }
    if (last == NULL)
        return false;
    ordering->has_followed_gone = true;
    ordering->gone_ms = last->gone_ms;
    ordering->job.checkpoint = last->last;
    ordering->job.source = last->topic_id;
    order_read_checkpoint(ordering);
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

static void size_check(struct ordering *ordering)
{
    struct arena arena;
    struct slice reason = SLICE_NULL;
    restore_topic_each(ordering->image, &ordering->job, topic_check, ordering);
    arena_init(&arena, 1 << 16);
    if (ordering->failure.code == ERROR_NONE && (ordering->job.flags & RESTORE_BY_REFERENCE) == 0 &&
        topic_quota_check(ordering->restorer->broker, &arena, ordering->job.partitions, &reason) !=
            ERROR_NONE)
        (void)failure_because(
            &ordering->failure, ERROR_INVALID_REQUEST, "%.*s",
            SLICE_PRINT(slice_is_null(reason) ? slice_of("too many partitions") : reason));
    arena_done(&arena);
}

static void rule_found(void *context, struct slice name, const struct config_set *kept)
{
    (void)name;
    (void)kept;
    *(bool *)context = true;
}

/* A node decides at its start whether it enforces rules. */
static void access_check(struct ordering *ordering)
{
    const struct broker *broker = ordering->restorer->broker;
    bool was_guarded = catalog_feature_level(ordering->image, slice_of(ACCESS_DEFAULT_FEATURE)) > 0;
    catalog_resource_each(ordering->image, CATALOG_RESOURCE_ACL, rule_found, &was_guarded);
    if (was_guarded && broker->access == NULL && !access_is_configured(broker->static_config) &&
        (ordering->job.flags & RESTORE_BY_REFERENCE) == 0)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "the old cluster had access rules, and this one enforces none. "
                              "Restart all nodes with authorizer.class.name="
                              "org.apache.kafka.metadata.authorizer.StandardAuthorizer, or with an "
                              "empty value to let everybody in");
}

void order_go_on(struct ordering *ordering)
{
    if (restore_job_is_whole(&ordering->job))
        search_step(ordering);
    else if (!order_is_doubted(ordering))
        order_begin_job(ordering);
}

static void newer_loaded(struct checkpoint_load *load)
{
    struct ordering *ordering = container_of(load, struct ordering, newer);
    order_newer_end(ordering);
    if (!order_is_over(ordering))
        order_weigh(ordering);
}

static void pieces_listed(struct inventory *inventory)
{
    struct ordering *ordering = container_of(inventory, struct ordering, pieces);
    order_pieces_end(ordering);
    if (!order_is_over(ordering) && !order_newer_begin(ordering, newer_loaded))
        order_weigh(ordering);
}

static void checkpoint_loaded(struct checkpoint_load *load)
{
    struct ordering *ordering = container_of(load, struct ordering, load);
    struct executor *executor = ordering->restorer->broker->executor;
    bool is_whole = ordering->topic[0] == '\0';
    if (ordering->image != NULL)
        catalog_free(ordering->image);
    ordering->image = NULL;
    if (load->error != ERROR_NONE)
        (void)failure_because(&ordering->failure, load->error, "%s", load->failure.where);
    else
        (void)checkpoint_image_open(executor, load->checkpoint, &ordering->image,
                                    &ordering->failure);
    if (restore_job_refills(&ordering->job)) {
        refill_order_check(ordering);
        return;
    }
    if (restore_error_is_damage(ordering->failure.code) && !ordering->has_followed_gone)
        backup_survey_suggest(&ordering->survey, &load->name, &ordering->failure);
    if (order_is_over(ordering))
        return;
    const struct catalog_topic *source = is_whole ? NULL : source_find(ordering);
    if (source != NULL && backup_saves(source) && !restore_has_topic(ordering->image, source)) {
        ordering->job.source = source->id;
        ordering->job.target = uuid_random(executor);
        ordering->job.flags |= RESTORE_HIDES_PRODUCERS;
    } else if (!is_whole && gone_follow(ordering)) {
        return;
    } else if (!is_whole) {
        (void)failure_because(&ordering->failure, ERROR_NOT_FOUND,
                              "checkpoint %s has no topic %.100s: see topicfs backup list, also "
                              "with another --generation",
                              load->name.text, ordering->topic);
    }
    ordering->order->behind =
        checkpoint_behind(load->checkpoint, ordering->image, &ordering->job.source);
    if (ordering->failure.code == ERROR_NONE)
        size_check(ordering);
    if (ordering->failure.code == ERROR_NONE && is_whole)
        access_check(ordering);
    if (!order_is_over(ordering) && !order_pieces_begin(ordering, pieces_listed) &&
        !order_newer_begin(ordering, newer_loaded))
        order_weigh(ordering);
}

/* A cluster that has just been restored has no checkpoint of its own yet. */
static void checkpoint_choose(struct ordering *ordering)
{
    const struct backup_survey *survey = &ordering->survey;
    struct uuid own = generation_noted(ordering->restorer->broker->catalog, NOTE_GENERATION);
    bool takes_own = false;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        /* After a cancelled restore, a second attempt does not mean what the first one left. */
        bool is_remnant = found->generation.is_partial && ordering->job.topic[0] == '\0';
        if (uuid_equals(&found->generation.id, &own))
            takes_own = found->checkpoint_count > 0 && !is_remnant;
    }
    (void)backup_survey_choose(survey, ordering->generation, takes_own ? &own : NULL,
                               ordering->checkpoint, &ordering->job.checkpoint, &ordering->failure);
    ordering->order->doubt = backup_survey_doubt(survey, &ordering->job.checkpoint);
}

static void surveyed(struct backup_survey *survey)
{
    struct ordering *ordering = container_of(survey, struct ordering, survey);
    if (survey->error != ERROR_NONE)
        (void)failure_because(&ordering->failure, survey->error, "%s", survey->failure.where);
    else if (!restore_job_refills(&ordering->job))
        checkpoint_choose(ordering);
    if (order_is_over(ordering) || job_join(ordering))
        return;
    if (restore_job_refills(&ordering->job)) {
        refill_order_choose(ordering);
    } else if (!order_looks_again(ordering)) {
        ordering->later = ordering->order->doubt;
        order_read_checkpoint(ordering);
    }
}

/* ---- orders ---- */

static void name_check(struct ordering *ordering)
{
    const struct catalog *catalog = ordering->restorer->broker->catalog;
    const char *text = ordering->job.topic;
    struct slice name = slice_of(text);
    const struct catalog_topic *taken = catalog_topic_find(catalog, name);
    if (taken == NULL)
        taken = catalog_topic_colliding(catalog, name);
    if (ordering->topic[0] == '\0')
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "a new name needs the topic that is to get it");
    else if (!topic_name_valid(name) || topic_name_internal(name) || topic_is_reserved(name))
        (void)failure_because(&ordering->failure, ERROR_INVALID_TOPIC,
                              "a topic cannot be restored as %.120s: give it another name", text);
    else if (taken != NULL && !restore_has_topic(catalog, taken))
        (void)failure_because(&ordering->failure, ERROR_TOPIC_ALREADY_EXISTS,
                              "topic %.120s exists: restore under a new name, or delete it first. "
                              "--offline restores only its offline partitions",
                              taken->name);
}

static void word_copy(struct ordering *ordering, char *to, size_t capacity, const char *from)
{
    if (from != NULL && (size_t)snprintf(to, capacity, "%s", from) >= capacity &&
        ordering->failure.code == ERROR_NONE)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "%.60s... is too long; the limit is %zu bytes", from, capacity - 1);
}

static void order_refused(struct task *task)
{
    struct restore_order *order = container_of(task, struct restore_order, task);
    order->done(order);
}

/* NULL: the order has been refused. */
static struct ordering *ordering_new(struct backup *backup, struct restore_order *order)
{
    struct ordering *ordering = memory_allocate(sizeof *ordering);
    if (ordering == NULL) {
        order->error = failure_at(&order->failure, ERROR_OUT_OF_MEMORY, "take the order");
        order->task.run = order_refused;
        executor_post(backup->broker->executor, &order->task);
        return NULL;
    }
    ordering->restorer = backup->restorer;
    ordering->order = order;
    list_push(&backup->restorer->orders, &ordering->link);
    if (!backup->is_started || catalog_level(backup->broker->catalog) < CATALOG_LEVEL_BACKUP)
        (void)failure_because(&ordering->failure, ERROR_NOT_CONTROLLER,
                              "the cluster is still starting, or has nodes of an older release");
    return order_is_over(ordering) ? NULL : ordering;
}

void restore_begin(struct backup *backup, struct restore_order *order)
{
    struct ordering *ordering = ordering_new(backup, order);
    if (ordering == NULL)
        return;
    struct restore_job *job = &ordering->job;
    bool is_renamed = order->new_name != NULL && order->new_name[0] != '\0';
    job->state = RESTORE_PREPARING;
    job->attempt = 1;
    job->flags = (order->is_by_reference ? RESTORE_BY_REFERENCE : 0U) |
                 (order->skips_damage ? RESTORE_SKIPS_DAMAGE : 0U) |
                 (order->keeps_expired ? RESTORE_KEEPS_EXPIRED : 0U);
    if (order->keeps_expired && catalog_level(backup->broker->catalog) < CATALOG_LEVEL_SET_ASIDE)
        (void)failure_because(&ordering->failure, ERROR_INVALID_REQUEST,
                              "--keep-expired needs release 0.4.0 on every node");
    word_copy(ordering, ordering->accept, WORD_BYTES, order->accept);
    ordering->doubts.accepted = ordering->accept;
    word_copy(ordering, ordering->generation, WORD_BYTES, order->generation);
    word_copy(ordering, ordering->checkpoint, WORD_BYTES, order->checkpoint);
    word_copy(ordering, ordering->topic, sizeof ordering->topic, order->topic);
    word_copy(ordering, job->topic, sizeof job->topic, is_renamed ? order->new_name : order->topic);
    if (ordering->failure.code == ERROR_NONE)
        refill_order_take(ordering);
    if (ordering->failure.code == ERROR_NONE && job->topic[0] != '\0' && !restore_job_refills(job))
        name_check(ordering);
    bool names_none = ordering->generation[0] == '\0' && ordering->checkpoint[0] == '\0';
    if (order_is_over(ordering) || (names_none && job_join(ordering)))
        return;
    ordering->survey =
        (struct backup_survey){.bucket = backup->bucket, .is_hurried = true, .done = surveyed};
    backup_survey_start(&ordering->survey);
}

void restore_cancel(struct backup *backup, struct restore_order *order)
{
    struct ordering *ordering = ordering_new(backup, order);
    if (ordering == NULL)
        return;
    ordering->job = restore_job_of(backup->broker->catalog);
    if (!restore_job_runs(&ordering->job) && catalog_awaits_refill(backup->broker->catalog)) {
        refill_order_give_up(ordering, "");
        return;
    }
    if (!restore_job_runs(&ordering->job))
        (void)failure_because(&ordering->failure, ERROR_NOT_FOUND, "no restore is running");
    if (ordering->job.state != RESTORE_CANCELLING)
        ordering->job.failure = (struct failure){0};
    ordering->job.state = RESTORE_CANCELLING;
    if (!order_is_over(ordering))
        job_note(ordering);
}

void orders_stop(struct restorer *restorer)
{
    list_for_each(link, &restorer->orders)
    {
        struct ordering *ordering = container_of(link, struct ordering, link);
        backup_survey_cancel(&ordering->survey);
        checkpoint_load_cancel(&ordering->load);
        checkpoint_load_cancel(&ordering->newer);
        inventory_cancel(&ordering->pieces);
        client_request_cancel(&ordering->request);
        manifest_load_cancel(&ordering->aged_load);
        if (ordering->awaited_index > 0)
            order_end(ordering);
        else if (ordering->again_ms > 0)
            (void)order_is_over(ordering);
    }
}
