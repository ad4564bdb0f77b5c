/* SPDX-License-Identifier: Apache-2.0 */
/* ListTransactions (KIP-664, 994, 1152): those that this node coordinates, by state, producer, age
 * and name (Kafka: TransactionStateManager.listTransactionStates). */
#include "base/pattern.h"
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "transaction/transaction.h"
#include "wire/api_list_transactions.h"

#include <stdlib.h>

enum { MATCH_COST = 20 };

typedef struct list_transactions_response_transaction_state listed;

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

static bool is_wanted(const struct request *request, const struct transaction_view *view)
{
    const struct list_transactions_request *body = request->body;
    int64_t now_ms = executor_wall_clock_ms(request->broker->executor);
    return access_sees(request, ACL_TRANSACTIONAL_ID, view->transactional_id) &&
           has_state(body, transaction_state_name(view->state)) &&
           has_producer(body, view->producer_id) &&
           (body->duration_filter < 0 || now_ms - view->started_ms > body->duration_filter);
}

static bool transaction_add(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;
    struct transaction_view view;
    (void)index;
    walk->spent += (body->state_filters_count + body->producer_id_filters_count) / 64;
    if (!transaction_cursor_next(walk->context, &view) || !is_wanted(request, &view))
        return true;
    if (!walk->is_long &&
        body->transactional_id_pattern.size > 0) /* A short walk matches inside. */
        walk->spent += MATCH_COST;
    struct slice id = arena_copy(&request->arena, view.transactional_id);
    response->transaction_states[response->transaction_states_count++] = (listed){
        .transactional_id = id,
        .producer_id = view.producer_id,
        .transaction_state = slice_of(transaction_state_name(view.state)),
    };
    return id.data != NULL;
}

static void refuse(struct list_transactions_response *response, enum error error)
{
    response->error_code = error_to_kafka(error);
    response->unknown_state_filters = WIRE_EMPTY;
    response->transaction_states = WIRE_EMPTY;
    response->unknown_state_filters_count = response->transaction_states_count = 0;
}

static void listing_end(struct request_walk *walk)
{
    struct table_cursor *cursor = walk->context;
    table_cursor_end(cursor);
    if (cursor->is_short)
        refuse(walk->request->response, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
}

static enum error keep_matching(struct list_transactions_response *response, struct slice text)
{
    struct pattern *pattern = NULL;
    listed *each = response->transaction_states;
    uint32_t kept = 0;
    enum error error = pattern_new(text, &pattern);
    for (uint32_t i = 0; i < response->transaction_states_count && error == ERROR_NONE; i++) {
        bool matches = false;
        error = pattern_match(pattern, each[i].transactional_id, &matches);
        if (matches)
            each[kept++] = each[i];
    }
    response->transaction_states_count = kept;
    pattern_free(pattern);
    return error;
}

static int by_id(const void *left, const void *right)
{
    const listed *a = left, *b = right;
    return slice_compare(a->transactional_id, b->transactional_id);
}

static bool listing_finish(struct request *request)
{
    const struct list_transactions_request *body = request->body;
    struct list_transactions_response *response = request->response;
    enum error error = ERROR_NONE;
    if (body->transactional_id_pattern.size > 0)
        error = keep_matching(response, body->transactional_id_pattern);
    if (error != ERROR_NONE)
        refuse(response, error);
    qsort(response->transaction_states, response->transaction_states_count, sizeof(listed), by_id);
    return error != ERROR_OUT_OF_MEMORY;
}

void handle_list_transactions(struct request *request)
{
    const struct list_transactions_request *body = request->body;
    struct transaction_coordinator *coordinator = request->broker->transactions;
    struct arena *arena = &request->arena;
    struct list_transactions_response *response = request_response(request);
    struct table_cursor *cursor = arena_new(arena, sizeof *cursor);
    struct slice *unknown = arena_allocate_array(arena, body->state_filters_count, sizeof *unknown);
    if (unknown == NULL) {
        request_fail(request);
        return;
    }
    if (transaction_coordinator_loading(coordinator)) { /* It would not be complete. */
        refuse(response, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        request_complete(request);
        return;
    }
    response->unknown_state_filters = unknown;
    for (uint32_t i = 0; i < body->state_filters_count; i++) {
        if (!is_state(body->state_filters[i]))
            unknown[response->unknown_state_filters_count++] = body->state_filters[i];
    }
    uint32_t count = transaction_cursor_start(coordinator, cursor);
    response->transaction_states = arena_allocate_array(arena, count, sizeof(listed));
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = 1,
                                             .step = transaction_add,
                                             .context = cursor,
                                             .end = listing_end,
                                             .finish = listing_finish,
                                             .has_failed = response->transaction_states == NULL});
}
