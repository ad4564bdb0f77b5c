/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a seed with a backup: the cluster is lost, and a new one of another size is restored
 * from one of the kept checkpoints while its nodes and the bucket fail. Checked:
 *
 *   the product's verify finds no fault in any kept checkpoint
 *   clients read the checkpoint's records at their offsets, and behind them only abort markers
 *   no transaction stays open, and the groups have the checkpoint's offsets
 *   the old generation does not change, and the new cluster's own checkpoints are sound */
#include "sim/backups.h"

#include "backup/restore.h"
#include "backup/verify.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"
#include "wire/api_offset_fetch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { VERIFIED_MAX = 4, FAULT_STEPS_MAX = 600, PATIENCE_MS = 180000 };

struct restoring {
    struct backups *backups;
    const struct landed_checkpoint *landed;
    struct backup_verify verify;
    bool is_verified;
    char generation[OBJECT_HEX_BYTES];
    struct restore_order order;
    const struct cluster_node *asked; /* NULL: no order is under way. */
    uint32_t asked_life;
    int64_t next_ms;
    struct client_call call;
    int group;
    int64_t end_ms;
};

/* Lets some time pass. */
static void wait_for(struct restoring *restoring, const char *otherwise)
{
    struct cluster *cluster = restoring->backups->cluster;
    if (cluster_now_ms(cluster) > restoring->end_ms) {
        if (cluster->verbose)
            cluster_tell(cluster);
        cluster_fail(cluster, "%s", otherwise);
    }
    cluster_trash_act(cluster, true);
    cluster_run_for(cluster, 10);
    cluster_restart_all(cluster);
}

/* ---- before ---- */

static const struct landed_checkpoint *checkpoint_choose(struct backups *backups)
{
    const struct landed_checkpoint *chosen = NULL;
    uint64_t seen = 0;
    list_each(struct landed_checkpoint, checkpoint, &backups->checkpoints, link)
        if (random_below(&backups->random, ++seen) == 0)
            chosen = checkpoint;
    return chosen;
}

static void verified(struct backup_verify *verify)
{
    container_of(verify, struct restoring, verify)->is_verified = true;
}

static bool is_verified(void *context)
{
    return ((const struct restoring *)context)->is_verified;
}

static void verify(struct restoring *restoring)
{
    struct cluster *cluster = restoring->backups->cluster;
    struct checkpoint_name names[VERIFIED_MAX] = {restoring->landed->name};
    for (int i = 1; i < VERIFIED_MAX; i++)
        names[i] = checkpoint_choose(restoring->backups)->name;
    struct simulated_bucket *view = cluster_backups_view(cluster, cluster->client_events);
    struct backup_verify *verify = &restoring->verify;
    *verify = (struct backup_verify){.bucket = simulated_bucket_seam(view),
                                     .checkpoints = names,
                                     .checkpoint_count = VERIFIED_MAX,
                                     .done = verified};
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    backup_verify_start(verify);
    (void)simulated_executor_run_until(cluster->client_events, is_verified, restoring, PATIENCE_MS);
    (void)process_memory_select(before);
    if (!restoring->is_verified || verify->error != ERROR_NONE || verify->fault_count > 0)
        cluster_fail(cluster, "verify does not pass a sound backup: %s%s", verify->failure.where,
                     verify->first_fault.where);
    simulated_bucket_free(view);
}

/* From here on the new cluster continues the history from the checkpoint. */
static void history_rewind(struct backups *backups, const struct landed_checkpoint *landed)
{
    for (uint32_t i = 0; i < backups->history_count; i++) {
        struct history *history = &backups->histories[i];
        for (int64_t offset = landed->ends[i]; offset < history->end_offset; offset++)
            *saved_at(&history->log, offset) = (struct saved_record){0};
        history->end_offset = history->restored_end = landed->ends[i];
        history->start_max = history->restored_start = landed->starts[i];
        history->is_restored_alone = false;
    }
    backups->catalog_index = 0;
    backups->was_torn = !landed->name.is_whole;
}

/* ---- restoring ---- */

static void ordered(struct restore_order *order)
{
    struct restoring *restoring = container_of(order, struct restoring, order);
    struct cluster *cluster = restoring->backups->cluster;
    cluster_say(cluster, "restore: %s %s", error_name(order->error), order->failure.where);
    restoring->asked = NULL;
    restoring->next_ms = cluster_now_ms(cluster) + 300;
}

/* As an operator who asks any node, and repeats the command when it fails. True: it is done. */
static bool restore_act(struct restoring *restoring)
{
    struct backups *backups = restoring->backups;
    struct cluster *cluster = backups->cluster;
    struct cluster_node *node =
        &cluster->nodes[random_below(&backups->random, cluster->node_count)];
    const struct cluster_node *asked = restoring->asked;
    if (asked != NULL && (!cluster_node_is_up(asked) || asked->life != restoring->asked_life))
        restoring->asked = NULL;
    if (restoring->asked != NULL || node->state != NODE_SERVING ||
        cluster_now_ms(cluster) < restoring->next_ms)
        return false;
    struct restore_progress progress;
    uint32_t before = process_memory_select(node->number + 1);
    restore_progress(node->core.backup, &progress);
    if (progress.state >= RESTORE_CANCELLING && progress.state != RESTORE_DONE)
        cluster_fail(cluster, "the restore is given up: %s", progress.failure.where);
    if (progress.state == RESTORE_STUCK && !backups->has_faults && !cluster->faults.failed_writes &&
        !cluster->faults.failed_syncs && !cluster->faults.full_disks)
        cluster_fail(cluster, "the restore is stuck: %s", progress.failure.where);
    if (progress.state == RESTORE_NONE || progress.state == RESTORE_STUCK) {
        restoring->order = (struct restore_order){.accept = "records,retention",
                                                  .generation = restoring->generation,
                                                  .checkpoint = restoring->landed->name.text,
                                                  .done = ordered};
        restoring->asked = node;
        restoring->asked_life = node->life;
        restore_begin(node->core.backup, &restoring->order);
    }
    (void)process_memory_select(before);
    struct cluster_node *victim =
        &cluster->nodes[random_below(&backups->random, cluster->node_count)];
    if (progress.state != RESTORE_NONE && progress.state != RESTORE_DONE && !backups->is_calm &&
        cluster->faults.power_cuts && cluster_node_is_up(victim) && cluster_can_crash(victim) &&
        random_chance(&backups->random, 1, 40)) {
        cluster_node_crash(victim, true);
        backups_met(MET_RESTORED_CRASH, 1);
    }
    return progress.state == RESTORE_DONE;
}

static void restore(struct restoring *restoring)
{
    struct backups *backups = restoring->backups;
    struct cluster *cluster = backups->cluster;
    bool is_done = false;
    for (int i = 0; i < FAULT_STEPS_MAX && !is_done; i++, cluster->step++) {
        cluster_disturb(cluster);
        cluster_faults_look(cluster);
        cluster_backups_act(cluster, false);
        is_done = restore_act(restoring);
    }
    /* It has said that it is done, so every record must survive this. */
    for (uint32_t i = 0; is_done && !cluster->replicated && i < cluster->node_count; i++)
        if (cluster->faults.power_cuts && cluster_node_is_up(&cluster->nodes[i]))
            cluster_node_crash(&cluster->nodes[i], true);
    cluster_faults_end(cluster);
    backups_faults_end(backups);
    restoring->end_ms = cluster_now_ms(cluster) + PATIENCE_MS;
    while (!is_done && !restore_act(restoring))
        wait_for(restoring, "without faults the restore does not end");
}

/* ---- comparing ---- */

static void partition_compare(struct restoring *restoring, uint32_t index)
{
    struct backups *backups = restoring->backups;
    struct cluster *cluster = backups->cluster;
    struct history *history = &backups->histories[index];
    int64_t start = restoring->landed->starts[index], end = restoring->landed->ends[index];
    struct saved_log log = {0};
    struct backups_browser *browser = &backups->browser;
    *browser = (struct backups_browser){.call.cluster = cluster,
                                        .history = history,
                                        .offset = start,
                                        .reads_committed = true,
                                        .whole = &log,
                                        .end_offset = -1};
    while (browser->end_offset < 0) {
        uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
        if (!browser->call.in_flight)
            backups_browse(browser);
        (void)process_memory_select(before);
        wait_for(restoring, "a restored partition cannot be read to its end");
    }
    if (browser->start_offset > start || browser->end_offset < end)
        cluster_fail(cluster,
                     "%s-%d is restored from %" PRId64 " to %" PRId64 ", not %" PRId64
                     " to %" PRId64,
                     history->name, history->partition, browser->start_offset, browser->end_offset,
                     start, end);
    history_check_log(backups, history, &log, start, browser->end_offset, "the restored cluster");
    for (int64_t offset = end; offset < browser->end_offset; offset++) {
        enum saved_kind kind = saved_at(&history->log, offset)->kind;
        backups_met(MET_RESTORED_OPEN, kind == SAVED_ABORT);
        /* Coordinators write when the restored groups' members time out. */
        if (kind != SAVED_ABORT && (kind != SAVED_PLAIN || history->name[0] != '_'))
            cluster_fail(cluster, "%s-%d is restored with a record of its own at %" PRId64,
                         history->name, history->partition, offset);
    }
    free(log.records);
    browser->whole = NULL;
}

static void offsets_ended(struct client_call *call)
{
    struct restoring *restoring = container_of(call, struct restoring, call);
    const struct offset_fetch_response *response = call->call.response;
    if (call->call.error != ERROR_NONE || response->error_code != 0)
        return;
    for (uint32_t i = 0; i < response->topics[0].partitions_count; i++) {
        const struct offset_fetch_response_partition *got = &response->topics[0].partitions[i];
        int64_t copied = restoring->landed->copied[restoring->group][got->partition_index];
        if (got->error_code != 0)
            return;
        if ((got->committed_offset < 0 ? 0 : got->committed_offset) != copied)
            cluster_fail(call->cluster,
                         "copies-%d is restored at %" PRId64 " of t-%d, not %" PRId64,
                         restoring->group, got->committed_offset, got->partition_index, copied);
    }
    restoring->group++;
}

static void offsets_ask(struct restoring *restoring)
{
    static const char *const groups[COPIES_GROUPS] = {"copies-0", "copies-1"};
    static int32_t indexes[CLUSTER_PARTITIONS] = {0, 1, 2};
    struct client_call *call = &restoring->call;
    int32_t node = cluster_any_node(call->cluster);
    if (call->in_flight || node < 0)
        return;
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    struct offset_fetch_request *body =
        client_call_open(call, API_OFFSET_FETCH, 7, node, CALL_CONTROL, 3000);
    body->group_id = slice_of(groups[restoring->group]);
    body->require_stable = true;
    body->topics = client_call_take(call, sizeof *body->topics);
    body->topics_count = 1;
    *body->topics =
        (struct offset_fetch_request_topic){.name = slice_of("t"),
                                            .partition_indexes = indexes,
                                            .partition_indexes_count = CLUSTER_PARTITIONS};
    client_call_start(call, offsets_ended);
    (void)process_memory_select(before);
}

static void compare(struct restoring *restoring)
{
    struct backups *backups = restoring->backups;
    const struct landed_checkpoint *landed = restoring->landed;
    bool has_offsets = false;
    for (uint32_t i = 0; i < backups->history_count; i++) {
        const char *name = backups->histories[i].name;
        if (landed->has_topic[i])
            partition_compare(restoring, i);
        has_offsets = has_offsets || (landed->has_topic[i] && name[0] == '_');
    }
    restoring->call.cluster = backups->cluster;
    while (has_offsets && landed->name.is_whole && restoring->group < COPIES_GROUPS) {
        offsets_ask(restoring);
        wait_for(restoring, "a restored group's offsets cannot be asked for");
    }
}

void cluster_backups_restore(struct cluster *cluster)
{
    struct backups *backups = cluster->backups;
    struct restoring *restoring = simulation_allocate(sizeof *restoring);
    restoring->backups = backups;
    cluster_lose(cluster);
    /* What the lost nodes had sent arrives. */
    cluster->clock->now_ns += backups->grace_ms * 1000000;
    (void)simulated_store_advance(backups->store, backups_wall_ms(backups));
    restoring->landed = checkpoint_choose(backups);
    verify(restoring);
    object_hex(&restoring->landed->name.generation, restoring->generation);
    memcpy(backups->sealed, restoring->generation, sizeof restoring->generation);
    history_rewind(backups, restoring->landed);
    backups->is_restored = true;
    uint32_t size = (uint32_t)random_between(&backups->random, 3, 5);
    cluster_say(cluster, "%s is restored onto %u nodes", restoring->landed->name.text, size);
    cluster_reopen(cluster, size);
    restore(restoring);
    compare(restoring);
    backups_await_everything(backups);
    backups_met(MET_RESTORED, 1);
    free(restoring);
}
