/* SPDX-License-Identifier: Apache-2.0 */
/* Appending: batches that were numbered go into the file with one write, then everything that must
 * know of each hears of it.
 *
 *   begin (inside)    may they be written, do they need a fresh segment, a new epoch; room in
 * memory run   (outside)   what was torn is cut, files are made, the batches are written end
 * (inside)    indexes, producers, ring, end offset */
#include "log/log_roll.h"

#include "base/assertion.h"
#include "base/memory.h"

enum {
    WRITE_BATCHES_MAX = 256,
    WRITE_BYTES_MAX = 1 << 20, /* But for a batch that is larger. */
    WRITE_PARTS_MAX = 64,
};

struct log_write {
    struct log *log;
    struct segment *segment; /* Counted: where the batches go; NULL until it is made. */
    struct log_roll roll;
    struct log_epoch_change epoch;
    struct segment_flush flush;
    struct abort_index_write gaps;
    struct log_list_change *list; /* Owned; NULL: the list of segments is current. */
    struct log_trim *trim;        /* NULL: no segment leaves the log. */
    bool rolls;
    bool flushes;
    bool has_written;
    struct segment_tail tail; /* Where the batches go. */
    enum error error;
    uint32_t marker_count; /* Of the batches. */
    uint32_t count;
    const struct batch_facts *batches[];
};

/* ---- inside, before ---- */

static enum error batch_check_order(int64_t end_offset, const struct batch_header *header)
{
    if (header->base_offset < end_offset || header->last_offset_delta < 0 ||
        header->base_offset > INT64_MAX - INT32_MAX - 1)
        return ERROR_CORRUPT_MESSAGE;
    return header->size > SEGMENT_FILES_MAX_BYTES ? ERROR_RECORD_LIST_TOO_LARGE : ERROR_NONE;
}

/* A power cut can leave an epoch whose batches are lost. A leader that has compacted less than the
 * last one then sends an older epoch in its place, which replaces that entry. */
static int32_t last_written_epoch(const struct log *log)
{
    if (log->epochs.count > 0 && log->epochs.last.start_offset < log->end_offset)
        return log->epochs.last.epoch;
    for (uint32_t i = log->epochs.count; i > 0; i--)
        if (log->epochs.entries[i - 1].start_offset < log->end_offset)
            return log->epochs.entries[i - 1].epoch;
    return -1;
}

/* Whether a batch may be written at all. */
static enum error check_first(const struct log *log, const struct batch_header *header)
{
    if (log_damaged(log) && !log->tolerates_damage)
        return ERROR_CORRUPT_MESSAGE;
    if (log->failed)
        return ERROR_STORAGE;
    /* Epochs never go back in a log: recovery would take it for damage. */
    if (header->leader_epoch >= 0 && header->leader_epoch < last_written_epoch(log))
        return ERROR_FENCED_LEADER_EPOCH;
    return batch_check_order(log->end_offset, header);
}

/* How many belong into the segment with the first one and begin no epoch, which would have to be in
 * its file first. */
static uint32_t run_length(const struct log *log, struct log_fill fill,
                           const struct batch_facts *const *batches, uint32_t count)
{
    uint32_t length = 1;
    const struct batch_header *last = &batches[0]->header;
    size_t bytes = last->size;
    log_fill_add(&fill, last);
    for (; length < count && length < WRITE_BATCHES_MAX; length++) {
        const struct batch_header *header = &batches[length]->header;
        bytes += header->size;
        if (bytes > WRITE_BYTES_MAX || header->leader_epoch != last->leader_epoch ||
            batch_check_order(batch_last_offset(last) + 1, header) != ERROR_NONE ||
            log_should_roll(log, &fill, header))
            break;
        log_fill_add(&fill, header);
        last = header;
    }
    return length;
}

/* Where the fresh segment begins; -1: none is due. */
static int64_t roll_base(const struct log *log, const struct batch_header *header)
{
    const struct segment *active = log_active(log);
    struct log_fill fill = log_fill_of(active);
    /* New records must not go into a file that may be gone. */
    bool is_damaged = active->size_bytes > 0 &&
                      (active->distrusted || active->is_suspect || segment_has_holes(active));
    if (!is_damaged && !log_should_roll(log, &fill, header))
        return -1;
    bool near = batch_last_offset(header) - log->end_offset <= INT32_MAX;
    return near && active->size_bytes > 0 ? log->end_offset : header->base_offset;
}

/* Room for what the log will know of the batches' producers and transactions. */
static enum error producers_reserve(struct log *log, struct log_write *write)
{
    uint32_t transactional = 0;
    for (uint32_t i = 0; i < write->count; i++) {
        transactional += batch_is_transactional(&write->batches[i]->header);
        write->marker_count += batch_is_control(&write->batches[i]->header);
    }
    enum error error = producer_state_reserve_new(&log->producers, write->count);
    if (error == ERROR_NONE && transactional > 0)
        error = producer_state_reserve_open(&log->producers, transactional);
    if (error == ERROR_NONE && transactional > 0)
        error = committed_text_reserve(&log->committed, transactional);
    if (error == ERROR_NONE && write->marker_count > 0)
        error = log_ended_reserve(log, write->marker_count);
    return error;
}

/* The same of the segment that they go into. */
static enum error segment_prepare(struct segment *segment, const struct log_write *write)
{
    enum error error = segment_reserve(segment, write->count);
    if (error != ERROR_NONE || write->marker_count == 0)
        return error;
    return transaction_index_reserve(&segment->aborted, write->marker_count);
}

/* The steps that the first batch makes necessary. */
static enum error steps_begin(struct log *log, struct log_write *write, int64_t base_offset)
{
    const struct batch_header *header = &write->batches[0]->header;
    struct segment *active = log_active(log);
    enum error error = producers_reserve(log, write);
    /* From where the last batch ended: compaction may have taken out what came first in the epoch,
     * and whoever holds other records there has to hear that they are not this log's. */
    if (error == ERROR_NONE && header->leader_epoch > epoch_cache_latest(&log->epochs))
        error = log_epoch_begin(log, header->leader_epoch, log->end_offset, &write->epoch);
    if (error == ERROR_NONE && base_offset >= 0) {
        error = log_roll_begin(log, base_offset, &write->roll);
        write->rolls = error == ERROR_NONE;
        return error;
    }

    if (error == ERROR_NONE)
        error = segment_prepare(active, write);
    if (error != ERROR_NONE)
        return error;
    write->flushes = segment_flush_due(active);
    if (write->flushes)
        segment_flush_begin(active, &write->flush);
    write->segment = segment_ref(active);
    segment_tail_begin(active, &write->tail);
    return ERROR_NONE;
}

/* After a crash, a gap before the last batch looks like a changed offset. So the list says on
 * stable storage that the log has gaps, before the first one is written. */
static void list_begin(struct log *log, struct log_write *write)
{
    bool jumps = false;
    int64_t end = log->end_offset;
    for (uint32_t i = 0; !log->has_jumps && i < write->count; i++) {
        jumps = jumps || write->batches[i]->header.base_offset != end;
        end = batch_last_offset(&write->batches[i]->header) + 1;
    }
    if (jumps || log->list_is_stale) {
        write->list = memory_new(sizeof *write->list);
        log->has_jumps = log->has_jumps || jumps;
        log_list_begin(log, jumps, write->list);
    }
}

enum error log_write_begin(struct log *log, const struct batch_facts *const *batches,
                           uint32_t count, struct log_write **ret_write, uint32_t *ret_count)
{
    ASSERT(log->write == NULL);
    ASSERT(count > 0);
    const struct batch_header *header = &batches[0]->header;
    enum error error = check_first(log, header);
    if (error != ERROR_NONE)
        return error;
    int64_t base_offset = roll_base(log, header);
    struct log_fill fill = log_fill_of(log_active(log));
    if (base_offset >= 0)
        fill = (struct log_fill){.base_offset = base_offset,
                                 .created_ms = executor_wall_clock_ms(log->executor),
                                 .first_timestamp = TIMESTAMP_NONE};
    count = run_length(log, fill, batches, count);
    struct log_write *write =
        memory_allocate(sizeof *write + (size_t)count * sizeof write->batches[0]);
    if (write == NULL)
        return ERROR_OUT_OF_MEMORY;
    write->log = log;
    write->count = count;
    memcpy(write->batches, batches, count * sizeof write->batches[0]);
    error = steps_begin(log, write, base_offset);
    if (error != ERROR_NONE) {
        epoch_cache_done(&write->epoch.epochs);
        memory_free(write);
        return error;
    }
    list_begin(log, write);
    abort_index_begin(log, write->flushes || write->rolls, &write->gaps);
    log->finished = false;
    log->write = write;
    *ret_write = write;
    *ret_count = count;
    return ERROR_NONE;
}

enum error log_write_begin_trim(struct log *log, struct log_trim *trim,
                                struct log_write **ret_write)
{
    ASSERT(log->write == NULL);
    struct log_write *write = memory_new(sizeof *write);
    write->log = log;
    write->trim = trim;
    write->rolls = trim->rolls;
    enum error error =
        trim->rolls ? log_roll_begin(log, log->end_offset, &write->roll) : ERROR_NONE;
    if (error != ERROR_NONE) {
        memory_free(write);
        return error;
    }
    log->write = write;
    *ret_write = write;
    return ERROR_NONE;
}

struct log_trim *log_write_trim(const struct log_write *write)
{
    return write->trim;
}

/* ---- outside ---- */

static enum error batches_write(struct log_write *write)
{
    struct slice parts[WRITE_PARTS_MAX];
    uint64_t at = write->tail.position;
    uint32_t next = 0;
    enum error error = ERROR_NONE;
    write->has_written = true;
    while (error == ERROR_NONE && next < write->count) {
        uint32_t parts_count = 0;
        size_t size = 0;
        for (; next < write->count; next++) {
            const struct batch_header *header = &write->batches[next]->header;
            struct slice *last = parts_count == 0 ? NULL : &parts[parts_count - 1];
            if (last != NULL && last->data + last->size == header->bytes)
                last->size += header->size; /* Those of one answer lie side by side. */
            else if (parts_count < WRITE_PARTS_MAX)
                parts[parts_count++] = slice_from(header->bytes, header->size);
            else
                break;
            size += header->size;
        }
        error = storage_write_parts(write->tail.file, at, parts, parts_count);
        at += size;
    }
    return error;
}

void log_write_run(struct log_write *write)
{
    enum error error = ERROR_NONE;
    if (write->trim != NULL)
        log_trim_run(write->trim);
    abort_index_run(&write->gaps);
    if (write->flushes) /* Entries that could not be written wait on. */
        (void)segment_flush_run(&write->flush);
    if (write->rolls) {
        error = log_roll_run(&write->roll);
        if (error == ERROR_NONE) {
            write->segment = segment_ref(write->roll.fresh);
            segment_tail_begin(write->segment, &write->tail);
            error = segment_prepare(write->segment, write);
        }
    }
    if (error == ERROR_NONE && write->segment != NULL && write->tail.file == NULL)
        error = segment_file_open(&write->segment->place, &write->tail.file);
    if (error == ERROR_NONE && write->segment != NULL)
        error = segment_tail_cut(&write->tail);
    if (error == ERROR_NONE)
        error = log_epoch_run(write->log, &write->epoch);
    if (error == ERROR_NONE && write->list != NULL && write->list->retracts)
        error = log_list_run(&write->segment->place, write->list);
    if (error == ERROR_NONE && write->count > 0)
        error = batches_write(write);
    if (error == ERROR_NONE && write->list != NULL && !write->list->retracts)
        error = log_list_run(&write->segment->place, write->list);
    if (error != ERROR_NONE && write->has_written) {
        write->tail.torn = storage_truncate(write->tail.file, write->tail.position) != ERROR_NONE;
        write->tail.cut_unsynced = true;
    }
    write->error = error;
}

/* ---- inside, after ---- */

static void batch_join(struct log *log, const struct batch_facts *facts)
{
    struct segment *active = log_active(log);
    const struct batch_header *header = &facts->header;
    log_committed_join(log, facts);
    log_recent_add(log, header);
    segment_join(active, header, (int64_t)facts->text_bytes, log->config.index_interval_bytes);
    if (active->largest_timestamp < 0) /* Only then is it read. */
        active->appended_ms = executor_wall_clock_ms(log->executor);
    log->end_offset = active->next_offset;
    log_ring_push(log,
                  (struct log_point){.offset = log->end_offset,
                                     .segment = active,
                                     .position = active->size_bytes,
                                     .text = active->text_position + active->text_bytes},
                  header->base_offset);
    log_producer_note(log, active, header);
}

/* What became of the steps, whatever came of the write. */
static void steps_end(struct log *log, struct log_write *write)
{
    if (write->list != NULL)
        log_list_end(log, write->list);
    memory_free(write->list);
    memory_free(write->gaps.bytes);
    if (write->flushes)
        segment_flush_end(write->segment, &write->flush);
    if (write->rolls)
        log_roll_end(log, &write->roll);
    log_epoch_join(log, &write->epoch);
    if (write->segment == NULL)
        return;
    if (write->tail.file != NULL)
        segment_file_adopt(write->segment, write->tail.file);
    segment_tail_end(write->segment, &write->tail);
    write->segment->unsynced = write->segment->unsynced || write->has_written;
    log->failed = log->failed || write->tail.sync_failed;
}

enum error log_write_end(struct log *log, struct log_write *write, bool counts)
{
    ASSERT(log->write == write);
    log->write = NULL;
    steps_end(log, write);
    enum error error = write->error;
    if (error == ERROR_NONE && log->failed) /* A sync has failed meanwhile. */
        error = ERROR_STORAGE;
    if (write->count > 0 && write->error == ERROR_NONE && (error != ERROR_NONE || !counts))
        write->segment->torn = true; /* It goes before the next write. */
    if (error == ERROR_NOT_FOUND) {  /* Its file or its directory is gone. */
        (void)segment_suspect(log_active(log), 0);
        error = ERROR_STORAGE;
    }
    log_fresh_note(log);
    for (uint32_t i = 0; error == ERROR_NONE && counts && i < write->count; i++)
        batch_join(log, write->batches[i]);
    segment_unref(write->segment);
    memory_free(write);
    log_check(log);
    return error;
}

/* ---- numbering ---- */

enum error log_batch_number(uint8_t *batch, size_t size, int64_t base_offset, int32_t leader_epoch,
                            struct batch_facts *facts)
{
    batch_set_base_offset(batch, base_offset);
    batch_set_leader_epoch(batch, leader_epoch);
    enum error error = batch_header_read(batch, size, &facts->header);
    return error == ERROR_NONE && facts->header.size != size ? ERROR_CORRUPT_MESSAGE : error;
}
