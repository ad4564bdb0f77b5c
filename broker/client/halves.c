/* SPDX-License-Identifier: Apache-2.0 */
/* Halves batches by the count of their records. */
#include "client/halves.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "record/build.h"
#include "record/walk.h"

bool client_halves_may_help(const struct batch_header *refused, enum error error)
{
    return refused->record_count > 1 &&
           (error == ERROR_MESSAGE_TOO_LARGE || error == ERROR_RECORD_LIST_TOO_LARGE);
}

/* Makes a batch of the walk's next `count` records. */
static enum error half_build(const struct batch_header *whole, struct record_walk *walk,
                             int32_t count, struct codec_context *codecs, struct buffer **ret_half)
{
    struct record record;
    struct batch_builder builder;
    struct batch_options options = batch_options_default();
    options.codec = (enum codec)batch_codec(whole);
    options.level = codec_level_default(options.codec);
    options.is_transactional = batch_is_transactional(whole);
    batch_builder_init(&builder, &options);
    enum error error = ERROR_NONE;
    for (int32_t i = 0; i < count && error == ERROR_NONE; i++) {
        bool has_record = record_walk_next(walk, &record);
        ASSERT(has_record); /* The client has built the batch itself. */
        record.offset = i;
        error = batch_builder_append(&builder, &record);
    }
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, codecs, ret_half);
    batch_builder_done(&builder);
    return error;
}

static enum error halves_build(const struct batch_header *whole, struct buffer **ret_first,
                               struct buffer **ret_second)
{
    struct record_walk walk;
    struct codec_context codecs;
    int32_t count = whole->record_count / 2;
    codec_context_init(&codecs);
    enum error error = record_walk_init(&walk, whole, &codecs, INT32_MAX);
    if (error == ERROR_NONE)
        error = half_build(whole, &walk, count, &codecs, ret_first);
    if (error == ERROR_NONE)
        error = half_build(whole, &walk, whole->record_count - count, &codecs, ret_second);
    record_walk_done(&walk);
    codec_context_done(&codecs);
    return error;
}

static void part_read(struct client_halves *halves)
{
    const struct buffer *last = halves->stack[halves->count - 1];
    enum error error = batch_header_read(last->data, last->size, &halves->part);
    ASSERT(error == ERROR_NONE);
}

/* A part nearly as large as a refused one is not tried, because each try costs a round trip. */
static enum error part_shrink(struct client_halves *halves)
{
    while (halves->part.record_count > 1 && halves->part.size > halves->refused_bytes / 4 * 3) {
        struct buffer *first = NULL, *second = NULL;
        enum error error = halves_build(&halves->part, &first, &second);
        if (error != ERROR_NONE) {
            buffer_unref(first);
            return error;
        }
        if (halves->count > 0)
            buffer_unref(halves->stack[--halves->count]);
        ASSERT(halves->count + 2 <= CLIENT_HALVES_MAX);
        halves->stack[halves->count++] = second;
        halves->stack[halves->count++] = first;
        part_read(halves);
    }
    return ERROR_NONE;
}

enum error client_halves_split(struct client_halves **halves, const struct batch_header *refused)
{
    if (*halves == NULL) {
        *halves = memory_new(sizeof **halves);
        (*halves)->part = *refused;
    }
    (*halves)->refused_bytes = refused->size;
    return part_shrink(*halves);
}

enum error client_halves_next(struct client_halves *halves)
{
    if (halves->count == 1)
        return ERROR_NOT_FOUND;
    buffer_unref(halves->stack[--halves->count]);
    part_read(halves);
    return part_shrink(halves);
}

void client_halves_free(struct client_halves **halves)
{
    for (uint32_t i = 0; *halves != NULL && i < (*halves)->count; i++)
        buffer_unref((*halves)->stack[i]);
    memory_free(*halves);
    *halves = NULL;
}
