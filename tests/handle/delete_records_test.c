/* SPDX-License-Identifier: Apache-2.0 */
/* DeleteRecords: how far, and of what. */
#include "handle/replica_fetch_fixture.h"
#include "partition/replica.h"
#include "tests/test.h"
#include "wire/api_delete_records.h"

static void delete_before(struct broker_fixture *f, const char *topic, int32_t partition,
                          int64_t offset, enum error expected, int64_t low_watermark)
{
    struct exchange exchange;
    struct delete_records_request *body = exchange_begin(f, &exchange, API_DELETE_RECORDS, 2);
    struct delete_records_request_delete_records_partition asked = {partition, offset};
    struct delete_records_request_delete_records_topic asked_topic = {slice_of(topic), &asked, 1};
    body->topics = &asked_topic;
    body->topics_count = 1;
    const struct delete_records_response *answer = exchange_run(f, &exchange);
    assert_slice(answer->topics[0].name, topic);
    assert_kafka_error(answer->topics[0].partitions[0].error_code, expected);
    assert_int_equal(answer->topics[0].partitions[0].low_watermark, low_watermark);
    exchange_done(&exchange);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Up to an offset, up to the high watermark, never back, never beyond. */
TEST(the_start_of_a_log_moves)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 10, -1);
    delete_before(f, "orders", 0, 4, ERROR_NONE, 4);
    delete_before(f, "orders", 0, 2, ERROR_NONE, 4);
    delete_before(f, "orders", 0, 11, ERROR_OFFSET_OUT_OF_RANGE, -1);
    delete_before(f, "orders", 0, -2, ERROR_OFFSET_OUT_OF_RANGE, -1);
    delete_before(f, "orders", 0, INT64_MAX, ERROR_OFFSET_OUT_OF_RANGE, -1);
    delete_before(f, "orders", 0, -1, ERROR_NONE, 10);
}

/* What is not there, and what only compacts. */
TEST(other_partitions_are_refused)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    delete_before(f, "orders", 1, 0, ERROR_UNKNOWN_TOPIC_OR_PARTITION, -1);
    delete_before(f, "orders", -1, 0, ERROR_UNKNOWN_TOPIC_OR_PARTITION, -1);
    delete_before(f, "missing", 0, 0, ERROR_UNKNOWN_TOPIC_OR_PARTITION, -1);
    fixture_set(f, "log.cleanup.policy", "compact");
    fixture_topic(f, "table", 1);
    delete_before(f, "table", 0, 0, ERROR_POLICY_VIOLATION, -1);
}

static int32_t live_node;

static bool is_live(struct partition_quorum *quorum, int32_t node_id)
{
    (void)quorum;
    return node_id == live_node;
}

TEST(a_silent_replica_is_awaited_until_it_reports_or_is_fenced)
{
    enum { STAYS_SILENT, IS_FENCED, REPORTS };
    static struct partition_quorum quorum = {.may_join_isr = is_live};
    struct broker_fixture *f = *state;
    fixture_replicated_topic(f, "orders");
    f->broker.partitions->options.quorum = &quorum;
    for (int fate = STAYS_SILENT; fate <= REPORTS; fate++) {
        struct exchange exchange;
        struct delete_records_request *body = exchange_begin(f, &exchange, API_DELETE_RECORDS, 2);
        struct delete_records_request_delete_records_partition asked = {0, -1};
        struct delete_records_request_delete_records_topic topic = {slice_of("orders"), &asked, 1};
        body->topics = &topic;
        body->topics_count = 1;
        body->timeout_ms = fate == STAYS_SILENT ? 700 : 30000;
        live_node = FOLLOWER;
        exchange_start(f, &exchange);
        simulated_executor_run_for(f->executor, 500);
        assert_int_equal(exchange.done, 0);
        if (fate == IS_FENCED)
            live_node = -1;
        else if (fate == REPORTS)
            (void)follower_session_begin(f, 0, -1);
        simulated_executor_run_for(f->executor, 500);
        const struct delete_records_response *answer = exchange_answer(&exchange);
        assert_kafka_error(answer->topics->partitions->error_code,
                           fate == STAYS_SILENT ? ERROR_REQUEST_TIMED_OUT : ERROR_NONE);
        exchange_done(&exchange);
    }
    f->broker.partitions->options.quorum = NULL;
}
