/* SPDX-License-Identifier: Apache-2.0 */
/* The document around a page: style, menu, health, and what this node could not learn. */
#include "page/status/view.h"

/* Under 4,095 bytes each, which is all that C promises for a string. */
static const char style_of_frame[] =
    ":root{color-scheme:light dark;--page:#f5f6f8;--card:#fff;--ink:#1b2230;--dim:#5f6b7c;"
    "--rule:#e1e5eb;--a:#2160d3;--b:#0b8a7c;--c:#b4560a;--good:#17753a;--warn:#955b00;"
    "--bad:#c42b2b}"
    "@media(prefers-color-scheme:dark){:root{--page:#0f131a;--card:#181e28;--ink:#e4e8ef;"
    "--dim:#95a1b3;--rule:#2a3341;--a:#74a7ff;--b:#3fc9b8;--c:#f0a35e;--good:#58c97f;"
    "--warn:#eab449;--bad:#ff8080}}"
    "*{box-sizing:border-box}"
    "body{margin:0;background:var(--page);color:var(--ink);font:14px/1.45 system-ui,sans-serif;"
    "font-variant-numeric:tabular-nums}"
    "a{color:var(--a);text-decoration:none}a:hover{text-decoration:underline}"
    "header{background:var(--card);border-bottom:1px solid var(--rule)}"
    "nav,main,footer{max-width:1200px;margin:auto;padding:0 20px}"
    "nav{display:flex;gap:0 22px;align-items:baseline;flex-wrap:wrap}"
    "nav b{font-size:16px}nav span{margin-left:auto}"
    "nav>a{padding:14px 0 12px;color:var(--dim);border-bottom:2px solid transparent}"
    "nav>a[aria-current]{color:var(--ink);border-color:var(--a)}"
    "footer{padding-block:28px;color:var(--dim);font-size:12px}"
    "h1{font-size:22px;line-height:1.25;margin:24px 0 4px;overflow-wrap:break-word}"
    "h1 .badge{vertical-align:middle}"
    "h2{font-size:16px;margin:0}h2 .dim{font-weight:400}"
    "p{margin:4px 0;overflow-wrap:break-word}.dim{color:var(--dim)}"
    ".good{--tone:var(--good)}.warn{--tone:var(--warn)}.bad{--tone:var(--bad)}"
    ".card,.figures div,figure,.notice{background:var(--card);border:1px solid var(--rule);"
    "border-radius:8px}"
    "ul{list-style:none;margin:0;padding:0;overflow-wrap:break-word}"
    ".notice{margin-top:16px;padding:10px 14px;border-left:4px solid var(--tone)}"
    ".notice b{color:var(--tone)}"
    ".notice li{margin-top:4px}"
    ".figures,.plots{display:flex;flex-wrap:wrap;gap:12px;margin:16px 0 0}"
    ".figures div{flex:1 1 96px;min-width:max-content;padding:10px 14px}"
    "dt{color:var(--dim);font-size:12px}dd{margin:0;font-size:20px;font-weight:600}"
    ".badge{display:inline-block;padding:1px 8px;border-radius:10px;font-size:12px;"
    "font-weight:400;white-space:nowrap;color:var(--tone,var(--dim));"
    "background:color-mix(in srgb,currentColor 12%,transparent)}"
    ".bar{display:block;height:6px;border-radius:3px;background:var(--rule);overflow:hidden}"
    ".bar span{display:block;height:100%;background:var(--tone,var(--a))}"
    ".top{display:flex;flex-wrap:wrap;gap:8px 16px;align-items:baseline;"
    "justify-content:space-between}"
    "section>.top{margin:28px 0 10px}.top h1{margin:0}"
    ".list li{padding:9px 14px}.list li+li{border-top:1px solid var(--rule)}"
    ".list .bar{margin:6px 0}.list .top{gap:0 16px}"
    "#events li{display:flex;flex-wrap:wrap;gap:0 14px;font-size:13px;padding-block:6px}"
    "#events li>:last-child{flex:1 1 20em;min-width:0}";

static const char style_of_data[] =
    "figure{flex:1 1 310px;min-width:0;margin:0;padding:12px 14px 10px}"
    "figcaption b{font-weight:600}figcaption .top{gap:0 8px}"
    "figure p{font-size:12px;color:var(--dim);margin:0}"
    "figure>svg{display:block;overflow:visible;height:110px;width:calc(100% - 70px);"
    "margin:16px 8px 24px 62px}svg svg{overflow:visible}"
    "text{fill:var(--dim);font-size:11px}line{stroke:var(--rule)}"
    "path{fill:none;stroke:currentColor;stroke-width:1.75;stroke-linejoin:round;"
    "stroke-linecap:round;vector-effect:non-scaling-stroke}"
    "path.area{fill:currentColor;opacity:.1;stroke:none}"
    ".l0{color:var(--a)}.l1{color:var(--b)}.l2{color:var(--c)}"
    ".key{margin-right:10px;white-space:nowrap}"
    ".spark{width:96px;height:18px;overflow:visible;vertical-align:middle}"
    ".spark path{stroke-width:1.25}"
    ".card{overflow-x:auto}table{width:100%;border-collapse:collapse}"
    "th,td{padding:8px 14px;text-align:left;white-space:nowrap}"
    "th{font-size:12px;font-weight:600;color:var(--dim)}th a{color:inherit}"
    "th a:after{content:' \\2195';opacity:.5}th[aria-sort]{color:var(--ink)}"
    "th[aria-sort=ascending] a:after{content:' \\2191';opacity:1}"
    "th[aria-sort=descending] a:after{content:' \\2193';opacity:1}"
    "td{border-top:1px solid var(--rule)}tbody tr:hover{background:var(--page)}"
    ".n{text-align:right}td .bar{margin-top:3px;min-width:56px}"
    "td.name{min-width:9.5em}td.name,td .name{white-space:normal}"
    "td .name{display:inline-block;width:max-content;max-width:min(28em,35vw)}"
    "td .name bdi{display:inline}"
    "td bdi{display:inline-block;width:max-content;max-width:min(26em,39vw);"
    "overflow-wrap:break-word}"
    "td small{display:block;color:var(--dim);font-size:12px}td.chips{white-space:normal}"
    ".empty{padding:18px 14px;margin:0;color:var(--dim)}"
    "form{display:flex;gap:6px}"
    "input,button{font:inherit;color:inherit;background:var(--card);border:1px solid var(--rule);"
    "border-radius:6px;padding:5px 10px;min-width:0}"
    ".pages{margin-top:10px;color:var(--dim)}.pages a{padding:8px 0 8px 16px}"
    "@media(max-width:900px){.wider{display:none}}"
    "@media(max-width:640px){.wide,nav span{display:none}nav,main,footer{padding-inline:12px}"
    "nav{gap:0 18px}th,td{padding:8px 6px}tr>:first-child{padding-left:12px}"
    "tr>:last-child{padding-right:12px}figure>svg{height:80px}"
    ".figures{gap:8px}.figures div{padding:8px 12px}dd{font-size:17px}"
    "td small{white-space:normal}form{width:100%}input{flex:1;font-size:16px}}";

static void add_head(struct view *view, bool refreshes)
{
    static const char *const menu[][2] = {
        {"./", "Overview"}, {"topics", "Topics"}, {"groups", "Groups"}};
    view_add(view,
             "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
             "<meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">%s"
             "<title>%s · topicfs</title><style>%s%s</style></head><body>\n"
             "<header><nav><b>topicfs</b>",
             refreshes ? "<meta http-equiv=\"refresh\" content=\"10\">" : "", view->title.bytes,
             style_of_frame, style_of_data);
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
    if (picture_is_healthy(&view->picture))
        return;
    view_add(view, "<div id=\"health\" class=\"notice bad\"><b>Needs attention</b><ul>\n");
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
void view_finish(struct view *view, struct text *document)
{
    struct text body = view->body;
    bool is_paused = !slice_is_null(http_request_parameter(view->request, "reload"));
    view->body = *document;
    if (body.failed || view->title.failed || view->address.failed)
        view->error = ERROR_OUT_OF_MEMORY;
    if (view->error == ERROR_NONE) {
        add_head(view, !is_paused && !view->has_form && !view->is_not_found);
        add_health(view);
        add_gaps(view);
        text_add_bytes(&view->body, body.bytes, body.size);
        add_foot(view, is_paused);
    }
    *document = view->body;
    view->body = body;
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
