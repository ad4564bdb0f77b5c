/* SPDX-License-Identifier: Apache-2.0 */
/* CreatePartitions: more partitions for topics that are there; every topic asked about is in the
 * answer. Kafka's ReplicationControlManager.createPartitions. */
#include "base/assertion.h"
#include "catalog/mirroring.h"
#include "handle/cluster/memory_room.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/records/duplicates.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "handle/security/quotas.h"
#include "handle/topics/assignment.h"
#include "handle/topics/internal_topics.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_create_partitions.h"

enum { STRICT_QUOTA_SINCE = 3 }; /* Of the API's versions: KIP-599. */

struct grow_one {
    struct proposal proposal;
    struct request *request;
    struct create_partitions_response_create_partitions_topic_result *answer;
    const struct catalog_assignment *assignments;
    uint32_t count;     /* Of new partitions. */
    uint32_t dry_count; /* The partitions that a dry run has passed so far. */
    bool duplicate;
    bool is_pending; /* They count in broker->partitions_pending. */
};

static void refuse(struct grow_one *one, enum error error, struct slice reason)
{
    one->answer->error_code = error_to_kafka(error);
    one->answer->error_message = slice_is_null(reason) ? slice_of(error_text(error)) : reason;
}

static void settle(struct grow_one *one)
{
    struct broker *broker = one->request->broker;
    ASSERT(broker->partitions_pending >= one->count);
    broker->partitions_pending -= one->count;
    one->is_pending = false;
}

static void one_done(struct proposal *proposal)
{
    struct grow_one *one = container_of(proposal, struct grow_one, proposal);
    if (one->is_pending)
        settle(one);
    if (proposal->outcome.error != ERROR_NONE)
        refuse(one, proposal->outcome.error,
               slice_of(room_error_text(one->request->broker, &one->request->arena,
                                        ACCOUNT_PARTITIONS, proposal->outcome.error)));
    request_release(one->request);
}

static enum error check_count(struct request *request,
                              const struct create_partitions_request_create_partitions_topic *asked,
                              const struct catalog_topic *topic, struct slice *ret_reason)
{
    struct arena *arena = &request->arena;
    int64_t present = topic->partition_count;
    if (asked->count == present) {
        *ret_reason = arena_format(arena, "Topic already has %d partition(s).", asked->count);
        return ERROR_INVALID_PARTITIONS;
    }
    if (asked->count < present) {
        *ret_reason = arena_format(
            arena, "The topic %.*s currently has %lld partition(s); %d would not be an increase.",
            SLICE_PRINT(asked->name), (long long)present, asked->count);
        return ERROR_INVALID_PARTITIONS;
    }
    if (asked->count > CATALOG_TOPIC_PARTITIONS_MAX ||
        asked->count - present > CATALOG_COMMAND_PARTITIONS_MAX) {
        *ret_reason = arena_format(
            arena, "A topic has at most %d partitions, and at most %d are added at once.",
            CATALOG_TOPIC_PARTITIONS_MAX, CATALOG_COMMAND_PARTITIONS_MAX);
        return ERROR_INVALID_PARTITIONS;
    }
    return ERROR_NONE;
}

static enum error
take_assignments(struct request *request,
                 const struct create_partitions_request_create_partitions_topic *asked,
                 uint32_t factor, struct grow_one *one, struct slice *ret_reason)
{
    const struct create_partitions_request *body = request->body;
    struct arena *arena = &request->arena;
    if (asked->assignments_count != one->count) {
        *ret_reason =
            arena_format(arena,
                         "Attempted to add %u additional partition(s), but only %u assignment(s) "
                         "were specified.",
                         one->count, asked->assignments_count);
        return ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    struct catalog_assignment *assignments =
        arena_allocate_array(arena, one->count, sizeof *assignments);
    if (assignments == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < one->count; i++) {
        if (asked->assignments[i].broker_ids_count != factor) {
            *ret_reason = arena_format(arena,
                                       "The manual partition assignment includes a partition with "
                                       "%u replica(s), but this is not consistent with previous "
                                       "partitions, which have %u replica(s).",
                                       asked->assignments[i].broker_ids_count, factor);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        enum error error = assignment_take(request, asked->assignments[i].broker_ids, factor,
                                           body->validate_only, &assignments[i], ret_reason);
        if (error != ERROR_NONE)
            return error;
    }
    one->assignments = assignments;
    return ERROR_NONE;
}

static enum error plan(struct request *request, uint32_t index, const struct catalog_topic *topic,
                       struct grow_one *one, struct slice *ret_reason)
{
    const struct create_partitions_request *body = request->body;
    const struct create_partitions_request_create_partitions_topic *asked = &body->topics[index];
    if (one->duplicate) {
        *ret_reason = slice_of("Duplicate topic name.");
        return ERROR_INVALID_REQUEST;
    }
    if (!access_allowed(request, ACL_TOPIC, asked->name))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (body->timeout_ms <= 0)
        return ERROR_REQUEST_TIMED_OUT;
    if (topic == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (mirrored_is_closed(request->broker->catalog, &topic->id, (int32_t)topic->partition_count))
        return ERROR_MIRRORED;
    enum error error = check_count(request, asked, topic, ret_reason);
    if (error != ERROR_NONE)
        return error;
    const char *refusal = internal_growth_refusal(request->broker, topic);
    if (refusal != NULL) {
        *ret_reason = slice_of(refusal);
        return ERROR_INVALID_PARTITIONS;
    }
    struct catalog_partition first;
    bool found = catalog_partition_find(request->broker->catalog, topic, 0, &first);
    ASSERT(found);
    one->count = (uint32_t)asked->count - topic->partition_count;
    error = topic_quota_check(request->broker, &request->arena, one->dry_count + one->count,
                              ret_reason);
    if (error != ERROR_NONE)
        return error;
    uint32_t factor = first.replica_count - first.removing_count;
    if (asked->assignments != NULL)
        return take_assignments(request, asked, factor, one, ret_reason);
    return topic_place_partitions(request->broker, &request->arena, topic, one->count, factor,
                                  &one->assignments, ret_reason);
}

static void grow_start(struct request *request, uint32_t index, struct grow_one *one)
{
    const struct create_partitions_request *body = request->body;
    struct slice name = body->topics[index].name;
    const struct catalog_topic *topic = catalog_topic_find(request->broker->catalog, name);
    struct slice reason = SLICE_NULL;
    create_partitions_response_create_partitions_topic_result_init(one->answer);
    one->answer->name = name;
    enum error error = plan(request, index, topic, one, &reason);
    if (error != ERROR_NONE) {
        refuse(one, error, reason);
        return;
    }
    struct catalog_command command = {.kind = CATALOG_PARTITIONS_ADD,
                                      .topic_id = topic->id,
                                      .expected_count = topic->partition_count,
                                      .assignments = one->assignments,
                                      .assignment_count = one->count,
                                      .placed = body->topics[index].assignments != NULL};
    error = room_check(request->broker, &command, &request->arena, &reason);
    if (error != ERROR_NONE) {
        refuse(one, error, reason);
        return;
    }
    if (!quotas_admit_partitions(request, one->count, STRICT_QUOTA_SINCE)) {
        refuse(one, ERROR_THROTTLING_QUOTA_EXCEEDED, SLICE_NULL);
        return;
    }
    if (body->validate_only) {
        one->dry_count += one->count;
        return;
    }
    one->is_pending = true;
    one->proposal.done = one_done;
    request_hold(request);
    request->broker->partitions_pending += one->count;
    proposal_start(request->broker, &command, body->timeout_ms, &one->proposal);
}

/* The catalog may get the partitions of an earlier turn before the controller's answer comes. The
 * limit must not count them twice. */
static void applied_settle(const struct request *request, struct grow_one *each, uint32_t count)
{
    const struct create_partitions_request *body = request->body;
    for (uint32_t i = 0; i < count; i++) {
        if (!each[i].is_pending)
            continue;
        const struct catalog_topic *topic =
            catalog_topic_find(request->broker->catalog, body->topics[i].name);
        if (topic != NULL && topic->partition_count >= (uint32_t)body->topics[i].count)
            settle(&each[i]);
    }
}

static bool grow_step(struct request_walk *walk, uint32_t index)
{
    struct grow_one *one = (struct grow_one *)walk->context + index;
    if (index == walk->next)
        applied_settle(walk->request, walk->context, index);
    one->dry_count = index == 0 ? 0 : one[-1].dry_count;
    grow_start(walk->request, index, one);
    walk->spent += one->count;
    return true;
}

void handle_create_partitions(struct request *request)
{
    const struct create_partitions_request *body = request->body;
    struct arena *arena = &request->arena;
    struct create_partitions_response *response = request_response(request);
    struct grow_one *each = arena_allocate_array(arena, body->topics_count, sizeof *each);
    const bool *duplicates =
        duplicates_mark(arena, body->topics, body->topics_count, sizeof *body->topics,
                        offsetof(struct create_partitions_request_create_partitions_topic, name));
    response->results = arena_allocate_array(arena, body->topics_count, sizeof *response->results);
    if (response->results == NULL || each == NULL || duplicates == NULL) {
        request_fail(request);
        return;
    }
    response->results_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        each[i].request = request;
        each[i].duplicate = duplicates[i];
        each[i].answer = &response->results[i];
    }
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->topics_count,
                                             .item_cost = WALK_WRITE_COST,
                                             .step = grow_step,
                                             .context = each});
}
