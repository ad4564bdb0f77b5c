/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated cluster: three to seven nodes made of the real core, libraft and wire code, on disks
 * that fail and a network that loses, with clients that follow their metadata.
 *
 *   clients --frames--> node: daemon/core, bootstrap, engine, libraft
 *      |                  |  ^ REPLICA_FETCH, PROPOSE, NODE_HEARTBEAT, Raft     faults: crashes,
 *      |                  v  |                                                   cuts, pauses, full
 *      '---> ledger      other nodes                                             and failing disks
 *         what was acknowledged, where; what was read
 *
 * Each node's memory is its own: no pointer crosses the network (process_memory.h). */
#ifndef TESTS_SIM_CLUSTER_H
#define TESTS_SIM_CLUSTER_H

#include "daemon/core.h"
#include "daemon/quorum_description.h"
#include "handle/nodes/membership.h"
#include "replicate/core/bootstrap.h"
#include "replicate/engine/engine_quorum.h"
#include "sim/simulated_bucket.h"
#include "sim/simulated_caller.h"
#include "sim/simulated_raft_io.h"
#include "sim/simulated_storage.h"

enum {
    CLUSTER_FOUNDERS = 7,
    CLUSTER_NODES = 9,   /* Addresses: those of founders first. */
    CLUSTER_JOINERS = 2, /* Of them, at most. */
    CLUSTER_PORT = 9092, /* At each. */
    CLUSTER_NODE_IDS = 256,
    CLUSTER_CLIENT = 14, /* The clients' number in the network. */
    CLUSTER_PARTITIONS = 3,
    CLUSTER_PRODUCERS = 4,
    CLUSTER_COMMITTERS = 3,
    CLUSTER_INDEXES = 1 << 16,
    CLUSTER_FAILOVER_SEEDS = 80000, /* Up to the next: cluster_failovers.c. */
    CLUSTER_FIXED_ID_SEEDS = 90000, /* Up to the next: a node keeps its id when its disk is lost. */
    CLUSTER_DISASTER_SEEDS = 100000,
    CLUSTER_BACKUP_SEEDS = 5000000, /* Up to the next: the cluster has a backup (backups.h). */
    CLUSTER_GROUP_SEEDS = 10000000, /* Up to the next: the clients are those of groups.h. */
    CLUSTER_DELAY_SEEDS = 20000000, /* Up to the next: the same, and the queue has a delay. */
    CLUSTER_MOUNT_SEEDS = 30000000, /* Up to the next: the clients are in the nodes (mounts.h). */
    CLUSTER_COMBINED_SEEDS = 40000000, /* Up to the next: disasters meet features (combined.h). */
    CLUSTER_MIRROR_SEEDS = 50000000,   /* From here on there are two clusters (mirrors.h). */
};

#define CLUSTER_MOUNTS_TOPIC "files"

struct backups;
struct client_call;
struct cluster;
struct combined;
struct create_topics_request_creatable_topic;
struct ledger;
struct client_producer;
struct client_reader;
struct client_admin;
struct client_committer;
struct client_group;
struct client_groups;
struct client_steward;
struct client_copies;
struct client_identities;
struct cluster_facts;
struct mounts;
struct record;

enum cluster_node_state { NODE_DOWN, NODE_FINDING, NODE_JOINING, NODE_STARTING, NODE_SERVING };

/* What runs at an address: over time several nodes, when disks are lost. */
struct cluster_node {
    struct cluster *cluster;
    uint32_t number; /* Of its address: "node<number>". */
    uint32_t life;   /* Counts the processes at this address. */
    char host[16];
    char rack[2]; /* "": none. */
    struct simulated_storage *disk;
    struct simulated_executor *events;
    struct simulated_bucket *bucket; /* NULL: there is no backup. */
    enum cluster_node_state state;
    bool dead, disk_is_full;
    int32_t fixed_id; /* The configured node.id; -1: none. */
    bool removed;     /* The cluster does not know it any more: it stays down. */
    bool disk_failed; /* It may have been: partitions may be offline. */
    bool spared;      /* It did, and is left as it is at the end. */
    bool sync_armed;  /* A sync of its disk is about to fail. */
    bool fresh;       /* Its disk holds no partition. */
    bool has_handed_over, has_closed_engine; /* In a clean stop. */
    bool given_up;               /* It has learnt that the cluster was recovered without it. */
    struct sightings *sightings; /* NULL but in seeds that lose a majority. */
    uint8_t lineage_bytes[LINEAGE_BYTES_MAX];
    struct founding founding;
    struct bootstrap *bootstrap;
    struct formation formation;
    uint64_t list_hash;
    struct log_directory *directory;
    struct config_set *config;
    struct catalog *catalog; /* NULL while it is down. */
    struct catalog_watcher watcher;
    struct engine *engine;
    struct engine_quorum quorum;
    struct quorum_description description;
    struct simulated_raft *raft;
    struct core core;
    struct catalog_listener listener;
    struct partition_reporter reporter;
    struct simulated_caller caller;
    struct simulated_served served;
    uint64_t limits_reported; /* Records at their delivery limit, in this life. */
    /* Of cluster_health.c: since when its health has been silent about refused writes; 0: not. */
    int64_t silent_since_ms[CLUSTER_PARTITIONS + 1];
};

struct cluster_faults {
    bool power_cuts, kills, pauses, cuts, failed_writes, failed_syncs, full_disks, slow_disks,
        clock_jumps, losses, reassignments, joins, drains, lost_disks, rot, moments;
};

/* Seeds from CLUSTER_DISASTER_SEEDS on add one of these to the other faults. */
enum cluster_disaster { DISASTER_NONE, DISASTER_OLD_DISK, DISASTER_MAJORITY, DISASTER_RACK };

/* The replica that has just cut its log (cluster_moments.c). */
struct cluster_truncated {
    struct cluster_node *node; /* NULL: none has. */
    int32_t partition;
};

/* Of cluster_moments.c: slots. */
struct cluster_moment {
    bool under_way, crashed;
    uint32_t leader, controller, outsider;
    int64_t end_ms;
};

/* Of cluster_old_disk.c. */
struct cluster_old_disk {
    struct simulated_storage *copy; /* NULL: none is taken. */
    uint32_t slot;
    struct uuid node_uuid; /* Of the node that it was taken from. */
    int64_t next_ms;
    bool may_fork;   /* The cluster may go on from the copy, and lose committed metadata. */
    bool is_healing; /* The node runs on the copy, and has not caught up yet. */
};

/* What cluster_health.c saw at its last look. */
struct cluster_health {
    int64_t term; /* Of the last controller. */
    int64_t high_watermarks[CLUSTER_PARTITIONS];
    int64_t patience_ms[CLUSTER_PARTITIONS + 1];
};

/* Of cluster_majority.c. */
struct cluster_majority {
    int64_t step;       /* From which on it strikes; 0: never again. */
    uint32_t lost;      /* Slots, a bit each, that still have the disk of a lost node. */
    bool holds_steward; /* During the strike. */
    bool is_unchecked;  /* From the recovery until the survivors have leaders. */
    /* Groups and transactions may have lost state: their members and the copiers have stopped. */
    bool gave_up_state;
};

/* What one replica's files hold of the clients' records. */
struct cluster_holding {
    int64_t known_end;  /* Behind the last one that was acknowledged or read at its offset. */
    int64_t differs_at; /* The first offset where another record was. */
    uint32_t next_number[CLUSTER_PRODUCERS];
};

/* Of cluster_racks.c. */
struct cluster_racks {
    const char *layout;  /* The rack of each slot, a letter each. */
    uint32_t node_count; /* That the cluster grows to. */
    int64_t index;       /* Of the last metadata command seen, the voters then, and since when. */
    uint64_t voters;
    int64_t since_ms;
    char lost;                                     /* The rack; 0: none. */
    int64_t acknowledged_ends[CLUSTER_PARTITIONS]; /* When it was lost. */
};

struct cluster {
    struct caller_world world;
    uint64_t seed;
    int64_t step;
    bool verbose;
    uint32_t founder_count, node_count;
    int32_t slots[CLUSTER_NODE_IDS]; /* Which address a node id has; -1: none yet. */
    struct random random;
    struct simulated_clock *clock;
    struct simulated_network *network;
    struct cluster_node nodes[CLUSTER_NODES];
    struct cluster_faults faults;
    bool has_moved_a_clock;
    enum cluster_disaster disaster;
    struct cluster_old_disk old_disk;
    struct cluster_moment moment;
    struct cluster_truncated truncated;
    struct cluster_health health;
    struct cluster_racks racks;
    struct cluster_majority majority;
    struct client_identities *identities; /* NULL in most seeds. */
    bool compacted;  /* The topic is: records have keys, newer ones replace older. */
    bool replicated; /* Votes are for what is not synced: see cluster_can_crash. */
    uint64_t connections;
    uint32_t lanes; /* That clients have taken. */
    struct simulated_executor *client_events;
    struct simulated_caller client;
    struct ledger *ledger;
    struct client_producer *producers;
    struct client_reader *readers;
    struct client_admin *admin;
    struct client_committer *committers;
    struct client_group *group;
    struct client_groups *groups; /* NULL in seeds without groups. */
    struct mounts *mounts;        /* NULL below CLUSTER_MOUNT_SEEDS. */
    struct client_steward *steward;
    struct client_copies *copies; /* NULL in most seeds. */
    struct cluster_facts *facts;
    struct backups *backups;                           /* NULL in seeds without a backup. */
    struct combined *combined;                         /* NULL in other scenarios. */
    struct mirroring *mirroring;                       /* The same. */
    struct guarding *guarding;                         /* The same. */
    const char *label;                                 /* Begins its messages. */
    uint32_t nodes_before;                             /* Those of the other cluster, if any. */
    uint32_t predecessors;                             /* Clusters that were lost before it. */
    bool rotten[CLUSTER_NODE_IDS][CLUSTER_PARTITIONS]; /* Replicas that may hold what has rotted. */
    uint64_t rots, rotten_offsets; /* The latter have hit the base offset of a batch. */
    bool harmed[CLUSTER_NODES][CLUSTER_PARTITIONS]; /* It has ever rotted, or lost a file. */
    int64_t trash_next_ms; /* Of cluster_trash.c; 0: nobody deletes the topic. */
    int64_t trash_over_ms; /* By then every node knows that the topic is back. */
    /* Groups commit counters, which may lie beyond a log's end. A setback moves those there. This
     * is the lowest such end that was reported, plus 1; 0: none. */
    int64_t moved_ends[CLUSTER_PARTITIONS];
    uint32_t spared; /* Nodes whose disk failed that were not restarted at the end. */
    uint64_t hashes[CLUSTER_INDEXES];
    uint64_t trace, crashes, acknowledged, read, committed, copied;
};

void cluster_fail(const struct cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3), noreturn));
void cluster_say(const struct cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
int64_t cluster_now_ms(const struct cluster *cluster);

/* Runs one event. False: there is none. */
bool cluster_step(struct cluster *cluster);
/* Lets the nodes and the network run; no client begins anything meanwhile. */
void cluster_run_for(struct cluster *cluster, int64_t ms);
static inline bool cluster_has_fixed_ids(const struct cluster *cluster)
{
    return cluster->seed >= CLUSTER_FIXED_ID_SEEDS && cluster->seed < CLUSTER_DISASTER_SEEDS;
}

static inline bool cluster_has_groups(const struct cluster *cluster)
{
    return cluster->seed >= CLUSTER_GROUP_SEEDS && cluster->seed < CLUSTER_MOUNT_SEEDS;
}

static inline bool cluster_has_mounts(const struct cluster *cluster)
{
    return cluster->seed >= CLUSTER_MOUNT_SEEDS && cluster->seed < CLUSTER_COMBINED_SEEDS;
}

/* Groups and mounts take the place of committers, classic members and copiers. */
static inline bool cluster_has_classic_clients(const struct cluster *cluster)
{
    return cluster->seed < CLUSTER_GROUP_SEEDS;
}

static inline bool seed_has_backup(uint64_t seed)
{
    return seed >= CLUSTER_BACKUP_SEEDS && seed < CLUSTER_GROUP_SEEDS;
}

/* Starts every node that is down and was not removed. */
void cluster_restart_all(struct cluster *cluster);
/* One step's fault, restart or events. */
void cluster_disturb(struct cluster *cluster);
/* Lets the clients finish until `ended`, or fails with the text. */
void cluster_settle(struct cluster *cluster, bool (*ended)(struct cluster *cluster),
                    const char *otherwise);
/* Prints how often the seeds so far have met each situation. False: one was never met. */
bool cluster_reached_all(const uint64_t *met, const char *const *texts, int count);
/* Every node dies. */
void cluster_lose(struct cluster *cluster);
/* After that: empty nodes found another cluster. It has the same clock, faults and bucket. */
void cluster_reopen(struct cluster *cluster, uint32_t nodes);

/* ---- backups.c and its neighbours ---- */

void cluster_backups_init(struct cluster *cluster);
void cluster_backups_done(struct backups *backups);
void cluster_backups_act(struct cluster *cluster, bool finish);
void cluster_backups_applied(const struct cluster_node *node, int64_t index);
/* After each event of the node. */
void cluster_backups_stepped(struct cluster_node *node);
struct simulated_bucket *cluster_backups_view(struct cluster *cluster,
                                              struct simulated_executor *events);
/* In seeds with tiers the topic keeps its first two settings, and becomes tiered. */
void cluster_backups_tier(struct client_call *call,
                          struct create_topics_request_creatable_topic *topic);
void cluster_backups_configure(struct cluster_node *node);
int64_t cluster_backups_skew_max_ms(const struct cluster *cluster);
/* The first offset on the node's disk; 0: it is not known. */
int64_t cluster_local_start(const struct cluster_node *node, const struct uuid *topic_id,
                            int32_t index);
/* These two end a run. */
void cluster_backups_finish(struct cluster *cluster);
void cluster_backups_restore(struct cluster *cluster);
bool cluster_backups_reached_all(void);

/* ---- combined.c ---- */

void cluster_combined_init(struct cluster *cluster);
void cluster_combined_done(struct combined *all);
/* The whole run, in place of the steps. */
void cluster_combined_run(struct combined *all);
struct simulated_bucket *cluster_combined_view(const struct cluster_node *node);
void cluster_combined_configure(struct cluster_node *node);
void cluster_combined_reported(struct combined *all, const char *event, const char *topic,
                               int32_t partition, const char *detail);
bool cluster_combined_reached_all(void);

/* cluster_failovers.c: the whole run, in place of the steps. */
void cluster_failovers_run(struct cluster *cluster);

/* ---- cluster_old_disk.c ---- */

struct simulated_storage *cluster_disk_copy(const struct cluster_node *node);
/* The node is down, and takes the copy over. */
void cluster_disk_put_back(struct cluster_node *node, struct simulated_storage *copy);
/* Every node serves under its newest registration, with all metadata and all records. */
bool cluster_is_whole(struct cluster *cluster);

/* Copies a node's disk, or puts the copy back while the promise covers that. */
void cluster_old_disk_act(struct cluster *cluster);
/* Last in a run: puts a copy back while the other replicas are away. */
void cluster_old_disk_finish(struct cluster *cluster);

/* ---- DISASTER_MAJORITY: cluster_majority.c, cluster_lineage.c, cluster_identities.c ---- */

/* After cluster_faults_choose, before the clients are made. */
void cluster_majority_init(struct cluster *cluster);
void cluster_majority_act(struct cluster *cluster);
/* Replaces the lost nodes that are left. True once the topic has its replicas back. */
bool cluster_majority_is_over(struct cluster *cluster);
/* Asks the addresses as a daemon does at its start, and goes on with cluster_node_agreed. */
void cluster_lineage_look(struct cluster_node *node, const struct bootstrap_address *addresses,
                          uint32_t count);
/* Whether a recovery has split two slots, as the peer door finds. Both then ask each other. */
bool cluster_lineage_refuses(struct cluster *cluster, uint32_t from, uint32_t to);
void cluster_identities_init(struct cluster *cluster);
void cluster_identities_done(struct cluster *cluster);
void cluster_identities_act(struct cluster *cluster);

/* ---- cluster_faults.c ---- */

void cluster_faults_choose(struct cluster *cluster);
void cluster_fault_act(struct cluster *cluster);
/* Cuts the power of the nodes whose disk has failed a sync. */
void cluster_faults_look(struct cluster *cluster);
/* Heals the network and speeds up the disks, until the next fault. */
void cluster_faults_rest(struct cluster *cluster);
/* Heals the network and the disks for the end of the run. */
void cluster_faults_end(struct cluster *cluster);

/* ---- cluster_node.c and cluster_stop.c ---- */

void cluster_node_init(struct cluster *cluster, uint32_t number);
/* Its number in process_memory.h. */
uint32_t cluster_node_process(const struct cluster_node *node);
void cluster_node_done(struct cluster_node *node);
void cluster_node_configure(struct cluster_node *node, const char *const (*rows)[2], size_t count);
/* Begins to start; the rest comes with events. */
void cluster_node_start(struct cluster_node *node);
/* Only a process with a network, which answers nobody. Its memory must be selected. */
void cluster_node_begin(struct cluster_node *node);
/* A node that waits for its quorum serves reads, as the daemon does after some seconds. */
void cluster_node_serve_reads(struct cluster_node *node);
void cluster_node_crash(struct cluster_node *node, bool power_cut);
/* As SIGTERM does: hands over its partitions and leaves the clean mark. Time passes meanwhile. */
void cluster_node_stop(struct cluster_node *node);
/* Its process ends by itself, soon. */
void cluster_node_failed(struct cluster_node *node, enum error error, const char *step);
/* Its port takes such requests now: others close the connection. */
bool cluster_node_admits(const struct cluster_node *node, int16_t key);
static inline bool cluster_node_is_up(const struct cluster_node *node)
{
    return node->state != NODE_DOWN;
}

/* ---- cluster_checks.c ---- */

void cluster_checks_init(struct cluster *cluster);
void cluster_checks_done(struct cluster *cluster);
/* Looks at what every node has. */
void cluster_check(struct cluster *cluster);
/* Records below `end` are committed. */
void cluster_check_committed(struct cluster *cluster, int32_t index, int64_t end);
/* The node has applied a command. */
void cluster_check_applied(struct cluster_node *node, int64_t index);
/* Where a replica of the partition runs that is not in sync, as far as any node knows; -1: nowhere.
 */
int32_t cluster_check_outsider(const struct cluster *cluster, int32_t index);
/* By the newest image. */
bool cluster_check_is_replica(const struct cluster *cluster, int32_t index, int32_t id);
/* Every replica is in sync, but for those of nodes that are down or whose disk failed. */
bool cluster_check_in_sync(const struct cluster *cluster);
/* The promise has ended: applied commands are not checked any more. */
void cluster_checks_end(struct cluster *cluster);
/* The newest command, and the partition's highest leader epoch, that any node has applied. */
int64_t cluster_check_index(const struct cluster *cluster);
int32_t cluster_check_epoch(const struct cluster *cluster, int32_t index);
/* Records were given up: the checks begin again with what the replicas hold now. */
void cluster_checks_rewind(struct cluster *cluster);
/* The node has begun another life. */
void cluster_check_forget(struct cluster_node *node);

/* Prints what each node knows of the others and of the partitions. */
void cluster_tell(struct cluster *cluster);

/* ---- cluster_forming.c, beside cluster_node.c ---- */

/* Begins to look for the cluster, and ends with cluster_node_agreed: it knows which node it is. */
enum error cluster_node_find(struct cluster_node *node);
enum error cluster_node_agreed(struct cluster_node *node);
/* Where a host is; -1: nowhere. */
int32_t cluster_slot_at(const struct cluster *cluster, const char *host);
/* Where a node thinks another is; -1: it does not know. */
int32_t cluster_slot_of_id(const struct cluster_node *node, int32_t node_id);

/* ---- cluster_clients.c ---- */

/* The node that runs at some address; -1: none. */
int32_t cluster_any_node(struct cluster *cluster);
/* The partition's leader by the metadata of some node, unless the client has seen a newer epoch;
 * -1: none, or no node answers. */
int32_t cluster_leader_of(struct cluster *cluster, const char *name, int32_t partition,
                          int32_t *epoch);
bool cluster_topic_exists(const struct cluster *cluster, const char *name);
/* Behind the last acknowledged record of the clients' topic. */
int64_t cluster_acknowledged_end(const struct cluster *cluster, int32_t partition);
void cluster_holding_add(const struct cluster *cluster, int32_t partition,
                         const struct record *record, struct cluster_holding *holding);
/* Records were given up: producers and the reader go on from what the leader holds. */
void cluster_clients_rewind(struct cluster *cluster, int32_t partition,
                            const struct cluster_holding *holding);
/* Some producer writes to the partition. */
bool cluster_is_written_to(const struct cluster *cluster, int32_t partition);
void cluster_clients_init(struct cluster *cluster);
void cluster_clients_done(struct cluster *cluster);
void cluster_clients_act(struct cluster *cluster, bool finish);
/* Everything sent has its answer. */
bool cluster_clients_idle(struct cluster *cluster);
/* No reader waits for an answer. */
bool cluster_clients_quiet(struct cluster *cluster);
/* Reads every partition anew to its end and checks it against what was acknowledged. */
void cluster_read_all(struct cluster *cluster);
bool cluster_read_all_done(struct cluster *cluster);

/* ---- cluster_committers.c: of cluster_clients.c, but for the last two ---- */

void cluster_committers_init(struct cluster *cluster);
void cluster_committers_done(struct cluster *cluster);
void cluster_committers_act(struct cluster *cluster, bool finish);
/* Any commit may have been given up. */
void cluster_committers_rewind(struct cluster *cluster);
/* Each asks for its group's offsets once more, after its last commit. */
void cluster_committers_finish(struct cluster *cluster);
bool cluster_committers_finished(struct cluster *cluster);

/* ---- cluster_health.c ---- */

/* Fails when a node's health has been silent about refused writes for too long. */
void cluster_health_check(struct cluster *cluster);
/* Whether a line of a serving node's health begins with one of these words; NULL ends them. */
bool cluster_health_says(struct cluster_node *node, const char *const *beginnings);

/* ---- cluster_members.c: as cluster_committers.c ---- */

void cluster_members_init(struct cluster *cluster);
void cluster_members_done(struct cluster *cluster);
void cluster_members_act(struct cluster *cluster, bool finish);
/* Each asks for the offsets once more. */
void cluster_members_finish(struct cluster *cluster);
/* They share all partitions in one generation. */
bool cluster_members_finished(struct cluster *cluster);

/* ---- groups.c: consumer, share and streams groups ---- */

void cluster_groups_init(struct cluster *cluster);
void cluster_groups_done(struct cluster *cluster);
void cluster_groups_act(struct cluster *cluster, bool finish);
/* The node has applied a command. */
void cluster_groups_applied(const struct cluster_node *node);
/* The node has reported records at their delivery limit. */
void cluster_groups_limit_reported(struct cluster_node *node, const char *topic, int32_t partition,
                                   const char *detail);
/* The work that is left after the faults have ended. NULL: nothing, and the clients stop. */
const char *cluster_groups_unfinished(struct cluster *cluster);
bool cluster_groups_reached_all(void);

/* ---- mounts.c: the client inside the nodes ---- */

void cluster_mounts_init(struct cluster *cluster);
void cluster_mounts_done(struct cluster *cluster);
void cluster_mounts_act(struct cluster *cluster, bool finish);
/* As cluster_groups_unfinished. */
const char *cluster_mounts_unfinished(struct cluster *cluster);
bool cluster_mounts_reached_all(void);
/* After each event of the node. */
void cluster_mount_stepped(struct cluster_node *node);
/* A clean stop takes these three steps. They accept a node without a mount. */
void cluster_mount_close(struct cluster_node *node);
bool cluster_mount_is_closed(const struct cluster_node *node);
void cluster_mount_free(struct cluster_node *node);
/* The node's process has ended. */
void cluster_mount_forget(const struct cluster_node *node);

/* ---- cluster_copies.c: transactional copiers and the readers of what they write ---- */

void cluster_copies_init(struct cluster *cluster);
void cluster_copies_done(struct cluster *cluster);
void cluster_copies_act(struct cluster *cluster, bool finish);
/* Every record of the clients' topic is copied, and the copies are read. */
bool cluster_copies_finished(struct cluster *cluster);
/* Reads every copy anew. */
void cluster_copies_read_all(struct cluster *cluster);

/* ---- cluster_moments.c ---- */

/* A node has reported an event of a partition of the clients' topic. */
void cluster_moment_reported(struct cluster_node *node, const char *event, int32_t partition);
void cluster_moment_act(struct cluster *cluster);

/* ---- cluster_racks.c: DISASTER_RACK ---- */

void cluster_racks_init(struct cluster *cluster);
/* The rack of a slot; 0: none. */
char cluster_rack_of(const struct cluster *cluster, uint32_t slot);
/* Beside the other faults: a node may join. */
void cluster_racks_act(struct cluster *cluster);
/* These end a run, in this order. Those that return false are asked again. */
bool cluster_racks_moves_ended(struct cluster *cluster);
void cluster_racks_lose_one(struct cluster *cluster);
bool cluster_racks_writes_go_on(struct cluster *cluster);
/* Cuts the racks that are left off from each other, so that no part has a majority. */
void cluster_racks_cut_apart(struct cluster *cluster);
bool cluster_racks_cut_is_over(struct cluster *cluster);

/* ---- cluster_rot.c ---- */

void cluster_rot_reported(struct cluster_node *node, const char *event, const char *topic, int at,
                          const char *detail);
/* Nothing rotten is left anywhere, and all are in sync. */
bool cluster_rot_healed(struct cluster *cluster);

/* ---- cluster_trash.c: of cluster_clients.c ---- */

/* The clients' topic, also while it lies in the trash. */
const struct catalog_topic *cluster_topic(const struct catalog *catalog);
/* The node's replica of it; NULL: none. */
struct partition *cluster_replica(const struct cluster_node *node, int32_t index);
void cluster_trash_act(struct cluster *cluster, bool finish);

/* ---- cluster_steward.c: of cluster_clients.c ---- */

void cluster_steward_init(struct cluster *cluster);
void cluster_steward_done(struct cluster *cluster);
void cluster_steward_act(struct cluster *cluster);
bool cluster_steward_idle(const struct cluster *cluster);
/* No promise covers what all in-sync replicas lose at once that is not synced: another node has
 * what this one has. */
bool cluster_can_crash(const struct cluster_node *node);
/* Every partition has another replica with all committed records, and no other loss is pending. */
bool cluster_can_go_back(const struct cluster_node *node);
/* Another has what this node has, of every partition. */
bool cluster_can_rot(const struct cluster_node *node);
/* The node's process ended: what it had not synced does not count any more. */
void cluster_steward_crashed(const struct cluster_node *node);
/* Gives the node an empty disk. */
void cluster_steward_wipe(struct cluster_node *node);
bool cluster_any_rotten(const struct cluster *cluster);
/* Where the quorum's leader runs; -1: nobody leads. */
int32_t cluster_controller(struct cluster *cluster);
/* Everything can be written without this node. */
bool cluster_can_spare(const struct cluster_node *node);

void cluster_groups_offset_moved(struct cluster *cluster, const char *topic, int32_t partition,
                                 const char *detail);
/* A node has reported group_offset_moved for "t". */
void cluster_offset_moved(struct cluster *cluster, int32_t partition, const char *detail);

/* Whether a reported move explains an offset of "t" that is below an acknowledged one. */
static inline bool cluster_offset_was_moved(const struct cluster *cluster, int32_t partition,
                                            int64_t offset)
{
    return cluster->moved_ends[partition] > 0 && offset >= cluster->moved_ends[partition] - 1;
}

#endif
