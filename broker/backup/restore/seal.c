/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a copy: the batches that a restore makes itself, the log start, and the wait until
 * all of that would survive this node. */
#include "backup/restore/state.h"
#include "base/assertion.h"
#include "catalog/survivors.h"
#include "record/build.h"

#include <stdio.h>

enum {
    GAP_MAX = 1 << 30,
    MARKERS_MAX = 1024,
    MARKER_BYTES_MAX = 96,
    RESTORES_MAX = INT32_MAX / SURVIVORS_EPOCH_GAP,
    PROPOSALS_MAX = 256
};

/* Takes `made`, which is NULL after an error. */
static void made_append(struct copy *copy, struct buffer *made, enum error error)
{
    if (error == ERROR_NONE)
        error = partition_batches_check(made->data, made->size, NULL, &copy->batches);
    if (error != ERROR_NONE) {
        buffer_unref(made);
        copy_fail(copy, error, NULL);
        return;
    }
    copy->made = made;
    copy_append(copy);
}

/* Recovery would take missing offsets for a torn write, unless the topic is compacted. */
void seal_gap(struct copy *copy, int64_t end_offset, int64_t to_offset, int32_t leader_epoch)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *made = NULL;
    if (end_offset > 0 && to_offset - end_offset > GAP_MAX)
        to_offset = end_offset + GAP_MAX; /* The next step goes on. */
    options.base_offset = to_offset - end_offset > GAP_MAX ? to_offset - GAP_MAX : end_offset;
    options.last_offset_delta = (int32_t)(to_offset - 1 - options.base_offset);
    options.leader_epoch = leader_epoch;
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_finish(&builder, NULL, &made);
    batch_builder_done(&builder);
    made_append(copy, made, error);
}

/* The lost cluster may have given schema ids after the checkpoint. The registry skips them when it
 * reads this record; other registries take it for a NOOP. The blanks, one more with each restore,
 * make a key that compaction keeps. */
static void id_gap_append(struct copy *copy, int64_t end_offset)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *made = NULL;
    char key[RESTORES_MAX + 40], value[56];
    (void)snprintf(
        value, sizeof value, "{\"idGap\":%d,\"leaderEpoch\":%d}",
        survivors_schema_id_gap(executor_wall_clock_ms(copy->restorer->broker->executor)),
        copy->leader_epoch);
    (void)snprintf(key, sizeof key, "{\"keytype\":\"NOOP\",\"magic\":0 %*s}",
                   (int)((uint32_t)copy->leader_epoch / SURVIVORS_EPOCH_GAP % RESTORES_MAX), "");
    options.base_offset = end_offset;
    options.leader_epoch = copy->leader_epoch;
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_append_next(
        &builder, executor_wall_clock_ms(copy->restorer->broker->executor), slice_of(key),
        slice_of(value));
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, NULL, &made);
    batch_builder_done(&builder);
    made_append(copy, made, error);
}

struct marking {
    struct copy *copy;
    bool forgets;
    int64_t offset;
    uint32_t count;
    struct buffer *made;
    enum error error;
};

/* Aborts an open transaction. Pieces that are taken by reference cannot be rewritten to hide their
 * producers. A marker without an epoch then makes every replica forget the producer's sequence. */
static void marker_add(void *context, const struct log_producer *producer)
{
    struct marking *marking = context;
    bool is_open = producer->current_transaction_start_offset >= 0;
    bool is_forgotten = marking->forgets && producer->producer_epoch != PRODUCER_EPOCH_NONE &&
                        (producer->producer_id & RESTORE_PRODUCER_BIT) == 0;
    if ((!is_open && !is_forgotten) || marking->count == MARKERS_MAX ||
        marking->error != ERROR_NONE)
        return;
    struct transaction_marker abort = {
        .producer_id = producer->producer_id,
        .producer_epoch =
            (int16_t)(marking->forgets ? PRODUCER_EPOCH_NONE : producer->producer_epoch),
        .timestamp = executor_wall_clock_ms(marking->copy->restorer->broker->executor)};
    struct buffer *batch = NULL;
    if (marking->made == NULL)
        marking->made = buffer_new((size_t)MARKERS_MAX * MARKER_BYTES_MAX);
    marking->error =
        marking->made == NULL ? ERROR_OUT_OF_MEMORY : batch_build_marker(&abort, &batch);
    if (marking->error != ERROR_NONE)
        return;
    ASSERT(batch->size <= MARKER_BYTES_MAX);
    batch_set_base_offset(batch->data, marking->offset + marking->count++);
    batch_set_leader_epoch(batch->data, marking->copy->leader_epoch);
    memcpy(marking->made->data + marking->made->size, batch->data, batch->size);
    marking->made->size += batch->size;
    buffer_unref(batch);
}

void seal_step(struct copy *copy)
{
    const struct restore_entry *entry = copy->entry;
    unsigned flags = copy->restorer->job.flags;
    bool is_for_reading = (flags & RESTORE_BY_REFERENCE) != 0;
    struct partition_offsets offsets;
    struct log *log;
    if (!copy_offsets(copy, &offsets))
        return;
    int64_t end = offsets.log_end_offset;
    if (end < copy->row.end_offset) {
        seal_gap(copy, end, copy->row.end_offset,
                 copy->row.last_epoch < 0 ? copy->leader_epoch : copy->row.last_epoch);
        return;
    }
    if (end == copy->row.end_offset && entry->has_schemas && !is_for_reading) {
        id_gap_append(copy, end);
        return;
    }
    struct marking marking = {.copy = copy,
                              .forgets = entry->is_by_reference && !is_for_reading &&
                                         (flags & RESTORE_HIDES_PRODUCERS) != 0,
                              .offset = end};
    if (end > 0)
        marking.error = partition_log(copy->partition, &log);
    if (end > 0 && marking.error == ERROR_NONE && !copy->keeps_transactions) {
        log_producer_expire(log, executor_wall_clock_ms(copy->restorer->broker->executor));
        log_producer_each(log, marker_add, &marking);
    }
    if (marking.count > 0 || marking.error != ERROR_NONE)
        made_append(copy, marking.made, marking.error);
    else
        copy_move(copy, COPY_COMMITTING);
}

/* ---- committing ---- */

static void start_moved(struct partition_deletion *deletion)
{
    struct copy *copy = container_of(deletion, struct copy, deletion);
    copy->is_busy = false;
    copy->has_start = deletion->error == ERROR_NONE;
    if (deletion->error != ERROR_NONE)
        copy_fail(copy, deletion->error, NULL);
    copy_step(copy);
}

struct agreement {
    int64_t start_offset, end_offset;
    bool holds;
};

/* The high watermark says nothing of the log start, nor of adopted pieces. */
static void replica_compare(void *context, const struct partition_replica_view *replica)
{
    struct agreement *agreement = context;
    if (replica->in_isr && (replica->end_offset < agreement->end_offset ||
                            replica->log_start_offset < agreement->start_offset))
        agreement->holds = false;
}

/* False: the copy waits, or has failed. */
static bool is_committed(struct copy *copy, int64_t end_offset)
{
    struct agreement agreement = {copy->row.start_offset, end_offset, true};
    bool is_durable;
    enum error error = partition_is_durable(copy->partition, end_offset, &is_durable);
    if (error == ERROR_NONE && !is_durable)
        error = partition_sync(copy->partition);
    if (error != ERROR_NONE && error != ERROR_PENDING) {
        copy_fail(copy, error, NULL);
        return false;
    }
    if (is_durable && agreement.start_offset > 0 && !copy->has_start) {
        copy->is_busy = true;
        copy->operation = COPY_WRITES;
        copy->deletion =
            (struct partition_deletion){.offset = agreement.start_offset, .done = start_moved};
        partition_restore_start(copy->partition, &copy->deletion);
        return false;
    }
    partition_replica_each(copy->partition, replica_compare, &agreement);
    if (!is_durable || !agreement.holds)
        copy_wait(copy);
    return is_durable && agreement.holds;
}

void seal_commit(struct copy *copy)
{
    struct partition_offsets offsets;
    if (copy_offsets(copy, &offsets) &&
        (offsets.log_end_offset == 0 || is_committed(copy, offsets.log_end_offset)) &&
        copy->restorer->marks_running < PROPOSALS_MAX)
        copy_propose(copy, NOTE_RESTORING, NULL);
}
