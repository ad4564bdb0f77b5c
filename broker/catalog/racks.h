/* SPDX-License-Identifier: Apache-2.0 */
/* The racks of the registered nodes, and how far voters and replicas can be spread over them. The
 * controller's plans and `.health` use the same rules, so health never waits for a move that is not
 * going to be made. Pure. */
#ifndef BROKER_CATALOG_RACKS_H
#define BROKER_CATALOG_RACKS_H

#include "catalog/catalog.h"

enum { RACKS_MAX = 256 /* As many as the quorum has members. */ };

struct rack {
    const char *name; /* Borrowed from the catalog: valid until the next apply. */
    uint32_t nodes;   /* Those that do not drain, whether they are up or not. */
};

struct racks {
    struct rack each[RACKS_MAX]; /* In the order of their first node ids. */
    uint32_t count;
    uint32_t unnamed; /* Nodes without a rack that do not drain. */
};

/* Both list every rack. The first counts the brokers, the second the nodes that may vote. */
void racks_read(const struct catalog *catalog, struct racks *ret_racks);
void racks_read_for_voters(const struct catalog *catalog, struct racks *ret_racks);

/* The index of a node's rack; -1: the node has none, or is not registered. */
int32_t racks_index_of(const struct racks *racks, const struct catalog *catalog, int32_t node_id);

/* How many of `replicas` replicas the fullest rack has when they are spread as far as possible over
 * the named racks. */
uint32_t racks_least_share(const struct racks *racks, uint32_t replicas);

/* Whether so many voters can be chosen that a majority is left without any one rack. A node without
 * a rack counts as a rack of its own. */
bool racks_fit_voters(const struct racks *racks, uint32_t voters);

/* There are several racks, and three voters can be spread over them in this way, but five cannot.
 */
bool racks_are_lopsided(const struct racks *racks);

#endif
