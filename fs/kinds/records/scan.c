/* SPDX-License-Identifier: Apache-2.0 */
/* The loop of a scan: reads inside the monitor, and walks in short steps outside it. */
#include "fs/kinds/records/scan.h"

#include "base/assertion.h"
#include "base/polite.h"
#include "fs/kinds/records/reason.h"

#include <stdio.h>

enum {
    STEP_BYTES = 4 << 20, /* Then other work gets the thread. */
    OFFER_RECORDS = 64,
    STALLS_MAX = 16,
    LAG_RETRY_MS = 20,
};

static void read_start(struct scan *scan);

static struct executor *executor_of(const struct scan *scan)
{
    return tree_executor(scan->source->tree);
}

static void walk_drop(struct scan *scan)
{
    if (scan->has_walk)
        record_walk_done(&scan->walk);
    scan->has_walk = false;
}

static void window_drop(struct scan *scan)
{
    walk_drop(scan);
    batch_window_close(&scan->window);
    scan->has_window = false;
}

/* ---- the end ---- */

static void end_tell(struct task *task)
{
    struct scan *scan = container_of(task, struct scan, task);
    struct tree *tree = scan->source->tree;
    scan->is_running = false;
    scan->done(scan);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

static void scan_end(struct scan *scan, enum error error)
{
    source_read_end(&scan->read);
    scan->read.repeats_until_ms = 0; /* The next run waits for another replica anew. */
    if (error != ERROR_PENDING)
        window_drop(scan);
    scan->error = error;
    scan->paused_offset = scan->offset;
    scan->step = SCAN_ENDING;
    scan->task.run = end_tell;
    executor_post(executor_of(scan), &scan->task);
}

static void scan_fail(struct scan *scan, enum error error)
{
    const struct source *source = scan->source;
    char out[REASON_BYTES];
    const char *reason = NULL;
    if (client_error_is_damage(error))
        reason = reason_of_damage(source->tree, &source->topic_id, &scan->read.damage, out);
    if (reason == NULL)
        reason = reason_of_read(source->tree, source->inode, source->index, error, out);
    (void)snprintf(scan->reason, sizeof scan->reason, "%s", reason == NULL ? "" : reason);
    scan_end(scan, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

static void scan_lose(struct scan *scan, bool is_cut, int64_t offset)
{
    scan->loss = is_cut ? SCAN_CUT : SCAN_REMOVED;
    (void)snprintf(scan->reason, sizeof scan->reason, "%s/%d: %s offset %lld during the read",
                   topic_around(scan->source->inode)->name, scan->source->index,
                   is_cut ? "the log was cut at or before" : "retention or a deletion removed",
                   (long long)offset);
    scan_end(scan, ERROR_STALE);
}

/* ---- walking, on a pool thread ---- */

static void offset_reach(struct scan *scan, int64_t offset)
{
    if (offset > scan->offset)
        scan->offset = offset < scan->limit_offset ? offset : scan->limit_offset;
}

static enum error batch_begin(struct scan *scan, size_t *bytes)
{
    struct batch_header header;
    enum error error = batch_window_next(&scan->window, &scan->source->tree->blocks,
                                         scan->class != WORK_REQUEST, &header);
    scan->is_cold = error == ERROR_PENDING;
    if (scan->is_cold)
        return ERROR_NONE;
    if (error == ERROR_NOT_FOUND) {
        offset_reach(scan, scan->window.end_offset); /* A response may end with aborted batches. */
        window_drop(scan);
        return ERROR_NONE;
    }
    if (error != ERROR_NONE)
        return error;
    *bytes += header.size;
    scan->has_transactions |= batch_is_transactional(&header);
    scan->batch_end = batch_last_offset(&header) + 1;
    if (batch_is_control(&header) || scan->batch_end <= scan->offset) {
        offset_reach(scan, scan->batch_end);
        return ERROR_NONE;
    }
    scan->has_walk = true;
    return record_walk_init(&scan->walk, &header, &scan->codecs, CODEC_DECOMPRESSED_BYTES_MAX);
}

static enum error batch_walk(struct scan *scan, size_t *bytes)
{
    struct record record;
    struct record_walk *walk = &scan->walk;
    if (walk->held != NULL)
        *bytes += (size_t)(walk->end - walk->next);
    for (const uint8_t *at = walk->next; record_walk_next(walk, &record); at = walk->next) {
        if (record.offset >= scan->limit_offset)
            break;
        if (record.offset < scan->offset)
            continue;
        scan->offset = record.offset;
        enum error error = scan->record(scan, &record);
        if (error != ERROR_NONE) {
            walk->next = at;
            walk->left++;
            scan->is_refused = true;
            return error;
        }
        scan->offset++;
        if (walk->left % OFFER_RECORDS == 0)
            polite_offer();
    }
    if (walk->error != ERROR_NONE)
        return walk->error;
    offset_reach(scan, scan->batch_end);
    walk_drop(scan);
    return ERROR_NONE;
}

static void walk_run(struct work *work)
{
    struct scan *scan = container_of(work, struct scan, work);
    size_t bytes = 0;
    while (scan->error == ERROR_NONE && scan->has_window && scan->offset < scan->limit_offset &&
           bytes < STEP_BYTES && !scan->is_stopped && !scan->is_cold)
        scan->error = scan->has_walk ? batch_walk(scan, &bytes) : batch_begin(scan, &bytes);
}

/* ---- reading ---- */

static void walk_start(struct scan *scan)
{
    scan->step = SCAN_WALKING;
    scan->class = !scan->is_brief ? WORK_UPKEEP : scan->is_cold ? WORK_COLD : WORK_REQUEST;
    scan->is_cold = false;
    executor_work_as(executor_of(scan), scan->class, &scan->work);
}

static void walk_failed(struct scan *scan)
{
    source_read_blame(&scan->read, scan->offset);
    if (!source_read_repeats(&scan->read, scan->error)) {
        scan_fail(scan, scan->error);
        return;
    }
    window_drop(scan);
    scan->error = ERROR_NONE;
    read_start(scan);
}

static void walk_done(struct work *work)
{
    struct scan *scan = container_of(work, struct scan, work);
    source_read_end(&scan->read);
    if (scan->error == ERROR_NONE && !scan->has_window) {
        scan->stalls = scan->offset > scan->read_offset ? 0 : scan->stalls + 1;
        if (scan->stalls > 0 && (scan->stalls > STALLS_MAX || !source_read_widen(&scan->read)))
            scan->error = ERROR_CORRUPT_MESSAGE;
    }
    if (scan->is_stopped || scan->source->tree->closing) {
        scan_end(scan, ERROR_INTERRUPTED);
    } else if (scan->is_refused || scan->offset >= scan->limit_offset) {
        scan_end(scan, scan->error);
    } else if (scan->error != ERROR_NONE) {
        walk_failed(scan);
    } else if (scan->has_window) {
        walk_start(scan);
    } else {
        read_start(scan);
    }
}

/* A follower or a new leader may not know yet that the records up to the limit are committed. */
static bool source_reaches(const struct scan *scan)
{
    struct source_extent extent = source_extent(scan->source);
    return extent.state == EXTENT_KNOWN && extent.offsets.last_stable_offset >= scan->limit_offset;
}

static void lag_found(struct source_find *find)
{
    struct scan *scan = container_of(find, struct scan, find);
    if (find->error == ERROR_NONE)
        read_start(scan);
    else
        scan_fail(scan, find->error);
}

static void lag_over(struct timer *timer)
{
    struct scan *scan = container_of(timer, struct scan, timer);
    scan->find = (struct source_find){.source = scan->source,
                                      .timeout_ms = scan->source->tree->options.write_timeout_ms,
                                      .done = lag_found};
    source_find_start(&scan->find);
}

static void lag_wait(struct scan *scan)
{
    int64_t now_ms = executor_monotonic_ms(executor_of(scan));
    bool is_first = scan->lag_until_ms == 0;
    window_drop(scan);
    source_read_end(&scan->read);
    if (is_first)
        scan->lag_until_ms = now_ms + scan->source->tree->options.write_timeout_ms;
    scan->timer.fire = lag_over;
    if (now_ms < scan->lag_until_ms)
        executor_timer_start(executor_of(scan), &scan->timer, is_first ? 1 : LAG_RETRY_MS);
    else
        scan_fail(scan, ERROR_REQUEST_TIMED_OUT);
}

static void read_failed(struct scan *scan)
{
    const struct source_read *read = &scan->read;
    if (read->cut_offset >= 0 || read->error == ERROR_OFFSET_OUT_OF_RANGE) {
        scan_lose(scan, true, read->cut_offset >= 0 ? read->cut_offset : scan->offset);
    } else if (read->error != ERROR_STALE && read->miss.code != ERROR_NONE) {
        (void)snprintf(scan->reason, sizeof scan->reason, "%s", read->miss.where);
        scan_end(scan, ERROR_STORAGE);
    } else {
        scan_fail(scan, read->error == ERROR_PENDING ? ERROR_REQUEST_TIMED_OUT : read->error);
    }
}

static void read_done(struct source_read *read)
{
    struct scan *scan = container_of(read, struct scan, read);
    if (read->error != ERROR_NONE) {
        read_failed(scan);
        return;
    }
    batch_window_take(&scan->window, &read->batches.window);
    if (scan->offset >= scan->limit_offset) {
        scan_end(scan, ERROR_NONE); /* The read has only checked the place. */
    } else if (read->has_skipped ||
               scan->offset < source_extent(scan->source).offsets.log_start_offset) {
        scan_lose(scan, false, scan->offset);
    } else if (!scan->had_reached || !source_reaches(scan)) {
        lag_wait(scan);
    } else if (scan->window.slice.size == 0) {
        scan->offset = scan->limit_offset; /* Only markers and aborted records were left. */
        scan_end(scan, ERROR_NONE);
    } else {
        scan->has_window = true;
        scan->lag_until_ms = 0;
        walk_start(scan);
    }
}

static void read_start(struct scan *scan)
{
    struct source *source = scan->source;
    if (source->tree->closing) {
        scan_end(scan, ERROR_INTERRUPTED);
        return;
    }
    (void)source_bind(source, source->tree, source->inode, source->index);
    /* A mirror that was rewound may have other records under the same offsets and epochs. */
    if (source_cursor_is_set_back(&scan->cursor)) {
        scan_lose(scan, true, scan->offset);
        return;
    }
    scan->step = SCAN_WAITING;
    scan->had_reached = source_reaches(scan);
    scan->read_offset = scan->offset;
    scan->read.cursor = &scan->cursor;
    scan->read.at = source_point_at(source, scan->offset);
    scan->read.wanted_bytes = scan->is_brief ? 0 : STEP_BYTES;
    scan->read.limit_offset = scan->limit_offset;
    scan->read.caller = scan->caller;
    scan->read.end = END_OF_NOW;
    scan->read.done = read_done;
    source_read_start(&scan->read);
}

/* ---- life ---- */

void scan_start(struct scan *scan)
{
    struct tree *tree = scan->source->tree;
    ASSERT(!scan->is_running);
    if (scan->cursor.source == NULL) {
        source_cursor_open(&scan->cursor, scan->source, false);
        scan->cursor.place = &scan->place;
        codec_context_init(&scan->codecs);
    }
    ASSERT(scan->cursor.source == scan->source);
    if (scan->offset != scan->paused_offset)
        window_drop(scan);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    scan->is_running = true;
    scan->is_stopped = scan->is_refused = false;
    scan->error = ERROR_NONE;
    scan->loss = SCAN_WHOLE;
    scan->reason[0] = '\0';
    scan->lag_until_ms = scan->stalls = 0;
    scan->work = (struct work){.run = walk_run, .done = walk_done};
    if (tree->options.read_uncommitted && !scan->takes_uncommitted) {
        (void)snprintf(scan->reason, sizeof scan->reason, SCAN_UNCOMMITTED_REASON);
        scan_end(scan, ERROR_NOT_PERMITTED);
    } else if (scan->has_window) {
        walk_start(scan);
    } else if (scan->offset < scan->limit_offset || source_cursor_is_due(&scan->cursor)) {
        read_start(scan);
    } else {
        scan_end(scan, ERROR_NONE);
    }
}

void scan_stop(struct scan *scan)
{
    scan->is_stopped = true;
    if (!scan->is_running || scan->step != SCAN_WAITING)
        return;
    executor_timer_stop(executor_of(scan), &scan->timer);
    source_find_stop(&scan->find);
    scan_end(scan, ERROR_INTERRUPTED);
}

void scan_close(struct scan *scan)
{
    ASSERT(!scan->is_running);
    if (scan->cursor.source == NULL)
        return;
    window_drop(scan);
    batch_window_done(&scan->window, &scan->cursor.source->tree->blocks);
    codec_context_done(&scan->codecs);
    source_cursor_close(&scan->cursor);
    scan->cursor.source = NULL;
    scan->read = (struct source_read){0};
}

static void awaited_ended(struct scan *scan)
{
    procedure_resume(scan->waiter);
}

static void awaited_cancel(void *operation)
{
    struct scan *scan = operation;
    scan_stop(scan);
    source_close(scan->source);
}

enum error scan_await(struct procedure *self, struct scan *scan)
{
    if (procedure_error(self) == ERROR_NONE) {
        scan->waiter = self;
        scan->done = awaited_ended;
        scan_start(scan);
        (void)operation_await(self, awaited_cancel, scan);
        scan_close(scan);
    }
    if (scan->error == ERROR_NONE)
        scan->error = procedure_error(self);
    return scan->error;
}

bool scan_place_is_due(struct source *source, struct client_place place)
{
    return source_cursor_is_due(&(struct source_cursor){.source = source, .place = &place});
}
