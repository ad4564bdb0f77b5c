/* SPDX-License-Identifier: Apache-2.0 */
/* partition_read_local in two steps, for readers that choose how the batches are checked. The
 * checks are in log/check/damage.h. Inside the monitor. */
#ifndef BROKER_PARTITION_UNCHECKED_READ_H
#define BROKER_PARTITION_UNCHECKED_READ_H

#include "partition/partition.h"

/* partition_read_local without the check. Give the check's result to partition_read_failed. */
enum error partition_slice_find(struct partition *partition, int64_t offset, size_t max_bytes,
                                bool at_least_one, enum partition_isolation isolation,
                                struct log_lookup *lookup, struct log_slice *ret_slice,
                                struct partition_offsets *ret_offsets);

/* Has the log inspected if a read's error may mean damage. Returns partition_client_error. */
enum error partition_read_failed(struct partition *partition, int64_t offset, enum error error);

#endif
