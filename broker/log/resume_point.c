/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of a resume point. */
#include "log/resume_point.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/check/segment_check.h"

#include <string.h>

enum {
    SIZE_AT = 8,
    CRC_AT = 12,
    TAIL_CRC_AT = 16,
    SEAL_AT = 20,
    NUMBERS_AT = SEAL_AT + SEAL_BYTES,
    NUMBER_BYTES = 8,
    EPOCH_BYTES = 3 * NUMBER_BYTES,
    ABORTED_BYTES = 4 * NUMBER_BYTES,
    ENDED_BYTES = 2 * NUMBER_BYTES,
};

static const uint8_t magic[SIZE_AT] = {'T', 'F', 'S', 'R', 'E', 'S', 'U', '1'};

/* ---- reading ---- */

struct input {
    struct slice left;
    bool has_failed;
};

static struct slice bytes_take(struct input *input, uint64_t size)
{
    input->has_failed = input->has_failed || size > input->left.size;
    struct slice taken = slice_from(input->left.data, input->has_failed ? 0 : (size_t)size);
    input->left = slice_from(taken.data + taken.size, input->left.size - taken.size);
    return taken;
}

static int64_t number_between(struct input *input, int64_t least, int64_t most)
{
    struct slice bytes = bytes_take(input, NUMBER_BYTES);
    int64_t number = input->has_failed ? least : (int64_t)load_be64(bytes.data);
    input->has_failed = input->has_failed || number < least || number > most;
    return input->has_failed ? least : number;
}

static int64_t number_take(struct input *input)
{
    return number_between(input, INT64_MIN, INT64_MAX);
}

static uint32_t count_take(struct input *input)
{
    return (uint32_t)number_between(input, 0, INT32_MAX);
}

static struct resume_index index_take(struct input *input, uint64_t entry_bytes)
{
    uint32_t file_count = count_take(input);
    return (struct resume_index){file_count, bytes_take(input, count_take(input) * entry_bytes)};
}

static struct producer producer_take(struct input *input)
{
    struct producer producer = {.id = number_take(input)};
    producer.epoch = (int16_t)number_take(input);
    producer.last_timestamp = number_take(input);
    producer.transaction_start_offset = number_between(input, -1, INT64_MAX);
    producer.marker_end = number_take(input);
    producer.coordinator_epoch = (int32_t)number_take(input);
    producer.batch_count = (uint8_t)number_between(input, 0, PRODUCER_BATCHES_MAX);
    producer.batch_next = producer.batch_count % PRODUCER_BATCHES_MAX;
    for (uint8_t i = 0; i < producer.batch_count; i++) {
        producer.batches[i].last_offset = number_between(input, 0, INT64_MAX);
        producer.batches[i].timestamp = number_take(input);
        producer.batches[i].last_sequence = (int32_t)number_take(input);
        producer.batches[i].offset_delta = (int32_t)count_take(input);
    }
    input->has_failed = input->has_failed || producer.id == PRODUCER_ID_NONE;
    return producer;
}

/* Finds the parts of point->bytes. */
static bool parts_find(struct resume_point *point)
{
    struct input input = {.left = slice_from(point->bytes + NUMBERS_AT, point->size - NUMBERS_AT)};
    point->tail_crc = load_be32(point->bytes + TAIL_CRC_AT);
    point->epochs = bytes_take(&input, (uint64_t)count_take(&input) * EPOCH_BYTES);
    point->sparse[0] = index_take(&input, OFFSET_ENTRY_BYTES);
    point->sparse[1] = index_take(&input, TIME_ENTRY_BYTES);
    point->sparse[2] = index_take(&input, LINE_ENTRY_BYTES);
    point->aborted = index_take(&input, ABORTED_BYTES);
    point->ended = bytes_take(&input, (uint64_t)count_take(&input) * ENDED_BYTES);
    point->producer_count = count_take(&input);
    point->producers = input.left;
    return seal_decode(point->bytes + SEAL_AT, -1, &point->seal) && point->seal.size > 0 &&
           point->seal.text_bytes >= 0 && !input.has_failed;
}

static uint32_t crc_of(const struct resume_point *point)
{
    return crc32c(0, point->bytes + TAIL_CRC_AT, point->size - TAIL_CRC_AT);
}

/* The file is overwritten in place, so the end of a longer point may follow. */
static bool point_decode(struct resume_point *point, size_t file_size)
{
    if (file_size < NUMBERS_AT || memcmp(point->bytes, magic, sizeof magic) != 0)
        return false;
    point->size = load_be32(point->bytes + SIZE_AT);
    if (point->size < NUMBERS_AT || point->size > file_size ||
        load_be32(point->bytes + CRC_AT) != crc_of(point) || !parts_find(point))
        return false;
    struct input input = {.left = point->producers};
    for (uint32_t i = 0; i < point->producer_count && !input.has_failed; i++)
        (void)producer_take(&input);
    return !input.has_failed && input.left.size == 0;
}

enum error resume_point_read(struct storage *storage, const char *directory,
                             struct resume_point *ret_point)
{
    char path[FILE_PATH_BYTES];
    char *text;
    size_t size;
    file_path_in(directory, RESUME_POINT_FILE_NAME, path);
    enum error error = storage_read_whole(storage, path, RESUME_POINT_BYTES_MAX, &text, &size);
    if (error != ERROR_NONE)
        return error == ERROR_TOO_LARGE ? ERROR_MALFORMED : error;
    *ret_point = (struct resume_point){.bytes = (uint8_t *)text};
    if (point_decode(ret_point, size))
        return ERROR_NONE;
    resume_point_done(ret_point);
    return ERROR_MALFORMED;
}

void resume_point_done(struct resume_point *point)
{
    memory_free(point->bytes);
    *point = (struct resume_point){0};
}

bool resume_point_has_epochs(const struct resume_point *point, const struct epoch_cache *epochs,
                             int64_t start)
{
    for (struct input input = {.left = point->epochs}; input.left.size > 0;) {
        int64_t epoch = number_take(&input);
        int64_t first = number_take(&input);
        int64_t end = number_take(&input);
        if (first < start)
            first = start;
        if (first < end &&
            (epoch_cache_at(epochs, first) != epoch || epoch_cache_at(epochs, end - 1) != epoch))
            return false;
    }
    return true;
}

enum error resume_point_add_aborted(const struct resume_point *point,
                                    struct transaction_index *index)
{
    struct input input = {.left = point->aborted.later};
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && input.left.size > 0) {
        struct transaction_entry entry = {.producer_id = number_take(&input)};
        entry.first_offset = number_take(&input);
        entry.last_offset = number_take(&input);
        entry.last_stable_offset = number_take(&input);
        error = transaction_index_add(index, &entry);
    }
    return error;
}

enum error resume_point_add_ended(const struct resume_point *point, struct log *log)
{
    struct input input = {.left = point->ended};
    enum error error = log_ended_reserve(log, (uint32_t)(input.left.size / ENDED_BYTES));
    while (error == ERROR_NONE && input.left.size > 0) {
        struct producer_end end = {.first_offset = number_take(&input)};
        end.last_offset = number_take(&input);
        log_ended_truncate(log, end.last_offset); /* An earlier segment's scan may have added it. */
        log_ended_add(log, &end);
    }
    return error;
}

enum error resume_point_add_producers(const struct resume_point *point,
                                      struct producer_state *state)
{
    struct input input = {.left = point->producers};
    /* They are in the order of their hashes, and would cluster in a table that grows. */
    enum error error = point->producer_count == 0
                           ? ERROR_NONE
                           : producer_state_reserve_new(state, point->producer_count);
    for (uint32_t i = 0; error == ERROR_NONE && i < point->producer_count; i++) {
        struct producer producer = producer_take(&input);
        error = producer_state_restore(state, &producer);
    }
    return error;
}

/* ---- writing ---- */

struct output {
    uint8_t *bytes; /* NULL: only the size is counted. */
    size_t size;
};

static void number_put(struct output *output, int64_t number)
{
    if (output->bytes != NULL)
        store_be64(output->bytes + output->size, (uint64_t)number);
    output->size += NUMBER_BYTES;
}

static void epochs_put(struct output *output, const struct log *log, int64_t base, int64_t end)
{
    struct epoch_cache epochs = log_epochs_between(log, base, end);
    number_put(output, epochs.count);
    for (uint32_t i = 0; i < epochs.count; i++) {
        const struct epoch_entry *entry = &epochs.entries[i];
        number_put(output, entry->epoch);
        number_put(output, entry->start_offset > base ? entry->start_offset : base);
        number_put(output, i + 1 < epochs.count ? entry[1].start_offset : end);
    }
}

static void sparse_put(struct output *output, const struct sparse_index *index)
{
    size_t size = (size_t)index->pending_count * index->entry_bytes;
    number_put(output, index->file_count);
    number_put(output, index->pending_count);
    if (output->bytes != NULL && size > 0)
        memcpy(output->bytes + output->size, index->pending, size);
    output->size += size;
}

static void aborted_put(struct output *output, const struct transaction_index *index)
{
    number_put(output, index->file_count);
    number_put(output, index->count - index->file_count);
    for (uint32_t i = index->file_count; i < index->count; i++) {
        struct transaction_entry entry = transaction_index_at(index, i);
        number_put(output, entry.producer_id);
        number_put(output, entry.first_offset);
        number_put(output, entry.last_offset);
        number_put(output, entry.last_stable_offset);
    }
}

/* A snapshot has only a producer's last batch, but after a crash a client repeats up to five. */
static void producer_put(struct output *output, const struct producer *producer)
{
    number_put(output, producer->id);
    number_put(output, producer->epoch);
    number_put(output, producer->last_timestamp);
    number_put(output, producer->transaction_start_offset);
    number_put(output, producer->marker_end);
    number_put(output, producer->coordinator_epoch);
    number_put(output, producer->batch_count);
    for (int age = producer->batch_count; age > 0; age--) {
        int at = (producer->batch_next + PRODUCER_BATCHES_MAX - age) % PRODUCER_BATCHES_MAX;
        number_put(output, producer->batches[at].last_offset);
        number_put(output, producer->batches[at].timestamp);
        number_put(output, producer->batches[at].last_sequence);
        number_put(output, producer->batches[at].offset_delta);
    }
}

static void log_put(struct output *output, const struct log *log)
{
    const struct segment *active = log_active(log);
    output->size = NUMBERS_AT;
    epochs_put(output, log, active->place.base_offset, active->next_offset);
    sparse_put(output, &active->offsets);
    sparse_put(output, &active->times);
    sparse_put(output, &active->lines);
    aborted_put(output, &active->aborted);
    number_put(output, log->ended_count);
    for (uint32_t i = 0; i < log->ended_count; i++) {
        number_put(output, log->ended[i].first_offset);
        number_put(output, log->ended[i].marker_offset);
    }
    number_put(output, log->producers.count);
    for (uint32_t i = 0; i < log->producers.capacity; i++) {
        if (log->producers.table[i].id != PRODUCER_ID_NONE)
            producer_put(output, &log->producers.table[i]);
    }
}

enum error resume_point_make(const struct log *log, struct resume_point *ret_point)
{
    struct output output = {0};
    log_put(&output, log);
    if (output.size > RESUME_POINT_BYTES_MAX)
        return ERROR_TOO_LARGE;
    output.bytes = memory_allocate(output.size);
    if (output.bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    log_put(&output, log);
    struct seal seal = segment_seal_so_far(log_active(log));
    seal_encode(&seal, output.bytes + SEAL_AT);
    memcpy(output.bytes, magic, sizeof magic);
    store_be32(output.bytes + SIZE_AT, (uint32_t)output.size);
    *ret_point = (struct resume_point){.bytes = output.bytes, .size = output.size};
    bool is_whole = parts_find(ret_point);
    ASSERT(is_whole);
    return ERROR_NONE;
}

void resume_point_finish(struct resume_point *point, uint32_t tail_crc)
{
    store_be32(point->bytes + TAIL_CRC_AT, tail_crc);
    store_be32(point->bytes + CRC_AT, crc_of(point));
}
