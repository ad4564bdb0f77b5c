/* SPDX-License-Identifier: Apache-2.0 */
/* The disasters of a combined seed. Checked:
 *
 *   a restore takes the newest whole checkpoint, or asks for the generation
 *   a cancelled restore does not take the place of the backup that it came from */
#include "sim/combined.h"

#include "backup/generation.h"
#include "backup/origin.h"
#include "replicate/recovery/recovery.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"

#include <stdlib.h>

static struct cluster_node *any_node(struct combined *all)
{
    return &all->cluster->nodes[random_below(&all->random, COMBINED_NODES)];
}

static struct cluster_node *other_node(struct combined *all, const struct cluster_node *node)
{
    return &all->cluster
                ->nodes[(node->number + 1 + random_below(&all->random, COMBINED_NODES - 1)) %
                        COMBINED_NODES];
}

static void take_down(struct combined *all, struct cluster_node *node)
{
    if (cluster_node_is_up(node))
        cluster_node_crash(node, combined_chance(all, 2));
}

static void send_away(struct combined *all, struct cluster_node *node)
{
    all->away |= 1U << node->number;
    if (node->state == NODE_SERVING && combined_chance(all, 2))
        cluster_node_stop(node);
    take_down(all, node);
}

/* The records that the disaster is about. The backup gets some of them. */
static void last_work(struct combined *all)
{
    combined_seen(SEEN_HASTE, all->away == 0 && !combined_is_healthy(all));
    if (combined_chance(all, 2))
        (void)combined_create(all, &all->logs[LOG_LATE]);
    combined_work(all, (int)random_between(&all->random, 1, 3));
    combined_features_note(all);
}

static void holders_note(struct combined *all)
{
    struct checkpoint_name name;
    combined_holders_note(all, combined_newest(all, false, &name) ? &name : NULL);
    combined_seen(SEEN_UNSAVED, simulated_store_faults(all->store)->held != NULL);
    simulated_store_faults(all->store)->held = NULL;
}

/* In some seeds a node crashes while the cluster mends itself. */
static void crash_soon(struct combined *all)
{
    if (!all->has_crashes)
        return;
    (void)combined_controller(all);
    combined_pass(all, random_between(&all->random, 0, 400));
    take_down(all, any_node(all));
}

/* A commit must not take in the records of a transaction whose abort marker is lost. */
static void commit_soon(struct combined *all)
{
    combined_await_service(all);
    if (combined_chance(all, 2) && combined_transact(all))
        (void)combined_transaction_end(all);
}

static void go_on_and_return(struct combined *all)
{
    combined_compare(all);
    if (all->away == 0)
        return;
    combined_work(all, (int)random_below(&all->random, 2));
    all->away = 0;
    combined_await_nodes(all);
    combined_compare(all);
}

/* ---- disks ---- */

/* Serializers register their schemas by themselves, also before the bucket answers. */
static void register_without_bucket(struct combined *all)
{
    simulated_store_faults(all->store)->held = "";
    (void)combined_controller(all);
    for (int tries = 0; tries < 10 && !combined_register(all); tries++)
        combined_pass(all, 300);
    simulated_store_faults(all->store)->held = NULL;
}

/* One disk goes back while the others run, or while they restart too. Or the only node that knows
 * better comes late. Or all disks go back. */
static bool old_disk(struct combined *all)
{
    enum { ALONE, RESTART, LATE, ALL, WAYS } way = (unsigned)random_below(&all->random, WAYS);
    struct cluster *cluster = all->cluster;
    struct simulated_storage *copies[COMBINED_NODES] = {NULL};
    struct cluster_node *old = any_node(all), *behind = other_node(all, old);
    cluster_say(cluster, "combined: way %d, slot %u", (int)way, old->number);
    for (uint32_t i = 0; i < COMBINED_NODES; i++)
        if (i == old->number || way == ALL)
            copies[i] = cluster_disk_copy(&cluster->nodes[i]);
    if (way == LATE) {
        all->away = 1U << behind->number;
        take_down(all, behind);
    }
    last_work(all);
    for (uint32_t i = 0; i < COMBINED_NODES; i++) {
        if (copies[i] != NULL || way != ALONE)
            take_down(all, &cluster->nodes[i]);
        if (copies[i] != NULL)
            cluster_disk_put_back(&cluster->nodes[i], copies[i]);
    }
    if (way == LATE)
        all->away = HELD_ON_DISKS & ~(all->away | 1U << old->number);
    cluster->old_disk.may_fork |= way >= LATE;
    holders_note(all);
    /* A log may go on from the old copy. The backup must then report and keep what it lacks. */
    for (int i = 0; i < COMBINED_LOGS; i++)
        all->logs[i].may_go_back = true;
    if (way == ALL && combined_chance(all, 2))
        register_without_bucket(all);
    go_on_and_return(all);
    return true;
}

static bool lost_disk(struct combined *all)
{
    struct cluster_node *node = any_node(all);
    int32_t id = node->founding.node_id;
    last_work(all);
    cluster_steward_wipe(node);
    node->fixed_id = combined_chance(all, 2) ? id : -1;
    holders_note(all);
    crash_soon(all);
    commit_soon(all);
    combined_compare(all);
    return true;
}

/* One node falls behind, and returns when another has left. */
static bool unclean_election(struct combined *all)
{
    struct cluster_node *behind = any_node(all), *ahead = other_node(all, behind);
    uint32_t elections = all->elections;
    /* That node gets the records of a transaction, but not its marker. */
    bool misses_marker = combined_chance(all, 2) && combined_transact(all);
    send_away(all, behind);
    combined_await_service(all);
    if (misses_marker)
        (void)combined_transaction_end(all);
    last_work(all);
    take_down(all, ahead);
    all->away = 1U << ahead->number;
    holders_note(all);
    commit_soon(all);
    go_on_and_return(all);
    return all->elections > elections;
}

/* ---- the majority ---- */

static void surveyed(void *context)
{
    *(bool *)context = true;
}

/* The plan says so if the newest checkpoint is in another generation than the survivor's. */
static void plan_read(struct combined *all, const struct recovery *recovery)
{
    struct uuid known = generation_noted(recovery->catalog, NOTE_GENERATION);
    struct checkpoint_name name;
    struct origin origin;
    if (!combined_newest(all, false, &name) || uuid_equals(&known, &name.generation) ||
        (origin_of(recovery->catalog, &origin) && strcmp(origin.name.text, name.text) == 0))
        return;
    for (int i = 0; i < COMBINED_LOGS; i++) {
        all->logs[i].given_up |= HELD_BY_CHECKPOINT;
        all->logs[i].is_reported = true;
    }
}

static void recover(struct cluster_node *node)
{
    struct recovery *recovery = NULL;
    struct failure failure = {0};
    bool is_surveyed = false;
    uint32_t before = process_memory_select(node->number + 1);
    cluster_node_begin(node);
    enum error error = recovery_open(simulated_storage_seam(node->disk),
                                     simulated_executor_seam(node->events), &recovery, &failure);
    if (error == ERROR_NONE) {
        recovery_ask(recovery, &node->caller.base, NULL, 0, surveyed, &is_surveyed);
        (void)combined_answer_wait(node, &is_surveyed);
        error = recovery_plan(recovery, &failure);
        plan_read(node->cluster->combined, recovery);
    }
    if (error == ERROR_NONE)
        error = recovery_carry_out(recovery, &failure);
    if (error != ERROR_NONE)
        cluster_fail(node->cluster, "the recovery fails: %s", failure.where);
    (void)process_memory_select(before);
    cluster_node_crash(node, true);
    /* Its indexes begin anew. */
    memset(node->cluster->hashes, 0, sizeof node->cluster->hashes);
}

/* With `ret_newer` the bucket is an older copy, which lacks those objects. */
static void majority_lose(struct combined *all, struct combined_objects *ret_newer)
{
    struct combined_objects *older = simulation_allocate(sizeof *older);
    struct cluster_node *survivor = any_node(all);
    if (!combined_chance(all, 4)) {
        send_away(all, survivor);
        combined_await_service(all);
    }
    if (ret_newer != NULL)
        combined_bucket_copy(all, older);
    last_work(all);
    take_down(all, survivor);
    for (uint32_t i = 0; i < COMBINED_NODES; i++)
        if (i != survivor->number)
            cluster_steward_wipe(&all->cluster->nodes[i]);
    holders_note(all);
    if (ret_newer != NULL) {
        combined_bucket_set_back(all, older, ret_newer);
        combined_bucket_put_back(all, older);
        for (int i = 0; i < COMBINED_LOGS; i++)
            all->logs[i].given_up |= HELD_BY_CHECKPOINT;
    }
    free(older);
    recover(survivor);
    all->away = HELD_ON_DISKS & ~(1U << survivor->number);
}

static bool lost_majority(struct combined *all)
{
    struct combined_objects *newer = &all->versions;
    bool is_older =
        all->cluster->predecessors == 0 && combined_is_healthy(all) && combined_chance(all, 4);
    majority_lose(all, is_older ? newer : NULL);
    (void)combined_controller(all);
    if (combined_chance(all, 2))
        all->away = 0;
    crash_soon(all);
    go_on_and_return(all);
    if (is_older) {
        struct checkpoint_name name;
        for (int64_t since_ms = cluster_now_ms(all->cluster), wall_ms = combined_wall_ms(all);
             !combined_newest(all, false, &name) || name.time_ms < wall_ms;) {
            (void)combined_write(all, &all->logs[LOG_PLAIN], false);
            combined_operate(all);
            combined_wait(all, since_ms, "the recovered cluster writes no checkpoint");
        }
        cluster_say(all->cluster, "combined: the newer objects are copied in");
        combined_seen(SEEN_COPIED_IN, true);
        combined_bucket_put_back(all, newer);
        all->withheld_count = 0;
        all->bucket_changed_ms = cluster_now_ms(all->cluster) + COMBINED_AGE_MS;
        combined_await_health(all);
    }
    return true;
}

/* ---- the cluster ---- */

/* Returns the checkpoint that a restore has to take. */
static struct checkpoint_name cluster_replace(struct combined *all)
{
    struct checkpoint_name name;
    client_call_close(&all->call);
    cluster_reopen(all->cluster, COMBINED_NODES);
    if (!combined_newest(all, true, &name))
        cluster_fail(all->cluster, "the bucket has no whole checkpoint");
    combined_await_nodes(all);
    return name;
}

static void restore_start(struct combined *all, const struct checkpoint_name *name)
{
    char generation[OBJECT_HEX_BYTES];
    struct restore_order order = {0};
    object_hex(&name->generation, generation);
    for (int64_t since_ms = cluster_now_ms(all->cluster);
         combined_order(all, restore_begin, &order) != ERROR_NONE;) {
        /* A crash leaves later tails or torn checkpoints. The ledger judges by the whole one. */
        if (order.is_doubted)
            order.accept = "records";
        else
            order.generation = generation;
        combined_wait(all, since_ms, "the restore is refused");
    }
    if (strcmp(order.name.text, name->text) != 0)
        cluster_fail(all->cluster, "the restore takes %s, not %s", order.name.text, name->text);
}

static void restore_anew(struct combined *all, bool stays_unsaved)
{
    struct checkpoint_name name = cluster_replace(all);
    combined_holders_note(all, &name);
    restore_start(all, &name);
    if (stays_unsaved) /* Its generation begins with this object. */
        simulated_store_faults(all->store)->held = "/format";
    crash_soon(all);
    combined_compare(all);
}

static bool lost_cluster(struct combined *all)
{
    /* The backup may not have heard of the last disaster. */
    if (combined_chance(all, 3))
        simulated_store_faults(all->store)->held = "/checkpoints/";
    last_work(all);
    simulated_store_faults(all->store)->held = NULL;
    /* The next disaster comes before the restored cluster has a checkpoint. */
    bool stays_unsaved = all->next <= LOST_MAJORITY && combined_chance(all, 2);
    restore_anew(all, stays_unsaved);
    return true;
}

/* The restore waits for the bucket, until the operator gives it up. False: it was done before. */
static bool stall_and_cancel(struct combined *all)
{
    simulated_store_faults(all->store)->held = combined_chance(all, 2) ? "/pieces/" : "/tails/";
    (void)combined_controller(all);
    combined_pass(all, random_between(&all->random, 0, 500));
    enum error error =
        combined_order(all, restore_cancel, &(struct restore_order){.accept = "records"});
    simulated_store_faults(all->store)->held = NULL;
    combined_await_service(all);
    return error == ERROR_NONE && combined_restore_state(all) == RESTORE_CANCELLED;
}

static bool cancelled_refill(struct combined *all)
{
    combined_await_nodes(all);
    majority_lose(all, NULL);
    bool is_cancelled = stall_and_cancel(all);
    for (int i = 0; is_cancelled && i < COMBINED_LOGS; i++)
        all->logs[i].given_up |= HELD_BY_CHECKPOINT;
    combined_seen(SEEN_REFILL_CANCELLED, is_cancelled);
    go_on_and_return(all);
    return is_cancelled;
}

static bool cancelled_restore(struct combined *all)
{
    if (combined_chance(all, 3))
        return cancelled_refill(all);
    last_work(all);
    struct checkpoint_name name = cluster_replace(all);
    combined_holders_note(all, &name);
    restore_start(all, &name);
    if (!stall_and_cancel(all)) {
        combined_compare(all);
        return false;
    }
    combined_pass(all, random_between(&all->random, 0, 2000));
    all->abandoned[all->abandoned_count++] =
        generation_noted(combined_controller(all)->catalog, NOTE_GENERATION);
    restore_anew(all, false);
    return true;
}

void combined_last_restore(struct combined *all)
{
    combined_await_health(all);
    cluster_say(all->cluster, "combined: the last restore");
    struct checkpoint_name name = cluster_replace(all);
    restore_start(all, &name);
    combined_compare(all);
}

/* ---- the bucket ---- */

/* The cluster is busy or idle afterwards.  */
static void bucket_replace(struct combined *all, bool keeps_older)
{
    struct combined_objects *older = simulation_allocate(sizeof *older);
    if (keeps_older)
        combined_bucket_copy(all, older);
    last_work(all);
    if (combined_chance(all, 2))
        combined_pass(all, 1000);
    cluster_say(all->cluster, "combined: the bucket goes back to %u objects", older->count);
    combined_bucket_copy(all, &all->versions);
    /* A copy that is under way has only some of the newer objects. */
    bool is_partial = keeps_older && combined_chance(all, 2);
    for (uint32_t i = 0; i < all->versions.count; i++)
        if (!is_partial || combined_chance(all, 2))
            simulated_store_remove(all->store, all->versions.each[i].key);
    combined_bucket_put_back(all, older);
    free(older);
    for (uint32_t i = 0; i < all->record_count; i++)
        all->records[i].owed &= ~(uint32_t)HELD_BY_CHECKPOINT;
    all->bucket_changed_ms = cluster_now_ms(all->cluster);
    all->verified_ms = 0;
    all->lacks_versions = combined_chance(all, 2);
    if (all->lacks_versions)
        combined_objects_done(&all->versions);
    combined_work(all, (int)random_below(&all->random, 3));
    combined_await_health(all);
    all->lacks_versions = false;
    combined_objects_done(&all->versions);
    combined_compare(all);
}

bool combined_strike(struct combined *all, enum combined_disaster disaster)
{
    static bool (*const strikes[])(struct combined * all) = {
        [OLD_DISK] = old_disk,
        [LOST_DISK] = lost_disk,
        [UNCLEAN_ELECTION] = unclean_election,
        [LOST_MAJORITY] = lost_majority,
        [LOST_CLUSTER] = lost_cluster,
        [CANCELLED_RESTORE] = cancelled_restore,
    };
    if (disaster <= LOST_MAJORITY) /* Without its three voters each would be a lost majority. */
        combined_await_nodes(all);
    if (disaster < OLDER_BUCKET)
        return strikes[disaster](all);
    bucket_replace(all, disaster == OLDER_BUCKET);
    return true;
}
