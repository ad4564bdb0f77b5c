/* SPDX-License-Identifier: Apache-2.0 */
/* Fills a hole with batches of other replicas or of the backup. The log stays in use until the
 * patch.
 *
 *   ask a source --> its batches fit --> store them --> all are there --> patch the log
 *     ^   '-- it has none: the next source     |
 *     '----------------------------------------' */
#include "base/assertion.h"
#include "base/disk_gate.h"
#include "base/numbers.h"
#include "base/report.h"
#include "log/file_name.h"
#include "log/lookup_await.h"
#include "log/repair/log_gaps.h"
#include "partition/cleaner.h"
#include "partition/repair/attempt.h"
#include "partition/repair/reopening.h"
#include "partition/replica.h"

/* Opening a log removes the files that end so. */
#define PATCH_FILE_NAME "topicfs.patch.tmp"

/* One pass over the holes of a log. */
struct pass {
    struct attempt *attempt;
    bool follows;
    int32_t sources[PARTITION_REPLICAS_MAX + 1];
    uint32_t source_count;
    bool has_missed_peer, has_missed_backup;
    bool has_misfit; /* A replica has records that cannot be patched in. */
};

enum outcome {
    SOURCE_GAVE,
    SOURCE_LACKS,
    SOURCE_MISFITS,
    SOURCE_SILENT,
    TRANSFER_FAILS, /* On this node. */
};

/* One hole. */
struct transfer {
    struct pass *pass;
    struct attempt *attempt;
    struct partition *partition;
    struct log_damage hole;
    int32_t last_epoch;    /* The epoch of the hole's last offset; -1: unknown. */
    int64_t lost_offset;   /* The hole's first offset without a batch. */
    int64_t offset;        /* The next one to ask for. */
    int64_t resume_offset; /* The lowest offset from which a source that lacks it has records. */
    int64_t shared_end;    /* The source that is read has our records up to here. */
    const char *obstacle;
    enum error error;
    /* See gaps_plan. The two cleaned offsets are INT64_MAX for no batches. */
    bool is_compacted;
    int32_t source_id;      /* The source whose batches were stored last. */
    int64_t source_cleaned; /* The lowest of all sources whose batches were stored. */
    int64_t front_cleaned;  /* The lowest of the batches before those of `source_id`. */
    int64_t own_purged;
    struct compaction_reach furthest; /* The highest of this log and those sources. */
    bool lacks_marker;
    struct gap_search own_gaps, peer_gaps;

    struct log_patch patch;
    bool has_records; /* The patch has more than stand-ins. */
    bool has_stand_ins;
    struct storage *storage;
    struct storage_file *file;
    uint64_t file_size;
    size_t write_size;
    char path[FILE_PATH_BYTES];

    struct log_loan loan;
    struct checkpoint_wait checkpoint;
    struct partition_reopening reopening;
};

/* Afterwards the log is open and damaged, until the next await. */
static enum error log_await(struct attempt *attempt, struct compaction_reach *ret_reach)
{
    struct awaited_lookup awaited = {0};
    enum error error;
    do {
        error = partition_need_log(attempt->partition, &awaited.lookup);
        if (error == ERROR_NONE && ret_reach != NULL)
            *ret_reach = partition_compaction_reach(attempt->partition);
    } while (log_lookup_await(&attempt->procedure, &awaited));
    return attempt_is_void(attempt) || !partition_is_damaged(attempt->partition) ? ERROR_INTERRUPTED
                                                                                 : error;
}

static void transfer_resume(struct transfer *transfer, enum error error)
{
    transfer->error = error;
    procedure_resume(&transfer->attempt->procedure);
}

/* ---- whether batches fit ---- */

/* Two logs with the same epoch at an offset are equal up to there. A log that has lost its epochs
 * takes what the source knows to be committed. NOT_FOUND: the source lacks the epoch, and *asked
 * now names an earlier one. */
static enum error shared_end_find(struct transfer *transfer, int32_t *asked)
{
    const struct peer_answer *peer = &transfer->attempt->answer;
    int64_t end = *asked < 0 ? peer->high_watermark : peer->epoch_end_offset;
    transfer->shared_end = smaller(end, transfer->hole.end_offset);
    bool has_epoch = peer->epoch == *asked;
    if (*asked < 0 || (has_epoch && *asked == transfer->last_epoch))
        return ERROR_NONE;
    int32_t epoch;
    enum error error =
        partition_epoch_end(transfer->partition, has_epoch ? *asked : *asked - 1, &epoch, &end);
    if (error != ERROR_NONE)
        return error;
    transfer->shared_end = has_epoch ? smaller(transfer->shared_end, end) : -1;
    if (has_epoch || epoch < 0 || epoch >= *asked || end <= transfer->offset)
        return ERROR_NONE;
    *asked = epoch;
    return ERROR_NOT_FOUND;
}

/* Each replica compacts by itself. If one has dropped a tombstone that another has not applied yet,
 * a log that is made of both could have the deleted value without its tombstone. So no part of the
 * patched log may lack a record between the cleaned offset of a part before it and its own purged
 * offset. */
static void gaps_plan(struct transfer *transfer, int32_t source)
{
    struct compaction_reach peer = transfer->attempt->answer.reach;
    transfer->is_compacted |= peer.cleaned_offset > 0;
    if (!transfer->is_compacted)
        return;
    int64_t front = transfer->front_cleaned;
    if (transfer->source_id != source)
        front = smaller(front, transfer->source_cleaned);
    transfer->peer_gaps =
        (struct gap_search){.from = larger(front, transfer->lost_offset),
                            .to = smaller(peer.purged_offset, transfer->shared_end)};
    /* Our log was searched from `source_cleaned` on for an earlier answer. */
    transfer->own_gaps =
        (struct gap_search){.from = larger(peer.cleaned_offset, transfer->lost_offset),
                            .to = smaller(transfer->own_purged, transfer->source_cleaned)};
}

static enum error own_gaps_search(struct log_loan *loan, struct log *log)
{
    struct transfer *transfer = container_of(loan, struct transfer, loan);
    return log_gaps_search(log, &transfer->hole, &transfer->own_gaps);
}

static void own_gaps_searched(struct log_loan *loan, struct partition *partition, enum error error)
{
    (void)partition;
    transfer_resume(container_of(loan, struct transfer, loan), error);
}

static void reach_note(struct transfer *transfer, int64_t end_offset)
{
    struct compaction_reach peer = transfer->attempt->answer.reach, *all = &transfer->furthest;
    int64_t purged = smaller(peer.purged_offset, end_offset);
    if (transfer->is_compacted || peer.purged_offset < INT64_MAX)
        transfer->patch.purged_offset = larger(transfer->patch.purged_offset, purged);
    all->purged_offset = larger(all->purged_offset, purged);
    all->cleaned_offset = larger(all->cleaned_offset, peer.cleaned_offset);
}

/* Compaction never passes an open transaction, so one that begins below this offset has ended. */
static int64_t purged_end(const struct transfer *transfer)
{
    return smaller(transfer->furthest.purged_offset, transfer->furthest.cleaned_offset);
}

static enum error markers_search(struct log_loan *loan, struct log *log)
{
    struct transfer *transfer = container_of(loan, struct transfer, loan);
    struct log_splice splice = {&transfer->hole, transfer->lost_offset, transfer->file,
                                transfer->file_size};
    return log_splice_leaves_open(log, &splice, purged_end(transfer), &transfer->lacks_marker);
}

/* A replica purges a marker with the last batch of its transaction, which another may keep for
 * much longer. Readers of a log with that batch and without the marker would stop for good. */
static bool markers_fit_await(struct transfer *transfer)
{
    static const struct log_loan_kind search = {.run = markers_search, .done = own_gaps_searched};
    if (purged_end(transfer) == 0 || transfer->patch.missing_count > 0)
        return true;
    loan_ask(transfer->partition, &transfer->loan, &search);
    (void)operation_await(&transfer->attempt->procedure, NULL, NULL);
    if (transfer->lacks_marker) {
        transfer->obstacle =
            "the copies are compacted too differently, so a transaction would stay open";
        transfer->pass->has_misfit |= transfer->source_id != PEER_BACKUP;
    }
    return transfer->error == ERROR_NONE && !transfer->lacks_marker;
}

/* ---- one answer ---- */

static enum error batches_write(void *context)
{
    struct transfer *transfer = context;
    size_t size = transfer->write_size;
    enum error error = ERROR_NONE;
    if (transfer->file == NULL)
        error = storage_open(transfer->storage, transfer->path,
                             STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE, &transfer->file);
    if (error == ERROR_NONE && size > 0)
        error = storage_write(transfer->file, transfer->file_size, transfer->attempt->bytes, size);
    /* The kernel would write a large patch all at once. */
    if (error == ERROR_NONE && size > 0 && disk_gate_applies())
        error = storage_write_back_range(transfer->file, transfer->file_size, size);
    transfer->file_size += size;
    return error;
}

/* Finds the batches of the answer that belong into the hole, and returns the offset behind them. */
static int64_t batches_choose(struct transfer *transfer)
{
    const struct attempt *attempt = transfer->attempt;
    int64_t offset = transfer->offset;
    transfer->write_size = 0;
    transfer->has_stand_ins = false;
    for (uint32_t i = 0; i < attempt->batches.count && offset < transfer->shared_end; i++) {
        const struct batch_header *header = &attempt->batches.facts[i].header;
        gap_search_add(&transfer->peer_gaps, offset, header);
        transfer->patch.may_have_gaps |=
            transfer->is_compacted || header->base_offset > offset || header->record_count == 0;
        transfer->has_records |= !log_batch_is_stand_in(header);
        if (header->base_offset >= transfer->shared_end)
            return transfer->shared_end;
        transfer->has_stand_ins |= log_batch_is_stand_in(header);
        transfer->write_size += header->size;
        offset = batch_last_offset(header) + 1;
        transfer->patch.has_transactions |= batch_is_transactional(header);
    }
    return offset;
}

static enum outcome batches_take_await(struct transfer *transfer, int32_t source)
{
    static const struct log_loan_kind search = {.run = own_gaps_search, .done = own_gaps_searched};
    struct attempt *attempt = transfer->attempt;
    gaps_plan(transfer, source);
    int64_t offset = batches_choose(transfer);
    if (!transfer->peer_gaps.is_found && transfer->own_gaps.from < transfer->own_gaps.to) {
        loan_ask(transfer->partition, &transfer->loan, &search);
        (void)operation_await(&attempt->procedure, NULL, NULL);
    }
    /* After an accepted loss, only one of the two logs may have the values that the lost records
     * had replaced. */
    bool may_differ = transfer->is_compacted && transfer->has_stand_ins && source != PEER_BACKUP;
    if (transfer->peer_gaps.is_found || transfer->own_gaps.is_found || may_differ) {
        transfer->obstacle =
            "the copies are compacted too differently, so a deleted key could return";
        return SOURCE_MISFITS;
    }
    if (transfer->error == ERROR_NONE)
        transfer->error =
            work_result_await(&attempt->procedure, WORK_COLD, batches_write, transfer);
    if (transfer->error != ERROR_NONE)
        return TRANSFER_FAILS;
    if (transfer->source_id != source)
        transfer->front_cleaned = smaller(transfer->front_cleaned, transfer->source_cleaned);
    transfer->source_id = source;
    transfer->patch.is_from_replica |= source != PEER_BACKUP;
    transfer->source_cleaned =
        smaller(transfer->source_cleaned, attempt->answer.reach.cleaned_offset);
    reach_note(transfer, offset);
    ASSERT(offset > transfer->offset);
    transfer->offset = offset;
    return SOURCE_GAVE;
}

static enum outcome refusal_judge(struct transfer *transfer, enum error error)
{
    int64_t resume_offset = transfer->attempt->answer.resume_offset;
    if (error == ERROR_CORRUPT_MESSAGE || error == ERROR_OFFSET_OUT_OF_RANGE)
        return SOURCE_LACKS;
    if (error != ERROR_NONE)
        return SOURCE_SILENT;
    if (resume_offset > transfer->offset) {
        transfer->resume_offset = smaller(transfer->resume_offset, resume_offset);
        return SOURCE_LACKS;
    }
    /* The logs part here. A follower may only be behind, but a leader never gets these records. */
    return transfer->pass->follows ? SOURCE_MISFITS : SOURCE_LACKS;
}

static enum outcome source_read_await(struct transfer *transfer, int32_t source)
{
    struct attempt *attempt = transfer->attempt;
    struct peer_question question = {
        .offset = transfer->offset, .epoch = transfer->last_epoch, .fills_hole = true};
    do {
        enum error error = attempt_ask_await(attempt, source, question);
        transfer->error = error == ERROR_INTERRUPTED ? error : log_await(attempt, NULL);
        if (transfer->error != ERROR_NONE)
            return TRANSFER_FAILS;
        if (error != ERROR_NONE || attempt->batches.count == 0)
            return refusal_judge(transfer, error);
        transfer->error = shared_end_find(transfer, &question.epoch);
    } while (transfer->error == ERROR_NOT_FOUND);
    if (transfer->error != ERROR_NONE)
        return TRANSFER_FAILS;
    if (transfer->shared_end <= transfer->offset)
        return refusal_judge(transfer, ERROR_NONE);
    return batches_take_await(transfer, source);
}

/* ---- one hole ---- */

/* No source has the batch at this offset, so the transfer goes on where one has records again. */
static void missing_skip(struct transfer *transfer)
{
    struct log_patch *patch = &transfer->patch;
    ASSERT(transfer->resume_offset > transfer->offset);
    if (patch->missing_count == 0 ||
        patch->missing[patch->missing_count - 1].end_offset < transfer->offset)
        patch->missing[patch->missing_count++].offset = transfer->offset;
    /* When the list is full, the rest is left to a later attempt. */
    transfer->offset =
        patch->missing_count < LOG_PATCH_MISSING_MAX ? transfer->resume_offset : patch->end_offset;
    patch->missing[patch->missing_count - 1].end_offset = transfer->offset;
}

/* Without its epochs the log has only one attempt, so it also waits for a node that was removed. A
 * bucket that is down holds nothing up, because the backup keeps its copy after an accepted loss.
 */
static bool is_waited_for(const struct transfer *transfer, int32_t source)
{
    struct partition_quorum *quorum = transfer->partition->table->options.quorum;
    return source != PEER_BACKUP &&
           (transfer->last_epoch < 0 || quorum->node_epoch(quorum, source) >= 0);
}

/* False: the hole must stay as it is for now. */
static bool batches_fetch_await(struct transfer *transfer)
{
    struct pass *pass = transfer->pass;
    uint32_t next = 0; /* A source is read for as long as it gives. */
    while (transfer->offset < transfer->hole.end_offset) {
        bool has_missed = false;
        uint32_t refusals = 0;
        transfer->resume_offset = transfer->hole.end_offset;
        for (; refusals < pass->source_count; refusals++, next++) {
            int32_t source = pass->sources[next % pass->source_count];
            enum outcome outcome = source_read_await(transfer, source);
            if (outcome == SOURCE_GAVE)
                break;
            if (outcome == TRANSFER_FAILS)
                return false;
            pass->has_missed_backup |= outcome == SOURCE_SILENT && source == PEER_BACKUP;
            has_missed |= outcome == SOURCE_SILENT && is_waited_for(transfer, source);
            pass->has_misfit |= outcome == SOURCE_MISFITS && source != PEER_BACKUP;
        }
        if (refusals < pass->source_count)
            continue;
        pass->has_missed_peer |= has_missed;
        if (has_missed || (pass->follows && pass->has_misfit))
            return false;
        missing_skip(transfer);
    }
    return true;
}

static void checkpointed(struct checkpoint_wait *wait, enum error error)
{
    transfer_resume(container_of(wait, struct transfer, checkpoint), error);
}

/* The patch may have values that our tombstones delete, so the cleaner must map those again. */
static void cleaned_lower_await(struct transfer *transfer)
{
    struct partition *partition = transfer->partition;
    int64_t cleaned = larger(transfer->source_cleaned, transfer->patch.offset);
    if (cleaned < partition_cleaned_offset(partition))
        transfer->error =
            log_directory_note_cleaned(partition->table->options.directory,
                                       partition->topic->directory, partition->index, cleaned);
    /* An earlier attempt may have lowered it and failed to store it. */
    if (transfer->error == ERROR_NONE && partition_cleaned_offset(partition) >= 0) {
        checkpoint_await(partition->table, &transfer->checkpoint, checkpointed);
        (void)operation_await(&transfer->attempt->procedure, NULL, NULL);
    }
}

static enum error patch_apply(struct partition_reopening *reopening,
                              struct log_open_options *options, struct failure *failure)
{
    return log_patch(options, &container_of(reopening, struct transfer, reopening)->patch, failure);
}

static void patch_await(struct transfer *transfer)
{
    struct partition *partition = transfer->partition;
    struct log_patch *patch = &transfer->patch;
    transfer->error = log_await(transfer->attempt, NULL);
    if (transfer->error != ERROR_NONE)
        return;
    int64_t filled = log_patch_first(partition->log, patch, transfer->lost_offset);
    if (filled < 0)
        return;
    ASSERT(transfer->file != NULL);
    if (patch->is_from_replica && !transfer->has_records && patch->missing_count == 0)
        patch->path = NULL; /* That replica has accepted this loss. */
    partition->repair.verdict = VERDICT_OPEN;
    cleaned_lower_await(transfer);
    transfer->reopening.change = patch_apply;
    if (transfer->error == ERROR_NONE)
        transfer->error =
            reopening_await(&transfer->attempt->procedure, partition, &transfer->reopening);
    if (transfer->error == ERROR_NONE && log_await(transfer->attempt, NULL) == ERROR_NONE &&
        log_hole_first(partition->log, filled, filled + 1) >= 0)
        transfer->error = ERROR_CORRUPT_MESSAGE;
    if (transfer->error != ERROR_NONE)
        return;
    int64_t end = patch->end_offset;
    if (patch->missing_count > 0 && patch->missing[patch->missing_count - 1].end_offset == end)
        end = patch->missing[patch->missing_count - 1].offset;
    partition_report(partition, REPORT_NOTICE, "replica_repaired", "from=%lld end=%lld",
                     (long long)filled, (long long)end);
    condition_step(partition, ON_PATCHED);
    transfer->attempt->has_progressed = true;
}

static void patch_remove(void *context)
{
    struct transfer *transfer = context;
    storage_close(transfer->file);
    (void)storage_remove(transfer->storage, transfer->path); /* Or the next opening does it. */
}

/* An error is this node's. */
static enum error hole_fill_await(struct pass *pass, struct log_damage hole,
                                  struct compaction_reach reach)
{
    struct partition *partition = pass->attempt->partition;
    int64_t start = log_start_offset(partition->log), offset = larger(hole.offset, start);
    int64_t lost = larger(offset, log_hole_first(partition->log, hole.offset, hole.end_offset));
    struct transfer transfer = {
        .pass = pass,
        .attempt = pass->attempt,
        .partition = partition,
        .hole = hole,
        .last_epoch = log_epoch_at(partition->log, hole.end_offset - 1),
        .lost_offset = lost,
        .offset = offset,
        .obstacle = "no other replica that is up has these records",
        .is_compacted = partition->topic->config.log.compact_enabled || reach.cleaned_offset > 0,
        .source_cleaned = INT64_MAX,
        .front_cleaned = lost > start ? reach.cleaned_offset : INT64_MAX,
        .own_purged = reach.purged_offset,
        .furthest = reach,
        .patch = {.offset = hole.offset, .end_offset = hole.end_offset},
    };
    transfer.storage = log_file_path(partition->log, PATCH_FILE_NAME, transfer.path);
    transfer.patch.path = transfer.path;
    /* Only epochs prove that the rest of a follower's log fits the leader's batches. */
    if (pass->follows && (transfer.last_epoch < 0 || rewinds_may_be_missed(partition))) {
        pass->has_misfit = true;
        return ERROR_NONE;
    }
    if (batches_fetch_await(&transfer) && markers_fit_await(&transfer))
        patch_await(&transfer);
    if (transfer.file != NULL)
        (void)work_await(&pass->attempt->procedure, WORK_LOG, patch_remove, &transfer);
    if (!pass->attempt->has_progressed && transfer.error != ERROR_INTERRUPTED)
        attempt_report_wait(pass->attempt, lost,
                            transfer.error != ERROR_NONE ? error_text(transfer.error)
                                                         : transfer.obstacle);
    return transfer.error;
}

/* ---- all holes ---- */

/* Damage that was found in the open log is no hole yet. */
static struct log_damage hole_from(const struct partition *partition, int64_t offset)
{
    struct log_damage hole = log_damage_from(partition->log, offset), found = partition->damage;
    return found.end_offset > offset && (hole.offset < 0 || found.offset < hole.offset) ? found
                                                                                        : hole;
}

static enum error pass_await(struct pass *pass)
{
    struct partition *partition = pass->attempt->partition;
    uint32_t findings = partition->repair.findings;
    enum error error = ERROR_NONE;
    for (int64_t offset = 0; error == ERROR_NONE && !pass->attempt->has_progressed;) {
        struct compaction_reach reach = {0};
        /* A cleaning that began before the damage was found would still raise the cleaned offset.
         */
        if (log_await(pass->attempt, &reach) != ERROR_NONE ||
            partition_is_being_cleaned(partition) || partition->repair.findings != findings)
            return ERROR_INTERRUPTED;
        struct log_damage hole = hole_from(partition, offset);
        if (hole.offset < 0)
            break;
        error = hole_fill_await(pass, hole, reach);
        offset = hole.end_offset;
    }
    return error;
}

void holes_fill_await(struct attempt *attempt)
{
    struct partition *partition = attempt->partition;
    struct pass pass = {.attempt = attempt, .follows = partition->role != PARTITION_LEADER};
    pass.source_count = attempt_peers(attempt, pass.sources);
    if (!pass.follows && partition->table->repairs.backup != NULL)
        pass.sources[pass.source_count++] = PEER_BACKUP;
    enum error error = pass.source_count > 0 ? pass_await(&pass) : ERROR_INTERRUPTED;
    if (attempt->has_progressed || attempt_is_void(attempt) || error == ERROR_INTERRUPTED ||
        (error_is_shortage(error) && error != ERROR_DISK_FULL))
        return;
    partition->repair.backup_lacks |=
        error == ERROR_NONE && !pass.follows && !pass.has_missed_backup;
    if (error == ERROR_NONE && !pass.follows)
        partition->repair.verdict = pass.has_missed_peer ? VERDICT_OPEN : VERDICT_EXHAUSTED;
    if (error != ERROR_NONE || pass.has_misfit)
        condition_step(partition, ON_MISFIT);
    /* A leader keeps asking a replica that is down. Meanwhile no other could serve more. */
    else if (!pass.has_missed_peer || (!pass.follows && partition->repair.place == DAMAGE_INSIDE))
        condition_step(partition, ON_SOURCES_LACK);
}
