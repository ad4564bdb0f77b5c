/* SPDX-License-Identifier: Apache-2.0 */
/* The waits of struct foreign_watch, merged into long-poll Fetches. Inside the monitor.
 *
 *   watches_new -> watches_add, watches_remove ... -> watches_stop -> watches_are_idle? -> free */
#ifndef BROKER_FOREIGN_WATCH_H
#define BROKER_FOREIGN_WATCH_H

#include "handle/ask/foreign.h"

struct watches;

/* It uses the broker's executor, catalog, caller and `foreign`. */
struct watches *watches_new(struct broker *broker);

/* As watch_start and watch_stop of struct foreign_ops. */
enum error watches_add(struct watches *watches, struct foreign_watch *watch);
void watches_remove(struct foreign_watch *watch);

/* Whether the partition's leader has said that it ends at the watch's offset, and is being asked
 * for more. A Fetch from there would come back empty. The watch need not be under way. */
bool watches_know_end(struct watches *watches, const struct foreign_watch *watch);

/* Nothing more is sent, and no watch is woken any more. All three accept NULL. */
void watches_stop(struct watches *watches);
bool watches_are_idle(const struct watches *watches);
void watches_free(struct watches *watches);

#endif
