/* SPDX-License-Identifier: Apache-2.0 */
/* A single voter without a sign of other brokers founds its cluster at once.
 *
 * Other founders first listen for the brokers of a cluster whose voters have lost their disks. This
 * one listens afterwards. If such a broker calls, it sets its new data aside and joins that
 * cluster. */
#include "daemon/node.h"

#include "base/report.h"
#include "daemon/crash_file.h"
#include "daemon/data_move.h"
#include "log/set_aside.h"

/* The first name marks a move that a crash has cut short. */
#define MOVING SET_ASIDE_DIRECTORY "/founded.moving"
#define MOVED SET_ASIDE_DIRECTORY "/founded"

enum { DOUBT_MS = 5000 };

static bool may_belong_to_cluster(const char *name)
{
    static const char *const staying[] = {"lost+found", "topicfs.pid", "topicfs.origin", CRASH_FILE,
                                          SET_ASIDE_DIRECTORY};
    bool stays = name[0] == '.';
    for (size_t i = 0; i < sizeof staying / sizeof *staying; i++)
        stays |= strcmp(name, staying[i]) == 0;
    return !stays;
}

static bool shows_earlier_life(const char *name)
{
    return may_belong_to_cluster(name) || strcmp(name, SET_ASIDE_DIRECTORY) == 0;
}

enum error node_haste_decide(struct node *node)
{
    const struct settings *settings = node->settings;
    const struct cluster_settings *cluster = &settings->cluster;
    static const struct data_move move = {SET_ASIDE_DIRECTORY, MOVING, MOVED,
                                          may_belong_to_cluster};
    bool has_lived = false;
    if (cluster->kafka_key == NULL)
        return ERROR_NONE;
    enum error error = data_move_finish(node->data.storage, &move);
    if (error == ERROR_NONE)
        error = data_move_look(node->data.storage, "", shows_earlier_life, &has_lived);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "look for %s/" MOVING ", and finish it",
                          settings->data_directory);
    /* A token is a sign of other nodes, and a backup must never hear of a second cluster. */
    node->is_hasty = cluster->node_count == 1 && cluster->self == 0 && cluster->roles == 0 &&
                     cluster->token_file == NULL && node->bucket == NULL &&
                     settings_key_of_several_brokers(settings) == NULL && !has_lived;
    return ERROR_NONE;
}

static void undo_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, haste_undone);
    if (node->state != NODE_STARTING && node->state != NODE_RUNNING)
        return;
    enum error error = set_aside_make(node->data.storage);
    if (error == ERROR_NONE)
        error = storage_make_directory(node->data.storage, MOVING);
    if (error != ERROR_NONE) {
        node_start_failed(node, error, "make " MOVING);
        return;
    }
    report(REPORT_WARNING, "founding_undone", "",
           "reason=\"this voter has an empty disk, and brokers of its earlier cluster run\" "
           "lost=\"any records since this start, which stay in " MOVED "\" do=\"remove that "
           "directory, and set topicfs.token.file\"");
    node_restart(node);
}

void node_haste_stranger_met(void *context)
{
    struct node *node = context;
    int64_t age_ns =
        executor_monotonic_ns(monitor_executor(node->control.monitor)) - node->started_ns;
    if (!node->is_hasty || node->haste_undone.run != NULL || age_ns / 1000000 > DOUBT_MS ||
        catalog_node_count(node->catalog) > 1)
        return;
    node->haste_undone.run = undo_run;
    control_post(&node->control, &node->haste_undone);
}
