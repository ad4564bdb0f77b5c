/* SPDX-License-Identifier: Apache-2.0 */
/* The controller's requests in each stage of a round. Each stage is planned when the one before it
 * has ended, so it has every topic that the earlier marks may refer to. */
#include "backup/rounds/state.h"

#include "backup/restore.h"
#include "base/array.h"
#include "base/memory.h"

enum {
    HOLD_WAIT_MS = 600,      /* For the markers of decided transactions. */
    HELD_MARK_WAIT_MS = 150, /* For a log or a new leader, while commits wait. */
    MARK_WAIT_MS = 5000
};

static const struct catalog_topic *state_topic(const struct catalog *catalog)
{
    return catalog_topic_find(catalog, slice_of("__transaction_state"));
}

static enum round_stage stage_of(const struct catalog_topic *topic)
{
    if (strcmp(topic->name, "__consumer_offsets") == 0 ||
        strcmp(topic->name, "__share_group_state") == 0)
        return ROUND_GROUPS;
    return strcmp(topic->name, "_schemas") == 0 ? ROUND_SAVE : ROUND_RECORDS;
}

int64_t plan_coordinators(const struct catalog *catalog)
{
    const struct catalog_topic *topic = state_topic(catalog);
    struct catalog_partition partition;
    int64_t sum = 0;
    for (int32_t i = 0; topic != NULL && catalog_partition_find(catalog, topic, i, &partition); i++)
        sum += 2 + (int64_t)partition.leader_epoch;
    return sum;
}

static struct round_node *node_find(const struct round *round, int32_t id)
{
    for (uint32_t i = 0; i < round->node_count; i++)
        if (round->nodes[i].id == id)
            return &round->nodes[i];
    return NULL;
}

/* ---- the beginning ---- */

bool plan_is_given_up(const struct catalog *catalog, const struct catalog_topic *topic,
                      int32_t index)
{
    struct catalog_partition partition;
    return topic->deleted_ms != 0 && catalog_partition_find(catalog, topic, index, &partition) &&
           partition.leader < 0;
}

/* A round that is torn from the start has no use for a hold. */
static void leaders_check(struct rounds *rounds)
{
    const struct catalog *catalog = rounds->broker->catalog;
    struct catalog_partition partition;
    catalog_for_held(topic, catalog) {
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++) {
            if (partition.leader >= 0 || plan_is_given_up(catalog, topic, i))
                continue;
            if (restore_has_topic(catalog, topic))
                break;
            round_note(&rounds->round, ERROR_LEADER_NOT_AVAILABLE, "%.200s/%d has no leader",
                       topic->name, i);
            rounds->round.is_torn = true;
            return;
        }
    }
}

enum error plan_begin(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    const struct catalog *catalog = rounds->broker->catalog;
    round->nodes = memory_allocate_array(catalog_node_count(catalog), sizeof *round->nodes);
    if (round->nodes == NULL)
        return ERROR_OUT_OF_MEMORY;
    catalog_for_nodes(node, catalog) {
        round->nodes[round->node_count++] = (struct round_node){.id = node->id};
    }
    round->coordinators = plan_coordinators(catalog);
    if (round->coordinators != 0)
        leaders_check(rounds);
    round->is_held = round->coordinators != 0 && !round->is_torn;
    return ERROR_NONE;
}

/* ---- a stage ---- */

struct planning {
    struct rounds *rounds;
    uint32_t doubted_tails;
    bool fills; /* Otherwise the partitions of each node are counted. */
    enum error error;
};

static struct backup_round_request *body_of(struct planning *planning, struct round_node *node)
{
    struct round *round = &planning->rounds->round;
    if (node == NULL || node->has_failed || planning->error != ERROR_NONE)
        return NULL;
    if (node->request != NULL)
        return node->request->body;
    node->request = client_gather_add(&round->gather, API_BACKUP_ROUND, 0);
    struct backup_round_request *body = node->request->body;
    bool is_held = round->is_held && !round->is_torn;
    node->takes_part = true;
    node->request->target = client_to_node(node->id);
    node->request->should_retry = client_never_retry;
    body->step = round->stage == ROUND_HOLD   ? STEP_HOLD
                 : round->stage == ROUND_SAVE ? STEP_SAVE
                                              : STEP_MARK;
    body->round_id = round->id;
    body->current_ms = planning->rounds->opening.last_ms;
    body->generation = planning->rounds->opening.generation;
    body->is_held = is_held;
    body->max_wait_ms = body->step == STEP_HOLD              ? HOLD_WAIT_MS
                        : is_held && body->step == STEP_MARK ? HELD_MARK_WAIT_MS
                                                             : MARK_WAIT_MS;
    return body;
}

static void entry_add(struct planning *planning, const struct uuid *topic_id, int32_t partition)
{
    struct round *round = &planning->rounds->round;
    if (!array_room(round->entries, round->entry_capacity, round->entry_count, 1)) {
        planning->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    round->entries[round->entry_count++] =
        (struct entry){.row = {.topic_id = *topic_id, .partition = partition}};
}

static void partition_plan(struct planning *planning, const struct catalog_topic *topic,
                           const struct catalog_partition *partition)
{
    struct round *round = &planning->rounds->round;
    struct backup_round_request *body = body_of(planning, node_find(round, partition->leader));
    if (!planning->fills) {
        entry_add(planning, &topic->id, partition->index);
        if (partition->leader < 0 && topic->deleted_ms == 0)
            round_note(round, ERROR_LEADER_NOT_AVAILABLE, "%.200s/%d has no leader", topic->name,
                       partition->index);
        if (body != NULL)
            body->partitions_count++;
        return;
    }
    if (body == NULL)
        return;
    const struct checkpoint *base = planning->rounds->opening.base;
    const struct checkpoint_row *row =
        base == NULL ? NULL : checkpoint_row_find(base, &topic->id, partition->index);
    /* Without its last row the leader begins again at the end of the pieces. */
    if (row != NULL && row->span_count > 0 && row->first_tail < planning->doubted_tails)
        row = NULL;
    const struct checkpoint_row *other =
        witness_row(planning->rounds, &topic->id, partition->index);
    body->partitions[body->partitions_count++] = (struct backup_round_request_partition){
        .topic_id = topic->id,
        .partition_index = partition->index,
        .leader_epoch = partition->leader_epoch,
        .floor_offset = row == NULL ? 0 : checkpoint_row_floor(row),
        .end_offset = row == NULL ? 0 : row->end_offset,
        .last_epoch = row == NULL ? -1 : row->last_epoch,
        .witness_end_offset = other == NULL ? 0 : other->end_offset,
        .witness_epoch = other == NULL ? 0 : other->last_epoch,
        .is_doubted = row != NULL && partition->doubted_epoch > 0 &&
                      row->last_epoch < partition->doubted_epoch};
}

static void topics_plan(struct planning *planning)
{
    const struct catalog *catalog = planning->rounds->broker->catalog;
    struct catalog_partition partition;
    catalog_for_held(topic, catalog) {
        if (!backup_saves(topic) || stage_of(topic) != planning->rounds->round.stage)
            continue;
        if (restore_has_topic(catalog, topic)) {
            if (!planning->fills)
                entry_add(planning, &topic->id, -1);
            continue;
        }
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
            partition_plan(planning, topic, &partition);
        if (planning->error != ERROR_NONE)
            return;
    }
}

static void coordinators_plan(struct planning *planning)
{
    struct round *round = &planning->rounds->round;
    const struct catalog *catalog = planning->rounds->broker->catalog;
    const struct catalog_topic *topic = state_topic(catalog);
    struct catalog_partition partition;
    for (int32_t i = 0; topic != NULL && catalog_partition_find(catalog, topic, i, &partition);
         i++) {
        struct round_node *node = node_find(round, partition.leader);
        struct backup_round_request *body = body_of(planning, node);
        if (body == NULL) {
            round->is_torn = true;
            continue;
        }
        node->holds = true;
        if (body->coordinators == NULL)
            body->coordinators = arena_allocate_array(&node->request->arena, topic->partition_count,
                                                      sizeof *body->coordinators);
        if (body->coordinators == NULL)
            planning->error = ERROR_OUT_OF_MEMORY;
        else
            body->coordinators[body->coordinators_count++] =
                (struct backup_round_request_coordinator){.partition_index = i,
                                                          .leader_epoch = partition.leader_epoch};
    }
}

enum error plan_stage(struct rounds *rounds)
{
    struct round *round = &rounds->round;
    struct planning planning = {.rounds = rounds, .doubted_tails = watch_doubted_tails(rounds)};
    for (uint32_t i = 0; i < round->node_count; i++)
        round->nodes[i].request = NULL;
    if (round->is_held && (round->stage == ROUND_HOLD || round->stage == ROUND_SAVE))
        coordinators_plan(&planning);
    for (uint32_t i = 0; i < round->node_count; i++) {
        struct round_node *node = &round->nodes[i];
        /* A request that says that the round is torn ends the node's hold. */
        if (round->stage == ROUND_SAVE ? node->takes_part : node->holds && round->is_torn)
            (void)body_of(&planning, node);
    }
    if (round->stage == ROUND_HOLD)
        return planning.error;
    topics_plan(&planning);
    for (uint32_t i = 0; i < round->node_count; i++) {
        struct client_request *request = round->nodes[i].request;
        if (request == NULL)
            continue;
        struct backup_round_request *body = request->body;
        body->partitions = arena_allocate_array(&request->arena, body->partitions_count + 1,
                                                sizeof *body->partitions);
        body->partitions_count = 0;
        if (body->partitions == NULL)
            planning.error = ERROR_OUT_OF_MEMORY;
    }
    planning.fills = true;
    if (planning.error == ERROR_NONE)
        topics_plan(&planning);
    return planning.error;
}
