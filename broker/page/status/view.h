/* SPDX-License-Identifier: Apache-2.0 */
/* One page while it is written, and the small pieces that all pages are made of. A failure is kept
 * in the view, so that writing goes on without checks. */
#ifndef BROKER_PAGE_STATUS_VIEW_H
#define BROKER_PAGE_STATUS_VIEW_H

#include "http/route.h"
#include "page/trends.h"

struct view {
    struct monitor *monitor;
    struct broker *broker;
    const struct http_request *request;
    struct picture picture;
    struct text title;   /* HTML. */
    struct text address; /* The page's own link, ending in "?" or "&amp;". */
    struct text body;
    const char *section; /* The entry of the menu that it belongs to. */
    bool has_form;       /* A reload would drop what the user types. */
    bool is_part;        /* It goes into the page behind the login, which has its own frame. */
    bool is_not_found;
    enum error error;
};

#define view_add(view, ...) text_add(&(view)->body, __VA_ARGS__)

/* Takes a picture, lets `write` make the body, and adds it to `document` in its frame. It blocks as
 * picture_take does. Afterwards only `error` and `is_not_found` of the view are valid. */
void view_write(struct view *view, struct picture_scope scope, void (*write)(struct view *view),
                struct text *document);

/* Writes a page that says that there is no such topic, group or node. */
void view_not_found(struct view *view, const char *kind, struct slice name);

/* NULL: out of memory. */
void *view_allocate(struct view *view, size_t count, size_t size);

/* False: it has failed. Set the keys between the two. */
bool view_trends_init(struct view *view, struct trends *trends, int32_t node_id, uint32_t count);
bool view_trends_take(struct view *view, struct trends *trends);

/* A name that may break behind punctuation. A very long one is cut. */
void view_name(struct view *view, struct slice name);
void view_topic_link(struct view *view, struct slice name);
void view_group_link(struct view *view, struct slice name);
void view_node_link(struct view *view, int32_t node_id);

/* Each line as an item of a list. `have_times`: the first word of each is its time. */
void view_lines(struct view *view, struct slice lines, bool have_times);
/* One such item, as it is. Its first `dim_size` bytes are dim. */
void view_line(struct view *view, struct slice line, size_t dim_size);

/* "group?name=...", or "group?key=..." for a name that is too long for a request. */
void group_address_add(struct text *text, struct slice name);

/* A negative number is not known, and is shown as a dash. `is_partial`: the truth is larger. */
void view_number(struct view *view, int64_t count, bool is_partial);
void view_bytes(struct view *view, int64_t bytes, bool is_partial);

enum unit { UNIT_COUNT, UNIT_RATE, UNIT_BYTE_RATE, UNIT_SECONDS, UNIT_PERCENT };

/* With three digits: "12.3k/s", "4.5 MiB/s", "250 µs". */
void view_amount(struct view *view, double amount, enum unit unit);
void view_duration(struct view *view, int64_t seconds);

/* "10:05", or with seconds, in UTC. */
void view_clock(struct view *view, int64_t wall_clock_ms, bool with_seconds);

enum tone { TONE_PLAIN, TONE_GOOD, TONE_WARN, TONE_BAD };

void view_badge(struct view *view, enum tone tone, const char *words);
/* `share` is from 0 to 1. */
void view_bar(struct view *view, enum tone tone, double share);

/* A row of figures: view_figure begins one, and its value is written next. */
void view_figures_begin(struct view *view, const char *first_label);
void view_figure(struct view *view, const char *label);
void view_figures_end(struct view *view);

static inline const char *plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

#endif
