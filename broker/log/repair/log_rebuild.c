/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses where the scan of a segment begins, and compares its result with the seal. */
#include "log/log_recover.h"

#include "log/check/segment_check.h"
#include "log/log_resume.h"

/* The headers before `position` have the sum `before`. */
static enum error seal_compare(struct recover *recover, uint64_t position, uint32_t before)
{
    const struct seal *seal = &recover->recovery->seal;
    struct header_sum sum;
    if (seal->size == 0 || seal->size > recover->end)
        return ERROR_NONE;
    enum error error = segment_headers_sum(recover->segment, position, seal->size, &sum);
    recover->is_vouched = error == ERROR_NONE && (!seal_has_headers(seal) ||
                                                  before + sum.value == seal->sums[SEAL_HEADERS]);
    return error == ERROR_CORRUPT_MESSAGE ? ERROR_NONE : error;
}

/* The segment's batches look sound, but do not match the seal. It is an older copy or another log's
 * file, or an offset has moved within a gap. All of it becomes a hole. */
static enum error stranger_reject(struct recover *recover)
{
    struct segment *segment = recover->segment;
    const struct log_recovery *recovery = recover->recovery;
    int64_t end_offset = segment->next_offset;
    if (end_offset < recovery->seal.next_offset)
        end_offset = recovery->seal.next_offset;
    if (recovery->next_base >= 0 && !recovery->cut)
        end_offset = recovery->next_base;
    log_ended_truncate(recover->log, segment->place.base_offset);
    enum error error = log_producers_seek(recover->log, segment->place.base_offset);
    if (error == ERROR_NONE)
        error = segment_index_reset(segment);
    return error == ERROR_NONE ? recover_hole_add(recover, recover->end, end_offset) : error;
}

/* The epoch of the segment's last batch; -1: unknown. */
static int32_t epoch_behind(const struct log *log, const struct segment *last,
                            const struct log_recovery *recovery)
{
    if (last->size_bytes == 0 || !segment_is_dense(last) || segment_has_holes(last) ||
        !recovery->epochs_known || recovery->epochs_doubted)
        return -1;
    return epoch_cache_at(&log->epochs, last->next_offset - 1);
}

/* Scans only behind the resume point. If it meets damage, a whole scan must follow. */
static enum error segment_scan_tail(struct recover recover, bool *ret_is_done)
{
    struct segment *segment = recover.segment;
    struct log_recovery *recovery = recover.recovery;
    bool fits;
    enum error error = log_resume_apply(recover.log, segment, recovery->resume, &fits);
    recover.is_vouched = recovery->seal.size <= segment->size_bytes;
    if (error == ERROR_NONE && fits && !recover.is_vouched)
        error = seal_compare(&recover, segment->size_bytes, segment->headers.value);
    recover.expected = segment->next_offset;
    recover.epoch = epoch_behind(recover.log, segment, recovery);
    if (error == ERROR_NONE && fits && recover.is_vouched)
        error = recover_scan(&recover);
    *ret_is_done = fits && recover.is_vouched && !segment_has_holes(segment);
    recovery->producers_ready = *ret_is_done;
    if (error != ERROR_NONE || *ret_is_done)
        return error;
    log_ended_truncate(recover.log, segment->place.base_offset);
    segment_holes_free(segment);
    segment->headers.is_known = false;
    return ERROR_NONE;
}

/* Takes its own copy of the state, so that it can run twice. */
static enum error segment_scan_whole(struct recover recover)
{
    struct log *log = recover.log;
    struct segment *segment = recover.segment;
    struct log_recovery *recovery = recover.recovery;
    enum error error = ERROR_NONE;
    if (!recovery->producers_ready)
        error = log_producers_seek(log, segment->place.base_offset);
    if (error == ERROR_NONE)
        error = segment_index_reset(segment);
    if (error == ERROR_NONE && recover.foreign)
        error = segment_mark_foreign(segment);
    if (error != ERROR_NONE)
        return error;
    error = recover_scan(&recover);
    if (error == ERROR_NONE && recovery->seal.size > 0 && !recover.is_vouched &&
        (recover.is_stranger || !segment_has_holes(segment)))
        error = stranger_reject(&recover);
    recovery->producers_ready = !segment_has_holes(segment); /* A snapshot may know more. */
    return error;
}

static enum error segment_rebuild(struct recover recover)
{
    struct log *log = recover.log;
    struct segment *segment = recover.segment;
    const struct log_recovery *recovery = recover.recovery;
    log_resume_outdate(log, segment);
    segment->is_scanned = true;
    enum error error = seal_compare(&recover, 0, 0);
    if (error == ERROR_NONE)
        error = segment_scan_whole(recover);
    /* A program that resumes at a byte position must find the same records behind a hole. Only now
     * is it known how much text the hole has taken. */
    recover.lost_text = recovery->seal.text_bytes - segment->text_bytes;
    if (error == ERROR_NONE && segment_has_holes(segment) && recover.lost_text > 0 &&
        segment->next_offset == recovery->seal.next_offset && recover.end <= recovery->seal.size) {
        log_ended_truncate(log, segment->place.base_offset);
        error = segment_scan_whole(recover);
    }
    return error;
}

enum error log_segment_recover(struct log *log, struct segment *segment,
                               struct log_recovery *recovery, struct failure *failure)
{
    struct recover recover = {
        .log = log,
        .segment = segment,
        .recovery = recovery,
        .end = segment->size_bytes,
        .expected = segment->place.base_offset,
        .epoch = log->segment_count > 0 ? epoch_behind(log, log_active(log), recovery) : -1};
    bool is_done = false;
    enum error error = ERROR_NONE;
    if (log->config.compact_enabled)
        error = segment_is_foreign(segment, &recover.foreign);
    if (error == ERROR_NONE && recovery->may_resume)
        error = segment_scan_tail(recover, &is_done);
    if (error == ERROR_NONE && !is_done)
        error = segment_rebuild(recover);
    if (error == ERROR_NONE && recovery->next_base >= 0 && !recovery->cut)
        error = segment_seal(segment);
    log->directory_unsynced = true;
    if (error == ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT)
        return failure_at(failure, error, "a message of Kafka before 0.11 (magic 0 or 1)");
    return error;
}
