/* SPDX-License-Identifier: Apache-2.0 */
/* Checks fetched batches as a follower does. Kafka stores some that a log here cannot take: they
 * are mended, or the copy ends before them and names a way on. */
#include "mirror/copy/copying.h"
#include "record/filter.h"
#include "record/old_messages.h"

#include <stdio.h>

/* Each attempt at such a batch holds up the other partitions of its broker. */
enum { TOO_LARGE_REST_MS = 10000 };

/* Adds a whole batch to the mended bytes. */
static enum error batch_mend(const struct batch_header *header, struct codec_context *codecs,
                             struct text *mended)
{
    struct batch_facts facts;
    struct buffer *made = NULL;
    enum error error = batch_validate_log(header->bytes, header->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                          codecs, &facts);
    if (error == ERROR_NONE) {
        text_add_bytes(mended, header->bytes, header->size);
    } else if (error == ERROR_CORRUPT_MESSAGE && batch_crc_valid(header->bytes, header->size)) {
        error = batch_renumber(header, codecs, &made);
        if (error == ERROR_NONE)
            text_add_bytes(mended, made->data, made->size);
        buffer_unref(made);
    }
    return mended->failed ? ERROR_OUT_OF_MEMORY : error;
}

/* Returns why it stopped before the end. The next Fetch gets the rest. */
static enum error records_mend(struct slice records, struct codec_context *codecs,
                               struct answer_part *part)
{
    struct batch_header header;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && records.size > BATCH_MAGIC_AT &&
           part->mended.size < COPYING_FETCH_BYTES) {
        if (records.data[BATCH_MAGIC_AT] < BATCH_MAGIC)
            return ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT;
        if (records.size < BATCH_HEADER_BYTES)
            break;
        error = batch_header_peek(records.data, records.size, &header);
        if (error != ERROR_NONE || header.size > records.size)
            break;
        error = batch_mend(&header, codecs, &part->mended);
        if (error != ERROR_NONE && header.base_offset >= 0 && header.base_offset < INT64_MAX / 2)
            part->behind_offset = batch_last_offset(&header) + 1;
        records = slice_from(records.data + header.size, records.size - header.size);
    }
    return error;
}

void check_records(struct slice records, struct codec_context *codecs, struct answer_part *part)
{
    part->error = old_messages_found(records)
                      ? ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT
                      : partition_batches_check(records.data, records.size, codecs, &part->batches);
    if (part->error == ERROR_NONE || part->error == ERROR_OUT_OF_MEMORY)
        return;
    enum error error = records_mend(records, codecs, part);
    if (part->mended.size > 0 && !part->mended.failed) {
        part->behind_offset = 0;
        part->error = partition_batches_check((const uint8_t *)part->mended.bytes,
                                              part->mended.size, codecs, &part->batches);
    } else if (error != ERROR_NONE) {
        part->error = error;
    }
}

void check_done(struct answer_part *part)
{
    partition_batches_done(&part->batches);
    text_done(&part->mended);
}

void check_fail(struct copying *copying, const struct answer_part *part)
{
    char fault[80] = "is damaged";
    if (part->behind_offset <= 0 || part->error == ERROR_OUT_OF_MEMORY) {
        route_fail(copying, part->error);
        return;
    }
    if (part->error == ERROR_TOO_LARGE)
        (void)snprintf(fault, sizeof fault, "expands beyond this cluster's limit of %d MiB",
                       CODEC_DECOMPRESSED_BYTES_MAX >> 20);
    copying_fail(copying,
                 "the source's batch at offset %lld %s: delete the records below offset %lld "
                 "there, or open this topic as it is with switch --without-source --topics",
                 (long long)copying->asked.fetch_offset, fault, (long long)part->behind_offset);
    if (part->error == ERROR_TOO_LARGE) {
        copying->backoff_ms = TOO_LARGE_REST_MS;
        copying->rests_until_ms = copier_now_ms(copying->copier) + TOO_LARGE_REST_MS;
    }
}
