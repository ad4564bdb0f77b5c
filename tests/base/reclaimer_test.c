/* SPDX-License-Identifier: Apache-2.0 */
/* Removed files are freed in steps, and whoever can still read them sees every byte. */
#include "base/page_size.h"
#include "base/reclaimer.h"
#include "base/tree_removal.h"
#include "tests/test.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* The file has data around the end of its first step, and holes elsewhere. */
enum { DATA = 4 << 20, SAMPLE = 16384 };
#define STEP ((off_t)huge_page_bytes())
#define SIZE (4 * STEP + 5000)

static char path[] = "/var/tmp/topicfs-reclaimer-XXXXXX";
static char contents[DATA], got[DATA];
static int root, watcher;
static struct storage storage;
static struct reclaimer reclaimer;

static int set_up(void **state)
{
    (void)state;
    memcpy(path + sizeof path - 7, "XXXXXX", 6);
    assert_non_null(mkdtemp(path));
    root = open(path, O_RDONLY);
    assert_int_equal(mkdirat(root, "log", 0700), 0);
    int file = openat(root, "log/a", O_WRONLY | O_CREAT, 0600);
    memset(contents, 'x', DATA);
    assert_int_equal(pwrite(file, contents, DATA, STEP - DATA / 2), DATA);
    assert_int_equal(ftruncate(file, SIZE), 0);
    assert_int_equal(close(file), 0);
    watcher = openat(root, "log/a", O_PATH); /* It shows the size, and is no reader. */
    storage.full_count = 0;
    reclaimer_init(&reclaimer, &storage);
    reclaimer.quiet_from_ms = INT64_MAX;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    reclaimer_done(&reclaimer);
    return close(watcher) != 0 || close(root) != 0 || tree_remove(AT_FDCWD, path) != ERROR_NONE;
}

FIXTURE(set_up, tear_down);

static off_t size_after_removing(const char *name)
{
    struct statfs disk;
    assert_int_equal(fstatfs(root, &disk), 0);
    if ((disk.f_type != EXT4_SUPER_MAGIC && disk.f_type != XFS_SUPER_MAGIC) ||
        (uint64_t)disk.f_bavail * (uint64_t)disk.f_frsize < (2ULL << 30) + SIZE)
        skip();
    assert_int_equal(tree_remove_paced(root, name, &reclaimer), ERROR_NONE);
    assert_int_equal(faccessat(root, name, F_OK, 0), -1);
    thread_pool_drain(&reclaimer.pool);
    assert_int_equal(reclaimer.held_count, 0);
    assert_int_equal(reclaimer.held_bytes, 0);
    struct stat status;
    assert_int_equal(fstat(watcher, &status), 0);
    return status.st_size;
}

TEST(a_file_in_a_removed_directory_is_shortened)
{
    assert_int_equal(size_after_removing("log"), 0);
    assert_int_equal(tree_remove_paced(root, "log", &reclaimer), ERROR_NOT_FOUND);
}

TEST(a_reader_keeps_all_bytes)
{
    int reader = openat(root, "log/a", O_RDONLY);
    assert_int_equal(size_after_removing("log/a"), SIZE);
    assert_int_equal(pread(reader, got, DATA, STEP - DATA / 2), DATA);
    assert_memory_equal(got, contents, DATA);
    assert_int_equal(close(reader), 0);
}

TEST(a_hard_link_keeps_all_bytes)
{
    assert_int_equal(linkat(root, "log/a", root, "copy", 0), 0);
    assert_int_equal(size_after_removing("log/a"), SIZE);
}

TEST(a_symbolic_link_is_not_followed)
{
    assert_int_equal(symlinkat("log/a", root, "link"), 0);
    assert_int_equal(size_after_removing("link"), SIZE);
}

TEST(pages_in_a_socket_keep_their_bytes)
{
    int ends[2], reader = openat(root, "log/a", O_RDONLY);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    off_t at = STEP - SAMPLE / 2;
    assert_int_equal(sendfile(ends[0], reader, &at, SAMPLE), SAMPLE);
    assert_int_equal(close(reader), 0);
    assert_int_equal(size_after_removing("log/a"), 0);
    assert_int_equal(recv(ends[1], got, SAMPLE, MSG_WAITALL), SAMPLE);
    assert_memory_equal(got, contents, SAMPLE);
    assert_int_equal(close(ends[0]) | close(ends[1]), 0);
}

TEST(a_full_disk_takes_no_steps)
{
    (void)storage_note_full(&storage, ERROR_DISK_QUOTA);
    assert_int_equal(size_after_removing("log/a"), SIZE);
}

TEST(a_quiet_disk_takes_no_steps)
{
    reclaimer.quiet_from_ms = 0;
    assert_int_equal(size_after_removing("log/a"), SIZE);
}
