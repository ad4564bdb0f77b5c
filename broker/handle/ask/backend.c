/* SPDX-License-Identifier: Apache-2.0 */
/* The back end of a node, the choice of the back end, the list of lanes, and repeated refreshes. */
#include "handle/ask/backend.h"

#include "base/assertion.h"
#include "handle/ask/foreign.h"
#include "handle/ask/request.h"
#include "handle/broker.h"
#include "handle/groups/group_moves.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/coordination.h"

enum {
    LANE_FIRST = 1 << 16, /* Lower numbers are those of broker/foreign. */
    TOPIC_UPKEEP_MS = 10000,
    OTHER_UPKEEP_MS = 60000,
};

/* ---- a node's own cluster ---- */

static int32_t group_coordinator(const struct broker *broker, struct slice group_id)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic =
        catalog_topic_find(broker->catalog, slice_of("__consumer_offsets"));
    if (topic == NULL)
        return -1;
    int32_t index = group_partition_of(group_id, topic->partition_count, group_rule_of(broker));
    return catalog_partition_find(broker->catalog, topic, index, &partition) ? partition.leader
                                                                             : -1;
}

static int32_t share_coordinator(struct broker *broker, const struct client_target *target)
{
    struct catalog_partition partition;
    struct state_key key = {target->key, target->topic_id, target->partition};
    return share_state_place(broker, &key, &partition) ? partition.leader : -1;
}

static int32_t node_find(struct broker *broker, const struct client_target *target,
                         enum error *ret_refusal)
{
    *ret_refusal = ERROR_NONE;
    if (target->kind == CLIENT_TO_GROUP)
        return group_coordinator(broker, target->key);
    if (target->kind == CLIENT_TO_SHARE_STATE)
        return share_coordinator(broker, target);
    if (target->kind != CLIENT_TO_TRANSACTION)
        return broker->node_id;
    return transactions_topic_partitions(broker, false) > 0
               ? transaction_coordinator_node(broker, target->key)
               : -1;
}

static void internal_topic_provide(struct broker *broker, const struct client_target *target)
{
    if (target->kind == CLIENT_TO_GROUP)
        (void)offsets_topic_partitions(broker, true);
    else if (target->kind == CLIENT_TO_TRANSACTION)
        (void)transactions_topic_partitions(broker, true);
    else if (target->kind == CLIENT_TO_SHARE_STATE)
        (void)share_topic_partitions(broker, true);
}

static const struct client_backend own_cluster = {
    .node_find = node_find,
    .target_provide = internal_topic_provide,
    .answer_wait_ms = 3000,
    .fetch_grace_ms = 3000,
    .knows_config = true,
    .sees_internal_topics = true,
    .is_topicfs = true,
};

/* ---- any cluster ---- */

const struct client_backend *client_backend(const struct broker *broker)
{
    return broker->foreign != NULL ? &broker->foreign->backend : &own_cluster;
}

void client_target_doubt(struct broker *broker, const struct client_target *target,
                         enum error error)
{
    if (client_backend(broker)->target_doubt != NULL)
        client_backend(broker)->target_doubt(broker, target, error);
}

bool client_is_fresh(struct broker *broker, enum foreign_subject subject, struct slice name,
                     int64_t age_ms)
{
    const struct client_backend *backend = client_backend(broker);
    return backend->is_fresh == NULL || backend->is_fresh(broker, subject, name, age_ms);
}

bool client_topic_is_denied(struct broker *broker, struct slice name)
{
    const struct client_backend *backend = client_backend(broker);
    return backend->topic_is_denied != NULL && backend->topic_is_denied(broker, name);
}

bool client_trouble_add(struct broker *broker, const struct client_target *target,
                        struct text *reason)
{
    const struct client_backend *backend = client_backend(broker);
    return backend->trouble_add != NULL && backend->trouble_add(broker, target, reason);
}

int64_t client_throttled_since(struct broker *broker, int32_t node_id,
                               struct client_throttle_mark *mark)
{
    const struct client_backend *backend = client_backend(broker);
    if (backend->throttled_ms == NULL)
        return 0;
    const struct client_throttle_mark last = *mark;
    *mark = (struct client_throttle_mark){true, node_id, backend->throttled_ms(broker, node_id)};
    bool is_same =
        last.is_set && last.node_id == node_id && last.throttled_ms <= mark->throttled_ms;
    return is_same ? mark->throttled_ms - last.throttled_ms : 0;
}

void client_request_spare(struct client_request *request)
{
    if (client_backend(request->broker)->lanes == NULL)
        return;
    request->channel = CALL_CONTROL;
    request->attempt_ms = client_backend(request->broker)->answer_wait_ms;
}

/* ---- lanes ---- */

void client_lane_take(struct broker *broker, struct client_lane *lane)
{
    struct client_lane **at = client_backend(broker)->lanes;
    if (at == NULL || lane->number != 0)
        return;
    for (lane->number = LANE_FIRST; *at != NULL && (*at)->number == lane->number; at = &(*at)->next)
        lane->number++;
    lane->next = *at;
    *at = lane;
}

void client_lane_give(struct broker *broker, struct client_lane *lane)
{
    if (lane->number == 0)
        return;
    struct client_lane **at = client_backend(broker)->lanes;
    ASSERT(at != NULL);
    while (*at != lane)
        at = &(*at)->next;
    *at = lane->next;
    *lane = (struct client_lane){0};
}

uint32_t client_lanes_count(const struct broker *broker, struct slice group)
{
    uint32_t count = 0;
    struct client_lane *const *first = client_backend(broker)->lanes;
    for (const struct client_lane *lane = first == NULL ? NULL : *first; lane != NULL;
         lane = lane->next)
        count += !slice_is_null(lane->group) && slice_equals(lane->group, group);
    return count;
}

/* ---- refreshes ---- */

void client_upkeep(struct broker *broker, int64_t *due_ms, enum foreign_subject subject,
                   struct slice name)
{
    int64_t now_ms = executor_monotonic_ms(broker->executor);
    if (client_catalog_is_current(broker)) {
        *due_ms = INT64_MAX;
    } else if (now_ms >= *due_ms) {
        *due_ms = now_ms + (subject == FOREIGN_TOPIC ? TOPIC_UPKEEP_MS : OTHER_UPKEEP_MS);
        client_backend(broker)->refresh_soon(broker, subject, name);
    }
}
