/* SPDX-License-Identifier: Apache-2.0 */
/* One command for each change, with what makes it compare and set. It is proposed until it is
 * known what became of it: meanwhile whoever it takes in counts, and if that one is gone, nothing
 * else would ever tell. A command that counted once does not count again. */
#include "replicate/core/isr.h"

#include "base/assertion.h"
#include "base/memory.h"

enum { AGAIN_MS = 500 };

struct isr_change {
    struct catalog_proposal proposal;
    struct isr_changes *changes;
    struct partition *partition; /* Counted. */
    struct timer again;
    struct uuid id; /* The command's. */
    int32_t leader_epoch, partition_epoch;
    uint32_t isr_count;
    int32_t isr[CATALOG_REPLICAS_MAX];
    int64_t isr_epochs[CATALOG_REPLICAS_MAX];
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

static void change_done(struct isr_change *change,
                        void (*ended)(struct partition *partition, enum error error))
{
    change->changes->under_way--;
    ended(change->partition, change->proposal.outcome.error);
    partition_unref(change->partition);
    memory_free(change);
}

static void isr_change_ended(struct catalog_proposal *proposal)
{
    struct isr_change *change = container_of(proposal, struct isr_change, proposal);
    const struct catalog_outcome *outcome = &proposal->outcome;
    bool known = outcome->index > 0 || outcome->error == ERROR_CLOSING;
    if (known || change->changes->stopped)
        change_done(change, partition_isr_change_ended);
    else
        executor_timer_start(change->changes->executor, &change->again, AGAIN_MS);
}

static void yield_ended(struct catalog_proposal *proposal)
{
    change_done(container_of(proposal, struct isr_change, proposal), partition_yield_ended);
}

static void claim_ended(struct catalog_proposal *proposal)
{
    change_done(container_of(proposal, struct isr_change, proposal), partition_claim_ended);
}

/* NULL: out of memory. */
static struct isr_change *change_new(struct isr_changes *changes, struct partition *partition,
                                     void (*done)(struct catalog_proposal *proposal))
{
    struct isr_change *change = memory_allocate(sizeof *change);
    if (change == NULL)
        return NULL;
    change->changes = changes;
    change->partition = partition_ref(partition);
    change->proposal.done = done;
    changes->under_way++;
    return change;
}

static void isr_change_propose(struct isr_change *change)
{
    const struct isr_changes *changes = change->changes;
    struct catalog_command command = {
        .kind = CATALOG_ISR_CHANGE,
        .id = change->id,
        .topic_id = partition_topic_id(change->partition),
        .node_id = changes->node_id,
        .partition = {.index = partition_index(change->partition),
                      .leader = changes->node_id,
                      .leader_epoch = change->leader_epoch,
                      .partition_epoch = change->partition_epoch,
                      .isr_count = change->isr_count},
    };
    memcpy(command.partition.isr, change->isr, sizeof change->isr);
    memcpy(command.isr_epochs, change->isr_epochs, sizeof change->isr_epochs);
    catalog_propose(changes->catalog, &command, &change->proposal);
}

static void isr_change_again(struct timer *timer)
{
    struct isr_change *change = container_of(timer, struct isr_change, again);
    if (change->changes->stopped)
        change_done(change, partition_isr_change_ended);
    else
        isr_change_propose(change);
}

static enum error change_isr(struct partition_quorum *quorum, struct partition *partition,
                             const int32_t *isr, uint32_t isr_count)
{
    struct isr_changes *changes = of(quorum);
    ASSERT(isr_count > 0 && isr_count <= CATALOG_REPLICAS_MAX);
    struct isr_change *change = change_new(changes, partition, isr_change_ended);
    if (change == NULL)
        return ERROR_OUT_OF_MEMORY;
    change->again.fire = isr_change_again;
    change->id = uuid_random(changes->executor);
    change->leader_epoch = partition_leader_epoch(partition);
    change->partition_epoch = partition_epoch(partition);
    change->isr_count = isr_count;
    for (uint32_t i = 0; i < isr_count; i++) {
        change->isr[i] = isr[i];
        change->isr_epochs[i] = node_epoch(quorum, isr[i]);
    }
    isr_change_propose(change);
    return ERROR_NONE;
}

static bool may_yield(struct partition_quorum *quorum, const struct partition *partition)
{
    const struct isr_changes *changes = of(quorum);
    struct uuid topic_id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_held_find_id(changes->catalog, &topic_id);
    struct catalog_partition now;
    return topic != NULL &&
           catalog_partition_find(changes->catalog, topic, partition_index(partition), &now) &&
           catalog_partition_is_held_without(changes->catalog, &now, changes->node_id);
}

/* A command in which this node speaks of its own replica. It is proposed once. */
static enum error replica_propose(struct isr_changes *changes, struct partition *partition,
                                  enum catalog_command_kind kind, bool sound,
                                  void (*done)(struct catalog_proposal *proposal))
{
    struct isr_change *change = change_new(changes, partition, done);
    if (change == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct catalog_command command = {.kind = kind,
                                      .topic_id = partition_topic_id(partition),
                                      .partition = {.index = partition_index(partition),
                                                    .partition_epoch = partition_epoch(partition)},
                                      .node_id = changes->node_id,
                                      .node_epoch = node_epoch(&changes->quorum, changes->node_id),
                                      .clean = sound};
    catalog_propose(changes->catalog, &command, &change->proposal);
    return ERROR_NONE;
}

static enum error yield(struct partition_quorum *quorum, struct partition *partition, bool sound)
{
    return replica_propose(of(quorum), partition, CATALOG_REPLICA_YIELD, sound, yield_ended);
}

static enum error claim(struct partition_quorum *quorum, struct partition *partition, bool sound)
{
    return replica_propose(of(quorum), partition, CATALOG_LEADER_CLAIM, sound, claim_ended);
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
                   .node_epoch = node_epoch},
        .executor = executor,
        .catalog = catalog,
        .node_id = node_id,
    };
}

void isr_changes_stop(struct isr_changes *changes)
{
    changes->stopped = true;
}

bool isr_changes_idle(const struct isr_changes *changes)
{
    return changes->under_way == 0;
}
