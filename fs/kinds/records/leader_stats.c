/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the client's stats as a state of the op. */
#include "fs/kinds/records/leader_stats.h"

#include "base/assertion.h"
#include "client/await.h"
#include "fs/tree/refresh.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

struct op_stats {
    struct client_stats stats; /* It comes first, so the state is also a client_stats. */
    void (*done)(struct node_op *op);
};

static void stats_cancel(void *state)
{
    client_stats_cancel(state);
}

static void stats_done(void *state)
{
    client_stats_done(state);
}

static const struct op_state_class stats_class = {
    .size = sizeof(struct op_stats), .cancel = stats_cancel, .done = stats_done};

struct client_stats *leader_stats_of(struct node_op *op)
{
    return node_op_state(op, &stats_class);
}

struct client_stats *leader_stats_make(struct node_op *op, uint32_t count)
{
    struct client_stats *stats = leader_stats_of(op);
    if (stats == NULL)
        return NULL;
    client_stats_done(stats);
    if (client_stats_init(stats, op->op.tree->broker, node_op_user(op), count) != ERROR_NONE) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    stats->read_uncommitted = op->op.tree->options.read_uncommitted;
    return stats;
}

struct client_stats *leader_stats_of_topic(struct node_op *op, const struct catalog_topic *topic)
{
    struct client_stats *stats = leader_stats_make(op, topic->partition_count);
    for (uint32_t i = 0; stats != NULL && i < stats->count; i++)
        stats->each[i] = (struct client_stat){.topic_id = topic->id, .index = (int32_t)i};
    return stats;
}

void leader_stats_add_place(struct client_stats *stats, struct source_place place)
{
    ASSERT(stats->place_count < CLIENT_PLACES_MAX);
    for (uint32_t i = 0; i < stats->count; i++)
        stats->each[i].places[stats->place_count] =
            (struct text_stat_request_place){.kind = (int8_t)place.kind, .value = place.value};
    stats->place_count++;
}

bool leader_stats_await(struct node_op *op, int64_t timeout_ms)
{
    op->op.asked = api_find(API_TEXT_STAT);
    return client_stats_await(&op->procedure, leader_stats_of(op), timeout_ms) == ERROR_NONE;
}

bool filled_partition_await(struct node_op *op, int32_t *ret_index)
{
    struct slice name = slice_of(op->topic_name);
    /* Another client may have added a partition with records. */
    if (!node_op_refresh_await(op, FOREIGN_TOPIC, name, REFRESH_ALWAYS))
        return false;
    const struct catalog_topic *topic = catalog_topic_find(op->op.tree->broker->catalog, name);
    if (topic == NULL) {
        node_op_done(op, ERROR_NOT_FOUND);
        return false;
    }
    struct client_stats *stats = leader_stats_of_topic(op, topic);
    if (stats == NULL)
        return false;
    stats->waits_for_leaders = true;
    if (!leader_stats_await(op, op->op.tree->options.answer_timeout_ms))
        return false;
    *ret_index = -1;
    for (uint32_t i = 0; i < stats->count && *ret_index < 0; i++) {
        const struct client_stat *stat = &stats->each[i];
        if (stat->answer == NULL) {
            node_op_fail(op, stat->error,
                         "cannot tell whether partition %d is empty: its leader does not answer",
                         stat->index);
            return false;
        }
        if (stat->answer->log_end_offset > stat->answer->log_start_offset)
            *ret_index = stat->index;
    }
    return true;
}

static void stats_gathered(void *context)
{
    struct node_op *op = context;
    const struct op_stats *own = node_op_state(op, &stats_class);
    if (!op->op.complete)
        own->done(op);
    op_unref(&op->op);
}

void leader_stats_gather(struct node_op *op, int64_t timeout_ms, void (*done)(struct node_op *op))
{
    struct op_stats *own = node_op_state(op, &stats_class);
    own->done = done;
    own->stats.done = stats_gathered;
    own->stats.context = op;
    op->op.asked = api_find(API_TEXT_STAT);
    op_ref(&op->op);
    client_stats_start(&own->stats, timeout_ms);
}
