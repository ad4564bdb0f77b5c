/* SPDX-License-Identifier: Apache-2.0 */
/* Buffered writes: answered early, stored once and in order, and never behind a gap. */
#include "base/account.h"
#include "base/clock.h"
#include "base/memory.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/resume_fixture.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TEXT_BYTES = 1 << 20, OTHER_NODE = 2 };

struct writing {
    struct kernel *kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
};

static char text[TEXT_BYTES], expected[TEXT_BYTES];

static struct writing writer_open_with(struct kernel *kernel, const char *path, int flags)
{
    struct writing writer = {.kernel = kernel};
    assert_int_equal(kernel_path(kernel, path, &writer.node), 0);
    assert_int_equal(kernel_open(kernel, writer.node, flags, &writer.info), 0);
    return writer;
}

static struct writing writer_open(struct kernel *kernel, const char *path)
{
    return writer_open_with(kernel, path, O_WRONLY | O_APPEND);
}

static struct fuse_req *write_start(struct writing *writer, const char *bytes)
{
    struct fuse_req *request = request_new(writer->kernel);
    writer->kernel->ops.write(request, writer->node, bytes, strlen(bytes), 0, &writer->info);
    return request;
}

static int answer_of(struct fuse_req *request)
{
    int error = request_finish(request);
    request_free(request);
    return error;
}

/* Nothing runs between the write and its answer. */
static int write_at_once(struct writing *writer, const char *bytes)
{
    struct fuse_req *request = write_start(writer, bytes);
    assert_int_equal(request->answers, 1);
    return answer_of(request);
}

static int writer_flush(struct writing *writer)
{
    return kernel_flush(writer->kernel, writer->node, &writer->info);
}

static void writer_release(struct writing *writer)
{
    kernel_release(writer->kernel, writer->node, &writer->info);
}

static const char *text_of(struct kernel *kernel, const char *path)
{
    assert_int_equal(kernel_cat(kernel, path, text, sizeof text), 0);
    return text;
}

static void leader_set(struct broker_fixture *f, int32_t leader, int32_t epoch)
{
    struct partition *partition;
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("orders"));
    const struct partition_assignment assignment = {.leader = leader,
                                                    .leader_epoch = epoch,
                                                    .partition_epoch = epoch,
                                                    .replica_count = 2,
                                                    .isr_count = 1,
                                                    .replicas = {1, OTHER_NODE},
                                                    .isr = {1}};
    struct partition_config config = broker_partition_config(&f->broker, topic->config);
    assert_int_equal(partition_table_assign(f->broker.partitions, topic->name, &topic->id, 0,
                                            &config, &assignment, &partition, NULL),
                     ERROR_NONE);
    simulated_executor_run_for(f->executor, 10);
}

static void cluster_begin(struct kernel *kernel, struct broker_fixture *f)
{
    begin_first(kernel, f);
    fixture_add_node(f, OTHER_NODE);
}

static void setting_put(struct kernel *kernel, const char *path, const char *value)
{
    struct writing writer = writer_open_with(kernel, path, O_WRONLY | O_TRUNC);
    assert_int_equal(answer_of(write_start(&writer, value)), 0);
    assert_int_equal(writer_flush(&writer), 0);
    writer_release(&writer);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(small_writes_share_a_batch)
{
    struct kernel kernel;
    struct batch_header header;
    size_t size = 0;
    begin_first(&kernel, *state);
    struct writing writer = writer_open(&kernel, "orders/.buffered/0");
    for (int i = 0; i < 100; i++) {
        size_t added = (size_t)snprintf(expected + size, 20, "line %d\n", i);
        assert_int_equal(write_at_once(&writer, expected + size), 0);
        size += added;
    }
    assert_int_equal(writer_flush(&writer), 0);
    assert_string_equal(text_of(&kernel, "orders/0"), expected);
    /* The first write went at once, and all others behind it. */
    assert_int_equal(batch_header_read((const uint8_t *)text_of(&kernel, "orders/.raw/0@1"),
                                       TEXT_BYTES, &header),
                     ERROR_NONE);
    assert_int_equal(header.record_count, 99);
    writer_release(&writer);
    end_last(&kernel);
}

TEST(records_keep_their_keys_headers_and_times)
{
    static const char *const lines[] = {
        "{\"payload\":\"a\",\"ts\":5000}\n",
        "{\"key\":\"k\",\"payload\":null,\"ts\":9000,\"headers\":[\"h\",\"v\"]}\n",
        "{\"payload\":\"\",\"ts\":7000}\n{\"payload\":\"d\",\"ts\":1}\n"};
    struct kernel kernel;
    begin_first(&kernel, *state);
    setting_put(&kernel, "orders/.config/retention.ms", "-1\n");
    setting_put(&kernel, "orders/.config/compression.type", "zstd\n");
    struct writing writer = writer_open(&kernel, "orders/.buffered/.json/0");
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        assert_int_equal(write_at_once(&writer, lines[i]), 0);
    assert_int_equal(write_at_once(&writer, "no JSON\n"), EBADMSG);
    assert_int_equal(kernel_fsync(&kernel, writer.node, &writer.info), 0);
    text_of(&kernel, "orders/.json/0");
    assert_non_null(strstr(text,
                           "\"offset\":1,\"tstype\":\"create\",\"ts\":9000,\"headers\":[\"h\","
                           "\"v\"],\"key\":\"k\",\"payload\":null}"));
    assert_non_null(strstr(text, "\"offset\":2,\"tstype\":\"create\",\"ts\":7000,"));
    assert_non_null(strstr(text, "\"offset\":3,\"tstype\":\"create\",\"ts\":1,"));
    assert_int_equal(text_of(&kernel, "orders/.raw/0@1")[BATCH_ATTRIBUTES_AT + 1], CODEC_ZSTD);
    writer_release(&writer);
    end_last(&kernel);
}

TEST(only_those_who_ask_are_buffered)
{
    static const struct {
        const char *options, *path;
        int flags, answers;
    } cases[] = {
        {"", "orders/0", O_WRONLY, 0},
        {"async", "orders/0", O_WRONLY, 0},
        {"", "orders/.buffered/all", O_WRONLY, 1},
        {"", "orders/.buffered/0", O_RDWR, 0},
        {"buffered", "orders/0", O_WRONLY, 1},
        {"buffered", "orders/.all", O_WRONLY, 1},
        {"buffered", "orders/0", O_WRONLY | O_SYNC, 0},
        {"buffered", "orders/0", O_WRONLY | O_DSYNC, 0},
        {"buffered,unbuffered", "orders/0", O_WRONLY, 0},
    };
    struct kernel kernel;
    fixture_topic(*state, "orders", 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        kernel_mount(&kernel, *state, cases[i].options);
        struct writing writer = writer_open_with(&kernel, cases[i].path, cases[i].flags | O_APPEND);
        struct fuse_req *request = write_start(&writer, "a\n");
        assert_int_equal(request->answers, cases[i].answers);
        assert_int_equal(answer_of(request), 0);
        assert_int_equal(writer_flush(&writer), 0);
        assert_int_equal(strlen(text_of(&kernel, "orders/0")), 2 * (i + 1));
        writer_release(&writer);
        kernel_umount(&kernel);
    }
}

TEST(a_failure_is_reported_by_every_later_call_and_leaves_no_gap)
{
    struct kernel kernel;
    struct broker_fixture *f = *state;
    cluster_begin(&kernel, f);
    struct writing writer = writer_open(&kernel, "orders/.buffered/0");
    assert_int_equal(write_at_once(&writer, "one\ntwo\n"), 0);
    assert_int_equal(writer_flush(&writer), 0);
    leader_set(f, -1, 1);
    assert_int_equal(write_at_once(&writer, "lost\n"), 0);
    simulated_executor_run_for(f->executor, 29000);
    assert_int_equal(write_at_once(&writer, "behind\nunended"), 0);
    assert_int_equal(writer_flush(&writer), ETIMEDOUT);
    leader_set(f, 1, 2);
    simulated_executor_run_for(f->executor, 1000); /* Until then a write asks the leader first. */
    assert_non_null(strstr(text_of(&kernel, ".errors"), "stopped after 2 stored records"));
    for (int life = 0; life < 2; life++) {
        assert_int_equal(kernel_fsync(&kernel, writer.node, &writer.info), ETIMEDOUT);
        assert_int_equal(kernel_fsync(&kernel, writer.node, &writer.info), ETIMEDOUT);
        assert_int_equal(write_at_once(&writer, "later\n"), ETIMEDOUT);
        assert_int_equal(writer_flush(&writer), ETIMEDOUT);
        assert_int_equal(write_at_once(&writer, "unended"), 0);
        end_and_begin(&kernel, f);
    }
    writer_release(&writer);
    assert_int_equal(kernel_append(&kernel, "orders/.buffered/0", "again\n"), 0);
    assert_string_equal(text_of(&kernel, "orders/0"), "one\ntwo\nagain\n");
    end_last(&kernel);
}

static const char *large_line(void)
{
    memset(expected, 'x', 500000);
    memcpy(expected + 500000, "\n", 2);
    return expected;
}

static uint64_t bytes_buffered(const struct kernel *kernel)
{
    return kernel->tree.kinds->write_behinds.bytes;
}

TEST(a_file_buffers_a_bounded_amount_whatever_signals_come)
{
    struct kernel kernel;
    struct fuse_req *request;
    cluster_begin(&kernel, *state);
    struct writing writer = writer_open(&kernel, "orders/.buffered/0");
    leader_set(*state, -1, 1);
    while ((request = write_start(&writer, large_line()))->answers > 0)
        assert_int_equal(answer_of(request), 0);
    uint64_t bytes = bytes_buffered(&kernel);
    assert_in_range(bytes, WRITE_BEHIND_FILE_BYTES, WRITE_BEHIND_FILE_BYTES + TEXT_BYTES);
    request->interrupted(request, request->context);
    assert_int_equal(answer_of(request), 0); /* It was taken. */
    request = write_start(&writer, "not taken\n");
    request->interrupted(request, request->context);
    assert_int_equal(answer_of(request), EINTR);
    request = write_start(&writer, "last\n");
    assert_int_equal(bytes_buffered(&kernel), bytes);
    leader_set(*state, 1, 2);
    assert_int_equal(answer_of(request), 0);
    assert_int_equal(writer_flush(&writer), 0);
    assert_int_equal(bytes_buffered(&kernel), 0);
    assert_string_equal(text_of(&kernel, "orders/0@10"), "last\n");
    writer_release(&writer);
    end_last(&kernel);
}

static int64_t nothing_measured(void)
{
    return 0;
}

TEST(a_mount_buffers_a_bounded_amount)
{
    struct kernel kernel;
    struct fuse_req *request;
    cluster_begin(&kernel, *state);
    leader_set(*state, -1, 1);
    account_open(128 << 20, nothing_measured);
    for (;;) {
        struct writing writer = writer_open(&kernel, "orders/.buffered/0");
        if ((request = write_start(&writer, large_line()))->answers == 0)
            break;
        assert_int_equal(answer_of(request), 0);
    }
    account_open(0, NULL);
    assert_in_range(bytes_buffered(&kernel), 4 << 20, 12 << 20);
    end_last(&kernel);
    request_free(request);
    assert_int_equal(account_held(ACCOUNT_WRITERS), 0);
}

static int64_t all_measured(void)
{
    return 128 << 20;
}

TEST(buffered_records_outlast_a_moment_without_memory)
{
    struct kernel kernel;
    struct broker_fixture *f = *state;
    begin_first(&kernel, f);
    struct writing writer = writer_open(&kernel, "orders/.buffered/0");
    assert_int_equal(write_at_once(&writer, large_line()), 0);
    account_open(128 << 20, all_measured);
    account_guard_heap();
    simulated_executor_run_for(f->executor, 1000);
    account_open(0, NULL);
    assert_true(bytes_buffered(&kernel) > 0);
    assert_int_equal(writer_flush(&writer), 0);
    assert_string_equal(text_of(&kernel, "orders/0"), large_line());
    writer_release(&writer);
    end_last(&kernel);
}

/* A process for which a signal waits that will end it. It is a shell, because an emulator catches
 * all signals of its own programs. */
static pid_t doomed_process(void)
{
    pid_t child = fork();
    if (child == 0)
        _exit(execl("/bin/sh", "sh", "-c", "kill -STOP $$", NULL));
    assert_int_equal(waitpid(child, NULL, WUNTRACED), child);
    assert_int_equal(kill(child, SIGTERM), 0);
    return child;
}

TEST(a_wait_for_memory_ends_with_a_signal_or_when_nothing_is_stored_for_long)
{
    enum { PATIENCE_MS = 5000, PARKED = 8 };
    struct kernel kernel;
    struct fuse_req *parked[PARKED];
    cluster_begin(&kernel, *state);
    leader_set(*state, -1, 1);
    for (int i = 0; i < PARKED; i++) {
        struct writing earlier = writer_open(&kernel, "orders/0");
        parked[i] = write_start(&earlier, large_line());
    }
    struct writing writer = writer_open(&kernel, "orders/0");
    account_open(16 << 20, nothing_measured);
    pid_t unseen = kernel.caller.pid, doomed = kernel.caller.pid = doomed_process();
    int64_t began_ms = clock_now_ms();
    assert_int_equal(answer_of(write_start(&writer, large_line())), ENOMEM);
    assert_true(clock_now_ms() - began_ms < PATIENCE_MS);
    assert_int_equal(kill(doomed, SIGKILL), 0);
    assert_int_equal(waitpid(doomed, NULL, 0), doomed);
    kernel.caller.pid = unseen;
    assert_int_equal(answer_of(write_start(&writer, large_line())), ENOMEM);
    assert_true(clock_now_ms() - began_ms >= PATIENCE_MS);
    leader_set(*state, 1, 2);
    for (int i = 0; i < PARKED; i++)
        assert_int_equal(answer_of(parked[i]), 0);
    assert_int_equal(answer_of(write_start(&writer, large_line())), 0);
    account_open(0, NULL);
    end_last(&kernel);
}

/* The close of a killed writer does not wait. */
TEST(the_next_writer_comes_behind_a_file_that_was_released)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    for (int restarts = 0; restarts < 2; restarts++) {
        struct writing writer = writer_open(&kernel, "orders/.buffered/0");
        assert_int_equal(write_at_once(&writer, "one\n"), 0);
        assert_int_equal(write_at_once(&writer, "two\nthree"), 0);
        writer_release(&writer);
        if (restarts > 0)
            end_and_begin(&kernel, *state);
        assert_int_equal(kernel_append(&kernel, "orders/0", "four\n"), 0);
    }
    assert_string_equal(text_of(&kernel, "orders/0"),
                        "one\ntwo\nthree\nfour\none\ntwo\nthree\nfour\n");
    end_last(&kernel);
}

static void expect_numbers(struct kernel *kernel, int count)
{
    int found = 0;
    for (int index = 0; index < 2; index++) {
        long last = -1;
        const char *at = text_of(kernel, index == 0 ? "orders/0" : "orders/1");
        for (char *end; *at != '\0'; at = end + 1, found++) {
            long number = strtol(at, &end, 10);
            assert_true(number > last);
            last = number;
        }
    }
    assert_int_equal(found, count);
}

/* Each round has more batches than a leader remembers. */
TEST(a_crash_at_any_step_stores_each_record_once)
{
    struct kernel kernel;
    struct broker_fixture *f = *state;
    int count = 0, steps = 0;
    begin_first(&kernel, f);
    setting_put(&kernel, "orders/.config/partitions", "2\n");
    setting_put(&kernel, "orders/.config/max.message.bytes", "110\n");
    struct writing writer = writer_open(&kernel, "orders/.buffered/.kv/all");
    for (bool was_busy = true; was_busy; steps++) {
        for (int i = 0; i < 40; i++, count++) {
            char line[32];
            (void)snprintf(line, sizeof line, "k%d\t%d\n", i, count);
            assert_int_equal(write_at_once(&writer, line), 0);
        }
        for (int i = 0; i < steps; i++)
            (void)simulated_executor_step(f->executor);
        was_busy = bytes_buffered(&kernel) > 0;
        end_and_begin(&kernel, f);
        for (int i = 0; i < steps % 7; i++)
            (void)simulated_executor_step(f->executor);
        end_and_begin(&kernel, f);
        assert_int_equal(writer_flush(&writer), 0);
    }
    assert_true(steps > 20);
    expect_numbers(&kernel, count);
    writer_release(&writer);
    end_last(&kernel);
}

TEST(a_round_may_outlast_timeo_while_it_makes_progress)
{
    struct kernel kernel;
    struct broker_fixture *f = *state;
    begin_first(&kernel, f);
    setting_put(&kernel, "orders/.config/max.message.bytes", "80\n");
    struct writing writer = writer_open(&kernel, "orders/.buffered/0");
    for (size_t i = 0; i < 1000; i++)
        memcpy(expected + 5 * i, "line\n", 6);
    simulated_executor_work_takes(f->executor, 1000);
    assert_int_equal(write_at_once(&writer, expected), 0);
    simulated_executor_run_for(f->executor, 2 * kernel.tree.options.write_timeout_ms);
    assert_true(bytes_buffered(&kernel) > 0);
    simulated_executor_work_takes(f->executor, 0);
    assert_int_equal(writer_flush(&writer), 0);
    assert_string_equal(text_of(&kernel, "orders/0"), expected);
    writer_release(&writer);
    end_last(&kernel);
}

/* The store drops a value for which it has no memory. */
TEST(records_that_the_store_has_lost_fail_the_writer)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    for (int loss = 0; loss < 2; loss++) {
        struct writing writer = writer_open(&kernel, "orders/.buffered/0");
        assert_int_equal(write_at_once(&writer, "one\n"), 0);
        assert_int_equal(write_at_once(&writer, "two\n"), 0);
        const struct open_file *file = file_of(&kernel.tree, &writer.info);
        if (loss == 0)
            kept_drop(kernel.tree.kept, KEPT_BEHIND, file->kernel_number);
        else
            kept_drop(kernel.tree.kept, KEPT_ROUND,
                      write_behind_state(appender_of(file)->behind)->last_round);
        end_and_begin(&kernel, *state);
        assert_int_equal(write_at_once(&writer, "three\n"), EIO);
        assert_int_equal(writer_flush(&writer), EIO);
        writer_release(&writer);
    }
    assert_string_equal(text_of(&kernel, "orders/0"), "");
    end_last(&kernel);
}

TEST(a_topic_that_is_deleted_in_a_restart_fails_the_close)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    struct writing writer = writer_open(&kernel, "orders/.buffered/0");
    assert_int_equal(write_at_once(&writer, "one\n"), 0);
    ledger_freeze(kept_ledger(kernel.tree.kept));
    assert_int_equal(kernel_rmdir(&kernel, "orders"), 0);
    end_and_begin(&kernel, *state);
    assert_int_equal(writer_flush(&writer), ESTALE);
    writer_release(&writer);
    end_last(&kernel);
}

TEST(without_memory_a_call_fails_or_all_is_stored)
{
    struct kernel kernel;
    bool has_failed = true;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_append(&kernel, "orders/0", "first\n"), 0);
    for (int faults = 0; has_failed; faults++) {
        size_t before = strlen(text_of(&kernel, "orders/0"));
        struct writing writer = writer_open(&kernel, "orders/.buffered/0");
        memory_fault_arm(faults);
        int error = answer_of(write_start(&writer, "a\n"));
        if (error == 0)
            error = answer_of(write_start(&writer, "b\n"));
        if (error == 0)
            error = writer_flush(&writer);
        has_failed = memory_fault_fired();
        memory_fault_arm(-1);
        writer_release(&writer);
        const char *added = text_of(&kernel, "orders/0") + before;
        assert_memory_equal(added, "a\nb\n", error == 0 ? 5 : strlen(added));
    }
    end_last(&kernel);
}
