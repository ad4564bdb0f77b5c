/* SPDX-License-Identifier: Apache-2.0 */
/* Names the defaults by which the node keeps other records than Kafka did, and the keys of a single
 * Kafka that would leave a grown cluster with one replica. */
#include "daemon/takeover/plan.h"

enum { METADATA_VERSION_KAFKA_4 = 22 };

static const struct changed_default {
    const char *key, *kafkas_value, *effect;
    bool is_before_kafka_4;
} changed_defaults[] = {
    {"log.retention.ms", "604800000",
     "topics without their own retention.ms now keep records for ever, and Kafka kept them for 7 "
     "days",
     false},
    {"topicfs.trash.retention.ms", "0", "a deleted topic now stays in .trash for a day", false},
    {"log.message.timestamp.after.max.ms", "9223372036854775807",
     "records with a time over an hour ahead are now refused, and Kafka 3 took them", true},
};

static bool is_set(const struct config_set *config, const char *key)
{
    enum config_source source;
    (void)config_node_value(config, key, &source);
    return source != CONFIG_SOURCE_DEFAULT;
}

static bool is_set_anywhere(const struct takeover *takeover, const char *key)
{
    for (const struct takeover_step *step = takeover->steps; step != NULL; step = step->next) {
        for (uint32_t i = 0; step->resource == CATALOG_RESOURCE_NODE && i < step->pair_count; i++) {
            if (slice_equals_text(step->pairs[i].key, key))
                return true;
        }
    }
    return is_set(takeover->source.config, key);
}

/* These notes are not counted, so that those of many topics cannot displace them. */
void plan_defaults(struct takeover *takeover, const struct kraft_image *image)
{
    static const char *const replica_keys[] = {
        "default.replication.factor", "offsets.topic.replication.factor",
        "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"};
    const struct config_set *config = takeover->source.config;
    for (size_t i = 0; i < sizeof changed_defaults / sizeof changed_defaults[0]; i++) {
        const struct changed_default *row = &changed_defaults[i];
        if (!is_set_anywhere(takeover, row->key) &&
            (!row->is_before_kafka_4 || image->metadata_version < METADATA_VERSION_KAFKA_4))
            text_add(&takeover->notes, "note: by default, %s. For Kafka's behaviour set %s=%s\n",
                     row->effect, row->key, row->kafkas_value);
    }
    for (size_t i = 0; i < sizeof replica_keys / sizeof replica_keys[0]; i++) {
        if (is_set(config, replica_keys[i]) && config_node_number(config, replica_keys[i]) == 1)
            text_add(&takeover->notes,
                     "note: one node does not need %s=1. Remove it before you add nodes, or a lost "
                     "disk can lose data\n",
                     replica_keys[i]);
    }
}
