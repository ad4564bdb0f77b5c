/* SPDX-License-Identifier: Apache-2.0 */
/* Adds the mount's own records that no scan has reached to the answers of a round. */
#include "base/memory.h"
#include "fs/kinds/keys/key_round.h"

enum { ROWS_BYTES_MAX = 4 * RECENT_BYTES_MAX /* The batches may be compressed. */ };

struct own_batch {
    struct buffer *bytes;
    int32_t partition;
};

/* NULL: it belongs to another index. */
static bool is_indexed(const struct key_index *index, const struct recent_partition *partition)
{
    return uuid_equals(&partition->topic_id, &index->directory->topic_id) &&
           (uint32_t)partition->index < index->part_count;
}

static enum error batches_hold(struct key_index *index, struct recent_partition *partition)
{
    size_t count = index->own_count + 1;
    for (struct list *link = partition->batches.next; link != &partition->batches;
         link = link->next)
        count++;
    struct own_batch *own = memory_resize(index->own, count * sizeof *own);
    if (own == NULL)
        return ERROR_OUT_OF_MEMORY;
    index->own = own;
    index->parts[partition->index].needed_offset = partition->dropped_to;
    list_each(struct recent_batch, batch, &partition->batches, link) {
        own[index->own_count++] = (struct own_batch){buffer_ref(batch->bytes), partition->index};
    }
    return ERROR_NONE;
}

enum error key_own_hold(struct key_index *index)
{
    struct recent *recent = &index->tree->kinds->recent;
    enum error error = ERROR_NONE;
    list_each_safe(struct recent_partition, partition, &recent->partitions, link) {
        if (error == ERROR_NONE && is_indexed(index, partition) &&
            recent_trim(recent, partition, 0))
            error = batches_hold(index, partition);
    }
    return error;
}

void key_own_release(struct key_index *index)
{
    struct recent *recent = &index->tree->kinds->recent;
    while (index->own_count > 0)
        buffer_unref(index->own[--index->own_count].bytes);
    memory_free(index->own);
    index->own = NULL;
    key_rows_done(&index->store.ahead);
    list_each_safe(struct recent_partition, partition, &recent->partitions, link) {
        if (!is_indexed(index, partition))
            continue;
        if (index->parts[partition->index].is_cut)
            (void)recent_trim(recent, partition, INT64_MAX);
        else if (index->is_current)
            (void)recent_trim(recent, partition, index->store.reaches[partition->index].offset);
    }
}

static enum error rows_add(struct key_store *store, const struct own_batch *batch,
                           struct codec_context *codecs)
{
    struct batch_header header;
    struct record_walk walk;
    struct record record;
    enum error error = batch_header_read(batch->bytes->data, batch->bytes->size, &header);
    if (error != ERROR_NONE || batch_last_offset(&header) < store->reaches[batch->partition].offset)
        return error;
    error = record_walk_init(&walk, &header, codecs, CODEC_DECOMPRESSED_BYTES_MAX);
    while (error == ERROR_NONE && record_walk_next(&walk, &record)) {
        if (slice_is_null(record.key) || record.offset < store->reaches[batch->partition].offset)
            continue;
        const struct key_row row = {
            .order = key_order(record.key),
            .key = record.key,
            .version = {record.offset, record.timestamp, batch->partition,
                        slice_is_null(record.value) ? -1 : (int32_t)record.value.size},
            .value = record.value,
            .has_headers = record.header_count > 0,
            .headers = record.headers};
        error = store->ahead.bytes.size < ROWS_BYTES_MAX ? key_rows_add(&store->ahead, &row)
                                                         : ERROR_REQUEST_TIMED_OUT;
    }
    error = error != ERROR_NONE ? error : walk.error;
    record_walk_done(&walk);
    return error;
}

enum error key_own_offer(struct key_index *index)
{
    struct codec_context codecs;
    enum error error = ERROR_NONE;
    key_rows_done(&index->store.ahead);
    codec_context_init(&codecs);
    for (size_t i = 0; i < index->own_count && error == ERROR_NONE; i++) {
        if (!index->parts[index->own[i].partition].is_cut)
            error = rows_add(&index->store, &index->own[i], &codecs);
    }
    codec_context_done(&codecs);
    if (error == ERROR_REQUEST_TIMED_OUT)
        reason_set(index, KEY_OWN_HIDDEN_REASON);
    return error;
}
