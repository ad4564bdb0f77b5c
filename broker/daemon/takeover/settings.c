/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which of Kafka's dynamic settings come along. A setting that would have had an effect and
 * cannot come along is a doubt. */
#include "daemon/takeover/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { OWNER_BYTES = 300, RESOURCE_CLIENT_METRICS = 16 };

/* Before Kafka 4 it is both timestamp limits, unless those are set. */
#define OLD_LIMIT_KEY "message.timestamp.difference.max.ms"

/* The settings of one resource on their way. */
struct transfer {
    struct takeover *takeover;
    enum config_scope scope;
    char owner[OWNER_BYTES]; /* "topic orders" */
    const struct config_set *from;
    struct config_set *to;
    bool lacks_retention; /* A key that decides on deletion has not come along. */
};

/* The prefix of a topic's key among the keys of a node. */
static const char *topic_key_of(const struct transfer *transfer, const char *key)
{
    return transfer->scope == CONFIG_NODE && slice_starts_with(slice_of(key), "log.")
               ? key + strlen("log.")
               : key;
}

static void put(struct transfer *transfer, const char *key, const char *value)
{
    (void)plan_holds(transfer->takeover,
                     config_set_put_agreed(transfer->to, transfer->scope, key, value));
}

/* A node's own defaults could delete or compact otherwise. */
static void keep_everything(struct transfer *transfer)
{
    bool is_node = transfer->scope == CONFIG_NODE;
    put(transfer, is_node ? "log.cleanup.policy" : "cleanup.policy", "delete");
    put(transfer, is_node ? "log.retention.ms" : "retention.ms", "-1");
    put(transfer, is_node ? "log.retention.bytes" : "retention.bytes", "-1");
}

/* Kafka 3 takes any negative retention for none, and smaller segments than Kafka 4. */
static bool is_raised(struct transfer *transfer, const struct config_row *row, const char *value)
{
    const char *key = topic_key_of(transfer, row->key);
    char *end = NULL;
    char least[24];
    long long number = strtoll(value, &end, 10);
    if (end == value || *end != '\0' || number >= row->minimum ||
        (!slice_starts_with(slice_of(key), "retention.") && strcmp(key, "segment.bytes") != 0))
        return false;
    (void)snprintf(least, sizeof least, "%lld", (long long)row->minimum);
    put(transfer, row->key, least);
    plan_note(transfer->takeover, "%s gets %s=%s in place of %s, which is below the minimum",
              transfer->owner, row->key, least, value);
    return true;
}

static void checked_put(struct transfer *transfer, const struct config_row *row, const char *value)
{
    char reason[CONFIG_REASON_BYTES];
    const char *key = topic_key_of(transfer, row->key);
    if (config_check(row, value, reason) == ERROR_NONE) {
        put(transfer, row->key, value);
    } else if (!is_raised(transfer, row, value)) {
        doubt_add(&transfer->takeover->doubts, TAKEOVER_SETTINGS, "%s loses %s=%.200s: it %s",
                  transfer->owner, row->key, value, reason);
        transfer->lacks_retention |=
            slice_starts_with(slice_of(key), "retention.") || strcmp(key, "cleanup.policy") == 0;
    }
}

static void old_limit_put(struct transfer *transfer, const char *value)
{
    static const char *const keys[][2] = {
        {"message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms"},
        {"message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"}};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *key = keys[i][transfer->scope == CONFIG_NODE];
        if (config_set_get(transfer->from, key) == NULL)
            checked_put(transfer, config_find(transfer->scope, key), value);
    }
}

static bool is_tiered(const struct config_set *settings)
{
    const char *value = config_set_get(settings, "remote.storage.enable");
    return value != NULL && strcasecmp(value, "true") == 0;
}

static bool is_without_effect(const struct transfer *transfer, const struct config_row *row,
                              const char *key, const char *value)
{
    const char *why = NULL;
    if (transfer->scope != CONFIG_NODE)
        return strcmp(key, "message.format.version") == 0 ||
               strcmp(key, "message.downconversion.enable") == 0;
    if (row == NULL)
        row = config_find_behind_prefix(key);
    if (row != NULL && row->foreign == CONFIG_FOREIGN_NONE)
        return row->no_effect;
    return config_foreign_check(key, value, &why) == CONFIG_FOREIGN_UNUSED;
}

/* Messages show only the values of keys that may change here, because others may be secrets. */
static void setting_take(void *context, const char *key, const char *value)
{
    struct transfer *transfer = context;
    struct takeover *takeover = transfer->takeover;
    const struct config_row *row = config_find(transfer->scope, key);
    bool is_node = transfer->scope == CONFIG_NODE;
    if (transfer->scope == CONFIG_TOPIC && is_tiered(transfer->from) &&
        (slice_starts_with(slice_of(key), "remote.") ||
         slice_starts_with(slice_of(key), "local.retention.")))
        return;
    if (row != NULL && !row->read_only && !row->sensitive)
        checked_put(transfer, row, value);
    else if (transfer->scope != CONFIG_GROUP &&
             strcmp(topic_key_of(transfer, key), OLD_LIMIT_KEY) == 0)
        old_limit_put(transfer, value);
    else if (is_without_effect(transfer, row, key, value))
        plan_note(takeover, "%s loses %s, which has no effect here", transfer->owner, key);
    else if (is_node &&
             slice_equals_text(slice_of(config_set_get(takeover->source.config, key)), value))
        plan_note(takeover, "%s has %s from the node's configuration now", transfer->owner, key);
    else if (is_node && (row != NULL || config_find_behind_prefix(key) != NULL))
        doubt_add(&takeover->doubts, TAKEOVER_SETTINGS,
                  "%s loses %s: it is not dynamic here, so put it into the node's configuration",
                  transfer->owner, key);
    else
        doubt_add(&takeover->doubts, TAKEOVER_SETTINGS, "%s loses %s: topicfs has no such key",
                  transfer->owner, key);
}

/* The caller frees transfer->to. */
static void transfer_run(struct transfer *transfer)
{
    transfer->to = config_set_new();
    config_set_each(transfer->from, setting_take, transfer);
    if (transfer->lacks_retention)
        keep_everything(transfer);
}

/* Kafka's own topics always have these settings. The state of a share group is a snapshot and all
 * later updates, which share one key, so compaction would destroy it. */
static void settings_assume(struct transfer *transfer, const char *topic)
{
    if (topic_name_internal(slice_of(topic)) && strcmp(topic, "__share_group_state") != 0)
        put(transfer, "cleanup.policy", "compact");
    else
        keep_everything(transfer);
}

struct takeover_step *plan_topic_settings(struct takeover *takeover, const char *topic,
                                          const struct config_set *settings)
{
    struct transfer transfer = {.takeover = takeover, .scope = CONFIG_TOPIC, .from = settings};
    (void)snprintf(transfer.owner, sizeof transfer.owner, "topic %s", topic);
    if (is_tiered(settings))
        doubt_add(&takeover->doubts, TAKEOVER_TIERED,
                  "topic %s loses the records that are only in Kafka's remote storage", topic);
    transfer_run(&transfer);
    if (takeover->lacks_metadata)
        settings_assume(&transfer, topic);
    struct takeover_step *step =
        plan_add(takeover, CATALOG_RESOURCE_TOPIC, slice_of(topic), transfer.to);
    config_set_free(transfer.to);
    return step;
}

/* Kafka 4 copies its default of 1 into the metadata by itself (KIP-966). Kept, it would pass for
 * the operator's choice when the cluster grows. */
static void implied_minimum_drop(struct transfer *transfer)
{
    static const char key[] = "min.insync.replicas";
    if (config_node_number(transfer->to, key) == 1 &&
        config_node_number(transfer->takeover->source.config, key) == 1)
        (void)config_set_remove(transfer->to, key);
}

static void resource_plan(struct takeover *takeover, const struct kraft_entry *entry)
{
    bool is_node = entry->resource_type == CATALOG_RESOURCE_NODE;
    struct transfer transfer = {.takeover = takeover,
                                .scope = is_node ? CONFIG_NODE : CONFIG_GROUP,
                                .from = entry->settings};
    if (entry->name.size == 0)
        (void)snprintf(transfer.owner, sizeof transfer.owner, "the default of all brokers");
    else
        (void)snprintf(transfer.owner, sizeof transfer.owner, "%s %.*s",
                       is_node ? "broker" : "group", SLICE_PRINT(entry->name));
    transfer_run(&transfer);
    if (is_node && entry->name.size == 0)
        implied_minimum_drop(&transfer);
    if (config_set_count(transfer.to) > 0)
        (void)plan_add(takeover, (enum catalog_resource)entry->resource_type, entry->name,
                       transfer.to);
    config_set_free(transfer.to);
}

void plan_settings(struct takeover *takeover, const struct kraft_image *image)
{
    char own[16];
    (void)snprintf(own, sizeof own, "%d", image->node_id);
    for (const struct kraft_entry *entry = image->entries; entry != NULL; entry = entry->hh.next) {
        int8_t type = entry->resource_type;
        if (entry->type != KRAFT_CONFIG || type == CATALOG_RESOURCE_TOPIC ||
            config_set_count(entry->settings) == 0)
            continue;
        bool is_own = entry->name.size == 0 || slice_equals_text(entry->name, own);
        if (type == CATALOG_RESOURCE_NODE ? is_own
                                          : type == CATALOG_RESOURCE_GROUP && entry->name.size > 0)
            resource_plan(takeover, entry);
        else if (type == CATALOG_RESOURCE_NODE)
            plan_note(takeover, "the settings of broker %.*s are left out: this is node %s",
                      SLICE_PRINT(entry->name), own);
        else if (type == RESOURCE_CLIENT_METRICS)
            plan_note(takeover, "the subscription %.*s is left out: clients send no metrics here",
                      SLICE_PRINT(entry->name));
        else
            doubt_add(
                &takeover->doubts, TAKEOVER_SETTINGS,
                "the resource \"%.*s\" of type %d loses its settings: topicfs has no such one",
                SLICE_PRINT(entry->name), type);
    }
}
