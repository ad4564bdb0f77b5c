/* SPDX-License-Identifier: Apache-2.0 */
/* Names each clone, its original, the topics that may lack records, and the way back. */
#include "health/clone_state.h"

#include "catalog/clones.h"
#include "handle/broker.h"

enum { TOPICS_MAX = 10 };

struct clone_lines {
    struct health_lines *lines;
    const struct broker *broker;
    struct text *finding;
    int32_t node_id;
    uint32_t topic_count;
};

static bool topic_add(void *context, const struct catalog_topic *topic)
{
    struct clone_lines *clone = context;
    if (clone_alone_holds(clone->broker->catalog, topic, clone->node_id) &&
        clone->topic_count++ < TOPICS_MAX)
        text_add(clone->finding, "%s%s",
                 clone->topic_count == 1
                     ? ". Topics with their only replica there lack what was written after the "
                       "copy was made: "
                     : ", ",
                 topic->name);
    return true;
}

static void node_add(void *context, const struct catalog_node *node)
{
    struct clone_lines *clone = context;
    const struct broker *broker = clone->broker;
    struct clone_note note;
    char name[CLUSTER_NODE_NAME_BYTES];
    if (!clone_note_find(broker->catalog, node, &note) || !clone_is_open(&note, broker->config))
        return;
    clone->finding = health_add(clone->lines, HEALTH_NODE_CLONED);
    clone->node_id = node->id;
    clone->topic_count = 0;
    text_add(clone->finding,
             "%s runs on a copy of the disk of the node at %s:%d, and has taken its place%s",
             cluster_node_name(broker->catalog, node->id, name), note.host, (int)note.port,
             note.has_met ? ", so that node cannot start" : "");
    catalog_topic_each(broker->catalog, topic_add, clone);
    if (clone->topic_count > TOPICS_MAX)
        text_add(clone->finding, " and %u more", clone->topic_count - TOPICS_MAX);
    text_add(health_remedy(clone->lines, ". "),
             "To go back, stop the clone, start the node at %s:%d%s: see \"A clone has taken a "
             "node's place\" in topicfs-cluster(7). To keep the clone: kafka-configs "
             "--bootstrap-server HOST:PORT --alter --entity-type brokers --entity-default "
             "--add-config " CLONES_ACCEPTED_KEY "=%lld",
             note.host, (int)note.port,
             clone->topic_count > 0 ? ", and allow an unclean election for those topics" : "",
             (long long)note.named_ms);
}

void clone_write_health(struct health_lines *lines, const struct broker *broker)
{
    catalog_node_each(broker->catalog, node_add,
                      &(struct clone_lines){.lines = lines, .broker = broker});
}
