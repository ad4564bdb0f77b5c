/* SPDX-License-Identifier: Apache-2.0 */
/* The records that a log had when it was opened. After a crash they lie above the high watermark,
 * although they may have been acknowledged. So a reader must not take it for the partition's end.
 * Inside the monitor, and the log is open. */
#ifndef BROKER_PARTITION_FOUND_H
#define BROKER_PARTITION_FOUND_H

#include "partition/partition.h"

/* Whether it is known which of them are committed, or will never be known here. */
bool found_records_are_known(const struct partition *partition);

/* The answer to a reader who has reached the last visible record. It is an error if this leader
 * will never show all of them, because they are damaged or their sync has failed. */
enum error partition_end_error(const struct partition *partition);

/* Where the text ends for readers. In a sole replica the records that will never be shown count as
 * one byte, so that a reader who trusts the size meets that error too. */
uint64_t partition_text_end(const struct partition *partition, enum log_view view);

#endif
