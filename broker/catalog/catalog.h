/* SPDX-License-Identifier: Apache-2.0 */
/* The metadata image of the cluster: topics, partitions, nodes, configurations, producer id blocks,
 * features.
 *
 *   handler -> catalog_propose(command) -> engine (Raft log) -> catalog_apply on every node ->
 * watchers
 *
 * apply is pure: the same commands in the same order give the same image and the same image hash on
 * every node (invariants 20, 21). A command is checked against the state at its log position, never
 * against the proposer's view, and its outcome is the proposer's answer. Inside the monitor. */
#ifndef BROKER_CATALOG_CATALOG_H
#define BROKER_CATALOG_CATALOG_H

#include "base/executor.h"
#include "base/topic_name.h"
#include "base/uuid.h"
#include "config/config.h"

enum {
    CATALOG_REPLICAS_MAX = 32,
    CATALOG_LISTENERS_MAX = 16,
    CATALOG_COMMAND_PARTITIONS_MAX =
        10000, /* Made by one command (Kafka's
                  ReplicationControlManager.MAX_PARTITIONS_PER_BATCH). */
    CATALOG_TOPIC_PARTITIONS_MAX = 100000
};

/* One partition as the quorum agreed it. Arrays are of node ids. */
struct catalog_partition {
    int32_t index;
    int32_t leader; /* -1: none. */
    int32_t leader_epoch;
    int32_t partition_epoch;
    bool recovering; /* Its leader may miss committed records: an unclean election (KIP-704). */
    bool placed;     /* By an operator: balancing leaves its replicas where they are. */
    /* These two since CATALOG_LEVEL_RECOVERY. A leader that is elected from outside the ISR may run
     * on a restored disk. It serves no client until the other replicas have compared their logs. */
    bool comparing;
    int32_t doubted_epoch; /* The leader epoch that began with the last such election; 0: none. */
    int32_t setback_epoch; /* The same for setback.h. Since CATALOG_LEVEL_SETBACKS. */
    uint32_t replica_count, isr_count, elr_count, adding_count, removing_count;
    int32_t replicas[CATALOG_REPLICAS_MAX];
    int32_t isr[CATALOG_REPLICAS_MAX];
    int32_t elr[CATALOG_REPLICAS_MAX];
    int32_t adding[CATALOG_REPLICAS_MAX];
    int32_t removing[CATALOG_REPLICAS_MAX];
};

struct catalog_topic {
    const char *name;
    struct uuid id;
    bool internal;
    int64_t created_ms; /* Wall clock of the proposer. */
    uint32_t partition_count;
    const struct config_set *config; /* The topic's own values; NULL: none. */
    /* What its files are named after, on every node: the name it was made with. Another one when a
     * topic in the trash had files of that name already. */
    const char *directory;
    int64_t deleted_ms;     /* It lies in the trash since then; 0: it does not. */
    const char *deleted_by; /* "" while it does not. */
};

/* Where clients that use this listener reach a node (advertised.listeners). */
struct catalog_listener {
    char name[64];
    char host[256];
    int32_t port;
};

struct catalog_node {
    int32_t id;
    int64_t epoch;  /* Log index of its registration. */
    char host[256]; /* Of the listener for other nodes (inter.broker.listener.name). */
    int32_t port;
    char rack[64]; /* "" : none. */
    bool fenced;
    bool draining;      /* The operator wants it empty: it gets no replicas, and leads last. */
    bool shutting_down; /* Until it registers again: leads nothing another can. */
    bool sync_default;  /* Its own topicfs.durability is fsync. */
    struct uuid incarnation_id;
    struct uuid directory_id;
    int64_t registered_ms;
    /* The newest registration that its disk is known to hold; 0: none is known. Since
     * CATALOG_LEVEL_RECOVERY. */
    int64_t stored_epoch;
    uint32_t listener_count; /* 0: not told yet, or the node is of an older release. */
    struct catalog_listener listeners[CATALOG_LISTENERS_MAX];
};

static inline bool catalog_node_has_stopped(const struct catalog_node *node)
{
    return node->fenced && node->shutting_down;
}

/* What a configuration is kept for. From ACL on they are since CATALOG_LEVEL_SECURITY: their pairs
 * are data and not keys of the configuration table, and broker/secure says how they read. */
enum catalog_resource {
    CATALOG_RESOURCE_TOPIC = 2,
    CATALOG_RESOURCE_NODE = 4,
    CATALOG_RESOURCE_GROUP = 32,
    CATALOG_RESOURCE_ACL = 64, /* A resource pattern and the rules on it. */
    CATALOG_RESOURCE_USER,     /* A user and his credentials. */
    CATALOG_RESOURCE_QUOTA,    /* An entity and its client quotas. */
    CATALOG_RESOURCE_NOTE      /* notes.h. CONFIG_SET refuses it. */
};

struct catalog;

enum error catalog_new(struct executor *executor, struct catalog **ret_catalog);
void catalog_free(struct catalog *catalog);

/* ---- reading the image; pointers are valid until the next apply ---- */

/* Whatever finds, counts or lists "topics" leaves out those in the trash. */

const struct catalog_topic *catalog_topic_find(const struct catalog *catalog, struct slice name);
const struct catalog_topic *catalog_topic_find_id(const struct catalog *catalog,
                                                  const struct uuid *id);
/* Fills *ret from the compact in-memory form; false when there is no such partition. */
bool catalog_partition_find(const struct catalog *catalog, const struct catalog_topic *topic,
                            int32_t index, struct catalog_partition *ret_partition);
/* Whether another node than `node_id` is up and has every committed record of the partition: what a
 * REPLICA_YIELD of that node asks for. */
bool catalog_partition_is_held_without(const struct catalog *catalog,
                                       const struct catalog_partition *partition, int32_t node_id);
/* How many of its replicas min.insync.replicas does not ask for: those that a reassignment adds,
 * or nothing could be written until they are copied. None while replicas outside the ISR are
 * eligible to lead: the high watermark must not leave them behind. */
uint32_t catalog_partition_arriving(const struct catalog_partition *partition);
/* The first topic whose name is > `name` in byte order (null slice: the first), NULL at the end:
 * for resumable listings. */
const struct catalog_topic *catalog_topic_next(const struct catalog *catalog, struct slice name);
uint32_t catalog_topic_count(const struct catalog *catalog);
/* Rises when a topic is made, grown, deleted or restored, at a setback, and at some other changes
 * of topics. Each node counts for itself, from 1. */
uint64_t catalog_topics_version(const struct catalog *catalog);

/* The trash: deleted topics that can be brought back. They have a name that no client can use,
 * "orders@2026-08-23T10:11:12Z"; all else they keep, and their replicas are looked after as those
 * of any topic. For whoever does that: */
const struct catalog_topic *catalog_held_find_id(const struct catalog *catalog,
                                                 const struct uuid *id);
/* By the name of its files. */
const struct catalog_topic *catalog_held_find_directory(const struct catalog *catalog,
                                                        struct slice directory);
/* Only those in the trash: by the name they have there. */
const struct catalog_topic *catalog_trash_find(const struct catalog *catalog, struct slice name);
/* The last one deleted that was called `name`. NULL: there is none. */
const struct catalog_topic *catalog_trash_former(const struct catalog *catalog, struct slice name);
uint32_t catalog_trash_count(const struct catalog *catalog);
uint32_t catalog_trash_partition_count(const struct catalog *catalog);

uint32_t catalog_partition_count(const struct catalog *catalog);
/* All that are registered, fenced ones too: as many as catalog_for_nodes goes through. */
uint32_t catalog_node_count(const struct catalog *catalog);
const struct catalog_node *catalog_node_find(const struct catalog *catalog, int32_t id);
/* By its name, as Kafka has them in upper case; NULL: the node has none of that name. */
const struct catalog_listener *catalog_listener_find(const struct catalog_node *node,
                                                     const char *name);

/* The steps of the loops below. Each gives the next item from place *at on, and NULL at the end. */
const struct catalog_node *catalog_node_step(const struct catalog *catalog, uint32_t *at);
const struct catalog_topic *catalog_topic_step(const struct catalog *catalog, uint32_t *at);
const struct catalog_topic *catalog_held_step(const struct catalog *catalog, uint32_t *at);
const struct catalog_topic *catalog_trash_step(const struct catalog *catalog, uint32_t *at);

/* The outer loop runs once, to declare the place. */
#define CATALOG_FOR(type, item, step, catalog)                                                     \
    for (uint32_t item##_at = 0, item##_once = 1; item##_once; item##_once = 0)                    \
        for (const struct type *item; (item = step(catalog, &item##_at)) != NULL;)

/* These loops declare their item. The body must not change the catalog, and must not await.
 * Nodes come in the order of their ids, with the fenced ones. Topics come in name order: those
 * outside the trash, all that are held, or those in the trash. */
#define catalog_for_nodes(node, catalog) CATALOG_FOR(catalog_node, node, catalog_node_step, catalog)
#define catalog_for_topics(topic, catalog)                                                         \
    CATALOG_FOR(catalog_topic, topic, catalog_topic_step, catalog)
#define catalog_for_held(topic, catalog)                                                           \
    CATALOG_FOR(catalog_topic, topic, catalog_held_step, catalog)
#define catalog_for_trash(topic, catalog)                                                          \
    CATALOG_FOR(catalog_topic, topic, catalog_trash_step, catalog)

/* The dynamic node configuration; node_id -1 is the cluster-wide default. NULL: none set. */
const struct config_set *catalog_node_config(const struct catalog *catalog, int32_t node_id);
/* What CONFIG_SET has kept for a resource that is neither a topic nor a node. NULL: nothing. */
const struct config_set *catalog_resource_config(const struct catalog *catalog,
                                                 enum catalog_resource resource, struct slice name);
/* In name order: the resources of that kind that have something kept. */
void catalog_resource_each(const struct catalog *catalog, enum catalog_resource resource,
                           void (*each)(void *context, struct slice name,
                                        const struct config_set *kept),
                           void *context);
/* The same for the first `most` of them. */
void catalog_resource_first(
    const struct catalog *catalog, enum catalog_resource resource, uint32_t most,
    void (*each)(void *context, struct slice name, const struct config_set *kept), void *context);
/* Every id below it has been given to a node at some time and is never given again. */
int32_t catalog_node_id_next(const struct catalog *catalog);
/* In place of a stored registration: the node has set its logs aside. */
enum { CATALOG_STORED_SET_ASIDE = -2 };
/* Whether a disk that holds the registration `stored_epoch` is an old copy of this node's disk. */
bool catalog_disk_is_old(const struct catalog_node *known, int64_t stored_epoch);
/* 0: not set. */
int16_t catalog_feature_level(const struct catalog *catalog, struct slice feature);
/* The metadata level of the cluster: the level of the feature catalog_level_feature, which the
 * controller raises once every node supports it. A command or field that is new in a level may be
 * proposed from then on. */
enum catalog_level {
    CATALOG_LEVEL_LISTENERS = 1, /* NODE_LISTENERS. */
    CATALOG_LEVEL_PLACED,        /* What an operator placed is marked. */
    CATALOG_LEVEL_GROUPS,        /* Groups come to where Kafka has them: catalog_group_places. */
    CATALOG_LEVEL_TRANSACTIONS,  /* Every node knows of aborted and of open transactions. */
    CATALOG_LEVEL_SECURITY,      /* Access rules, users and quotas are kept. */
    CATALOG_LEVEL_TRASH,         /* Deleted topics may lie in the trash. */
    CATALOG_LEVEL_RECOVERY,      /* Nodes notice restored disks and recovered clusters. */
    CATALOG_LEVEL_GROUP_TYPES,   /* Every node reads consumer, share and streams groups. */
    CATALOG_LEVEL_BACKUP,        /* Notes are kept, and every node takes part in a backup. */
    CATALOG_LEVEL_SETBACKS,      /* Every node handles logs that have lost records. */
    CATALOG_LEVEL_MIRRORS,       /* Every node refuses the producers of a mirrored topic. */
    CATALOG_LEVEL_SET_ASIDE,     /* Set-aside data is listed, doubts count; ISR_CHANGES. */
    CATALOG_LEVEL_KAFKA_4_4,     /* Every node follows access rules for ranges and for groups. */
    CATALOG_LEVEL_NEWEST = CATALOG_LEVEL_KAFKA_4_4
};
extern const char catalog_level_feature[];
int16_t catalog_level(const struct catalog *catalog);

/* By which rule groups belong to partitions of __consumer_offsets (group/group.h). Raising the
 * level to CATALOG_LEVEL_GROUPS decides it: where that topic is there by then, groups have to move.
 */
enum catalog_group_places { CATALOG_GROUPS_OLD, CATALOG_GROUPS_MOVING, CATALOG_GROUPS_AS_KAFKA };
enum catalog_group_places catalog_group_places(const struct catalog *catalog);
/* The name of a feature that is set for a partition which has taken over its groups. When all have
 * theirs, groups are as Kafka has them and the notes are removed. */
enum { CATALOG_GROUPS_NOTE_BYTES = 32 };
struct slice catalog_groups_note(int32_t partition, char name[CATALOG_GROUPS_NOTE_BYTES]);
struct uuid catalog_cluster_id(const struct catalog *catalog);
int64_t catalog_applied_index(const struct catalog *catalog);
int32_t catalog_applied_term(const struct catalog *catalog);
/* Of the whole image (not of the applied index, nor of remembered outcomes): two images that read
 * the same have the same, however they came about. */
uint64_t catalog_hash(const struct catalog *catalog);

/* The topic whose name collides with `name`, which itself need not exist; NULL: none. */
const struct catalog_topic *catalog_topic_colliding(const struct catalog *catalog,
                                                    struct slice name);

/* ---- commands ---- */

/* Whatever a command does to nodes, the leaders and in-sync replicas of every partition concerned
 * follow in the same apply (election.h). */
enum catalog_command_kind {
    /* cluster id; only on an empty image. INCONSISTENT_CLUSTER_ID. */
    CATALOG_CLUSTER_INIT = 1,
    /* node (fenced as given), clean: gives a new epoch, the outcome's index. Not clean, its in-sync
     * places are lost where records count before they are synced; with another directory (or an id
     * not registered before) all of them are (invariant 14). node.stored_epoch is the registration
     * that its disk holds (-1: none; 0: not told; or CATALOG_STORED_SET_ASIDE): a disk that is
     * older than the known one loses all of them too. */
    CATALOG_NODE_REGISTER,
    /* node_id, node_epoch (0: any), fenced. BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH. */
    CATALOG_NODE_FENCE,
    /* node_id. BROKER_ID_NOT_REGISTERED. Replicas keep naming it. */
    CATALOG_NODE_UNREGISTER,
    /* topic_name, topic_id, assignments, config pairs. TOPIC_ALREADY_EXISTS. */
    CATALOG_TOPIC_CREATE,
    /* topic_id, also of one in the trash: for good. UNKNOWN_TOPIC_ID. */
    CATALOG_TOPIC_DELETE,
    /* topic_id, expected_count (compare), assignments. INVALID_PARTITIONS. */
    CATALOG_PARTITIONS_ADD,
    /* 8 was used by a release that never proposed it. */
    /* resource, pairs; a null value removes. */
    CATALOG_CONFIG_SET = 9,
    /* Takes the next block of CATALOG_PRODUCER_ID_BLOCK ids for node_id. */
    CATALOG_PRODUCER_IDS,
    /* Feature name and level; 0 removes. */
    CATALOG_FEATURE_SET,
    /* node_id, node_epoch (0: any): it is about to stop. As NODE_FENCE. */
    CATALOG_NODE_SHUTDOWN,
    /* node_id, draining. BROKER_ID_NOT_REGISTERED. */
    CATALOG_NODE_DRAIN,
    /* topic_id, node_id (the leader that asks), partition {index, leader_epoch, partition_epoch,
     * isr, recovering}, isr_epochs: Kafka's AlterPartition (invariants 11, 13, 17).
     * UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION; NOT_CONTROLLER: epochs newer than the image's;
     * FENCED_LEADER_EPOCH; INVALID_UPDATE_VERSION: another partition epoch; INELIGIBLE_REPLICA;
     * INVALID_REQUEST. With NONE the partition is as the image then says: perhaps under another
     * leader. */
    CATALOG_ISR_CHANGE,
    /* partitions (none: every partition), unclean: a preferred leader, or any, for each. Those that
     * are not there are passed over; what came of it the image says. */
    CATALOG_ELECT_LEADERS,
    /* topic_id, partition.index, assignments: one, the target; none: cancel. UNKNOWN_TOPIC_ID,
     * UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT, NO_REASSIGNMENT_IN_PROGRESS. */
    CATALOG_REASSIGN,
    /* The outcome says which id: for a node that joins. */
    CATALOG_NODE_ID_TAKE,
    /* topic_id, partition.index, node_id, node_epoch, clean: the replica cannot keep its promise
     * and gives up its place, which another takes that is in sync or eligible and up. Not clean:
     * its records are damaged, it is not eligible either, and no vote of it from before counts (a
     * new leader epoch). INELIGIBLE_REPLICA: nobody else could; nothing changed. UNKNOWN_TOPIC_ID,
     * UNKNOWN_TOPIC_OR_PARTITION, BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH, INVALID_REQUEST. */
    CATALOG_REPLICA_YIELD,
    /* node_id, node_epoch, node.listeners: replaces what the node said before; a registration
     * forgets them. BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH, INVALID_REQUEST. Since
     * CATALOG_LEVEL_LISTENERS. */
    CATALOG_NODE_LISTENERS,
    /* topic_id, deleted_by: into the trash. UNKNOWN_TOPIC_ID, INVALID_REQUEST: an internal topic.
     * Since CATALOG_LEVEL_TRASH, as the next. */
    CATALOG_TOPIC_TRASH,
    /* topic_id, topic_name: out of the trash, under this name. UNKNOWN_TOPIC_ID,
     * TOPIC_ALREADY_EXISTS, INVALID_TOPIC. */
    CATALOG_TOPIC_RESTORE,
    /* node_id, node_epoch: the node's disk holds this registration. BROKER_ID_NOT_REGISTERED,
     * STALE_BROKER_EPOCH. Since CATALOG_LEVEL_RECOVERY, as the next. */
    CATALOG_NODE_STORED,
    /* topic_id, partition {index, partition_epoch}, node_id, node_epoch, clean: the replica's log
     * goes further than that of the leader, which is still comparing, so the replica leads instead.
     * Not clean: the leader lacks committed records and is not eligible any more.
     * INVALID_UPDATE_VERSION: another partition epoch. INELIGIBLE_REPLICA: the node is not active.
     * Other errors as REPLICA_YIELD. */
    CATALOG_LEADER_CLAIM,
    /* topic_id, partition {index, leader_epoch}, node_id, node_epoch: the leader epoch becomes at
     * least this one, which the replica's log has from metadata that was set aside.
     * INVALID_REQUEST: the node is not fenced, or the epoch is too high. Other errors as
     * REPLICA_YIELD. */
    CATALOG_EPOCH_RAISE,
    /* See catalog_note_command. Since CATALOG_LEVEL_BACKUP. */
    CATALOG_NOTE_SET,
    /* node_id, isr_changes: an ISR_CHANGE for each. A change that would be refused is skipped, as
     * is a second one for the same partition; the image tells the results. INVALID_REQUEST: they
     * are not in catalog_partition_order. Since CATALOG_LEVEL_SET_ASIDE. */
    CATALOG_ISR_CHANGES
};

enum { CATALOG_PRODUCER_ID_BLOCK = 1000, CATALOG_DELETED_BY_BYTES_MAX = 255 };
#define CATALOG_DELETED_MS_MAX INT64_C(250000000000000) /* In the year 9892. */

struct catalog_pair {
    struct slice key;
    struct slice value; /* Null: remove. */
};

struct catalog_assignment {
    int32_t replicas[CATALOG_REPLICAS_MAX]; /* The first is the preferred leader; all start in the
                                               ISR. */
    uint32_t replica_count;
};

/* A partition by its topic's id. */
struct catalog_partition_name {
    struct uuid topic_id;
    int32_t index;
};

/* For qsort, on structs that begin with a catalog_partition_name. */
int catalog_partition_order(const void *a, const void *b);

enum { CATALOG_ISR_CHANGES_MAX = 512 }; /* In one command. */

struct catalog_isr_change {
    struct catalog_partition_name partition;
    int32_t leader_epoch, partition_epoch; /* As the leader knows them. */
    uint32_t isr_count;
    int32_t isr[CATALOG_REPLICAS_MAX];
    int64_t isr_epochs[CATALOG_REPLICAS_MAX]; /* The members' registrations. */
};

/* Slices and arrays are borrowed for the call that takes the command. */
struct catalog_command {
    enum catalog_command_kind kind;
    struct uuid id; /* Idempotence id: proposing the same again (unknown outcome) changes nothing
                       and answers the same. */
    struct uuid cluster_id;
    struct catalog_node node;
    int32_t node_id;
    int64_t node_epoch;
    bool fenced;
    bool clean;
    bool draining;
    bool unclean;
    bool placed; /* TOPIC_CREATE, PARTITIONS_ADD, REASSIGN: the assignments are an operator's. Since
                    CATALOG_LEVEL_PLACED. */
    struct slice topic_name;
    struct slice deleted_by; /* At most CATALOG_DELETED_BY_BYTES_MAX. */
    int64_t deleted_ms; /* TOPIC_DELETE: only if it lies in the trash since then; 0: wherever it
                           is. Since CATALOG_LEVEL_TRASH. */
    struct uuid topic_id;
    int32_t leader_epoch; /* TOPIC_CREATE: in which its partitions begin, where they hold records of
                             Apache Kafka's. Since CATALOG_LEVEL_SECURITY. */
    int64_t wall_clock_ms;
    uint32_t expected_count;
    const struct catalog_assignment *assignments;
    uint32_t assignment_count;
    struct catalog_partition partition;       /* ISR_CHANGE: the wanted in-sync replicas; the epochs
                                                 are those it changes. REASSIGN: the index. */
    int64_t isr_epochs[CATALOG_REPLICAS_MAX]; /* ISR_CHANGE: registrations of partition.isr. */
    const struct catalog_partition_name *partitions;
    uint32_t partition_count; /* At most CATALOG_COMMAND_PARTITIONS_MAX. */
    const struct catalog_isr_change *isr_changes;
    uint32_t isr_change_count;
    enum catalog_resource resource;
    struct slice
        resource_name; /* Node id as decimal text, "" for the default; topic or group name. */
    const struct catalog_pair *pairs;
    uint32_t pair_count;
    struct slice feature;
    int16_t feature_level;
    struct catalog_pair note;
    struct slice note_expected;
};

/* Makes the command the ISR_CHANGE for one change. Its id and node_id stay. */
void catalog_command_changes_isr(struct catalog_command *command,
                                 const struct catalog_isr_change *change);

/* Remembered for idempotence: the outcomes of the last so many commands. */
enum { CATALOG_OUTCOMES_KEPT = 1024 };

/* What applying a command gave, handed to its proposer. */
struct catalog_outcome {
    enum error error;
    int64_t index;             /* Log position. */
    int64_t producer_id_first; /* PRODUCER_IDS; -1 else. */
    int32_t node_id_taken;     /* NODE_ID_TAKE; -1 else. */
};

/* No command is larger: the engine's segments hold many. */
enum { CATALOG_COMMAND_BYTES_MAX = 1 << 20 };

/* Flat bytes, versioned. *ret_bytes is freed by the caller with memory_free. TOO_LARGE: more
 * partitions, replicas or bytes than a command may hold. */
enum error catalog_command_encode(const struct catalog_command *command, uint8_t **ret_bytes,
                                  size_t *ret_size);
/* Whether an encoded command makes partitions, which want space on the disks. */
bool catalog_command_makes_partitions(const uint8_t *bytes, size_t size);
/* Whether appends or a node's start wait for it. A node proposes few such commands at a time. */
bool catalog_command_is_urgent(const uint8_t *bytes, size_t size);

struct arena;
/* Bounds every count. Slices point into `bytes` or the arena; keys and values of pairs have a NUL
 * behind them. MALFORMED, UNSUPPORTED_VERSION. */
enum error catalog_command_decode(const uint8_t *bytes, size_t size, struct arena *arena,
                                  struct catalog_command *ret_command);

/* Applies one committed command; deterministic. `index` is above catalog_applied_index, which it
 * becomes. A command of a newer version is ERROR_UNSUPPORTED_VERSION. OUT_OF_MEMORY is no outcome:
 * nothing has changed, the applied index neither, and the caller must not go on to the next. */
struct catalog_outcome catalog_apply(struct catalog *catalog, int64_t index, int32_t term,
                                     const uint8_t *bytes, size_t size);

/* A command may change every partition. Its apply then calls `offer` between turns, which may leave
 * the monitor for a moment. Other threads may read, watch and propose then. They see each partition
 * before or after its change, in step with its watchers, and the applied index of before. */
struct catalog_pause {
    void (*offer)(struct catalog_pause *pause);
};

/* Set around an apply or a restore; NULL ends it. */
void catalog_set_pause(struct catalog *catalog, struct catalog_pause *pause);
/* Whether the image may hold a part of a command. */
bool catalog_is_paused(const struct catalog *catalog);

/* The outcome of a command that was sent before and came to `error` now, by what the image says. An
 * outcome is remembered for the next CATALOG_OUTCOMES_KEPT commands only; after that a topic that
 * the command itself has made "already exists", and one that it has deleted is unknown. */
enum error catalog_repeated_outcome(const struct catalog *catalog, const uint8_t *bytes,
                                    size_t size, enum error error);

/* The whole image as bytes, and back (replacing everything; watchers see the difference).
 * MALFORMED: damaged bytes; the image is then as before. */
enum error catalog_snapshot(const struct catalog *catalog, uint8_t **ret_bytes, size_t *ret_size);
enum error catalog_restore(struct catalog *catalog, const uint8_t *bytes, size_t size);

/* ---- watching: called inside apply, after the image changed; must not propose from inside ---- */

struct catalog_watcher {
    struct list link;
    void (*topic_changed)(
        struct catalog_watcher *,
        const struct catalog_topic *topic); /* Made, partitions added, leaders changed. */
    /* Of these partitions alone leaders or replicas changed, in any order, each once. NULL:
     * topic_changed comes instead. */
    void (*partitions_changed)(struct catalog_watcher *, const struct catalog_topic *topic,
                               const int32_t *indexes, uint32_t count);
    void (*topic_deleted)(struct catalog_watcher *,
                          const struct catalog_topic *topic); /* Still readable during the call. */
    /* Whether it hears of topics in the trash. If not, one that goes there is deleted for it, and
     * one that comes back has changed. */
    bool follows_trash;
    /* Into the trash, or out of it: by its new name, and the one before. With follows_trash. */
    void (*topic_renamed)(struct catalog_watcher *, const struct catalog_topic *topic,
                          struct slice former);
    void (*config_changed)(struct catalog_watcher *, enum catalog_resource, struct slice name);
    void (*nodes_changed)(struct catalog_watcher *);
    /* Last, after every applied command (also one that failed) and every restore. */
    void (*applied)(struct catalog_watcher *, int64_t index);
};

/* Any callback may be NULL. The watcher is the caller's; unwatch before it goes. */
void catalog_watch(struct catalog *catalog, struct catalog_watcher *watcher);
void catalog_unwatch(struct catalog *catalog, struct catalog_watcher *watcher);

/* ---- proposing: the seam to the engine ---- */

/* One command on its way through the quorum. Owned by the proposer until done (executor.h
 * contract). */
struct catalog_proposal {
    struct list link;
    struct task task;
    uint8_t *bytes; /* Encoded; owned by the proposal machinery. */
    size_t size;
    struct catalog_outcome outcome;
    void (*done)(struct catalog_proposal *proposal);
};

/* Implemented by replicate/engine, and by a queue of one in tests. `submit` takes proposal->bytes;
 * done comes with outcome.error NOT_CONTROLLER when this node does not lead, CLOSING at shutdown,
 * otherwise what apply said. */
struct catalog_proposer {
    void (*submit)(struct catalog_proposer *proposer, struct catalog_proposal *proposal);
};

void catalog_set_proposer(struct catalog *catalog, struct catalog_proposer *proposer);

/* For proposers: ends a proposal; frees its bytes and posts its `done`. */
void catalog_proposal_complete(struct catalog *catalog, struct catalog_proposal *proposal,
                               const struct catalog_outcome *outcome);

/* Encodes and submits; `done` (set by the caller first) comes exactly once, never from inside. A
 * command without an idempotence id gets a random one, without a wall clock the present. */
void catalog_propose(struct catalog *catalog, const struct catalog_command *command,
                     struct catalog_proposal *proposal);
/* The same by another proposer than the catalog's; NULL: NOT_CONTROLLER. */
void catalog_propose_through(struct catalog *catalog, struct catalog_proposer *proposer,
                             const struct catalog_command *command,
                             struct catalog_proposal *proposal);

#endif
