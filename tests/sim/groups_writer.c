/* SPDX-License-Identifier: Apache-2.0 */
/* Writes `q` and `r` in transactions, and aborts some. Each record holds the number of its
 * transaction. Now and then a transaction also tries the commit of a fenced member.
 *
 *   InitProducerId -> Produce ... -> [TxnOffsetCommit] -> EndTxn -> Produce ... */
#include "sim/groups.h"

#include "record/build.h"
#include "sim/simulated_file.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_produce.h"
#include "wire/api_txn_offset_commit.h"

#include <string.h>

enum { INIT_VERSION = 4, PRODUCE_VERSION = 12, COMMIT_VERSION = 5, END_VERSION = 5 };
enum { KEY_TRANSACTION = 1, TRANSACTION_TIMEOUT_MS = 10000 };

enum writer_phase { WRITER_BEGINS, WRITER_RESTS, WRITER_WRITES, WRITER_TRIES, WRITER_ENDS };

struct groups_writer {
    struct client_call call;
    struct client_groups *all;
    enum writer_phase phase;
    int32_t coordinator; /* -1: to be found. */
    int64_t next_ms;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t sequences[UNITS], leader_epochs[UNITS];
    uint32_t transaction;
    int batches_left;
    int unit;
    int32_t count; /* Records in the batch under way. */
    bool aborts;
    const struct member_group *tried;
};

static const char transactional_id[] = "writer";

static struct groups_writer *writer_of(struct client_call *call)
{
    return container_of(call, struct groups_writer, call);
}

/* True: there was no error. The same request follows, unless the transaction has timed out. */
static bool answer_take(struct groups_writer *writer, int16_t code)
{
    enum error error = writer->call.call.error;
    if (error == ERROR_NONE)
        error = error_from_kafka(code);
    writer->next_ms = groups_later(writer->all, 1, 200);
    if (error == ERROR_NONE)
        return true;
    cluster_say(writer->call.cluster, "writer, phase %d: %s", (int)writer->phase,
                error_text(error));
    if (error == ERROR_INVALID_PRODUCER_EPOCH || error == ERROR_PRODUCER_FENCED ||
        error == ERROR_INVALID_TXN_STATE)
        writer->phase = WRITER_BEGINS;
    else if (error != ERROR_CONCURRENT_TRANSACTIONS && writer->phase != WRITER_WRITES)
        writer->coordinator = -1;
    return false;
}

static void find_ended(struct client_call *call)
{
    writer_of(call)->coordinator = groups_found(call);
    writer_of(call)->next_ms = groups_later(writer_of(call)->all, 1, 200);
}

static void identity_take(struct groups_writer *writer, int64_t id, int16_t epoch)
{
    writer->producer_id = id;
    writer->producer_epoch = epoch;
    memset(writer->sequences, 0, sizeof writer->sequences);
    writer->phase = WRITER_RESTS;
    writer->next_ms = groups_later(writer->all, 0, 3000);
}

static void init_ended(struct client_call *call)
{
    const struct init_producer_id_response *response = call->call.response;
    if (answer_take(writer_of(call), response == NULL ? 0 : response->error_code))
        identity_take(writer_of(call), response->producer_id, response->producer_epoch);
}

static void init(struct groups_writer *writer)
{
    struct init_producer_id_request *body =
        client_call_open(&writer->call, API_INIT_PRODUCER_ID, INIT_VERSION, writer->coordinator,
                         CALL_CONTROL, GROUPS_CALL_MS);
    body->transactional_id = slice_of(transactional_id);
    body->transaction_timeout_ms = TRANSACTION_TIMEOUT_MS;
    client_call_start(&writer->call, init_ended);
}

/* ---- records ---- */

static void batch_choose(struct groups_writer *writer)
{
    struct client_groups *all = writer->all;
    writer->unit =
        groups_any_unit(all, all->existing & (units_of_topic(TOPIC_Q) | units_of_topic(TOPIC_R)));
    writer->count = (int32_t)random_between(&all->random, 1, 6);
}

static void transaction_begin(struct groups_writer *writer)
{
    struct client_groups *all = writer->all;
    if (all->is_calm)
        return;
    writer->transaction = records_begin(all);
    writer->batches_left = (int)random_between(&all->random, 1, 3);
    writer->aborts = random_chance(&all->random, 1, 3);
    writer->tried = &all->groups[random_below(&all->random, KIND_QUEUE)];
    writer->phase = WRITER_WRITES;
    batch_choose(writer);
}

static void write_ended(struct client_call *call)
{
    struct groups_writer *writer = writer_of(call);
    const struct produce_response *response = call->call.response;
    if (!answer_take(writer,
                     response == NULL ? 0 : response->responses->partition_responses->error_code))
        return;
    for (int32_t i = 0; i < writer->count; i++)
        records_written(writer->all, writer->unit,
                        response->responses->partition_responses->base_offset + i,
                        writer->transaction);
    writer->sequences[writer->unit] += writer->count;
    batch_choose(writer);
    if (--writer->batches_left == 0)
        writer->phase = WRITER_TRIES;
}

static struct slice batch_make(struct groups_writer *writer)
{
    struct batch_options options = batch_options_default();
    options.producer_id = writer->producer_id;
    options.producer_epoch = writer->producer_epoch;
    options.base_sequence = writer->sequences[writer->unit];
    options.is_transactional = true;
    struct batch_builder builder;
    struct buffer *buffer;
    batch_builder_init(&builder, &options);
    for (int32_t i = 0; i < writer->count; i++) {
        enum error error =
            batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, SLICE_NULL,
                                      slice_from(&writer->transaction, sizeof writer->transaction));
        ASSERT(error == ERROR_NONE);
    }
    enum error error = batch_builder_finish(&builder, NULL, &buffer);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    struct slice batch = arena_copy(&writer->call.body, slice_from(buffer->data, buffer->size));
    buffer_unref(buffer);
    return batch;
}

static void write_batch(struct groups_writer *writer)
{
    struct client_call *call = &writer->call;
    const char *topic = groups_topic_names[writer->unit / TOPIC_UNITS];
    int32_t leader = cluster_leader_of(call->cluster, topic, writer->unit % TOPIC_UNITS,
                                       &writer->leader_epochs[writer->unit]);
    if (leader < 0)
        return;
    struct produce_request *body =
        client_call_open(call, API_PRODUCE, PRODUCE_VERSION, leader, CALL_PRODUCE, GROUPS_CALL_MS);
    body->transactional_id = slice_of(transactional_id);
    body->acks = -1;
    body->timeout_ms = GROUPS_SESSION_MS;
    body->topic_data = client_call_take(call, sizeof *body->topic_data);
    body->topic_data_count = 1;
    body->topic_data->name = slice_of(topic);
    body->topic_data->partition_data =
        client_call_take(call, sizeof *body->topic_data->partition_data);
    body->topic_data->partition_data_count = 1;
    body->topic_data->partition_data->index = writer->unit % TOPIC_UNITS;
    body->topic_data->partition_data->records.data = batch_make(writer);
    client_call_start(call, write_ended);
}

/* ---- the end of a transaction ---- */

static void try_ended(struct client_call *call)
{
    const struct txn_offset_commit_response *response = call->call.response;
    if (response == NULL)
        return;
    enum error error = error_from_kafka(response->topics->partitions->error_code);
    if (error == ERROR_NONE)
        cluster_fail(call->cluster, "%s: a fenced commit is accepted in a transaction",
                     writer_of(call)->tried->name);
    if (error == ERROR_ILLEGAL_GENERATION || error == ERROR_UNKNOWN_MEMBER_ID)
        groups_met(MET_TXN_COMMIT_REFUSED);
}

static void try_fenced_commit(struct groups_writer *writer)
{
    struct client_call *call = &writer->call;
    const struct fenced_claim *claim = &writer->tried->fenced;
    int32_t coordinator = writer->tried->members[0].coordinator;
    writer->phase = WRITER_ENDS;
    if (claim->member_id[0] == '\0' || coordinator < 0 || !groups_mishap(writer->all, 50))
        return;
    struct txn_offset_commit_request *body = client_call_open(
        call, API_TXN_OFFSET_COMMIT, COMMIT_VERSION, coordinator, CALL_CONTROL, GROUPS_SESSION_MS);
    body->transactional_id = slice_of(transactional_id);
    body->group_id = slice_of(writer->tried->name);
    body->producer_id = writer->producer_id;
    body->producer_epoch = writer->producer_epoch;
    body->generation_id_or_member_epoch = claim->epoch;
    body->member_id = slice_of(claim->member_id);
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(groups_topic_names[claim->unit / TOPIC_UNITS]);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    txn_offset_commit_request_partition_init(body->topics->partitions);
    body->topics->partitions->partition_index = claim->unit % TOPIC_UNITS;
    body->topics->partitions->committed_offset = FENCED_OFFSET;
    client_call_start(call, try_ended);
}

static void end_ended(struct client_call *call)
{
    struct groups_writer *writer = writer_of(call);
    const struct end_txn_response *response = call->call.response;
    if (!answer_take(writer, response == NULL ? 0 : response->error_code))
        return;
    records_set_fate(writer->all, writer->transaction,
                     writer->aborts ? FATE_ABORTED : FATE_COMMITTED);
    identity_take(writer, response->producer_id, response->producer_epoch);
}

static void transaction_end(struct groups_writer *writer)
{
    struct end_txn_request *body = client_call_open(
        &writer->call, API_END_TXN, END_VERSION, writer->coordinator, CALL_CONTROL, GROUPS_CALL_MS);
    body->transactional_id = slice_of(transactional_id);
    body->producer_id = writer->producer_id;
    body->producer_epoch = writer->producer_epoch;
    body->committed = !writer->aborts;
    if (!writer->aborts)
        records_set_fate(writer->all, writer->transaction, FATE_COMMIT_SENT);
    client_call_start(&writer->call, end_ended);
}

void groups_writer_act(struct client_groups *all)
{
    static void (*const acts[])(struct groups_writer * writer) = {
        [WRITER_BEGINS] = init,          [WRITER_RESTS] = transaction_begin,
        [WRITER_WRITES] = write_batch,   [WRITER_TRIES] = try_fenced_commit,
        [WRITER_ENDS] = transaction_end,
    };
    struct groups_writer *writer = all->writer;
    if (writer->call.in_flight || cluster_now_ms(all->cluster) < writer->next_ms)
        return;
    if (writer->coordinator < 0)
        (void)groups_find(&writer->call, transactional_id, KEY_TRANSACTION, find_ended);
    else
        acts[writer->phase](writer);
}

bool groups_writer_finished(const struct client_groups *all)
{
    return all->writer->phase == WRITER_RESTS;
}

void groups_writer_init(struct client_groups *all)
{
    struct groups_writer *writer = all->writer = simulation_allocate(sizeof *writer);
    writer->all = all;
    writer->call.cluster = all->cluster;
    writer->call.lane = cluster_lane(all->cluster);
    writer->coordinator = -1;
}
