/* SPDX-License-Identifier: Apache-2.0 */
/* Partitions copied as they are stored: out of the mount, and into another topic. */
#include "fs/formats/raw.h"

#include "base/buffer.h"
#include "base/memory.h"
#include "elsewhere_fixture.h"
#include "handle/produce_fixture.h"
#include "partition/deletion.h"
#include "record/build.h"
#include "tests/test.h"

#include <fcntl.h>

enum { BYTES_MAX = 1 << 16, READ_BYTES = 4096 };

/* The whole file. */
static struct slice read_file(struct kernel *kernel, const char *path, uint8_t out[BYTES_MAX])
{
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t used = 0, got;
    assert_int_equal(kernel_path(kernel, path, &node), 0);
    assert_int_equal(kernel_open(kernel, node, O_RDONLY, &info), 0);
    do {
        struct fuse_req *request = request_new(kernel);
        kernel->ops.read(request, node, READ_BYTES, (off_t)used, &info);
        assert_int_equal(request_finish(request), 0);
        got = request->count;
        assert_true(used + got <= BYTES_MAX);
        if (got > 0)
            memcpy(out + used, request->bytes, got);
        used += got;
        request_free(request);
    } while (got > 0);
    kernel_release(kernel, node, &info);
    kernel_forget(kernel, node);
    return slice_from(out, used);
}

/* In requests of `size` bytes, until one fails. */
static int write_file(struct kernel *kernel, const char *path, int flags, struct slice bytes,
                      size_t size)
{
    fuse_ino_t node;
    struct fuse_file_info info;
    assert_int_equal(kernel_path(kernel, path, &node), 0);
    int error = kernel_open(kernel, node, O_WRONLY | flags, &info);
    bool is_open = error == 0;
    for (size_t at = 0; at < bytes.size && error == 0;) {
        struct fuse_req *request = request_new(kernel);
        size_t part = size < bytes.size - at ? size : bytes.size - at;
        kernel->ops.write(request, node, (const char *)bytes.data + at, part, (off_t)at, &info);
        error = request_finish(request);
        at += error == 0 ? request->count : 0;
        request_free(request);
    }
    if (is_open)
        kernel_release(kernel, node, &info);
    kernel_forget(kernel, node);
    return error;
}

static void assert_file(struct kernel *kernel, const char *path, const char *expected)
{
    static char out[BYTES_MAX];
    assert_int_equal(kernel_cat(kernel, path, out, sizeof out), 0);
    assert_string_equal(out, expected);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Offsets, timestamps, headers and keys are those of the other; a producer is not. */
TEST(a_copy_reads_equal_byte_for_byte)
{
    static const size_t sizes[] = {7, 100, BYTES_MAX};
    static uint8_t saved[BYTES_MAX], again[BYTES_MAX];
    struct kernel kernel;
    char topic[16];
    fixture_topic(*state, "orders", 1);
    fixture_append(*state, "orders", 0, 10, 3);
    kernel_mount(&kernel, *state, "");
    assert_int_equal(kernel_append(&kernel, "orders/.json/0",
                                   "{\"ts\":5,\"headers\":[\"a\",\"1\",\"a\",null],\"key\":null,"
                                   "\"payload\":null}\n{\"payload\":\"two\\nlines\"}\n"),
                     0);
    struct slice stored = read_file(&kernel, "orders/.raw/0", saved);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        (void)snprintf(topic, sizeof topic, "copy%zu/.raw/0", i);
        topic[5] = '\0';
        assert_int_equal(kernel_mkdir(&kernel, topic), 0);
        topic[5] = '/';
        assert_int_equal(write_file(&kernel, topic, O_TRUNC, stored, sizes[i]), 0);
        assert_true(slice_equals(read_file(&kernel, topic, again), stored));
        assert_int_equal(write_file(&kernel, topic, O_TRUNC, stored, sizes[i]), EPERM);
    }
    assert_file(&kernel, "copy0/.json/0@10:11",
                "{\"topic\":\"copy0\",\"partition\":0,\"offset\":10,\"tstype\":\"create\",\"ts\":5,"
                "\"headers\":[\"a\",\"1\",\"a\",null],\"key\":null,\"payload\":null}\n");

    /* Behind other records they get other offsets. */
    assert_int_equal(write_file(&kernel, "copy0/.raw/0", O_APPEND, stored, 1000), 0);
    assert_file(&kernel, "copy0/.kv/0@23", "\\N\ttwo\\nlines\n");
    kernel_umount(&kernel);
}

/* Batches before a damaged one are stored; a place that is not the log's end is none for a copy. */
TEST(what_is_damaged_is_refused)
{
    static uint8_t saved[BYTES_MAX], again[BYTES_MAX];
    struct kernel kernel;
    fixture_topic(*state, "orders", 1);
    kernel_mount(&kernel, *state, "");
    assert_int_equal(kernel_append(&kernel, "orders/0", "one\n"), 0);
    size_t first = read_file(&kernel, "orders/.raw/0", saved).size;
    assert_int_equal(kernel_append(&kernel, "orders/0", "two\n"), 0);
    struct slice stored = read_file(&kernel, "orders/.raw/0", saved);
    assert_int_equal(stored.size, 2 * first);
    assert_int_equal(kernel_mkdir(&kernel, "copy"), 0);
    saved[stored.size - 2] ^= 1;
    assert_int_equal(write_file(&kernel, "copy/.raw/0", O_TRUNC, stored, BYTES_MAX), EBADMSG);
    assert_file(&kernel, "copy/0", "one\n");
    assert_int_equal(read_file(&kernel, "copy/.raw/0", again).size, first);
    assert_int_equal(
        write_file(&kernel, "copy/.raw/0", O_APPEND,
                   slice_of("this is some text, and no batch of records at all, however "
                            "long it may be"),
                   9),
        EBADMSG);
    assert_int_equal(write_file(&kernel, "copy/.raw/0", O_APPEND, slice_from(saved, first - 1), 99),
                     0);
    assert_file(&kernel, "copy/0", "one\n");
    kernel_umount(&kernel);
}

/* To a leader on another node, whose first answer is lost: everything is there once. */
TEST(a_leader_elsewhere_takes_a_copy_once)
{
    static uint8_t saved[BYTES_MAX], again[BYTES_MAX];
    struct elsewhere e;
    fixture_topic(*state, "orders", 1);
    fixture_topic(*state, "copy", 1);
    fixture_append(*state, "orders", 0, 10, 3);
    elsewhere_start(&e, *state, "timeo=5");
    assert_int_equal(kernel_append(&e.kernel, "orders/0", "one\ntwo\n"), 0);
    struct slice stored = read_file(&e.kernel, "orders/.raw/0", saved);
    e.losing = API_STORE_BATCH;
    e.lose_count = 1;
    assert_int_equal(write_file(&e.kernel, "copy/.raw/0", O_TRUNC, stored, BYTES_MAX), 0);
    assert_true(slice_equals(read_file(&e.kernel, "copy/.raw/0", again), stored));
    assert_int_equal(write_file(&e.kernel, "copy/.raw/0", O_APPEND, stored, 100), 0);
    assert_file(&e.kernel, "copy/0@22", "one\ntwo\n");
    elsewhere_end(&e);
}

static struct partition *partition_of(struct broker_fixture *f, const char *topic)
{
    const struct catalog_topic *found = catalog_topic_find(f->broker.catalog, slice_of(topic));
    return partition_table_find_id(f->broker.partitions, &found->id, 0);
}

static void deleted(struct partition_deletion *deletion)
{
    assert_int_equal(deletion->error, ERROR_NONE);
}

static void assert_offsets(struct broker_fixture *f, const char *topic, int64_t start, int64_t end)
{
    struct partition_offsets offsets;
    assert_int_equal(partition_offsets(partition_of(f, topic), &offsets), ERROR_NONE);
    assert_int_equal(offsets.log_start_offset, start);
    assert_int_equal(offsets.log_end_offset, end);
}

/* Six records in two batches, the first compressed. The start moves through all of them. */
static void trimmed_copies_check(struct broker_fixture *f, struct kernel *kernel)
{
    static const char lines[] = "a\nb\nc\nd\ne\nf\n";
    static uint8_t saved[BYTES_MAX], again[BYTES_MAX];
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct codec_context context;
    struct buffer *batch;
    options.codec = CODEC_ZSTD;
    options.level = codec_level_default(CODEC_ZSTD);
    codec_context_init(&context);
    batch_builder_init(&builder, &options);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS + (int64_t)i,
                                                   slice_of("key"), slice_from(lines + 2 * i, 1)),
                         ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, &context, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    codec_context_done(&context);
    struct send send = send_of(batch);
    assert_int_equal(fixture_send(f, &send).error_code, 0);
    buffer_unref(batch);
    assert_int_equal(kernel_append(kernel, "orders/0", "e\nf\n"), 0);

    fixture_topic(f, "part", 1);
    assert_int_equal(write_file(kernel, "part/.raw/0", O_TRUNC,
                                read_file(kernel, "orders/.raw/0@1:5", saved), BYTES_MAX),
                     0);
    simulated_executor_run_for(f->executor, 1000);
    assert_file(kernel, "part/0", "b\nc\nd\ne\n");

    for (int start = 1; start <= 6; start++) {
        char topic[16], path[32];
        struct partition_deletion deletion = {.offset = start, .done = deleted};
        partition_delete_records(partition_of(f, "orders"), &deletion);
        simulated_executor_run_for(f->executor, 1000);
        (void)snprintf(topic, sizeof topic, "copy%d", start);
        (void)snprintf(path, sizeof path, "%s/.raw/0", topic);
        fixture_topic(f, topic, 1);
        struct slice stored = read_file(kernel, "orders/.raw/0", saved);
        assert_int_equal(write_file(kernel, path, O_TRUNC, stored, start % 2 == 0 ? 50 : BYTES_MAX),
                         0);
        assert_offsets(f, topic, start, 6);
        simulated_executor_run_for(f->executor, 1000);
        assert_true(slice_equals(read_file(kernel, path, again), stored));
        assert_int_equal(write_file(kernel, path, O_APPEND, stored, BYTES_MAX), 0);
        assert_offsets(f, topic, start, 12 - start); /* Behind other records it deletes nothing. */
        (void)snprintf(path, sizeof path, "%s/0@0:6", topic);
        assert_file(kernel, path, lines + (size_t)start * 2);
    }
}

TEST(a_copy_has_the_log_start_and_nothing_below_it)
{
    struct kernel kernel;
    fixture_topic(*state, "orders", 1);
    kernel_mount(&kernel, *state, "");
    trimmed_copies_check(*state, &kernel);
    kernel_umount(&kernel);
}

TEST(so_has_a_copy_from_and_to_another_node)
{
    struct elsewhere e;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    trimmed_copies_check(*state, &e.kernel);
    elsewhere_end(&e);
}

static void assert_gap(int64_t offset, int64_t end, int64_t covered)
{
    uint8_t gap[BATCH_HEADER_BYTES];
    struct codec_context context;
    struct record_input input = {0};
    struct buffer *batch;
    struct batch_facts facts;
    codec_context_init(&context);
    assert_int_equal(raw_show_gap(offset, end, gap), covered);
    assert_int_equal(raw_take(slice_from(gap, sizeof gap), true, &context, &input, &batch, &facts),
                     ERROR_NONE);
    assert_int_equal(facts.header.base_offset, offset);
    assert_int_equal(batch_last_offset(&facts.header), covered - 1);
    assert_int_equal(facts.header.record_count, 0);
    assert_int_equal(raw_format.measure(slice_from(gap, sizeof gap)), sizeof gap);
    buffer_unref(batch);
    record_input_done(&input);
    codec_context_done(&context);
}

TEST_WITH(an_empty_batch_covers_what_is_free, NULL, NULL)
{
    assert_gap(5, 6, 6);
    assert_gap(0, 1000, 1000);
    assert_gap(7, INT64_C(1) << 40, INT64_C(7) + INT32_MAX);
}
