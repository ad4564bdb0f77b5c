/* SPDX-License-Identifier: Apache-2.0 */
/* Only decompressing tells the size of a batch's records, so that stops at the bound. */
#include "handle/records/produce_effort.h"

#include "base/account.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "handle/handlers.h"
#include "record/codec_turn.h"

enum {
    GZIP_WEIGHT = 2,
    SLOW_WEIGHT = 16, /* Compressing anew, or checking against a schema. */
    LIKELY_RATIO = 8, /* A batch that would probably pass the bound is not begun. */
};

void produce_prepare(struct request *request, struct codec_context *context)
{
    (void)produce_prepare_within(request, context, NULL);
}

bool produce_effort_begin(struct produce_effort *effort, struct slice batch, int topic_codec)
{
    if (effort->left == NULL)
        codec_turn_begin();
    if (effort->left == NULL || batch.size < BATCH_HEADER_BYTES)
        return true;
    struct batch_limits *limits = effort->limits;
    struct batch_header header = {.attributes = load_be16(batch.data + BATCH_ATTRIBUTES_AT)};
    int codec = (int)batch_codec(&header);
    bool is_slow = limits->inspector != NULL || (topic_codec >= 0 && topic_codec != codec);
    effort->weight = is_slow ? SLOW_WEIGHT : codec == CODEC_GZIP ? GZIP_WEIGHT : 1;
    effort->is_compressed = codec != CODEC_NONE;
    size_t room = *effort->left / effort->weight;
    if (batch.size > (effort->is_compressed ? room / LIKELY_RATIO : room))
        return false;
    *effort->left -= batch.size * effort->weight;
    effort->decompressed_bytes_max = limits->decompressed_bytes_max;
    if (effort->is_compressed && room < limits->decompressed_bytes_max)
        limits->decompressed_bytes_max = room;
    return true;
}

bool produce_effort_end(struct produce_effort *effort, const struct codec_context *context,
                        enum error *error)
{
    if (effort->left == NULL)
        codec_turn_end();
    if (effort->left == NULL || !effort->is_compressed)
        return true;
    effort->limits->decompressed_bytes_max = effort->decompressed_bytes_max;
    /* A very large scratch buffer is gone already. */
    size_t spent = context->scratch == NULL ? SIZE_MAX : context->scratch->size * effort->weight;
    *effort->left -= spent < *effort->left ? spent : *effort->left;
    if (*error != ERROR_INVALID_RECORD && *error != ERROR_CORRUPT_MESSAGE)
        return true;
    *error = ERROR_NONE;
    return false;
}

enum error produce_rewritten_keep(struct buffer **batch, size_t size_bytes_max)
{
    size_t size = (*batch)->size;
    enum error error = ERROR_NONE;
    if (size > size_bytes_max) {
        error = ERROR_MESSAGE_TOO_LARGE;
    } else if (!account_admits(ACCOUNT_REQUESTS, size)) {
        (void)account_refuse(ACCOUNT_REQUESTS, NULL);
        error = ERROR_OVERLOADED;
    }
    if (error != ERROR_NONE) {
        buffer_unref(*batch);
        *batch = NULL;
        return error;
    }
    /* A compressor's buffer is as large as the plain records. */
    struct buffer *fitted = memory_resize(*batch, sizeof **batch + size);
    if (fitted != NULL) {
        fitted->capacity = size;
        *batch = fitted;
    }
    account_add(ACCOUNT_REQUESTS, size);
    return ERROR_NONE;
}

void produce_rewritten_drop(struct buffer **batch)
{
    if (*batch != NULL)
        account_give(ACCOUNT_REQUESTS, (*batch)->size);
    buffer_unref(*batch);
    *batch = NULL;
}
