/* SPDX-License-Identifier: Apache-2.0 */
/* AlterPartitionReassignments (KIP-455): each partition is proposed on its own, a window at a time,
 * and the answer waits for all of them. Kafka's
 * ReplicationControlManager.alterPartitionReassignments. */
#include "catalog/roles.h"
#include "handle/cluster/memory_room.h"
#include "handle/cluster/reassignment.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_alter_partition_reassignments.h"

struct reassigning {
    struct request *request;
    int64_t deadline_ms;
    uint32_t unanswered;
    uint32_t topic_at, partition_at; /* The next partition in the request. */
    struct reassign_one *next;
};

struct reassign_one {
    struct proposal proposal;
    struct reassigning *all;
    struct alter_partition_reassignments_response_reassignable_partition_response *answer;
};

static void refuse(struct reassign_one *one, enum error error, struct slice reason)
{
    one->answer->error_code = error_to_kafka(error);
    one->answer->error_message = slice_is_null(reason) ? slice_of(error_text(error)) : reason;
}

static void window_fill(struct reassigning *all);

static void one_done(struct proposal *proposal)
{
    struct reassign_one *one = container_of(proposal, struct reassign_one, proposal);
    struct request *request = one->all->request;
    enum error error = proposal->outcome.error;
    if (error == ERROR_UNKNOWN_TOPIC_ID) /* Deleted meanwhile; it was asked for by name. */
        error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (error != ERROR_NONE)
        refuse(
            one, error,
            slice_of(room_error_text(request->broker, &request->arena, ACCOUNT_PARTITIONS, error)));
    one->all->unanswered--;
    window_fill(one->all);
    request_release(request);
}

/* For the reason only: the command is checked again at its log position. */
static enum error
check_target(struct request *request,
             const struct alter_partition_reassignments_request_reassignable_partition *asked,
             const struct catalog_partition *present, struct slice *ret_reason)
{
    const struct alter_partition_reassignments_request *body = request->body;
    struct arena *arena = &request->arena;
    uint32_t count = asked->replicas_count;
    if (count == 0 || count > CATALOG_REPLICAS_MAX) {
        *ret_reason =
            arena_format(arena, "The manual partition assignment includes %u replicas.", count);
        return ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    for (uint32_t i = 0; i < count; i++) {
        int32_t id = asked->replicas[i];
        if (catalog_node_find(request->broker->catalog, id) == NULL ||
            !roles_is_broker(request->broker->catalog, id)) {
            *ret_reason = arena_format(arena,
                                       "The manual partition assignment includes broker %d, but "
                                       "no such broker is registered.",
                                       id);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        for (uint32_t other = 0; other < i; other++) {
            if (asked->replicas[other] != id)
                continue;
            *ret_reason = arena_format(
                arena, "The manual partition assignment includes the broker %d more than once.",
                id);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
    }
    uint32_t before = reassignment_target_count(present);
    if (request->version >= 1 && !body->allow_replication_factor_change && before != count) {
        *ret_reason =
            arena_format(arena, "The replication factor is changed from %u to %u", before, count);
        return ERROR_INVALID_REPLICATION_FACTOR;
    }
    return ERROR_NONE;
}

static void
reassign_start(struct request *request, const struct catalog_topic *topic,
               const struct alter_partition_reassignments_request_reassignable_partition *asked,
               struct reassign_one *one)
{
    int64_t left_ms = one->all->deadline_ms - executor_monotonic_ms(request->broker->executor);
    struct catalog_partition present;
    struct slice reason = SLICE_NULL;
    if (topic == NULL || !catalog_partition_find(request->broker->catalog, topic,
                                                 asked->partition_index, &present)) {
        refuse(one, ERROR_UNKNOWN_TOPIC_OR_PARTITION, reason);
        return;
    }
    enum error error =
        asked->replicas == NULL ? ERROR_NONE : check_target(request, asked, &present, &reason);
    if (error == ERROR_NONE && left_ms <= 0)
        error = ERROR_REQUEST_TIMED_OUT;
    if (error != ERROR_NONE) {
        refuse(one, error, reason);
        return;
    }
    struct catalog_assignment target = {.replica_count = 0};
    if (asked->replicas != NULL) {
        target.replica_count = asked->replicas_count;
        memcpy(target.replicas, asked->replicas, asked->replicas_count * sizeof target.replicas[0]);
    }
    struct catalog_command command = {.kind = CATALOG_REASSIGN,
                                      .topic_id = topic->id,
                                      .partition = {.index = asked->partition_index},
                                      .assignments = &target,
                                      .assignment_count = asked->replicas != NULL,
                                      .placed = asked->replicas != NULL};
    one->proposal.done = one_done;
    request_hold(request);
    one->all->unanswered++;
    proposal_start(request->broker, &command, left_ms, &one->proposal);
}

static void window_fill(struct reassigning *all)
{
    struct request *request = all->request;
    const struct alter_partition_reassignments_request *body = request->body;
    struct alter_partition_reassignments_response *response = request->response;
    const struct request *before = request->broker->handling;
    request->broker->handling = request; /* For the audit. */
    while (all->topic_at < body->topics_count && all->unanswered < REASSIGNMENT_WINDOW) {
        const struct alter_partition_reassignments_request_reassignable_topic *asked =
            &body->topics[all->topic_at];
        if (all->partition_at == asked->partitions_count) {
            all->topic_at++;
            all->partition_at = 0;
            continue;
        }
        uint32_t i = all->partition_at++;
        struct reassign_one *one = all->next++;
        one->all = all;
        one->answer = &response->responses[all->topic_at].partitions[i];
        alter_partition_reassignments_response_reassignable_partition_response_init(one->answer);
        one->answer->partition_index = asked->partitions[i].partition_index;
        one->answer->error_message = SLICE_NULL;
        reassign_start(request, catalog_topic_find(request->broker->catalog, asked->name),
                       &asked->partitions[i], one);
    }
    request->broker->handling = before;
}

/* The whole answer's memory before anything is proposed. */
static struct reassign_one *make_answers(struct request *request)
{
    const struct alter_partition_reassignments_request *body = request->body;
    struct alter_partition_reassignments_response *response = request->response;
    struct arena *arena = &request->arena;
    uint32_t total = 0;
    response->responses =
        arena_allocate_array(arena, body->topics_count, sizeof *response->responses);
    if (response->responses == NULL)
        return NULL;
    response->responses_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct alter_partition_reassignments_response_reassignable_topic_response *answer =
            &response->responses[i];
        alter_partition_reassignments_response_reassignable_topic_response_init(answer);
        answer->name = body->topics[i].name;
        answer->partitions_count = body->topics[i].partitions_count;
        answer->partitions =
            arena_allocate_array(arena, answer->partitions_count, sizeof *answer->partitions);
        if (answer->partitions == NULL)
            return NULL;
        total += answer->partitions_count;
    }
    return arena_allocate_array(arena, total, sizeof(struct reassign_one));
}

void handle_alter_partition_reassignments(struct request *request)
{
    const struct alter_partition_reassignments_request *body = request->body;
    struct alter_partition_reassignments_response *response = request_response(request);
    struct reassign_one *each = make_answers(request);
    struct reassigning *all = arena_new(&request->arena, sizeof *all);
    if (each == NULL) {
        request_fail(request);
        return;
    }
    response->allow_replication_factor_change = body->allow_replication_factor_change;
    response->error_message = SLICE_NULL;
    if (body->timeout_ms <= 0) {
        response->error_code = error_to_kafka(ERROR_REQUEST_TIMED_OUT);
        response->error_message = slice_of(error_text(ERROR_REQUEST_TIMED_OUT));
        response->responses_count = 0;
        request_complete(request);
        return;
    }
    request_hold(request);
    *all = (struct reassigning){.request = request,
                                .deadline_ms = executor_monotonic_ms(request->broker->executor) +
                                               body->timeout_ms,
                                .next = each};
    window_fill(all);
    request_release(request);
}
