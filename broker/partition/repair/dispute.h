/* SPDX-License-Identifier: Apache-2.0 */
/* Where replicas differ, only an operator may say which of them is right. Inside the monitor. */
#ifndef BROKER_PARTITION_REPAIR_DISPUTE_H
#define BROKER_PARTITION_REPAIR_DISPUTE_H

#include "base/procedure.h"
#include "partition/partition.h"

/* The leader is on the other side of a known difference, so this replica does not copy it unasked.
 */
bool repair_awaits_order(const struct partition *partition);

/* repair_distrust, which ends when the replica has given up its place. After an error the order is
 * withdrawn. */
enum error repair_distrust_await(struct procedure *self, struct partition *partition);

#endif
