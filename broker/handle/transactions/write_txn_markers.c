/* SPDX-License-Identifier: Apache-2.0 */
/* WriteTxnMarkers: a coordinator on another node, or an operator who aborts a transaction that
 * hangs, ends transactions in partitions that this node leads. */
#include "handle/handlers.h"
#include "handle/records/leader_hint.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "handle/transactions/marker_write.h"
#include "wire/api_write_txn_markers.h"

#include <stdio.h>

#define MARKER struct write_txn_markers_request_writable_txn_marker
#define MARKER_RESULT struct write_txn_markers_response_writable_txn_marker_result
#define TOPIC_RESULT struct write_txn_markers_response_writable_txn_marker_topic_result
#define PARTITION_RESULT struct write_txn_markers_response_writable_txn_marker_partition_result

struct marker_part {
    struct marker_write write;
    struct request *request;
    struct slice topic;
    PARTITION_RESULT *answer;
};

/* An operator's; a coordinator's are no change that anybody asked for. */
static void tell_audit(const struct marker_part *part)
{
    const struct partition_marker *marker = &part->write.marker;
    char change[96];
    (void)snprintf(change, sizeof change, "partition=%d,producer=%lld,%s",
                   (int)part->answer->partition_index, (long long)marker->producer_id,
                   marker->commits ? "commit" : "abort");
    audit_done(part->request, "TOPIC", part->topic, slice_of(change));
}

static void part_written(struct marker_write *write)
{
    struct marker_part *part = container_of(write, struct marker_part, write);
    part->answer->error_code = error_to_kafka(write->marker.error);
    if (write->marker.error == ERROR_NONE && part->request->requester.peer_node_id == PEER_CLIENT)
        tell_audit(part);
    request_release(part->request);
}

static bool partition_start(struct request *request, const MARKER *marker, struct slice topic,
                            PARTITION_RESULT *answer)
{
    struct broker *broker = request->broker;
    const struct catalog_topic *known = marker_topic(broker, topic);
    struct partition *partition =
        known == NULL
            ? NULL
            : partition_table_find_id(broker->partitions, &known->id, answer->partition_index);
    if (partition == NULL) {
        answer->error_code =
            error_to_kafka(leader_hint_absent(broker, known, answer->partition_index));
        return true;
    }
    struct marker_part *part = arena_allocate(&request->arena, sizeof *part);
    if (part == NULL)
        return false;
    part->request = request;
    part->answer = answer;
    part->topic = topic;
    part->write = (struct marker_write){
        .marker = {.producer_id = marker->producer_id,
                   .producer_epoch = marker->producer_epoch,
                   .coordinator_epoch = marker->coordinator_epoch,
                   .commits = marker->transaction_result,
                   .transaction_version = marker->transaction_version},
        .done = part_written,
    };
    request_hold(request);
    marker_write_start(broker, partition, &part->write);
    return true;
}

static bool marker_start(struct request *request, const MARKER *marker, bool is_allowed,
                         MARKER_RESULT *answer)
{
    answer->producer_id = marker->producer_id;
    answer->topics =
        arena_allocate_array(&request->arena, marker->topics_count, sizeof *answer->topics);
    if (answer->topics == NULL)
        return false;
    answer->topics_count = marker->topics_count;
    for (uint32_t i = 0; i < marker->topics_count; i++) {
        uint32_t count = marker->topics[i].partition_indexes_count;
        TOPIC_RESULT *topic = &answer->topics[i];
        topic->name = marker->topics[i].name;
        topic->partitions = arena_allocate_array(&request->arena, count, sizeof *topic->partitions);
        if (topic->partitions == NULL)
            return false;
        for (; topic->partitions_count < count; topic->partitions_count++) {
            PARTITION_RESULT *partition = &topic->partitions[topic->partitions_count];
            partition->partition_index =
                marker->topics[i].partition_indexes[topic->partitions_count];
            if (!is_allowed)
                partition->error_code = error_to_kafka(ERROR_CLUSTER_AUTHORIZATION_FAILED);
            else if (!partition_start(request, marker, topic->name, partition))
                return false;
        }
    }
    return true;
}

void handle_write_txn_markers(struct request *request)
{
    const struct write_txn_markers_request *body = request->body;
    struct write_txn_markers_response *response = request_response(request);
    response->markers =
        arena_allocate_array(&request->arena, body->markers_count, sizeof *response->markers);
    bool answered = response->markers != NULL;
    bool is_allowed = access_allows(request, ACL_ALTER, ACL_CLUSTER, SLICE_NULL) ||
                      access_allowed(request, ACL_CLUSTER, SLICE_NULL);
    request_hold(request);
    for (uint32_t i = 0; answered && i < body->markers_count; i++) {
        response->markers_count++;
        answered = marker_start(request, &body->markers[i], is_allowed, &response->markers[i]);
    }
    if (!answered) { /* As request_fail, once those that were started have ended. */
        request->response = NULL;
        request->close_connection = true;
    }
    request_release(request);
}
