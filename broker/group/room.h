/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the state of groups may grow. The errors are those of partition/state_room.h. */
#ifndef BROKER_GROUP_ROOM_H
#define BROKER_GROUP_ROOM_H

#include "group/state.h"

enum error group_room_for_group(struct group_coordinator *coordinator, struct slice id);

/* For more members or more bytes of a member. */
enum error group_room_for_member(struct group *group, size_t bytes);
enum error group_room_for_join(struct group *group, const struct group_join *join);
enum error group_room_for_sync(const struct group *group, const struct group_sync *sync);

/* Gives each offset that does not fit its error, and returns the bytes that the others will add. */
size_t group_room_for_commit(struct group *group, struct group_commit *commit);

/* Starts a round of expiry soon if memory is short. */
void group_room_relieve(struct group_coordinator *coordinator);

/* So many bytes have to go of the offsets that only their records keep. */
size_t group_room_lacking(void);

/* The most that the trash may hold now. */
size_t group_room_of_trash(const struct group_coordinator *coordinator);

#endif
