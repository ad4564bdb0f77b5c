/* SPDX-License-Identifier: Apache-2.0 */
/* Everything of a node that runs inside the monitor, put together over its seams: the daemon gives
 * it sockets, files and libraft, the simulator gives it memory and a seed.
 *
 *   core_start -> registered -> partitions taken up -> unfenced -> started
 *   core_stop_requests -> core_stop_cluster -> core_quiet? -> core_stop -> core_idle? -> core_close
 *
 * In a cluster of one (no caller) there is nobody to register with but oneself: it is unfenced at
 * once, has no heartbeat and no controller. The catalog and the engine are there before the core,
 * are recovered, and outlive it. Inside the monitor. */
#ifndef BROKER_DAEMON_CORE_H
#define BROKER_DAEMON_CORE_H

#include "base/procedure.h"
#include "daemon/cpu_gauge.h"
#include "daemon/diagnosis.h"
#include "daemon/disk_probe.h"
#include "handle/broker.h"
#include "handle/cluster/disk_level.h"
#include "handle/cluster/memory_room.h"
#include "handle/nodes/replica_sums.h"
#include "handle/security/enforcement.h"
#include "log/directory.h"
#include "replicate/core/controller.h"
#include "replicate/core/fetcher.h"
#include "replicate/core/founding.h"
#include "replicate/core/handovers.h"
#include "replicate/core/heartbeat.h"
#include "replicate/core/isr.h"
#include "replicate/core/listeners.h"
#include "replicate/core/quorum.h"
#include "replicate/core/route.h"
#include "replicate/engine/conflict.h"

struct backup;
struct bucket;
struct conflict_log;
struct core;
struct deleted_topic;
struct group_logs;
struct group_moves;
struct takeover;
struct prober;
struct timekeeper;
struct trash_keeper;

/* See core_access.c. */
struct core_access {
    bool has_logins; /* As in struct enforcement_note. */
    /* The stance of a node without the key. UNKNOWN: the other nodes' notes decide. */
    enum enforcement_stance decided;
};

struct core_options {
    struct executor *executor;
    struct storage *storage;
    struct disk_probe *probe;        /* NULL: the storage is simulated. */
    struct log_directory *directory; /* Identified: cluster id, node id, directory id. */
    struct catalog *catalog;
    struct catalog_proposer *local;  /* The engine's. */
    const struct config_set *config; /* The static one. */
    struct cpu_gauge *cpu;           /* NULL: no quota holds the node back. */
    const char *data_directory;      /* Absolute, for DescribeLogDirs. */
    int32_t node_id;
    const char *host; /* Where other nodes reach it: what it registers. */
    int32_t port;
    const struct catalog_listener *listeners; /* Where clients do; each name once. */
    uint32_t listener_count;
    const char *rack;                    /* NULL: none. */
    const char *version;                 /* Of the program. */
    struct partition_reporter *reporter; /* May be NULL. */
    bool fresh;                          /* The data directory holds no partition. */
    int16_t roles;                       /* Bits of catalog/roles.h. */
    const struct core_access *access;    /* NULL: the node stores no note about its rules. */
    /* The entries of its note in catalog/agreement.h. NULL: it stores none. */
    const struct config_set *shared_keys;
    struct takeover *takeover;           /* Of Apache Kafka's directory; NULL: none. */
    struct bucket *bucket;               /* NULL: there is no backup. */
    struct mirror_dialer *mirror_dialer; /* NULL: the node takes no part in mirroring. */
    struct caller *caller;               /* NULL: a cluster of one. */
    struct quorum *quorum;               /* NULL with the caller. */
    const struct founding *founding; /* Of one that founds the cluster with others, else NULL. */
    size_t fetch_early_bytes_max;    /* For these three see fetchers_config. */
    int32_t fetch_lanes_max;
    int64_t fetch_lane_rate;
    /* As in struct group_coordinator_options. */
    void (*member_removed)(struct slice group_id, struct slice member_id, const char *reason);
    /* Once, as a task: NONE when the node serves, or why it cannot; not after core_stop_cluster. */
    void (*started)(void *context, enum error error, const char *step);
    /* The cluster does not know this node any more: it is to stop. Once, as a task. */
    void (*removed)(void *context);
    void *context;
};

enum { CORE_LOOK_MS = 500 }; /* Between two looks at the disk and the verdicts. */

/* See core_disk.c. */
struct core_disk {
    struct timer timer;
    enum disk_level level;
    unsigned refused;       /* storage_full_count at the last look. */
    int64_t rests_until_ms; /* After a refused write the disk counts as full until then. */
    bool proposing;
    bool stuck; /* The last proposal came to nothing. */
    bool transferring;
    struct catalog_proposal proposal;
    struct quorum_change transfer;
    struct work listing; /* Of the directory set-aside. */
    bool is_listing;
    bool has_listed;
    bool listed_any; /* Its result. */
};

struct step_back;

/* See core_verdict.c. */
struct core_verdict {
    struct diagnosis diagnosis;
    struct disk_finding finding, next_finding; /* The second belongs to the work. */
    struct work probing;
    int64_t probe_begun_ms;
    int64_t controller_seen_ms;
    int64_t stepped_back_ms;
    int64_t tests_until_ms; /* Until then each probe makes a test write. */
    bool is_probing, probe_writes;
    bool has_dismissed_appends; /* Since the lease was lost. */
    bool is_active;             /* The node has synced between the last two looks. */
};

/* See core_conflict.c. */
struct core_conflict {
    bool is_found;
    char path[CONFLICT_PATH_BYTES];
    struct conflict_log *logs; /* They lie in the arena of the start. */
    uint32_t count;
    struct log_checkpoint checkpoint;
};

/* See core_agreement.c. */
struct core_agreement {
    struct procedure keeping;
    struct catalog_watcher watcher;
    struct config_set *reported; /* The agreed values at the last event. */
    bool joins;                  /* The node began empty in a cluster that has topics. */
    bool is_stored;              /* The node's own note. */
    bool has_topics;             /* As the watcher saw it last. */
};

/* See core_leftovers.c. */
struct core_leftovers {
    struct catalog *catalog; /* NULL: it is not watched. */
    struct catalog_watcher watcher;
    struct deleted_topic *ids, *directories;
};

/* Zero-initialised is closed. */
struct core {
    struct broker broker;
    struct core_options options;
    struct broker_follower *follower;
    struct backup *backup;   /* NULL without a bucket. */
    struct mirrors *mirrors; /* NULL without a dialer. */
    struct procedure start;  /* It also registers the node again later. */
    const char *step;        /* It names the part of the start that failed. */
    struct failure refusal;  /* Set if that part has a message of its own. */
    int64_t node_epoch;      /* Of the registration; -1: none yet. */
    bool opened;             /* The partitions are taken up: requests may come. */
    bool is_started;         /* `started` was told. */
    bool stopping;           /* Coordinators take nothing new. */
    bool cluster_stopped;    /* No start, heartbeat or controller any more. */
    struct core_leftovers leftovers;
    struct prober *prober;         /* NULL in a cluster of one. */
    struct timekeeper *timekeeper; /* NULL in a core that only reads. */

    struct room_gate gate; /* Before options.local. */
    /* In a cluster only, else NULL: */
    struct route *route;
    struct handovers *handovers;
    struct controller *controller;
    struct heartbeat *heartbeat;
    struct heartbeat_events events;
    struct listeners listeners;
    struct group_logs *group_logs;
    struct settling *settling;
    struct group_moves *group_moves;   /* Also in a cluster of one, */
    struct trash_keeper *trash_keeper; /* and this. */
    struct fetchers *fetchers;
    struct partition_lease lease;
    struct replica_sums sums;
    struct isr_changes isr;
    struct core_disk disk;
    struct core_verdict verdict;
    struct core_conflict conflict;
    struct core_agreement agreement;
    struct catalog_watcher watcher; /* Of configurations that replication goes by. */
    bool watching;
    bool is_new;         /* The node has never served before this start. */
    bool lacks_decision; /* The start has failed for the reason in remote_logins.h. */
};

/* Before anything else: what requests between nodes need before the core is open. core_close must
 * follow before the catalog is freed. */
void core_init(struct core *core, struct executor *executor, struct catalog *catalog,
               const struct config_set *config);

/* After the engine is ready. What the options point to is borrowed until core_close, except strings
 * of the registration. OUT_OF_MEMORY: what was made stays for the stopping functions. */
enum error core_start(struct core *core, const struct core_options *options);

/* Instead of core_start: serves the stored records at once, and takes no part in the cluster.
 * options->catalog is a catalog of its own that no engine applies to (core_reading.c). */
enum error core_start_reading(struct core *core, const struct core_options *options);

/* A node's address refused a connection: the controller looks closer. */
void core_node_unreachable(struct core *core, int32_t node_id);
/* A connection to or from a node has ended. `was_closed`: by the other side, and not by a reset. */
void core_connection_ended(struct core *core, int32_t node_id, bool was_closed);

/* The port may hand requests of clients to the handlers. */
static inline bool core_is_open(const struct core *core)
{
    return core->opened;
}

/* Asks the controller to have others lead what this node leads, and hands on the quorum's
 * leadership; `done` comes once, as a task, at the latest after `timeout_ms`. False: there is
 * nobody to ask. */
bool core_hand_over(struct core *core, int64_t timeout_ms,
                    void (*done)(void *context, enum error error), void *context);

/* Requests must have ended or end soon: coordinators take nothing new. Again is harmless. */
void core_stop_requests(struct core *core);

/* No heartbeat, proposal or fetch begins any more; those under way end, which core_quiet tells. */
void core_stop_cluster(struct core *core);
bool core_quiet(const struct core *core);

/* Once quiet and no request is in flight: stops what is left, whose last writes and syncs go on
 * until core_idle. */
void core_stop(struct core *core);

/* To be asked until true: also lets go of what has ended. */
bool core_idle(struct core *core);

/* Once idle and no partition is held by anybody. With `clean` the directory is marked so when every
 * log is on stable storage, else STORAGE; without the mark the next start recovers. */
enum error core_close(struct core *core, bool clean);

/* ---- between the files core*.c ---- */

/* Notes the topics that are deleted from now on, also when the engine replays its log. */
void core_leftovers_watch(struct core *core, struct catalog *catalog);
/* After the registration, and before core_open. Waits in core->start. */
enum error core_leftovers_free_await(struct core *core);
/* Again is harmless. */
void core_leftovers_done(struct core *core);

/* Before the first registration: sets the logs aside if the metadata log was set aside. If
 * conflict.is_found then, the second call follows the registration. Both wait in core->start. */
enum error core_conflict_begin_await(struct core *core);
enum error core_conflict_end_await(struct core *core);

/* Looks after the disk's free space and the node's verdict from now on. */
void core_disk_start(struct core *core);
void core_disk_stop(struct core *core);
void core_disk_look_soon(struct core *core);

void core_links_look(struct core *core);
void core_links_answered(struct core *core);
/* Adds the other ends of the bad links for which this node steps back. */
void core_links_add_unreached(const struct core *core, struct step_back *state);

void core_verdict_update(struct core *core);
/* The last probe found that the node can store nothing. */
bool core_disk_fails(const struct core *core);

/* The same process under a new registration: it has lost nothing. Nothing happens while the
 * node is registering. */
void core_register_again(struct core *core);

/* A step of the start, before the node registers. */
enum error core_access_store_await(struct core *core);

/* The same. The other two keep the notes up to date while the node runs. */
enum error core_agreement_store_await(struct core *core);
void core_agreement_start(struct core *core);
void core_agreement_stop(struct core *core);

/* Partition table, coordinators, sessions, the catalog's follower. */
enum error core_open(struct core *core);

/* Fetchers and the lease, once the partitions are there. */
enum error core_join_replication(struct core *core);
/* From now on the catalog's proposals go to the controller. */
void core_route_make(struct core *core);

#endif
