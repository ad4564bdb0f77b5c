/* SPDX-License-Identifier: Apache-2.0 */
/* A seed with a backup: its settings, the bucket's faults, and its end. Checked:
 *
 *   no commit is held back for much over a second
 *   once the faults have ended, garbage and old checkpoints go
 *   then a whole checkpoint has everything, and the idle cluster makes no request */
#include "sim/backups.h"

#include "backup/backup.h"
#include "log/tier.h"
#include "partition/replica.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"
#include "transaction/state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { HELD_MS_MAX = 1200, EVERYTHING_MS = 60000, KEEPS_GRACES = 2, IDLE_INTERVALS = 10 };

static uint64_t met[BACKUPS_SITUATION_COUNT];

void backups_met(enum backups_situation situation, uint64_t times)
{
    met[situation] += times;
}

bool cluster_backups_reached_all(void)
{
#define X(name, text) text,
    static const char *const texts[] = {BACKUPS_SITUATIONS(X)};
#undef X
    return cluster_reached_all(met, texts, BACKUPS_SITUATION_COUNT);
}

int64_t backups_wall_ms(const struct backups *backups)
{
    return backups->cluster->clock->wall_at_zero_ms + cluster_now_ms(backups->cluster);
}

/* ---- nodes ---- */

void cluster_backups_configure(struct cluster_node *node)
{
    const struct backups *backups = node->cluster->backups;
    static const int64_t piece_ms[] = {200, 3000, 600000};
    const struct {
        const char *key;
        int64_t value;
    } rows[] = {
        {"log.retention.check.interval.ms", 1000},
        {"offsets.topic.segment.bytes", 4000},
        {"topicfs.backup.check.ms", 1000 + 2 * backups->interval_ms * IDLE_INTERVALS},
        {"topicfs.backup.grace.ms", backups->grace_ms},
        {"topicfs.backup.interval.ms", backups->interval_ms},
        {"topicfs.backup.keep.ms", KEEPS_GRACES * backups->grace_ms},
        {"topicfs.backup.piece.bytes", 1024},
        {"topicfs.backup.piece.ms", piece_ms[node->cluster->seed % 7 % 3]},
        {"transaction.state.log.num.partitions", 3},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char value[24], reason[CONFIG_REASON_BYTES];
        (void)snprintf(value, sizeof value, "%" PRId64, rows[i].value);
        if (config_set_put(node->config, CONFIG_NODE, rows[i].key, value, reason) != ERROR_NONE)
            cluster_fail(node->cluster, "%s: %s", rows[i].key, reason);
    }
}

struct simulated_bucket *cluster_backups_view(struct cluster *cluster,
                                              struct simulated_executor *events)
{
    return cluster->backups == NULL ? NULL : simulated_bucket_new(cluster->backups->store, events);
}

/* The promise covers clocks that are off by a small part of the grace. */
int64_t cluster_backups_skew_max_ms(const struct cluster *cluster)
{
    return cluster->backups->grace_ms / 16;
}

int64_t cluster_local_start(const struct cluster_node *node, const struct uuid *topic_id,
                            int32_t index)
{
    if (node->catalog == NULL || !core_is_open(&node->core))
        return 0;
    const struct partition *partition =
        partition_table_find_id(node->core.broker.partitions, topic_id, index);
    return partition == NULL || partition->log == NULL ? 0 : log_local_start(partition->log);
}

void cluster_backups_applied(const struct cluster_node *node, int64_t index)
{
    struct backups *backups = node->cluster->backups;
    if (backups == NULL || index <= backups->catalog_index)
        return;
    backups->catalog_index = index;
    backups_again_follow(backups, node->catalog);
    backups_follow_manifests(backups, node->catalog);
}

/* A hold is short, so commits would rarely meet it by chance. */
static void commits_hurry(struct cluster *cluster)
{
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    for (int i = 0; cluster->copies != NULL && i < COPIES_COPIERS; i++) {
        struct client_copier *copier = &cluster->copies->copiers[i];
        if (copier->phase == COPIER_ENDS_TRANSACTION && !cluster->backups->is_calm) {
            copier->next_ms = 0;
            client_copier_act(copier, false);
        }
    }
    (void)process_memory_select(before);
}

void cluster_backups_stepped(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (cluster->backups == NULL || !core_is_open(&node->core))
        return;
    history_extend_from(node);
    const struct failure *check = &node->core.backup->service.status.troubles[BACKUP_JOB_CHECK];
    if (check->code == ERROR_NOT_FOUND)
        cluster_fail(cluster, "no object was lost, but a check says: %s", check->where);
    bool holds = node->core.broker.transactions->holds;
    if (holds && !cluster->backups->holds[node->number])
        commits_hurry(cluster);
    cluster->backups->holds[node->number] = holds;
    int64_t *since_ms = &cluster->backups->held_since_ms[node->number];
    if (list_empty(&node->core.broker.transactions->held)) {
        *since_ms = 0;
    } else if (*since_ms == 0) {
        *since_ms = cluster_now_ms(cluster);
        backups_met(MET_HELD, 1);
    } else if (cluster_now_ms(cluster) - *since_ms > HELD_MS_MAX) {
        cluster_fail(cluster, "node %d holds a commit back for too long", node->founding.node_id);
    }
}

/* ---- faults ---- */

static void faults_choose(struct backups *backups)
{
    struct random *random = &backups->random;
    bool fails = backups->has_faults && random_chance(random, 2, 3);
    *simulated_store_faults(backups->store) = (struct simulated_store_faults){
        .latency_ms = random_between(random, 0, 40),
        .fail_chance = fails ? (uint32_t)random_below(random, 60) : 0,
        .hang_chance = fails ? (uint32_t)random_below(random, 2) : 0,
        .slow_chance = fails ? (uint32_t)random_below(random, 60) : 0,
        .slow_ms = backups->grace_ms / 8,
        .late_ms = backups->grace_ms / 8,
        .expiry_ms = backups->grace_ms / 8,
        .page_entries_max = random_chance(random, 1, 2) ? 0 : 100};
}

static void fault_act(struct backups *backups)
{
    struct cluster *cluster = backups->cluster;
    struct simulated_store_faults *faults = simulated_store_faults(backups->store);
    struct cluster_node *node =
        &cluster->nodes[random_below(&backups->random, cluster->node_count)];
    uint64_t kind = random_below(&backups->random, 8);
    if (kind > 2 || !backups->has_faults) {
        cluster_say(cluster, "bucket: it is there");
        faults_choose(backups);
        for (uint32_t i = 0; i < cluster->node_count; i++)
            simulated_bucket_cut(cluster->nodes[i].bucket, false);
    } else if (kind == 0) {
        cluster_say(cluster, "bucket: it is away");
        faults->is_away = true;
    } else if (kind == 1) {
        cluster_say(cluster, "bucket: it is away for node %u", node->number);
        simulated_bucket_cut(node->bucket, true);
    } else {
        cluster_say(cluster, "bucket: it refuses");
        faults->refusal = ERROR_NOT_PERMITTED;
    }
}

void backups_faults_end(struct backups *backups)
{
    struct cluster *cluster = backups->cluster;
    *simulated_store_faults(backups->store) =
        (struct simulated_store_faults){.latency_ms = 10, .expiry_ms = backups->grace_ms / 8};
    for (uint32_t i = 0; i < cluster->node_count; i++)
        simulated_bucket_cut(cluster->nodes[i].bucket, false);
    backups->is_calm = true;
}

void cluster_backups_act(struct cluster *cluster, bool finish)
{
    struct backups *backups = cluster->backups;
    if (backups == NULL)
        return;
    (void)simulated_store_advance(backups->store, backups_wall_ms(backups));
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!cluster_node_is_up(&cluster->nodes[i]) ||
            simulated_network_is_paused(cluster->network, i))
            backups->held_since_ms[i] = 0;
    if (finish && !backups->is_calm)
        backups_faults_end(backups);
    if (!finish && random_chance(&backups->random, 1, 80))
        fault_act(backups);
    if (!backups->is_restored)
        backups_clients_act(backups, finish);
}

/* ---- the end ---- */

/* The garbage and the checkpoints from before the calm began. */
static bool is_collected(struct cluster *cluster)
{
    struct backups *backups = cluster->backups;
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(backups->store, "s/", object)) != NULL;) {
        if (strncmp(object->key, "probes/", 7) != 0 && object->uses == 0 &&
            object->modified_ms < backups->calm_ms && object->used_ms < backups->calm_ms)
            return false;
    }
    return true;
}

/* NULL: the newest checkpoint is whole, and has all that is committed. */
static const char *lack_of_newest(struct backups *backups)
{
    struct cluster *cluster = backups->cluster;
    int32_t slot = cluster_controller(cluster);
    if (list_empty(&backups->checkpoints) || slot < 0)
        return "there is none";
    const struct landed_checkpoint *newest =
        container_of(backups->checkpoints.previous, struct landed_checkpoint, link);
    if (!newest->name.is_whole ||
        !uuid_equals(&newest->name.generation, &cluster->nodes[slot].core.backup->generation))
        return "it is torn, or of another cluster";
    for (uint32_t i = 0; i < backups->history_count; i++) {
        const struct history *history = &backups->histories[i];
        if (catalog_held_find_id(cluster->nodes[slot].catalog, &history->topic_id) != NULL &&
            newest->ends[i] != history->end_offset)
            return history->name;
    }
    return NULL;
}

/* No client acts. Sessions and transactions time out meanwhile, and the collector sweeps. */
void backups_await_everything(struct backups *backups)
{
    struct cluster *cluster = backups->cluster;
    const struct simulated_store_counts *counts = simulated_store_counts(backups->store);
    int64_t end_ms = cluster_now_ms(cluster) + EVERYTHING_MS + 3 * backups->grace_ms;
    bool has_paused = false;
    for (int idle = 0; idle < IDLE_INTERVALS;) {
        /* An idle cluster lists the bucket, to find clusters that were restored from it. */
        uint64_t requests = counts->requests - counts->by_verb[BUCKET_LIST];
        cluster_run_for(cluster, backups->interval_ms);
        cluster_restart_all(cluster);
        const char *lack = lack_of_newest(backups);
        idle = lack == NULL && counts->requests - counts->by_verb[BUCKET_LIST] == requests
                   ? idle + 1
                   : 0;
        has_paused =
            lack == NULL && (has_paused || 2 * idle * backups->interval_ms >= backups->grace_ms);
        if (cluster_now_ms(cluster) < end_ms)
            continue;
        if (cluster->verbose)
            cluster_tell(cluster);
        if (lack != NULL)
            cluster_fail(cluster, "without faults no checkpoint has everything: %s", lack);
        /* It writes a checkpoint in each grace, which may come before IDLE_INTERVALS end. */
        if (has_paused)
            return;
        if (idle == 0)
            cluster_fail(cluster, "the idle cluster goes on making requests to the bucket");
    }
}

void cluster_backups_finish(struct cluster *cluster)
{
    struct backups *backups = cluster->backups;
    /* The collector counts time up to the newest checkpoint, so it needs new ones. */
    if (cluster->seed % 5 == 0) {
        backups->calm_ms = backups_wall_ms(backups);
        backups->keeps_writing = true;
        cluster_settle(cluster, is_collected, "without faults garbage stays in the bucket");
        backups->keeps_writing = false;
    }
    backups_await_everything(backups);
}

/* ---- life ---- */

void cluster_backups_init(struct cluster *cluster)
{
    if (!seed_has_backup(cluster->seed))
        return;
    struct backups *backups = cluster->backups;
    if (backups == NULL) {
        backups = cluster->backups = simulation_allocate(sizeof *backups);
        random_seed(&backups->random, ~cluster->seed);
        backups->store = simulated_store_new(cluster->seed);
        backups->grace_ms = random_chance(&backups->random, 1, 2) ? 8000 : 16000;
        backups->interval_ms = random_between(&backups->random, 100, 800);
        backups->has_faults = random_chance(&backups->random, 4, 5);
        backups->has_tiers = cluster->seed % 3 != 0;
        backups_watch_store(backups);
    }
    backups->cluster = cluster;
    backups->is_calm = false;
    faults_choose(backups);
    backups_clients_begin(backups);
}

void cluster_backups_done(struct backups *backups)
{
    if (backups == NULL)
        return;
    backups_met(MET_FAILED, simulated_store_counts(backups->store)->failed);
    backups_met(MET_LATE, simulated_store_counts(backups->store)->late);
    backups_reader_done(backups);
    for (uint32_t i = 0; i < backups->history_count; i++)
        free(backups->histories[i].log.records);
    simulated_store_free(backups->store);
    free(backups);
}
