/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites the image for the nodes that survived the loss of the quorum's majority. This is no
 * command: the result becomes the first snapshot of a new metadata log.
 *
 * The lost nodes may have gone on without the survivors. So every counter jumps far ahead, and no
 * number that they gave out is given again. */
#ifndef BROKER_CATALOG_SURVIVORS_H
#define BROKER_CATALOG_SURVIVORS_H

#include "catalog/catalog.h"

enum {
    SURVIVORS_EPOCH_GAP = 1000000, /* Leader epochs, partition epochs and the Raft term. */
    SURVIVORS_NODE_ID_GAP = 100,
    /* Log indexes and producer ids go on from a multiple of these, at least one step ahead. */
    SURVIVORS_INDEX_BITS = 30,
    SURVIVORS_PRODUCER_ID_BITS = 40
};

/* How many schema ids to skip after a setback: more than a registry gives while its records are on
 * their way to a replica or the backup. The next setback may lose the record of this gap, and then
 * begins at the same id. So the gap grows with the clock, by ten ids a second within 25 hours. */
static inline int32_t survivors_schema_id_gap(int64_t wall_clock_ms)
{
    return 100000 + (int32_t)((uint64_t)wall_clock_ms / 100 % 900000);
}

/* What the survivors have of a partition, as far as the image knows. */
enum survivors_share {
    SURVIVORS_IN_SYNC, /* One of them is in sync or eligible. */
    SURVIVORS_BEHIND,  /* They have replicas, but those may lack committed records. */
    SURVIVORS_NOTHING  /* The partition starts empty. */
};
enum survivors_share survivors_share_of(const struct catalog_partition *partition,
                                        const int32_t *ids, uint32_t count);

/* Unregisters every node that is not in `ids` and takes it out of all replica lists. The survivors
 * are fenced until they register again, and each partition waits for one of them. Every id must be
 * registered. `term` is the highest Raft term that this node has seen. The catalog must have no
 * watchers, and is of no use after an error. TOO_LARGE: a counter cannot be raised again. */
enum error survivors_take_over(struct catalog *catalog, const int32_t *ids, uint32_t count,
                               int64_t term);

/* Before survivors_take_over: all partitions will be closed until they have been compared with the
 * backup (restoring.h). Every survivor must support CATALOG_LEVEL_SETBACKS. OUT_OF_MEMORY. */
enum error survivors_await_refill(struct catalog *catalog);

/* Whether `other` has changes that metadata which ends at this term and index lacks. */
static inline bool survivors_missed(const struct catalog *other, int64_t term, int64_t index)
{
    return catalog_applied_term(other) > term ||
           (catalog_applied_term(other) == term && catalog_applied_index(other) > index);
}

/* Whether such a newer catalog, saved at `saved_ms`, shows that the topic was deleted for good. */
static inline bool survivors_missed_deletion(const struct catalog *other, int64_t saved_ms,
                                             const struct catalog_topic *topic)
{
    return !topic->internal && topic->created_ms < saved_ms &&
           catalog_held_find_id(other, &topic->id) == NULL;
}

/* For a node that serves reads without a quorum: its partitions have no leader. Leader epochs stay,
 * because clients ignore metadata with a lower epoch than they have seen. The catalog must have no
 * watchers. OUT_OF_MEMORY. */
enum error survivors_resign(struct catalog *catalog, int32_t node_id);

/* Producer ids below this were given before the last recovery, or setback of __transaction_state.
 */
int64_t survivors_first_producer_id(const struct catalog *catalog);

/* Whether the node has not registered since the last recovery. */
bool survivors_awaited(const struct catalog *catalog, const struct catalog_node *node);

/* How many replicas the topic had before a recovery took some away; 0: it is owed none. The number
 * is kept as the level of a feature, the topic's note. */
uint32_t survivors_replicas_owed(const struct catalog *catalog, const struct catalog_topic *topic);

/* The name of the topic's note, in `name`. */
enum { SURVIVORS_NOTE_BYTES = 64 };
struct slice survivors_note(const struct catalog_topic *topic, char name[SURVIVORS_NOTE_BYTES]);

/* The name of a note whose topic has its replicas again or is gone; null: there is none. Valid
 * until the next apply. */
struct slice survivors_spent_note(const struct catalog *catalog);

#endif
