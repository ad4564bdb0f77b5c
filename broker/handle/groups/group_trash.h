/* SPDX-License-Identifier: Apache-2.0 */
/* The part of RestoreTopic that serves the trash of groups. The mount asks for it, and has checked
 * its user's rights. Inside the monitor. */
#ifndef BROKER_HANDLE_GROUP_TRASH_H
#define BROKER_HANDLE_GROUP_TRASH_H

#include "catalog/catalog.h"
#include "wire/group_trash_records.h"

struct request;

enum group_trash_action {
    /* Lists the entries in Partitions. With DeletedMs it gives only those, with their Offsets. */
    GROUP_TRASH_LIST = 1,
    /* Gives Offsets to Group. EXISTS: that would replace an offset. NON_EMPTY_GROUP.
     * INVALID_REQUEST: the types differ, or the topics are gone. */
    GROUP_TRASH_RESTORE,
    /* Deletes the entry of Group and DeletedMs for good. */
    GROUP_TRASH_DISCARD,
};

void handle_group_trash(struct request *request);

typedef struct deleted_offsets_value_deleted_offset deleted_offset;

/* The offset's topic, which may be in the trash. NULL: it was deleted for good. */
const struct catalog_topic *deleted_offset_topic(const struct catalog *catalog,
                                                 const deleted_offset *offset);

#endif
