/* SPDX-License-Identifier: Apache-2.0 */
/* Reading another replica's batches for a repair, outside the fetch sessions. Inside the monitor.
 */
#ifndef BROKER_PARTITION_REPAIR_PEER_READ_H
#define BROKER_PARTITION_REPAIR_PEER_READ_H

#include "partition/partition.h"

/* How far a replica has compacted its log. */
struct compaction_reach {
    int64_t cleaned_offset; /* The tombstones below it have removed their values. */
    int64_t purged_offset;  /* See log/purges.h. INT64_MAX: not known. */
};

struct peer_question {
    int64_t offset;
    int32_t epoch; /* The answer says where this leader epoch ends. */
    /* True: any replica answers, also a damaged one. False: only a sound leader does, and it skips
     * the offsets that are not on its disk. */
    bool fills_hole;
    bool is_unsound; /* The last answer from this offset failed its check. */
};

struct peer_answer {
    int64_t end_offset;
    int64_t high_watermark;
    int32_t epoch; /* These two as from partition_epoch_end. */
    int64_t epoch_end_offset;
    struct compaction_reach reach;
    int64_t resume_offset; /* If positive, the records up to this offset are lost here too. */
    bool is_hole;          /* Damage took them, and no deletion. */
};

/* The answering side. The slice is empty at the end of the log, and with a resume offset.
 * CORRUPT_MESSAGE: the replica is too damaged to answer. */
enum error partition_peer_answer(struct partition *partition, const struct peer_question *question,
                                 struct log_lookup *lookup, struct peer_answer *ret_answer,
                                 struct log_slice *ret_slice);

/* The log is open. */
struct compaction_reach partition_compaction_reach(const struct partition *partition);

enum { PEER_BACKUP = -2 }; /* In place of a node's id. */

struct peer_read {
    struct partition *partition;
    int32_t node_id;
    struct peer_question question;
    /* Never called from inside. `records` is valid during the call. */
    void (*done)(struct peer_read *read, enum error error, const struct peer_answer *answer,
                 struct slice records);
};

/* The seam to the other nodes. */
struct partition_peers {
    /* After an error `done` does not come. */
    enum error (*read)(struct partition_peers *peers, struct peer_read *read);
};

/* NULL: no node can be asked. */
void partition_table_peers(struct partition_table *table, struct partition_peers *peers);

/* A leader asks the backup after the other replicas. NULL: there is none. */
void partition_table_backup(struct partition_table *table, struct partition_peers *backup);

#endif
