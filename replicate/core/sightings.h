/* SPDX-License-Identifier: Apache-2.0 */
/* Where the nodes of the cluster were seen last, other than where they registered.
 *
 *   topicfs.nodes --CLUSTER_QUERY--> node 2 is at b:9092 --.
 *   a node that asks, or connects for Raft, from elsewhere -+--> sightings_find
 *
 * A node of a formed cluster looks once when it starts, before it takes part in anything: a second
 * one with the same data must not vote. It looks again for as long as it knows no leader: the
 * addresses of all nodes may have changed at once, and nobody could tell the catalog. Inside the
 * monitor. */
#ifndef REPLICATE_CORE_SIGHTINGS_H
#define REPLICATE_CORE_SIGHTINGS_H

#include "replicate/core/bootstrap.h"
#include "replicate/core/quorum.h"

struct sightings;

struct sightings_options {
    struct executor *executor;
    struct caller *caller;
    const struct bootstrap_address *addresses; /* Copied. */
    uint32_t address_count;                    /* At most FOUNDING_MEMBERS_MAX. */
    int32_t self;                              /* This node's own place in the list; -1. */
    struct bootstrap_address advertised;       /* Where other nodes reach this one. */
    int32_t node_id;
    bool is_kafkas_list; /* It names the controllers. */
    /* The list is asked also while there is a leader. The other nodes may be a majority without the
     * listed ones, and a listed node that lost its disk must hear of them before it founds. */
    bool reminds;
    struct uuid cluster_id;
    struct uuid node_uuid;
    struct uuid incarnation_id; /* Of this process. */
    /* Once, as a task, when all have answered the first time or are late: NONE, or why this node
     * must not take part: DUPLICATE_BROKER_REGISTRATION, INCONSISTENT_CLUSTER_ID,
     * BROKER_ID_NOT_REGISTERED: the cluster has removed it. */
    void (*looked)(void *context, enum error error, const struct failure *failure);
    /* The controller said in a later look that the cluster has removed this node. Perhaps more than
     * once; must not stop the sightings from inside. */
    void (*removed)(void *context);
    /* A later look has found the node that this one is a copy of, so this one must stop. It is
     * called once, and must not stop the sightings from inside. May be NULL. */
    void (*original_met)(void *context, const struct failure *failure);
    /* While it returns true the list is asked, although the quorum names a leader. Raft never
     * forgets the leader of a node without a vote, which may have been removed. May be NULL. */
    bool (*lacks_lease)(void *context);
    /* Whether a node of this id and uuid (NULL: proved to be it) may be elsewhere than where it
     * registered. */
    bool (*plausible)(void *context, int32_t node_id, const struct uuid *node_uuid);
    /* This node's lineage; borrowed. `lineage_met` is told of every answer with another one, before
     * `looked`. It must not stop the sightings from inside. Both may be NULL. */
    const struct lineage *lineage;
    void (*lineage_met)(void *context, enum lineage_verdict verdict, const struct lineage *lineage,
                        const struct bootstrap_address *address);
    void *context;
};

enum { SIGHTINGS_TIMEOUT_MS = 1000, SIGHTINGS_RETRY_MS = 4000, SIGHTINGS_INTERVAL_MS = 1000 };

struct sightings *sightings_new(const struct sightings_options *options);

/* Looks for the first time; `looked` comes. */
void sightings_start(struct sightings *sightings);

/* Looks again whenever this quorum knows no leader, until stopped. */
void sightings_attend(struct sightings *sightings, struct quorum *quorum);

/* The node itself has said, on a proved connection, that it is there: "host:port" or
 * "[host]:port". What is neither is not noted. */
void sightings_note(struct sightings *sightings, int32_t node_id, struct slice address);

/* A node at that address, given as above, seems to have another lineage: asks it, unless such a
 * question is under way or the node is known to be apart. */
void sightings_ask(struct sightings *sightings, struct slice address);

/* Where it was seen; false: nowhere but at `registered` (NULL: it is not registered). Both may be
 * out of date: the answers take turns. */
bool sightings_find(struct sightings *sightings, int32_t node_id,
                    const struct bootstrap_address *registered,
                    struct bootstrap_address *ret_address);

/* Whether a node of the list is there and did not answer when it was asked last. Accepts NULL. */
bool sightings_silent(const struct sightings *sightings, const char *host, int32_t port);
/* Whether the reason is that it does not accept this node's token. */
bool sightings_refuses(const struct sightings *sightings, const char *host, int32_t port);

/* Whether a node of the list is there, and told of an old disk when it was asked last. Accepts
 * NULL. */
bool sightings_old(const struct sightings *sightings, const char *host, int32_t port);

/* Where a node answers that was recovered separately from this one; NULL: nowhere. That address is
 * asked every few seconds, until another node answers there. Accepts NULL. */
const struct bootstrap_address *sightings_apart(const struct sightings *sightings);

/* Calls nobody back any more; frees itself when the last call has ended. Accepts NULL. */
void sightings_stop(struct sightings *sightings);

#endif
