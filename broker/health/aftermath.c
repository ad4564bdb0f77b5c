/* SPDX-License-Identifier: Apache-2.0 */
/* Finds topics that lack replicas since a recovery, and internal topics that were deleted. */
#include "health/aftermath.h"

#include "catalog/deletions.h"
#include "catalog/placement.h"
#include "catalog/survivors.h"
#include "handle/broker.h"

enum { SHORT_TOPICS_MAX = 10 };

struct short_topics {
    struct health_lines *lines;
    struct text *finding; /* NULL until the first topic is found. */
    const struct catalog *catalog;
    bool lists_internal;
    uint32_t count;
};

static void add_short_topic(struct short_topics *topics, const struct catalog_topic *topic)
{
    struct catalog_partition partition;
    if (topic->internal != topics->lists_internal)
        return;
    uint32_t wanted = survivors_replicas_owed(topics->catalog, topic);
    if (wanted == 0)
        return;
    /* As in any small cluster, an internal topic has no more replicas than there are nodes. */
    uint32_t nodes = catalog_placeable_count(topics->catalog);
    if (topic->internal && wanted > nodes)
        wanted = nodes;
    uint32_t least = wanted;
    for (int32_t i = 0; catalog_partition_find(topics->catalog, topic, i, &partition); i++)
        if (partition.replica_count - partition.adding_count < least)
            least = partition.replica_count - partition.adding_count;
    if (least >= wanted || topics->count++ >= SHORT_TOPICS_MAX)
        return;
    if (topics->finding == NULL)
        topics->finding = health_add(topics->lines, HEALTH_REPLICAS_MISSING);
    text_add(topics->finding, "%s%s has %u of %u", topics->count == 1 ? "" : ", ", topic->name,
             least, wanted);
}

static void add_missing_replicas(struct health_lines *lines, const struct catalog *catalog)
{
    struct short_topics topics = {.lines = lines, .catalog = catalog};
    catalog_for_topics(topic, catalog)
        add_short_topic(&topics, topic);
    topics.lists_internal = true;
    catalog_for_topics(topic, catalog)
        add_short_topic(&topics, topic);
    if (topics.count == 0)
        return;
    if (topics.count > SHORT_TOPICS_MAX)
        text_add(topics.finding, ", and %u more topics lack some", topics.count - SHORT_TOPICS_MAX);
    text_add(topics.finding, " since a recovery");
    struct text *remedy = health_remedy(lines, ". ");
    text_add(
        remedy,
        "They are copied as soon as there are enough nodes: add nodes, or lower their number: ");
    health_command_add(lines, remedy, "NUMBER", "TOPIC/.config/replication.factor");
}

static void add_deletions(struct health_lines *lines, const struct broker *broker)
{
    char when[TIME_TEXT_BYTES];
    for (const struct state_topic *each = state_topics; each->name != NULL; each++) {
        int64_t time_ms = deletion_time_ms(broker->catalog, each->name);
        if (!deletion_is_open(broker->catalog, broker->config, each->name))
            continue;
        text_add(health_add_about(lines, HEALTH_TOPIC_DELETED, each->name), "%s at %s: %s",
                 each->name, text_time(time_ms, when), each->loss);
        struct text *remedy = health_remedy(lines, ". ");
        if (each->remedy == NULL)
            text_add(remedy, "Move it back from %s, or restore it from a backup",
                     HEALTH_FILE(lines, "ls", ".trash"));
        else
            text_add(remedy, "%s", each->remedy);
        text_add(remedy,
                 ". To accept the loss: kafka-configs --bootstrap-server HOST:PORT --alter "
                 "--entity-type brokers --entity-default --add-config " DELETIONS_ACCEPTED_KEY
                 "=%lld",
                 (long long)time_ms);
    }
}

void aftermath_write_health(struct health_lines *lines, const struct broker *broker)
{
    add_missing_replicas(lines, broker->catalog);
    add_deletions(lines, broker);
}
