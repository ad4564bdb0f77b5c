/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's settings: the list of nodes, which of them this node is,
 * and the token. The list is topicfs.nodes, or Kafka's list of controllers (settings_quorum.c).
 */
#ifndef BROKER_CONFIG_NODE_CLUSTER_SETTINGS_H
#define BROKER_CONFIG_NODE_CLUSTER_SETTINGS_H

#include "catalog/roles.h"
#include "config/config.h"
#include "config/node/endpoint.h"
#include "replicate/core/bootstrap.h"

/* Zero-initialised: a cluster of one. */
struct cluster_settings {
    struct bootstrap_address *nodes;
    uint32_t node_count;
    int32_t self;             /* This node's index in nodes; -1: it joins. */
    int32_t wanted_node_id;   /* -1: node.id is not set. */
    char *token_file;         /* Absolute; NULL: none. */
    struct cluster_name name; /* cluster.id */
    /* The key of Kafka's that gave the list; NULL: none did, and the next three are zero. */
    const char *kafka_key;
    int16_t roles;        /* Bits of catalog/roles.h. */
    uint32_t voter_count; /* Zero, or node_count where the list has ids. */
    int32_t voter_ids[FOUNDING_MEMBERS_MAX];
};

/* HOST:PORT, comma-separated; an IPv6 address in brackets. INVALID_CONFIG quotes what is wrong:
 * also an address named twice, and more than FOUNDING_MEMBERS_MAX. */
enum error cluster_nodes_parse(const char *list, struct bootstrap_address *ret_nodes,
                               uint32_t *ret_count, struct failure *failure);

/* The same for controller.quorum.bootstrap.servers, and with `ret_ids` for the ID@HOST:PORT of
 * controller.quorum.voters. An id that is named twice is refused too. */
enum error cluster_controllers_parse(const char *key, const char *list,
                                     struct bootstrap_address *ret_nodes, int32_t *ret_ids,
                                     uint32_t *ret_count, struct failure *failure);

/* The place of the one node of the list that is this machine's: INVALID_CONFIG when none or several
 * are, as then `listeners` must say it. Resolves names. */
enum error cluster_self_by_address(const struct cluster_settings *cluster, int32_t *ret_self,
                                   struct failure *failure);

/* The place of the node that one of the listeners names: by host and port, else by port and being
 * this machine's (127.0.0.2:P may be one of several of them). -1: none. */
int32_t cluster_self_by_port(const struct cluster_settings *cluster,
                             const struct endpoint *listeners, uint32_t listener_count);

/* topicfs.nodes, topicfs.token.file, node.id, cluster.id; `self` is left -1. A list without a token
 * is refused.
 */
enum error cluster_settings_load(const struct config_set *config,
                                 struct cluster_settings *ret_cluster, struct failure *failure);
void cluster_settings_done(struct cluster_settings *cluster);

#endif
