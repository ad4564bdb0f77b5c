/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a picture that only coordinators and leaders know. The *_take functions block, for
 * a second a request at most: call them outside the monitor. A node that does not answer leaves its
 * part unknown. With `monitor` NULL nothing is requested. CLOSING, OUT_OF_MEMORY. */
#ifndef BROKER_PAGE_REMOTE_H
#define BROKER_PAGE_REMOTE_H

#include "client/gather.h"
#include "client/stats.h"
#include "group/group.h"
#include "page/picture.h"

/* Appends the groups that other nodes coordinate, with their committed offsets. */
enum error remote_groups_take(struct picture *picture, struct monitor *monitor,
                              struct broker *broker);

/* Adds the members of each group that lacks them. */
enum error remote_members_take(struct picture *picture, struct monitor *monitor,
                               struct broker *broker);

/* Runs stats that are initialised and filled. */
enum error remote_stats_take(struct client_stats *stats, struct monitor *monitor,
                             struct broker *broker);

struct remote_gather {
    struct client_gather gather;
    void *waiter;
};

/* Sends the requests that `send` adds to the gather, and waits until all have ended. `send` runs
 * inside the monitor, and returns false when memory is refused. Call client_gather_done in any
 * case. */
enum error remote_gather_take(struct remote_gather *requests, struct monitor *monitor,
                              struct broker *broker,
                              bool (*send)(struct client_gather *gather, void *context),
                              void *context);

enum { REMOTE_WAIT_MS = 1000 };

/* Marks the node as silent if the error says that it did not answer. */
void remote_note_failure(struct picture *picture, int32_t node_id, enum error error);

/* Copies a member of a group of any node. False: out of memory. */
bool remote_member_copy(struct arena *arena, const struct group_member_view *member,
                        bool is_consumer, struct picture_member *ret_member);

#endif
