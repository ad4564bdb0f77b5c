/* SPDX-License-Identifier: Apache-2.0 */
/* The groups of the whole cluster: ListGroups to every node that coordinates any, and on request
 * one OffsetFetch to each for all of its groups. Inside the monitor. */
#ifndef BROKER_CLIENT_GROUP_LIST_H
#define BROKER_CLIENT_GROUP_LIST_H

#include "client/gather.h"
#include "client/groups.h"

struct client_group {
    struct slice id;
    struct slice state;
    enum group_type type;
    const group_offsets *offsets; /* NULL: not requested, or not answered. */
    int32_t node_id;              /* The coordinator that listed it. */
};

struct client_group_list {
    /* Set by the caller; zero the rest. */
    bool with_offsets;
    bool skips_own_node;
    void (*done)(void *context);
    void *context;

    /* Results, valid until client_group_list_done. */
    /* OUT_OF_MEMORY, INTERRUPTED. Missing nodes are no error, unless no broker of a foreign cluster
     * has answered. */
    enum error error;
    struct client_group *groups; /* Sorted by id, each once. */
    uint32_t count;
    uint32_t leaderless; /* Partitions of __consumer_offsets whose groups nobody coordinates. */
    struct client_gather
        gather; /* A request with an error names a node whose groups are missing. */

    int64_t timeout_ms; /* From here on the implementation's own. */
    int64_t epochs;
    bool is_repeated;
};

/* `done` comes exactly once, never from inside. The time-out counts for each of the two requests to
 * a node, and once more if coordinators move meanwhile. */
void client_group_list_start(struct client_group_list *list, struct broker *broker,
                             struct slice user, int64_t timeout_ms);

bool client_group_list_has(const struct client_group_list *list, struct slice id);

/* These two accept a zeroed struct. */
void client_group_list_cancel(struct client_group_list *list);
void client_group_list_done(struct client_group_list *list);

#endif
