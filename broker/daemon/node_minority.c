/* SPDX-License-Identifier: Apache-2.0 */
/* A node without a majority: it serves reads, and it starts again when its cluster has changed.
 *
 *   STARTING --no leader for some seconds--> serves reads --the quorum is back--> node_restart
 *   any state --another node has recovered the cluster--> kept: node_restart; given up: it stops */
#include "daemon/node.h"

#include "base/assertion.h"
#include "base/report.h"
#include "replicate/engine/stored_metadata.h"
#include "replicate/recovery/changeover.h"

#include <stdio.h>

enum {
    LOOK_MS = 500,
    SILENCE_MS = 5000,  /* When half of topicfs.nodes or more do not answer. */
    ELECTION_MS = 20000 /* When they answer, and elect nobody. */
};

/* ---- serving reads ---- */

/* -1: the quorum has a leader. */
static int64_t patience_ms(struct node *node)
{
    const struct cluster_settings *settings = &node->settings->cluster;
    uint32_t silent = 0;
    monitor_enter(node->control.monitor);
    bool has_leader = quorum_leader_id(&node->cluster.quorum.quorum) >= 0;
    for (uint32_t i = 0; i < settings->node_count; i++)
        silent += sightings_silent(node->cluster.sightings, settings->nodes[i].host,
                                   settings->nodes[i].port);
    monitor_leave(node->control.monitor);
    if (has_leader)
        return -1;
    return 2 * silent >= settings->node_count ? SILENCE_MS : ELECTION_MS;
}

static enum error image_read(struct node *node, const char *directory, struct failure *failure)
{
    struct stored_metadata stored;
    struct catalog *catalog;
    enum error error = catalog_new(monitor_executor(node->control.monitor), &catalog);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "make the catalog");
    const struct log_directory *data = node->data.directory;
    struct stored_caution caution = {.registration = log_directory_registration(data),
                                     .stopped_cleanly = log_directory_was_clean(data)};
    error =
        stored_metadata_read(node->data.storage, directory, &caution, catalog, &stored, failure);
    if (error == ERROR_NONE)
        node->minority.catalog = catalog;
    else
        catalog_free(catalog);
    return error;
}

static bool is_refused_by_most(struct node *node)
{
    const struct cluster_settings *settings = &node->settings->cluster;
    uint32_t refusing = 0;
    monitor_enter(node->control.monitor);
    for (uint32_t i = 0; i < settings->node_count; i++)
        refusing += sightings_refuses(node->cluster.sightings, settings->nodes[i].host,
                                      settings->nodes[i].port);
    monitor_leave(node->control.monitor);
    return 2 * refusing > settings->node_count;
}

static bool catalog_load(struct node *node)
{
    const struct founding *founding = &node->cluster.founding;
    struct failure failure = {0};
    char kept[CHANGEOVER_NAME_BYTES];
    enum error error = image_read(node, CHANGEOVER_LOG, &failure);
    /* It follows a recovery, and the new controller went away before it had sent the log. */
    if (error == ERROR_NOT_FOUND && founding->step == FOUNDING_JOINING)
        error = image_read(node, changeover_kept_name(&founding->lineage, kept), &failure);
    if (error != ERROR_NONE) {
        report(REPORT_INFO, "cluster_waiting", "", "for=\"a majority\" reason=\"%s\" lost=nothing",
               failure.where);
        return false;
    }
    if (is_refused_by_most(node))
        report(REPORT_WARNING, "started_without_majority", "",
               "reason=\"the other nodes refuse this node, so it serves no records\" lost=nothing "
               "do=\"copy their topicfs.token.file, or see node_not_reached for another cause\"");
    else
        report(
            REPORT_WARNING, "started_without_majority", "",
            "reason=\"no controller was elected: writes are refused\" lost=nothing do=\"start the "
            "other nodes; if they are gone for good, see topicfs recover in topicfs-cluster(7)\"");
    return true;
}

/* A new node has nothing to read, and has not yet decided whether it enforces the access rules. */
static bool is_new(const struct node *node)
{
    return !data_is_identified(&node->data) ||
           (node->data.fresh && log_directory_registration(node->data.directory) < 0);
}

bool node_minority_wait_for_leader(struct node *node)
{
    int64_t waited_ms = 0;
    while (!node_wait(node, &node->engine_ready, LOOK_MS) && node->state == NODE_STARTING) {
        int64_t limit_ms = patience_ms(node);
        waited_ms = limit_ms < 0 ? 0 : waited_ms + LOOK_MS;
        if (limit_ms < 0 || waited_ms < limit_ms || is_new(node))
            continue;
        if (catalog_load(node))
            return true;
        waited_ms = 0;
    }
    return false;
}

void node_minority_wait_for_majority(struct node *node)
{
    if (node_wait(node, &node->engine_ready, CONTROL_FOREVER) &&
        node->engine_ready.error == ERROR_NONE) {
        report(REPORT_NOTICE, "majority_back", "", "lost=nothing");
        node_restart(node);
    }
}

/* ---- recoveries on other nodes ---- */

static void follow(struct node *node)
{
    const struct node_minority *minority = &node->minority;
    enum error error = changeover_follow(node->data.storage, &node->cluster.founding,
                                         &minority->lineage, &node->failure);
    if (error != ERROR_NONE) {
        node_start_failed(node, error, "follow the recovery");
        return;
    }
    report(REPORT_NOTICE, "recovery_followed", "", "at=%s lost=nothing", minority->where);
    node_restart(node);
}

static void leave(struct node *node)
{
    const char *where = node->minority.where;
    report(REPORT_ERROR, "node_given_up", "",
           "at=%s reason=\"the cluster was recovered without this node\" lost=nothing do=\"keep "
           "its log.dirs if you need the records; start it with an empty one to add it again\"",
           where);
    atomic_store(&node->is_removed, true); /* Nobody takes its partitions over. */
    (void)failure_because(&node->failure, ERROR_BROKER_ID_NOT_REGISTERED,
                          "the cluster was recovered without node %d (the node at %.80s says so): "
                          "to add it as a new node start it with an empty log.dirs",
                          (int)node->cluster.founding.node_id, where);
    node_stop(node);
}

static void verdict_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, minority.verdict_call);
    if (node->state == NODE_STOPPING || node->state == NODE_STOPPED)
        return;
    if (node->minority.verdict == LINEAGE_SURVIVOR)
        follow(node);
    else
        leave(node);
}

void node_minority_lineage_met(void *context, enum lineage_verdict verdict,
                               const struct lineage *lineage,
                               const struct bootstrap_address *address)
{
    struct node *node = context;
    struct node_minority *minority = &node->minority;
    if (verdict == LINEAGE_AHEAD || minority->verdict_call.run != NULL)
        return;
    (void)snprintf(minority->where, sizeof minority->where, "%s:%u", address->host, address->port);
    if (verdict == LINEAGE_APART) {
        if (!minority->told_apart)
            report(REPORT_ERROR, "recovered_apart", "",
                   "at=%s reason=\"that node and this one were recovered separately, and are two "
                   "clusters now\" lost=nothing do=\"keep one; start the other's nodes with an "
                   "empty log.dirs\"",
                   minority->where);
        minority->told_apart = true;
        return;
    }
    minority->verdict = verdict;
    minority->lineage = *lineage;
    minority->verdict_call.run = verdict_run;
    control_post(&node->control, &minority->verdict_call);
}

/* ---- a copy of a running node ---- */

static void original_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, minority.original_call);
    if (node->state == NODE_STOPPING || node->state == NODE_STOPPED)
        return;
    /* A node in the background may have left its terminal already. */
    report(REPORT_ERROR, "data_copied", "", "reason=\"%s\" lost=nothing",
           node->minority.original.where);
    atomic_store(&node->is_removed, true); /* It must not hand over the original's partitions. */
    node->failure = node->minority.original;
    node_stop(node);
}

void node_minority_original_met(void *context, const struct failure *failure)
{
    struct node *node = context;
    ASSERT(node->minority.original_call.run == NULL);
    node->minority.original = *failure;
    node->minority.original_call.run = original_run;
    control_post(&node->control, &node->minority.original_call);
}
