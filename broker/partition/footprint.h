/* SPDX-License-Identifier: Apache-2.0 */
/* The replicas' part of the account of memory. Inside the monitor.
 *
 * A replica grows when it is written and read, so it is granted its full cost when it is assigned.
 * The table counts the larger of its grant and of what it uses. Replicas beyond the grant were
 * stored under a higher limit, or by the last release. Their logs open as long as the account lets
 * stored state load, and the others answer with OUT_OF_MEMORY. */
#ifndef BROKER_PARTITION_FOOTPRINT_H
#define BROKER_PARTITION_FOOTPRINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct partition;
struct partition_table;

/* With its log, its followers, its readers' notes and the kernel's part of an open file. */
enum { REPLICA_FULL_BYTES = 6656 };

struct footprint {
    size_t used_bytes;
    size_t granted_bytes;
    size_t counted_bytes;
    uint32_t replica_count;
    uint32_t unloaded_count;
};

enum log_footprint { FOOTPRINT_NO_LOG, FOOTPRINT_UNLOADED, FOOTPRINT_LOADED };

/* The bytes that the table has in the account. */
size_t partition_table_counted_bytes(const struct partition_table *table);
/* The logs that were refused, while there is still no room for them. */
uint32_t partition_table_unloaded_count(const struct partition_table *table);
/* Whether its log was refused the last time that it was needed. */
bool partition_is_unloaded(const struct partition *partition);

/* ---- for this folder ---- */

void footprint_add(struct partition *partition);
/* Before the log is opened. False: it does not fit. */
bool footprint_load(struct partition *partition);
/* Whether the log was refused before, and is refused again. */
bool footprint_stays_unloaded(const struct partition *partition);
/* The log was not opened after all. It must ask again, when the kernel shows what others took. */
void footprint_put_off(struct partition *partition);
void footprint_remove(struct partition *partition);

#endif
