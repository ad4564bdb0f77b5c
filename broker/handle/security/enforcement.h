/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a node without authorizer.class.name enforces the access rules. Each node stores
 * a note about its key as a feature before it registers. So no format changes, and a node of an
 * earlier release applies the same commands. secure/README.md has the rules. Inside the monitor. */
#ifndef BROKER_HANDLE_ENFORCEMENT_H
#define BROKER_HANDLE_ENFORCEMENT_H

#include "handle/broker.h"

/* The numbers are stored. */
enum enforcement_stance {
    ENFORCEMENT_UNKNOWN, /* The node has no note: it is new, or of a release before 0.7.0. */
    ENFORCEMENT_UNSET,   /* It lacks the key, and follows the cluster's default. */
    ENFORCEMENT_HELD,    /* It lacks the key, and enforces until it gets an empty one. */
    ENFORCEMENT_ON,
    ENFORCEMENT_OFF, /* Its key is empty. */
};

struct enforcement_note {
    enum enforcement_stance stance;
    bool has_logins; /* Clients of other machines log in, and topicfs.insecure is false. */
    bool is_first;   /* It has had the key since the cluster was founded or unused. */
};

enum { ENFORCEMENT_NAME_BYTES = 32 };

struct enforcement_note enforcement_note_of(const struct catalog *catalog, int32_t node_id);
/* The command points into `name`. */
struct catalog_command enforcement_note_command(int32_t node_id, struct enforcement_note note,
                                                char name[ENFORCEMENT_NAME_BYTES]);

/* Returns ON, OFF or UNSET. */
enum enforcement_stance enforcement_configured(const struct config_set *config);

/* Whether the cluster has the mark ACCESS_DEFAULT_FEATURE. */
bool enforcement_is_default(const struct catalog *catalog);

/* For a node of a cluster. The controller also registers nodes that have never run. */
bool enforcement_node_has_run(const struct catalog *catalog, int32_t node_id);

/* Whether the cluster has no user and no user's topic, also not in the trash. */
bool enforcement_cluster_is_unused(const struct catalog *catalog);

/* Whether a node with this stored stance enforces the rules until it gets an empty key. */
bool enforcement_is_kept(enum enforcement_stance stance);

/* Returns a node because of which this one must begin to enforce without the key, or -1. `is_new`
 * says that this node has never served. */
int32_t enforcement_holder(const struct broker *broker, bool is_new);

/* Whether this node must enforce without the key. It has stored its note for this start. */
bool enforcement_is_due(const struct broker *broker, bool is_new);

/* Whether the operator has chosen an open cluster: another broker has an empty key, and no other
 * broker enforces the rules. */
bool enforcement_is_declined(const struct broker *broker);

/* Whether this node enforces the rules if it starts with its stored note. */
bool enforcement_is_on(const struct broker *broker);

/* Returns NAMING_ON or NAMING_OFF by a broker's last heartbeat, or NAMING_UNKNOWN. */
int32_t enforcement_reported(const struct broker *broker, int32_t node_id);

#endif
