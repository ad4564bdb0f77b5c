/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes written as records that say how long they are: the same records come out whatever
 * requests they come in, and each is written as it was read. As batches of a log: each is refused
 * with a reason, or taken, and taken again it is the same.
 *
 *   input: size of the requests (1 byte), the bytes */
#include "base/assertion.h"
#include "base/buffer.h"
#include "fs/formats/lines.h"
#include "fs/formats/raw.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { LIMIT = 4096 };

/* The records of one request, written again. */
static enum error take(struct lines *lines, struct slice request, struct text *written)
{
    static const struct record_place place = {.topic = "fuzz"};
    struct record_input input = {0};
    struct lines_cut cut;
    struct lines previous;
    struct slice line;
    enum error error;
    lines_cut_start(&cut, lines, request, LIMIT);
    cut.measure = bin_format.measure;
    while ((error = lines_cut_next(&cut, &line)) == ERROR_NONE) {
        ASSERT(bin_format.read(line, &input) == ERROR_NONE);
        bin_format.write(&place, &input.record, written);
    }
    ASSERT(error == ERROR_NOT_FOUND || error == ERROR_MESSAGE_TOO_LARGE);
    if (error == ERROR_NOT_FOUND) {
        ASSERT(lines_cut_finish(&cut, true, &previous) == ERROR_NONE);
        lines_done(&previous);
    }
    record_input_done(&input);
    return error;
}

static void take_batch(struct slice bytes, struct codec_context *context)
{
    struct record_input input = {0};
    struct batch_facts facts, again;
    struct buffer *batch, *same;
    enum error error = raw_take(bytes, false, context, &input, &batch, &facts);
    ASSERT(error == ERROR_NONE || input.reason[0] != '\0');
    if (error == ERROR_NONE) {
        struct slice taken = slice_from(batch->data, batch->size);
        ASSERT(taken.size == bytes.size);
        ASSERT(raw_take(taken, false, context, &input, &same, &again) == ERROR_NONE);
        ASSERT(slice_equals(taken, slice_from(same->data, same->size)));
        buffer_unref(same);
        buffer_unref(batch);
    }
    record_input_done(&input);
}

static void take_batches(struct slice request)
{
    struct codec_context context;
    struct lines lines = {0};
    struct lines_cut cut;
    struct slice batch;
    codec_context_init(&context);
    lines_cut_start(&cut, &lines, request, LIMIT);
    cut.measure = raw_format.measure;
    while (lines_cut_next(&cut, &batch) == ERROR_NONE)
        take_batch(batch, &context);
    lines_done(&lines);
    codec_context_done(&context);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct lines whole = {0}, pieces = {0};
    struct text expected = {0}, written = {0};
    if (size == 0)
        return 0;
    take_batches(slice_from(data + 1, size - 1));
    size_t step = (size_t)data[0] + 1, at = 1;
    enum error error = take(&whole, slice_from(data + 1, size - 1), &expected);
    ASSERT(expected.size <= size - 1);
    ASSERT(expected.size == 0 || memcmp(expected.bytes, data + 1, expected.size) == 0);
    enum error last = ERROR_NOT_FOUND;
    for (; at < size && last == ERROR_NOT_FOUND; at += step)
        last = take(&pieces, slice_from(data + at, step < size - at ? step : size - at), &written);
    ASSERT(last == error);
    ASSERT(written.size == expected.size);
    ASSERT(written.size == 0 || memcmp(written.bytes, expected.bytes, written.size) == 0);
    lines_done(&whole);
    lines_done(&pieces);
    text_done(&expected);
    text_done(&written);
    return 0;
}
