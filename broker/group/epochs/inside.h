/* SPDX-License-Identifier: Apache-2.0 */
/* Functions for the files of this folder, and for the coordinator of a group that has epochs.
 * The types of group use epochs.h only. */
#ifndef BROKER_GROUP_EPOCHS_INSIDE_H
#define BROKER_GROUP_EPOCHS_INSIDE_H

#include "group/epochs/epochs.h"

enum { EPOCH_ARENA_BYTES = 256 << 20 };

static inline const struct group_coordinator_options *epoch_options(const struct epoch_group *group)
{
    return &group->base->coordinator->options;
}

/* ---- group.c ---- */
/* Without records or marks. NULL: out of memory. */
struct epoch_group *epoch_group_new(struct group *base, const struct epoch_type *type);
/* Writes nothing. Accepts NULL. */
void epoch_group_free(struct epoch_group *group);
void epoch_group_read_settings(struct epoch_group *group);
void epoch_group_stop_timers(struct epoch_group *group);

/* ---- records.c ---- */
/* Adds every marked record to the next write. */
enum error epoch_group_write_marked(struct epoch_group *group);
enum error epoch_group_write_tombstones(struct epoch_group *group);
enum error epoch_member_write_tombstones(struct epoch_member *member);

/* ---- member.c ---- */
/* Without marks. NULL: out of memory. */
struct epoch_member *epoch_member_new(struct epoch_group *group, struct slice id);
void epoch_member_free(struct epoch_member *member);
/* Enters a loaded member's instance id and topics in the group's tables. */
enum error epoch_member_index(struct epoch_member *member);

/* ---- admission.c ---- */
/* Runs while the member is MEMBER_UNREVOKED, and is stopped otherwise. */
void epoch_member_watch_revocation(struct epoch_member *member);

/* ---- topics.c ---- */
void epoch_group_free_topics(struct epoch_group *group);
bool epoch_member_subscribes(const struct epoch_member *member, struct slice topic);

/* ---- reconcile.c ---- */
/* Counts a loaded member as a holder of its units. */
enum error epoch_member_hold_units(struct epoch_member *member);
void epoch_member_release_units(struct epoch_member *member);
void epoch_group_free_holders(struct epoch_group *group);

/* ---- fencing.c ---- */
enum error epoch_group_check_commit(const struct epoch_group *group,
                                    const struct group_commit *commit);
enum error epoch_group_check_fetch(const struct epoch_group *group, struct slice member_id,
                                   int32_t epoch);

/* ---- load.c ---- */
/* NULL: no type has it. EPOCH_RECORD_COUNT stands for the type's other record. */
const struct epoch_type *epoch_type_of_record(int16_t number, enum epoch_record *ret_record);
/* One record of the log; `key` stands behind its type. UNSUPPORTED_VERSION: not one of ours. */
enum error epoch_record_apply(struct group_coordinator *coordinator, int32_t shard, int16_t type,
                              struct reader *key, struct arena *arena, struct slice value);
/* The group's partition is loaded. The group may be freed. */
void epoch_group_loaded(struct epoch_group *group);

#endif
