/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas whose oldest records are pieces in the bucket (log/tier.h): what they need from the
 * backup, and what it does with them. Inside the monitor. */
#ifndef BROKER_PARTITION_TIERING_H
#define BROKER_PARTITION_TIERING_H

#include "log/tier.h"
#include "partition/partition.h"

/* The range of a partition's pieces, by the catalog. All zero: it has none. */
struct partition_uploaded {
    int64_t start_offset;
    int64_t end_offset;
    int32_t last_epoch;
};

/* A follower whose next records the leader has only as pieces. The caller's until done. */
struct partition_catch_up {
    struct task task;
    struct partition *partition;
    int32_t leader_epoch;
    int64_t start_offset; /* These two are the leader's. */
    int64_t local_start;
    enum error error;
    void (*done)(struct partition_catch_up *catch_up);
};

/* The seam to broker/backup. */
struct partition_tiers {
    /* As piece_source.get. Unless it gives the piece, `why` names the object. A lookup that waits
     * is also woken a few times a second, so that its owner can look at the clock. */
    enum error (*get)(struct partition_tiers *tiers, const struct log_piece *pieces, uint32_t count,
                      struct log_lookup *lookup, struct piece_file **ret_file, struct failure *why);
    /* Retention is about to look at a log that is tiered, or has pieces. */
    void (*prepare)(struct partition_tiers *tiers, struct partition *partition, struct log *log);
    struct partition_uploaded (*uploaded)(struct partition_tiers *tiers,
                                          const struct partition *partition);
    /* Sets the error and posts the task in the end. */
    void (*catch_up)(struct partition_tiers *tiers, struct partition_catch_up *catch_up);
    /* partition_awaits_pieces has become true for a partition. */
    void (*awaited)(struct partition_tiers *tiers);
    /* `bytes` are about to be written, behind `queued_bytes`. With `may_wait` it can return
     * DISK_FULL, or PENDING: partition_table_resume_appends follows then. */
    enum error (*admit)(struct partition_tiers *tiers, size_t bytes, size_t queued_bytes,
                        bool may_wait);
};

/* NULL: there is no bucket any more, and pieces cannot be read. */
void partition_table_tiers(struct partition_table *table, struct partition_tiers *tiers);

struct partition_uploaded partition_uploaded(const struct partition *partition);

/* Retention looks at this partition soon, and not only in its next round. */
void partition_retain_soon(struct partition *partition);

/* Whether the topic is tiered and has a local limit. */
bool partition_has_local_limit(const struct partition *partition);

/* The leader's pieces were uploaded before a compaction of their records. No segment can give way
 * to them, so the log must be uploaded again. */
bool partition_has_uncompacted_pieces(const struct partition *partition);

/* As partition_retain_soon, but only if the log is open and may be beyond its local limit. */
void partition_shed_soon(struct partition *partition);

/* Appends that wait for room on the disk try again. */
void partition_table_resume_appends(struct partition_table *table);

/* Moves the log start to the local start. The log is open. `reason` is for the report. */
void partition_drop_pieces(struct partition *partition, const char *reason);

/* ---- reading ---- */

/* Tells a reader whether the bucket has kept an attempt from its result. Begin and end are in one
 * stay in the monitor, around calls that take the lookup. */
struct piece_watch {
    struct partition_table *table;
    struct log_lookup *lookup;
    struct list *awaited; /* The lookup's, before. */
};

struct piece_watch piece_watch_begin(struct partition_table *table, struct log_lookup *lookup);

/* The last piece that was not there; its code is PENDING while it is downloaded. NULL: none. Valid
 * until the next read of any log. */
const struct failure *piece_watch_miss(const struct piece_watch *watch);

/* True: the attempt has met a download, and the lookup will not wait for it. The download goes on.
 * Unless `task` is NULL it is posted when another attempt is due; list_remove withdraws it. */
bool piece_watch_leave(const struct piece_watch *watch, struct task *task);

/* A partition whose open log reads from that piece; NULL: none. It looks at every partition. */
struct partition *partition_of_piece(struct partition_table *table, const struct log_piece *piece);

/* False also while the log is not open. */
bool partition_has_dropped_piece(const struct partition *partition, const struct log_piece *piece);

/* ---- beginning behind pieces ---- */

/* Whether the log of a tiered topic is known to end below its pieces, and has no record of a later
 * leader epoch. The pieces were committed, and the bucket may have their only copy. */
bool partition_ends_below_pieces(struct partition *partition);

/* Such a leader serves nobody until it has caught up with the pieces, or the topic is not tiered
 * any more. True: *ret_catch_up has all but `done`. */
bool partition_awaits_pieces(struct partition *partition, struct partition_catch_up *ret_catch_up);

/* As follower, or where partition_awaits_pieces. OFFSET_NOT_AVAILABLE: this node's catalog has no
 * manifest that reaches from the leader's log start to its local start.
 * OFFSET_MOVED_TO_TIERED_STORAGE: it has no bucket. */
void partition_catch_up(struct partition_catch_up *catch_up);

/* Filled by the caller, whose it is until truncation.done. The rest is as in log_pieces_adopt. */
struct partition_adoption {
    struct partition_truncation truncation;
    const struct log_piece *pieces;
    uint32_t piece_count;
    int64_t start_offset;
    struct slice last_payload;
};

/* As partition_catch_up, or where partition_restores. Drops all records. Errors as of
 * partition_reset_replica and log_pieces_adopt. */
void partition_adopt(struct partition *partition, int32_t leader_epoch,
                     struct partition_adoption *adoption);

/* ---- for the files of this folder ---- */

/* The table's piece_source.get. */
enum error tiering_get(struct piece_source *source, const struct log_piece *pieces, uint32_t count,
                       struct log_lookup *lookup, struct piece_file **ret_file);
/* Whenever the role changes, or a leader learns where its log ends. */
void tiering_consider(struct partition *partition);
/* These three need the open log. */
void tiering_opened(struct partition *partition);
/* Before a leader takes a batch. PENDING: it waits for the upload to make room. DISK_FULL. */
enum error tiering_admit(struct partition *partition, size_t bytes);
/* Before a follower writes a batch. */
void tiering_note_copy(struct partition *partition, size_t bytes);
void tiering_prepare(struct partition *partition);
/* Whether a follower that ends at `offset` is to begin behind the pieces. */
bool tiering_spares_copy(const struct partition *partition, int64_t offset);

#endif
