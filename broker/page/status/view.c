/* SPDX-License-Identifier: Apache-2.0 */
/* Names, links and numbers as HTML. Links are relative, so that the pages work behind a proxy. */
#include "page/status/view.h"

#include "base/advice.h"
#include "handle/cluster/cluster_cause.h"
#include "page/names.h"

enum { NAME_SHOWN_BYTES = 256, NAME_LINKED_BYTES = 1024 };

static const char dash[] = "<span class=\"dim\">–</span>";

void *view_allocate(struct view *view, size_t count, size_t size)
{
    void *block = arena_allocate_array(&view->picture.arena, count, size);
    if (block == NULL)
        view->error = ERROR_OUT_OF_MEMORY;
    return block;
}

bool view_trends_init(struct view *view, struct trends *trends, int32_t node_id, uint32_t count)
{
    if (view->error == ERROR_NONE)
        view->error = trends_init(trends, &view->picture, node_id, count);
    return view->error == ERROR_NONE;
}

bool view_trends_take(struct view *view, struct trends *trends)
{
    view->error = trends_take(trends, &view->picture, view->monitor, view->broker);
    return view->error == ERROR_NONE;
}

/* ---- names ---- */

/* <bdi> keeps a name that is written from right to left from turning its neighbours. */
void view_name(struct view *view, struct slice name)
{
    size_t shown = name.size < NAME_SHOWN_BYTES ? name.size : NAME_SHOWN_BYTES, begin = 0;
    while (shown < name.size && shown > NAME_SHOWN_BYTES - 3 && (name.data[shown] & 0xc0) == 0x80)
        shown--;
    view_add(view, "<bdi>%s", name.size == 0 ? "<i>empty name</i>" : "");
    for (size_t at = 0; at < shown; at++) {
        uint8_t byte = name.data[at];
        bool breaks = (byte == '.' || byte == '_' || byte == '/') && at > begin + 2;
        if (!breaks && at + 1 < shown)
            continue;
        name_add_html(&view->body, slice_from(name.data + begin, at + 1 - begin));
        view_add(view, "%s", at + 1 < shown ? "<wbr>" : "");
        begin = at + 1;
    }
    view_add(view, "%s</bdi>", shown < name.size ? "…" : "");
}

void view_topic_link(struct view *view, struct slice name)
{
    view_add(view, "<a href=\"topic?name=");
    name_add_query(&view->body, name);
    view_add(view, "\">");
    view_name(view, name);
    view_add(view, "</a>");
}

void group_address_add(struct text *text, struct slice name)
{
    if (name.size > NAME_LINKED_BYTES) {
        text_add(text, "group?key=%lld", (long long)history_key(HISTORY_GROUP_LAG, name));
        return;
    }
    text_add(text, "group?name=");
    name_add_query(text, name);
}

void view_group_link(struct view *view, struct slice name)
{
    view_add(view, "<a href=\"");
    group_address_add(&view->body, name);
    view_add(view, "\">");
    view_name(view, name);
    view_add(view, "</a>");
}

void view_node_link(struct view *view, int32_t node_id)
{
    view_add(view, "<a href=\"node?id=%d\">node&nbsp;%d</a>", node_id, node_id);
}

void view_line(struct view *view, struct slice line, size_t dim_size)
{
    view_add(view, "<li><span class=\"dim\">");
    name_add_html(&view->body, slice_from(line.data, dim_size));
    view_add(view, "</span><span>");
    name_add_html(&view->body, slice_from(line.data + dim_size, line.size - dim_size));
    view_add(view, "</span></li>\n");
}

void view_lines(struct view *view, struct slice lines, bool have_times)
{
    struct text advised = {0};
    advice_add_without_mount(&advised, lines);
    view->body.failed = view->body.failed || advised.failed;
    struct slice left = slice_from(advised.bytes, advised.size);
    while (left.size > 0) {
        const uint8_t *newline = memchr(left.data, '\n', left.size);
        size_t size = newline == NULL ? left.size : (size_t)(newline - left.data);
        const uint8_t *blank = have_times ? memchr(left.data, ' ', size) : NULL;
        size_t begin = blank == NULL ? 0 : (size_t)(blank - left.data);
        view_line(view, slice_from(left.data, size), begin);
        size += newline != NULL;
        left = slice_from(left.data + size, left.size - size);
    }
    text_done(&advised);
}

/* ---- numbers ---- */

void view_number(struct view *view, int64_t count, bool is_partial)
{
    int64_t unit = 1;
    if (count < 0 || (count == 0 && is_partial)) {
        view_add(view, dash);
        return;
    }
    while (count / unit >= 1000)
        unit *= 1000;
    view_add(view, "%s%d", is_partial ? "≥ " : "", (int)(count / unit));
    for (unit /= 1000; unit > 0; unit /= 1000)
        view_add(view, ",%03d", (int)(count / unit % 1000));
}

void view_bytes(struct view *view, int64_t bytes, bool is_partial)
{
    view_add(view, "%s", is_partial && bytes > 0 ? "≥ " : "");
    char text[16];
    if (bytes < 0 || (is_partial && bytes == 0))
        view_add(view, dash);
    else if (bytes < 1024)
        view_add(view, "%d B", (int)bytes);
    else
        view_add(view, "%s", cluster_bytes_text((uint64_t)bytes, text));
}

void view_amount(struct view *view, double amount, enum unit unit)
{
    enum { SCALES = 7 };
    static const char *const counts[SCALES] = {"", "k", "M", "G", "T", "P", "E"};
    static const char *const bytes[SCALES] = {" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB"};
    static const char *const times[] = {" µs", " ms", " s"};
    size_t scale = 0, scales = unit == UNIT_SECONDS ? sizeof times / sizeof *times : SCALES;
    if (amount < 0) {
        view_add(view, dash);
        return;
    }
    amount *= unit == UNIT_SECONDS ? 1e6 : 1;
    for (; amount >= 999.5 && scale + 1 < scales; scale++)
        amount /= unit == UNIT_BYTE_RATE ? 1024 : 1000;
    view_add(view, amount > 0 && amount < 1 ? "%.2g" : "%.3g", amount);
    view_add(view, "%s%s",
             unit == UNIT_PERCENT     ? "%"
             : unit == UNIT_SECONDS   ? times[scale]
             : unit == UNIT_BYTE_RATE ? bytes[scale]
                                      : counts[scale],
             unit == UNIT_RATE || unit == UNIT_BYTE_RATE ? "/s" : "");
}

void view_duration(struct view *view, int64_t seconds)
{
    long long minutes = (seconds + 30) / 60;
    if (seconds < 90)
        view_add(view, "%lld s", (long long)seconds);
    else if (minutes < 60)
        view_add(view, "%lld min", minutes);
    else if (minutes < 48 * 60 && minutes % 60 == 0)
        view_add(view, "%lld h", minutes / 60);
    else if (minutes < 48 * 60)
        view_add(view, "%lld h %lld min", minutes / 60, minutes % 60);
    else
        view_add(view, "%lld days", minutes / (24 * 60));
}

void view_clock(struct view *view, int64_t wall_clock_ms, bool with_seconds)
{
    int seconds = (int)(wall_clock_ms / 1000 % 86400);
    view_add(view, "%02d:%02d", seconds / 3600, seconds / 60 % 60);
    if (with_seconds)
        view_add(view, ":%02d", seconds % 60);
}

/* ---- pieces ---- */

static const char *const tones[] = {"", " good", " warn", " bad"};

void view_badge(struct view *view, enum tone tone, const char *words)
{
    view_add(view, "<span class=\"badge%s\">", tones[tone]);
    name_add_html(&view->body, slice_of(words));
    view_add(view, "</span>");
}

void view_bar(struct view *view, enum tone tone, double share)
{
    view_add(view, "<svg class=\"bar%s\"><rect width=\"%.1f%%\" height=\"6\"/></svg>", tones[tone],
             share * 100);
}

void view_figures_begin(struct view *view, const char *first_label)
{
    view_add(view, "<dl class=\"figures\"><div><dt>%s</dt><dd>", first_label);
}

void view_figure(struct view *view, const char *label)
{
    view_add(view, "</dd></div><div><dt>%s</dt><dd>", label);
}

void view_figures_end(struct view *view)
{
    view_add(view, "</dd></div></dl>\n");
}
