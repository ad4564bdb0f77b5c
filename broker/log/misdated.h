/* SPDX-License-Identifier: Apache-2.0 */
/* A segment or piece is misdated if it has a timestamp so far in the future that its topic would
 * refuse it now. It would stop retention and compaction for all later records too, so it ages as
 * base/future_stamps.h says. The records keep their timestamps. */
#ifndef BROKER_LOG_MISDATED_H
#define BROKER_LOG_MISDATED_H

#include <stdbool.h>
#include <stdint.h>

struct log;

/* `after_max_ms` is the topic's message.timestamp.after.max.ms. */
void log_misdated_find(struct log *log, int64_t after_max_ms);

/* Corrects a timestamp of the segment or piece that ends at `end_offset`. */
int64_t log_misdated_correct(const struct log *log, int64_t end_offset, int64_t timestamp);

/* A misdated active segment must roll, because each append makes it young again. */
bool log_misdated_rolls(const struct log *log, int64_t base_offset);

#endif
