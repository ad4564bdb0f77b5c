/* SPDX-License-Identifier: Apache-2.0 */
/* Reading from scripted brokers before Kafka 0.11. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "foreign/old_apis.h"
#include "foreign/text.h"
#include "fs/source_fixture.h"
#include "tests/record/old_samples.h"
#include "tests/test.h"
#include "wire/api_list_offsets.h"

enum { START = 5, MESSAGES_MAX = 8, LARGE_BYTES = 3 << 20 };

static const struct {
    enum fake_release release;
    int16_t metadata, fetch, offsets; /* The versions that are sent. */
} releases[] = {{KAFKA_0_9, 0, 0, 0}, {KAFKA_0_10_0, 1, 2, 0}, {KAFKA_0_10_2, 2, 3, 1}};

#define EACH_RELEASE(i) for (size_t i = 0; (i) < sizeof releases / sizeof releases[0]; (i)++)

/* The only partition of "orders". Its first offset is START. */
static struct scene {
    struct cluster_fixture *f;
    struct uuid topic_id;
    struct text log;
    size_t positions[MESSAGES_MAX + 1];
    int64_t end;
    enum error error; /* For ListOffsets. */
    bool withholds;
    int32_t bytes_asked;
    struct client_request request;
} s;

static void message_add(size_t size)
{
    uint8_t *value = memory_allocate(size);
    old_message_add(&s.log, s.f->brokers[0].release > KAFKA_0_9, 0, s.end++, SLICE_NULL,
                    slice_from(value, size));
    s.positions[s.end - START] = s.log.size;
    memory_free(value);
}

#define ONE(array) (array##_count = 1, (array) = arena_allocate(&call->arena, sizeof *(array)))

static void fetch_serve(struct call *call, const struct fetch_request *body,
                        struct fetch_response *response)
{
    const struct fetch_request_fetch_partition *asked = body->topics->partitions;
    assert_true(slice_equals_text(body->topics->topic, "orders"));
    ONE(response->responses)->topic = body->topics->topic;
    struct fetch_response_partition_data *data = ONE(response->responses->partitions);
    data->high_watermark = s.end;
    s.bytes_asked = asked->partition_max_bytes;
    if (asked->fetch_offset < START)
        data->error_code = error_to_kafka(ERROR_OFFSET_OUT_OF_RANGE);
    if (asked->fetch_offset < START || asked->fetch_offset == s.end || s.withholds)
        return;
    const size_t *at = &s.positions[asked->fetch_offset - START];
    size_t size = (size_t)asked->partition_max_bytes;
    if (call->version >= 3 && size < at[1] - at[0])
        size = at[1] - at[0];
    data->records.data =
        slice_from(s.log.bytes + at[0], size < s.log.size - at[0] ? size : s.log.size - at[0]);
}

static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    (void)f, (void)broker;
    if (call->api->key == API_FETCH)
        fetch_serve(call, request, response);
    if (call->api->key != API_LIST_OFFSETS)
        return ERROR_NONE;
    const struct list_offsets_request *body = request;
    struct list_offsets_response *answer = response;
    int64_t time = body->topics->partitions->timestamp;
    assert_true(time < 0 || call->version > 0);
    ONE(answer->topics)->name = body->topics->name;
    ONE(answer->topics->partitions)->error_code = error_to_kafka(s.error);
    answer->topics->partitions->offset = time == OFFSET_EARLIEST ? START
                                         : time == OFFSET_LATEST ? s.end
                                                                 : time - 1000;
    return ERROR_NONE;
}

static void scene_begin(struct cluster_fixture *f, enum fake_release release)
{
    s = (struct scene){.f = f, .end = START};
    f->truth = (struct fake_view){0};
    f->serve = serve;
    f->options.lacks_api_versions = release == KAFKA_0_9;
    assert_int_equal(cluster_fixture_open(f, release), ERROR_NONE);
    s.topic_id = cluster_fixture_topic(f, "orders", 1)->id;
}

static void scene_end(void)
{
    client_request_done(&s.request);
    cluster_fixture_close(s.f);
    text_done(&s.log);
}

static void *request_begin(enum api_key key, int16_t version)
{
    client_request_done(&s.request);
    client_request_init(&s.request, s.f->broker, SLICE_NULL, (int16_t)key, version);
    s.request.target = client_to_leader(s.topic_id, 0);
    s.request.should_retry = client_never_retry;
    return s.request.body;
}

static const struct text_stat_response_partition_answer *stat_at(int8_t kind, int64_t value)
{
    struct text_stat_request_place place = {kind, value};
    struct text_stat_request_partition partition = {.places = &place, .places_count = 1};
    struct text_stat_request_topic topic = {
        .topic_id = s.topic_id, .partitions = &partition, .partitions_count = 1};
    struct text_stat_request *body = request_begin(API_TEXT_STAT, 0);
    body->topics = &topic;
    body->topics_count = 1;
    assert_int_equal(cluster_fixture_run(s.f, &s.request), ERROR_NONE);
    return ((const struct text_stat_response *)s.request.response)->topics->partitions;
}

static const struct fetch_response_partition_data *read_at(int64_t offset, int32_t max_bytes)
{
    struct fetch_one fetch;
    fetch_one_init(&fetch, s.topic_id, SLICE_NULL, 0, max_bytes, false);
    fetch.partition.fetch_offset = offset;
    *(struct fetch_request *)request_begin(API_FETCH, 17) = fetch.body;
    assert_int_equal(cluster_fixture_run(s.f, &s.request), ERROR_NONE);
    return ((const struct fetch_response *)s.request.response)->responses->partitions;
}

/* The mount reads from below the log's start. */
static void assert_mount_reads(enum error expected)
{
    struct sample sample;
    struct kernel *kernel = sample_mount(s.f->executor, s.f->broker);
    assert_int_equal(sample_read(kernel, 0, &sample), expected);
    assert_true(expected != ERROR_NONE ||
                (sample.batch_count > 0 && sample.read.batches.text == START));
    sample_umount(kernel);
}

static void assert_first(struct slice records, int64_t offset, size_t size_least)
{
    struct batch_header header;
    assert_int_equal(fetched_batch_take(&records, &header), ERROR_NONE);
    assert_int_equal(header.base_offset, offset);
    assert_true(header.size > size_least);
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

/* The scripted brokers fail the test if a question would make a topic. */
TEST(topics_are_found_and_missed_in_the_list_of_all)
{
    EACH_RELEASE(i)
    {
        scene_begin(*state, releases[i].release);
        struct catalog *catalog = s.f->broker->catalog;
        assert_int_equal(catalog_node_count(catalog), FAKE_BROKERS);
        assert_int_equal(s.f->versions[API_METADATA], releases[i].metadata);
        (void)fake_topic_add(s.f, "other", 1);
        assert_int_equal(cluster_fixture_refresh(s.f, FOREIGN_TOPIC, "absent"), ERROR_NONE);
        assert_null(catalog_topic_find(catalog, slice_of("absent")));
        assert_int_equal(cluster_fixture_topic(s.f, "third", 3)->partition_count, 3);
        fake_topic_find(&s.f->truth, slice_of("orders"))->name[0] = '\0';
        assert_int_equal(cluster_fixture_refresh(s.f, FOREIGN_TOPICS, NULL), ERROR_NONE);
        assert_non_null(catalog_topic_find(catalog, slice_of("other")));
        assert_null(catalog_topic_find(catalog, slice_of("orders")));
        scene_end();
    }
}

TEST(places_are_found_and_a_time_is_not_guessed)
{
    EACH_RELEASE(i)
    {
        scene_begin(*state, releases[i].release);
        for (int k = 0; k < 4; k++)
            message_add(10);
        const struct text_stat_response_partition_answer *answer = stat_at(PLACE_BEFORE_END, 3);
        const int64_t found[] = {answer->error_code, answer->text_start, answer->text_end,
                                 answer->places->offset, answer->places->records};
        const int64_t wanted[] = {0, START, START + 4, START + 1, 3};
        assert_memory_equal(found, wanted, sizeof wanted);
        assert_int_equal(s.f->versions[API_LIST_OFFSETS], releases[i].offsets);
        answer = stat_at(PLACE_TIME, 1000 + START + 2);
        if (releases[i].offsets == 0)
            assert_int_equal(answer->error_code, error_to_kafka(ERROR_UNSUPPORTED_VERSION));
        else
            assert_int_equal(answer->places->offset, START + 2);
        s.error = ERROR_NOT_LEADER_OR_FOLLOWER;
        assert_int_equal(stat_at(PLACE_OFFSET, 0)->error_code, error_to_kafka(s.error));
        scene_end();
    }
}

TEST(a_message_that_is_cut_off_is_not_the_end)
{
    EACH_RELEASE(i)
    {
        scene_begin(*state, releases[i].release);
        message_add(10);
        message_add(LARGE_BYTES);
        assert_mount_reads(ERROR_NONE);
        assert_int_equal(s.f->versions[API_FETCH], releases[i].fetch);
        assert_first(read_at(START + 1, 4096)->records.data, START + 1, LARGE_BYTES);
        assert_true(s.bytes_asked < 2 * LARGE_BYTES);
        assert_first(read_at(START, 10)->records.data, START, 10); /* Cut before its magic. */
        const struct fetch_response_partition_data *end = read_at(s.end, 4096);
        assert_int_equal(end->error_code, 0);
        assert_int_equal(end->records.data.size, 0);
        s.withholds = true;
        assert_mount_reads(ERROR_REQUEST_TIMED_OUT);
        assert_int_equal(read_at(START, 4096)->records.data.size, 0);
        assert_int_equal(s.bytes_asked, releases[i].fetch < 3 ? 128 << 20 : 4096);
        scene_end();
    }
}

static void fetch_ended(struct client_request *request)
{
    (void)request;
}

TEST(a_waiting_fetch_gets_a_large_message)
{
    EACH_RELEASE(i)
    {
        scene_begin(*state, releases[i].release);
        struct fetch_one fetch;
        fetch_one_init(&fetch, s.topic_id, SLICE_NULL, 0, 4096, false);
        fetch.partition.fetch_offset = START;
        fetch.body.max_wait_ms = 5000;
        *(struct fetch_request *)request_begin(API_FETCH, 17) = fetch.body;
        s.request.done = fetch_ended;
        client_request_start(&s.request, 10000);
        simulated_executor_run_for(s.f->executor, 100);
        assert_true(s.request.is_running);
        message_add(LARGE_BYTES);
        simulated_executor_run_for(s.f->executor, 200);
        assert_false(s.request.is_running);
        assert_int_equal(s.request.error, ERROR_NONE);
        const struct fetch_response *response = s.request.response;
        assert_first(response->responses->partitions->records.data, START, LARGE_BYTES);
        scene_end();
    }
}

static enum error decoded(enum api_key key, const uint8_t *bytes, size_t size)
{
    union {
        struct fetch_response fetch;
        struct list_offsets_response offsets;
    } response;
    struct arena arena;
    struct reader reader;
    arena_init(&arena, 1 << 20);
    reader_init(&reader, slice_from(bytes, size));
    enum error error = old_api_find(key)->response.decode(&reader, 0, &arena, &response);
    arena_done(&arena);
    return error;
}

TEST_WITH(damaged_responses_are_refused, NULL, NULL)
{
    /* One topic "t" with one partition: a message set of two bytes, and one offset. */
    static const uint8_t fetch[31] = {[3] = 1, [5] = 1, 't', [10] = 1, [28] = 2};
    uint8_t offsets[29] = {[3] = 1, [5] = 1, 't', [10] = 1, [20] = 1};
    for (size_t size = 0; size <= sizeof fetch; size++)
        assert_int_equal(decoded(API_FETCH, fetch, size),
                         size < sizeof fetch ? ERROR_MALFORMED : ERROR_NONE);
    for (size_t size = 0; size <= sizeof offsets; size++)
        assert_int_equal(decoded(API_LIST_OFFSETS, offsets, size),
                         size < sizeof offsets ? ERROR_MALFORMED : ERROR_NONE);
    offsets[20] = 2;
    assert_int_equal(decoded(API_LIST_OFFSETS, offsets, sizeof offsets), ERROR_MALFORMED);
}

TEST_WITH(a_node_has_none_of_these_versions, NULL, NULL)
{
    assert_int_equal(api_find(API_FETCH)->version_min, old_api_find(API_FETCH)->version_max + 1);
    assert_int_equal(api_find(API_LIST_OFFSETS)->version_min,
                     old_api_find(API_LIST_OFFSETS)->version_max + 1);
}
