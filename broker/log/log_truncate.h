/* SPDX-License-Identifier: Apache-2.0 */
/* Tells how far the recovery point must go back before a truncation. */
#ifndef BROKER_LOG_LOG_TRUNCATE_H
#define BROKER_LOG_LOG_TRUNCATE_H

#include "log/log.h"

/* An offset that the files reach at every step of log_truncate to `offset`. With a higher recovery
 * point, a crash during the cut could look like damage. */
int64_t log_truncation_floor(struct log *log, int64_t offset, struct log_lookup *lookup);

#endif
