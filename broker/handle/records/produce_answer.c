/* SPDX-License-Identifier: Apache-2.0 */
/* Fills in the refused records (KIP-467) and the addresses of other leaders (KIP-951). */
#include "handle/records/produce_answer.h"

#include "catalog/mirroring.h"
#include "handle/cluster/clock_state.h"
#include "handle/records/leader_hint.h"

void produce_answer_refusal(struct produce_response_partition_produce_response *answer,
                            const struct batch_refusal *refusal, struct request *request)
{
    /* When a virtual machine with the whole cluster resumes, all clocks jump. The producer is then
     * right, and the node learns that within seconds. */
    if (answer->error_code == error_to_kafka(ERROR_INVALID_TIMESTAMP) &&
        clock_awaits_comparison(request->broker)) {
        answer->error_code = error_to_kafka(ERROR_NOT_ENOUGH_REPLICAS);
        answer->error_message =
            slice_of("The other nodes have not confirmed this node's new time yet.");
        return;
    }
    if (refusal == NULL)
        return;
    answer->error_message = slice_of(refusal->text);
    if (refusal->records_count == 0)
        return;
    answer->record_errors = arena_allocate_array(&request->arena, refusal->records_count,
                                                 sizeof *answer->record_errors);
    if (answer->record_errors == NULL)
        return; /* The message alone says what is wrong. */
    answer->record_errors_count = refusal->records_count;
    for (uint32_t i = 0; i < refusal->records_count; i++) {
        answer->record_errors[i].batch_index = refusal->records[i].index;
        answer->record_errors[i].batch_index_error_message = slice_of(refusal->records[i].text);
    }
}

static void endpoint_add(struct request *request, int32_t leader, uint32_t partition_count)
{
    struct produce_response *response = request->response;
    bool known = leader < 0;
    for (uint32_t n = 0; n < response->node_endpoints_count; n++)
        known = known || response->node_endpoints[n].node_id == leader;
    if (known)
        return;
    if (response->node_endpoints == NULL)
        response->node_endpoints = arena_allocate_array(&request->arena, partition_count,
                                                        sizeof *response->node_endpoints);
    if (response->node_endpoints == NULL)
        return;
    struct produce_response_node_endpoint *endpoint =
        &response->node_endpoints[response->node_endpoints_count];
    produce_response_node_endpoint_init(endpoint);
    endpoint->node_id = leader;
    response->node_endpoints_count +=
        leader_hint_endpoint(request, leader, &endpoint->host, &endpoint->port, &endpoint->rack);
}

void produce_answer_endpoints(struct request *request, uint32_t partition_count)
{
    const struct produce_response *response = request->response;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        const struct produce_response_topic_produce_response *topic = &response->responses[i];
        for (uint32_t j = 0; j < topic->partition_responses_count; j++)
            endpoint_add(request, topic->partition_responses[j].current_leader.leader_id,
                         partition_count);
    }
}

struct slice produce_answer_mirrored(struct request *request, const struct partition *partition)
{
    char text[MIRRORED_REFUSAL_BYTES];
    (void)mirrored_refusal(request->broker->catalog, partition_topic_id(partition), text);
    return arena_copy(&request->arena, slice_of(text));
}

void produce_answer_leader(struct produce_response_partition_produce_response *answer,
                           const struct produce_request_topic_produce_data *asked,
                           const struct request *request)
{
    const struct catalog *catalog = request->broker->catalog;
    const struct catalog_topic *topic = request->version >= 13
                                            ? catalog_topic_find_id(catalog, &asked->topic_id)
                                            : catalog_topic_find(catalog, asked->name);
    (void)leader_hint(request->broker, topic, answer->index, ERROR_NOT_LEADER_OR_FOLLOWER,
                      &answer->current_leader.leader_id, &answer->current_leader.leader_epoch);
}
