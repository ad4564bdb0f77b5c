/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of the scripts in repairs.c. Checked: each succeeds in the end. */
#include "sim/repairs.h"

#include "base/assertion.h"
#include "record/build.h"
#include "wire/api_alter_partition_reassignments.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_groups.h"
#include "wire/api_elect_leaders.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_offset_commit.h"
#include "wire/api_produce.h"

#include <inttypes.h>
#include <stdio.h>

enum { CALL_MS = 3000, PATIENCE_MS = 120000, RECORDS_MAX = 3, VALUE_WORDS = 16, GROUP_BYTES = 24 };
enum { HOT_KEYS = 4, COLD_KEYS = 60, IDEMPOTENT_ID = 777777 };

const char *const repair_topics[REPAIR_LOGS] = {"plain", "table", "__consumer_offsets"};
static const char transactional_id[] = "writer";
static const char transactions_topic[] = "__transaction_state";

#define ONE(all, array)                                                                            \
    (array##_count = 1, (array) = client_call_take(&(all)->call, sizeof *(array)))
#define INSIST(all, attempt)                                                                       \
    for (int64_t since_ms = cluster_now_ms((all)->cluster); !(attempt);)                           \
    pause_or_fail(all, since_ms, #attempt)

static void pause_or_fail(struct repairs *all, int64_t since_ms, const char *attempt)
{
    if (cluster_now_ms(all->cluster) - since_ms > PATIENCE_MS) {
        if (all->cluster->verbose)
            cluster_tell(all->cluster);
        cluster_fail(all->cluster, "%s never succeeds", attempt);
    }
    cluster_run_for(all->cluster, 50);
}

/* The request goes to the topic's leader, or to any node if `topic` is NULL. */
static void *request_open(struct repairs *all, int16_t key, int16_t version, const char *topic)
{
    int32_t node_id = topic == NULL ? cluster_any_node(all->cluster)
                                    : cluster_leader_of(all->cluster, topic, 0, &(int32_t){-1});
    client_call_close(&all->call);
    return client_call_open(&all->call, key, version, node_id, CALL_CONTROL, CALL_MS);
}

static const void *response_of(struct repairs *all)
{
    all->call.call.host = "nowhere"; /* For a request without a node. */
    client_call_send(&all->call);
    while (all->call.in_flight)
        (void)cluster_step(all->cluster);
    return all->call.call.response;
}

static bool is_done(int16_t code, enum error repeated)
{
    return code == 0 || code == error_to_kafka(repeated);
}

/* ---- the operator ---- */

static int32_t *node_ids(struct repairs *all)
{
    int32_t *ids = client_call_take(&all->call, REPAIR_NODES * sizeof *ids);
    for (int i = 0; i < REPAIR_NODES; i++)
        ids[i] = all->cluster->nodes[i].founding.node_id;
    return ids;
}

static bool create(struct repairs *all, const char *name, bool is_compacted, uint32_t first,
                   uint32_t count)
{
    const char *const settings[][2] = {{"internal.segment.bytes", "1024"},
                                       {"cleanup.policy", is_compacted ? "compact" : "delete"},
                                       {"min.cleanable.dirty.ratio", "0.01"},
                                       {"follower.replication.throttled.replicas", "*"}};
    struct create_topics_request *body = request_open(all, API_CREATE_TOPICS, 7, NULL);
    struct create_topics_request_creatable_topic *topic = ONE(all, body->topics);
    create_topics_request_creatable_topic_init(topic);
    body->timeout_ms = CALL_MS;
    topic->name = slice_of(name);
    topic->num_partitions = topic->replication_factor = -1;
    ONE(all, topic->assignments)->broker_ids_count = count;
    topic->assignments->broker_ids = node_ids(all) + first;
    topic->configs_count = sizeof settings / sizeof *settings;
    topic->configs = client_call_take(&all->call, topic->configs_count * sizeof *topic->configs);
    for (uint32_t i = 0; i < topic->configs_count; i++) {
        topic->configs[i].name = slice_of(settings[i][0]);
        topic->configs[i].value = slice_of(settings[i][1]);
    }
    const struct create_topics_response *response = response_of(all);
    return response != NULL && is_done(response->topics->error_code, ERROR_TOPIC_ALREADY_EXISTS);
}

void repairs_create_pair(struct repairs *all)
{
    INSIST(all, create(all, "pair", false, REPAIR_NODES - 2, 2));
}

static bool widen(struct repairs *all, enum repair_log log)
{
    struct alter_partition_reassignments_request *body =
        request_open(all, API_ALTER_PARTITION_REASSIGNMENTS, 0, NULL);
    ONE(all, body->topics)->name = slice_of(repair_topics[log]);
    ONE(all, body->topics->partitions)->replicas_count = REPAIR_NODES;
    body->topics->partitions->replicas = node_ids(all);
    const struct alter_partition_reassignments_response *response = response_of(all);
    return response != NULL && response->error_code == 0 &&
           response->responses->partitions->error_code == 0;
}

void repairs_widen(struct repairs *all, enum repair_log log)
{
    INSIST(all, widen(all, log));
}

static bool elect(struct repairs *all, enum repair_log log)
{
    struct elect_leaders_request *body = request_open(all, API_ELECT_LEADERS, 2, NULL);
    body->election_type = 1;
    ONE(all, body->topic_partitions)->topic = slice_of(repair_topics[log]);
    *ONE(all, body->topic_partitions->partitions) = 0;
    const struct elect_leaders_response *response = response_of(all);
    return response != NULL && response->error_code == 0 &&
           is_done(response->replica_election_results->partition_result->error_code,
                   ERROR_ELECTION_NOT_NEEDED);
}

void repairs_elect_uncleanly(struct repairs *all, enum repair_log log)
{
    INSIST(all, elect(all, log));
}

/* ---- producers ---- */

/* Hot keys give the cleaner work. A cold key keeps its value or tombstone for long. */
static void record_add(struct repairs *all, enum repair_log log, struct batch_builder *builder,
                       enum content_fate fate)
{
    struct random *random = &all->cluster->random;
    uint64_t number = random_below(random, random_chance(random, 1, 2) ? HOT_KEYS : COLD_KEYS);
    uint32_t words[VALUE_WORDS] = {all->serial++};
    struct slice key = slice_from(&number, sizeof number);
    struct slice value = random_chance(random, 1, 3) ? SLICE_NULL : slice_from(words, sizeof words);
    struct content content = {.timestamp = SIMULATED_WALL_CLOCK_MS + cluster_now_ms(all->cluster),
                              .key = content_hash(key),
                              .value = content_hash(value),
                              .fate = fate};
    enum error error = batch_builder_append_next(builder, content.timestamp, key, value);
    ASSERT(error == ERROR_NONE);
    contents_add(&all->owed[log].contents, &content);
}

static bool produce(struct repairs *all, enum repair_log log, const struct buffer *batch,
                    bool is_transactional, int64_t *ret_offset)
{
    struct produce_request *body = request_open(all, API_PRODUCE, 12, repair_topics[log]);
    body->transactional_id = is_transactional ? slice_of(transactional_id) : SLICE_NULL;
    body->acks = -1;
    body->timeout_ms = CALL_MS;
    ONE(all, body->topic_data)->name = slice_of(repair_topics[log]);
    ONE(all, body->topic_data->partition_data)->records.data = slice_from(batch->data, batch->size);
    const struct produce_response *response = response_of(all);
    if (response == NULL)
        return false;
    int16_t code = response->responses->partition_responses->error_code;
    *ret_offset = response->responses->partition_responses->base_offset;
    cluster_say(all->cluster, "%s gets a batch%s at %" PRId64 ": error %d", repair_topics[log],
                is_transactional ? " of a transaction" : "", *ret_offset, code);
    return code == 0;
}

void repairs_write(struct repairs *all, enum repair_log log, bool is_transactional)
{
    struct repair_producer *producer = is_transactional ? &all->transactional : &all->idempotent;
    struct contents *owed = &all->owed[log].contents;
    size_t count = 1 + random_below(&all->cluster->random, RECORDS_MAX);
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch = NULL;
    int64_t offset = -1;
    options.is_transactional = is_transactional;
    options.producer_id = producer->id;
    options.producer_epoch = producer->epoch;
    options.base_sequence = producer->sequences[log];
    batch_builder_init(&builder, &options);
    for (size_t i = 0; i < count; i++)
        record_add(all, log, &builder, is_transactional ? CONTENT_OPEN : CONTENT_COMMITTED);
    enum error error = batch_builder_finish(&builder, NULL, &batch);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    INSIST(all, produce(all, log, batch, is_transactional, &offset));
    buffer_unref(batch);
    for (size_t i = owed->count - count; i < owed->count; i++)
        owed->each[i].offset = offset++;
    producer->sequences[log] += (int32_t)count;
    all->is_in_transaction |= is_transactional;
}

static bool transaction_end(struct repairs *all, bool commits)
{
    struct end_txn_request *body = request_open(all, API_END_TXN, 5, transactions_topic);
    body->transactional_id = slice_of(transactional_id);
    body->producer_id = all->transactional.id;
    body->producer_epoch = all->transactional.epoch;
    body->committed = commits;
    const struct end_txn_response *response = response_of(all);
    if (response == NULL || response->error_code != 0)
        return false;
    all->transactional =
        (struct repair_producer){.id = response->producer_id, .epoch = response->producer_epoch};
    return true;
}

void repairs_transaction_end(struct repairs *all, bool commits)
{
    if (!all->is_in_transaction)
        return;
    INSIST(all, transaction_end(all, commits));
    cluster_say(all->cluster, "the transaction %s", commits ? "commits" : "aborts");
    all->is_in_transaction = false;
    for (int log = 0; log < REPAIR_OFFSETS; log++) {
        struct contents *owed = &all->owed[log].contents;
        for (size_t i = 0; i < owed->count; i++)
            if (owed->each[i].fate == CONTENT_OPEN)
                owed->each[i].fate = commits ? CONTENT_COMMITTED : CONTENT_ABORTED;
    }
}

static bool producer_init(struct repairs *all)
{
    struct init_producer_id_request *body =
        request_open(all, API_INIT_PRODUCER_ID, 4, transactions_topic);
    body->transactional_id = slice_of(transactional_id);
    body->transaction_timeout_ms = 900000;
    const struct init_producer_id_response *response = response_of(all);
    if (response == NULL || response->error_code != 0)
        return false;
    all->transactional =
        (struct repair_producer){.id = response->producer_id, .epoch = response->producer_epoch};
    return true;
}

void repairs_clients_begin(struct repairs *all)
{
    all->call = (struct client_call){.cluster = all->cluster, .lane = cluster_lane(all->cluster)};
    all->idempotent.id = IDEMPOTENT_ID;
    for (int log = 0; log < REPAIR_OFFSETS; log++)
        all->owed[log].topic = repair_topics[log];
    for (int log = 0; log < REPAIR_LOGS; log++)
        INSIST(all, create(all, repair_topics[log], log != REPAIR_PLAIN, 0, REPAIR_REPLICAS));
    INSIST(all, create(all, transactions_topic, true, 0, REPAIR_REPLICAS));
    INSIST(all, producer_init(all));
}

/* ---- groups ---- */

static struct slice group_name(struct repairs *all, uint32_t group)
{
    char *name = client_call_take(&all->call, GROUP_BYTES);
    (void)snprintf(name, GROUP_BYTES, "group%u", group);
    return slice_of(name);
}

static bool group_commit(struct repairs *all, uint32_t group)
{
    struct offset_commit_request *body =
        request_open(all, API_OFFSET_COMMIT, 5, repair_topics[REPAIR_OFFSETS]);
    body->group_id = group_name(all, group);
    ONE(all, body->topics)->name = slice_of(repair_topics[REPAIR_PLAIN]);
    ONE(all, body->topics->partitions)->committed_offset = all->round;
    const struct offset_commit_response *response = response_of(all);
    return response != NULL && response->topics->partitions->error_code == 0;
}

void repairs_group_commit(struct repairs *all, uint32_t group)
{
    INSIST(all, group_commit(all, group));
}

static bool group_delete(struct repairs *all, uint32_t group)
{
    struct delete_groups_request *body =
        request_open(all, API_DELETE_GROUPS, 2, repair_topics[REPAIR_OFFSETS]);
    *ONE(all, body->groups_names) = group_name(all, group);
    const struct delete_groups_response *response = response_of(all);
    return response != NULL && is_done(response->results->error_code, ERROR_GROUP_ID_NOT_FOUND);
}

void repairs_group_delete(struct repairs *all, uint32_t group)
{
    INSIST(all, group_delete(all, group));
}
