/* SPDX-License-Identifier: Apache-2.0 */
/* The topics and producers of two clusters. Producers have the same ids on both sides. Checked:
 *
 *   a mirror takes no record before a switch is ordered, and an open topic is never read-only
 *   a producer is not taken for the source's producer of the same id */
#include "sim/mirrors.h"

#include "record/build.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_records.h"
#include "wire/api_delete_topics.h"
#include "wire/api_end_txn.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_produce.h"

#include <inttypes.h>

enum { IDEMPOTENT_ID = 777, BATCH_RECORDS_MAX = 3, VALUE_WORDS = 25 };

static const char *const transactional_ids[SIDE_TRANSACTORS] = {"patient", "hasty"};
static const int32_t transaction_ms[SIDE_TRANSACTORS] = {900000, 4000};

/* ---- topics ---- */

static bool is_done(int16_t code, enum error repeated)
{
    return code == 0 || code == error_to_kafka(repeated);
}

static bool partition_add(struct side_log *log)
{
    struct side *side = log->side;
    struct create_partitions_request *body =
        side_open(side, API_CREATE_PARTITIONS, 3, cluster_any_node(side->cluster));
    body->timeout_ms = MIRRORING_CALL_MS;
    SIDE_ONE(side, body->topics)->name = slice_of(log->topic);
    body->topics->count = log->partition + 1;
    const struct create_partitions_response *response = side_call(side);
    return response != NULL && is_done(response->results->error_code, ERROR_INVALID_PARTITIONS);
}

bool side_create(struct side_log *log)
{
    static const char *const settings[][2] = {{"internal.segment.bytes", "1024"},
                                              {"cleanup.policy", "compact"},
                                              {"min.cleanable.dirty.ratio", "0.01"}};
    struct side *side = log->side;
    if (log->partition > 0)
        return partition_add(log);
    struct create_topics_request *body =
        side_open(side, API_CREATE_TOPICS, 7, cluster_any_node(side->cluster));
    struct create_topics_request_creatable_topic *topic = SIDE_ONE(side, body->topics);
    create_topics_request_creatable_topic_init(topic);
    body->timeout_ms = MIRRORING_CALL_MS;
    topic->name = slice_of(log->topic);
    topic->num_partitions = 1;
    topic->replication_factor = side->all->is_thin ? 2 : SIDE_NODES;
    topic->configs_count = log->index == TABLE ? 3 : log->index == TRIMMED;
    topic->configs = client_call_take(&side->call, 3 * sizeof *topic->configs);
    for (uint32_t i = 0; i < topic->configs_count; i++) {
        topic->configs[i].name = slice_of(settings[i][0]);
        topic->configs[i].value = slice_of(settings[i][1]);
    }
    const struct create_topics_response *response = side_call(side);
    return response != NULL && is_done(response->topics->error_code, ERROR_TOPIC_ALREADY_EXISTS);
}

bool side_delete(struct side_log *log)
{
    struct side *side = log->side;
    struct delete_topics_request *body =
        side_open(side, API_DELETE_TOPICS, 5, cluster_any_node(side->cluster));
    body->timeout_ms = MIRRORING_CALL_MS;
    *SIDE_ONE(side, body->topic_names) = slice_of(log->topic);
    const struct delete_topics_response *response = side_call(side);
    return response != NULL &&
           is_done(response->responses->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

bool side_set(struct side_log *log, const char *key, const char *value)
{
    enum { OF_TOPIC = 2 };
    struct side *side = log->side;
    struct incremental_alter_configs_request *body =
        side_open(side, API_INCREMENTAL_ALTER_CONFIGS, 1, cluster_any_node(side->cluster));
    SIDE_ONE(side, body->resources)->resource_type = OF_TOPIC;
    body->resources->resource_name = slice_of(log->topic);
    SIDE_ONE(side, body->resources->configs)->name = slice_of(key);
    body->resources->configs->value = slice_of(value);
    const struct incremental_alter_configs_response *response = side_call(side);
    return response != NULL && response->responses->error_code == 0;
}

bool side_trim(struct side_log *log)
{
    struct side *side = log->side;
    /* A log forgets a producer with its last batch, and would store a retry again. */
    if (log->deleted_to > log->end || log->unanswered_count > 0)
        return false;
    log->deleted_to = one_in(side->all, 4)
                          ? log->end
                          : random_between(&side->all->random, log->deleted_to, log->end);
    log->purged_to = log->deleted_to;
    if (twin_of(log)->state == CLOSED && twin_of(log)->deleted_to < log->deleted_to)
        twin_of(log)->deleted_to = log->deleted_to;
    cluster_say(side->cluster, "%s is trimmed to %" PRId64, log->topic, log->deleted_to);
    struct delete_records_request *body = side_open(side, API_DELETE_RECORDS, 2, side_leader(log));
    body->timeout_ms = MIRRORING_CALL_MS;
    SIDE_ONE(side, body->topics)->name = slice_of(log->topic);
    SIDE_ONE(side, body->topics->partitions)->offset = log->deleted_to;
    const struct delete_records_response *response = side_call(side);
    return response != NULL && response->topics->partitions->error_code == 0;
}

/* ---- batches ---- */

struct write {
    struct batch_options options;
    struct slice transactional_id;
    uint32_t first, count; /* Serials. */
    bool is_hasty;
};

static void records_make(struct side *side, struct write *write, uint32_t transaction)
{
    struct mirroring *all = side->all;
    uint64_t key_count = all->writes_one_key ? 1 : MIRRORING_KEYS;
    write->first = all->record_count;
    write->count = (uint32_t)random_between(&all->random, 1, BATCH_RECORDS_MAX);
    ASSERT(write->first + write->count <= MIRRORING_RECORDS);
    for (uint32_t i = 0; i < write->count; i++)
        all->records[all->record_count++] =
            (struct mirroring_record){.offset = -1,
                                      .side = side,
                                      .timestamp = SIMULATED_WALL_CLOCK_MS + mirroring_now_ms(all),
                                      .transaction = transaction,
                                      .fate = transaction != 0 ? WRITE_ABORTED : WRITE_COMMITTED,
                                      .key = (uint8_t)random_below(&all->random, key_count)};
}

static struct slice batch_make(struct side *side, const struct write *write)
{
    struct batch_builder builder;
    struct buffer *buffer = NULL;
    batch_builder_init(&builder, &write->options);
    for (uint32_t serial = write->first; serial < write->first + write->count; serial++) {
        const struct mirroring_record *record = &side->all->records[serial];
        uint32_t value[VALUE_WORDS] = {serial};
        enum error error =
            batch_builder_append_next(&builder, record->timestamp, slice_from(&record->key, 1),
                                      slice_from(value, sizeof value));
        ASSERT(error == ERROR_NONE);
    }
    enum error error = batch_builder_finish(&builder, NULL, &buffer);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    struct slice batch = arena_copy(&side->call.body, slice_from(buffer->data, buffer->size));
    buffer_unref(buffer);
    return batch;
}

static enum error produce(struct side_log *log, const struct write *write)
{
    struct side *side = log->side;
    struct produce_request *body = side_open(side, API_PRODUCE, 12, side_leader(log));
    body->transactional_id = write->transactional_id;
    body->acks = write->is_hasty ? 1 : -1;
    body->timeout_ms = MIRRORING_CALL_MS;
    SIDE_ONE(side, body->topic_data)->name = slice_of(log->topic);
    SIDE_ONE(side, body->topic_data->partition_data)->index = log->partition;
    body->topic_data->partition_data->records.data = batch_make(side, write);
    const struct produce_response *response = side_call(side);
    if (response == NULL || response->responses_count == 0)
        return ERROR_NETWORK;
    const struct produce_response_partition_produce_response *result =
        response->responses->partition_responses;
    cluster_say(side->cluster,
                "%s-%d gets records %u to %u of producer %" PRId64 " at %" PRId64 ": error %d",
                log->topic, log->partition, write->first, write->first + write->count - 1,
                write->options.producer_id, result->base_offset, result->error_code);
    for (uint32_t i = 0; result->error_code == 0 && i < write->count; i++) {
        struct mirroring_record *record = &side->all->records[write->first + i];
        ledger_note(log, result->base_offset + i, (struct cell){.serial = write->first + i});
        record->log = (uint8_t)log->index;
        if (record->transaction == 0)
            record->done_tick = ++side->all->tick;
    }
    if (result->error_code != error_to_kafka(ERROR_MIRRORED))
        return error_from_kafka(result->error_code);
    if (log->state == OPEN && side->all->fault_gap_ms == 0 && cluster_is_whole(side->cluster))
        ledger_fail(log, log->end, "an open topic is read-only");
    return ERROR_MIRRORED;
}

bool side_write(struct side_log *log)
{
    struct write write = {.options = batch_options_default(),
                          .first = log->unanswered,
                          .count = log->unanswered_count};
    if (write.count == 0)
        records_make(log->side, &write, 0);
    write.options.producer_id = IDEMPOTENT_ID;
    write.options.producer_epoch = log->producer_epoch;
    write.options.base_sequence = log->sequence;
    enum error error = produce(log, &write);
    if (error == ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER && log->deleted_to == 0)
        ledger_fail(log, log->end, "a producer's next batch is out of order");
    log->unanswered = write.first;
    log->unanswered_count = error == ERROR_NONE ? 0 : write.count;
    log->sequence += error == ERROR_NONE ? (int32_t)write.count : 0;
    return error == ERROR_NONE;
}

bool side_write_hastily(struct side_log *log)
{
    struct write write = {.options = batch_options_default(), .is_hasty = true};
    records_make(log->side, &write, 0);
    return produce(log, &write) == ERROR_NONE;
}

void side_intrude(struct side_log *log)
{
    struct write write = {.options = batch_options_default()};
    records_make(log->side, &write, 0);
    enum error error = produce(log, &write);
    if (error == ERROR_NONE)
        ledger_fail(log, log->end - 1, "a producer has written to a mirror");
    mirroring_met(MET_PRODUCER_REFUSED, error == ERROR_MIRRORED);
}

/* ---- transactions ---- */

/* It also ends a transaction that is in doubt. */
static bool transactor_begin(struct side *side, int number)
{
    struct transactor *transactor = &side->transactors[number];
    struct init_producer_id_request *body = side_open(
        side, API_INIT_PRODUCER_ID, 4, side_coordinator(side, transactional_ids[number], true));
    body->transactional_id = slice_of(transactional_ids[number]);
    body->transaction_timeout_ms = transaction_ms[number];
    const struct init_producer_id_response *response = side_call(side);
    if (response == NULL || response->error_code != 0)
        return false;
    *transactor = (struct transactor){
        .producer_id = response->producer_id, .epoch = response->producer_epoch, .state = READY};
    return true;
}

bool side_transact(struct side_log *log, int number)
{
    struct side *side = log->side;
    struct transactor *transactor = &side->transactors[number];
    if (transactor->state < READY && !transactor_begin(side, number))
        return false;
    if (transactor->state == READY)
        transactor->transaction = ++side->all->transaction_count;
    struct write write = {.options = batch_options_default(),
                          .transactional_id = slice_of(transactional_ids[number])};
    records_make(side, &write, transactor->transaction);
    write.options.is_transactional = true;
    write.options.producer_id = transactor->producer_id;
    write.options.producer_epoch = transactor->epoch;
    write.options.base_sequence = transactor->sequences[log->index];
    transactor->sequences[log->index] += (int32_t)write.count;
    transactor->state = produce(log, &write) == ERROR_NONE ? WRITING : IN_DOUBT;
    return transactor->state == WRITING;
}

bool side_transaction_decide(struct side *side, int number, bool commits)
{
    struct mirroring *all = side->all;
    struct transactor *transactor = &side->transactors[number];
    if (transactor->state != WRITING)
        return transactor->state != IN_DOUBT || transactor_begin(side, number);
    struct end_txn_request *body =
        side_open(side, API_END_TXN, 5, side_coordinator(side, transactional_ids[number], true));
    body->transactional_id = slice_of(transactional_ids[number]);
    body->producer_id = transactor->producer_id;
    body->producer_epoch = transactor->epoch;
    body->committed = commits;
    const struct end_txn_response *response = side_call(side);
    bool has_ended = response != NULL && response->error_code == 0;
    cluster_say(side->cluster, "producer %" PRId64 " %s%s", transactor->producer_id,
                body->committed ? "commits" : "aborts", has_ended ? "" : " in vain");
    for (uint32_t i = 1; body->committed && i < all->record_count; i++) {
        if (all->records[i].transaction != transactor->transaction)
            continue;
        all->records[i].fate = has_ended ? WRITE_COMMITTED : WRITE_UNKNOWN;
        all->records[i].done_tick = has_ended ? ++all->tick : 0;
    }
    transactor->state = IN_DOUBT;
    if (has_ended)
        *transactor = (struct transactor){.producer_id = response->producer_id,
                                          .epoch = response->producer_epoch,
                                          .state = READY};
    return has_ended;
}

bool side_transaction_end(struct side *side, int number)
{
    return side_transaction_decide(side, number, !one_in(side->all, 3));
}

void side_producers_restart(struct side *side)
{
    for (int i = 0; i < SIDE_TRANSACTORS; i++)
        side->transactors[i].state = IN_DOUBT;
    logs_for_each(log, side)
    {
        log->sequence = 0;
        log->unanswered_count = 0;
    }
}
