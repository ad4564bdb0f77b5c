/* SPDX-License-Identifier: Apache-2.0 */
/* The batches of a response: whole ones only. */
#include "base/memory.h"
#include "fs/sources/batch_window.h"
#include "record/build.h"
#include "sim/simulated_storage.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

enum { BYTES = 4096 };

/* Two batches of one record each; *ret_first is the size of the first. */
static struct buffer *two_batches(size_t *ret_first)
{
    struct buffer *all = buffer_new(BYTES);
    struct codec_context codecs;
    codec_context_init(&codecs);
    assert_non_null(all);
    for (int i = 0; i < 2; i++) {
        struct batch_builder builder;
        struct buffer *batch;
        struct batch_options options = batch_options_default();
        batch_builder_init(&builder, &options);
        assert_int_equal(
            batch_builder_append_next(&builder, 1, SLICE_NULL, slice_of(i == 0 ? "one" : "two")),
            ERROR_NONE);
        assert_int_equal(batch_builder_finish(&builder, &codecs, &batch), ERROR_NONE);
        memcpy(all->data + all->size, batch->data, batch->size);
        all->size += batch->size;
        if (i == 0)
            *ret_first = batch->size;
        buffer_unref(batch);
        batch_builder_done(&builder);
    }
    codec_context_done(&codecs);
    return all;
}

/* For every length: so many whole batches, or how many bytes the first one needs. */
TEST(what_is_cut_short_is_left_out)
{
    size_t first;
    struct buffer *all = two_batches(&first);
    for (size_t size = 0; size <= all->size; size++) {
        struct batch_window window = {0};
        struct batch_run run;
        assert_int_equal(batch_window_hold(&window, all, slice_from(all->data, size), &run),
                         ERROR_NONE);
        if (size == 0)
            assert_int_equal(run.needed, 0);
        else if (size < first)
            assert_int_equal(run.needed, size < BATCH_HEADER_BYTES ? BATCH_HEADER_BYTES : first);
        if (size < first)
            assert_null(window.frame);
        else
            assert_int_equal(window.slice.size, size < all->size ? first : all->size);
        batch_window_close(&window);
    }
    buffer_unref(all);
}

TEST(a_window_keeps_its_frame)
{
    size_t first;
    struct batch_run run;
    struct batch_header header;
    struct batch_window window = {0};
    struct buffer *all = two_batches(&first);
    assert_int_equal(batch_window_hold(&window, all, slice_from(all->data, all->size), &run),
                     ERROR_NONE);
    buffer_unref(all);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(batch_window_next(&window, NULL, true, &header), ERROR_NONE);
        assert_int_equal(header.size, first);
    }
    assert_int_equal(batch_window_next(&window, NULL, true, &header), ERROR_NOT_FOUND);
    batch_window_close(&window);
}

/* What is no batch is damage. */
TEST(what_is_no_batch_is_refused)
{
    struct batch_window window = {0};
    struct batch_run run;
    struct buffer *junk = buffer_new(BYTES);
    assert_non_null(junk);
    memset(junk->data, 0xff, 200);
    assert_int_not_equal(batch_window_hold(&window, junk, slice_from(junk->data, 200), &run),
                         ERROR_NONE);
    buffer_unref(junk);
}

/* Reads a file of two aborted batches and a third one, which should have offset 2. */
static enum error read_behind_aborted(int64_t third_offset)
{
    size_t size;
    struct block_pool pool;
    struct batch_header header;
    struct storage_file *file;
    struct buffer *batch = two_batches(&size);
    struct simulated_storage *disk = simulated_storage_new(1);
    assert_int_equal(
        storage_open(simulated_storage_seam(disk), "log", STORAGE_WRITE | STORAGE_CREATE, &file),
        ERROR_NONE);
    for (int i = 0; i < 3; i++) {
        batch_set_base_offset(batch->data, i < 2 ? i : third_offset);
        assert_int_equal(storage_write(file, (size_t)i * size, batch->data, size), ERROR_NONE);
    }
    struct batch_window window = {.slice = {.file = file, .size = 3 * size},
                                  .holes = memory_allocate(sizeof *window.holes),
                                  .hole_count = 1,
                                  .is_dense = true};
    window.holes->size = (uint32_t)(2 * size);
    block_pool_init(&pool, size);
    enum error error = batch_window_next(&window, &pool, true, &header);
    assert_true(error != ERROR_NONE || header.base_offset == third_offset);
    batch_window_done(&window, &pool);
    block_pool_done(&pool);
    storage_close(file);
    simulated_storage_free(disk);
    buffer_unref(batch);
    return error;
}

TEST(a_changed_offset_behind_aborted_batches_is_damage)
{
    assert_int_equal(read_behind_aborted(2), ERROR_NONE);
    assert_int_equal(read_behind_aborted(0), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(read_behind_aborted(3), ERROR_CORRUPT_MESSAGE);
}
