/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the indexes of a checkpoint's tails, and chains each row's extents from its end back. */
#include "backup/checkpoint.h"

#include "backup/transfers.h"
#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { READS_MAX = 16, PARALLEL_INDEX_BYTES_MAX = 4 << 20 };

struct index_read {
    struct bucket_request request;
    const struct checkpoint *checkpoint;
    uint32_t tail;
    struct tail_extent *extents; /* Only those that a row needs. */
    uint32_t count;
};

struct chain {
    uint32_t first, count; /* In `all`. */
    int64_t missing_below; /* The offsets before it are in no extent; -1: nothing is missing. */
    uint32_t before_tail;  /* They were in a tail older than this one. */
};

struct tail_indexes {
    struct checkpoint_extents *owner;
    bool reads_large; /* Large indexes are read after the others, one at a time. */
    struct checkpoint_extent *all;
    size_t count, capacity;
    enum error *tail_errors;
    struct chain *chains; /* For each row. */
    bool is_chained;
};

/* ---- chaining ---- */

static int place_order(const struct tail_extent *extent, const struct uuid *topic_id,
                       int32_t partition)
{
    int order = memcmp(&extent->topic_id, topic_id, UUID_BYTES);
    return order != 0 ? order : (extent->partition > partition) - (extent->partition < partition);
}

static int extent_order(const void *a, const void *b)
{
    const struct checkpoint_extent *one = a, *other = b;
    int order = place_order(&one->extent, &other->extent.topic_id, other->extent.partition);
    if (order == 0)
        order = (one->tail > other->tail) - (one->tail < other->tail);
    return order != 0 ? order
                      : (one->extent.base_offset > other->extent.base_offset) -
                            (one->extent.base_offset < other->extent.base_offset);
}

/* The row's extents lie from `first` to `end`, oldest first. Those that count move to the end. */
static struct chain chain_make(struct tail_indexes *indexes, const struct checkpoint_row *row,
                               uint32_t first, uint32_t end)
{
    int64_t floor = checkpoint_row_floor(row), wanted = row->end_offset;
    struct chain chain = {.first = end, .before_tail = indexes->owner->checkpoint->tail_count};
    for (uint32_t i = end; i-- > first && wanted > floor;) {
        struct checkpoint_extent found = indexes->all[i];
        if (found.extent.base_offset >= wanted)
            continue;
        if (found.extent.end_offset < wanted)
            break;
        found.to_offset = wanted;
        wanted = found.extent.base_offset > floor ? found.extent.base_offset : floor;
        found.from_offset = wanted;
        chain.before_tail = found.tail;
        indexes->all[--chain.first] = found;
    }
    chain.count = end - chain.first;
    chain.missing_below = wanted > floor ? wanted : -1;
    return chain;
}

static void chains_make(void *context)
{
    struct tail_indexes *indexes = context;
    const struct checkpoint *checkpoint = indexes->owner->checkpoint;
    if (indexes->count > 0)
        qsort(indexes->all, indexes->count, sizeof *indexes->all, extent_order);
    for (uint32_t i = 0, end = 0; i < checkpoint->row_count; i++) {
        const struct checkpoint_row *row = &checkpoint->rows[i];
        uint32_t first = end;
        while (end < indexes->count &&
               place_order(&indexes->all[end].extent, &row->topic_id, row->partition) == 0)
            end++;
        indexes->chains[i] = chain_make(indexes, row, first, end);
    }
}

/* ---- reading ---- */

static void index_arrived(struct bucket_request *request)
{
    struct index_read *read = container_of(request, struct index_read, request);
    const struct checkpoint *checkpoint = read->checkpoint;
    uint32_t count = 0;
    request->error = tail_index_decode(&checkpoint->tails[read->tail],
                                       slice_from(request->body->data, request->body->size),
                                       &read->extents, &count);
    for (uint32_t i = 0; i < count; i++) {
        const struct tail_extent *extent = &read->extents[i];
        const struct checkpoint_row *row =
            checkpoint_row_find(checkpoint, &extent->topic_id, extent->partition);
        if (row != NULL && read->tail >= row->first_tail &&
            extent->end_offset > checkpoint_row_floor(row))
            read->extents[read->count++] = *extent;
    }
}

static enum error index_keep(struct tail_indexes *indexes, const struct index_read *read)
{
    if (indexes->count + read->count > CHECKPOINT_EXTENTS_MAX)
        return ERROR_TOO_LARGE;
    if (!array_room(indexes->all, indexes->capacity, indexes->count, read->count))
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < read->count; i++)
        indexes->all[indexes->count++] =
            (struct checkpoint_extent){.extent = read->extents[i], .tail = read->tail};
    return ERROR_NONE;
}

static enum error index_read_await(struct procedure *self, void *context, size_t index,
                                   struct failure *failure)
{
    struct tail_indexes *indexes = context;
    struct index_read read = {.checkpoint = indexes->owner->checkpoint, .tail = (uint32_t)index};
    const struct tail_name *tail = &read.checkpoint->tails[index];
    if ((tail->index_bytes > PARALLEL_INDEX_BYTES_MAX) != indexes->reads_large)
        return ERROR_NONE;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_TAIL, &read.checkpoint->name.generation, &tail->id, key);
    bucket_request_init(&read.request, indexes->owner->bucket, BUCKET_GET, key);
    read.request.is_range = true;
    read.request.position = tail_index_position(tail);
    read.request.size = tail->index_bytes;
    read.request.arrived = index_arrived;
    enum error error = transfer_await(self, &read.request, failure);
    if (error == ERROR_NOT_FOUND || error == ERROR_MALFORMED || error == ERROR_CORRUPT_MESSAGE) {
        indexes->tail_errors[index] = error;
        error = ERROR_NONE;
    } else if (error == ERROR_NONE) {
        error = index_keep(indexes, &read);
    }
    memory_free(read.extents);
    return error;
}

enum error checkpoint_extents_await(struct procedure *self, struct checkpoint_extents *extents,
                                    struct failure *ret_failure)
{
    const struct checkpoint *checkpoint = extents->checkpoint;
    uint32_t count = checkpoint->tail_count;
    char step[CHECKPOINT_NAME_BYTES + 32];
    (void)snprintf(step, sizeof step, "read the tails of %s", checkpoint->name.text);
    *ret_failure = (struct failure){0};
    struct tail_indexes *indexes = extents->indexes = memory_new(sizeof *indexes);
    indexes->owner = extents;
    indexes->tail_errors = memory_allocate_array(count, sizeof *indexes->tail_errors);
    indexes->chains = memory_allocate_array(checkpoint->row_count, sizeof *indexes->chains);
    if (indexes->tail_errors == NULL || indexes->chains == NULL)
        return failure_at(ret_failure, ERROR_OUT_OF_MEMORY, "%s", step);
    enum error error =
        transfers_await(self, count, READS_MAX, index_read_await, indexes, step, ret_failure);
    indexes->reads_large = true;
    if (error == ERROR_NONE)
        error = transfers_await(self, count, 1, index_read_await, indexes, step, ret_failure);
    if (error != ERROR_NONE)
        return error;
    error = work_await(self, WORK_UPKEEP, chains_make, indexes);
    indexes->is_chained = error == ERROR_NONE;
    return error == ERROR_NONE ? error : failure_at(ret_failure, error, "%s", step);
}

void checkpoint_extents_done(struct checkpoint_extents *extents)
{
    struct tail_indexes *indexes = extents->indexes;
    if (indexes == NULL)
        return;
    memory_free(indexes->all);
    memory_free(indexes->tail_errors);
    memory_free(indexes->chains);
    memory_free(indexes);
    extents->indexes = NULL;
}

enum error checkpoint_extents_of(const struct checkpoint_extents *extents,
                                 const struct checkpoint_row *row,
                                 const struct checkpoint_extent **ret_extents, uint32_t *ret_count,
                                 struct failure *failure)
{
    const struct checkpoint *checkpoint = extents->checkpoint;
    const struct tail_indexes *indexes = extents->indexes;
    row = checkpoint_row_find(checkpoint, &row->topic_id, row->partition); /* It may be a copy. */
    ASSERT(row != NULL && indexes->is_chained);
    const struct chain *chain = &indexes->chains[row - checkpoint->rows];
    *ret_extents = chain->count == 0 ? NULL : &indexes->all[chain->first];
    *ret_count = chain->count;
    if (chain->missing_below < 0)
        return ERROR_NONE;
    for (uint32_t i = chain->before_tail; i-- > row->first_tail;) {
        if (indexes->tail_errors[i] == ERROR_NONE)
            continue;
        char key[BUCKET_KEY_BYTES];
        object_key(OBJECT_TAIL, &checkpoint->name.generation, &checkpoint->tails[i].id, key);
        return failure_because(failure, ERROR_CORRUPT_MESSAGE, "%s is %s", key,
                               indexes->tail_errors[i] == ERROR_NOT_FOUND ? "missing" : "damaged");
    }
    return failure_because(failure, ERROR_CORRUPT_MESSAGE,
                           "no tail of checkpoint %s has the records before offset %" PRId64,
                           checkpoint->name.text, chain->missing_below);
}
