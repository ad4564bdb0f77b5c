/* SPDX-License-Identifier: Apache-2.0 */
/* Stores after close(2): who waits for them, and for how long. */
#include "fs/resume_fixture.h"
#include "tests/test.h"

#include <fcntl.h>

static const char SETTING[] = "orders/.config/segment.ms";

static int64_t now_ms(struct kernel *kernel)
{
    return executor_monotonic_ms(tree_executor(&kernel->tree));
}

static void assert_reads(struct kernel *kernel, const char *path, const char *expected)
{
    char text[64];
    assert_int_equal(kernel_cat(kernel, path, text, sizeof text), 0);
    assert_string_equal(text, expected);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(only_the_release_stores_and_readers_wait_for_it)
{
    struct kernel kernel;
    struct fuse_file_info info;
    fuse_ino_t node, other;
    size_t count;
    kernel_mount(&kernel, *state, "");
    kernel.caller.pid = 0; /* A caller outside the node's pid namespace. */
    assert_int_equal(kernel_mkdir(&kernel, "orders"), 0);
    assert_int_equal(kernel_mkdir(&kernel, "other"), 0);
    assert_int_equal(kernel_append(&kernel, SETTING, "5000\n"), 0);
    assert_int_equal(kernel_path(&kernel, "other", &other), 0);
    assert_int_equal(kernel_path(&kernel, SETTING, &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "8640", &count), 0);
    assert_int_equal(kernel_flush(&kernel, node, &info), 0);

    /* No release follows this close, so the wait ends by itself. */
    int64_t closed_ms = now_ms(&kernel);
    assert_false(late_is_pending(&kernel.tree, inode_of(&kernel.tree, other)));
    assert_reads(&kernel, SETTING, "5000\n");
    assert_in_range(now_ms(&kernel) - closed_ms, LATE_RELEASE_MS, LATE_WAIT_MS - 1);

    assert_int_equal(kernel_write(&kernel, node, &info, "0000", &count), 0);
    assert_int_equal(kernel_flush(&kernel, node, &info), 0);
    kernel_release(&kernel, node, &info);
    assert_reads(&kernel, SETTING, "86400000\n");
    assert_true(list_empty(&kernel.tree.late_stores));
    kernel_forget(&kernel, node);
    kernel_forget(&kernel, other);
    kernel_umount(&kernel);
}

TEST(an_open_that_is_asked_again_waits_for_the_release)
{
    struct kernel kernel;
    struct fuse_file_info closed, opened = {.flags = O_WRONLY | O_APPEND};
    fuse_ino_t node;
    size_t count;
    kernel_mount(&kernel, *state, "");
    assert_int_equal(kernel_mkdir(&kernel, "orders"), 0);
    assert_int_equal(kernel_path(&kernel, "orders/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &closed), 0);
    assert_int_equal(kernel_write(&kernel, node, &closed, "first", &count), 0);

    /* A file that is still open delays no other open. */
    int64_t begun_ms = now_ms(&kernel);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &opened), 0);
    kernel_release(&kernel, node, &opened);
    assert_int_equal(now_ms(&kernel), begun_ms);

    /* After a restart the kernel repeats its requests in any order. */
    struct fuse_req *request = request_new(&kernel);
    op_ask(7, true);
    kernel.ops.open(request, node, &opened);
    op_ask(0, false);
    simulated_executor_run_for(kernel.broker->executor, 100);
    assert_int_equal(request->answers, 0);
    kernel_release(&kernel, node, &closed);
    assert_int_equal(request_finish(request), 0);
    assert_in_range(now_ms(&kernel) - begun_ms, 100, 200);
    assert_int_equal(kernel_write(&kernel, node, &request->info, "second\n", &count), 0);
    kernel_release(&kernel, node, &request->info);
    request_free(request);
    assert_reads(&kernel, "orders/0", "first\nsecond\n");
    assert_int_equal(atomic_load(&kernel.tree.unended_files), 0);
    kernel_forget(&kernel, node);
    kernel_umount(&kernel);
}

TEST(a_reader_waits_for_a_release_that_is_asked_again)
{
    struct kernel kernel;
    struct fuse_file_info info;
    fuse_ino_t node;
    size_t count;
    begin_first(&kernel, *state);
    kernel.caller.pid = 0;
    assert_int_equal(kernel_path(&kernel, SETTING, &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_APPEND, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "8640", &count), 0);
    assert_int_equal(kernel_flush(&kernel, node, &info), 0);
    end_and_begin(&kernel, *state);

    bool waits = late_is_pending(&kernel.tree, inode_of(&kernel.tree, node));
    kernel_release(&kernel, node, &info);
    assert_reads(&kernel, SETTING, "8640\n");
    end_last(&kernel);
    assert_true(waits);
}

TEST(a_mkdir_that_is_asked_again_succeeds_after_a_wait)
{
    struct kernel kernel;
    struct late_store store;
    kernel_mount(&kernel, *state, "");
    list_init(&store.link);
    monitor_enter(kernel.monitor);
    late_begin(&kernel.tree, &store, kernel.tree.root, LATE_RELEASE_MS);
    monitor_leave(kernel.monitor);
    op_ask(7, true);
    int error = kernel_mkdir(&kernel, "orders");
    op_ask(0, false);
    list_remove(&store.link);
    kernel_umount(&kernel);
    assert_int_equal(error, 0);
}

TEST(a_removal_that_is_asked_again_leaves_no_error)
{
    struct kernel kernel;
    kernel_mount(&kernel, *state, "");
    assert_int_equal(kernel_mkdir(&kernel, "orders"), 0);
    for (int is_again = 1; is_again >= 0; is_again--) {
        char text[4096];
        fuse_ino_t keys;
        assert_int_equal(kernel_path(&kernel, "orders/.keys", &keys), 0);
        struct fuse_req *request = request_new(&kernel);
        op_ask(7, is_again);
        kernel.ops.unlink(request, keys, "%zz");
        op_ask(0, false);
        assert_int_equal(request_finish(request), is_again ? 0 : ENOENT);
        request_free(request);
        kernel_forget(&kernel, keys);
        assert_int_equal(kernel_cat(&kernel, ".errors", text, sizeof text), 0);
        assert_int_equal(strstr(text, "unlink") == NULL, is_again);
    }
    kernel_umount(&kernel);
}
