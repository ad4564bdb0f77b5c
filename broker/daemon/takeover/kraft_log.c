/* SPDX-License-Identifier: Apache-2.0 */
/* From the files of Kafka's metadata log to its committed records. */
#include "daemon/takeover/kraft_log.h"

#include "base/memory.h"
#include "base/search.h"
#include "base/text.h"
#include "record/walk.h"
#include "wire/reader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BOOTSTRAP_NAME "bootstrap.checkpoint"

enum {
    OFFSET_DIGITS = 20,
    EPOCH_DIGITS = 10,
    PATH_BYTES = 100,
    WINDOW_BYTES = 1 << 20,
    BATCH_BYTES_MAX = 16 << 20, /* Kafka writes at most 8 MiB. */
    TRANSACTION_BYTES_MAX = 256 << 20,
    SEGMENTS_MAX = 1 << 20,
    SECTOR_BYTES = 512,
    FRAME_VERSION = 1,
    CONTROL_SNAPSHOT_FOOTER = 4,
};

struct reading {
    struct storage *storage;
    struct failure *failure;
    kraft_apply *apply;
    void *context;
    struct codec_context codec;

    struct storage_file *file;
    uint64_t file_size;
    uint8_t *window;
    uint64_t window_at;
    size_t window_size;

    int64_t first_offset; /* The snapshot has the records below it. */
    int64_t next_offset;  /* Of the next batch in the file. */
    bool is_at_footer;
    bool has_applied;
    bool is_in_transaction;
    struct text held; /* The transaction's records: each a struct kraft_record and its body. */
};

/* ---- records ---- */

/* -1: Kafka 4.4 has no such type. */
static int version_newest(uint32_t type)
{
    static const int8_t versions[KRAFT_TYPE_LAST + 1] = {
        [KRAFT_REGISTER_BROKER] = 4,
        [KRAFT_PARTITION] = 2,
        [KRAFT_PARTITION_CHANGE] = 2,
        [KRAFT_BROKER_CHANGE] = 3,
        [6] = -1,
        [13] = -1,
        [16] = -1,
    };
    return type > KRAFT_TYPE_LAST ? -1 : versions[type];
}

static enum error record_apply(struct reading *reading, const struct kraft_record *record)
{
    reading->has_applied = true;
    enum error error = reading->apply(reading->context, record);
    if (error == ERROR_MALFORMED && reading->failure->code == ERROR_NONE)
        return failure_because(reading->failure, error, "a record of type %d is damaged",
                               (int)record->type);
    return error;
}

static enum error transaction_hold(struct reading *reading, const struct kraft_record *record)
{
    if (reading->held.size + record->body.size > TRANSACTION_BYTES_MAX)
        return failure_because(reading->failure, ERROR_TOO_LARGE, "a transaction is too large");
    text_add_bytes(&reading->held, record, sizeof *record);
    text_add_bytes(&reading->held, record->body.data, record->body.size);
    return reading->held.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error transaction_end(struct reading *reading, bool is_committed)
{
    enum error error = ERROR_NONE;
    for (size_t at = 0; is_committed && error == ERROR_NONE && at < reading->held.size;) {
        struct kraft_record record;
        memcpy(&record, reading->held.bytes + at, sizeof record);
        record.body.data = (const uint8_t *)reading->held.bytes + at + sizeof record;
        at += sizeof record + record.body.size;
        error = record_apply(reading, &record);
    }
    text_done(&reading->held);
    reading->is_in_transaction = false;
    return error;
}

static enum error record_take(struct reading *reading, const struct record *stored)
{
    struct reader reader;
    if (stored->value.size == 0)
        return failure_because(reading->failure, ERROR_MALFORMED, "a record is empty");
    reader_init(&reader, stored->value);
    uint32_t frame = read_uvarint(&reader);
    uint32_t type = read_uvarint(&reader);
    uint32_t version = read_uvarint(&reader);
    if (!reader_good(&reader) || frame < FRAME_VERSION)
        return failure_because(reading->failure, ERROR_MALFORMED, "a record is no metadata");
    if (frame > FRAME_VERSION || (int64_t)version > version_newest(type))
        return failure_because(reading->failure, ERROR_UNSUPPORTED_VERSION,
                               "a record of type %" PRIu32 " and version %" PRIu32
                               " is newer than Apache Kafka 4.4",
                               type, version);
    struct kraft_record record = {(enum kraft_type)type, (int16_t)version, stored->timestamp,
                                  slice_from(reader.next, reader_left(&reader))};
    if (type != KRAFT_BEGIN && type != KRAFT_END && type != KRAFT_ABORT)
        return reading->is_in_transaction ? transaction_hold(reading, &record)
                                          : record_apply(reading, &record);
    if (reading->is_in_transaction == (type == KRAFT_BEGIN))
        return failure_because(reading->failure, ERROR_MALFORMED,
                               "a transaction lacks its beginning or its end");
    if (type != KRAFT_BEGIN)
        return transaction_end(reading, type == KRAFT_END);
    reading->is_in_transaction = true;
    return ERROR_NONE;
}

static enum error batch_take(struct reading *reading, const struct batch_header *header)
{
    struct record_walk walk;
    struct record record;
    enum error error = ERROR_NONE;
    reading->is_at_footer = false;
    (void)record_walk_init(&walk, header, &reading->codec, BATCH_BYTES_MAX);
    while (error == ERROR_NONE && record_walk_next(&walk, &record)) {
        if (batch_is_control(header))
            reading->is_at_footer =
                record.key.size >= 4 && load_be16(record.key.data + 2) == CONTROL_SNAPSHOT_FOOTER;
        else if (record.offset >= reading->first_offset)
            error = record_take(reading, &record);
    }
    if (error == ERROR_NONE && walk.error != ERROR_NONE)
        error = error_is_shortage(walk.error)
                    ? walk.error
                    : failure_because(reading->failure, ERROR_MALFORMED, "a batch is damaged");
    record_walk_done(&walk);
    return error;
}

/* ---- one file ---- */

/* The bytes must lie inside the file. They are valid until the next call. */
static enum error bytes_at(struct reading *reading, uint64_t at, size_t size,
                           const uint8_t **ret_bytes)
{
    if (at < reading->window_at || at + size > reading->window_at + reading->window_size) {
        uint64_t left = reading->file_size - at;
        size_t wanted = left < size + WINDOW_BYTES ? (size_t)left : size + WINDOW_BYTES;
        uint8_t *window = memory_resize(reading->window, wanted);
        if (window == NULL)
            return ERROR_OUT_OF_MEMORY;
        reading->window = window;
        reading->window_at = at;
        enum error error = storage_read(reading->file, at, window, wanted, &reading->window_size);
        if (error != ERROR_NONE || reading->window_size < wanted)
            return error != ERROR_NONE ? error : ERROR_STORAGE;
    }
    *ret_bytes = reading->window + (at - reading->window_at);
    return ERROR_NONE;
}

/* MALFORMED: no whole batch begins there. CORRUPT_MESSAGE: one does, with a wrong checksum. */
static enum error batch_at(struct reading *reading, uint64_t at, struct batch_header *ret_header)
{
    const uint8_t *bytes = NULL;
    if (reading->file_size - at < BATCH_HEADER_BYTES)
        return ERROR_MALFORMED;
    enum error error = bytes_at(reading, at, BATCH_HEADER_BYTES, &bytes);
    if (error != ERROR_NONE)
        return error;
    if (batch_header_peek(bytes, BATCH_HEADER_BYTES, ret_header) != ERROR_NONE ||
        ret_header->size > reading->file_size - at || ret_header->size > BATCH_BYTES_MAX)
        return ERROR_MALFORMED;
    error = bytes_at(reading, at, ret_header->size, &ret_header->bytes);
    if (error != ERROR_NONE)
        return error;
    return batch_crc_valid(ret_header->bytes, ret_header->size) ? ERROR_NONE
                                                                : ERROR_CORRUPT_MESSAGE;
}

/* A power cut leaves zeros in place of the sectors that were not written. */
static bool ends_unwritten(const struct batch_header *header, uint64_t at)
{
    uint64_t sector = (at + header->size - 1) / SECTOR_BYTES * SECTOR_BYTES;
    for (size_t i = sector > at ? (size_t)(sector - at) : 0; i < header->size; i++)
        if (header->bytes[i] != 0)
            return false;
    return true;
}

/* Only a torn write leaves a bad batch with no later batch behind it. MALFORMED: there is one. */
static enum error tail_check(struct reading *reading, uint64_t at)
{
    for (uint64_t place = at + 1; place + BATCH_HEADER_BYTES <= reading->file_size; place++) {
        const uint8_t *bytes = NULL;
        struct batch_header header;
        enum error error = bytes_at(reading, place, BATCH_HEADER_BYTES, &bytes);
        if (error != ERROR_NONE)
            return error;
        if (batch_header_peek(bytes, BATCH_HEADER_BYTES, &header) == ERROR_NONE &&
            header.base_offset > reading->next_offset &&
            (uint64_t)(header.base_offset - reading->next_offset) <= place - at)
            return ERROR_MALFORMED;
    }
    return ERROR_NONE;
}

static enum error batches_read(struct reading *reading, bool may_be_torn)
{
    for (uint64_t at = 0; at < reading->file_size;) {
        struct batch_header header = {0};
        enum error error = batch_at(reading, at, &header);
        if (may_be_torn && (error == ERROR_MALFORMED ||
                            (error == ERROR_CORRUPT_MESSAGE && ends_unwritten(&header, at)))) {
            error = tail_check(reading, at);
            if (error == ERROR_NONE)
                return ERROR_NONE;
        }
        if (error == ERROR_NONE &&
            (header.base_offset != reading->next_offset || header.last_offset_delta < 0))
            error = ERROR_MALFORMED;
        if (error == ERROR_MALFORMED || error == ERROR_CORRUPT_MESSAGE)
            return failure_because(reading->failure, ERROR_MALFORMED,
                                   "the batch at byte %" PRIu64 " is damaged", at);
        if (error == ERROR_NONE)
            error = batch_take(reading, &header);
        if (error != ERROR_NONE)
            return error;
        reading->next_offset = batch_last_offset(&header) + 1;
        at += header.size;
    }
    return ERROR_NONE;
}

static enum error file_read(struct reading *reading, const char *path, bool may_be_torn)
{
    reading->file = NULL;
    reading->window_size = 0;
    reading->is_at_footer = false;
    enum error error = storage_open(reading->storage, path, STORAGE_READ, &reading->file);
    if (error == ERROR_NONE)
        error = storage_size(reading->file, &reading->file_size);
    if (error == ERROR_NONE)
        error = batches_read(reading, may_be_torn);
    storage_close(reading->file);
    return error;
}

static enum error snapshot_read(struct reading *reading, const char *path)
{
    enum error error = file_read(reading, path, false);
    if (error == ERROR_NONE && (!reading->is_at_footer || reading->is_in_transaction))
        return failure_because(reading->failure, ERROR_MALFORMED, "the snapshot is cut short");
    return error;
}

/* ---- the directory ---- */

struct listing {
    struct text segments; /* Their first offsets, as int64_t. */
    char snapshot[PATH_BYTES];
    int64_t snapshot_offset;
    int64_t known_end; /* Kafka saves the state of producers at the log's end when it stops. */
};

static void entry_note(void *context, const struct storage_entry *entry)
{
    static const char digits[] = "0123456789";
    struct listing *listing = context;
    if (strspn(entry->name, digits) != OFFSET_DIGITS || strncmp(entry->name, "00", 2) != 0)
        return;
    int64_t offset = strtoll(entry->name, NULL, 10);
    const char *rest = entry->name + OFFSET_DIGITS;
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, KRAFT_DIRECTORY "/%.50s", entry->name);
    if (strcmp(rest, ".log") == 0 && listing->segments.size < SEGMENTS_MAX * sizeof offset) {
        text_add_bytes(&listing->segments, &offset, sizeof offset);
    } else if (strcmp(rest, ".snapshot") == 0 && offset > listing->known_end) {
        listing->known_end = offset;
    } else if (rest[0] == '-' && strspn(rest + 1, digits) == EPOCH_DIGITS &&
               strcmp(rest + 1 + EPOCH_DIGITS, ".checkpoint") == 0 &&
               strcmp(path, listing->snapshot) > 0) {
        memcpy(listing->snapshot, path, sizeof path);
        listing->snapshot_offset = offset;
    }
}

static enum error segments_read(struct reading *reading, const struct listing *listing)
{
    int64_t *offsets = (void *)listing->segments.bytes;
    size_t count = listing->segments.size / sizeof *offsets;
    int64_t end = listing->snapshot_offset;
    if (count > 0)
        qsort(offsets, count, sizeof *offsets, int64_order);
    reading->first_offset = end;
    for (size_t i = 0; i < count; i++) {
        char path[PATH_BYTES];
        if (i + 1 < count && offsets[i + 1] <= reading->first_offset)
            continue;
        if (offsets[i] > end || (offsets[i] < end && end > reading->first_offset))
            return failure_because(reading->failure, ERROR_MALFORMED,
                                   KRAFT_DIRECTORY " is damaged: offset %" PRId64
                                                   " is due, and a segment begins at %" PRId64,
                                   end, offsets[i]);
        (void)snprintf(path, sizeof path, KRAFT_DIRECTORY "/%020" PRId64 ".log", offsets[i]);
        reading->next_offset = offsets[i];
        enum error error = file_read(reading, path, i + 1 == count);
        if (error != ERROR_NONE)
            return failure_at(reading->failure, error, "%s", path);
        end = reading->next_offset > end ? reading->next_offset : end;
    }
    if (count == 0 && end > 0)
        return failure_because(reading->failure, ERROR_MALFORMED,
                               KRAFT_DIRECTORY " is damaged: it has a snapshot, but no segment");
    if (end < listing->known_end)
        return failure_because(reading->failure, ERROR_MALFORMED,
                               KRAFT_DIRECTORY " is damaged: it ends at offset %" PRId64
                                               ", and has reached %" PRId64 " before",
                               end, listing->known_end);
    return ERROR_NONE;
}

static void reading_done(struct reading *reading)
{
    codec_context_done(&reading->codec);
    text_done(&reading->held);
    memory_free(reading->window);
}

enum error kraft_log_read(struct storage *storage, kraft_apply *apply, void *context,
                          bool *ret_has_begun, struct failure *failure)
{
    struct reading reading = {
        .storage = storage, .failure = failure, .apply = apply, .context = context};
    struct listing listing = {0};
    codec_context_init(&reading.codec);
    enum error error = storage_list(storage, KRAFT_DIRECTORY, entry_note, &listing);
    if (error == ERROR_NOT_FOUND)
        error = ERROR_NONE;
    if (error == ERROR_NONE && listing.segments.failed)
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE)
        (void)failure_at(failure, error, KRAFT_DIRECTORY);
    if (error == ERROR_NONE && listing.snapshot[0] != '\0') {
        error = snapshot_read(&reading, listing.snapshot);
        if (error != ERROR_NONE)
            (void)failure_at(failure, error, "%s", listing.snapshot);
    }
    /* A snapshot at offset 0 is made with the directory, before Kafka has run. */
    reading.has_applied = listing.snapshot_offset > 0;
    if (error == ERROR_NONE)
        error = segments_read(&reading, &listing);
    *ret_has_begun = reading.has_applied;
    text_done(&listing.segments);
    reading_done(&reading);
    return error;
}

enum error kraft_bootstrap_read(struct storage *storage, kraft_apply *apply, void *context,
                                struct failure *failure)
{
    struct reading reading = {
        .storage = storage, .failure = failure, .apply = apply, .context = context};
    codec_context_init(&reading.codec);
    enum error error = snapshot_read(&reading, BOOTSTRAP_NAME);
    reading_done(&reading);
    if (error == ERROR_NONE || error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    return failure_at(failure, error, BOOTSTRAP_NAME);
}
