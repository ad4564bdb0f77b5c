/* SPDX-License-Identifier: Apache-2.0 */
/* Levels of features, and what the metadata level decides about groups:
 *
 *   OLD -- level raised, no __consumer_offsets -----------------------------> AS_KAFKA
 *    '---- level raised, groups may be stored --> MOVING -- every partition --^
 *                                                           has its note
 */
#include "catalog/restoring.h"
#include "catalog/state.h"

#include <stdio.h>

enum { FEATURE_NAME_BYTES_MAX = 255 };

static const char group_places_feature[] = CATALOG_GROUP_PLACES_FEATURE;
static const char note_prefix[] = "topicfs.groups.";
static const char offsets_topic[] = "__consumer_offsets";

enum catalog_group_places catalog_group_places(const struct catalog *catalog)
{
    int16_t places = catalog_feature_level(catalog, slice_of(group_places_feature));
    return places > CATALOG_GROUPS_AS_KAFKA ? CATALOG_GROUPS_AS_KAFKA
                                            : (enum catalog_group_places)places;
}

struct slice catalog_groups_note(int32_t partition, char name[CATALOG_GROUPS_NOTE_BYTES])
{
    int size = snprintf(name, CATALOG_GROUPS_NOTE_BYTES, "%s%d", note_prefix, (int)partition);
    return slice_from(name, (size_t)size);
}

static bool is_note(struct slice feature)
{
    size_t size = sizeof note_prefix - 1;
    return feature.size > size && memcmp(feature.data, note_prefix, size) == 0;
}

static enum error decide_places(struct image *image)
{
    bool stored = image_topic_find(image, slice_of(offsets_topic)) != NULL;
    return image_feature_set(image, slice_of(group_places_feature),
                             stored ? CATALOG_GROUPS_MOVING : CATALOG_GROUPS_AS_KAFKA);
}

/* Once every partition has its note. Nothing here needs memory: the features are there. */
static void end_moving(struct image *image)
{
    const struct topic_entry *topic = image_topic_find(image, slice_of(offsets_topic));
    uint32_t notes = 0;
    for (uint32_t i = 0; i < image->features.count; i++) {
        const struct feature_entry *entry = image_feature_at(image, i);
        notes += is_note(slice_from(entry->name, entry->name_size));
    }
    if (topic == NULL || notes < topic->topic.partition_count)
        return;
    (void)image_feature_set(image, slice_of(group_places_feature), CATALOG_GROUPS_AS_KAFKA);
    for (uint32_t i = image->features.count; i-- > 0;) {
        const struct feature_entry *entry = image_feature_at(image, i);
        char name[FEATURE_NAME_BYTES_MAX];
        memcpy(name, entry->name, entry->name_size);
        if (is_note(slice_from(name, entry->name_size)))
            (void)image_feature_set(image, slice_from(name, entry->name_size), 0);
    }
}

static enum error apply_note(struct apply *apply)
{
    if (catalog_group_places(apply->catalog) != CATALOG_GROUPS_MOVING)
        return ERROR_NONE; /* Another one was the last. */
    enum error error =
        image_feature_set(apply->image, apply->command->feature, apply->command->feature_level);
    if (error == ERROR_NONE)
        end_moving(apply->image);
    return error;
}

enum error apply_feature_set(struct apply *apply)
{
    const struct catalog_command *command = apply->command;
    if (command->feature.size == 0 || command->feature.size > FEATURE_NAME_BYTES_MAX ||
        command->feature_level < 0)
        return ERROR_INVALID_REQUEST;
    if (is_note(command->feature))
        return apply_note(apply);
    bool decides = slice_equals_text(command->feature, catalog_level_feature) &&
                   command->feature_level >= CATALOG_LEVEL_GROUPS &&
                   catalog_level(apply->catalog) < CATALOG_LEVEL_GROUPS;
    enum error error = decides ? decide_places(apply->image) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    error = image_feature_set(apply->image, command->feature, command->feature_level);
    if (error != ERROR_NONE && decides) /* Taking it back needs no memory. */
        (void)image_feature_set(apply->image, slice_of(group_places_feature), 0);
    return error;
}
