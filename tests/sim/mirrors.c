/* SPDX-License-Identifier: Apache-2.0 */
/* A seed with two clusters: their settings, their common time, their faults, and clients' calls. */
#include "sim/mirrors.h"

#include "base/memory.h"
#include "sim/cluster_contents.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"
#include "wire/api_find_coordinator.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TURN_MS = 100, STORM_PATIENCE_MS = 12000, PATIENCE_MS = 120000, COUNTDOWN_MAX = 40 };

static uint64_t situations[MIRRORING_SITUATION_COUNT];

void mirroring_met(enum mirroring_situation situation, bool is_met)
{
    situations[situation] += is_met;
}

bool cluster_mirrors_reached_all(void)
{
#define X(name, text) text,
    static const char *const texts[] = {MIRRORING_SITUATIONS(X)};
#undef X
    return cluster_reached_all(situations, texts, MIRRORING_SITUATION_COUNT);
}

/* A member sends no heartbeats, and stays until it leaves. */
void cluster_mirrors_configure(struct cluster_node *node)
{
    static const char *const rows[][2] = {
        {"broker.session.timeout.ms", "1500"},
        {"group.consumer.max.session.timeout.ms", "600000"},
        {"group.consumer.session.timeout.ms", "600000"},
        {"group.share.max.session.timeout.ms", "600000"},
        {"group.share.session.timeout.ms", "600000"},
        {"log.retention.check.interval.ms", "2000"},
        {"topicfs.scrub.interval.ms", "30000"},
        {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"},
    };
    static const char *const thin[][2] = {{"default.replication.factor", "2"},
                                          {"min.insync.replicas", "1"}};
    cluster_node_configure(node, rows, sizeof rows / sizeof *rows);
    if (node->cluster->mirroring->is_thin)
        cluster_node_configure(node, thin, sizeof thin / sizeof *thin);
}

/* ---- events ---- */

void mirroring_shortage(struct cluster_node *node, uint64_t rarity)
{
    struct mirroring *all = node->cluster->mirroring;
    if (!all->refuses_memory || all->fault_gap_ms == 0 || all->short_node != NULL ||
        !one_in(all, rarity))
        return;
    all->short_node = node;
    all->short_countdown = (long)random_below(&all->random, COUNTDOWN_MAX);
}

void cluster_mirrors_step_node(struct cluster_node *node)
{
    struct mirroring *all = node->cluster->mirroring;
    if (node != all->short_node || node->state != NODE_SERVING) {
        (void)simulated_executor_step(node->events);
        return;
    }
    memory_fault_arm(all->short_countdown);
    (void)simulated_executor_step(node->events);
    all->short_countdown = memory_fault_pause();
    if (all->short_countdown >= 0)
        return;
    cluster_say(node->cluster, "node %u was refused memory", node->number);
    mirroring_met(MET_NO_MEMORY, true);
    all->short_node = NULL;
}

bool cluster_mirrors_step(struct mirroring *all)
{
    struct cluster *first = NULL;
    struct cluster_event event = {.due_ns = simulated_executor_next_ns(links_events(all->links))};
    for (int i = 0; i < SIDES; i++) {
        struct cluster_event next = cluster_event_next(all->sides[i].cluster);
        if (next.due_ns >= 0 && (event.due_ns < 0 || next.due_ns < event.due_ns)) {
            first = all->sides[i].cluster;
            event = next;
        }
    }
    return first != NULL ? cluster_event_run(first, event)
                         : simulated_executor_step(links_events(all->links));
}

/* ---- faults ---- */

static void side_restart(struct side *side)
{
    for (int i = 0; !side->is_away && i < SIDE_NODES; i++) {
        struct cluster_node *node = &side->cluster->nodes[i];
        if (!cluster_node_is_up(node) && !node->removed && node != side->absent)
            cluster_node_start(node);
    }
}

/* The everyday faults seldom hit the controller, which does most of a mirror's work. */
static void controller_end(struct side *side)
{
    struct cluster *cluster = side->cluster;
    int32_t slot = cluster_controller(cluster);
    if (slot >= 0 && cluster->faults.kills)
        cluster_fault_end_process(&cluster->nodes[slot]);
}

static void disturb(struct mirroring *all)
{
    if (all->fault_gap_ms == 0 || mirroring_now_ms(all) < all->fault_ms)
        return;
    struct side *side = one_in(all, 3) ? all->source : all->target;
    if (one_in(all, 4))
        links_disturb(all->links);
    else if (one_in(all, 12))
        controller_end(side);
    else
        cluster_fault_act(side->cluster);
    for (side = all->sides; side < all->sides + SIDES; side++) {
        cluster_faults_look(side->cluster);
        if (one_in(all, 3))
            side_restart(side);
    }
    links_follow_pauses(all->links);
    all->fault_ms = mirroring_now_ms(all) + random_between(&all->random, 1, all->fault_gap_ms);
}

void mirroring_storm(struct mirroring *all, int64_t gap_ms)
{
    all->fault_gap_ms = gap_ms;
    all->fault_ms = mirroring_now_ms(all) + random_between(&all->random, 0, gap_ms);
}

static void faults_end(struct mirroring *all)
{
    all->fault_gap_ms = 0;
    all->short_node = NULL;
    for (int i = 0; i < SIDES; i++)
        cluster_faults_end(all->sides[i].cluster);
    links_heal(all->links);
}

void mirroring_calm(struct mirroring *all)
{
    faults_end(all);
    for (struct side *side = all->sides; side < all->sides + SIDES; side++)
        SIDE_AWAIT(side, side->is_away || side->absent != NULL || cluster_is_whole(side->cluster),
                   "not every replica is in sync");
}

/* ---- time ---- */

void mirroring_pass(struct mirroring *all, int64_t ms)
{
    int64_t end_ms = mirroring_now_ms(all) + ms;
    for (struct side *side = all->sides; side < all->sides + SIDES; side++) {
        side->cluster->step++;
        if (all->fault_gap_ms == 0)
            side_restart(side);
    }
    while (mirroring_now_ms(all) < end_ms) {
        if (!cluster_mirrors_step(all)) { /* Every node is down or paused. */
            faults_end(all);
            side_restart(all->target);
        }
        disturb(all);
    }
}

void side_wait(struct side *side, int64_t since_ms, const char *otherwise)
{
    struct mirroring *all = side->all;
    int64_t waited_ms = mirroring_now_ms(all) - since_ms;
    if (waited_ms > PATIENCE_MS && side->cluster->verbose) {
        struct order status = {.verb = "status"};
        order_begin(all->target, &status);
        for (int i = 0; i < 100 && !order_is_answered(&status); i++)
            mirroring_pass(all, TURN_MS);
        cluster_tell(side->cluster);
    }
    if (waited_ms > PATIENCE_MS)
        cluster_fail(side->cluster, "%s", otherwise);
    if (waited_ms > STORM_PATIENCE_MS && all->fault_gap_ms != 0)
        faults_end(all);
    mirroring_pass(all, TURN_MS + waited_ms / 200);
}

struct cluster_node *side_controller(struct side *side)
{
    struct cluster *cluster = side->cluster;
    int32_t slot;
    SIDE_AWAIT(side,
               (slot = cluster_controller(cluster)) >= 0 &&
                   cluster->nodes[slot].state == NODE_SERVING,
               "no controller serves");
    return &cluster->nodes[slot];
}

/* ---- calls ---- */

void *side_open(struct side *side, int16_t key, int16_t version, int32_t node_id)
{
    client_call_close(&side->call);
    return client_call_open(&side->call, key, version, node_id, CALL_CONTROL, MIRRORING_CALL_MS);
}

const void *side_call(struct side *side)
{
    side->call.call.host = "nowhere";
    client_call_send(&side->call);
    while (side->call.in_flight) {
        (void)cluster_mirrors_step(side->all);
        disturb(side->all);
    }
    return side->call.call.response;
}

/* A client asks another node if one is down. */
int32_t side_leader(const struct side_log *log)
{
    int32_t leader = -1;
    for (int i = 0; leader < 0 && i < SIDE_NODES; i++)
        leader = cluster_leader_of(log->side->cluster, log->topic, log->partition, &(int32_t){-1});
    return leader;
}

int32_t side_coordinator(struct side *side, const char *key, bool is_transaction)
{
    struct find_coordinator_request *body =
        side_open(side, API_FIND_COORDINATOR, 3, cluster_any_node(side->cluster));
    body->key = slice_of(key);
    body->key_type = is_transaction ? 1 : 0;
    const struct find_coordinator_response *response = side_call(side);
    return response == NULL || response->error_code != 0 ? -1 : response->node_id;
}

/* ---- life ---- */

static void side_init(struct mirroring *all, uint32_t number, struct cluster *cluster)
{
    static const char *const topics[MIRRORING_LOGS] = {"events",  "events",   "events", "table",
                                                       "trimmed", "newcomer", "idle"};
    struct side *side = &all->sides[number];
    side->all = all;
    side->cluster = cluster;
    side->other = &all->sides[1 - number];
    side->call = (struct client_call){.cluster = cluster, .lane = cluster_lane(cluster)};
    side->order_lane = cluster_lane(cluster);
    logs_for_each(log, side)
    {
        log->side = side;
        log->index = (int)(log - side->logs);
        log->topic = topics[log->index];
        log->partition = log->index <= EVENTS_2 ? log->index : 0;
        log->positions[READERS] = log->positions[QUEUE] = (struct position){-1, -1};
    }
    cluster->mirroring = all;
    cluster->label = number == 0 ? "east: " : "west: ";
    cluster->nodes_before = number * SIDE_NODES;
    cluster->founder_count = cluster->node_count = SIDE_NODES;
    cluster->replicated = cluster->faults.rot = false;
    random_seed(&cluster->random, random_next(&all->random));
}

void cluster_mirrors_init(struct cluster *east, struct cluster *west)
{
    struct mirroring *all = simulation_allocate(sizeof *all);
    random_seed(&all->random, ~east->seed);
    side_init(all, 0, east);
    side_init(all, 1, west);
    all->source = &all->sides[0];
    all->target = &all->sides[1];
    all->record_count = 1;
    all->refuses_memory = one_in(all, 3);
    all->is_thin = one_in(all, 4) || mirroring_needs_thin(east->seed);
    all->links = links_new(all);
}

void cluster_mirrors_run(struct mirroring *all)
{
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    const char *ending = mirroring_play(all);
    for (int i = 0; i < SIDES; i++)
        cluster_contents_compare(all->sides[i].cluster, NULL, 0);
    printf(" trace %016" PRIx64 " records %u ms %" PRId64 ": %s\n", all->sides[0].cluster->trace,
           all->record_count, mirroring_now_ms(all), ending);
    for (struct side *side = all->sides; side < all->sides + SIDES; side++) {
        client_call_close(&side->call);
        cluster_lose(side->cluster);
        side->cluster->mirroring = NULL;
    }
    (void)process_memory_select(before);
    links_free(all->links);
    free(all);
}
