/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one window after another.
 *
 *   next partition --> find its ends --> scan a window --> `done`
 *         ^                  ^----------------|
 *         '-----------------------------------'  */
#include "fs/kinds/records/sample.h"

#include "fs/kinds/records/reason.h"

#include <stdio.h>

enum { RETRY_MS = 50 };

static void step_run(struct task *task);
static void find_start(struct sample *sample);

static void step_post(struct sample *sample)
{
    sample->step = SAMPLE_POSTED;
    sample->task.run = step_run;
    executor_post(tree_executor(sample->tree), &sample->task);
}

static void sample_fail(struct sample *sample, enum error error, const char *reason)
{
    if (sample->error != ERROR_NONE)
        return;
    sample->error = error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error;
    (void)snprintf(sample->reason, sizeof sample->reason, "%s partition %d: %.*s",
                   sample->is_whole ? "reading" : "sampling", sample->index, (int)REASON_BYTES - 2,
                   reason == NULL || reason[0] == '\0' ? error_text(error) : reason);
}

/* ---- a window ---- */

static enum error record_take(struct scan *scan, const struct record *record)
{
    struct sample *sample = container_of(scan, struct sample, scan);
    if (!sample->is_whole && (sample->taken_records == sample->window_records ||
                              sample->taken_bytes >= sample->window_bytes))
        return ERROR_PENDING;
    sample->taken_records++;
    sample->taken_bytes += record->key.size + record->value.size + record->headers.size;
    return sample->record(sample, record);
}

static bool has_time(const struct sample *sample)
{
    return executor_monotonic_ms(tree_executor(sample->tree)) < sample->deadline_ms;
}

static void deadline_set(struct sample *sample)
{
    sample->deadline_ms = executor_monotonic_ms(tree_executor(sample->tree)) +
                          sample->tree->options.answer_timeout_ms;
}

static void scanned(struct scan *scan)
{
    struct sample *sample = container_of(scan, struct sample, scan);
    if (sample->is_whole && scan->offset > sample->next_offset) /* A long log may take its time. */
        deadline_set(sample);
    sample->next_offset = scan->offset;
    if (scan->error == ERROR_NONE || scan->error == ERROR_PENDING) {
        sample->window = scan->error == ERROR_NONE ? SAMPLE_WINDOWS : sample->window + 1;
        sample->width = sample->taken_records;
        sample->records_read += sample->taken_records;
        sample->has_records |= sample->taken_records > 0;
        sample->taken_bytes = sample->taken_records = 0;
    } else if (scan->loss == SCAN_WHOLE || !has_time(sample)) { /* Else retention came between. */
        sample_fail(sample, scan->error, scan->reason);
    }
    scan_close(scan);
    step_post(sample);
}

/* The last window is placed by the number of records that the one before it held. */
static void window_scan(struct sample *sample, int64_t start, int64_t end)
{
    int64_t offset = sample->window == 0   ? start
                     : sample->window == 1 ? start + (end - start - sample->width) / 2
                                           : end - sample->width;
    if (offset < sample->next_offset)
        offset = sample->next_offset;
    if (offset < start)
        offset = start;
    sample->step = SAMPLE_SCANNING;
    sample->scan = (struct scan){.source = &sample->source,
                                 .offset = offset,
                                 .limit_offset = end > offset ? end : offset,
                                 .is_brief = !sample->is_whole,
                                 .takes_uncommitted = sample->takes_uncommitted,
                                 .record = record_take,
                                 .done = scanned};
    scan_start(&sample->scan);
}

static void found(struct source_find *find)
{
    char out[REASON_BYTES];
    struct sample *sample = container_of(find, struct sample, find);
    struct source_extent extent = source_extent(&sample->source);
    enum error error = find->error;
    if (error == ERROR_NONE && extent.error != ERROR_PENDING)
        error = extent.error;
    if (error == ERROR_NONE && (extent.state == EXTENT_KNOWN || extent.state == EXTENT_UNUSED) &&
        source_is_settled(&sample->source)) {
        window_scan(sample, extent.offsets.log_start_offset, extent.end_offset);
    } else if (error == ERROR_NONE && has_time(sample)) {
        executor_timer_start(tree_executor(sample->tree), &sample->timer, RETRY_MS);
    } else {
        error = error == ERROR_NONE ? ERROR_LEADER_NOT_AVAILABLE : error;
        sample_fail(sample, error,
                    find->miss.code != ERROR_NONE
                        ? find->miss.where
                        : reason_of_read(sample->tree, sample->inode, sample->index, error, out));
        step_post(sample);
    }
}

static void find_start(struct sample *sample)
{
    sample->step = SAMPLE_FINDING;
    sample->find = (struct source_find){
        .source = source_bind(&sample->source, sample->tree, sample->inode, sample->index),
        .timeout_ms = sample->tree->options.answer_timeout_ms,
        .done = found};
    source_find_start(&sample->find);
}

static void retry_due(struct timer *timer)
{
    find_start(container_of(timer, struct sample, timer));
}

/* ---- the partitions ---- */

/* Takes every nth partition first, and then those between them. False: the sample is complete. */
static bool partition_next(struct sample *sample)
{
    sample->partitions_read += sample->has_records;
    if (sample->visits == sample->partition_count ||
        sample->partitions_read == sample->partitions_max)
        return false;
    uint32_t stride = (sample->partition_count - 1) / sample->partitions_max + 1;
    uint32_t index = sample->visits++ == 0 ? 0 : (uint32_t)sample->index + stride;
    sample->index = (int32_t)(index < sample->partition_count ? index : index % stride + 1);
    source_close(&sample->source);
    memset(&sample->source, 0, sizeof sample->source);
    sample->has_records = false;
    sample->next_offset = sample->window = 0;
    deadline_set(sample);
    return true;
}

static void step_run(struct task *task)
{
    struct sample *sample = container_of(task, struct sample, task);
    struct tree *tree = sample->tree;
    if (tree->closing)
        sample_fail(sample, ERROR_INTERRUPTED, NULL);
    if (sample->error == ERROR_NONE &&
        (sample->window < SAMPLE_WINDOWS || partition_next(sample))) {
        find_start(sample);
        return;
    }
    source_close(&sample->source);
    inode_unref(&tree->inodes, sample->inode, 1);
    sample->step = SAMPLE_IDLE;
    sample->done(sample);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

void sample_start(struct sample *sample, struct tree *tree, struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    sample->tree = tree;
    sample->inode = inode_ref(inode);
    sample->timer.fire = retry_due;
    sample->window = SAMPLE_WINDOWS;
    if (topic == NULL)
        sample_fail(sample, ERROR_STALE, "the topic is deleted");
    else
        sample->partition_count = topic->partition_count;
    if (sample->is_whole)
        sample->partitions_max = sample->partition_count;
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    step_post(sample);
}

void sample_stop(struct sample *sample)
{
    if (sample->step == SAMPLE_IDLE)
        return;
    sample_fail(sample, ERROR_INTERRUPTED, NULL);
    if (sample->step == SAMPLE_FINDING) {
        executor_timer_stop(tree_executor(sample->tree), &sample->timer);
        source_find_stop(&sample->find);
        step_post(sample);
    } else if (sample->step == SAMPLE_SCANNING) {
        scan_stop(&sample->scan);
    }
    source_close(&sample->source); /* The node may close its partitions next. */
}
