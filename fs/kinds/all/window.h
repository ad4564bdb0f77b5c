/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of an open `all` that were merged last, and borders in them. Inside the monitor. */
#ifndef FS_WINDOW_H
#define FS_WINDOW_H

#include "fs/kinds/all/border.h"

enum {
    WINDOW_BYTES = 1 << 20,        /* A large record or read makes it larger. */
    WINDOW_KEPT_BYTES = 128 << 10, /* A reader can step back by so many bytes. */
    STEP_BACK_BYTES = 8 << 10,     /* A shell's `read` goes back so far. */
};

struct all_window {
    uint8_t *bytes;
    size_t size, capacity;
    uint64_t end;        /* The position behind the bytes. */
    struct list borders; /* The merge goes on from the last one. */
};

/* A piece of a window that ends at a border. With it a reader goes on, whatever was removed. */
struct excerpt {
    struct border *border; /* NULL: there is none. */
    uint8_t *bytes;
    size_t size;
};

static inline uint64_t window_begin(const struct all_window *window)
{
    return window->end - window->size;
}

static inline struct border *window_last(const struct all_window *window)
{
    return border_of(window->borders.previous);
}

/* The last border at or before the position. NULL: there is none. */
const struct border *window_before(const struct all_window *window, uint64_t position);

/* Drops the bytes and borders before the position, but never the last border. */
void window_shed(struct all_window *window, uint64_t position);

/* Frees the capacity that lies more than `more` bytes behind the end. */
void window_shrink(struct all_window *window, size_t more);

/* These return false, and change nothing, when memory is refused. */
/* Makes room for `more` bytes behind the end. */
bool window_reserve(struct all_window *window, size_t more);
/* Replaces the contents by a copy of the bytes and of the border behind them. */
bool window_set(struct all_window *window, struct slice bytes, const struct border *border);
/* Replaces the excerpt by the bytes from `from` to the first border at or behind `to`. */
bool window_excerpt(const struct all_window *window, uint64_t from, uint64_t to,
                    struct excerpt *excerpt);

void excerpt_done(struct excerpt *excerpt);

#endif
