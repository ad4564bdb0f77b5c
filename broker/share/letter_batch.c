/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the offsets and the log side by side. */
#include "share/letter_batch.h"

#include "base/memory.h"
#include "record/build.h"
#include "record/codec_turn.h"
#include "record/walk.h"

#include <stdio.h>

enum { BATCH_BYTES_ENOUGH = 512 << 10, HEADER_COUNT = 6, HEADER_BYTES_FIXED = 512 };

/* Readers of dead letter topics compare these two texts, so they are Apache Kafka's. */
static const char rejected_text[] = "Offset rejected by client.";
static const char exhausted_text[] = "Offset delivery count exceeded the threshold.";

struct source {
    const struct letter_batch *letters;
    uint64_t position; /* The start of the next batch, in the slice. */
    bool has_batch;
    struct batch_header header;
    uint8_t *bytes; /* The whole batch; NULL: it is not read. */
    struct codec_context codecs;
    struct record_walk walk;
    struct record record; /* The last that the walk gave; offset -1: none. */
};

enum finding { FOUND_RECORD, FOUND_NOTHING, FOUND_MARKER, FOUND_END };

/* ---- the source ---- */

static void batch_leave(struct source *source)
{
    if (source->bytes != NULL)
        record_walk_done(&source->walk);
    memory_free(source->bytes);
    source->bytes = NULL;
}

static enum error bytes_read(const struct source *source, uint64_t position, uint8_t *bytes,
                             size_t size)
{
    const struct log_slice *slice = &source->letters->slice;
    size_t got;
    enum error error = storage_read(slice->file, slice->position + position, bytes, size, &got);
    return error == ERROR_NONE && got < size ? ERROR_STORAGE : error;
}

/* NOT_FOUND: the slice has no further batch that is whole and sound. */
static enum error batch_next(struct source *source)
{
    uint8_t head[BATCH_HEADER_BYTES];
    uint64_t left = source->letters->slice.size - source->position;
    batch_leave(source);
    source->has_batch = false;
    if (left < sizeof head)
        return ERROR_NOT_FOUND;
    enum error error = bytes_read(source, source->position, head, sizeof head);
    if (error != ERROR_NONE)
        return error;
    if (batch_header_peek(head, sizeof head, &source->header) != ERROR_NONE ||
        source->header.size > left)
        return ERROR_NOT_FOUND;
    source->header.bytes = NULL;
    source->position += source->header.size;
    source->has_batch = true;
    return ERROR_NONE;
}

/* A batch that does not decode is walked as if it had no records. */
static enum error batch_open(struct source *source)
{
    size_t size = source->header.size;
    uint8_t *bytes = memory_allocate_raw(size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = bytes_read(source, source->position - size, bytes, size);
    if (error != ERROR_NONE) {
        memory_free(bytes);
        return error;
    }
    source->header.bytes = source->bytes = bytes;
    source->record.offset = -1;
    source->walk = (struct record_walk){.error = ERROR_CORRUPT_MESSAGE};
    codec_turn_begin();
    if (batch_crc_valid(bytes, size))
        error = record_walk_init(&source->walk, &source->header, &source->codecs,
                                 CODEC_DECOMPRESSED_BYTES_MAX);
    codec_turn_end();
    return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

/* Offsets must rise from call to call. */
static enum error source_find(struct source *source, int64_t offset, enum finding *ret_finding)
{
    enum error error = ERROR_NONE;
    *ret_finding = FOUND_NOTHING;
    if (offset < source->letters->log_start)
        return ERROR_NONE;
    while (error == ERROR_NONE &&
           (!source->has_batch || batch_last_offset(&source->header) < offset))
        error = batch_next(source);
    /* The next job reads on from here. If it cannot read the first batch, the record is lost. */
    if (error == ERROR_NOT_FOUND && source->position > 0 && offset > source->letters->runs[0].first)
        *ret_finding = FOUND_END;
    if (error != ERROR_NONE || offset < source->header.base_offset)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    if (batch_is_control(&source->header))
        *ret_finding = FOUND_MARKER;
    if (*ret_finding == FOUND_MARKER || !source->letters->copies)
        return ERROR_NONE;
    if (source->bytes == NULL)
        error = batch_open(source);
    while (error == ERROR_NONE && source->record.offset < offset) {
        if (!record_walk_next(&source->walk, &source->record))
            source->record.offset = INT64_MAX;
    }
    if (error == ERROR_NONE && source->record.offset == offset)
        *ret_finding = FOUND_RECORD;
    return error;
}

/* ---- the letters ---- */

static size_t number_write(uint8_t *at, const char *key, int64_t number)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%lld", (long long)number);
    return record_header_write(at, slice_of(key), slice_of(text));
}

static struct slice headers_write(const struct letter_batch *letters, const struct window_run *run,
                                  int64_t offset, uint8_t *room)
{
    uint8_t *at = room;
    at += record_header_write(at, slice_of("__dlq.errors.topic"), letters->topic);
    at += number_write(at, "__dlq.errors.partition", letters->partition);
    at += number_write(at, "__dlq.errors.offset", offset);
    at += record_header_write(at, slice_of("__dlq.errors.group"), letters->group_id);
    at += number_write(at, "__dlq.errors.delivery.count", run->count);
    at += record_header_write(at, slice_of("__dlq.errors.message"),
                              slice_of(run->is_rejected ? rejected_text : exhausted_text));
    return slice_from(room, (size_t)(at - room));
}

/* `original` may be NULL. TOO_LARGE: the batch is full. */
static enum error letter_add(struct letter_batch *letters, struct batch_builder *builder,
                             struct slice headers, const struct record *original)
{
    struct record letter = {.offset = letters->count,
                            .timestamp = letters->timestamp,
                            .headers = headers,
                            .header_count = HEADER_COUNT};
    enum error error = ERROR_TOO_LARGE;
    if (original != NULL) {
        struct record whole = letter;
        whole.key = original->key;
        whole.value = original->value;
        error = batch_builder_append(builder, &whole);
    }
    if (original == NULL || (error == ERROR_TOO_LARGE && letters->count == 0)) {
        error = batch_builder_append(builder, &letter);
        if (error == ERROR_NONE && letters->copies && letters->bare_count++ == 0)
            letters->first_bare = letters->end;
    }
    letters->count += error == ERROR_NONE;
    return error;
}

static enum error letters_add(struct letter_batch *letters, struct source *source,
                              struct batch_builder *builder, uint8_t *room)
{
    for (uint32_t i = 0; i < letters->run_count; i++) {
        const struct window_run *run = &letters->runs[i];
        for (letters->end = run->first; letters->end <= run->last; letters->end++) {
            enum finding finding;
            if (batch_builder_size(builder) >= BATCH_BYTES_ENOUGH)
                return ERROR_NONE;
            enum error error = source_find(source, letters->end, &finding);
            if (error == ERROR_NONE && finding != FOUND_END && finding != FOUND_MARKER)
                error =
                    letter_add(letters, builder, headers_write(letters, run, letters->end, room),
                               finding == FOUND_RECORD ? &source->record : NULL);
            if (error != ERROR_NONE || finding == FOUND_END)
                return error == ERROR_TOO_LARGE && letters->count > 0 ? ERROR_NONE : error;
        }
    }
    return ERROR_NONE;
}

void letter_batch_build(struct letter_batch *letters)
{
    struct source source = {.letters = letters};
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    uint8_t *room =
        memory_allocate_raw(HEADER_BYTES_FIXED + letters->topic.size + letters->group_id.size);
    options.size_bytes_max = (size_t)letters->max_message_bytes;
    codec_context_init(&source.codecs);
    batch_builder_init(&builder, &options);
    letters->error =
        room == NULL ? ERROR_OUT_OF_MEMORY : letters_add(letters, &source, &builder, room);
    if (letters->error == ERROR_NONE && letters->count > 0)
        letters->error = batch_builder_finish(&builder, NULL, &letters->batch);
    batch_builder_done(&builder);
    batch_leave(&source);
    codec_context_done(&source.codecs);
    memory_free(room);
}
