/* SPDX-License-Identifier: Apache-2.0 */
/* A partition that is being restored from a backup serves nobody but its followers, and neither
 * retention nor the cleaner touches it. */
#ifndef BROKER_PARTITION_RESTORING_H
#define BROKER_PARTITION_RESTORING_H

#include "partition/partition.h"

/* On every replica, as the catalog says. */
void partition_set_restoring(struct partition *partition, bool is_restoring);
bool partition_is_restoring(const struct partition *partition);

/* Whether this node leads such a partition. It then appends with partition_append_replica, which
 * keeps offsets and epochs. */
bool partition_restores(const struct partition *partition);

#endif
