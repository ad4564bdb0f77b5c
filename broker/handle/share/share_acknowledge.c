/* SPDX-License-Identifier: Apache-2.0 */
/* ShareAcknowledge: settles or renews records that a member holds, and may end its session. */
#include "handle/handlers.h"
#include "handle/share/share_exchange.h"
#include "wire/api_share_acknowledge.h"

static bool endpoints_fill(struct request *request, const struct share_endpoints *endpoints)
{
    struct share_acknowledge_response *response = request->response;
    response->node_endpoints =
        arena_allocate_array(&request->arena, endpoints->count, sizeof *response->node_endpoints);
    if (response->node_endpoints == NULL)
        return false;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        const struct share_endpoint *one = &endpoints->list[i];
        response->node_endpoints[response->node_endpoints_count++] =
            (struct share_acknowledge_response_node_endpoint){one->node_id, one->host, one->port,
                                                              one->rack};
    }
    return true;
}

static bool response_fill(struct share_exchange *exchange)
{
    struct request *request = exchange->request;
    const struct share_acknowledge_request *body = request->body;
    struct share_acknowledge_response *response = request->response;
    const struct share_part *part = exchange->acknowledged;
    struct share_endpoints endpoints = {0};
    struct share_acknowledge_response_partition_data *data =
        arena_allocate_array(&request->arena, exchange->acknowledged_count, sizeof *data);
    response->responses =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->responses);
    if (data == NULL || response->responses == NULL)
        return false;
    response->acquisition_lock_timeout_ms = exchange->lock_duration_ms;
    response->responses_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        response->responses[i].topic_id = body->topics[i].topic_id;
        response->responses[i].partitions = data;
        response->responses[i].partitions_count = body->topics[i].partitions_count;
        for (uint32_t k = 0; k < body->topics[i].partitions_count; k++, part++, data++) {
            share_acknowledge_response_partition_data_init(data);
            data->current_leader.leader_id = data->current_leader.leader_epoch = -1;
            data->partition_index = part->place.partition;
            data->error_code = error_to_kafka(part->error);
            share_part_hint(part, &endpoints, &data->current_leader.leader_id,
                            &data->current_leader.leader_epoch);
        }
    }
    return endpoints_fill(request, &endpoints);
}

static void answer(struct share_exchange *exchange)
{
    request_end(exchange->request, response_fill(exchange));
}

/* False: out of memory. */
static bool parts_collect(struct share_exchange *exchange, struct request *request)
{
    const struct share_acknowledge_request *body = request->body;
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++)
        count += body->topics[i].partitions_count;
    if (!share_exchange_init(exchange, request, count))
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        for (uint32_t k = 0; k < body->topics[i].partitions_count; k++) {
            const struct share_acknowledge_request_acknowledge_partition *asked =
                &body->topics[i].partitions[k];
            struct window_acknowledgement *list = share_exchange_add(
                exchange, (struct share_place){body->topics[i].topic_id, asked->partition_index},
                asked->acknowledgement_batches_count);
            if (list == NULL)
                return false;
            for (uint32_t n = 0; n < asked->acknowledgement_batches_count; n++) {
                const struct share_acknowledge_request_acknowledgement_batch *batch =
                    &asked->acknowledgement_batches[n];
                list[n] = (struct window_acknowledgement){
                    batch->first_offset,
                    batch->last_offset,
                    batch->acknowledge_types,
                    batch->acknowledge_types_count,
                    {batch->has_delay, batch->delay_ms, batch->is_unread}};
            }
        }
    }
    return true;
}

void handle_share_acknowledge(struct request *request)
{
    const struct share_acknowledge_request *body = request->body;
    struct share_acknowledge_response *response = request_response(request);
    struct share_exchange *exchange = arena_new(&request->arena, sizeof *exchange);
    struct share_session *session;
    if (!parts_collect(exchange, request)) {
        request_fail(request);
        return;
    }
    enum error error = share_exchange_check(request, body->group_id, body->member_id);
    if (error == ERROR_NONE && body->share_session_epoch == SHARE_EPOCH_OPEN)
        error = ERROR_INVALID_SHARE_SESSION_EPOCH;
    if (error == ERROR_NONE)
        error = share_session_continue(request->broker->share_leader, body->group_id,
                                       body->member_id, body->share_session_epoch, &session);
    if (error != ERROR_NONE) {
        response->error_code = error_to_kafka(error);
        request_end(request, error != ERROR_OUT_OF_MEMORY);
        return;
    }
    exchange->stored = answer;
    share_exchange_acknowledge(exchange, session, body->is_renew_ack,
                               body->share_session_epoch == SHARE_EPOCH_CLOSE);
}
