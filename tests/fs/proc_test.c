/* SPDX-License-Identifier: Apache-2.0 */
/* What a thread is creating, from what the kernel says of its system call. */
#include "fs/process/proc.h"

#include <cmocka.h>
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

static void only_what_must_not_be_there_is_a_creation(void **state)
{
    (void)state;
    unsigned long path = 0x7ffc0c10;
    assert_int_equal(creation_by_call(SYS_openat, path, O_WRONLY | O_CREAT | O_EXCL),
                     PROC_CREATES_FILE);
    assert_int_equal(creation_by_call(SYS_openat, path, O_WRONLY | O_CREAT | O_TRUNC), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_openat, path, O_RDONLY), PROC_NO);
    assert_int_equal(creation_by_call(SYS_mkdirat, path, 0755), PROC_CREATES_DIRECTORY);
    assert_int_equal(creation_by_call(SYS_unlinkat, path, O_CREAT | O_EXCL), PROC_WRITES);
}

static void a_call_that_changes_a_file_is_told_from_one_that_reads(void **state)
{
    (void)state;
    unsigned long path = 0x7ffc0c10;
    assert_int_equal(creation_by_call(SYS_openat, path, O_RDWR), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_openat, path, O_WRONLY | O_APPEND), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_ftruncate, 0, 0), PROC_WRITES);
    assert_int_equal(creation_by_call(SYS_openat, path, O_RDONLY | O_DIRECTORY), PROC_NO);
    assert_int_equal(creation_by_call(SYS_statx, path, O_RDWR), PROC_NO);
}

static void a_thread_that_is_in_no_call_creates_nothing(void **state)
{
    (void)state;
    assert_int_equal(proc_system_call_verdict("running\n"), PROC_RUNS);
    assert_int_equal(proc_system_call_verdict("-1 0x7ffe 0x7f01\n"), PROC_NO);
    assert_int_equal(proc_system_call_verdict(""), PROC_UNKNOWN);
}

static void only_a_library_of_that_name_is_duckdb(void **state)
{
    (void)state;
    assert_true(proc_maps_have_duckdb("7f-8f r-xp 0 08:01 5 /lib/libc.so.6\n"
                                      "8f-9f r-xp 0 08:01 6 /duckdb/_duckdb.cpython-311.so"));
    assert_true(proc_maps_have_duckdb("8f-9f r-xp 0 08:01 6 /tmp/libduckdb_java1.so (deleted)"));
    assert_true(proc_maps_have_duckdb("8f-9f r-xp 0 08:01 6 /app/duckdb.node"));
    assert_false(proc_maps_have_duckdb("8f-9f r-xp 0 08:01 6 /duckdb.sources/lib/libz.so"));
    assert_false(proc_maps_have_duckdb("7f-8f r--s 0 08:01 5 /data/orders.duckdb\n"
                                       "8f-9f r-xp 0 08:01 6 libz.so"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_must_not_be_there_is_a_creation),
        cmocka_unit_test(a_call_that_changes_a_file_is_told_from_one_that_reads),
        cmocka_unit_test(a_thread_that_is_in_no_call_creates_nothing),
        cmocka_unit_test(only_a_library_of_that_name_is_duckdb),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
