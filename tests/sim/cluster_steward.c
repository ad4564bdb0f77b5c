/* SPDX-License-Identifier: Apache-2.0 */
/* The steward of a simulated cluster, who changes who belongs to it while everything else goes on:
 *
 *   a new node at a new address ----> joins under a new id
 *   a disk lost, the machine back --> joins under a new id; the old one is given up by the cluster
 *   drain -> empty -> unregister ---> down; later its disk is wiped, and it joins as a new one
 *   replicas moved, also to fewer or more of them, and that cancelled
 *
 * A disk is lost only where the promise covers it: every partition has another replica in sync or
 * eligible on a disk that is not lost, the quorum keeps a majority of its voters, and the cluster
 * knows of everything lost before. */
#include "sim/cluster_call.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"
#include "wire/api_alter_partition_reassignments.h"
#include "wire/api_unregister_broker.h"

#include <stdlib.h>

enum {
    REASSIGN_VERSION = 1,
    CALL_TIMEOUT_MS = 8000,
    SERVING_MIN = 3, /* Nodes that drains and unregistrations leave. */
    PAUSE_MS_MAX = 5000
};

static const char topic_name[] = "t";

struct client_steward {
    struct client_call call;
    int64_t next_ms;
    uint64_t disks; /* Seeds of new ones. */
    bool lost[CLUSTER_NODE_IDS];
    bool may_drain[CLUSTER_NODE_IDS]; /* That was ordered, and no catalog has shown it yet. */
    /* Registrations whose process ended; its records count again with a newer one. */
    int64_t ended_epochs[CLUSTER_NODE_IDS];
};

/* ---- what is known ---- */

/* The node that leads the quorum, if the one of the newest term does. */
static struct cluster_node *authority_of(struct cluster *cluster)
{
    struct cluster_node *found = NULL;
    int64_t newest = -1;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (node->state < NODE_STARTING)
            continue;
        int64_t term = quorum_term(&node->quorum.quorum);
        if (term < newest)
            continue;
        if (term > newest)
            found = NULL;
        newest = term;
        if (quorum_leads(&node->quorum.quorum))
            found = node;
    }
    return found;
}

int32_t cluster_controller(struct cluster *cluster)
{
    const struct cluster_node *authority = authority_of(cluster);
    return authority == NULL ? -1 : (int32_t)authority->number;
}

struct node_list {
    int32_t ids[CLUSTER_NODE_IDS];
    uint32_t count;
};

static struct node_list nodes_of(const struct client_steward *steward,
                                 const struct cluster_node *authority, bool with_draining)
{
    struct node_list list = {0};
    catalog_for_nodes(node, authority->catalog)
        if (!steward->lost[node->id] && (with_draining || !node->draining))
            list.ids[list.count++] = node->id;
    return list;
}

static bool holds(const int32_t *ids, uint32_t count, int32_t id)
{
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == id)
            return true;
    return false;
}

/* ---- what may be lost ---- */

struct survival {
    const struct cluster *cluster;
    const struct client_steward *steward;
    const struct catalog *catalog;
    int32_t victim;
    bool survives, is_replica;
};

/* With its disk, and what it has not synced where votes are for that. */
static bool has_its_records(const struct survival *survival, int32_t id)
{
    const struct catalog_node *node = catalog_node_find(survival->catalog, id);
    return !survival->steward->lost[id] &&
           (node == NULL || node->epoch > survival->steward->ended_epochs[id]);
}

static uint32_t safe_ones(const struct survival *survival, const int32_t *ids, uint32_t count)
{
    uint32_t safe = 0;
    for (uint32_t i = 0; i < count; i++)
        safe += ids[i] != survival->victim && has_its_records(survival, ids[i]);
    return safe;
}

/* In sync or eligible, with its records and nothing of them rotten. */
static uint32_t sound_ones(const struct survival *survival, const struct catalog_topic *topic,
                           const struct catalog_partition *p)
{
    uint32_t sound =
        safe_ones(survival, p->isr, p->isr_count) + safe_ones(survival, p->elr, p->elr_count);
    for (uint32_t i = 0; strcmp(topic->directory, topic_name) == 0 && i < p->replica_count; i++) {
        int32_t id = p->replicas[i];
        if ((holds(p->isr, p->isr_count, id) || holds(p->elr, p->elr_count, id)) &&
            safe_ones(survival, &id, 1) == 1)
            sound -= survival->cluster->rotten[id][p->index];
    }
    return sound;
}

static void look_at_topic(struct survival *survival, const struct catalog_topic *topic)
{
    struct catalog_partition p;
    for (int32_t i = 0; catalog_partition_find(survival->catalog, topic, i, &p); i++) {
        if (sound_ones(survival, topic, &p) == 0)
            survival->survives = false;
        if (holds(p.replicas, p.replica_count, survival->victim))
            survival->is_replica = true;
    }
}

static struct survival survival_without(const struct client_steward *steward,
                                        const struct cluster_node *authority, int32_t victim)
{
    struct survival survival = {.cluster = authority->cluster,
                                .steward = steward,
                                .catalog = authority->catalog,
                                .victim = victim,
                                .survives = true};
    catalog_for_held(topic, authority->catalog)
        look_at_topic(&survival, topic);
    return survival;
}

/* A change of the voters that is under way is not known to all of them. */
static bool knows_it_votes(struct cluster *cluster, int32_t id)
{
    struct quorum_member members[CLUSTER_NODE_IDS];
    struct cluster_node *node = &cluster->nodes[cluster->slots[id]];
    if (node->state < NODE_JOINING || node->founding.node_id != id)
        return false;
    uint32_t count = quorum_members(&node->quorum.quorum, members, CLUSTER_NODE_IDS);
    for (uint32_t i = 0; i < count; i++)
        if (members[i].node_id == id)
            return members[i].role == QUORUM_VOTER;
    return false;
}

static bool quorum_survives(const struct client_steward *steward, struct cluster_node *authority,
                            int32_t victim)
{
    struct quorum_member members[CLUSTER_NODE_IDS];
    uint32_t count = quorum_members(&authority->quorum.quorum, members, CLUSTER_NODE_IDS);
    struct cluster *cluster = authority->cluster;
    uint32_t voters = 0;
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (members[i].role != QUORUM_VOTER)
            continue;
        if (steward->lost[members[i].node_id])
            return false;
        voters++;
        /* One that drains votes no more as soon as it is away: two may be left, who need each other
         * until a standby votes in its place. */
        const struct catalog_node *node = catalog_node_find(authority->catalog, members[i].node_id);
        bool drains = node != NULL && node->draining;
        left += members[i].node_id != victim && cluster->slots[members[i].node_id] >= 0 &&
                !drains && knows_it_votes(cluster, members[i].node_id);
    }
    /* One who is made a voter counts at once, and votes only once it has stored that it does: of an
     * even number of voters one may be such. */
    bool grows = voters < (cluster->node_count >= 5 ? 5 : 3) || cluster->disaster == DISASTER_RACK;
    return voters % 2 == 1 && 2 * left > voters + grows;
}

/* Another disk was lost, or what another process had not synced, and the cluster may still count
 * upon it: a proposal that is under way may take it for in sync, and end a reassignment. */
static bool loss_unknown(const struct survival *survival)
{
    for (int32_t id = 0; id < CLUSTER_NODE_IDS; id++) {
        const struct catalog_node *node = catalog_node_find(survival->catalog, id);
        if (id != survival->victim && node != NULL && !node->fenced &&
            !has_its_records(survival, id))
            return true;
    }
    return false;
}

/* A replica that has rotted and does not know it yet counts as in sync. */
bool cluster_any_rotten(const struct cluster *cluster)
{
    for (int32_t id = 0; id < CLUSTER_NODE_IDS; id++)
        for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
            if (cluster->rotten[id][i])
                return true;
    return false;
}

static bool may_lose(const struct client_steward *steward, struct cluster_node *authority,
                     int32_t victim)
{
    struct survival survival = survival_without(steward, authority, victim);
    return catalog_node_find(authority->catalog, victim) != NULL && survival.survives &&
           !loss_unknown(&survival) && !cluster_any_rotten(authority->cluster) &&
           quorum_survives(steward, authority, victim);
}

/* One at a time: a reassignment may leave two replicas that both count as in sync. */
bool cluster_can_crash(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (!cluster->replicated || !node->founding.agreed)
        return true;
    const struct cluster_node *authority = authority_of(cluster);
    if (authority == NULL)
        return false;
    struct survival survival =
        survival_without(cluster->steward, authority, node->founding.node_id);
    catalog_for_nodes(known, authority->catalog)
        if (!has_its_records(&survival, known->id))
            return false;
    return survival.survives;
}

bool cluster_can_go_back(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    struct cluster_node *authority = authority_of(cluster);
    return authority != NULL && node->founding.agreed && cluster_steward_idle(cluster) &&
           may_lose(cluster->steward, authority, node->founding.node_id);
}

bool cluster_can_rot(const struct cluster_node *node)
{
    const struct cluster_node *authority = authority_of(node->cluster);
    if (authority == NULL || !node->founding.agreed)
        return false;
    struct survival survival =
        survival_without(node->cluster->steward, authority, node->founding.node_id);
    return survival.survives && !loss_unknown(&survival) && !cluster_any_rotten(node->cluster);
}

void cluster_steward_crashed(const struct cluster_node *node)
{
    const struct cluster *cluster = node->cluster;
    int32_t id = node->founding.node_id;
    const struct catalog_node *known =
        node->catalog == NULL || id < 0 ? NULL : catalog_node_find(node->catalog, id);
    if (cluster->replicated && known != NULL)
        cluster->steward->ended_epochs[id] = known->epoch;
}

/* Whoever is in sync or eligible takes over from a leader whose disk failed, also from one that is
 * in sync alone. */
static void look_at_spare(struct survival *survival, const struct catalog_topic *topic)
{
    struct catalog_partition p;
    for (int32_t i = 0; catalog_partition_find(survival->catalog, topic, i, &p); i++) {
        if (holds(p.replicas, p.replica_count, survival->victim) &&
            (safe_ones(survival, p.replicas, p.replica_count) < 2 ||
             sound_ones(survival, topic, &p) == 0 || p.adding_count > 0 || p.removing_count > 0))
            survival->survives = false;
    }
}

bool cluster_can_spare(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    const struct cluster_node *authority = authority_of(cluster);
    if (authority == NULL)
        return false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *other = &cluster->nodes[i];
        if (other != node && !other->removed &&
            (other->state != NODE_SERVING || other->disk_failed ||
             simulated_network_is_paused(cluster->network, i)))
            return false;
    }
    struct survival survival = {.cluster = cluster,
                                .steward = cluster->steward,
                                .catalog = authority->catalog,
                                .victim = node->founding.node_id,
                                .survives = true};
    catalog_for_held(topic, authority->catalog)
        look_at_spare(&survival, topic);
    catalog_for_nodes(known, authority->catalog)
        if (known->fenced && !cluster->steward->lost[known->id])
            return false;
    return survival.survives;
}

/* ---- nodes ---- */

static void disk_replace(struct client_steward *steward, struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (cluster_node_is_up(node))
        cluster_node_crash(node, true);
    simulated_storage_free(node->disk);
    node->disk = simulated_storage_new(cluster->seed * 1000 + 100 + steward->disks++);
    node->disk_is_full = node->sync_armed = node->disk_failed = node->removed = false;
    node->fixed_id = -1;
}

void cluster_steward_wipe(struct cluster_node *node)
{
    disk_replace(node->cluster->steward, node);
}

static void lose_disk(struct client_steward *steward, struct cluster_node *authority)
{
    struct cluster *cluster = steward->call.cluster;
    struct cluster_node *node =
        &cluster->nodes[random_below(&cluster->random, cluster->node_count)];
    int32_t id = node->founding.node_id;
    if (node->removed) {
        cluster_say(cluster, "steward: slot %u, removed, is wiped", node->number);
        disk_replace(steward, node);
        return;
    }
    bool is_fixed = cluster_has_fixed_ids(cluster);
    if (!node->founding.agreed || (node == authority && !is_fixed) ||
        !may_lose(steward, authority, id))
        return;
    cluster_say(cluster, "steward: node %d at slot %u loses its disk", id, node->number);
    steward->lost[id] = true;
    disk_replace(steward, node);
    node->fixed_id = is_fixed ? id : -1;
}

/* A node that took its id over counts again when the catalog has its new disk and it may vote. */
static void note_returns(struct client_steward *steward, const struct cluster_node *authority)
{
    struct cluster *cluster = steward->call.cluster;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        const struct catalog_node *known = catalog_node_find(authority->catalog, node->fixed_id);
        if (known == NULL || !steward->lost[known->id] || node->state != NODE_SERVING ||
            !uuid_equals(&known->directory_id, &node->founding.node_uuid) ||
            engine_quorum_is_old(&node->quorum))
            continue;
        cluster_say(cluster, "steward: node %d is back under its id", known->id);
        steward->lost[known->id] = false;
    }
}

static void grow(struct client_steward *steward)
{
    struct cluster *cluster = steward->call.cluster;
    if (cluster->node_count == CLUSTER_NODES ||
        cluster->node_count == cluster->founder_count + CLUSTER_JOINERS)
        return;
    cluster_say(cluster, "steward: slot %u is new", cluster->node_count);
    cluster_node_init(cluster, cluster->node_count);
    cluster_node_start(&cluster->nodes[cluster->node_count++]);
}

static void drain_proposed(struct catalog_proposal *proposal)
{
    memory_free(proposal);
}

static uint32_t staying_count(struct client_steward *steward, const struct cluster_node *authority)
{
    uint32_t count = 0;
    struct node_list nodes = nodes_of(steward, authority, true);
    for (uint32_t i = 0; i < nodes.count; i++) {
        bool drains = catalog_node_find(authority->catalog, nodes.ids[i])->draining;
        steward->may_drain[nodes.ids[i]] &= !drains;
        count += !drains && !steward->may_drain[nodes.ids[i]];
    }
    return count;
}

/* As a write to the node's .ctl does. */
static void drain(struct client_steward *steward, struct cluster_node *authority)
{
    struct cluster *cluster = steward->call.cluster;
    struct node_list nodes = nodes_of(steward, authority, true);
    if (nodes.count == 0)
        return;
    int32_t id = nodes.ids[random_below(&cluster->random, nodes.count)];
    bool draining = !catalog_node_find(authority->catalog, id)->draining;
    uint32_t staying = staying_count(steward, authority);
    if (draining ? staying <= SERVING_MIN : !random_chance(&cluster->random, 1, 3))
        return;
    steward->may_drain[id] = draining;
    cluster_say(cluster, "steward: node %d %s", id, draining ? "drains" : "stays");
    uint32_t before = process_memory_select(authority->number + 1);
    struct catalog_proposal *proposal = memory_allocate(sizeof *proposal);
    ASSERT(proposal != NULL);
    proposal->done = drain_proposed;
    struct catalog_command command = {
        .kind = CATALOG_NODE_DRAIN, .node_id = id, .draining = draining};
    catalog_propose(authority->catalog, &command, proposal);
    (void)process_memory_select(before);
}

/* ---- requests ---- */

static void call_ended(struct client_call *call)
{
    struct client_steward *steward = container_of(call, struct client_steward, call);
    struct cluster *cluster = call->cluster;
    steward->next_ms = cluster_now_ms(cluster) + random_between(&cluster->random, 1, PAUSE_MS_MAX);
}

static void unregister(struct client_steward *steward, struct cluster_node *authority)
{
    struct cluster *cluster = steward->call.cluster;
    struct node_list nodes = nodes_of(steward, authority, true);
    int32_t via = cluster_any_node(cluster);
    if (nodes.count <= SERVING_MIN || via < 0)
        return;
    int32_t id = nodes.ids[random_below(&cluster->random, nodes.count)];
    if (!catalog_node_find(authority->catalog, id)->draining ||
        survival_without(steward, authority, id).is_replica ||
        !quorum_survives(steward, authority, id))
        return;
    cluster_say(cluster, "steward: node %d is unregistered", id);
    struct unregister_broker_request *body = client_call_open(
        &steward->call, API_UNREGISTER_BROKER, 0, via, CALL_CONTROL, CALL_TIMEOUT_MS);
    body->broker_id = id;
    client_call_start(&steward->call, call_ended);
}

/* Distinct ones, in a random order, moved to the front. */
static uint32_t choose_replicas(struct cluster *cluster, struct node_list *nodes)
{
    static const uint32_t sizes[] = {3, 3, 3, 3, 2, 4};
    uint32_t wanted = sizes[random_below(&cluster->random, 6)];
    if (wanted > nodes->count)
        wanted = nodes->count;
    for (uint32_t i = 0; i < wanted; i++) {
        uint32_t other = i + (uint32_t)random_below(&cluster->random, nodes->count - i);
        int32_t id = nodes->ids[i];
        nodes->ids[i] = nodes->ids[other];
        nodes->ids[other] = id;
    }
    return wanted;
}

static void reassign(struct client_steward *steward, struct cluster_node *authority)
{
    struct cluster *cluster = steward->call.cluster;
    struct client_call *call = &steward->call;
    struct node_list nodes = nodes_of(steward, authority, false);
    int32_t via = cluster_any_node(cluster);
    uint32_t count = choose_replicas(cluster, &nodes);
    if (via < 0 || count < 2)
        return;
    bool cancel = random_chance(&cluster->random, 1, 4);
    /* It drops the replicas that were added: one of them may have the only sound copy. */
    if (cancel && cluster_any_rotten(cluster))
        return;
    struct alter_partition_reassignments_request *body =
        client_call_open(call, API_ALTER_PARTITION_REASSIGNMENTS, REASSIGN_VERSION, via,
                         CALL_CONTROL, CALL_TIMEOUT_MS);
    body->timeout_ms = 5000;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    const char *name = cluster_has_mounts(cluster) && random_chance(&cluster->random, 2, 3)
                           ? CLUSTER_MOUNTS_TOPIC
                           : topic_name;
    body->topics->name = slice_of(name);
    body->topics->partitions = client_call_take(call, sizeof *body->topics->partitions);
    body->topics->partitions_count = 1;
    body->topics->partitions->partition_index =
        (int32_t)random_below(&cluster->random, CLUSTER_PARTITIONS);
    body->topics->partitions->replicas = NULL;
    body->topics->partitions->replicas_count = 0;
    if (!cancel) {
        int32_t *replicas = client_call_take(call, count * sizeof *replicas);
        memcpy(replicas, nodes.ids, count * sizeof *replicas);
        body->topics->partitions->replicas = replicas;
        body->topics->partitions->replicas_count = count;
    }
    cluster_say(cluster, "steward: %s-%d %s %d,%d...", name,
                body->topics->partitions->partition_index,
                cancel ? "stays where it was, not" : "goes to", nodes.ids[0], nodes.ids[1]);
    client_call_start(call, call_ended);
}

/* ---- all ---- */

void cluster_steward_act(struct cluster *cluster)
{
    struct client_steward *steward = cluster->steward;
    const struct cluster_faults *faults = &cluster->faults;
    if (steward->call.in_flight || cluster_now_ms(cluster) < steward->next_ms)
        return;
    steward->next_ms = cluster_now_ms(cluster) + random_between(&cluster->random, 1, PAUSE_MS_MAX);
    struct cluster_node *authority = authority_of(cluster);
    if (authority == NULL)
        return;
    note_returns(steward, authority);
    uint64_t kind = random_below(&cluster->random, 8);
    if (kind < 3 && faults->reassignments)
        reassign(steward, authority);
    else if (kind == 3 && faults->joins)
        grow(steward);
    else if (kind == 4 && faults->lost_disks)
        lose_disk(steward, authority);
    else if (kind == 5 && faults->drains)
        drain(steward, authority);
    else if (kind > 5 && faults->drains)
        unregister(steward, authority);
}

bool cluster_steward_idle(const struct cluster *cluster)
{
    return !cluster->steward->call.in_flight;
}

void cluster_steward_init(struct cluster *cluster)
{
    cluster->steward = simulation_allocate(sizeof *cluster->steward);
    cluster->steward->call.cluster = cluster;
}

void cluster_steward_done(struct cluster *cluster)
{
    free(cluster->steward);
}
