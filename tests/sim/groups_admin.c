/* SPDX-License-Identifier: Apache-2.0 */
/* The administrator of the groups. It sets them up, makes and grows their topics while they run,
 * describes them, and follows the queue's start offsets and dead letters.
 *
 *   settings -> dead letter topic -> q -> first offsets -> the members begin -> r, growth */
#include "sim/groups.h"

#include "handle/groups/group_catalog.h"
#include "record/walk.h"
#include "sim/simulated_file.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_records.h"
#include "wire/api_describe_share_group_offsets.h"
#include "wire/api_fetch.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_offset_commit.h"
#include "wire/api_share_group_describe.h"
#include "wire/api_streams_group_describe.h"

#include <stdio.h>
#include <stdlib.h>

enum { RESOURCE_GROUP = 32, KEYS_MAX = 8, NUMBER_BYTES = 24, Q_FINAL = 3, R_FINAL = 2 };

struct groups_admin {
    struct client_call call;
    struct client_groups *all;
    int64_t next_ms, grow_ms;
    bool is_configured;
    int offsets_stored;  /* The groups before this kind have their first offset. */
    int32_t coordinator; /* All groups have the same. -1: to be found. */
    int32_t dead_letter_epoch;
    int64_t dead_letter_offset;
};

static struct groups_admin *admin_of(struct client_call *call)
{
    return container_of(call, struct groups_admin, call);
}

static void *open_at_any(struct groups_admin *admin, int16_t key, int16_t version)
{
    int32_t node = cluster_any_node(admin->call.cluster);
    return node < 0 ? NULL
                    : client_call_open(&admin->call, key, version, node, CALL_CONTROL,
                                       GROUPS_SESSION_MS);
}

static void *open_at_coordinator(struct groups_admin *admin, int16_t key, int16_t version)
{
    return client_call_open(&admin->call, key, version, admin->coordinator, CALL_CONTROL,
                            GROUPS_SESSION_MS);
}

/* The catalogs show what has come of the request. */
static void change_ended(struct client_call *call)
{
    admin_of(call)->next_ms = groups_later(admin_of(call)->all, 50, 300);
}

static void find_ended(struct client_call *call)
{
    admin_of(call)->coordinator = groups_found(call);
    change_ended(call);
}

/* ---- setting up ---- */

static void key_set(struct incremental_alter_configs_request_alter_configs_resource *group,
                    const char *key, const char *value)
{
    ASSERT(group->configs_count < KEYS_MAX);
    group->configs[group->configs_count].name = slice_of(key);
    group->configs[group->configs_count++].value = slice_of(value);
}

static const char *number_text(struct client_call *call, int32_t number)
{
    char *text = client_call_take(call, NUMBER_BYTES);
    (void)snprintf(text, NUMBER_BYTES, "%d", number);
    return text;
}

static void configure_ended(struct client_call *call)
{
    const struct incremental_alter_configs_response *response = call->call.response;
    bool is_done = response != NULL;
    for (uint32_t i = 0; response != NULL && i < response->responses_count; i++) {
        int16_t code = response->responses[i].error_code;
        if (code == error_to_kafka(ERROR_INVALID_CONFIG))
            cluster_say(call->cluster, "a group's settings are refused: %.*s",
                        SLICE_PRINT(response->responses[i].error_message));
        is_done = is_done && code == 0;
    }
    admin_of(call)->is_configured = is_done;
    change_ended(call);
}

static void configure(struct groups_admin *admin)
{
    struct client_call *call = &admin->call;
    const struct groups_settings *settings = &admin->all->settings;
    struct incremental_alter_configs_request *body =
        open_at_any(admin, API_INCREMENTAL_ALTER_CONFIGS, 1);
    if (body == NULL)
        return;
    struct incremental_alter_configs_request_alter_configs_resource *groups =
        client_call_take(call, GROUP_KINDS * sizeof *groups);
    body->resources = groups;
    body->resources_count = GROUP_KINDS;
    for (int kind = 0; kind < GROUP_KINDS; kind++) {
        groups[kind].resource_type = RESOURCE_GROUP;
        groups[kind].resource_name = slice_of(admin->all->groups[kind].name);
        groups[kind].configs = client_call_take(call, KEYS_MAX * sizeof *groups->configs);
        key_set(&groups[kind],
                kind == KIND_APP     ? "streams.assignment.interval.ms"
                : kind == KIND_QUEUE ? "share.assignment.interval.ms"
                                     : "consumer.assignment.interval.ms",
                number_text(call, settings->assignment_interval_ms));
    }
    __auto_type queue = &groups[KIND_QUEUE];
    key_set(&groups[KIND_SHIFTING], "share.auto.offset.reset", "earliest");
    key_set(&groups[KIND_APP], "streams.num.standby.replicas",
            number_text(call, settings->standbys));
    key_set(queue, "share.record.lock.duration.ms", number_text(call, settings->lock_ms));
    key_set(queue, "share.delivery.count.limit", number_text(call, settings->delivery_limit));
    key_set(queue, "share.auto.offset.reset", settings->from_latest ? "latest" : "earliest");
    key_set(queue, "share.isolation.level",
            settings->read_committed ? "read_committed" : "read_uncommitted");
    if (settings->retry_delay_ms > 0)
        key_set(queue, "topicfs.share.retry.delay.ms", number_text(call, settings->retry_delay_ms));
    if (settings->dead_letters)
        key_set(queue, "errors.deadletterqueue.topic.name", groups_dead_letter_topic);
    client_call_start(call, configure_ended);
}

static void topic_make(struct groups_admin *admin, const char *name)
{
    struct client_call *call = &admin->call;
    struct create_topics_request *body = open_at_any(admin, API_CREATE_TOPICS, 7);
    if (body == NULL)
        return;
    body->timeout_ms = GROUPS_SESSION_MS / 2;
    body->topics = client_call_take(call, sizeof *body->topics);
    create_topics_request_creatable_topic_init(body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(name);
    body->topics->num_partitions = 1;
    body->topics->replication_factor = 3;
    body->topics->configs = client_call_take(call, 2 * sizeof *body->topics->configs);
    body->topics->configs[0].name = slice_of("min.insync.replicas");
    body->topics->configs[0].value = slice_of("2");
    body->topics->configs[1].name = slice_of("errors.deadletterqueue.group.enable");
    body->topics->configs[1].value = slice_of("true");
    body->topics->configs_count = name == groups_dead_letter_topic ? 2 : 1;
    client_call_start(call, change_ended);
}

static void offset_ended(struct client_call *call)
{
    struct groups_admin *admin = admin_of(call);
    const struct offset_commit_response *response = call->call.response;
    if (response != NULL && response->topics[0].partitions[0].error_code == 0)
        admin->offsets_stored++;
    else
        admin->coordinator = -1;
}

/* With an offset a group outlives its members, and so do its epochs. It begins as a classic one. */
static void offset_store(struct groups_admin *admin)
{
    struct fenced_claim nobody = {.epoch = -1, .unit = TOPIC_Q * TOPIC_UNITS};
    member_commit_send(&admin->call, admin->all->groups[admin->offsets_stored].name, &nobody, 0,
                       admin->coordinator, offset_ended);
}

/* A node that knows `q` knows the groups' settings too. */
static bool nodes_are_ready(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (node->state != NODE_SERVING)
            continue;
        if (catalog_topic_find(node->catalog, slice_of(groups_topic_names[TOPIC_Q])) == NULL)
            return false;
    }
    return true;
}

/* ---- topics that grow and are trimmed ---- */

static int32_t partition_count(const struct client_groups *all, int topic)
{
    return __builtin_popcount(all->existing & units_of_topic(topic));
}

static void topic_grow(struct groups_admin *admin, int topic)
{
    struct create_partitions_request *body = open_at_any(admin, API_CREATE_PARTITIONS, 3);
    if (body == NULL)
        return;
    body->timeout_ms = GROUPS_SESSION_MS / 2;
    body->topics = client_call_take(&admin->call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(groups_topic_names[topic]);
    body->topics->count = partition_count(admin->all, topic) + 1;
    client_call_start(&admin->call, change_ended);
}

static void grow(struct groups_admin *admin)
{
    struct client_groups *all = admin->all;
    admin->grow_ms = groups_later(all, 1000, 12000);
    if (partition_count(all, TOPIC_Q) < Q_FINAL &&
        (partition_count(all, TOPIC_R) == R_FINAL || random_chance(&all->random, 1, 2)))
        topic_grow(admin, TOPIC_Q);
    else if (partition_count(all, TOPIC_R) == 0)
        topic_make(admin, groups_topic_names[TOPIC_R]);
    else if (partition_count(all, TOPIC_R) < R_FINAL)
        topic_grow(admin, TOPIC_R);
}

static void trim(struct groups_admin *admin)
{
    struct client_call *call = &admin->call;
    int32_t epoch = 0;
    int32_t leader = cluster_leader_of(call->cluster, groups_topic_names[TOPIC_R], 0, &epoch);
    if (leader < 0)
        return;
    struct delete_records_request *body =
        client_call_open(call, API_DELETE_RECORDS, 2, leader, CALL_CONTROL, GROUPS_SESSION_MS);
    body->timeout_ms = GROUPS_SESSION_MS / 3;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(groups_topic_names[TOPIC_R]);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    body->topics->partitions->offset = records_trim(admin->all, TOPIC_R * TOPIC_UNITS);
    client_call_start(call, change_ended);
}

/* ---- looking ---- */

static void starts_ended(struct client_call *call)
{
    struct groups_admin *admin = admin_of(call);
    const struct describe_share_group_offsets_response *response = call->call.response;
    if (response == NULL || response->groups->error_code != 0) {
        admin->coordinator = -1;
        return;
    }
    for (uint32_t i = 0; i < response->groups->topics_count; i++) {
        __auto_type topic = &response->groups->topics[i];
        int index = groups_topic_by_name(admin->all, topic->topic_name);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            __auto_type partition = &topic->partitions[k];
            uint32_t unit = groups_units_read(admin->all, index, &partition->partition_index, 1);
            if (partition->error_code == 0)
                records_passed(admin->all, __builtin_ctz(unit), partition->start_offset);
        }
    }
}

static void starts_ask(struct groups_admin *admin)
{
    struct describe_share_group_offsets_request *body =
        open_at_coordinator(admin, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1);
    body->groups = client_call_take(&admin->call, sizeof *body->groups);
    body->groups_count = 1;
    body->groups->group_id = slice_of(admin->all->groups[KIND_QUEUE].name);
    client_call_start(&admin->call, starts_ended);
}

/* A description shows one moment, so no partition may have two members in it. */
static void consumers_described(struct client_call *call)
{
    const struct consumer_group_describe_response *response = call->call.response;
    const struct client_groups *all = admin_of(call)->all;
    for (uint32_t i = 0; response != NULL && i < response->groups_count; i++) {
        uint32_t assigned = 0;
        for (uint32_t k = 0; k < response->groups[i].members_count; k++) {
            __auto_type assignment = &response->groups[i].members[k].assignment;
            for (uint32_t n = 0; n < assignment->topic_partitions_count; n++) {
                __auto_type topic = &assignment->topic_partitions[n];
                uint32_t units = groups_units_read(all, groups_topic_by_id(all, &topic->topic_id),
                                                   topic->partitions, topic->partitions_count);
                if ((assigned & units) != 0)
                    cluster_fail(call->cluster, "%.*s is described with two owners of units %x",
                                 SLICE_PRINT(response->groups[i].group_id), assigned & units);
                assigned |= units;
            }
        }
    }
}

/* Every key asks for every group, also for those of another type. */
static void describe(struct groups_admin *admin)
{
    struct client_call *call = &admin->call;
    uint64_t choice = random_below(&admin->all->random, 4);
    struct slice **ids;
    if (choice == 0) {
        struct share_group_describe_request *body =
            open_at_coordinator(admin, API_SHARE_GROUP_DESCRIBE, 1);
        body->group_ids_count = GROUP_KINDS;
        ids = &body->group_ids;
    } else if (choice == 1) {
        struct streams_group_describe_request *body =
            open_at_coordinator(admin, API_STREAMS_GROUP_DESCRIBE, 0);
        body->group_ids_count = GROUP_KINDS;
        ids = &body->group_ids;
    } else {
        struct consumer_group_describe_request *body =
            open_at_coordinator(admin, API_CONSUMER_GROUP_DESCRIBE, 1);
        body->group_ids_count = GROUP_KINDS;
        ids = &body->group_ids;
    }
    *ids = client_call_take(call, GROUP_KINDS * sizeof **ids);
    for (int kind = 0; kind < GROUP_KINDS; kind++)
        (*ids)[kind] = slice_of(admin->all->groups[kind].name);
    client_call_start(call, choice < 2 ? change_ended : consumers_described);
}

static int64_t number_of(struct slice text)
{
    char copy[NUMBER_BYTES];
    (void)snprintf(copy, sizeof copy, "%.*s", SLICE_PRINT(text));
    return strtoll(copy, NULL, 10);
}

static void dead_letter_read(struct groups_admin *admin, const struct record *record)
{
    struct slice headers = record->headers;
    struct slice key;
    struct slice value;
    int topic = -1;
    int32_t partition = -1;
    int64_t offset = -1;
    while (record_header_next(&headers, &key, &value)) {
        if (slice_equals_text(key, "__dlq.errors.topic"))
            topic = groups_topic_by_name(admin->all, value);
        else if (slice_equals_text(key, "__dlq.errors.partition"))
            partition = (int32_t)number_of(value);
        else if (slice_equals_text(key, "__dlq.errors.offset"))
            offset = number_of(value);
    }
    if (topic < 0 || offset < 0)
        cluster_fail(admin->call.cluster, "a dead letter does not name its record");
    records_dead_letter(admin->all,
                        __builtin_ctz(groups_units_read(admin->all, topic, &partition, 1)), offset);
}

static void dead_letters_ended(struct client_call *call)
{
    struct groups_admin *admin = admin_of(call);
    const struct fetch_response *response = call->call.response;
    if (response == NULL || response->responses_count != 1)
        return;
    struct slice bytes = response->responses[0].partitions[0].records.data;
    struct batch_header header;
    for (size_t at = 0; bytes.data != NULL &&
                        batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE;
         at += header.size) {
        struct record_walk walk;
        struct record record;
        (void)record_walk_init(&walk, &header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
        while (record_walk_next(&walk, &record))
            dead_letter_read(admin, &record);
        record_walk_done(&walk);
        admin->dead_letter_offset = batch_last_offset(&header) + 1;
    }
}

static void dead_letters_ask(struct groups_admin *admin)
{
    struct client_call *call = &admin->call;
    int32_t leader =
        cluster_leader_of(call->cluster, groups_dead_letter_topic, 0, &admin->dead_letter_epoch);
    if (leader < 0)
        return;
    struct fetch_request *body =
        client_call_open(call, API_FETCH, 12, leader, CALL_READ, GROUPS_SESSION_MS);
    body->session_epoch = -1;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->topic = slice_of(groups_dead_letter_topic);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    fetch_request_fetch_partition_init(body->topics->partitions);
    body->topics->partitions->fetch_offset = admin->dead_letter_offset;
    body->topics->partitions->partition_max_bytes = 1 << 20;
    client_call_start(call, dead_letters_ended);
}

static void look(struct groups_admin *admin)
{
    struct client_groups *all = admin->all;
    uint64_t choice = random_below(&all->random, 4);
    admin->next_ms = groups_later(all, 100, all->is_calm ? 300 : 2000);
    if (choice == 0)
        describe(admin);
    else if (choice == 1 && all->settings.dead_letters)
        dead_letters_ask(admin);
    else
        starts_ask(admin);
}

/* ---- its work ---- */

void groups_admin_act(struct client_groups *all)
{
    struct groups_admin *admin = all->admin;
    int64_t now_ms = cluster_now_ms(all->cluster);
    if (admin->call.in_flight || now_ms < admin->next_ms)
        return;
    if (!admin->is_configured) {
        configure(admin);
    } else if (partition_count(all, TOPIC_Q) == 0) {
        bool lacks = all->settings.dead_letters &&
                     !cluster_topic_exists(all->cluster, groups_dead_letter_topic);
        topic_make(admin, lacks ? groups_dead_letter_topic : groups_topic_names[TOPIC_Q]);
    } else if (admin->coordinator < 0) {
        (void)groups_find(&admin->call, all->groups[0].name, 0, find_ended);
    } else if (admin->offsets_stored < KIND_QUEUE) {
        offset_store(admin);
    } else if (!all->is_open) {
        all->is_open = nodes_are_ready(all->cluster);
        admin->grow_ms = groups_later(all, 1000, 8000);
    } else if (!groups_admin_finished(all) && (now_ms >= admin->grow_ms || all->is_calm)) {
        grow(admin);
    } else if (groups_mishap(all, 10)) {
        trim(admin);
    } else {
        look(admin);
    }
}

bool groups_admin_finished(const struct client_groups *all)
{
    return partition_count(all, TOPIC_Q) == Q_FINAL && partition_count(all, TOPIC_R) == R_FINAL;
}

void groups_admin_init(struct client_groups *all)
{
    struct groups_admin *admin = all->admin = simulation_allocate(sizeof *admin);
    admin->all = all;
    admin->call.cluster = all->cluster;
    admin->call.lane = cluster_lane(all->cluster);
    admin->coordinator = -1;
}
