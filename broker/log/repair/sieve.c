/* SPDX-License-Identifier: Apache-2.0 */
/* A first pass maps the keys, and a second one filters the batches, as in a cleaning. */
#include "log/repair/sieve.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/piece_format.h"
#include "record/filter.h"
#include "record/walk.h"

#include <string.h>

enum { KEYS_PER_PRODUCER = 8 };

struct pass {
    struct batch_filter filter;
    struct sieve *sieve;
    struct codec_context codec;
    bool is_aborted, is_last; /* Of the present batch. */
    struct buffer *output;
};

typedef enum error pass_step(struct pass *pass, const struct batch_header *header);

void sieve_init(struct sieve *sieve, struct key_hash seed, int64_t offset, int64_t cleaned_offset,
                size_t map_bytes)
{
    ASSERT(offset < cleaned_offset);
    *sieve = (struct sieve){.offset = offset,
                            .end_offset = cleaned_offset,
                            .cleaned_offset = cleaned_offset,
                            .map_bytes = map_bytes};
    key_map_init(&sieve->keys, seed);
    key_map_init(&sieve->producers, seed);
}

void sieve_done(struct sieve *sieve)
{
    key_map_done(&sieve->keys);
    key_map_done(&sieve->producers);
    *sieve = (struct sieve){0};
}

static enum error batches_pass(struct pass *pass, const struct log_piece *piece,
                               struct slice payload, struct slice batches, pass_step *step)
{
    struct log_aborted *aborted = NULL;
    uint32_t count = 0;
    struct batch_header header = {0};
    enum error error = piece_aborted_read(piece, payload, &aborted, &count);
    codec_context_init(&pass->codec);
    for (size_t at = 0; error == ERROR_NONE && at < batches.size; at += header.size) {
        if (batch_header_read(batches.data + at, batches.size - at, &header) != ERROR_NONE ||
            !batch_crc_valid(header.bytes, header.size)) {
            error = ERROR_CORRUPT_MESSAGE;
            break;
        }
        pass->is_aborted = piece_abort_marker(aborted, count, &header) >= 0;
        pass->is_last = at + header.size == batches.size;
        error = step(pass, &header);
    }
    codec_context_done(&pass->codec);
    memory_free(aborted);
    return error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY ? error : ERROR_CORRUPT_MESSAGE;
}

static struct slice producer_key(const struct batch_header *header)
{
    return slice_from(header->bytes + BATCH_PRODUCER_ID_AT, sizeof header->producer_id);
}

/* ---- mapping ---- */

/* A full map still follows the keys that it has. */
static enum error batch_learn(struct pass *pass, const struct batch_header *header)
{
    struct sieve *sieve = pass->sieve;
    if (batch_is_control(header) || batch_last_offset(header) < sieve->offset ||
        header->base_offset >= sieve->cleaned_offset)
        return ERROR_NONE;
    bool fits = !batch_has_producer(header) ||
                key_map_put(&sieve->producers, producer_key(header), header->base_offset);
    struct record_walk walk;
    struct record record;
    enum error error = record_walk_init(&walk, header, &pass->codec, CODEC_DECOMPRESSED_BYTES_MAX);
    while (error == ERROR_NONE && !pass->is_aborted && record_walk_next(&walk, &record)) {
        if (!slice_is_null(record.key) && record.offset < sieve->cleaned_offset)
            fits &= key_map_put(&sieve->keys, record.key, record.offset);
    }
    if (error == ERROR_NONE)
        error = walk.error;
    record_walk_done(&walk);
    if (!fits && header->base_offset < sieve->end_offset)
        sieve->end_offset = header->base_offset;
    return error;
}

enum error sieve_learn(struct sieve *sieve, const struct log_piece *piece, struct slice payload)
{
    /* The first batch may begin below the offset. */
    uint64_t keys = (uint64_t)sieve->cleaned_offset;
    if (sieve->keys.entries == NULL &&
        (!key_map_reserve(&sieve->keys, keys, sieve->map_bytes) ||
         !key_map_reserve(&sieve->producers, keys, sieve->map_bytes / KEYS_PER_PRODUCER)))
        return ERROR_OUT_OF_MEMORY;
    return batches_pass(&(struct pass){.sieve = sieve}, piece, payload,
                        slice_from(payload.data, piece->batch_bytes), batch_learn);
}

/* ---- filtering ---- */

static enum record_fate fate(const struct batch_filter *filter, const struct record *record)
{
    const struct sieve *sieve = container_of(filter, struct pass, filter)->sieve;
    if (slice_is_null(record->key) || record->offset >= sieve->cleaned_offset)
        return RECORD_STAYS;
    int64_t newest = key_map_get(&sieve->keys, record->key);
    /* The sieve may have learnt from newer pieces, which have nothing left of a deleted key. */
    bool is_deleted = newest < 0 && !slice_is_null(record->value);
    return is_deleted || record->offset < newest ? RECORD_GOES : RECORD_STAYS;
}

static enum error output_add(struct pass *pass, const struct batch_header *header,
                             struct slice batch)
{
    struct buffer *output = pass->output;
    if (output->capacity - output->size < batch.size) { /* Fewer records may compress worse. */
        output = buffer_new(2 * (output->size + batch.size));
        if (output == NULL)
            return ERROR_OUT_OF_MEMORY;
        output->size = pass->output->size;
        memcpy(output->data, pass->output->data, output->size);
        buffer_unref(pass->output);
        pass->output = output;
    }
    uint8_t *copy = memcpy(output->data + output->size, batch.data, batch.size);
    output->size += batch.size;
    if (batch_is_transactional(header) && !batch_is_control(header)) {
        uint16_t attributes = load_be16(copy + BATCH_ATTRIBUTES_AT);
        store_be16(copy + BATCH_ATTRIBUTES_AT, (uint16_t)(attributes & ~BATCH_TRANSACTIONAL));
        batch_set_crc(copy, batch.size);
    }
    return ERROR_NONE;
}

static enum error batch_sift(struct pass *pass, const struct batch_header *header)
{
    const struct sieve *sieve = pass->sieve;
    ASSERT(batch_last_offset(header) >= sieve->offset && header->base_offset < sieve->end_offset);
    struct slice whole = slice_from(header->bytes, header->size);
    if (batch_is_control(header))
        return output_add(pass, header, whole);
    struct batch_left left = {0};
    enum error error =
        pass->is_aborted ? ERROR_NONE : batch_filter(header, &pass->filter, &pass->codec, &left);
    if (error == ERROR_NONE && left.record_count == 0) {
        if (!pass->is_last &&
            key_map_get(&sieve->producers, producer_key(header)) != header->base_offset)
            return ERROR_NONE;
        error = batch_empty(header, &left.batch);
    }
    if (error == ERROR_NONE)
        error =
            output_add(pass, header,
                       left.batch != NULL ? slice_from(left.batch->data, left.batch->size) : whole);
    buffer_unref(left.batch);
    return error;
}

enum error sieve_sift(struct sieve *sieve, const struct log_piece *piece, struct slice payload,
                      struct slice batches, struct buffer **ret_batches)
{
    struct pass pass = {.filter.fate = fate, .sieve = sieve, .output = buffer_new(batches.size)};
    enum error error = pass.output == NULL
                           ? ERROR_OUT_OF_MEMORY
                           : batches_pass(&pass, piece, payload, batches, batch_sift);
    if (error == ERROR_NONE)
        *ret_batches = pass.output;
    else
        buffer_unref(pass.output);
    return error;
}
