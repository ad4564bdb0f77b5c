/* SPDX-License-Identifier: Apache-2.0 */
/* More topics and clients for seeds with a backup:
 *
 *   table     compacted, with tombstones that soon expire
 *   events    its oldest records are deleted again and again; tiered in seeds with tiers
 *   passing   deleted for good, and made anew
 *
 * A browser fetches from any offset of any topic. Checked: it gets the committed records and the
 * right aborted transactions, and no offset is out of range that nobody has deleted. */
#include "sim/backups.h"

#include "base/memory.h"
#include "record/build.h"
#include "sim/process_memory.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_records.h"
#include "wire/api_fetch.h"
#include "wire/api_produce.h"

#include <inttypes.h>
#include <stdlib.h>

enum { TOPICS = 3, PARTITIONS = 2, KEYS = 24, VALUE_BYTES_MAX = 300, CONFIGS_MAX = 8 };

static const char *const names[TOPICS] = {"table", "events", "passing"};

static void client_ended(struct client_call *call)
{
    container_of(call, struct backups_client, call)->next_ms = client_soon(call->cluster);
}

static bool is_ready(const struct backups_client *client)
{
    return !client->call.in_flight && cluster_now_ms(client->call.cluster) >= client->next_ms;
}

static int32_t leader_of(struct cluster *cluster, const char *name, int32_t partition)
{
    int32_t epoch = 0;
    return cluster_leader_of(cluster, name, partition, &epoch);
}

/* ---- topics ---- */

static void config_add(struct create_topics_request_creatable_topic *topic, const char *key,
                       const char *value)
{
    topic->configs[topic->configs_count++] = (struct create_topics_request_creatable_topic_config){
        .name = slice_of(key), .value = slice_of(value)};
}

void cluster_backups_tier(struct client_call *call,
                          struct create_topics_request_creatable_topic *topic)
{
    const struct backups *backups = call->cluster->backups;
    if (backups == NULL || !backups->has_tiers)
        return;
    const struct create_topics_request_creatable_topic_config *own = topic->configs;
    topic->configs = client_call_take(call, CONFIGS_MAX * sizeof *own);
    topic->configs_count = 2; /* The replicas' minimum and the durability. */
    memcpy(topic->configs, own, topic->configs_count * sizeof *own);
    config_add(topic, "internal.segment.bytes", "1500");
    config_add(topic, "remote.storage.enable", "true");
    config_add(topic, "local.retention.bytes", "1500");
}

static void topic_make(struct backups_client *maker, const char *name)
{
    struct client_call *call = &maker->call;
    int32_t node = cluster_any_node(call->cluster);
    if (node < 0)
        return;
    struct create_topics_request *body =
        client_call_open(call, API_CREATE_TOPICS, 7, node, CALL_CONTROL, 10000);
    struct create_topics_request_creatable_topic *topic = client_call_take(call, sizeof *topic);
    create_topics_request_creatable_topic_init(topic);
    *body = (struct create_topics_request){.topics = topic, .topics_count = 1, .timeout_ms = 5000};
    topic->name = slice_of(name);
    topic->num_partitions = PARTITIONS;
    topic->replication_factor = 3;
    topic->configs = client_call_take(call, CONFIGS_MAX * sizeof *topic->configs);
    config_add(topic, "min.insync.replicas", "2");
    config_add(topic, "topicfs.durability", "fsync");
    config_add(topic, "internal.segment.bytes", "1024");
    if (name == names[0]) {
        config_add(topic, "cleanup.policy", "compact");
        config_add(topic, "min.cleanable.dirty.ratio", "0.01");
        config_add(topic, "delete.retention.ms", "500");
    } else {
        cluster_backups_tier(call, topic);
    }
    client_call_start(call, client_ended);
}

static void proposed(struct catalog_proposal *proposal)
{
    memory_free(proposal);
}

static void topic_delete(struct backups *backups)
{
    struct cluster *cluster = backups->cluster;
    int32_t slot = cluster_controller(cluster);
    if (slot < 0 || cluster_now_ms(cluster) < backups->deletes_ms)
        return;
    struct catalog *catalog = cluster->nodes[slot].catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(names[2]));
    backups->deletes_ms = cluster_now_ms(cluster) + random_between(&backups->random, 4000, 20000);
    if (topic == NULL)
        return;
    cluster_say(cluster, "%s is deleted", topic->name);
    struct catalog_command command = {.kind = CATALOG_TOPIC_DELETE, .topic_id = topic->id};
    uint32_t before = process_memory_select((uint32_t)slot + 1);
    struct catalog_proposal *proposal = memory_allocate(sizeof *proposal);
    ASSERT(proposal != NULL);
    proposal->done = proposed;
    catalog_propose(catalog, &command, proposal);
    (void)process_memory_select(before);
}

/* ---- writing and trimming ---- */

static struct slice batch_make(struct backups *backups, struct client_call *call, bool has_keys)
{
    struct random *random = &backups->random;
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    batch_builder_init(&builder, &options);
    for (int64_t left = random_between(random, 1, has_keys ? 4 : 3); left > 0; left--) {
        uint8_t key = (uint8_t)random_below(random, KEYS), bytes[VALUE_BYTES_MAX];
        struct slice value = slice_from(bytes, (size_t)random_between(random, 1, sizeof bytes));
        random_fill(random, bytes, value.size);
        enum error error = batch_builder_append_next(
            &builder, SIMULATED_WALL_CLOCK_MS, has_keys ? slice_from(&key, 1) : SLICE_NULL,
            has_keys && random_chance(random, 1, 4) ? SLICE_NULL : value);
        ASSERT(error == ERROR_NONE);
    }
    struct buffer *buffer = NULL;
    enum error error = batch_builder_finish(&builder, NULL, &buffer);
    ASSERT(error == ERROR_NONE);
    batch_builder_done(&builder);
    struct slice batch = arena_copy(&call->body, slice_from(buffer->data, buffer->size));
    buffer_unref(buffer);
    return batch;
}

static void write_some(struct backups *backups, struct client_call *call)
{
    /* Half of it goes to one compacted partition, so that it is cleaned often. */
    uint64_t choice = random_below(&backups->random, 2 * (uint64_t)TOPICS * PARTITIONS);
    choice = choice < (uint64_t)TOPICS * PARTITIONS ? choice : 0;
    const char *name = names[choice / PARTITIONS];
    int32_t partition = (int32_t)(choice % PARTITIONS);
    int32_t leader = leader_of(backups->cluster, name, partition);
    if (leader < 0)
        return;
    struct produce_request *body =
        client_call_open(call, API_PRODUCE, 11, leader, CALL_PRODUCE, 3000);
    body->acks = -1;
    body->timeout_ms = 2000;
    body->topic_data = client_call_take(call, sizeof *body->topic_data);
    body->topic_data_count = 1;
    body->topic_data->name = slice_of(name);
    body->topic_data->partition_data =
        client_call_take(call, sizeof *body->topic_data->partition_data);
    body->topic_data->partition_data_count = 1;
    body->topic_data->partition_data->index = partition;
    body->topic_data->partition_data->records.data = batch_make(backups, call, name == names[0]);
    client_call_start(call, client_ended);
}

static struct history *history_choose(struct backups *backups)
{
    uint32_t count = backups->history_count;
    return count == 0 ? NULL : &backups->histories[random_below(&backups->random, count)];
}

static void trim(struct backups *backups, struct backups_client *trimmer)
{
    struct client_call *call = &trimmer->call;
    struct history *history = history_choose(backups);
    trimmer->next_ms = cluster_now_ms(backups->cluster) + 700;
    if (history == NULL || strcmp(history->name, names[1]) != 0)
        return;
    int32_t leader = leader_of(backups->cluster, history->name, history->partition);
    if (leader < 0)
        return;
    int64_t end = history->end_offset;
    if (!random_chance(&backups->random, 1, 6))
        end = random_between(&backups->random, history->start_max, (history->start_max + end) / 2);
    history->start_max = end;
    cluster_say(backups->cluster, "%s-%d is to begin at %" PRId64, history->name,
                history->partition, end);
    struct delete_records_request *body =
        client_call_open(call, API_DELETE_RECORDS, 2, leader, CALL_CONTROL, 3000);
    body->timeout_ms = 1000;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->name = slice_of(history->name);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    body->topics->partitions->partition_index = history->partition;
    body->topics->partitions->offset = end;
    client_call_start(call, client_ended);
}

/* ---- browsing ---- */

static void aborted_check(const struct backups_browser *browser,
                          const struct fetch_response_partition_data *data, int64_t end_offset)
{
    const struct history *history = browser->history;
    for (int64_t offset = browser->offset; offset < end_offset; offset++) {
        const struct saved_record *record = &history->log.records[offset];
        if (record->kind != SAVED_TRANSACTIONAL)
            continue;
        bool is_hidden = false;
        for (uint32_t i = 0; i < data->aborted_transactions_count; i++) {
            const struct fetch_response_aborted_transaction *told = &data->aborted_transactions[i];
            is_hidden =
                is_hidden || (saved_producer_id(told->producer_id) == record->producer_id &&
                              told->first_offset <= offset &&
                              saved_fate(&history->log, told->first_offset, offset) == SAVED_NONE);
        }
        if (saved_fate(&history->log, offset, history->end_offset) !=
            (is_hidden ? SAVED_ABORT : SAVED_COMMIT))
            cluster_fail(browser->call.cluster, "%s-%d: read_committed %s offset %" PRId64,
                         history->name, history->partition, is_hidden ? "hides" : "shows", offset);
    }
}

static void browsed(struct client_call *call)
{
    struct backups_browser *browser = container_of(call, struct backups_browser, call);
    struct history *history = browser->history;
    const struct fetch_response *response = call->call.response;
    browser->next_ms = client_soon(call->cluster);
    if (call->call.error != ERROR_NONE || response->responses_count != 1)
        return;
    const struct fetch_response_partition_data *data = &response->responses[0].partitions[0];
    if (data->error_code == error_to_kafka(ERROR_OFFSET_OUT_OF_RANGE) &&
        (browser->offset >= history->start_max || browser->whole != NULL))
        cluster_fail(call->cluster, "%s-%d: offset %" PRId64 " is out of range", history->name,
                     history->partition, browser->offset);
    if (data->error_code != 0) {
        cluster_say(call->cluster, "browser at %" PRId64 " of %s-%d: error %d", browser->offset,
                    history->name, history->partition, data->error_code);
        return;
    }
    /* A new leader's high watermark may lag. */
    if (browser->whole != NULL && data->high_watermark < history->end_offset)
        return;
    if (browser->whole != NULL && data->last_stable_offset < data->high_watermark)
        cluster_fail(call->cluster, "%s-%d is restored with an open transaction", history->name,
                     history->partition);
    struct saved_log part = {0}, *log = browser->whole != NULL ? browser->whole : &part;
    int64_t end = saved_add(log, history, data->records.data, browser->offset, INT64_MAX);
    if (end > browser->offset)
        history_check_part(call->cluster->backups, history, log, browser->offset, end, "a fetch");
    free(part.records);
    if (browser->reads_committed && !history->is_compacted)
        aborted_check(browser, data, end);
    backups_met(MET_TIER_READ, browser->is_remote && end > browser->offset);
    browser->offset = end;
    browser->start_offset = data->log_start_offset;
    if (end >= data->high_watermark)
        browser->end_offset = end;
}

void backups_browse(struct backups_browser *browser)
{
    struct client_call *call = &browser->call;
    struct cluster *cluster = call->cluster;
    const struct history *history = browser->history;
    int32_t leader = leader_of(cluster, history->name, history->partition);
    if (leader < 0)
        return;
    browser->is_remote =
        browser->offset < cluster_local_start(&cluster->nodes[cluster->slots[leader]],
                                              &history->topic_id, history->partition);
    struct fetch_request *body = client_call_open(call, API_FETCH, 13, leader, CALL_READ, 3000);
    body->max_wait_ms = 300;
    body->min_bytes = 1;
    body->isolation_level = browser->reads_committed ? 1 : 0;
    body->session_epoch = -1;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    body->topics->topic_id = history->topic_id;
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    fetch_request_fetch_partition_init(body->topics->partitions);
    body->topics->partitions->partition = history->partition;
    body->topics->partitions->fetch_offset = browser->offset;
    body->topics->partitions->partition_max_bytes =
        browser->whole != NULL ? 1 << 16 : (int32_t)random_between(&cluster->random, 100, 4000);
    client_call_start(call, browsed);
}

static void browse_some(struct backups *backups)
{
    struct backups_browser *browser = &backups->browser;
    if (browser->call.in_flight || cluster_now_ms(backups->cluster) < browser->next_ms)
        return;
    browser->history = history_choose(backups);
    if (browser->history == NULL || browser->history->end_offset == 0)
        return;
    browser->offset = random_between(&backups->random, 0, browser->history->end_offset - 1);
    browser->reads_committed = random_chance(&backups->random, 1, 2);
    backups_browse(browser);
}

/* ---- all of them ---- */

void backups_clients_begin(struct backups *backups)
{
    struct backups_client client = {.call.cluster = backups->cluster};
    backups->maker = backups->trimmer = client;
    for (int i = 0; i < BACKUPS_WRITERS; i++)
        backups->writers[i] = client;
    backups->browser = (struct backups_browser){.call.cluster = backups->cluster};
}

void backups_clients_act(struct backups *backups, bool finish)
{
    for (int i = 0; i < BACKUPS_WRITERS; i++)
        if ((!finish || (backups->keeps_writing && i == 0)) && is_ready(&backups->writers[i]))
            write_some(backups, &backups->writers[i].call);
    for (int i = 0; i < TOPICS; i++)
        if (is_ready(&backups->maker) && !cluster_topic_exists(backups->cluster, names[i]))
            topic_make(&backups->maker, names[i]);
    if (finish)
        return;
    if (is_ready(&backups->trimmer))
        trim(backups, &backups->trimmer);
    topic_delete(backups);
    browse_some(backups);
    backups_again_act(backups);
}
