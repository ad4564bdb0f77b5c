/* SPDX-License-Identifier: Apache-2.0 */
/* Reading the text view: any sizes, any places, moving starts, damage, refused memory. */
#include "fs/kinds/records/text_reader.h"

#include "base/memory.h"
#include "record/build.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { BATCHES = 40, TEXT_BYTES_MAX = 1 << 20, POOL_BYTES = 8192 };

/* A segment file of batches, the text it holds, plain and in a format, and a source that gives
 * slices of it. */
struct fixture {
    struct text_source source;
    struct block_pool pool;
    struct codec_context codecs;
    struct storage *storage;
    struct storage_file *file;
    char directory[64];
    uint64_t batch_position[BATCHES + 1]; /* In the file. */
    uint64_t batch_text[BATCHES + 1];
    uint64_t batch_formatted[BATCHES + 1];
    char *text;
    uint64_t text_size;
    struct text formatted;
    uint64_t start;    /* The log start, as a text position. */
    int slice_batches; /* How many batches a slice holds at most. */
    int look_ups;
    uint64_t moved; /* Compaction before the reader's place made the text that much shorter. */
};

/* From the batch at or before the position, so that readers have something to drop. */
static enum error locate(struct text_source *source, const struct source_point *at,
                         struct source_batches *ret_batches)
{
    uint64_t text_position = at->text;
    struct fixture *f = container_of(source, struct fixture, source);
    f->look_ups++;
    if (f->moved > 0 && at->anchor.offset >= 0) {
        assert_int_equal(at->anchor.line_bytes, 0); /* Slices end with batches. */
        text_position = f->batch_text[(at->anchor.offset + 9) / 10];
    }
    if (text_position < f->start)
        text_position = f->start;
    *ret_batches = (struct source_batches){.text = text_position, .end_offset = source->end_offset};
    int first = 0;
    while (first < BATCHES && f->batch_text[first + 1] <= text_position)
        first++;
    if (first == BATCHES)
        return ERROR_NONE;
    if (first > 0)
        first--; /* A sparse index lands before it. */
    int end = first + f->slice_batches < BATCHES ? first + f->slice_batches : BATCHES;
    ret_batches->window.slice.file = f->file;
    ret_batches->window.slice.position = f->batch_position[first];
    ret_batches->window.slice.size = (size_t)(f->batch_position[end] - f->batch_position[first]);
    ret_batches->first_text = f->batch_text[first];
    return ERROR_NONE;
}

/* Values of many lengths: empty, null, longer than the pool's blocks. */
static size_t value_length(int batch, int record)
{
    static const size_t lengths[] = {0, 1, 7, 100, 1000, 3, 20000, 64};
    return lengths[(size_t)(batch * 5 + record) % 8] / (batch % 3 == 0 ? 1 : 2);
}

static void write_batch(struct fixture *f, int batch)
{
    struct batch_options options = batch_options_default();
    options.base_offset = batch * 10;
    static const enum codec codecs[] = {CODEC_NONE, CODEC_NONE, CODEC_LZ4, CODEC_ZSTD};
    options.codec = codecs[batch % 4];
    options.level = codec_level_default(options.codec);
    struct batch_builder builder;
    batch_builder_init(&builder, &options);
    static uint8_t value[20000];
    for (int i = 0; i < 1 + batch % 6; i++) {
        size_t size = value_length(batch, i);
        memset(value, 'a' + (batch + i) % 26, size);
        bool is_null = size == 0 && batch % 2 == 0;
        assert_int_equal(batch_builder_append_next(&builder, 1000, SLICE_NULL,
                                                   is_null ? SLICE_NULL : slice_from(value, size)),
                         ERROR_NONE);
        memcpy(f->text + f->text_size, value, size);
        f->text[f->text_size + size] = '\n';
        f->text_size += size + 1;
        text_add_bytes(&f->formatted, "\\N\t", 3);
        text_add_bytes(&f->formatted, is_null ? "\\N" : (const char *)value, is_null ? 2 : size);
        text_add_bytes(&f->formatted, "\n", 1);
    }
    struct buffer *buffer;
    assert_int_equal(batch_builder_finish(&builder, &f->codecs, &buffer), ERROR_NONE);
    assert_int_equal(storage_write(f->file, f->batch_position[batch], buffer->data, buffer->size),
                     ERROR_NONE);
    f->batch_position[batch + 1] = f->batch_position[batch] + buffer->size;
    f->batch_text[batch + 1] = f->text_size;
    f->batch_formatted[batch + 1] = f->formatted.size;
    buffer_unref(buffer);
    batch_builder_done(&builder);
}

static int set_up(void **state)
{
    struct fixture *f = memory_allocate(sizeof *f);
    assert_non_null(f);
    (void)snprintf(f->directory, sizeof f->directory, "/tmp/topicfs-reader-XXXXXX");
    assert_non_null(mkdtemp(f->directory));
    assert_int_equal(storage_directory_open(f->directory, &f->storage), ERROR_NONE);
    assert_int_equal(storage_open(f->storage, "segment", STORAGE_WRITE | STORAGE_CREATE, &f->file),
                     ERROR_NONE);
    codec_context_init(&f->codecs);
    block_pool_init(&f->pool, POOL_BYTES);
    f->text = memory_allocate(TEXT_BYTES_MAX);
    assert_non_null(f->text);
    for (int i = 0; i < BATCHES; i++)
        write_batch(f, i);
    f->slice_batches = 7;
    f->source = (struct text_source){.pool = &f->pool,
                                     .codecs = &f->codecs,
                                     .first_offset = -1,
                                     .limit_offset = INT64_MAX,
                                     .may_wait = true,
                                     .locate = locate};
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    storage_close(f->file);
    (void)storage_remove(f->storage, "segment");
    storage_directory_close(f->storage);
    (void)rmdir(f->directory);
    codec_context_done(&f->codecs);
    block_pool_done(&f->pool);
    memory_free(f->text);
    text_done(&f->formatted);
    memory_free(f);
    return 0;
}

FIXTURE(set_up, tear_down);

/* Reads from `position` in pieces of `size` until the end. Returns the bytes read into `out`. */
static uint64_t read_all(struct fixture *f, struct text_reader *reader, uint64_t position,
                         size_t size, char *out)
{
    uint64_t total = 0;
    size_t got;
    do {
        assert_int_equal(text_reader_read(reader, &f->source, position + total,
                                          (uint8_t *)out + total, size, &got),
                         ERROR_NONE);
        total += got;
    } while (got > 0);
    return total;
}

/* One byte at a time or all at once: the same bytes. */
TEST(the_text_is_the_same_in_pieces_of_any_size)
{
    struct fixture *f = *state;
    static const size_t sizes[] = {1, 7, 100, 4096, 16384, 131072, TEXT_BYTES_MAX};
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct text_reader reader = {0};
        assert_int_equal(read_all(f, &reader, 0, sizes[i], out), f->text_size);
        assert_memory_equal(out, f->text, f->text_size);
        assert_null(reader.window.bytes); /* An idle reader holds no block. */
        text_reader_done(&reader, &f->pool);
    }
    memory_free(out);
}

/* Sequential reading looks a place up once a slice, not once a read. */
TEST(sequential_reads_look_nothing_up)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    f->slice_batches = BATCHES;
    (void)read_all(f, &reader, 0, 100, out);
    assert_in_range(f->look_ups, 1, 3);
    text_reader_done(&reader, &f->pool);
    memory_free(out);
}

/* pread(2) anywhere. */
TEST(any_place_can_be_read)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    uint8_t out[500];
    uint64_t position = 12345;
    for (int i = 0; i < 2000; i++) {
        position = (position * 6364136223846793005ULL + 1442695040888963407ULL) >> 1;
        uint64_t at = position % (f->text_size + 10);
        size_t size = position % sizeof out + 1, got;
        size_t left = at < f->text_size ? (size_t)(f->text_size - at) : 0;
        assert_int_equal(text_reader_read(&reader, &f->source, at, out, size, &got), ERROR_NONE);
        assert_int_equal(got, size < left ? size : left);
        assert_memory_equal(out, f->text + (at < f->text_size ? at : 0), got);
    }
    text_reader_done(&reader, &f->pool);
}

/* Past any end, also the end of numbers. */
TEST(positions_beyond_the_end_read_nothing)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    uint8_t out[10];
    size_t got = 99;
    assert_int_equal(text_reader_read(&reader, &f->source, INT64_MAX, out, 10, &got), ERROR_NONE);
    assert_int_equal(got, 0);
    assert_int_equal(text_reader_read(&reader, &f->source, UINT64_MAX, out, 10, &got), ERROR_NONE);
    assert_int_equal(got, 0);
    text_reader_done(&reader, &f->pool);
}

/* Retention removed the head; the reader goes on at the new start, once. */
TEST(a_reader_below_the_start_goes_on_at_the_start)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    f->start = f->batch_text[10];
    uint64_t got = read_all(f, &reader, 5, 333, out);
    assert_int_equal(got, f->text_size - f->start);
    assert_memory_equal(out, f->text + f->start, got);
    text_reader_done(&reader, &f->pool);
    memory_free(out);
}

/* Positions in the text move up when records before them go: a reader goes on at its record. */
TEST(compaction_moves_no_reader)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    size_t got;
    assert_int_equal(text_reader_read(&reader, &f->source, 0, (uint8_t *)out, 30000, &got),
                     ERROR_NONE);
    assert_int_equal(got, 30000);
    f->moved = 12345;
    reader.text_position -= f->moved; /* What it knows is of a time before. */
    uint64_t rest = read_all(f, &reader, got, 5000, out + got);
    assert_int_equal(got + rest, f->text_size);
    assert_memory_equal(out, f->text, f->text_size);
    text_reader_done(&reader, &f->pool);
    memory_free(out);
}

/* A view ends where it was told to; it begins where position 0 is. */
TEST(a_view_has_a_beginning_and_an_end)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    f->source.base = f->batch_text[3];
    f->source.limit_offset = 50;
    uint64_t got = read_all(f, &reader, 0, 4096, out);
    assert_int_equal(got, f->batch_text[5] - f->source.base);
    assert_memory_equal(out, f->text + f->source.base, got);
    text_reader_done(&reader, &f->pool);
    memory_free(out);
}

/* Any sizes; then any places, with the marks that were left and without; then how large it is. */
TEST(a_format_is_read_like_the_text)
{
    struct fixture *f = *state;
    static const size_t sizes[] = {1, 7, 1000, 16384, TEXT_BYTES_MAX};
    uint8_t *out = memory_allocate(TEXT_BYTES_MAX * 2);
    f->source.format = &kv_format;
    f->source.marks = marks_new();
    uint64_t end = f->formatted.size, position = 54321;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct text_reader reader = {0};
        assert_int_equal(read_all(f, &reader, 0, sizes[i], (char *)out), end);
        assert_memory_equal(out, f->formatted.bytes, end);
        text_reader_done(&reader, &f->pool);
    }
    struct text_reader reader = {0};
    for (int i = 0; i < 600; i++) {
        position = (position * 6364136223846793005ULL + 1442695040888963407ULL) >> 1;
        uint64_t at = position % (end + 10);
        size_t size = position % 500 + 1, got;
        size_t left = at < end ? (size_t)(end - at) : 0;
        assert_int_equal(text_reader_read(&reader, &f->source, at, out, size, &got), ERROR_NONE);
        assert_int_equal(got, size < left ? size : left);
        assert_memory_equal(out, f->formatted.bytes + (at < end ? at : 0), got);
        int batch = i % BATCHES;
        f->source.marks->count = 1;
        f->source.marks->each[0] =
            (struct mark){f->batch_formatted[batch], f->batch_text[batch], batch * 10};
    }
    marks_free(f->source.marks);
    f->source.marks = marks_new();
    size_t got;
    assert_int_equal(text_reader_read(&reader, &f->source, UINT64_C(1) << 62, out, 1, &got),
                     ERROR_NONE);
    assert_int_equal(got, 0);
    assert_int_equal(reader.output_position, end);
    text_reader_done(&reader, &f->pool);
    marks_free(f->source.marks);
    memory_free(out);
}

/* Whole batches, whose producers are nobody's; at the end an empty one for offsets without records.
 */
TEST(stored_batches_are_read_with_what_is_free_behind_them)
{
    struct fixture *f = *state;
    static const size_t sizes[] = {1, 1000, TEXT_BYTES_MAX};
    uint8_t *out = memory_allocate(TEXT_BYTES_MAX * 2);
    f->source.format = &raw_format;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct text_reader reader = {0};
        struct batch_header header;
        int64_t last = -1;
        f->source.end_offset = 0;
        uint64_t size = read_all(f, &reader, 0, sizes[i], (char *)out);
        assert_int_equal(size, f->batch_position[BATCHES]);
        for (uint64_t at = 0; at < size; at += header.size) {
            assert_int_equal(batch_header_read(out + at, (size_t)(size - at), &header), ERROR_NONE);
            assert_true(batch_crc_valid(out + at, header.size));
            assert_int_equal(header.leader_epoch, 0);
            last = batch_last_offset(&header);
        }
        f->source.end_offset = last + 4;
        uint64_t more = read_all(f, &reader, size, sizes[i], (char *)out);
        assert_int_equal(more, BATCH_HEADER_BYTES);
        assert_int_equal(batch_header_read(out, BATCH_HEADER_BYTES, &header), ERROR_NONE);
        assert_int_equal(header.base_offset, last + 1);
        assert_int_equal(batch_last_offset(&header), last + 3);
        text_reader_done(&reader, &f->pool);
    }
    memory_free(out);
}

/* What lies before a damaged batch is read, then an error comes: never bytes that were not written.
 */
TEST(damage_is_an_error_and_never_data)
{
    struct fixture *f = *state;
    struct text_reader reader = {0};
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    uint8_t byte;
    size_t got;
    uint64_t at = f->batch_position[20] + 70;
    assert_int_equal(storage_read(f->file, at, &byte, 1, &got), ERROR_NONE);
    byte ^= 4;
    assert_int_equal(storage_write(f->file, at, &byte, 1), ERROR_NONE);

    uint64_t total = 0;
    enum error error;
    do {
        error = text_reader_read(&reader, &f->source, total, (uint8_t *)out + total, 5000, &got);
        if (error == ERROR_NONE)
            total += got;
    } while (error == ERROR_NONE && got > 0);
    assert_int_equal(error, ERROR_CORRUPT_MESSAGE);
    assert_int_equal(total, f->batch_text[20]);
    assert_memory_equal(out, f->text, total);
    assert_int_equal(text_reader_read(&reader, &f->source, total, (uint8_t *)out, 10, &got),
                     ERROR_CORRUPT_MESSAGE);
    text_reader_done(&reader, &f->pool);
    memory_free(out);
}

/* Each allocation refused in turn: an error, and the next try goes on where it was. */
TEST(refused_memory_is_an_error_and_nothing_is_lost)
{
    struct fixture *f = *state;
    char *out = memory_allocate(TEXT_BYTES_MAX * 2);
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct text_reader reader = {0};
        uint64_t total = 0;
        size_t got = 1;
        block_pool_done(&f->pool);
        block_pool_init(&f->pool, POOL_BYTES);
        memory_fault_arm(countdown);
        while (got > 0) {
            enum error error =
                text_reader_read(&reader, &f->source, total, (uint8_t *)out + total, 50000, &got);
            if (error != ERROR_NONE)
                assert_int_equal(error, ERROR_OUT_OF_MEMORY);
            else
                total += got;
        }
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(total, f->text_size);
        assert_memory_equal(out, f->text, f->text_size);
        text_reader_done(&reader, &f->pool);
    }
    memory_free(out);
}
