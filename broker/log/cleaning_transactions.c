/* SPDX-License-Identifier: Apache-2.0 */
/* What a cleaning must know of transactions and their producers (Kafka: CleanedTransactionMetadata,
 * Cleaner.checkBatchRetention). A marker is needed as long as a batch of its transaction is there,
 * emptied or not: without it the transaction would be open for ever. */
#include "log/cleaning_state.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/log_state.h"

#include <stdlib.h>

/* ---- what the log knows ---- */

static int producer_compare(const void *left, const void *right)
{
    const struct cleaning_producer *a = left;
    const struct cleaning_producer *b = right;
    return a->id < b->id ? -1 : a->id > b->id;
}

static bool producers_copy(struct log_cleaning *cleaning, const struct producer_state *producers)
{
    cleaning->producers = memory_allocate_array(producers->count, sizeof *cleaning->producers);
    if (cleaning->producers == NULL)
        return false;
    for (uint32_t i = 0; i < producers->capacity; i++) {
        const struct producer *producer = &producers->table[i];
        if (producer->id != PRODUCER_ID_NONE)
            cleaning->producers[cleaning->producer_count++] = (struct cleaning_producer){
                producer->id, producer_last_offset(producer), producer->epoch};
    }
    qsort(cleaning->producers, cleaning->producer_count, sizeof *cleaning->producers,
          producer_compare);
    return true;
}

static int aborted_compare(const void *left, const void *right)
{
    const struct transaction_entry *a = left;
    const struct transaction_entry *b = right;
    if (a->producer_id != b->producer_id)
        return a->producer_id < b->producer_id ? -1 : 1;
    return a->first_offset < b->first_offset ? -1 : a->first_offset > b->first_offset;
}

/* The markers may lie behind what is compacted. */
static bool aborted_copy(struct log_cleaning *cleaning, const struct log *log)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < log->segment_count; i++)
        count += log->segments[i]->aborted.count;
    if (count == 0)
        return true;
    cleaning->aborted = memory_allocate_array(count, sizeof *cleaning->aborted);
    if (cleaning->aborted == NULL)
        return false;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct transaction_index *index = &log->segments[i]->aborted;
        for (uint32_t j = 0; j < index->count; j++) {
            struct transaction_entry entry = transaction_index_at(index, j);
            if (entry.first_offset < cleaning->end_offset)
                cleaning->aborted[cleaning->aborted_count++] = entry;
        }
    }
    return true;
}

bool cleaning_transactions_copy(struct log_cleaning *cleaning, const struct log *log)
{
    return producers_copy(cleaning, &log->producers) && aborted_copy(cleaning, log);
}

void cleaning_transactions_sort(struct log_cleaning *cleaning)
{
    if (!cleaning->has_sorted_aborts && cleaning->aborted_count > 0)
        qsort(cleaning->aborted, cleaning->aborted_count, sizeof *cleaning->aborted,
              aborted_compare);
    cleaning->has_sorted_aborts = true;
}

void cleaning_transactions_done(struct log_cleaning *cleaning)
{
    memory_free(cleaning->producers);
    memory_free(cleaning->aborted);
    producer_state_done(&cleaning->open);
}

/* A producer's transactions follow each other: the last one that begins at or before the batch. */
bool cleaning_is_aborted(const struct log_cleaning *cleaning, const struct batch_header *header)
{
    ASSERT(cleaning->has_sorted_aborts);
    if (!batch_is_transactional(header))
        return false;
    uint32_t low = 0;
    uint32_t high = cleaning->aborted_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct transaction_entry *entry = &cleaning->aborted[middle];
        if (entry->producer_id < header->producer_id ||
            (entry->producer_id == header->producer_id &&
             entry->first_offset <= header->base_offset))
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0)
        return false;
    const struct transaction_entry *entry = &cleaning->aborted[low - 1];
    return entry->producer_id == header->producer_id && header->base_offset < entry->last_offset;
}

bool cleaning_ends_producer(const struct log_cleaning *cleaning, const struct batch_header *header)
{
    if (!batch_has_producer(header) || cleaning->producer_count == 0)
        return false;
    struct cleaning_producer key = {.id = header->producer_id};
    const struct cleaning_producer *producer =
        bsearch(&key, cleaning->producers, cleaning->producer_count, sizeof key, producer_compare);
    if (producer == NULL)
        return false;
    if (producer->last_offset >= 0)
        return producer->last_offset == batch_last_offset(header);
    return batch_is_control(header) && producer->epoch == header->producer_epoch;
}

/* ---- going through the batches ---- */

enum error cleaning_batch_stays(struct log_cleaning *cleaning, const struct batch_header *header)
{
    struct producer_end end;
    if (!batch_is_transactional(header))
        return ERROR_NONE;
    enum error error = producer_state_reserve(&cleaning->open, header);
    if (error == ERROR_NONE)
        producer_state_update(&cleaning->open, header, &end);
    return error;
}

/* What goes into the index is what a scan of the cleaned file would find. */
enum error cleaning_marker_needed(struct log_cleaning *cleaning, const struct batch_header *header,
                                  bool *ret_needed)
{
    struct transaction_index *index = &cleaning->output->aborted;
    struct producer_end end;
    *ret_needed = producer_state_find(&cleaning->open, header->producer_id) != NULL;
    if (!*ret_needed)
        return ERROR_NONE;
    enum error error = transaction_index_reserve(index, 1);
    if (error != ERROR_NONE)
        return error;
    producer_state_update(&cleaning->open, header, &end);
    if (end.is_end)
        producer_state_forget(&cleaning->open, header->producer_id);
    if (end.is_aborted) {
        struct transaction_entry entry = {end.producer_id, end.first_offset, end.last_offset,
                                          end.last_stable_offset};
        transaction_index_append(index, &entry);
    }
    return ERROR_NONE;
}
