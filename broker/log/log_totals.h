/* SPDX-License-Identifier: Apache-2.0 */
/* Running totals over a log's segments, so that no request walks all of them. Each segment has the
 * totals of those before it. The active segment is in none, so an append changes nothing here.
 * Only broker/log includes this. The numbers of segments are indexes into log->segments. */
#ifndef BROKER_LOG_LOG_TOTALS_H
#define BROKER_LOG_LOG_TOTALS_H

#include <stdbool.h>
#include <stdint.h>

struct log;

/* Segment `first` is new in its place, or follows another one than before. */
void log_totals_update(struct log *log, uint32_t first);
/* For assertions: it walks all segments. */
bool log_totals_hold(const struct log *log);

/* The bytes of the segments from `first` up to `end`, which may be their count. */
int64_t log_bytes_between(const struct log *log, uint32_t first, uint32_t end);

/* The first segment with a timestamp at or above this one. The count of segments: none. */
uint32_t log_segment_of_time(const struct log *log, int64_t timestamp);
/* The first of the segments from `first` up to `end` that has their largest timestamp. */
uint32_t log_newest_segment(const struct log *log, uint32_t first, uint32_t end);

/* The first segment from `first` on that has an abort marker. The count of segments: none. */
uint32_t log_aborting_segment(const struct log *log, uint32_t first);

#endif
