/* SPDX-License-Identifier: Apache-2.0 */
/* Zstandard (RFC 8878), streaming: a claimed content size is never believed. */
#include "record/codec_output.h"

#include "base/account.h"
#include "record/codec_turn.h"

#include <stdatomic.h>
#include <zstd.h>
#include <zstd_errors.h>

enum {
    /* 128 MiB: the reference decoder's own bound, and what level 22 of a streaming writer asks. */
    WINDOW_LOG_MAX = 27,
    /* A state that has touched more memory than this is not kept. */
    STATE_KEEP_BYTES = 2 << 20,
    /* Clients stream, so even their smallest frames ask for a window of 2 MiB, and of 8 MiB at
     * level
     * 19. A decoder touches only as much of it as the frame has bytes. */
    DECODER_KEEP_BYTES = 9 << 20,
    IDLE_DECODERS_MAX = 16,
};

/* A decoder costs more to make than a small batch to decode. Many contexts live for one batch, and
 * others belong to idle files, so no context owns one. NULL: an empty slot. */
static ZSTD_DCtx *_Atomic idle_decoders[IDLE_DECODERS_MAX];

void zstd_context_done(struct codec_context *context)
{
    (void)ZSTD_freeCCtx(context->zstd_encoder);
    context->zstd_encoder = NULL;
}

static enum error zstd_error(size_t result)
{
    return ZSTD_getErrorCode(result) == ZSTD_error_memory_allocation ? ERROR_OUT_OF_MEMORY
                                                                     : ERROR_MALFORMED;
}

/* The first slot is not counted, so that a single flow of batches never asks the account. */
static ZSTD_DCtx *slot_take(int slot)
{
    ZSTD_DCtx *decoder = atomic_exchange(&idle_decoders[slot], NULL);
    if (decoder != NULL && slot > 0)
        account_give(ACCOUNT_CACHES, STATE_KEEP_BYTES);
    return decoder;
}

void zstd_decoders_trim(void)
{
    for (int i = IDLE_DECODERS_MAX - 1; i > 0 && !account_admits(ACCOUNT_CACHES, 0); i--)
        (void)ZSTD_freeDCtx(slot_take(i));
}

/* NULL: out of memory. */
static ZSTD_DCtx *decoder_take(void)
{
    for (int i = 0; i < IDLE_DECODERS_MAX; i++) {
        ZSTD_DCtx *decoder = slot_take(i);
        if (decoder != NULL)
            return decoder;
    }
    return ZSTD_createDCtx();
}

/* False: all slots are full, or memory is short. */
static bool decoder_keep(ZSTD_DCtx *decoder)
{
    for (int i = 0; i < IDLE_DECODERS_MAX; i++) {
        ZSTD_DCtx *none = NULL;
        if (atomic_load(&idle_decoders[i]) != NULL)
            continue;
        if (i > 0 && !account_take(ACCOUNT_CACHES, STATE_KEEP_BYTES))
            return false;
        if (atomic_compare_exchange_strong(&idle_decoders[i], &none, decoder))
            return true;
        if (i > 0)
            account_give(ACCOUNT_CACHES, STATE_KEEP_BYTES);
    }
    return false;
}

static enum error frames_decompress(ZSTD_DCtx *decoder, struct slice in,
                                    struct codec_output *output)
{
    ZSTD_inBuffer source = {.src = in.data, .size = in.size};
    for (;;) {
        size_t room;
        enum error error = codec_output_room(output, &room);
        if (error != ERROR_NONE)
            return error;
        struct buffer *buffer = output->buffer;
        ZSTD_outBuffer target = {.dst = buffer->data + buffer->size, .size = room};
        size_t wanted = ZSTD_decompressStream(decoder, &target, &source);
        if (ZSTD_isError(wanted))
            return zstd_error(wanted);
        buffer->size += target.pos;
        if (wanted == 0 && source.pos == source.size)
            return ERROR_NONE;
        if (wanted != 0 && source.pos == source.size && target.pos < target.size)
            return ERROR_MALFORMED; /* Cut off. */
    }
}

enum error zstd_decompress(struct slice in, struct codec_output *output)
{
    if (in.size == 0)
        return ERROR_MALFORMED;
    ZSTD_DCtx *decoder = decoder_take();
    if (decoder == NULL)
        return ERROR_OUT_OF_MEMORY;
    size_t result = ZSTD_DCtx_reset(decoder, ZSTD_reset_session_only);
    if (!ZSTD_isError(result))
        result = ZSTD_DCtx_setParameter(decoder, ZSTD_d_windowLogMax, WINDOW_LOG_MAX);
    enum error error =
        ZSTD_isError(result) ? zstd_error(result) : frames_decompress(decoder, in, output);
    if (output->buffer->size > STATE_KEEP_BYTES || ZSTD_sizeof_DCtx(decoder) > DECODER_KEEP_BYTES ||
        !decoder_keep(decoder))
        (void)ZSTD_freeDCtx(decoder);
    return error;
}

enum error zstd_compress(struct codec_context *context, int level, struct slice in, size_t reserve,
                         struct buffer **ret_out)
{
    if (context->zstd_encoder == NULL)
        context->zstd_encoder = ZSTD_createCCtx();
    if (context->zstd_encoder == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (level < ZSTD_minCLevel())
        level = ZSTD_minCLevel();
    if (level > ZSTD_maxCLevel())
        level = ZSTD_maxCLevel();
    size_t bound = ZSTD_compressBound(in.size);
    struct buffer *out = buffer_new(reserve + bound);
    if (out == NULL)
        return ERROR_OUT_OF_MEMORY;
    size_t made = ZSTD_compressCCtx(context->zstd_encoder, out->data + reserve, bound, in.data,
                                    in.size, level);
    if (ZSTD_sizeof_CCtx(context->zstd_encoder) > STATE_KEEP_BYTES) {
        (void)ZSTD_freeCCtx(context->zstd_encoder);
        context->zstd_encoder = NULL;
    }
    if (ZSTD_isError(made)) {
        buffer_unref(out);
        return zstd_error(made);
    }
    out->size = reserve + made;
    *ret_out = out;
    return ERROR_NONE;
}
