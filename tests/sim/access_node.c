/* SPDX-License-Identifier: Apache-2.0 */
/* A node's settings, and its decision to start again. The decision is a copy of the one in
 * daemon/node_access.c, which is outside the core. */
#include "sim/access.h"

/* ---- the settings ---- */

void cluster_access_configure(struct cluster_node *node)
{
    const struct guarding *all = node->cluster->guarding;
    if (all == NULL || all->members[node->number].key == ENFORCEMENT_UNSET)
        return;
    const char *const rows[][2] = {
        {"authorizer.class.name", all->members[node->number].key == ENFORCEMENT_ON
                                      ? "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
                                      : ""}};
    cluster_node_configure(node, rows, 1);
}

void cluster_access_options(struct cluster_node *node, struct core_options *options)
{
    if (node->cluster->guarding == NULL)
        return;
    struct access_member *member = &node->cluster->guarding->members[node->number];
    options->roles = member->roles;
    options->access = &member->follower.options;
    if (access_is_broker(member))
        node->core.broker.naming.digests[NAMING_AUTHORIZER] = NAMING_ON;
}

/* ---- following the cluster ---- */

static void look(struct timer *timer)
{
    struct access_member *member = container_of(timer, struct access_member, follower.timer);
    const struct broker *broker = &member->node->core.broker;
    if (member->node->state != NODE_SERVING)
        return;
    if (enforcement_is_due(broker, false))
        member->follower.next = ENFORCEMENT_HELD;
    else
        member->follower.awaits_nodes = true;
}

static void nodes_changed(struct catalog_watcher *watcher)
{
    struct access_member *member = container_of(watcher, struct access_member, follower.watcher);
    if (member->follower.awaits_nodes)
        executor_timer_start(member->node->core.broker.executor, &member->follower.timer, 0);
    member->follower.awaits_nodes = false;
}

void access_follow(struct access_member *member)
{
    struct access_follower *follower = &member->follower;
    const struct core *core = &member->node->core;
    if (member->node->state != NODE_SERVING || follower->has_confirmed || !member->has_users ||
        member->key != ENFORCEMENT_UNSET)
        return;
    follower->has_confirmed = true;
    if (core->broker.access != NULL)
        return;
    if (enforcement_is_due(&core->broker, core->is_new)) {
        follower->next = ENFORCEMENT_HELD;
        return;
    }
    follower->timer.fire = look;
    follower->watcher.nodes_changed = nodes_changed;
    catalog_watch(member->node->catalog, &follower->watcher);
    look(&follower->timer);
}
