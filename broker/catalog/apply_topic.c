/* SPDX-License-Identifier: Apache-2.0 */
/* Commands about topics and partitions, checked against the image at their log position
 * (Kafka's ReplicationControlManager; replicate/invariants.md 1, 11, 20). */
#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/election.h"
#include "catalog/state.h"

static enum error partition_begin(const struct image *image, const struct catalog_command *command,
                                  const struct catalog_assignment *assignment,
                                  struct partition_entry **ret_entry)
{
    struct election election = election_in(image);
    struct catalog_partition partition;
    enum error error = election_begin(&election, assignment, &partition);
    partition.placed = command->placed;
    partition.leader_epoch = command->leader_epoch;
    bool is_restored = command->note.key.size > 0 && !command_makes_mirror(command);
    if (is_restored && election.keeps_setbacks)
        partition.setback_epoch = command->leader_epoch;
    return error == ERROR_NONE ? partition_entry_new(&partition, ret_entry) : error;
}

/* The command's assignments as new partitions at the end of the topic. */
static enum error partitions_begin(struct apply *apply, struct image *in, struct topic_entry *entry)
{
    const struct catalog_command *command = apply->command;
    uint32_t count = command->assignment_count;
    if (count == 0 || count > CATALOG_TOPIC_PARTITIONS_MAX - entry->topic.partition_count)
        return ERROR_INVALID_PARTITIONS;
    struct partition_entry **partitions =
        memory_allocate_array(count, sizeof(struct partition_entry *));
    if (partitions == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = partition_begin(apply->image, command, &command->assignments[i], &partitions[i]);
    if (error == ERROR_NONE)
        error = image_partitions_add(in, entry, partitions, count);
    for (uint32_t i = 0; i < count && error != ERROR_NONE; i++)
        memory_free(partitions[i]);
    memory_free(partitions);
    return error;
}

static enum error topic_begin(struct apply *apply, struct topic_entry *entry)
{
    const struct catalog_command *command = apply->command;
    enum error error = partitions_begin(apply, NULL, entry);
    if (error != ERROR_NONE || command->pair_count == 0)
        return error;
    struct config_set *config = config_set_new();
    for (uint32_t i = 0; i < command->pair_count && error == ERROR_NONE; i++) {
        const struct catalog_pair *pair = &command->pairs[i];
        error = slice_is_null(pair->value) || pair->key.size == 0
                    ? ERROR_INVALID_CONFIG
                    : config_set_put_agreed(config, CONFIG_TOPIC, (const char *)pair->key.data,
                                            (const char *)pair->value.data);
    }
    if (error != ERROR_NONE) {
        config_set_free(config);
        return error;
    }
    image_topic_configure(NULL, entry, config);
    return ERROR_NONE;
}

enum error apply_topic_create(struct apply *apply)
{
    const struct catalog_command *command = apply->command;
    enum error error = restoring_check(apply);
    if (error != ERROR_NONE)
        return error;
    if (command->deleted_ms != 0 ? !trash_name_valid(command->topic_name)
                                 : !topic_name_valid(command->topic_name))
        return ERROR_INVALID_TOPIC;
    if (image_topic_find(apply->image, command->topic_name) != NULL)
        return ERROR_TOPIC_ALREADY_EXISTS;
    if (catalog_topic_colliding(apply->catalog, command->topic_name) != NULL)
        return ERROR_INVALID_TOPIC;
    if (uuid_is_zero(&command->topic_id) || command->leader_epoch < 0 ||
        image_topic_find_id(apply->image, &command->topic_id) != NULL)
        return ERROR_INVALID_REQUEST;

    struct topic_entry *entry;
    error =
        topic_entry_new(command->topic_name, &command->topic_id, command->wall_clock_ms, &entry);
    if (error != ERROR_NONE)
        return error;
    if (command->resource_name.size > 0)
        error = restoring_name(apply, entry);
    else if (image_apart_find(apply->image, command->topic_name) != NULL)
        error = topic_entry_set_apart(entry);
    if (error == ERROR_NONE)
        error = topic_begin(apply, entry);
    if (error == ERROR_NONE)
        error = restoring_mark(apply, 0);
    if (error == ERROR_NONE)
        error = image_topic_insert(apply->image, entry);
    if (error != ERROR_NONE) {
        restoring_unmark(apply, 0);
        topic_entry_free(entry);
        return error;
    }
    notify_topic_changed(apply->catalog, entry);
    return ERROR_NONE;
}

enum error apply_topic_delete(struct apply *apply)
{
    const struct catalog_command *command = apply->command;
    struct topic_entry *entry = image_topic_find_id(apply->image, &command->topic_id);
    /* It may have come back meanwhile. */
    if (entry == NULL ||
        (command->deleted_ms != 0 && command->deleted_ms != entry->topic.deleted_ms))
        return ERROR_UNKNOWN_TOPIC_ID;
    notes_remove(apply->image, entry);
    image_topic_remove(apply->image, entry);
    notify_topic_deleted(apply->catalog, entry);
    topic_entry_free(entry);
    return ERROR_NONE;
}

enum error apply_partitions_add(struct apply *apply)
{
    struct topic_entry *entry = image_topic_find_id(apply->image, &apply->command->topic_id);
    if (entry == NULL || entry->topic.deleted_ms != apply->command->deleted_ms)
        return ERROR_UNKNOWN_TOPIC_ID;
    uint32_t first = entry->topic.partition_count;
    if (first != apply->command->expected_count)
        return ERROR_INVALID_PARTITIONS;
    enum error error = restoring_check(apply);
    if (error == ERROR_NONE)
        error = restoring_mark(apply, first);
    if (error == ERROR_NONE)
        error = partitions_begin(apply, apply->image, entry);
    if (error == ERROR_NONE)
        notify_topic_changed(apply->catalog, entry);
    else
        restoring_unmark(apply, first);
    return error;
}
