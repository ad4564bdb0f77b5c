/* SPDX-License-Identifier: Apache-2.0 */
/* One run of an assignor, outside the monitor, on a copy of the group. A group has one at a time.
 *
 * The result is the assignment of the group epoch at which the copy was made. It is taken even if
 * the group has changed since, or a group that always changes would never get one. */
#ifndef BROKER_GROUP_EPOCHS_ASSIGNING_H
#define BROKER_GROUP_EPOCHS_ASSIGNING_H

#include "base/arena.h"
#include "group/epochs/epochs.h"

/* The first field of the caller's struct, which holds the assignor's input. */
struct assigning {
    struct arena arena; /* For all that the input points to. */
    uint64_t size;      /* The caller adds the units to give out, and the members' topics. */
    /* The rest is the core's own. */
    struct work work;
    struct group_coordinator *coordinator;
    struct epoch_group *group; /* NULL: it is gone. */
    enum error (*assign)(struct assigning *assigning);
    enum error error;
    int32_t epoch;
    uint32_t target_count;
    struct units **targets;
};

/* Allocates the caller's struct of so many bytes. NULL: out of memory. */
struct assigning *assigning_new(struct epoch_group *group, size_t bytes,
                                enum error (*assign)(struct assigning *assigning));

/* Call it for each member, with the place of its result. Returns a copy of the member's target so
 * far. NULL: out of memory. */
const struct units *assigning_add(struct assigning *assigning, struct epoch_member *member,
                                  struct units *result);

/* Takes `assigning` over. `has_input` is false if memory ran out for it. A small group has its
 * targets on return. NONE or OUT_OF_MEMORY. */
enum error assigning_start(struct assigning *assigning, bool has_input);

#endif
