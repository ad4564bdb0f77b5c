/* SPDX-License-Identifier: Apache-2.0 */
/* A table that can be filtered, sorted and paged through links. The query's `table` says which
 * table of a page `filter`, `sort`, `reverse` and `page` are meant for.
 *
 *   listing_init -> listing_row... -> listing_begin -> (listing_next, listing_cell...)... */
#ifndef BROKER_PAGE_STATUS_LISTING_H
#define BROKER_PAGE_STATUS_LISTING_H

#include "page/status/view.h"

enum { LISTING_ROWS = 50, LISTING_PREVIEW_ROWS = 8, LISTING_COLUMNS_MAX = 8 };

struct column {
    const char *title;
    const char *classes; /* n: a number; name; wide and wider: left out on narrow screens. */
    const char *sort;    /* The name in the query; NULL: the column does not sort. */
};

struct listing_kind {
    const char *id;
    const char *empty; /* Said instead of a table without rows. */
    bool has_filter;
    uint32_t first_sort; /* A column. Column 0 keeps the order in which the rows were added. */
    struct column columns[LISTING_COLUMNS_MAX + 1];
};

struct row {
    const void *item;
    uint32_t order;
    bool is_internal; /* It follows the user's rows, by name and among equal values. */
    int64_t key;
    int64_t values[LISTING_COLUMNS_MAX]; /* By column, for sorting. The largest comes first. */
};

struct listing {
    struct view *view;
    const struct listing_kind *kind;
    /* The caller may set these two after listing_init. A preview shows the first few rows, and
     * links to the page that is named by the id. */
    bool is_preview;
    bool is_whole_page;
    struct row *rows;
    uint32_t count, unfiltered;
    struct slice filter;
    uint32_t sort;
    bool is_reversed;
    uint32_t first, end; /* The rows that are shown. */
    uint32_t next, column;
};

/* For at most `room` rows. False: out of memory. */
bool listing_init(struct listing *listing, struct view *view, const struct listing_kind *kind,
                  uint32_t room);

/* NULL: the filter leaves the name out. */
struct row *listing_row(struct listing *listing, struct slice name, const void *item);

/* Sorts, chooses the rows to show, and writes the heading. */
void listing_begin(struct listing *listing, const char *title);

/* Begins the next row and its first cell. After the last one it ends the table and returns NULL. */
const struct row *listing_next(struct listing *listing);
void listing_cell(struct listing *listing);

#endif
