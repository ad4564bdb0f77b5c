/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of ISRs wait for room in a small window, and then share a command. It is proposed until
 * its outcome is known, because a joining replica holds the high watermark back until then. Each
 * change names the epochs that it replaces, so it cannot count twice. */
#include "replicate/core/isr.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/preview.h"

#include <stdlib.h>

enum { AGAIN_MS = 500 };

struct isr_change {
    struct list link;
    struct partition *partition; /* Counted. */
    struct catalog_isr_change asked;
};

struct isr_command {
    struct catalog_proposal proposal;
    struct isr_changes *changes;
    struct isr_lane *lane;
    struct timer again;
    struct uuid id;
    struct list members; /* struct isr_change. */
    uint32_t count;
    struct catalog_isr_change sorted[];
};

/* A yield or a claim. */
struct replica_command {
    struct catalog_proposal proposal;
    struct isr_changes *changes;
    struct partition *partition; /* Counted. */
    void (*ended)(struct partition *partition, enum error error);
};

static struct isr_changes *of(struct partition_quorum *quorum)
{
    return container_of(quorum, struct isr_changes, quorum);
}

static bool may_join_isr(struct partition_quorum *quorum, int32_t node_id)
{
    const struct catalog_node *node = catalog_node_find(of(quorum)->catalog, node_id);
    return node != NULL && !node->fenced && !node->shutting_down;
}

static int64_t node_epoch(struct partition_quorum *quorum, int32_t node_id)
{
    const struct catalog_node *node = catalog_node_find(of(quorum)->catalog, node_id);
    return node == NULL ? -1 : node->epoch;
}

/* ---- changes of the ISR ---- */

static void send_soon(struct isr_changes *changes)
{
    if (list_empty(&changes->send.link))
        executor_post(changes->executor, &changes->send);
}

static void change_end(struct isr_changes *changes, struct isr_change *change, enum error error)
{
    changes->under_way--;
    partition_isr_change_ended(change->partition, error);
    partition_unref(change->partition);
    memory_free(change);
}

/* The outcome of a batch does not name its refused changes. A partition with a new epoch has got
 * its new ISR from the catalog, by this command or by another. */
static enum error result_in_batch(const struct isr_change *change)
{
    bool has_changed = partition_epoch(change->partition) != change->asked.partition_epoch;
    return has_changed ? ERROR_NONE : ERROR_INELIGIBLE_REPLICA;
}

static void command_end(struct isr_command *command)
{
    enum error error = command->proposal.outcome.error;
    bool is_applied_batch = error == ERROR_NONE && command->count > 1;
    for (struct list *link; (link = list_take(&command->members)) != NULL;) {
        struct isr_change *change = container_of(link, struct isr_change, link);
        change_end(command->changes, change, is_applied_batch ? result_in_batch(change) : error);
    }
    command->lane->commands--;
    if (command->lane->waiting_count > 0)
        send_soon(command->changes);
    memory_free(command);
}

static void command_answered(struct catalog_proposal *proposal)
{
    struct isr_command *command = container_of(proposal, struct isr_command, proposal);
    const struct catalog_outcome *outcome = &proposal->outcome;
    bool known = outcome->index > 0 || outcome->error == ERROR_CLOSING;
    if (known || command->changes->stopped)
        command_end(command);
    else
        executor_timer_start(command->changes->executor, &command->again, AGAIN_MS);
}

static void command_propose(struct isr_command *command)
{
    struct catalog_command proposed = {.kind = CATALOG_ISR_CHANGES,
                                       .id = command->id,
                                       .node_id = command->changes->node_id,
                                       .isr_changes = command->sorted,
                                       .isr_change_count = command->count};
    if (command->count == 1)
        catalog_command_changes_isr(&proposed, &command->sorted[0]);
    catalog_propose(command->changes->catalog, &proposed, &command->proposal);
}

static void command_again(struct timer *timer)
{
    struct isr_command *command = container_of(timer, struct isr_command, again);
    if (command->changes->stopped)
        command_end(command);
    else
        command_propose(command);
}

static struct isr_change *lane_take(struct isr_lane *lane)
{
    lane->waiting_count--;
    return container_of(list_take(&lane->waiting), struct isr_change, link);
}

static void command_start(struct isr_changes *changes, struct isr_lane *lane)
{
    uint32_t count = lane->waiting_count < CATALOG_ISR_CHANGES_MAX ? lane->waiting_count
                                                                   : CATALOG_ISR_CHANGES_MAX;
    struct isr_command *command =
        changes->stopped ? NULL
                         : memory_allocate(sizeof *command + count * sizeof *command->sorted);
    if (command == NULL) {
        change_end(changes, lane_take(lane), ERROR_OPERATION_NOT_ATTEMPTED);
        return;
    }
    command->proposal.done = command_answered;
    command->changes = changes;
    command->lane = lane;
    command->again.fire = command_again;
    command->id = uuid_random(changes->executor);
    list_init(&command->members);
    while (command->count < count) {
        struct isr_change *change = lane_take(lane);
        list_push(&command->members, &change->link);
        command->sorted[command->count++] = change->asked;
    }
    qsort(command->sorted, count, sizeof *command->sorted, catalog_partition_order);
    lane->commands++;
    command_propose(command);
}

static void lanes_send(struct task *task)
{
    struct isr_changes *changes = container_of(task, struct isr_changes, send);
    for (struct isr_lane *lane = changes->lanes; lane < changes->lanes + ISR_LANES; lane++) {
        while (lane->waiting_count > 0 && lane->commands < ISR_BATCHES_MAX)
            command_start(changes, lane);
    }
}

static void move_found(void *context, const struct leader_move *move)
{
    (void)move;
    *(enum isr_lane_kind *)context = ISR_LANE_MOVING;
}

static enum error lane_join(struct isr_changes *changes, struct isr_change *change)
{
    enum isr_lane_kind kind = ISR_LANE_PLAIN;
    struct catalog_command command = {.node_id = changes->node_id};
    catalog_command_changes_isr(&command, &change->asked);
    enum error error =
        catalog_preview(changes->catalog, &command, &(struct catalog_preview){move_found, &kind});
    if (error != ERROR_NONE)
        return error;
    list_push(&changes->lanes[kind].waiting, &change->link);
    changes->lanes[kind].waiting_count++;
    return ERROR_NONE;
}

static enum error change_isr(struct partition_quorum *quorum, struct partition *partition,
                             const int32_t *isr, uint32_t isr_count)
{
    struct isr_changes *changes = of(quorum);
    ASSERT(isr_count > 0 && isr_count <= CATALOG_REPLICAS_MAX);
    struct isr_change *change = memory_new(sizeof *change);
    struct catalog_isr_change *asked = &change->asked;
    asked->partition.topic_id = partition_topic_id(partition);
    asked->partition.index = partition_index(partition);
    asked->leader_epoch = partition_leader_epoch(partition);
    asked->partition_epoch = partition_epoch(partition);
    asked->isr_count = isr_count;
    for (uint32_t i = 0; i < isr_count; i++) {
        asked->isr[i] = isr[i];
        asked->isr_epochs[i] = node_epoch(quorum, isr[i]);
    }
    enum error error = lane_join(changes, change);
    if (error != ERROR_NONE) {
        memory_free(change);
        return error;
    }
    change->partition = partition_ref(partition);
    changes->under_way++;
    send_soon(changes);
    return ERROR_NONE;
}

/* ---- yields and claims ---- */

static void replica_answered(struct catalog_proposal *proposal)
{
    struct replica_command *own = container_of(proposal, struct replica_command, proposal);
    own->changes->under_way--;
    own->ended(own->partition, proposal->outcome.error);
    partition_unref(own->partition);
    memory_free(own);
}

static bool assignment_find(const struct catalog *catalog, const struct partition *partition,
                            struct catalog_partition *ret_assignment)
{
    struct uuid topic_id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &topic_id);
    return topic != NULL &&
           catalog_partition_find(catalog, topic, partition_index(partition), ret_assignment);
}

static int32_t replica_at(struct partition_quorum *quorum, const struct partition *partition,
                          uint32_t index)
{
    struct catalog_partition now;
    return assignment_find(of(quorum)->catalog, partition, &now) && index < now.replica_count
               ? now.replicas[index]
               : -1;
}

static bool may_yield(struct partition_quorum *quorum, const struct partition *partition)
{
    const struct isr_changes *changes = of(quorum);
    struct catalog_partition now;
    return assignment_find(changes->catalog, partition, &now) &&
           catalog_partition_is_held_without(changes->catalog, &now, changes->node_id);
}

/* A command in which this node speaks of its own replica. It is proposed once. */
static enum error replica_propose(struct isr_changes *changes, struct partition *partition,
                                  enum catalog_command_kind kind, bool sound,
                                  void (*ended)(struct partition *partition, enum error error))
{
    struct replica_command *own = memory_new(sizeof *own);
    *own = (struct replica_command){.proposal.done = replica_answered,
                                    .changes = changes,
                                    .partition = partition_ref(partition),
                                    .ended = ended};
    changes->under_way++;
    struct catalog_command command = {.kind = kind,
                                      .topic_id = partition_topic_id(partition),
                                      .partition = {.index = partition_index(partition),
                                                    .partition_epoch = partition_epoch(partition)},
                                      .node_id = changes->node_id,
                                      .node_epoch = node_epoch(&changes->quorum, changes->node_id),
                                      .clean = sound};
    catalog_propose(changes->catalog, &command, &own->proposal);
    return ERROR_NONE;
}

static enum error yield(struct partition_quorum *quorum, struct partition *partition, bool sound)
{
    return replica_propose(of(quorum), partition, CATALOG_REPLICA_YIELD, sound,
                           partition_yield_ended);
}

static enum error claim(struct partition_quorum *quorum, struct partition *partition, bool sound)
{
    return replica_propose(of(quorum), partition, CATALOG_LEADER_CLAIM, sound,
                           partition_claim_ended);
}

void isr_changes_init(struct isr_changes *changes, struct executor *executor,
                      struct catalog *catalog, int32_t node_id)
{
    *changes = (struct isr_changes){
        .quorum = {.change_isr = change_isr,
                   .may_yield = may_yield,
                   .yield = yield,
                   .claim = claim,
                   .may_join_isr = may_join_isr,
                   .node_epoch = node_epoch,
                   .replica_at = replica_at},
        .executor = executor,
        .catalog = catalog,
        .node_id = node_id,
        .send.run = lanes_send,
    };
    list_init(&changes->send.link);
    for (int kind = 0; kind < ISR_LANES; kind++)
        list_init(&changes->lanes[kind].waiting);
}

void isr_changes_stop(struct isr_changes *changes)
{
    changes->stopped = true;
}

bool isr_changes_idle(const struct isr_changes *changes)
{
    if (changes->executor == NULL) /* The start failed before isr_changes_init. */
        return true;
    return changes->under_way == 0 && list_empty(&changes->send.link);
}
