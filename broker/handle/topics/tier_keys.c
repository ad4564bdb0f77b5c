/* SPDX-License-Identifier: Apache-2.0 */
/* The rules are those of Apache Kafka's LogConfig.validateTopicLogConfigValues. */
#include "handle/topics/tier_keys.h"

#include "handle/cluster/backup_service.h"

enum { NO_LIMIT = -1, AS_RETENTION = -2 };
enum { SEGMENTS_KEPT = 4, SEGMENT_MS_MIN = 60000, SEGMENT_BYTES_MIN = 1 << 20 };

bool tier_keys_enabled(const struct config_set *topic)
{
    return config_set_get(topic, "remote.storage.enable") != NULL &&
           config_topic_boolean(NULL, topic, "remote.storage.enable");
}

static bool copy_is_disabled(const struct config_set *topic)
{
    return config_topic_boolean(NULL, topic, "remote.log.copy.disable");
}

static void lower(int64_t *value, int64_t wanted, int64_t least)
{
    wanted = wanted > least ? wanted : least;
    *value = *value < wanted ? *value : wanted;
}

void tier_keys_apply(const struct config_set *node, const struct config_set *topic,
                     struct partition_config *config)
{
    struct log_config *log = &config->log;
    log->remote_enabled = tier_keys_enabled(topic);
    log->local_retention_ms = log->local_retention_bytes = NO_LIMIT;
    /* A node's default, or two changes at the same time, may get past the check. */
    if (log->remote_enabled)
        config->compacted = log->compact_enabled = false;
    if (!log->remote_enabled || copy_is_disabled(topic))
        return;
    log->local_retention_ms = config_topic_number(node, topic, "local.retention.ms");
    log->local_retention_bytes = config_topic_number(node, topic, "local.retention.bytes");
    /* Only whole segments leave the disk, and by default one holds 1 GiB or a week. A batch must
     * still fit into one. */
    if (log->local_retention_ms >= 0)
        lower(&log->segment_ms, log->local_retention_ms / SEGMENTS_KEPT, SEGMENT_MS_MIN);
    if (log->local_retention_bytes >= 0)
        lower(&log->segment_bytes, log->local_retention_bytes / SEGMENTS_KEPT,
              config->max_message_bytes > SEGMENT_BYTES_MIN ? config->max_message_bytes
                                                            : SEGMENT_BYTES_MIN);
}

static const char *enabling_refusal(const struct broker *broker, struct slice name)
{
    if (topic_name_internal(name) || slice_equals_text(name, "_schemas"))
        return "Tiered storage is not supported for internal topics.";
    if (broker->backup == NULL)
        return "Tiered Storage functionality is disabled in the broker: set topicfs.backup.url on "
               "every node first.";
    if (!config_node_boolean(broker->config, "remote.log.storage.system.enable"))
        return "Tiered Storage functionality is disabled in the broker: "
               "remote.log.storage.system.enable is false.";
    if (broker->backup->status.bucket->is_read_only)
        return "Tiered storage needs a bucket that takes writes: topicfs.backup.read.only is true.";
    return NULL;
}

static bool is_compacted(const struct config_set *node, const struct config_set *topic)
{
    const char *policy = config_topic_value(node, topic, "cleanup.policy", NULL);
    for (struct slice element; config_list_next(&policy, &element);)
        if (slice_equals_text(element, "compact"))
            return true;
    return false;
}

struct limit_keys {
    const char *total, *local;
    const char *above, *differs; /* The refusals. */
};

#define LIMIT_KEYS(unit)                                                                           \
    {                                                                                              \
        "retention." unit, "local.retention." unit,                                                \
            "local.retention." unit " must not be -1 or more than retention." unit ".",            \
            "When remote.log.copy.disable is true, local.retention." unit                          \
            " must be -2 or the same as retention." unit ": no more records leave the disk."       \
    }

static const char *limits_refusal(const struct config_set *node, const struct config_set *topic)
{
    static const struct limit_keys keys[] = {LIMIT_KEYS("bytes"), LIMIT_KEYS("ms")};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        int64_t total = config_topic_number(node, topic, keys[i].total);
        int64_t local = config_topic_number(node, topic, keys[i].local);
        if (local == AS_RETENTION)
            continue;
        if (total != NO_LIMIT && (local == NO_LIMIT || local > total))
            return keys[i].above;
        if (copy_is_disabled(topic) && local != total)
            return keys[i].differs;
    }
    return NULL;
}

const char *tier_keys_refusal(const struct broker *broker, struct slice name,
                              const struct config_set *before, const struct config_set *after)
{
    bool was_enabled = tier_keys_enabled(before), is_enabled = tier_keys_enabled(after);
    if (!was_enabled && !is_enabled)
        return NULL;
    if (is_compacted(broker->config, after))
        return "Remote log storage is unsupported for compacted topics: cleanup.policy must be "
               "delete, or empty.";
    if (!is_enabled && !config_topic_boolean(NULL, after, "remote.log.delete.on.disable"))
        return "It is invalid to disable remote storage without deleting remote data. To keep the "
               "records that are only in the bucket, set remote.log.copy.disable=true instead. To "
               "delete them, set remote.log.delete.on.disable=true as well.";
    if (!is_enabled)
        return NULL;
    /* A restored topic is tiered already, also in a cluster that only reads its bucket. */
    const char *refusal = was_enabled ? NULL : enabling_refusal(broker, name);
    return refusal != NULL ? refusal : limits_refusal(broker->config, after);
}
