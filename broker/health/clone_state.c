/* SPDX-License-Identifier: Apache-2.0 */
/* Names each clone, its original, the topics that may lack records, and the way back. */
#include "health/clone_state.h"

#include "catalog/clones.h"
#include "handle/broker.h"

enum { TOPICS_MAX = 10 };

/* Returns the number of topics that have their only replica on the node. */
static uint32_t topics_add(struct text *finding, const struct catalog *catalog, int32_t node_id)
{
    uint32_t count = 0;
    catalog_for_topics(topic, catalog) {
        if (clone_alone_holds(catalog, topic, node_id) && count++ < TOPICS_MAX)
            text_add(finding, "%s%s",
                     count == 1
                         ? ". Topics with their only replica there lack what was written after "
                           "the copy was made: "
                         : ", ",
                     topic->name);
    }
    if (count > TOPICS_MAX)
        text_add(finding, " and %u more", count - TOPICS_MAX);
    return count;
}

static void node_add(struct health_lines *lines, const struct broker *broker,
                     const struct catalog_node *node)
{
    struct clone_note note;
    char name[CLUSTER_NODE_NAME_BYTES];
    if (!clone_note_find(broker->catalog, node, &note) || !clone_is_open(&note, broker->config))
        return;
    struct text *finding = health_add(lines, HEALTH_NODE_CLONED);
    text_add(finding,
             "%s runs on a copy of the disk of the node at %s:%d, and has taken its place%s",
             cluster_node_name(broker->catalog, node->id, name), note.host, (int)note.port,
             note.has_met ? ", so that node cannot start" : "");
    uint32_t topic_count = topics_add(finding, broker->catalog, node->id);
    text_add(health_remedy(lines, ". "),
             "To go back, stop the clone, start the node at %s:%d%s: see \"A clone has taken a "
             "node's place\" in topicfs-cluster(7). To keep the clone: kafka-configs "
             "--bootstrap-server HOST:PORT --alter --entity-type brokers --entity-default "
             "--add-config " CLONES_ACCEPTED_KEY "=%lld",
             note.host, (int)note.port,
             topic_count > 0 ? ", and allow an unclean election for those topics" : "",
             (long long)note.named_ms);
}

void clone_write_health(struct health_lines *lines, const struct broker *broker)
{
    catalog_for_nodes(node, broker->catalog)
        node_add(lines, broker, node);
}
