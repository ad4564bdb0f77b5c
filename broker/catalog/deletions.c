/* SPDX-License-Identifier: Apache-2.0 */
/* The note of a deletion is "TIME TOPIC_ID". */
#include "catalog/deletions.h"

#include <stdio.h>
#include <stdlib.h>

const struct state_topic state_topics[] = {
    {"_schemas", "records that name its schemas cannot be decoded", NULL},
    {"__consumer_offsets", "groups have lost their offsets", "Set those again"},
    {"__transaction_state", "open transactions may hang", "Restart the transactional producers"},
    {"__share_group_state", "share groups deliver finished records again",
     "Set their start offsets"},
    {0},
};

static bool holds_state(const char *name)
{
    for (const struct state_topic *each = state_topics; each->name != NULL; each++)
        if (strcmp(each->name, name) == 0)
            return true;
    return false;
}

int64_t deletion_time_ms(const struct catalog *catalog, const char *name)
{
    const char *text = catalog_note_find(catalog, catalog_cluster_note(name));
    char *rest;
    struct uuid id;
    if (text == NULL || !holds_state(name))
        return 0;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(name));
    int64_t time_ms = strtoll(text, &rest, 10);
    bool is_there = topic != NULL && *rest == ' ' && uuid_from_text(rest + 1, &id) &&
                    uuid_equals(&id, &topic->id);
    return is_there ? 0 : time_ms;
}

bool deletion_is_open(const struct catalog *catalog, const struct config_set *node_config,
                      const char *name)
{
    int64_t time_ms = deletion_time_ms(catalog, name);
    return time_ms > 0 && time_ms > config_node_number(node_config, DELETIONS_ACCEPTED_KEY);
}

bool deletion_note_command(const struct catalog *catalog, const struct catalog_topic *topic,
                           int64_t time_ms, char text[DELETION_NOTE_BYTES],
                           struct catalog_command *ret_command)
{
    struct catalog_note note = catalog_cluster_note(topic->name);
    char id[UUID_TEXT_BYTES];
    if (!holds_state(topic->name) || catalog_level(catalog) < CATALOG_LEVEL_SETBACKS)
        return false;
    uuid_to_text(&topic->id, id);
    (void)snprintf(text, DELETION_NOTE_BYTES, "%lld %s", (long long)time_ms, id);
    *ret_command = catalog_note_command(note, -1, catalog_note_find(catalog, note), text);
    return true;
}
