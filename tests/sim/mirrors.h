/* SPDX-License-Identifier: Apache-2.0 */
/* Two clusters on one clock, in seeds from CLUSTER_MIRROR_SEEDS on. A run is a script: each call
 * lets both run until it has its answer, and faults strike meanwhile.
 *
 *   producers, groups --> source <-- a third network -- target <-- the operator's Mirror requests
 *                           '--> ledger: each offset of each side <--'
 *
 * Each record has a serial number in its value, so it is recognised wherever it lies. */
#ifndef TESTS_SIM_MIRRORS_H
#define TESTS_SIM_MIRRORS_H

#include "base/text.h"
#include "catalog/mirroring.h"
#include "sim/cluster_call.h"
#include "sim/cluster_mirrors.h"

#define MIRRORING_SITUATIONS(X)                                                                    \
    X(MET_HIGH_EPOCH, "a batch was copied that the source wrote after an election")                \
    X(MET_ABORTED, "an aborted record was copied")                                                 \
    X(MET_GAP, "compaction had left a gap in the copy")                                            \
    X(MET_TRIMMED, "the copy began behind deleted records")                                        \
    X(MET_ADDED, "a partition was added to a mirrored topic")                                      \
    X(MET_FILE_CHANGED, "a client file changed while it was in use")                               \
    X(MET_WRONG_CLUSTER, "a client file named the wrong cluster")                                  \
    X(MET_CLEAN_STOP, "a node stopped cleanly while it was connected to the source")               \
    X(MET_NO_MEMORY, "an allocation was refused")                                                  \
    X(MET_LOST_DISK, "a node of the target lost its disk")                                         \
    X(MET_PAUSE, "a mirror was paused")                                                            \
    X(MET_LOOP, "a mirror of the mirror was ordered on the source")                                \
    X(MET_PRODUCER_REFUSED, "a mirror refused a producer")                                         \
    X(MET_WRITTEN, "a switch was refused because the source was written")                          \
    X(MET_OPEN, "a switch was refused because of an open transaction")                             \
    X(MET_MEMBER, "a switch was refused because a group had a member")                             \
    X(MET_PART, "some topics were switched before the others")                                     \
    X(MET_SWITCH_CRASH, "a node of the target went down during a switch")                          \
    X(MET_EAGER, "a producer got in before the switch was answered")                               \
    X(MET_TORN, "a switch without the source aborted a transaction")                               \
    X(MET_LATE_WRITE, "a late write was reported")                                                 \
    X(MET_LOSS, "a partition stopped because its source lacked records")                           \
    X(MET_LOSS_COVERED, "that source had other records at all of those offsets")                   \
    X(MET_SET_ASIDE, "a rewind set a record aside")                                                \
    X(MET_ANEW, "the source made a topic anew")                                                    \
    X(MET_COMPACTED_FORK, "a compacted partition was rewound")                                     \
    X(MET_MARKER_LOST, "a partition stopped because its source had compacted a marker away")       \
    X(MET_UNCOMMITTED, "a switch was refused because the source had not committed a record")       \
    X(MET_OLD_DISK, "a node of the target went back to a disk from before a rewind")               \
    X(MET_UNCLEAN_SOURCE, "an unclean election cut a log of the source")                           \
    X(MET_UNCLEAN_COPY, "an unclean election hit a copy")                                          \
    X(MET_UNCLEAN_SEAL, "an unclean election cut a log below its seal")                            \
    X(MET_DRILL, "a mirror adopted a topic after a drill")                                         \
    X(MET_WORK_REPEATED, "a switch without the source gave a group an older position")             \
    X(MET_PUT_BACK, "a record that was set aside was put back")                                    \
    X(MET_PUT_BACK_WHOLE, "a transaction that a switch had torn was put back")                     \
    X(MET_BACK, "the applications went back to the first cluster")

#define X(name, text) name,
enum mirroring_situation { MIRRORING_SITUATIONS(X) MIRRORING_SITUATION_COUNT };
#undef X

enum {
    SIDES = 2,
    SIDE_NODES = 3,
    SIDE_TRANSACTORS = 2,
    MIRRORING_OFFSETS = 4096,
    MIRRORING_RECORDS = 16384,
    MIRRORING_KEYS = 12,
    MIRRORING_CALL_MS = 1000,
};

/* EVENTS_2 and NEWCOMER are made while the mirror runs. IDLE is not written before a switch. */
enum { EVENTS_0, EVENTS_1, EVENTS_2, TABLE, TRIMMED, NEWCOMER, IDLE, MIRRORING_LOGS };
enum { ALL_LOGS = (1 << MIRRORING_LOGS) - 1, POSITION_UNREAD = -2 };
enum mirroring_group { READERS, QUEUE, MIRRORING_GROUPS };

struct mirroring_record {
    int64_t offset;          /* -1: it was never acknowledged or seen. */
    const struct side *side; /* It was written there. */
    int64_t timestamp;
    uint64_t hash;        /* As in its cell. */
    uint32_t transaction; /* 0: none. */
    enum { WRITE_UNKNOWN, WRITE_COMMITTED, WRITE_ABORTED } fate;
    uint8_t key;
    uint8_t log;
    uint32_t done_tick; /* Its write or its commit was acknowledged then. 0: it was not. */
};

/* The content of one offset. All zero: a gap, or not known. */
struct cell {
    uint64_t hash;   /* It covers the whole batch, but only the record in a compacted log. */
    uint32_t serial; /* 0: a marker. */
    int32_t leader_epoch;
    bool is_hidden; /* From readers of committed records. Only a view has it. */
    int64_t producer_id;
};

/* A group has stored an offset in this range. -1: no offset. */
struct position {
    int64_t min, max;
};

/* One partition on one side. */
struct side_log {
    struct side *side;
    int index;
    const char *topic;
    int32_t partition;
    /* ABSENT: clients do not use it. OPENING: a switch was ordered. */
    enum { ABSENT, CLOSED, OPENING, OPEN } state;

    struct cell cells[MIRRORING_OFFSETS]; /* All that was acknowledged or seen committed. */
    int64_t end;                          /* Behind the last of them. */
    int64_t deleted_to;                   /* No order has deleted records from here on. */
    int64_t purged_to;                    /* The same for its own clients, since its last switch. */
    int64_t shared_end;                   /* The last switch has sealed the copy here. */
    int64_t start;                        /* In the last view. */
    bool is_unchecked;                    /* It may lose records now. */
    struct {
        uint32_t life;
        int64_t offset;
    } checked[SIDE_NODES];

    int32_t sequence; /* The idempotent producer repeats its batch until that is acknowledged. */
    uint32_t unanswered, unanswered_count;
    int16_t producer_epoch; /* It rises when the log has lost that producer's records. */
    struct position positions[MIRRORING_GROUPS];
    uint32_t passed_ticks[MIRRORING_GROUPS][MIRRORING_OFFSETS]; /* A store first reached it then. */
    int64_t inherited[MIRRORING_GROUPS]; /* The first position that was read after a switch. */
    uint32_t rewinds;                    /* In the current switch_rewind. */
};

struct transactor {
    int64_t producer_id;
    int16_t epoch;
    int32_t sequences[MIRRORING_LOGS];
    uint32_t transaction;
    enum { UNUSED, IN_DOUBT, READY, WRITING } state;
};

struct side {
    struct mirroring *all;
    struct cluster *cluster;
    struct side *other;
    struct client_call call;
    enum call_channel order_lane;
    struct side_log logs[MIRRORING_LOGS];
    struct transactor transactors[SIDE_TRANSACTORS];
    bool is_away;                /* Nobody starts its nodes. */
    struct cluster_node *absent; /* The same for one node; NULL: none. */
};

/* A Mirror request. It is repeated until it has a final answer. */
struct order {
    const char *verb;
    const char *topics; /* These three may be NULL. */
    const char *rate;
    const char *accept;
    bool is_without_source;
    int32_t timeout_ms;

    struct client_call call;
    int64_t id, next_ms;
    enum error error;
    char text[2048];
};

struct mirroring {
    struct random random;
    struct side sides[SIDES];
    struct side *source, *target;
    struct mirroring_links *links;
    struct mirroring_record records[MIRRORING_RECORDS]; /* By serial, from 1. */
    uint32_t record_count, transaction_count;
    int64_t order_count;
    uint32_t tick; /* It orders the applications' writes and stores. */
    bool writes_one_key;
    bool is_thin; /* A partition has two replicas, and one may be in sync alone. */

    int64_t fault_gap_ms; /* The longest time between two faults. 0: it is calm. */
    int64_t fault_ms;
    bool refuses_memory;
    struct cluster_node *short_node; /* One of its allocations is about to be refused. */
    long short_countdown;
};

#define logs_for_each(log, side)                                                                   \
    for (struct side_log *log = (side)->logs; log < (side)->logs + MIRRORING_LOGS; log++)

static inline struct side_log *twin_of(const struct side_log *log)
{
    return &log->side->other->logs[log->index];
}

static inline bool one_in(struct mirroring *all, uint64_t count)
{
    return random_chance(&all->random, 1, count);
}

static inline int64_t mirroring_now_ms(const struct mirroring *all)
{
    return cluster_now_ms(all->source->cluster);
}

/* ---- mirrors.c: time, faults and calls ---- */

void mirroring_met(enum mirroring_situation situation, bool is_met);
void mirroring_pass(struct mirroring *all, int64_t ms);
/* One turn of a wait that began at `since_ms`. A long wait ends the faults, and then fails. */
void side_wait(struct side *side, int64_t since_ms, const char *otherwise);
#define SIDE_AWAIT(side, condition, otherwise)                                                     \
    for (int64_t since_ms = mirroring_now_ms((side)->all); !(condition);)                          \
    side_wait(side, since_ms, otherwise)
void mirroring_storm(struct mirroring *all, int64_t gap_ms);
/* Ends the faults, and waits until all replicas are in sync. */
void mirroring_calm(struct mirroring *all);
/* In some storms the node is soon refused an allocation. */
void mirroring_shortage(struct cluster_node *node, uint64_t rarity);
/* Waits for one that serves. */
struct cluster_node *side_controller(struct side *side);

/* The call fails if `node_id` is -1. */
void *side_open(struct side *side, int16_t key, int16_t version, int32_t node_id);
/* Makes an array of a request with one zeroed element, and returns that. */
#define SIDE_ONE(side, array)                                                                      \
    (array##_count = 1, (array) = client_call_take(&(side)->call, sizeof *(array)))
/* The response, which holds until the side's next call; NULL: there is none. */
const void *side_call(struct side *side);
int32_t side_leader(const struct side_log *log);
int32_t side_coordinator(struct side *side, const char *key, bool is_transaction);

/* ---- mirrors_links.c ---- */

struct mirroring_links *links_new(struct mirroring *all);
void links_free(struct mirroring_links *links);
struct simulated_executor *links_events(struct mirroring_links *links);
/* Call it when a node may have been paused, or may go on. */
void links_follow_pauses(struct mirroring_links *links);
void links_disturb(struct mirroring_links *links);
void links_cut(struct mirroring_links *links);
void links_heal(struct mirroring_links *links);

/* ---- mirrors_writes.c: a function that returns bool is one attempt ---- */

bool side_create(struct side_log *log);
bool side_delete(struct side_log *log);
bool side_trim(struct side_log *log);
bool side_set(struct side_log *log, const char *key, const char *value);
bool side_write(struct side_log *log);
/* With acks=1. */
bool side_write_hastily(struct side_log *log);
/* Fails if the mirror takes the record. */
void side_intrude(struct side_log *log);
bool side_transact(struct side_log *log, int number);
bool side_transaction_decide(struct side *side, int number, bool commits);
/* The same, with any outcome. */
bool side_transaction_end(struct side *side, int number);
/* The side's producers know nothing of their past. */
void side_producers_restart(struct side *side);

/* ---- mirrors_groups.c: as above ---- */

extern const char *const mirroring_group_names[MIRRORING_GROUPS];
/* Checks the stored position, and stores a later one. */
bool side_consume(struct side_log *log, enum mirroring_group group);
bool side_position_check(struct side_log *log, enum mirroring_group group);
bool side_position_fetch(struct side_log *log, enum mirroring_group group, int64_t *ret_offset);
bool side_member(struct side *side, enum mirroring_group group, bool joins);
/* After a switch without the source and ledger_compare_sealed. */
void side_work_judge(struct side *side);

/* ---- mirrors_ledger.c ---- */

void ledger_fail(const struct side_log *log, int64_t offset, const char *text)
    __attribute__((noreturn));
void ledger_note(struct side_log *log, int64_t offset, struct cell cell);
void ledger_forget(struct side_log *log, int64_t from_offset);
/* Compares the committed batches of each replica with the ledger. */
void ledger_look(struct side *side);
/* Reads the log as a consumer, who must get all that the ledger has. Waits until no transaction is
 * open, if the log is OPEN. */
void ledger_verify(struct side_log *log);
/* How a reader of committed records meets one. UNSTABLE: its transaction may not have ended. */
enum sight { SIGHT_NONE, SIGHT_SHOWN, SIGHT_UNSTABLE };
/* Notes the log's content without judging it. It sets the sight of each serial, and adds the
 * batches; both may be NULL. */
void ledger_read(struct side_log *log, enum sight *sights, struct text *batches);
/* Waits until the mirror equals its source, which is quiet. */
void ledger_await_copy(struct side_log *log);
/* Compares a sealed log with its source. After an exact switch that has no further record. */
void ledger_compare_sealed(struct side_log *log, int64_t end, bool is_exact);
/* The first offset at which the twin lacks the log's content; -1: there is none. */
int64_t ledger_parting(const struct side_log *log);
/* Fails unless a disk has set aside the log's records from the offset on. */
void ledger_expect_set_aside(const struct side_log *log, int64_t from_offset);

/* ---- mirrors_operator.c ---- */

void order_begin(struct side *side, struct order *order);
bool order_is_answered(struct order *order);
bool order_try(struct side *side, struct order *order);
/* Gives the order until it succeeds. */
void order_give(struct side *side, struct order order);
/* These two ask the controller's catalog. */
struct mirrored_partition side_note(const struct side_log *log);
bool side_is_closed(const struct side_log *log);
/* Whether every node's summary of the mirror passes the test. */
struct mirror_summary;
bool side_reports(struct side *side, bool (*holds)(const struct mirror_summary *summary));

/* ---- mirrors_script.c ---- */

bool mirroring_needs_thin(uint64_t seed);
/* Returns the name of the ending. */
const char *mirroring_play(struct mirroring *all);

#endif
