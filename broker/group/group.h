/* SPDX-License-Identifier: Apache-2.0 */
/* The group coordinator: classic consumer groups (KIP-62, 134, 345, 394, 429) and committed
 * offsets, kept in __consumer_offsets in Kafka's own record schemas and rebuilt from it. Inside the
 * monitor.
 *
 *   EMPTY -> PREPARING_REBALANCE -> COMPLETING_REBALANCE -> STABLE ; -> DEAD when the last offset
 * of an empty group goes
 *
 * A group lives on the leader of its partition of __consumer_offsets (enum group_rule). An answer
 * that promises something (offset commit, assignment, deletion) is given when its record is
 * committed. */
#ifndef BROKER_GROUP_GROUP_H
#define BROKER_GROUP_GROUP_H

#include "base/executor.h"
#include "base/slice.h"
#include "base/table_cursor.h"
#include "catalog/setback.h"
#include "group/types.h"
#include "partition/partition.h"

struct arena;
struct group_member;
struct group_commit_write;

struct group_coordinator;

struct group_config {
    int64_t initial_rebalance_delay_ms, min_session_timeout_ms, max_session_timeout_ms;
    int64_t offsets_retention_ms, offsets_retention_check_interval_ms;
    int64_t commit_timeout_ms; /* How long a record may take to be committed. */
    int32_t max_size, offset_metadata_max_bytes;
};

/* Which partition of __consumer_offsets a group belongs to. */
enum group_rule {
    GROUP_RULE_OLD,    /* The first releases': the hash without its sign bit. */
    GROUP_RULE_MOVING, /* Kafka's; groups may still be stored where the old rule had them. */
    GROUP_RULE_KAFKA   /* The hash's absolute value, 0 for the smallest integer. */
};

struct group_coordinator_options {
    struct executor *executor;
    struct partition_table *partitions;
    struct group_config config;
    /* Makes __consumer_offsets when it is missing (once; COORDINATOR_NOT_AVAILABLE meanwhile) and
     * tells its partition count, 0 while it is not there. */
    uint32_t (*offsets_partition_count)(void *context, bool create);
    enum group_rule (*rule)(void *context); /* In force now. */
    /* What the topic is called whose offsets are kept under that name; null: it is deleted. NULL:
     * always the same. */
    struct slice (*topic_name)(void *context, struct slice kept);
    /* How long deleted offsets are kept now (group/trash.h). NULL: not at all. */
    int64_t (*trash_retention_ms)(void *context);
    const struct group_catalog *catalog; /* Needed by all types but the classic. */
    /* Tells the operator of a member that a group with epochs has lost. May be NULL. */
    void (*member_removed)(struct slice group_id, struct slice member_id, const char *reason);
    void *context;
};

struct group_coordinator *group_coordinator_new(const struct group_coordinator_options *options);
/* Parked joins and syncs end with NOT_COORDINATOR; nothing new is taken. Writes go on until
 * group_coordinator_idle. */
void group_coordinator_stop(struct group_coordinator *coordinator);
bool group_coordinator_idle(const struct group_coordinator *coordinator);
/* Once stopped and idle. Accepts NULL. */
void group_coordinator_free(struct group_coordinator *coordinator);

int32_t group_partition_of(struct slice group_id, uint32_t partition_count, enum group_rule rule);

/* Where the old rule had the groups that Kafka's brings to `partition` from elsewhere: these two
 * exchange groups. `partition` itself: none comes. */
int32_t group_partition_before(int32_t partition, uint32_t partition_count);

/* Where groups were loaded by GROUP_RULE_OLD and another rule is in force, they are loaded anew by
 * that. Until then all are told COORDINATOR_LOAD_IN_PROGRESS. False: ask again, since records that
 * the old rule placed are still being written. */
bool group_coordinator_change_over(struct group_coordinator *coordinator);

/* Under GROUP_RULE_MOVING a partition answers COORDINATOR_LOAD_IN_PROGRESS for groups that were
 * stored elsewhere until it has taken over all of them. The next loaded partition that has not, in
 * a round that begins behind the partition `behind` (-1: at the first); -1: none. */
int32_t group_coordinator_incomplete(const struct group_coordinator *coordinator, int32_t behind);
void group_coordinator_complete(struct group_coordinator *coordinator, int32_t partition);

/* The same with the partitions that are there. */
int32_t group_coordinator_partition(const struct group_coordinator *coordinator,
                                    struct slice group_id);

/* This node became or ceased to be leader of that partition: load (in bounded steps;
 * COORDINATOR_LOAD_IN_PROGRESS meanwhile) or drop its groups. */
void group_coordinator_elected(struct group_coordinator *coordinator, int32_t partition);
void group_coordinator_resigned(struct group_coordinator *coordinator, int32_t partition);

/* A deleted topic's committed offsets go too. */
void group_coordinator_topic_deleted(struct group_coordinator *coordinator, struct slice topic);

/* NOT_COORDINATOR (also without the node's lease), COORDINATOR_LOAD_IN_PROGRESS,
 * COORDINATOR_NOT_AVAILABLE (the offsets topic is being made), or NONE: this node coordinates the
 * group now. */
enum error group_coordinator_check(struct group_coordinator *coordinator, struct slice group_id);
/* The same for what members do, or INVALID_GROUP_ID: old clients commit offsets under the empty
 * group id, but no group of that name can be joined. */
enum error group_coordinator_check_named(struct group_coordinator *coordinator,
                                         struct slice group_id);

/* ---- membership ---- */

struct group_protocol {
    struct slice name;
    struct slice metadata;
};

struct group_join_member {
    struct slice member_id;
    struct slice instance_id; /* Null: dynamic. */
    struct slice metadata;
};

/* JoinGroup. Owned by the caller until done; input slices are borrowed until then, results are
 * copied into `arena`. */
struct group_join {
    struct list link;
    struct task task;
    struct arena *arena;
    struct slice group_id, member_id, instance_id, client_id, client_host, protocol_type;
    int32_t session_timeout_ms, rebalance_timeout_ms;
    const struct group_protocol *protocols;
    uint32_t protocol_count;
    bool require_known_member_id;      /* v4+ (KIP-394). */
    bool supports_skipping_assignment; /* v9+ (KIP-814). */
    bool starts_at_once; /* As the first of an empty group it does not wait for more: a file of a
                            mount, whose user waits for one record. */
    /* Results. */
    enum error error;
    int32_t generation_id;
    struct slice protocol_name; /* Null: none yet. */
    struct slice leader;
    struct slice joined_member_id;
    bool skip_assignment;
    struct group_join_member *members; /* The leader's only. */
    uint32_t member_count;
    void (*done)(struct group_join *join);
    struct group_member *waiting_member; /* The coordinator's own, */
    struct slice replaced_leader; /* as this: the leader's id before this member took its place. */
};

void group_join_start(struct group_coordinator *coordinator, struct group_join *join);
/* The client is gone: a new member is forgotten, an old one gets its session timeout. */
void group_join_cancel(struct group_coordinator *coordinator, struct group_join *join);

struct group_assignment {
    struct slice member_id;
    struct slice assignment;
};

/* SyncGroup; as group_join. */
struct group_sync {
    struct list link;
    struct task task;
    struct arena *arena;
    struct slice group_id, member_id, instance_id;
    int32_t generation_id;
    struct slice protocol_type, protocol_name; /* Null before v5: not checked. */
    const struct group_assignment *assignments;
    uint32_t assignment_count;
    enum error error;
    struct slice result_protocol_type, result_protocol_name, assignment;
    void (*done)(struct group_sync *sync);
    struct group_member *waiting_member;
};

void group_sync_start(struct group_coordinator *coordinator, struct group_sync *sync);
void group_sync_cancel(struct group_coordinator *coordinator, struct group_sync *sync);

enum error group_heartbeat(struct group_coordinator *coordinator, struct slice group_id,
                           struct slice member_id, struct slice instance_id, int32_t generation_id);

/* One member leaves, named by member id, or by instance id with an empty member id (KIP-345). */
enum error group_leave(struct group_coordinator *coordinator, struct slice group_id,
                       struct slice member_id, struct slice instance_id);

/* ---- committed offsets ---- */

/* Names the log that an offset points into (setbacks.c). */
struct offset_stamp {
    uint64_t topic; /* Made from the topic's id. 0: the offset has no stamp. */
    int32_t epoch;  /* The partition's leader epoch. */
    struct setback_fork fork;
    /* The author of an offset that was stored while its topic was a mirror (copies.h). */
    enum { STAMP_PLAIN, STAMP_COPIED, STAMP_LOCAL } author;
    uint32_t mirror_turn;
};

enum offset_standing {
    OFFSET_SOUND,
    OFFSET_AWAITS_ANSWER, /* It may point into lost records. The leader is being asked. */
    OFFSET_AWAITS_LEADER, /* The same, but no leader serves the partition. */
    OFFSET_ORPHANED,      /* It is of an earlier topic of that name, and reads as none. */
};

struct group_offset {
    struct slice topic;
    int32_t partition;
    int64_t offset; /* -1: none. */
    int32_t leader_epoch;
    struct slice metadata;
    int64_t commit_timestamp_ms;
    bool is_pending;  /* Found: an open transaction commits another one there. */
    enum error error; /* Of this one. */
    /* The coordinator sets these two. */
    struct offset_stamp stamp;
    enum offset_standing standing;
};

/* OffsetCommit, and removal (OffsetDelete): one record batch, answered when it is committed. A
 * commit of no offsets makes the group, empty, and stores it (Kafka keeps an empty group as the
 * same GroupMetadata record): it is there until it is deleted. As group_join. */
struct group_commit {
    bool taken_over; /* What GROUP_RULE_OLD had elsewhere: while others still have to wait. */
    bool is_copy;    /* From a mirror's source. copies.c has looked at the members. */
    bool is_restore; /* Out of the trash. The offsets have their stamps already. */
    struct list link;
    struct task task;
    struct slice group_id, member_id, instance_id;
    struct slice deleted_by; /* With `remove`, for the trash. */
    int32_t generation_id;   /* -1: a consumer without membership. */
    bool knows_epochs; /* OffsetCommit v9+, TxnOffsetCommit v6+: the client knows member epochs. */
    bool remove;       /* Tombstones: OffsetDelete's rules. */
    bool is_transactional; /* TxnOffsetCommit: invisible until the producer's transaction is
                              committed (group_transaction_ended). */
    int64_t producer_id;
    int16_t producer_epoch;
    struct group_offset *offsets; /* error is filled in. */
    uint32_t offset_count;
    enum error error; /* Of the whole request; every offset has it then, too. */
    void (*done)(struct group_commit *commit);
    struct group_commit_write *write; /* The coordinator's own. */
};

void group_commit_start(struct group_coordinator *coordinator, struct group_commit *commit);

/* The marker of a producer's transaction is committed in this partition of __consumer_offsets: the
 * offsets of the transaction become visible, or are dropped. Called in the log's order; loading
 * applies the markers that it finds in the log itself. */
void group_transaction_ended(struct group_coordinator *coordinator, int32_t partition,
                             int64_t producer_id, bool commits);

/* Reading; slices are valid until the monitor is left. offset -1 and NONE when nothing is
 * committed. */
enum error group_offset_find(struct group_coordinator *coordinator, struct slice group_id,
                             struct slice topic, int32_t partition,
                             struct group_offset *ret_offset);
/* Sorted by topic and partition. */
enum error group_offset_each(struct group_coordinator *coordinator, struct slice group_id,
                             void (*each)(void *context, const struct group_offset *offset),
                             void *context);
/* The most offsets and topics that group_offset_each yields in this stay. */
uint32_t group_offset_count(struct group_coordinator *coordinator, struct slice group_id,
                            uint32_t *ret_topic_count);
/* The check of OffsetFetch v9: UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION, STALE_MEMBER_EPOCH, or an
 * error of group_coordinator_check. */
enum error group_check_member(struct group_coordinator *coordinator, struct slice group_id,
                              struct slice member_id, int32_t generation_id);

/* ---- looking and deleting ---- */

struct group_member_view {
    struct slice member_id, instance_id, client_id, client_host, metadata, assignment;
};

struct group_view {
    struct slice group_id;
    enum group_type type;
    const char *state; /* "Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead". */
    struct slice protocol_type, protocol_name;
    int32_t generation_id;
    uint32_t member_count;
};

/* Slices are valid until the monitor is left. GROUP_ID_NOT_FOUND. */
enum error group_describe(struct group_coordinator *coordinator, struct slice group_id,
                          struct group_view *ret_view);
void group_member_each(struct group_coordinator *coordinator, struct slice group_id,
                       void (*each)(void *context, const struct group_member_view *member),
                       void *context);
/* In one stay, in no order. */
void group_each(struct group_coordinator *coordinator,
                void (*each)(void *context, const struct group_view *group), void *context);
/* For a listing in turns, in no order. Gives the most groups that the cursor can yield. */
uint32_t group_cursor_start(struct group_coordinator *coordinator, struct table_cursor *cursor);
/* False at the end. */
bool group_cursor_next(struct table_cursor *cursor, struct group_view *ret_view);
/* True while a partition of the offsets topic is being loaded: a listing is not complete. */
bool group_coordinator_loading(const struct group_coordinator *coordinator);

/* DeleteGroups for one group; as group_join. Error NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND. */
struct group_delete {
    struct list link;
    struct task task;
    struct slice group_id;
    struct slice deleted_by; /* For the trash. */
    enum error error;
    void (*done)(struct group_delete *request);
    struct group_commit_write *write;
};
void group_delete_start(struct group_coordinator *coordinator, struct group_delete *request);

/* ---- groups stored where the old rule had them (leaving.c) ---- */

/* Offsets have their topic, partition, offset, epoch and metadata. */
struct group_leaving {
    struct slice group_id;
    bool made; /* By a commit of nothing. */
    struct group_offset *offsets;
    uint32_t offset_count;
};

/* The next groups behind `after` ("": from the first), in the order of their ids, that are stored
 * in `partition` and belong elsewhere: at most `most`, and about a megabyte, copied into the arena.
 * None, and NONE: there are no more. NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS (ask again),
 * OUT_OF_MEMORY. */
enum error group_leaving_list(struct group_coordinator *coordinator, int32_t partition,
                              struct slice after, struct arena *arena,
                              struct group_leaving *ret_groups, uint32_t most, uint32_t *ret_count);

#endif
