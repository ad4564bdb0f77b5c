/* SPDX-License-Identifier: Apache-2.0 */
/* Copiers of a simulated cluster: each writes the records of topic `t` to another topic in
 * transactions that hold its group's offsets, too.
 *
 *   InitProducerId -> OffsetFetch -> Fetch -> [AddPartitionsToTxn] -> Produce
 *        ^                             ^       -> [AddOffsetsToTxn] -> TxnOffsetCommit -> EndTxn
 *        |                             '-------------------------------------------------'
 *        '---- fenced, or killed at any point
 *
 * Two copiers share a transactional id: one replaces the other while that still works. Checked: a
 * group's offsets lie between the last commit that was acknowledged and the last that was sent; no
 * copier hears of an error that ends it, but that another has fenced it. */
#include "sim/cluster_copies.h"

#include "base/assertion.h"
#include "record/build.h"
#include "sim/simulated_file.h"
#include "wire/api_add_offsets_to_txn.h"
#include "wire/api_add_partitions_to_txn.h"
#include "wire/api_end_txn.h"
#include "wire/api_fetch.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_produce.h"
#include "wire/api_txn_offset_commit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    FIND_VERSION = 3,
    INIT_VERSION = 4,
    OFFSET_FETCH_VERSION = 7,
    FETCH_VERSION = 12,
    ADD_VERSION = 3,
    CALL_TIMEOUT_MS = 6000,
    TRANSACTION_TIMEOUT_MS = 20000,
    RECORDS_MAX = 60, /* Of a partition in a transaction. */
    BATCH_RECORDS_MAX = 20,
    ENDED_MS_MAX = 15000, /* Until another takes over. */
};

static const char source_topic[] = "t";

static struct client_copier *copier_of(struct client_call *call)
{
    return container_of(call, struct client_copier, call);
}

static void say(const struct client_copier *copier, const char *what, int64_t detail)
{
    cluster_say(copier->call.cluster, "copier %u of %s, epoch %d, phase %d: %s %" PRId64,
                copier->number, copier->group->name, copier->producer_epoch, (int)copier->phase,
                what, detail);
}

/* ---- answers ---- */

static bool is_fenced(int16_t code)
{
    return code == error_to_kafka(ERROR_INVALID_PRODUCER_EPOCH) ||
           code == error_to_kafka(ERROR_PRODUCER_FENCED) ||
           code == error_to_kafka(ERROR_INVALID_TXN_STATE);
}

/* Errors that end a producer, and that no copier can cause. EndTxn alone has INVALID_TXN_STATE for
 * a transaction that its coordinator has aborted. */
static bool is_undeserved(const struct client_copier *copier, int16_t code)
{
    if (copier->phase == COPIER_ENDS_TRANSACTION && code == error_to_kafka(ERROR_INVALID_TXN_STATE))
        return false;
    static const enum error errors[] = {ERROR_INVALID_TXN_STATE, ERROR_INVALID_PRODUCER_ID_MAPPING,
                                        ERROR_UNKNOWN_PRODUCER_ID, ERROR_TRANSACTION_ABORTABLE,
                                        ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (code == error_to_kafka(errors[i]))
            return true;
    return false;
}

/* Some time later another process begins in its place. */
static void stop(struct client_copier *copier)
{
    struct cluster *cluster = copier->call.cluster;
    copier->phase = COPIER_ENDED;
    copier->next_ms =
        cluster_now_ms(cluster) + random_between(&cluster->random, 1000, ENDED_MS_MAX);
}

/* True: there was no error. The same call follows any other, but for a fenced copier's. */
static bool answer_take(struct client_copier *copier, int16_t code)
{
    struct cluster *cluster = copier->call.cluster;
    copier->next_ms = cluster_now_ms(cluster) + random_between(&cluster->random, 1, 40);
    bool answered = copier->call.call.error == ERROR_NONE;
    if (answered && code == 0)
        return copier->phase != COPIER_ENDED;
    say(copier, answered ? "error" : "no answer", answered ? code : 0);
    if (answered && is_undeserved(copier, code))
        cluster_fail(cluster, "copier %u of %s, epoch %d, phase %d: error %d", copier->number,
                     copier->group->name, copier->producer_epoch, (int)copier->phase, code);
    if (answered && is_fenced(code))
        stop(copier);
    else if (!answered || code != error_to_kafka(ERROR_CONCURRENT_TRANSACTIONS))
        copier->coordinator = copier->group_coordinator = -1;
    return false;
}

/* ---- finding ---- */

static void find_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct find_coordinator_response *response = call->call.response;
    if (!answer_take(copier, call->call.error != ERROR_NONE ? 0 : response->error_code))
        return;
    if (copier->finds_group)
        copier->group_coordinator = response->node_id;
    else
        copier->coordinator = response->node_id;
}

static void find(struct client_copier *copier)
{
    int32_t node = cluster_any_node(copier->call.cluster);
    if (node < 0)
        return;
    struct find_coordinator_request *body = client_call_open(
        &copier->call, API_FIND_COORDINATOR, FIND_VERSION, node, CALL_CONTROL, CALL_TIMEOUT_MS);
    copier->finds_group = copier->coordinator >= 0;
    body->key = slice_of(copier->group->name);
    body->key_type = copier->finds_group ? 0 : 1;
    client_call_start(&copier->call, find_ended);
}

/* ---- beginning ---- */

static void init_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct init_producer_id_response *response = call->call.response;
    if (!answer_take(copier, call->call.error != ERROR_NONE ? 0 : response->error_code))
        return;
    copier->producer_id = response->producer_id;
    copier->producer_epoch = response->producer_epoch;
    memset(copier->sequence, 0, sizeof copier->sequence);
    copier->phase = COPIER_ASKS;
    say(copier, "begins as producer", response->producer_id);
}

static void init(struct client_copier *copier)
{
    struct init_producer_id_request *body =
        client_call_open(&copier->call, API_INIT_PRODUCER_ID, INIT_VERSION, copier->coordinator,
                         CALL_CONTROL, CALL_TIMEOUT_MS);
    body->transactional_id = slice_of(copier->group->name);
    body->transaction_timeout_ms = TRANSACTION_TIMEOUT_MS;
    client_call_start(&copier->call, init_ended);
}

static void offset_check(const struct client_copier *copier, int32_t partition, int64_t offset)
{
    const struct copies_group *group = copier->group;
    if (offset < copier->floor[partition] || offset > group->decided[partition])
        cluster_fail(copier->call.cluster,
                     "%s: t-%d is at %" PRId64 "; committed %" PRId64 ", commit sent for %" PRId64,
                     group->name, partition, offset, copier->floor[partition],
                     group->decided[partition]);
}

static void offsets_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct offset_fetch_response *response = call->call.response;
    if (!answer_take(copier, call->call.error != ERROR_NONE ? 0 : response->error_code))
        return;
    int64_t offsets[CLUSTER_PARTITIONS];
    for (uint32_t i = 0; i < response->topics[0].partitions_count; i++) {
        const struct offset_fetch_response_partition *got = &response->topics[0].partitions[i];
        if (!answer_take(copier, got->error_code))
            return;
        int64_t offset = got->committed_offset < 0 ? 0 : got->committed_offset;
        offset_check(copier, got->partition_index, offset);
        offsets[got->partition_index] = offset;
    }
    if (copier->phase == COPIER_LOOKS) {
        copier->phase = COPIER_ENDS_TRANSACTION;
        return;
    }
    memcpy(copier->position, offsets, sizeof offsets);
    copier->partition = 0;
    copier->phase = COPIER_READS;
}

static void offsets_ask(struct client_copier *copier)
{
    struct client_call *call = &copier->call;
    struct offset_fetch_request *body =
        client_call_open(call, API_OFFSET_FETCH, OFFSET_FETCH_VERSION, copier->group_coordinator,
                         CALL_CONTROL, CALL_TIMEOUT_MS);
    body->group_id = slice_of(copier->group->name);
    body->require_stable = copier->phase == COPIER_ASKS;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(source_topic);
    body->topics->partition_indexes =
        client_call_take(call, CLUSTER_PARTITIONS * sizeof *body->topics->partition_indexes);
    body->topics->partition_indexes_count = CLUSTER_PARTITIONS;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        body->topics->partition_indexes[i] = i;
    memcpy(copier->floor, copier->group->acknowledged, sizeof copier->floor);
    client_call_start(call, offsets_ended);
}

/* ---- reading ---- */

/* After the last partition the transaction begins, if there is anything to copy. */
static void read_next(struct client_copier *copier)
{
    copier->partition++;
    if (copier->partition < CLUSTER_PARTITIONS)
        return;
    copier->partition = 0;
    copier->written = 0;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        if (copier->count[i] > 0)
            copier->phase = copier->new_flow ? COPIER_WRITES : COPIER_ADDS_PARTITIONS;
}

static void read_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct fetch_response *response = call->call.response;
    if (call->call.error != ERROR_NONE || response->responses_count != 1 ||
        response->responses[0].partitions[0].error_code != 0) {
        copier->next_ms = client_soon(call->cluster);
        return;
    }
    struct slice bytes = response->responses[0].partitions[0].records.data;
    int64_t position = copier->position[copier->partition];
    int64_t end = position;
    struct batch_header header;
    size_t at = 0;
    while (bytes.data != NULL &&
           batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE &&
           batch_crc_valid(bytes.data + at, header.size)) {
        end = batch_last_offset(&header) + 1;
        at += header.size;
    }
    copier->count[copier->partition] =
        (int32_t)(end - position > RECORDS_MAX ? RECORDS_MAX : end - position);
    read_next(copier);
}

static void read_source(struct client_copier *copier)
{
    struct client_call *call = &copier->call;
    int32_t partition = copier->partition;
    int32_t leader = cluster_leader_of(call->cluster, source_topic, partition,
                                       &copier->leader_epochs[partition]);
    copier->count[partition] = 0;
    if (leader < 0)
        return;
    struct fetch_request *body =
        client_call_open(call, API_FETCH, FETCH_VERSION, leader, CALL_READ, 3000);
    body->max_wait_ms = 10;
    body->min_bytes = 1;
    body->isolation_level = 1;
    body->session_epoch = -1;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->topic = slice_of(source_topic);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    fetch_request_fetch_partition_init(body->topics->partitions);
    body->topics->partitions->partition = partition;
    body->topics->partitions->fetch_offset = copier->position[partition];
    body->topics->partitions->partition_max_bytes = 4000;
    client_call_start(call, read_ended);
}

/* ---- writing ---- */

static int32_t piece_records(const struct client_copier *copier)
{
    int32_t left = copier->count[copier->partition] - copier->written;
    return left > BATCH_RECORDS_MAX ? BATCH_RECORDS_MAX : left;
}

static void partitions_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct add_partitions_to_txn_response *response = call->call.response;
    int16_t code = 0;
    if (call->call.error == ERROR_NONE)
        for (uint32_t i = 0;
             code == 0 && i < response->results_by_topic_v3_and_below->results_by_partition_count;
             i++)
            code = response->results_by_topic_v3_and_below->results_by_partition[i]
                       .partition_error_code;
    if (answer_take(copier, code))
        copier->phase = COPIER_WRITES;
}

static void partitions_add(struct client_copier *copier)
{
    struct client_call *call = &copier->call;
    struct add_partitions_to_txn_request *body =
        client_call_open(call, API_ADD_PARTITIONS_TO_TXN, ADD_VERSION, copier->coordinator,
                         CALL_CONTROL, CALL_TIMEOUT_MS);
    body->v3_and_below_transactional_id = slice_of(copier->group->name);
    body->v3_and_below_producer_id = copier->producer_id;
    body->v3_and_below_producer_epoch = copier->producer_epoch;
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic *topic =
        client_call_take(call, sizeof *topic);
    body->v3_and_below_topics = topic;
    body->v3_and_below_topics_count = 1;
    topic->name = slice_of(copies_topic);
    topic->partitions = client_call_take(call, CLUSTER_PARTITIONS * sizeof *topic->partitions);
    topic->partitions_count = 0;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        if (copier->count[i] > 0)
            topic->partitions[topic->partitions_count++] = i;
    client_call_start(call, partitions_ended);
}

static void write_next(struct client_copier *copier)
{
    copier->written = 0;
    copier->partition++;
    if (copier->partition == CLUSTER_PARTITIONS)
        copier->phase = copier->new_flow ? COPIER_COMMITS_OFFSETS : COPIER_ADDS_OFFSETS;
}

static void write_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct produce_response *response = call->call.response;
    if (!answer_take(copier, call->call.error != ERROR_NONE
                                 ? 0
                                 : response->responses[0].partition_responses[0].error_code))
        return;
    copier->sequence[copier->partition] += piece_records(copier);
    copier->written += piece_records(copier);
    if (copier->written == copier->count[copier->partition])
        write_next(copier);
}

static struct slice batch_make(struct client_copier *copier)
{
    int32_t partition = copier->partition;
    struct batch_options options = batch_options_default();
    options.producer_id = copier->producer_id;
    options.producer_epoch = copier->producer_epoch;
    options.base_sequence = copier->sequence[partition];
    options.is_transactional = true;
    struct batch_builder builder;
    struct buffer *buffer;
    batch_builder_init(&builder, &options);
    for (int32_t i = 0; i < piece_records(copier); i++) {
        char value[32];
        (void)snprintf(value, sizeof value, "%02u %09u", copier->number / 2,
                       (unsigned)(copier->position[partition] + copier->written + i));
        enum error error = batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, SLICE_NULL,
                                                     slice_from(value, COPIES_VALUE_BYTES));
        ASSERT(error == ERROR_NONE);
    }
    enum error error = batch_builder_finish(&builder, NULL, &buffer);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    char *bytes = client_call_take(&copier->call, buffer->size);
    memcpy(bytes, buffer->data, buffer->size);
    struct slice batch = slice_from(bytes, buffer->size);
    buffer_unref(buffer);
    return batch;
}

static void write_copies(struct client_copier *copier)
{
    struct client_call *call = &copier->call;
    int32_t partition = copier->partition;
    if (copier->count[partition] == 0) {
        write_next(copier);
        return;
    }
    int32_t leader =
        cluster_leader_of(call->cluster, copies_topic, partition, &copier->copy_epochs[partition]);
    if (leader < 0)
        return;
    struct produce_request *body = client_call_open(call, API_PRODUCE, copier->new_flow ? 12 : 11,
                                                    leader, CALL_PRODUCE, CALL_TIMEOUT_MS);
    body->transactional_id = slice_of(copier->group->name);
    body->acks = -1;
    body->timeout_ms = 4000;
    body->topic_data = client_call_take(call, sizeof *body->topic_data);
    body->topic_data_count = 1;
    body->topic_data->name = slice_of(copies_topic);
    body->topic_data->partition_data =
        client_call_take(call, sizeof *body->topic_data->partition_data);
    body->topic_data->partition_data_count = 1;
    body->topic_data->partition_data->index = partition;
    body->topic_data->partition_data->records.data = batch_make(copier);
    client_call_start(call, write_ended);
}

/* ---- offsets ---- */

static void group_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct add_offsets_to_txn_response *response = call->call.response;
    if (answer_take(copier, call->call.error != ERROR_NONE ? 0 : response->error_code))
        copier->phase = COPIER_COMMITS_OFFSETS;
}

static void group_add(struct client_copier *copier)
{
    struct add_offsets_to_txn_request *body =
        client_call_open(&copier->call, API_ADD_OFFSETS_TO_TXN, ADD_VERSION, copier->coordinator,
                         CALL_CONTROL, CALL_TIMEOUT_MS);
    body->transactional_id = slice_of(copier->group->name);
    body->producer_id = copier->producer_id;
    body->producer_epoch = copier->producer_epoch;
    body->group_id = slice_of(copier->group->name);
    client_call_start(&copier->call, group_ended);
}

static void commit_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    const struct txn_offset_commit_response *response = call->call.response;
    int16_t code = 0;
    if (call->call.error == ERROR_NONE)
        for (uint32_t i = 0; code == 0 && i < response->topics[0].partitions_count; i++)
            code = response->topics[0].partitions[i].error_code;
    if (!answer_take(copier, code))
        return;
    copier->aborts = random_chance(&call->cluster->random, 1, 5);
    copier->phase =
        random_chance(&call->cluster->random, 1, 3) ? COPIER_LOOKS : COPIER_ENDS_TRANSACTION;
    /* It waits for a round of the backup to begin: see backups.c. */
    if (call->cluster->backups != NULL && copier->phase == COPIER_ENDS_TRANSACTION)
        copier->next_ms += random_between(&call->cluster->random, 0, 800);
}

static void offsets_commit(struct client_copier *copier)
{
    struct client_call *call = &copier->call;
    struct txn_offset_commit_request *body =
        client_call_open(call, API_TXN_OFFSET_COMMIT, copier->new_flow ? 5 : 3,
                         copier->group_coordinator, CALL_CONTROL, CALL_TIMEOUT_MS);
    body->transactional_id = body->group_id = slice_of(copier->group->name);
    body->producer_id = copier->producer_id;
    body->producer_epoch = copier->producer_epoch;
    body->member_id = SLICE_EMPTY;
    body->group_instance_id = SLICE_NULL;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(source_topic);
    body->topics->partitions =
        client_call_take(call, CLUSTER_PARTITIONS * sizeof *body->topics->partitions);
    body->topics->partitions_count = CLUSTER_PARTITIONS;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        txn_offset_commit_request_partition_init(&body->topics->partitions[i]);
        body->topics->partitions[i].partition_index = i;
        body->topics->partitions[i].committed_offset = copier->position[i] + copier->count[i];
        body->topics->partitions[i].committed_metadata = SLICE_EMPTY;
    }
    client_call_start(call, commit_ended);
}

/* ---- the end of a transaction ---- */

static void end_ended(struct client_call *call)
{
    struct client_copier *copier = copier_of(call);
    struct copies_group *group = copier->group;
    const struct end_txn_response *response = call->call.response;
    if (!answer_take(copier, call->call.error != ERROR_NONE ? 0 : response->error_code))
        return;
    if (copier->new_flow) {
        copier->producer_id = response->producer_id;
        copier->producer_epoch = response->producer_epoch;
        memset(copier->sequence, 0, sizeof copier->sequence);
    }
    for (int32_t i = 0; !copier->aborts && i < CLUSTER_PARTITIONS; i++) {
        copier->position[i] += copier->count[i];
        if (copier->position[i] > group->acknowledged[i])
            group->acknowledged[i] = copier->position[i];
        call->cluster->copied += (uint64_t)copier->count[i];
    }
    uint64_t facts[] = {copier->number, copier->aborts, (uint64_t)copier->position[0]};
    call->cluster->trace = simulated_hash(call->cluster->trace, facts, sizeof facts);
    say(copier, copier->aborts ? "aborted" : "committed", copier->position[0]);
    copier->partition = 0;
    copier->phase = COPIER_READS;
    if (copier->aborts) { /* Again at once, while the markers are on their way. */
        copier->phase = copier->new_flow ? COPIER_WRITES : COPIER_ADDS_PARTITIONS;
        copier->next_ms = 0;
    }
}

static void transaction_end(struct client_copier *copier)
{
    struct copies_group *group = copier->group;
    struct end_txn_request *body =
        client_call_open(&copier->call, API_END_TXN, copier->new_flow ? 5 : 3, copier->coordinator,
                         CALL_CONTROL, CALL_TIMEOUT_MS);
    body->transactional_id = slice_of(group->name);
    body->producer_id = copier->producer_id;
    body->producer_epoch = copier->producer_epoch;
    body->committed = !copier->aborts;
    for (int32_t i = 0; !copier->aborts && i < CLUSTER_PARTITIONS; i++)
        if (copier->position[i] + copier->count[i] > group->decided[i])
            group->decided[i] = copier->position[i] + copier->count[i];
    client_call_start(&copier->call, end_ended);
}

/* ---- its life ---- */

static void begin(struct client_copier *copier)
{
    copier->coordinator = copier->group_coordinator = -1;
    copier->new_flow = random_chance(&copier->call.cluster->random, 1, 2);
    copier->phase = COPIER_BEGINS;
}

void client_copier_act(struct client_copier *copier, bool finish)
{
    static void (*const acts[])(struct client_copier * copier) = {
        [COPIER_ENDED] = begin,
        [COPIER_BEGINS] = init,
        [COPIER_ASKS] = offsets_ask,
        [COPIER_READS] = read_source,
        [COPIER_ADDS_PARTITIONS] = partitions_add,
        [COPIER_WRITES] = write_copies,
        [COPIER_ADDS_OFFSETS] = group_add,
        [COPIER_COMMITS_OFFSETS] = offsets_commit,
        [COPIER_LOOKS] = offsets_ask,
        [COPIER_ENDS_TRANSACTION] = transaction_end,
    };
    struct cluster *cluster = copier->call.cluster;
    if (copier->call.in_flight || cluster_now_ms(cluster) < copier->next_ms)
        return;
    if (!finish && copier->phase != COPIER_ENDED && random_chance(&cluster->random, 1, 100)) {
        say(copier, "is killed", 0);
        stop(copier);
    } else if (copier->phase != COPIER_ENDED &&
               (copier->coordinator < 0 || copier->group_coordinator < 0)) {
        find(copier);
    } else {
        acts[copier->phase](copier);
    }
}

bool client_copier_finished(const struct client_copier *copier)
{
    if (copier->phase != COPIER_READS || copier->call.in_flight)
        return false;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        if (copier->position[i] < cluster_acknowledged_end(copier->call.cluster, i))
            return false;
    return true;
}
