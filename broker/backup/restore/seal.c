/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a copy: the batches that a restore makes itself, the log start, and the wait until
 * all of that would survive this node. */
#include "backup/restore/state.h"
#include "catalog/survivors.h"
#include "partition/mirrored.h"
#include "partition/sealing.h"
#include "record/build.h"

#include <stdio.h>

enum { RESTORES_MAX = INT32_MAX / SURVIVORS_EPOCH_GAP, PROPOSALS_MAX = 256 };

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
    struct buffer *made = NULL;
    enum error error = sealing_gap_make(end_offset, to_offset, leader_epoch, &made);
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
    /* A mirror's next offsets, and its open transactions, belong to its source. */
    if (partition_is_mirrored(copy->partition)) {
        copy_move(copy, COPY_COMMITTING);
        return;
    }
    if (end == copy->row.end_offset && entry->has_schemas && !is_for_reading) {
        id_gap_append(copy, end);
        return;
    }
    int64_t now_ms = executor_wall_clock_ms(copy->restorer->broker->executor);
    struct marking marking = {
        .markers = {.offset = end, .leader_epoch = copy->leader_epoch, .wall_clock_ms = now_ms},
        .forgets = entry->is_by_reference && !is_for_reading && entry->hides_producers};
    struct sealing_markers *markers = &marking.markers;
    if (end > 0)
        markers->error = partition_log(copy->partition, &log);
    if (end > 0 && markers->error == ERROR_NONE && !copy->keeps_transactions) {
        log_producer_expire(log, now_ms);
        log_producer_each(log, marker_add, &marking);
    }
    if (markers->count > 0 || markers->error != ERROR_NONE)
        made_append(copy, markers->batches, markers->error);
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

/* False: the copy waits, or has failed. */
static bool is_committed(struct copy *copy, int64_t end_offset)
{
    int64_t start_offset = copy->row.start_offset;
    bool is_durable;
    enum error error = partition_is_durable(copy->partition, end_offset, &is_durable);
    if (error == ERROR_NONE && !is_durable)
        error = partition_sync(copy->partition);
    if (error != ERROR_NONE && error != ERROR_PENDING) {
        copy_fail(copy, error, NULL);
        return false;
    }
    if (is_durable && start_offset > 0 && !copy->has_start) {
        copy->is_busy = true;
        copy->operation = COPY_WRITES;
        copy->deletion = (struct partition_deletion){.offset = start_offset, .done = start_moved};
        partition_restore_start(copy->partition, &copy->deletion);
        return false;
    }
    bool is_agreed = sealing_replicas_agree(copy->partition, start_offset, end_offset);
    if (!is_durable || !is_agreed)
        copy_wait(copy);
    return is_durable && is_agreed;
}

void seal_commit(struct copy *copy)
{
    struct partition_offsets offsets;
    if (copy_offsets(copy, &offsets) &&
        (offsets.log_end_offset == 0 || is_committed(copy, offsets.log_end_offset)) &&
        copy->restorer->marks_running < PROPOSALS_MAX)
        copy_propose(copy, NOTE_RESTORING, NULL);
}
