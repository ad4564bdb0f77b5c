/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a copy: the batches that a restore makes itself, the log start, and the wait until
 * all of that would survive this node. */
#include "backup/restore/state.h"
#include "catalog/loss_notes.h"
#include "catalog/survivors.h"
#include "partition/mirrored.h"
#include "partition/sealing.h"
#include "record/build.h"

#include <stdio.h>

enum { RESTORES_MAX = INT32_MAX / SURVIVORS_EPOCH_GAP, PROPOSALS_MAX = 256 };

/* Takes `made`, which is NULL after an error. */
static enum error made_append_await(struct copy *copy, struct buffer *made, enum error error)
{
    struct partition_batches batches;
    if (error == ERROR_NONE)
        error = partition_batches_check(made->data, made->size, NULL, &batches);
    if (error == ERROR_NONE) {
        error = copy_append_await(copy, &batches);
        partition_batches_done(&batches);
    }
    buffer_unref(made);
    return error;
}

/* Recovery would take missing offsets for a torn write, unless the topic is compacted. */
enum error seal_gap_await(struct copy *copy, int64_t end_offset, int64_t to_offset,
                          int32_t leader_epoch)
{
    struct buffer *made = NULL;
    enum error error = sealing_gap_make(end_offset, to_offset, leader_epoch, &made);
    return made_append_await(copy, made, error);
}

/* The lost cluster may have given schema ids after the checkpoint. The registry skips them when it
 * reads this record; other registries take it for a NOOP. The blanks, one more with each restore,
 * make a key that compaction keeps. */
static enum error id_gap_append_await(struct copy *copy, int64_t end_offset)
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
    return made_append_await(copy, made, error);
}

struct marking {
    struct sealing_markers markers;
    bool forgets;
};

/* Aborts an open transaction. Pieces that are taken by reference cannot be rewritten to hide their
 * producers. A marker without an epoch then makes every replica forget the producer's sequence. */
static void marker_add(void *context, const struct log_producer *producer)
{
    struct marking *marking = context;
    bool is_open = producer->current_transaction_start_offset >= 0;
    bool is_forgotten = marking->forgets && producer->producer_epoch != PRODUCER_EPOCH_NONE &&
                        (producer->producer_id & RESTORE_PRODUCER_BIT) == 0;
    if (is_open || is_forgotten)
        sealing_marker_add(
            &marking->markers, producer->producer_id,
            (int16_t)(marking->forgets ? PRODUCER_EPOCH_NONE : producer->producer_epoch));
}

static struct sealing_markers markers_make(struct copy *copy, int64_t end_offset, bool forgets)
{
    int64_t now_ms = executor_wall_clock_ms(copy->restorer->broker->executor);
    struct marking marking = {.markers = {.offset = end_offset,
                                          .leader_epoch = copy->leader_epoch,
                                          .wall_clock_ms = now_ms},
                              .forgets = forgets};
    struct log *log;
    if (end_offset == 0)
        return marking.markers;
    marking.markers.error = partition_log(copy->partition, &log);
    if (marking.markers.error == ERROR_NONE && !copy->keeps_transactions) {
        log_producer_expire(log, executor_expiry_clock_ms(copy->restorer->broker->executor));
        log_producer_each(log, marker_add, &marking);
    }
    return marking.markers;
}

/* An earlier leader may have done a part of this, so the log decides what comes next. */
enum error seal_await(struct copy *copy)
{
    const struct restore_entry *entry = copy->entry;
    const struct checkpoint_row *row = &copy->row;
    bool is_for_reading = (copy->restorer->job.flags & RESTORE_BY_REFERENCE) != 0;
    bool forgets = entry->is_by_reference && !is_for_reading && entry->hides_producers;
    struct partition_offsets offsets;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && (error = copy_offsets_await(copy, &offsets)) == ERROR_NONE) {
        int64_t end = offsets.log_end_offset;
        if (end < row->end_offset) {
            error = seal_gap_await(copy, end, row->end_offset,
                                   row->last_epoch < 0 ? copy->leader_epoch : row->last_epoch);
        } else if (partition_is_mirrored(copy->partition)) {
            break; /* A mirror's next offsets, and its open transactions, belong to its source. */
        } else if (end == row->end_offset && entry->has_schemas && !is_for_reading) {
            error = id_gap_append_await(copy, end);
        } else {
            struct sealing_markers markers = markers_make(copy, end, forgets);
            if (markers.count == 0 && markers.error == ERROR_NONE)
                break;
            error = made_append_await(copy, markers.batches, markers.error);
        }
    }
    return error;
}

/* ---- committing ---- */

static void start_moved(struct partition_deletion *deletion)
{
    procedure_resume(&container_of(deletion, struct copy, deletion)->procedure);
}

static enum error start_move_await(struct copy *copy)
{
    copy->deletion =
        (struct partition_deletion){.offset = copy->row.start_offset, .done = start_moved};
    partition_restore_start(copy->partition, &copy->deletion);
    enum error error = operation_await(&copy->procedure, NULL, NULL);
    return error != ERROR_NONE ? error : copy->deletion.error;
}

enum error seal_commit_await(struct copy *copy)
{
    int64_t start = copy->row.start_offset;
    bool has_start = start <= 0;
    struct partition_offsets offsets;
    /* A note of progress may be under way, and each proposal names the old value. */
    enum error error = children_await(&copy->procedure);
    while (error == ERROR_NONE && (error = copy_offsets_await(copy, &offsets)) == ERROR_NONE) {
        int64_t end = offsets.log_end_offset;
        bool is_durable = false;
        if (end > 0)
            error = partition_is_durable(copy->partition, end, &is_durable);
        if (end > 0 && error == ERROR_NONE && !is_durable)
            error = partition_sync(copy->partition);
        if (error != ERROR_NONE && error != ERROR_PENDING)
            break;
        if (is_durable && !has_start) {
            error = start_move_await(copy);
            has_start = true;
            continue;
        }
        bool is_committed = is_durable && sealing_replicas_agree(copy->partition, start, end);
        const char *next_note = copy_skipped_note(copy) != NULL ? NOTE_SKIPPED : NOTE_RESTORING;
        if ((end == 0 || is_committed) && copy->restorer->marks_running < PROPOSALS_MAX)
            error = copy_note_await(copy, next_note, NULL);
        else
            error = copy_change_await(copy);
    }
    return error;
}
