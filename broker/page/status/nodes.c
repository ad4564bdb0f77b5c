/* SPDX-License-Identifier: Apache-2.0 */
/* The table of nodes, and the page of one. */
#include "page/names.h"
#include "page/status/listing.h"
#include "page/status/pages.h"
#include "page/status/plot.h"

#include <stdio.h>

/* Without a controller nobody tells this node the state of the others. */
static void add_state(struct view *view, const struct picture_node *node)
{
    enum cluster_node_state state = node->view.state;
    if (state == CLUSTER_NODE_FENCED)
        view_badge(view, TONE_BAD, "down");
    else if (node->is_silent)
        view_badge(view, TONE_WARN, "no answer");
    else if (view->picture.controller_id < 0 && node->id != view->picture.node_id)
        view_badge(view, TONE_PLAIN, "unknown");
    else if (state == CLUSTER_NODE_DRAINING && node->view.replicas == 0)
        view_badge(view, TONE_PLAIN, "drained");
    else
        view_badge(view, state == CLUSTER_NODE_ALIVE ? TONE_GOOD : TONE_WARN,
                   cluster_node_state_text(state));
}

static void add_address(struct view *view, const struct picture_node *node)
{
    name_add_html(&view->body, node->host);
    view_add(view, ":%d", node->port);
}

/* Nodes do not report the reserve of their filesystem, so a share here would contradict df(1). */
static void add_disk(struct view *view, const struct picture_node *node)
{
    int64_t total, free;
    if (!picture_node_disk(&view->picture, node, &total, &free)) {
        view_number(view, -1, false);
        return;
    }
    view_bytes(view, free, false);
    view_add(view, " free<span class=\"wide dim\"> of ");
    view_bytes(view, total, false);
    view_add(view, "</span>");
    if (node->view.disk == DISK_HAS_ROOM)
        return;
    bool is_full = node->view.disk == DISK_FULL;
    view_add(view, "<small>");
    view_badge(view, is_full ? TONE_BAD : TONE_WARN, is_full ? "full" : "almost full");
    view_add(view, "</small>");
}

void nodes_table(struct view *view)
{
    static const struct listing_kind kind = {.id = "nodes",
                                             .empty = "No node has registered yet.",
                                             .columns = {{"Node", "", NULL},
                                                         {"State", "", NULL},
                                                         {"Address", "name wide", NULL},
                                                         {"Rack", "wider", NULL},
                                                         {"Leads", "n", NULL},
                                                         {"Replicas", "n wide", NULL},
                                                         {"Disk", "n", NULL}}};
    const struct picture *picture = &view->picture;
    struct listing listing;
    if (!listing_init(&listing, view, &kind, picture->node_count))
        return;
    for (uint32_t i = 0; i < picture->node_count; i++)
        (void)listing_row(&listing, SLICE_EMPTY, &picture->nodes[i]);
    listing_begin(&listing, "Nodes");
    for (const struct row *row; (row = listing_next(&listing)) != NULL;) {
        const struct picture_node *node = row->item;
        view_node_link(view, node->id);
        listing_cell(&listing);
        add_state(view, node);
        listing_cell(&listing);
        add_address(view, node);
        listing_cell(&listing);
        if (node->rack.size > 0)
            view_name(view, node->rack);
        else
            view_number(view, -1, false);
        listing_cell(&listing);
        view_number(view, node->view.leaders, false);
        listing_cell(&listing);
        view_number(view, node->view.replicas, false);
        listing_cell(&listing);
        add_disk(view, node);
    }
}

static void add_heading(struct view *view, const struct picture_node *node)
{
    char when[TIME_TEXT_BYTES];
    view_add(view, "<h1>Node %d ", node->id);
    add_state(view, node);
    view_add(view, "</h1>\n<p class=\"dim\">");
    add_address(view, node);
    if (node->rack.size > 0) {
        view_add(view, " · rack ");
        view_name(view, node->rack);
    }
    if (node->view.report.version[0] != '\0') {
        view_add(view, " · version ");
        name_add_html(&view->body, slice_of(node->view.report.version));
    }
    if (node->id == view->picture.controller_id)
        view_add(view, " · controller");
    if (node->view.state == CLUSTER_NODE_FENCED && node->view.fenced_since_ms > 0) {
        view_add(view, " · down since %s", text_time(node->view.fenced_since_ms, when));
    } else if (node->view.uptime_ms > 0) {
        view_add(view, " · up for ");
        view_duration(view, node->view.uptime_ms / 1000);
    }
    view_add(view, "</p>\n");
}

static void add_figures(struct view *view, const struct picture_node *node)
{
    int64_t total, free, groups = 0;
    bool has_disk = picture_node_disk(&view->picture, node, &total, &free);
    for (uint32_t i = 0; i < view->picture.group_count; i++)
        groups += view->picture.groups[i].coordinator == node->id;
    view_figures_begin(view, "Leads");
    view_number(view, node->view.leaders, false);
    view_figure(view, "Replicas");
    view_number(view, node->view.replicas, false);
    view_figure(view, "Groups");
    view_number(view, groups, node->is_silent);
    view_figure(view, "Disk");
    view_bytes(view, has_disk ? total : -1, false);
    view_figure(view, "Free");
    view_bytes(view, has_disk ? free : -1, false);
    view_figures_end(view);
}

void page_node(struct view *view)
{
    struct slice wanted = http_request_parameter(view->request, "id");
    const struct picture_node *node = NULL;
    for (uint32_t i = 0; i < view->picture.node_count; i++) {
        char id[16];
        (void)snprintf(id, sizeof id, "%d", view->picture.nodes[i].id);
        node = slice_equals_text(wanted, id) ? &view->picture.nodes[i] : node;
    }
    view->section = "Overview";
    if (node == NULL) {
        view_not_found(view, "node", wanted);
        return;
    }
    text_add(&view->title, "Node %d", node->id);
    text_add(&view->address, "node?id=%d&amp;", node->id);
    add_heading(view, node);
    add_figures(view, node);
    plot_node_series(view, node->id);
    progress_list(view, node->id);
    partitions_table(view, NULL, node->id);
}
