/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the Nth record before the end: fetches the log's last offsets, and more of them while they
 * hold too few records. The headers of the batches say how many they have. A Fetch ends with its
 * segment, so a round may take several. */
#include "foreign/text.h"

#include "client/aborted.h"
#include "record/walk.h"

enum {
    /* In the first round. A transaction of one record takes two offsets. */
    OFFSETS_PER_RECORD = 2,
    WIDENING = 8,
    DECOMPRESSED_BYTES_MAX = 4 << 20, /* One batch is walked inside the monitor. */
};

typedef struct fetch_response_partition_data partition_data;

struct tally {
    size_t bytes;
    int64_t records;
    int64_t next;  /* The offset behind the last batch. */
    int64_t first; /* The offset of the record that was searched. */
};

/* The offset of the batch's record number `index`. If a compacted batch cannot be read, the answer
 * is a later offset. */
static int64_t offset_in(const struct batch_header *header, int64_t index)
{
    struct codec_context codecs;
    struct record_walk walk;
    struct record record;
    int64_t offset = batch_last_offset(header) + 1 - (header->record_count - index);
    if (index == 0)
        return header->base_offset;
    if (header->record_count > header->last_offset_delta)
        return offset;
    codec_context_init(&codecs);
    (void)record_walk_init(&walk, header, &codecs, DECOMPRESSED_BYTES_MAX); /* Then it is over. */
    for (int64_t i = 0; i <= index && record_walk_next(&walk, &record); i++) {
        if (i == index && record.offset >= header->base_offset && record.offset < offset)
            offset = record.offset;
    }
    record_walk_done(&walk);
    codec_context_done(&codecs);
    return offset;
}

static enum error piece_tally(const partition_data *data, int64_t end, int64_t index,
                              struct tally *tally)
{
    struct client_aborted aborted;
    struct batch_header header;
    struct slice bytes = data->records.data;
    enum error error = client_aborted_init(&aborted, data);
    while (error == ERROR_NONE && (error = fetched_batch_take(&bytes, &header)) == ERROR_NONE) {
        bool is_new = batch_last_offset(&header) >= tally->next;
        if (is_new)
            tally->next = batch_last_offset(&header) + 1;
        if (client_aborted_has(&aborted, &header) || batch_is_control(&header) || !is_new ||
            header.base_offset >= end)
            continue;
        if (index >= tally->records && index < tally->records + header.record_count)
            tally->first = offset_in(&header, index - tally->records);
        tally->records += header.record_count;
    }
    client_aborted_done(&aborted);
    tally->bytes += data->records.data.size;
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* Counts the records before the end, and searches the one that has `index` records before it. */
static bool tally_make(struct last_records *last, int64_t index, struct tally *ret_tally)
{
    *ret_tally = (struct tally){.next = last->from, .first = last->end};
    for (uint32_t i = 0; i < last->piece_count; i++) {
        last->error = piece_tally(last->pieces[i], last->end, index, ret_tally);
        if (last->error != ERROR_NONE)
            return false;
    }
    return true;
}

/* The pieces hold `records`. True: more offsets may have the ones that are missing. */
static bool place_move(struct last_records *last, int64_t records)
{
    struct tally tally;
    int64_t found = records < last->wanted ? records : last->wanted;
    if (!tally_make(last, records - found, &tally))
        return false;
    int64_t offset = tally.first < last->end ? tally.first : last->end;
    /* The first batch may hold records that were deleted. */
    last->place->offset = last->place->position = offset < last->start ? last->start : offset;
    last->place->records = offset < last->start ? -1 : found;
    return found < last->wanted && last->from > last->start;
}

static void piece_answered(struct exchange *exchange, struct call *sent);

static void piece_fetch(struct exchange *exchange, struct last_records *last, int64_t offset,
                        size_t bytes_held)
{
    last->fetches++;
    last->fetch.partition.partition_max_bytes = LAST_BYTES_MAX - (int32_t)bytes_held;
    fetch_one_send(exchange, &last->fetch, offset, piece_answered);
}

static void round_start(struct exchange *exchange, struct last_records *last, int64_t offsets)
{
    last->from = last->end - offsets < last->start ? last->start : last->end - offsets;
    last->piece_count = 0;
    piece_fetch(exchange, last, last->from, 0);
}

/* Damage and retention leave the place where it is: the read that follows meets them too. */
static void search_end(struct exchange *exchange, struct last_records *last)
{
    if (last->error == ERROR_OUT_OF_MEMORY) {
        exchange_end(exchange, last->error);
        return;
    }
    if (last->error != ERROR_NONE && last->error != ERROR_CORRUPT_MESSAGE &&
        last->error != ERROR_OFFSET_OUT_OF_RANGE)
        *last->error_code = error_to_kafka(last->error);
    last->done(exchange);
}

static void piece_answered(struct exchange *exchange, struct call *sent)
{
    struct last_records *last = container_of(sent->body, struct last_records, fetch.body);
    struct tally tally = {0};
    bool may_fetch = last->fetches < LAST_FETCHES_MAX;
    const partition_data *data;
    last->error = fetch_one_data(sent, &data);
    if (last->error == ERROR_NONE && fetch_one_lacks_records(&last->fetch, data) &&
        fetch_one_insist(exchange, &last->fetch, piece_answered))
        return;
    last->pieces[last->piece_count++] = data;
    bool has_moved = last->error == ERROR_NONE && tally_make(last, -1, &tally) &&
                     tally.next > last->fetch.partition.fetch_offset;
    bool is_whole = has_moved && tally.next >= last->end;
    if (is_whole && place_move(last, tally.records) && may_fetch)
        round_start(exchange, last, (last->end - last->from) * WIDENING);
    else if (has_moved && !is_whole && may_fetch && tally.bytes < LAST_BYTES_MAX)
        piece_fetch(exchange, last, tally.next, tally.bytes);
    else
        search_end(exchange, last);
}

void last_records_start(struct exchange *exchange, struct last_records *last)
{
    round_start(exchange, last, last->wanted * OFFSETS_PER_RECORD);
}
