/* SPDX-License-Identifier: Apache-2.0 */
/* Notes: short texts that the cluster keeps about itself, a topic or a partition, for the backup.
 * CATALOG_NOTE_SET changes one if it still has the expected value. The notes of
 * a topic go when the topic is deleted for good. Watchers hear config_changed with
 * CATALOG_RESOURCE_NOTE, except for those. Since CATALOG_LEVEL_BACKUP. */
#ifndef BROKER_CATALOG_NOTES_H
#define BROKER_CATALOG_NOTES_H

#include "catalog/catalog.h"

struct catalog_note {
    const char *kind;     /* A word, such as "manifest". */
    struct uuid topic_id; /* Zero: the cluster. */
    int32_t partition;    /* -1: the topic, or the cluster. */
};

#define NOTE_MANIFEST "manifest"     /* Of a partition that has pieces in the bucket. */
#define NOTE_GENERATION "generation" /* The folder of the bucket that the cluster writes to. */
/* Of the cluster, as a sentence: the backup has records that a log has lost without an order. */
#define NOTE_AHEAD "ahead"

static inline struct catalog_note catalog_cluster_note(const char *kind)
{
    return (struct catalog_note){.kind = kind, .partition = -1};
}

/* NULL: there is none. Valid until the next apply. */
const char *catalog_note_find(const struct catalog *catalog, struct catalog_note note);

/* All notes of the cluster itself, by kind. Valid as long. */
const struct config_set *catalog_cluster_notes(const struct catalog *catalog);

/* The command that replaces `expected` with `value`. NULL stands for no note in both. The texts are
 * borrowed. Unless `leader_epoch` is -1, the partition must still be in that epoch.
 * Outcomes: INVALID_UPDATE_VERSION, the note has another value; FENCED_LEADER_EPOCH;
 * UNKNOWN_TOPIC_ID; UNKNOWN_TOPIC_OR_PARTITION. */
struct catalog_command catalog_note_command(struct catalog_note note, int32_t leader_epoch,
                                            const char *expected, const char *value);

/* Whose notes have changed, from the name that config_changed got. `kind` is left NULL. */
bool catalog_note_of_name(struct slice name, struct catalog_note *ret_note);

#endif
