/* SPDX-License-Identifier: Apache-2.0 */
/* A sum adds one term for each record. A newer record of a key takes the older term out again. */
#include "log/check/digest.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/key_map.h"
#include "log/log_state.h"
#include "record/walk.h"

#include <stdlib.h>

enum { KEYS_MIN = 64 };

struct digest_key {
    struct key_hash hash; /* The low word is odd, or 0 in a free slot. */
    uint64_t term;        /* Its lowest bits name its part. */
};

uint32_t log_rewrite_stamp(const struct log *log)
{
    const int64_t changes[] = {log->opened_ns, log->cuts, log->text_moves};
    return crc32c(0, changes, sizeof changes);
}

bool digest_range_is_valid(const struct digest_range *range)
{
    return range->from >= 0 && range->from < range->counted_to && range->counted_to <= range->to &&
           range->key_from >= 0 && range->key_from <= range->key_to &&
           range->key_to <= DIGEST_KEY_PLACES;
}

int64_t digest_part_size(const struct digest_range *range)
{
    return (range->counted_to - range->from - 1) / DIGEST_PARTS + 1;
}

void digest_init(struct digest *digest, struct digest_range range, uint64_t bytes_max,
                 uint64_t seed)
{
    ASSERT(digest_range_is_valid(&range));
    *digest = (struct digest){
        .range = range, .next_offset = range.from, .bytes_max = bytes_max, .seed = seed};
    codec_context_init(&digest->codec);
}

void digest_done(struct digest *digest)
{
    account_give(ACCOUNT_UPKEEP, digest->key_capacity * sizeof *digest->keys);
    memory_free(digest->keys);
    digest->keys = NULL;
    digest->key_capacity = 0;
    codec_context_done(&digest->codec);
}

/* ---- one record ---- */

static uint64_t mix(uint64_t hash, uint64_t word)
{
    const uint64_t odd = 0x9e3779b97f4a7c15;
    hash = (hash ^ word) * odd;
    hash = (hash ^ hash >> 32) * odd;
    return hash ^ hash >> 32;
}

static uint64_t field_word(struct slice field)
{
    if (field.size == 0)
        return slice_is_null(field);
    return (uint64_t)field.size << 32 | crc32c(0, field.data, field.size);
}

static uint64_t term_of(const struct digest_range *range, const struct record *record)
{
    if (record->offset >= range->counted_to)
        return 0;
    uint64_t hash = mix(mix(1, (uint64_t)record->offset), (uint64_t)record->timestamp);
    hash = mix(mix(hash, field_word(record->key)), field_word(record->value));
    hash = mix(hash, record->header_count > 0 ? field_word(record->headers) : 0);
    return (hash | 1) * DIGEST_PARTS +
           (uint64_t)((record->offset - range->from) / digest_part_size(range));
}

/* The seed keeps a producer from choosing keys that crowd one slot. */
static struct digest_key *slot_find(const struct digest *digest, struct key_hash hash)
{
    for (uint64_t slot = mix(digest->seed, hash.low);; slot++) {
        struct digest_key *key = &digest->keys[slot & (digest->key_capacity - 1)];
        if (key->hash.low == 0 || (key->hash.low == hash.low && key->hash.high == hash.high))
            return key;
    }
}

static enum error keys_reserve(struct digest *digest)
{
    enum { SMALL_BYTES = 1 << 20 }; /* A comparison goes on however short memory is. */
    struct digest_key *old = digest->keys;
    size_t old_capacity = digest->key_capacity;
    if (digest->key_count < old_capacity - old_capacity / 4)
        return ERROR_NONE;
    size_t capacity = old_capacity == 0 ? KEYS_MIN : 2 * old_capacity;
    size_t bytes = (capacity + old_capacity) * sizeof *old;
    bool has_room = bytes <= SMALL_BYTES || account_admits(ACCOUNT_UPKEEP, capacity * sizeof *old);
    if (old_capacity > 0 && (bytes > digest->bytes_max || !has_room))
        return ERROR_TOO_LARGE;
    struct digest_key *grown = memory_allocate_array(capacity, sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    digest->keys = grown;
    digest->key_capacity = capacity;
    account_add(ACCOUNT_UPKEEP, (capacity - old_capacity) * sizeof *old);
    for (size_t i = 0; i < old_capacity; i++)
        if (old[i].hash.low != 0)
            *slot_find(digest, old[i].hash) = old[i];
    memory_free(old);
    return ERROR_NONE;
}

static enum error key_add(struct digest *digest, const struct record *record)
{
    struct key_hash hash = key_hash_of((struct key_hash){0}, record->key);
    int64_t place = (int64_t)(hash.high >> 32);
    if (place < digest->range.key_from || place >= digest->range.key_to)
        return ERROR_NONE;
    enum error error = keys_reserve(digest);
    if (error != ERROR_NONE)
        return error;
    hash.low |= 1;
    struct digest_key *key = slot_find(digest, hash);
    uint64_t term = slice_is_null(record->value) ? 0 : term_of(&digest->range, record);
    if (key->hash.low == 0 && term == 0)
        return ERROR_NONE;
    digest->has_repeated_key |= key->hash.low != 0;
    digest->key_count += key->hash.low == 0;
    digest->sums[key->term % DIGEST_PARTS] -= key->term;
    digest->sums[term % DIGEST_PARTS] += term;
    *key = (struct digest_key){hash, term};
    return ERROR_NONE;
}

static enum error record_add(struct digest *digest, const struct record *record)
{
    if (digest->range.key_to > 0 && !slice_is_null(record->key))
        return key_add(digest, record);
    /* Compaction keeps the records without a key. They count with the first place. */
    uint64_t term = digest->range.key_from == 0 ? term_of(&digest->range, record) : 0;
    digest->sums[term % DIGEST_PARTS] += term;
    return ERROR_NONE;
}

/* ---- batches ---- */

/* A producer's transactions do not overlap, so only a batch inside one compares as equal. */
static int aborted_compare(const void *left, const void *right)
{
    const struct log_aborted *a = left, *b = right;
    if (a->producer_id != b->producer_id)
        return a->producer_id < b->producer_id ? -1 : 1;
    return a->last_offset < b->first_offset ? -1 : a->first_offset > b->last_offset;
}

static bool is_committed(const struct digest_input *input, const struct batch_header *header)
{
    struct log_aborted batch = {header->producer_id, header->base_offset, header->base_offset};
    if (batch_is_control(header))
        return false;
    return !batch_is_transactional(header) || input->aborted_count == 0 ||
           bsearch(&batch, input->aborted, input->aborted_count, sizeof batch, aborted_compare) ==
               NULL;
}

static enum error batch_add(struct digest *digest, const struct batch_header *header, bool counts)
{
    struct record_walk walk;
    struct record record;
    if (header->record_count == 0)
        return ERROR_NONE;
    enum error error =
        record_walk_init(&walk, header, &digest->codec, CODEC_DECOMPRESSED_BYTES_MAX);
    if (error == ERROR_TOO_LARGE) /* Fewer keys would not help. */
        error = ERROR_CORRUPT_MESSAGE;
    while (error == ERROR_NONE && record_walk_next(&walk, &record)) {
        if (record.offset < digest->range.from || record.offset >= digest->range.to)
            continue;
        digest->records++;
        if (counts)
            error = record_add(digest, &record);
    }
    if (error == ERROR_NONE)
        error = walk.error;
    record_walk_done(&walk);
    return error;
}

/* The offsets lie outside the CRC. */
static bool is_in_place(const struct digest *digest, const struct digest_input *input,
                        const struct batch_header *header)
{
    if (header->base_offset < 0 || header->last_offset_delta < 0 ||
        header->base_offset >= INT64_MAX - header->last_offset_delta)
        return false;
    if (header->bytes == input->bytes.data)
        return batch_last_offset(header) >= digest->next_offset;
    return input->is_dense ? header->base_offset == digest->next_offset
                           : header->base_offset >= digest->next_offset;
}

enum error digest_add(struct digest *digest, const struct digest_input *input)
{
    size_t at = 0;
    if (input->aborted_count > 0)
        qsort(input->aborted, input->aborted_count, sizeof *input->aborted, aborted_compare);
    while (digest->next_offset < digest->range.to) {
        struct batch_header header;
        /* The next input begins with this batch, and then has all of it. */
        if (batch_header_read(input->bytes.data + at, input->bytes.size - at, &header) !=
            ERROR_NONE)
            return at > 0 ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
        if (!is_in_place(digest, input, &header) || !batch_crc_valid(header.bytes, header.size))
            return ERROR_CORRUPT_MESSAGE;
        digest->has_stray_gap |=
            digest->has_repeated_key &&
            (header.base_offset > digest->next_offset || header.record_count == 0);
        enum error error = batch_add(digest, &header, is_committed(input, &header));
        if (error != ERROR_NONE)
            return error;
        digest->next_offset = batch_last_offset(&header) + 1;
        at += header.size;
    }
    return ERROR_NONE;
}
