/* SPDX-License-Identifier: Apache-2.0 */
/* DeleteTopics by name or, from version 6, by id (KIP-516). A topic with records goes into the
 * trash; one that is named as it is there goes for good. */
#include "catalog/deletions.h"
#include "handle/cluster/cluster_view.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/records/duplicates.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "handle/security/quotas.h"
#include "handle/security/rehearsal.h"
#include "handle/topics/internal_topics.h"
#include "handle/topics/trash.h"
#include "wire/api_delete_topics.h"

enum { STRICT_QUOTA_SINCE = 5 }; /* Of the API's versions: KIP-599. */

struct delete_one {
    struct proposal proposal;
    struct request *request;
    struct delete_topics_response_deletable_topic_result *answer;
    bool by_name, duplicate;
};

/* A topic as either form of the request names it. */
struct named {
    struct slice name; /* Null: by id. */
    struct uuid id;
};

static void refuse(struct delete_one *one, enum error error, const char *reason)
{
    one->answer->error_code = error_to_kafka(error);
    one->answer->error_message = slice_of(reason == NULL ? error_text(error) : reason);
}

/* The cluster's events say who did it, and where the records are. */
static void note_deletion(const struct delete_one *one)
{
    char by[DELETER_BYTES];
    struct broker *broker = one->request->broker;
    const struct catalog_topic *kept =
        catalog_held_find_id(broker->catalog, &one->answer->topic_id);
    cluster_view_note(broker->cluster_view, "topic %.*s deleted by %s%s",
                      SLICE_PRINT(one->answer->name), trash_deleter(one->request, by),
                      kept == NULL ? "" : "; .trash has it for a while");
}

static void one_done(struct proposal *proposal)
{
    struct delete_one *one = container_of(proposal, struct delete_one, proposal);
    enum error error = proposal->outcome.error;
    if (error == ERROR_UNKNOWN_TOPIC_ID && one->by_name) /* Somebody else was first. */
        error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (error != ERROR_NONE)
        refuse(one, error, NULL);
    else
        note_deletion(one);
    request_release(one->request);
}

static struct named named_at(const struct request *request, uint32_t index)
{
    const struct delete_topics_request *body = request->body;
    if (request->version < 6)
        return (struct named){.name = body->topic_names[index]};
    return (struct named){.name = body->topics[index].name, .id = body->topics[index].topic_id};
}

static int32_t timeout_ms_of(const struct request *request)
{
    const struct delete_topics_request *body = request->body;
    return body->timeout_ms;
}

static uint32_t named_count(const struct request *request)
{
    const struct delete_topics_request *body = request->body;
    return request->version < 6 ? body->topic_names_count : body->topics_count;
}

static const struct catalog_topic *topic_of(const struct request *request, struct named named)
{
    const struct catalog *catalog = request->broker->catalog;
    if (slice_is_null(named.name))
        return catalog_topic_find_id(catalog, &named.id);
    const struct catalog_topic *topic = catalog_topic_find(catalog, named.name);
    return topic != NULL ? topic : catalog_trash_find(catalog, named.name);
}

/* Which of the topics are named more than once, in whatever way; NULL without memory. */
static bool *mark_duplicates(struct request *request)
{
    uint32_t count = named_count(request);
    struct slice *names = arena_allocate_array(&request->arena, count, sizeof *names);
    if (names == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct named one = named_at(request, i);
        const struct catalog_topic *topic = topic_of(request, one);
        if (topic != NULL)
            names[i] = slice_from(topic->id.bytes, UUID_BYTES);
        else if (!slice_is_null(one.name))
            names[i] = one.name;
        else
            names[i] = arena_copy(&request->arena, slice_from(one.id.bytes, UUID_BYTES));
        if (names[i].data == NULL)
            return NULL;
    }
    return duplicates_mark(&request->arena, names, count, sizeof *names, 0);
}

/* As in Kafka, DESCRIBE is enough to learn that a topic does not exist, and DELETE on the cluster
 * holds for every topic. */
static enum error access_check(const struct request *request, struct named one)
{
    const struct catalog_topic *topic = topic_of(request, one);
    bool has_name = !slice_is_null(one.name);
    if (!has_name && topic == NULL)
        return ERROR_NONE;
    struct slice name = has_name ? one.name : slice_of(topic->name);
    rehearsal_try(request, (struct rehearsal_question){ACL_DELETE, ACL_TOPIC, name, ACL_DELETE});
    if (access_allows(request, ACL_DELETE, ACL_CLUSTER, SLICE_NULL))
        return ERROR_NONE;
    bool is_seen = access_allows(request, ACL_DESCRIBE, ACL_TOPIC, name);
    if (topic == NULL && is_seen)
        return ERROR_NONE;
    return access_allowed(request, ACL_TOPIC, name) && is_seen ? ERROR_NONE
                                                               : ERROR_TOPIC_AUTHORIZATION_FAILED;
}

static enum error check(const struct request *request, uint32_t index, bool duplicate,
                        const char **ret_reason)
{
    struct named one = named_at(request, index);
    bool has_name = !slice_is_null(one.name);
    bool has_id = !uuid_is_zero(&one.id);
    if (!config_node_boolean(request->broker->config, "delete.topic.enable")) {
        *ret_reason = "delete.topic.enable is false.";
        return request->version < 3 ? ERROR_INVALID_REQUEST : ERROR_TOPIC_DELETION_DISABLED;
    }
    if (has_name == has_id) {
        *ret_reason = has_name ? "You may not specify both topic name and topic id."
                               : "Neither topic name nor id were specified.";
        return ERROR_INVALID_REQUEST;
    }
    if (duplicate) {
        *ret_reason = has_name ? "Duplicate topic name." : "Duplicate topic id.";
        return ERROR_INVALID_REQUEST;
    }
    enum error error = access_check(request, one);
    if (error != ERROR_NONE)
        return error;
    if (timeout_ms_of(request) <= 0)
        return ERROR_REQUEST_TIMED_OUT;
    if (topic_of(request, one) == NULL)
        return has_name ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_UNKNOWN_TOPIC_ID;
    *ret_reason = internal_deletion_refusal(request->broker, topic_of(request, one));
    return *ret_reason == NULL ? ERROR_NONE : ERROR_POLICY_VIOLATION;
}

static void deletion_propose(struct delete_one *one, const struct catalog_topic *topic)
{
    struct request *request = one->request;
    char by[DELETER_BYTES];
    struct catalog_command command = {
        .kind = trash_takes(request->broker, topic) ? CATALOG_TOPIC_TRASH : CATALOG_TOPIC_DELETE,
        .topic_id = topic->id,
        .deleted_ms = topic->deleted_ms,
        .deleted_by = slice_of(trash_deleter(request, by))};
    one->proposal.done = one_done;
    proposal_start(request->broker, &command, timeout_ms_of(request), &one->proposal);
}

static void loss_noted(struct proposal *proposal)
{
    struct delete_one *one = container_of(proposal, struct delete_one, proposal);
    const struct catalog_topic *topic =
        catalog_topic_find_id(one->request->broker->catalog, &one->answer->topic_id);
    enum error error = proposal->outcome.error;
    if (topic == NULL)
        proposal->outcome.error = ERROR_UNKNOWN_TOPIC_ID;
    /* INVALID_UPDATE_VERSION: another deletion has just written the note. */
    if (topic != NULL && (error == ERROR_NONE || error == ERROR_INVALID_UPDATE_VERSION))
        deletion_propose(one, topic);
    else
        one_done(proposal);
}

/* False: no note is due. That of an open deletion stays, because its topic may still come back. */
static bool loss_note(struct delete_one *one, const struct catalog_topic *topic)
{
    struct broker *broker = one->request->broker;
    struct catalog_command command;
    char text[DELETION_NOTE_BYTES];
    if (!deletion_note_command(broker->catalog, topic, executor_wall_clock_ms(broker->executor),
                               text, &command) ||
        deletion_is_open(broker->catalog, broker->config, topic->name) ||
        topic_was_never_written(broker, topic))
        return false;
    one->proposal.done = loss_noted;
    proposal_start(broker, &command, timeout_ms_of(one->request), &one->proposal);
    return true;
}

static void delete_start(struct request *request, uint32_t index, struct delete_one *one)
{
    struct named named = named_at(request, index);
    const char *reason = NULL;
    delete_topics_response_deletable_topic_result_init(one->answer);
    one->answer->name = named.name;
    one->answer->topic_id = named.id;
    one->by_name = !slice_is_null(named.name);
    enum error error = check(request, index, one->duplicate, &reason);
    if (error != ERROR_NONE) {
        refuse(one, error, reason);
        return;
    }
    const struct catalog_topic *topic = topic_of(request, named);
    struct slice name = arena_copy(&request->arena, slice_of(topic->name));
    if (name.data == NULL) {
        refuse(one, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    one->answer->name = name;
    one->answer->topic_id = topic->id;
    if (!quotas_admit_partitions(request, topic->partition_count, STRICT_QUOTA_SINCE)) {
        refuse(one, ERROR_THROTTLING_QUOTA_EXCEEDED, NULL);
        return;
    }
    request_hold(request);
    if (!loss_note(one, topic))
        deletion_propose(one, topic);
}

static bool delete_step(struct request_walk *walk, uint32_t index)
{
    struct delete_one *one = (struct delete_one *)walk->context + index;
    delete_start(walk->request, index, one);
    return true;
}

void handle_delete_topics(struct request *request)
{
    uint32_t count = named_count(request);
    struct arena *arena = &request->arena;
    struct delete_topics_response *response = request_response(request);
    struct delete_one *each = arena_allocate_array(arena, count, sizeof *each);
    const bool *duplicates = mark_duplicates(request);
    response->responses = arena_allocate_array(arena, count, sizeof *response->responses);
    if (response->responses == NULL || each == NULL || duplicates == NULL) {
        request_fail(request);
        return;
    }
    response->responses_count = count;
    for (uint32_t i = 0; i < count; i++) {
        each[i].request = request;
        each[i].duplicate = duplicates[i];
        each[i].answer = &response->responses[i];
    }
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = WALK_WRITE_COST,
                                             .step = delete_step,
                                             .context = each});
}
