/* SPDX-License-Identifier: Apache-2.0 */
/* The samples for a node's history, under a simulated clock. */
#include "page/sampler.h"

#include "base/memory.h"
#include "commit_fixture.h"
#include "handle/produce_fixture.h"
#include "page/trends.h"
#include "tests/test.h"

static bool never(void *context)
{
    (void)context;
    return false;
}

static void step(struct broker_fixture *f, struct sampler *sampler)
{
    (void)simulated_executor_run_until(f->executor, never, NULL, HISTORY_STEP_MS);
    sampler_step(sampler);
}

static void assert_last(struct broker_fixture *f, int64_t key, double expected)
{
    assert_float_equal(history_last(f->broker.history, key), expected, expected / 20);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(traffic_lag_and_latency_are_recorded)
{
    struct broker_fixture *f = *state;
    struct sampler *sampler;
    const struct catalog_topic *topic = fixture_topic(f, "orders", 2);
    int64_t records = history_topic_key(HISTORY_TOPIC_RECORDS, &topic->id);
    int64_t lag = history_key(HISTORY_GROUP_LAG, slice_of("billing"));
    commit_offset(f, slice_of("billing"), "orders", 0, 10);
    assert_int_equal(sampler_open(NULL, &f->broker, &sampler), ERROR_NONE);
    fixture_append(f, "orders", 0, 70, -1);
    fixture_append(f, "orders", 1, 30, -1);
    for (int i = 0; i < 100; i++)
        latency_add(&f->broker.latencies[TIMED_FILE_WRITE], i < 90 ? 1000 : 1000000);
    step(f, sampler);
    assert_last(f, HISTORY_RECORDS, 10);
    assert_last(f, records, 10);
    assert_true(history_last(f->broker.history, HISTORY_BYTES) > 10);
    assert_last(f, HISTORY_FILE_WRITE_99, 0.001);
    assert_last(f, lag, 90);
    step(f, sampler);
    assert_last(f, records, 0);
    assert_last(f, HISTORY_FILE_WRITE_99, 0);
    assert_last(f, HISTORY_LAG, 90);
    commit_offset(f, slice_of("billing"), "orders", 1, 30);
    step(f, sampler);
    assert_last(f, lag, 60);
    assert_last(f, HISTORY_RECORDS, 0); /* The commit went to an internal topic. */
    sampler_close(sampler);
    assert_null(f->broker.history);
}

TEST(a_record_that_is_committed_after_the_step_counts_as_lag)
{
    struct broker_fixture *f = *state;
    struct sampler *sampler;
    struct exchange exchange;
    (void)fixture_topic(f, "orders", 1);
    commit_offset(f, slice_of("billing"), "orders", 0, 0);
    assert_int_equal(sampler_open(NULL, &f->broker, &sampler), ERROR_NONE);
    struct buffer *batch = batch_make(5, SIMULATED_WALL_CLOCK_MS);
    struct produce_request_partition_produce_data data = {.records.data =
                                                              slice_from(batch->data, batch->size)};
    struct produce_request_topic_produce_data topic = {slice_of("orders"), {{0}}, &data, 1};
    struct produce_request *body = exchange_begin(f, &exchange, API_PRODUCE, 9);
    body->acks = 0;
    body->topic_data = &topic;
    body->topic_data_count = 1;
    exchange_start(f, &exchange);
    while (exchange.done == 0) /* It is answered before the sync. */
        assert_true(simulated_executor_step(f->executor));
    sampler_step(sampler);
    assert_last(f, HISTORY_LAG, 0);
    step(f, sampler);
    assert_last(f, HISTORY_LAG, 5);
    exchange_done(&exchange);
    buffer_unref(batch);
    sampler_close(sampler);
}

/* A picture needs memory, so a step without an allocation has taken none. */
TEST(an_idle_node_takes_no_picture)
{
    struct broker_fixture *f = *state;
    struct sampler *sampler;
    (void)fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 5, -1);
    commit_offset(f, slice_of("billing"), "orders", 0, 1);
    assert_int_equal(sampler_open(NULL, &f->broker, &sampler), ERROR_NONE);
    step(f, sampler);
    step(f, sampler);
    memory_fault_arm(0);
    for (int i = 0; i < 10; i++)
        sampler_step(sampler);
    assert_false(memory_fault_fired());
    memory_fault_arm(-1);
    assert_last(f, history_key(HISTORY_GROUP_LAG, slice_of("billing")), 4);
    sampler_close(sampler);
}

/* Compares the last four points of the cluster's series. A + marks a lower bound. */
static void assert_trend(struct broker_fixture *f, int64_t key, const char *expected)
{
    struct picture picture;
    struct trends trends;
    struct text text = {0};
    assert_int_equal(picture_take(NULL, &f->broker, (struct picture_scope){0}, &picture),
                     ERROR_NONE);
    assert_int_equal(trends_init(&trends, &picture, TRENDS_ALL_NODES, 1), ERROR_NONE);
    trends.each->key = key;
    assert_int_equal(trends_take(&trends, &picture, NULL, &f->broker), ERROR_NONE);
    for (size_t i = HISTORY_POINTS - 4; i < HISTORY_POINTS; i++)
        text_add(&text, " %d%s", (int)trends.each->known[i],
                 trends.each->points[i] < trends.each->known[i] ? "+" : "");
    assert_string_equal(text.bytes + 1, expected);
    text_done(&text);
    picture_done(&picture);
}

TEST(the_time_in_which_a_lost_node_was_up_has_a_lower_bound)
{
    struct broker_fixture *f = *state;
    struct sampler *sampler;
    (void)fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 5, -1);
    commit_offset(f, slice_of("billing"), "orders", 0, 1);
    assert_int_equal(sampler_open(NULL, &f->broker, &sampler), ERROR_NONE);
    step(f, sampler);
    fixture_add_node(f, 2);
    step(f, sampler);
    step(f, sampler);
    fixture_fence(f, 2, true);
    step(f, sampler);
    assert_trend(f, HISTORY_LAG, "4 4+ 4+ 4");
    assert_trend(f, HISTORY_RECORDS, "0 0+ 0+ 0");
    assert_trend(f, history_key(HISTORY_GROUP_LAG, slice_of("billing")), "4 4 4 4");
    assert_trend(f, history_key(HISTORY_GROUP_LAG, slice_of("elsewhere")), "0 -1 -1 0");
    sampler_close(sampler);
}

TEST(the_lag_is_a_lower_bound_while_groups_have_no_coordinator)
{
    struct broker_fixture *f = *state;
    struct sampler *sampler;
    const struct catalog_assignment alone = {{2}, 1};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of("__consumer_offsets"),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &alone,
                                      .assignment_count = 1};
    fixture_add_node(f, 2);
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    fixture_fence(f, 2, true);
    assert_int_equal(sampler_open(NULL, &f->broker, &sampler), ERROR_NONE);
    step(f, sampler);
    assert_trend(f, HISTORY_LAG, "-1 -1 -1 0+");
    assert_trend(f, HISTORY_RECORDS, "-1 -1 -1 0");
    sampler_close(sampler);
}
