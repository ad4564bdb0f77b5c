/* SPDX-License-Identifier: Apache-2.0 */
/* How a backup holds compaction back: a tombstone must not go before the backup has it. Inside the
 * monitor. */
#ifndef BROKER_PARTITION_CLEANER_H
#define BROKER_PARTITION_CLEANER_H

#include "partition/partition.h"

struct cleaner_gate {
    /* Asked before a cleaning begins. It leaves the records from this offset on alone. */
    int64_t (*limit)(struct cleaner_gate *gate, struct partition *partition);
    /* A cleaning has ended, whatever its result. */
    void (*cleaned)(struct cleaner_gate *gate, struct partition *partition);
};

/* NULL takes the gate away when the node stops. No cleaning begins after that. */
void partition_table_gate_cleaner(struct partition_table *table, struct cleaner_gate *gate);

/* How far this replica has compacted its log. -1: not at all. After a crash it may be too low. */
int64_t partition_cleaned_offset(const struct partition *partition);
/* Compaction may have moved the text of the records before this offset. -1: the topic is not
 * compacted, and no record is left from a time when it was. The log must be open. */
int64_t partition_compacted_to(const struct partition *partition);
bool partition_is_being_cleaned(const struct partition *partition);
/* If the partition is being compacted, that compaction stops pausing for producers. Call it when
 * other work, such as an upload, has to wait for the compaction. */
void partition_hurry_cleaning(struct partition *partition);

#endif
