/* SPDX-License-Identifier: Apache-2.0 */
/* A client's Fetch at brokers of several releases: it never waits on a shared connection. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "wire/api_fetch.h"

#include <cmocka.h>

enum { WAIT_MS = 5000, START_OFFSET = 40 };

static struct partition_state {
    int64_t end;
    enum error error;
    int32_t throttle_ms; /* For the next response. */
    int shared_fetches;
    bool needs_wait; /* The records lie in remote storage. */
} partition;

struct fetch {
    struct client_request request;
    struct fetch_request_fetch_topic topic;
    struct fetch_request_fetch_partition partition;
};

/* A Fetch on a lane is answered at once too, so the watch backs off up to a second. */
static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    static const uint8_t batch[] = "................\2 and the rest of a batch";
    const struct fetch_request *body = request;
    struct fetch_response *answer = response;
    if (call->api->key != API_FETCH)
        return ERROR_NONE;
    const struct fetch_request_fetch_topic *asked = body->topics;
    assert_true(call->version < 13 ? slice_equals(asked->topic, slice_of("orders"))
                                   : uuid_equals(&asked->topic_id, &f->truth.topics[0].id));
    assert_true(call->lane != 0 || body->max_wait_ms == 0 || partition.needs_wait);
    partition.shared_fetches += call->lane == 0;
    answer->throttle_time_ms = partition.throttle_ms;
    partition.throttle_ms = 0;
    if (answer->throttle_time_ms > 0)
        return ERROR_NONE;
    long countdown = memory_fault_pause();
    answer->responses = arena_allocate(&call->arena, sizeof *answer->responses);
    struct fetch_response_partition_data *data = arena_allocate(&call->arena, sizeof *data);
    memory_fault_resume(countdown);
    fetch_response_fetchable_topic_response_init(answer->responses);
    fetch_response_partition_data_init(data);
    answer->responses_count = answer->responses->partitions_count = 1;
    answer->responses->topic = asked->topic;
    answer->responses->topic_id = asked->topic_id;
    answer->responses->partitions = data;
    data->error_code = error_to_kafka(partition.error);
    int32_t epoch = asked->partitions[0].current_leader_epoch;
    if (epoch >= 0 && epoch < f->truth.topics[0].leader_epoch)
        data->error_code = error_to_kafka(ERROR_FENCED_LEADER_EPOCH);
    /* A follower answers too, and has stopped copying. */
    data->high_watermark = broker->id == f->truth.topics[0].leader ? partition.end : START_OFFSET;
    data->last_stable_offset = data->high_watermark;
    if (asked->partitions[0].fetch_offset < data->high_watermark && data->error_code == 0 &&
        (!partition.needs_wait || body->max_wait_ms > 0))
        data->records.data = slice_from(batch, sizeof batch);
    return ERROR_NONE;
}

static struct uuid cluster_open(struct cluster_fixture *f, enum fake_release release)
{
    partition = (struct partition_state){.end = START_OFFSET};
    f->serve = serve;
    assert_int_equal(cluster_fixture_open(f, release), ERROR_NONE);
    return cluster_fixture_topic(f, "orders", 1)->id;
}

static void fetch_ended(struct client_request *request)
{
    (void)request;
}

static void fetch_start(struct cluster_fixture *f, struct fetch *fetch, struct uuid topic_id)
{
    struct client_request *request = &fetch->request;
    assert_int_equal(client_request_init(request, f->broker, SLICE_NULL, API_FETCH, 17), 0);
    fetch_request_fetch_topic_init(&fetch->topic);
    fetch_request_fetch_partition_init(&fetch->partition);
    fetch->partition.fetch_offset = START_OFFSET;
    fetch->partition.partition_max_bytes = 1000;
    fetch->topic.topic_id = topic_id;
    fetch->topic.partitions = &fetch->partition;
    fetch->topic.partitions_count = 1;
    struct fetch_request *body = request->body;
    body->max_wait_ms = WAIT_MS;
    body->topics = &fetch->topic;
    body->topics_count = 1;
    request->target = client_to_leader(topic_id, 0);
    request->channel = CALL_READ;
    request->done = fetch_ended;
    client_request_start(request, 2 * WAIT_MS);
}

/* Runs for `ms`, and checks and frees the response. */
static void fetch_expect(struct cluster_fixture *f, struct fetch *fetch, int64_t ms,
                         enum error error, bool has_records)
{
    assert_true(fetch->request.is_running);
    simulated_executor_run_for(f->executor, ms);
    assert_false(fetch->request.is_running);
    assert_int_equal(fetch->request.error, ERROR_NONE);
    const struct fetch_response *response = fetch->request.response;
    assert_int_equal(response->responses_count, 1);
    assert_int_equal(response->responses->partitions_count, 1);
    assert_int_equal(response->responses->partitions->error_code, error_to_kafka(error));
    assert_int_equal(response->responses->partitions->records.data.size > 0, has_records);
    client_request_done(&fetch->request);
}

static void a_fetch_waits_through_a_watch_in_every_release(void **state)
{
    for (enum fake_release release = KAFKA_0_11; release <= TOPICFS; release++) {
        struct cluster_fixture *f = *state;
        struct fetch fetch;
        fetch_start(f, &fetch, cluster_open(f, release));
        simulated_executor_run_for(f->executor, 100);
        assert_int_equal(partition.shared_fetches, 1);
        partition.end++;
        fetch_expect(f, &fetch, 200, ERROR_NONE, true);
        assert_int_equal(partition.shared_fetches, 2);
        assert_int_equal(f->versions[API_FETCH] >= 13, release >= KAFKA_NEWEST);
        assert_int_equal(cluster_fixture_teardown(state), 0);
        assert_int_equal(cluster_fixture_setup(state), 0);
    }
}

static void a_quiet_partition_is_fetched_once(void **state)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    for (int round = 0; round < 5; round++) {
        fetch_start(f, &fetch, topic_id);
        simulated_executor_run_for(f->executor, WAIT_MS - 10);
        fetch_expect(f, &fetch, 20, ERROR_NONE, false);
    }
    assert_int_equal(partition.shared_fetches, 1);
    fetch_start(f, &fetch, topic_id);
    partition.error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    fetch_expect(f, &fetch, 1100, ERROR_TOPIC_AUTHORIZATION_FAILED, false);
}

static void a_throttled_fetch_is_sent_again_after_the_pause(void **state)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    partition.end++;
    partition.throttle_ms = 700;
    fetch_start(f, &fetch, topic_id);
    simulated_executor_run_for(f->executor, 690);
    assert_int_equal(partition.shared_fetches, 1);
    fetch_expect(f, &fetch, 50, ERROR_NONE, true);
}

static void a_former_leader_is_not_waited_at(void **state)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    struct fake_topic *topic = &f->truth.topics[0];
    fetch_start(f, &fetch, topic_id);
    simulated_executor_run_for(f->executor, 100);
    topic->leader = f->brokers[topic->leader == f->brokers[0].id].id;
    topic->leader_epoch++;
    partition.end++;
    fetch_expect(f, &fetch, 1100, ERROR_NONE, true);
}

static void records_that_need_a_wait_get_one(void **state)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    partition.end++;
    partition.needs_wait = true;
    fetch_start(f, &fetch, topic_id);
    fetch_expect(f, &fetch, 100, ERROR_NONE, true);
}

static void a_fetch_that_waits_can_be_cancelled(void **state)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    fetch_start(f, &fetch, cluster_open(f, KAFKA_NEWEST));
    simulated_executor_run_for(f->executor, 100);
    client_request_cancel(&fetch.request);
    simulated_executor_run_for(f->executor, 10000);
    assert_int_equal(fetch.request.error, ERROR_INTERRUPTED);
    client_request_done(&fetch.request);
    uint32_t requests = f->requests[API_FETCH];
    simulated_executor_run_for(f->executor, 10000);
    assert_int_equal(f->requests[API_FETCH], requests);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLUSTER_TEST(a_fetch_waits_through_a_watch_in_every_release),
        CLUSTER_TEST(a_quiet_partition_is_fetched_once),
        CLUSTER_TEST(a_throttled_fetch_is_sent_again_after_the_pause),
        CLUSTER_TEST(a_former_leader_is_not_waited_at),
        CLUSTER_TEST(records_that_need_a_wait_get_one),
        CLUSTER_TEST(a_fetch_that_waits_can_be_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
