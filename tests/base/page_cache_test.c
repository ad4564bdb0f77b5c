/* SPDX-License-Identifier: Apache-2.0 */
/* The probe on a real file in $TMPDIR. A hole that was never read is not cached on any filesystem.
 */
#include "base/page_cache.h"

#include "base/disk_wait.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PART = 4 << 20, HOLE = PART, LAST = 2 * PART, SIZE = 3 * PART };

static char path[256];
static uint8_t bytes[PART];
static int file;
static struct name_notes names;

static int file_make(void **state)
{
    (void)state;
    const char *folder = getenv("TMPDIR");
    (void)snprintf(path, sizeof path, "%s/topicfs-pages-XXXXXX", folder != NULL ? folder : "/tmp");
    file = mkstemp(path);
    return pwrite(file, bytes, PART, 0) == PART && pwrite(file, bytes, PART, LAST) == PART ? 0 : -1;
}

static int file_remove(void **state)
{
    (void)state;
    (void)close(file);
    return unlink(path);
}

FIXTURE(file_make, file_remove);

TEST(a_range_is_cached_only_if_all_its_pages_are)
{
    struct page_notes notes = {0};
    for (uint64_t at = 0; at + 100000 < SIZE; at += 100000)
        assert_int_equal(page_cache_has(&notes, file, at, 100000),
                         at + 100000 <= HOLE || at >= LAST);
    assert_true(page_cache_has(&notes, file, 1, PART - 1));
    assert_false(page_cache_has(&notes, file, 1, PART));
    assert_false(page_cache_has(&notes, file, LAST - 1, 2));
    page_cache_note_write(&notes, 0, PART);
    page_cache_note_write(&notes, LAST, PART);
    assert_false(page_cache_has(&notes, file, 0, SIZE));
}

TEST(a_load_brings_evicted_pages_back)
{
    assert_int_equal(fdatasync(file), 0);
    assert_int_equal(posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED), 0);
    assert_int_equal(page_cache_load(file, LAST + 7, SIZE), PART - 7);
    assert_true(page_cache_has(&(struct page_notes){0}, file, LAST + 7, PART - 7));
    assert_int_equal(page_cache_load(file, 5, 100), 100);
    assert_int_equal(page_cache_load(-1, 0, PART), -1);
}

TEST(a_refusal_lasts_until_the_attempt_ends)
{
    struct page_notes notes = {0};
    disk_wait_forbid();
    assert_int_equal(page_cache_read(&notes, file, 3, bytes, 9000), 9000);
    notes.lacks_nowait = true;
    assert_int_equal(page_cache_read(&notes, file, 3, bytes, 9000), 9000);
    assert_int_equal(page_cache_read(&notes, file, HOLE - 3, bytes, 9000), -1);
    assert_int_equal(page_cache_read(&notes, file, 3, bytes, 9000), -1);
    assert_int_equal(page_cache_open(&names, AT_FDCWD, path, O_RDWR, 0), -1);
    assert_true(disk_wait_allow());
    assert_int_equal(page_cache_read(&notes, file, HOLE - 3, bytes, 9000), 9000);
}

static bool opens_at_once(void)
{
    disk_wait_forbid();
    int opened = page_cache_open(&names, AT_FDCWD, path, O_RDWR, 0);
    assert_int_equal(disk_wait_allow(), opened < 0);
    return opened >= 0 && close(opened) == 0;
}

static void deny(unsigned call, unsigned number)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | number),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    assert_int_equal(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
    assert_int_equal(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), 0);
}

/* The filters stay, so this is the last test. */
TEST(denied_calls_leave_only_recent_use_to_go_by)
{
    struct page_notes notes = {0};
    deny(SYS_openat2, ENOSYS);
    deny(SYS_mincore, EPERM);
    assert_false(opens_at_once());
    assert_false(opens_at_once());
    assert_int_equal(close(page_cache_open(&names, AT_FDCWD, path, O_RDWR, 0)), 0);
    assert_true(opens_at_once());
    assert_false(page_cache_has(&notes, file, 0, PART));
}
