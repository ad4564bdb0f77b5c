/* SPDX-License-Identifier: Apache-2.0 */
/* TextStat and the mount's source against scripted brokers that have only Kafka's requests. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "client/consumer.h"
#include "foreign/text.h"
#include "fs/source_fixture.h"
#include "record/build.h"
#include "tests/record/old_samples.h"
#include "tests/test.h"
#include "wire/api_list_offsets.h"
#include "wire/api_text_read.h"

enum { ENTRIES_MAX = 10000, NO_PRODUCER = -1, NEWEST_MS = 777 };

/* The log of every partition. A record's value is its offset, and its time 1000 more. */
struct script {
    struct cluster_fixture *f;
    struct uuid topic_id;
    struct text log;
    struct {
        size_t position;
        int64_t last_offset;
    } entries[ENTRIES_MAX];
    uint32_t count;
    int64_t start, end, log_end;
    int64_t open_from; /* The first offset of an open transaction; 0: there is none. */
    struct fetch_response_aborted_transaction aborted[ENTRIES_MAX];
    int64_t aborted_markers[ENTRIES_MAX];
    uint32_t aborted_count;
    size_t fetch_bytes_max;   /* 0: as asked. The rest is cut off. */
    uint32_t segment_entries; /* 0: one segment. */
    enum error error;
    const enum error *next_errors; /* For the next requests, up to NONE. */
    enum { AS_USUAL, THROTTLED, NEEDS_WAIT, WITHHOLDS, OMITS_PARTITION, ADDS_PARTITION } habit;

    struct kernel *kernel;
    struct sample sample;
    struct client_request request;
    struct text_stat_request_topic topic;
    struct text_stat_request_partition partitions[2];
};

static void entry_begin(struct script *s, int64_t last_offset)
{
    s->entries[s->count].position = s->log.size;
    s->entries[s->count++].last_offset = last_offset;
    s->end = last_offset + 1;
}

static void batch_take(struct script *s, struct buffer *batch, int64_t last_offset)
{
    entry_begin(s, last_offset);
    text_add_bytes(&s->log, batch->data, batch->size);
    buffer_unref(batch);
}

/* Each character of `kept` is an offset; compaction has removed those with a '-'. */
static void batch_add(struct script *s, int64_t producer, const char *kept)
{
    struct batch_builder builder;
    struct buffer *batch;
    struct batch_options options = batch_options_default();
    options.base_offset = s->end;
    options.producer_id = producer;
    options.is_transactional = producer != NO_PRODUCER;
    options.last_offset_delta = (int32_t)strlen(kept) - 1;
    batch_builder_init(&builder, &options);
    for (int64_t i = 0; kept[i] != '\0'; i++) {
        char value = (char)('0' + (s->end + i) % 10);
        struct record record = {
            s->end + i, 1000 + s->end + i, SLICE_NULL, slice_from(&value, 1), SLICE_EMPTY, 0};
        if (kept[i] != '-')
            assert_int_equal(batch_builder_append(&builder, &record), ERROR_NONE);
    }
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    batch_take(s, batch, s->end + options.last_offset_delta);
}

/* `aborted_from` is -1 for a commit. Kafka lists aborted transactions in this order. */
static void marker_add(struct script *s, int64_t producer, int64_t aborted_from)
{
    struct buffer *batch;
    struct transaction_marker marker = {.producer_id = producer, .is_commit = aborted_from < 0};
    assert_int_equal(batch_build_marker(&marker, &batch), ERROR_NONE);
    batch_set_base_offset(batch->data, s->end);
    s->aborted[s->aborted_count] =
        (struct fetch_response_aborted_transaction){producer, aborted_from};
    s->aborted_markers[s->aborted_count] = s->end;
    s->aborted_count += aborted_from >= 0;
    batch_take(s, batch, s->end);
}

/* ---- the brokers ---- */

#define ITEMS(array, count)                                                                        \
    (array##_count = (count),                                                                      \
     (array) = arena_allocate_array(&call->arena, (count) + 1, sizeof *(array)))

static int64_t end_of(const struct script *s, int8_t isolation_level)
{
    return isolation_level != 0 && s->open_from != 0 ? s->open_from : s->end;
}

/* The partitions come in reverse order. */
static void offsets_serve(struct script *s, struct call *call,
                          const struct list_offsets_request *body,
                          struct list_offsets_response *response)
{
    uint32_t count = body->topics->partitions_count;
    int64_t end = body->replica_id == -2 ? s->log_end : end_of(s, body->isolation_level);
    assert_true(body->replica_id == -1 || body->replica_id == -2);
    ITEMS(response->topics, 1U)->name = body->topics->name;
    ITEMS(response->topics->partitions, count);
    for (uint32_t i = 0; i < count; i++) {
        int64_t asked = body->topics->partitions[i].timestamp;
        int64_t by_time = asked < 1000 ? 0 : asked - 1000 < end ? asked - 1000 : -1;
        assert_true(asked != OFFSET_NEWEST || call->version >= LIST_OFFSETS_NEWEST);
        response->topics->partitions[count - 1 - i] =
            (struct list_offsets_response_list_offsets_partition_response){
                .partition_index = body->topics->partitions[i].partition_index,
                .error_code = error_to_kafka(s->error),
                .timestamp = asked == OFFSET_NEWEST ? NEWEST_MS : -1,
                .offset = asked == OFFSET_EARLIEST ? s->start
                          : asked == OFFSET_LATEST ? end
                                                   : by_time};
    }
    response->topics->partitions_count +=
        (s->habit == ADDS_PARTITION) - (s->habit == OMITS_PARTITION);
}

static struct slice records_from(const struct script *s, int64_t offset, int64_t end, size_t most)
{
    uint32_t first = 0;
    while (first < s->count && s->entries[first].last_offset < offset)
        first++;
    uint32_t last = first;
    while (last < s->count && s->entries[last].last_offset < end &&
           (last == first || s->segment_entries == 0 || last % s->segment_entries != 0))
        last++;
    if (first == last)
        return SLICE_EMPTY;
    size_t size =
        (last == s->count ? s->log.size : s->entries[last].position) - s->entries[first].position;
    return slice_from(s->log.bytes + s->entries[first].position, size < most ? size : most);
}

static void fetch_serve(struct script *s, struct call *call, const struct fetch_request *body,
                        struct fetch_response *response)
{
    const struct fetch_request_fetch_partition *asked = body->topics->partitions;
    assert_true(call->version >= 13 ? uuid_equals(&body->topics->topic_id, &s->topic_id)
                                    : slice_equals_text(body->topics->topic, "orders"));
    if (s->habit == THROTTLED)
        return;
    ITEMS(response->responses, 1U)->topic = body->topics->topic;
    response->responses->topic_id = body->topics->topic_id;
    struct fetch_response_partition_data *data = ITEMS(response->responses->partitions, 1U);
    bool is_outside = asked->fetch_offset < s->start || asked->fetch_offset > s->end;
    fetch_response_partition_data_init(data);
    data->error_code = error_to_kafka(is_outside ? ERROR_OFFSET_OUT_OF_RANGE : s->error);
    data->high_watermark = s->end - (s->habit == WITHHOLDS);
    data->last_stable_offset = end_of(s, 1);
    if (data->error_code != 0 || s->habit == WITHHOLDS ||
        (s->habit == NEEDS_WAIT && body->max_wait_ms == 0))
        return;
    data->records.data = records_from(s, asked->fetch_offset, end_of(s, body->isolation_level),
                                      s->fetch_bytes_max > 0 ? s->fetch_bytes_max
                                                             : (size_t)asked->partition_max_bytes);
    uint32_t past = 0;
    while (past < s->aborted_count && s->aborted_markers[past] < asked->fetch_offset)
        past++;
    data->aborted_transactions = s->aborted + past;
    data->aborted_transactions_count = body->isolation_level != 0 ? s->aborted_count - past : 0;
}

static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    struct script *s = f->context;
    (void)broker;
    if (s->next_errors != NULL &&
        (call->api->key == API_FETCH || call->api->key == API_LIST_OFFSETS)) {
        s->error = *s->next_errors;
        s->next_errors = s->error == ERROR_NONE ? NULL : s->next_errors + 1;
    }
    if (call->api->key == API_LIST_OFFSETS)
        offsets_serve(s, call, request, response);
    else if (call->api->key == API_FETCH)
        fetch_serve(s, call, request, response);
    else if (call->api->key == API_TEXT_READ)
        ((struct text_read_response *)response)->error_code = error_to_kafka(s->error);
    return ERROR_NONE;
}

static struct script *script_new(struct cluster_fixture *f, enum fake_release release)
{
    struct script *s = f->context = memory_allocate(sizeof *s);
    s->f = f;
    f->truth = (struct fake_view){0};
    f->serve = serve;
    assert_int_equal(cluster_fixture_open(f, release), ERROR_NONE);
    s->topic_id = cluster_fixture_topic(f, "orders", 2)->id;
    s->kernel = sample_mount(f->executor, f->broker);
    return s;
}

static void script_free(struct script *s)
{
    client_request_done(&s->request);
    sample_umount(s->kernel);
    cluster_fixture_close(s->f);
    text_done(&s->log);
    memory_free(s);
}

/* ---- the client ---- */

static void *request_begin(struct script *s, enum api_key key)
{
    long countdown = memory_fault_pause();
    client_request_done(&s->request);
    client_request_init(&s->request, s->f->broker, SLICE_NULL, (int16_t)key, 0);
    memory_fault_resume(countdown);
    s->request.target = client_to_leader(s->topic_id, 0);
    s->request.should_retry = client_never_retry;
    memset(s->f->requests, 0, sizeof s->f->requests);
    return s->request.body;
}

/* Both partitions have the places. The caller may leave the second out. */
static struct text_stat_request *stat_begin(struct script *s,
                                            struct text_stat_request_place *places, uint32_t count)
{
    struct text_stat_request *body = request_begin(s, API_TEXT_STAT);
    for (int32_t i = 0; i < 2; i++)
        s->partitions[i] = (struct text_stat_request_partition){
            .partition_index = i, .places = places, .places_count = count};
    s->topic = (struct text_stat_request_topic){
        .topic_id = s->topic_id, .partitions = s->partitions, .partitions_count = 2};
    body->topics = &s->topic;
    body->topics_count = 1;
    return body;
}

static const struct text_stat_response_partition_answer *stat_run(struct script *s)
{
    assert_int_equal(cluster_fixture_run(s->f, &s->request), ERROR_NONE);
    return ((const struct text_stat_response *)s->request.response)->topics->partitions;
}

static void assert_last(struct script *s, int64_t wanted, int64_t offset, int64_t records)
{
    struct text_stat_request_place place = {PLACE_BEFORE_END, wanted};
    stat_begin(s, &place, 1);
    s->topic.partitions_count = 1;
    const struct text_stat_response_place_answer *found = stat_run(s)->places;
    assert_int_equal(found->offset, offset);
    assert_int_equal(found->position, offset);
    assert_int_equal(found->records, records);
}

/* An error that is retried ends as REQUEST_TIMED_OUT. */
static const struct sample *read_at(struct script *s, int64_t offset, enum error expected)
{
    assert_int_equal(sample_read(s->kernel, offset, &s->sample), expected);
    return &s->sample;
}

/* `wanted` has the base offset of each batch outside the holes. */
static void assert_batches(const struct sample *sample, const char *wanted)
{
    assert_string_equal(sample->offsets, wanted);
}

/* Committed records are at 2, 5, 7, 8 and 11. */
static void transactions_add(struct script *s)
{
    batch_add(s, 1, "x");
    batch_add(s, 2, "x");
    batch_add(s, NO_PRODUCER, "x");
    marker_add(s, 2, 1);
    batch_add(s, 1, "x");
    batch_add(s, 2, "x");
    marker_add(s, 1, 0);
    batch_add(s, 1, "xx--x-");
    marker_add(s, 1, -1);
    marker_add(s, 2, -1);
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(offsets_and_places_take_one_round_trip)
{
    for (enum fake_release release = KAFKA_0_11; release <= KAFKA_NEWEST; release++) {
        struct script *s = script_new(*state, release);
        struct text_stat_request_place places[] = {
            {PLACE_COMMITTED, 1}, {PLACE_TIME, 1005}, {PLACE_TIME, 5000}};
        batch_add(s, NO_PRODUCER, "xxxxxxxxxx");
        s->start = 3;
        s->open_from = 8;
        stat_begin(s, NULL, 0);
        assert_int_equal(stat_run(s)->max_timestamp, -1);
        assert_int_equal(s->f->requests[API_LIST_OFFSETS], 3);

        stat_begin(s, places, 3)->with_replicas = true;
        int64_t began_ms = executor_monotonic_ms(s->f->broker->executor);
        const struct text_stat_response_partition_answer *answer = stat_run(s) + 1;
        assert_int_equal(executor_monotonic_ms(s->f->broker->executor) - began_ms, FAKE_LATENCY_MS);
        const int64_t found[] = {
            answer->partition_index,    answer->error_code,         answer->leader_epoch,
            answer->text_start,         answer->text_end,           answer->high_watermark,
            answer->last_stable_offset, answer->log_size_bytes,     answer->places[0].offset,
            answer->places[0].position, answer->places[1].position, answer->places[2].position};
        const int64_t wanted[] = {1, 0, 0, 3, 8, 10, 8, -1, 3, 1, 5, 8};
        assert_memory_equal(found, wanted, sizeof wanted);
        assert_int_equal(answer->max_timestamp, release == KAFKA_NEWEST ? NEWEST_MS : -1);

        stat_begin(s, NULL, 0)->read_uncommitted = true;
        assert_int_equal(stat_run(s)->text_end, 10);
        for (s->log_end = -1; s->log_end <= 12; s->log_end++) {
            stat_begin(s, NULL, 0)->with_log_end = true;
            assert_int_equal(stat_run(s)->log_end_offset, s->log_end < 10 ? -1 : s->log_end);
            assert_int_equal(s->f->requests[API_LIST_OFFSETS], 4);
        }
        stat_begin(s, NULL, 0)->sync = true;
        assert_int_equal(cluster_fixture_run(s->f, &s->request), ERROR_NONE);
        assert_int_equal(s->f->requests[API_LIST_OFFSETS], 0);
        script_free(s);
    }
}

TEST(refusals_and_odd_answers_are_errors)
{
    struct script *s = script_new(*state, KAFKA_NEWEST);
    static const enum error errors[][2] = {
        {ERROR_TOPIC_AUTHORIZATION_FAILED, ERROR_TOPIC_AUTHORIZATION_FAILED},
        {ERROR_UNKNOWN_TOPIC_OR_PARTITION, ERROR_NOT_LEADER_OR_FOLLOWER},
        {ERROR_UNKNOWN_TOPIC_ID, ERROR_NOT_LEADER_OR_FOLLOWER}};
    read_at(s, 0, ERROR_NONE);
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        s->error = errors[i][0];
        stat_begin(s, NULL, 0);
        assert_int_equal(stat_run(s)->error_code, error_to_kafka(errors[i][1]));
        read_at(s, 0, i == 0 ? s->error : ERROR_REQUEST_TIMED_OUT);
    }
    s->error = ERROR_NONE;
    s->habit = OMITS_PARTITION;
    stat_begin(s, NULL, 0);
    const struct text_stat_response_partition_answer *answers = stat_run(s);
    assert_int_equal(answers[0].error_code, error_to_kafka(ERROR_NETWORK));
    assert_int_equal(answers[1].error_code, 0);
    s->habit = ADDS_PARTITION;
    stat_begin(s, NULL, 0);
    assert_int_equal(cluster_fixture_run(s->f, &s->request), ERROR_NETWORK);
    s->habit = AS_USUAL;
    s->end = -5;
    stat_begin(s, NULL, 0);
    assert_int_equal(stat_run(s)->error_code, error_to_kafka(ERROR_OFFSET_NOT_AVAILABLE));
    script_free(s);
}

TEST(places_before_the_end_count_records)
{
    struct script *s = script_new(*state, KAFKA_NEWEST);
    transactions_add(s);
    for (s->segment_entries = 0; s->segment_entries <= 3; s->segment_entries += 3) {
        assert_last(s, 1, 11, 1);
        assert_last(s, 2, 8, 2);
        assert_last(s, 4, 5, 4);
        assert_last(s, 5, 2, 5);
        assert_last(s, 6, 2, 5);
    }
    assert_last(s, 0, 15, 0);
    assert_last(s, LAST_RECORDS_MAX + 1, 0, -1);
    assert_int_equal(s->f->requests[API_FETCH], 0);
    s->start = 8;
    assert_last(s, 3, 8, -1);

    for (int i = 0; i < 30; i++)
        batch_add(s, NO_PRODUCER, "x");
    s->segment_entries = 0;
    assert_last(s, 10, 35, 10);
    assert_int_equal(s->f->requests[API_FETCH], 1);
    s->segment_entries = 1;
    assert_last(s, 10, 35, -1);
    assert_int_equal(s->f->requests[API_FETCH], LAST_FETCHES_MAX);
    script_free(s);
}

TEST(aborted_batches_are_holes)
{
    struct script *s = script_new(*state, KAFKA_0_11);
    transactions_add(s);
    assert_batches(read_at(s, 0, ERROR_NONE), "2 5 7 13 14 ");
    assert_batches(read_at(s, 4, ERROR_NONE), "5 7 13 14 ");
    const struct sample *response = read_at(s, 8, ERROR_NONE);
    assert_batches(response, "7 13 14 ");
    assert_int_equal(response->read.batches.first_text, 8);

    for (int i = 0; i < LOG_HOLES_MAX + 5; i++) {
        batch_add(s, 3, "x");
        batch_add(s, NO_PRODUCER, "x");
    }
    marker_add(s, 3, 15);
    s->fetch_bytes_max = s->log.size;
    response = read_at(s, 15, ERROR_NONE);
    assert_int_equal(response->hole_count, LOG_HOLES_MAX);
    assert_int_equal(response->batch_count, LOG_HOLES_MAX);
    script_free(s);
}

TEST(a_read_ends_only_where_the_partition_does)
{
    struct script *s = script_new(*state, KAFKA_NEWEST);
    batch_add(s, NO_PRODUCER, "xx");
    batch_add(s, NO_PRODUCER, "--");
    batch_add(s, NO_PRODUCER, "xx");
    assert_batches(read_at(s, 6, ERROR_NONE), "");
    assert_int_equal(s->f->requests[API_FETCH], 1);
    s->fetch_bytes_max = s->log.size - 1;
    assert_batches(read_at(s, 0, ERROR_NONE), "0 2 ");
    s->fetch_bytes_max = BATCH_HEADER_BYTES + 1;
    read_at(s, 0, ERROR_REQUEST_TIMED_OUT); /* No batch ever comes whole. */
    s->fetch_bytes_max = 0;

    s->habit = THROTTLED;
    read_at(s, 0, ERROR_REQUEST_TIMED_OUT);
    s->habit = WITHHOLDS;
    read_at(s, 0, ERROR_REQUEST_TIMED_OUT);
    read_at(s, 6, ERROR_REQUEST_TIMED_OUT); /* Above the high watermark. */
    s->habit = NEEDS_WAIT;
    assert_batches(read_at(s, 4, ERROR_NONE), "4 ");
    s->habit = AS_USUAL;

    s->start = 4;
    const struct sample *response = read_at(s, 1, ERROR_NONE);
    assert_batches(response, "4 ");
    assert_true(response->read.has_skipped && response->read.batches.first_text == 4);
    read_at(s, 7, ERROR_OFFSET_OUT_OF_RANGE);
    /* The broker that lacked the offset was no longer the leader. */
    s->next_errors =
        (const enum error[]){ERROR_OFFSET_OUT_OF_RANGE, ERROR_NOT_LEADER_OR_FOLLOWER, ERROR_NONE};
    assert_batches(read_at(s, 4, ERROR_NONE), "4 ");

    s->start = 0;
    batch_set_base_offset((uint8_t *)s->log.bytes + s->entries[1].position, -3);
    assert_batches(read_at(s, 0, ERROR_NONE), "0 ");
    script_free(s);
}

static void old_message_take(struct script *s, uint8_t magic)
{
    entry_begin(s, s->end);
    old_message_add(&s->log, magic, 0, s->end - 1, SLICE_NULL, slice_of("old"));
}

TEST(old_messages_arrive_as_batches)
{
    struct script *s = script_new(*state, KAFKA_2_1);
    old_message_take(s, 0);
    old_message_take(s, 1);
    batch_add(s, NO_PRODUCER, "xx");
    const struct sample *response = read_at(s, 0, ERROR_NONE);
    assert_batches(response, "0 1 2 ");
    assert_last(s, 3, 1, 3);
    script_free(s);
}

static void consumer_noted(struct client_consumer *consumer)
{
    *(bool *)consumer->owner = true;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

/* `wanted` has the offsets of the first records that arrive. */
static void assert_consumes(struct script *s, int64_t from, bool is_strict, const char *wanted,
                            enum error error)
{
    struct client_consumer consumer;
    struct text seen = {0};
    bool is_noted = false;
    client_consumer_init(&consumer, s->f->broker, SLICE_NULL);
    consumer.checks_place = true;
    consumer.owner = &is_noted;
    consumer.topic_id = s->topic_id;
    consumer.topic = slice_of("orders");
    consumer.next = from;
    consumer.fails_below_start = consumer.fails_behind_end = is_strict;
    consumer.arrived = consumer.ended = consumer_noted;
    client_consumer_fetch(&consumer);
    assert_true(simulated_executor_run_until(s->f->executor, is_set, &is_noted, 10000));
    for (struct client_record *record; (record = client_consumer_take(&consumer)) != NULL;
         memory_free(record))
        text_add(&seen, "%lld ", (long long)record->offset);
    assert_string_equal(seen.size == 0 ? "" : seen.bytes, wanted);
    assert_int_equal(consumer.error, error);
    client_consumer_end(&consumer);
    text_done(&seen);
}

TEST(a_consumer_skips_and_repeats_nothing_in_silence)
{
    struct script *s = script_new(*state, KAFKA_2_8);
    old_message_take(s, 1);
    assert_consumes(s, 0, true, "0 ", ERROR_NONE);
    s->end = s->count = 0;
    s->log.size = 0;
    transactions_add(s);
    assert_consumes(s, 0, true, "2 5 7 8 11 ", ERROR_NONE);
    s->start = 7;
    assert_consumes(s, 3, false, "7 8 11 ", ERROR_NONE);
    assert_consumes(s, 3, true, "", ERROR_STORAGE);
    assert_consumes(s, 99, true, "", ERROR_STALE);
    assert_consumes(s, 99, false, "7 8 11 ", ERROR_NONE);
    /* The broker that lacked the offset was no longer the leader. */
    s->next_errors =
        (const enum error[]){ERROR_OFFSET_OUT_OF_RANGE, ERROR_NOT_LEADER_OR_FOLLOWER, ERROR_NONE};
    assert_consumes(s, 11, false, "11 ", ERROR_NONE);
    script_free(s);
}

static enum error text_read_error(struct client_request *request)
{
    return error_from_kafka(((struct text_read_response *)request->response)->error_code);
}

TEST(topicfs_answers_itself)
{
    struct script *s = script_new(*state, TOPICFS);
    s->error = ERROR_UNKNOWN_TOPIC_OR_PARTITION; /* The partition has left that node. */
    request_begin(s, API_TEXT_READ);
    s->request.error_of = text_read_error;
    assert_int_equal(cluster_fixture_run(s->f, &s->request), ERROR_LEADER_NOT_AVAILABLE);
    script_free(s);
}

/* Gives whether an allocation was refused. The answer is then an error, or right all the same. */
static bool read_survives(struct script *s, long countdown)
{
    memory_fault_arm(countdown);
    enum error error = sample_read(s->kernel, 0, &s->sample);
    bool has_fired = memory_fault_fired();
    memory_fault_arm(-1);
    bool has_failed = error != ERROR_NONE;
    assert_true(has_fired || !has_failed);
    if (!has_failed) /* The old message at the end may be left to the next read. */
        assert_int_equal(s->sample.hole_count, 3);
    return has_fired;
}

static bool stat_survives(struct script *s, long countdown)
{
    struct text_stat_request_place place = {PLACE_BEFORE_END, 2};
    stat_begin(s, &place, 1);
    s->topic.partitions_count = 1;
    memory_fault_arm(countdown);
    enum error error = cluster_fixture_run(s->f, &s->request);
    bool has_fired = memory_fault_fired();
    memory_fault_arm(-1);
    const struct text_stat_response *response = s->request.response;
    bool has_failed = error != ERROR_NONE || response->topics->partitions->error_code != 0;
    assert_true(has_failed ? has_fired : response->topics->partitions->places->offset == 11);
    return has_fired;
}

TEST(refused_memory_is_an_error)
{
    struct script *s = script_new(*state, KAFKA_NEWEST);
    transactions_add(s);
    old_message_take(s, 1);
    for (long countdown = 0; read_survives(s, countdown); countdown++)
        continue;
    for (long countdown = 0; stat_survives(s, countdown); countdown++)
        continue;
    script_free(s);
}
