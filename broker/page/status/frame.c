/* SPDX-License-Identifier: Apache-2.0 */
/* The document around a page: style, menu, health, and what this node could not learn. */
#include "page/browser/embedded.h"
#include "page/status/view.h"

static void add_head(struct view *view, bool refreshes)
{
    static const char *const menu[][2] = {
        {"./", "Overview"}, {"topics", "Topics"}, {"groups", "Groups"}};
    const struct browser_file *style = browser_file_find(slice_of("frame.css"));
    view_add(view,
             "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
             "<meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">%s"
             "<title>%s · topicfs</title><style>%.*s</style></head><body class=\"report\">\n"
             "<header><nav><b>topicfs</b>",
             refreshes ? "<meta http-equiv=\"refresh\" content=\"10\">" : "", view->title.bytes,
             (int)style->size, (const char *)style->bytes);
    for (size_t i = 0; i < sizeof menu / sizeof *menu; i++)
        view_add(view, "<a href=\"%s\"%s>%s</a>", menu[i][0],
                 strcmp(view->section, menu[i][1]) == 0 ? " aria-current=\"page\"" : "",
                 menu[i][1]);
    view_add(view, "<span class=\"dim\">Seen from ");
    view_node_link(view, view->picture.node_id);
    view_add(view, " at ");
    view_clock(view, view->picture.taken_ms, true);
    view_add(view, " UTC</span></nav></header>\n<main>\n");
}

static void add_health(struct view *view)
{
    enum { LINES_SHOWN = 6 };
    const struct health_line *line = view->picture.health.first;
    if (line == NULL)
        return;
    view_add(view, "<div id=\"health\" class=\"notice%s\"><b>Needs attention</b><ul>\n",
             picture_is_healthy(&view->picture) ? "" : " bad");
    /* The choice is in the address, so that a reload keeps it. */
    bool shows_all = !slice_is_null(http_request_parameter(view->request, "faults"));
    for (uint32_t i = 0; line != NULL && (shows_all || i < LINES_SHOWN); i++, line = line->next) {
        struct text text = {0};
        health_line_write(line, &text);
        if (text.failed)
            view->body.failed = true;
        else
            view_line(view, slice_from(text.bytes, text.size), 0);
        text_done(&text);
    }
    if (line != NULL)
        view_add(view, "<li><a href=\"./?faults=all\">Show %u more</a></li>\n",
                 view->picture.health.count - LINES_SHOWN);
    view_add(view, "</ul></div>\n");
}

static void add_gaps(struct view *view)
{
    const struct picture *picture = &view->picture;
    uint32_t ends = 0, silent = 0;
    for (uint32_t i = 0; i < picture->topic_count; i++)
        ends += picture->topics[i].unknown_ends;
    for (uint32_t i = 0; i < picture->node_count; i++)
        silent += picture->nodes[i].is_silent;
    if (ends == 0 && silent == 0 && !picture->groups_missing)
        return;
    view_add(view, "<div id=\"gaps\" class=\"notice warn\"><b>This page is incomplete</b><ul>\n");
    for (uint32_t i = 0; i < picture->node_count; i++) {
        if (picture->nodes[i].is_silent)
            view_add(view, "<li>Node %d did not answer.</li>\n", picture->nodes[i].id);
    }
    if (ends > 0)
        view_add(view,
                 "<li>No leader told the end of %u partition%s. Sums with ≥ leave %s out.</li>\n",
                 ends, plural(ends), ends == 1 ? "it" : "them");
    if (picture->groups_missing)
        view_add(
            view,
            "<li>Groups or their lag may be missing: a coordinator is down or not ready.</li>\n");
    view_add(view, "</ul></div>\n");
}

static void add_foot(struct view *view, bool is_paused)
{
    char when[TIME_TEXT_BYTES];
    view_add(view, "</main>\n<footer>topicfs %s on node %d · %s · <a href=\"metrics\">Metrics</a>",
             TOPICFS_VERSION, view->picture.node_id, text_time(view->picture.taken_ms, when));
    if (!view->has_form && !view->is_not_found)
        view_add(view, " · <a href=\"%s%s</a>", view->address.bytes,
                 is_paused ? "\">Reload every 10 s" : "reload=no\">Stop reloading");
    view_add(view, "</footer>\n</body></html>\n");
}

/* The top is written last, because writing the body may find more nodes that do not answer. */
static void finish(struct view *view, struct text *document)
{
    struct text body = view->body;
    bool is_paused = !slice_is_null(http_request_parameter(view->request, "reload"));
    view->body = *document;
    if (body.failed || view->title.failed || view->address.failed)
        view->error = ERROR_OUT_OF_MEMORY;
    if (view->error == ERROR_NONE && view->is_part) {
        if (view->picture.scope.with_details) /* A plot alone names its own gaps. */
            add_gaps(view);
        text_add_bytes(&view->body, body.bytes, body.size);
        if (view->picture.scope.with_details &&
            (view->picture.hides_topics || view->picture.hides_groups))
            view_add(view, "<p class=\"pages\">Tables and sums leave out the topics and groups "
                           "that you may not describe.</p>\n");
    } else if (view->error == ERROR_NONE) {
        add_head(view, !is_paused && !view->has_form && !view->is_not_found);
        add_health(view);
        add_gaps(view);
        text_add_bytes(&view->body, body.bytes, body.size);
        add_foot(view, is_paused);
    }
    *document = view->body;
    view->body = body;
}

void view_write(struct view *view, struct picture_scope scope, void (*write)(struct view *view),
                struct text *document)
{
    view->error = picture_take(view->monitor, view->broker, scope, &view->picture);
    if (view->error == ERROR_NONE) {
        write(view);
        finish(view, document);
    }
    text_done(&view->title);
    text_done(&view->address);
    text_done(&view->body);
    picture_done(&view->picture);
}

void view_not_found(struct view *view, const char *kind, struct slice name)
{
    view->is_not_found = true;
    text_add(&view->title, "No such %s", kind);
    view_add(view, "<h1>No such %s</h1>\n<p>This node knows no %s ", kind, kind);
    if (name.size > 0)
        view_name(view, name);
    view_add(view, "%s.</p>\n", name.size > 0 ? "" : "at this address");
}
