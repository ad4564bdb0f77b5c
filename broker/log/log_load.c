/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the segments of a log that is being opened, and compares them with its list.
 *
 *   synced, and as its seal says ------> trusted without reading its batches
 *   synced, and the log has no list ---> the same, if its line index ends with it
 *   it has the resume point -----------> trusted up to there, and scanned behind it
 *   any other, also a missing one -----> scanned: log_recover.c */
#include "log/tier_state.h"

#include "base/memory.h"
#include "log/check/absence_search.h"
#include "log/check/segment_check.h"
#include "log/log_resume.h"
#include "log/repair/aftermath.h"

#include <inttypes.h>
#include <string.h>

struct loading {
    struct log *log;
    const struct log_open_options *options;
    struct log_memory *memory;
    struct log_listing found;  /* The files. */
    struct log_listing wanted; /* Those, and the segments that are lost. */
    struct log_recovery *recovery;
    struct failure *failure;
};

/* ---- which segments ---- */

static bool is_synced(const struct loading *loading, const struct seal *seal)
{
    int64_t point = loading->options->recovery_point;
    return seal->size > 0 ? seal->next_offset <= point : seal->base_offset < point;
}

/* The segment was rolled after the last recovery point, so only its first records are synced. */
static bool holds_recovery_point(const struct loading *loading, const struct seal *seal)
{
    int64_t point = loading->options->recovery_point;
    return seal->size > 0 && seal->base_offset < point && point < seal->next_offset;
}

/* Judges a listed segment without a file. `next_base` is that of the next one; -1: none. */
static bool is_lost(const struct loading *loading, const struct seal *seal, int64_t next_base)
{
    int64_t end = next_base >= 0 ? next_base : loading->options->recovery_point;
    if (!loading->memory->has_list || end <= loading->options->log_start_offset)
        return false;
    if (seal->size == 0 && next_base - seal->base_offset >= LOG_JUMP_OFFSETS)
        return false; /* Such a jump replaces an empty segment. */
    /* Names reach the disk in their order, so a crash takes no first file and leaves a later one.
     */
    return is_synced(loading, seal) || holds_recovery_point(loading, seal) ||
           (loading->wanted.count == 0 && loading->found.count > 0);
}

static enum error wanted_find(struct loading *loading)
{
    const struct segment_list *list = &loading->memory->list;
    const struct log_listing *found = &loading->found;
    struct log_listing *wanted = &loading->wanted;
    const struct log_absences *absences = loading->memory->absences;
    uint32_t absent = absences != NULL ? absences->count + loading->memory->former.count : 0;
    wanted->bases =
        memory_allocate_array(found->count + list->count + absent + 1, sizeof *wanted->bases);
    if (wanted->bases == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint32_t file = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct seal *seal = &list->seals[i];
        while (file < found->count && found->bases[file] < seal->base_offset)
            wanted->bases[wanted->count++] = found->bases[file++];
        int64_t next_base = file < found->count ? found->bases[file] : -1;
        if (next_base == seal->base_offset)
            continue;
        if (i + 1 < list->count && (next_base < 0 || seal[1].base_offset < next_base))
            next_base = seal[1].base_offset;
        if (is_lost(loading, seal, next_base))
            wanted->bases[wanted->count++] = seal->base_offset;
    }
    while (file < found->count)
        wanted->bases[wanted->count++] = found->bases[file++];
    absences_insert(loading->memory, wanted);
    return ERROR_NONE;
}

/* Leaves out the segments behind wanted[index] that begin below `end`. No file is removed. */
static void covered_skip(struct loading *loading, uint32_t index, int64_t end, bool only_lost)
{
    struct log_listing *wanted = &loading->wanted;
    uint32_t next = index + 1;
    while (next < wanted->count && wanted->bases[next] < end &&
           !(only_lost && log_listing_has(&loading->found, wanted->bases[next])))
        next++;
    if (next == index + 1)
        return;
    memmove(&wanted->bases[index + 1], &wanted->bases[next],
            (wanted->count - next) * sizeof *wanted->bases);
    wanted->count -= next - index - 1;
}

/* The last entry of the line index. CORRUPT_MESSAGE: it is not one for the end of the file. */
static enum error end_read(struct segment *segment, struct line_entry *ret_end)
{
    enum error error = sparse_index_load(&segment->lines, &segment->place);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND || error == ERROR_MALFORMED ? ERROR_CORRUPT_MESSAGE : error;
    const uint8_t *last = sparse_index_last(&segment->lines);
    *ret_end = last == NULL ? (struct line_entry){0} : line_entry_read(last);
    return (uint64_t)ret_end->position == segment->size_bytes && ret_end->text_position >= 0
               ? ERROR_NONE
               : ERROR_CORRUPT_MESSAGE;
}

/* The list itself may be an older copy. A segment has outlived its seal if its line index agrees
 * with it, and it has grown in offsets or was compacted. An older segment does neither. */
static enum error seal_find(struct loading *loading, uint32_t index, struct segment *segment,
                            struct seal *ret_seal)
{
    int64_t base = segment->place.base_offset;
    const struct seal *seal = segment_list_find(&loading->memory->list, base);
    *ret_seal = seal != NULL ? *seal : (struct seal){.base_offset = base, .next_offset = base};
    if (seal == NULL || seal->size == 0 || !is_synced(loading, seal))
        return ERROR_NONE;
    struct line_entry end;
    enum error error = end_read(segment, &end);
    if (error != ERROR_NONE)
        return error == ERROR_CORRUPT_MESSAGE ? ERROR_NONE : error;
    int64_t reached = base + end.first_offset;
    if (seal->size == segment->size_bytes && reached == seal->next_offset) {
        covered_skip(loading, index, reached, false); /* Files that a compaction had replaced. */
    } else if (seal->size != segment->size_bytes &&
               (reached > seal->next_offset ||
                (reached == seal->next_offset && segment->size_bytes < seal->size))) {
        covered_skip(loading, index, reached, true);
        *ret_seal = (struct seal){.base_offset = base, .next_offset = base};
    }
    return ERROR_NONE;
}

/* ---- one segment ---- */

/* Reads the ends of the indexes. CORRUPT_MESSAGE, MALFORMED or NOT_FOUND: they do not fit. */
static enum error ends_load(struct segment *segment, int64_t next_base)
{
    struct line_entry end;
    enum error error = end_read(segment, &end);
    if (error != ERROR_NONE)
        return error;
    segment->text_bytes = end.text_position;
    error = transaction_index_load(&segment->aborted, &segment->place);
    if (error != ERROR_NONE)
        return error;
    if (next_base < 0)
        return segment_learn_tail(segment);
    segment->next_offset = next_base;
    int64_t largest, largest_offset;
    error = sparse_index_load(&segment->offsets, &segment->place);
    if (error == ERROR_NONE)
        error = segment_largest_timestamp(segment, &largest, &largest_offset);
    if (error != ERROR_NONE)
        return error;
    const uint8_t *last = sparse_index_last(&segment->offsets);
    if (last == NULL)
        return ERROR_NONE;
    struct offset_entry offset = offset_entry_read(last);
    if (offset.position <= 0 || (uint64_t)offset.position >= segment->size_bytes ||
        offset.last_offset <= 0 || segment->place.base_offset + offset.last_offset >= next_base)
        return ERROR_CORRUPT_MESSAGE;
    return ERROR_NONE;
}

/* A power cut may leave the file of aborted transactions newer than the batches. */
static enum error aborted_trim(struct segment *segment)
{
    const struct transaction_index *aborted = &segment->aborted;
    if (transaction_index_find(aborted, segment->next_offset) == aborted->count)
        return ERROR_NONE;
    return transaction_index_truncate(&segment->aborted, &segment->place, segment->next_offset);
}

static bool is_doubted(const struct loading *loading, const struct seal *seal)
{
    return (seal->flags & SEAL_DISTRUSTED) != 0 || loading->recovery->is_in_aftermath ||
           log_listing_has(&loading->memory->suspects, seal->base_offset);
}

static enum error segment_trust(struct loading *loading, struct segment *segment,
                                const struct seal *seal, bool *ret_trusted)
{
    const struct log_open_options *options = loading->options;
    const struct log_recovery *recovery = loading->recovery;
    *ret_trusted = false;
    if (is_doubted(loading, seal) ||
        (!options->clean && recovery->next_base > options->recovery_point))
        return ERROR_NONE;
    /* The last segment too may lie below the recovery point: its line index then ends with it. */
    enum error error = ends_load(segment, recovery->next_base);
    if (error == ERROR_NONE)
        error = aborted_trim(segment);
    if (error == ERROR_CORRUPT_MESSAGE || error == ERROR_MALFORMED || error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (seal->size > 0 && seal->next_offset < recovery->next_base)
        segment->next_offset = seal->next_offset; /* Offsets may be missing behind it. */
    *ret_trusted = error == ERROR_NONE &&
                   (options->clean || segment->next_offset <= options->recovery_point) &&
                   segment->next_offset >= recovery->synced_end &&
                   (!loading->memory->has_list || segment_seal_adopt(segment, seal));
    return error;
}

/* The offset up to which the segment must reach, whatever a crash has taken. */
static int64_t synced_end(const struct loading *loading, const struct seal *seal, bool is_there)
{
    int64_t point = loading->options->recovery_point, next_base = loading->recovery->next_base;
    if (next_base < 0) /* Offsets that were given are not given again, unless all were deleted. */
        return point > loading->options->log_start_offset ? point : -1;
    if (!is_there)
        return next_base;
    bool reaches_next =
        (seal->flags & SEAL_REACHES_NEXT) != 0 && next_base - seal->base_offset < LOG_JUMP_OFFSETS;
    if (!reaches_next && !holds_recovery_point(loading, seal))
        return -1;
    return next_base < point ? next_base : point;
}

static enum error segment_settle(struct loading *loading, uint32_t index, struct segment *segment,
                                 bool is_there)
{
    struct log_recovery *recovery = loading->recovery;
    const struct log_listing *wanted = &loading->wanted;
    struct seal seal;
    bool trusted = false;
    enum error error = seal_find(loading, index, segment, &seal);
    recovery->next_base = index + 1 < wanted->count ? wanted->bases[index + 1] : -1;
    recovery->synced_end = synced_end(loading, &seal, is_there);
    recovery->seal = seal.size > 0 && is_synced(loading, &seal) ? seal : (struct seal){0};
    if (error == ERROR_NONE && is_there)
        error = segment_trust(loading, segment, &seal, &trusted);
    recovery->producers_ready = recovery->producers_ready && !trusted;
    if (error != ERROR_NONE || trusted)
        return error;
    recovery->may_resume = recovery->resume != NULL && !is_doubted(loading, &seal) &&
                           recovery->resume->seal.base_offset == seal.base_offset;
    error = log_segment_recover(loading->log, segment, recovery, loading->failure);
    segment->is_suspect = false;
    bool may_be_patched = recovery->is_in_aftermath || (seal.flags & SEAL_DISTRUSTED) != 0;
    recovery->is_in_aftermath = false;
    if (error == ERROR_NONE && may_be_patched && recovery->producers_ready &&
        !recovery->has_stand_ins && recovery->next_base >= 0 && !recovery->cut)
        error = aftermath_check(loading->log, recovery->next_base, &recovery->is_in_aftermath);
    /* After a crash, an index may be incomplete without any fault of the disk. */
    if (loading->options->clean && recovery->seal.size > 0 && !segment_has_holes(segment) &&
        recovery->seal.size == segment->size_bytes &&
        recovery->seal.next_offset >= recovery->next_base)
        loading->log->rebuilt_count++;
    return error;
}

/* Settles the segment, and notes the offsets that are absent behind it. */
static enum error segment_examine(struct loading *loading, uint32_t index, struct segment *segment,
                                  bool is_there)
{
    const struct log_recovery *recovery = loading->recovery;
    int64_t base = segment->place.base_offset;
    struct line_entry end;
    bool is_foreign = false; /* Asked first, because a scan takes a lost line index for Kafka's. */
    enum error error = ERROR_NONE;
    if (is_there && !loading->memory->has_list && loading->log->config.compact_enabled &&
        (error = end_read(segment, &end)) == ERROR_NONE)
        error = segment_is_foreign(segment, &is_foreign);
    if (error == ERROR_NONE || error == ERROR_CORRUPT_MESSAGE)
        error = segment_settle(loading, index, segment,
                               is_there && !absences_cover(loading->memory, base));
    if (error != ERROR_NONE || is_foreign || recovery->cut ||
        recovery->next_base <= loading->options->log_start_offset ||
        !absence_is_possible(loading->memory, base, recovery->next_base))
        return error;
    return absence_note_behind(loading->memory, segment, recovery->next_base);
}

static enum error segment_load(struct loading *loading, uint32_t index)
{
    struct log *log = loading->log;
    struct file_place place = {log->storage, log->directory, loading->wanted.bases[index]};
    int64_t now_ms = executor_wall_clock_ms(log->executor);
    bool is_there = log_listing_has(&loading->found, place.base_offset);
    struct segment *segment = NULL;
    enum error error = is_there ? segment_open(&place, now_ms, &segment)
                                : segment_create(&place, now_ms, &segment);
    if (error == ERROR_NONE) {
        if (segment->size_bytes >= SEGMENT_PREALLOCATED_FROM) /* A crash leaves such blocks. */
            (void)storage_preallocate(segment->file, 0);
        segment->unsynced = false;
        error = segment_examine(loading, index, segment, is_there);
    }
    if (error == ERROR_NONE) {
        if (!loading->options->clean && segment->next_offset > loading->options->recovery_point)
            segment->unsynced = true;
        segment->used = false;
        segment_rest(segment);
        error = log_segment_push(log, segment);
    }
    if (error == ERROR_NONE)
        return ERROR_NONE;
    segment_unref(segment);
    return failure_at(loading->failure, error, "open segment %" PRId64, place.base_offset);
}

/* ---- all of them ---- */

static enum error cut_bytes_count(struct log *log, const struct file_place *place)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    uint64_t size = 0;
    file_path(place, LOG_SUFFIX, path);
    enum error error = storage_open(log->storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    error = storage_size(file, &size);
    storage_close(file);
    log->tail_cut_bytes += size;
    return error;
}

/* Removes the segments from wanted[first] on, which a crash has left behind a torn one. */
static enum error segments_abandon(struct loading *loading, uint32_t first)
{
    struct log *log = loading->log;
    for (uint32_t i = loading->wanted.count; i > first; i--) {
        struct file_place place = {log->storage, log->directory, loading->wanted.bases[i - 1]};
        enum error error = cut_bytes_count(log, &place);
        if (error == ERROR_NONE)
            error = segment_remove_files(&place, "");
        if (error != ERROR_NONE)
            return error;
    }
    /* Or a second crash could bring them back behind what is appended until then. */
    return storage_sync_directory(log->storage, log->directory);
}

static enum error segments_load(struct loading *loading)
{
    struct log *log = loading->log;
    const struct log_open_options *options = loading->options;
    int64_t start = options->log_start_offset > 0 ? options->log_start_offset : 0;
    enum error error = wanted_find(loading);
    if (error != ERROR_NONE)
        return error;
    if (log->is_marked) {
        error = log_tier_load(log, options->log_start_offset, loading->memory->has_list,
                              &loading->wanted);
        if (error != ERROR_NONE)
            return failure_at(loading->failure, error, "read %s", TIER_FILE_NAME);
    }
    if (loading->wanted.count == 0 && options->recovery_point > start)
        loading->wanted.bases[loading->wanted.count++] = start;
    for (uint32_t i = 0; error == ERROR_NONE && i < loading->wanted.count; i++) {
        error = segment_load(loading, i);
        if (error == ERROR_NONE && loading->recovery->cut)
            return segments_abandon(loading, i + 1);
    }
    if (error != ERROR_NONE || log->segment_count > 0)
        return error;
    error = log_segment_add(log, start);
    return error == ERROR_NONE ? error
                               : failure_at(loading->failure, error, "make the first segment");
}

enum error log_segments_load(struct log *log, const struct log_open_options *options,
                             struct log_memory *memory, struct log_recovery *recovery,
                             struct failure *failure)
{
    struct loading loading = {
        .log = log, .options = options, .memory = memory, .recovery = recovery, .failure = failure};
    enum error error =
        log->directory_made ? ERROR_NONE : log_files_list(log, &loading.found, failure);
    if (memory->suspects.count == 0)
        memory->has_own_files = loading.found.has_own_files;
    if (error == ERROR_NONE)
        error = segments_load(&loading);
    if (error == ERROR_NONE)
        error = absence_note_front(log, options, memory);
    if (memory->has_list && memory->list.count == 0) { /* Gaps were only presumed so far. */
        log->has_jumps = log->config.compact_enabled;
        for (uint32_t i = 0; i < log->segment_count; i++)
            log->has_jumps = log->has_jumps || log->segments[i]->has_gaps;
    }
    log_listing_done(&loading.found);
    log_listing_done(&loading.wanted);
    return error;
}

/* ---- what the log remembers of itself ---- */

/* Another program may have changed any segment, but has not brought lost records back. */
static void damaged_keep(struct segment_list *list)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        int64_t base = list->seals[i].base_offset;
        if ((list->seals[i].flags & SEAL_DISTRUSTED) != 0)
            list->seals[count++] = (struct seal){.base_offset = base,
                                                 .next_offset = base,
                                                 .flags = SEAL_DISTRUSTED | SEAL_REACHES_NEXT};
    }
    list->count = count;
}

static enum error former_note(struct log_memory *memory)
{
    struct log_listing *former = &memory->former;
    log_listing_done(former);
    if (memory->list.count == 0)
        return ERROR_NONE;
    former->bases = memory_allocate_array(memory->list.count, sizeof *former->bases);
    if (former->bases == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (; former->count < memory->list.count; former->count++)
        former->bases[former->count] = memory->list.seals[former->count].base_offset;
    return ERROR_NONE;
}

enum error log_memory_read(struct log *log, struct log_open_options *options,
                           struct log_memory *memory)
{
    struct segment_list *list = &memory->list;
    segment_list_done(list);
    enum error error = log->directory_made
                           ? ERROR_NOT_FOUND
                           : segment_list_read(log->storage, log->directory, list, &log->list_file);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND && error != ERROR_MALFORMED)
        return error;
    memory->has_list =
        error == ERROR_NONE && (options->era == 0 || list->era == options->era) &&
        (uuid_is_zero(&options->topic_id) || uuid_equals(&options->topic_id, &list->topic_id));
    memory->has_lost_list =
        error != ERROR_NONE && memory->absences != NULL && memory->absences->expects_list;
    log->era = options->era != 0 ? options->era : list->era;
    if (!memory->has_list) {
        bool is_ours = error == ERROR_NONE && uuid_equals(&options->topic_id, &list->topic_id);
        /* A program that had lowered the start would have left a checkpoint. */
        if (is_ours && options->log_start_offset < 0 && options->recovery_point < 0)
            options->log_start_offset = list->start_offset;
        error = is_ours ? former_note(memory) : ERROR_NONE;
        damaged_keep(list);
        log->has_jumps = log->config.compact_enabled && !log->directory_made;
        return error;
    }
    /* A reset empties the list first. If it was interrupted, any segment may be the last. */
    log->has_jumps = list->count == 0 || (list->seals[list->count - 1].flags & SEAL_LOG_JUMPS) != 0;
    log->rewind_epoch = list->rewind_epoch;
    log->expired_offset = list->expired_offset;
    if (list->start_offset > options->log_start_offset)
        options->log_start_offset = list->start_offset;
    if (list->synced_offset > options->recovery_point)
        options->recovery_point = list->synced_offset;
    return ERROR_NONE;
}

enum error log_suspects_note(const struct log *log, struct log_memory *memory, bool *ret_any)
{
    struct log_listing suspects = {0};
    *ret_any = false;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (!segment->is_scanned && (segment->is_suspect || segment_index_has_failed(segment)))
            *ret_any = true;
    }
    if (!*ret_any)
        return ERROR_NONE;
    suspects.bases = memory_allocate_array(log->segment_count, sizeof *suspects.bases);
    if (suspects.bases == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->is_scanned || segment->is_suspect || segment_index_has_failed(segment))
            suspects.bases[suspects.count++] = segment->place.base_offset;
    }
    log_listing_done(&memory->suspects);
    memory->suspects = suspects;
    return ERROR_NONE;
}
