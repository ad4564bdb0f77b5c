/* SPDX-License-Identifier: Apache-2.0 */
/* A record written as a file is: in any order, with holes, cut and made longer; then stored by the
 * mount's own operations. */
#include "fs/formats/blob.h"

#include "fs/kernel_fixture.h"
#include "tests/test.h"

#include <fcntl.h>

enum { LIMIT = 10 };

static enum error put(const struct blob *blob, struct lines *lines, uint64_t at, const char *text)
{
    return blob_put(blob, lines, at, false, slice_of(text), LIMIT);
}

TEST(pieces_lie_where_they_were_written)
{
    struct blob blob = {0};
    struct lines lines = {0};
    assert_int_equal(put(&blob, &lines, 3, "def"), ERROR_NONE);
    assert_true(slice_equals(lines_kept(&lines), slice_from("\0\0\0def", 6)));
    assert_int_equal(put(&blob, &lines, 0, "abc"), ERROR_NONE);
    assert_int_equal(blob_put(&blob, &lines, 0, true, slice_of("gh"), LIMIT), ERROR_NONE);
    assert_true(slice_equals_text(lines_kept(&lines), "abcdefgh"));
    assert_int_equal(blob_resize(&blob, &lines, 2, LIMIT), ERROR_NONE);
    assert_int_equal(blob_resize(&blob, &lines, 4, LIMIT), ERROR_NONE);
    assert_true(slice_equals(lines_kept(&lines), slice_from("ab\0\0", 4)));

    blob_end(&blob, &lines);
    lines_drop_kept(&lines);
    assert_int_equal(put(&blob, &lines, 3, "x"), ERROR_NOT_PERMITTED);
    assert_int_equal(put(&blob, &lines, 4, "next"), ERROR_NONE);
    assert_true(slice_equals_text(lines_kept(&lines), "next"));
    lines_done(&lines);
}

TEST(nothing_is_left_of_one_that_is_too_large)
{
    struct blob blob = {0};
    struct lines lines = {0};
    assert_int_equal(put(&blob, &lines, 0, "0123456789"), ERROR_NONE);
    assert_int_equal(put(&blob, &lines, 10, "a"), ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(lines_kept(&lines).size, 0);
    assert_int_equal(put(&blob, &lines, 0, "a"), ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(blob_resize(&blob, &lines, 0, LIMIT), ERROR_NONE);
    assert_int_equal(put(&blob, &lines, 0, "a"), ERROR_NONE);
    assert_int_equal(put(&blob, &lines, UINT64_MAX, "a"), ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(blob_resize(&blob, &lines, 0, LIMIT), ERROR_NONE);
    assert_int_equal(blob_resize(&blob, &lines, LIMIT + 1, LIMIT), ERROR_MESSAGE_TOO_LARGE);
    lines_done(&lines);
}

static void set_key(struct kernel *kernel, fuse_ino_t node, const char *key, int expected)
{
    struct fuse_req *request = request_new(kernel);
    kernel->ops.setxattr(request, node, "user.kafka.key", key, strlen(key), 0);
    assert_int_equal(request_finish(request), expected);
    request_free(request);
}

/* Through open, write, setxattr, fsync and release. */
TEST_WITH(an_open_file_is_a_record_with_its_key, broker_fixture_setup, broker_fixture_teardown)
{
    struct kernel kernel;
    struct fuse_file_info info;
    fuse_ino_t node;
    size_t count;
    char out[200];
    kernel_mount(&kernel, *state, "");
    kernel.caller.pid = 4711;
    assert_int_equal(kernel_mkdir(&kernel, "photos"), 0);
    assert_int_equal(kernel_path(&kernel, "photos/.blob/0", &node), 0);
    assert_int_equal(kernel_open(&kernel, node, O_RDONLY, &info), EPERM);
    set_key(&kernel, node, "nobody", EINVAL);

    assert_int_equal(kernel_open(&kernel, node, O_WRONLY | O_TRUNC, &info), 0);
    assert_int_equal(kernel_write(&kernel, node, &info, "one\ntwo", &count), 0);
    assert_int_equal(count, 7);
    set_key(&kernel, node, "first", 0);
    assert_int_equal(kernel_fsync(&kernel, node, &info), 0);
    kernel_release(&kernel, node, &info);
    assert_int_equal(kernel_append(&kernel, "photos/.blob/0", "three\n"), 0);
    assert_int_equal(kernel_append(&kernel, "photos/.blob/0", ""), 0);

    assert_int_equal(kernel_cat(&kernel, "photos/.kv/0", out, sizeof out), 0);
    assert_string_equal(out, "first\tone\\ntwo\n\\N\tthree\\n\n");
    kernel_forget(&kernel, node);
    kernel_umount(&kernel);
}
