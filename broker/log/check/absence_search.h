/* SPDX-License-Identifier: Apache-2.0 */
/* The opening's side of absence.h. Only broker/log includes it. */
#ifndef BROKER_LOG_CHECK_ABSENCE_SEARCH_H
#define BROKER_LOG_CHECK_ABSENCE_SEARCH_H

#include "log/check/absence.h"
#include "log/log_state.h"

/* Whether offsets that are missing between these two segments would be an absence. */
bool absence_is_possible(const struct log_memory *memory, int64_t base, int64_t next_base);
/* Notes the offsets between a segment that has just been loaded and the next one. */
enum error absence_note_behind(struct log_memory *memory, struct segment *segment,
                               int64_t next_base);
/* Notes the offsets before the first segment, when all are loaded. */
enum error absence_note_front(const struct log *log, const struct log_open_options *options,
                              struct log_memory *memory);

/* Adds the bases of the segments that stand for the lost absences. `wanted` has room for one for
 * each absence, and for `memory->former`. */
void absences_insert(const struct log_memory *memory, struct log_listing *wanted);
/* Whether this is such a base. */
bool absences_cover(const struct log_memory *memory, int64_t base);
/* Raises the log start and the recovery point as the verdicts say. */
void absences_apply(const struct log_absences *absences, struct log_open_options *options);

#endif
