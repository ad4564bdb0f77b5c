/* SPDX-License-Identifier: Apache-2.0 */
/* Why something in the cluster does not work, in sentences for its operator: which node, where it
 * is, since when, what to do. For `.health` and for the reasons in `.errors`. Inside the monitor.
 */
#ifndef BROKER_HANDLE_CLUSTER_CAUSE_H
#define BROKER_HANDLE_CLUSTER_CAUSE_H

#include "catalog/catalog.h"
#include "partition/obstacle.h"

#include <stddef.h>

struct broker;

enum { CLUSTER_NODE_NAME_BYTES = 300, CLUSTER_CAUSE_BYTES = 1000 };

/* This node's standing with the controller, by its heartbeats. */
struct cluster_standing {
    bool fenced;            /* The controller said so last, or has not let it serve yet. */
    bool lease_is_lost;     /* For longer than a failover takes it away. */
    bool misses_controller; /* A connection with it has ended, and it has not answered since. */
    bool is_unanswered;     /* No controller has answered a heartbeat for a session. */
    int64_t unleased_ms;
    int64_t controller_index; /* What the controller had applied at its last answer. */
};

/* "node 2 (10.0.0.2:9092)"; "node 2" when the catalog does not know it. Returns `out`. */
const char *cluster_node_name(const struct catalog *catalog, int32_t node_id,
                              char out[CLUSTER_NODE_NAME_BYTES]);

struct cluster_standing cluster_standing_of(const struct broker *broker);

/* Why there is no controller: the voters that do not answer, and how many are needed. */
struct controller_absence {
    bool lacks_majority; /* False: the voters may only be electing one. */
    bool is_locked_out;  /* Most voters refuse this node, so they may be going on without it. */
    char finding[CLUSTER_CAUSE_BYTES], remedy[CLUSTER_CAUSE_BYTES];
};

/* Both return false when there is a controller. The second joins the parts for `.errors`. */
bool cluster_controller_absence(const struct broker *broker,
                                struct controller_absence *ret_absence);
bool cluster_cause_no_controller(const struct broker *broker, char out[CLUSTER_CAUSE_BYTES]);
/* The same, but false unless this node is locked out. */
bool cluster_cause_locked_out(const struct broker *broker, char out[CLUSTER_CAUSE_BYTES]);

/* This node has lost the controller, and another node has a lease from it since. */
bool cluster_goes_on_without(const struct broker *broker, int32_t *ret_controller_id);

/* What has kept this node from writing partitions that it leads for longer than a failover. */
enum write_obstacle cluster_own_obstacle(const struct broker *broker);

/* Why a partition has no leader, or too few replicas in sync: the replicas' nodes that are down or
 * have no room. False when none is. */
bool cluster_cause_replicas(const struct broker *broker, const struct catalog_partition *partition,
                            char out[CLUSTER_CAUSE_BYTES]);

/* Bytes as people read them: "3.1 GiB". Returns `out`. */
const char *cluster_bytes_text(uint64_t bytes, char out[16]);

#endif
