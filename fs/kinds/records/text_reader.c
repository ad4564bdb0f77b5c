/* SPDX-License-Identifier: Apache-2.0 */
/* The read path of partition files: bulk reads of the segment, values copied out, no call per
 * record and no look-up while the reading is sequential. */
#include "fs/kinds/records/text_reader.h"

#include "base/assertion.h"
#include "base/buffer.h"
#include "fs/formats/raw.h"
#include "fs/sources/text_position.h"

enum {
    /* Of lines that are dropped, until whoever reads may be stopped: some ten milliseconds. */
    READER_PAUSE_BYTES = 16 << 20,
};

void text_reader_unlocate(struct text_reader *reader, struct block_pool *pool)
{
    if (reader->walking)
        record_walk_done(&reader->walk);
    batch_window_done(&reader->window, pool);
    reader->located = false;
    reader->walking = false;
    reader->newline_due = false;
    reader->next_offset = -1;
    reader->value = SLICE_EMPTY;
    reader->skip_bytes = 0;
    reader->batch_bytes = 0;
    text_done(&reader->line);
}

void text_reader_done(struct text_reader *reader, struct block_pool *pool)
{
    text_reader_unlocate(reader, pool);
    text_trail_done(&reader->trail);
    *reader = (struct text_reader){0};
}

/* At the log's first record, after the reader's place was removed. A reader that stands before that
 * record's position gets it all the same, and has positions of its own from then on. */
static void restart(struct text_reader *reader, const struct text_source *source, int64_t offset)
{
    if (reader->measures)
        reader->output_position = 0; /* It was a distance, from a start that has moved again. */
    bool seeks = reader->output_position < reader->next_position;
    uint64_t wanted = seeks ? reader->next_position : reader->output_position;
    reader->restarts = false;
    reader->log_start = (struct mark){reader->output_position, reader->text_position, offset};
    reader->first_left = marks_first_left(source->marks, source->base, &reader->log_start);
    bool is_known = reader->first_left.offset == offset;
    bool is_shared = is_known && (seeks ? reader->first_left.position <= wanted
                                        : reader->first_left.position == wanted);
    reader->measures = seeks && !is_known;
    reader->counted_from = offset;
    reader->latest = (struct mark){0};
    reader->marked_position = is_shared ? reader->first_left.position : UINT64_MAX;
    reader->output_position = is_shared          ? reader->first_left.position
                              : reader->measures ? 0
                                                 : wanted;
}

static void mark_share(struct text_reader *reader, const struct text_source *source)
{
    (void)marks_reach(source->marks, source->base, reader->output_position + reader->value.size);
    marks_add(source->marks, source->base, reader->counted_from, &reader->latest);
}

/* Where a record begins. */
static void mark_leave(struct text_reader *reader, const struct text_source *source, int64_t offset)
{
    if (reader->restarts)
        restart(reader, source, offset);
    if (reader->marked_position == UINT64_MAX)
        return;
    reader->latest = (struct mark){reader->output_position, reader->text_position, offset};
    if (reader->output_position < reader->marked_position + MARKS_APART_MIN)
        return;
    mark_share(reader, source);
    reader->marked_position = reader->output_position;
}

/* The first offset that is not read. */
static int64_t limit_of(const struct text_reader *reader, const struct text_source *source)
{
    return reader->measures && !reader->restarts ? reader->first_left.offset : source->limit_offset;
}

/* Whether the record lies before the offset that was fetched. */
static bool is_passed(const struct text_reader *reader, const struct text_source *source,
                      const struct record *record)
{
    return source->text_is_offsets && record->offset < (int64_t)reader->text_position;
}

/* Where the text is offsets: there is no record to be read before `offset`. */
static void offset_reach(struct text_reader *reader, int64_t offset)
{
    if (offset > (int64_t)reader->text_position)
        reader->text_position = (uint64_t)offset;
}

/* Makes a copy of `bytes` what is given out next. */
static enum error stored_copy(struct text_reader *reader, const uint8_t *bytes, size_t size)
{
    reader->line.size = 0;
    text_add_bytes(&reader->line, bytes, size);
    if (reader->line.failed)
        return ERROR_OUT_OF_MEMORY;
    reader->value = slice_from(reader->line.bytes, reader->line.size);
    reader->newline_due = true;
    return ERROR_NONE;
}

/* The file begins or ends inside the batch: it shows the records from `begin` on. */
static enum error part_begin(struct text_reader *reader, struct text_source *source,
                             const struct batch_header *header, int64_t begin)
{
    struct buffer *part;
    enum error error = raw_show_part(header, begin, source->limit_offset, source->codecs, &part);
    if (error != ERROR_NONE)
        return error;
    mark_leave(reader, source, begin);
    error = stored_copy(reader, part->data, part->size);
    if (error == ERROR_NONE)
        reader->shown_offset = begin + load_be32(part->data + BATCH_LAST_OFFSET_DELTA_AT) + 1;
    buffer_unref(part);
    return error;
}

/* The batch under way as `.raw` shows it, without what lies before the place that was looked for.
 */
static enum error stored_begin(struct text_reader *reader, struct text_source *source,
                               const struct batch_header *header)
{
    struct record record;
    uint64_t text_bytes = 0;
    int64_t first_offset = -1;
    bool is_part = false;
    while (record_walk_next(&reader->walk, &record)) {
        bool is_skipped = text_bytes < reader->skip_bytes || is_passed(reader, source, &record);
        if (first_offset < 0 && !is_skipped)
            first_offset = record.offset;
        is_part = is_part || is_skipped;
        text_bytes += record.value.size + 1;
    }
    enum error error = reader->walk.error;
    record_walk_done(&reader->walk);
    reader->walking = false;
    if (error == ERROR_NONE && header->base_offset >= limit_of(reader, source))
        error = ERROR_NOT_FOUND;
    if (error != ERROR_NONE)
        return error;
    if (first_offset < 0) {
        reader->skip_bytes -= text_bytes < reader->skip_bytes ? text_bytes : reader->skip_bytes;
    } else if (is_part || header->base_offset < reader->shown_offset ||
               reader->batch_end > source->limit_offset) {
        error = part_begin(reader, source, header, first_offset);
    } else {
        uint8_t *batch = (uint8_t *)header->bytes; /* In our window. */
        mark_leave(reader, source, header->base_offset);
        raw_show(batch, header->size);
        reader->shown_offset = reader->batch_end;
        reader->value = slice_from(batch, header->size);
        reader->newline_due = true;
    }
    if (error != ERROR_NONE)
        return error;
    reader->next_offset = reader->batch_end;
    if (source->text_is_offsets) {
        offset_reach(reader, reader->batch_end);
    } else if (first_offset >= 0) {
        reader->text_position += text_bytes - reader->skip_bytes;
        reader->skip_bytes = 0;
    }
    return ERROR_NONE;
}

/* A copy of a whole partition begins with its log start. */
static enum error start_begin(struct text_reader *reader, const struct text_source *source)
{
    uint8_t start[BATCH_HEADER_BYTES];
    if (source->start_offset > 0) {
        raw_show_start(source->start_offset, start);
        enum error error = stored_copy(reader, start, sizeof start);
        if (error != ERROR_NONE)
            return error;
    }
    reader->shown_offset = source->start_offset;
    return ERROR_NONE;
}

/* The offsets that lie free at the end of a partition. NOT_FOUND: none do. */
static enum error gap_begin(struct text_reader *reader, const struct text_source *source)
{
    uint8_t gap[BATCH_HEADER_BYTES];
    int64_t begin = reader->shown_offset;
    if (begin < 0 || begin >= source->end_offset || source->limit_offset != INT64_MAX ||
        reader->measures)
        return ERROR_NOT_FOUND;
    int64_t end = raw_show_gap(begin, source->end_offset, gap);
    enum error error = stored_copy(reader, gap, sizeof gap);
    if (error != ERROR_NONE)
        return error;
    reader->shown_offset = end;
    reader->marked_position = UINT64_MAX; /* The next batch may cover it. */
    return ERROR_NONE;
}

/* The new batch shows how well it is compressed, and the one before how much a format adds. */
static void packing_note(struct text_reader *reader, size_t batch_bytes)
{
    uint64_t shown = text_between(reader->batch_position, reader->output_position);
    reader->packing = (size_t)(reader->walk.end - reader->walk.next) / batch_bytes;
    if (reader->batch_bytes > 0 && shown / reader->batch_bytes > reader->packing)
        reader->packing = shown / reader->batch_bytes;
    reader->batch_position = reader->output_position;
    reader->batch_bytes = batch_bytes;
}

/* Starts the next batch of the slice, or lets go of a slice that is used up. NOT_FOUND: the batch
 * lies behind the end of the selection. */
static enum error batch_start(struct text_reader *reader, struct text_source *source)
{
    struct batch_header header;
    enum error error = batch_window_next(&reader->window, source->pool, source->may_wait, &header);
    source->is_cold = error == ERROR_PENDING;
    if (source->is_cold)
        return ERROR_NONE;
    if (error == ERROR_NOT_FOUND) {
        if (source->text_is_offsets) /* Over markers, aborted batches and emptied ones. */
            offset_reach(reader, reader->window.end_offset);
        batch_window_close(&reader->window);
        reader->located = false;
        /* A look-up that lands behind what there is would never end. */
        return reader->skip_bytes > 0 ? ERROR_CORRUPT_MESSAGE : ERROR_NONE;
    }
    if (error != ERROR_NONE)
        return error;
    reader->batch_end = batch_last_offset(&header) + 1;
    if (batch_is_control(&header)) {
        reader->next_offset = reader->batch_end;
        return ERROR_NONE; /* No line; the next round takes the next batch. */
    }
    error = unpacking_walk_init(&source->unpacking, &reader->walk, &header, source->codecs);
    source->lacks_memory = error == ERROR_OVERLOADED;
    reader->walking = error == ERROR_NONE;
    if (reader->walking)
        packing_note(reader, header.size);
    else
        record_walk_done(&reader->walk);
    if (error == ERROR_NONE && format_is_stored(source->format))
        return stored_begin(reader, source, &header);
    return source->lacks_memory ? ERROR_PENDING : error;
}

/* Copies from the value at hand, then its '\n', dropping what is to be skipped. */
static size_t value_copy(struct text_reader *reader, uint8_t *out, size_t size)
{
    if (reader->skip_bytes > 0) {
        size_t drop = reader->value.size;
        if (drop > reader->skip_bytes)
            drop = (size_t)reader->skip_bytes;
        reader->value.data += drop;
        reader->value.size -= drop;
        reader->skip_bytes -= drop;
        reader->line_bytes += drop;
        if (reader->skip_bytes > 0) {
            reader->newline_due = false;
            reader->skip_bytes--;
            return 0;
        }
    }
    size_t copied = reader->value.size < size ? reader->value.size : size;
    if (copied > 0) {
        memcpy(out, reader->value.data, copied);
        reader->value.data += copied;
        reader->value.size -= copied;
        reader->line_bytes += copied;
    }
    if (reader->value.size == 0 && copied < size) {
        out[copied++] = '\n';
        reader->newline_due = false;
    }
    return copied;
}

/* Passes over a record whose line would be dropped whole, without writing that line. */
static bool line_pass(struct text_reader *reader, const struct text_source *source,
                      const struct record *record)
{
    bool drops = reader->measures || reader->output_position < reader->next_position;
    if (!drops || source->format->written_size == NULL)
        return false;
    uint64_t size = source->format->written_size(&source->place, record);
    if (size == 0 || (!reader->measures && size > reader->next_position - reader->output_position))
        return false;
    reader->output_position += size;
    return true;
}

/* PENDING: the schemas for the rest of the batch are to be fetched first. */
static enum error line_write(struct text_reader *reader, struct text_source *source,
                             const struct record *record)
{
    struct record later;
    reader->line.size = 0;
    if (!format_is_decoded(source->format)) {
        source->format->write(&source->place, record, &reader->line);
        return reader->line.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    enum error error = decoded_write(&source->schemas, &source->place, record, &reader->line);
    while (error == ERROR_PENDING && source->schemas.wanted_count < SCHEMA_WANTS_MAX &&
           record_walk_next(&reader->walk, &later) && later.offset < source->limit_offset)
        error = decoded_write(&source->schemas, &source->place, &later, &reader->line);
    return error;
}

/* The record as its format has it, unless it lies before the place that was looked for. */
static enum error line_begin(struct text_reader *reader, struct text_source *source,
                             const struct record *record)
{
    uint64_t text_bytes = source->text_is_offsets ? 1 : record->value.size + 1;
    if (is_passed(reader, source, record))
        return ERROR_NONE;
    if (source->text_is_offsets)
        offset_reach(reader, record->offset);
    if (reader->skip_bytes >= text_bytes) {
        reader->skip_bytes -= text_bytes;
        return ERROR_NONE;
    }
    reader->skip_bytes = 0;
    mark_leave(reader, source, record->offset);
    source->place.has_append_time = reader->walk.has_append_timestamp;
    if (line_pass(reader, source, record)) {
        reader->text_position += text_bytes;
        return ERROR_NONE;
    }
    enum error error = line_write(reader, source, record);
    if (error != ERROR_NONE) {
        reader->next_offset = record->offset;
        return error;
    }
    reader->text_position += text_bytes;
    reader->value = slice_from(reader->line.bytes, reader->line.size);
    reader->newline_due = true;
    return ERROR_NONE;
}

/* Copies from the line at hand, dropping what lies before the position that is read. */
static size_t line_copy(struct text_reader *reader, uint8_t *out, size_t size)
{
    size_t dropped = 0;
    if (reader->measures) {
        dropped = reader->value.size;
    } else if (reader->output_position < reader->next_position) {
        uint64_t before = reader->next_position - reader->output_position;
        dropped = before < reader->value.size ? (size_t)before : reader->value.size;
    }
    size_t copied = reader->value.size - dropped < size ? reader->value.size - dropped : size;
    if (copied > 0)
        memcpy(out, reader->value.data + dropped, copied);
    reader->value.data += dropped + copied;
    reader->value.size -= dropped + copied;
    reader->output_position += dropped + copied;
    reader->newline_due = reader->value.size > 0;
    return copied;
}

/* Copies the records of the batch under way until it or the room ends. */
static enum error batch_copy(struct text_reader *reader, struct text_source *source, uint8_t *out,
                             size_t size, size_t *ret_size)
{
    size_t used = 0;
    while (used < size) {
        if (!reader->newline_due) {
            struct record record;
            if (!record_walk_next(&reader->walk, &record)) {
                enum error error = reader->walk.error;
                record_walk_done(&reader->walk);
                reader->walking = false;
                reader->next_offset = reader->batch_end;
                *ret_size = used;
                return error;
            }
            if (record.offset >= limit_of(reader, source)) {
                *ret_size = used;
                return ERROR_NOT_FOUND;
            }
            reader->next_offset = record.offset + 1;
            reader->line_bytes = 0;
            if (source->format == NULL) {
                reader->value = slice_is_null(record.value) ? SLICE_EMPTY : record.value;
                reader->newline_due = true;
            } else {
                enum error error = line_begin(reader, source, &record);
                *ret_size = used;
                if (error != ERROR_NONE)
                    return error;
                if (!reader->newline_due)
                    continue;
            }
        }
        used += source->format == NULL ? value_copy(reader, out + used, size - used)
                                       : line_copy(reader, out + used, size - used);
    }
    *ret_size = used;
    return ERROR_NONE;
}

/* Finds text_position anew. NOT_FOUND at the end. */
static enum error text_reader_locate(struct text_reader *reader, struct text_source *source)
{
    struct source_batches batches;
    const struct source_point at = {.text = reader->text_position, .anchor = reader->anchor};
    if (source->text_is_offsets && (int64_t)reader->text_position >= source->limit_offset)
        return ERROR_NOT_FOUND;
    if (at.anchor.offset >= source->limit_offset) /* Damage behind a range must not fail it. */
        return ERROR_NOT_FOUND;
    enum error error = source->locate(source, &at, &batches);
    if (error != ERROR_NONE)
        return error;
    source->end_offset = batches.end_offset;
    reader->anchor.moves = batches.moves;
    if (batches.window.slice.size == 0) {
        batch_window_close(&batches.window);
        if (batches.text !=
            reader->text_position) /* The next read has to go by the offset again. */
            reader->anchor.moves = UINT32_MAX;
        if (source->text_is_offsets && batches.below_start) { /* No wait begins below the start. */
            reader->text_position = batches.text;
            reader->marked_position = UINT64_MAX;
            reader->restarts = true;
        }
        return ERROR_NOT_FOUND;
    }
    ASSERT(!text_is_before(batches.text, batches.first_text));
    if (batches.text != reader->text_position)
        reader->marked_position = UINT64_MAX;
    reader->restarts = reader->restarts || batches.below_start;
    reader->text_position = batches.text;
    reader->skip_bytes = batches.text - batches.first_text;
    batch_window_take(&reader->window, &batches.window);
    reader->located = true;
    return ERROR_NONE;
}

/* One step: more text, or the next batch, or the next slice. NOT_FOUND at the end. */
static enum error text_reader_step(struct text_reader *reader, struct text_source *source,
                                   uint8_t *out, size_t size, size_t *ret_size)
{
    *ret_size = 0;
    if (reader->newline_due && !reader->walking) { /* A stored batch, or the reader has rested. */
        *ret_size =
            source->format == NULL ? value_copy(reader, out, size) : line_copy(reader, out, size);
        return ERROR_NONE;
    }
    if (format_is_stored(source->format) && reader->shown_offset < 0 &&
        reader->output_position == 0)
        return start_begin(reader, source);
    if (!reader->located) {
        enum error error = text_reader_locate(reader, source);
        return error == ERROR_NOT_FOUND && format_is_stored(source->format)
                   ? gap_begin(reader, source)
                   : error;
    }
    if (reader->walking)
        return batch_copy(reader, source, out, size, ret_size);
    return batch_start(reader, source);
}

/* What was given out so far, as a place among the records. */
static void anchor_note(struct text_reader *reader)
{
    if (reader->skip_bytes > 0 || reader->next_offset < 0)
        return;
    reader->anchor.offset = reader->next_offset - (reader->newline_due ? 1 : 0);
    reader->anchor.line_bytes = reader->newline_due ? reader->line_bytes : 0;
}

/* The log's first record gets its mark, and the read begins again. */
static void measure_end(struct text_reader *reader, const struct text_source *source)
{
    uint64_t end = reader->first_left.position, distance = reader->output_position;
    reader->log_start.position = end > distance ? end - distance : 0;
    if (!reader->restarts)
        marks_start(source->marks, source->base, &reader->log_start);
    text_reader_unlocate(reader, source->pool);
    text_reader_place(reader, source, reader->next_position);
}

/* A mark behind the last record saves the next count from fetching that record again, which
 * compaction may have removed by then. */
static void marks_update(struct text_reader *reader, const struct text_source *source,
                         bool is_at_end)
{
    if (is_at_end && source->text_is_offsets && reader->marked_position != UINT64_MAX)
        reader->latest = (struct mark){reader->output_position, reader->text_position,
                                       (int64_t)reader->text_position};
    mark_share(reader, source);
    if (is_at_end)
        marks_finish(source->marks, source->base, reader->text_position);
}

/* Whether a program that goes back would get other records than those of its position. A format
 * knows that only when it has placed the log's first record. */
static bool seek_has_missed(const struct text_reader *reader, const struct text_source *source)
{
    return source->needs_position && reader->is_seeking && reader->located &&
           reader->marked_position == UINT64_MAX && !reader->measures &&
           (source->format == NULL || !reader->restarts);
}

static enum error records_read(struct text_reader *reader, struct text_source *source,
                               uint64_t position, uint8_t *out, size_t size, size_t *ret_size)
{
    if (!reader->sequential || position != reader->next_position) {
        if (source->needs_position && text_reader_has_own_positions(reader, source)) {
            source->has_lost_position = true;
            return ERROR_STALE;
        }
        text_reader_unlocate(reader, source->pool);
        if (position > TEXT_POSITION_MAX) {
            *ret_size = 0;
            return ERROR_NONE;
        }
        text_reader_place(reader, source, position);
        reader->is_seeking = true;
    }
    /* A slice reaches to the end of its segment, which may be a gigabyte away. */
    if (text_reader_is_at_deleted(reader) && !text_reader_rest(reader, source->pool))
        return ERROR_OUT_OF_MEMORY;
    size_t used = 0;
    enum error error = ERROR_NONE;
    uint64_t pause_position = reader->output_position + READER_PAUSE_BYTES;
    while (used < size && error == ERROR_NONE && !source->paused) {
        size_t added;
        error = text_reader_step(reader, source, out + used, size - used, &added);
        if (error == ERROR_NOT_FOUND && reader->measures) {
            measure_end(reader, source);
            error = ERROR_NONE;
        }
        if (seek_has_missed(reader, source)) {
            text_reader_unlocate(reader, source->pool);
            reader->sequential = false;
            source->has_lost_position = true;
            return ERROR_STALE;
        }
        reader->is_seeking = reader->is_seeking && added == 0 && error != ERROR_NOT_FOUND;
        used += added;
        if (source->format == NULL)
            reader->text_position += added;
        source->paused = source->is_cold || (used == 0 && reader->output_position > pause_position);
        if (source->text_is_offsets)
            reader->anchor.offset = (int64_t)reader->text_position;
        else if (reader->located)
            anchor_note(reader);
    }
    reader->next_position = position + used;
    if (source->format != NULL && !reader->measures)
        marks_update(reader, source, error == ERROR_NOT_FOUND);
    source->failed_offset =
        reader->next_offset > reader->anchor.offset ? reader->next_offset : reader->anchor.offset;
    if (error != ERROR_NONE)
        text_reader_unlocate(reader,
                             source->pool); /* The end too: an idle reader holds no block. */
    source->paused = source->paused || error == ERROR_PENDING;
    source->failure = error == ERROR_NOT_FOUND || error == ERROR_PENDING ? ERROR_NONE : error;
    error = used > 0 ? ERROR_NONE : source->failure;
    if (error == ERROR_NONE)
        *ret_size = used;
    return error;
}

enum error text_reader_read(struct text_reader *reader, struct text_source *source,
                            uint64_t position, uint8_t *out, size_t size, size_t *ret_size)
{
    /* A program that rewinds wants the file as it is now. */
    size_t again = position == 0 ? 0 : text_trail_copy(&reader->trail, position, out, size);
    size_t fresh = 0;
    source->paused = source->is_cold = source->lacks_memory = source->has_lost_position = false;
    source->schemas.wanted_count = 0;
    if (again < size) {
        enum error error =
            records_read(reader, source, position + again, out + again, size - again, &fresh);
        text_trail_add(&reader->trail, position + again, out + again, fresh);
        if (error != ERROR_NONE && again == 0)
            return error;
    }
    *ret_size = again + fresh;
    return ERROR_NONE;
}
