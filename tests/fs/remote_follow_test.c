/* SPDX-License-Identifier: Apache-2.0 */
/* Many readers at one point of a partition elsewhere share their requests, but not their fates. */
#include "elsewhere_fixture.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>

enum { READERS = 20, SOON_MS = 12 /* A few round trips of the fixture. */ };

struct program {
    fuse_ino_t node;
    struct fuse_file_info info;
    off_t position;
    struct fuse_req *request;
};

struct crowd {
    struct elsewhere e;
    struct program readers[READERS];
};

#define for_each_reader(reader, crowd)                                                             \
    for (struct program *reader = (crowd)->readers; reader < (crowd)->readers + READERS; reader++)

static void run_for(struct crowd *c, int64_t ms)
{
    simulated_executor_run_for(c->e.far->executor, ms);
}

/* The partition has one line. */
static void crowd_open(struct crowd *c, struct broker_fixture *far, const char *path)
{
    *c = (struct crowd){0};
    fixture_topic(far, "orders", 1);
    elsewhere_start(&c->e, far, "timeo=5");
    assert_int_equal(kernel_append(&c->e.kernel, "orders/0", "one\n"), 0);
    for_each_reader(reader, c)
    {
        assert_int_equal(kernel_path(&c->e.kernel, path, &reader->node), 0);
        assert_int_equal(kernel_open(&c->e.kernel, reader->node, O_RDONLY, &reader->info), 0);
        reader->info.lock_owner = 1; /* As for read(2): a stream refuses the page cache. */
    }
}

static void crowd_close(struct crowd *c)
{
    for_each_reader(reader, c)
    {
        kernel_release(&c->e.kernel, reader->node, &reader->info);
        kernel_forget(&c->e.kernel, reader->node);
    }
    elsewhere_end(&c->e);
}

static void read_start(struct crowd *c, struct program *reader)
{
    reader->request = request_new(&c->e.kernel);
    c->e.kernel.ops.read(reader->request, reader->node, 4096, reader->position, &reader->info);
}

static void all_start(struct crowd *c)
{
    for_each_reader(reader, c) read_start(c, reader);
}

static void assert_gets(struct program *reader, const char *text)
{
    assert_int_equal(request_finish(reader->request), 0);
    assert_int_equal(reader->request->count, strlen(text));
    assert_memory_equal(reader->request->bytes, text, strlen(text));
    reader->position += (off_t)reader->request->count;
    request_free(reader->request);
}

static void assert_fails(struct program *reader, int error)
{
    assert_int_equal(request_finish(reader->request), error);
    request_free(reader->request);
}

static void interrupt(struct program *reader)
{
    reader->request->interrupted(reader->request, reader->request->context);
    assert_fails(reader, EINTR);
}

/* Each has read the first line, and waits for the second. */
static void followers_open(struct crowd *c, struct broker_fixture *far)
{
    crowd_open(c, far, "orders/.follow/0@0");
    all_start(c);
    for_each_reader(reader, c) assert_gets(reader, "one\n");
    all_start(c);
    run_for(c, 300);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(followers_get_a_record_at_once_from_one_fetch)
{
    struct crowd c;
    followers_open(&c, *state);
    c.e.reads = 0;
    assert_int_equal(kernel_append(&c.e.kernel, "orders/0", "two\n"), 0);
    run_for(&c, SOON_MS);
    for_each_reader(reader, &c)
    {
        assert_int_equal(reader->request->answers, 1);
        assert_gets(reader, "two\n");
    }
    assert_in_range(c.e.reads, 1, 2); /* The record, and the end behind it. */
    crowd_close(&c);
}

TEST(idle_followers_cost_a_few_requests)
{
    struct crowd c;
    followers_open(&c, *state);
    c.e.calls = 0;
    run_for(&c, 5000);
    assert_in_range(c.e.calls, 1, 20);
    for_each_reader(reader, &c) interrupt(reader);
    crowd_close(&c);
}

TEST(followers_notice_a_leader_that_is_away)
{
    struct crowd c;
    followers_open(&c, *state);
    c.e.mode = CALLS_HANG;
    run_for(&c, 8000);
    for_each_reader(reader, &c)
    {
        assert_int_equal(reader->request->answers, 1);
        assert_fails(reader, ETIMEDOUT);
    }
    crowd_close(&c);
}

TEST(an_end_from_before_a_read_is_not_its_end)
{
    struct crowd c;
    struct program *early = &c.readers[0], *late = &c.readers[1];
    crowd_open(&c, *state, "orders/0");
    all_start(&c);
    for_each_reader(reader, &c) assert_gets(reader, "one\n");
    c.e.answer_delay_ms = 1000;
    read_start(&c, early);
    run_for(&c, SOON_MS);
    c.e.answer_delay_ms = 0;
    assert_int_equal(kernel_append(&c.e.kernel, "orders/0", "two\n"), 0);
    read_start(&c, late);
    assert_int_equal(early->request->answers, 0);
    assert_gets(late, "two\n");
    assert_gets(early, "");
    crowd_close(&c);
}

TEST(the_others_go_on_when_the_first_is_interrupted)
{
    struct crowd c;
    crowd_open(&c, *state, "orders/0");
    c.e.reads = 0;
    all_start(&c);
    interrupt(&c.readers[0]);
    interrupt(&c.readers[1]);
    for (int i = 2; i < READERS; i++)
        assert_gets(&c.readers[i], "one\n");
    assert_in_range(c.e.reads, 1, 4);
    crowd_close(&c);
}

TEST(the_others_go_on_when_the_first_is_refused)
{
    struct crowd c;
    crowd_open(&c, *state, "orders/0");
    c.e.read_refusal = ERROR_INVALID_REQUEST;
    all_start(&c);
    assert_fails(&c.readers[0], EINVAL);
    for (int i = 1; i < READERS; i++)
        assert_gets(&c.readers[i], "one\n");
    crowd_close(&c);
}

TEST(all_fail_in_time_when_the_leader_is_silent)
{
    struct crowd c;
    crowd_open(&c, *state, "orders/0");
    c.e.mode = CALLS_HANG;
    all_start(&c);
    run_for(&c, 5200);
    for_each_reader(reader, &c)
    {
        assert_int_equal(reader->request->answers, 1);
        assert_fails(reader, ETIMEDOUT);
    }
    crowd_close(&c);
}

static void stat_start(struct crowd *c, struct program *reader)
{
    reader->request = request_new(&c->e.kernel);
    c->e.kernel.ops.getattr(reader->request, reader->node, NULL);
}

static void assert_has_size(struct program *reader, off_t size)
{
    assert_int_equal(request_finish(reader->request), 0);
    assert_int_equal(reader->request->attributes.st_size, size);
    request_free(reader->request);
}

TEST(callers_of_stat_share_a_request_that_is_sent_after_their_start)
{
    struct crowd c;
    crowd_open(&c, *state, "orders/0");
    assert_int_equal(kernel_append(&c.e.kernel, "orders/0", "two\n"), 0);
    c.e.answer_delay_ms = 1000;
    stat_start(&c, &c.readers[0]);
    run_for(&c, SOON_MS);
    c.e.answer_delay_ms = 0;
    assert_int_equal(kernel_append(&c.e.kernel, "orders/0", "six\n"), 0);
    c.e.calls = 0;
    for (int i = 1; i < READERS; i++)
        stat_start(&c, &c.readers[i]);
    for (int i = 1; i < READERS; i++)
        assert_has_size(&c.readers[i], 12);
    assert_int_equal(c.e.calls, 1);
    assert_fails(&c.readers[0], 0);
    crowd_close(&c);
}

TEST(callers_of_stat_go_on_when_the_first_is_interrupted)
{
    struct crowd c;
    crowd_open(&c, *state, "orders/0");
    assert_int_equal(kernel_append(&c.e.kernel, "orders/0", "two\n"), 0);
    c.e.mode = CALLS_HANG;
    for_each_reader(reader, &c) stat_start(&c, reader);
    run_for(&c, SOON_MS);
    interrupt(&c.readers[1]);
    interrupt(&c.readers[0]);
    c.e.mode = CALLS_WORK;
    for (int i = 2; i < READERS; i++)
        assert_has_size(&c.readers[i], 8);
    crowd_close(&c);
}

/* A reader of stored batches changes their bytes, and does so outside the monitor. */
TEST(readers_of_stored_batches_share_no_answer)
{
    struct crowd c;
    crowd_open(&c, *state, "orders/.raw/0");
    c.e.reads = 0;
    all_start(&c);
    for_each_reader(reader, &c) assert_fails(reader, 0);
    assert_in_range(c.e.reads, READERS, 2 * READERS);
    crowd_close(&c);
}
