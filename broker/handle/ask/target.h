/* SPDX-License-Identifier: Apache-2.0 */
/* Where a request goes, and which node that is now. Inside the monitor. */
#ifndef BROKER_HANDLE_ASK_TARGET_H
#define BROKER_HANDLE_ASK_TARGET_H

#include "base/error.h"
#include "base/slice.h"
#include "base/uuid.h"

struct broker;

enum client_target_kind {
    CLIENT_TO_ANY_NODE, /* Any node can answer; inside a node that is this one. */
    CLIENT_TO_NODE,
    CLIENT_TO_LEADER,
    CLIENT_TO_GROUP,
    CLIENT_TO_TRANSACTION,
    CLIENT_TO_SHARE_STATE,
};

struct client_target {
    enum client_target_kind kind;
    int32_t node_id;
    struct uuid topic_id;
    int32_t partition;
    bool includes_trash; /* A topic in the trash still counts as present. */
    struct slice key;    /* The group id or the transactional id. Borrowed. */
};

static inline struct client_target client_to_node(int32_t node_id)
{
    return (struct client_target){.kind = CLIENT_TO_NODE, .node_id = node_id};
}

static inline struct client_target client_to_leader(struct uuid topic_id, int32_t partition)
{
    return (struct client_target){
        .kind = CLIENT_TO_LEADER, .topic_id = topic_id, .partition = partition};
}

static inline struct client_target client_to_group(struct slice group_id)
{
    return (struct client_target){.kind = CLIENT_TO_GROUP, .key = group_id};
}

static inline struct client_target client_to_transaction(struct slice transactional_id)
{
    return (struct client_target){.kind = CLIENT_TO_TRANSACTION, .key = transactional_id};
}

/* The share coordinator of one partition in one share group. */
static inline struct client_target client_to_share_state(struct slice group_id,
                                                         struct uuid topic_id, int32_t partition)
{
    return (struct client_target){.kind = CLIENT_TO_SHARE_STATE,
                                  .key = group_id,
                                  .topic_id = topic_id,
                                  .partition = partition};
}

struct client_route {
    int32_t node_id;      /* -1: none. */
    int32_t leader_epoch; /* -1 unless the target is a partition's leader. */
    bool is_guess;        /* Each failure gives another node (cluster/guesses.h). */
};

/* For client_throttled_since of backend.h. Zero it before the first use. */
struct client_throttle_mark {
    bool is_set;
    int32_t node_id;
    int64_t throttled_ms;
};

/* Looks the target up and changes nothing. LEADER_NOT_AVAILABLE, COORDINATOR_NOT_AVAILABLE: no node
 * has the role now. UNKNOWN_TOPIC_OR_PARTITION: the partition does not exist. */
enum error client_target_find(struct broker *broker, const struct client_target *target,
                              struct client_route *ret_route);

/* Starts to create the internal topic that a coordinator needs, if it is missing. */
void client_target_provide(struct broker *broker, const struct client_target *target);

/* False until the first group is used: no group exists, and no coordinator could say so. */
bool client_groups_exist(const struct broker *broker);

#endif
