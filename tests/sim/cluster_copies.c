/* SPDX-License-Identifier: Apache-2.0 */
/* The copies that cluster_copiers.c writes in transactions, and their read_committed readers.
 *
 * Checked: each source record is read exactly once for each group and in order, and only after its
 * copier has sent the commit; at the end the copies and the groups' offsets agree. */
#include "sim/cluster_copies.h"

#include "record/walk.h"
#include "sim/simulated_file.h"
#include "wire/api_create_topics.h"
#include "wire/api_fetch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FETCH_VERSION = 12, CREATE_VERSION = 7, ABORTED_MAX = 64 };

const char copies_topic[] = "copies";

/* Producers with an aborted transaction at the reader's place (Kafka: CompletedFetch). */
struct aborted_producers {
    int64_t ids[ABORTED_MAX];
    uint32_t count, next; /* `next`: of the response's list. */
};

static struct client_copies *copies_of(const struct copies_reader *reader)
{
    return reader->call.cluster->copies;
}

/* ---- reading ---- */

static void copy_met(struct copies_reader *reader, const struct record *record)
{
    struct cluster *cluster = reader->call.cluster;
    unsigned group = 0;
    unsigned source = 0;
    char value[COPIES_VALUE_BYTES + 1] = "";
    if (record->value.size == COPIES_VALUE_BYTES)
        memcpy(value, record->value.data, COPIES_VALUE_BYTES);
    if (sscanf(value, "%u %u", &group, &source) != 2 || group >= COPIES_GROUPS)
        cluster_fail(cluster, "copies-%d: a record nobody sent at offset %" PRId64,
                     reader->partition, record->offset);
    const struct copies_group *sender = &copies_of(reader)->groups[group];
    if (source != reader->next[group])
        cluster_fail(cluster,
                     "copies-%d: at offset %" PRId64 " %s's copy of record %u, expected %" PRId64,
                     reader->partition, record->offset, sender->name, source, reader->next[group]);
    if (source >= sender->decided[reader->partition])
        cluster_fail(cluster,
                     "copies-%d: at offset %" PRId64 " %s's copy of record %u, never committed",
                     reader->partition, record->offset, sender->name, source);
    reader->next[group]++;
}

static void aborted_begin(struct aborted_producers *aborted,
                          const struct fetch_response_partition_data *data, int64_t last_offset)
{
    while (aborted->next < data->aborted_transactions_count && aborted->count < ABORTED_MAX &&
           data->aborted_transactions[aborted->next].first_offset <= last_offset)
        aborted->ids[aborted->count++] = data->aborted_transactions[aborted->next++].producer_id;
}

/* Whether the producer's records are aborted; with `ends` they are not any more. */
static bool aborted_find(struct aborted_producers *aborted, int64_t producer_id, bool ends)
{
    for (uint32_t i = 0; i < aborted->count; i++) {
        if (aborted->ids[i] != producer_id)
            continue;
        if (ends)
            aborted->ids[i] = aborted->ids[--aborted->count];
        return true;
    }
    return false;
}

static void batch_read(struct copies_reader *reader, const struct batch_header *header,
                       struct aborted_producers *aborted)
{
    struct record_walk walk;
    struct record record;
    struct control_record control;
    bool hidden = !batch_is_control(header) && aborted_find(aborted, header->producer_id, false);
    (void)record_walk_init(&walk, header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
    while (record_walk_next(&walk, &record)) {
        if (batch_is_control(header)) {
            if (control_record_read(&record, &control) == ERROR_NONE && !control.is_commit)
                (void)aborted_find(aborted, header->producer_id, true);
        } else if (!hidden && record.offset >= reader->offset) {
            copy_met(reader, &record);
        }
    }
    record_walk_done(&walk);
    if (batch_last_offset(header) >= reader->offset)
        reader->offset = batch_last_offset(header) + 1;
}

static void read_ended(struct client_call *call)
{
    struct copies_reader *reader = container_of(call, struct copies_reader, call);
    const struct fetch_response *response = call->call.response;
    reader->next_ms = client_soon(call->cluster);
    if (call->call.error != ERROR_NONE || response->responses_count != 1 ||
        reader->asked_offset != reader->offset)
        return;
    const struct fetch_response_partition_data *data = &response->responses[0].partitions[0];
    struct slice bytes = data->records.data;
    if (data->error_code != 0 || bytes.data == NULL)
        return;
    struct aborted_producers aborted = {.count = 0};
    struct batch_header header;
    for (size_t at = 0;
         batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE &&
         batch_crc_valid(bytes.data + at, header.size);
         at += header.size) {
        aborted_begin(&aborted, data, batch_last_offset(&header));
        batch_read(reader, &header, &aborted);
    }
}

static void reader_act(struct copies_reader *reader)
{
    struct client_call *call = &reader->call;
    if (call->in_flight || cluster_now_ms(call->cluster) < reader->next_ms)
        return;
    int32_t leader =
        cluster_leader_of(call->cluster, copies_topic, reader->partition, &reader->leader_epoch);
    if (leader < 0)
        return;
    struct fetch_request *body =
        client_call_open(call, API_FETCH, FETCH_VERSION, leader, CALL_READ, 3000);
    body->max_wait_ms = 100;
    body->min_bytes = 1;
    body->isolation_level = 1;
    body->session_epoch = -1;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->topic = slice_of(copies_topic);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    fetch_request_fetch_partition_init(body->topics->partitions);
    body->topics->partitions->partition = reader->partition;
    body->topics->partitions->fetch_offset = reader->asked_offset = reader->offset;
    body->topics->partitions->partition_max_bytes =
        (int32_t)random_between(&call->cluster->random, 100, 8000);
    client_call_start(call, read_ended);
}

/* ---- the topic ---- */

static void make_ended(struct client_call *call)
{
    call->cluster->copies->next_ms = client_soon(call->cluster);
}

static void topic_make(struct client_copies *copies)
{
    struct client_call *call = &copies->maker;
    int32_t node = cluster_any_node(call->cluster);
    if (call->in_flight || node < 0 || cluster_now_ms(call->cluster) < copies->next_ms)
        return;
    struct create_topics_request *body =
        client_call_open(call, API_CREATE_TOPICS, CREATE_VERSION, node, CALL_CONTROL, 10000);
    body->timeout_ms = 5000;
    body->topics = client_call_take(call, sizeof *body->topics);
    create_topics_request_creatable_topic_init(body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(copies_topic);
    body->topics->num_partitions = CLUSTER_PARTITIONS;
    body->topics->replication_factor = 3;
    struct create_topics_request_creatable_topic_config *configs =
        client_call_take(call, 2 * sizeof *configs);
    configs[0].name = slice_of("min.insync.replicas");
    configs[0].value = slice_of("2");
    configs[1].name = slice_of("topicfs.durability");
    configs[1].value = slice_of("fsync");
    body->topics->configs = configs;
    body->topics->configs_count = 2;
    cluster_backups_tier(call, body->topics);
    client_call_start(call, make_ended);
}

/* ---- all of them ---- */

void cluster_copies_init(struct cluster *cluster)
{
    /* They do not cope with a topic in the trash. */
    bool has_copiers =
        seed_has_backup(cluster->seed) ? cluster->seed % 8 != 6 : cluster->seed % 4 == 1;
    if (!has_copiers || !cluster_has_classic_clients(cluster))
        return;
    struct client_copies *copies = cluster->copies = simulation_allocate(sizeof *copies);
    copies->maker.cluster = cluster;
    for (uint32_t i = 0; i < COPIES_GROUPS; i++)
        (void)snprintf(copies->groups[i].name, sizeof copies->groups[i].name, "copies-%u", i);
    for (uint32_t i = 0; i < COPIES_COPIERS; i++) {
        copies->copiers[i].call.cluster = cluster;
        copies->copiers[i].number = i;
        copies->copiers[i].group = &copies->groups[i / 2];
    }
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        copies->readers[i].call.cluster = cluster;
        copies->readers[i].partition = i;
    }
}

void cluster_copies_done(struct cluster *cluster)
{
    free(cluster->copies);
}

void cluster_copies_act(struct cluster *cluster, bool finish)
{
    struct client_copies *copies = cluster->copies;
    if (copies == NULL)
        return;
    if (!cluster_topic_exists(cluster, copies_topic)) {
        topic_make(copies);
        return;
    }
    for (uint32_t i = 0; i < COPIES_COPIERS; i++)
        if (!finish || i % 2 == 0) /* The last of its transactional id. */
            client_copier_act(&copies->copiers[i], finish);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        reader_act(&copies->readers[i]);
}

bool cluster_copies_finished(struct cluster *cluster)
{
    struct client_copies *copies = cluster->copies;
    if (cluster->majority.gave_up_state)
        return true;
    for (uint32_t i = 0; copies != NULL && i < COPIES_GROUPS; i++) {
        const struct client_copier *copier = &copies->copiers[2 * i];
        if (!client_copier_finished(copier) || copier[1].call.in_flight)
            return false;
        for (int32_t k = 0; k < CLUSTER_PARTITIONS; k++)
            if (copies->readers[k].next[i] != copier->position[k])
                return false;
    }
    return true;
}

void cluster_copies_read_all(struct cluster *cluster)
{
    for (int32_t i = 0; cluster->copies != NULL && i < CLUSTER_PARTITIONS; i++) {
        cluster->copies->readers[i].offset = 0;
        memset(cluster->copies->readers[i].next, 0, sizeof cluster->copies->readers[i].next);
    }
}
