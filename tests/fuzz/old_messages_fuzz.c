/* SPDX-License-Identifier: Apache-2.0 */
/* Fetched bytes with messages of magic 0 and 1. Hardly any input would get past the CRC, so the
 * first byte may choose that the CRCs are put right, and that the set is the value of a compressed
 * message. */
#include "base/assertion.h"
#include "record/old_messages.h"
#include "record/walk.h"
#include "tests/record/old_samples.h"

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

enum { CHOICE_CODEC = 3, CHOICE_CRC = 4, CHOICE_MAGIC = 8 };

/* Gives whether the bytes begin with an old message. */
static bool crcs_mend(uint8_t *bytes, size_t size)
{
    bool is_old = size > BATCH_MAGIC_AT && bytes[BATCH_MAGIC_AT] < BATCH_MAGIC;
    while (size > BATCH_MAGIC_AT) {
        size_t whole = BATCH_LENGTH_ENDS_AT + (size_t)load_be32(bytes + BATCH_LENGTH_AT);
        if (whole <= BATCH_MAGIC_AT || whole > size)
            break;
        store_be32(bytes + BATCH_LENGTH_ENDS_AT,
                   (uint32_t)crc32(0, bytes + BATCH_MAGIC_AT, (uInt)(whole - BATCH_MAGIC_AT)));
        bytes += whole;
        size -= whole;
    }
    return is_old;
}

static void wrap(struct text *set, uint8_t choice, struct codec_context *codecs)
{
    struct buffer *packed;
    enum codec codec = choice & CHOICE_CODEC;
    enum error error = codec_compress(codecs, codec, codec_level_default(codec),
                                      slice_from(set->bytes, set->size), 0, &packed);
    ASSERT(error == ERROR_NONE);
    set->size = 0;
    old_message_add(set, (choice & CHOICE_MAGIC) != 0, (uint8_t)codec, 100, SLICE_NULL,
                    slice_from(packed->data, packed->size));
    buffer_unref(packed);
}

static void first_batch_check(const struct text *out)
{
    struct batch_header header;
    struct record_walk walk;
    struct record record;
    enum error error = batch_header_read((const uint8_t *)out->bytes, out->size, &header);
    ASSERT(error == ERROR_NONE && batch_crc_valid(header.bytes, header.size));
    (void)record_walk_init(&walk, &header, NULL, 0);
    while (record_walk_next(&walk, &record))
        ASSERT(record.offset >= 0 && record.offset <= batch_last_offset(&header));
    ASSERT(walk.error == ERROR_NONE);
    record_walk_done(&walk);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    struct text set = {0}, out = {0};
    struct codec_context codecs;
    if (size < 2)
        return 0;
    codec_context_init(&codecs);
    text_add_bytes(&set, input + 1, size - 1);
    bool is_old = (input[0] & CHOICE_CRC) != 0 && crcs_mend((uint8_t *)set.bytes, set.size);
    if ((input[0] & CHOICE_CODEC) != CODEC_NONE)
        wrap(&set, input[0], &codecs);
    struct slice bytes = slice_from(set.bytes, set.size);
    ASSERT(old_messages_found(bytes) || !is_old);
    enum error error = old_messages_convert(bytes, 1 << 20, &codecs, &out);
    ASSERT(error == ERROR_NONE || out.size == 0);
    if (is_old && out.size > 0)
        first_batch_check(&out);
    codec_context_done(&codecs);
    text_done(&set);
    text_done(&out);
    return 0;
}
