/* SPDX-License-Identifier: Apache-2.0 */
/* Cutting a piece from a log. It reads the piece's own batches and no others.
 *
 * So the producers at the piece's end are worked out from two sides: from the log's state, without
 * the batches behind the piece, and from the piece's batches. That leaves out a producer who has no
 * batch in the piece and five behind it. A replica learns of it from those. An aborted transaction
 * that is open at the end is always there, with its first offset. */
#include "log/piece_format.h"

#include "base/arena.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "record/build.h"

#include <stdlib.h>
#include <string.h>

enum { CUT_SEGMENTS_MAX = 256, CUT_ARENA_BYTES = 256 << 20, CUT_SLACK_BYTES = 16 << 10 };

struct log_cut {
    struct log_cut_options options;
    struct arena arena;
    struct log_slice slices[CUT_SEGMENTS_MAX];
    uint32_t slice_count; /* 0: a gap. */
    int32_t gap_epoch;
    size_t size;                 /* Bytes in the slices. The last batch may be cut short. */
    struct log_aborted *aborted; /* In the arena, as are the next two. */
    uint32_t aborted_count;
    struct epoch_entry *epochs;
    uint32_t epoch_count;
    struct producer *producers; /* At the log's end. */
    uint32_t producer_count;
    int64_t forgotten_offset;
};

/* ---- inside the monitor ---- */

/* From `point` on. All files are asked for in one attempt. */
static enum error slices_take(struct log_cut *cut, struct log *log, struct log_point point,
                              size_t bytes, struct log_lookup *lookup)
{
    enum error result = ERROR_NONE;
    for (uint32_t i = log_segment_index(log, point.segment->place.base_offset);
         i < log->segment_count && cut->size < bytes && cut->slice_count < CUT_SEGMENTS_MAX; i++) {
        struct segment *segment = log->segments[i];
        uint64_t position = segment == point.segment ? point.position : 0;
        uint64_t end = log_read_end(log, segment, LOG_READ_VISIBLE);
        if (segment->place.base_offset >= cut->options.end_offset)
            break;
        if (position >= end)
            continue;
        size_t size =
            end - position < bytes - cut->size ? (size_t)(end - position) : bytes - cut->size;
        struct log_slice *slice = &cut->slices[cut->slice_count];
        enum error error = log_ask_file(log, segment, lookup);
        *slice = (struct log_slice){.segment = segment_ref(segment),
                                    .file = segment->file,
                                    .position = position,
                                    .size = size,
                                    .base_offset =
                                        position > 0 ? point.offset : segment->place.base_offset};
        if (error == ERROR_NONE)
            error = log_slice_clip(log, slice);
        if (error == ERROR_NONE)
            error = log_slice_check(log, lookup, slice);
        if (error != ERROR_NONE)
            log_slice_release(slice);
        if (error == ERROR_CORRUPT_MESSAGE && cut->slice_count > 0)
            break; /* The piece ends before the damage. */
        if (error != ERROR_NONE && error != ERROR_PENDING)
            return error;
        if (error == ERROR_PENDING)
            result = error;
        cut->slice_count++;
        cut->size += error == ERROR_NONE ? slice->size : size;
        if (error == ERROR_NONE && slice->size < size)
            break;
    }
    return result == ERROR_NONE && cut->slice_count == 0 ? ERROR_NOT_FOUND : result;
}

/* A segment may have far more aborted transactions than the piece. */
static enum error aborted_take(struct log_cut *cut, struct log *log, struct log_lookup *lookup)
{
    const struct log_slice *last = &cut->slices[cut->slice_count - 1];
    int64_t base = cut->options.base_offset, end = log_gap_behind(log, last);
    if (end > cut->options.end_offset)
        end = cut->options.end_offset;
    if (last->position + last->size < log_read_end(log, last->segment, LOG_READ_VISIBLE) &&
        log_lookup_is_patient(lookup)) {
        struct answer answer;
        struct question question = {.kind = QUESTION_BATCH_AT,
                                    .value = (int64_t)(last->position + last->size)};
        enum error error = log_ask(log, last->segment, question, lookup, &answer);
        if (error == ERROR_PENDING)
            return error;
        if (error == ERROR_NONE && batch_last_offset(&answer.header) < end)
            end = batch_last_offset(&answer.header) + 1;
    }
    return log_aborted_between(log, base, end, &cut->arena, &cut->aborted, &cut->aborted_count);
}

static enum error state_take(struct log_cut *cut, const struct log *log)
{
    cut->epochs = arena_allocate_array(&cut->arena, log->epochs.count + 1, sizeof *cut->epochs);
    cut->producers =
        arena_allocate_array(&cut->arena, log->producers.count + 1, sizeof *cut->producers);
    if (cut->epochs == NULL || cut->producers == NULL)
        return ERROR_OUT_OF_MEMORY;
    cut->forgotten_offset = log->forgotten_offset;
    for (; cut->epoch_count < log->epochs.count; cut->epoch_count++)
        cut->epochs[cut->epoch_count] = log->epochs.entries[cut->epoch_count];
    for (uint32_t i = 0; i < log->producers.capacity; i++) {
        if (log->producers.table[i].id != PRODUCER_ID_NONE)
            cut->producers[cut->producer_count++] = log->producers.table[i];
    }
    return ERROR_NONE;
}

enum error log_cut_begin(struct log *log, const struct log_cut_options *options,
                         struct log_lookup *lookup, struct log_cut **ret_cut)
{
    int64_t stable = log_stable_offset(log);
    int64_t end = options->end_offset < stable ? options->end_offset : stable;
    if (options->base_offset < log->start_offset)
        return ERROR_OFFSET_OUT_OF_RANGE;
    if (options->base_offset >= end)
        return ERROR_NOT_FOUND;
    struct log_point point;
    struct batch_header first;
    enum error error = log_locate_checked(log, options->base_offset, lookup, &point, &first);
    if (error != ERROR_NONE)
        return error;
    if (first.base_offset >= end)
        return ERROR_NOT_FOUND;
    size_t bytes = options->bytes < PIECE_BATCH_BYTES_MAX ? options->bytes : PIECE_BATCH_BYTES_MAX;
    if (first.size > PIECE_BATCH_BYTES_MAX)
        return ERROR_TOO_LARGE;
    struct log_cut *cut = memory_new(sizeof *cut);
    cut->options = *options;
    cut->options.end_offset = end;
    arena_init(&cut->arena, CUT_ARENA_BYTES);
    error = slices_take(cut, log, point, first.size > bytes ? first.size : bytes, lookup);
    if (error == ERROR_NONE)
        error = aborted_take(cut, log, lookup);
    if (error == ERROR_NONE)
        error = state_take(cut, log);
    if (error != ERROR_NONE) {
        log_cut_free(cut);
        return error;
    }
    *ret_cut = cut;
    return ERROR_NONE;
}

enum error log_cut_begin_gap(const struct log *log, const struct log_cut_options *options,
                             int32_t epoch, struct log_cut **ret_cut)
{
    ASSERT(options->base_offset < options->end_offset);
    struct log_cut *cut = memory_new(sizeof *cut);
    cut->options = *options;
    cut->size = BATCH_HEADER_BYTES;
    cut->gap_epoch = epoch;
    arena_init(&cut->arena, CUT_ARENA_BYTES);
    if (state_take(cut, log) != ERROR_NONE) {
        log_cut_free(cut);
        return ERROR_OUT_OF_MEMORY;
    }
    cut->producer_count = 0;
    if (log_epoch_at(log, options->end_offset - 1) != epoch) { /* The log ends before the gap. */
        cut->epochs[0] = (struct epoch_entry){epoch, options->base_offset};
        cut->epoch_count = epoch >= 0;
    }
    *ret_cut = cut;
    return ERROR_NONE;
}

void log_cut_free(struct log_cut *cut)
{
    if (cut == NULL)
        return;
    for (uint32_t i = 0; i < cut->slice_count; i++)
        log_slice_release(&cut->slices[i]);
    arena_done(&cut->arena);
    memory_free(cut);
}

/* ---- outside ---- */

/* A payload in the making. */
struct cutting {
    struct log_cut *cut;
    struct log_piece piece;
    struct buffer *payload;
    uint32_t batch_count;
    uint8_t *texts;
    struct producer_state producers;
    struct producer_snapshot snapshot;
};

static enum error slices_read(const struct log_cut *cut, uint8_t *at)
{
    for (uint32_t i = 0; i < cut->slice_count; i++) {
        const struct log_slice *slice = &cut->slices[i];
        size_t size;
        enum error error = storage_read(slice->file, slice->position, at, slice->size, &size);
        if (error != ERROR_NONE)
            return error;
        if (size != slice->size)
            return ERROR_CORRUPT_MESSAGE;
        at += size;
    }
    return ERROR_NONE;
}

static enum error gap_write(const struct log_cut *cut, uint8_t *at)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch = NULL;
    int64_t count = cut->options.end_offset - cut->options.base_offset;
    options.last_offset_delta = (int32_t)(count < INT32_MAX ? count : INT32_MAX) - 1;
    options.base_offset = cut->options.end_offset - 1 - options.last_offset_delta;
    options.leader_epoch = cut->gap_epoch;
    batch_builder_init(&builder, &options);
    enum error error = batch_builder_finish(&builder, NULL, &batch);
    batch_builder_done(&builder);
    if (error == ERROR_NONE)
        memcpy(at, batch->data, BATCH_HEADER_BYTES);
    buffer_unref(batch);
    return error;
}

/* Finds by the headers which batches go into the piece. */
static enum error batches_choose(struct cutting *cutting)
{
    const struct log_cut *cut = cutting->cut;
    struct log_piece *piece = &cutting->piece;
    int64_t first_offset = 0;
    while (cut->size - piece->batch_bytes >= BATCH_HEADER_BYTES) {
        struct batch_header header;
        size_t left = cut->size - piece->batch_bytes;
        bool is_first = cutting->batch_count == 0;
        if (batch_header_peek(cutting->payload->data + piece->batch_bytes, left, &header) !=
                ERROR_NONE ||
            header.last_offset_delta < 0 || header.base_offset > INT64_MAX - INT32_MAX - 1 ||
            header.base_offset < (is_first ? 0 : piece->end_offset) ||
            (is_first && (header.size > left || batch_last_offset(&header) < piece->base_offset)))
            return ERROR_CORRUPT_MESSAGE;
        if (is_first)
            first_offset = header.base_offset;
        if (header.size > left || batch_last_offset(&header) >= cut->options.end_offset ||
            batch_last_offset(&header) - first_offset > INT32_MAX)
            break;
        piece->batch_bytes += (uint32_t)header.size;
        piece->end_offset = batch_last_offset(&header) + 1;
        cutting->batch_count++;
    }
    return cutting->batch_count > 0 ? ERROR_NONE : ERROR_NOT_FOUND;
}

/* Checks the chosen batches and sums them up. The piece ends early if its text gets too large. */
static enum error batches_check(struct cutting *cutting, struct codec_context *codecs)
{
    const struct log_cut *cut = cutting->cut;
    struct log_piece *piece = &cutting->piece;
    uint32_t at = 0, count = 0;
    for (; at < piece->batch_bytes && piece->text_bytes < PIECE_TEXT_MAX / 2; count++) {
        struct batch_facts facts;
        const struct batch_header *header = &facts.header;
        enum error error = batch_validate_log(cutting->payload->data + at, piece->batch_bytes - at,
                                              CODEC_DECOMPRESSED_BYTES_MAX, codecs, &facts);
        if (error != ERROR_NONE)
            return error == ERROR_OUT_OF_MEMORY ? error : ERROR_CORRUPT_MESSAGE;
        store_be32(cutting->texts + (size_t)count * PIECE_TEXT_BYTES, (uint32_t)facts.text_bytes);
        piece->text_bytes += (int64_t)facts.text_bytes;
        if (piece_abort_marker(cut->aborted, cut->aborted_count, header) >= 0)
            piece->aborted_text_bytes += (int64_t)facts.text_bytes;
        if (header->record_count > 0 && header->max_timestamp > piece->largest_timestamp)
            piece->largest_timestamp = header->max_timestamp;
        piece->last_epoch = header->leader_epoch < 0 ? -1 : header->leader_epoch;
        piece->end_offset = batch_last_offset(header) + 1;
        at += (uint32_t)header->size;
    }
    piece->batch_bytes = at;
    cutting->batch_count = count;
    return ERROR_NONE;
}

/* Takes the batches from `end_offset` on out of a producer. False: none of them is left. */
static bool producer_rewind(struct producer *producer, int64_t end_offset)
{
    producer->transaction_start_offset = -1; /* It began at the last stable offset or later. */
    while (producer_last_offset(producer) >= end_offset) {
        if (--producer->batch_count == 0)
            return false;
        producer->batch_next =
            (uint8_t)((producer->batch_next + PRODUCER_BATCHES_MAX - 1) % PRODUCER_BATCHES_MAX);
    }
    return true;
}

static enum error producers_replay(struct cutting *cutting)
{
    struct producer_state *state = &cutting->producers;
    struct batch_header header;
    for (size_t at = 0; at < cutting->piece.batch_bytes; at += header.size) {
        struct producer_end end;
        enum error error = batch_header_read(cutting->payload->data + at,
                                             cutting->piece.batch_bytes - at, &header);
        if (error == ERROR_NONE)
            error = producer_state_reserve(state, &header);
        if (error != ERROR_NONE)
            return error;
        /* A marker alone does not tell a producer's sequence, which would look like 0. */
        if (!batch_is_control(&header) || producer_state_find(state, header.producer_id) != NULL)
            producer_state_update(state, &header, &end);
    }
    return ERROR_NONE;
}

static enum error aborted_open(struct producer_state *state, const struct log_aborted *aborted)
{
    const struct producer *known = producer_state_find(state, aborted->producer_id);
    struct producer producer = {.id = aborted->producer_id,
                                .last_timestamp = TIMESTAMP_NONE,
                                .coordinator_epoch = -1,
                                .epoch = PRODUCER_EPOCH_NONE};
    if (known != NULL)
        producer = *known;
    producer.transaction_start_offset = aborted->first_offset;
    return producer_state_restore(state, &producer);
}

static enum error producers_find(struct cutting *cutting)
{
    struct log_cut *cut = cutting->cut;
    struct producer_state *state = &cutting->producers;
    int64_t end = cutting->piece.end_offset;
    /* They are in the order of their hashes: in a table that grows they would cluster. */
    enum error error = producer_state_reserve_new(state, cut->producer_count);
    for (uint32_t i = 0; error == ERROR_NONE && i < cut->producer_count; i++) {
        if (producer_rewind(&cut->producers[i], end))
            error = producer_state_restore(state, &cut->producers[i]);
    }
    if (error == ERROR_NONE)
        error = producers_replay(cutting);
    if (cut->forgotten_offset > 0)
        producer_state_forget_below(state, cut->forgotten_offset);
    for (uint32_t i = 0; error == ERROR_NONE && i < cut->aborted_count; i++) {
        if (cut->aborted[i].last_offset >= end)
            error = aborted_open(state, &cut->aborted[i]);
    }
    if (error == ERROR_NONE)
        error = producer_snapshot_make(state, end, &cutting->snapshot);
    if (error == ERROR_NONE)
        producer_snapshot_seal(&cutting->snapshot);
    return error;
}

static int by_marker(const void *left, const void *right)
{
    const struct log_aborted *a = left;
    const struct log_aborted *b = right;
    return (a->last_offset > b->last_offset) - (a->last_offset < b->last_offset);
}

/* Leaves the aborted transactions and epochs that began before `end_offset`. */
static void later_drop(struct log_cut *cut, int64_t end_offset)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < cut->aborted_count; i++) {
        if (cut->aborted[i].first_offset < end_offset)
            cut->aborted[kept++] = cut->aborted[i];
    }
    cut->aborted_count = kept;
    if (kept > 1)
        qsort(cut->aborted, kept, sizeof *cut->aborted, by_marker);
    while (cut->epoch_count > 0 && cut->epochs[cut->epoch_count - 1].start_offset >= end_offset)
        cut->epoch_count--;
}

static enum error payload_finish(struct cutting *cutting)
{
    const struct log_cut *cut = cutting->cut;
    size_t text_bytes = (size_t)cutting->batch_count * PIECE_TEXT_BYTES;
    size_t size =
        cutting->piece.batch_bytes + text_bytes + (size_t)cut->aborted_count * PIECE_ABORTED_BYTES +
        (size_t)cut->epoch_count * PIECE_EPOCH_BYTES + cutting->snapshot.size + PIECE_FOOTER_BYTES;
    if (size + cut->options.spare_bytes > cutting->payload->capacity) {
        struct buffer *larger = buffer_new(size + cut->options.spare_bytes);
        if (larger == NULL)
            return ERROR_OUT_OF_MEMORY;
        memcpy(larger->data, cutting->payload->data, cutting->piece.batch_bytes);
        buffer_unref(cutting->payload);
        cutting->payload = larger;
    }
    uint8_t *at = cutting->payload->data + cutting->piece.batch_bytes;
    memcpy(at, cutting->texts, text_bytes);
    at += text_bytes;
    for (uint32_t i = 0; i < cut->aborted_count; i++, at += PIECE_ABORTED_BYTES) {
        store_be64(at, (uint64_t)cut->aborted[i].producer_id);
        store_be64(at + 8, (uint64_t)cut->aborted[i].first_offset);
        store_be64(at + 16, (uint64_t)cut->aborted[i].last_offset);
    }
    for (uint32_t i = 0; i < cut->epoch_count; i++, at += PIECE_EPOCH_BYTES) {
        store_be32(at, (uint32_t)cut->epochs[i].epoch);
        store_be64(at + 4, (uint64_t)cut->epochs[i].start_offset);
    }
    memcpy(at, cutting->snapshot.bytes, cutting->snapshot.size);
    at += cutting->snapshot.size;
    store_be32(at, cutting->batch_count);
    store_be32(at + 4, cut->aborted_count);
    store_be32(at + 8, cut->epoch_count);
    store_be32(at + 12, (uint32_t)cutting->snapshot.size);
    store_be32(at + 16, PIECE_VERSION);
    ASSERT(at + PIECE_FOOTER_BYTES == cutting->payload->data + size);
    cutting->payload->size = size;
    return ERROR_NONE;
}

static enum error payload_make(struct cutting *cutting)
{
    struct log_cut *cut = cutting->cut;
    enum error error = cut->slice_count > 0 ? slices_read(cut, cutting->payload->data)
                                            : gap_write(cut, cutting->payload->data);
    if (error == ERROR_NONE)
        error = batches_choose(cutting);
    if (error != ERROR_NONE)
        return error;
    cutting->texts = memory_allocate_array(cutting->batch_count, PIECE_TEXT_BYTES);
    if (cutting->texts == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct codec_context codecs;
    codec_context_init(&codecs);
    piece_aborted_sort(cut->aborted, cut->aborted_count);
    error = batches_check(cutting, &codecs);
    codec_context_done(&codecs);
    if (error != ERROR_NONE)
        return error;
    later_drop(cut, cutting->piece.end_offset);
    error = producers_find(cutting);
    return error == ERROR_NONE ? payload_finish(cutting) : error;
}

enum error log_cut_run(struct log_cut *cut, struct log_piece *ret_piece,
                       struct buffer **ret_payload)
{
    struct cutting cutting = {.cut = cut,
                              .piece = {.generation = ret_piece->generation,
                                        .id = ret_piece->id,
                                        .object_bytes = ret_piece->object_bytes,
                                        .base_offset = cut->options.base_offset,
                                        .largest_timestamp = TIMESTAMP_NONE},
                              .payload = buffer_new(cut->size + cut->size / 64 + CUT_SLACK_BYTES +
                                                    cut->options.spare_bytes)};
    enum error error = cutting.payload == NULL ? ERROR_OUT_OF_MEMORY : payload_make(&cutting);
    memory_free(cutting.texts);
    producer_state_done(&cutting.producers);
    producer_snapshot_done(&cutting.snapshot);
    /* A payload that no reader takes must not reach the bucket. */
    if (error == ERROR_NONE)
        error = log_piece_check(&cutting.piece,
                                slice_from(cutting.payload->data, cutting.payload->size));
    if (error != ERROR_NONE) {
        buffer_unref(cutting.payload);
        return error;
    }
    *ret_piece = cutting.piece;
    *ret_payload = cutting.payload;
    return ERROR_NONE;
}
