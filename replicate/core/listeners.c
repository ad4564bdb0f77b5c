/* SPDX-License-Identifier: Apache-2.0 */
/* Comparing what the catalog says of this node's listeners with what is so, and proposing the
 * difference. */
#include "replicate/core/listeners.h"

#include "base/assertion.h"

#include <string.h>

enum { LISTENERS_RETRY_MS = 500 };

static bool is_told(const struct listeners *listeners, const struct catalog_node *node)
{
    const struct listeners_options *options = &listeners->options;
    if (node->listener_count != options->count)
        return false;
    for (uint32_t i = 0; i < options->count; i++) {
        const struct catalog_listener *listener = &options->listeners[i];
        const struct catalog_listener *told = catalog_listener_find(node, listener->name);
        if (told == NULL || told->port != listener->port || strcmp(told->host, listener->host) != 0)
            return false;
    }
    return true;
}

static void look_in(struct listeners *listeners, int64_t delay_ms)
{
    if (listeners->started)
        executor_timer_start(listeners->options.executor, &listeners->timer, delay_ms);
}

static void told(struct catalog_proposal *proposal)
{
    struct listeners *listeners = container_of(proposal, struct listeners, proposal);
    listeners->proposing = false;
    look_in(listeners, proposal->outcome.error == ERROR_NONE ? 0 : LISTENERS_RETRY_MS);
}

static void look(struct timer *timer)
{
    struct listeners *listeners = container_of(timer, struct listeners, timer);
    const struct listeners_options *options = &listeners->options;
    const struct catalog_node *node = catalog_node_find(options->catalog, options->node_id);
    if (listeners->proposing || node == NULL || node->epoch != listeners->epoch)
        return; /* What is waited for brings another look. */
    listeners->settled = is_told(listeners, node);
    if (listeners->settled)
        return;
    struct catalog_command command = {.kind = CATALOG_NODE_LISTENERS,
                                      .node_id = options->node_id,
                                      .node_epoch = listeners->epoch,
                                      .node = {.listener_count = options->count}};
    memcpy(command.node.listeners, options->listeners, options->count * sizeof *options->listeners);
    listeners->proposing = true;
    listeners->proposal.done = told;
    catalog_propose(options->catalog, &command, &listeners->proposal);
}

static void nodes_changed(struct catalog_watcher *watcher)
{
    container_of(watcher, struct listeners, watcher)->settled = false;
}

/* Inside apply nothing may be proposed: the timer does it. */
static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct listeners *listeners = container_of(watcher, struct listeners, watcher);
    (void)index;
    if (!listeners->settled && !listeners->proposing && !timer_running(&listeners->timer))
        look_in(listeners, 0);
}

void listeners_start(struct listeners *listeners, const struct listeners_options *options)
{
    ASSERT(options->count > 0);
    ASSERT(options->count <= CATALOG_LISTENERS_MAX);
    *listeners = (struct listeners){.options = *options, .started = true};
    listeners->timer.fire = look;
    listeners->watcher =
        (struct catalog_watcher){.nodes_changed = nodes_changed, .applied = applied};
    catalog_watch(options->catalog, &listeners->watcher);
}

void listeners_registered(struct listeners *listeners, int64_t epoch)
{
    listeners->epoch = epoch;
    look_in(listeners, 0);
}

void listeners_stop(struct listeners *listeners)
{
    if (!listeners->started)
        return;
    listeners->started = false;
    catalog_unwatch(listeners->options.catalog, &listeners->watcher);
    executor_timer_stop(listeners->options.executor, &listeners->timer);
}
