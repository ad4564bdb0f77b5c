/* SPDX-License-Identifier: Apache-2.0 */
/* What a thread is creating, from what the kernel says of its system call. */
#include "fs/process/proc.h"
#include "tests/test.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/syscall.h>

static enum proc_verdict creation_by_call(long number, unsigned long second, unsigned long third)
{
    char text[128];
    (void)snprintf(text, sizeof text, "%ld 0x3 0x%lx 0x%lx 0x1a4 0x0 0x0 0x7ffe 0x7f01\n", number,
                   second, third);
    return proc_system_call_verdict(text);
}

TEST(only_what_must_not_be_there_is_a_creation)
{
    unsigned long path = 0x7ffc0c10;
    assert_int_equal(creation_by_call(SYS_openat, path, O_WRONLY | O_CREAT | O_EXCL),
                     PROC_CREATES_FILE);
    assert_int_equal(creation_by_call(SYS_openat, path, O_WRONLY | O_CREAT | O_TRUNC), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_openat, path, O_RDONLY), PROC_NO);
    assert_int_equal(creation_by_call(SYS_mkdirat, path, 0755), PROC_CREATES_DIRECTORY);
    assert_int_equal(creation_by_call(SYS_unlinkat, path, O_CREAT | O_EXCL), PROC_WRITES);
}

TEST(a_call_that_changes_a_file_is_told_from_one_that_reads)
{
    unsigned long path = 0x7ffc0c10;
    assert_int_equal(creation_by_call(SYS_openat, path, O_RDWR), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_openat, path, O_WRONLY | O_APPEND), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_ftruncate, 0, 0), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_openat, path, O_RDONLY | O_DIRECTORY), PROC_NO);
    assert_int_equal(creation_by_call(SYS_statx, path, O_RDWR), PROC_NO);
}

TEST(a_thread_that_is_in_no_call_creates_nothing)
{
    assert_int_equal(proc_system_call_verdict("running\n"), PROC_RUNS);
    assert_int_equal(proc_system_call_verdict("-1 0x7ffe 0x7f01\n"), PROC_NO);
    assert_int_equal(proc_system_call_verdict(""), PROC_UNKNOWN);
}

TEST(a_mapping_is_known_by_its_inode)
{
    static const char maps[] = "6f-7f r-xp 00000000 08:01 5    /lib/libc.so.6\n"
                               "7f-8f r--p 00000000 00:2e 18446744073709551615 /mnt/orders/0\n"
                               "8f-9f r--p 00000000 00:2e 77   /mnt/orders/1 (deleted)";
    assert_int_equal(proc_maps_verdict(maps, UINT64_MAX), PROC_MAPS_FILE);
    assert_int_equal(proc_maps_verdict(maps, 77), PROC_MAPS_FILE);
    assert_int_equal(proc_maps_verdict(maps, 7), PROC_NO);
    assert_int_equal(proc_maps_verdict(maps, 5), PROC_NO);
    assert_int_equal(proc_maps_verdict("6f-7f r-xp 0 08:01 5 /jdk/libjvm.so", 5), PROC_IS_JVM);
}
