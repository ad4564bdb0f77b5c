/* SPDX-License-Identifier: Apache-2.0 */
/* A seed in which disasters meet features: its settings, its script, and what it has reached. */
#include "sim/combined.h"

#include "sim/cluster_contents.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TURN_MS = 100, ROUND_MS_MAX = 400, DISASTERS = COMBINED_DISASTER_COUNT };

/* ---- reach ---- */

#define X(name, text) text,
static const char *const disaster_texts[] = {COMBINED_DISASTERS(X)};
static const char *const feature_texts[] = {COMBINED_FEATURES(X)};
static const char *const situation_texts[] = {COMBINED_SITUATIONS(X)};
#undef X

static uint64_t meetings[DISASTERS][COMBINED_FEATURE_COUNT];
static uint64_t pairs[DISASTERS][DISASTERS];
static uint64_t situations[COMBINED_SITUATION_COUNT];

void combined_seen(enum combined_situation situation, bool is_seen)
{
    situations[situation] += is_seen;
}

static bool is_reached(uint64_t times, int disaster, const char *verb, const char *other)
{
    char text[128];
    (void)snprintf(text, sizeof text, "%s %s %s", disaster_texts[disaster], verb, other);
    return cluster_reached_all(&times, (const char *const[]){text}, 1);
}

bool cluster_combined_reached_all(void)
{
    bool all = true;
    for (int i = 0; i < DISASTERS; i++) {
        for (int k = 0; k < COMBINED_FEATURE_COUNT; k++)
            all = is_reached(meetings[i][k], i, "met", feature_texts[k]) && all;
        for (int k = 0; k < DISASTERS; k++)
            all = is_reached(pairs[i][k], i, "was followed by", disaster_texts[k]) && all;
    }
    return cluster_reached_all(situations, situation_texts, COMBINED_SITUATION_COUNT) && all;
}

/* ---- nodes ---- */

void cluster_combined_configure(struct cluster_node *node)
{
    const struct combined *all = node->cluster->combined;
    const char *const rows[][2] = {
        {"broker.session.timeout.ms", "1500"},
        {"group.initial.rebalance.delay.ms", "0"},
        {"group.share.record.lock.duration.ms", "1000"},
        {"group.streams.initial.rebalance.delay.ms", "0"},
        {"log.retention.check.interval.ms", "1000"},
        {"log.segment.delete.delay.ms", "0"},
        {"min.insync.replicas", "1"},
        {"offsets.topic.replication.factor", all->internal_replicas},
        {"share.coordinator.state.topic.min.isr", "1"},
        {"share.coordinator.state.topic.replication.factor", all->internal_replicas},
        {"topicfs.backup.age.max.ms", "1500"}, /* COMBINED_AGE_MS. */
        {"topicfs.backup.check.ms", "2000"},   /* COMBINED_CHECK_MS. */
        {"topicfs.backup.grace.ms", "8000"},
        {"topicfs.backup.interval.ms", "500"},
        {"topicfs.backup.keep.ms", "600000"},
        {"topicfs.backup.piece.bytes", "1024"},
        {"topicfs.backup.piece.ms", all->piece_ms},
        {"topicfs.scrub.interval.ms", "600000"},
        {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"},
        {"transaction.max.timeout.ms", "3000"},
        {"transaction.state.log.min.isr", "1"},
        {"transaction.state.log.replication.factor", all->internal_replicas},
    };
    cluster_node_configure(node, rows, sizeof rows / sizeof *rows);
}

struct simulated_bucket *cluster_combined_view(const struct cluster_node *node)
{
    return simulated_bucket_new(node->cluster->combined->store, node->events);
}

/* ---- time ---- */

int64_t combined_wall_ms(const struct combined *all)
{
    return all->cluster->clock->wall_at_zero_ms + cluster_now_ms(all->cluster);
}

void combined_pass(struct combined *all, int64_t ms)
{
    struct cluster *cluster = all->cluster;
    for (uint32_t i = 0; i < COMBINED_NODES; i++)
        if (!cluster_node_is_up(&cluster->nodes[i]) && (all->away >> i & 1) == 0)
            cluster_node_start(&cluster->nodes[i]);
    cluster_run_for(cluster, ms);
    cluster->step++;
}

void combined_wait(struct combined *all, int64_t since_ms, const char *otherwise)
{
    if (cluster_now_ms(all->cluster) - since_ms > COMBINED_PATIENCE_MS) {
        if (all->cluster->verbose)
            cluster_tell(all->cluster);
        combined_health_tell(all);
        cluster_fail(all->cluster, "%s", otherwise);
    }
    combined_pass(all, TURN_MS);
}

struct cluster_node *combined_controller(struct combined *all)
{
    struct cluster *cluster = all->cluster;
    for (int64_t since_ms = cluster_now_ms(cluster);;) {
        int32_t slot = cluster_controller(cluster);
        if (slot >= 0 && cluster->nodes[slot].state == NODE_SERVING)
            return &cluster->nodes[slot];
        combined_wait(all, since_ms, "no controller serves");
    }
}

bool combined_answer_wait(struct cluster_node *node, const bool *is_done)
{
    int64_t end_ms = cluster_now_ms(node->cluster) + COMBINED_PATIENCE_MS;
    while (!*is_done && cluster_node_is_up(node))
        if (!cluster_step(node->cluster) || cluster_now_ms(node->cluster) > end_ms)
            cluster_fail(node->cluster, "node %u does not answer", node->number);
    return cluster_node_is_up(node);
}

/* ---- the script ---- */

/* Writes come first, so that a position which points into lost records finds new ones below it. */
void combined_work(struct combined *all, int rounds)
{
    for (; rounds > 0; rounds--) {
        for (int i = 0; i < LOG_SCHEMAS; i++)
            if (!combined_chance(all, 5))
                (void)combined_write(all, &all->logs[i], false);
        if (combined_chance(all, 2))
            (void)combined_transact(all);
        if (combined_chance(all, 2))
            (void)combined_register(all);
        for (enum combined_group group = 0; group < READERS; group++)
            if (combined_chance(all, 2))
                combined_consume(all, group);
        combined_pass(all, random_between(&all->random, 0, ROUND_MS_MAX));
    }
}

static void set_up(struct combined *all)
{
    int64_t since_ms = cluster_now_ms(all->cluster);
    combined_await_nodes(all);
    for (int i = 0; i < COMBINED_LOGS; i++)
        while (i != LOG_LATE && !combined_create(all, &all->logs[i]))
            combined_wait(all, since_ms, "a topic cannot be made");
    while (!combined_set(all, OF_GROUP, combined_group_names[READER_SHARE],
                         "share.auto.offset.reset", "earliest") ||
           !combined_register(all) || !combined_transact(all))
        combined_wait(all, since_ms, "the clients cannot begin");
    combined_work(all, 2);
    combined_groups_drain(all);
    struct checkpoint_name name;
    for (int64_t made_ms = combined_wall_ms(all);
         !combined_newest(all, true, &name) || name.time_ms < made_ms;) {
        (void)combined_write(all, &all->logs[LOG_TABLE], false);
        combined_wait(all, since_ms, "no checkpoint is written");
    }
}

static bool strike(struct combined *all, enum combined_disaster disaster, bool is_last)
{
    cluster_say(all->cluster, "combined: next comes %s", disaster_texts[disaster]);
    bool has_struck = combined_strike(all, disaster);
    for (int i = 0; has_struck && i < COMBINED_FEATURE_COUNT; i++)
        meetings[disaster][i] += all->features >> i & 1;
    if (simulated_store_faults(all->store)->held != NULL || (!is_last && combined_chance(all, 2)))
        return has_struck;
    combined_work(all, (int)random_between(&all->random, 0, 2));
    combined_await_health(all);
    return has_struck;
}

void cluster_combined_run(struct combined *all)
{
    struct cluster *cluster = all->cluster;
    enum combined_disaster first = cluster->seed % DISASTERS;
    enum combined_disaster second = cluster->seed / DISASTERS % DISASTERS;
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    set_up(all);
    all->next = second;
    bool has_struck = strike(all, first, false);
    all->next = COMBINED_DISASTER_COUNT;
    pairs[first][second] += strike(all, second, true) && has_struck;
    combined_work(all, 1);
    for (int64_t since_ms = cluster_now_ms(cluster);
         !combined_register(all) || !combined_transact(all) || !combined_transaction_end(all);)
        combined_wait(all, since_ms, "schemas or transactions do not work again");
    combined_compare(all);
    combined_groups_drain(all);
    cluster_contents_compare(cluster, NULL, 0);
    combined_last_restore(all);
    client_call_close(&all->call);
    (void)process_memory_select(before);
    printf(" trace %016" PRIx64 " records %u ms %" PRId64 ": %s, %s\n", cluster->trace,
           all->record_count, cluster_now_ms(cluster), disaster_texts[first],
           disaster_texts[second]);
}

/* ---- life ---- */

static struct combined *combined_new(struct cluster *cluster)
{
    static const char *const topics[COMBINED_LOGS] = {"plain", "plain", "tiered",  "expiring",
                                                      "late",  "table", "_schemas"};
    static const int16_t replicas[] = {1, 2, 2, 3};
    struct combined *all = simulation_allocate(sizeof *all);
    all->cluster = cluster;
    random_seed(&all->random, ~cluster->seed);
    all->store = simulated_store_new(cluster->seed);
    simulated_store_faults(all->store)->latency_ms = random_between(&all->random, 0, 20);
    all->has_crashes = combined_chance(all, 3);
    all->commits_epochs = combined_chance(all, 2);
    all->internal_replicas = combined_chance(all, 2) ? "2" : "3";
    all->piece_ms = combined_chance(all, 4) ? "2000" : "600000";
    for (int i = 0; i < COMBINED_LOGS; i++)
        all->logs[i] = (struct combined_log){.topic = topics[i],
                                             .partition = i == LOG_PLAIN_1,
                                             .replicas = replicas[random_below(&all->random, 4)]};
    all->logs[LOG_TIERED].is_tiered = !combined_chance(all, 4);
    all->logs[LOG_EXPIRING].is_tiered = all->logs[LOG_TIERED].is_tiered && combined_chance(all, 2);
    for (int i = 0; i < 2 * READERS; i++)
        all->logs[random_below(&all->random, LOG_LATE)].readers |= 1U << i / 2;
    all->unclean_place = cluster->seed / (DISASTERS * DISASTERS) % UNCLEAN_PLACES;
    return all;
}

void cluster_combined_init(struct cluster *cluster)
{
    if (cluster->seed < CLUSTER_COMBINED_SEEDS || cluster->seed >= CLUSTER_MIRROR_SEEDS)
        return;
    if (cluster->combined == NULL)
        cluster->combined = combined_new(cluster);
    cluster->combined->call =
        (struct client_call){.cluster = cluster, .lane = cluster_lane(cluster)};
    cluster->combined->producer_id = -1;
    cluster->combined->is_in_transaction = false;
    cluster->founder_count = cluster->node_count = COMBINED_NODES;
    cluster->faults = (struct cluster_faults){0};
    *simulated_network_settings(cluster->network) =
        (struct network_settings){.delay_min_us = 100, .delay_max_us = 2000};
}

void cluster_combined_done(struct combined *all)
{
    if (all == NULL)
        return;
    combined_objects_done(&all->versions);
    simulated_store_free(all->store);
    free(all);
}
