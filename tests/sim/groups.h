/* SPDX-License-Identifier: Apache-2.0 */
/* The clients of the seeds from CLUSTER_GROUP_SEEDS on: five groups beside each other.
 *
 *   consumers   consumer protocol: static members, patterns, both assignors  -.
 *   mixed       classic and consumer members, so it migrates both ways        |-> groups_owners.c
 *   app         streams members with standbys, two of them in one process    -'
 *   queue       share members, who fetch and acknowledge records              --> groups_records.c
 *   shifting    in every third seed: any protocol, and deleted in between     --> groups_shifter.c
 *
 * They read the producers' topic `t`, and `q` and `r`, which grow and are written in transactions.
 * The checks use what clients are told, and the order in which they asked and were answered. */
#ifndef TESTS_SIM_GROUPS_H
#define TESTS_SIM_GROUPS_H

#include "sim/cluster_call.h"

/* The generated structs of messages have long names, so these files use __auto_type. */
#ifdef __clang__
#pragma clang diagnostic ignored "-Wgnu-auto-type"
#endif

enum {
    GROUPS_SESSION_MS = 3000,
    GROUPS_REBALANCE_MS = 4000,
    GROUPS_CALL_MS = 6000,
    GROUPS_ID_BYTES = 64,
    GROUP_MEMBERS_MAX = 4,
    QUEUE_MEMBERS = 3,
    SHIFTING_MEMBERS = 2,
    HOLDINGS_KEPT = 6,
    EPOCHS_KEPT = 8,
};

enum groups_topic { TOPIC_T, TOPIC_Q, TOPIC_R, TOPIC_REPARTITION, GROUPS_TOPICS };

/* A unit is a partition, or the task that reads it. A set of units has a bit for each, and from bit
 * UNITS on one for each standby task. */
enum { TOPIC_UNITS = 4, UNITS = GROUPS_TOPICS * TOPIC_UNITS, ACTIVE_UNITS = (1 << UNITS) - 1 };

static inline uint32_t units_of_topic(int topic)
{
    return ((1U << TOPIC_UNITS) - 1) << (topic * TOPIC_UNITS);
}

static inline bool units_have(uint32_t units, int unit)
{
    return (units >> unit & 1) != 0;
}

/* The situations that `--reach` demands of a run of many seeds. */
#define GROUPS_SITUATIONS(X)                                                                       \
    X(PARTITION_MOVED, "a partition moved to another consumer")                                    \
    X(TASK_MOVED, "a task moved to another member")                                                \
    X(COPY_MOVED, "a task's copy moved within its process")                                        \
    X(STANDBY_PROMOTED, "a standby task became active")                                            \
    X(ZOMBIE, "a member still held what another was given")                                        \
    X(EXPIRED, "a member found itself removed")                                                    \
    X(EPOCH_FENCED, "a member's epoch was fenced")                                                 \
    X(ANSWER_REPEATED, "a heartbeat with the previous epoch was accepted")                         \
    X(STUCK, "a member was removed because it did not revoke")                                     \
    X(SUCCEEDED, "a static member inherited partitions")                                           \
    X(MATCHED, "a pattern matched a topic that was made later")                                    \
    X(RANGE, "a member that names range was given partitions")                                     \
    X(GROWN, "a member was given a partition that was added later")                                \
    X(UPGRADED, "a classic member stayed through an upgrade")                                      \
    X(DOWNGRADED, "a classic member stayed through a downgrade")                                   \
    X(FAILED_OVER, "a member kept its place at another coordinator")                               \
    X(GROUP_DELETED, "a group was deleted")                                                        \
    X(START_CHANGED, "a changed start offset was described")                                       \
    X(TRIMMED, "records were deleted before the queue had passed them")                            \
    X(COMMITTED, "an offset was committed")                                                        \
    X(COMMIT_REFUSED, "a fenced commit was refused")                                               \
    X(TXN_COMMIT_REFUSED, "a fenced commit in a transaction was refused")                          \
    X(ACCEPTED, "a record was accepted")                                                           \
    X(RELEASED, "a record was released")                                                           \
    X(REJECTED, "a record was rejected")                                                           \
    X(RENEWED, "a lock was renewed")                                                               \
    X(LOCK_LOST, "an acknowledgement came too late")                                               \
    X(REDELIVERED, "a record was delivered again")                                                 \
    X(REDELIVERED_ELSEWHERE, "a record was delivered again by another leader")                     \
    X(GAP, "an offset without a record was acknowledged")                                          \
    X(ABORTED_SKIPPED, "an aborted record was skipped")                                            \
    X(LIMIT_COUNTED, "a record at its delivery limit was counted")                                 \
    X(DEAD_LETTER, "a record at its delivery limit was in the dead letter topic")

#define X(name, text) MET_##name,
enum groups_situation { GROUPS_SITUATIONS(X) GROUPS_SITUATION_COUNT };
#undef X

enum group_kind { KIND_CONSUMERS, KIND_MIXED, KIND_APP, KIND_QUEUE, KIND_SHIFTING, GROUP_KINDS };
enum member_protocol { SPEAKS_CLASSIC, SPEAKS_CONSUMER, SPEAKS_STREAMS, SPEAKS_SHARE };
enum member_phase { PHASE_DOWN, PHASE_JOINS, PHASE_SYNCS, PHASE_WORKS };

/* When a request was sent. Ticks order all events of the clients, also within a millisecond. */
struct groups_moment {
    uint64_t tick;
    int64_t ms;
};

/* A commit that must be refused whenever it is sent. */
struct fenced_claim {
    char member_id[GROUPS_ID_BYTES]; /* Empty: none yet. */
    int32_t epoch;
    int unit;
};

/* The state of groups_classic.c. */
struct classic_state {
    bool is_cooperative;
    bool is_doubtful;  /* A rebalance may have passed it by since its last assignment. */
    bool had_leader;   /* In its last join; a consumer group names none. */
    bool has_joined;   /* Under its present id. */
    uint32_t metadata; /* The view of the topics at its last join. */
    uint32_t count;    /* The members that it assigns to, as the leader. */
    char ids[2 * GROUP_MEMBERS_MAX][GROUPS_ID_BYTES];
    uint32_t shares[2 * GROUP_MEMBERS_MAX];
};

/* A place for one process after another. */
struct groups_member {
    struct client_call call;
    struct member_group *group;
    uint32_t number;
    uint32_t process;        /* Streams members. */
    const char *instance_id; /* NULL: dynamic. */
    bool instance_is_held;   /* The coordinator may not know that the last process has ended. */
    bool may_be_unreleased;  /* That was so when this process began. */
    uint32_t life;
    enum member_protocol protocol;
    enum member_phase phase;
    int32_t coordinator, last_coordinator; /* -1: none. */
    int64_t next_ms;
    struct groups_moment sent;
    char id[GROUPS_ID_BYTES];
    int32_t epoch;
    uint32_t subscribed; /* Every unit of its topics. */
    bool by_pattern;
    const char *assignor; /* NULL: the default. */
    uint32_t given;       /* By the last assignment. */
    uint32_t owned;       /* It works on these: the given ones, and those not yet revoked. */
    uint32_t reported;    /* The owned ones in its last heartbeat that listed them. */
    bool sends_all, sends_subscription, sends_owned; /* In its next or present heartbeat. */
    bool owes_report;  /* The coordinator may be waiting for it to revoke. */
    bool lost_answer;  /* The last heartbeat got no answer. */
    int64_t revoke_ms; /* It keeps what it must revoke until then. */
    int64_t lease_ms;  /* The coordinator may not remove it before. */
    bool needs_offsets;
    bool is_confirmed; /* A heartbeat was answered since the faults ended. */
    int commit_unit;
    int64_t commit_offset;
    int64_t floors[UNITS]; /* The acknowledged offsets when it asked for them. */
    struct classic_state classic;
};

/* The coordinator gave the member a unit before tick `given`, and still counted it as the holder
 * after tick `proven`. */
struct holding {
    const struct groups_member *member; /* NULL: unused. */
    uint32_t life;
    uint64_t given, proven;
    bool is_open; /* The member has not let go of it. */
};

struct unit_history {
    struct holding active[HOLDINGS_KEPT];
    struct holding copies[HOLDINGS_KEPT]; /* In any role, in the process that has two members. */
    struct {
        int32_t epoch;
        uint32_t owner;
    } epochs[EPOCHS_KEPT];
    int64_t tried, acknowledged; /* Offsets. */
};

struct member_group {
    struct client_groups *all;
    enum group_kind kind;
    const char *name;
    uint32_t member_count;
    struct groups_member members[GROUP_MEMBERS_MAX];
    struct unit_history units[UNITS];
    struct fenced_claim fenced;
};

/* The choices of a seed. */
struct groups_settings {
    int32_t assignment_interval_ms, standbys, lock_ms, delivery_limit, retry_delay_ms;
    bool read_committed, from_latest, dead_letters;
    bool ends_classic; /* The mixed group. */
};

struct client_groups {
    struct cluster *cluster;
    struct random random;
    struct groups_settings settings;
    uint64_t tick;
    bool is_open; /* The members may begin. */
    bool is_calm, is_over;
    bool is_shifted;                        /* The shifting group was deleted for the last time. */
    uint32_t fetched_anew;                  /* The units that it has fetched since. */
    int32_t coordinator, coordinator_epoch; /* For all groups, by the newest catalog. */
    struct uuid topic_ids[GROUPS_TOPICS];
    int64_t moved_ends[UNITS]; /* As those of struct cluster. */
    uint32_t existing;         /* The units that some node has known of. */
    uint32_t added;            /* Partitions that came after their topic. */
    uint32_t queued;           /* The units that a share member was given. */
    uint32_t added_to_queue; /* Partitions that came after that in their topic: they start at 0. */
    /* Rises while a node knows no such topic. A deleted topic loses its locks. */
    uint32_t absences[CLUSTER_NODES][GROUPS_TOPICS];
    struct member_group groups[GROUP_KINDS];
    struct groups_admin *admin;
    struct groups_writer *writer;
    struct groups_shifter *shifter;
    struct queue_consumer *consumers;
    struct queue_records *records;
};

/* ---- groups.c ---- */

extern const char *const groups_topic_names[GROUPS_TOPICS];
extern const char groups_dead_letter_topic[];

void groups_met(enum groups_situation situation);
struct groups_moment groups_now(struct client_groups *all);
/* A time between `least_ms` and `most_ms` from now. */
int64_t groups_later(struct client_groups *all, int64_t least_ms, int64_t most_ms);
/* True `percent` times in 100, and never once the faults have ended. */
bool groups_mishap(struct client_groups *all, uint32_t percent);
void groups_trace(struct client_groups *all, uint64_t a, uint64_t b, uint64_t c);
/* One of the units, which must not be empty. */
int groups_any_unit(struct client_groups *all, uint32_t units);
/* Fail the seed for a topic or a partition that never existed. */
int groups_topic_by_id(const struct client_groups *all, const struct uuid *id);
int groups_topic_by_name(const struct client_groups *all, struct slice name);
uint32_t groups_units_read(const struct client_groups *all, int topic, const int32_t *partitions,
                           uint32_t count);
/* The topic's partitions among the units, in the call's memory. */
int32_t *groups_units_write(struct client_call *call, uint32_t units, int topic,
                            uint32_t *ret_count);
/* The names of the topics that have any of the units, in the call's memory. */
struct slice *groups_names_write(struct client_call *call, uint32_t units, uint32_t *ret_count);
/* Asks some node for a coordinator; groups_found reads the answer. False: that node is down. */
bool groups_find(struct client_call *call, const char *key, int8_t key_type,
                 void (*ended)(struct client_call *call));
int32_t groups_found(const struct client_call *call); /* -1: none. */
/* The codes after which a client looks for its coordinator and tries again. */
bool groups_is_retriable(enum error error);

/* ---- groups_admin.c ---- */

void groups_admin_init(struct client_groups *all);
void groups_admin_act(struct client_groups *all);
/* Every topic has its final size. */
bool groups_admin_finished(const struct client_groups *all);

/* ---- groups_member.c ---- */

void member_act(struct groups_member *member);
void member_say(const struct groups_member *member, const char *what, int64_t detail);
void member_fail(const struct groups_member *member, const char *what, int64_t detail)
    __attribute__((noreturn));
void *member_call_open(struct groups_member *member, int16_t key, int16_t version);
/* The response; NULL: it did not come, or the member loses it. */
const void *member_answer(struct groups_member *member);
/* Deals with the codes that a client survives, and fails the seed for others. True: no error. */
bool member_error_take(struct groups_member *member, int16_t code, const char *request);
/* The member's last request has restarted its session. */
void member_renew_lease(struct groups_member *member);
/* The member's process ends, and another begins later. `has_left`: the coordinator has said so. */
void member_end(struct groups_member *member, bool has_left);
/* Fills in the one partition of a commit. */
void member_commit_send(struct client_call *call, const char *group,
                        const struct fenced_claim *claim, int64_t offset, int32_t coordinator,
                        void (*ended)(struct client_call *call));

/* ---- groups_heartbeat.c: consumer, streams and share members ---- */

void heartbeat_send(struct groups_member *member);
void heartbeat_leave(struct groups_member *member);

/* ---- groups_classic.c ---- */

/* Joins, syncs or sends a heartbeat, as its phase demands. */
void classic_send(struct groups_member *member);
void classic_leave(struct groups_member *member);

/* ---- groups_owners.c ---- */

enum { FENCED_OFFSET = 1 << 30 }; /* Only commits that must be refused carry it. */

/* The member works on exactly these units from now on. New ones come from its last request. */
void owners_set(struct groups_member *member, uint32_t owned);
/* The answer to its last request shows that the coordinator counted it as their holder. */
void owners_prove(struct groups_member *member, uint32_t units);
/* It holds its units in its present epoch. */
void owners_note_epoch(struct groups_member *member);
/* The members agree on one epoch, and all that they subscribe to is assigned. */
bool owners_settled(const struct member_group *group);

/* ---- groups_writer.c ---- */

void groups_writer_init(struct client_groups *all);
void groups_writer_act(struct client_groups *all);
bool groups_writer_finished(const struct client_groups *all);

/* ---- groups_shifter.c ---- */

void groups_shifter_init(struct client_groups *all);
void groups_shifter_act(struct client_groups *all);

/* ---- groups_queue.c ---- */

void queue_consumers_init(struct client_groups *all);
void queue_consumer_act(struct groups_member *member);
bool queue_consumer_is_busy(const struct groups_member *member);
/* The member's process has ended: its connections close. */
void queue_consumer_end(struct groups_member *member);

/* ---- groups_records.c ---- */

enum transaction_fate { FATE_OPEN, FATE_COMMIT_SENT, FATE_COMMITTED, FATE_ABORTED };
enum ack_type { ACK_GAP, ACK_ACCEPT, ACK_RELEASE, ACK_REJECT, ACK_RENEW };

/* One offset of an answer's AcquiredRecords. */
struct delivery {
    int unit;
    int64_t offset;
    int32_t count;
    uint64_t reign; /* Names one leadership on one node; 0: it changed during the request. */
    int64_t acknowledged_ms; /* When its last acknowledgement was sent. */
    struct groups_moment asked;
    uint32_t unanswered;  /* From records_fetch_begins. */
    bool is_record;       /* Otherwise a control record or a hole. */
    bool is_damaged;      /* The record's batch may have rotted. */
    uint32_t transaction; /* 0: none. */
};

void records_init(struct client_groups *all);
void records_done(struct client_groups *all);
/* Returns the number of a new transaction. */
uint32_t records_begin(struct client_groups *all);
void records_set_fate(struct client_groups *all, uint32_t transaction, enum transaction_fate fate);
void records_written(struct client_groups *all, int unit, int64_t offset, uint32_t transaction);
/* A fetch without an answer may have acquired any record. Returns how many such have ended before
 * this one. */
uint32_t records_fetch_begins(struct client_groups *all, int unit);
void records_fetch_answered(struct client_groups *all, uint32_t units);
void records_delivered(struct client_groups *all, const struct delivery *delivery);
void records_acknowledging(struct client_groups *all, const struct delivery *delivery,
                           enum ack_type type);
/* `error`: NONE, INVALID_RECORD_STATE, or any other when the outcome is unknown. */
void records_acknowledged(struct client_groups *all, const struct delivery *delivery,
                          enum ack_type type, enum error error);
/* The group is said to have finished with every record below `start_offset`. */
void records_passed(struct client_groups *all, int unit, int64_t start_offset);
/* Returns an offset below which the unit's records may be deleted from now on. */
int64_t records_trim(struct client_groups *all, int unit);
void records_dead_letter(struct client_groups *all, int unit, int64_t offset);
/* NULL: every record is accounted for. Otherwise what is missing. */
const char *records_unfinished(struct client_groups *all);

#endif
