/* SPDX-License-Identifier: Apache-2.0 */
/* The common core of consumer, share and streams groups: epochs, sessions, targets, the walk of
 * each member to its target, and the five records that store them.
 *
 *   a subscription, a member or a topic changes     the group epoch rises
 *   the next heartbeat starts the assignor          the assignment epoch catches up
 *   each member reconciles in its own heartbeats    its member epoch catches up
 *
 * A request changes memory first and marks what it changed. epoch_group_commit then writes the
 * marked records, and holds the answer until they are committed. When a write fails, or memory runs
 * out in the middle of a change, the group's partition is loaded again.
 *
 * A heartbeat of any type goes through these steps:
 *
 *   epoch_group_open, epoch_member_admit, epoch_member_set_*, epoch_group_follow_topics,
 *   epoch_group_assignment_is_due and the assignor, epoch_member_reconcile, epoch_group_commit */
#ifndef BROKER_GROUP_EPOCHS_EPOCHS_H
#define BROKER_GROUP_EPOCHS_EPOCHS_H

#include "group/call.h"
#include "group/epochs/assignor.h"
#include "group/state.h"

struct reader;
struct writer;
struct epoch_group;

enum {
    EPOCH_JOIN = 0,
    EPOCH_LEAVE = -1,
    EPOCH_LEAVE_STATIC = -2,
    EPOCH_ID_BYTES_MAX = 1024,       /* For a member, instance, rack or process id. */
    EPOCH_TOPICS_MAX = 100000,       /* In the subscriptions of one group. */
    EPOCH_NAMES_BYTES_MAX = 4 << 20, /* The topic names of one member. */
};

enum epoch_member_state { MEMBER_STABLE, MEMBER_UNREVOKED, MEMBER_UNRELEASED };

/* The records that every type has. The first two have the group's id as key, the others the
 * member's id too. */
enum epoch_record {
    EPOCH_RECORD_GROUP,        /* The group epoch and the hash of its topics. */
    EPOCH_RECORD_TARGET_EPOCH, /* The assignment epoch and its time. */
    EPOCH_RECORD_MEMBER,       /* The member's client and subscription. */
    EPOCH_RECORD_TARGET,
    EPOCH_RECORD_CURRENT, /* The member's epochs, state, and assigned and revoking units. */
    EPOCH_RECORD_COUNT
};

/* The first field of a type's own struct. Its texts belong to it; a null slice is "none". */
struct epoch_member {
    struct epoch_group *group;
    struct slice id, instance_id, rack_id, client_id, client_host;
    int32_t epoch, previous_epoch;
    enum epoch_member_state state;
    int32_t rebalance_timeout_ms;
    /* Above 0: it speaks the classic protocol, with this session timeout. */
    int32_t classic_session_timeout_ms;
    struct names topics;
    const struct names *matched; /* More topics, by its regular expression. NULL: none. */
    struct units target, assigned, revoking;
    /* The rest is the core's own. */
    UT_hash_handle hh, by_instance;
    struct timer session_timer, rebalance_timer;
    struct list changed_link;
    unsigned changed;       /* A bit for each enum epoch_record that is still to be written. */
    unsigned loaded;        /* The same for the records that loading has found. */
    uint32_t target_number; /* In the assignor's last run, from 1. 0: it has joined since. */
    bool must_reconcile;
};

/* A topic that the group subscribes to. */
struct epoch_topic {
    UT_hash_handle hh;
    uint32_t holds;
    struct uuid id;           /* These two as epoch_group_follow_topics last saw them. */
    uint32_t partition_count; /* 0: there is no such topic. */
    struct slice name;
};

/* The first field of a type's own struct. */
struct epoch_group {
    struct group *base; /* Holds the id, partition, offsets and writes. */
    const struct epoch_type *type;
    struct group_settings settings; /* As of the request or timer that is being served. */
    int32_t epoch, assignment_epoch;
    int64_t assignment_timestamp_ms; /* Wall clock. 0: never. */
    int64_t topics_hash;
    struct epoch_member *members; /* By id; follow hh.next. */
    uint32_t member_count;
    struct epoch_topic *topics; /* By name; follow hh.next. */
    /* The rest is the core's own. */
    struct epoch_member *instances;
    struct epoch_holders *holders;
    struct assigning *assigning; /* NULL: no assignor runs. */
    struct list changed_members;
    unsigned changed;
    uint64_t topics_version;
    bool topics_are_stale;
    struct epoch_member *joining; /* Made by the request that is being served. */
    bool is_stored;               /* It has records in the log, or on their way. */
    bool is_indexed; /* The tables of topics, instances and holders follow the members. */
    bool is_loading; /* Limits do not apply to what is stored. */
};

/* The operations of one type. A function that is marked "may be NULL" has no default. */
struct epoch_type {
    enum group_type type;
    size_t group_bytes,
        member_bytes; /* Sizes of the type's own structs, which start zero-filled. */
    bool is_shared;   /* Many members may hold a unit, and none is revoked. */
    int16_t records[EPOCH_RECORD_COUNT];
    int16_t other_record; /* One more record type, whose key begins with the group's id. */

    /* The value of a record, behind its int16 version 0. `member` is NULL for the group's two. */
    enum error (*encode)(const struct epoch_group *group, const struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct writer *value);
    /* The reverse, while loading. It fills the fields with the epoch_member_set_* functions or
     * directly; the core counts topics and holders once the partition is loaded. */
    enum error (*decode)(struct epoch_group *group, struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct reader *value);
    /* An other_record. `key` stands behind the group's id; `value` is NULL for a tombstone. */
    enum error (*decode_other)(struct epoch_group *group, struct reader *key, struct arena *arena,
                               struct reader *value);
    /* Adds a tombstone for each other_record that the group has. */
    enum error (*delete_others)(struct epoch_group *group);
    /* The partition is loaded. May be NULL. */
    enum error (*loaded)(struct epoch_group *group);

    /* Free what the type's own structs hold, and write nothing. Members are cleared before their
     * group. May be NULL. */
    void (*member_clear)(struct epoch_member *member);
    void (*group_clear)(struct epoch_group *group);
    /* A member is about to be removed for good; records may be added. May be NULL. */
    enum error (*member_leaves)(struct epoch_member *member);
    /* Runs in epoch_group_commit before anything is written. It may add records, and it may end
     * with epoch_group_delete. May be NULL. */
    enum error (*before_commit)(struct epoch_group *group);

    /* Whether the member may take a unit of its target now, beyond "nobody else has it active".
     * May be NULL. */
    bool (*may_take)(const struct epoch_member *member, const struct unit *unit);
    /* How many of the topic's first partitions epoch_group_assign may give out. NULL: all. */
    uint32_t (*assignable)(const struct epoch_group *group, const struct epoch_topic *topic);
    /* The unit that an offset is committed for. False: there is none. NULL: the partition itself;
     * then the targets are also cut down to the topics that the member subscribes to. */
    bool (*unit_of)(const struct epoch_group *group, struct slice topic, int32_t partition,
                    struct unit *ret_unit);
    /* NULL: epoch_group_state. */
    const char *(*state_name)(const struct epoch_group *group);
};

/* ---- group.c ---- */

/* Checks the coordinator and finds the group, with its settings looked up. With `create` a missing
 * group is made, and an empty group that may change its type does so. GROUP_ID_NOT_FOUND, with a
 * message, for any other. After NONE the caller must end with epoch_group_commit. */
enum error epoch_group_open(struct group_coordinator *coordinator, const struct epoch_type *type,
                            struct slice group_id, bool create, struct group_call *call,
                            struct epoch_group **ret_group);
/* Ends a change. `error` is the request's result: any but OUT_OF_MEMORY leaves the group usable,
 * and what was changed is written all the same. `call` is answered when all of the group's records
 * are committed; it is NULL for a timer. The group may be freed. */
void epoch_group_commit(struct epoch_group *group, struct group_call *call, enum error error);
/* Answers a call that has no open group. */
void epoch_call_end(struct group_coordinator *coordinator, struct group_call *call,
                    enum error error);

/* Gives a classic group without members this type. Its first record will follow the tombstone of
 * the classic one. The group epoch is 1. NULL: out of memory. */
struct epoch_group *epoch_group_attach(struct group *base, const struct epoch_type *type);
/* The same for a group with classic members. The caller copies them, and then either calls
 * group_dismiss_classic or deletes the new group. */
struct epoch_group *epoch_group_prepare(struct group *base, const struct epoch_type *type);
/* Adds the tombstones of all records, and frees `group`. Its base is an empty classic group then,
 * with its offsets. To store classic members in the same batch, pass group_sequence_tail to
 * group_write_metadata. */
enum error epoch_group_delete(struct epoch_group *group);

/* Whether a part of the group may grow. COORDINATOR_NOT_AVAILABLE leaves the group usable. */
enum error epoch_group_room(const struct epoch_group *group, size_t bytes, size_t bytes_before);

/* Raises the group epoch, and follows the topics. */
void epoch_group_raise(struct epoch_group *group);
void epoch_group_mark(struct epoch_group *group, enum epoch_record record);
/* "Empty", "Assigning", "Reconciling" or "Stable". */
const char *epoch_group_state(const struct epoch_group *group);

/* ---- records.c ---- */

/* Adds an other_record to the next write. `second_key` follows the group's id in the key unless it
 * is null. `value` holds what follows the version, and is finished here; NULL for a tombstone. */
enum error epoch_group_add_other(struct epoch_group *group, struct slice second_key,
                                 struct writer *value);

/* For a record of any type. */
enum error epoch_group_add_tombstone(struct epoch_group *group, int16_t type,
                                     struct slice second_key);

/* ---- topics.c ---- */

/* Whether a subscription may change from `before` to `names`. As epoch_group_room. */
enum error epoch_group_room_for_topics(const struct epoch_group *group, const struct names *names,
                                       const struct names *before);
/* Counts a subscriber of each topic in or out. The topics that members name are counted by the
 * core. TOO_LARGE: more than EPOCH_TOPICS_MAX. After an error nothing is held. */
enum error epoch_group_hold_topics(struct epoch_group *group, const struct names *names);
void epoch_group_release_topics(struct epoch_group *group, const struct names *names);
struct epoch_topic *epoch_group_topic(const struct epoch_group *group, struct slice name);
/* Looks the topics up again where they or the catalog have changed. True: their hash is another,
 * and the caller raises the group epoch. */
bool epoch_group_follow_topics(struct epoch_group *group);

/* ---- target.c ---- */

/* The group epoch is ahead, no assignor runs, the assignment interval has passed, and there is
 * memory. */
bool epoch_group_assignment_is_due(const struct epoch_group *group);
/* Starts an assignor of partitions (assigning.h), unless one runs. */
enum error epoch_group_assign(struct epoch_group *group, group_assignor *assignor);
/* Takes the units, in any order, and leaves `target` empty. */
void epoch_member_set_target(struct epoch_member *member, struct units *target);

/* ---- admission.c ---- */

/* The member that a heartbeat claims to be from. */
struct epoch_claim {
    struct slice member_id, instance_id;
    int32_t epoch;
    const struct units *owned; /* NULL: the request does not say. */
    bool is_classic;           /* It comes from a JoinGroup. */
};

/* Finds or makes the member of a heartbeat with an epoch of 0 or more, checks its epoch and
 * restarts its session. The successor of a static member keeps the struct and gets the new id.
 * `ret_is_new` is false for it. UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
 * UNRELEASED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED, each with a message. */
enum error epoch_member_admit(struct epoch_group *group, const struct epoch_claim *claim,
                              struct group_call *call, struct epoch_member **ret_member,
                              bool *ret_is_new);
/* A heartbeat with EPOCH_LEAVE or EPOCH_LEAVE_STATIC. */
enum error epoch_member_leave(struct epoch_group *group, const struct epoch_claim *claim,
                              struct group_call *call);

void epoch_member_restart_session(struct epoch_member *member);
/* The interval for the answer. It is short while the member waits for units, so that they stand
 * still no longer than they must. */
int32_t epoch_member_heartbeat_ms(const struct epoch_member *member);

/* ---- member.c ---- */

struct epoch_member *epoch_member_find(const struct epoch_group *group, struct slice id);
struct epoch_member *epoch_member_find_instance(const struct epoch_group *group,
                                                struct slice instance_id);
/* Without any check, and with all of its records marked. NULL: out of memory. */
struct epoch_member *epoch_member_add(struct epoch_group *group, struct slice id);
/* A static member's successor takes its place: the old id's records are deleted. */
enum error epoch_member_rename(struct epoch_member *member, struct slice id);
/* Adds its tombstones, frees it and raises the group epoch. */
enum error epoch_member_remove(struct epoch_member *member, const char *reason);
void epoch_member_mark(struct epoch_member *member, enum epoch_record record);

/* Each of these marks EPOCH_RECORD_MEMBER if the value is another. `field` is a text of the member
 * or of the type's own struct, which frees its own with epoch_text_free. */
enum error epoch_member_set_text(struct epoch_member *member, struct slice *field,
                                 struct slice text);
enum error epoch_member_set_instance(struct epoch_member *member, struct slice instance_id);
void epoch_member_set_number(struct epoch_member *member, int32_t *field, int32_t number);
/* The caller raises the group epoch if `ret_changed`, which is left as it is otherwise. */
enum error epoch_member_set_topics(struct epoch_member *member, const struct slice *topics,
                                   uint32_t count, bool *ret_changed);
/* The caller holds these topics in the group, and keeps them until they are replaced. */
void epoch_member_set_matched(struct epoch_member *member, const struct names *matched);
/* The client's id and host, and the rack unless that is null. */
enum error epoch_member_set_client(struct epoch_member *member, const struct group_call *call,
                                   struct slice rack_id);
void epoch_text_free(struct slice *text);

/* Kafka's "can't be empty": not null, and only blanks. */
bool epoch_is_blank(struct slice text);
/* Copies for an answer; null stays null. False and NULL: out of memory. */
bool epoch_copy_text(struct arena *arena, struct slice text, struct slice *ret_copy);
struct slice *epoch_copy_names(struct arena *arena, const struct names *names);

/* ---- reconcile.c ---- */

/* One step towards the member's target. `owned` is NULL if the request does not say. `ret_changed`:
 * its assigned units are others now. */
enum error epoch_member_reconcile(struct epoch_member *member, const struct units *owned,
                                  bool *ret_changed);
/* Sets the assigned and revoking units without any check, and leaves both arguments empty. */
enum error epoch_member_set_units(struct epoch_member *member, struct units *assigned,
                                  struct units *revoking);
/* How many members have the unit assigned or revoking. Always 0 in a shared type. */
uint32_t epoch_group_holders(const struct epoch_group *group, const struct unit *unit);

#endif
