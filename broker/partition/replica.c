/* SPDX-License-Identifier: Apache-2.0 */
/* What passes between replicas: the leader's log read up to its end, and on the other side batches
 * taken over as they are, after they proved sound. */
#include "partition/replica.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/report.h"
#include "partition/check/found.h"
#include "partition/comparison.h"
#include "partition/producer_expiry.h"
#include "partition/restoring.h"

/* ---- epochs ---- */

/* The epoch a leader is about to write begins at its log end, though the log does not know yet. */
static void leader_epoch_end(const struct partition *partition, int32_t epoch, int32_t *ret_epoch,
                             int64_t *ret_end_offset)
{
    int64_t end = partition->log == NULL ? 0 : log_end_offset(partition->log);
    int32_t latest = partition->log == NULL ? -1 : log_epoch_latest(partition->log);
    if (epoch > partition->leader_epoch) {
        *ret_epoch = -1;
        *ret_end_offset = -1;
    } else if (epoch == partition->leader_epoch) {
        *ret_epoch = epoch;
        *ret_end_offset = end;
    } else if (epoch >=
               latest) { /* Without any known epoch: the asked one (Kafka: endOffsetFor). */
        *ret_epoch = latest >= 0 ? latest : epoch;
        *ret_end_offset = end;
    } else {
        log_epoch_end(partition->log, epoch, ret_epoch, ret_end_offset);
    }
}

static void epoch_end(const struct partition *partition, int32_t epoch, int32_t *ret_epoch,
                      int64_t *ret_end_offset)
{
    *ret_epoch = -1;
    *ret_end_offset = -1;
    if (epoch < 0)
        return;
    int32_t latest = partition->log == NULL ? -1 : log_epoch_latest(partition->log);
    if (partition->role == PARTITION_LEADER && latest < partition->leader_epoch)
        leader_epoch_end(partition, epoch, ret_epoch, ret_end_offset);
    else if (partition->log != NULL)
        log_epoch_end(partition->log, epoch, ret_epoch, ret_end_offset);
}

enum error partition_epoch_end(struct partition *partition, int32_t epoch, int32_t *ret_epoch,
                               int64_t *ret_end_offset)
{
    enum error error = partition_await_stored(partition, NULL);
    if (error == ERROR_NONE)
        epoch_end(partition, epoch, ret_epoch, ret_end_offset);
    return error;
}

/* ---- the leader's side ---- */

static enum error check_replica_leader(const struct partition *partition, int32_t leader_epoch)
{
    if (partition->deleted)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (leader_epoch < partition->leader_epoch)
        return ERROR_FENCED_LEADER_EPOCH;
    if (leader_epoch > partition->leader_epoch)
        return ERROR_UNKNOWN_LEADER_EPOCH;
    if (partition->role == PARTITION_OFFLINE)
        return ERROR_STORAGE;
    /* No follower is to cut its log after the example of one that is about to grow. */
    bool serves = partition->role == PARTITION_LEADER && !partition->awaits_pieces;
    return serves ? ERROR_NONE : ERROR_NOT_LEADER_OR_FOLLOWER;
}

static enum error offsets_without_making(struct partition *partition,
                                         struct partition_offsets *ret_offsets)
{
    if (partition_has_log(partition))
        return partition_offsets(partition, ret_offsets);
    *ret_offsets = (struct partition_offsets){.leader_epoch = partition->leader_epoch};
    return ERROR_NONE;
}

enum error partition_check_replica(struct partition *partition, int32_t leader_epoch,
                                   int32_t last_fetched_epoch, int64_t offset,
                                   struct partition_offsets *ret_offsets,
                                   struct partition_divergence *ret_divergence)
{
    struct partition_offsets offsets;
    enum error error = check_replica_leader(partition, leader_epoch);
    if (error == ERROR_NONE)
        error = offsets_without_making(partition, &offsets);
    if (error == ERROR_NONE && partition->comparing && partition->log != NULL &&
        comparison_invites(partition, last_fetched_epoch, offset, ret_divergence)) {
        *ret_offsets = offsets;
        return ERROR_NONE;
    }
    /* It may lack its end: nobody is to cut records off after its example. */
    if (error == ERROR_NONE && partition->log != NULL && found_holes_block(partition))
        error = ERROR_STORAGE;
    if (error != ERROR_NONE)
        return error;
    *ret_offsets = offsets;
    if (offset < offsets.log_start_offset)
        return ERROR_OFFSET_OUT_OF_RANGE;
    struct partition_divergence divergence = {.epoch = -1, .end_offset = -1};
    if (last_fetched_epoch >= 0) {
        epoch_end(partition, last_fetched_epoch, &divergence.epoch, &divergence.end_offset);
        if (divergence.epoch < 0)
            return ERROR_OFFSET_OUT_OF_RANGE;
        if (divergence.epoch == last_fetched_epoch && divergence.end_offset >= offset)
            divergence = (struct partition_divergence){.epoch = -1, .end_offset = -1};
    }
    bool is_beyond = divergence.epoch < 0 && offset > offsets.log_end_offset;
    /* The follower may have the only copy of what a hole has taken. */
    if (partition->log != NULL && log_damage(partition->log).offset >= 0 &&
        (is_beyond ||
         (divergence.epoch >= 0 && divergence.end_offset <= partition->repair.damage_end)))
        return ERROR_STORAGE;
    if (is_beyond)
        return ERROR_OFFSET_OUT_OF_RANGE;
    *ret_divergence = divergence;
    return ERROR_NONE;
}

enum error partition_read_replica(struct partition *partition, int32_t leader_epoch,
                                  int32_t last_fetched_epoch, int64_t offset, size_t max_bytes,
                                  bool at_least_one, struct log_lookup *lookup,
                                  struct log_slice *ret_slice,
                                  struct partition_offsets *ret_offsets,
                                  struct partition_divergence *ret_divergence)
{
    struct partition_divergence divergence;
    enum error error = check_replica_leader(partition, leader_epoch);
    if (error == ERROR_NONE)
        error = partition_await_stored(partition, lookup);
    if (error == ERROR_NONE)
        error = partition_check_replica(partition, leader_epoch, last_fetched_epoch, offset,
                                        ret_offsets, &divergence);
    struct log_slice slice = {0};
    bool reads =
        error == ERROR_NONE && divergence.epoch < 0 && offset < ret_offsets->log_end_offset;
    if (reads && tiering_spares_copy(partition, offset)) {
        *ret_divergence = (struct partition_divergence){
            .epoch = -1, .end_offset = log_local_start(partition->log)};
        return ERROR_OFFSET_MOVED_TO_TIERED_STORAGE;
    }
    if (reads)
        error =
            log_read(partition->log, offset, max_bytes, at_least_one, LOG_READ_END, lookup, &slice);
    if (reads)
        error = partition_read_failed(partition, offset, error);
    if (error != ERROR_NONE)
        return error;
    *ret_slice = slice;
    *ret_divergence = divergence;
    return ERROR_NONE;
}

/* ---- the follower's side: checking ---- */

static bool in_order(const struct batch_header *header, const struct batch_header *before)
{
    if (header->base_offset < 0 || header->last_offset_delta < 0 ||
        header->base_offset > INT64_MAX - INT32_MAX - 1)
        return false;
    return before == NULL || (header->base_offset > batch_last_offset(before) &&
                              header->leader_epoch >= before->leader_epoch);
}

enum error partition_batches_check(const uint8_t *bytes, size_t size, struct codec_context *context,
                                   struct partition_batches *ret_batches)
{
    struct partition_batches batches = {0};
    uint32_t capacity = 0;
    enum error error = ERROR_NONE;
    while (size - batches.size >= BATCH_HEADER_BYTES) {
        struct batch_header header;
        error = batch_header_peek(bytes + batches.size, size - batches.size, &header);
        if (error != ERROR_NONE || header.size > size - batches.size)
            break; /* The latter: torn at the end of what was asked for. */
        error = array_room(batches.facts, capacity, batches.count, 1) ? ERROR_NONE
                                                                      : ERROR_OUT_OF_MEMORY;
        if (error != ERROR_NONE)
            break;
        struct batch_facts *facts = batches.facts + batches.count;
        error = batch_validate_log(bytes + batches.size, header.size, CODEC_DECOMPRESSED_BYTES_MAX,
                                   context, facts);
        if (error == ERROR_NONE &&
            !in_order(&facts->header, batches.count == 0 ? NULL : &facts[-1].header))
            error = ERROR_CORRUPT_MESSAGE;
        if (error != ERROR_NONE)
            break;
        batches.count++;
        batches.size += header.size;
    }
    if (error != ERROR_NONE) {
        partition_batches_done(&batches);
        return error;
    }
    *ret_batches = batches;
    return ERROR_NONE;
}

void partition_batches_done(struct partition_batches *batches)
{
    memory_free(batches->facts);
    *batches = (struct partition_batches){0};
}

/* ---- the follower's side: taking over ---- */

enum error replica_follows(const struct partition *partition, int32_t leader_epoch)
{
    if (partition->deleted)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (partition->role == PARTITION_OFFLINE || !condition_votes(partition))
        return ERROR_STORAGE;
    if (partition->table->closing)
        return ERROR_CLOSING;
    /* The bucket or a source stands in for a leader. No node follows and leads in one epoch. */
    bool follows = partition->role == PARTITION_FOLLOWER || partition_restores(partition) ||
                   partition_mirrors(partition) || partition->awaits_pieces;
    if (!follows || partition->leader_epoch != leader_epoch)
        return ERROR_FENCED_LEADER_EPOCH;
    return ERROR_NONE;
}

/* A log that begins where the leader's does may begin inside the leader's first batch: records
 * below were deleted (Kafka: Partition.appendRecordsToFollowerOrFutureReplica). The log start comes
 * back with the high watermark of the same answer. A log that was cut to the leader's start counts
 * as empty, because the leader has deleted all its offsets. */
static bool starts_inside(const struct partition *partition, const struct batch_header *first)
{
    int64_t end = log_end_offset(partition->log);
    bool is_empty =
        log_start_offset(partition->log) == end ||
        (partition->role == PARTITION_FOLLOWER && partition->purge.source.log_start_offset == end);
    return is_empty && first->base_offset < end && batch_last_offset(first) >= end;
}

static void replica_append_finished(struct task *task)
{
    struct partition_replica_append *append =
        container_of(task, struct partition_replica_append, task);
    struct partition *partition = append->partition;
    append->done(append); /* Which may free it. */
    partition_unref(partition);
}

/* Writes what is left, or ends. */
static void replica_append_go_on(struct partition_replica_append *append, enum error error)
{
    struct partition *partition = append->partition;
    const struct partition_batches *batches = append->batches;
    /* Invariant 2: nobody else could have written a later epoch's by now. */
    uint32_t count = append->next;
    while (count < batches->count &&
           batches->facts[count].header.leader_epoch <= append->leader_epoch)
        count++;
    if (error == ERROR_NONE && append->next < count)
        error = replica_follows(partition, append->leader_epoch);
    if (error == ERROR_NONE && append->next < count) {
        producers_shed_copied(partition);
        error = queue_write_replica(partition, append, count - append->next);
        if (error == ERROR_NONE)
            return;
    }
    if (error == ERROR_NONE && count < batches->count)
        error = ERROR_CORRUPT_MESSAGE;
    if (!partition->deleted) {
        partition_sync_vote(partition);
        partition_check(partition);
    }
    append->error = error;
    append->task.run = replica_append_finished;
    executor_post(partition->table->options.executor, &append->task);
}

void replica_append_written(struct partition_replica_append *append, uint32_t count,
                            enum error error)
{
    if (error == ERROR_NONE)
        append->next += count;
    if (error == ERROR_NONE &&
        log_epoch_latest(append->partition->log) < append->partition->mirroring.sealed_epoch)
        mirrored_forget_producers(append->partition);
    if (error == ERROR_NONE && append->partition->role == PARTITION_LEADER) {
        /* These records were committed before, so no end is told until they count again. */
        if (append->partition->is_restoring &&
            log_epoch_latest(append->partition->log) < append->leader_epoch)
            append->partition->epoch_start = log_end_offset(append->partition->log);
        partition_tell(append->partition, PARTITION_NEWS_END);
        partition_commit(append->partition);
    }
    replica_append_go_on(append, error);
}

static void replica_append_begin(struct task *task);

static void replica_append_opened(struct log_lookup *lookup)
{
    replica_append_begin(&container_of(lookup, struct partition_replica_append, lookup)->task);
}

static void replica_append_restarted(struct partition_truncation *truncation)
{
    struct partition_replica_append *append = truncation->context;
    enum error error = truncation->error;
    memory_free(truncation);
    if (error == ERROR_NONE)
        replica_append_begin(&append->task);
    else
        replica_append_go_on(append, error);
}

static void replica_append_restart(struct partition_replica_append *append)
{
    struct partition_truncation *truncation = memory_new(sizeof *truncation);
    truncation->done = replica_append_restarted;
    truncation->context = append;
    truncation_restart(append->partition, append->leader_epoch,
                       append->batches->facts[0].header.base_offset, truncation);
}

static void replica_append_judged(struct partition_replica_append *append, enum error error)
{
    if (error == ERROR_NONE)
        executor_post(append->partition->table->options.executor, &append->task);
    else
        replica_append_go_on(append, error);
}

static void replica_append_begin(struct task *task)
{
    struct partition_replica_append *append =
        container_of(task, struct partition_replica_append, task);
    struct partition *partition = append->partition;
    if (queue_is_busy(partition)) { /* With a loan, or a write of a role that is over. */
        queue_behind(partition, task);
        return;
    }
    enum error error = replica_follows(partition, append->leader_epoch);
    bool any = append->batches->count > 0; /* Else there may be no log, and none is made. */
    if (error == ERROR_NONE && any && partition->table->full)
        error = ERROR_DISK_FULL;
    if (error == ERROR_NONE && any)
        error = partition_need_log(partition, &append->lookup);
    if (log_lookup_wait(&append->lookup, partition->table->options.executor, replica_append_opened))
        return;
    if (error == ERROR_NONE && any && starts_inside(partition, &append->batches->facts[0].header)) {
        replica_append_restart(append);
        return;
    }
    if (error == ERROR_NONE && any)
        error = purge_admit(append, replica_append_judged);
    if (error != ERROR_PENDING)
        replica_append_go_on(append, error);
}

void partition_append_replica(struct partition *partition, int32_t leader_epoch,
                              const struct partition_batches *batches,
                              struct partition_replica_append *append)
{
    list_init(&append->task.link);
    append->task.run = replica_append_begin;
    append->partition = partition_ref(partition);
    append->leader_epoch = leader_epoch;
    append->batches = batches;
    append->next = 0;
    append->lookup = (struct log_lookup){0};
    replica_append_begin(&append->task);
}

static bool end_is_known(const struct partition *partition)
{
    return partition->log != NULL ||
           (partition->lent.log != NULL && !partition->lent.loan->kind->cuts);
}

enum error partition_replica_high_watermark(struct partition *partition, int32_t leader_epoch,
                                            int64_t high_watermark, int64_t start_offset)
{
    enum error error = replica_follows(partition, leader_epoch);
    if (error == ERROR_NONE)
        partition->agreed_epoch = leader_epoch;
    if (error != ERROR_NONE || !end_is_known(partition))
        return error;
    sharing_note_leader(partition);
    int64_t end = loan_position(partition).end_offset;
    if (high_watermark > end)
        high_watermark = end;
    bool moved = high_watermark > partition->high_watermark;
    if (moved)
        partition->high_watermark = high_watermark;
    if (start_offset > partition->high_watermark)
        start_offset = partition->high_watermark;
    if (start_offset > partition->leader_start)
        partition->leader_start = start_offset;
    partition_advance(partition);
    if (moved)
        partition_wake_waits(partition);
    partition_check(partition);
    return error;
}

enum error partition_position(struct partition *partition, struct partition_position *ret_position)
{
    if (partition_log_is_stopped(partition) ||
        (!condition_votes(partition) && !partition_is_damaged(partition)))
        return ERROR_STORAGE; /* No vote of it counts any more. */
    if (partition->table->full)
        return ERROR_DISK_FULL; /* What it would be sent it could not store. */
    if (!partition_has_log(partition)) {
        *ret_position = (struct partition_position){.last_epoch = -1};
        return ERROR_NONE;
    }
    enum error error =
        end_is_known(partition) ? rewinds_check(partition) : partition_open(partition);
    if (error == ERROR_NONE && !condition_votes(partition))
        error = ERROR_STORAGE; /* The same. */
    if (error != ERROR_NONE)
        return error;
    *ret_position = loan_position(partition);
    ret_position->awaited = !list_empty(&partition->waits);
    return ERROR_NONE;
}
