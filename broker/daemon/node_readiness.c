/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what the probes say, on a timer of the control loop that enters the monitor. When either
 * is stuck, the beats end and /livez fails.
 *
 *   starting --serves--> catching up --votes, and is in every ISR--> ready --stop--> stopping
 *
 * A ready node stays ready until it stops or steps back. Otherwise it cannot tell whether it or the
 * others have failed, and a Service that loses its last ready node also loses the reads that the
 * node still serves. */
#include "daemon/node.h"

#include "catalog/ids.h"
#include "catalog/lost_nodes.h"

enum { UNREADY_MS = 100, READY_MS = 5000, VOTERS_FOR_A_FAILURE = 3 };

/* ---- the cluster ---- */

struct census {
    uint32_t replicas, lagging;
};

/* A replica without a leader has nothing to copy, so it does not lag. */
static struct census census_take(const struct catalog *catalog, int32_t node_id)
{
    struct census census = {0};
    struct catalog_partition partition;
    catalog_for_topics(topic, catalog) {
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++) {
            if (!ids_contain(partition.replicas, partition.replica_count, node_id))
                continue;
            census.replicas++;
            census.lagging +=
                partition.leader >= 0 && !ids_contain(partition.isr, partition.isr_count, node_id);
        }
    }
    return census;
}

/* Until it votes, the quorum would not survive the restart of another node. */
static bool vote_is_missing(struct node *node, const struct catalog_node *self)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t voters = 0, serving = 0;
    if (node->core.options.quorum == NULL)
        return false;
    if (engine_quorum_is_old(&node->cluster.quorum))
        return true;
    uint32_t count = quorum_members(node->core.options.quorum, members, QUORUM_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if (members[i].role != QUORUM_VOTER)
            continue;
        if (members[i].node_id == self->id)
            return false;
        voters += lost_node_successor(node->catalog, members[i].node_id) < 0;
    }
    catalog_for_nodes(known, node->catalog)
        serving += !known->fenced && !known->draining;
    return !self->draining && voters < VOTERS_FOR_A_FAILURE && serving >= VOTERS_FOR_A_FAILURE;
}

/* ---- the verdict, inside the monitor ---- */

static void judge_running(struct node *node, struct probes *probes)
{
    char cause[CLUSTER_CAUSE_BYTES];
    if (cluster_cause_locked_out(&node->core.broker, cause)) {
        probes_set_unready(probes, "the other nodes refuse this node: check topicfs.token.file");
        return;
    }
    if (node->alone.is_stray) {
        probes_set_unready(probes, "a node of the list is in another cluster; serving reads only");
        return;
    }
    if (node->core.broker.only_reads) {
        probes_set_unready(probes, "waiting for a majority of the nodes; serving reads only");
        return;
    }
    if (node->readiness.has_stepped_back &&
        verdict_is_grave(node->core.verdict.diagnosis.verdict.cause)) {
        probes_set_ready(probes); /* No other node is well any more. */
        return;
    }
    /* A catalog from before this registration may still have the node in its old ISRs. */
    const struct catalog_node *self = catalog_node_find(node->catalog, node->core.broker.node_id);
    if (self == NULL || self->epoch < node->core.node_epoch || self->fenced) {
        probes_set_unready(probes, "waiting for the controller to unfence this node");
        return;
    }
    struct census census = census_take(node->catalog, self->id);
    if (census.lagging > 0) {
        probes_set_unready(probes, "catching up: %u of %u replicas are in sync",
                           census.replicas - census.lagging, census.replicas);
    } else if (vote_is_missing(node, self)) {
        probes_set_unready(probes, "catching up with the metadata quorum");
    } else {
        node->readiness.is_ready = true;
        probes_set_ready(probes);
    }
}

/* A node steps back only while another one is well, so the last node stays ready. */
static void judge_stepped_back(struct node *node, struct probes *probes)
{
    char finding[VERDICT_TEXT_BYTES];
    node->readiness.is_ready = false;
    node->readiness.has_stepped_back = true;
    probes_set_unready(probes, "stepped back: %s",
                       verdict_finding(&node->core.verdict.diagnosis.verdict, finding));
}

static void judge_cut_off(struct node *node, struct probes *probes, int32_t controller_id)
{
    node->readiness.is_ready = false;
    probes_set_unready(probes, "cut off from the controller, node %d", controller_id);
}

static void judge_starting(struct node *node, struct probes *probes)
{
    const struct core *core = &node->core;
    uint32_t opened, all;
    bool in_cluster = node->settings->cluster.node_count > 0;
    if (node->engine == NULL)
        return; /* The search for the cluster says what it waits for. */
    if (core->broker.partitions != NULL &&
        partition_table_recovery_progress(core->broker.partitions, &opened, &all))
        probes_set_unready(probes, "recovering: %u of %u logs are checked", opened, all);
    else if (in_cluster && quorum_leader_id(&node->cluster.quorum.quorum) < 0)
        probes_set_unready(probes, "waiting for a majority of the nodes");
    else if (core->options.catalog == NULL)
        probes_set_unready(probes, "reading the metadata log: %lld entries are applied",
                           (long long)catalog_applied_index(node->catalog));
    else if (!core_is_open(core))
        probes_set_unready(probes, "registering with the controller");
    else
        probes_set_unready(probes, "waiting for the controller to unfence this node");
}

/* ---- the timer ---- */

static void judge_due(uv_timer_t *timer)
{
    node_readiness_update(timer->data);
}

void node_readiness_update(struct node *node)
{
    struct node_readiness *readiness = &node->readiness;
    struct probes *probes = &node->http->probes;
    int32_t controller_id;
    if (!readiness->timer_opened)
        return;
    monitor_enter(node->control.monitor);
    if (node->state == NODE_STARTING)
        judge_starting(node, probes);
    else if (node->state != NODE_RUNNING)
        probes_set_unready(probes, "%s", node->restarts ? "starting again" : "stopping");
    else if (node->core.verdict.diagnosis.verdict.steps_back)
        judge_stepped_back(node, probes);
    else if (cluster_goes_on_without(&node->core.broker, &controller_id))
        judge_cut_off(node, probes, controller_id);
    else if (!readiness->is_ready)
        judge_running(node, probes);
    monitor_leave(node->control.monitor);
    probes_beat(probes, node->state == NODE_RUNNING);
    (void)uv_timer_start(&readiness->timer, judge_due, readiness->is_ready ? READY_MS : UNREADY_MS,
                         0);
}

void node_readiness_watch(struct node *node)
{
    node->readiness.timer_opened = uv_timer_init(&node->control.loop, &node->readiness.timer) == 0;
    node->readiness.timer.data = node;
    node_readiness_update(node);
}

void node_readiness_unwatch(struct node *node)
{
    if (node->readiness.timer_opened)
        uv_close((uv_handle_t *)&node->readiness.timer, NULL);
    node->readiness.timer_opened = false;
}
