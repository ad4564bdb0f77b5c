/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the nodes that step back for a set of bad links. It reads no clock and keeps no state.
 *
 * One end of each bad link is blamed, so that all other nodes reach each other. A follower that
 * only left the ISR would not do: coordinators and mounts also need the link. */
#ifndef BROKER_HANDLE_LINKS_COVER_H
#define BROKER_HANDLE_LINKS_COVER_H

#include <stdbool.h>
#include <stdint.h>

enum { BAD_LINKS_MAX = 32 }; /* With so many of them the network as a whole is at fault. */

/* The numbers are sent between nodes. Another release may send others. */
enum bad_link_kind {
    BAD_LINK_SILENT = 1,
    BAD_LINK_SLOW = 2,         /* Or it fails again and again. */
    BAD_LINK_TO_CONTROLLER = 3 /* `from` is fenced. It runs, and does not reach the controller. */
};

struct bad_link {
    int32_t from, to;
    int32_t blamed_id; /* The end that steps back; -1: none. */
    enum bad_link_kind kind;
};

/* It has each pair of nodes once. */
struct bad_links {
    uint32_t count;
    struct bad_link each[BAD_LINKS_MAX];
};

/* What the cluster loses if a node steps back, from the least to the most. */
enum link_end_cost { LINK_END_FENCED, LINK_END_STEPPED_BACK, LINK_END_SERVES, LINK_END_CONTROLLER };

struct link_end {
    int32_t node_id;
    enum link_end_cost cost;
    bool is_broker;
};

/* Sets `blamed_id` of each link. `ends` has each node with a bad link, and may repeat it. `brokers`
 * counts those of the whole cluster. */
void links_cover(struct bad_links *links, const struct link_end *ends, uint32_t end_count,
                 uint32_t brokers);

static inline bool bad_link_touches(const struct bad_link *link, int32_t node_id)
{
    return link->from == node_id || link->to == node_id;
}

static inline int32_t bad_link_other_end(const struct bad_link *link, int32_t node_id)
{
    return link->from == node_id ? link->to : link->from;
}

#endif
