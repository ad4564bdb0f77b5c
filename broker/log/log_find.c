/* SPDX-License-Identifier: Apache-2.0 */
/* Records by timestamp: the time index leads near, a walk finds the record. */
#include "log/tier_state.h"

static enum error find_in_segment(struct log *log, struct segment *segment, enum question_kind kind,
                                  int64_t timestamp, struct log_lookup *lookup,
                                  struct log_found *found)
{
    struct answer answer;
    struct question question = {.kind = kind,
                                .value = timestamp,
                                .start_offset = log->start_offset,
                                .limit = log_read_end(log, segment, LOG_READ_VISIBLE),
                                .limit_offset = log->visible.offset};
    enum error error = log_ask(log, segment, question, lookup, &answer);
    if (error == ERROR_NONE)
        *found = answer.found;
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static uint32_t visible_index(const struct log *log)
{
    return log_segment_index(log, log->visible.segment->place.base_offset);
}

enum error log_find_timestamp(struct log *log, int64_t timestamp, struct log_lookup *lookup,
                              struct log_found *ret_found)
{
    struct log_found found = {.offset = -1, .timestamp = -1, .leader_epoch = -1};
    if (log_has_pieces(log)) {
        enum error error = log_tier_find_timestamp(log, timestamp, lookup, &found);
        if (error != ERROR_NONE)
            return error;
    }
    uint32_t last = visible_index(log);
    for (uint32_t i = log_segment_of_time(log, timestamp); i <= last && found.offset < 0; i++) {
        struct segment *segment = log->segments[i];
        int64_t largest;
        int64_t offset;
        enum error error = segment_largest_timestamp(segment, &largest, &offset);
        if (error == ERROR_NONE && largest >= timestamp)
            error = find_in_segment(log, segment, QUESTION_TIMESTAMP, timestamp, lookup, &found);
        if (error != ERROR_NONE)
            return error;
    }
    *ret_found = found;
    return ERROR_NONE;
}

/* The largest timestamp below the visible end of its segment: headers of all batches if the
 * segment's own largest may lie above. */
static enum error largest_visible(struct log *log, struct segment *segment,
                                  struct log_lookup *lookup, int64_t *ret_largest)
{
    int64_t largest;
    int64_t offset;
    enum error error = segment_largest_timestamp(segment, &largest, &offset);
    *ret_largest = largest;
    if (error != ERROR_NONE || largest < 0 ||
        (offset < log->visible.offset && offset >= log->start_offset))
        return error;
    struct log_found found = {.timestamp = TIMESTAMP_NONE};
    error = find_in_segment(log, segment, QUESTION_NEWEST, 0, lookup, &found);
    *ret_largest = found.timestamp;
    return error;
}

enum error log_find_max_timestamp(struct log *log, struct log_lookup *lookup,
                                  struct log_found *ret_found)
{
    struct log_found found = {.offset = -1, .timestamp = -1, .leader_epoch = -1};
    int64_t best = TIMESTAMP_NONE;
    struct segment *best_segment = NULL;
    uint32_t first = log_segment_index(log, log->start_offset), last = visible_index(log);
    for (uint32_t i = 0; i <= last; i++) {
        /* The segments between these two are visible whole, so only the newest counts. */
        bool is_inner = i > first && i < last && log->loss_count == 0;
        struct segment *segment = log->segments[is_inner ? log_newest_segment(log, i, last) : i];
        int64_t largest;
        enum error error = largest_visible(log, segment, lookup, &largest);
        if (error != ERROR_NONE)
            return error;
        if (largest > best) {
            best = largest;
            best_segment = segment;
        }
        if (is_inner)
            i = last - 1;
    }
    if (best_segment != NULL) {

        enum error error = find_in_segment(log, best_segment, QUESTION_NEWEST, 0, lookup, &found);
        if (error != ERROR_NONE)
            return error;
    }
    *ret_found = found;
    return log_has_pieces(log) ? log_tier_find_max_timestamp(log, lookup, ret_found) : ERROR_NONE;
}

int64_t log_newest_timestamp(struct log *log)
{
    for (uint32_t i = log->segment_count; i > 0; i--) {
        int64_t largest, offset;
        if (segment_largest_timestamp(log->segments[i - 1], &largest, &offset) == ERROR_NONE &&
            largest >= 0)
            return largest;
    }
    for (uint32_t i = log_has_pieces(log) ? log->tier->count : 0; i > 0; i--) {
        if (log->tier->pieces[i - 1].largest_timestamp >= 0)
            return log->tier->pieces[i - 1].largest_timestamp;
    }
    return -1;
}

int64_t log_largest_timestamp(struct log *log)
{
    if (log->visible_offset == log_start_offset(log))
        return -1;
    int64_t best = log_has_pieces(log) ? tier_largest_timestamp(log->tier) : -1;
    uint32_t newest =
        log_newest_segment(log, log_segment_index(log, log->start_offset), log->segment_count);
    if (log->segments[newest]->largest_timestamp > best)
        best = log->segments[newest]->largest_timestamp;
    return best;
}
