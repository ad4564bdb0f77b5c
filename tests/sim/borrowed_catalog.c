/* SPDX-License-Identifier: Apache-2.0 */
/* Gives procedures copies of the catalog's topics, names, nodes and notes: see borrowed.h. */
#include "sim/borrowed.h"

#include "catalog/notes.h"
#include "catalog/state.h"

/* The catalog of a checkpoint never changes, so pointers into it stay valid. It has no watcher. */
static bool is_checked(const struct catalog *catalog)
{
    return borrowed_is_checked() && !list_empty(&catalog->watchers);
}

static const char *text_lend(const struct catalog *catalog, const char *text)
{
    return text != NULL && is_checked(catalog) ? borrowed_copy(text, strlen(text) + 1) : text;
}

static const struct catalog_node *node_lend(const struct catalog *catalog,
                                            const struct catalog_node *node)
{
    return node != NULL && is_checked(catalog) ? borrowed_copy(node, sizeof *node) : node;
}

static const struct catalog_topic *topic_lend(const struct catalog *catalog,
                                              const struct catalog_topic *topic)
{
    if (topic == NULL || !is_checked(catalog))
        return topic;
    struct catalog_topic *copy = borrowed_copy(topic, sizeof *topic);
    copy->name = text_lend(catalog, topic->name);
    copy->directory = text_lend(catalog, topic->directory);
    copy->deleted_by = text_lend(catalog, topic->deleted_by);
    return copy;
}

WRAPPED(topic_entry_of);
struct topic_entry *__wrap_topic_entry_of(const struct catalog_topic *topic)
{
    return __real_topic_entry_of(borrowed_original(topic));
}

/* ---- lookups ---- */

#define LOOKUP(result, name, key_type, lend)                                                       \
    WRAPPED(name);                                                                                 \
    const result *__wrap_##name(const struct catalog *catalog, key_type key)                       \
    {                                                                                              \
        return lend(catalog, __real_##name(catalog, key));                                         \
    }

LOOKUP(char, catalog_note_find, struct catalog_note, text_lend)
LOOKUP(struct catalog_node, catalog_node_find, int32_t, node_lend)
LOOKUP(struct catalog_topic, catalog_held_find_directory, struct slice, topic_lend)
LOOKUP(struct catalog_topic, catalog_held_find_id, const struct uuid *, topic_lend)
LOOKUP(struct catalog_topic, catalog_topic_colliding, struct slice, topic_lend)
LOOKUP(struct catalog_topic, catalog_topic_find, struct slice, topic_lend)
LOOKUP(struct catalog_topic, catalog_topic_find_id, const struct uuid *, topic_lend)
LOOKUP(struct catalog_topic, catalog_topic_next, struct slice, topic_lend)
LOOKUP(struct catalog_topic, catalog_trash_find, struct slice, topic_lend)
LOOKUP(struct catalog_topic, catalog_trash_former, struct slice, topic_lend)

/* ---- the steps of loops ---- */

LOOKUP(struct catalog_node, catalog_node_step, uint32_t *, node_lend)
LOOKUP(struct catalog_topic, catalog_held_step, uint32_t *, topic_lend)
LOOKUP(struct catalog_topic, catalog_topic_step, uint32_t *, topic_lend)
LOOKUP(struct catalog_topic, catalog_trash_step, uint32_t *, topic_lend)
