/* SPDX-License-Identifier: Apache-2.0 */
/* read(2) of files elsewhere: every byte, over many answers, through what may become of calls. */
#include "elsewhere_fixture.h"

#include "log/tier.h"
#include "partition/deletion.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>

enum { TEXT_BYTES = 8 << 20, STEP = 8192, WRITE_LINES = 1000 };

static char expected[TEXT_BYTES], text[TEXT_BYTES];

/* About 2 MiB in many writes, so in many batches and answers. */
static void fill(struct elsewhere *e)
{
    size_t used = 0;
    for (int i = 0; i < 40; i++) {
        size_t begun = used;
        for (int k = 0; k < WRITE_LINES; k++)
            used += (size_t)snprintf(expected + used, sizeof expected - used,
                                     "a line of some length, number %d in write %d\n", k, i);
        assert_int_equal(kernel_append(&e->kernel, "orders/0", expected + begun), 0);
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* All of it, in order. */
TEST(a_long_file_is_read_whole)
{
    struct elsewhere e;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    fill(&e);
    assert_int_equal(kernel_cat(&e.kernel, "orders/0", text, sizeof text), 0);
    assert_string_equal(text, expected);
    elsewhere_end(&e);
}

/* Answers are lost for a while: the reader waits, and misses nothing. */
TEST(lost_answers_are_asked_for_again)
{
    struct elsewhere e;
    fuse_ino_t node;
    struct fuse_file_info info;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    assert_int_equal(kernel_append(&e.kernel, "orders/0", "one\ntwo\n"), 0);
    assert_int_equal(kernel_path(&e.kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&e.kernel, node, O_RDONLY, &info), 0);
    e.mode = CALLS_LOSE_ANSWERS;
    struct fuse_req *request = request_new(&e.kernel);
    e.kernel.ops.read(request, node, 4096, 0, &info);
    simulated_executor_run_for(e.far->executor, 2000);
    assert_int_equal(request->answers, 0);
    e.mode = CALLS_WORK;
    assert_int_equal(request_finish(request), 0);
    assert_string_equal(request->bytes, "one\ntwo\n");
    request_free(request);
    kernel_release(&e.kernel, node, &info);
    kernel_forget(&e.kernel, node);
    elsewhere_end(&e);
}

/* Text positions hold for one leader epoch, so the reader looks at the partition again. */
TEST(a_read_goes_on_in_a_new_leader_epoch)
{
    struct elsewhere e;
    fuse_ino_t node;
    struct fuse_file_info info;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    assert_int_equal(kernel_append(&e.kernel, "orders/0", "one\ntwo\n"), 0);
    assert_int_equal(kernel_path(&e.kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&e.kernel, node, O_RDONLY, &info), 0);
    int32_t epoch = fixture_partition(*state, "orders", 0).leader_epoch;
    fixture_fence(*state, 1, true);
    struct fuse_req *request = request_new(&e.kernel);
    e.kernel.ops.read(request, node, 4096, 4, &info);
    simulated_executor_run_for(e.far->executor, 1000);
    assert_int_equal(request->answers, 0);
    fixture_fence(*state, 1, false);
    assert_int_equal(request_finish(request), 0);
    assert_string_equal(request->bytes, "two\n");
    assert_true(fixture_partition(*state, "orders", 0).leader_epoch > epoch);
    request_free(request);
    kernel_release(&e.kernel, node, &info);
    kernel_forget(&e.kernel, node);
    elsewhere_end(&e);
}

/* An interrupt ends a read at once, and after timeo it ends by itself. */
TEST(a_read_that_waits_is_let_go)
{
    struct elsewhere e;
    fuse_ino_t node;
    struct fuse_file_info info;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    assert_int_equal(kernel_append(&e.kernel, "orders/0", "one\n"), 0);
    assert_int_equal(kernel_path(&e.kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&e.kernel, node, O_RDONLY, &info), 0);
    e.mode = CALLS_HANG;
    struct fuse_req *request = request_new(&e.kernel);
    e.kernel.ops.read(request, node, 4096, 0, &info);
    simulated_executor_run_for(e.far->executor, 100);
    assert_non_null(request->interrupted);
    request->interrupted(request, request->context);
    assert_int_equal(request->answers, 1);
    assert_int_equal(request->error, EINTR);
    request_free(request);
    request = request_new(&e.kernel);
    e.kernel.ops.read(request, node, 4096, 0, &info);
    assert_int_equal(request_finish(request), ETIMEDOUT);
    request_free(request);
    e.mode = CALLS_WORK;
    kernel_release(&e.kernel, node, &info);
    kernel_forget(&e.kernel, node);
    elsewhere_end(&e);
}

/* A place in the middle, then another before it. */
TEST(places_are_read_in_any_order)
{
    struct elsewhere e;
    fuse_ino_t node;
    struct fuse_file_info info;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "timeo=5");
    fill(&e);
    assert_int_equal(kernel_path(&e.kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&e.kernel, node, O_RDONLY, &info), 0);
    static const off_t places[] = {1500000, 3, 900001, 900001 + 4096, 0};
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        struct fuse_req *request = request_new(&e.kernel);
        e.kernel.ops.read(request, node, 4096, places[i], &info);
        assert_int_equal(request_finish(request), 0);
        assert_int_equal(request->count, 4096);
        assert_memory_equal(request->bytes, expected + places[i], 4096);
        request_free(request);
    }
    kernel_release(&e.kernel, node, &info);
    kernel_forget(&e.kernel, node);
    elsewhere_end(&e);
}

/* ---- the bytes that are fetched follow those that are read ---- */

static struct partition *far_partition(struct broker_fixture *far)
{
    const struct catalog_topic *topic = catalog_topic_find(far->broker.catalog, slice_of("orders"));
    return partition_table_find_id(far->broker.partitions, &topic->id, 0);
}

struct seeker {
    struct elsewhere e;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t size, stored_bytes; /* Of the file, which `text` holds, and of its batches. */
};

static void seeker_open(struct seeker *s, struct broker_fixture *far, const char *path,
                        const char *codec)
{
    struct log *log;
    fixture_topic(far, "orders", 1);
    elsewhere_start(&s->e, far, "");
    if (codec != NULL)
        assert_int_equal(kernel_append(&s->e.kernel, "orders/.config/compression.type", codec), 0);
    fill(&s->e);
    assert_int_equal(partition_log(far_partition(far), &log), ERROR_NONE);
    s->stored_bytes = (size_t)log_local_bytes(log);
    assert_int_equal(kernel_path(&s->e.kernel, path, &s->node), 0);
    assert_int_equal(kernel_cat(&s->e.kernel, path, text, sizeof text), 0);
    s->size = strlen(text);
    assert_int_equal(kernel_open(&s->e.kernel, s->node, O_RDONLY, &s->info), 0);
    s->info.lock_owner = 1; /* As for read(2). */
    s->e.reads = 0;
    s->e.read_bytes = 0;
}

static void seeker_close(struct seeker *s)
{
    kernel_release(&s->e.kernel, s->node, &s->info);
    kernel_forget(&s->e.kernel, s->node);
    elsewhere_end(&s->e);
}

/* Returns the errno. A read that succeeds has the bytes of its position. */
static int seeker_read(struct seeker *s, size_t position)
{
    struct fuse_req *request = request_new(&s->e.kernel);
    s->e.kernel.ops.read(request, s->node, STEP, (off_t)position, &s->info);
    int error = request_finish(request);
    if (error == 0) {
        assert_int_equal(request->count, STEP);
        assert_memory_equal(request->bytes, text + position, STEP);
    }
    request_free(request);
    return error;
}

/* As tac does. Returns the position of the last read that has succeeded. */
static size_t walk_back(struct seeker *s, size_t from, size_t to)
{
    while (from >= to + STEP && seeker_read(s, from - STEP) == 0)
        from -= STEP;
    return from;
}

static void assert_walk_back_is_cheap(struct broker_fixture *far, const char *path,
                                      const char *codec)
{
    struct seeker s;
    seeker_open(&s, far, path, codec);
    assert_in_range(walk_back(&s, s.size, 0), 0, STEP - 1);
    assert_in_range(s.e.read_bytes, 1, 2 * s.stored_bytes + (256 << 10));
    assert_in_range(s.e.reads, 1, 16);
    seeker_close(&s);
}

TEST(a_walk_back_fetches_each_batch_about_once)
{
    assert_walk_back_is_cheap(*state, "orders/0", NULL);
}

TEST(so_does_one_in_a_view)
{
    assert_walk_back_is_cheap(*state, "orders/.json/0", NULL);
}

TEST(so_does_one_in_compressed_batches)
{
    assert_walk_back_is_cheap(*state, "orders/0", "zstd\n");
}

TEST(a_few_steps_back_fetch_little)
{
    struct seeker s;
    seeker_open(&s, *state, "orders/0", NULL);
    assert_int_equal(walk_back(&s, 1000000, 1000000 - 3 * STEP), 1000000 - 3 * STEP);
    assert_in_range(s.e.read_bytes, 1, 384 << 10);
    seeker_close(&s);
}

TEST(a_search_by_halves_fetches_little)
{
    struct seeker s;
    seeker_open(&s, *state, "orders/0", NULL);
    for (size_t low = 0, high = s.size; high - low > STEP;) {
        size_t middle = low + (high - low) / 2;
        assert_int_equal(seeker_read(&s, middle), 0);
        *(middle < s.size / 3 ? &low : &high) = middle;
    }
    assert_in_range(s.e.read_bytes, 1, s.stored_bytes / 2);
    seeker_close(&s);
}

/* The block before a position is only a guess at the next reads. */
TEST(a_failure_before_the_position_fails_no_read)
{
    struct seeker s;
    seeker_open(&s, *state, "orders/0", NULL);
    assert_int_equal(seeker_read(&s, 1000000), 0);
    s.e.read_refusal = ERROR_CORRUPT_MESSAGE;
    assert_int_equal(seeker_read(&s, 1000000 - STEP), 0);
    assert_int_equal(s.e.read_refusal, ERROR_NONE);
    seeker_close(&s);
}

static void records_deleted(struct partition_deletion *deletion)
{
    assert_int_equal(deletion->error, ERROR_NONE);
}

TEST(a_walk_back_gets_all_that_retention_has_left)
{
    struct seeker s;
    struct broker_fixture *far = *state;
    seeker_open(&s, far, "orders/0", NULL);
    size_t from = walk_back(&s, s.size, s.size - 2 * STEP);
    struct partition_deletion deletion = {.offset = 10 * WRITE_LINES, .done = records_deleted};
    partition_delete_records(far_partition(far), &deletion);
    simulated_executor_run_for(far->executor, 1000);
    size_t start = (size_t)(strstr(text, "a line of some length, number 0 in write 10\n") - text);
    size_t reached = walk_back(&s, from, 0);
    assert_in_range(reached, start, start + STEP - 1);
    assert_int_equal(seeker_read(&s, reached - STEP), ESTALE);
    seeker_close(&s);
}
