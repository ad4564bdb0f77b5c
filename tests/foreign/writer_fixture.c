/* SPDX-License-Identifier: Apache-2.0 */
/* The scripted leader and coordinator, and the mount. */
#include "writer_fixture.h"

#include "record/walk.h"
#include "wire/api_add_partitions_to_txn.h"
#include "wire/api_describe_configs.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_list_offsets.h"
#include "wire/api_produce.h"
#include "wire/api_txn_offset_commit.h"

#include <cmocka.h>

/* ---- the broker ---- */

static void batch_store(struct scene *s, const struct batch_header *header)
{
    struct record record;
    struct record_walk walk;
    struct codec_context codecs;
    codec_context_init(&codecs);
    assert_int_equal(record_walk_init(&walk, header, &codecs, INT32_MAX), ERROR_NONE);
    while (record_walk_next(&walk, &record))
        text_add(&s->log, "%.*s\n", SLICE_PRINT(record.value));
    assert_int_equal(walk.error, ERROR_NONE);
    record_walk_done(&walk);
    codec_context_done(&codecs);
    if (header->producer_id != s->producer.id || header->producer_epoch != s->producer.epoch)
        memset(s->producer.bases, -1, sizeof s->producer.bases);
    memmove(s->producer.bases + 1, s->producer.bases, (REMEMBERED - 1) * sizeof(int32_t));
    s->producer.bases[0] = header->base_sequence;
    s->producer.id = header->producer_id;
    s->producer.epoch = header->producer_epoch;
    s->producer.next = header->base_sequence + header->record_count;
    s->codec = batch_codec(header);
}

/* Kafka: ProducerAppendInfo. From 2.5 on an unknown producer may begin anywhere. */
static enum error batch_append(struct scene *s, const struct batch_header *header, bool is_old)
{
    bool is_known = header->producer_id == s->producer.id;
    bool is_same_epoch = is_known && header->producer_epoch == s->producer.epoch;
    s->too_large += header->size > s->limit;
    if (header->size > s->limit)
        return ERROR_MESSAGE_TOO_LARGE;
    for (int i = 0; is_same_epoch && i < REMEMBERED; i++)
        if (s->producer.bases[i] == header->base_sequence)
            return ERROR_NONE;
    if (!is_known && is_old && header->base_sequence != 0)
        return ERROR_UNKNOWN_PRODUCER_ID;
    if (is_known && header->producer_epoch < s->producer.epoch)
        return ERROR_INVALID_PRODUCER_EPOCH;
    if (is_known && header->base_sequence != (is_same_epoch ? s->producer.next : 0))
        return ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    batch_store(s, header);
    return ERROR_NONE;
}

static void *item(struct call *call, size_t size)
{
    return arena_allocate(&call->arena, size);
}

#define ONE(array) (array##_count = 1, (array) = item(call, sizeof *(array)))

static enum error batch_serve(struct scene *s, struct fake_broker *broker, struct call *call,
                              const struct produce_request *request, uint32_t number,
                              struct produce_response_partition_produce_response *answer)
{
    struct batch_header header;
    struct slice bytes = request->topic_data->partition_data[number].records.data;
    const struct fake_topic *topic = fake_topic_find(&s->f->truth, slice_of("orders"));
    struct line line = s->script_at < SCRIPT_MAX ? s->script[s->script_at] : (struct line){0};
    s->script_at += !s->repeats;
    assert_int_equal(batch_header_read(bytes.data, bytes.size, &header), ERROR_NONE);
    assert_true(batch_crc_valid(bytes.data, bytes.size) && batch_has_producer(&header));
    assert_int_equal(batch_timestamp_type(&header), TIMESTAMP_CREATE);
    assert_int_equal(batch_is_transactional(&header), !slice_is_null(request->transactional_id));
    assert_int_not_equal(request->acks, 0);
    assert_true(call->version == 13 || slice_equals_text(request->topic_data->name, "orders"));
    uint32_t in_flight = (uint32_t)list_length(&s->f->calls);
    s->in_flight_max = in_flight > s->in_flight_max ? in_flight : s->in_flight_max;
    enum error error = ERROR_NONE;
    if (topic == NULL)
        error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (call->version == 13 && !uuid_equals(&topic->id, &request->topic_data->topic_id))
        error = ERROR_UNKNOWN_TOPIC_ID;
    else if (topic->leader != broker->id)
        error = ERROR_NOT_LEADER_OR_FOLLOWER;
    else if (line.stores || (line.code == 0 && line.link == ERROR_NONE))
        error = batch_append(s, &header, broker->release <= KAFKA_2_1);
    answer->index = request->topic_data->partition_data[number].index;
    answer->error_code = error_to_kafka(error);
    if (line.code != 0)
        answer->error_code = line.code;
    return line.link;
}

/* The partitions are answered backwards. The last batch's line says how the call ends. */
static enum error produce_serve(struct scene *s, struct fake_broker *broker, struct call *call,
                                const struct produce_request *request,
                                struct produce_response *response)
{
    enum error link = ERROR_NONE;
    uint32_t count = request->topic_data->partition_data_count;
    struct produce_response_partition_produce_response *answers =
        item(call, count * sizeof *answers);
    ONE(response->responses)->partition_responses = answers;
    response->responses->partition_responses_count = count;
    for (uint32_t i = 0; i < count; i++)
        link = batch_serve(s, broker, call, request, i, &answers[count - 1 - i]);
    response->throttle_time_ms = s->throttle_ms;
    return link;
}

static void config_serve(struct scene *s, struct call *call,
                         struct describe_configs_response *response)
{
    struct describe_configs_response_describe_configs_result *result = response->results;
    result->error_code = error_to_kafka(s->config_error);
    if (result->configs_count == 0)
        return;
    result->configs[0].name = slice_of("max.message.bytes");
    result->configs[0].value = arena_format(&call->arena, "%zu", s->limit);
    result->configs[1].name = slice_of("message.timestamp.type");
    result->configs[1].value = slice_of("LogAppendTime");
}

/* For the question whether the leader is there. */
static void offsets_serve(struct call *call, const struct list_offsets_request *request,
                          struct list_offsets_response *response)
{
    ONE(response->topics)->name = request->topics->name;
    ONE(response->topics->partitions)->partition_index =
        request->topics->partitions->partition_index;
}

static void init_serve(struct scene *s, const struct init_producer_id_request *request,
                       struct init_producer_id_response *response)
{
    bool is_transactional = !slice_is_null(request->transactional_id);
    bool is_too_long = is_transactional && request->transaction_timeout_ms > s->transaction_ms_max;
    response->error_code =
        error_to_kafka(is_too_long ? ERROR_INVALID_TRANSACTION_TIMEOUT : s->init_error);
    response->producer_id = is_transactional ? 8 : 7;
    if (is_transactional)
        response->producer_epoch = s->next_epoch++;
}

/* The error is the last partition's. */
static void add_serve(struct scene *s, struct call *call,
                      const struct add_partitions_to_txn_request *request,
                      struct add_partitions_to_txn_response *response)
{
    uint32_t count = request->v3_and_below_topics->partitions_count;
    struct add_partitions_to_txn_response_add_partitions_to_txn_partition_result *results =
        item(call, count * sizeof *results);
    ONE(response->results_by_topic_v3_and_below)->results_by_partition = results;
    response->results_by_topic_v3_and_below->results_by_partition_count = count;
    for (uint32_t i = 0; i < count; i++) {
        bool is_blameless = s->add_error != ERROR_NONE && i + 1 < count;
        results[i].partition_index = request->v3_and_below_topics->partitions[i];
        results[i].partition_error_code =
            error_to_kafka(is_blameless ? ERROR_OPERATION_NOT_ATTEMPTED : s->add_error);
    }
}

static void end_serve(struct scene *s, struct end_txn_response *response)
{
    response->error_code = error_to_kafka(s->end_error);
    response->producer_id = 8;
    response->producer_epoch = s->next_epoch++;
}

static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    static const char letters[] = {[API_PRODUCE] = 'P',
                                   [API_INIT_PRODUCER_ID] = 'I',
                                   [API_ADD_PARTITIONS_TO_TXN] = 'A',
                                   [API_ADD_OFFSETS_TO_TXN] = 'G',
                                   [API_END_TXN] = 'E',
                                   [API_TXN_OFFSET_COMMIT] = 'O'};
    struct scene *s = f->context;
    struct txn_offset_commit_response *committed = response;
    enum api_key key = call->api->key;
    if (key < sizeof letters && letters[key] != 0)
        text_add(&s->trace, "%c%d ", letters[key], call->version);
    if (key == API_PRODUCE)
        return produce_serve(s, broker, call, request, response);
    if (key == API_DESCRIBE_CONFIGS)
        config_serve(s, call, response);
    if (key == API_INIT_PRODUCER_ID)
        init_serve(s, request, response);
    if (key == API_LIST_OFFSETS)
        offsets_serve(call, request, response);
    if (key == API_END_TXN)
        end_serve(s, response);
    if (key == API_ADD_PARTITIONS_TO_TXN)
        add_serve(s, call, request, response);
    if (key == API_TXN_OFFSET_COMMIT) {
        ONE(committed->topics);
        ONE(committed->topics->partitions);
    }
    return ERROR_NONE;
}

/* ---- the scene ---- */

struct scene *scene_new(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    assert_non_null(s);
    s->f = *state;
    s->f->serve = serve;
    s->f->context = s;
    s->limit = 1 << 20;
    s->transaction_ms_max = 900000;
    return s;
}

void scene_open(struct scene *s, enum fake_release release, const char *path)
{
    assert_int_equal(cluster_fixture_open(s->f, release), ERROR_NONE);
    (void)cluster_fixture_topic(s->f, "orders", 1);
    s->node = (struct broker_fixture){.executor = s->f->executor, .broker = *s->f->broker};
    kernel_mount(&s->kernel, &s->node, "timeo=5");
    s->kernel.tree.source = "localhost";
    assert_int_equal(kernel_path(&s->kernel, path, &s->file), 0);
    assert_int_equal(kernel_open(&s->kernel, s->file, O_WRONLY | O_APPEND, &s->info), 0);
}

struct scene *scene_begin(void **state, enum fake_release release, const char *path)
{
    struct scene *s = scene_new(state);
    scene_open(s, release, path);
    return s;
}

void scene_end(struct scene *s)
{
    kernel_release(&s->kernel, s->file, &s->info);
    kernel_forget(&s->kernel, s->file);
    simulated_executor_run_for(s->f->executor, 2 * TIMEO_MS);
    kernel_umount(&s->kernel);
    cluster_fixture_close(s->f);
    for (int i = 0; i < FAKE_BROKERS; i++)
        s->f->brokers[i].hangs = false;
    for (struct fake_topic *topic = s->f->truth.topics; topic < s->f->truth.topics + FAKE_TOPICS;
         topic++)
        topic->name[0] = '\0';
    text_done(&s->log);
    text_done(&s->trace);
    free(s);
}
