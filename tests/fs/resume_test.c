/* SPDX-License-Identifier: Apache-2.0 */
/* Two programs, one after the other, and a kernel that notices nothing: it names inodes and files
 * by the numbers of the first one. */
#include "fs/tree/resume.h"

#include "base/memory.h"
#include "fs/kernel_fixture.h"

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { FAULTS_MAX = 2000 };

/* What mount_open does once it has the device. `file` is the memory that was left; -1: none. */
static void begin(struct kernel *kernel, struct broker_fixture *f, int file)
{
    struct ledger *ledger;
    kernel_mount(kernel, f, "");
    assert_int_equal(ledger_new(file, &ledger), ERROR_NONE);
    struct tree *tree = &kernel->tree;
    tree->kept = tree->inodes.kept = kept_new(ledger);
    assert_non_null(tree->kept);
    tree->inodes.life = kept_life(tree->kept);
    monitor_enter(kernel->monitor);
    (void)lane_producer_prepare(tree->kinds->producer);
    monitor_leave(kernel->monitor);
    simulated_executor_run_until_idle(f->executor);
}

/* It is killed: nothing that it does from now on is known to anybody. */
static int end(struct kernel *kernel)
{
    struct kept *kept = kernel->tree.kept;
    int file = dup(ledger_file(kept_ledger(kept)));
    assert_true(file >= 0);
    ledger_freeze(kept_ledger(kept));
    kernel_umount(kernel);
    kept_free(kept);
    return file;
}

static void end_and_begin(struct kernel *kernel, struct broker_fixture *f)
{
    int file = end(kernel);
    begin(kernel, f, file);
    assert_int_equal(kinds_resume(&kernel->tree), ERROR_NONE);
    simulated_executor_run_writes(f->executor); /* As the real monitor does when it is left. */
    ledger_settle(kept_ledger(kernel->tree.kept));
}

static void begin_first(struct kernel *kernel, struct broker_fixture *f)
{
    begin(kernel, f, -1);
    simulated_executor_run_writes(f->executor); /* As the real monitor does when it is left. */
    ledger_settle(kept_ledger(kernel->tree.kept));
    assert_int_equal(kernel_mkdir(kernel, "orders"), 0);
}

static void end_last(struct kernel *kernel)
{
    assert_int_equal(close(end(kernel)), 0);
}

static void expect_text(struct kernel *kernel, const char *path, const char *text)
{
    char got[1000];
    simulated_executor_run_until_idle(kernel->broker->executor); /* close(2) waits for no record. */
    assert_int_equal(kernel_cat(kernel, path, got, sizeof got), 0);
    assert_string_equal(got, text);
}

static void an_unended_line_is_gone_on_with(void **state)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\ntw", &count), 0);

    end_and_begin(&kernel, *state);

    assert_int_equal(kernel_write(&kernel, node, &info, "o\nthr", &count), 0);
    end_and_begin(&kernel, *state);
    kernel_release(&kernel, node, &info); /* Which ends a line. */
    expect_text(&kernel, "orders/0", "one\ntwo\nthr\n");
    end_last(&kernel);
}

/* The answer was lost, not the write. */
static void a_write_that_is_asked_again_is_not_repeated(void **state)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count = 0;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    op_ask(77, false);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\nt", &count), 0);

    end_and_begin(&kernel, *state);

    assert_int_equal(kernel_write(&kernel, node, &info, "one\nt", &count), 0);
    assert_int_equal(count, 5);
    op_ask(79, false);
    assert_int_equal(kernel_write(&kernel, node, &info, "wo\n", &count), 0);
    kernel_release(&kernel, node, &info);
    expect_text(&kernel, "orders/0", "one\ntwo\n");
    end_last(&kernel);
    op_ask(0, false);
}

/* The program was killed when the records were in the log, and knew no answer yet: their numbers
 * tell. */
static void a_batch_that_was_stored_is_recognised(void **state)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count = 0;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\n", &count), 0);
    op_ask(79, false);
    struct fuse_req *request = request_new(&kernel);
    kernel.ops.write(request, node, "two\n", 4, 0, &info);
    assert_int_equal(request->answers, 0);
    ledger_freeze(kept_ledger(kernel.tree.kept));
    assert_int_equal(request_finish(request), 0);
    request_free(request);

    end_and_begin(&kernel, *state);

    assert_int_equal(kernel_write(&kernel, node, &info, "two\n", &count), 0);
    assert_int_equal(count, 4);
    op_ask(81, false);
    assert_int_equal(kernel_write(&kernel, node, &info, "three\n", &count), 0);
    kernel_release(&kernel, node, &info);
    expect_text(&kernel, "orders/0", "one\ntwo\nthree\n");
    end_last(&kernel);
    op_ask(0, false);
}

/* Inodes keep their numbers, and what is there no more says so. */
static void inodes_are_found_by_their_old_numbers(void **state)
{
    struct kernel kernel;
    fuse_ino_t orders, gone, again;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_mkdir(&kernel, "gone"), 0);
    assert_int_equal(kernel_path(&kernel, "orders", &orders), 0);
    assert_int_equal(kernel_path(&kernel, "gone", &gone), 0);
    int file = end(&kernel);
    begin(&kernel, *state, -1);
    ledger_settle(kept_ledger(kernel.tree.kept));
    assert_int_equal(kernel_rmdir(&kernel, "gone"), 0);
    end_last(&kernel);

    begin(&kernel, *state, file);
    assert_int_equal(kinds_resume(&kernel.tree), ERROR_NONE);
    ledger_settle(kept_ledger(kernel.tree.kept));

    assert_int_equal(kernel_path(&kernel, "orders", &again), 0);
    assert_true(again == orders);
    assert_int_equal(kernel_lookup(&kernel, orders, "0", &again), 0);
    kernel_forget(&kernel, again);
    assert_int_equal(kernel_lookup(&kernel, gone, "0", &again), ESTALE);
    assert_int_equal(kernel_lookup(&kernel, orders + 8, "0", &again), ESTALE); /* Never was one. */
    kernel_forget(&kernel, gone);
    kernel_forget(&kernel, orders);
    end_last(&kernel);
}

/* Only the answers were lost. */
static void what_was_made_and_removed_before_is_no_error(void **state)
{
    struct kernel kernel;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_mkdir(&kernel, "orders"), EEXIST);
    assert_int_equal(kernel_rmdir(&kernel, "gone"), ENOENT);
    op_ask(77, true);
    assert_int_equal(kernel_mkdir(&kernel, "orders"), 0);
    assert_int_equal(kernel_mkdir(&kernel, "new"), 0);
    assert_int_equal(kernel_rmdir(&kernel, "gone"), 0);
    op_ask(0, false);
    assert_int_equal(kernel_mkdir(&kernel, "new"), EEXIST);
    end_last(&kernel);
}

/* Without memory the next program does not begin; the one after it finds all there is. */
static void memory_that_runs_out_loses_nothing(void **state)
{
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
    size_t count;
    begin_first(&kernel, *state);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "tw", &count), 0);
    bool fired = true;
    for (long at = 0; fired; at++) {
        assert_true(at < FAULTS_MAX);
        int file = end(&kernel);
        begin(&kernel, *state, dup(file));
        memory_fault_arm(at);
        (void)kinds_resume(&kernel.tree);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        end_last(&kernel); /* It was not settled. */
        begin(&kernel, *state, file);
        assert_int_equal(kinds_resume(&kernel.tree), ERROR_NONE);
        ledger_settle(kept_ledger(kernel.tree.kept));
    }
    assert_int_equal(kernel_write(&kernel, node, &info, "o\n", &count), 0);
    kernel_release(&kernel, node, &info);
    expect_text(&kernel, "orders/0", "two\n");
    end_last(&kernel);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BROKER(an_unended_line_is_gone_on_with),
        WITH_BROKER(a_write_that_is_asked_again_is_not_repeated),
        WITH_BROKER(a_batch_that_was_stored_is_recognised),
        WITH_BROKER(inodes_are_found_by_their_old_numbers),
        WITH_BROKER(what_was_made_and_removed_before_is_no_error),
        WITH_BROKER(memory_that_runs_out_loses_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
