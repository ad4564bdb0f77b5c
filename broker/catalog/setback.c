/* SPDX-License-Identifier: Apache-2.0 */
/* A recovery and a restore show in the leader epoch, which they raise by SURVIVORS_EPOCH_GAP. */
#include "catalog/setback.h"

#include "catalog/notes.h"
#include "catalog/survivors.h"

#include <stdio.h>
#include <stdlib.h>

#define NOTE_SETBACK "setback" /* A leader epoch. */

int32_t catalog_setback_epoch(const struct catalog *catalog, const struct catalog_topic *topic,
                              int32_t partition)
{
    struct catalog_partition found;
    if (!catalog_partition_find(catalog, topic, partition, &found))
        return 0;
    if (found.recovering)
        return found.leader_epoch;
    const char *text =
        catalog_note_find(catalog, (struct catalog_note){NOTE_SETBACK, topic->id, partition});
    long noted = text == NULL ? 0 : strtol(text, NULL, 10);
    int32_t jumped = found.leader_epoch / SURVIVORS_EPOCH_GAP * SURVIVORS_EPOCH_GAP;
    return noted > jumped && noted <= found.leader_epoch ? (int32_t)noted : jumped;
}

bool catalog_setback_is_unnoted(const struct catalog *catalog, const struct uuid *topic_id,
                                int32_t partition, int32_t leader_epoch,
                                char text[SETBACK_NOTE_BYTES], struct catalog_command *ret_command)
{
    const struct catalog_topic *topic = catalog_held_find_id(catalog, topic_id);
    struct catalog_note note = {NOTE_SETBACK, *topic_id, partition};
    struct catalog_partition found;
    /* Only the registry asks. A power cut must not cost a note for each partition of a node. */
    if (topic == NULL || strcmp(topic->name, "_schemas") != 0 ||
        catalog_level(catalog) < CATALOG_LEVEL_BACKUP ||
        !catalog_partition_find(catalog, topic, partition, &found) || !found.recovering ||
        found.leader_epoch != leader_epoch)
        return false;
    const char *noted = catalog_note_find(catalog, note);
    (void)snprintf(text, SETBACK_NOTE_BYTES, "%d", leader_epoch);
    *ret_command = catalog_note_command(note, leader_epoch, noted, text);
    return noted == NULL || strcmp(noted, text) != 0;
}
