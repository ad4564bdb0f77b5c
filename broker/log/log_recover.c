/* SPDX-License-Identifier: Apache-2.0 */
/* Recovering a segment nobody vouches for: every batch is checked, the indexes are made anew, and
 * where the batches stop being sound it is decided whether that is the end of what was written
 * (cut) or damage to what was (a hole: kept, reported, not served).
 *
 * Above the recovery point:
 *   | sound | sound | ? ..               the file ends in it, or zeros in it: a torn tail, cut
 *   | sound | ? .. zeros | sound |       a hole: writes lost out of order in a crash, cut
 *   | sound | sound | ? whole |          every sector of it was written: damage
 *   | sound | ? | sound | sound |        damage
 * Below it all was synced, so that no crash explains it: damage.
 */
#include "log/log_recover.h"

#include "base/assertion.h"
#include "base/lost_pages.h"
#include "base/memory.h"
#include "log/check/segment_check.h"
#include "log/repair/log_gaps.h"

#include <inttypes.h>

/* Above the recovery point the batch is right: no sync has covered it, and the epoch file may be
 * older than it. Later epochs in the file are those of batches that were cut, or come again. */
static enum error epochs_agree(struct recover *recover, const struct batch_header *header,
                               int64_t previous_end)
{
    struct epoch_cache *epochs = &recover->log->epochs;
    int32_t epoch = header->leader_epoch;
    int64_t last_offset = batch_last_offset(header);
    if (epoch < 0 || epoch_cache_at(epochs, last_offset) == epoch)
        return ERROR_NONE;
    bool synced = header->base_offset < recover->recovery->recovery_point;
    if (synced && epoch <= epoch_cache_latest(epochs)) {
        recover->recovery->epochs_doubted |= last_offset >= recover->recovery->start_offset;
        return ERROR_NONE;
    }
    recover->recovery->epochs_changed = true;
    epoch_cache_drop_above(epochs, epoch);
    if (epoch_cache_at(epochs, last_offset) == epoch)
        return ERROR_NONE;
    return epoch_cache_assign(epochs, epoch, previous_end); /* As a write does. */
}

static enum error pending_apply(struct recover *recover)
{
    struct pending_batch *pending = &recover->pending;
    if (!pending->there)
        return ERROR_NONE;
    struct log *log = recover->log;
    ASSERT(pending->position == recover->segment->size_bytes);
    int64_t previous_end = recover->segment->next_offset;
    recover->recovery->has_stand_ins |= log_batch_is_stand_in(&pending->header);
    enum error error = log_producer_reserve(log, recover->segment, &pending->header);
    if (error == ERROR_NONE)
        error = segment_note(recover->segment, &pending->header, pending->text_bytes,
                             log->config.index_interval_bytes);
    if (error == ERROR_NONE)
        log_producer_note(log, recover->segment, &pending->header);
    if (error == ERROR_NONE && recover->recovery->epochs_known)
        error = epochs_agree(recover, &pending->header, previous_end);
    memory_free(pending->bytes);
    *pending = (struct pending_batch){0};
    return error;
}

static void pending_drop(struct recover *recover)
{
    memory_free(recover->pending.bytes);
    recover->pending = (struct pending_batch){0};
}

/* Takes the checked batch as the pending one. */
static void pending_set(struct recover *recover, uint64_t position)
{
    const struct batch_header *header = &recover->check.facts.header;
    const struct epoch_cache *epochs = &recover->log->epochs;
    /* Its last offset: the log may start inside the batch, and so do the epochs known then. */
    const struct log_recovery *recovery = recover->recovery;
    bool epoch_known = recovery->epochs_known &&
                       epoch_cache_at(epochs, batch_last_offset(header)) == header->leader_epoch;
    /* A batch that begins in an earlier epoch only reaches into the offsets of later batches. */
    int32_t first_epoch = epoch_cache_at(epochs, header->base_offset);
    epoch_known = epoch_known && (first_epoch < 0 || first_epoch == header->leader_epoch);
    /* What no sync has covered may have come without the file that says when its epoch began. */
    bool epoch_may_be = header->base_offset >= recovery->recovery_point &&
                        header->leader_epoch <= recovery->leader_epoch;
    bool is_sealed = position < recovery->seal.size && seal_has_headers(&recovery->seal);
    bool has_epoch = recover->epoch >= 0 || (recovery->epochs_known && first_epoch >= 0);
    recover->pending = (struct pending_batch){
        .there = true,
        .offset_jumps = !is_sealed && header->base_offset > recover->expected,
        .epoch_jumps = !is_sealed && !segment_has_holes(recover->segment) && has_epoch &&
                       header->leader_epoch > recover->epoch && !epoch_known && !epoch_may_be,
        .position = position,
        .bytes = recover->check.bytes,
        .header = *header,
        .text_bytes = (int64_t)recover->check.facts.text_bytes,
    };
    recover->pending.header.bytes = recover->check.bytes;
    recover->check.bytes = NULL;
    recover->expected = batch_last_offset(header) + 1;
    if (header->leader_epoch >= 0)
        recover->epoch = header->leader_epoch;
}

/* Whether the checked batch can follow what came before it. */
static bool follows(const struct recover *recover)
{
    const struct batch_header *header = &recover->check.facts.header;
    int64_t next_base = recover->recovery->next_base;
    return header->base_offset >= recover->expected &&
           (next_base < 0 || batch_last_offset(header) < next_base) &&
           batch_last_offset(header) - recover->segment->place.base_offset <= INT32_MAX &&
           (header->leader_epoch == -1 || header->leader_epoch >= recover->epoch);
}

/* Where the headers are not as the seal says, this finds the changed one among sound batches. */
static bool fits_seal(struct recover *recover, uint64_t position)
{
    const struct batch_header *header = &recover->check.facts.header;
    const struct log_recovery *recovery = recover->recovery;
    if (position == 0 && !seal_has_first_batch(&recovery->seal, header)) {
        recover->is_vouched = false;
        recover->is_stranger = true;
    }
    if (position >= recovery->seal.size || !seal_has_headers(&recovery->seal) ||
        recover->is_vouched)
        return true;
    if ((recovery->seal.flags & SEAL_HAS_GAPS) != 0) {
        recover->is_stranger |= header->base_offset < recover->expected;
    } else if (header->base_offset != recover->expected) {
        return false;
    }
    const struct epoch_cache *epochs = &recover->log->epochs;
    if (!recovery->epochs_known || epochs->count == 0)
        return true;
    int32_t epoch = epoch_cache_at(epochs, batch_last_offset(header));
    return epoch >= 0 ? header->leader_epoch == epoch
                      : header->leader_epoch <= epochs->entries[0].epoch;
}

static bool may_have_gaps(const struct log *log)
{
    return log->config.compact_enabled || log->has_jumps;
}

static bool pending_jumps(const struct recover *recover)
{
    return recover->pending.there &&
           (recover->pending.offset_jumps || recover->pending.epoch_jumps);
}

/* Whether a jump of the last sound batch, which ends at `position`, is to be believed though the
 * next one does not follow it, or is not sound. */
static bool jump_holds(const struct recover *recover, uint64_t position, bool next_is_sound)
{
    const struct log_recovery *recovery = recover->recovery;
    int32_t epoch = recover->pending.header.leader_epoch;
    bool is_unheard_of = recover->pending.epoch_jumps && recovery->epochs_known &&
                         epoch > epoch_cache_latest(&recover->log->epochs) &&
                         epoch > recovery->leader_epoch;
    if (recovery->recovery_point == recover->expected && !is_unheard_of)
        return true; /* Synced as it is. */
    /* What is behind it should have confirmed it. What is torn says nothing, and compaction leaves
     * gaps: the batch may be synced, and committed. */
    if (position < recover->end && (next_is_sound || !may_have_gaps(recover->log)))
        return false;
    if (recovery->next_base >= 0)
        return recovery->next_base >= recover->expected;
    /* Compaction makes gaps only in what is synced. Later ones were appended. */
    if (recover->pending.offset_jumps &&
        !(recover->expected > recovery->recovery_point ? recover->log->has_jumps
                                                       : may_have_gaps(recover->log)))
        return false;
    /* Invariant 5: the epoch file would know the epoch. */
    return !recovery->epochs_known || !recover->pending.epoch_jumps ||
           recover->pending.header.leader_epoch <= epoch_cache_latest(&recover->log->epochs);
}

/* A sync of the bytes above the recovery point may have failed in the last run. Their cached pages
 * would then look sound until a reboot, which would take every record behind them too. */
static enum error unsynced_compare(struct recover *recover, uint64_t position)
{
    char path[FILE_PATH_BYTES];
    if (recover->is_compared || position >= recover->end ||
        recover->expected < recover->recovery->recovery_point)
        return ERROR_NONE;
    recover->is_compared = true;
    batch_check_done(&recover->check); /* It has read ahead. */
    batch_check_init(&recover->check);
    file_path(&recover->segment->place, LOG_SUFFIX, path);
    enum error error = segment_wake(recover->segment);
    return error == ERROR_NONE
               ? lost_pages_rewrite(recover->segment->file, path, position, recover->end)
               : error;
}

/* Walks the sound batches; *ret_position is where they end, *ret_offset the offset lost there. */
static enum error batches_walk(struct recover *recover, uint64_t *ret_position)
{
    uint64_t position = recover->segment->size_bytes;
    for (;;) {
        bool valid = false;
        enum error error = unsynced_compare(recover, position);
        if (error == ERROR_NONE && position < recover->end)
            error =
                batch_check_at(&recover->check, recover->segment, position, recover->end, &valid);
        if (error != ERROR_NONE)
            return error;
        bool next = valid && fits_seal(recover, position) && follows(recover);
        recover->unsound = position;
        if (!next && pending_jumps(recover) && !jump_holds(recover, position, valid)) {
            *ret_position = recover->pending.position;
            pending_drop(recover);
            return ERROR_NONE;
        }
        error = pending_apply(recover);
        if (error != ERROR_NONE)
            return error;
        if (!next) {
            *ret_position = position;
            return ERROR_NONE;
        }
        size_t size = recover->check.facts.header.size;
        pending_set(recover, position);
        position += size;
    }
}

/* The offset behind the last sound batch anywhere behind `position`. */
static enum error damage_end(struct recover *recover, uint64_t position, int64_t *ret_offset)
{
    int64_t offset = recover->segment->next_offset;
    for (;;) {
        bool found;
        enum error error =
            batch_search(recover->segment, position, recover->end, offset, &found, &position);
        if (error != ERROR_NONE)
            return error;
        if (!found || position == recover->end)
            break;
        bool valid = true;
        while (valid && position < recover->end) {
            error =
                batch_check_at(&recover->check, recover->segment, position, recover->end, &valid);
            if (error != ERROR_NONE)
                return error;
            int64_t last = batch_last_offset(&recover->check.facts.header);
            if (!valid || last < offset || last - recover->segment->place.base_offset > INT32_MAX)
                break;
            offset = last + 1;
            position += recover->check.facts.header.size;
        }
        position++;
    }
    *ret_offset = offset;
    return ERROR_NONE;
}

static enum error file_cut(struct recover *recover, uint64_t position)
{
    enum error error = storage_truncate(recover->segment->file, position);
    /* Or a second crash could bring the cut bytes back behind what is appended until then. */
    if (error == ERROR_NONE)
        error = storage_sync(recover->segment->file);
    recover->segment->unsynced = true;
    return error;
}

/* The log ends here: later segments go, too. */
static enum error segment_cut(struct recover *recover, uint64_t position)
{
    enum error error = file_cut(recover, position);
    recover->recovery->cut = true;
    recover->log->tail_cut_bytes += recover->end - position;
    return error;
}

static void doubted_add(void *context, const struct log_producer *producer)
{
    struct segment_hole *hole = context;
    if (producer->current_transaction_start_offset >= 0)
        hole->doubted[hole->doubted_count++] = (struct open_transaction){
            producer->producer_id, producer->current_transaction_start_offset};
}

/* Keeps the bytes up to `end` and serves nothing of them. Their offsets are not given again. A
 * search by time must not step over them, so they get the newest time that they may have had. */
enum error recover_hole_add(struct recover *recover, uint64_t end, int64_t end_offset)
{
    struct log *log = recover->log;
    struct segment *segment = recover->segment;
    const struct seal *seal = &recover->recovery->seal;
    bool is_sealed = seal->size > 0 && end_offset <= seal->next_offset;
    struct segment_hole hole = {
        .offset = segment->next_offset,
        .end_offset = end_offset > segment->next_offset ? end_offset : segment->next_offset + 1,
        .largest_timestamp = is_sealed ? seal->largest_timestamp : segment->created_ms,
        .text_bytes = 1 + (segment_has_holes(segment) ? 0 : recover->lost_text),
        .position = (uint32_t)segment->size_bytes,
        .is_in_transaction = log->producers.open_count > 0,
        .size = end > segment->size_bytes ? (uint32_t)(end - segment->size_bytes) : 1};
    if (log->producers.open_count > 0 && !(is_sealed && seal->sums[SEAL_ABORTED] == 0)) {
        hole.doubted = memory_allocate_array(log->producers.open_count, sizeof *hole.doubted);
        if (hole.doubted == NULL)
            return ERROR_OUT_OF_MEMORY;
        log_producer_each(log, doubted_add, &hole);
    }
    enum error error = segment_hole_add(segment, hole);
    if (error == ERROR_NONE)
        segment->holes->seal = *seal;
    recover->expected = hole.end_offset;
    recover->epoch = -1;
    return error;
}

/* A hole up to where sound batches go on. NOT_FOUND: they do not. */
static enum error inner_hole_add(struct recover *recover, uint64_t position)
{
    struct segment *segment = recover->segment;
    int64_t next_base = recover->recovery->next_base;
    struct batch_header next;
    if (segment->hole_count + 1 >= SEGMENT_HOLES_MAX)
        return ERROR_NOT_FOUND;
    /* Where gaps are ordinary, either of two batches that overlap may be the changed one. */
    if (may_have_gaps(recover->log))
        position = recover->unsound;
    enum error error =
        segment_resumption_find(segment, position, segment->next_offset, recover->end,
                                next_base < 0 ? INT64_MAX : next_base, &position, &next);
    return error == ERROR_NONE ? recover_hole_add(recover, position, next.base_offset) : error;
}

/* Whether a crash can have left this at `position`: never below the recovery point, which is
 * synced; above it where writes are missing, by the file's end or by a hole. `found_at` is where
 * sound batches go on, or the end of the file. */
static enum error crash_explains(struct recover *recover, uint64_t position, bool found,
                                 uint64_t found_at, bool *ret_crash, int64_t *ret_next_offset)
{
    int64_t offset = recover->segment->next_offset;
    *ret_crash = false;
    if (offset < recover->recovery->recovery_point)
        return ERROR_NONE;
    bool hole = true;
    enum error error = ERROR_NONE;
    if (found)
        error = batch_hole_at(recover->segment, position, found_at, offset, &hole);
    bool whole = false;
    if (error == ERROR_NONE && !found)
        error = batch_was_whole(recover->segment, position, recover->end, offset, &whole,
                                ret_next_offset);
    *ret_crash = hole && !whole;
    return error;
}

/* What follows `position` is not sound: the end of what was written, or damage? */
static enum error unsound_judge(struct recover *recover, uint64_t position)
{
    struct segment *segment = recover->segment;
    const struct log_recovery *recovery = recover->recovery;
    int64_t next_offset = segment->next_offset;
    bool found;
    uint64_t found_at = recover->end;
    enum error error =
        batch_search(segment, position + 1, recover->end, next_offset, &found, &found_at);
    bool crash = false;
    if (error == ERROR_NONE)
        error = crash_explains(recover, position, found, found_at, &crash, &next_offset);
    /* A damaged file stays as it is, so that each opening finds the same holes and the same end. */
    if (error == ERROR_NONE && crash && !segment_has_holes(segment))
        return segment_cut(recover, position);
    if (error == ERROR_NONE)
        error = found ? inner_hole_add(recover, position) : ERROR_NOT_FOUND;
    if (error != ERROR_NOT_FOUND)
        return error;
    error =
        found && recovery->next_base < 0 ? damage_end(recover, found_at, &next_offset) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    if (next_offset < recovery->recovery_point)
        next_offset = recovery->recovery_point;
    return recover_hole_add(recover, recover->end,
                            recovery->next_base < 0 ? next_offset : recovery->next_base);
}

/* The offset that the segment had reached, if its file has lost its end. */
static int64_t promised_end(const struct recover *recover)
{
    const struct log_recovery *recovery = recover->recovery;
    const struct seal *seal = &recovery->seal;
    int64_t end = recovery->synced_end;
    if (seal->size > 0 && seal->next_offset >= end)
        end = recover->end < seal->size ? seal->next_offset : -1;
    return recovery->next_base >= 0 && end > recovery->next_base ? recovery->next_base : end;
}

static enum error segment_walk(struct recover *recover)
{
    struct segment *segment = recover->segment;
    const struct log_recovery *recovery = recover->recovery;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && segment->size_bytes < recover->end && !recovery->cut) {
        uint64_t position;
        error = batches_walk(recover, &position);
        if (error != ERROR_NONE || position == recover->end)
            break;
        ASSERT(position == segment->size_bytes);
        /* All offsets up to the next file are there: what is behind them was written and never
         * joined the log. */
        if (segment->next_offset == recovery->next_base)
            return position < recovery->seal.size ? ERROR_NONE : file_cut(recover, position);
        error = unsound_judge(recover, position);
    }
    if (error != ERROR_NONE || recovery->cut)
        return error;
    if (segment->next_offset < promised_end(recover))
        return recover_hole_add(
            recover, 0, recovery->next_base < 0 ? promised_end(recover) : recovery->next_base);
    /* Our own segments follow each other without a gap, compacted ones too: offsets missing above
     * the recovery point are the end of this file, lost in a crash that kept the next file. */
    if (recovery->next_base <= segment->next_offset ||
        segment->next_offset < recovery->recovery_point)
        return ERROR_NONE;
    recover->recovery->cut = !recover->foreign;
    /* Of another's nobody can tell: what producers wrote is taken from the batches alone. */
    if (recover->foreign)
        return log_snapshots_drop_above(recover->log, segment->next_offset + 1);
    return ERROR_NONE;
}

enum error recover_scan(struct recover *recover)
{
    batch_check_init(&recover->check);
    enum error error = segment_walk(recover);
    pending_drop(recover);
    batch_check_done(&recover->check);
    return error;
}
