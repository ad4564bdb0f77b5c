/* SPDX-License-Identifier: Apache-2.0 */
/* The first page: the whole cluster at a glance. */
#include "page/status/pages.h"
#include "page/status/plot.h"

/* The list of topics and ls(1) leave the internal ones out. */
static void add_count(struct view *view, const char *label, uint32_t all, uint32_t internal)
{
    view_figure(view, label);
    view_number(view, all - internal, false);
    if (internal > 0)
        view_add(view, "<small> and %u internal</small>", internal);
}

static void add_figures(struct view *view)
{
    const struct picture *picture = &view->picture;
    uint32_t up = 0, unknown_sizes = 0, unknown_lags = picture->groups_missing;
    uint32_t internal_topics = 0, internal_partitions = 0;
    int64_t bytes = 0, lag = 0;
    for (uint32_t i = 0; i < picture->node_count; i++)
        up += picture->nodes[i].view.state != CLUSTER_NODE_FENCED;
    for (uint32_t i = 0; i < picture->topic_count; i++) {
        if (picture->topics[i].is_internal) {
            internal_topics++;
            internal_partitions += picture->topics[i].partition_count;
        }
        bytes += picture->topics[i].bytes;
        unknown_sizes += picture->topics[i].unknown_sizes;
    }
    for (uint32_t i = 0; i < picture->group_count; i++) {
        lag = saturated_sum(lag, picture->groups[i].lag.records);
        unknown_lags += picture->groups[i].lag.unknown + picture->groups[i].lacks_offsets;
    }
    view_figures_begin(view, "Nodes up");
    view_number(view, picture->controller_id < 0 ? -1 : (int64_t)up, false);
    view_add(view, " of %u", picture->node_count);
    add_count(view, "Topics", picture->topic_count, internal_topics);
    add_count(view, "Partitions", picture->partition_count, internal_partitions);
    view_figure(view, "Size");
    view_bytes(view, bytes, unknown_sizes > 0);
    view_figure(view, "Groups");
    view_number(view, picture->group_count, picture->groups_missing);
    view_figure(view, "Lag");
    view_number(view, lag, unknown_lags > 0);
    if (picture->backup.is_written) {
        view_figure(view, "Age of the backup");
        if (picture->backup.has_checkpoint)
            view_duration(view, picture->backup.age_ms / 1000);
        else
            view_number(view, -1, false);
    }
    view_figures_end(view);
}

void page_overview(struct view *view)
{
    const struct picture *picture = &view->picture;
    view->section = "Overview";
    text_add(&view->title, "Overview");
    text_add(&view->address, "./?");
    view_add(view, "<h1>Cluster ");
    if (picture_is_healthy(picture))
        view_badge(view, TONE_GOOD, "healthy");
    view_add(view, "</h1>\n<p class=\"dim\">");
    view_name(view, slice_of(picture->cluster_id.text));
    view_add(view, " · %s", picture->controller_id < 0 ? "no controller" : "controller: ");
    if (picture->controller_id >= 0)
        view_node_link(view, picture->controller_id);
    view_add(view, "</p>\n");
    view_add(view, "<ul id=\"notes\" class=\"dim\">");
    view_lines(view, slice_from(picture->notes.bytes, picture->notes.size), false);
    view_add(view, "</ul>\n");
    add_figures(view);
    plot_node_series(view, TRENDS_ALL_NODES);
    progress_list(view, TRENDS_ALL_NODES);
    nodes_table(view);
    mirrors_table(view);
    topics_preview(view);
    groups_preview(view);
    if (picture->events.size == 0)
        return;
    view_add(view, "<section id=\"events\"><div class=\"top\"><h2>Latest events</h2></div>\n"
                   "<ul class=\"card list\">\n");
    view_lines(view, slice_from(picture->events.bytes, picture->events.size), true);
    view_add(view, "</ul></section>\n");
}
