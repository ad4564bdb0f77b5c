/* SPDX-License-Identifier: Apache-2.0 */
/* A node that its cluster has removed stops, unless it is a new instance: that one joins again.
 *
 * A supervisor restarts a removed node, which must stay out. Later it may deploy the node anew on
 * the same volume, which must come back. $TOPICFS_INSTANCE tells the two apart. The data directory
 * keeps the value with which the node last was a member. */
#include "daemon/node.h"

#include "base/memory.h"
#include "base/report.h"

#include <stdlib.h>
#include <string.h>

#define INSTANCE_FILE "topicfs.instance"

static const char *instance_of_process(void)
{
    const char *instance = getenv("TOPICFS_INSTANCE");
    return instance == NULL ? "" : instance;
}

enum error node_instance_read(struct node *node)
{
    const char *instance = instance_of_process();
    char *stored = NULL;
    size_t size = 0;
    if (instance[0] == '\0')
        return ERROR_NONE;
    enum error error =
        storage_read_whole(node->data.storage, INSTANCE_FILE, strlen(instance), &stored, &size);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND && error != ERROR_TOO_LARGE)
        return failure_at(&node->failure, error, "read " INSTANCE_FILE);
    node->is_new_instance = error != ERROR_NONE || strcmp(stored, instance) != 0;
    memory_free(stored);
    return ERROR_NONE;
}

/* The start goes on after a failure, because only a running node can clear a full disk. */
void node_instance_store(struct node *node)
{
    const char *instance = instance_of_process();
    if (!node->is_new_instance)
        return;
    node->is_new_instance = false;
    enum error error =
        storage_write_whole(node->data.storage, INSTANCE_FILE, instance, strlen(instance));
    if (error != ERROR_NONE)
        report(REPORT_WARNING, "instance_not_stored", "",
               "reason=\"%s\" lost=nothing do=\"restart this node before you remove it\"",
               error_text(error));
}

static void removed_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, removed);
    /* The controller did not answer at the start. The next start asks it again, and joins. */
    if (node->is_new_instance && (node->state == NODE_STARTING || node->state == NODE_RUNNING)) {
        node_restart(node);
        return;
    }
    node_stop_removed(node);
}

void node_stop_removed(struct node *node)
{
    const char *remedy =
        instance_of_process()[0] == '\0'
            ? "to add it as a new node start it with an empty log.dirs"
            : "to add it again delete its pod, or start it with another TOPICFS_INSTANCE";
    report(REPORT_ERROR, "node_removed", "",
           "node=%d reason=\"this node was removed from its cluster\" lost=nothing do=\"%s\"",
           node->cluster.founding.node_id, remedy);
    if (node->state == NODE_STARTING && node->failure.code == ERROR_NONE)
        (void)failure_because(&node->failure, ERROR_BROKER_ID_NOT_REGISTERED,
                              "node %d was removed from its cluster: %s",
                              node->cluster.founding.node_id, remedy);
    node_stop(node);
}

void node_removed(struct node *node)
{
    if (atomic_exchange(&node->is_removed, true))
        return;
    node->removed.run = removed_run;
    control_post(&node->control, &node->removed);
}
