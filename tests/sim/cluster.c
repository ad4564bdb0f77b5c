/* SPDX-License-Identifier: Apache-2.0 */
/* Seeds of simulated clusters.
 *
 *   simulate_cluster --seed N [--nodes 3..7] [--count K] [--steps M] [--twice] [--verbose]
 *                    [--reach]
 *
 * With --reach the seeds together must meet every situation that groups.h, backups.h, mounts.h,
 * combined.h, mirrors.h or access.h lists. */
#include "sim/cluster.h"

#include "base/assertion.h"
#include "sim/access.h"
#include "sim/cluster_clocks.h"
#include "sim/cluster_contents.h"
#include "sim/cluster_mirrors.h"
#include "sim/cluster_unwritten.h"
#include "sim/cuts.h"
#include "sim/node.h"
#include "sim/process_memory.h"
#include "sim/repairs.h"
#include "sim/simulated_file.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    STEPS_DEFAULT = 1500,
    NS_PER_MS = 1000000,
    FINISH_MS = 180000 /* Without faults all is answered within this. */
};

int64_t cluster_now_ms(const struct cluster *cluster)
{
    return cluster->clock->now_ns / NS_PER_MS;
}

void cluster_fail(const struct cluster *cluster, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    printf("\nBROKEN seed=%" PRIu64 " step=%" PRId64 " ms=%" PRId64 ": %s", cluster->seed,
           cluster->step, cluster_now_ms(cluster), cluster->label);
    (void)vprintf(format, arguments);
    printf("\n");
    va_end(arguments);
    (void)fflush(stdout);
    _exit(1);
}

void cluster_say(const struct cluster *cluster, const char *format, ...)
{
    if (!cluster->verbose)
        return;
    va_list arguments;
    va_start(arguments, format);
    printf("%6" PRId64 " %8" PRId64 " %s", cluster->step, cluster_now_ms(cluster), cluster->label);
    (void)vprintf(format, arguments);
    printf("\n");
    va_end(arguments);
    (void)fflush(stdout);
}

bool cluster_reached_all(const uint64_t *met, const char *const *texts, int count)
{
    bool all = true;
    for (int i = 0; i < count; i++) {
        printf("%s%8" PRIu64 " times %s\n", met[i] == 0 ? "BROKEN " : "", met[i], texts[i]);
        all = all && met[i] > 0;
    }
    return all;
}

/* ---- what the callers ask ---- */

static struct cluster *cluster_of(struct caller_world *world)
{
    return container_of(world, struct cluster, world);
}

static struct broker *broker_of(struct caller_world *world, uint32_t number)
{
    struct cluster *cluster = cluster_of(world);
    if (number >= cluster->node_count || !cluster_node_is_up(&cluster->nodes[number]))
        return NULL;
    return &cluster->nodes[number].core.broker;
}

static struct simulated_served *served_of(struct caller_world *world, uint32_t number)
{
    struct cluster *cluster = cluster_of(world);
    if (number >= cluster->node_count || !cluster_node_is_up(&cluster->nodes[number]))
        return NULL;
    return &cluster->nodes[number].served;
}

static struct simulated_caller *caller_of(struct caller_world *world, uint32_t number)
{
    struct cluster *cluster = cluster_of(world);
    if (number == CLUSTER_CLIENT)
        return &cluster->client;
    if (number >= cluster->node_count || !cluster_node_is_up(&cluster->nodes[number]))
        return NULL;
    return &cluster->nodes[number].caller;
}

static uint32_t process_of(struct caller_world *world, uint32_t number)
{
    return number + 1 + (number == CLUSTER_CLIENT ? 0 : cluster_of(world)->nodes_before);
}

static int32_t place_of(struct caller_world *world, uint32_t from, const struct call *call)
{
    struct cluster *cluster = cluster_of(world);
    if (call->node_id < 0)
        return cluster_slot_at(cluster, call->host);
    if (from != CLUSTER_CLIENT)
        return cluster_slot_of_id(&cluster->nodes[from], call->node_id);
    return call->node_id < CLUSTER_NODE_IDS ? cluster->slots[call->node_id] : -1;
}

static int32_t id_of(struct caller_world *world, uint32_t number)
{
    const struct founding *founding = &cluster_of(world)->nodes[number].founding;
    return founding->agreed ? founding->node_id : -1;
}

static bool admits(struct caller_world *world, uint32_t number, int16_t key)
{
    return cluster_node_admits(&cluster_of(world)->nodes[number], key);
}

static bool parted(struct caller_world *world, uint32_t from, uint32_t to)
{
    return cluster_lineage_refuses(cluster_of(world), from, to);
}

static void refused(struct caller_world *world, uint32_t from, int32_t node_id)
{
    if (from == CLUSTER_CLIENT || node_id < 0)
        return;
    struct core *core = &cluster_of(world)->nodes[from].core;
    if (core->controller != NULL) /* The process is gone, so its connections were closed. */
        controller_node_closed(core->controller, node_id);
    core_node_unreachable(core, node_id);
}

/* ---- events ---- */

static void deaths_look(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (cluster_node_is_up(&cluster->nodes[i]) && cluster->nodes[i].dead)
            cluster_node_crash(&cluster->nodes[i], false);
}

struct cluster_event cluster_event_next(struct cluster *cluster)
{
    struct cluster_event next = {.due_ns = -1};
    for (int i = 0; i < CLUSTER_NODES + 2; i++) {
        struct simulated_executor *events = i == CLUSTER_NODES
                                                ? simulated_network_events(cluster->network)
                                                : cluster->client_events;
        if (i < CLUSTER_NODES) {
            if ((uint32_t)i >= cluster->node_count || !cluster_node_is_up(&cluster->nodes[i]) ||
                simulated_network_is_paused(cluster->network, (uint32_t)i))
                continue;
            events = cluster->nodes[i].events;
        }
        int64_t due_ns = simulated_executor_next_ns(events);
        if (due_ns >= 0 && (next.due_ns < 0 || due_ns < next.due_ns))
            next = (struct cluster_event){.owner = i, .due_ns = due_ns};
    }
    return next;
}

static void node_step(struct cluster_node *node)
{
    uint32_t before = process_memory_select(cluster_node_process(node));
    if (node->cluster->mirroring != NULL)
        cluster_mirrors_step_node(node);
    else
        (void)simulated_executor_step(node->events);
    journal_expect_invariants(&node->core);
    cluster_backups_stepped(node);
    cluster_mount_stepped(node);
    cluster_access_stepped(node);
    (void)process_memory_select(before);
}

bool cluster_event_run(struct cluster *cluster, struct cluster_event event)
{
    if (event.due_ns < 0)
        return false;
    if (event.owner < CLUSTER_NODES) {
        node_step(&cluster->nodes[event.owner]);
    } else if (event.owner == CLUSTER_NODES) {
        (void)simulated_executor_step(simulated_network_events(cluster->network));
    } else {
        uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
        (void)simulated_executor_step(cluster->client_events);
        (void)process_memory_select(before);
    }
    deaths_look(cluster);
    return true;
}

bool cluster_step(struct cluster *cluster)
{
    return cluster->mirroring != NULL ? cluster_mirrors_step(cluster->mirroring)
                                      : cluster_event_run(cluster, cluster_event_next(cluster));
}

void cluster_run_for(struct cluster *cluster, int64_t ms)
{
    int64_t end_ns = cluster->clock->now_ns + ms * NS_PER_MS;
    while (cluster->clock->now_ns < end_ns)
        if (!cluster_step(cluster))
            break;
}

/* ---- a run ---- */

static void restart_some(struct cluster *cluster, bool all)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (!cluster_node_is_up(node) && !node->removed &&
            (all || random_chance(&cluster->random, 1, 3)))
            cluster_node_start(node);
    }
}

void cluster_restart_all(struct cluster *cluster)
{
    restart_some(cluster, true);
}

void cluster_disturb(struct cluster *cluster)
{
    uint64_t choice = random_below(&cluster->random, 100);
    if (choice < 3)
        cluster_fault_act(cluster);
    else if (choice < 5)
        restart_some(cluster, false);
    else if (choice < 10)
        cluster_run_for(cluster, random_between(&cluster->random, 0, 800));
    else
        for (uint64_t i = random_below(&cluster->random, 60); i > 0; i--)
            (void)cluster_step(cluster);
}

static void step(struct cluster *cluster)
{
    cluster_disturb(cluster);
    cluster_health_check(cluster);
    cluster_faults_look(cluster);
    cluster_moment_act(cluster);
    cluster_clocks_act(cluster);
    if (cluster->disaster == DISASTER_OLD_DISK)
        cluster_old_disk_act(cluster);
    cluster_racks_act(cluster);
    cluster_majority_act(cluster);
    cluster_clients_act(cluster, false);
    if (random_chance(&cluster->random, 1, 8))
        cluster_check(cluster);
}

static const char *unfinished(struct cluster *cluster)
{
    return cluster_has_mounts(cluster) ? cluster_mounts_unfinished(cluster)
                                       : cluster_groups_unfinished(cluster);
}

/* Without `otherwise` the groups or the mounts say what is missing. */
void cluster_settle(struct cluster *cluster, bool (*ended)(struct cluster *cluster),
                    const char *otherwise)
{
    int64_t end_ms = cluster_now_ms(cluster) + FINISH_MS;
    while (!ended(cluster)) {
        if (cluster_now_ms(cluster) > end_ms) {
            if (cluster->verbose)
                cluster_tell(cluster);
            cluster_fail(cluster, "%s", otherwise != NULL ? otherwise : unfinished(cluster));
        }
        cluster_clients_act(cluster, true);
        if (cluster->faults.lost_disks)
            cluster_unwritten_elect(cluster);
        cluster_run_for(cluster, 20);
        cluster_health_check(cluster);
        restart_some(cluster, true);
    }
}

static void lose_rack(struct cluster *cluster)
{
    cluster_settle(cluster, cluster_racks_moves_ended, "voters and replicas do not stop moving");
    cluster_racks_lose_one(cluster);
    cluster_settle(cluster, cluster_racks_writes_go_on, "writes do not go on without a rack");
    cluster_racks_cut_apart(cluster);
    cluster_settle(cluster, cluster_racks_cut_is_over, "the cut between the racks does not end");
    cluster_settle(cluster, cluster_clients_idle, "without a rack not everything is answered");
}

static bool is_finished(struct cluster *cluster)
{
    return unfinished(cluster) == NULL;
}

static void finish_classic_groups(struct cluster *cluster)
{
    cluster_committers_finish(cluster);
    cluster_settle(cluster, cluster_committers_finished,
                   "a group's offsets are not committed or cannot be asked for");
    cluster_members_finish(cluster);
    cluster_settle(cluster, cluster_members_finished,
                   "a group's members do not share all partitions");
}

static void finish(struct cluster *cluster)
{
    cluster_faults_end(cluster);
    if (cluster->disaster == DISASTER_MAJORITY)
        cluster_settle(cluster, cluster_majority_is_over,
                       "the replicas do not return after a recovery");
    cluster_settle(cluster, cluster_clients_idle, "without faults not everything is answered");
    if (cluster->disaster == DISASTER_RACK)
        lose_rack(cluster);
    cluster_settle(cluster, cluster_clients_quiet, "a reader has no answer");
    if (cluster_has_classic_clients(cluster))
        finish_classic_groups(cluster);
    else
        cluster_settle(cluster, is_finished, NULL);
    cluster_settle(cluster, cluster_copies_finished, "not every record is copied and committed");
    cluster_copies_read_all(cluster);
    cluster_settle(cluster, cluster_copies_finished, "not every committed copy can be read");
    cluster_read_all(cluster);
    cluster_settle(cluster, cluster_read_all_done, "not all that was acknowledged can be read");
    cluster_settle(cluster, cluster_clients_quiet, "a reader has no answer");
    cluster_settle(cluster, cluster_rot_healed, "not every replica is sound and in sync");
    cluster_check(cluster);
    if (cluster->disaster == DISASTER_OLD_DISK)
        cluster_old_disk_finish(cluster);
    if (cluster->backups != NULL) {
        cluster_backups_finish(cluster);
        cluster_contents_compare(cluster, NULL, 0); /* This cluster is about to be lost. */
    }
}

/* Five shares no divisor with the periods of the other choices that follow from the seed. */
static enum cluster_disaster disaster_of(uint64_t seed)
{
    static const enum cluster_disaster kinds[] = {
        DISASTER_OLD_DISK, DISASTER_OLD_DISK, DISASTER_OLD_DISK, DISASTER_MAJORITY, DISASTER_RACK};
    if (seed >= CLUSTER_MIRROR_SEEDS)
        return DISASTER_NONE;
    if (seed >= CLUSTER_COMBINED_SEEDS) /* Their nodes must be able to follow a recovery. */
        return DISASTER_MAJORITY;
    if (seed_has_backup(seed) || seed >= CLUSTER_MOUNT_SEEDS ||
        (seed >= CLUSTER_GROUP_SEEDS && seed % 13 != 0))
        return DISASTER_NONE;
    return seed < CLUSTER_DISASTER_SEEDS ? DISASTER_NONE : kinds[seed % 5];
}

static void cluster_prepare(struct cluster *cluster, struct simulated_clock *clock, uint64_t seed,
                            uint32_t nodes, bool verbose)
{
    *cluster = (struct cluster){.world = {.broker_of = broker_of,
                                          .served_of = served_of,
                                          .caller_of = caller_of,
                                          .process_of = process_of,
                                          .place_of = place_of,
                                          .id_of = id_of,
                                          .admits = admits,
                                          .parted = parted,
                                          .refused = refused},
                                .seed = seed,
                                .clock = clock,
                                .label = "",
                                .disaster = disaster_of(seed),
                                .compacted = seed % 4 == 3,
                                .verbose = verbose};
    random_seed(&cluster->random, seed);
    static const uint32_t sizes[] = {3, 3, 3, 4, 5, 7};
    static const uint32_t smaller_sizes[] = {3, 3, 3, 3, 4, 5};
    const uint32_t *choices = seed >= CLUSTER_BACKUP_SEEDS ? smaller_sizes : sizes;
    cluster->founder_count = nodes != 0 ? nodes : choices[random_below(&cluster->random, 6)];
    cluster->node_count = cluster->founder_count;
    for (uint32_t i = 0; i < CLUSTER_NODE_IDS; i++)
        cluster->slots[i] = -1;
    cluster->network = simulated_network_new(seed, cluster->clock);
    cluster->client_events = simulated_executor_new(seed ^ 0xc11e, cluster->clock);
    cluster->client =
        (struct simulated_caller){.world = &cluster->world,
                                  .network = cluster->network,
                                  .executor = simulated_executor_seam(cluster->client_events),
                                  .node = CLUSTER_CLIENT,
                                  .is_client = true,
                                  .next_connection = &cluster->connections};
    simulated_caller_init(&cluster->client);
    simulated_network_up(cluster->network, CLUSTER_CLIENT, true);
    cluster_faults_choose(cluster);
    cluster_racks_init(cluster);
    cluster_majority_init(cluster);
    cluster_clients_init(cluster);
    cluster_checks_init(cluster);
}

static void nodes_start(struct cluster *cluster)
{
    cluster_backups_init(cluster);
    cluster_combined_init(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        cluster_node_init(cluster, i);
        cluster_node_start(&cluster->nodes[i]);
    }
}

void cluster_lose(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (cluster_node_is_up(&cluster->nodes[i]))
            cluster_node_crash(&cluster->nodes[i], false);
}

static void cluster_close(struct cluster *cluster)
{
    cluster_lose(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        cluster_node_done(&cluster->nodes[i]);
    simulated_network_up(cluster->network, CLUSTER_CLIENT, false);
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    simulated_network_free(cluster->network);
    process_memory_forget();
    (void)process_memory_select(before);
    simulated_executor_free(cluster->client_events);
    cluster_clients_done(cluster);
    cluster_checks_done(cluster);
    cluster_identities_done(cluster);
}

void cluster_reopen(struct cluster *cluster, uint32_t nodes)
{
    struct cluster *lost = simulation_allocate(sizeof *lost);
    cluster_close(cluster);
    *lost = *cluster;
    cluster_prepare(cluster, lost->clock, lost->seed, nodes, lost->verbose);
    cluster->predecessors = lost->predecessors + 1;
    cluster->combined = lost->combined;
    cluster->backups = lost->backups;
    cluster->step = lost->step;
    cluster->trace = lost->trace;
    cluster->faults = lost->faults;
    cluster->faults.rot = false;
    cluster->replicated = lost->replicated;
    free(lost);
    nodes_start(cluster);
}

static void run_steps(struct cluster *cluster, int64_t steps)
{
    if (!cluster_has_classic_clients(cluster)) /* The others do more in a step. */
        steps = steps * 2 / 3;
    for (cluster->step = 0; cluster->step < steps; cluster->step++)
        step(cluster);
    finish(cluster);
    cluster_say(cluster, "%u failed disks were left as they were", cluster->spared);
    printf(" nodes %u trace %016" PRIx64 " acknowledged %" PRIu64 " read %" PRIu64
           " committed %" PRIu64 " copied %" PRIu64 " crashes %" PRIu64 " rots %" PRIu64
           " ms %" PRId64 "\n",
           cluster->node_count, cluster->trace, cluster->acknowledged, cluster->read,
           cluster->committed, cluster->copied, cluster->crashes, cluster->rots,
           cluster_now_ms(cluster));
    if (cluster->backups != NULL)
        cluster_backups_restore(cluster);
}

static void run_pair(struct cluster *east)
{
    struct cluster *west = simulation_allocate(sizeof *west);
    cluster_prepare(west, east->clock, east->seed, east->node_count, east->verbose);
    cluster_mirrors_init(east, west);
    nodes_start(east);
    nodes_start(west);
    cluster_mirrors_run(east->mirroring);
    cluster_close(west);
    free(west);
}

static void run_one(struct cluster *cluster, int64_t steps)
{
    nodes_start(cluster);
    if (seed_has_repairs(cluster->seed)) {
        cluster_repairs_run(cluster);
        return;
    }
    if (cluster->combined != NULL)
        cluster_combined_run(cluster->combined);
    else if (cluster->seed >= CLUSTER_FAILOVER_SEEDS && cluster->seed < CLUSTER_FIXED_ID_SEEDS)
        cluster_failovers_run(cluster);
    else if (seed_has_cuts(cluster->seed))
        cluster_cuts_run(cluster);
    else
        run_steps(cluster, steps);
    cluster_contents_compare(cluster, NULL, 0);
}

static uint64_t run_seed(uint64_t seed, uint32_t nodes, int64_t steps, bool verbose)
{
    struct cluster *cluster = simulation_allocate(sizeof *cluster);
    printf("seed %" PRIu64, seed);
    (void)fflush(stdout);
    struct simulated_clock clock = {.now_ns = INT64_C(1000) * NS_PER_MS,
                                    .wall_at_zero_ms = SIMULATED_WALL_CLOCK_MS};
    if (seed_has_cuts(seed))
        nodes = cuts_node_count(seed);
    cluster_prepare(cluster, &clock, seed, seed_has_repairs(seed) ? REPAIR_NODES : nodes, verbose);
    if (seed >= CLUSTER_MIRROR_SEEDS)
        run_pair(cluster);
    else if (seed_has_access(seed))
        cluster_access_run(cluster);
    else
        run_one(cluster, steps);
    uint64_t trace = cluster->trace;
    cluster_close(cluster);
    cluster_backups_done(cluster->backups);
    cluster_combined_done(cluster->combined);
    free(cluster);
    return trace;
}

int main(int count, char **words)
{
    static const struct option options[] = {
        {"seed", required_argument, NULL, 's'},  {"steps", required_argument, NULL, 'n'},
        {"count", required_argument, NULL, 'c'}, {"nodes", required_argument, NULL, 'k'},
        {"twice", no_argument, NULL, 't'},       {"reach", no_argument, NULL, 'r'},
        {"verbose", no_argument, NULL, 'v'},     {NULL, 0, NULL, 0}};
    uint64_t seed = 1;
    uint64_t seeds = 1;
    int64_t steps = STEPS_DEFAULT;
    uint32_t nodes = 0;
    bool twice = false;
    bool reach = false;
    bool verbose = false;
    int option;
    while ((option = getopt_long(count, words, "", options, NULL)) != -1) {
        if (option == 's')
            seed = strtoull(optarg, NULL, 0);
        else if (option == 'n')
            steps = strtoll(optarg, NULL, 0);
        else if (option == 'c')
            seeds = strtoull(optarg, NULL, 0);
        else if (option == 'k')
            nodes = (uint32_t)strtoul(optarg, NULL, 0);
        else if (option == 't')
            twice = true;
        else if (option == 'r')
            reach = true;
        else if (option == 'v')
            verbose = true;
        else
            return 2;
    }
    if (nodes != 0 && (nodes < 3 || nodes > CLUSTER_FOUNDERS))
        return 2;
    for (uint64_t i = 0; i < seeds; i++) {
        uint64_t trace = run_seed(seed + i, nodes, steps, verbose);
        if (twice && run_seed(seed + i, nodes, steps, verbose) != trace) {
            printf("BROKEN seed=%" PRIu64 ": the second run went another way\n", seed + i);
            return 1;
        }
    }
    if (reach && seed_has_access(seed))
        return !cluster_access_reached_all();
    if (reach && seed >= CLUSTER_MIRROR_SEEDS)
        return !cluster_mirrors_reached_all();
    if (reach && seed >= CLUSTER_COMBINED_SEEDS)
        return !cluster_combined_reached_all();
    if (reach && seed >= CLUSTER_MOUNT_SEEDS)
        return !cluster_mounts_reached_all();
    return reach &&
           !(seed_has_backup(seed) ? cluster_backups_reached_all() : cluster_groups_reached_all());
}
