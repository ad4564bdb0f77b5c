/* SPDX-License-Identifier: Apache-2.0 */
/* Writes damaged segments anew, with another replica's batches or empty ones in their holes.
 *
 *   X.log.cleaned is written and synced --> X loses its seal --> X.log.cleaned becomes X.log
 *
 * The next opening scans a segment without a seal, and makes its indexes.
 *
 * The other replicas may lack parts of a hole. A batch with a wrong checksum then stands for each
 * such part, so every opening finds a hole there. */
#include "log/log_state.h"

#include "base/memory.h"
#include "log/batch_check.h"
#include "log/check/segment_check.h"
#include "log/log_resume.h"
#include "log/repair/aftermath.h"
#include "log/repair/hole_layout.h"
#include "log/repair/log_gaps.h"
#include "record/build.h"

#include <inttypes.h>

enum { COPY_BYTES = 1 << 20 };

struct patching {
    struct log *log;
    const struct log_patch *patch;
    struct segment *source; /* The patch's file; NULL: the loss is accepted. */
    uint64_t source_position;
    int64_t stand_in_end; /* Behind the last stand-in that was read from the source. */
    struct storage_file *output;
    uint64_t size;
    uint8_t *buffer;
};

/* The first range at or behind `offset` that stays a hole. That includes all behind the patch. */
static struct log_missing missing_from(const struct patching *patching, int64_t offset)
{
    const struct log_patch *patch = patching->patch;
    struct log_missing missing = {patch->end_offset, INT64_MAX};
    for (uint32_t i = patch->missing_count; i > 0 && patch->missing[i - 1].end_offset > offset; i--)
        missing = patch->missing[i - 1];
    if (missing.end_offset >= patch->end_offset)
        missing.end_offset = INT64_MAX;
    if (missing.offset < offset)
        missing.offset = offset;
    return missing;
}

static bool is_patched(const struct patching *patching, const struct segment_hole *hole)
{
    const struct log_patch *patch = patching->patch;
    int64_t start = patching->log->start_offset;
    struct log_missing missing = missing_from(patching, hole->offset);
    bool is_covered = patching->source == NULL
                          ? hole->end_offset <= patch->end_offset
                          : missing.offset > hole->offset || missing.end_offset < hole->end_offset;
    return hole->end_offset <= start ||
           ((hole->offset >= patch->offset || patch->offset <= start) && is_covered);
}

/* The first offset that an accepted loss takes from the transactions before its hole, for one
 * producer or with PRODUCER_ID_NONE for all. Only the holes behind `offset` count. */
static int64_t doubted_from(const struct patching *patching, int64_t producer_id, int64_t offset)
{
    const struct log *log = patching->log;
    int64_t first = INT64_MAX;
    for (uint32_t i = 0; patching->source == NULL && i < log->segment_count; i++) {
        for (uint32_t j = 0; j < log->segments[i]->hole_count; j++) {
            const struct segment_hole *hole = &log->segments[i]->holes->each[j];
            if (hole->offset <= offset || !is_patched(patching, hole))
                continue;
            for (uint32_t k = 0; k < hole->doubted_count; k++) {
                const struct open_transaction *open = &hole->doubted[k];
                if ((producer_id == PRODUCER_ID_NONE || open->producer_id == producer_id) &&
                    open->first_offset < first)
                    first = open->first_offset;
            }
        }
    }
    return first;
}

/* ---- the new file ---- */

static enum error output_add(struct patching *patching, const uint8_t *bytes, size_t size)
{
    if (patching->size + size > SEGMENT_FILES_MAX_BYTES)
        return ERROR_TOO_LARGE;
    patching->size += size;
    return storage_write(patching->output, patching->size - size, bytes, size);
}

/* A hole that stays may reach beyond the file. */
static enum error bytes_copy(struct patching *patching, struct segment *segment, uint64_t from,
                             uint64_t to)
{
    enum error error = segment_wake(segment);
    for (size_t size = 1; error == ERROR_NONE && from < to && size > 0; from += size) {
        size_t wanted = to - from < COPY_BYTES ? (size_t)(to - from) : COPY_BYTES;
        error = storage_read(segment->file, from, patching->buffer, wanted, &size);
        if (error == ERROR_NONE && size > 0)
            error = output_add(patching, patching->buffer, size);
    }
    return error;
}

static enum error empty_add(struct patching *patching, int64_t offset, int64_t end, bool is_hole)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch = NULL;
    options.base_offset = offset;
    options.last_offset_delta =
        end - offset > INT32_MAX ? INT32_MAX - 1 : (int32_t)(end - offset - 1);
    options.leader_epoch = epoch_cache_at(&patching->log->epochs, offset);
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_finish(&builder, NULL, &batch);
    batch_builder_done(&builder);
    if (error == ERROR_NONE && is_hole)
        batch->data[BATCH_CRC_AT] ^= UINT8_MAX;
    if (error == ERROR_NONE)
        error = output_add(patching, batch->data, BATCH_HEADER_BYTES);
    buffer_unref(batch);
    return error;
}

/* One empty batch for each leader epoch, as compaction leaves them. Readers step over those. */
static enum error empties_add(struct patching *patching, int64_t offset, int64_t end)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && offset < end) {
        struct epoch_cache epochs = log_epochs_between(patching->log, offset, end);
        int64_t stop = end - offset > INT32_MAX ? offset + INT32_MAX : end;
        for (uint32_t i = 0; i < epochs.count; i++) {
            if (epochs.entries[i].start_offset > offset && epochs.entries[i].start_offset < stop)
                stop = epochs.entries[i].start_offset;
        }
        error = empty_add(patching, offset, stop, false);
        offset = stop;
    }
    return error;
}

/* Covers offsets for which the patch has no batch. They are missing, or have no records. */
static enum error gap_fill(struct patching *patching, int64_t offset, int64_t end)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && offset < end) {
        struct log_missing missing = missing_from(patching, offset);
        if (missing.offset >= end || end <= patching->log->start_offset)
            return empties_add(patching, offset, end);
        error = empties_add(patching, offset, missing.offset);
        offset = missing.end_offset < end ? missing.end_offset : end;
        if (error == ERROR_NONE)
            error = empty_add(patching, missing.offset, offset, true);
    }
    return error;
}

/* Copies the patch's batches for the hole, and moves *offset behind them. */
static enum error source_copy(struct patching *patching, struct batch_check *check,
                              const struct segment_hole *hole, int64_t *offset)
{
    struct segment *source = patching->source;
    const struct batch_header *header = &check->facts.header;
    while (patching->source_position < source->size_bytes) {
        bool is_sound;
        enum error error =
            batch_check_at(check, source, patching->source_position, source->size_bytes, &is_sound);
        if (error != ERROR_NONE || !is_sound)
            return error != ERROR_NONE ? error : ERROR_CORRUPT_MESSAGE;
        if (header->base_offset >= hole->end_offset ||
            header->base_offset >= patching->patch->end_offset)
            break;
        patching->source_position += header->size;
        if (log_batch_is_stand_in(header))
            patching->stand_in_end = batch_last_offset(header) + 1;
        if (batch_last_offset(header) < hole->offset || log_batch_is_stand_in(header))
            continue;
        if (header->base_offset < *offset || batch_last_offset(header) >= hole->end_offset)
            return ERROR_CORRUPT_MESSAGE;
        error = gap_fill(patching, *offset, header->base_offset);
        if (error == ERROR_NONE)
            error = output_add(patching, check->bytes, header->size);
        if (error != ERROR_NONE)
            return error;
        *offset = batch_last_offset(header) + 1;
    }
    return ERROR_NONE;
}

static enum error hole_fill(struct patching *patching, const struct segment_hole *hole)
{
    int64_t offset = hole->offset;
    enum error error = ERROR_NONE;
    if (patching->source != NULL) {
        struct batch_check check;
        batch_check_init(&check);
        error = source_copy(patching, &check, hole, &offset);
        batch_check_done(&check);
    }
    bool is_accepted = patching->source == NULL || patching->stand_in_end > hole->offset;
    if (is_accepted && patching->patch->is_from_replica && hole->is_in_transaction)
        return ERROR_CORRUPT_MESSAGE;
    return error == ERROR_NONE ? gap_fill(patching, offset, hole->end_offset) : error;
}

static enum error output_fill(struct patching *patching, struct segment *segment)
{
    struct segment_scan scan;
    uint64_t copied = 0;
    segment_scan_init(&scan, segment, 0, segment->size_bytes, segment->place.base_offset);
    while (scan.position < scan.limit) {
        struct batch_header header;
        uint64_t position;
        enum error error = segment_scan_next(&scan, &header, &position);
        if (error != ERROR_NONE)
            return error;
        const struct segment_hole *hole = segment_hole_at(segment, position);
        int64_t offset = header.base_offset;
        /* Without their marker, aborted records would pass for committed ones. */
        bool is_doubted = batch_is_transactional(&header) && !batch_is_control(&header) &&
                          doubted_from(patching, header.producer_id, offset) <= offset;
        if (hole != NULL ? !is_patched(patching, hole) : !is_doubted)
            continue;
        error = bytes_copy(patching, segment, copied, position);
        if (error == ERROR_NONE)
            error = hole != NULL ? hole_fill(patching, hole)
                                 : empties_add(patching, offset, batch_last_offset(&header) + 1);
        if (error != ERROR_NONE)
            return error;
        copied = scan.position;
    }
    return bytes_copy(patching, segment, copied, segment->size_bytes);
}

/* ---- the log ---- */

/* The old seal does not fit the new file. But only a seal rejects a file whose batches look sound,
 * such as an older copy. So a segment that is one hole gets the new file's seal. */
static enum error seal_replace(const struct patching *patching, struct segment *segment)
{
    const struct segment_hole *hole = segment_hole_at(segment, 0);
    segment->is_unsealed = hole == NULL || hole->size < segment->size_bytes;
    if (segment->is_unsealed)
        return ERROR_NONE;
    struct segment *output;
    struct header_sum sum;
    enum error error = segment_open_as(&segment->place, LOG_SUFFIX CLEANED_SUFFIX, 0, &output);
    if (error != ERROR_NONE)
        return error;
    error = segment_headers_sum(output, 0, output->size_bytes, &sum);
    /* The rest of a hole may have the marker of a transaction that the patch begins. */
    bool is_partial = missing_from(patching, hole->offset).offset < hole->end_offset;
    bool may_abort = hole->doubted_count > 0 || is_partial;
    int64_t text_bytes = is_partial ? segment->holes->seal.text_bytes : 0;
    segment->holes->seal =
        (struct seal){.base_offset = segment->place.base_offset,
                      .next_offset = sum.next_offset,
                      .largest_timestamp = hole->largest_timestamp,
                      .text_bytes = text_bytes,
                      .size = (uint32_t)output->size_bytes,
                      .flags = 1U << SEAL_HEADERS | SEAL_HAS_GAPS,
                      .sums = {[SEAL_HEADERS] = sum.value, [SEAL_ABORTED] = may_abort}};
    segment_unref(output);
    return error;
}

static enum error segment_patch(struct patching *patching, struct segment *segment)
{
    struct log *log = patching->log;
    char from[FILE_PATH_BYTES], to[FILE_PATH_BYTES];
    file_path(&segment->place, LOG_SUFFIX CLEANED_SUFFIX, from);
    file_path(&segment->place, LOG_SUFFIX, to);
    patching->size = 0;
    enum error error = storage_open(
        log->storage, from, STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE, &patching->output);
    if (error != ERROR_NONE)
        return error;
    error = output_fill(patching, segment);
    if (error == ERROR_NONE)
        error = storage_sync(patching->output);
    storage_close(patching->output);
    if (error == ERROR_NONE)
        error = file_remove(&segment->place, ABORT_INDEX_SUFFIX);
    if (error == ERROR_NONE)
        error = seal_replace(patching, segment);
    if (error == ERROR_NONE)
        error = log_list_sync(log);
    if (error == ERROR_NONE)
        error = storage_rename(log->storage, from, to);
    if (error == ERROR_NONE)
        return storage_sync_directory(log->storage, log->directory);
    (void)storage_remove(log->storage, from); /* Otherwise the next opening does. */
    return error;
}

/* The hole with which a segment ends, if its loss is being accepted. */
static struct segment_hole *accepted_end(const struct patching *patching, struct segment *segment)
{
    if (patching->source != NULL || segment_sound_bytes(segment) == segment->size_bytes)
        return NULL;
    struct segment_hole *hole = &segment->holes->each[segment->hole_count - 1];
    return is_patched(patching, hole) ? hole : NULL;
}

/* A read ends with its segment, and librdkafka gives up after a dozen answers without a record. So
 * the lost segments behind this one become part of its last hole. */
static enum error lost_segments_absorb(struct patching *patching, uint32_t index)
{
    struct log *log = patching->log;
    struct segment *segment = log->segments[index];
    struct segment_hole *hole = accepted_end(patching, segment);
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && hole != NULL && index + 2 < log->segment_count) {
        struct file_place place = log->segments[index + 1]->place;
        const struct segment_hole *next = accepted_end(patching, log->segments[index + 1]);
        if (next == NULL || next->position > 0 ||
            next->end_offset - segment->place.base_offset >= LOG_JUMP_OFFSETS ||
            (next->doubted_count > 0 && hole->doubted_count == 0))
            break;
        segment->next_offset = hole->end_offset = next->end_offset;
        log_segments_drop(log, index + 1, 1);
        error = log_list_sync(log);
        if (error == ERROR_NONE)
            error = segment_remove_files(&place, "");
    }
    return error;
}

/* The oldest segment comes first, so a hole outlives the transactions that it puts in doubt. */
static enum error segments_patch(struct patching *patching, struct failure *failure)
{
    struct log *log = patching->log;
    /* The producers that were found around a hole lack its batches and markers. */
    int64_t outdated = patching->source != NULL ? patching->patch->offset
                                                : doubted_from(patching, PRODUCER_ID_NONE, -1);
    bool is_exact = patching->source != NULL && !patching->patch->may_have_gaps;
    log->purges.applied_offset = 0;
    if (log->purges.purged_offset < patching->patch->purged_offset)
        log->purges.purged_offset = patching->patch->purged_offset;
    /* The source may have compacted the last batches. */
    log->has_jumps = log->has_jumps || log->config.compact_enabled;
    enum error error = log_names_sync(log);
    if (error == ERROR_NONE)
        error = log_resume_drop(log, 0);
    if (error == ERROR_NONE && outdated < log->end_offset)
        error = is_exact ? aftermath_prepare(log, outdated)
                         : log_snapshots_drop_above(log, outdated + 1);
    /* Compaction takes a transaction out of the index of aborts with its last batch. A scan of the
     * marker's segment puts it back. The list is synced before the first patched file is in place.
     */
    for (uint32_t i = 0; !is_exact && patching->patch->has_transactions && i < log->segment_count;
         i++)
        log->segments[i]->distrusted |= log->segments[i]->place.base_offset > outdated;
    for (uint32_t i = 0; error == ERROR_NONE && i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        int64_t base = segment->place.base_offset;
        bool changes = doubted_from(patching, PRODUCER_ID_NONE, base) < segment->next_offset &&
                       segment_sound_bytes(segment) > 0;
        for (uint32_t j = 0; j < segment->hole_count; j++)
            changes = changes || is_patched(patching, &segment->holes->each[j]);
        error = lost_segments_absorb(patching, i);
        if (error == ERROR_NONE && changes)
            error = segment_patch(patching, segment);
        if (error != ERROR_NONE)
            return failure_at(failure, error, "rewrite segment %" PRId64, base);
    }
    return error;
}

/* A log that has lost its leader epochs learns them from the patch. A missing range gets the epoch
 * behind it. With the epoch before it, a follower's uncommitted records would pass for ours. */
static enum error epochs_learn(struct patching *patching, int32_t leader_epoch)
{
    struct log *log = patching->log;
    struct segment *source = patching->source;
    struct epoch_cache learnt;
    struct batch_check check;
    const struct batch_header *header = &check.facts.header;
    int64_t offset = patching->patch->offset;
    enum error error = ERROR_NONE;
    epoch_cache_init(&learnt);
    batch_check_init(&check);
    for (uint64_t at = 0; error == ERROR_NONE && at < source->size_bytes; at += header->size) {
        bool is_sound;
        error = batch_check_at(&check, source, at, source->size_bytes, &is_sound);
        if (error == ERROR_NONE && !is_sound)
            error = ERROR_CORRUPT_MESSAGE;
        if (error == ERROR_NONE && header->leader_epoch > epoch_cache_latest(&learnt))
            error = epoch_cache_assign(&learnt, header->leader_epoch, offset);
        offset = batch_last_offset(header) + 1;
    }
    batch_check_done(&check);
    int32_t next = log->epochs.count > 0 ? log->epochs.entries[0].epoch : leader_epoch;
    if (error == ERROR_NONE && next > epoch_cache_latest(&learnt))
        error = epoch_cache_assign(&learnt, next, offset);
    for (uint32_t i = 1; error == ERROR_NONE && i < log->epochs.count; i++)
        error = epoch_cache_assign(&learnt, log->epochs.entries[i].epoch,
                                   log->epochs.entries[i].start_offset);
    epoch_cache_done(&log->epochs);
    log->epochs = learnt;
    return error == ERROR_NONE ? log_epochs_store(log, true) : error;
}

/* Takes the file over. */
static enum error source_take(struct patching *patching, struct storage_file *file)
{
    patching->source = segment_new(&patching->log->segments[0]->place, 0);
    patching->source->file = file;
    return storage_size(file, &patching->source->size_bytes);
}

/* Gives the log the segments and the leader epochs that the source's batches need. */
static enum error log_prepare(struct patching *patching, const struct log_open_options *options,
                              struct failure *failure)
{
    const struct log_patch *patch = patching->patch;
    bool has_changed;
    enum error error = hole_layout_fit(patching->log, patching->source, &has_changed);
    if (error == ERROR_NONE && has_changed) {
        log_discard(patching->log);
        patching->log = NULL;
        patching->source->place.directory = options->directory;
        error = log_open(options, &patching->log, failure);
    }
    /* A hole may remain, also after a crash between two segments. */
    if (error == ERROR_NONE && (patch->missing_count > 0 || patching->log->segment_count > 1) &&
        log_epoch_at(patching->log, patch->end_offset - 1) < 0)
        error = epochs_learn(patching, options->leader_epoch);
    return error;
}

enum error log_patch(const struct log_open_options *options, const struct log_patch *patch,
                     struct failure *failure)
{
    struct patching patching = {.patch = patch};
    struct log_open_options creating = *options;
    creating.create = true; /* A directory that is gone becomes one hole. */
    /* First, because the opening removes the temporary files in the log's directory. */
    struct storage_file *file = NULL;
    enum error error = patch->path == NULL
                           ? ERROR_NONE
                           : storage_open(options->storage, patch->path, STORAGE_READ, &file);
    if (error == ERROR_NONE)
        error = log_open(&creating, &patching.log, failure);
    if (error != ERROR_NONE) {
        storage_close(file);
        return failure_at(failure, error, "patch %s", options->directory);
    }
    if (file != NULL)
        error = source_take(&patching, file);
    patching.buffer = memory_allocate_raw(COPY_BYTES);
    if (patching.buffer == NULL)
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE && patching.source != NULL)
        error = log_prepare(&patching, options, failure);
    if (error == ERROR_NONE)
        error = segments_patch(&patching, failure);
    memory_free(patching.buffer);
    segment_unref(patching.source);
    log_discard(patching.log);
    return error == ERROR_NONE ? error : failure_at(failure, error, "patch %s", options->directory);
}
