/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeTransactions (KIP-664): what this node knows of transactional ids that it coordinates. */
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "transaction/transaction.h"
#include "wire/api_describe_transactions.h"

/* The partitions come sorted: those of a topic stand together. */
static bool add_topics(struct request *request, const struct transaction_view *view,
                       struct describe_transactions_response_transaction_state *state)
{
    struct arena *arena = &request->arena;
    state->topics = arena_allocate_array(arena, view->partition_count, sizeof *state->topics);
    int32_t *numbers = arena_allocate_array(arena, view->partition_count, sizeof *numbers);
    if (state->topics == NULL || numbers == NULL)
        return false;
    for (uint32_t i = 0; i < view->partition_count; i++) {
        const struct transaction_partition *partition = &view->partitions[i];
        numbers[i] = partition->partition;
        if (!access_demands(request, ACL_DESCRIBE, ACL_TOPIC, partition->topic))
            continue;
        if (i == 0 || !slice_equals(view->partitions[i - 1].topic, partition->topic)) {
            struct slice name = arena_copy(arena, partition->topic);
            if (name.data == NULL)
                return false;
            state->topics[state->topics_count++] =
                (struct describe_transactions_response_topic_data){.topic = name,
                                                                   .partitions = &numbers[i]};
        }
        state->topics[state->topics_count - 1].partitions_count++;
    }
    return true;
}

static bool describe(struct request *request, struct slice id,
                     struct describe_transactions_response_transaction_state *state)
{
    struct transaction_view view;
    enum error error = access_allowed(request, ACL_TRANSACTIONAL_ID, id)
                           ? transaction_describe(request->broker->transactions, id, &view)
                           : ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    describe_transactions_response_transaction_state_init(state);
    state->transactional_id = id;
    state->error_code = error_to_kafka(error);
    if (error != ERROR_NONE)
        return true;
    state->transaction_state = slice_of(transaction_state_name(view.state));
    state->transaction_timeout_ms = view.timeout_ms;
    state->transaction_start_time_ms = view.started_ms;
    state->producer_id = view.producer_id;
    state->producer_epoch = view.producer_epoch;
    return add_topics(request, &view, state);
}

static bool describe_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct describe_transactions_request *body = request->body;
    struct describe_transactions_response *response = request->response;
    struct describe_transactions_response_transaction_state *state =
        &response->transaction_states[response->transaction_states_count++];
    bool is_filled = describe(request, body->transactional_ids[index], state);
    for (uint32_t i = 0; i < state->topics_count; i++)
        walk->spent += state->topics[i].partitions_count;
    return is_filled;
}

void handle_describe_transactions(struct request *request)
{
    const struct describe_transactions_request *body = request->body;
    struct describe_transactions_response *response = request_response(request);
    response->transaction_states = arena_allocate_array(
        &request->arena, body->transactional_ids_count, sizeof *response->transaction_states);
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->transactional_ids_count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = describe_step,
                                             .has_failed = response->transaction_states == NULL});
}
