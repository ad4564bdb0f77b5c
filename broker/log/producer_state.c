/* SPDX-License-Identifier: Apache-2.0 */
/* Idempotent producers: checking their batches and remembering them. */
#include "log/producer_state.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/search.h"
#include "log/producer_budget.h"
#include "log/set_aside.h"
#include "record/walk.h"

#include <string.h>

enum { PRODUCER_TABLE_MIN = 4, RESTORERS_KEPT_MAX = 64 };

void producer_state_init(struct producer_state *state)
{
    *state = (struct producer_state){0};
}

void producer_state_done(struct producer_state *state)
{
    producer_budget_count(state, 0);
    memory_free(state->table);
    memory_free(state->open);
    producer_state_init(state);
}

void producer_state_clear(struct producer_state *state)
{
    producer_state_done(state);
}

/* ---- the table ---- */

static uint32_t place_of(const struct producer_state *state, int64_t id)
{
    uint64_t hash = (uint64_t)id * 0x9e3779b97f4a7c15u;
    return (uint32_t)(hash >> 32) & (state->capacity - 1);
}

/* The producer's place, or the free place where it would go. The table is never full. */
static struct producer *table_slot(const struct producer_state *state, int64_t id)
{
    uint32_t place = place_of(state, id);
    while (state->table[place].id != id && state->table[place].id != PRODUCER_ID_NONE)
        place = (place + 1) & (state->capacity - 1);
    return &state->table[place];
}

const struct producer *producer_state_find(const struct producer_state *state, int64_t id)
{
    if (state->capacity == 0)
        return NULL;
    const struct producer *producer = table_slot(state, id);
    return producer->id == id ? producer : NULL;
}

/* Moves the producers to a table of `capacity` places. */
static enum error table_rebuild(struct producer_state *state, uint32_t capacity)
{
    struct producer *table = memory_allocate_array(capacity, sizeof *table);
    if (table == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < capacity; i++)
        table[i].id = PRODUCER_ID_NONE;
    struct producer_state fresh = *state;
    fresh.table = table;
    fresh.capacity = capacity;
    for (uint32_t i = 0; i < state->capacity; i++) {
        if (state->table[i].id != PRODUCER_ID_NONE)
            *table_slot(&fresh, state->table[i].id) = state->table[i];
    }
    memory_free(state->table);
    *state = fresh;
    return ERROR_NONE;
}

enum error producer_state_reserve_new(struct producer_state *state, uint32_t count)
{
    uint32_t capacity = state->capacity == 0 ? PRODUCER_TABLE_MIN : state->capacity;
    while (state->count + count > capacity / 4 * 3) {
        if (capacity > UINT32_MAX / 4)
            return ERROR_OUT_OF_MEMORY;
        capacity *= 2;
    }
    return capacity == state->capacity ? ERROR_NONE : table_rebuild(state, capacity);
}

void producer_state_shrink(struct producer_state *state)
{
    uint32_t capacity = state->capacity;
    while (capacity > PRODUCER_SHARE_MIN && state->count < capacity / 4)
        capacity /= 2;
    if (capacity == state->capacity)
        return;
    (void)table_rebuild(state, capacity); /* Without memory the larger table stays. */
}

static struct producer *table_add(struct producer_state *state, int64_t id)
{
    struct producer *producer = table_slot(state, id);
    if (producer->id == id)
        return producer;
    state->count++;
    ASSERT(state->count < state->capacity);
    *producer = (struct producer){.id = id,
                                  .last_timestamp = TIMESTAMP_NONE,
                                  .transaction_start_offset = -1,
                                  .coordinator_epoch = -1,
                                  .epoch = PRODUCER_EPOCH_NONE};
    return producer;
}

/* ---- open transactions ---- */

enum error producer_state_reserve_open(struct producer_state *state, uint32_t count)
{
    return array_room(state->open, state->open_capacity, state->open_count, count)
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

/* The first that begins at `offset` or above. */
static uint32_t open_place(const struct producer_state *state, int64_t offset)
{
    return lower_bound(i, 0, state->open_count, state->open[i] < offset);
}

static void open_add(struct producer_state *state, int64_t first_offset)
{
    ASSERT(state->open_count < state->open_capacity);
    uint32_t place = open_place(state, first_offset); /* The end, but for those of a snapshot. */
    memmove(&state->open[place + 1], &state->open[place],
            (state->open_count - place) * sizeof *state->open);
    state->open[place] = first_offset;
    state->open_count++;
}

static void open_remove(struct producer_state *state, int64_t first_offset)
{
    uint32_t place = open_place(state, first_offset);
    ASSERT(place < state->open_count && state->open[place] == first_offset);
    state->open_count--;
    memmove(&state->open[place], &state->open[place + 1],
            (state->open_count - place) * sizeof *state->open);
}

enum error producer_state_reserve(struct producer_state *state, const struct batch_header *header)
{
    if (!batch_has_producer(header))
        return ERROR_NONE;
    enum error error = ERROR_NONE;
    if (batch_is_transactional(header) && !batch_is_control(header))
        error = producer_state_reserve_open(state, 1);
    if (error == ERROR_NONE && producer_state_find(state, header->producer_id) == NULL)
        error = producer_state_reserve_new(state, 1);
    return error;
}

/* Takes out the producer at `place`, moving those behind it that would not be found any more. */
static void table_remove(struct producer_state *state, uint32_t place)
{
    uint32_t mask = state->capacity - 1;
    state->table[place].id = PRODUCER_ID_NONE;
    state->count--;
    for (uint32_t next = (place + 1) & mask; state->table[next].id != PRODUCER_ID_NONE;
         next = (next + 1) & mask) {
        struct producer moved = state->table[next];
        state->table[next].id = PRODUCER_ID_NONE;
        *table_slot(state, moved.id) = moved;
    }
}

void producer_state_forget(struct producer_state *state, int64_t id)
{
    const struct producer *producer = producer_state_find(state, id);
    ASSERT(producer == NULL || producer->transaction_start_offset < 0);
    if (producer != NULL)
        table_remove(state, (uint32_t)(producer - state->table));
}

void producer_state_close(struct producer_state *state, int64_t id)
{
    struct producer *producer = table_slot(state, id);
    ASSERT(producer->id == id);
    open_remove(state, producer->transaction_start_offset);
    producer->transaction_start_offset = -1;
}

/* ---- batches ---- */

static const struct producer_batch *batch_latest(const struct producer *producer)
{
    if (producer->batch_count == 0)
        return NULL;
    return &producer
                ->batches[(producer->batch_next + PRODUCER_BATCHES_MAX - 1) % PRODUCER_BATCHES_MAX];
}

int32_t producer_last_sequence(const struct producer *producer)
{
    const struct producer_batch *latest = batch_latest(producer);
    return latest == NULL ? SEQUENCE_NONE : latest->last_sequence;
}

int64_t producer_last_offset(const struct producer *producer)
{
    const struct producer_batch *latest = batch_latest(producer);
    return latest == NULL ? -1 : latest->last_offset;
}

static void batch_push(struct producer *producer, struct producer_batch batch)
{
    producer->batches[producer->batch_next] = batch;
    producer->batch_next = (uint8_t)((producer->batch_next + 1) % PRODUCER_BATCHES_MAX);
    if (producer->batch_count < PRODUCER_BATCHES_MAX)
        producer->batch_count++;
}

static struct producer_batch batch_of(const struct batch_header *header)
{
    return (struct producer_batch){.last_offset = batch_last_offset(header),
                                   .timestamp = header->max_timestamp,
                                   .last_sequence = batch_last_sequence(header),
                                   .offset_delta = header->last_offset_delta};
}

/* Reads the one record of a control batch. False for kinds that are no transaction's end, and for a
 * compressed one, which nobody writes. */
static bool marker_read(const struct batch_header *header, struct control_record *ret_control)
{
    struct record_walk walk;
    struct record record;
    if (batch_codec(header) != CODEC_NONE)
        return false;
    bool found =
        record_walk_init(&walk, header, NULL, CODEC_DECOMPRESSED_BYTES_MAX) == ERROR_NONE &&
        record_walk_next(&walk, &record) &&
        control_record_read(&record, ret_control) == ERROR_NONE && ret_control->is_transaction_end;
    record_walk_done(&walk);
    return found;
}

/* ---- checking ---- */

enum error producer_state_check_marker(const struct producer_state *state, int64_t producer_id,
                                       int16_t producer_epoch, int32_t coordinator_epoch,
                                       int8_t transaction_version)
{
    const struct producer *producer = producer_state_find(state, producer_id);
    if (producer == NULL)
        return ERROR_NONE;
    bool is_late = transaction_version >= 2 && producer->transaction_start_offset >= 0 &&
                   producer_epoch == producer->epoch;
    if (producer_epoch < producer->epoch || is_late)
        return ERROR_INVALID_PRODUCER_EPOCH;
    if (coordinator_epoch < producer->coordinator_epoch)
        return ERROR_TRANSACTION_COORDINATOR_FENCED;
    return ERROR_NONE;
}

static enum error marker_check(const struct producer_state *state,
                               const struct batch_header *header)
{
    struct control_record control;
    if (!marker_read(header, &control))
        return ERROR_NONE;
    return producer_state_check_marker(state, header->producer_id, header->producer_epoch,
                                       control.coordinator_epoch, 0);
}

/* Kafka: ProducerAppendInfo.checkProducerEpoch, checkSequence, appendDataBatch. */
static enum error data_check(const struct producer *producer, const struct batch_header *header)
{
    if (header->producer_epoch < producer->epoch)
        return ERROR_INVALID_PRODUCER_EPOCH;
    if (producer->epoch != PRODUCER_EPOCH_NONE && header->base_sequence != SEQUENCE_NONE) {
        if (header->producer_epoch != producer->epoch) {
            if (header->base_sequence != 0)
                return ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
        } else {
            int32_t last = producer_last_sequence(producer);
            int32_t expected = last == SEQUENCE_NONE ? 0 : sequence_add(last, 1);
            if (header->base_sequence != expected)
                return ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
        }
    }
    if (producer->transaction_start_offset >= 0 && !batch_is_transactional(header))
        return ERROR_INVALID_TXN_STATE;
    return ERROR_NONE;
}

static const struct producer_batch *duplicate_find(const struct producer *producer,
                                                   const struct batch_header *header)
{
    if (header->producer_epoch != producer->epoch || header->base_sequence == SEQUENCE_NONE)
        return NULL;
    for (uint8_t i = 0; i < producer->batch_count; i++) {
        const struct producer_batch *batch = &producer->batches[i];
        if (batch->last_sequence == batch_last_sequence(header) &&
            batch->offset_delta == header->last_offset_delta)
            return batch;
    }
    return NULL;
}

enum log_producer_verdict producer_state_check(const struct producer_state *state,
                                               const struct batch_header *header,
                                               struct log_duplicate *ret_duplicate,
                                               enum error *ret_error)
{
    if (!batch_has_producer(header))
        return LOG_PRODUCER_APPEND;
    const struct producer *producer = producer_state_find(state, header->producer_id);
    if (producer == NULL)
        return LOG_PRODUCER_APPEND; /* Check 21: unknown producers may begin anywhere. */
    enum error error;
    if (batch_is_control(header)) {
        error = marker_check(state, header);
    } else {
        const struct producer_batch *duplicate = duplicate_find(producer, header);
        if (duplicate != NULL) {
            *ret_duplicate = (struct log_duplicate){.base_offset = duplicate->last_offset -
                                                                   duplicate->offset_delta,
                                                    .timestamp = duplicate->timestamp};
            return LOG_PRODUCER_DUPLICATE;
        }
        error = data_check(producer, header);
    }
    if (error == ERROR_NONE)
        return LOG_PRODUCER_APPEND;
    *ret_error = error;
    return LOG_PRODUCER_REFUSE;
}

/* ---- taking note ---- */

/* A new epoch's sequences begin anew. */
static void epoch_begin(struct producer *producer, int16_t epoch)
{
    if (producer->epoch == epoch)
        return;
    producer->epoch = epoch;
    producer->batch_count = 0;
    producer->batch_next = 0;
}

static void marker_update(struct producer_state *state, struct producer *producer,
                          const struct batch_header *header, struct producer_end *ret_end)
{
    struct control_record control;
    if (!marker_read(header, &control))
        return;
    epoch_begin(producer, header->producer_epoch);
    producer->marker_end = batch_last_offset(header) + 1;
    producer->coordinator_epoch = control.coordinator_epoch;
    producer->last_timestamp = header->max_timestamp;
    producer->idle_since_ms = 0;
    int64_t first_offset = producer->transaction_start_offset;
    if (first_offset < 0)
        return;
    producer->transaction_start_offset = -1;
    open_remove(state, first_offset);
    int64_t oldest = producer_state_oldest_transaction(state);
    *ret_end = (struct producer_end){.is_end = true,
                                     .is_aborted = !control.is_commit,
                                     .producer_id = producer->id,
                                     .first_offset = first_offset,
                                     .last_offset = batch_last_offset(header),
                                     .last_stable_offset =
                                         oldest >= 0 ? oldest : batch_last_offset(header) + 1};
}

void producer_state_update(struct producer_state *state, const struct batch_header *header,
                           struct producer_end *ret_end)
{
    *ret_end = (struct producer_end){.is_end = false};
    if (!batch_has_producer(header))
        return;
    ASSERT(state->capacity > 0);
    struct producer *producer = table_add(state, header->producer_id);
    if (batch_is_control(header)) {
        marker_update(state, producer, header, ret_end);
        return;
    }
    epoch_begin(producer, header->producer_epoch);
    producer->last_timestamp = header->max_timestamp;
    producer->idle_since_ms = 0;
    batch_push(producer, batch_of(header));
    if (batch_is_transactional(header) && producer->transaction_start_offset < 0) {
        producer->transaction_start_offset = header->base_offset;
        open_add(state, header->base_offset);
    }
}

void producer_state_recall(struct producer_state *state, const struct batch_header *header)
{
    if (!batch_has_producer(header) || batch_is_control(header) || state->capacity == 0)
        return;
    struct producer *producer = table_slot(state, header->producer_id);
    if (producer->id != header->producer_id || producer->epoch != header->producer_epoch ||
        producer->batch_count == 0)
        return;
    uint8_t last =
        (uint8_t)((producer->batch_next + PRODUCER_BATCHES_MAX - 1) % PRODUCER_BATCHES_MAX);
    struct producer_batch latest = producer->batches[last];
    if (batch_last_offset(header) >= latest.last_offset)
        return;
    producer->batches[last] = batch_of(header);
    batch_push(producer, latest);
}

enum error producer_state_restore(struct producer_state *state, const struct producer *producer)
{
    bool is_open = producer->transaction_start_offset >= 0;
    enum error error = producer_state_reserve_new(state, 1);
    if (error == ERROR_NONE && is_open)
        error = producer_state_reserve_open(state, 1);
    if (error != ERROR_NONE)
        return error;
    struct producer *place = table_add(state, producer->id);
    if (place->transaction_start_offset >= 0) /* A damaged snapshot has it twice. */
        open_remove(state, place->transaction_start_offset);
    *place = *producer;
    if (is_open)
        open_add(state, producer->transaction_start_offset);
    return ERROR_NONE;
}

/* Timestamps are the client's, and those of a backfill are old from the start. So the producer must
 * also have been idle by our clock, or its retry of a stored batch would be stored again. */
static bool is_expired(const struct producer *producer, int64_t wall_clock_ms,
                       int64_t expiration_ms, bool is_crowded)
{
    int64_t idle_ms = wall_clock_ms - producer->idle_since_ms;
    if (is_crowded && idle_ms >= PRODUCER_RETRIES_OVER_MS)
        return true;
    return wall_clock_ms - producer->last_timestamp >= expiration_ms &&
           (idle_ms >= expiration_ms || idle_ms >= PRODUCER_RETRIES_OVER_MS);
}

int64_t producer_state_expire(struct producer_state *state, int64_t wall_clock_ms,
                              int64_t expiration_ms)
{
    uint32_t restorers = 0;
    int64_t expired_end = 0, oldest_kept = INT64_MAX;
    bool is_crowded = producer_budget_is_crowded(state);
    if (expiration_ms < 0)
        return 0;
    for (uint32_t place = 0; place < state->capacity;) {
        struct producer *producer = &state->table[place];
        if (producer->idle_since_ms == 0)
            producer->idle_since_ms = wall_clock_ms;
        /* A restore writes old timestamps, and relies on its sequences to store each record once.
         */
        bool stays = expiration_ms > 0 && set_aside_is_restorer(producer->id) &&
                     restorers++ < RESTORERS_KEPT_MAX;
        if (producer->id == PRODUCER_ID_NONE || stays || producer->transaction_start_offset >= 0) {
            place++;
            continue;
        }
        int64_t offset = producer_newest_offset(producer);
        if (is_expired(producer, wall_clock_ms, expiration_ms, is_crowded)) {
            if (offset >= expired_end && offset < INT64_MAX)
                expired_end = offset + 1;
            table_remove(state, place); /* Another may have moved here. */
        } else {
            if (offset >= 0 && offset < oldest_kept)
                oldest_kept = offset;
            place++;
        }
    }
    return expired_end < oldest_kept ? expired_end : oldest_kept;
}

void producer_state_cut_off(struct producer_state *state, int64_t cutoff)
{
    for (uint32_t place = 0; place < state->capacity;) {
        const struct producer *producer = &state->table[place];
        if (producer->id != PRODUCER_ID_NONE && producer_is_cut_off(producer, cutoff))
            table_remove(state, place); /* Another may have moved here. */
        else
            place++;
    }
}

/* False: nothing is left of it. */
static bool producer_trim(struct producer *producer, int64_t offset)
{
    const struct producer before = *producer;
    producer->batch_count = producer->batch_next = 0;
    for (int age = before.batch_count; age > 0; age--) {
        int at = (before.batch_next + PRODUCER_BATCHES_MAX - age) % PRODUCER_BATCHES_MAX;
        if (before.batches[at].last_offset >= offset)
            batch_push(producer, before.batches[at]);
    }
    if (producer->marker_end <= offset)
        producer->coordinator_epoch = -1;
    return producer->batch_count > 0 || producer->marker_end > offset ||
           producer->transaction_start_offset >= 0;
}

void producer_state_forget_below(struct producer_state *state, int64_t offset)
{
    for (uint32_t place = 0; place < state->capacity;) {
        struct producer *producer = &state->table[place];
        if (producer->id != PRODUCER_ID_NONE && !producer_trim(producer, offset))
            table_remove(state, place); /* Another may have moved here. */
        else
            place++;
    }
}
