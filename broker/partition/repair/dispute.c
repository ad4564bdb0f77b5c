/* SPDX-License-Identifier: Apache-2.0 */
/* Holds a whole copy back, and carries out the order for one. */
#include "partition/repair/dispute.h"

#include "partition/check/sums.h"
#include "partition/replica.h"

enum { YIELD_MS = 10000, POLL_MS = 10 };

bool repair_awaits_order(const struct partition *partition)
{
    struct scrub_peers *peers = partition->table->scrub.peers;
    return !repair_is_distrusted(partition) && peers != NULL && peers->leader_differs != NULL &&
           peers->leader_differs(peers, partition);
}

enum error repair_distrust_await(struct procedure *self, struct partition *partition)
{
    uint32_t copies = partition->copies;
    repair_distrust(partition);
    for (int ms = 0; ms < YIELD_MS && pause_await(self, POLL_MS) == ERROR_NONE; ms += POLL_MS) {
        /* It has dropped its log, or is the last in sync. */
        if (!repair_is_distrusted(partition))
            return partition->copies != copies ? ERROR_NONE : ERROR_POLICY_VIOLATION;
        if (!partition->repair.is_in_isr)
            return ERROR_NONE;
    }
    partition->repair.copy_reasons &= ~(unsigned)COPY_DISTRUSTED;
    condition_step(partition, ON_CHECK_VOID);
    return ERROR_REQUEST_TIMED_OUT;
}
