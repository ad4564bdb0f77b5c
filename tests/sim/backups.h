/* SPDX-License-Identifier: Apache-2.0 */
/* The backup of a simulated cluster, in seeds from CLUSTER_BACKUP_SEEDS on.
 *
 *   nodes --commit--> history <--compare-- each checkpoint that lands (backups_reader.c)
 *     |                  ^---------------- what clients fetch, also from tiers (backups_clients.c)
 *     '--> bucket --> a new cluster (backups_restore.c), whose history ends at the checkpoint */
#ifndef TESTS_SIM_BACKUPS_H
#define TESTS_SIM_BACKUPS_H

#include "backup/restore/state.h"
#include "record/batch.h"
#include "sim/cluster_copies.h"

#define BACKUPS_SITUATIONS(X)                                                                      \
    X(MET_WHOLE, "a whole checkpoint landed")                                                      \
    X(MET_TORN, "a torn checkpoint landed")                                                        \
    X(MET_OPEN, "a checkpoint had an open transaction")                                            \
    X(MET_PIECES_AND_TAIL, "a row had pieces and extents")                                         \
    X(MET_COMPACTED, "a row lacked records that compaction had removed")                           \
    X(MET_TRIMMED, "a row began behind deleted records")                                           \
    X(MET_GONE, "a checkpoint named a deleted topic")                                              \
    X(MET_HELD, "commits were held back")                                                          \
    X(MET_FAILED, "a request to the bucket failed")                                                \
    X(MET_LATE, "a request was carried out after its end")                                         \
    X(MET_THINNED, "a checkpoint was removed")                                                     \
    X(MET_COLLECTED, "another object was removed")                                                 \
    X(MET_TIER_READ, "a client read records that no disk had")                                     \
    X(MET_AGAIN, "a topic was restored into the running cluster")                                  \
    X(MET_RESTORED, "a cluster was restored")                                                      \
    X(MET_RESTORED_OPEN, "a restore aborted a transaction")                                        \
    X(MET_RESTORED_CRASH, "a node crashed during a restore")

#define X(name, text) name,
enum backups_situation { BACKUPS_SITUATIONS(X) BACKUPS_SITUATION_COUNT };
#undef X
void backups_met(enum backups_situation situation, uint64_t times);

/* ---- backups_history.c ---- */

enum saved_kind { SAVED_NONE, SAVED_PLAIN, SAVED_TRANSACTIONAL, SAVED_COMMIT, SAVED_ABORT };

struct saved_record {
    enum saved_kind kind;
    bool is_tombstone;
    bool is_covered; /* An object of the checkpoint answers for this offset. */
    int8_t group;    /* Of a copy, or of a copier's group offset; else -1. */
    int32_t leader_epoch;
    int32_t source; /* The partition and the offset of such a group offset. */
    int64_t source_offset;
    int64_t producer_id;
    uint64_t key_hash, hash;
};

/* Records by offset. Zero-initialised is empty. */
struct saved_log {
    struct saved_record *records;
    int64_t capacity;
};

/* Everything that was ever committed in one partition. */
struct history {
    struct uuid topic_id;
    int32_t partition;
    char name[32]; /* The topic's first. */
    bool is_compacted;
    struct saved_log log;
    int64_t end_offset;
    int64_t start_max; /* Nobody has asked to delete records from here on. */
    /* A restore has left out the records below it. A log start may go back after an election. */
    int64_t restored_start;
    int64_t restored_end;
    bool is_restored_alone; /* Into a running cluster, where it is saved like a new topic. */
};

enum { HISTORIES_MAX = 128 };

/* A restore may set a bit in the ids, to keep them apart from those of live producers. */
static inline int64_t saved_producer_id(int64_t id)
{
    return id < 0 ? id : id & ~RESTORE_PRODUCER_BIT;
}

struct saved_record *saved_at(struct saved_log *log, int64_t offset);
/* Takes the records between the two offsets from the whole, sound batches at the front of `bytes`.
 * Returns the offset behind them. */
int64_t saved_add(struct saved_log *log, const struct history *history, struct slice bytes,
                  int64_t from_offset, int64_t to_offset);
/* How the transaction of this record ends below `end_offset`; SAVED_NONE: it is open there. */
enum saved_kind saved_fate(const struct saved_log *log, int64_t offset, int64_t end_offset);

/* NULL: nothing was ever committed there. */
struct history *history_find(struct backups *backups, const struct uuid *topic_id,
                             int32_t partition);
/* Notes what the node has committed. */
void history_extend_from(struct cluster_node *node);
/* Fails unless each record is the history's, and none is missing that compaction has to keep. */
void history_check_part(struct backups *backups, struct history *history, struct saved_log *log,
                        int64_t from_offset, int64_t to_offset, const char *where);
/* The same for a whole log, which must also give each key the state that it had at the end. */
void history_check_log(struct backups *backups, struct history *history, struct saved_log *log,
                       int64_t start_offset, int64_t end_offset, const char *where);

/* ---- backups_reader.c ---- */

/* Objects that must stay. Each counts in its `uses`. */
struct named_objects {
    struct simulated_object **objects;
    size_t count;
};

struct landed_checkpoint {
    struct list link;
    struct checkpoint_name name;
    const struct simulated_object *object;
    struct named_objects named;
    int64_t ends[HISTORIES_MAX];
    int64_t starts[HISTORIES_MAX];
    bool has_topic[HISTORIES_MAX];
    bool is_behind[HISTORIES_MAX];
    /* How many records of each partition of `t` the copiers' groups have copied. */
    int64_t copied[COPIES_GROUPS][CLUSTER_PARTITIONS];
};

void backups_watch_store(struct backups *backups);
/* The newest catalog has changed. */
void backups_follow_manifests(struct backups *backups, const struct catalog *catalog);
void backups_reader_done(struct backups *backups);

/* ---- backups_clients.c ---- */

struct backups_client {
    struct client_call call;
    int64_t next_ms;
};

struct backups_browser {
    struct client_call call;
    int64_t next_ms;
    struct history *history;
    int64_t offset;
    bool reads_committed;
    bool is_remote; /* The leader's disk lacked the offset. */
    /* Not NULL: it reads this log through. `end_offset` is set once it has come to the end. */
    struct saved_log *whole;
    int64_t start_offset; /* As the last answer has it. */
    int64_t end_offset;
};

enum { BACKUPS_WRITERS = 2 };

void backups_clients_begin(struct backups *backups);
void backups_clients_act(struct backups *backups, bool finish);
void backups_browse(struct backups_browser *browser);

/* ---- backups_again.c ---- */

struct backups_again {
    struct restore_order order;
    const struct cluster_node *asked; /* NULL: no order is under way. */
    uint32_t asked_life;
    int64_t next_ms;
    bool has_begun;
};

void backups_again_act(struct backups *backups);
/* The newest catalog has changed. */
void backups_again_follow(struct backups *backups, const struct catalog *catalog);

/* ---- all of it; it outlives the first cluster ---- */

struct backups {
    struct cluster *cluster;
    struct random random;
    struct simulated_store *store;
    int64_t grace_ms;
    int64_t interval_ms;
    bool has_faults;
    bool has_tiers;
    bool is_restored;   /* The cluster is the second one. */
    bool keeps_writing; /* Although the other clients finish. */
    bool was_torn;      /* It was restored from a torn checkpoint. */
    bool is_calm;
    int64_t calm_ms; /* Wall clock. */

    struct history histories[HISTORIES_MAX];
    uint32_t history_count;
    int64_t followed[CLUSTER_NODES]; /* A checksum of its high watermarks; -1: look again. */
    bool holds[CLUSTER_NODES];
    int64_t held_since_ms[CLUSTER_NODES];

    struct list checkpoints; /* Those in the bucket, in the order of their landing. */
    int64_t catalog_index;
    struct manifest_head heads[HISTORIES_MAX];
    struct named_objects manifests[HISTORIES_MAX];
    char sealed[BUCKET_KEY_BYTES]; /* The generation that must not change any more; "": none. */

    struct backups_client maker, trimmer, writers[BACKUPS_WRITERS];
    struct backups_browser browser;
    int64_t deletes_ms;
    struct backups_again again;
};

int64_t backups_wall_ms(const struct backups *backups);
/* These two are for the end of each cluster. */
void backups_faults_end(struct backups *backups);
void backups_await_everything(struct backups *backups);

#endif
