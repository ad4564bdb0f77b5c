/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of a recovery in words. */
#include "catalog/mirroring.h"
#include "catalog/survivors.h"
#include "replicate/recovery/recovery.h"

#include <inttypes.h>

struct description {
    const struct recovery *recovery;
    struct text *text;
    enum survivors_share share; /* Of the partitions that are being listed. */
    uint32_t count;
    uint32_t current_count;
    int32_t current[LINEAGE_SURVIVORS_MAX]; /* The survivors whose disk is not old. */
};

static void metadata_describe(const struct recovery *recovery, struct text *text)
{
    char when[TIME_TEXT_BYTES];
    int64_t written_ms = recovery->stored.written_ms;
    int64_t age_s = (executor_wall_clock_ms(recovery->executor) - written_ms) / 1000;
    text_add(text, "This is node %d. Its metadata ends at entry %" PRId64 " of term %d",
             (int)recovery->founding.node_id, catalog_applied_index(recovery->catalog),
             (int)catalog_applied_term(recovery->catalog));
    if (written_ms > 0 && age_s >= 0)
        text_add(text, ",\nwritten at %s, %" PRId64 " h %d min %d s ago",
                 text_time(written_ms, when), age_s / 3600, (int)(age_s / 60 % 60),
                 (int)(age_s % 60));
    text_add(text, ".\nIt lists %u topics with %u partitions.\n",
             catalog_topic_count(recovery->catalog), catalog_partition_count(recovery->catalog));
}

/* ---- nodes ---- */

static void survivor_describe(struct description *description, const struct catalog_node *node)
{
    const struct recovery *recovery = description->recovery;
    const struct survey_place *place = recovery_answer_of(recovery, node);
    struct text *text = description->text;
    bool is_self = node->id == recovery->founding.node_id;
    if (is_self ? !recovery->stored.is_old : place != NULL && !place->is_old)
        description->current[description->current_count++] = node->id;
    if (is_self)
        text_add(text, "  node %d (%s:%d): this node%s\n", (int)node->id, node->host, node->port,
                 recovery->stored.is_old ? "; ITS DISK IS OLD" : "");
    if (place == NULL)
        return;
    text_add(text, "  node %d (%s:%u): ", (int)node->id, place->address.host, place->address.port);
    if (place->metadata_index == 0)
        text_add(text, "still starting; run this again to compare its metadata\n");
    else if (recovery_is_newer(recovery, place))
        text_add(text, "HAS NEWER METADATA (entry %" PRId64 " of term %d); recover there instead\n",
                 place->metadata_index, (int)place->metadata_term);
    else
        text_add(text, "follows by itself%s\n", place->is_old ? "; its disk is old" : "");
}

static void strangers_describe(const struct recovery *recovery, struct text *text)
{
    for (uint32_t i = 0; i < recovery->survey.count; i++) {
        const struct survey_place *place = &recovery->survey.places[i];
        if (!place->is_member)
            continue;
        const struct catalog_node *node = catalog_node_find(recovery->catalog, place->node_id);
        if (place->verdict != LINEAGE_SAME)
            text_add(text,
                     "  node %d (%s:%u): runs, but is not part of this node's last recovery\n",
                     (int)place->node_id, place->address.host, place->address.port);
        else if (node == NULL || !uuid_equals(&node->directory_id, &place->node_uuid))
            text_add(text, "  node %d (%s:%u): runs, but this node's metadata does not list it%s\n",
                     (int)place->node_id, place->address.host, place->address.port,
                     recovery_is_newer(recovery, place)
                         ? "; it HAS NEWER METADATA, recover there instead"
                         : "");
    }
}

/* ---- partitions ---- */

static bool has_share(const struct description *description, const struct catalog_topic *topic,
                      uint32_t index)
{
    const struct recovery *recovery = description->recovery;
    struct catalog_partition partition;
    if (!catalog_partition_find(recovery->catalog, topic, (int32_t)index, &partition))
        return false;
    enum survivors_share share =
        survivors_share_of(&partition, recovery->survivors, recovery->survivor_count);
    if (share == SURVIVORS_IN_SYNC &&
        survivors_share_of(&partition, description->current, description->current_count) != share)
        share = SURVIVORS_BEHIND;
    return share == description->share;
}

/* "  orders: 0-2,5" */
static void topic_describe(struct description *description, const struct catalog_topic *topic)
{
    bool named = false;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        uint32_t first = i;
        if (!has_share(description, topic, i))
            continue;
        while (has_share(description, topic, i + 1))
            i++;
        if (named)
            text_add(description->text, ",%u", first);
        else
            text_add(description->text, "  %s: %u", topic->name, first);
        if (i > first)
            text_add(description->text, "-%u", i);
        named = true;
    }
    if (named)
        text_add(description->text, "\n");
    description->count += named;
}

static void partitions_describe(struct description *description, enum survivors_share share,
                                const char *title)
{
    description->share = share;
    description->count = 0;
    text_add(description->text, "\n%s\n", title);
    catalog_for_held(topic, description->recovery->catalog)
        topic_describe(description, topic);
    if (description->count == 0)
        text_add(description->text, "  none\n");
}

/* A mirror that was switched without this node would close its topics, and copy old rules. */
static void mirror_describe(void *context, const char *kind, const char *value)
{
    (void)value;
    if (strncmp(kind, NOTE_MIRROR, strlen(NOTE_MIRROR)) == 0)
        text_add(context, "That holds for the mirror %s too: check its state after the start.\n",
                 kind + strlen(NOTE_MIRROR));
}

void recovery_describe(const struct recovery *recovery, struct text *text)
{
    struct description description = {.recovery = recovery, .text = text};
    metadata_describe(recovery, text);
    text_add(text, "\nThese nodes stay:\n");
    catalog_for_nodes(node, recovery->catalog)
        survivor_describe(&description, node);
    text_add(text, "\nThese nodes are given up for good (to keep one, start it and plan again):\n");
    catalog_for_nodes(node, recovery->catalog)
        if (node->id != recovery->founding.node_id && recovery_answer_of(recovery, node) == NULL)
            text_add(text, "  node %d (%s:%d): does not answer\n", (int)node->id, node->host,
                     node->port);
    strangers_describe(recovery, text);
    partitions_describe(&description, SURVIVORS_BEHIND,
                        "Partitions with no survivor in sync (their last records may be lost):");
    partitions_describe(&description, SURVIVORS_NOTHING,
                        "Partitions with no replica on a survivor (they start empty):");
    text_add(
        text,
        "\nIf the cluster went on after this metadata was written, any partition may "
        "lack records.\nNewer topics and settings are then lost, and removed users, "
        "passwords, access rules,\nquotas, topics, records, groups and schemas may be back%s.\n",
        recovery->refills ? ",\nunless the backup has the change" : "");
    config_set_each(catalog_cluster_notes(recovery->catalog), mirror_describe, text);
}
