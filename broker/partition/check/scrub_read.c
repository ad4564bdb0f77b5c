/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a log again and checks its checksums. So rot is found while another replica is sound. */
#include "log/check/damage.h"
#include "log/lookup_await.h"
#include "partition/replica.h"

struct reading {
    struct log_slice slice;
    int64_t next_offset;
};

/* On the pool. */
static enum error slice_check(void *context)
{
    struct reading *reading = context;
    struct partition_batches batches = {0};
    struct codec_context codec;
    size_t size = 0;
    uint8_t *bytes = memory_allocate_raw(reading->slice.size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    codec_context_init(&codec);
    enum error error = storage_read(reading->slice.file, reading->slice.position, bytes,
                                    reading->slice.size, &size);
    if (error == ERROR_NONE)
        error = partition_batches_check(bytes, size, &codec, &batches);
    if (error == ERROR_NONE && batches.count == 0)
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE)
        reading->next_offset = batch_last_offset(&batches.facts[batches.count - 1].header) + 1;
    partition_batches_done(&batches);
    codec_context_done(&codec);
    memory_free(bytes);
    return error;
}

/* The slice stays empty at the task's end. */
static enum error slice_find(struct scrub_task *task, struct partition *partition,
                             struct log_lookup *lookup, struct log_slice *ret_slice)
{
    enum error error = partition_need_log(partition, lookup);
    if (error != ERROR_NONE)
        return error;
    struct log *log = partition->log;
    if (task->position < log_local_start(log))
        task->position = log_local_start(log);
    for (struct log_damage hole; (hole = log_damage_from(log, task->position)).offset >= 0 &&
                                 hole.offset <= task->position;)
        task->position = hole.end_offset;
    if (task->end_offset == 0 || task->end_offset > log_end_offset(log))
        task->end_offset = log_end_offset(log);
    if (task->position >= task->checked_offset) { /* The log tells its watcher what it finds. */
        int64_t next = -1;
        error = log_segment_check(log, task->position, LOG_CHECK_SUMS, lookup, &next);
        if (error == ERROR_PENDING || error_is_shortage(error))
            return error;
        task->checked_offset = next < 0 ? INT64_MAX : next;
    }
    if (task->position >= task->end_offset)
        return ERROR_NONE;
    /* slice_check checks the batches, and the sum above their headers, so the log need not. */
    error = log_slice_find(log, task->position, SCRUB_READ_BYTES, true, LOG_READ_END, lookup,
                           ret_slice);
    return partition_read_failed(partition, task->position, error);
}

/* Holes that no replica fills may stay for long, so the records around them are read. */
static bool is_in_repair(const struct partition *partition)
{
    return partition_is_damaged(partition) &&
           (partition->repair.stage != DAMAGE_MEASURED ||
            (partition->repair.is_replicated && !repair_is_incomplete(partition)));
}

enum scrub_outcome scrub_read_await(struct scrub_lane *lane, struct scrub_task *task,
                                    struct partition *partition)
{
    struct procedure *self = &lane->procedure;
    struct awaited_lookup awaited = {0};
    struct reading reading = {0};
    int64_t begun_ns = executor_monotonic_ns(self->executor);
    enum error error;
    if (!partition_has_log(partition))
        return SCRUB_DONE;
    /* Health names these already. The rest is read after the repair. */
    if (is_in_repair(partition) || partition->role == PARTITION_OFFLINE ||
        partition_unreadable_offset(partition) >= 0)
        return SCRUB_WAITS;
    do
        error = slice_find(task, partition, &awaited.lookup, &reading.slice);
    while (log_lookup_await(self, &awaited));
    size_t size = reading.slice.size;
    if (error == ERROR_NONE && size > 0) {
        error = work_result_await(self, WORK_UPKEEP, slice_check, &reading);
        if (error == ERROR_NONE && reading.next_offset <= task->position)
            error = ERROR_CORRUPT_MESSAGE;
        /* A truncation looks like rot from here, so the log reads the bytes once more. */
        if (error != ERROR_NONE && !error_is_shortage(error) && !partition->deleted &&
            !is_in_repair(partition))
            renewal_measure(partition, task->position);
    }
    log_slice_release(&reading.slice);
    lane->table->scrub.read_bytes += (int64_t)size;
    scrub_lane_spend(lane, (int64_t)size, begun_ns);
    if (error != ERROR_NONE)
        return partition_is_damaged(partition) ? SCRUB_WAITS : SCRUB_RETRIES;
    if (size == 0)
        return SCRUB_DONE;
    task->position = reading.next_offset;
    /* An empty last segment has files to check too. */
    return task->position >= task->end_offset && task->position < task->checked_offset
               ? SCRUB_DONE
               : SCRUB_GOES_ON;
}
