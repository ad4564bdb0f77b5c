/* SPDX-License-Identifier: Apache-2.0 */
/* What a log remembers about purging, which is the removal of an expired tombstone or transaction
 * marker. The list of segments stores it, and partition/purge.h uses it. */
#ifndef BROKER_LOG_PURGES_H
#define BROKER_LOG_PURGES_H

#include "base/error.h"

#include <stdint.h>

struct log;
struct segment_list;

/* Zero for a new log, and after a reset. */
struct log_purges {
    /* From here on the log lacks no tombstone or marker, unless a newer record has replaced it. */
    int64_t purged_offset;
    /* For a copy that ends below it: every leader that it came from had compacted this far. So the
     * copy has no value that a tombstone below this offset deletes. */
    int64_t applied_offset;
    int32_t applied_epoch; /* The copy began in this leader epoch. */
    int64_t held_offset;   /* The end of those that the last cleaning kept for a replica. */
    int64_t due_ms;        /* Those that were released expire then. 0: there are none. */
};

struct log_purges log_purges(const struct log *log);

/* The next write stores them. */
void log_purges_note(struct log *log, struct log_purges purges);

/* Blocks until they are on stable storage. After an error the log keeps the old ones. */
enum error log_purges_store(struct log *log, struct log_purges purges);

/* At the opening. A segment with gaps counts as purged, unless the list accounts for it. `list` is
 * NULL if the log has no trusted one. */
void log_purges_load(struct log *log, const struct segment_list *list);

#endif
