/* SPDX-License-Identifier: Apache-2.0 */
/* The notes of mirrored topics as text.
 *
 *   a topic:      TURN SWITCHED FORCED SWITCHED_PARTITIONS SWITCHED_MS SOURCE_ID MIRROR
 *                 [FIRST_ID SOURCE_PARTITIONS]
 *   a partition:  TURN STATE OFFSET LEADER_EPOCH REMARK */
#include "catalog/mirroring.h"

#include "catalog/state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static int64_t take_number(const char **at)
{
    char *end;
    int64_t number = strtoll(*at, &end, 10);
    *at = end + (*end == ' ');
    return number;
}

static void take_word(const char **at, char *ret_word, size_t room)
{
    size_t size = strcspn(*at, " ");
    (void)snprintf(ret_word, room, "%.*s", (int)size, *at);
    *at += size + ((*at)[size] == ' ');
}

bool mirrored_topic_find(const struct catalog *catalog, const struct uuid *topic_id,
                         struct mirrored_topic *ret_topic)
{
    const char *at = catalog_note_find(catalog, mirrored_note(topic_id, -1));
    char id[UUID_TEXT_BYTES];
    if (at == NULL)
        return false;
    *ret_topic = (struct mirrored_topic){.turn = (uint32_t)take_number(&at)};
    ret_topic->is_switched = take_number(&at) != 0;
    ret_topic->is_forced = take_number(&at) != 0;
    ret_topic->switched_partitions = (uint32_t)take_number(&at);
    ret_topic->switched_ms = take_number(&at);
    take_word(&at, id, sizeof id);
    (void)uuid_from_text(id, &ret_topic->source_id);
    take_word(&at, ret_topic->mirror, sizeof ret_topic->mirror);
    take_word(&at, id, sizeof id);
    (void)uuid_from_text(id, &ret_topic->first_id);
    ret_topic->source_partitions = (uint32_t)take_number(&at);
    return true;
}

void mirrored_topic_write(const struct mirrored_topic *topic, char ret_text[MIRRORED_NOTE_BYTES])
{
    char id[UUID_TEXT_BYTES];
    uuid_to_text(&topic->source_id, id);
    int size = snprintf(ret_text, MIRRORED_NOTE_BYTES, "%u %d %d %u %" PRId64 " %s %s", topic->turn,
                        topic->is_switched, topic->is_forced, topic->switched_partitions,
                        topic->switched_ms, id, topic->mirror);
    /* Applying a restore from the trash writes a note, and every release must get the same text. */
    if (uuid_is_zero(&topic->first_id) && topic->source_partitions == 0)
        return;
    uuid_to_text(&topic->first_id, id);
    (void)snprintf(ret_text + size, MIRRORED_NOTE_BYTES - (size_t)size, " %s %u", id,
                   topic->source_partitions);
}

/* Earlier releases gave the first turn also to a topic that they took over for going back. Such a
 * topic is older than its source's switch. */
static bool is_adopted(const struct catalog *catalog, const struct uuid *topic_id,
                       const struct mirrored_topic *note)
{
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, topic_id);
    return note->turn > 1 || (topic != NULL && topic->created_ms < note->switched_ms);
}

struct mirrored_partition mirrored_partition_of(const struct catalog *catalog,
                                                const struct uuid *topic_id, int32_t partition)
{
    struct mirrored_partition found = {.state = MIRRORED_COPYING};
    struct mirrored_topic topic;
    if (!mirrored_topic_find(catalog, topic_id, &topic))
        return found;
    const char *at = catalog_note_find(catalog, mirrored_note(topic_id, partition));
    if (at == NULL || take_number(&at) != topic.turn) {
        found.is_uncompared = !topic.is_switched && is_adopted(catalog, topic_id, &topic);
        return found;
    }
    int64_t state = take_number(&at);
    found.state =
        state < 0 || state > MIRRORED_SEALED ? MIRRORED_STOPPED : (enum mirrored_state)state;
    found.offset = take_number(&at);
    found.leader_epoch = (int32_t)take_number(&at);
    (void)snprintf(found.remark, sizeof found.remark, "%s", at);
    return found;
}

void mirrored_partition_write(const struct mirrored_partition *partition, uint32_t turn,
                              char ret_text[MIRRORED_NOTE_BYTES])
{
    (void)snprintf(ret_text, MIRRORED_NOTE_BYTES, "%u %d %" PRId64 " %d %s", turn,
                   (int)partition->state, partition->offset, partition->leader_epoch,
                   partition->remark);
}

bool mirrored_is_closed(const struct catalog *catalog, const struct uuid *topic_id,
                        int32_t partition)
{
    struct mirrored_topic topic;
    if (!mirrored_topic_find(catalog, topic_id, &topic))
        return false;
    return !topic.is_switched ||
           ((uint32_t)partition < topic.switched_partitions &&
            mirrored_partition_of(catalog, topic_id, partition).state != MIRRORED_SEALED);
}

const char *mirrored_refusal(const struct catalog *catalog, struct uuid topic_id,
                             char ret_text[MIRRORED_REFUSAL_BYTES])
{
    struct mirrored_topic topic = {.mirror = "NAME"};
    (void)mirrored_topic_find(catalog, &topic_id, &topic);
    (void)snprintf(ret_text, MIRRORED_REFUSAL_BYTES,
                   "%s: write to its source, or run topicfs mirror switch %s",
                   error_text(ERROR_MIRRORED), topic.mirror);
    return ret_text;
}

enum error mirrored_error_from_kafka(int16_t code, struct slice message)
{
    if (code != error_to_kafka(ERROR_MIRRORED))
        return error_from_kafka(code);
    struct slice known = slice_of(error_text(ERROR_MIRRORED));
    bool is_known = message.size >= known.size && memcmp(message.data, known.data, known.size) == 0;
    return is_known ? ERROR_MIRRORED : error_from_kafka(code);
}

void catalog_command_mirrors(struct catalog_command *command, const char *topic_note)
{
    command->note = (struct catalog_pair){slice_of(NOTE_MIRRORED), slice_of(topic_note)};
    command->note_expected = command->resource_name = command->deleted_by = SLICE_EMPTY;
    command->leader_epoch = 2 * MIRRORED_EPOCH_LEAD; /* Enough for most sources. */
}

struct catalog_command mirrored_epoch_command(const struct catalog_node *leader,
                                              const struct uuid *topic_id, int32_t partition,
                                              int32_t leader_epoch)
{
    return (struct catalog_command){
        .kind = CATALOG_EPOCH_RAISE,
        .node_id = leader->id,
        .node_epoch = leader->epoch,
        .topic_id = *topic_id,
        .partition = {.index = partition, .leader_epoch = leader_epoch}};
}

bool command_makes_mirror(const struct catalog_command *command)
{
    return command->kind == CATALOG_TOPIC_CREATE &&
           slice_equals_text(command->note.key, NOTE_MIRRORED);
}
