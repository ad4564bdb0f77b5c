/* SPDX-License-Identifier: Apache-2.0 */
/* The catalog's part in a restore from a backup. Since CATALOG_LEVEL_BACKUP. */
#ifndef BROKER_CATALOG_RESTORING_H
#define BROKER_CATALOG_RESTORING_H

#include "catalog/notes.h"

#define NOTE_RESTORE "restore"     /* Of the cluster: the job. */
#define NOTE_RESTORING "restoring" /* Of a partition, which is closed until it is complete. */

/* A restore may hide the saved producers with this bit. Live producers never have it in their ids.
 */
#define RESTORE_PRODUCER_BIT (INT64_C(1) << 62)

/* The feature that holds catalog_group_places. */
#define CATALOG_GROUP_PLACES_FEATURE "topicfs.groups"

static inline struct catalog_note catalog_restoring_note(const struct uuid *topic_id,
                                                         int32_t partition)
{
    return (struct catalog_note){
        .kind = NOTE_RESTORING, .topic_id = *topic_id, .partition = partition};
}

static inline bool catalog_is_restoring(const struct catalog *catalog, const struct uuid *topic_id,
                                        int32_t partition)
{
    return catalog_note_find(catalog, catalog_restoring_note(topic_id, partition)) != NULL;
}

/* The job's note begins with this while it may replace topics that were found empty. All but the
 * internal topics are closed meanwhile, because a record written to them would be lost. */
#define NOTE_RESTORE_CLOSES "!"

static inline bool catalog_restore_closes_all(const struct catalog *catalog)
{
    const char *job = catalog_note_find(catalog, catalog_cluster_note(NOTE_RESTORE));
    return job != NULL && job[0] == NOTE_RESTORE_CLOSES[0];
}

/* The job's note begins with this if it is a refill, which adds the records that existing
 * partitions lack. Those have NOTE_RESTORING meanwhile. Since CATALOG_LEVEL_SETBACKS, as
 * NOTE_RECOVERED. */
#define NOTE_RESTORE_REFILLS "+"

static inline bool catalog_restore_refills(const struct catalog *catalog)
{
    const char *job = catalog_note_find(catalog, catalog_cluster_note(NOTE_RESTORE));
    return job != NULL && job[0] == NOTE_RESTORE_REFILLS[0];
}

/* Closes every partition from a recovery until its refill has given them notes of their own. The
 * value is the term and the index at which the survivor's metadata ended. */
#define NOTE_RECOVERED "recovered"

static inline bool catalog_awaits_refill(const struct catalog *catalog)
{
    return catalog_note_find(catalog, catalog_cluster_note(NOTE_RECOVERED)) != NULL;
}

/* Of a restored cluster that has no whole checkpoint yet: see backup/origin.h. Since
 * CATALOG_LEVEL_SET_ASIDE. */
#define NOTE_ORIGIN "origin"

/* Turns a TOPIC_CREATE or a PARTITIONS_ADD into that of a restore. The new partitions begin in
 * command->leader_epoch, and have `value` as their NOTE_RESTORING. A new topic takes the directory
 * and the place in the trash of `like`, unless that is NULL: groups store their offsets under the
 * directory's name. Outcomes: INVALID_UPDATE_VERSION, NOTE_RESTORE is not `job` any more;
 * TOPIC_ALREADY_EXISTS, also if the directory is taken. */
static inline void catalog_command_restores(struct catalog_command *command, const char *job,
                                            const char *value, const struct catalog_topic *like)
{
    command->note = (struct catalog_pair){slice_of(NOTE_RESTORING), slice_of(value)};
    command->note_expected = slice_of(job);
    command->resource_name = slice_of(like == NULL ? "" : like->directory);
    command->deleted_by = slice_of(like == NULL ? "" : like->deleted_by);
    command->deleted_ms = like == NULL ? 0 : like->deleted_ms;
}

/* Raises the next producer id to `first`, which is above 0, and takes no block. The outcome's
 * producer_id_first is the next id as it was before. */
static inline struct catalog_command catalog_producer_ids_command(int32_t node_id, int64_t first)
{
    return (struct catalog_command){
        .kind = CATALOG_PRODUCER_IDS, .node_id = node_id, .node_epoch = first};
}

#endif
