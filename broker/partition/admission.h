/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a partition takes writes now. Inside the monitor. */
#ifndef BROKER_PARTITION_ADMISSION_H
#define BROKER_PARTITION_ADMISSION_H

#include "base/error.h"

#include <stdint.h>

struct partition;

/* The error that partition_append would give every batch with these acks. REQUEST_TIMED_OUT: the
 * batch would wait for a disk that hangs. DISK_FULL also if a large one would not fit. */
enum error partition_admission(struct partition *partition, int8_t acks);

#endif
