/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of the classic protocol for a group with epochs. membership.c has checked the
 * coordinator. Only a consumer group takes classic members. */
#ifndef BROKER_GROUP_CONSUMER_CLASSIC_MEMBERS_H
#define BROKER_GROUP_CONSUMER_CLASSIC_MEMBERS_H

#include "group/state.h"

/* After NONE these two answer the request themselves. They never wait for other members. */
enum error classic_member_join(struct group *base, struct group_join *join);
enum error classic_member_sync(struct group *base, struct group_sync *sync);

enum error classic_member_heartbeat(struct group *base, struct slice member_id,
                                    struct slice instance_id, int32_t generation_id);
/* Removes a member of either protocol. */
enum error classic_member_leave(struct group *base, struct slice member_id,
                                struct slice instance_id);

/* It is a consumer or streams group without members. */
bool classic_group_is_reclaimable(const struct group *base);
/* Makes such a group a classic one, with its offsets. NONE or OUT_OF_MEMORY. */
enum error classic_group_reclaim(struct group *base);

#endif
