/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a picture that only coordinators and leaders know. Both functions block, for a
 * second a request at most: call them outside the monitor. A node that does not answer leaves its
 * part unknown. With `monitor` NULL nothing is requested. CLOSING, OUT_OF_MEMORY. */
#ifndef BROKER_PAGE_REMOTE_H
#define BROKER_PAGE_REMOTE_H

#include "client/stats.h"
#include "page/picture.h"

/* Appends the groups that other nodes coordinate, with their committed offsets. */
enum error remote_groups_take(struct picture *picture, struct monitor *monitor,
                              struct broker *broker);

/* Runs stats that are initialised and filled. */
enum error remote_stats_take(struct client_stats *stats, struct monitor *monitor,
                             struct broker *broker);

#endif
