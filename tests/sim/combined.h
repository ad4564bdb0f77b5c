/* SPDX-License-Identifier: Apache-2.0 */
/* Disasters meet features, in seeds from CLUSTER_COMBINED_SEEDS on. A run is a script: each call
 * lets the cluster run until it has its answer.
 *
 *   work --> disaster --> what do the disks and the bucket hold? --> the operator follows health
 *    ^                                                                 |
 *    '------- once more, or a last restore <-- every log is read and compared
 *
 * Each record has a serial number in its value, so it is recognised wherever it lies. */
#ifndef TESTS_SIM_COMBINED_H
#define TESTS_SIM_COMBINED_H

#include "backup/restore.h"
#include "base/assertion.h"
#include "sim/cluster_call.h"

#define COMBINED_DISASTERS(X)                                                                      \
    X(OLD_DISK, "an old disk")                                                                     \
    X(LOST_DISK, "a lost disk")                                                                    \
    X(UNCLEAN_ELECTION, "an unclean election")                                                     \
    X(LOST_MAJORITY, "a lost majority")                                                            \
    X(LOST_CLUSTER, "a restore")                                                                   \
    X(CANCELLED_RESTORE, "a cancelled restore")                                                    \
    X(OLDER_BUCKET, "an older bucket")                                                             \
    X(EMPTIED_BUCKET, "an emptied bucket")

/* A feature counts only if it has had an effect when the disaster strikes. */
#define COMBINED_FEATURES(X)                                                                       \
    X(FEATURE_BACKUP, "a checkpoint with records")                                                 \
    X(FEATURE_TIERING, "tiered records that no disk had")                                          \
    X(FEATURE_RETENTION, "a log that retention had cut")                                           \
    X(FEATURE_COMPACTION, "a compacted log")                                                       \
    X(FEATURE_TRANSACTION, "an open transaction")                                                  \
    X(FEATURE_CLASSIC, "a classic group's position")                                               \
    X(FEATURE_CONSUMER, "a consumer group's position")                                             \
    X(FEATURE_STREAMS, "a streams group's position")                                               \
    X(FEATURE_SHARE, "a share group's position")                                                   \
    X(FEATURE_SCHEMAS, "schemas")

#define COMBINED_SITUATIONS(X)                                                                     \
    X(SEEN_HASTE, "a disaster struck before health was ok again")                                  \
    X(SEEN_VERIFIED, "health was ok, and the newest checkpoint was verified")                      \
    X(SEEN_FROM_BUCKET, "a record came back into a running cluster from the bucket alone")         \
    X(SEEN_DESTROYED, "a record was lost with its last copy")                                      \
    X(SEEN_GIVEN_UP, "a record was given up on an order")                                          \
    X(SEEN_REPORTED, "the backup reported a record that a log had lost, and kept it")              \
    X(SEEN_SET_ASIDE, "a record was set aside")                                                    \
    X(SEEN_READ_LOST, "a record was lost that a group had got")                                    \
    X(SEEN_SCHEMA_LOST, "a schema was lost")                                                       \
    X(SEEN_PUT_BACK, "health asked for objects, and they were put back")                           \
    X(SEEN_GAP, "tiered records that nobody had any more were given up")                           \
    X(SEEN_REFILL, "an offline partition was refilled")                                            \
    X(SEEN_REFILL_CANCELLED, "the refill after a recovery was cancelled")                          \
    X(SEEN_UNSAVED, "a disaster struck a restored cluster before its first whole checkpoint")      \
    X(SEEN_COPIED_IN, "newer checkpoints were copied in after a recovery")                         \
    X(SEEN_LEFT, "health asked for a new generation")                                              \
    X(SEEN_ABORTED, "a leader aborted a transaction that a loss had left open")

#define X(name, text) name,
enum combined_disaster { COMBINED_DISASTERS(X) COMBINED_DISASTER_COUNT };
enum combined_feature { COMBINED_FEATURES(X) COMBINED_FEATURE_COUNT };
enum combined_situation { COMBINED_SITUATIONS(X) COMBINED_SITUATION_COUNT };
#undef X

enum {
    COMBINED_NODES = 3,
    COMBINED_RECORDS_MAX = 4096,
    COMBINED_OBJECTS_MAX = 4096,
    COMBINED_VALUE_BYTES = 200,
    COMBINED_RETAINED = 4,    /* retention.bytes keeps at least so many records. */
    COMBINED_CHECK_MS = 3000, /* The period of the check, and a second for its requests. */
    COMBINED_AGE_MS = 1500,
    COMBINED_PATIENCE_MS = 70000,
};

/* Groups read the logs before LOG_LATE. That topic is made shortly before a disaster. */
enum combined_log_index {
    LOG_PLAIN,
    LOG_PLAIN_1,
    LOG_TIERED,
    LOG_EXPIRING,
    LOG_LATE,
    LOG_TABLE,
    LOG_SCHEMAS,
    COMBINED_LOGS
};
enum combined_group { READER_CLASSIC, READER_CONSUMER, READER_STREAMS, READER_SHARE, READERS };
enum combined_fate { ENDS_UNKNOWN, ENDS_COMMITTED, ENDS_ABORTED };

struct combined_log {
    const char *topic;
    int32_t partition;
    int16_t replicas;
    bool is_tiered;

    bool is_away;                                    /* So are all its replicas. */
    uint32_t readers;                                /* Groups, a bit each. */
    int32_t sequence;                                /* Of the transactional producer. */
    int64_t start_offset, stable_offset, end_offset; /* As the last fetch has them. */
    int64_t position_max;                            /* No group has been further. */
    /* The cluster went on from old metadata, and so gave these offsets again without a setback. */
    int64_t reused_from, reused_to;
    /* Since the last disaster: */
    uint32_t given_up; /* An order named the loss of what these holders have. */
    bool is_elected;   /* An unclean election was allowed. */
    bool may_go_back;  /* Old disks may lead it without an order. */
    bool is_reported;  /* The backup has said that it has records which the log lacks. */
};

/* Holders are bits: the disks by slot, and then these. */
enum {
    HELD_ON_DISKS = (1 << COMBINED_NODES) - 1,
    HELD_BY_CHECKPOINT = 1 << COMBINED_NODES,
    HELD_BY_OBJECT = HELD_BY_CHECKPOINT << 1, /* It may be garbage. */
    HELD_ASIDE = HELD_BY_OBJECT << 1,
    HELD_BY_PROMISE = HELD_ASIDE << 1 /* Nothing has happened that could excuse its loss. */
};

struct combined_record {
    struct combined_log *log;
    int64_t offset;  /* -1: it was never acknowledged or read. */
    int64_t sent_ms; /* Wall clock. */
    int32_t schema_id;
    uint32_t transaction; /* 0: none. */
    enum combined_fate fate;
    uint8_t key;
    bool is_live;            /* It is committed, and no loss of it has been accepted. */
    bool is_named;           /* No disk has it, and an order has named its offset. */
    bool has_expired;        /* A leader has begun behind it. The next one may have it again. */
    bool was_deleted;        /* By the retention of a replica, which need not set it aside. */
    bool is_read, is_hidden; /* In the running comparison. */
    uint32_t got;            /* Groups, a bit each. */
    uint32_t found;          /* Its holders at the last search, */
    uint32_t held;           /* and right after the disaster. */
    uint32_t owed;           /* It has left its log, and these holders must keep it. */
};

struct combined_objects {
    struct simulated_object each[COMBINED_OBJECTS_MAX];
    uint32_t count;
};

struct combined {
    struct cluster *cluster;
    struct random random;
    struct simulated_store *store;
    struct client_call call;
    bool has_crashes, commits_epochs;
    enum { UNCLEAN_OF_TOPIC, UNCLEAN_OF_CLUSTER, UNCLEAN_OF_NODES, UNCLEAN_PLACES } unclean_place;
    const char *internal_replicas, *piece_ms;

    struct combined_log logs[COMBINED_LOGS];
    struct combined_record records[COMBINED_RECORDS_MAX];
    uint32_t record_count;
    int64_t producer_id; /* -1: the transactional producer begins anew. */
    int16_t producer_epoch;
    uint32_t transaction;
    bool is_in_transaction;
    uint32_t positioned; /* Groups that have stored a position, a bit each. */

    enum combined_disaster next; /* COMBINED_DISASTER_COUNT: the present one is the last. */
    uint32_t features;           /* In effect at the last disaster, a bit each. */
    uint32_t away;               /* Slots that nobody starts. */
    int64_t bucket_changed_ms;
    int64_t verified_ms; /* The time of the checkpoint that was last verified since then. */
    struct combined_objects versions; /* What the bucket has lost, and the operator can put back. */
    bool lacks_versions;              /* The bucket has just lost objects for good. */
    /* The keys that the older bucket of a lost majority lacks. */
    char withheld[COMBINED_OBJECTS_MAX][BUCKET_KEY_BYTES];
    uint32_t withheld_count;
    struct uuid abandoned[2]; /* The generations of cancelled restores. */
    uint32_t abandoned_count;
    struct uuid halted;       /* The generation that a fork has stopped. */
    int64_t offline_since_ms; /* 0: every partition has a leader. */
    uint64_t health_hash;     /* Of the text that was last told. */
    uint32_t elections;       /* Unclean ones that the operator has ordered. */
};

/* ---- combined.c ---- */

void combined_seen(enum combined_situation situation, bool is_seen);
int64_t combined_wall_ms(const struct combined *all);
static inline bool combined_chance(struct combined *all, uint64_t one_in)
{
    return random_chance(&all->random, 1, one_in);
}
/* Lets time pass, and starts the nodes that are down and not away. */
void combined_pass(struct combined *all, int64_t ms);
/* One turn of a wait that began at `since_ms`. Fails with the text when it has taken too long. */
void combined_wait(struct combined *all, int64_t since_ms, const char *otherwise);
/* Waits for one that serves. */
struct cluster_node *combined_controller(struct combined *all);
/* Lets the cluster run until the flag is set. False: the node has died first. */
bool combined_answer_wait(struct cluster_node *node, const bool *is_done);
/* Each client acts about once a round. */
void combined_work(struct combined *all, int rounds);

/* ---- combined_clients.c: each is one attempt ---- */

void *combined_open(struct combined *all, int16_t key, int16_t version, int32_t node_id);
/* Makes an array of a request with one zeroed element, and returns that. */
#define COMBINED_ONE(all, array)                                                                   \
    (array##_count = 1, (array) = client_call_take(&(all)->call, sizeof *(array)))
/* The response, which holds until the next call is opened or closed; NULL: there is none. */
const void *combined_call(struct combined *all);
/* These two return -1 if there is none. */
int32_t combined_leader(struct combined *all, const struct combined_log *log, struct uuid *ret_id);
int32_t combined_coordinator(struct combined *all, const char *key, bool is_transaction);
enum combined_resource { OF_TOPIC = 2, OF_CLUSTER = 4, OF_GROUP = 32 };
bool combined_set(struct combined *all, enum combined_resource type, const char *name,
                  const char *key, const char *value);
bool combined_create(struct combined *all, const struct combined_log *log);
bool combined_write(struct combined *all, struct combined_log *log, bool is_transactional);
/* Ends the open transaction, and begins the next. */
bool combined_transact(struct combined *all);
bool combined_transaction_end(struct combined *all);
bool combined_register(struct combined *all);

struct combined_reading {
    int64_t offset;       /* It moves on. One that is out of range goes to the log's start. */
    int32_t leader_epoch; /* Of the last batch. */
    uint32_t groups;      /* They get the records. */
};
/* Reads up to the last stable offset. */
bool combined_read(struct combined *all, struct combined_log *log,
                   struct combined_reading *reading);

/* ---- combined_groups.c ---- */

extern const char *const combined_group_names[READERS];
/* A member joins, reads its logs from the group's positions, and stores the new ones. */
void combined_consume(struct combined *all, enum combined_group group);
/* Fails unless each group gets every record of its logs. */
void combined_groups_drain(struct combined *all);

/* ---- combined_ledger.c ---- */

enum { COMBINED_MARK_BYTES = 12 };
struct combined_record *combined_record_new(struct combined *all, struct combined_log *log,
                                            char ret_mark[COMBINED_MARK_BYTES]);
/* A fetch has told where the log starts. */
void combined_start_note(struct combined *all, struct combined_log *log, int64_t offset);
void combined_record_place(struct combined *all, struct combined_record *record, int64_t offset);
void combined_record_fail(const struct combined *all, const struct combined_record *record,
                          const char *what, const char *more) __attribute__((noreturn));
/* What a client got, or a holder has, of whole batches. */
struct combined_sight {
    int64_t from_offset, to_offset;
    uint32_t groups;
    uint32_t holder;                /* 0: a client. */
    struct client_aborted *aborted; /* May be NULL. */
    int32_t leader_epoch;           /* These two are results. */
    int64_t end_offset;
};
void combined_batches_note(struct combined *all, struct slice bytes, struct combined_sight *sight);
/* Sets `found` of each record. The checkpoint may be NULL. */
void combined_search(struct combined *all, const struct checkpoint_name *name);
void combined_features_note(struct combined *all);
/* Right after a disaster: the records that the disks and this checkpoint have must not be lost. */
void combined_holders_note(struct combined *all, const struct checkpoint_name *name);
/* Reads every log, and fails for a record that is missing without an excuse. */
void combined_compare(struct combined *all);
/* Fails unless that holder still has the records which it owes. */
void combined_owed_check(struct combined *all, uint32_t holder);

/* ---- combined_bucket.c ---- */

/* Of any generation that was not abandoned. False: there is none. */
bool combined_newest(struct combined *all, bool is_whole, struct checkpoint_name *ret_name);
void combined_bucket_search(struct combined *all, const struct checkpoint_name *name);
/* Adds the records of one more checkpoint to a search. */
void combined_checkpoint_search(struct combined *all, const struct checkpoint_name *name);
void combined_bucket_copy(struct combined *all, struct combined_objects *ret_copy);
/* Moves the objects that are not in `older` into `ret_newer`. */
void combined_bucket_set_back(struct combined *all, const struct combined_objects *older,
                              struct combined_objects *ret_newer);
/* Whether a report says that one of the objects which that call has removed is not found. */
bool combined_names_withheld(const struct combined *all, const char *detail);
/* Stores the objects that the bucket lacks, and empties the copy. */
void combined_bucket_put_back(struct combined *all, struct combined_objects *copy);
void combined_objects_done(struct combined_objects *copy);
/* If health is ok, the newest checkpoint must be sound. */
void combined_backup_check(struct combined *all);

/* ---- combined_operator.c ---- */

bool combined_is_healthy(struct combined *all);
void combined_health_tell(struct combined *all);
/* Whether the partition exists and has a replica that is not away. Sets `is_away`. */
bool combined_log_is_there(struct combined *all, struct combined_log *log);
/* Reads health, and does what it and the manual say. */
void combined_operate(struct combined *all);
/* These operate until every partition serves, until all replicas and voters are back, and until
 * health is ok. */
void combined_await_service(struct combined *all);
void combined_await_nodes(struct combined *all);
void combined_await_health(struct combined *all);
enum error combined_order(struct combined *all,
                          void (*give)(struct backup *backup, struct restore_order *order),
                          struct restore_order *order);
enum restore_state combined_restore_state(struct combined *all);

/* ---- combined_disasters.c ---- */

/* Ends when the logs have been compared. False: it came to nothing, like an election that no
 * partition needed. */
bool combined_strike(struct combined *all, enum combined_disaster disaster);
/* Health is ok and the cluster is idle, so a restore must bring back every record. */
void combined_last_restore(struct combined *all);

#endif
