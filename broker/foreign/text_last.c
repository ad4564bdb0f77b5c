/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the Nth record before the end: fetches the log's last offsets, and more of them while they
 * hold too few records. The headers of the batches say how many they have. */
#include "foreign/text.h"

#include "client/aborted.h"
#include "record/walk.h"

enum {
    ROUNDS_MAX = 4,
    /* In the first round. A transaction of one record takes two offsets. */
    OFFSETS_PER_RECORD = 2,
    WIDENING = 8,
    DECOMPRESSED_BYTES_MAX = 4 << 20, /* One batch is walked inside the monitor. */
};

typedef struct fetch_response_partition_data partition_data;

struct tally {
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

/* Counts the records before `end`, and searches the one that has `index` records before it. */
static enum error tally_make(const partition_data *data, int64_t end, int64_t index,
                             struct tally *ret_tally)
{
    struct client_aborted aborted;
    struct batch_header header;
    struct slice bytes = data->records.data;
    enum error error = client_aborted_init(&aborted, data);
    *ret_tally = (struct tally){.first = end};
    while (error == ERROR_NONE && ret_tally->next < end &&
           (error = fetched_batch_take(&bytes, &header)) == ERROR_NONE) {
        ret_tally->next = batch_last_offset(&header) + 1;
        if (client_aborted_has(&aborted, &header) || batch_is_control(&header) ||
            header.base_offset >= end)
            continue;
        if (index >= ret_tally->records && index < ret_tally->records + header.record_count)
            ret_tally->first = offset_in(&header, index - ret_tally->records);
        ret_tally->records += header.record_count;
    }
    client_aborted_done(&aborted);
    return error;
}

/* True: more offsets may have more records. */
static bool place_move(struct last_records *last, const partition_data *data)
{
    struct tally tally;
    if (tally_make(data, last->end, -1, &tally) != ERROR_NONE)
        return false;
    int64_t found = tally.records < last->wanted ? tally.records : last->wanted;
    if (tally_make(data, last->end, tally.records - found, &tally) != ERROR_NONE)
        return false;
    /* The first batch may hold records that were deleted. */
    last->place->offset = tally.first < last->start ? last->start : tally.first;
    last->place->offset = last->place->offset > last->end ? last->end : last->place->offset;
    last->place->position = last->place->offset;
    last->place->records = tally.first < last->start ? -1 : found;
    return found < last->wanted && last->fetch.partition.fetch_offset > last->start;
}

static void round_answered(struct exchange *exchange, struct call *sent);

static void round_send(struct exchange *exchange, struct last_records *last, int64_t offsets)
{
    int64_t from = last->end - offsets;
    last->rounds++;
    fetch_one_send(exchange, &last->fetch, from < last->start ? last->start : from, round_answered);
}

/* A refusal leaves the place where it is. The read that follows reports it. */
static void round_answered(struct exchange *exchange, struct call *sent)
{
    struct last_records *last = container_of(sent->body, struct last_records, fetch.body);
    const partition_data *data;
    enum error error = fetch_one_data(sent, &data);
    if (error == ERROR_NONE && place_move(last, data) && last->rounds < ROUNDS_MAX)
        round_send(exchange, last, (last->end - last->fetch.partition.fetch_offset) * WIDENING);
    else
        last->done(exchange);
}

void last_records_start(struct exchange *exchange, struct last_records *last)
{
    round_send(exchange, last, last->wanted * OFFSETS_PER_RECORD);
}
