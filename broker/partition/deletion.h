/* SPDX-License-Identifier: Apache-2.0 */
/* DeleteRecords in one partition that this node leads. */
#ifndef BROKER_PARTITION_DELETION_H
#define BROKER_PARTITION_DELETION_H

#include "partition/disk_work.h"

/* The caller's until done. */
struct partition_deletion {
    int64_t offset; /* -1: the high watermark. Result: where the log starts. */
    enum error
        error; /* Result: OFFSET_OUT_OF_RANGE, one of partition_check_leader, or the disk's. */
    void (*done)(struct partition_deletion *deletion);
    /* The room's own. */
    struct partition *partition;
    bool is_of_restore;
    struct log_lookup lookup;
    struct log_loan loan;
    struct checkpoint_wait checkpoint;
};

/* Moves the log start. `done` comes once that is on stable storage, never from inside. */
void partition_delete_records(struct partition *partition, struct partition_deletion *deletion);
/* The same where partition_restores or partition_mirrors. */
void partition_restore_start(struct partition *partition, struct partition_deletion *deletion);

#endif
