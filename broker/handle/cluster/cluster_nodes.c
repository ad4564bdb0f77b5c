/* SPDX-License-Identifier: Apache-2.0 */
/* The nodes of the cluster view: what changes in the catalog becomes an event, and so does a disk
 * that fills up, of which heartbeats tell. */
#include "base/assertion.h"
#include "handle/cluster/cluster_cause.h"
#include "handle/cluster/cluster_view_state.h"

struct known_node *view_node_find(const struct cluster_view *view, int32_t id)
{
    struct known_node *node;
    HASH_FIND_INT(view->nodes, &id, node);
    return node;
}

struct known_node *view_node_make(struct cluster_view *view, const struct catalog_node *seen)
{
    struct known_node *node = memory_new(sizeof *node);
    node->id = seen->id;
    node->seen = *seen;
    node->registered = true;
    node->fenced_since_ms = seen->fenced ? executor_wall_clock_ms(view->executor) : -1;
    HASH_ADD_INT(view->nodes, id, node);
    if (node->hh.tbl == NULL) {
        memory_free(node);
        return NULL;
    }
    return node;
}

static void node_forget(struct cluster_view *view, struct known_node *node)
{
    HASH_DEL(view->nodes, node);
    memory_free(node);
}

void view_nodes_free(struct cluster_view *view)
{
    struct known_node *node;
    struct known_node *next;
    HASH_ITER(hh, view->nodes, node, next) node_forget(view, node);
}

/* ---- what the catalog says ---- */

static struct cluster_happening of_node(const struct cluster_view *view,
                                        enum cluster_event_kind kind, int32_t node_id)
{
    return (struct cluster_happening){.kind = kind,
                                      .node_id = node_id,
                                      .leaders_moved = view->leaders_moved,
                                      .leaders_lost = view->leaders_lost};
}

void view_leaders_told(struct cluster_view *view)
{
    view->trouble = view->trouble || view->leaders_lost > 0;
    view->leaders_moved = 0;
    view->leaders_lost = 0;
}

static const char *name_of(const struct catalog_node *node, char out[CLUSTER_NODE_NAME_BYTES])
{
    (void)snprintf(out, CLUSTER_NODE_NAME_BYTES, "node %d (%s:%d)", node->id, node->host,
                   node->port);
    return out;
}

static void compare_fenced(struct cluster_view *view, const struct catalog_node *now)
{
    char name[CLUSTER_NODE_NAME_BYTES];
    struct cluster_happening happening =
        of_node(view, now->fenced ? CLUSTER_NODE_WAS_FENCED : CLUSTER_NODE_WAS_UNFENCED, now->id);
    (void)name_of(now, name);
    if (now->fenced && verdict_of(view, now->id).steps_back)
        view_happened(view, &happening, "%s is sick, and is fenced", name);
    else if (catalog_node_has_stopped(now))
        view_happened(view, &happening, "%s has stopped", name);
    else if (now->fenced)
        view_happened(view, &happening,
                      "%s is down: the controller does not hear from it; start it, or check its "
                      "machine and network; other nodes took over %u of its partitions, %u have no "
                      "leader",
                      name, view->leaders_moved, view->leaders_lost);
    else
        view_happened(view, &happening, "%s is up: it took over %u partitions", name,
                      view->leaders_moved);
    view->trouble = view->trouble || view->unwell > 0;
    view_leaders_told(view);
}

static void compare_node(struct cluster_view *view, const struct catalog_node *was,
                         const struct catalog_node *now)
{
    char name[CLUSTER_NODE_NAME_BYTES];
    struct cluster_happening happening;
    (void)name_of(now, name);
    if (now->epoch != was->epoch) {
        happening = of_node(view, CLUSTER_NODE_JOINED, now->id);
        view_happened(view, &happening, "%s registered again", name);
        view->trouble = view->trouble || view->unwell > 0;
        if (now->fenced) /* Until it has caught up: it is there, and not down. */
            return;
    }
    if (now->shutting_down && !was->shutting_down) {
        happening = of_node(view, CLUSTER_NODE_STOPS, now->id);
        view_happened(view, &happening, "%s hands over its partitions: %u have another leader",
                      name, view->leaders_moved);
        view_leaders_told(view);
    }
    if (now->fenced != was->fenced)
        compare_fenced(view, now);
    if (now->draining != was->draining) {
        happening = of_node(view, CLUSTER_NODE_DRAINS, now->id);
        view_happened(view, &happening,
                      now->draining ? "%s is draining: its replicas move to other nodes"
                                    : "%s takes replicas again",
                      name);
    }
}

static void see_node(struct cluster_view *view, const struct catalog_node *now)
{
    struct known_node *node = view_node_find(view, now->id);
    if (node == NULL) {
        char name[CLUSTER_NODE_NAME_BYTES];
        if (view_node_make(view, now) == NULL)
            return;
        struct cluster_happening happening = of_node(view, CLUSTER_NODE_JOINED, now->id);
        view_happened(view, &happening, "%s joined", name_of(now, name));
        return;
    }
    node->registered = true;
    struct catalog_node was = node->seen;
    node->seen = *now;
    if (now->fenced != was.fenced) {
        node->obstacle = OBSTACLE_NONE;
        node->link.heard_ms = 0;
    }
    /* The waits for a node that restarts are no fault of the link. A stopped node gets no probes,
     * so no answer would end the wait for the last one. */
    if (now->epoch != was.epoch ||
        (catalog_node_has_stopped(now) && !catalog_node_has_stopped(&was))) {
        node->link = (struct link_peer){0};
        node->complaints.count = 0;
    }
    if (!now->fenced)
        node->fenced_since_ms = -1;
    else if (node->fenced_since_ms < 0)
        node->fenced_since_ms = executor_wall_clock_ms(view->executor);
    compare_node(view, &was, now);
}

void view_nodes_compare(struct cluster_view *view)
{
    struct known_node *node;
    struct known_node *next;
    HASH_ITER(hh, view->nodes, node, next) node->registered = false;
    catalog_for_nodes(now, view->catalog)
        see_node(view, now);
    HASH_ITER(hh, view->nodes, node, next)
    {
        char name[CLUSTER_NODE_NAME_BYTES];
        if (node->registered)
            continue;
        struct cluster_happening happening = of_node(view, CLUSTER_NODE_LEFT, node->id);
        view_happened(view, &happening, "%s was removed from the cluster",
                      name_of(&node->seen, name));
        node_forget(view, node);
    }
}

const char *cluster_node_state_text(enum cluster_node_state state)
{
    static const char *const texts[] = {
        [CLUSTER_NODE_ALIVE] = "alive",
        [CLUSTER_NODE_FENCED] = "fenced",
        [CLUSTER_NODE_DRAINING] = "draining",
        [CLUSTER_NODE_SHUTTING_DOWN] = "shutting down",
    };
    ASSERT((size_t)state < sizeof texts / sizeof texts[0]);
    return texts[state];
}

static enum cluster_node_state state_of(const struct catalog_node *node)
{
    if (node->fenced)
        return CLUSTER_NODE_FENCED;
    if (node->shutting_down)
        return CLUSTER_NODE_SHUTTING_DOWN;
    return node->draining ? CLUSTER_NODE_DRAINING : CLUSTER_NODE_ALIVE;
}

bool cluster_view_node(struct cluster_view *view, int32_t node_id,
                       struct cluster_node_view *ret_node)
{
    const struct catalog_node *now = catalog_node_find(view->catalog, node_id);
    if (now == NULL)
        return false;
    view_count(view);
    const struct known_node *known = view_node_find(view, node_id);
    int64_t uptime_ms = executor_wall_clock_ms(view->executor) - now->registered_ms;
    *ret_node = (struct cluster_node_view){
        .node_id = node_id,
        .state = state_of(now),
        .draining = now->draining,
        .uptime_ms = now->fenced     ? -1
                     : uptime_ms < 0 ? 0
                                     : uptime_ms,
        .fenced_since_ms = known != NULL ? known->fenced_since_ms : -1,
        .disk = known != NULL ? known->disk : DISK_HAS_ROOM,
        .disk_since_ms = known != NULL ? known->disk_since_ms : 0,
        .leaders = known != NULL ? known->leaders : 0,
        .replicas = known != NULL ? known->replicas : 0,
        .report = {.disk_total_bytes = -1,
                   .disk_free_bytes = -1,
                   .applied_index = -1,
                   .heard_ms = -1},
    };
    (void)cluster_view_reported(view, node_id, &ret_node->report);
    return true;
}

/* ---- what heartbeats say ---- */

static void compare_disk(struct cluster_view *view, struct known_node *node)
{
    const struct cluster_node_report *report = &node->report;
    if (report->disk_total_bytes < 0 || report->disk_free_bytes < 0)
        return;
    uint64_t total = (uint64_t)report->disk_total_bytes;
    uint64_t free = (uint64_t)report->disk_free_bytes;
    enum disk_level before = node->disk;
    node->disk = disk_level_of(total, free, before);
    if (node->disk == before)
        return;
    node->disk_since_ms = executor_wall_clock_ms(view->executor);
    char name[CLUSTER_NODE_NAME_BYTES];
    char free_text[16];
    char total_text[16];
    struct cluster_happening happening = {.kind = CLUSTER_DISK, .node_id = node->id};
    view_happened(view, &happening, "%s: its disk %s, %s of %s are free",
                  name_of(&node->seen, name),
                  node->disk == DISK_FULL          ? "is full"
                  : node->disk == DISK_ALMOST_FULL ? "is almost full"
                                                   : "has room again",
                  cluster_bytes_text(free, free_text), cluster_bytes_text(total, total_text));
}

void cluster_view_report(struct cluster_view *view, int32_t node_id,
                         const struct cluster_node_report *report)
{
    struct known_node *node = view_node_find(view, node_id);
    if (node == NULL)
        return;
    node->reported = true;
    node->report = *report;
    compare_disk(view, node);
}

bool cluster_view_reported(const struct cluster_view *view, int32_t node_id,
                           struct cluster_node_report *ret_report)
{
    const struct known_node *node = view_node_find(view, node_id);
    if (node == NULL || !node->reported)
        return false;
    *ret_report = node->report;
    return true;
}

void cluster_view_set_obstacle(struct cluster_view *view, int32_t node_id,
                               enum write_obstacle obstacle)
{
    struct known_node *node = view_node_find(view, node_id);
    if (node != NULL)
        node->obstacle = obstacle;
}

void cluster_view_clear_obstacles(struct cluster_view *view)
{
    for (struct known_node *node = view->nodes; node != NULL; node = node->hh.next)
        node->obstacle = OBSTACLE_NONE;
}

enum write_obstacle cluster_view_obstacle(const struct cluster_view *view, int32_t node_id)
{
    const struct known_node *node = view_node_find(view, node_id);
    return node == NULL || node->seen.fenced ? OBSTACLE_NONE : node->obstacle;
}
