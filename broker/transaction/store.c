/* SPDX-License-Identifier: Apache-2.0 */
/* Transactional ids as records of __transaction_state, in Kafka's own schemas (TransactionLogKey 0,
 * TransactionLogValue 0 and 1), both ways. */
#include "transaction/state.h"

#include "wire/reader.h"
#include "wire/transaction_records.h"
#include "wire/writer.h"

enum { KEY_VERSION = 0, VALUE_VERSION = 1, ARENA_BYTES_MAX = 64 << 20 };

/* The partitions are sorted: those of a topic stand together. */
static enum error fill_partitions(const struct transaction_set *set, struct arena *arena,
                                  struct transaction_log_value *value)
{
    uint32_t count = transaction_set_count(set);
    struct transaction_log_value_partitions_schema *topics =
        arena_allocate_array(arena, count, sizeof *topics);
    int32_t *numbers = arena_allocate_array(arena, count, sizeof *numbers);
    if (topics == NULL || numbers == NULL)
        return ERROR_OUT_OF_MEMORY;
    value->transaction_partitions = topics;
    for (uint32_t i = 0; i < count; i++) {
        const struct transaction_partition *partition = &set->partitions[i];
        numbers[i] = partition->partition;
        if (i == 0 || !slice_equals(set->partitions[i - 1].topic, partition->topic)) {
            topics[value->transaction_partitions_count++] =
                (struct transaction_log_value_partitions_schema){.topic = partition->topic,
                                                                 .partition_ids = &numbers[i]};
        }
        topics[value->transaction_partitions_count - 1].partition_ids_count++;
    }
    return ERROR_NONE;
}

static enum error encode_value(const struct transaction_record *record, struct arena *arena,
                               struct slice *ret_value)
{
    struct transaction_log_value body;
    transaction_log_value_init(&body);
    body.producer_id = record->producer_id;
    body.previous_producer_id = record->previous_producer_id;
    body.next_producer_id = record->next_producer_id;
    body.producer_epoch = record->producer_epoch;
    body.next_producer_epoch = record->next_epoch;
    body.transaction_timeout_ms = record->timeout_ms;
    body.transaction_status = (int8_t)record->state;
    body.transaction_last_update_timestamp_ms = record->updated_ms;
    body.transaction_start_timestamp_ms = record->started_ms;
    body.client_transaction_version = record->version;
    /* Null in state Empty, as Kafka has it. */
    if (record->state != TRANSACTION_EMPTY &&
        fill_partitions(record->partitions, arena, &body) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, VALUE_VERSION);
    transaction_log_value_encode(&writer, VALUE_VERSION, &body);
    return writer_finish_slice(&writer, arena, ret_value);
}

enum error transaction_encode(struct batch_builder *builder, struct slice id,
                              const struct transaction_record *record, int64_t now_ms)
{
    struct arena arena;
    arena_init(&arena, ARENA_BYTES_MAX);
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, KEY_VERSION);
    struct transaction_log_key key_body = {.transactional_id = id};
    transaction_log_key_encode(&writer, KEY_VERSION, &key_body);
    struct slice key = SLICE_NULL;
    struct slice value = SLICE_NULL;
    enum error error = writer_finish_slice(&writer, &arena, &key);
    if (error == ERROR_NONE && record != NULL)
        error = encode_value(record, &arena, &value);
    if (error == ERROR_NONE)
        error = batch_builder_append_next(builder, now_ms, key, value);
    arena_done(&arena);
    return error;
}

static enum error read_partitions(const struct transaction_log_value *body, struct arena *arena,
                                  struct transaction_set **ret_set)
{
    size_t count = 0;
    for (uint32_t i = 0; i < body->transaction_partitions_count; i++)
        count += body->transaction_partitions[i].partition_ids_count;
    if (count == 0)
        return ERROR_NONE;
    struct transaction_partition *partitions =
        arena_allocate_array(arena, count, sizeof *partitions);
    if (partitions == NULL)
        return ERROR_OUT_OF_MEMORY;
    count = 0;
    for (uint32_t i = 0; i < body->transaction_partitions_count; i++) {
        const struct transaction_log_value_partitions_schema *topic =
            &body->transaction_partitions[i];
        for (uint32_t k = 0; k < topic->partition_ids_count; k++)
            partitions[count++] =
                (struct transaction_partition){topic->topic, topic->partition_ids[k]};
    }
    *ret_set = transaction_set_with(NULL, partitions, (uint32_t)count);
    return *ret_set == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error decode_value(struct slice value, struct arena *arena,
                               struct transaction_record *ret_record)
{
    struct reader reader;
    reader_init(&reader, value);
    int16_t version = read_int16(&reader);
    if (version < 0 || version > VALUE_VERSION)
        return ERROR_UNSUPPORTED_VERSION;
    struct transaction_log_value body;
    enum error error = transaction_log_value_decode(&reader, version, arena, &body);
    if (error != ERROR_NONE)
        return error;
    if (body.transaction_status < 0 || body.transaction_status >= TRANSACTION_DEAD)
        return ERROR_MALFORMED;
    *ret_record = (struct transaction_record){
        .state = (enum transaction_state)body.transaction_status,
        .version = (int8_t)body.client_transaction_version,
        .producer_epoch = body.producer_epoch,
        .last_epoch = -1,
        .next_epoch = body.next_producer_epoch,
        .timeout_ms = body.transaction_timeout_ms,
        .producer_id = body.producer_id,
        .previous_producer_id = body.previous_producer_id,
        .next_producer_id = body.next_producer_id,
        .started_ms = body.transaction_start_timestamp_ms,
        .updated_ms = body.transaction_last_update_timestamp_ms,
    };
    return read_partitions(&body, arena, &ret_record->partitions);
}

static bool is_completion_by_kafka(const struct transaction *transaction,
                                   const struct transaction_record *next)
{
    return next->updated_ms < transaction->coordinator->taken_over_ms &&
           transaction_is_prepared(&transaction->record) &&
           transaction_completed(&transaction->record, next->updated_ms).state == next->state;
}

static enum error apply(struct transaction_coordinator *coordinator, int32_t shard,
                        struct slice key, struct slice value, struct arena *arena)
{
    struct reader reader;
    reader_init(&reader, key);
    if (read_int16(&reader) != KEY_VERSION)
        return ERROR_UNSUPPORTED_VERSION;
    struct transaction_log_key key_body;
    enum error error = transaction_log_key_decode(&reader, KEY_VERSION, arena, &key_body);
    if (error != ERROR_NONE)
        return error;
    struct transaction *transaction = transaction_find(coordinator, key_body.transactional_id);
    if (value.data == NULL) {
        if (transaction != NULL)
            transaction_drop(transaction);
        return ERROR_NONE;
    }
    struct transaction_record record;
    error = decode_value(value, arena, &record);
    if (error != ERROR_NONE)
        return error;
    if (transaction == NULL)
        transaction = transaction_make(coordinator, key_body.transactional_id);
    if (transaction == NULL) {
        memory_free(record.partitions);
        return ERROR_OUT_OF_MEMORY;
    }
    transaction->shard = shard;
    if (is_completion_by_kafka(transaction, &record)) {
        transaction->is_repeated = true;
        memory_free(record.partitions);
    } else {
        transaction_install(transaction, &record);
    }
    return ERROR_NONE;
}

enum error transaction_apply(struct transaction_coordinator *coordinator, int32_t shard,
                             struct slice key, struct slice value)
{
    struct arena arena;
    arena_init(&arena, ARENA_BYTES_MAX);
    enum error error = apply(coordinator, shard, key, value, &arena);
    arena_done(&arena);
    return error;
}
