/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how many partitions each member gets from each pool. A pool holds all topics that have
 * the same subscribers. Pure. */
#ifndef BROKER_GROUP_CONSUMER_BALANCE_H
#define BROKER_GROUP_CONSUMER_BALANCE_H

#include "base/arena.h"
#include "base/error.h"

enum { BALANCE_PARTITIONS_MAX = 1 << 24 };

/* One member's part of one pool. */
struct balance_share {
    uint32_t member, pool;
    uint32_t owned; /* In its previous target. */
    uint32_t count; /* In its new target. */
};

struct balance {
    struct balance_share *shares; /* One for each member and pool that it subscribes to. */
    uint32_t share_count, member_count, pool_count;
};

/* Each count starts at `owned` or above. Moves counts within pools until the members' sums are as
 * even as the shares allow. Among such results it finds one that keeps the most owned partitions.
 * The work has a bound, at which the result is valid but may be uneven. NONE or OUT_OF_MEMORY. */
enum error balance_shares(const struct balance *balance, struct arena *arena);

#endif
