/* SPDX-License-Identifier: Apache-2.0 */
/* Writing the page from top to bottom. */
#include "page/status_page.h"

#include "handle/cluster/cluster_cause.h"
#include "page/names.h"

/* Names are isolated: one that is written from right to left does not turn its neighbours. */
static const char head[] =
    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
    "<meta name=\"viewport\" content=\"width=device-width\">"
    "<meta http-equiv=\"refresh\" content=\"10\"><title>topicfs</title><style>"
    ":root{color-scheme:light dark}"
    "body{font:15px/1.4 system-ui,sans-serif;max-width:70em;margin:2em auto;padding:0 1em}"
    "table{border-collapse:collapse;width:100%}"
    "th,td{text-align:right;padding:.2em .6em;border-bottom:1px solid #8884;"
    "font-variant-numeric:tabular-nums}"
    "th:first-child,td:first-child{text-align:left;overflow-wrap:anywhere;unicode-bidi:isolate}"
    "pre{white-space:pre-wrap;overflow-wrap:anywhere}"
    "#health{padding:.6em;border-left:.4em "
    "solid}#health.ok{border-color:#2a2}#health.wrong{border-color:#c22}"
    "</style></head><body>\n";

static void add_number(struct text *text, int64_t value)
{
    if (value < 0)
        text_add(text, "<td>–</td>");
    else
        text_add(text, "<td>%lld</td>", (long long)value);
}

static void add_bytes(struct text *text, int64_t bytes)
{
    char size[16];
    if (bytes < 0)
        text_add(text, "<td>–</td>");
    else
        text_add(text, "<td>%s</td>", cluster_bytes_text((uint64_t)bytes, size));
}

static void begin_table(struct text *text, const char *id, const char *title, const char *columns)
{
    text_add(text, "<h2>%s</h2>\n<table id=\"%s\"><thead><tr><th>%s</th></tr></thead><tbody>\n",
             title, id, columns);
}

static void end_table(struct text *text, uint32_t count, uint32_t shown)
{
    text_add(text, "</tbody></table>\n");
    if (count > shown)
        text_add(text, "<p>and %u more</p>\n", count - shown);
}

static void add_lines(struct text *text, const struct text *lines)
{
    struct slice left = slice_from(lines->bytes, lines->size);
    while (left.size > 0) {
        const uint8_t *newline = memchr(left.data, '\n', left.size);
        size_t size = newline == NULL ? left.size : (size_t)(newline - left.data);
        name_add_html(text, slice_from(left.data, size));
        text_add(text, "\n");
        size += newline != NULL;
        left = slice_from(left.data + size, left.size - size);
    }
}

static void add_health(struct text *text, const struct picture *picture)
{
    char cluster[UUID_TEXT_BYTES], when[TIME_TEXT_BYTES];
    bool is_ok = picture->health.size == 3 && memcmp(picture->health.bytes, "ok\n", 3) == 0;
    uuid_to_text(&picture->cluster_id, cluster);
    text_add(text, "<h1>topicfs</h1>\n<pre id=\"health\" class=\"%s\">", is_ok ? "ok" : "wrong");
    add_lines(text, &picture->health);
    add_lines(text, &picture->notes);
    text_add(text, "</pre>\n<p>Node %d of cluster %s, version %s. Controller: ", picture->node_id,
             cluster, TOPICFS_VERSION);
    if (picture->controller_id < 0)
        text_add(text, "none");
    else
        text_add(text, "node %d", picture->controller_id);
    text_add(text, ". As of %s.</p>\n", text_time(picture->taken_ms, when));
}

static void add_nodes(struct text *text, const struct picture *picture)
{
    char when[TIME_TEXT_BYTES];
    begin_table(text, "nodes", "Nodes",
                "Node</th><th>State</th><th>Leads</th><th>Replicas</th><th>Disk</th><th>Free");
    for (uint32_t i = 0; i < picture->node_count; i++) {
        const struct picture_node *node = &picture->nodes[i];
        bool is_own = node->id == picture->node_id && picture->disk_total_bytes > 0;
        text_add(text, "<tr><td>%d (", node->id);
        name_add_html(text, node->host);
        text_add(text, ":%d)</td><td>%s", node->port, cluster_node_state_text(node->view.state));
        if (node->view.state == CLUSTER_NODE_FENCED && node->view.fenced_since_ms > 0)
            text_add(text, " since %s", text_time(node->view.fenced_since_ms, when));
        text_add(text, "</td><td>%u</td><td>%u</td>", node->view.leaders, node->view.replicas);
        add_bytes(text,
                  is_own ? (int64_t)picture->disk_total_bytes : node->view.report.disk_total_bytes);
        add_bytes(text,
                  is_own ? (int64_t)picture->disk_free_bytes : node->view.report.disk_free_bytes);
        text_add(text, "</tr>\n");
    }
    end_table(text, 0, 0);
}

struct topic_sum {
    int64_t records, bytes; /* -1: not known. */
    uint32_t offline, under_replicated;
};

static struct topic_sum topic_sum(const struct picture *picture, const struct picture_topic *topic)
{
    struct topic_sum sum = {0};
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        const struct picture_partition *partition = &picture->partitions[topic->first + i];
        sum.offline += partition->leader < 0;
        sum.under_replicated += partition->leader >= 0 && partition->is_under_replicated;
        sum.records = sum.records < 0 || partition->high_watermark < 0
                          ? -1
                          : sum.records + partition->high_watermark - partition->start_offset;
        sum.bytes =
            sum.bytes < 0 || partition->size_bytes < 0 ? -1 : sum.bytes + partition->size_bytes;
    }
    return sum;
}

static void add_topic(struct text *text, const struct picture *picture,
                      const struct picture_topic *topic, const struct rates *rates)
{
    struct topic_sum sum = topic_sum(picture, topic);
    int64_t ever = topic_records_ever(picture, topic);
    double rate = ever < 0 ? -1 : rates_find(rates, &topic->id, ever, picture->taken_ms);
    text_add(text, "<tr><td>");
    name_add_html(text, topic->name);
    text_add(text, "</td><td>%u</td>", topic->partition_count);
    add_number(text, sum.records);
    if (rate < 0)
        text_add(text, "<td>–</td>");
    else
        text_add(text, "<td>%.*f</td>", rate < 10 ? 1 : 0, rate);
    add_bytes(text, sum.bytes);
    if (sum.offline > 0)
        text_add(text, "<td>%u without a leader</td></tr>\n", sum.offline);
    else if (sum.under_replicated > 0)
        text_add(text, "<td>%u under-replicated</td></tr>\n", sum.under_replicated);
    else
        text_add(text, "<td>in sync</td></tr>\n");
}

static void add_topics(struct text *text, const struct picture *picture, const struct rates *rates)
{
    uint32_t shown =
        picture->topic_count < STATUS_PAGE_ROWS_MAX ? picture->topic_count : STATUS_PAGE_ROWS_MAX;
    begin_table(text, "topics", "Topics",
                "Topic</th><th>Partitions</th><th>Records</th><th>Records/s</th><th>Size</th>"
                "<th>Replicas");
    for (uint32_t i = 0; i < shown; i++)
        add_topic(text, picture, &picture->topics[i], rates);
    end_table(text, picture->topic_count, shown);
}

static void add_groups(struct text *text, const struct picture *picture)
{
    uint32_t shown =
        picture->group_count < STATUS_PAGE_ROWS_MAX ? picture->group_count : STATUS_PAGE_ROWS_MAX;
    begin_table(text, "groups", "Consumer groups", "Group</th><th>State</th><th>Lag");
    for (uint32_t i = 0; i < shown; i++) {
        const struct picture_group *group = &picture->groups[i];
        int64_t lag = 0;
        for (uint32_t k = 0; k < group->offset_count; k++)
            lag = lag < 0 || group->offsets[k].lag < 0 ? -1 : lag + group->offsets[k].lag;
        text_add(text, "<tr><td>");
        name_add_html(text, group->name);
        text_add(text, "</td><td>%s</td>", group->state);
        add_number(text, lag);
        text_add(text, "</tr>\n");
    }
    end_table(text, picture->group_count, shown);
}

void status_page_write(struct text *text, const struct picture *picture, const struct rates *rates)
{
    text_add_bytes(text, head, sizeof head - 1);
    add_health(text, picture);
    add_nodes(text, picture);
    add_topics(text, picture, rates);
    add_groups(text, picture);
    text_add(text, "<h2>Events</h2>\n<pre id=\"events\">");
    add_lines(text, &picture->events);
    text_add(text, "</pre>\n<p>Metrics for Prometheus: <a href=\"metrics\">metrics</a></p>\n"
                   "</body></html>\n");
}
