/* SPDX-License-Identifier: Apache-2.0 */
/* Asks for a topic's settings when they matter, reads them, and sends batches. */
#include "fs/sources/appending.h"

#include "base/memory.h"
#include "base/numbers.h"
#include "base/table.h"
#include "fs/sources/remote.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"

#include <stdlib.h>

enum {
    TOPIC_AGE_MS = 10000,
    CHECK_DELAY_MS = 200,
    FRESH_MS = 10000,
    RENEW_MS = 5000, /* So that a steady writer never waits. */
    DOUBT_MS = 500,
    WAIT_MS_MAX = 5000,
    REFUSED_PAUSE_MS = 300000, /* The broker logs every refusal. */
    /* Kafka stores the batches of a connection one after the other, and waits for the replicas each
     * time. The kernel's largest write makes two of this size. */
    BATCH_BYTES_WANTED = 640 << 10,
    /* A node checks a batch as a whole: one that stays in the processor's cache costs half. */
    NODE_BATCH_BYTES_WANTED = 256 << 10,
    /* Only five batches are in flight, so buffered writes need larger ones to keep disks busy. */
    NODE_JOINED_BYTES_WANTED = 1000000,
    BATCH_BYTES_UNCHECKED = 16 << 20, /* The limit while the topic's own is not known. */
};

/* A request for a topic's settings that is under way, or has failed. */
struct settings_query {
    struct uuid topic_id;
    UT_hash_handle hh;
    struct tree *tree;
    struct foreign_refresh refresh;
    struct list waits;
    int64_t pause_until_ms;
    size_t fitting_bytes; /* 0: not known. */
    char name[TOPIC_NAME_BYTES_MAX + 1];
};

static int64_t now_of(struct tree *tree)
{
    return executor_monotonic_ms(tree_executor(tree));
}

static bool is_fresh(struct tree *tree, const struct catalog_topic *topic, int64_t age_ms)
{
    return client_is_fresh(tree->broker, FOREIGN_TOPIC_CONFIG, slice_of(topic->name), age_ms);
}

/* ---- asking ---- */

static struct settings_query *query_find(struct tree *tree, const struct uuid *topic_id)
{
    struct settings_query *query;
    HASH_FIND(hh, tree->appending->settings_queries, topic_id, sizeof *topic_id, query);
    return query;
}

static void query_free(struct settings_query *query)
{
    struct broker *broker = query->tree->broker;
    client_backend(broker)->refresh_stop(broker, &query->refresh);
    HASH_DEL(query->tree->appending->settings_queries, query);
    memory_free(query);
}

static void query_answered(struct foreign_refresh *refresh, enum error error)
{
    struct list waits;
    struct settings_query *query = container_of(refresh, struct settings_query, refresh);
    list_move(&query->waits, &waits);
    query->pause_until_ms =
        now_of(query->tree) + (error_is_retriable(error) ? FRESH_MS : REFUSED_PAUSE_MS);
    if (error == ERROR_NONE)
        query_free(query);
    for (struct list *link; (link = list_take(&waits)) != NULL;) {
        struct settings_wait *wait = container_of(link, struct settings_wait, link);
        wait->is_waiting = false;
        wait->done(wait);
    }
}

static bool query_is_over(const struct settings_query *query)
{
    return query->refresh.state == NULL && now_of(query->tree) >= query->pause_until_ms;
}

/* Starts a request, unless one is under way or has failed lately. NULL: out of memory. */
static struct settings_query *query_provide(struct tree *tree, const struct catalog_topic *topic)
{
    struct appending *appending = tree->appending;
    struct broker *broker = tree->broker;
    struct settings_query *query = query_find(tree, &topic->id);
    if (query != NULL && !query_is_over(query))
        return query;
    if (query != NULL)
        query_free(query);
    while (appending->settings_queries != NULL && query_is_over(appending->settings_queries))
        query_free(appending->settings_queries); /* The oldest, perhaps of a deleted topic. */
    query = memory_new(sizeof *query);
    int64_t wait_ms = tree->options.write_timeout_ms / 4;
    query->topic_id = topic->id;
    query->tree = tree;
    list_init(&query->waits);
    memcpy(query->name, topic->name, strnlen(topic->name, TOPIC_NAME_BYTES_MAX));
    query->refresh =
        (struct foreign_refresh){.subject = FOREIGN_TOPIC_CONFIG,
                                 .name = slice_of(query->name),
                                 .timeout_ms = wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX,
                                 .done = query_answered};
    HASH_ADD(hh, appending->settings_queries, topic_id, sizeof query->topic_id, query);
    if (query->hh.tbl == NULL)
        memory_free(query);
    else if (client_backend(broker)->refresh_start(broker, &query->refresh) != ERROR_NONE)
        query_free(query);
    else
        return query;
    return NULL;
}

/* NULL: the topic is deleted, or its settings are younger than `age_ms`. */
static struct settings_query *query_unless_fresh(struct tree *tree, const struct uuid *topic_id,
                                                 int64_t age_ms)
{
    if (tree->closing)
        return NULL;
    const struct catalog_topic *topic = catalog_topic_find_id(tree->broker->catalog, topic_id);
    return topic == NULL || is_fresh(tree, topic, age_ms) ? NULL : query_provide(tree, topic);
}

bool topic_settings_wait(struct tree *tree, const struct uuid *topic_id, struct settings_wait *wait)
{
    struct settings_query *query = query_unless_fresh(tree, topic_id, RENEW_MS);
    if (query == NULL || query->refresh.state == NULL ||
        is_fresh(tree, catalog_topic_find_id(tree->broker->catalog, topic_id), FRESH_MS))
        return false;
    wait->is_waiting = true;
    list_push(&query->waits, &wait->link);
    return true;
}

void topic_settings_wait_stop(struct settings_wait *wait)
{
    if (wait->is_waiting)
        list_remove(&wait->link);
    wait->is_waiting = false;
}

struct awaited_settings {
    struct settings_wait wait;
    struct procedure *waiter;
};

static void awaited_known(struct settings_wait *wait)
{
    procedure_resume(container_of(wait, struct awaited_settings, wait)->waiter);
}

static void awaited_cancel(void *wait)
{
    topic_settings_wait_stop(wait);
    awaited_known(wait);
}

enum error topic_settings_await(struct procedure *self, struct tree *tree,
                                const struct uuid *topic_id)
{
    struct awaited_settings awaited = {{.done = awaited_known}, self};
    if (procedure_error(self) == ERROR_NONE && topic_settings_wait(tree, topic_id, &awaited.wait))
        return operation_await(self, awaited_cancel, &awaited.wait);
    return procedure_error(self);
}

void topic_settings_doubt(struct tree *tree, const struct uuid *topic_id, enum error error)
{
    if (error == ERROR_MESSAGE_TOO_LARGE || error == ERROR_INVALID_RECORD ||
        error == ERROR_INVALID_TIMESTAMP)
        (void)query_unless_fresh(tree, topic_id, DOUBT_MS);
}

/* ---- reading ---- */

/* A broker that lacks a key does not apply our default for it. */
static int64_t number_of(const struct config_set *config, const char *key, int64_t least,
                         int64_t otherwise)
{
    char *end;
    const char *value = config_set_get(config, key);
    long long number = value == NULL ? 0 : strtoll(value, &end, 10);
    return value == NULL || end == value || number < least ? otherwise : number;
}

static bool has_word(const struct config_set *config, const char *key, const char *word)
{
    struct slice element;
    const char *list = config_set_get(config, key);
    while (list != NULL && config_list_next(&list, &element)) {
        if (slice_equals_text(element, word))
            return true;
    }
    return false;
}

bool topic_settings_may_compact(struct tree *tree, const struct uuid *topic_id)
{
    const struct catalog_topic *topic = catalog_topic_find_id(tree->broker->catalog, topic_id);
    return topic == NULL || !is_fresh(tree, topic, FRESH_MS) ||
           !has_word(topic->config, "cleanup.policy", "delete") ||
           has_word(topic->config, "cleanup.policy", "compact");
}

/* The broker compresses anew whatever does not have the topic's own codec. */
static enum codec codec_of(const struct tree *tree, const struct config_set *config)
{
    enum codec codec = (enum codec)tree->options.codec;
    const char *own = config_set_get(config, "compression.type");
    if (codec == CODEC_NONE && own != NULL && !codec_from_name(own, &codec))
        return CODEC_NONE;
    return codec;
}

struct append_settings topic_settings_as_client(struct tree *tree,
                                                const struct catalog_topic *topic, int32_t index)
{
    (void)index;
    const struct config_set *config = topic == NULL ? NULL : topic->config;
    const struct settings_query *query = topic == NULL ? NULL : query_find(tree, &topic->id);
    int64_t limit = number_of(config, "max.message.bytes", 0, BATCH_BYTES_UNCHECKED);
    limit = smaller(smaller(limit, INT32_MAX), number_of(config, "segment.bytes", 1, INT32_MAX));
    int64_t wanted = smaller(limit, BATCH_BYTES_WANTED);
    if (query != NULL && query->fitting_bytes > 0)
        wanted = smaller(wanted, (int64_t)query->fitting_bytes);
    /* A broker refuses a batch that says LogAppendTime, so append_time stays false. */
    struct append_settings settings = {
        .batch_bytes_max = limit > BATCH_BYTES_UNCHECKED ? (int32_t)limit : BATCH_BYTES_UNCHECKED,
        .batch_bytes_wanted = (int32_t)wanted,
        .joined_bytes_wanted = (int32_t)wanted,
        .is_guessed = true,
        .codec = codec_of(tree, config),
        .timestamp_before_max_ms = INT64_MAX,
        .timestamp_after_max_ms = INT64_MAX,
    };
    settings.level = codec_level_default(settings.codec);
    if (topic == NULL || !is_fresh(tree, topic, FRESH_MS))
        return settings;
    settings.batch_bytes_max = (int32_t)limit;
    settings.is_guessed = config_set_get(config, "max.message.bytes") == NULL;
    settings.record_limit =
        (int32_t)smaller(number_of(config, "max.decompressed.message.bytes", 1, 0), INT32_MAX);
    settings.compacted = has_word(config, "cleanup.policy", "compact");
    settings.key_needs_schema = has_word(config, "confluent.key.schema.validation", "true") ||
                                has_word(config, "topicfs.schema.payload.validation", "key");
    settings.value_needs_schema = has_word(config, "confluent.value.schema.validation", "true") ||
                                  has_word(config, "topicfs.schema.payload.validation", "value");
    settings.retention_ms = -1;
    if (has_word(config, "message.timestamp.type", "LogAppendTime"))
        return settings;
    if (has_word(config, "cleanup.policy", "delete"))
        settings.retention_ms = number_of(config, "retention.ms", 0, -1);
    settings.timestamp_before_max_ms =
        number_of(config, "message.timestamp.before.max.ms", 0, INT64_MAX);
    settings.timestamp_after_max_ms =
        number_of(config, "message.timestamp.after.max.ms", 0, INT64_MAX);
    return settings;
}

struct append_settings topic_settings_as_node(struct tree *tree, const struct catalog_topic *topic,
                                              int32_t index)
{
    struct partition_config here;
    const struct partition_config *config = &here;
    struct partition *replica =
        topic == NULL ? NULL : partition_table_find_id(tree->broker->partitions, &topic->id, index);
    if (replica != NULL)
        config = partition_config(replica);
    else
        here = broker_partition_config(tree->broker, topic == NULL ? NULL : topic->config);
    struct append_settings settings = {
        .batch_bytes_max = config->max_message_bytes,
        .record_limit = config->max_decompressed_message_bytes,
        .batch_bytes_wanted = NODE_BATCH_BYTES_WANTED,
        .joined_bytes_wanted = NODE_JOINED_BYTES_WANTED,
        .codec = config->compression_codec > 0 ? (enum codec)config->compression_codec : CODEC_NONE,
        .level = config->compression_level,
        .append_time = config->log_append_time,
        .compacted = config->compacted,
        .timestamp_before_max_ms = config->timestamp_before_max_ms,
        .timestamp_after_max_ms = config->timestamp_after_max_ms,
        .retention_ms =
            config->log.delete_enabled && !config->log_append_time ? config->log.retention_ms : -1,
    };
    if (settings.batch_bytes_max > config->log.segment_bytes)
        settings.batch_bytes_max = (int32_t)config->log.segment_bytes;
    return settings;
}

struct append_settings append_settings_of(struct tree *tree, const struct inode *inode)
{
    int32_t index = inode->index < 0 ? 0 : inode->index;
    return tree_can(tree)->append_settings(tree, inode_topic(tree, inode), index);
}

bool append_settings_equal(const struct append_settings *a, const struct append_settings *b)
{
    return a->batch_bytes_max == b->batch_bytes_max && a->record_limit == b->record_limit &&
           a->batch_bytes_wanted == b->batch_bytes_wanted && a->codec == b->codec &&
           a->level == b->level && a->append_time == b->append_time &&
           a->compacted == b->compacted && a->retention_ms == b->retention_ms &&
           a->key_needs_schema == b->key_needs_schema &&
           a->value_needs_schema == b->value_needs_schema &&
           a->timestamp_before_max_ms == b->timestamp_before_max_ms &&
           a->timestamp_after_max_ms == b->timestamp_after_max_ms;
}

/* ---- whether a topic still exists ---- */

void topic_check_now(struct tree *tree, const struct catalog_topic *topic)
{
    tree_refresh_soon(tree, FOREIGN_TOPIC, slice_of(topic->name), TOPIC_AGE_MS);
}

static void check_ask(struct timer *timer)
{
    struct appending *appending = container_of(timer, struct appending, check_timer);
    const struct catalog_topic *topic =
        catalog_topic_find_id(appending->tree->broker->catalog, &appending->checked_id);
    if (topic != NULL)
        topic_check_now(appending->tree, topic);
}

/* One check waits at a time. It starts at once when another topic needs one. */
void topic_check_soon(struct tree *tree, const struct catalog_topic *topic)
{
    struct appending *appending = tree->appending;
    bool waits = timer_running(&appending->check_timer);
    if ((waits && uuid_equals(&appending->checked_id, &topic->id)) ||
        client_is_fresh(tree->broker, FOREIGN_TOPIC, slice_of(topic->name), TOPIC_AGE_MS))
        return;
    if (waits)
        check_ask(&appending->check_timer);
    appending->tree = tree;
    appending->checked_id = topic->id;
    appending->check_timer.fire = check_ask;
    executor_timer_start(tree_executor(tree), &appending->check_timer, CHECK_DELAY_MS);
}

/* ---- sending ---- */

enum error appending_send(struct tree *tree, struct client_batch *batch)
{
    struct appending *appending = tree->appending;
    if (uuid_equals(&appending->checked_id, &batch->topic_id))
        executor_timer_stop(tree_executor(tree), &appending->check_timer);
    if (!tree_can(tree)->checks_rights) /* The leader's refusal is final. */
        batch->is_allowed = NULL;
    batch->outage.timeout_ms = tree->options.write_timeout_ms;
    return client_producer_send(appending->producer, batch);
}

int64_t appending_stable_offset(struct tree *tree, const struct uuid *topic_id, int32_t index)
{
    struct partition_offsets offsets;
    struct partition *replica = partition_table_find_id(tree->broker->partitions, topic_id, index);
    return replica != NULL && partition_has_log(replica) &&
                   partition_offsets(replica, &offsets) == ERROR_NONE
               ? offsets.last_stable_offset
               : 0;
}

void appending_ended(struct tree *tree, const struct client_batch *batch)
{
    if (batch->error == ERROR_NONE)
        remote_forget_age(tree, &batch->topic_id, batch->partition);
    topic_settings_doubt(tree, &batch->topic_id, batch->error);
    if (batch->error != ERROR_NONE || batch->part_bytes == 0)
        return;
    /* The broker took the batch only in parts, so the next ones get that size. */
    struct settings_query *query = query_unless_fresh(tree, &batch->topic_id, DOUBT_MS);
    if (query != NULL && batch->part_bytes > query->fitting_bytes)
        query->fitting_bytes = batch->part_bytes;
}

void appending_close(struct tree *tree)
{
    while (tree->appending->settings_queries != NULL)
        query_free(tree->appending->settings_queries);
    executor_timer_stop(tree_executor(tree), &tree->appending->check_timer);
    client_outages_close(client_producer_outages(tree->appending->producer));
}
