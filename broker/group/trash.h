/* SPDX-License-Identifier: Apache-2.0 */
/* The trash of groups: offsets that a user has deleted, with their group or alone. Each deletion is
 * one record in the group's partition of __consumer_offsets. Inside the monitor. */
#ifndef BROKER_GROUP_TRASH_H
#define BROKER_GROUP_TRASH_H

#include "group/group.h"

struct deleted_offsets_value;

/* The slices are valid until the monitor is left. */
struct group_trash_view {
    struct slice group_id, deleted_by;
    int64_t deleted_ms, until_ms;
    struct slice offsets; /* For group_trash_decode. */
};

/* Visits the deletions in these partitions of __consumer_offsets whose time is not over.
 * NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS: this node cannot answer for one of them. */
enum error group_trash_each(struct group_coordinator *coordinator, const int32_t *partitions,
                            uint32_t count,
                            void (*each)(void *context, const struct group_trash_view *view),
                            void *context);

/* The result points into `offsets` and the arena. */
enum error group_trash_decode(struct slice offsets, struct arena *arena,
                              struct deleted_offsets_value *ret_value);

/* These two read an offset's Stamp, and give the number by which a stamp names a topic. */
struct offset_stamp offset_stamp_read(struct slice headers);
uint64_t offset_stamp_topic(const struct uuid *topic_id);

/* Deletes one entry for good. After NONE, `done` comes once and never from inside this call.
 * Otherwise GROUP_ID_NOT_FOUND, or an error of group_coordinator_check. */
enum error group_trash_discard_start(struct group_coordinator *coordinator, struct slice group_id,
                                     int64_t deleted_ms,
                                     void (*done)(void *context, enum error error), void *context);

#endif
