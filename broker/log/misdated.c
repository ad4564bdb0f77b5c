/* SPDX-License-Identifier: Apache-2.0 */
/* The mark of a log's future timestamps is the end offset of its last misdated segment or piece. */
#include "log/misdated.h"

#include "log/tier_state.h"

void log_misdated_find(struct log *log, int64_t after_max_ms)
{
    int64_t limit_ms = future_stamps_limit_ms(log->executor), accepted_ms, end_offset = 0;
    if (__builtin_add_overflow(executor_wall_clock_ms(log->executor), after_max_ms, &accepted_ms))
        accepted_ms = INT64_MAX;
    if (accepted_ms > limit_ms)
        limit_ms = accepted_ms;
    log->misdated_base_offset = -1;
    for (uint32_t i = log_segment_of_time(log, limit_ms); i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->largest_timestamp > limit_ms) {
            log->misdated_base_offset = segment->place.base_offset;
            end_offset = segment->next_offset;
        }
    }
    for (uint32_t i = log->tier != NULL ? tier_piece_of_time(log->tier, limit_ms) : 0;
         log->tier != NULL && i < log->tier->count; i++) {
        const struct log_piece *piece = &log->tier->pieces[i];
        if (piece->largest_timestamp > limit_ms && piece->end_offset > end_offset)
            end_offset = piece->end_offset;
    }
    future_stamps_update(&log->misdated, log->executor, limit_ms, (uint64_t)end_offset);
}

int64_t log_misdated_correct(const struct log *log, int64_t end_offset, int64_t timestamp)
{
    if ((uint64_t)end_offset > log->misdated.mark)
        return timestamp;
    return future_stamps_correct(&log->misdated, log->executor, timestamp);
}

bool log_misdated_rolls(const struct log *log, int64_t base_offset)
{
    return log->misdated.mark != 0 && base_offset == log->misdated_base_offset;
}
