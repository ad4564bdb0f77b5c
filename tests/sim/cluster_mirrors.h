/* SPDX-License-Identifier: Apache-2.0 */
/* Where a simulated cluster and the scenario of mirrors.h call each other. */
#ifndef TESTS_SIM_CLUSTER_MIRRORS_H
#define TESTS_SIM_CLUSTER_MIRRORS_H

#include "sim/cluster.h"

/* The two halves of cluster_step, for one cluster alone. */
struct cluster_event {
    int owner;      /* A slot; CLUSTER_NODES for the network, and one more for the clients. */
    int64_t due_ns; /* -1: there is no event. */
};
struct cluster_event cluster_event_next(struct cluster *cluster);
bool cluster_event_run(struct cluster *cluster, struct cluster_event event);
/* Kills the node, or stops it cleanly. */
void cluster_fault_end_process(struct cluster_node *node);

/* Before their nodes start. */
void cluster_mirrors_init(struct cluster *east, struct cluster *west);
/* The whole run. Afterwards all nodes are down, and `all` is freed. */
void cluster_mirrors_run(struct mirroring *all);
bool cluster_mirrors_reached_all(void);
/* Runs the earliest event of both clusters and their link. */
bool cluster_mirrors_step(struct mirroring *all);
void cluster_mirrors_step_node(struct cluster_node *node);
void cluster_mirrors_configure(struct cluster_node *node);

/* These two accept a node of another scenario, which has no dialer. */
struct mirror_dialer *cluster_mirrors_dialer(const struct cluster_node *node);
/* Its process has begun or ended. */
void cluster_mirrors_node_changed(struct cluster_node *node, bool closes_connections);

#endif
