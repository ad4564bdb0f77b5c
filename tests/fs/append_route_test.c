/* SPDX-License-Identifier: Apache-2.0 */
/* Records written for a whole topic, on a node that leads all of it. */
#include "fs/kernel_fixture.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>

enum { TEXT_BYTES = 4096 };

struct writing {
    struct kernel kernel;
    fuse_ino_t node;
    struct fuse_file_info info;
};

static void begin(struct writing *w, void *broker, const char *path)
{
    fixture_topic(broker, "orders", 2);
    kernel_mount(&w->kernel, broker, "");
    assert_int_equal(kernel_path(&w->kernel, path, &w->node), 0);
    assert_int_equal(kernel_open(&w->kernel, w->node, O_WRONLY | O_APPEND, &w->info), 0);
}

static void put(struct writing *w, const char *bytes, size_t size)
{
    struct fuse_req *request = request_new(&w->kernel);
    w->kernel.ops.write(request, w->node, bytes, size, 0, &w->info);
    assert_int_equal(request_finish(request), 0);
    assert_int_equal(request->count, size);
    request_free(request);
}

static void end(struct writing *w, const char *expected)
{
    char zero[TEXT_BYTES], one[TEXT_BYTES];
    kernel_release(&w->kernel, w->node, &w->info);
    kernel_forget(&w->kernel, w->node);
    assert_int_equal(kernel_cat(&w->kernel, "orders/0", zero, sizeof zero), 0);
    assert_int_equal(kernel_cat(&w->kernel, "orders/1", one, sizeof one), 0);
    assert_string_equal(zero[0] != '\0' ? zero : one, expected);
    kernel_umount(&w->kernel);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* A record that says how long it is, and is not all there, is none for fsync(2); its rest comes. */
TEST(a_record_goes_on_behind_a_sync)
{
    struct writing w;
    static const char bytes[] = "\0\0\0\5first\0\0\0\6second\0\0\0\5third";
    begin(&w, *state, "orders/.bin/all");
    put(&w, bytes, 14);
    assert_int_equal(kernel_fsync(&w.kernel, w.node, &w.info), EBADMSG);
    put(&w, bytes + 14, 2);
    assert_int_equal(kernel_fsync(&w.kernel, w.node, &w.info), EBADMSG);
    put(&w, bytes + 16, sizeof bytes - 1 - 16);
    assert_int_equal(kernel_fsync(&w.kernel, w.node, &w.info), 0);
    end(&w, "first\nsecond\nthird\n");
}

/* A line that has no end yet is a record for fsync(2). */
TEST(a_line_ends_with_a_sync)
{
    struct writing w;
    begin(&w, *state, "orders/.kv/all");
    put(&w, "\\N\tfirst\n\\N\tsec", 15);
    assert_int_equal(kernel_fsync(&w.kernel, w.node, &w.info), 0);
    put(&w, "\\N\tthird\n", 9);
    end(&w, "first\nsec\nthird\n");
}
