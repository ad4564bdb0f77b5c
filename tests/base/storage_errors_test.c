/* SPDX-License-Identifier: Apache-2.0 */
/* The real storage over a kernel that reports each error once, as Linux does. */
#include "base/disk_signs.h"
#include "base/storage.h"
#include "tests/test.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static char root[] = "/tmp/topicfs-errors-XXXXXX";
static struct storage *storage;
static struct storage_file *file;
static int disk_errno, sandbox_errno;

static int error_take(void)
{
    errno = disk_errno;
    disk_errno = 0;
    return errno == 0 ? 0 : -1;
}

int fake_write_back(int descriptor, off_t at, off_t size,
                    unsigned flags) __asm__("__wrap_sync_file_range");
int fake_sync(int descriptor) __asm__("__wrap_fdatasync");

int fake_write_back(int descriptor, off_t at, off_t size, unsigned flags)
{
    assert_true(descriptor >= 0 && at >= 0 && size >= 0);
    errno = sandbox_errno;
    if (errno != 0)
        return -1;
    return flags == 0 ? 0 : error_take();
}

int fake_sync(int descriptor)
{
    assert_true(descriptor >= 0);
    return error_take();
}

static int set_up(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(root));
    assert_int_equal(storage_directory_open(root, &storage), ERROR_NONE);
    assert_int_equal(storage_open(storage, "a", STORAGE_WRITE | STORAGE_CREATE, &file), ERROR_NONE);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    storage_close(file);
    assert_int_equal(storage_remove(storage, "a"), ERROR_NONE);
    storage_directory_close(storage);
    return rmdir(root);
}

static void write_again(void)
{
    assert_int_equal(storage_write(file, 0, "x", 1), ERROR_NONE);
}

static void assert_failure(enum error error)
{
    assert_true(error == ERROR_STORAGE || error_is_shortage(error));
    int noted = atomic_exchange(&storage_directory_signs(storage)->write_errno, 0);
    assert_int_not_equal(noted, 0);
    write_again();
}

TEST(every_errno_fails_a_write_back_and_a_sync)
{
    for (int number = 1; number <= EHWPOISON; number++) {
        disk_errno = number;
        assert_failure(storage_write_back(file, true));
        disk_errno = number;
        assert_failure(storage_write_back(file, false));
        disk_errno = number;
        assert_failure(storage_sync(file));
    }
}

/* A write that cuts a torn end syncs the file beside the log's own sync. Both must fail. */
TEST(every_sync_fails_until_the_file_is_changed)
{
    disk_errno = EIO;
    assert_int_equal(storage_sync(file), ERROR_STORAGE);
    assert_int_equal(storage_sync(file), ERROR_STORAGE);
    assert_int_equal(storage_write_back(file, true), ERROR_STORAGE);
    write_again();
    assert_int_equal(storage_sync(file), ERROR_NONE);

    disk_errno = EIO;
    assert_int_equal(storage_write_back(file, true), ERROR_STORAGE);
    assert_int_equal(storage_sync(file), ERROR_STORAGE);
    assert_int_equal(storage_truncate(file, 0), ERROR_NONE);
    assert_int_equal(storage_sync(file), ERROR_NONE);
}

TEST(a_sandbox_without_the_call_gets_a_sync)
{
    sandbox_errno = ENOSYS;
    assert_int_equal(storage_write_back(file, true), ERROR_NONE);
    disk_errno = ENODATA;
    assert_int_equal(storage_write_back(file, false), ERROR_NONE);
    assert_int_equal(storage_write_back(file, true), ERROR_STORAGE);
    sandbox_errno = 0;
}

int main(void)
{
    return tests_run(set_up, tear_down);
}
