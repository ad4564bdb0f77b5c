/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a range of other replicas' batches for a repair, one answer at a time.
 *
 *   ask a peer --> the pool checks the batches --> all are read --> this copy is spare
 *     ^   '-- it cannot: the next peer  |  (and stores them)   '--> or they fill its hole
 *     '---------------------------------' */
#include "base/disk_gate.h"
#include "base/report.h"
#include "log/check/damage.h"
#include "log/file_name.h"
#include "log/repair/log_gaps.h"
#include "partition/cleaner.h"
#include "partition/repair/peer_read.h"
#include "partition/repair/reopening.h"
#include "partition/replica.h"

#include <string.h>

/* Opening a log removes the files that end so. */
#define PATCH_FILE_NAME "topicfs.patch.tmp"

struct transfer {
    struct peer_read read; /* Counts its partition. */
    int32_t leader_epoch;
    int64_t end_offset;
    uint32_t refusals; /* The followers that were asked for this offset. */
    const char *obstacle;
    struct partition_position own;
    bool has_more_than_leader;
    struct log_lookup lookup;
    struct log_patch patch;
    /* See gaps_plan. The three cleaned offsets are INT64_MAX for no batches. */
    bool is_compacted;
    int32_t source_id;      /* The peer whose batches were stored last. */
    int64_t source_cleaned; /* The lowest of all peers whose batches were stored. */
    int64_t front_cleaned;  /* The lowest of the batches before those of `source_id`. */
    int64_t peer_cleaned;   /* Of the answer that is checked. */
    int64_t purged_offset;
    struct gap_search own_gaps, peer_gaps;
    struct log_damage hole;
    int64_t lost_offset;   /* The hole's first offset without a batch. */
    int64_t filled_offset; /* The first lost offset that the patch brings back. */
    int64_t resume_offset; /* The lowest offset from which a peer that refused has records again. */
    int64_t shared_end;    /* The peer that is read has our records up to here. */
    int32_t last_epoch;    /* The epoch of the hole's last offset; -1: unknown. */
    struct log_loan loan;
    struct checkpoint_wait checkpoint;
    struct partition_reopening reopening;
    bool is_patched;
    /* While `work` is under way the pool thread owns the rest, and the question's offset. */
    struct work work;
    uint8_t *bytes;
    size_t size;
    struct storage *storage;
    struct storage_file *file;
    uint64_t file_size;
    char path[FILE_PATH_BYTES];
    enum error error;
};

static int64_t lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* ---- the end ---- */

static void transfer_free(struct transfer *transfer)
{
    struct partition *partition = transfer->read.partition;
    repair_ended(partition, transfer->is_patched || partition->condition == REPLICA_SPARE ||
                                partition->condition == REPLICA_RELEASED);
    memory_free(transfer);
    partition->table->works_under_way--;
    partition_unref(partition);
}

static void patch_remove(struct work *work)
{
    struct transfer *transfer = container_of(work, struct transfer, work);
    storage_close(transfer->file);
    (void)storage_remove(transfer->storage, transfer->path); /* Or the next opening does it. */
}

static void patch_removed(struct work *work)
{
    transfer_free(container_of(work, struct transfer, work));
}

static void transfer_end(struct transfer *transfer)
{
    transfer->work = (struct work){.run = patch_remove, .done = patch_removed};
    if (transfer->file == NULL)
        transfer_free(transfer);
    else
        executor_work_as(transfer->read.partition->table->options.executor, WORK_LOG,
                         &transfer->work);
}

static void transfer_fail(struct transfer *transfer, enum error error)
{
    struct partition *partition = transfer->read.partition;
    if (!partition->repair.is_wait_told)
        partition_report(partition, REPORT_INFO, "repair_waits", "offset=%lld reason=\"%s\"",
                         (long long)transfer->read.question.offset,
                         transfer->obstacle != NULL ? transfer->obstacle : error_text(error));
    partition->repair.is_wait_told = true;
    transfer_end(transfer);
}

static enum error patch_run(struct partition_reopening *reopening, struct log_open_options *options,
                            struct failure *failure)
{
    return log_patch(options, &container_of(reopening, struct transfer, reopening)->patch, failure);
}

static void patch_done(struct partition_reopening *reopening)
{
    struct transfer *transfer = container_of(reopening, struct transfer, reopening);
    struct partition *partition = transfer->read.partition;
    const struct log_patch *patch = &transfer->patch;
    int64_t filled = transfer->filled_offset;
    transfer->is_patched =
        reopening->error == ERROR_NONE &&
        (partition->log != NULL ? log_hole_first(partition->log, filled, filled + 1) < 0
                                : partition->role != PARTITION_OFFLINE);
    if (!transfer->is_patched) {
        transfer_fail(transfer,
                      reopening->error != ERROR_NONE ? reopening->error : ERROR_CORRUPT_MESSAGE);
        return;
    }
    int64_t end = patch->end_offset;
    if (patch->missing_count > 0 && patch->missing[patch->missing_count - 1].end_offset == end)
        end = patch->missing[patch->missing_count - 1].offset;
    partition_report(partition, REPORT_NOTICE, "replica_repaired", "from=%lld end=%lld",
                     (long long)filled, (long long)end);
    transfer_end(transfer);
}

static void patch_begin(struct checkpoint_wait *wait, enum error error)
{
    struct transfer *transfer = container_of(wait, struct transfer, checkpoint);
    transfer->reopening = (struct partition_reopening){.change = patch_run, .done = patch_done};
    if (error != ERROR_NONE)
        transfer_fail(transfer, error);
    else if (!partition_reopen(transfer->read.partition, &transfer->reopening))
        transfer_end(transfer);
}

/* Damage that was found in the open log is no hole yet, and comes alone. */
static struct log_damage hole_next(const struct partition *partition)
{
    int64_t offset = partition->repair.next_hole;
    return partition->damage.end_offset > offset ? partition->damage
                                                 : log_damage_from(partition->log, offset);
}

/* No replica can fill this hole, so the next attempt takes the next one. */
static void hole_pass(struct transfer *transfer)
{
    struct partition *partition = transfer->read.partition;
    struct partition_repair *repair = &partition->repair;
    if (partition->log == NULL)
        return;
    repair->next_hole = transfer->end_offset;
    if (hole_next(partition).offset >= 0)
        return;
    repair->verdict = repair->has_missed_peer ? VERDICT_OPEN : VERDICT_EXHAUSTED;
    repair->has_missed_peer = false;
    repair->next_hole = 0;
}

static void transfer_complete(struct transfer *transfer)
{
    struct partition *partition = transfer->read.partition;
    if (!transfer->read.question.fills_hole) {
        condition_step(partition, ON_LEADER_CHECKED);
        partition->repair.keeps_copy = transfer->has_more_than_leader;
        transfer_end(transfer);
        return;
    }
    transfer->filled_offset = transfer->lost_offset;
    if (transfer->patch.missing_count > 0)
        transfer->filled_offset =
            partition->log != NULL
                ? log_patch_first(partition->log, &transfer->patch, transfer->lost_offset)
                : -1;
    if (transfer->filled_offset < 0) {
        hole_pass(transfer);
        transfer_fail(transfer, ERROR_CORRUPT_MESSAGE);
        return;
    }
    transfer->obstacle = NULL;
    partition->repair.verdict = VERDICT_OPEN;
    /* The patch may have values that our tombstones delete, so the cleaner must map those again. */
    int64_t cleaned = higher(transfer->source_cleaned, transfer->patch.offset);
    enum error error = ERROR_NONE;
    if (cleaned < partition_cleaned_offset(partition))
        error = log_directory_note_cleaned(partition->table->options.directory,
                                           partition->topic->directory, partition->index, cleaned);
    /* An earlier attempt may have lowered it and failed to store it. */
    if (error == ERROR_NONE && partition_cleaned_offset(partition) >= 0)
        checkpoint_await(partition->table, &transfer->checkpoint, patch_begin);
    else
        patch_begin(&transfer->checkpoint, error);
}

/* ---- asking ---- */

static void transfer_proceed(struct transfer *transfer)
{
    struct partition *partition = transfer->read.partition;
    struct partition_peers *peers = partition->table->repairs.peers;
    enum error error;
    if (partition->deleted || partition->table->closing || peers == NULL ||
        partition->leader_epoch != transfer->leader_epoch)
        transfer_end(transfer);
    else if (transfer->read.question.offset >= transfer->end_offset)
        transfer_complete(transfer);
    else if ((error = peers->read(peers, &transfer->read)) != ERROR_NONE)
        transfer_fail(transfer, error);
}

/* False: each of the leader's followers has been asked for this offset. */
static bool peer_next(struct transfer *transfer)
{
    const struct partition *partition = transfer->read.partition;
    const struct followers *followers = partition->followers;
    while (transfer->read.question.fills_hole && followers != NULL &&
           transfer->refusals < followers->count) {
        transfer->read.node_id = followers->each[transfer->refusals++].node_id;
        if (transfer->read.node_id != partition->table->options.node_id)
            return true;
    }
    return false;
}

/* No peer has the batch at this offset, so the transfer goes on where one has records again. */
static void missing_skip(struct transfer *transfer)
{
    struct log_patch *patch = &transfer->patch;
    int64_t *offset = &transfer->read.question.offset;
    if (patch->missing_count == 0 || patch->missing[patch->missing_count - 1].end_offset < *offset)
        patch->missing[patch->missing_count++].offset = *offset;
    /* When the list is full, the rest is left to a later attempt. */
    *offset = patch->missing_count < LOG_PATCH_MISSING_MAX ? transfer->resume_offset
                                                           : transfer->end_offset;
    patch->missing[patch->missing_count - 1].end_offset = *offset;
    transfer->resume_offset = transfer->end_offset;
    transfer->refusals = 0;
    (void)peer_next(transfer); /* A leader that has resigned ends in transfer_proceed. */
}

static void peer_failed(struct transfer *transfer, enum error error)
{
    struct partition *partition = transfer->read.partition;
    struct partition_quorum *quorum = partition->table->options.quorum;
    bool lacks =
        error == ERROR_NONE || error == ERROR_CORRUPT_MESSAGE || error == ERROR_OFFSET_OUT_OF_RANGE;
    /* Without its epochs the log has only one attempt, so it also waits for a node that is down. */
    if (!lacks &&
        (transfer->last_epoch < 0 || quorum->node_epoch(quorum, transfer->read.node_id) >= 0))
        partition->repair.has_missed_peer = true;
    transfer->read.question.is_unsound = false;
    transfer->read.question.epoch = transfer->last_epoch;
    if (peer_next(transfer)) {
        transfer_proceed(transfer);
        return;
    }
    if (!partition->repair.has_missed_peer) {
        missing_skip(transfer);
        transfer_proceed(transfer);
        return;
    }
    hole_pass(transfer);
    transfer_fail(transfer, error);
}

/* ---- an answer's batches ---- */

static enum error batches_store(struct transfer *transfer, const struct partition_batches *batches)
{
    size_t size = 0;
    int64_t offset = transfer->read.question.offset;
    for (uint32_t i = 0; i < batches->count && offset < transfer->shared_end; i++) {
        const struct batch_header *header = &batches->facts[i].header;
        bool is_ours = header->base_offset < transfer->shared_end;
        gap_search_add(&transfer->peer_gaps, offset, header);
        size += is_ours ? header->size : 0;
        offset = is_ours ? batch_last_offset(header) + 1 : transfer->shared_end;
    }
    if (transfer->peer_gaps.is_found)
        return ERROR_NONE;
    transfer->read.question.offset = offset;
    enum error error = ERROR_NONE;
    if (transfer->file == NULL)
        error = storage_open(transfer->storage, transfer->path,
                             STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE, &transfer->file);
    if (error == ERROR_NONE && size > 0)
        error = storage_write(transfer->file, transfer->file_size, transfer->bytes, size);
    /* The kernel would write a large patch all at once. */
    if (error == ERROR_NONE && size > 0 && disk_gate_applies())
        error = storage_write_back_range(transfer->file, transfer->file_size, size);
    transfer->file_size += size;
    return error;
}

static void batches_run(struct work *work)
{
    struct transfer *transfer = container_of(work, struct transfer, work);
    struct peer_question *question = &transfer->read.question;
    struct partition_batches batches = {0};
    struct codec_context codec;
    codec_context_init(&codec);
    enum error error = partition_batches_check(transfer->bytes, transfer->size, &codec, &batches);
    if (error == ERROR_NONE &&
        (batches.count == 0 || batch_last_offset(&batches.facts[0].header) < question->offset))
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE && question->fills_hole)
        error = batches_store(transfer, &batches);
    else if (error == ERROR_NONE)
        question->offset = batch_last_offset(&batches.facts[batches.count - 1].header) + 1;
    transfer->error = error;
    partition_batches_done(&batches);
    codec_context_done(&codec);
    memory_free(transfer->bytes);
}

static void gap_refuse(struct transfer *transfer)
{
    transfer->obstacle =
        "the replicas are compacted too differently, so a deleted key could return";
    peer_failed(transfer, ERROR_NONE);
}

static void batches_done(struct work *work)
{
    struct transfer *transfer = container_of(work, struct transfer, work);
    if (transfer->peer_gaps.is_found) {
        gap_refuse(transfer);
    } else if (transfer->error == ERROR_NONE) {
        if (transfer->source_id != transfer->read.node_id)
            transfer->front_cleaned = lower(transfer->front_cleaned, transfer->source_cleaned);
        transfer->source_id = transfer->read.node_id;
        transfer->source_cleaned = lower(transfer->source_cleaned, transfer->peer_cleaned);
        transfer->refusals = 0;
        transfer->resume_offset = transfer->end_offset;
        transfer->obstacle = NULL;
        transfer_proceed(transfer);
    } else if (transfer->error == ERROR_CORRUPT_MESSAGE) {
        transfer->read.question.is_unsound = true; /* The peer inspects its log, and refuses. */
        transfer_proceed(transfer);
    } else {
        transfer_fail(transfer, transfer->error);
    }
}

static enum error search_run(struct log_loan *loan, struct log *log)
{
    struct transfer *transfer = container_of(loan, struct transfer, loan);
    return log_gaps_search(log, &transfer->hole, &transfer->own_gaps);
}

static void search_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct transfer *transfer = container_of(loan, struct transfer, loan);
    if (error == ERROR_NONE && !transfer->own_gaps.is_found) {
        executor_work_as(partition->table->options.executor, WORK_COLD, &transfer->work);
        return;
    }
    memory_free(transfer->bytes);
    if (error == ERROR_NONE)
        gap_refuse(transfer);
    else
        transfer_fail(transfer, error);
}

static void batches_take(struct transfer *transfer, struct slice records)
{
    static const struct log_loan_kind search = {.run = search_run, .done = search_done};
    transfer->bytes = memory_allocate_raw(records.size);
    if (transfer->bytes == NULL) {
        transfer_fail(transfer, ERROR_OUT_OF_MEMORY);
        return;
    }
    memcpy(transfer->bytes, records.data, records.size);
    transfer->size = records.size;
    transfer->work = (struct work){.run = batches_run, .done = batches_done};
    if (transfer->own_gaps.from < transfer->own_gaps.to)
        loan_ask(transfer->read.partition, &transfer->loan, &search);
    else
        executor_work_as(transfer->read.partition->table->options.executor, WORK_COLD,
                         &transfer->work);
}

/* NULL: out of memory, and the attempt has ended. */
static struct transfer *transfer_new(struct partition *partition)
{
    struct transfer *transfer = memory_allocate(sizeof *transfer);
    if (transfer == NULL) {
        repair_ended(partition, false);
        return NULL;
    }
    transfer->read.partition = partition_ref(partition);
    transfer->leader_epoch = partition->leader_epoch;
    partition->table->works_under_way++;
    return transfer;
}

/* ---- checking the leader ---- */

/* Whether the leader lacks records of ours that may have been acknowledged: see comparison_keeps.
 */
static bool has_more_than(const struct transfer *transfer, const struct peer_answer *leader)
{
    const struct partition *partition = transfer->read.partition;
    const struct partition_position *own = &transfer->own;
    int64_t shared_end = leader->epoch >= 0 ? leader->epoch_end_offset : leader->end_offset;
    bool differs = leader->epoch != own->last_epoch || shared_end < own->end_offset;
    bool is_doubted = partition->agreed_epoch < partition->doubted_epoch &&
                      own->last_epoch < partition->doubted_epoch;
    return shared_end < own->high_watermark || (differs && is_doubted);
}

static void leader_answered(struct peer_read *read, enum error error,
                            const struct peer_answer *answer, struct slice records)
{
    struct transfer *transfer = container_of(read, struct transfer, read);
    if (error == ERROR_UNSUPPORTED_VERSION) { /* An earlier release cannot be checked. */
        transfer->has_more_than_leader = true;
    } else if (error != ERROR_NONE) {
        transfer_fail(transfer, error);
        return;
    } else if (transfer->end_offset == INT64_MAX) {
        transfer->end_offset = answer->end_offset;
        transfer->has_more_than_leader = has_more_than(transfer, answer);
    }
    if (records.size > 0) {
        batches_take(transfer, records);
        return;
    }
    read->question.offset = transfer->end_offset;
    transfer_proceed(transfer);
}

void transfer_check_leader(struct partition *partition)
{
    struct transfer *transfer = transfer_new(partition);
    if (transfer == NULL)
        return;
    transfer->own = loan_position(partition);
    if (partition->role == PARTITION_OFFLINE) {
        const struct log_directory *directory = partition->table->options.directory;
        const char *topic = partition->topic->directory;
        transfer->own.end_offset = log_directory_recovery_point(directory, topic, partition->index);
        transfer->own.high_watermark =
            log_directory_high_watermark(directory, topic, partition->index);
    }
    transfer->end_offset = INT64_MAX;
    transfer->read.node_id = partition->leader;
    transfer->read.question = (struct peer_question){.offset = transfer->own.log_start_offset,
                                                     .epoch = transfer->own.last_epoch};
    transfer->read.done = leader_answered;
    transfer_proceed(transfer);
}

/* ---- filling a hole ---- */

/* Each replica compacts by itself. If one has dropped a tombstone that another has not applied yet,
 * a log that is made of both could have the deleted value without its tombstone. So no part of the
 * patched log may lack an old record above the cleaned offset of a part before it. */
static void gaps_plan(struct transfer *transfer, struct compaction_reach peer)
{
    transfer->peer_cleaned = peer.cleaned_offset;
    transfer->is_compacted |= peer.cleaned_offset > 0;
    if (!transfer->is_compacted)
        return;
    transfer->purged_offset = lower(transfer->purged_offset, peer.purged_offset);
    int64_t front = transfer->front_cleaned;
    if (transfer->source_id != transfer->read.node_id)
        front = lower(front, transfer->source_cleaned);
    transfer->peer_gaps =
        (struct gap_search){.from = higher(front, transfer->lost_offset),
                            .to = lower(transfer->purged_offset, transfer->shared_end)};
    /* Our log was searched from `source_cleaned` on for an earlier answer. */
    transfer->own_gaps =
        (struct gap_search){.from = higher(peer.cleaned_offset, transfer->lost_offset),
                            .to = lower(transfer->purged_offset, transfer->source_cleaned)};
}

/* Two logs with the same epoch at an offset are equal up to there. A log that has lost its epochs
 * takes what the other replica knows to be committed. NOT_FOUND: the peer lacks the epoch, and the
 * question now names an earlier one. */
static enum error shared_end_find(struct transfer *transfer, const struct peer_answer *peer)
{
    struct peer_question *question = &transfer->read.question;
    int64_t end = question->epoch < 0 ? peer->high_watermark : peer->epoch_end_offset;
    transfer->shared_end = lower(end, transfer->end_offset);
    bool has_epoch = peer->epoch == question->epoch;
    if (question->epoch < 0 || (has_epoch && question->epoch == transfer->last_epoch))
        return ERROR_NONE;
    int32_t epoch;
    enum error error = partition_epoch_end(
        transfer->read.partition, has_epoch ? question->epoch : question->epoch - 1, &epoch, &end);
    if (error != ERROR_NONE)
        return error;
    transfer->shared_end = has_epoch ? lower(transfer->shared_end, end) : -1;
    if (has_epoch || epoch < 0 || epoch >= question->epoch || end <= question->offset)
        return ERROR_NONE;
    question->epoch = epoch;
    return ERROR_NOT_FOUND;
}

static void follower_answered(struct peer_read *read, enum error error,
                              const struct peer_answer *answer, struct slice records)
{
    struct transfer *transfer = container_of(read, struct transfer, read);
    bool has_records = error == ERROR_NONE && records.size > 0;
    enum error own_error = has_records ? shared_end_find(transfer, answer) : ERROR_NONE;
    if (own_error == ERROR_NOT_FOUND) {
        transfer_proceed(transfer);
    } else if (own_error != ERROR_NONE) {
        transfer_fail(transfer, own_error);
    } else if (has_records && transfer->shared_end > read->question.offset) {
        gaps_plan(transfer, answer->reach);
        batches_take(transfer, records);
    } else {
        if (error == ERROR_NONE && answer->resume_offset > read->question.offset)
            transfer->resume_offset = lower(transfer->resume_offset, answer->resume_offset);
        if (transfer->obstacle == NULL)
            transfer->obstacle = "no other replica that is up has these records";
        peer_failed(transfer, error);
    }
}

static void hole_measure(struct log_lookup *lookup)
{
    struct transfer *transfer = container_of(lookup, struct transfer, lookup);
    struct partition *partition = transfer->read.partition;
    enum error error = partition_need_log(partition, lookup);
    struct compaction_reach reach = {0};
    if (error == ERROR_NONE)
        reach = partition_compaction_reach(partition, lookup);
    if (log_lookup_wait(lookup, partition->table->options.executor, hole_measure))
        return;
    log_lookup_end(lookup);
    transfer->read.question.fills_hole = true;
    /* A cleaning that began before the damage was found would still raise the cleaned offset. */
    if (error != ERROR_NONE || !partition_is_damaged(partition) ||
        partition_is_being_cleaned(partition) || !peer_next(transfer)) {
        transfer_end(transfer);
        return;
    }
    if (hole_next(partition).offset < 0)
        partition->repair.next_hole = 0;
    struct log_damage hole = hole_next(partition);
    int64_t start = log_start_offset(partition->log);
    transfer->storage = log_file_path(partition->log, PATCH_FILE_NAME, transfer->path);
    transfer->patch = (struct log_patch){
        .offset = hole.offset, .end_offset = hole.end_offset, .path = transfer->path};
    transfer->end_offset = transfer->resume_offset = hole.end_offset;
    transfer->read.question.offset = hole.offset > start ? hole.offset : start;
    transfer->read.question.epoch = log_epoch_at(partition->log, hole.end_offset - 1);
    transfer->last_epoch = transfer->read.question.epoch;
    transfer->hole = hole;
    transfer->lost_offset = higher(transfer->read.question.offset,
                                   log_hole_first(partition->log, hole.offset, hole.end_offset));
    transfer->is_compacted =
        partition->topic->config.log.compact_enabled || reach.cleaned_offset > 0;
    transfer->purged_offset = reach.purged_offset;
    transfer->front_cleaned = transfer->lost_offset > start ? reach.cleaned_offset : INT64_MAX;
    transfer->source_cleaned = INT64_MAX;
    transfer->read.done = follower_answered;
    transfer_proceed(transfer);
}

void transfer_fill_hole(struct partition *partition)
{
    struct transfer *transfer = transfer_new(partition);
    if (transfer != NULL)
        hole_measure(&transfer->lookup);
}
