/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one window after another. */
#include "fs/kinds/records/sample.h"

#include "fs/kinds/records/reason.h"
#include "fs/sources/find_await.h"

#include <stdio.h>

enum { RETRY_MS = 50 };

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

/* False: the sample has failed. */
static bool ends_find_await(struct procedure *self, struct sample *sample, struct source *source,
                            struct awaited_find *ends)
{
    char out[REASON_BYTES];
    struct tree *tree = sample->tree;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE) {
        if (tree->closing) {
            sample_fail(sample, ERROR_INTERRUPTED, NULL);
            return false;
        }
        ends->find =
            (struct source_find){.source = source_bind(source, tree, sample->inode, sample->index),
                                 .timeout_ms = tree->options.answer_timeout_ms};
        error = source_find_await(self, ends);
        if (error == ERROR_NONE && ends->extent.error != ERROR_PENDING)
            error = ends->extent.error;
        if (error != ERROR_NONE)
            break;
        if ((ends->extent.state == EXTENT_KNOWN || ends->extent.state == EXTENT_UNUSED) &&
            source_is_settled(source))
            return true;
        error = has_time(sample) ? pause_await(self, RETRY_MS) : ERROR_LEADER_NOT_AVAILABLE;
    }
    sample_fail(sample, error,
                ends->find.miss.code != ERROR_NONE
                    ? ends->find.miss.where
                    : reason_of_read(tree, sample->inode, sample->index, error, out));
    return false;
}

/* A later window is placed by the number of records that the one before it held. */
static int64_t window_start(uint32_t window, const struct source_extent *extent, int64_t width)
{
    int64_t start = extent->offsets.log_start_offset, end = extent->end_offset;
    int64_t offset = window == 0   ? start
                     : window == 1 ? start + (end - start - width) / 2
                                   : end - width;
    return offset > start ? offset : start;
}

static void windows_await(struct procedure *self, struct sample *sample, struct source *source)
{
    struct awaited_find ends;
    struct scan *scan = &sample->scan;
    int64_t next_offset = 0, width = 0;
    deadline_set(sample);
    for (uint32_t window = 0;
         window < SAMPLE_WINDOWS && ends_find_await(self, sample, source, &ends);) {
        int64_t offset = window_start(window, &ends.extent, width), end = ends.extent.end_offset;
        offset = offset > next_offset ? offset : next_offset;
        *scan = (struct scan){.source = source,
                              .offset = offset,
                              .limit_offset = end > offset ? end : offset,
                              .is_brief = !sample->is_whole,
                              .takes_uncommitted = sample->takes_uncommitted,
                              .record = record_take};
        enum error error = scan_await(self, scan);
        if (sample->is_whole && scan->offset > next_offset) /* A long log may take its time. */
            deadline_set(sample);
        next_offset = scan->offset;
        if (error == ERROR_NONE || error == ERROR_PENDING) {
            window = error == ERROR_NONE ? SAMPLE_WINDOWS : window + 1;
            width = sample->taken_records;
            sample->records_read += sample->taken_records;
            sample->taken_bytes = sample->taken_records = 0;
        } else if (scan->loss == SCAN_WHOLE ||
                   !has_time(sample)) { /* Else retention came between. */
            sample_fail(sample, error, scan->reason);
            return;
        }
    }
}

/* ---- the partitions ---- */

/* Takes every nth partition first, and then those between them. */
static int32_t partition_after(const struct sample *sample)
{
    uint32_t stride = (sample->partition_count - 1) / sample->partitions_max + 1;
    uint32_t index = (uint32_t)sample->index + stride;
    return (int32_t)(index < sample->partition_count ? index : index % stride + 1);
}

enum error sample_await(struct procedure *self, struct sample *sample, struct tree *tree,
                        struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    sample->tree = tree;
    sample->inode = inode;
    if (topic == NULL)
        sample_fail(sample, ERROR_STALE, "the topic is deleted");
    else
        sample->partition_count = topic->partition_count;
    if (sample->is_whole)
        sample->partitions_max = sample->partition_count;
    for (uint32_t visits = 0; sample->error == ERROR_NONE && visits < sample->partition_count &&
                              sample->partitions_read < sample->partitions_max;
         visits++) {
        struct source source = {.tree = NULL};
        uint64_t records_before = sample->records_read;
        sample->index = visits == 0 ? 0 : partition_after(sample);
        windows_await(self, sample, &source);
        source_close(&source);
        sample->partitions_read += sample->records_read > records_before;
    }
    if (procedure_error(self) != ERROR_NONE)
        sample_fail(sample, procedure_error(self), NULL);
    return sample->error;
}

/* ---- for a caller that is no procedure ---- */

static void sample_run(struct procedure *self)
{
    struct sample *sample = container_of(self, struct sample, procedure);
    (void)sample_await(self, sample, sample->tree, sample->inode);
}

static void sample_ended(struct procedure *procedure)
{
    struct sample *sample = container_of(procedure, struct sample, procedure);
    struct tree *tree = sample->tree;
    inode_unref(&tree->inodes, sample->inode, 1);
    sample->done(sample);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

void sample_start(struct sample *sample, struct tree *tree, struct inode *inode)
{
    sample->tree = tree;
    sample->inode = inode_ref(inode);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    procedure_start(&sample->procedure, tree_executor(tree), sample_run, sample_ended);
}

void sample_stop(struct sample *sample)
{
    procedure_cancel(&sample->procedure);
}
