/* SPDX-License-Identifier: Apache-2.0 */
/* A client's Fetch at brokers of several releases: it never waits on a shared connection. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "client/consumer.h"
#include "tests/test.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"
#include "wire/api_offset_for_leader_epoch.h"
#include "wire/api_text_stat.h"

enum { WAIT_MS = 5000, START_OFFSET = 40 };

static struct partition_state {
    int64_t end;
    enum error error;
    int32_t throttle_ms; /* For the next response. */
    int shared_fetches;
    bool needs_wait;   /* The records lie in remote storage. */
    int64_t epoch_end; /* Of every earlier leader epoch. */
    int32_t bytes_max; /* That storage is too slow for a Fetch of more. 0: no limit. */
    int32_t follower;  /* The leader sends readers there. 0: it serves them itself. */
    int64_t follower_end;
} partition;

struct fetch {
    struct client_request request;
    struct fetch_request_fetch_topic topic;
    struct fetch_request_fetch_partition partition;
};

static void epoch_serve(struct cluster_fixture *f, struct call *call,
                        const struct offset_for_leader_epoch_request *body,
                        struct offset_for_leader_epoch_response *answer)
{
    int32_t epoch = f->truth.topics[0].leader_epoch;
    assert_true(body->topics->partitions->leader_epoch < epoch);
    assert_int_equal(body->topics->partitions->current_leader_epoch, epoch);
    answer->topics = arena_allocate(&call->arena, sizeof *answer->topics);
    answer->topics->topic = body->topics->topic;
    answer->topics->partitions = arena_allocate(&call->arena, sizeof *answer->topics->partitions);
    answer->topics_count = answer->topics->partitions_count = 1;
    answer->topics->partitions->end_offset = partition.epoch_end;
}

static void offsets_serve(struct cluster_fixture *f, struct call *call,
                          const struct list_offsets_request *body,
                          struct list_offsets_response *answer)
{
    answer->topics = arena_allocate(&call->arena, sizeof *answer->topics);
    answer->topics->name = body->topics->name;
    answer->topics->partitions = arena_allocate(&call->arena, sizeof *answer->topics->partitions);
    answer->topics_count = answer->topics->partitions_count = 1;
    answer->topics->partitions->offset = partition.end;
    answer->topics->partitions->leader_epoch = f->truth.topics[0].leader_epoch;
}

/* A Fetch on a lane is answered at once too, so the watch backs off up to a second. */
static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    static const uint8_t batch[] = "................\2 and the rest of a batch";
    const struct fetch_request *body = request;
    struct fetch_response *answer = response;
    if (call->api->key == API_OFFSET_FOR_LEADER_EPOCH)
        epoch_serve(f, call, request, response);
    if (call->api->key == API_LIST_OFFSETS)
        offsets_serve(f, call, request, response);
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
    if (broker->id == partition.follower)
        data->high_watermark = partition.follower_end;
    data->last_stable_offset = data->high_watermark;
    if (partition.follower != 0 && broker->id != partition.follower && call->version >= 11)
        data->preferred_read_replica = partition.follower;
    else if (asked->partitions[0].fetch_offset > data->high_watermark)
        data->error_code = error_to_kafka(ERROR_OFFSET_OUT_OF_RANGE);
    else if (asked->partitions[0].fetch_offset < data->high_watermark && data->error_code == 0 &&
             (!partition.needs_wait || body->max_wait_ms > 0) &&
             (partition.bytes_max == 0 ||
              asked->partitions[0].partition_max_bytes <= partition.bytes_max))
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
    client_request_init(request, f->broker, SLICE_NULL, API_FETCH, 17);
    fetch_request_fetch_topic_init(&fetch->topic);
    fetch_request_fetch_partition_init(&fetch->partition);
    fetch->partition.fetch_offset = START_OFFSET;
    fetch->partition.partition_max_bytes = 4 << 20;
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

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(a_fetch_waits_through_a_watch_in_every_release)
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

TEST(a_quiet_partition_is_fetched_once)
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

TEST(a_throttled_fetch_is_sent_again_after_the_pause)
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

TEST(a_former_leader_is_not_waited_at)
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

TEST(records_that_need_a_wait_get_one)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    partition.end++;
    partition.needs_wait = true;
    fetch_start(f, &fetch, topic_id);
    fetch_expect(f, &fetch, 100, ERROR_NONE, true);
}

TEST(slow_remote_storage_is_asked_for_less)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    partition.end++;
    partition.needs_wait = true;
    partition.bytes_max = 100000;
    fetch_start(f, &fetch, topic_id);
    fetch_expect(f, &fetch, 100, ERROR_NONE, true);
}

TEST(the_follower_that_the_leader_names_is_read)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    partition.follower = f->brokers[2].id;
    fetch_start(f, &fetch, topic_id);
    simulated_executor_run_for(f->executor, 100);
    assert_true(f->versions[API_FETCH] < 11); /* The watch waits at the leader. */
    partition.follower_end = ++partition.end;
    fetch_expect(f, &fetch, 200, ERROR_NONE, true);

    partition.follower_end = START_OFFSET - 1; /* The reader's place is not lost. */
    fetch_start(f, &fetch, topic_id);
    fetch_expect(f, &fetch, 100, ERROR_OFFSET_NOT_AVAILABLE, false);
}

TEST(a_follower_that_lags_does_not_end_the_partition)
{
    struct cluster_fixture *f = *state;
    struct fetch fetch;
    struct uuid topic_id = cluster_open(f, KAFKA_NEWEST);
    partition.follower = f->brokers[2].id;
    partition.follower_end = partition.end++;
    partition.needs_wait = true;
    fetch_start(f, &fetch, topic_id);
    ((struct fetch_request *)fetch.request.body)->max_wait_ms = 0;
    simulated_executor_run_for(f->executor, 200);
    assert_false(fetch.request.is_running);
    const struct fetch_response *response = fetch.request.response;
    assert_int_equal(response->responses->partitions->high_watermark, partition.end);
    assert_int_equal(response->responses->partitions->last_stable_offset, partition.end);
    client_request_done(&fetch.request);
}

TEST(a_fetch_that_waits_can_be_cancelled)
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

static void consumer_ignored(struct client_consumer *consumer)
{
    (void)consumer;
}

/* The same broker leads again while the consumer's first Fetch waits. */
TEST(a_consumer_checks_its_place_once_with_each_new_leader)
{
    static const struct {
        enum fake_release release;
        int64_t epoch_end, cut_offset;
        uint32_t checks;
    } cases[] = {
        {KAFKA_2_8, START_OFFSET - 1, START_OFFSET - 1, 1},
        {KAFKA_NEWEST, 0, 0, 1},
        {KAFKA_NEWEST, START_OFFSET, -1, 1},
        {KAFKA_NEWEST, -1, -1, 1}, /* The broker does not know the epoch. */
        {KAFKA_2_1, 0, -1, 0},
        {KAFKA_0_11, 0, -1, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct cluster_fixture *f = *state;
        struct client_consumer consumer;
        struct uuid topic_id = cluster_open(f, cases[i].release);
        client_consumer_init(&consumer, f->broker, SLICE_NULL);
        consumer.checks_place = true;
        consumer.topic_id = topic_id;
        consumer.topic = slice_of("orders");
        consumer.next = START_OFFSET;
        consumer.arrived = consumer.ended = consumer_ignored;
        client_consumer_fetch(&consumer);
        simulated_executor_run_for(f->executor, 100);
        partition.epoch_end = cases[i].epoch_end;
        f->truth.topics[0].leader_epoch++;
        simulated_executor_run_for(f->executor, 3 * WAIT_MS);
        assert_int_equal(consumer.error, cases[i].cut_offset < 0 ? ERROR_NONE : ERROR_STALE);
        assert_int_equal(consumer.cut_offset, cases[i].cut_offset);
        assert_int_equal(f->requests[API_OFFSET_FOR_LEADER_EPOCH], cases[i].checks);
        client_consumer_end(&consumer);
        simulated_executor_run_for(f->executor, 100);
        assert_int_equal(cluster_fixture_teardown(state), 0);
        assert_int_equal(cluster_fixture_setup(state), 0);
    }
}

/* With the catalog's epoch, a reader that begins at this end would find its log cut. */
TEST(an_end_has_the_epoch_of_its_leader_while_the_catalog_lags)
{
    struct cluster_fixture *f = *state;
    struct client_request request;
    struct text_stat_request_partition asked = {0};
    struct text_stat_request_topic topic = {
        .topic_id = cluster_open(f, KAFKA_NEWEST), .partitions = &asked, .partitions_count = 1};
    int32_t epoch = ++f->truth.topics[0].leader_epoch;
    client_request_init(&request, f->broker, SLICE_NULL, API_TEXT_STAT, 0);
    struct text_stat_request *body = request.body;
    body->topics = &topic;
    body->topics_count = 1;
    request.target = client_to_leader(topic.topic_id, 0);
    assert_int_equal(cluster_fixture_run(f, &request), ERROR_NONE);
    const struct text_stat_response *response = request.response;
    assert_int_equal(response->topics->partitions->leader_epoch, epoch);
    client_request_done(&request);
}
