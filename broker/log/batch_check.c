/* SPDX-License-Identifier: Apache-2.0 */
/* Finding sound batches, and traces of writes that were lost, in bytes nobody vouches for. */
#include "log/batch_check.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"

#include <string.h>

enum {
    CHECK_WINDOW_BYTES = 64 << 10,
    READ_AHEAD_BYTES = 16 << 10,
    CHECK_STREAM_BYTES = 1 << 20, /* Batches above this are summed before memory is taken. */
    SEARCH_COST_FACTOR = 16,      /* Bytes summed per byte searched, at most. */
    HOLE_SECTOR_BYTES = 512,
    HOLE_END_BYTES_MIN = 3, /* Fewer zeros at the end may be the batch's own. */
};

void batch_check_init(struct batch_check *check)
{
    *check = (struct batch_check){0};
    codec_context_init(&check->codec);
}

void batch_check_done(struct batch_check *check)
{
    memory_free(check->bytes);
    check->bytes = NULL;
    memory_free(check->window);
    check->window = NULL;
    codec_context_done(&check->codec);
}

static enum error bytes_read(struct segment *segment, uint64_t position, uint8_t *bytes,
                             size_t wanted, size_t *ret_size)
{
    return storage_read(segment->file, position, bytes, wanted, ret_size);
}

/* Sums the first `size` bytes of a batch, as far as its checksum is for them, a window at a time;
 * *ret_whole is false where the file ends before. */
static enum error bytes_sum(struct segment *segment, uint64_t position, uint64_t size,
                            uint8_t *window, uint32_t *ret_crc, bool *ret_whole)
{
    uint32_t crc = 0;
    uint64_t at = BATCH_ATTRIBUTES_AT;
    *ret_whole = true;
    while (at < size) {
        size_t wanted = size - at < CHECK_WINDOW_BYTES ? (size_t)(size - at) : CHECK_WINDOW_BYTES;
        size_t got;
        enum error error = bytes_read(segment, position + at, window, wanted, &got);
        if (error != ERROR_NONE)
            return error;
        if (got != wanted) {
            *ret_whole = false;
            return ERROR_NONE;
        }
        crc = crc32c(crc, window, wanted);
        at += wanted;
    }
    *ret_crc = crc;
    return ERROR_NONE;
}

static enum error crc_matches(struct segment *segment, uint64_t position, uint64_t size,
                              uint32_t expected, uint8_t *window, bool *ret_matches)
{
    uint32_t crc = 0;
    enum error error = bytes_sum(segment, position, size, window, &crc, ret_matches);
    if (error == ERROR_NONE)
        *ret_matches = *ret_matches && crc == expected;
    return error;
}

static enum error stream_check(struct segment *segment, uint64_t position, uint64_t size,
                               uint32_t expected, bool *ret_matches)
{
    uint8_t *window = memory_allocate_raw(CHECK_WINDOW_BYTES);
    if (window == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = crc_matches(segment, position, size, expected, window, ret_matches);
    memory_free(window);
    return error;
}

/* A message of magic 0 or 1 whose lengths add up: written by a Kafka before 0.11. */
static bool is_old_message(const uint8_t *at, size_t size)
{
    enum { OLD_SIZE_AT = 8, OLD_MAGIC_AT = 16, OLD_KEY_AT_V0 = 18, OLD_KEY_AT_V1 = 26 };
    if (size < BATCH_HEADER_BYTES && size < OLD_KEY_AT_V1 + 8)
        return false;
    int8_t magic = (int8_t)at[OLD_MAGIC_AT];
    int32_t message = (int32_t)load_be32(at + OLD_SIZE_AT);
    size_t key_at = magic == 0 ? OLD_KEY_AT_V0 : OLD_KEY_AT_V1;
    int64_t key = (int32_t)load_be32(at + key_at);
    if (key < -1)
        return false;
    int64_t value_at = (int64_t)key_at + 4 + (key < 0 ? 0 : key);
    if (value_at + 4 > (int64_t)size)
        return message > value_at; /* A long key: its end is not here to look at. */
    int64_t value = (int32_t)load_be32(at + value_at);
    return value >= -1 && value_at + 4 + (value < 0 ? 0 : value) == (int64_t)message + 12;
}

/* The bytes from `position` on that are in the window. It is filled when it has no whole header. */
static enum error window_at(struct batch_check *check, struct segment *segment, uint64_t position,
                            uint64_t end, struct slice *ret_bytes)
{
    if (check->window == NULL)
        check->window = memory_allocate_raw(READ_AHEAD_BYTES);
    if (check->window == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (check->window_segment != segment || position < check->window_at ||
        position + BATCH_HEADER_BYTES > check->window_at + check->window_size) {
        size_t wanted = end - position < READ_AHEAD_BYTES ? end - position : READ_AHEAD_BYTES;
        check->window_segment = NULL;
        enum error error =
            bytes_read(segment, position, check->window, wanted, &check->window_size);
        if (error != ERROR_NONE)
            return error;
        check->window_segment = segment;
        check->window_at = position;
    }
    size_t skipped = position - check->window_at;
    *ret_bytes = slice_from(check->window + skipped, check->window_size - skipped);
    return ERROR_NONE;
}

/* Copies the batch that begins with `start`, and reads what `start` lacks of it. */
static enum error batch_copy(struct segment *segment, uint64_t position, struct slice start,
                             size_t size, uint8_t **ret_bytes)
{
    uint8_t *bytes = memory_allocate_raw(size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    size_t copied = start.size < size ? start.size : size;
    size_t got = 0;
    memcpy(bytes, start.data, copied);
    enum error error = ERROR_NONE;
    if (copied < size)
        error = bytes_read(segment, position + copied, bytes + copied, size - copied, &got);
    if (error == ERROR_NONE && copied + got < size)
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE)
        *ret_bytes = bytes;
    else
        memory_free(bytes);
    return error;
}

enum error batch_check_at(struct batch_check *check, struct segment *segment, uint64_t position,
                          uint64_t end, bool *ret_valid)
{
    memory_free(check->bytes);
    check->bytes = NULL;
    *ret_valid = false;
    enum error error = segment_wake(segment);
    if (error != ERROR_NONE)
        return error;
    struct slice start;
    error = window_at(check, segment, position, end, &start);
    if (error != ERROR_NONE)
        return error;
    size_t got = start.size < BATCH_HEADER_BYTES ? start.size : BATCH_HEADER_BYTES;
    struct batch_header header;
    error = batch_header_peek(start.data, got, &header);
    if (error == ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT && position == 0 &&
        is_old_message(start.data, got))
        return error;
    if (error != ERROR_NONE || header.size > end - position)
        return ERROR_NONE;
    if (header.size > CHECK_STREAM_BYTES) {
        bool matches;
        error = stream_check(segment, position, header.size, header.crc, &matches);
        if (error != ERROR_NONE || !matches)
            return error;
    }
    uint8_t *bytes;
    error = batch_copy(segment, position, start, header.size, &bytes);
    if (error != ERROR_NONE && error != ERROR_CORRUPT_MESSAGE)
        return error;
    if (error == ERROR_NONE) {
        error = batch_validate_log(bytes, header.size, CODEC_DECOMPRESSED_BYTES_MAX, &check->codec,
                                   &check->facts);
        if (error == ERROR_NONE) {
            check->bytes = bytes;
            *ret_valid = true;
        } else {
            memory_free(bytes);
        }
    }
    codec_context_trim(&check->codec);
    if (error == ERROR_STORAGE || error == ERROR_OUT_OF_MEMORY)
        return error;
    return ERROR_NONE;
}

/* ---- searching ---- */

struct search {
    struct segment *segment;
    uint64_t end;
    int64_t offset_min;
    uint64_t budget;     /* Bytes that may still be summed. */
    uint8_t *window;     /* CHECK_WINDOW_BYTES to search in, */
    uint8_t *sum_window; /* and as many to sum in. */
};

/* Could a batch begin with these 61 bytes at `position`? */
static bool is_plausible(const struct search *search, const uint8_t *at, uint64_t position,
                         struct batch_header *ret_header)
{
    if (at[BATCH_MAGIC_AT] != BATCH_MAGIC)
        return false;
    if (batch_header_peek(at, BATCH_HEADER_BYTES, ret_header) != ERROR_NONE)
        return false;
    return ret_header->size <= search->end - position && ret_header->last_offset_delta >= 0 &&
           ret_header->base_offset >= search->offset_min &&
           ret_header->base_offset - search->offset_min <= INT32_MAX;
}

static enum error window_search(struct search *search, uint64_t position, size_t size,
                                bool *ret_found, uint64_t *ret_position)
{
    for (size_t i = 0; i + BATCH_HEADER_BYTES <= size; i++) {
        struct batch_header header;
        if (!is_plausible(search, search->window + i, position + i, &header))
            continue;
        if (header.size > search->budget) {
            *ret_found = true;
            *ret_position = search->end;
            return ERROR_NONE;
        }
        search->budget -= header.size;
        enum error error = crc_matches(search->segment, position + i, header.size, header.crc,
                                       search->sum_window, ret_found);
        if (error != ERROR_NONE)
            return error;
        if (*ret_found) {
            *ret_position = position + i;
            return ERROR_NONE;
        }
    }
    return ERROR_NONE;
}

enum error batch_search(struct segment *segment, uint64_t position, uint64_t end,
                        int64_t offset_min, bool *ret_found, uint64_t *ret_position)
{
    *ret_found = false;
    if (position >= end)
        return ERROR_NONE;
    struct search search = {.segment = segment,
                            .end = end,
                            .offset_min = offset_min,
                            .budget = (end - position) * SEARCH_COST_FACTOR};
    search.window = memory_allocate_raw((size_t)CHECK_WINDOW_BYTES * 2);
    if (search.window == NULL)
        return ERROR_OUT_OF_MEMORY;
    search.sum_window = search.window + CHECK_WINDOW_BYTES;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !*ret_found && end - position >= BATCH_HEADER_BYTES) {
        size_t wanted =
            end - position < CHECK_WINDOW_BYTES ? (size_t)(end - position) : CHECK_WINDOW_BYTES;
        size_t got;
        error = bytes_read(segment, position, search.window, wanted, &got);
        if (error != ERROR_NONE || got < BATCH_HEADER_BYTES)
            break;
        error = window_search(&search, position, got, ret_found, ret_position);
        position += got - BATCH_HEADER_BYTES + 1;
    }
    memory_free(search.window);
    return error;
}

/* ---- holes ---- */

static bool is_zero(const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != 0)
            return false;
    }
    return true;
}

/* Whether the first `size` bytes of a batch at `offset` or above are more than the leading zeros of
 * its base offset. */
static bool start_has_contents(int64_t offset, size_t size)
{
    uint8_t base_offset[8];
    store_be64(base_offset, (uint64_t)offset);
    return size >= sizeof base_offset || !is_zero(base_offset, size);
}

/* The writes of a file lie in sectors, and a sector is written or lost by the pieces that writes
 * have in it: so [position, end) shows a lost write where a sector's piece of it is zeros. In the
 * middle that piece is a whole sector. The one at the start may be as little as the first bytes of
 * a base offset: it tells something where they should not be zeros, `offset` being the least. */
static bool window_has_hole(const uint8_t *bytes, size_t size, uint64_t position, int64_t offset,
                            bool is_first, bool is_last)
{
    for (size_t at = 0; at < size;) {
        size_t piece = HOLE_SECTOR_BYTES - (size_t)((position + at) & (HOLE_SECTOR_BYTES - 1));
        bool ends_inside = piece > size - at;
        if (ends_inside)
            piece = size - at;
        bool starts_inside = at == 0 && piece < HOLE_SECTOR_BYTES && !ends_inside;
        bool counts = piece == HOLE_SECTOR_BYTES ||
                      (ends_inside && is_last && (at == 0 || piece >= HOLE_END_BYTES_MIN)) ||
                      (starts_inside && is_first && start_has_contents(offset, piece)) ||
                      (starts_inside && is_last && piece == size);
        if (counts && is_zero(bytes + at, piece))
            return true;
        at += piece;
    }
    return false;
}

/* The batch in [position, end) has only its last one or two bytes in the sector it ends in, and
 * they are zeros: a record without headers ends so. They were lost if its checksum holds with
 * others in their place; else it is something else that is wrong with it. Where it is not one batch
 * there is no telling. */
static enum error end_is_lost(struct segment *segment, uint64_t position, uint64_t end,
                              uint8_t *window, bool *ret_lost)
{
    size_t lost = (size_t)(end & (HOLE_SECTOR_BYTES - 1));
    size_t got;
    *ret_lost = false;
    if (lost == 0 || lost >= HOLE_END_BYTES_MIN || end - position < BATCH_HEADER_BYTES)
        return ERROR_NONE;
    enum error error = bytes_read(segment, end - lost, window, lost, &got);
    if (error != ERROR_NONE || got != lost || !is_zero(window, lost))
        return error;
    error = bytes_read(segment, position, window, BATCH_HEADER_BYTES, &got);
    if (error != ERROR_NONE)
        return error;
    struct batch_header header;
    uint32_t crc = 0;
    bool whole;
    *ret_lost = true;
    if (batch_header_peek(window, got, &header) != ERROR_NONE || header.size != end - position)
        return ERROR_NONE;
    error = bytes_sum(segment, position, header.size - lost, window, &crc, &whole);
    *ret_lost = false;
    for (uint32_t value = 1; error == ERROR_NONE && value >> (lost * 8) == 0; value++) {
        const uint8_t bytes[] = {(uint8_t)value, (uint8_t)(value >> 8)};
        *ret_lost = *ret_lost || crc32c(crc, bytes, lost) == header.crc;
    }
    return error;
}

enum error batch_hole_at(struct segment *segment, uint64_t position, uint64_t end, int64_t offset,
                         bool *ret_hole)
{
    *ret_hole = false;
    uint8_t *window = memory_allocate_raw(CHECK_WINDOW_BYTES);
    if (window == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = ERROR_NONE;
    bool is_first = true;
    uint64_t start_at = position;
    while (position < end && !*ret_hole) {
        /* Windows end where sectors do, so that none is seen in two halves. */
        uint64_t stop = (position + CHECK_WINDOW_BYTES) & ~(uint64_t)(HOLE_SECTOR_BYTES - 1);
        size_t wanted = (size_t)((stop < end ? stop : end) - position);
        size_t got;
        error = bytes_read(segment, position, window, wanted, &got);
        if (error != ERROR_NONE || got == 0)
            break;
        size_t start = got < BATCH_HEADER_BYTES ? got : BATCH_HEADER_BYTES;
        *ret_hole = (is_first && start >= sizeof offset && is_zero(window, start)) ||
                    window_has_hole(window, got, position, offset, is_first, position + got == end);
        is_first = false;
        position += got;
    }
    if (error == ERROR_NONE && !*ret_hole)
        error = end_is_lost(segment, start_at, end, window, ret_hole);
    memory_free(window);
    return error;
}

/* Whether the checksum in `start` holds for the rest of the file. That is then one batch, whatever
 * its offset, length and magic say, unless a crash has lost the sector that they begin in. */
static enum error is_last_batch(struct segment *segment, uint64_t position, uint64_t end,
                                const uint8_t *start, int64_t offset, bool *ret_is_last)
{
    size_t piece = HOLE_SECTOR_BYTES - (size_t)(position & (HOLE_SECTOR_BYTES - 1));
    *ret_is_last = false;
    bool may_lack_start =
        piece > BATCH_LENGTH_AT ||
        ((int64_t)load_be64(start) < offset && start_has_contents(offset | INT32_MAX, piece));
    if (may_lack_start && piece < BATCH_HEADER_BYTES && is_zero(start, piece))
        return ERROR_NONE;
    uint8_t *window = memory_allocate_raw(CHECK_WINDOW_BYTES);
    if (window == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint32_t crc = 0;
    bool whole;
    enum error error = bytes_sum(segment, position, end - position, window, &crc, &whole);
    memory_free(window);
    *ret_is_last = error == ERROR_NONE && whole && crc == load_be32(start + BATCH_CRC_AT);
    return error;
}

/* The number of offsets in a damaged batch. Two fields give it, and either may have changed. */
static int64_t offsets_count(const uint8_t *start, uint64_t size)
{
    uint64_t by_delta = (uint64_t)load_be32(start + BATCH_LAST_OFFSET_DELTA_AT) + 1;
    uint64_t by_count = load_be32(start + BATCH_RECORD_COUNT_AT);
    uint64_t most = by_delta > by_count ? by_delta : by_count;
    uint64_t least = by_delta + by_count - most;
    if (most == least || most <= size)
        return (int64_t)most;
    return least > 0 && least <= size ? (int64_t)least : 1;
}

enum error batch_was_whole(struct segment *segment, uint64_t position, uint64_t end, int64_t offset,
                           bool *ret_whole, int64_t *ret_end_offset)
{
    *ret_whole = false;
    uint8_t start[BATCH_HEADER_BYTES];
    if (end - position < sizeof start)
        return ERROR_NONE;
    size_t got;
    enum error error = bytes_read(segment, position, start, sizeof start, &got);
    if (error != ERROR_NONE || got != sizeof start)
        return error;
    /* Only what the checksum does not cover: the rest may be what has changed. Compaction leaves
     * gaps before a batch, and a lost start of an offset makes it smaller, never larger. */
    int64_t base_offset = (int64_t)load_be64(start + BATCH_BASE_OFFSET_AT);
    int32_t length = (int32_t)load_be32(start + BATCH_LENGTH_AT);
    bool has_offset =
        base_offset >= offset && base_offset - segment->place.base_offset <= INT32_MAX;
    uint64_t size = end - position;
    bool is_last;
    error = is_last_batch(segment, position, end, start, offset, &is_last);
    if (error != ERROR_NONE)
        return error;
    if (!is_last) {
        size = (uint64_t)length + BATCH_LENGTH_ENDS_AT;
        if (!has_offset || length < BATCH_LENGTH_MIN || start[BATCH_MAGIC_AT] != BATCH_MAGIC ||
            size > end - position)
            return ERROR_NONE;
        bool hole;
        error = batch_hole_at(segment, position, position + size, offset, &hole);
        if (error != ERROR_NONE || hole)
            return error;
    }
    base_offset = has_offset ? base_offset : offset;
    int64_t count = offsets_count(start, size);
    *ret_whole = true;
    *ret_end_offset =
        base_offset + (base_offset - segment->place.base_offset + count <= INT32_MAX ? count : 1);
    return ERROR_NONE;
}
