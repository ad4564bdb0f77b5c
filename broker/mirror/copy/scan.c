/* SPDX-License-Identifier: Apache-2.0 */
/* The rounds of a scan. */
#include "mirror/copy/scan.h"

#include "base/assertion.h"

struct scan *scan_new(struct copying *copying, int64_t from, void (*done)(struct scan *scan))
{
    struct scan *scan = memory_new(sizeof *scan);
    *scan = (struct scan){.copying = copying, .done = done};
    scan_seek(scan, from);
    return scan;
}

void scan_free(struct scan *scan)
{
    if (scan == NULL)
        return;
    ASSERT(!scan->is_running);
    buffer_unref(scan->theirs);
    tally_free(scan->tally);
    memory_free(scan);
}

void scan_seek(struct scan *scan, int64_t offset)
{
    buffer_unref(scan->theirs);
    scan->theirs = NULL;
    scan->from = scan->position = scan->theirs_end = offset;
}

/* The answer's own bytes would hold up the puller. */
enum error scan_take(struct scan *scan, const struct partition_batches *batches, int64_t end)
{
    buffer_unref(scan->theirs);
    scan->theirs = NULL;
    if (batches == NULL) {
        scan->theirs_end = end;
        return ERROR_NONE;
    }
    scan->theirs = buffer_new(batches->size);
    if (scan->theirs == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < batches->count; i++) {
        const struct batch_header *header = &batches->facts[i].header;
        memcpy(scan->theirs->data + scan->theirs->size, header->bytes, header->size);
        scan->theirs->size += header->size;
        scan->theirs_end = batch_last_offset(header) + 1;
    }
    return ERROR_NONE;
}

/* ---- on the pool ---- */

/* Damage on this disk must not pass for a fork. *ret_end stays if the slice is empty. */
static enum error own_load(const struct log_slice *slice, uint8_t *bytes, int64_t *ret_end)
{
    struct batch_header header;
    struct slice run = slice_from(bytes, 0);
    if (slice->size == 0)
        return ERROR_NONE;
    enum error error = storage_read(slice->file, slice->position, bytes, slice->size, &run.size);
    bool is_sound = false;
    while (error == ERROR_NONE && run_next(&run, &header)) {
        is_sound = batch_crc_valid(header.bytes, header.size);
        if (!is_sound)
            break;
        *ret_end = batch_last_offset(&header) + 1;
    }
    return error != ERROR_NONE || is_sound ? error : ERROR_CORRUPT_MESSAGE;
}

static enum error weigh(struct scan *scan, struct slice own, int64_t until,
                        struct codec_context *codecs)
{
    struct slice theirs =
        scan->theirs == NULL ? SLICE_EMPTY : slice_from(scan->theirs->data, scan->theirs->size);
    if (scan->tally == NULL)
        return overlap_find(own, theirs, scan->limit, codecs, &scan->overlap);
    enum error error = tally_add(scan->tally, TALLY_OWN, own, scan->position, until, codecs);
    if (error == ERROR_NONE)
        error = tally_add(scan->tally, TALLY_SOURCE, theirs, scan->position, until, codecs);
    scan->is_complete = until >= scan->last_offset ||
                        (until >= scan->options.limit && tally_is_settled(scan->tally));
    if (scan->is_complete)
        scan->result = tally_result(scan->tally);
    return error;
}

static void round_run(struct work *work)
{
    struct scan *scan = container_of(work, struct scan, work);
    struct codec_context codecs;
    int64_t until = INT64_MAX;
    uint8_t *bytes = memory_allocate_raw(scan->own.size);
    scan->error = bytes == NULL ? ERROR_OUT_OF_MEMORY : own_load(&scan->own, bytes, &until);
    if (until > scan->theirs_end)
        until = scan->theirs_end;
    codec_context_init(&codecs);
    if (scan->error == ERROR_NONE)
        scan->error = weigh(scan, slice_from(bytes, scan->own.size), until, &codecs);
    codec_context_done(&codecs);
    memory_free(bytes);
    scan->position = until;
}

/* ---- inside the monitor ---- */

static void round_ended(struct work *work)
{
    struct scan *scan = container_of(work, struct scan, work);
    log_slice_release(&scan->own);
    scan->is_running = scan->copying->is_busy = false;
    copying_step_soon(scan->copying);
    scan->done(scan);
}

enum error scan_round(struct scan *scan)
{
    struct copying *copying = scan->copying;
    enum error error = ERROR_NONE;
    scan->own = (struct log_slice){0};
    if (scan->position < copying->offsets.log_end_offset)
        error = log_read(copying_log(copying), scan->position, SCAN_BYTES, true, LOG_READ_END,
                         &copying->lookup, &scan->own);
    if (error != ERROR_NONE)
        return error;
    scan->is_running = copying->is_busy = true;
    scan->work = (struct work){.run = round_run, .done = round_ended};
    executor_work_as(copying->copier->broker->executor, WORK_COLD, &scan->work);
    return ERROR_NONE;
}
