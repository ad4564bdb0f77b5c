/* SPDX-License-Identifier: Apache-2.0 */
/* The records that a log had when it was opened. After a crash they lie above the high watermark,
 * although they may have been acknowledged. So a reader must not take it for the partition's end.
 * Inside the monitor, and the log is open. */
#ifndef BROKER_PARTITION_CHECK_FOUND_H
#define BROKER_PARTITION_CHECK_FOUND_H

#include "partition/partition.h"

/* Whether it is known which of them are committed, or will never be known here. */
bool found_records_are_known(const struct partition *partition);

/* The answer to a reader who has reached the last visible record. It is an error if this leader
 * will never show all of them, because they are damaged or their sync has failed. */
enum error partition_end_error(const struct partition *partition, enum log_view view);

/* Where the text ends for readers. Records that no replica will show count as
 * one byte, so that a reader who trusts the size meets that error too. */
uint64_t partition_text_end(const struct partition *partition, enum log_view view);

/* When a repair or an accepted loss last changed which byte lies at a text position. `found` is the
 * slice that was located for it. Monotonic; 0: never. */
int64_t partition_text_shifted_ns(const struct partition *partition, enum log_view view,
                                  uint64_t position, const struct log_slice *found);

/* How often the replica was copied anew. Each copy has its own text positions. This needs no open
 * log. */
uint32_t partition_copies(const struct partition *partition);

/* The last stable offset for readers. If a lost marker holds it back, this is the high watermark,
 * so that a reader who stops at an offset meets the error too. */
int64_t partition_committed_end(const struct partition *partition);

/* Whether the replica takes and commits records behind its holes. A leader that is alone in its ISR
 * always does. */
bool found_damage_is_tolerated(const struct partition *partition);

/* The open log has holes behind which its replicas cannot go on together. */
bool found_holes_block(const struct partition *partition);

#endif
