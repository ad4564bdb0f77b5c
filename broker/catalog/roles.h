/* SPDX-License-Identifier: Apache-2.0 */
/* process.roles of the nodes in a cluster that Kafka's keys have formed. A node that differs from
 * the default stores its roles as a feature before it registers. So no format changes, and a node
 * of an earlier release applies the same commands. */
#ifndef BROKER_CATALOG_ROLES_H
#define BROKER_CATALOG_ROLES_H

#include "catalog/catalog.h"

/* Bits of the feature's level. A node without any is both broker and controller. */
enum {
    ROLES_CONTROLLER_ONLY = 1, /* Clients do not see it, and it gets no replicas. */
    ROLES_BROKER_ONLY = 2,     /* It votes only while controllers are too few: core/voters.h. */
    /* A broker whose configuration has default.replication.factor or min.insync.replicas. A
     * separate controller does not see that file, and must not replace these values by its
     * defaults. */
    ROLES_OWN_DEFAULTS = 4,
    /* Of those two keys it has only min.insync.replicas. Bit 8 is in unclean.h. */
    ROLES_ONLY_MINIMUM = 16
};

enum { ROLES_NOTE_BYTES = 32 };

/* The name of the feature. */
struct slice roles_note(int32_t node_id, char name[ROLES_NOTE_BYTES]);

int16_t roles_of(const struct catalog *catalog, int32_t node_id);
bool roles_is_broker(const struct catalog *catalog, int32_t node_id);
bool roles_is_controller(const struct catalog *catalog, int32_t node_id);

/* Whether the node is a broker and does not drain. */
bool roles_takes_replicas(const struct catalog *catalog, const struct catalog_node *node);

/* Registered nodes, also fenced and draining ones. */
uint32_t roles_broker_count(const struct catalog *catalog);

/* Whether fewer than three registered controllers stay in the cluster. */
bool roles_brokers_vote(const struct catalog *catalog);

#endif
