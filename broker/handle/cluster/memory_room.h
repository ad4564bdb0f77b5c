/* SPDX-License-Identifier: Apache-2.0 */
/* Admits a command only if every node has the memory for what it adds. Inside the monitor.
 *
 *   each node --its room, in heartbeats--> controller: room_gate --> the metadata log
 *
 * A node tells how much the catalog and its replicas may take in all, and not what is left. So the
 * figure does not age as topics come and go. The rest is reckoned from the catalog and from the
 * commands on their way (catalog/costs.h). */
#ifndef BROKER_HANDLE_MEMORY_ROOM_H
#define BROKER_HANDLE_MEMORY_ROOM_H

#include "base/account.h"
#include "catalog/catalog.h"

struct arena;
struct broker;
struct memory_room; /* cluster_view.h */

struct memory_room room_of_own_node(const struct broker *broker);

/* Every command passes it on the node that leads the metadata quorum. A refusal is MEMORY_LIMIT. */
struct room_gate {
    struct catalog_proposer proposer;
    struct catalog_proposer *next;
    struct broker *broker; /* NULL: it admits all, because the node starts or has ended. */
};

void room_gate_init(struct room_gate *gate, struct catalog_proposer *next);

/* The gate's decision as far as this node knows, for dry runs and for a reason with figures. */
enum error room_check(struct broker *broker, const struct catalog_command *command,
                      struct arena *arena, struct slice *ret_reason);

/* The same for so many new partitions that have no places yet. It refuses them only if they would
 * not fit with one replica each, spread in the best way. */
enum error room_check_count(struct broker *broker, uint32_t count, struct arena *arena,
                            struct slice *ret_reason);

/* The text for the outcome of a command that adds to `kind`, which is PARTITIONS or METADATA. For
 * MEMORY_LIMIT it has the figures of the node with the least room. */
const char *room_error_text(struct broker *broker, struct arena *arena, enum account_kind kind,
                            enum error error);

/* Whether the node has no room for one more replica. */
bool room_is_used_up(struct broker *broker, int32_t node_id);

#endif
