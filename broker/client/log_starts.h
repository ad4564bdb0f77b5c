/* SPDX-License-Identifier: Apache-2.0 */
/* The start offsets of the logs in which idle groups have offsets. One round of expiry names the
 * logs, their leaders are asked, and the next round has the answers. Inside the monitor. */
#ifndef BROKER_CLIENT_LOG_STARTS_H
#define BROKER_CLIENT_LOG_STARTS_H

#include "client/stats.h"

/* Zeroed at first, except for the broker. */
struct log_starts {
    struct broker *broker;
    struct log_start *table;
    struct log_start *asked; /* The first of those in `stats`. NULL: nothing is being asked. */
    struct client_stats stats;
    size_t counted_bytes;
    bool is_stopped;
};

/* The last known start, or else 0. */
int64_t log_starts_find(struct log_starts *starts, struct uuid topic_id, int32_t partition);

/* Asks again for the logs that were looked up since the last call, and forgets the others. */
void log_starts_renew(struct log_starts *starts);

void log_starts_stop(struct log_starts *starts);
/* Once it is stopped, and `asked` is NULL. */
void log_starts_done(struct log_starts *starts);

#endif
