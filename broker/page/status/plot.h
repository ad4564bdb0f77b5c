/* SPDX-License-Identifier: Apache-2.0 */
/* Trends as inline SVG. */
#ifndef BROKER_PAGE_STATUS_PLOT_H
#define BROKER_PAGE_STATUS_PLOT_H

#include "page/status/view.h"

enum { PLOT_LINES_MAX = 3 };

struct plot {
    const char *title;
    enum unit unit;
    const char *of_several; /* How the nodes of a cluster are combined; NULL: it is their sum. */
    const char *labels[PLOT_LINES_MAX]; /* One for each line; none: there is one line. */
};

/* Draws the trends from `first` on, with axes, and says which nodes they are from. */
void plot_write(struct view *view, const struct plot *plot, const struct trends *trends,
                uint32_t first);

/* A small line without axes, for a cell of a table. */
void plot_spark(struct view *view, const struct trends *trends, uint32_t index);

/* Records, bytes, lag, latency and disk of a node, or of TRENDS_ALL_NODES. */
void plot_node_series(struct view *view, int32_t node_id);

#endif
