/* SPDX-License-Identifier: Apache-2.0 */
/* In a refill the leader follows the backup as a replica follows its leader. Equal epochs mean
 * equal records, so the log is cut where its epochs differ, and the copy appends the rest. */
#include "backup/generation.h"
#include "backup/restore/state.h"
#include "backup/uploader.h"
#include "base/report.h"
#include "log/tier.h"

/* The catalog may name pieces that were uploaded after the checkpoint. */
static void row_choose(struct copy *copy)
{
    const struct restorer *restorer = copy->restorer;
    struct restore_entry *entry = copy->entry;
    struct checkpoint_row *row = &copy->row;
    struct manifest_head noted =
        manifest_head_of(restorer->broker->catalog, &entry->topic_id, entry->partition);
    /* Only the offsets of a skipped manifest count. A job that skips nothing ignores the note. */
    struct manifest_head skipped;
    bool is_skipped = (restorer->job.flags & RESTORE_HAS_SKIPPED) != 0 &&
                      note_read(copy_skipped_note(copy), &skipped) == NOTE_FOUND &&
                      skipped.end_offset >= noted.end_offset;
    entry->is_by_reference = partition_config(copy->partition)->log.remote_enabled;
    /* A tiered partition must repeat the skip if the catalog still names that manifest. */
    if (is_skipped && entry->is_by_reference && noted.end_offset > row->manifest.end_offset)
        is_skipped = false;
    if (is_skipped)
        noted = skipped;
    struct uuid own = generation_noted(restorer->broker->catalog, NOTE_GENERATION);
    bool counts = entry->is_by_reference || uuid_equals(&noted.generation, &own);
    if (!counts || noted.end_offset <= row->end_offset || noted.last_epoch < row->last_epoch)
        return;
    entry->hides_producers &= entry->is_by_reference; /* These pieces have the present ids. */
    if (!is_skipped)
        row->manifest = noted;
    row->end_offset = noted.end_offset;
    row->last_epoch = noted.last_epoch;
    if (noted.start_offset > row->start_offset)
        row->start_offset = noted.start_offset;
}

/* Whether a log that lacks the row's end has gone on from an election that the checkpoint has not
 * seen. Otherwise its last records were never committed, or were given up. */
static bool is_later(const struct copy *copy, int32_t last_epoch)
{
    const struct catalog *image = copy->restorer->plan.image;
    const struct catalog_topic *topic = catalog_held_find_id(image, &copy->entry->topic_id);
    struct catalog_partition saved;
    if (last_epoch <= copy->row.last_epoch || copy->row.last_epoch < 0)
        return false;
    return copy->row.is_behind || copy->entry->is_of_origin ||
           !catalog_partition_find(image, topic, copy->entry->partition, &saved) ||
           last_epoch >= saved.leader_epoch;
}

static bool has_row(const struct log *log, const struct checkpoint_row *row)
{
    if (log == NULL)
        return row->end_offset == 0;
    bool is_same_history = row->last_epoch < 0 || log_epoch_latest(log) == row->last_epoch;
    return is_same_history ? log_end_offset(log) >= row->end_offset
                           : upload_log_agrees(log, row->end_offset, row->last_epoch);
}

/* *ret_log is NULL if the partition has none. */
static enum error log_find(const struct copy *copy, struct log **ret_log)
{
    *ret_log = NULL;
    return partition_has_log(copy->partition) ? partition_log(copy->partition, ret_log)
                                              : ERROR_NONE;
}

static void offset_raise(struct copy *copy, int64_t offset)
{
    if (offset > copy->from_offset)
        copy->from_offset = offset;
}

enum error refill_begin(struct copy *copy, bool *ret_needs_mark)
{
    const struct restore_entry *entry = copy->entry;
    struct checkpoint_row *row = &copy->row;
    const char *mark =
        catalog_note_find(copy->restorer->broker->catalog,
                          catalog_restoring_note(&entry->topic_id, entry->partition));
    bool has_lacked = restore_mark_read(mark).bytes > 0;
    struct log *log;
    *ret_needs_mark = false;
    enum error error = log_find(copy, &log);
    if (error != ERROR_NONE)
        return error;
    row_choose(copy);
    if (log != NULL && !has_row(log, row) && is_later(copy, log_epoch_latest(log)))
        *row = (struct checkpoint_row){.last_epoch = -1}; /* The next round reports the loss. */
    if (has_row(log, row)) {
        copy->keeps_transactions = !has_lacked;
        return ERROR_NONE;
    }
    /* The next leader could not tell from a complete log that its transactions must be aborted. */
    if (!has_lacked) {
        *ret_needs_mark = true;
        return ERROR_NONE;
    }
    int64_t end = log == NULL ? 0 : log_end_offset(log);
    restorer_report(copy->restorer, REPORT_INFO, "refilling", partition_topic(copy->partition),
                    entry->partition, "end=%lld backup_end=%lld", (long long)end,
                    (long long)row->end_offset);
    copy->is_comparing = log != NULL && log_epoch_latest(log) != row->last_epoch;
    copy->from_offset = row->start_offset;
    offset_raise(copy, copy->is_comparing ? log_local_start(log) : end);
    if (log != NULL && upload_log_agrees(log, row->manifest.end_offset, row->manifest.last_epoch))
        offset_raise(copy, row->manifest.end_offset);
    return ERROR_NONE;
}

void refill_skip_pieces(struct copy *copy)
{
    struct log *log;
    /* Without the log the pieces are downloaded, and compared then. */
    if (partition_log(copy->partition, &log) != ERROR_NONE)
        return;
    for (uint32_t i = 0; i < copy->manifest->piece_count; i++) {
        const struct log_piece *piece = &copy->manifest->pieces[i];
        if (upload_log_agrees(log, piece->end_offset, piece->last_epoch))
            offset_raise(copy, piece->end_offset);
    }
}

/* Moves from_offset behind the part's batches that the log has. Returns the next one, or NULL. */
static const struct batch_header *batches_skip(struct copy *copy, const struct log *log,
                                               const struct download_part *part)
{
    const struct batch_header *next = NULL;
    if (part->error != ERROR_NONE) /* It is skipped, and the log's own records are trusted. */
        offset_raise(copy, part->to_offset);
    for (uint32_t i = 0; log != NULL && i < part->batches.count; i++) {
        const struct batch_header *batch = &part->batches.facts[i].header;
        int64_t behind = batch_last_offset(batch) + 1;
        if (behind <= copy->from_offset || behind <= part->from_offset ||
            batch->base_offset >= part->to_offset)
            continue;
        /* A log that was copied after a compaction may differ in earlier batches and still agree.
         */
        if (upload_log_agrees(log, behind, batch->leader_epoch)) {
            copy->from_offset = behind;
            next = NULL;
        } else if (next == NULL) {
            next = batch;
        }
    }
    return next;
}

static void was_cut(struct partition_truncation *truncation)
{
    procedure_resume(&container_of(truncation, struct copy, truncation)->procedure);
}

static enum error truncate_await(struct copy *copy, int32_t epoch)
{
    struct partition_divergence divergence = {.epoch = epoch, .end_offset = copy->from_offset};
    copy->truncation = (struct partition_truncation){.done = was_cut};
    partition_truncate_replica(copy->partition, copy->leader_epoch, divergence, &copy->truncation);
    enum error error = operation_await(&copy->procedure, NULL, NULL);
    return error != ERROR_NONE ? error : copy->truncation.error;
}

enum error refill_compare_await(struct copy *copy, const struct download_part *part)
{
    struct partition_offsets offsets;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && (error = copy_offsets_await(copy, &offsets)) == ERROR_NONE) {
        struct log *log;
        error = log_find(copy, &log);
        const struct batch_header *next =
            error == ERROR_NONE ? batches_skip(copy, log, part) : NULL;
        if (next == NULL)
            break;
        int64_t end = log_end_offset(log);
        int32_t last_epoch = log_epoch_latest(log);
        bool is_compared = copy->from_offset >= end;
        bool joins = is_compared ? last_epoch <= next->leader_epoch
                                 : last_epoch == next->leader_epoch && next->base_offset >= end;
        if (joins) {
            copy->is_comparing = false;
            break;
        }
        error = truncate_await(copy, is_compared ? next->leader_epoch : last_epoch);
    }
    return error;
}
