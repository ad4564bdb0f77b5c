/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as the description of a piece and its payload. A piece that passes the check is
 * adopted, and every way to read it gives a result or an error. */
#include "base/arena.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "log/tier_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void view_read(struct twins *twins, struct log *log, enum log_view view, int64_t offset)
{
    struct log_lookup *lookup = &twins->lookup;
    struct log_text_location location;
    struct log_last last;
    uint64_t position = log_view_start(log, view);
    enum error error;
    TWINS_ASK(twins, error, log_view_of_offset(log, view, offset, lookup, &position));
    TWINS_ASK(twins, error, log_view_last(log, view, offset, 7, lookup, &last));
    TWINS_ASK(twins, error, log_view_locate(log, view, position, lookup, &location));
    if (error != ERROR_NONE)
        return;
    ASSERT(log_view_extend(log, view, 4096, &location) == ERROR_NONE);
    ASSERT(location.slice.position + location.slice.size <= twins->pieces[0].batch_bytes);
    memory_free(location.holes);
    log_slice_release(&location.slice);
}

static void batches_read(struct twins *twins, struct log *log, int64_t offset)
{
    struct log_slice slice;
    struct log_aborted *aborted;
    struct arena arena;
    uint32_t count;
    enum error error;
    TWINS_ASK(twins, error,
              log_read(log, offset, 200, true, LOG_READ_STABLE, &twins->lookup, &slice));
    if (error == ERROR_CORRUPT_MESSAGE) /* Only the read checks the batches' CRCs. */
        return;
    ASSERT(error == ERROR_NONE);
    ASSERT(slice.size > 0 && slice.position + slice.size <= twins->pieces[0].batch_bytes);
    arena_init(&arena, SIZE_MAX);
    ASSERT(log_aborted_between(log, offset, slice.end_offset, &arena, &aborted, &count) ==
           ERROR_NONE);
    arena_done(&arena);
    log_slice_release(&slice);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct log_piece piece;
    if (size < LOG_PIECE_BYTES || !log_piece_decode(bytes, &piece))
        return 0;
    struct slice payload = slice_from(bytes + LOG_PIECE_BYTES, size - LOG_PIECE_BYTES);
    if (log_piece_check(&piece, payload) != ERROR_NONE)
        return 0;
    struct twins *twins = twins_new(1);
    struct log *log = twins->tiered.log;
    piece.id = UUID_ZERO;
    twins->pieces[0] = piece;
    twins->payloads[0] = buffer_new(payload.size);
    memcpy(twins->payloads[0]->data, payload.data, payload.size);
    twins->payloads[0]->size = payload.size;
    twins->piece_count = 1;
    ASSERT(log_pieces_adopt(log, &piece, 1, 0, payload) == ERROR_NONE);
    enum error error;
    TWINS_ASK(twins, error, log_start_find(log, &twins->lookup));
    for (int i = 0; error == ERROR_NONE && i < 4; i++) {
        int64_t offset = piece.base_offset + (piece.end_offset - piece.base_offset) / 4 * i;
        batches_read(twins, log, offset);
        view_read(twins, log, LOG_VIEW_ALL, offset);
        view_read(twins, log, LOG_VIEW_COMMITTED, offset);
    }
    struct log_found found;
    TWINS_ASK(twins, error, log_find_timestamp(log, 1, &twins->lookup, &found));
    TWINS_ASK(twins, error, log_find_max_timestamp(log, &twins->lookup, &found));
    twins_free(twins);
    return 0;
}
