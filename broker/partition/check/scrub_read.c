/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a log again and checks its checksums. So rot is found while another replica is sound. */
#include "base/report.h"
#include "log/check/damage.h"
#include "log/lookup_await.h"
#include "partition/replica.h"

enum {
    SKIP_AFTER_MS = 3000,   /* The log's inspections have found nothing for so long. */
    LEAVE_AFTER_MS = 60000, /* The pass waits no longer for a log that it cannot read at all. */
};

struct reading {
    struct log_slice slice;
    int64_t next_offset;
};

/* The offset behind the whole batches, by their unchecked headers. */
static int64_t claimed_end(const uint8_t *bytes, size_t size)
{
    struct batch_header header;
    int64_t end = 0;
    for (size_t at = 0; batch_header_peek(bytes + at, size - at, &header) == ERROR_NONE &&
                        header.size <= size - at && header.base_offset >= end &&
                        header.base_offset < INT64_MAX - INT32_MAX;
         at += header.size)
        end = batch_last_offset(&header) + 1;
    return end;
}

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
    if (error == ERROR_NONE) {
        reading->next_offset = claimed_end(bytes, size);
        error = partition_batches_check(bytes, size, &codec, &batches);
    }
    if (error == ERROR_NONE && batches.count == 0)
        error = ERROR_CORRUPT_MESSAGE;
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

/* A read has failed, and the log knows of no damage there. If that lasts, the scrub goes on at
 * `next_offset`, or else with the next segment. */
static enum scrub_outcome failure_judge(struct scrub_task *task, struct partition *partition,
                                        enum error error, bool may_skip, int64_t next_offset)
{
    int64_t now_ms = scrub_clock_ms(partition->table);
    if (task->failing_since_ms == 0)
        task->failing_since_ms = now_ms;
    may_skip = may_skip && !error_is_shortage(error) && task->position < task->checked_offset;
    if (now_ms - task->failing_since_ms < (may_skip ? SKIP_AFTER_MS : LEAVE_AFTER_MS))
        return task->is_suspect || partition_is_damaged(partition) ? SCRUB_WAITS : SCRUB_RETRIES;
    if (may_skip || task->is_in_pass)
        partition_report(partition, REPORT_WARNING, "scrub_skipped",
                         "offset=%lld error=\"%s\" lost=nothing do=\"%s\"",
                         (long long)task->position, error_text(error),
                         error_is_shortage(error)
                             ? error_advice(error)
                             : "check the disk; if this repeats, have the replica copied anew");
    if (!may_skip)
        return SCRUB_WAITS;
    int64_t limit =
        task->checked_offset < task->end_offset ? task->checked_offset : task->end_offset;
    task->position = next_offset > task->position && next_offset < limit ? next_offset : limit;
    task->failing_since_ms = 0;
    task->is_suspect = true; /* The pass does not wait for a row of such places. */
    return SCRUB_GOES_ON;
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
        partition_unreadable_offset(partition) >= 0) {
        task->failing_since_ms = 0;
        return SCRUB_WAITS;
    }
    bool may_skip = !partition->inspecting && partition->log != NULL;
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
    if (error != ERROR_NONE &&
        (is_in_repair(partition) || partition->deleted || procedure_error(self) != ERROR_NONE))
        return SCRUB_WAITS;
    if (error != ERROR_NONE)
        return failure_judge(task, partition, error, may_skip, reading.next_offset);
    task->failing_since_ms = 0;
    task->is_suspect = false;
    if (size == 0)
        return SCRUB_DONE;
    task->position = reading.next_offset;
    /* An empty last segment has files to check too. */
    return task->position >= task->end_offset && task->position < task->checked_offset
               ? SCRUB_DONE
               : SCRUB_GOES_ON;
}
