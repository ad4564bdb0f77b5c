/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a node with a backup, and its topics. */
#include "backup/fixture.h"

#include "backup/object.h"
#include "sim/process_memory.h"
#include "sim/settled.h"
#include "sim/simulated_file.h"
#include "wire/api_delete_records.h"

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

enum { PAIRS_MAX = 16, CONFIG_BYTES = 1024, QUIET_MS = 1000 };

static const struct node_setting usual_settings[] = {
    {"topicfs.backup.interval.ms", "100"},
    {"topicfs.backup.piece.bytes", "1024"},
    {"offsets.topic.num.partitions", "2"},
    {"transaction.state.log.num.partitions", "2"},
};

static void reported(struct node *inner, const char *event, const char *topic, int32_t partition,
                     const char *detail)
{
    struct backup_node *node = container_of(inner, struct backup_node, node);
    char *longer = NULL;
    assert_true(asprintf(&longer, "%s%s %s-%d %s\n", node->reports, event, topic, (int)partition,
                         detail) > 0);
    free(node->reports);
    node->reports = longer;
}

struct backup_node *backup_node_make(struct simulated_store *store, uint32_t seed,
                                     const struct node_setting *settings)
{
    struct backup_node *node = simulation_allocate(sizeof *node);
    size_t count = sizeof usual_settings / sizeof *usual_settings;
    memcpy(node->settings, usual_settings, sizeof usual_settings);
    for (; settings != NULL && settings->key != NULL; settings++) {
        assert_true(count + 1 < BACKUP_NODE_SETTINGS_MAX);
        node->settings[count++] = *settings;
    }
    node_init(&node->node, seed, node->settings);
    simulated_executor_clock(node->node.events)->wall_at_zero_ms = simulated_store_now_ms(store);
    node->node.bucket = simulated_bucket_new(store, node->node.events);
    node->node.reported = reported;
    node->node.verbose = getenv("VERBOSE") != NULL;
    node->store = store;
    node->bucket = simulated_bucket_seam(node->node.bucket);
    node->process = seed;
    node->reports = simulation_allocate(1);
    random_seed(&node->random, seed);
    return node;
}

struct backup_node *backup_node_new(struct simulated_store *store, uint32_t seed,
                                    const struct node_setting *settings)
{
    struct backup_node *node = backup_node_make(store, seed, settings);
    backup_node_start(node);
    return node;
}

struct backup *backup_node_enter(struct backup_node *node)
{
    (void)process_memory_select(node->process);
    return node->node.core.backup;
}

void backup_node_start(struct backup_node *node)
{
    (void)backup_node_enter(node);
    assert_int_equal(node_start(&node->node), ERROR_NONE);
}

void backup_node_stop(struct backup_node *node)
{
    (void)backup_node_enter(node);
    assert_int_equal(node_stop(&node->node), ERROR_NONE);
}

void backup_node_crash(struct backup_node *node, enum node_crash_kind kind)
{
    (void)backup_node_enter(node);
    node_crash(&node->node, kind, &node->random);
}

void backup_node_free(struct backup_node *node)
{
    if (node->node.is_up)
        backup_node_stop(node);
    simulated_bucket_free(node->node.bucket);
    node_done(&node->node);
    free(node->text);
    free(node->reports);
    free(node);
}

/* ---- time ---- */

void backup_node_run(struct backup_node *node, int64_t ms)
{
    (void)backup_node_enter(node);
    simulated_executor_run_for(node->node.events, ms);
}

void backup_node_until(struct backup_node *node, bool (*predicate)(void *context), void *context)
{
    (void)backup_node_enter(node);
    if (!simulated_executor_run_until(node->node.events, predicate, context, BACKUP_NODE_WAIT_MS))
        fail_msg("it did not happen; the node reported:\n%s", node->reports);
}

static bool is_set(void *context)
{
    return *(bool *)context;
}

void backup_node_until_set(struct backup_node *node, bool *flag)
{
    backup_node_until(node, is_set, flag);
}

struct loading {
    struct procedure procedure;
    struct manifest_load load;
    bool has_ended;
};

static void loading_run(struct procedure *self)
{
    struct loading *loading = container_of(self, struct loading, procedure);
    struct failure failure;
    (void)manifest_load_await(self, &loading->load, &failure);
    loading->has_ended = true;
}

struct manifest *backup_node_manifest(struct backup_node *node, struct manifest_head head)
{
    struct loading loading = {.load = {.bucket = node->bucket, .head = head}};
    procedure_start(&loading.procedure, node->bucket->executor, loading_run, NULL);
    backup_node_until_set(node, &loading.has_ended);
    assert_non_null(loading.load.manifest);
    return loading.load.manifest;
}

const char *backup_node_checkpoint(struct backup_node *node)
{
    for (int64_t waited_ms = 0; waited_ms < BACKUP_NODE_WAIT_MS; waited_ms += QUIET_MS) {
        uint64_t puts = simulated_store_counts(node->store)->by_verb[BUCKET_PUT];
        backup_node_run(node, QUIET_MS);
        char folder[BUCKET_KEY_BYTES];
        object_folder(OBJECT_CHECKPOINT, &node->node.core.backup->generation, folder);
        const struct simulated_object *newest = NULL;
        for (const struct simulated_object *object = NULL;
             (object = simulated_store_next(node->store, folder, object)) != NULL;)
            newest = object;
        if (newest != NULL && simulated_bucket_running(node->node.bucket) == 0 &&
            simulated_store_counts(node->store)->by_verb[BUCKET_PUT] == puts &&
            node->node.core.backup->service.status.troubles[BACKUP_JOB_CHECKPOINTS].code ==
                ERROR_NONE)
            return newest->key;
    }
    fail_msg("no checkpoint has everything; the node reported:\n%s", node->reports);
    return NULL;
}

/* ---- requests ---- */

void *backup_node_request(struct backup_node *node, struct exchange *exchange, int16_t api_key,
                          int16_t version)
{
    (void)backup_node_enter(node);
    return exchange_begin_at(&node->node.core.broker, exchange, api_key, version);
}

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

void *backup_node_answer(struct backup_node *node, struct exchange *exchange)
{
    exchange_encode(exchange);
    handle_start(&exchange->request);
    backup_node_until(node, is_answered, exchange);
    return exchange_answer(exchange);
}

/* ---- topics ---- */

static uint32_t pairs_read(const char *config, char text[CONFIG_BYTES],
                           struct catalog_pair pairs[PAIRS_MAX])
{
    uint32_t count = 0;
    assert_true(snprintf(text, CONFIG_BYTES, "%s", config) < CONFIG_BYTES);
    char *rest = NULL;
    for (char *key = strtok_r(text, " ", &rest); key != NULL; key = strtok_r(NULL, " ", &rest)) {
        char *value = strchr(key, '=');
        ASSERT(value != NULL && count < PAIRS_MAX);
        *value++ = '\0';
        pairs[count++] =
            (struct catalog_pair){slice_of(key), *value == '\0' ? SLICE_NULL : slice_of(value)};
    }
    return count;
}

static void propose(struct backup_node *node, const struct catalog_command *command)
{
    (void)backup_node_enter(node);
    assert_int_equal(node_propose(&node->node, command).error, ERROR_NONE);
    simulated_executor_run_until_idle(node->node.events);
}

struct uuid backup_node_topic(struct backup_node *node, const char *name, uint32_t partitions,
                              const char *config)
{
    char text[CONFIG_BYTES];
    struct catalog_pair pairs[PAIRS_MAX];
    uint32_t count = pairs_read(config, text, pairs);
    struct uuid id = uuid_random(node->bucket->executor);
    struct catalog_command command = node_topic_command(name, &id, partitions, pairs, count);
    propose(node, &command);
    return id;
}

void backup_node_configure(struct backup_node *node, const char *topic, const char *config)
{
    char text[CONFIG_BYTES];
    struct catalog_pair pairs[PAIRS_MAX];
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = topic == NULL ? CATALOG_RESOURCE_NODE
                                                                : CATALOG_RESOURCE_TOPIC,
                                      .resource_name = slice_of(topic == NULL ? "" : topic),
                                      .pairs = pairs,
                                      .pair_count = pairs_read(config, text, pairs)};
    propose(node, &command);
}

void backup_node_delete_topic(struct backup_node *node, const char *name, bool into_trash)
{
    const struct catalog_topic *topic = catalog_topic_find(node->node.catalog, slice_of(name));
    ASSERT(topic != NULL);
    struct catalog_command command = {.kind = CATALOG_TOPIC_DELETE, .topic_id = topic->id};
    if (into_trash) {
        command.kind = CATALOG_TOPIC_TRASH;
        command.deleted_by = slice_of("a test");
    }
    propose(node, &command);
}

void backup_node_delete_records(struct backup_node *node, const char *topic, int32_t partition,
                                int64_t offset)
{
    struct exchange exchange;
    struct delete_records_request *body =
        backup_node_request(node, &exchange, API_DELETE_RECORDS, 2);
    struct delete_records_request_delete_records_partition part = {partition, offset};
    struct delete_records_request_delete_records_topic named = {slice_of(topic), &part, 1};
    *body =
        (struct delete_records_request){.topics = &named, .topics_count = 1, .timeout_ms = 30000};
    const struct delete_records_response *answer = backup_node_answer(node, &exchange);
    assert_kafka_error(answer->topics->partitions->error_code, ERROR_NONE);
    exchange_done(&exchange);
}

struct partition_offsets backup_node_offsets(struct backup_node *node, const char *topic,
                                             int32_t partition)
{
    (void)backup_node_enter(node);
    struct partition_offsets offsets;
    struct partition *found = node_partition(&node->node, topic, partition);
    assert_non_null(found);
    assert_int_equal(settled_offsets(found, &offsets), ERROR_NONE);
    return offsets;
}
