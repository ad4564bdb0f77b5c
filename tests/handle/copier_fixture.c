/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of a transactional producer. */
#include "handle/copier_fixture.h"

#include "handle/produce_fixture.h"
#include "handle/transactions/coordination.h"
#include "wire/api_add_partitions_to_txn.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"

#include <cmocka.h>

static bool coordinates(void *context)
{
    struct broker_fixture *f = context;
    return transaction_coordinator_check(f->broker.transactions, slice_of("a")) == ERROR_NONE;
}

void copiers_begin(struct broker_fixture *f)
{
    fixture_set(f, "transaction.state.log.num.partitions", "1");
    fixture_raise_level(f);
    if (catalog_topic_find(f->broker.catalog, slice_of("orders")) == NULL)
        fixture_topic(f, "orders", 1);
    assert_true(simulated_executor_run_until(f->executor, coordinates, f, 10000));
}

struct copier copier_new(struct broker_fixture *f, const char *id)
{
    struct exchange exchange;
    struct init_producer_id_request *body = exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, 5);
    body->transactional_id = slice_of(id);
    body->transaction_timeout_ms = 60000;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 50);
    const struct init_producer_id_response *answer = exchange_answer(&exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    struct copier copier = {id, answer->producer_id, answer->producer_epoch, 0};
    exchange_done(&exchange);
    return copier;
}

void copier_add_orders(struct broker_fixture *f, const struct copier *copier)
{
    struct exchange exchange;
    int32_t number = 0;
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {slice_of("orders"),
                                                                              &number, 1};
    struct add_partitions_to_txn_request *body =
        exchange_begin(f, &exchange, API_ADD_PARTITIONS_TO_TXN, 3);
    body->v3_and_below_transactional_id = slice_of(copier->id);
    body->v3_and_below_producer_id = copier->producer_id;
    body->v3_and_below_producer_epoch = copier->epoch;
    body->v3_and_below_topics = &topic;
    body->v3_and_below_topics_count = 1;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 50);
    (void)exchange_answer(&exchange);
    exchange_done(&exchange);
}

enum error copier_produce(struct broker_fixture *f, struct copier *copier, int16_t version)
{
    struct buffer *batch =
        batch_make_idempotent(2, copier->producer_id, copier->epoch, copier->sequence);
    store_be16(batch->data + BATCH_ATTRIBUTES_AT, BATCH_TRANSACTIONAL);
    batch_set_crc(batch->data, batch->size);
    struct exchange exchange;
    struct produce_request *body = exchange_begin(f, &exchange, API_PRODUCE, version);
    struct produce_request_partition_produce_data data = {.records.data =
                                                              slice_from(batch->data, batch->size)};
    struct produce_request_topic_produce_data topic = {
        .name = slice_of("orders"), .partition_data = &data, .partition_data_count = 1};
    *body = (struct produce_request){.transactional_id = slice_of(copier->id),
                                     .acks = -1,
                                     .timeout_ms = 1000,
                                     .topic_data = &topic,
                                     .topic_data_count = 1};
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 50);
    const struct produce_response *answer = exchange_answer(&exchange);
    enum error error = error_from_kafka(answer->responses[0].partition_responses[0].error_code);
    exchange_done(&exchange);
    buffer_unref(batch);
    if (error == ERROR_NONE)
        copier->sequence += 2;
    return error;
}

enum error copier_end(struct broker_fixture *f, struct copier *copier, int16_t version,
                      bool commits)
{
    struct exchange exchange;
    struct end_txn_request *body = exchange_begin(f, &exchange, API_END_TXN, version);
    body->transactional_id = slice_of(copier->id);
    body->producer_id = copier->producer_id;
    body->producer_epoch = copier->epoch;
    body->committed = commits;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 100);
    const struct end_txn_response *answer = exchange_answer(&exchange);
    enum error error = error_from_kafka(answer->error_code);
    if (error == ERROR_NONE && version >= 5) {
        copier->epoch = answer->producer_epoch;
        copier->sequence = 0;
    }
    exchange_done(&exchange);
    return error;
}
