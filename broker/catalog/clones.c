/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a node that has a new address counts as a clone. */
#include "catalog/clones.h"

#include "catalog/ids.h"

#include <stdio.h>
#include <string.h>

struct catalog_note clone_note_place(int32_t node_id, char kind[CLONE_KIND_BYTES])
{
    (void)snprintf(kind, CLONE_KIND_BYTES, NOTE_CLONE "%d", (int)node_id);
    return catalog_cluster_note(kind);
}

bool clone_note_find(const struct catalog *catalog, const struct catalog_node *node,
                     struct clone_note *ret_note)
{
    char kind[CLONE_KIND_BYTES];
    const char *text = catalog_note_find(catalog, clone_note_place(node->id, kind));
    return note_decode(&clone_note_format, text, ret_note, NULL) == NOTE_FOUND &&
           uuid_equals(&ret_note->directory_id, &node->directory_id);
}

bool clone_is_open(const struct clone_note *note, const struct config_set *node_config)
{
    return note->named_ms > config_node_number(node_config, CLONES_ACCEPTED_KEY);
}

bool clone_alone_holds(const struct catalog *catalog, const struct catalog_topic *topic,
                       int32_t node_id)
{
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
        if (partition.replica_count - partition.adding_count == 1 &&
            ids_contain(partition.replicas, partition.replica_count, node_id) &&
            !ids_contain(partition.adding, partition.adding_count, node_id))
            return true;
    return false;
}

static bool holds_any_alone(const struct catalog *catalog, int32_t node_id)
{
    const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL);
    while (topic != NULL && !clone_alone_holds(catalog, topic, node_id))
        topic = catalog_topic_next(catalog, slice_of(topic->name));
    return topic != NULL;
}

static bool is_former_address(const struct clone_note *note, const char *host, int32_t port)
{
    return note->port == port && strcmp(note->host, host) == 0;
}

static bool has_moved(const struct catalog_node *node, const struct catalog_node *before)
{
    return before != NULL && uuid_equals(&before->directory_id, &node->directory_id) &&
           (before->port != node->port || strcmp(before->host, node->host) != 0);
}

bool clone_note_next(const struct catalog *catalog, const struct catalog_node *node,
                     const struct clone_signs *signs, const struct config_set *node_config,
                     int64_t now_ms, struct clone_note *ret_note)
{
    bool has_note = clone_note_find(catalog, node, ret_note);
    if (has_note && is_former_address(ret_note, node->host, node->port))
        return false;
    /* A named clone that moves again still names its original. */
    if (has_moved(node, signs->before) && !(has_note && clone_is_open(ret_note, node_config))) {
        bool lacks_records = signs->is_behind && holds_any_alone(catalog, node->id);
        *ret_note = (struct clone_note){.named_ms = lacks_records ? now_ms : 0,
                                        .directory_id = node->directory_id,
                                        .port = signs->before->port};
        (void)snprintf(ret_note->host, sizeof ret_note->host, "%s", signs->before->host);
        has_note = true;
    }
    if (has_note && !ret_note->has_met && signs->twin_host != NULL &&
        is_former_address(ret_note, signs->twin_host, signs->twin_port)) {
        ret_note->has_met = true;
        ret_note->named_ms = now_ms;
    }
    return has_note;
}
