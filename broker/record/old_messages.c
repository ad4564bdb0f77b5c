/* SPDX-License-Identifier: Apache-2.0 */
/* Reads old messages as Kafka's AbstractLegacyRecordBatch does, and builds batches of them. */
#include "record/old_messages.h"

#include "base/memory.h"
#include "record/build.h"

#include <zlib.h>

/* Offset, length and magic lie where a batch has them. */
enum { CRC_AT = 12, ATTRIBUTES_AT = 17, FIELDS_AT = 18, LENGTH_BYTES = 4 };

struct message {
    struct record record;
    uint8_t magic;
    uint8_t attributes;
};

/* Takes the first entry off `bytes`. NOT_FOUND: there is no whole one. */
static enum error entry_take(struct slice *bytes, struct slice *ret_entry)
{
    if (bytes->size < FIELDS_AT)
        return ERROR_NOT_FOUND;
    size_t size = BATCH_LENGTH_ENDS_AT + (size_t)load_be32(bytes->data + BATCH_LENGTH_AT);
    if (size < FIELDS_AT || size > INT32_MAX)
        return ERROR_CORRUPT_MESSAGE;
    if (size > bytes->size)
        return ERROR_NOT_FOUND;
    *ret_entry = slice_from(bytes->data, size);
    *bytes = slice_from(bytes->data + size, bytes->size - size);
    return ERROR_NONE;
}

bool old_messages_found(struct slice bytes)
{
    struct slice entry;
    while (bytes.size > BATCH_MAGIC_AT) {
        if (bytes.data[BATCH_MAGIC_AT] < BATCH_MAGIC)
            return true;
        if (entry_take(&bytes, &entry) != ERROR_NONE)
            break;
    }
    return false;
}

static bool field_take(struct slice *bytes, struct slice *ret_field)
{
    if (bytes->size < LENGTH_BYTES)
        return false;
    int32_t length = (int32_t)load_be32(bytes->data);
    size_t size = length < 0 ? 0 : (size_t)length;
    if (size > bytes->size - LENGTH_BYTES)
        return false;
    *ret_field = length < 0 ? SLICE_NULL : slice_from(bytes->data + LENGTH_BYTES, size);
    *bytes = slice_from(bytes->data + LENGTH_BYTES + size, bytes->size - LENGTH_BYTES - size);
    return true;
}

static bool message_read(struct slice entry, struct message *ret_message)
{
    struct slice rest = slice_from(entry.data + FIELDS_AT, entry.size - FIELDS_AT);
    struct record *record = &ret_message->record;
    *ret_message = (struct message){.record = {.offset = (int64_t)load_be64(entry.data),
                                               .timestamp = TIMESTAMP_NONE,
                                               .headers = SLICE_EMPTY},
                                    .magic = entry.data[BATCH_MAGIC_AT],
                                    .attributes = entry.data[ATTRIBUTES_AT]};
    uLong crc = crc32(0, entry.data + BATCH_MAGIC_AT, (uInt)(entry.size - BATCH_MAGIC_AT));
    if (ret_message->magic >= BATCH_MAGIC || record->offset < 0 || record->offset == INT64_MAX ||
        crc != load_be32(entry.data + CRC_AT))
        return false;
    if (ret_message->magic == 1) {
        if (rest.size < sizeof(int64_t))
            return false;
        record->timestamp = (int64_t)load_be64(rest.data);
        rest = slice_from(rest.data + sizeof(int64_t), rest.size - sizeof(int64_t));
    }
    return field_take(&rest, &record->key) && field_take(&rest, &record->value) && rest.size == 0;
}

static uint32_t rotate(uint32_t value, unsigned bits)
{
    return value << bits | value >> (32 - bits);
}

/* The second byte of XXH32, for fewer than 16 bytes. liblz4 does not export it. */
static uint8_t lz4_header_checksum(const uint8_t *bytes, size_t size)
{
    static const uint32_t primes[] = {2654435761U, 2246822519U, 3266489917U, 668265263U,
                                      374761393U};
    uint32_t hash = primes[4] + (uint32_t)size;
    for (; size >= sizeof hash; bytes += sizeof hash, size -= sizeof hash)
        hash = rotate(hash + load_le32(bytes) * primes[2], 17) * primes[3];
    for (size_t i = 0; i < size; i++)
        hash = rotate(hash + bytes[i] * primes[4], 11) * primes[0];
    hash = (hash ^ hash >> 15) * primes[1];
    hash = (hash ^ hash >> 13) * primes[2];
    return (uint8_t)((hash ^ hash >> 16) >> 8);
}

/* With magic 0, Kafka computed the checksum of an LZ4 frame's header over the wrong bytes (KIP-57).
 * The message's CRC covers the header, so the checksum is replaced. */
static enum error lz4_mend(struct codec_context *codecs, struct slice in, struct slice *ret_out)
{
    enum { FLAGS_AT = 4, HAS_CONTENT_SIZE = 0x08, CHECKSUM_AT = 6, CONTENT_SIZE_BYTES = 8 };
    if (in.size <= CHECKSUM_AT + CONTENT_SIZE_BYTES)
        return ERROR_MALFORMED;
    uint8_t *copy = memory_allocate_raw(in.size);
    if (copy == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(copy, in.data, in.size);
    size_t at = CHECKSUM_AT + (copy[FLAGS_AT] & HAS_CONTENT_SIZE ? CONTENT_SIZE_BYTES : 0);
    copy[at] = lz4_header_checksum(copy + FLAGS_AT, at - FLAGS_AT);
    enum error error = codec_decompress(codecs, CODEC_LZ4, slice_from(copy, in.size),
                                        CODEC_DECOMPRESSED_BYTES_MAX, ret_out);
    memory_free(copy);
    return error;
}

static enum error record_append(struct batch_builder *builder, const struct record *record)
{
    if (builder->record_count == 0)
        builder->options.base_offset = record->offset;
    else if (record->offset <= builder->last_offset)
        return ERROR_CORRUPT_MESSAGE;
    return batch_builder_append(builder, record);
}

/* With magic 1 the inner offsets are relative, and the outer one is that of the last record. */
static enum error base_find(const struct message *outer, struct slice inner, int64_t *ret_base)
{
    struct slice entry = SLICE_NULL;
    while (inner.size > 0) {
        if (entry_take(&inner, &entry) != ERROR_NONE)
            return ERROR_CORRUPT_MESSAGE;
    }
    int64_t last = slice_is_null(entry) ? -1 : (int64_t)load_be64(entry.data);
    bool is_relative = outer->magic == 1 && outer->record.offset > 0;
    if (last < 0 || (is_relative && last > outer->record.offset))
        return ERROR_CORRUPT_MESSAGE;
    *ret_base = is_relative ? outer->record.offset - last : 0;
    return ERROR_NONE;
}

static enum error inner_append(struct batch_builder *builder, const struct message *outer,
                               struct codec_context *codecs)
{
    struct slice inner, entry;
    struct message message;
    int64_t base = 0;
    unsigned codec = outer->attributes & BATCH_CODEC_MASK;
    enum error error = codec == CODEC_LZ4 && outer->magic == 0
                           ? lz4_mend(codecs, outer->record.value, &inner)
                           : codec_decompress(codecs, codec, outer->record.value,
                                              CODEC_DECOMPRESSED_BYTES_MAX, &inner);
    if (error == ERROR_NONE)
        error = base_find(outer, inner, &base);
    while (error == ERROR_NONE && entry_take(&inner, &entry) == ERROR_NONE) {
        if (!message_read(entry, &message) || (message.attributes & BATCH_CODEC_MASK) != 0 ||
            message.record.offset >= INT64_MAX - base)
            return ERROR_CORRUPT_MESSAGE;
        message.record.offset += base;
        error = record_append(builder, &message.record);
    }
    return error;
}

static enum error message_convert(struct slice entry, struct codec_context *codecs,
                                  struct text *out)
{
    struct message message;
    struct batch_builder builder;
    struct buffer *batch = NULL;
    struct batch_options options = batch_options_default();
    if (!message_read(entry, &message))
        return ERROR_CORRUPT_MESSAGE;
    if (message.magic == 1 && (message.attributes & BATCH_APPEND_TIME) != 0) {
        options.timestamp_type = TIMESTAMP_APPEND;
        options.append_timestamp = message.record.timestamp;
    }
    batch_builder_init(&builder, &options);
    enum error error = (message.attributes & BATCH_CODEC_MASK) == CODEC_NONE
                           ? record_append(&builder, &message.record)
                           : inner_append(&builder, &message, codecs);
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, NULL, &batch);
    if (error == ERROR_NONE)
        text_add_bytes(out, batch->data, batch->size);
    buffer_unref(batch);
    batch_builder_done(&builder);
    return error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY ? error : ERROR_CORRUPT_MESSAGE;
}

enum error old_messages_convert(struct slice bytes, size_t size_wanted,
                                struct codec_context *codecs, struct text *out)
{
    struct slice entry;
    size_t begin = out->size;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !out->failed && out->size - begin < size_wanted) {
        error = entry_take(&bytes, &entry);
        if (error == ERROR_NONE && entry.data[BATCH_MAGIC_AT] >= BATCH_MAGIC)
            text_add_bytes(out, entry.data, entry.size);
        else if (error == ERROR_NONE)
            error = message_convert(entry, codecs, out);
    }
    if (out->failed)
        return ERROR_OUT_OF_MEMORY;
    return out->size > begin || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}
