/* SPDX-License-Identifier: Apache-2.0 */
/* One node: its parts in the order they start and stop.
 *
 *   STARTING --all answer--> RUNNING --signal, umount--> STOPPING --> STOPPED
 *       |                                                   ^
 *       '-- a part refuses: its line is the node's ---------'
 *
 * After node_restart the same process goes through all of it again. It keeps its lock and mount.
 *
 *   start   port bound, data locked and read, (in a cluster: port served to nodes, cluster found,)
 *           engine ready, this node registered, partitions taken up, port served, mount
 *   stop    mount, (leadership handed over,) port (answers sent), heartbeat and fetchers, engine,
 *           links to other nodes, groups, partitions (closed clean), data
 *
 * Everything here runs on the control loop's thread. */
#ifndef BROKER_DAEMON_NODE_H
#define BROKER_DAEMON_NODE_H

#include "config/node/settings.h"
#include "daemon/background.h"
#include "daemon/certificates.h"
#include "daemon/control.h"
#include "daemon/core.h"
#include "daemon/cpu_gauge.h"
#include "daemon/data.h"
#include "daemon/dead_rules.h"
#include "daemon/http_port.h"
#include "daemon/keytabs.h"
#include "daemon/mirror_files.h"
#include "daemon/node_cluster.h"
#include "daemon/registry_port.h"
#include "daemon/service_status.h"
#include "daemon/shadowed_passwords.h"
#include "daemon/thread_shares.h"
#include "daemon/token_keys.h"
#include "daemon/web_port.h"
#include "fs/door/door.h"
#include "fs/kernel/mount.h"
#include "fs/kernel/mounter.h"
#include "fs/process/toucher.h"
#include "handle/proposal.h"
#include "net/listener.h"
#include "partition/producer_expiry.h"
#include "replicate/engine/engine.h"
#include "secure/hashing.h"

enum { NO_MOUNT_BYTES = 800 };

enum node_state { NODE_STARTING, NODE_RUNNING, NODE_STOPPING, NODE_STOPPED };

/* See node_minority.c. */
struct node_minority {
    struct catalog *catalog; /* Of the core that only reads; NULL: there is none. */
    struct control_call verdict_call;
    enum lineage_verdict verdict;
    struct lineage lineage;              /* That the verdict is about, */
    char where[FOUNDING_HOST_BYTES + 8]; /* and the node that has it. */
    bool told_apart;
    struct control_call original_call;
    struct failure original; /* It names the node that this one is a copy of. */
};

/* See node_access.c. */
struct node_access {
    struct core_access options;
    enum enforcement_stance next; /* The node starts again to take this stance. */
    struct catalog_watcher watcher;
    struct timer timer;
    bool closes;       /* That start turns the rules on. */
    bool awaits_nodes; /* The next change of a node starts the timer. */
    struct control_call change;
};

/* See node_gates.c. It outlasts the restarts within the process. Each set may be NULL. */
struct node_gates {
    const struct settings *file;  /* As the operator has given them. */
    struct settings settings;     /* The same with the held values. Only its config is its own. */
    struct config_set *described; /* For core_options.shared_keys. */
    struct config_set *held;
    struct config_set *wanted; /* The held values of the next start. */
};

/* See node_alone.c. */
struct node_alone {
    bool asks;      /* It has never had another member, and its list names other nodes. */
    bool is_unused; /* Only with `asks`: daemon/unused_data.h. */
    bool is_stray;  /* This start has found a node of another cluster. */
    uint64_t found; /* Of strangers_options. It outlasts node_restart. */
    struct peer_doorkeeper guest;
    struct node_prover prover;
    struct lane_threads links;
    struct strangers *strangers;
    struct catalog_watcher watcher;
    struct control_event looked;
    struct control_call change, growth;
};

/* See node_clone.c. */
struct node_clone {
    struct catalog_node before; /* For clone_signs, until the note is stored. */
    bool has_before, is_behind;
    struct proposal proposal;
    bool is_proposing;
};

/* See node_readiness.c. */
struct node_readiness {
    uv_timer_t timer;
    bool timer_opened;
    bool has_stepped_back;
    bool is_ready;
};

struct node {
    const struct settings *settings;
    struct background *background;
    enum node_state state;
    int64_t started_ns;     /* For the report of how long the start took. */
    struct failure failure; /* Why it could not start. */

    struct thread_shares threads;
    struct cpu_gauge cpu;
    struct hashing hashing;
    struct control control;
    bool control_opened;
    struct data data;
    struct certificates certificates;
    struct token_keys token_keys;
    struct keytabs keytabs;
    struct mirror_files mirror_files;
    struct bucket *bucket; /* NULL: there is no backup. */
    struct net *net;
    bool net_started;
    struct catalog *catalog;
    struct engine *engine;
    struct node_cluster cluster;
    struct node_minority minority;
    struct node_alone alone;
    struct node_clone clone;
    struct node_access access;
    struct node_gates *gates;
    struct core core;
    struct catalog_listener told[ENDPOINTS_MAX]; /* To clients, by each listener. */
    struct partition_reporter reporter;
    struct mounter *mounter; /* NULL: nothing is mounted. */
    struct toucher *toucher; /* NULL: the node does not mount. */
    struct mount *mount;
    struct files_door *files;
    struct admission *admission;
    struct http_port *http;
    struct registry_port registry_port;
    struct web_port web_port;
    bool registry_refusal_is_reported;
    struct node_readiness readiness;
    struct disk_probe probe;
    bool has_lost_data; /* Its directory was gone at the stop. */
    /* These operations may end after a stop has cut the start short. */
    struct control_event cluster_found, engine_ready, core_started;
    const char *core_step; /* It names the step in which the core's start failed. */

    bool is_hasty; /* It founds without listening first: see node_haste.c. */
    struct control_call haste_undone;
    struct control_call conflict_found;
    struct control_call removed;
    atomic_bool is_removed;
    bool is_new_instance;           /* It has not been a member with this $TOPICFS_INSTANCE. */
    struct control_call stop_asked; /* By the mount. */
    struct control_event stopping;
    int64_t stop_started_ms;
    bool has_run;             /* The stop came after the start had ended. */
    struct work reserve_work; /* Its run is NULL unless it is under way. */
    uv_timer_t reserve_timer; /* While running: looks after the reserve. */
    bool reserve_timer_opened;
    struct service_status service_status;
    struct dead_rules dead_rules;
    struct shadowed_passwords shadowed_passwords;
    struct producer_expiry producer_expiry;
    uv_timer_t mount_timer; /* Retries a mount that failed. */
    bool mount_timer_opened;
    char no_mount[NO_MOUNT_BYTES]; /* The text of broker.no_mount. */
    bool pid_file_written;
    bool gives_way;     /* To the next program, which gets the mount. */
    bool restarts;      /* It is stopping, to start again in this process. */
    bool mount_is_left; /* By an earlier start, and not taken again yet. */
};

/* Starts the node, runs it until it is told to stop, stops it. The exit status. */
int node_run(const struct options *options, const struct settings *settings,
             struct background *background);

/* ---- for the steps, in node_start.c and node_stop.c ---- */

/* Returns when the node runs, or is to stop. */
void node_start(struct node *node);

/* Runs the control loop until the event is set. False: the node is to stop, or the time is up. */
static inline bool node_wait(struct node *node, const struct control_event *event,
                             int64_t timeout_ms)
{
    return control_wait(&node->control, event, &node->stopping, timeout_ms);
}

/* Something refused after the loop began: remembers why and stops. */
void node_start_failed(struct node *node, enum error error, const char *step);

/* What other nodes and clients reach the first listener by. */
int32_t node_advertised_port(const struct node *node);

/* Whether the listener is one of controller.listener.names, which serve no client. */
bool node_is_for_controllers(const struct settings *settings, const char *listener);

/* Ends every node_wait, so that node_shut_down follows. Again is harmless. */
void node_stop(struct node *node);

/* Stops the node and starts it again. Programs that use the mount wait meanwhile. */
void node_restart(struct node *node);

/* Returns when the control loop has ended. */
void node_shut_down(struct node *node);

/* After the loop: frees whatever node_start made. */
void node_done(struct node *node);

/* ---- node_access.c ---- */

/* For core_options.access. Call it once in each start. */
const struct core_access *node_access_options(struct node *node);

/* Call it before the node serves, when heartbeats have told of the other nodes. False: the node
 * must turn its rules on or off, or change its held keys, and starts again. */
bool node_access_confirm(struct node *node);

void node_access_report(const struct node *node);

/* Between these two the node starts again when its rules must change. Inside the monitor. */
void node_access_watch(struct node *node);
void node_access_unwatch(struct node *node);

/* ---- node_gates.c ---- */

/* Sets gates->described. The node must know its cluster's id. */
enum error node_gates_describe(struct node *node);

/* Finds the held values for the next start. Inside the monitor. */
enum error node_gates_compare(struct node *node, bool *ret_are_right);

/* Between two starts: makes node->settings have those values. */
enum error node_gates_apply(struct node *node);

/* Adds the held keys to the reason why the start was refused. */
void node_gates_blame(struct node *node);

void node_gates_done(struct node_gates *gates);

/* ---- node_alone.c ---- */

/* Does data_open. An unused directory with other ids is moved away instead of being refused. */
enum error node_alone_open_data(struct node *node);

/* Call it after node_cluster_open. It sets alone.asks and alone.is_unused. */
enum error node_alone_open(struct node *node);

/* Waits for the list's first answers. With alone.is_stray it sets minority.catalog. False: the node
 * is to stop or to start again. */
bool node_alone_look(struct node *node);

void node_alone_report(struct node *node);

/* Inside the monitor. Again is harmless. */
void node_alone_stop(struct node *node);

/* ---- node_clone.c: inside the monitor ---- */

/* Call it when the catalog is current, before the node registers. */
void node_clone_prepare(struct node *node);

/* The node has started, or another one with its data has called. */
void node_clone_consider(struct node *node);

/* ---- node_haste.c ---- */

/* Finishes an undoing, and sets is_hasty. Call it before the data directory is opened. */
enum error node_haste_decide(struct node *node);

/* A node of another cluster has called. This runs inside the monitor. */
void node_haste_stranger_met(void *context);

/* ---- node_mount.c ---- */

/* Starts the helper processes of the mount. Call it before the node gives up its rights. */
enum error node_mount_prepare(struct node *node);

/* Mounts, or reports why the node serves without a mount. An error ends the start. */
enum error node_mount(struct node *node);

/* ---- node_readiness.c ---- */

/* Keeps the probes current from the control loop's start to its end. */
void node_readiness_watch(struct node *node);
void node_readiness_unwatch(struct node *node);

/* The node's state has changed. */
void node_readiness_update(struct node *node);

/* ---- node_removal.c ---- */

/* The first sets is_new_instance, and the second clears it for good. Both block for the disk. */
enum error node_instance_read(struct node *node);
void node_instance_store(struct node *node);

/* For a node that runs alone: once it has applied its metadata log, and at its stop. Both block. */
enum error node_applied_check(struct node *node);
void node_applied_store(const struct node *node);

/* The cluster has removed this node. Any thread may call it, also more than once. */
void node_removed(struct node *node);

/* Reports the removal and stops. It runs on the control loop. */
void node_stop_removed(struct node *node);

/* ---- node_minority.c ---- */

/* Waits for the engine. If that finds no leader in time, it sets minority.catalog and returns
 * true: the node then serves reads. */
bool node_minority_wait_for_leader(struct node *node);

/* Restarts such a node when the quorum is back. */
void node_minority_wait_for_majority(struct node *node);

/* For sightings_options.lineage_met. Inside the monitor. */
void node_minority_lineage_met(void *context, enum lineage_verdict verdict,
                               const struct lineage *lineage,
                               const struct bootstrap_address *address);

/* For sightings_options.original_met. It runs inside the monitor. */
void node_minority_original_met(void *context, const struct failure *failure);

#endif
