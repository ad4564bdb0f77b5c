/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the batches of a ShareFetch into deliveries. The leader has left out aborted records. */
#include "client/share_member_state.h"

#include "base/memory.h"
#include "client/consumer.h"
#include "record/walk.h"

enum { AHEAD_BYTES_MAX = 256 << 10 };

typedef struct share_fetch_response_acquired_records acquired_range;

void share_run_init(struct share_run *run)
{
    *run = (struct share_run){.partition = -1};
    list_init(&run->records);
}

void share_run_clear(struct share_run *run)
{
    for (struct list *link; (link = list_take(&run->records)) != NULL;)
        memory_free(delivery_of(link));
    run->from = run->to = 0;
}

/* ---- decoding, outside the monitor ---- */

struct decoder {
    struct share_run *run;
    const acquired_range *range; /* The first that does not end before the next record. */
    const acquired_range *end;
    size_t ahead_bytes;
    int64_t reached; /* The last offset of the batches that were decoded. */
    struct codec_context codecs;
};

static struct slice slice_put(uint8_t **at, struct slice bytes)
{
    if (slice_is_null(bytes))
        return bytes;
    memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return slice_from(*at - bytes.size, bytes.size);
}

static enum error record_add(struct decoder *decoder, const struct record *record,
                             bool has_append_time)
{
    size_t size = sizeof(struct client_delivery) + record->key.size + record->value.size +
                  record->headers.size;
    while (decoder->range < decoder->end && decoder->range->last_offset < record->offset)
        decoder->range++;
    if (decoder->range == decoder->end)
        decoder->ahead_bytes += size;
    else if (record->offset < decoder->range->first_offset)
        return ERROR_NONE;
    if (decoder->ahead_bytes > AHEAD_BYTES_MAX)
        return ERROR_NONE;
    struct client_delivery *delivery = memory_allocate(size);
    if (delivery == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint8_t *at = delivery->bytes;
    delivery->offset = delivery->last_offset = record->offset;
    delivery->outcome = CLIENT_RENEW;
    delivery->has_append_time = has_append_time;
    delivery->record = *record;
    delivery->record.key = slice_put(&at, record->key);
    delivery->record.value = slice_put(&at, record->value);
    delivery->record.headers = slice_put(&at, record->headers);
    list_push(&decoder->run->records, &delivery->in_member);
    decoder->run->to = record->offset + 1;
    return ERROR_NONE;
}

static enum error batch_decode(struct decoder *decoder, const struct batch_header *header)
{
    struct record_walk walk;
    struct record record;
    enum error error =
        record_walk_init(&walk, header, &decoder->codecs, CODEC_DECOMPRESSED_BYTES_MAX);
    while (error == ERROR_NONE && decoder->ahead_bytes <= AHEAD_BYTES_MAX &&
           record_walk_next(&walk, &record))
        error = record_add(decoder, &record, walk.has_append_timestamp);
    if (error == ERROR_NONE)
        error = walk.error;
    record_walk_done(&walk);
    return error;
}

/* Stops behind the batch of the last acquired offset: a later batch may be missing in between. */
static enum error batches_decode(struct decoder *decoder, struct slice bytes)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && bytes.size > 0 &&
           decoder->reached < decoder->end[-1].last_offset) {
        struct batch_header header;
        if (batch_header_peek(bytes.data, bytes.size, &header) != ERROR_NONE ||
            header.size > bytes.size || !batch_crc_valid(bytes.data, header.size))
            return ERROR_CORRUPT_MESSAGE;
        if (!batch_is_control(&header))
            error = batch_decode(decoder, &header);
        if (error == ERROR_NONE)
            decoder->reached = batch_last_offset(&header);
        bytes = slice_from(bytes.data + header.size, bytes.size - header.size);
    }
    return error;
}

enum error share_fetched_decode(struct share_fetched *part)
{
    const acquired_range *ranges = part->data->acquired_records;
    struct decoder decoder = {.run = &part->run,
                              .range = ranges,
                              .end = ranges + part->data->acquired_records_count,
                              .reached = -1};
    struct buffer *buffer;
    struct slice bytes;
    codec_context_init(&decoder.codecs);
    enum error error = client_records_gather(&part->data->records, &buffer, &bytes);
    if (error == ERROR_NONE)
        error = batches_decode(&decoder, bytes);
    part->run.from = decoder.end[-1].last_offset + 1;
    part->decoded_to =
        decoder.reached < ranges->first_offset ? ranges->first_offset : decoder.reached + 1;
    buffer_unref(buffer);
    codec_context_done(&decoder.codecs);
    return error;
}

/* ---- delivering ---- */

/* The record at `offset`, or else a gap up to the next record or to `last`. */
static struct client_delivery *delivery_at(struct share_run *run, int64_t offset, int64_t last)
{
    while (!list_empty(&run->records) && delivery_of(run->records.next)->offset < offset)
        memory_free(delivery_of(list_take(&run->records)));
    int64_t next = list_empty(&run->records) ? INT64_MAX : delivery_of(run->records.next)->offset;
    if (next == offset)
        return delivery_of(list_take(&run->records));
    struct client_delivery *gap = memory_new(sizeof *gap);
    gap->offset = offset;
    gap->last_offset = next <= last ? next - 1 : last;
    gap->outcome = CLIENT_GAP;
    return gap;
}

void share_fetched_deliver(struct client_share *share, struct share_fetched *part)
{
    const struct share_fetching *fetching = &share->state->fetching;
    struct client_route route = share_route(share, part->run.partition);
    for (uint32_t i = 0; i < part->data->acquired_records_count; i++) {
        const acquired_range *range = &part->data->acquired_records[i];
        part->run.from = range->last_offset + 1;
        for (int64_t offset = range->first_offset; offset <= range->last_offset;) {
            struct client_delivery *delivery = delivery_at(&part->run, offset, range->last_offset);
            offset = delivery->last_offset + 1;
            delivery->partition = part->run.partition;
            delivery->count = range->delivery_count;
            delivery->locked_ms = fetching->sent_ms;
            delivery->leader_epoch = route.leader_epoch;
            /* The session may have failed since the fetch was sent, and its locks with it. */
            delivery->is_sure = route.node_id == fetching->on->node_id && fetching->on->epoch != 0;
            delivery->is_doubted = !delivery->is_sure;
            share_delivery_add(share, delivery);
        }
    }
}
