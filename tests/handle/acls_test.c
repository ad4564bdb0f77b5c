/* SPDX-License-Identifier: Apache-2.0 */
/* ACLs without an authorizer: SECURITY_DISABLED for each thing asked. */
#include "handle/broker_fixture.h"
#include "handle/memory_sweep.h"
#include "tests/test.h"
#include "wire/api_create_acls.h"
#include "wire/api_delete_acls.h"
#include "wire/api_describe_acls.h"

static void fill_creations(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    struct create_acls_request *request = body;
    request->creations = arena_allocate_array(arena, 2, sizeof *request->creations);
    request->creations_count = 2;
    for (int i = 0; i < 2; i++) {
        create_acls_request_acl_creation_init(&request->creations[i]);
        request->creations[i].resource_name = slice_of("orders");
        request->creations[i].principal = slice_of("User:a");
        request->creations[i].host = slice_of("*");
    }
}

static void fill_filters(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    struct delete_acls_request *request = body;
    request->filters = arena_allocate_array(arena, 2, sizeof *request->filters);
    request->filters_count = 2;
    for (int i = 0; i < 2; i++)
        delete_acls_request_delete_acls_filter_init(&request->filters[i]);
}

TEST_WITH(nothing_can_be_looked_at_or_changed, broker_fixture_setup, broker_fixture_teardown)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    for (int16_t version = 1; version <= 3; version++) {
        (void)exchange_begin(f, &exchange, API_DESCRIBE_ACLS, version);
        const struct describe_acls_response *described = exchange_run(f, &exchange);
        assert_kafka_error(described->error_code, ERROR_SECURITY_DISABLED);
        assert_slice(described->error_message, "No Authorizer is configured on the broker");
        assert_int_equal(described->resources_count, 0);
        exchange_done(&exchange);

        fill_creations(f, &exchange.arena, exchange_begin(f, &exchange, API_CREATE_ACLS, version));
        exchange.request.requester.listener_name = "OUTSIDE"; /* `.acls` may store rules. */
        const struct create_acls_response *created = exchange_run(f, &exchange);
        assert_int_equal(created->results_count, 2);
        assert_kafka_error(created->results[1].error_code, ERROR_SECURITY_DISABLED);
        exchange_done(&exchange);

        fill_filters(f, &exchange.arena, exchange_begin(f, &exchange, API_DELETE_ACLS, version));
        exchange.request.requester.listener_name = "OUTSIDE";
        const struct delete_acls_response *deleted = exchange_run(f, &exchange);
        assert_int_equal(deleted->filter_results_count, 2);
        assert_kafka_error(deleted->filter_results[1].error_code, ERROR_SECURITY_DISABLED);
        exchange_done(&exchange);
    }
}

static int16_t creation_error(const void *answer)
{
    return ((const struct create_acls_response *)answer)->results_count != 2;
}

static int16_t deletion_error(const void *answer)
{
    return ((const struct delete_acls_response *)answer)->filter_results_count != 2;
}

/* Any allocation refused: no answer, or all of it. */
TEST(refused_memory_leaves_nothing_out)
{
    sweep_handler(&(struct swept){
        .key = API_CREATE_ACLS, .version = 3, .fill = fill_creations, .error = creation_error});
    sweep_handler(&(struct swept){
        .key = API_DELETE_ACLS, .version = 3, .fill = fill_filters, .error = deletion_error});
}
