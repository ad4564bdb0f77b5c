/* SPDX-License-Identifier: Apache-2.0 */
/* Calls to a partition that may answer PENDING, for tests that want the result: the node's events
 * run until it is there. Not from inside an event. */
#ifndef TESTS_SIM_SETTLED_H
#define TESTS_SIM_SETTLED_H

#include "partition/partition.h"

/* True: the attempt has to be made again. Otherwise the lookup has ended. */
bool settled_again(struct partition *partition, struct log_lookup *lookup);

enum error settled_open(struct partition *partition);
enum error settled_read(struct partition *partition, int32_t epoch, int64_t offset,
                        size_t max_bytes, bool at_least_one, enum partition_isolation isolation,
                        struct log_slice *ret_slice, struct partition_offsets *ret_offsets);
enum error settled_read_local(struct partition *partition, int64_t offset, size_t max_bytes,
                              bool at_least_one, enum partition_isolation isolation,
                              struct log_slice *ret_slice, struct partition_offsets *ret_offsets);
enum error settled_read_replica(struct partition *partition, int32_t epoch, int32_t last_epoch,
                                int64_t offset, size_t max_bytes, bool at_least_one,
                                struct log_slice *ret_slice, struct partition_offsets *ret_offsets,
                                struct partition_divergence *ret_divergence);
enum error settled_log(struct partition *partition, struct log **ret_log);
enum error settled_offsets(struct partition *partition, struct partition_offsets *ret_offsets);
enum error settled_position(struct partition *partition, struct partition_position *ret_position);
enum error settled_delete_records(struct partition *partition, int64_t offset, int64_t *ret_start);
void settled_recover(struct partition_table *table);

/* Whether a look at its log would not be the one that opens it. */
bool partition_was_opened(struct partition *partition);

/* Until the appends that wait for the log are in its queue. */
void settled_appends(struct partition *partition);

#endif
