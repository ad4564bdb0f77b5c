/* SPDX-License-Identifier: Apache-2.0 */
/* Conditional writes where a script cannot time them: restarts, interrupts and memory that runs
 * out.
 */
#include "base/memory.h"
#include "fs/kinds/records/append_op.h"
#include "fs/resume_fixture.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

enum { FAULTS_MAX = 500 };

#define CREATION "{\"key\":\"k\",\"payload\":\"one\",\"if_version\":\"none\"}\n"

struct opened {
    fuse_ino_t node;
    struct fuse_file_info info;
};

static struct opened writer_open(struct kernel *kernel, const char *path)
{
    struct opened writer;
    assert_int_equal(kernel_path(kernel, path, &writer.node), 0);
    assert_int_equal(kernel_open(kernel, writer.node, O_WRONLY | O_APPEND, &writer.info), 0);
    return writer;
}

static int put(struct kernel *kernel, struct opened *writer, const char *text)
{
    size_t count = 0;
    int error = kernel_write(kernel, writer->node, &writer->info, text, &count);
    assert_int_equal(count, error == 0 ? strlen(text) : 0);
    return error;
}

/* The write is under way on return. */
static struct fuse_req *put_start(struct kernel *kernel, struct opened *writer, const char *text)
{
    struct fuse_req *request = request_new(kernel);
    kernel->ops.write(request, writer->node, text, strlen(text), 0, &writer->info);
    assert_int_equal(request->answers, 0);
    return request;
}

static void expect_text(struct kernel *kernel, const char *path, const char *text)
{
    char got[1000];
    simulated_executor_run_until_idle(kernel->broker->executor);
    assert_int_equal(kernel_cat(kernel, path, got, sizeof got), 0);
    assert_string_equal(got, text);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

static bool is_numbered(struct kernel *kernel)
{
    const struct append_op *op = container_of(kernel->tree.parked.next, struct append_op, op.link);
    return op->batches->sent.stage != CLIENT_BATCH_NEW;
}

/* The program is killed when the record is in the log, and its writer has no answer yet. */
static void restart_within(struct kernel *kernel, struct opened *writer, const char *text)
{
    op_ask(79, false);
    struct fuse_req *request = put_start(kernel, writer, text);
    while (!is_numbered(kernel))
        assert_true(simulated_executor_step(kernel->broker->executor));
    ledger_freeze(kept_ledger(kernel->tree.kept));
    assert_int_equal(request_finish(request), 0);
    request_free(request);
    end_and_begin(kernel, kernel->broker);
    assert_int_equal(put(kernel, writer, text), 0);
    op_ask(0, false);
}

TEST(a_repeated_write_does_not_lose_against_its_own_record)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    struct opened writer = writer_open(&kernel, "orders/0@0");
    assert_int_equal(put(&kernel, &writer, "one\n"), 0);

    restart_within(&kernel, &writer, "two\n");

    assert_int_equal(put(&kernel, &writer, "three\n"), 0);
    kernel_release(&kernel, writer.node, &writer.info);
    expect_text(&kernel, "orders/0", "one\ntwo\nthree\n");
    end_last(&kernel);
}

TEST(nor_does_a_line_with_a_version)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    struct opened writer = writer_open(&kernel, "orders/.json/0");
    assert_int_equal(put(&kernel, &writer, "{\"key\":\"other\",\"payload\":\"zero\"}\n"), 0);

    restart_within(&kernel, &writer, CREATION);

    assert_int_equal(put(&kernel, &writer, CREATION), EEXIST);
    kernel_release(&kernel, writer.node, &writer.info);
    expect_text(&kernel, "orders/0", "zero\none\n");
    end_last(&kernel);
}

/* The program is killed at each step of an fsync that loses, reads the winner and stores again. */
TEST(an_append_to_a_key_is_stored_once_behind_the_winner)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    bool is_answered = false;
    for (uint64_t steps = 0; !is_answered; steps++) {
        assert_true(steps < FAULTS_MAX);
        assert_int_equal(kernel_append(&kernel, "orders/.kv/0", "k\told\n"), 0);
        struct opened writer = writer_open(&kernel, "orders/.keys/k");
        assert_int_equal(put(&kernel, &writer, "+"), 0);
        assert_int_equal(kernel_append(&kernel, "orders/.kv/0", "k\twinner\n"), 0);
        struct fuse_req *request = request_new(&kernel);
        op_ask(100 + steps, false);
        kernel.ops.fsync(request, writer.node, 0, &writer.info);
        for (uint64_t i = 0; i < steps && request->answers == 0; i++)
            assert_true(simulated_executor_step(kernel.broker->executor));
        is_answered = request->answers > 0;
        assert_true(!is_answered || steps > 3); /* The call stores, and not the release. */

        op_ask(0, false);
        end_and_begin(&kernel, *state);
        request_free(request);
        op_ask(100 + steps, true);
        assert_int_equal(kernel_fsync(&kernel, writer.node, &writer.info), 0);
        op_ask(0, false);

        kernel_release(&kernel, writer.node, &writer.info);
        expect_text(&kernel, "orders/.keys/k", "winner+");
    }
    end_last(&kernel);
}

TEST(so_is_one_that_the_release_stores)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_append(&kernel, "orders/.kv/0", "k\told\n"), 0);
    struct opened writer = writer_open(&kernel, "orders/.keys/k");
    assert_int_equal(put(&kernel, &writer, "+"), 0);
    assert_int_equal(kernel_append(&kernel, "orders/.kv/0", "k\twinner\n"), 0);

    kernel_release(&kernel, writer.node, &writer.info);

    expect_text(&kernel, "orders/0", "old\nwinner\nwinner+\n");
    end_last(&kernel);
}

TEST(the_condition_of_an_open_file_outlives_a_restart)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    struct opened winner = writer_open(&kernel, "orders/0@0");
    struct opened loser = writer_open(&kernel, "orders/0@0");
    struct opened early = writer_open(&kernel, "orders/0@1");
    assert_int_equal(put(&kernel, &early, "beyond\n"), ERANGE);
    assert_int_equal(put(&kernel, &winner, "one\n"), 0);

    end_and_begin(&kernel, *state);

    assert_int_equal(put(&kernel, &loser, "lost\n"), EEXIST);
    assert_int_equal(put(&kernel, &early, "behind a failure\n"), ERANGE);
    assert_int_equal(put(&kernel, &winner, "two\n"), 0);
    expect_text(&kernel, "orders/0", "one\ntwo\n");
    end_last(&kernel);
}

/* No request follows such a batch, as none follows the release of a key's file. */
TEST(a_batch_that_the_next_program_sends_keeps_its_condition)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_append(&kernel, "orders/0", "one\n"), 0);
    struct opened loser = writer_open(&kernel, "orders/0@0");
    op_ask(79, false);
    struct fuse_req *request = put_start(&kernel, &loser, "lost\n");
    append_tail_save(container_of(kernel.tree.parked.next, struct append_op, op.link));
    op_ask(0, false);

    end_and_begin(&kernel, *state);

    char errors[1000];
    request_free(request);
    simulated_executor_run_for(kernel.broker->executor, 5000);
    expect_text(&kernel, "orders/0", "one\n");
    assert_int_equal(kernel_cat(&kernel, ".errors", errors, sizeof errors), 0);
    assert_non_null(strstr(errors, "close\torders/0@0\tEEXIST"));
    end_last(&kernel);
}

static struct fuse_req *proof_start(struct kernel *kernel, const char *path, const char *text)
{
    struct opened writer = writer_open(kernel, path);
    return put_start(kernel, &writer, text);
}

static const char *const provers[][2] = {
    {"orders/.json/all", CREATION},
    {".tx", "{\"topic\":\"orders\",\"key\":\"k\",\"payload\":\"one\",\"if_version\":\"none\"}\n"
            "commit\n"}};

TEST(a_signal_or_the_end_of_the_mount_ends_a_proof)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_append(&kernel, "orders/.kv/0", "other\tzero\n"), 0);
    for (size_t i = 0; i < 2; i++) {
        struct fuse_req *request = proof_start(&kernel, provers[i][0], provers[i][1]);
        request->interrupted(request, request->context);
        assert_int_equal(request_finish(request), EINTR);
        request_free(request);

        request = proof_start(&kernel, provers[i][0], provers[i][1]);
        end_and_begin(&kernel, *state);
        request_free(request);
        expect_text(&kernel, "orders/0", "zero\n");
    }
    end_last(&kernel);
}

/* Whichever allocation fails, a version that does not hold stores nothing. */
TEST(memory_that_runs_out_drops_no_condition)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_append(&kernel, "orders/.kv/0", "k\tzero\n"), 0);
    static const char *const losers[][2] = {{"orders/0@0", "one\n"},
                                            {"orders/.json/0", "{\"payload\":\"\",\"if_end\":0}\n"},
                                            {"orders/.json/0", CREATION}};
    for (size_t i = 0; i < sizeof losers / sizeof losers[0]; i++) {
        bool has_fired = true;
        for (long at = 0; has_fired; at++) {
            assert_true(at < FAULTS_MAX);
            struct opened writer = writer_open(&kernel, losers[i][0]);
            memory_fault_arm(at);
            int error = put(&kernel, &writer, losers[i][1]);
            has_fired = memory_fault_fired() != 0;
            memory_fault_arm(-1);
            assert_true(error == EEXIST || (has_fired && error != 0));
            kernel_release(&kernel, writer.node, &writer.info);
        }
    }
    expect_text(&kernel, "orders/0", "zero\n");
    end_last(&kernel);
}
