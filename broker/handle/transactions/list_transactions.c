/* SPDX-License-Identifier: Apache-2.0 */
/* ListTransactions (KIP-664, 994, 1152): those that this node coordinates, by state, producer, age
 * and name (Kafka: TransactionStateManager.listTransactionStates). */
#include "base/pattern.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "transaction/transaction.h"
#include "wire/api_list_transactions.h"

struct listing {
    struct request *request;
    struct pattern *pattern; /* NULL: every name. */
    uint32_t room;           /* In the list of the answer. */
    enum error error;
};

static bool is_state(struct slice name)
{
    for (int state = 0; state < TRANSACTION_STATE_COUNT; state++) {
        if (slice_equals_text(name, transaction_state_name((enum transaction_state)state)))
            return true;
    }
    return false;
}

static bool has_state(const struct list_transactions_request *body, const char *name)
{
    for (uint32_t i = 0; i < body->state_filters_count; i++) {
        if (slice_equals_text(body->state_filters[i], name))
            return true;
    }
    return body->state_filters_count == 0;
}

static bool has_producer(const struct list_transactions_request *body, int64_t producer_id)
{
    for (uint32_t i = 0; i < body->producer_id_filters_count; i++) {
        if (body->producer_id_filters[i] == producer_id)
            return true;
    }
    return body->producer_id_filters_count == 0;
}

static bool is_wanted(const struct listing *listing, const struct transaction_view *view)
{
    const struct list_transactions_request *body = listing->request->body;
    int64_t now_ms = executor_wall_clock_ms(listing->request->broker->executor);
    return access_sees(listing->request, ACL_TRANSACTIONAL_ID, view->transactional_id) &&
           has_state(body, transaction_state_name(view->state)) &&
           has_producer(body, view->producer_id) &&
           (body->duration_filter < 0 || now_ms - view->started_ms > body->duration_filter);
}

static void count(void *context, const struct transaction_view *view)
{
    struct listing *listing = context;
    (void)view;
    listing->room++;
}

static void add(void *context, const struct transaction_view *view)
{
    struct listing *listing = context;
    struct list_transactions_response *response = listing->request->response;
    if (listing->error != ERROR_NONE || !is_wanted(listing, view))
        return;
    bool matches = true;
    if (listing->pattern != NULL)
        listing->error = pattern_match(listing->pattern, view->transactional_id, &matches);
    if (listing->error != ERROR_NONE || !matches)
        return;
    struct slice id = arena_copy(&listing->request->arena, view->transactional_id);
    if (id.data == NULL)
        listing->error = ERROR_OUT_OF_MEMORY;
    response->transaction_states[response->transaction_states_count++] =
        (struct list_transactions_response_transaction_state){
            .transactional_id = id,
            .producer_id = view->producer_id,
            .transaction_state = slice_of(transaction_state_name(view->state)),
        };
}

static enum error list(struct listing *listing)
{
    struct request *request = listing->request;
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;
    struct transaction_coordinator *coordinator = request->broker->transactions;
    response->unknown_state_filters = arena_allocate_array(
        &request->arena, body->state_filters_count, sizeof *response->unknown_state_filters);
    transaction_each(coordinator, count, listing);
    response->transaction_states =
        arena_allocate_array(&request->arena, listing->room, sizeof *response->transaction_states);
    if (response->unknown_state_filters == NULL || response->transaction_states == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < body->state_filters_count; i++) {
        if (!is_state(body->state_filters[i]))
            response->unknown_state_filters[response->unknown_state_filters_count++] =
                body->state_filters[i];
    }
    transaction_each(coordinator, add, listing);
    if (listing->error != ERROR_NONE)
        response->transaction_states_count = 0;
    return listing->error;
}

void handle_list_transactions(struct request *request)
{
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request_response(request);
    struct listing listing = {.request = request};
    enum error error = ERROR_NONE;
    if (response != NULL && transaction_coordinator_loading(request->broker->transactions))
        error = ERROR_COORDINATOR_LOAD_IN_PROGRESS; /* It would not be complete. */
    else if (response != NULL && body->transactional_id_pattern.size > 0)
        error = pattern_new(body->transactional_id_pattern, &listing.pattern);
    if (response != NULL) {
        response->unknown_state_filters = WIRE_EMPTY;
        response->transaction_states = WIRE_EMPTY;
        if (error == ERROR_NONE)
            error = list(&listing);
        response->error_code = error_to_kafka(error);
    }
    pattern_free(listing.pattern);
    request_end(request, response != NULL && error != ERROR_OUT_OF_MEMORY);
}
