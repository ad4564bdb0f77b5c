/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a log's absences at its opening, and makes segments for those that are lost. */
#include "log/check/absence_search.h"

#include "base/memory.h"
#include "log/tier_state.h"

#include <string.h>

/* ---- finding ---- */

/* Apache Kafka records neither its retention nor the segments that its compaction drops. An empty
 * list is that of a reset, which may have been interrupted. */
static bool searches(const struct log_memory *memory)
{
    return memory->absences != NULL && !memory->absences->is_judged && memory->has_own_files &&
           !(memory->has_list && memory->list.count == 0);
}

static bool is_listed(const struct log_memory *memory, int64_t base)
{
    return memory->has_list && segment_list_find(&memory->list, base) != NULL;
}

static enum error absence_add(struct log_absences *absences, struct log_absence absence)
{
    /* A copy that keeps its offsets makes such a jump without a segment. */
    if (absence.end_offset - absence.offset >= LOG_JUMP_OFFSETS)
        absence.is_lost = absence.is_suspect = false;
    if (absence.offset >= absence.end_offset || (!absence.is_lost && !absences->has_peers))
        return ERROR_NONE;
    struct log_absence *each = memory_resize(absences->each, (absences->count + 1) * sizeof *each);
    if (each == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint32_t index = absence.is_front ? 0 : absences->count;
    memmove(&each[index + 1], &each[index], (absences->count++ - index) * sizeof *each);
    each[index] = absence;
    absences->each = each;
    return ERROR_NONE;
}

bool absence_is_possible(const struct log_memory *memory, int64_t base, int64_t next_base)
{
    return searches(memory) && !(is_listed(memory, base) && is_listed(memory, next_base));
}

/* Our own segments follow each other without a gap, compacted ones too. But one of Apache Kafka's
 * gets its mark only while its topic is compacted. So an earlier release, which kept no list, may
 * have left a gap that is no loss. */
static enum error gap_judge(const struct log_memory *memory, struct segment *segment,
                            struct log_absence *absence)
{
    bool is_foreign = false;
    absence->is_lost = log_listing_has(&memory->former, absence->offset);
    if (absence->is_lost || !memory->absences->expects_list)
        return ERROR_NONE;
    enum error error = segment_is_foreign(segment, &is_foreign);
    absence->is_suspect = !is_foreign;
    absence->is_lost = absence->is_suspect && !memory->absences->has_peers;
    return error;
}

enum error absence_note_behind(struct log_memory *memory, struct segment *segment,
                               int64_t next_base)
{
    int64_t end = segment->next_offset;
    if (!segment->is_scanned) { /* It is only presumed to reach the next one. */
        const uint8_t *last = sparse_index_last(&segment->lines);
        int64_t span = last == NULL ? 0 : line_entry_read(last).first_offset;
        end = segment->place.base_offset + (span > 0 ? span : 0);
    }
    if (end >= next_base)
        return ERROR_NONE;
    struct log_absence absence = {.offset = end, .end_offset = next_base, .base_offset = end};
    enum error error = gap_judge(memory, segment, &absence);
    return error != ERROR_NONE ? error : absence_add(memory->absences, absence);
}

enum error absence_note_front(const struct log *log, const struct log_open_options *options,
                              struct log_memory *memory)
{
    const struct log_config *config = &log->config;
    int64_t start = options->log_start_offset > 0 ? options->log_start_offset : 0;
    int64_t first = log->segments[0]->place.base_offset;
    /* The list names no pieces, and those may be lost together with their mark. */
    if (!searches(memory) || log->is_marked ||
        (is_listed(memory, first) && !config->remote_enabled))
        return ERROR_NONE;
    /* Every release stores the exact start at a clean stop. */
    bool is_lost = options->clean && options->log_start_offset >= 0;
    if (!is_lost && config->delete_enabled && config->retention_bytes >= 0 &&
        log_local_bytes(log) >= config->retention_bytes)
        return ERROR_NONE; /* Retention would delete these records anyway. */
    struct log_absence absence = {start, first, start, .is_front = true, .is_lost = is_lost};
    for (uint32_t i = 0; i < memory->former.count && memory->former.bases[i] <= start; i++)
        absence.base_offset = memory->former.bases[i];
    if (first - absence.base_offset >= LOG_JUMP_OFFSETS)
        absence.base_offset = start;
    return absence_add(memory->absences, absence);
}

/* ---- after the verdicts ---- */

static uint32_t judged_count(const struct log_absences *absences)
{
    return absences != NULL && absences->is_judged ? absences->count : 0;
}

bool absences_cover(const struct log_memory *memory, int64_t base)
{
    for (uint32_t i = 0; i < judged_count(memory->absences); i++) {
        const struct log_absence *absence = &memory->absences->each[i];
        if (absence->is_lost && absence->base_offset <= base && base < absence->end_offset)
            return true;
    }
    return false;
}

void absences_insert(const struct log_memory *memory, struct log_listing *wanted)
{
    for (uint32_t i = 0; i < judged_count(memory->absences); i++) {
        if (memory->absences->each[i].is_lost)
            log_listing_insert(wanted, memory->absences->each[i].base_offset);
    }
    /* The old borders keep each hole as small as a segment. */
    for (uint32_t i = 0; i < memory->former.count; i++) {
        if (absences_cover(memory, memory->former.bases[i]))
            log_listing_insert(wanted, memory->former.bases[i]);
    }
}

void absences_apply(const struct log_absences *absences, struct log_open_options *options)
{
    for (uint32_t i = 0; i < judged_count(absences); i++) {
        const struct log_absence *absence = &absences->each[i];
        if (absence->is_lost && absence->is_front && options->log_start_offset < absence->offset)
            options->log_start_offset = absence->offset;
        /* Above the recovery point, the next opening would take the hole for a torn end. */
        if (absence->is_lost && options->recovery_point < absence->end_offset)
            options->recovery_point = absence->end_offset;
    }
}
