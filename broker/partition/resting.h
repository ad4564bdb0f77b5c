/* SPDX-License-Identifier: Apache-2.0 */
/* For callers that must know a log's committed end exactly, and must not open idle logs. */
#ifndef BROKER_PARTITION_RESTING_H
#define BROKER_PARTITION_RESTING_H

#include "partition/partition.h"

/* Whether the log is still closed after a clean stop, and all its records were committed then. The
 * high watermark of partition_glance is its end. Inside the monitor. */
bool partition_is_resting(const struct partition *partition);

#endif
