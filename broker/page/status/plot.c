/* SPDX-License-Identifier: Apache-2.0 */
/* The lines are in an inner SVG that stretches to any width. The labels are in the outer one, where
 * they keep their size on a phone. */
#include "page/status/plot.h"

enum {
    NEWEST = HISTORY_POINTS - 1,
    HEIGHT = 1000,
    STEPS_A_MINUTE = 60000 / HISTORY_STEP_MS,
    SPARK_POINTS = 40,
};

struct span {
    int steps;
    int tick_minutes;
};

static int oldest_point(const struct trends *trends)
{
    int oldest = HISTORY_POINTS;
    for (uint32_t i = 0; i < trends->source_count; i++) {
        if (trends->sources[i].first >= 0 && trends->sources[i].first < oldest)
            oldest = trends->sources[i].first;
    }
    return oldest;
}

/* A young node's few points would be lost in the corner of a whole hour. */
static struct span span_of(const struct trends *trends)
{
    static const struct span spans[] = {{5 * STEPS_A_MINUTE, 1},
                                        {10 * STEPS_A_MINUTE, 2},
                                        {20 * STEPS_A_MINUTE, 5},
                                        {40 * STEPS_A_MINUTE, 10},
                                        {NEWEST, 15}};
    const struct span *span = spans;
    while (span->steps < NEWEST - oldest_point(trends))
        span++;
    return *span;
}

static int64_t time_of(const struct view *view, int point)
{
    return (view->picture.taken_ms / HISTORY_STEP_MS - (NEWEST - point)) * HISTORY_STEP_MS;
}

/* A latency of zero means that there was no request. */
static bool has_value(float point, enum unit unit)
{
    return unit == UNIT_SECONDS ? point > 0 : point >= 0;
}

/* A round number with a round half. */
static double axis_top(double most, enum unit unit)
{
    static const int rounds[] = {10, 12, 16, 20, 30, 40, 50, 60, 80};
    if (unit == UNIT_PERCENT)
        return 100;
    most = most > 0 ? most : unit == UNIT_SECONDS ? 0.01 : 10;
    double scale = unit == UNIT_SECONDS ? 1e-6 : unit == UNIT_COUNT ? 1 : 0.1;
    while (unit == UNIT_BYTE_RATE && most > 8000 * scale)
        scale *= 1024; /* The next round number above 800 KiB is 1 MiB. */
    for (;;) {
        for (size_t i = 0; i < sizeof rounds / sizeof *rounds; i++) {
            if (rounds[i] * scale >= most)
                return rounds[i] * scale;
        }
        scale *= 10;
    }
}

static double largest(const float *points, int count)
{
    float most = 0;
    for (int i = 0; i < count; i++)
        most = points[i] > most ? points[i] : most;
    return most;
}

/* Each run of known points is a path of its own, so that a gap stays one. */
static void add_path(struct view *view, const float *points, int count, double top, enum unit unit,
                     bool is_area)
{
    view_add(view, "<path%s d=\"", is_area ? " class=\"area\"" : "");
    for (int i = 0; i < count; i++) {
        if (!has_value(points[i], unit))
            continue;
        int y = HEIGHT - (int)(points[i] / top * HEIGHT);
        if (i > 0 && has_value(points[i - 1], unit))
            view_add(view, "L%d %d", i, y);
        else if (is_area)
            view_add(view, "M%d %dV%d", i, HEIGHT, y);
        else
            view_add(view, "M%d %dh0", i, y);
        if (is_area && (i + 1 == count || !has_value(points[i + 1], unit)))
            view_add(view, "V%dZ", HEIGHT);
    }
    view_add(view, "\"/>");
}

/* Draws the known part as a dashed line, which the solid one covers where it is whole. False:
 * no point lacks a part. */
static bool add_partial_path(struct view *view, const float *known, const float *points, int count,
                             double top, enum unit unit)
{
    bool is_partial = false;
    for (int i = 0; i < count; i++)
        is_partial = is_partial || (points[i] < 0 && has_value(known[i], unit));
    if (is_partial) {
        view_add(view, "<g stroke-dasharray=\"2 4\">");
        add_path(view, known, count, top, unit, false);
        view_add(view, "</g>");
    }
    return is_partial;
}

static void add_axes(struct view *view, struct span span, double top, enum unit unit)
{
    for (int percent = 0; percent <= 100; percent += 50) {
        view_add(view,
                 "<line x2=\"100%%\" y1=\"%d%%\" y2=\"%d%%\"/>"
                 "<text x=\"-8\" y=\"%d%%\" dy=\"4\" text-anchor=\"end\">",
                 percent, percent, percent);
        if (percent == 100)
            view_add(view, "0");
        else
            view_amount(view, top * (100 - percent) / 100, unit);
        view_add(view, "</text>");
    }
    for (int step = 0; step <= span.steps; step++) {
        int64_t time_ms = time_of(view, NEWEST - span.steps + step);
        double x = 100.0 * step / span.steps;
        if (time_ms % (span.tick_minutes * 60000) != 0)
            continue;
        view_add(view,
                 "<line x1=\"%.1f%%\" x2=\"%.1f%%\" y2=\"104%%\"/>"
                 "<text x=\"%.1f%%\" y=\"100%%\" dy=\"17\" text-anchor=\"middle\">",
                 x, x, x);
        view_clock(view, time_ms, false);
        view_add(view, "</text>");
    }
}

static void add_scope(struct view *view, const struct plot *plot, const struct trends *trends)
{
    int oldest = oldest_point(trends);
    if (view->picture.node_count == 1 || trends->node_id == view->picture.node_id)
        view_add(view, "This node");
    else if (trends->node_id != TRENDS_ALL_NODES)
        view_add(view, "Node %d", trends->node_id);
    else
        view_add(view, "Cluster, %s", plot->of_several == NULL ? "all nodes" : plot->of_several);
    for (uint32_t i = 0; trends->source_count > 1 && i < trends->source_count; i++) {
        const struct trend_source *source = &trends->sources[i];
        if (source->first < 0) {
            view_add(view, ", without node %d", source->node_id);
        } else if (source->first > oldest + 2) {
            view_add(view, ", without node %d before ", source->node_id);
            view_clock(view, time_of(view, source->first), false);
        }
    }
    view_add(view, " · UTC");
}

/* NULL: there is a line to see. */
static const char *excuse_of(const struct trends *trends, const struct trend *trend, double most,
                             enum unit unit)
{
    if (trends->source_count == 1 && trends->sources[0].first < 0)
        return "The node sent no history";
    if (oldest_point(trends) == HISTORY_POINTS)
        return "The first point comes within 10 s";
    if (most == 0 && trend->is_incomplete)
        return "Not recorded: the history is full";
    if (most == 0 && trend->known[NEWEST] < 0)
        return "The history of a node is missing";
    return most == 0 && unit == UNIT_SECONDS ? "No writes" : NULL;
}

void plot_write(struct view *view, const struct plot *plot, const struct trends *trends,
                uint32_t first)
{
    const struct trend *lines = &trends->each[first];
    struct span span = span_of(trends);
    int from = NEWEST - span.steps, count = 1;
    double most = 0;
    bool is_partial = false;
    while (count < PLOT_LINES_MAX && plot->labels[count] != NULL)
        count++;
    for (int i = 0; i < count; i++) {
        double own = largest(lines[i].known + from, span.steps + 1);
        most = own > most ? own : most;
    }
    double top = axis_top(most, plot->unit);
    const char *excuse = excuse_of(trends, lines, most, plot->unit);
    view_add(view, "<figure><figcaption><div class=\"top\"><b>%s</b><b>", plot->title);
    if (has_value(lines->points[NEWEST], plot->unit) && excuse == NULL)
        view_amount(view, lines->points[NEWEST], plot->unit);
    view_add(view, "</b></div><p>");
    add_scope(view, plot, trends);
    view_add(view, "</p></figcaption>\n<svg role=\"img\" aria-label=\"%s\">", plot->title);
    add_axes(view, span, top, plot->unit);
    if (excuse != NULL)
        view_add(view, "<text x=\"50%%\" y=\"30%%\" text-anchor=\"middle\">%s</text>", excuse);
    for (int i = count - 1; i >= 0 && excuse == NULL; i--) {
        view_add(view, "<svg class=\"l%d\" viewBox=\"0 0 %d %d\" preserveAspectRatio=\"none\">", i,
                 span.steps, HEIGHT);
        is_partial |= add_partial_path(view, lines[i].known + from, lines[i].points + from,
                                       span.steps + 1, top, plot->unit);
        if (count == 1)
            add_path(view, lines[i].points + from, span.steps + 1, top, plot->unit, true);
        add_path(view, lines[i].points + from, span.steps + 1, top, plot->unit, false);
        view_add(view, "</svg>");
    }
    view_add(view, "</svg><p>");
    for (int i = 0; count > 1 && i < count; i++)
        view_add(view, "<span class=\"key\"><span class=\"l%d\">●</span> %s</span> ", i,
                 plot->labels[i]);
    if (is_partial)
        view_add(view, "Dashed: at least this much, because a node's part is missing.");
    view_add(view, "</p></figure>\n");
}

/* Each of the `count` results is the largest of its share of the points. */
static void condense(const float *all, int all_count, float *ret_points, int count)
{
    for (int i = 0; i < count; i++) {
        ret_points[i] = -1;
        for (int k = i * all_count / count; k < (i + 1) * all_count / count; k++)
            ret_points[i] = all[k] > ret_points[i] ? all[k] : ret_points[i];
    }
}

void plot_spark(struct view *view, const struct trends *trends, uint32_t index)
{
    float points[SPARK_POINTS], known[SPARK_POINTS];
    int steps = NEWEST - oldest_point(trends);
    if (steps < 1)
        return;
    int count = steps + 1 < SPARK_POINTS ? steps + 1 : SPARK_POINTS;
    condense(trends->each[index].points + NEWEST - steps, steps + 1, points, count);
    condense(trends->each[index].known + NEWEST - steps, steps + 1, known, count);
    double most = largest(known, count);
    if (most == 0)
        return;
    view_add(view,
             "<svg class=\"spark l0\" aria-hidden=\"true\" viewBox=\"0 0 %d %d\" "
             "preserveAspectRatio=\"none\">",
             count - 1, HEIGHT);
    (void)add_partial_path(view, known, points, count, most, UNIT_COUNT);
    add_path(view, points, count, most, UNIT_COUNT, true);
    add_path(view, points, count, most, UNIT_COUNT, false);
    view_add(view, "</svg>");
}

void plot_node_series(struct view *view, int32_t node_id)
{
    static const int64_t keys[] = {
        HISTORY_RECORDS,        HISTORY_BYTES,         HISTORY_LAG,         HISTORY_PRODUCE_99,
        HISTORY_PRODUCE_MEDIAN, HISTORY_FILE_WRITE_99, HISTORY_DISK_PERCENT};
    enum { FIRST_LATENCY = 3, DISK = 6 };
    const struct plot lag = {.title = node_id == TRENDS_ALL_NODES ? "Lag of all groups"
                                                                  : "Lag of its groups",
                             .unit = UNIT_COUNT};
    const struct plot latency = {"Write latency",
                                 UNIT_SECONDS,
                                 "slowest node",
                                 {"Produce p99", "Produce median", "Mount p99"}};
    const struct plot disk = {"Disk used", UNIT_PERCENT, .of_several = "fullest node"};
    struct trends trends;
    if (!view_trends_init(view, &trends, node_id, sizeof keys / sizeof *keys))
        return;
    for (uint32_t i = 0; i < trends.count; i++) {
        trends.each[i].key = keys[i];
        trends.each[i].takes_most = i >= FIRST_LATENCY;
    }
    if (!view_trends_take(view, &trends))
        return;
    view_add(view, "<div class=\"plots\">\n");
    plot_write(view, &(struct plot){.title = "Records written", .unit = UNIT_RATE}, &trends, 0);
    plot_write(view, &(struct plot){.title = "Bytes written", .unit = UNIT_BYTE_RATE}, &trends, 1);
    plot_write(view, &lag, &trends, 2);
    plot_write(view, &latency, &trends, FIRST_LATENCY);
    plot_write(view, &disk, &trends, DISK);
    view_add(view, "</div>\n");
}
