/* SPDX-License-Identifier: Apache-2.0 */
/* Tells tiering ahead of time which segments local retention will remove. */
#ifndef BROKER_LOG_SHEDDING_H
#define BROKER_LOG_SHEDDING_H

#include "log/log.h"

/* The offered pieces would now take the place of the segments below this offset. */
int64_t log_shed_offset(const struct log *log, int64_t wall_clock_ms);

/* Local retention has found that the offered pieces hold other batches than the segments. */
bool log_pieces_differ(const struct log *log);

#endif
