/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the notes of differences, and puts them into words. */
#include "catalog/differences.h"

#include "catalog/ids.h"
#include "catalog/state.h"

uint32_t differences_each(const struct catalog *catalog, difference_function *each, void *context)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < catalog->image->configs.count; i++) {
        const struct resource_entry *entry = image_config_at(catalog->image, i);
        const char *text = entry->resource == CATALOG_RESOURCE_NOTE
                               ? config_set_get(entry->config, NOTE_DIFFERS)
                               : NULL;
        struct difference_note note;
        struct catalog_note place;
        if (text == NULL || note_read(text, &note) != NOTE_FOUND ||
            !catalog_note_of_name(slice_from(entry->name, entry->name_size), &place))
            continue;
        const struct catalog_topic *topic = catalog_topic_find_id(catalog, &place.topic_id);
        count += topic != NULL;
        if (topic != NULL && each != NULL)
            each(context, topic->name, place.partition, &note);
    }
    return count;
}

static int side_of(const struct difference_note *note, int32_t node_id)
{
    return (int)ids_contain(note->having, note->having_count, node_id) -
           (int)ids_contain(note->lacking, note->lacking_count, node_id);
}

enum difference_sides difference_between(const struct catalog *catalog, const struct uuid *topic_id,
                                         int32_t partition, int32_t one, int32_t other)
{
    struct difference_note note;
    struct catalog_note place = {NOTE_DIFFERS, *topic_id, partition};
    if (note_find(catalog, place, &note) != NOTE_FOUND || side_of(&note, one) == 0 ||
        side_of(&note, other) == 0)
        return SIDES_UNKNOWN;
    return side_of(&note, one) == side_of(&note, other) ? SIDES_SAME : SIDES_OPPOSITE;
}

static void nodes_add(struct text *text, const int32_t *nodes, uint32_t count)
{
    text_add(text, "node%s", count == 1 ? "" : "s");
    for (uint32_t i = 0; i < count; i++)
        text_add(text, "%s%d", i == 0 ? " " : ",", nodes[i]);
}

void difference_describe(const struct difference_note *note, struct text *text)
{
    text_add(text, "%s on ",
             note->is_open_transaction ? "a transaction stays open" : "a record is valid");
    nodes_add(text, note->having, note->having_count);
    text_add(text, ", but not on ");
    nodes_add(text, note->lacking, note->lacking_count);
}
