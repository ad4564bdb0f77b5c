/* SPDX-License-Identifier: Apache-2.0 */
/* The entrance of the coordinators' state into the account of memory. Inside the monitor.
 *
 * New groups and ids stop at the account's mark. Existing ones need memory to go on, such as for a
 * member that joins again. They share a reserve: an eighth of what the kind held when it was first
 * found full. So they also go on after a failover, which leaves a node above its mark. */
#ifndef BROKER_PARTITION_STATE_ROOM_H
#define BROKER_PARTITION_STATE_ROOM_H

#include "base/account.h"
#include "base/error.h"

/* NONE, or MEMORY_LIMIT, which clients report. */
enum error state_room_for_new(enum account_kind kind, size_t bytes);

/* NONE, or COORDINATOR_NOT_AVAILABLE, which clients retry. */
enum error state_room_to_go_on(enum account_kind kind, size_t bytes);

/* Stored state was loaded. It takes nothing from the reserves. */
void state_room_loaded(void);

#endif
