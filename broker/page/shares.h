/* SPDX-License-Identifier: Apache-2.0 */
/* The start offsets and lags of share groups. They are not kept with the group, so its coordinator
 * is asked for them, also if that is this node. */
#ifndef BROKER_PAGE_SHARES_H
#define BROKER_PAGE_SHARES_H

#include "page/picture.h"

/* Outside the monitor. A group that gets no complete answer keeps `lacks_offsets`. */
enum error shares_take(struct picture *picture, struct monitor *monitor, struct broker *broker);

struct share_sums {
    int64_t waiting, dropped;
    bool is_whole; /* False: some partitions have no counts. */
};

struct share_sums shares_sum(const struct picture_offset *offsets, uint32_t count);

#endif
