/* SPDX-License-Identifier: Apache-2.0 */
/* The producers, consumers and groups of a node with a backup. */
#include "backup/fixture.h"

#include "record/build.h"
#include "record/walk.h"
#include "wire/api_end_txn.h"
#include "wire/api_fetch.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_produce.h"
#include "wire/api_txn_offset_commit.h"

#include <cmocka.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TRIES_MAX = 1000, PAUSE_MS = 20, FILL_BYTES = 128 };

/* Ends the exchange. True: a client would try again, and some time has passed. */
static bool is_tried_again(struct backup_node *node, struct exchange *exchange, int16_t code,
                           int *tries)
{
    enum error error = error_from_kafka(code);
    exchange_done(exchange);
    if (++*tries < TRIES_MAX &&
        (error == ERROR_COORDINATOR_NOT_AVAILABLE || error == ERROR_COORDINATOR_LOAD_IN_PROGRESS ||
         error == ERROR_NOT_COORDINATOR || error == ERROR_CONCURRENT_TRANSACTIONS)) {
        backup_node_run(node, PAUSE_MS);
        return true;
    }
    assert_kafka_error(code, ERROR_NONE);
    return false;
}

static void coordinator_find(struct backup_node *node, const char *key, bool is_transaction)
{
    struct exchange exchange;
    const struct find_coordinator_response *answer = NULL;
    int tries = 0;
    do {
        struct find_coordinator_request *body =
            backup_node_request(node, &exchange, API_FIND_COORDINATOR, 3);
        body->key = slice_of(key);
        body->key_type = is_transaction ? 1 : 0;
        answer = backup_node_answer(node, &exchange);
    } while (is_tried_again(node, &exchange, answer->error_code, &tries));
}

/* ---- writing ---- */

static int32_t *sequence_of(struct backup_node *node, struct backup_producer *producer,
                            const char *name, int32_t partition)
{
    const struct catalog_topic *topic = catalog_topic_find(node->node.catalog, slice_of(name));
    ASSERT(topic != NULL);
    for (uint32_t i = 0; i < producer->sequence_count; i++)
        if (uuid_equals(&producer->sequences[i].topic_id, &topic->id) &&
            producer->sequences[i].partition == partition)
            return &producer->sequences[i].next;
    uint32_t at = producer->sequence_count++;
    ASSERT(at < sizeof producer->sequences / sizeof *producer->sequences);
    producer->sequences[at].topic_id = topic->id;
    producer->sequences[at].partition = partition;
    producer->sequences[at].next = 0;
    return &producer->sequences[at].next;
}

static struct buffer *batch_of(const struct batch_options *options, int64_t timestamp,
                               const char *words)
{
    struct batch_builder builder;
    batch_builder_init(&builder, options);
    while (*words != '\0') {
        size_t size = strcspn(words, " "), key_size = strcspn(words, " =");
        struct slice key = SLICE_NULL, value = slice_from(words, size);
        if (key_size < size) {
            key = slice_from(words, key_size);
            value = key_size + 1 == size ? SLICE_NULL
                                         : slice_from(words + key_size + 1, size - key_size - 1);
        }
        assert_int_equal(batch_builder_append_next(&builder, timestamp, key, value), ERROR_NONE);
        words += size + strspn(words + size, " ");
    }
    struct buffer *batch = NULL;
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    return batch;
}

int64_t backup_node_produce_in(struct backup_node *node, struct backup_producer *producer,
                               const char *topic, int32_t partition, const char *words)
{
    (void)backup_node_enter(node);
    struct batch_options options = batch_options_default();
    int32_t *sequence = producer == NULL ? NULL : sequence_of(node, producer, topic, partition);
    if (producer != NULL) {
        options.producer_id = producer->id;
        options.producer_epoch = producer->epoch;
        options.base_sequence = *sequence;
        options.is_transactional = true;
    }
    struct buffer *batch =
        batch_of(&options, executor_wall_clock_ms(node->bucket->executor), words);
    if (sequence != NULL)
        *sequence += (int32_t)load_be32(batch->data + BATCH_RECORD_COUNT_AT);
    struct produce_request_partition_produce_data data = {
        .index = partition, .records.data = slice_from(batch->data, batch->size)};
    struct produce_request_topic_produce_data named = {
        .name = slice_of(topic), .partition_data = &data, .partition_data_count = 1};
    struct exchange exchange;
    struct produce_response_partition_produce_response got;
    int tries = 0;
    do {
        struct produce_request *body = backup_node_request(node, &exchange, API_PRODUCE, 12);
        *body = (struct produce_request){
            .transactional_id =
                producer == NULL ? SLICE_NULL : slice_of(producer->transactional_id),
            .acks = -1,
            .timeout_ms = 30000,
            .topic_data = &named,
            .topic_data_count = 1};
        const struct produce_response *answer = backup_node_answer(node, &exchange);
        got = answer->responses[0].partition_responses[0];
    } while (is_tried_again(node, &exchange, got.error_code, &tries));
    buffer_unref(batch);
    return got.base_offset;
}

int64_t backup_node_produce(struct backup_node *node, const char *topic, int32_t partition,
                            const char *words)
{
    return backup_node_produce_in(node, NULL, topic, partition, words);
}

void backup_node_fill(struct backup_node *node, const char *topic, int32_t partition, int batches)
{
    for (int i = 0; i < batches; i++) {
        char words[2 * FILL_BYTES];
        int size = snprintf(words, sizeof words, "k%d=", i % 10);
        while (size < FILL_BYTES)
            size += snprintf(words + size, sizeof words - (size_t)size, "%016" PRIx64,
                             random_next(&node->random));
        (void)backup_node_produce(node, topic, partition, words);
    }
}

/* ---- reading ---- */

static bool is_aborted(const struct fetch_response_partition_data *data,
                       const struct batch_header *header, const int64_t *ended_at)
{
    for (uint32_t i = 0; i < data->aborted_transactions_count; i++)
        if (data->aborted_transactions[i].producer_id == header->producer_id &&
            data->aborted_transactions[i].first_offset <= header->base_offset && ended_at[i] == 0)
            return batch_is_transactional(header);
    return false;
}

/* Returns the offset behind them. */
static int64_t batches_print(FILE *out, const struct fetch_response_partition_data *data,
                             int64_t offset)
{
    int64_t *ended_at = calloc(data->aborted_transactions_count + 1, sizeof *ended_at);
    ASSERT(ended_at != NULL);
    struct slice bytes = data->records.data;
    struct batch_header header;
    struct codec_context context;
    codec_context_init(&context);
    for (size_t at = 0; at < bytes.size &&
                        batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE;
         at += header.size) {
        assert_true(batch_crc_valid(header.bytes, header.size));
        for (uint32_t i = 0; batch_is_control(&header) && i < data->aborted_transactions_count; i++)
            if (data->aborted_transactions[i].producer_id == header.producer_id &&
                data->aborted_transactions[i].first_offset < header.base_offset)
                ended_at[i] = header.base_offset;
        bool is_hidden = batch_is_control(&header) || is_aborted(data, &header, ended_at);
        struct record_walk walk;
        struct record record;
        (void)record_walk_init(&walk, &header, &context, CODEC_DECOMPRESSED_BYTES_MAX);
        while (record_walk_next(&walk, &record))
            if (!is_hidden && record.offset >= offset)
                (void)fprintf(out, "%" PRId64 ":%.*s%s%.*s ", record.offset,
                              SLICE_PRINT(record.key), record.key.data == NULL ? "" : "=",
                              SLICE_PRINT(record.value));
        assert_int_equal(walk.error, ERROR_NONE);
        record_walk_done(&walk);
        if (batch_last_offset(&header) >= offset)
            offset = batch_last_offset(&header) + 1;
    }
    codec_context_done(&context);
    free(ended_at);
    return offset;
}

const char *backup_node_read(struct backup_node *node, const char *topic, int32_t partition,
                             bool committed)
{
    struct partition_offsets offsets = backup_node_offsets(node, topic, partition);
    int64_t end = committed ? offsets.last_stable_offset : offsets.high_watermark;
    size_t size = 0;
    free(node->text);
    FILE *out = open_memstream(&node->text, &size);
    ASSERT(out != NULL);
    enum error error = ERROR_NONE;
    int empty_answers = 0;
    for (int64_t offset = offsets.log_start_offset; offset < end && error == ERROR_NONE;) {
        struct exchange exchange;
        struct fetch_request *body = backup_node_request(node, &exchange, API_FETCH, 12);
        struct fetch_request_fetch_partition part;
        fetch_request_fetch_partition_init(&part);
        part.partition = partition;
        part.fetch_offset = offset;
        part.partition_max_bytes = 1 << 20;
        struct fetch_request_fetch_topic named = {
            .topic = slice_of(topic), .partitions = &part, .partitions_count = 1};
        body->max_wait_ms = 500;
        body->min_bytes = 1;
        body->isolation_level = committed ? 1 : 0;
        body->topics = &named;
        body->topics_count = 1;
        const struct fetch_response *answer = backup_node_answer(node, &exchange);
        error = error_from_kafka(answer->responses->partitions->error_code);
        int64_t next = batches_print(out, answer->responses->partitions, offset);
        empty_answers = next == offset ? empty_answers + 1 : 0;
        if (error == ERROR_NONE && empty_answers > BACKUP_NODE_WAIT_MS / 500)
            error = ERROR_REQUEST_TIMED_OUT;
        offset = next;
        exchange_done(&exchange);
    }
    if (error != ERROR_NONE)
        (void)fputs(error_name(error), out);
    assert_int_equal(fclose(out), 0);
    return node->text;
}

/* ---- transactions and groups ---- */

struct backup_producer backup_node_producer(struct backup_node *node, const char *transactional_id)
{
    struct backup_producer producer = {.transactional_id = transactional_id};
    struct exchange exchange;
    const struct init_producer_id_response *answer = NULL;
    int tries = 0;
    coordinator_find(node, transactional_id, true);
    do {
        struct init_producer_id_request *body =
            backup_node_request(node, &exchange, API_INIT_PRODUCER_ID, 5);
        body->transactional_id = slice_of(transactional_id);
        body->transaction_timeout_ms = 900000;
        answer = backup_node_answer(node, &exchange);
        producer.id = answer->producer_id;
        producer.epoch = answer->producer_epoch;
    } while (is_tried_again(node, &exchange, answer->error_code, &tries));
    return producer;
}

void backup_node_end(struct backup_node *node, struct backup_producer *producer, bool commits)
{
    struct exchange exchange;
    struct end_txn_response got;
    int tries = 0;
    do {
        struct end_txn_request *body = backup_node_request(node, &exchange, API_END_TXN, 5);
        body->transactional_id = slice_of(producer->transactional_id);
        body->producer_id = producer->id;
        body->producer_epoch = producer->epoch;
        body->committed = commits;
        got = *(const struct end_txn_response *)backup_node_answer(node, &exchange);
    } while (is_tried_again(node, &exchange, got.error_code, &tries));
    producer->id = got.producer_id;
    producer->epoch = got.producer_epoch;
    producer->sequence_count = 0;
}

static int16_t commit_in(struct backup_node *node, struct exchange *exchange,
                         const struct backup_producer *producer, const char *group,
                         const char *topic, int32_t partition, int64_t offset)
{
    struct txn_offset_commit_request *body =
        backup_node_request(node, exchange, API_TXN_OFFSET_COMMIT, 5);
    struct txn_offset_commit_request_partition part = {partition, offset, -1, SLICE_EMPTY};
    struct txn_offset_commit_request_topic named = {
        .name = slice_of(topic), .partitions = &part, .partitions_count = 1};
    body->transactional_id = slice_of(producer->transactional_id);
    body->group_id = slice_of(group);
    body->producer_id = producer->id;
    body->producer_epoch = producer->epoch;
    body->member_id = SLICE_EMPTY;
    body->topics = &named;
    body->topics_count = 1;
    const struct txn_offset_commit_response *answer = backup_node_answer(node, exchange);
    return answer->topics->partitions->error_code;
}

static int16_t commit(struct backup_node *node, struct exchange *exchange, const char *group,
                      const char *topic, int32_t partition, int64_t offset)
{
    struct offset_commit_request *body = backup_node_request(node, exchange, API_OFFSET_COMMIT, 8);
    struct offset_commit_request_partition part;
    offset_commit_request_partition_init(&part);
    part.partition_index = partition;
    part.committed_offset = offset;
    struct offset_commit_request_topic named = {
        .name = slice_of(topic), .partitions = &part, .partitions_count = 1};
    body->group_id = slice_of(group);
    body->member_id = SLICE_EMPTY;
    body->topics = &named;
    body->topics_count = 1;
    const struct offset_commit_response *answer = backup_node_answer(node, exchange);
    return answer->topics->partitions->error_code;
}

void backup_node_commit(struct backup_node *node, struct backup_producer *producer,
                        const char *group, const char *topic, int32_t partition, int64_t offset)
{
    struct exchange exchange;
    int16_t code = 0;
    int tries = 0;
    coordinator_find(node, group, false);
    do {
        if (producer == NULL)
            code = commit(node, &exchange, group, topic, partition, offset);
        else
            code = commit_in(node, &exchange, producer, group, topic, partition, offset);
    } while (is_tried_again(node, &exchange, code, &tries));
}

int64_t backup_node_committed(struct backup_node *node, const char *group, const char *topic,
                              int32_t partition)
{
    struct offset_fetch_request_topic named = {
        .name = slice_of(topic), .partition_indexes = &partition, .partition_indexes_count = 1};
    struct exchange exchange;
    int64_t offset = -1;
    int16_t code = 0;
    int tries = 0;
    coordinator_find(node, group, false);
    do {
        struct offset_fetch_request *body =
            backup_node_request(node, &exchange, API_OFFSET_FETCH, 7);
        body->group_id = slice_of(group);
        body->topics = &named;
        body->topics_count = 1;
        const struct offset_fetch_response *answer = backup_node_answer(node, &exchange);
        code = answer->error_code;
        if (code == 0) {
            code = answer->topics->partitions->error_code;
            offset = answer->topics->partitions->committed_offset;
        }
    } while (is_tried_again(node, &exchange, code, &tries));
    return offset;
}
