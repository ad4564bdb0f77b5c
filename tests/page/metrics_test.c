/* SPDX-License-Identifier: Apache-2.0 */
/* What Prometheus is told; promtool itself reads it in tests/node/metrics.sh. */
#include "page/metrics.h"

#include "commit_fixture.h"
#include "tests/test.h"

static struct text collect(struct broker_fixture *f)
{
    struct text text = {0};
    assert_int_equal(metrics_collect(NULL, &f->broker, METRICS_ALL, &text), ERROR_NONE);
    return text;
}

static void expect_line(const struct text *text, const char *line)
{
    const char *found = strstr(text->bytes, line);
    if (found == NULL || (found != text->bytes && found[-1] != '\n'))
        fail_msg("there is no line %s", line);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_partition_has_the_exporters_names)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 7, -1);
    struct text text = collect(f);
    expect_line(&text, "kafka_brokers 1\n");
    expect_line(&text, "kafka_topic_partitions{topic=\"orders\"} 1\n");
    expect_line(&text,
                "kafka_topic_partition_current_offset{topic=\"orders\",partition=\"0\"} 7\n");
    expect_line(&text, "kafka_topic_partition_oldest_offset{topic=\"orders\",partition=\"0\"} 0\n");
    expect_line(&text, "kafka_topic_partition_leader{topic=\"orders\",partition=\"0\"} 1\n");
    text_done(&text);
}

/* Otherwise a sum over all nodes would count it more than once. */
TEST(another_nodes_partition_is_its_own)
{
    struct broker_fixture *f = *state;
    (void)fixture_replicated_topic(f, "orders");
    struct text text = collect(f);
    expect_line(&text, "kafka_topic_partition_replicas{topic=\"orders\",partition=\"0\"} 3\n");
    assert_null(
        strstr(text.bytes, "kafka_topic_partition_replicas{topic=\"orders\",partition=\"1\""));
    text_done(&text);
}

TEST(a_groups_lag_adds_up)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 2);
    fixture_append(f, "orders", 0, 7, -1);
    fixture_append(f, "orders", 1, 4, -1);
    commit_offset(f, slice_of("billing"), "orders", 0, 5);
    commit_offset(f, slice_of("billing"), "orders", 1, 1);
    struct text text = collect(f);
    expect_line(&text, "kafka_consumergroup_lag"
                       "{consumergroup=\"billing\",topic=\"orders\",partition=\"0\"} 2\n");
    expect_line(&text,
                "kafka_consumergroup_lag_sum{consumergroup=\"billing\",topic=\"orders\"} 5\n");
    expect_line(&text, "kafka_consumergroup_current_offset_sum"
                       "{consumergroup=\"billing\",topic=\"orders\"} 6\n");
    text_done(&text);
}

TEST(a_hostile_group_adds_no_sample)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 1);
    commit_offset(f, slice_of("x\"} 1\nkafka_brokers 99\n"), "orders", 0, 0);
    struct text text = collect(f);
    assert_null(strstr(text.bytes, "\nkafka_brokers 99"));
    expect_line(&text, "kafka_consumergroup_members{consumergroup=\"x\\\"} 1\\\\x0akafka_brokers "
                       "99\\\\x0a\"} 0\n");
    text_done(&text);
}

TEST(a_request_of_a_client_is_timed)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    (void)exchange_begin(f, &exchange, API_METADATA, 12);
    exchange.request.started_ns = 1;
    (void)exchange_run(f, &exchange);
    exchange_done(&exchange);
    struct text text = collect(f);
    expect_line(&text, "topicfs_kafka_request_latency_seconds_count{request=\"other\"} 1\n");
    expect_line(&text, "topicfs_kafka_request_latency_seconds_count{request=\"produce\"} 0\n");
    text_done(&text);
}
