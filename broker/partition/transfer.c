/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a range of other replicas' batches for a repair, one answer at a time.
 *
 *   ask a peer --> the pool checks the batches --> all are read --> this copy is spare
 *     ^   '-- it cannot: the next peer  |  (and stores them)   '--> or they fill its hole
 *     '---------------------------------' */
#include "base/report.h"
#include "log/damage.h"
#include "log/file_name.h"
#include "partition/peer_read.h"
#include "partition/reopening.h"
#include "partition/replica.h"

#include <string.h>

/* Opening a log removes the files that end so. */
#define PATCH_FILE_NAME "topicfs.patch.tmp"

struct transfer {
    struct peer_read read; /* Counts its partition. */
    int32_t leader_epoch;
    int64_t end_offset;
    uint32_t refusals; /* In a row. */
    const char *obstacle;
    struct partition_position own;
    bool has_more_than_leader;
    struct log_lookup lookup;
    struct log_patch patch;
    struct compaction_reach reach; /* The lowest cleaned and the highest purged offset so far. */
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

/* ---- the end ---- */

static void transfer_free(struct work *work)
{
    struct transfer *transfer = container_of(work, struct transfer, work);
    struct partition *partition = transfer->read.partition;
    repair_ended(partition, transfer->is_patched || partition->repair.is_spare);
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

static void transfer_end(struct transfer *transfer)
{
    transfer->work = (struct work){.run = patch_remove, .done = transfer_free};
    if (transfer->file == NULL)
        transfer_free(&transfer->work);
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
    int64_t left = partition->log != NULL ? log_damage_from(partition->log, patch->offset).offset
                                          : partition_damage(partition);
    transfer->is_patched = reopening->error == ERROR_NONE && (left < 0 || left > patch->offset);
    if (!transfer->is_patched) {
        transfer_fail(transfer,
                      reopening->error != ERROR_NONE ? reopening->error : ERROR_CORRUPT_MESSAGE);
        return;
    }
    partition_report(partition, REPORT_NOTICE, "replica_repaired", "from=%lld end=%lld",
                     (long long)patch->offset, (long long)patch->end_offset);
    transfer_end(transfer);
}

static void transfer_complete(struct transfer *transfer)
{
    struct partition *partition = transfer->read.partition;
    transfer->reopening = (struct partition_reopening){.change = patch_run, .done = patch_done};
    if (!transfer->read.question.fills_hole) {
        partition->repair.is_spare = true;
        partition->repair.keeps_copy = transfer->has_more_than_leader;
    } else if (partition_reopen(partition, &transfer->reopening)) {
        return;
    }
    transfer_end(transfer);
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
    repair->is_exhausted = !repair->has_missed_peer;
    repair->has_missed_peer = false;
    repair->next_hole = 0;
}

static void peer_failed(struct transfer *transfer, enum error error)
{
    struct partition *partition = transfer->read.partition;
    struct partition_quorum *quorum = partition->table->options.quorum;
    bool lacks =
        error == ERROR_NONE || error == ERROR_CORRUPT_MESSAGE || error == ERROR_OFFSET_OUT_OF_RANGE;
    if (!lacks && quorum->node_epoch(quorum, transfer->read.node_id) >= 0)
        partition->repair.has_missed_peer = true;
    transfer->read.question.is_unsound = false;
    if (peer_next(transfer)) {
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
    for (uint32_t i = 0;
         i < batches->count && batches->facts[i].header.base_offset < transfer->end_offset; i++)
        size += batches->facts[i].header.size;
    enum error error = ERROR_NONE;
    if (transfer->file == NULL)
        error = storage_open(transfer->storage, transfer->path,
                             STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE, &transfer->file);
    if (error == ERROR_NONE && size > 0)
        error = storage_write(transfer->file, transfer->file_size, transfer->bytes, size);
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
    if (error == ERROR_NONE)
        question->offset = batch_last_offset(&batches.facts[batches.count - 1].header) + 1;
    transfer->error = error;
    partition_batches_done(&batches);
    codec_context_done(&codec);
    memory_free(transfer->bytes);
}

static void batches_done(struct work *work)
{
    struct transfer *transfer = container_of(work, struct transfer, work);
    if (transfer->error == ERROR_NONE) {
        transfer->refusals = 0;
        transfer->obstacle = NULL;
        transfer_proceed(transfer);
    } else if (transfer->error == ERROR_CORRUPT_MESSAGE) {
        transfer->read.question.is_unsound = true; /* The peer inspects its log, and refuses. */
        transfer_proceed(transfer);
    } else {
        transfer_fail(transfer, transfer->error);
    }
}

static void batches_take(struct transfer *transfer, struct slice records)
{
    transfer->bytes = memory_allocate_raw(records.size);
    if (transfer->bytes == NULL) {
        transfer_fail(transfer, ERROR_OUT_OF_MEMORY);
        return;
    }
    memcpy(transfer->bytes, records.data, records.size);
    transfer->size = records.size;
    transfer->work = (struct work){.run = batches_run, .done = batches_done};
    executor_work_as(transfer->read.partition->table->options.executor, WORK_LOG, &transfer->work);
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
 * a log that is made of both could have the deleted value without its tombstone. */
static bool reach_join(struct transfer *transfer, struct compaction_reach reach)
{
    if (reach.cleaned_offset > transfer->reach.cleaned_offset)
        reach.cleaned_offset = transfer->reach.cleaned_offset;
    if (reach.purged_offset < transfer->reach.purged_offset)
        reach.purged_offset = transfer->reach.purged_offset;
    if (reach.purged_offset > reach.cleaned_offset && reach.purged_offset > transfer->patch.offset)
        return false;
    transfer->reach = reach;
    return true;
}

/* Two logs with the same epoch at an offset are equal up to there. A log that has lost its epochs
 * takes what the other replica knows to be committed. */
static bool has_our_records(const struct transfer *transfer, const struct peer_answer *peer)
{
    int32_t epoch = transfer->read.question.epoch;
    return epoch < 0 ? peer->high_watermark >= transfer->end_offset
                     : peer->epoch == epoch && peer->epoch_end_offset >= transfer->end_offset;
}

static void follower_answered(struct peer_read *read, enum error error,
                              const struct peer_answer *answer, struct slice records)
{
    struct transfer *transfer = container_of(read, struct transfer, read);
    if (error != ERROR_NONE || records.size == 0 || !has_our_records(transfer, answer)) {
        if (transfer->obstacle == NULL)
            transfer->obstacle = "no other replica that is up has these records";
    } else if (!reach_join(transfer, answer->reach)) {
        transfer->obstacle =
            "the replicas are compacted too differently, so a deleted key could return";
    } else {
        batches_take(transfer, records);
        return;
    }
    peer_failed(transfer, error);
}

static void hole_measure(struct log_lookup *lookup)
{
    struct transfer *transfer = container_of(lookup, struct transfer, lookup);
    struct partition *partition = transfer->read.partition;
    enum error error = partition_need_log(partition, lookup);
    if (error == ERROR_NONE)
        transfer->reach = partition_compaction_reach(partition, lookup);
    if (log_lookup_wait(lookup, partition->table->options.executor, hole_measure))
        return;
    log_lookup_end(lookup);
    transfer->read.question.fills_hole = true;
    if (error != ERROR_NONE || !partition_is_damaged(partition) || !peer_next(transfer)) {
        transfer_end(transfer);
        return;
    }
    if (hole_next(partition).offset < 0)
        partition->repair.next_hole = 0;
    struct log_damage hole = hole_next(partition);
    int64_t start = log_start_offset(partition->log);
    transfer->storage = log_file_path(partition->log, PATCH_FILE_NAME, transfer->path);
    transfer->patch = (struct log_patch){hole.offset, hole.end_offset, transfer->path};
    transfer->end_offset = hole.end_offset;
    transfer->read.question.offset = hole.offset > start ? hole.offset : start;
    transfer->read.question.epoch = log_epoch_at(partition->log, hole.end_offset - 1);
    transfer->read.done = follower_answered;
    transfer_proceed(transfer);
}

void transfer_fill_hole(struct partition *partition)
{
    struct transfer *transfer = transfer_new(partition);
    if (transfer != NULL)
        hole_measure(&transfer->lookup);
}
