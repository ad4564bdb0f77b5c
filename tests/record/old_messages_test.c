/* SPDX-License-Identifier: Apache-2.0 */
/* Message sets of magic 0 and 1 as batches: plain, compressed, mixed with batches, cut, damaged. */
#include "record/old_messages.h"

#include "base/memory.h"
#include "record/walk.h"
#include "tests/record/old_samples.h"
#include "tests/record/samples.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>

static struct slice bytes_of(const struct text *text)
{
    return slice_from(text->bytes, text->size);
}

static enum error convert(struct slice bytes, size_t size_wanted, struct text *out)
{
    struct codec_context codecs;
    codec_context_init(&codecs);
    enum error error = old_messages_convert(bytes, size_wanted, &codecs, out);
    codec_context_done(&codecs);
    return error;
}

/* `wanted` has "offset@timestamp:key=value " for each record; "-" is null. */
static void assert_converts(struct slice bytes, size_t size_wanted, const char *wanted)
{
    struct text out = {0}, seen = {0};
    struct batch_header header;
    assert_int_equal(convert(bytes, size_wanted, &out), ERROR_NONE);
    assert_false(old_messages_found(bytes_of(&out)));
    for (size_t at = 0; at < out.size; at += header.size) {
        struct record_walk walk;
        struct record record;
        const uint8_t *batch = (const uint8_t *)out.bytes + at;
        assert_int_equal(batch_header_read(batch, out.size - at, &header), ERROR_NONE);
        assert_true(batch_crc_valid(batch, header.size));
        assert_int_equal(record_walk_init(&walk, &header, NULL, 0), ERROR_NONE);
        while (record_walk_next(&walk, &record)) {
            struct slice key = slice_is_null(record.key) ? slice_of("-") : record.key;
            struct slice value = slice_is_null(record.value) ? slice_of("-") : record.value;
            text_add(&seen, "%lld@%lld:%.*s=%.*s ", (long long)record.offset,
                     (long long)record.timestamp, SLICE_PRINT(key), SLICE_PRINT(value));
        }
        assert_int_equal(walk.error, ERROR_NONE);
        record_walk_done(&walk);
    }
    assert_string_equal(seen.size == 0 ? "" : seen.bytes, wanted);
    text_done(&out);
    text_done(&seen);
}

/* A compressed message with the records "a" and "b", which have the inner offsets. */
static void wrapper_add(struct text *set, uint8_t magic, uint8_t attributes, int64_t offset,
                        int64_t first, int64_t second)
{
    struct text inner = {0};
    struct buffer *packed;
    struct codec_context codecs;
    enum codec codec = attributes & BATCH_CODEC_MASK;
    old_message_add(&inner, magic, 0, first, SLICE_NULL, slice_of("a"));
    old_message_add(&inner, magic, 0, second, slice_of("k"), slice_of("b"));
    codec_context_init(&codecs);
    assert_int_equal(
        codec_compress(&codecs, codec, codec_level_default(codec), bytes_of(&inner), 0, &packed),
        ERROR_NONE);
    if (codec == CODEC_LZ4 && magic == 0)
        packed->data[6] ^= 0x55; /* The header's checksum, as wrong as Kafka's was. */
    old_message_add(set, magic, attributes, offset, SLICE_NULL,
                    slice_from(packed->data, packed->size));
    buffer_unref(packed);
    codec_context_done(&codecs);
    text_done(&inner);
}

TEST(a_log_may_change_its_format)
{
    struct text set = {0};
    assert_false(old_messages_found(slice_from(golden_batch, sizeof golden_batch)));
    old_message_add(&set, 0, 0, 5, slice_of("k"), SLICE_NULL);
    size_t first = set.size;
    text_add_bytes(&set, golden_batch, sizeof golden_batch);
    old_message_add(&set, 1, 0, 300, SLICE_NULL, SLICE_EMPTY);

    assert_true(old_messages_found(slice_from(set.bytes + first, set.size - first)));
    assert_converts(bytes_of(&set), SIZE_MAX,
                    "5@-1:k=- 258@1000:k=hello 259@1005:-=- 300@1300:-= ");
    assert_converts(bytes_of(&set), 1, "5@-1:k=- ");
    for (size_t size = 0; size < first + sizeof golden_batch; size++)
        assert_converts(slice_from(set.bytes, size), SIZE_MAX, size < first ? "" : "5@-1:k=- ");
    text_done(&set);
}

TEST(compressed_messages_have_their_offsets_and_times)
{
    for (int i = CODEC_GZIP; i <= CODEC_LZ4; i++) {
        uint8_t codec = (uint8_t)i;
        struct text set = {0};
        wrapper_add(&set, 0, codec, 11, 10, 11);
        wrapper_add(&set, 1, codec, 25, 0, 3); /* Compacted. */
        wrapper_add(&set, 1, codec | BATCH_APPEND_TIME, 31, 0, 1);
        assert_converts(bytes_of(&set), SIZE_MAX,
                        "10@-1:-=a 11@-1:k=b 22@1000:-=a 25@1003:k=b 30@1031:-=a 31@1031:k=b ");
        text_done(&set);
    }
}

TEST(damage_ends_the_records_and_is_an_error_next_time)
{
    struct text set = {0}, out = {0};
    old_message_add(&set, 1, 0, 0, SLICE_NULL, slice_of("good"));
    size_t first = set.size;
    for (int kind = 0; kind < 5; kind++) {
        set.size = first;
        if (kind == 0) {
            old_message_add(&set, 1, 0, 1, SLICE_NULL, slice_of("bad"));
            set.bytes[set.size - 1] ^= 1;
        } else if (kind == 1) {
            old_message_add(&set, 1, CODEC_GZIP, 1, SLICE_NULL, slice_of("not gzip"));
        } else if (kind == 2) {
            old_message_add(&set, 0, 0, -4, SLICE_NULL, slice_of("below 0"));
        } else {
            wrapper_add(&set, 1, CODEC_GZIP, 9, 3, kind == 3 ? 3 : 10);
        }
        assert_converts(bytes_of(&set), SIZE_MAX, "0@1000:-=good ");
        assert_int_equal(convert(slice_from(set.bytes + first, set.size - first), SIZE_MAX, &out),
                         ERROR_CORRUPT_MESSAGE);
        assert_int_equal(out.size, 0);
    }
    text_done(&set);
}

TEST(a_refused_allocation_is_reported)
{
    struct text set = {0};
    wrapper_add(&set, 0, CODEC_LZ4, 11, 10, 11);
    bool has_fired = true;
    long countdown = 0;
    for (; has_fired; countdown++) {
        struct text out = {0};
        memory_fault_arm(countdown);
        enum error error = convert(bytes_of(&set), SIZE_MAX, &out);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, has_fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        text_done(&out);
    }
    assert_true(countdown > 1); /* At least one allocation was refused. */
    text_done(&set);
}
