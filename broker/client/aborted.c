/* SPDX-License-Identifier: Apache-2.0 */
/* A producer has one transaction at a time, so a batch belongs to the last one that began before
 * it, unless a marker has ended that one. */
#include "client/aborted.h"

#include "base/memory.h"
#include "base/search.h"
#include "wire/api_fetch.h"

#include <stdlib.h>

struct aborted_transaction {
    int64_t producer_id;
    int64_t first_offset;
    bool has_ended;
};

static int transaction_compare(const void *left, const void *right)
{
    const struct aborted_transaction *one = left, *other = right;
    if (one->producer_id != other->producer_id)
        return one->producer_id < other->producer_id ? -1 : 1;
    return (one->first_offset > other->first_offset) - (one->first_offset < other->first_offset);
}

enum error client_aborted_init(struct client_aborted *aborted,
                               const struct fetch_response_partition_data *data)
{
    *aborted = (struct client_aborted){0};
    if (data->aborted_transactions_count == 0)
        return ERROR_NONE;
    aborted->each = memory_allocate_array(data->aborted_transactions_count, sizeof *aborted->each);
    if (aborted->each == NULL)
        return ERROR_OUT_OF_MEMORY;
    aborted->count = data->aborted_transactions_count;
    for (uint32_t i = 0; i < aborted->count; i++) {
        aborted->each[i].producer_id = data->aborted_transactions[i].producer_id;
        aborted->each[i].first_offset = data->aborted_transactions[i].first_offset;
    }
    qsort(aborted->each, aborted->count, sizeof *aborted->each, transaction_compare);
    return ERROR_NONE;
}

void client_aborted_done(struct client_aborted *aborted)
{
    memory_free(aborted->each);
    *aborted = (struct client_aborted){0};
}

bool client_aborted_has(struct client_aborted *aborted, const struct batch_header *header)
{
    const struct aborted_transaction batch = {.producer_id = header->producer_id,
                                              .first_offset = batch_last_offset(header)};
    uint32_t count = batch_is_transactional(header) ? aborted->count : 0;
    uint32_t after = lower_bound(i, 0, count, transaction_compare(&aborted->each[i], &batch) <= 0);
    struct aborted_transaction *last = after == 0 ? NULL : &aborted->each[after - 1];
    if (last == NULL || last->producer_id != header->producer_id || last->has_ended)
        return false;
    last->has_ended = batch_is_control(header);
    return true;
}

enum error fetched_batch_take(struct slice *bytes, struct batch_header *ret_header)
{
    if (bytes->size < BATCH_HEADER_BYTES)
        return ERROR_NOT_FOUND;
    if (batch_header_peek(bytes->data, bytes->size, ret_header) != ERROR_NONE ||
        ret_header->base_offset < 0 || ret_header->base_offset > INT64_MAX / 2 ||
        ret_header->last_offset_delta < 0 || ret_header->record_count < 0)
        return ERROR_CORRUPT_MESSAGE;
    if (ret_header->size > bytes->size)
        return ERROR_NOT_FOUND;
    *bytes = slice_from(bytes->data + ret_header->size, bytes->size - ret_header->size);
    return ERROR_NONE;
}
