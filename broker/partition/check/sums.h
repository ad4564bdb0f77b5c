/* SPDX-License-Identifier: Apache-2.0 */
/* How one replica asks the others for the sums of their records. Inside the monitor.
 *
 *   OPEN --> BOUNDS --> RANGE, any number of times --> CLOSE
 *
 * No answer waits. While it says `is_pending`, the asker repeats its question. */
#ifndef BROKER_PARTITION_CHECK_SUMS_H
#define BROKER_PARTITION_CHECK_SUMS_H

#include "base/procedure.h"
#include "log/check/digest.h"
#include "partition/partition.h"

/* These numbers go over the wire. */
enum sums_step { SUMS_OPEN = 1, SUMS_BOUNDS, SUMS_RANGE, SUMS_CLOSE };

struct sums_question {
    enum sums_step step;
    int64_t session; /* It replaces the asker's last session with the same lowest bit. */
    int32_t leader_epoch;
    int64_t visible_offset;    /* The answer is pending until the replica has committed so much. */
    struct digest_range range; /* If it has keys, the log is not compacted during the session. */
};

struct sums_answer {
    bool is_pending;
    int64_t start_offset, stable_offset, end_offset;
    int64_t open_offset; /* Of the oldest open transaction; -1: none. */
    bool was_cleaned;    /* A copy, or a crash, loses this knowledge. */
    /* The rest answers a RANGE. */
    bool has_too_many_keys;
    bool has_gaps; /* By key, only gaps that compaction does not explain. */
    uint64_t sums[DIGEST_PARTS];
};

/* An error proves nothing: the replica is damaged, or its log or its leader has changed. */
enum error partition_sums_answer(struct partition *partition, int32_t asker,
                                 const struct sums_question *question,
                                 struct sums_answer *ret_answer);

struct replica_set {
    uint32_t count;
    int32_t nodes[PARTITION_REPLICAS_MAX];
};

struct difference {
    int64_t offset;
    bool is_open_transaction; /* Otherwise it is a committed record. */
    struct replica_set having, lacking;
};

/* The seam to the other nodes and to the metadata. */
struct scrub_peers {
    /* Gives all assigned replicas. False: not all of them are in sync. */
    bool (*replicas)(struct scrub_peers *peers, const struct partition *partition,
                     struct replica_set *ret_replicas);
    enum error (*sums_ask_await)(struct procedure *self, struct scrub_peers *peers,
                                 const struct partition *partition, int32_t node_id,
                                 const struct sums_question *question,
                                 struct sums_answer *ret_answer);
    /* Where the metadata says that the replicas differ; -1: nowhere. */
    int64_t (*noted_offset)(struct scrub_peers *peers, const struct partition *partition);
    /* Stores and reports a result, if it is new. NULL: the replicas are equal. */
    enum error (*difference_note_await)(struct procedure *self, struct scrub_peers *peers,
                                        const struct partition *partition,
                                        const struct difference *difference);
    /* Whether the metadata has this replica and its leader on opposite sides. May be NULL. */
    bool (*leader_differs)(struct scrub_peers *peers, const struct partition *partition);
};

/* NULL cancels the comparisons. The seam must outlive its awaits. */
void partition_table_scrub_peers(struct partition_table *table, struct scrub_peers *peers);

#endif
