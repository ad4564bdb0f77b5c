/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a change to a window, for window.c and window_acquire.c only. */
#ifndef BROKER_SHARE_WINDOW_RUNS_H
#define BROKER_SHARE_WINDOW_RUNS_H

#include "share/window.h"

#include "base/numbers.h"

/* Makes room for so many calls of the next two. False: out of memory. */
bool runs_reserve(struct window *window, uint32_t more);

/* Makes a run begin at `offset`, if that is inside the window. Returns the index of the first run
 * that ends at or above it. */
uint32_t runs_split(struct window *window, int64_t offset);

/* Extends the window to `end` with offsets that were never delivered. */
void runs_cover(struct window *window, int64_t end);

/* Moves the start over finished runs and joins neighbours. */
void runs_settle(struct window *window);

#endif
