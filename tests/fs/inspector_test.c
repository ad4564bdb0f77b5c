/* SPDX-License-Identifier: Apache-2.0 */
/* The inspector answers under its filter, and the filter refuses everything else. */
#include "fs/process/inspector.h"
#include "tests/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static bool is_refused(long result)
{
    return result < 0 && errno == EPERM;
}

/* Returns the number of the first check that fails. Without the filter none of the calls gives
 * EPERM. */
static int confined_checks(int out, int other)
{
    pid_t self = getpid();
    if (inspector_confine(out) != 0)
        return 1;
    const bool holds[] = {
        open("/proc/self/status", O_RDONLY | O_CLOEXEC) >= 0,
        write(out, "x", 1) == 1,
        is_refused(write(out, "xy", 2)),
        is_refused(write(other, "x", 1)),
        is_refused(open("/dev/null", O_WRONLY | O_CLOEXEC)),
        is_refused(open("/dev/null", O_RDWR | O_CLOEXEC)),
        is_refused(open("/dev/null", O_RDONLY | O_CREAT | O_CLOEXEC, 0600)),
        is_refused(open("/dev/null", O_RDONLY | O_TRUNC | O_CLOEXEC)),
        is_refused(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)),
        is_refused(syscall(SYS_ptrace, PTRACE_CONT, self, 0, 0)),
        is_refused(syscall(SYS_process_vm_readv, self, NULL, 0, NULL, 0, 0)),
        is_refused(syscall(SYS_process_vm_writev, self, NULL, 0, NULL, 0, 0)),
        is_refused(syscall(SYS_kill, self, 0)),
        is_refused(syscall(SYS_execve, "", NULL, NULL)),
    };
    for (int i = 0; i < (int)(sizeof holds / sizeof holds[0]); i++) {
        if (!holds[i])
            return 2 + i;
    }
    return 0;
}

TEST(the_filter_allows_reading_and_one_byte)
{
    int ends[2], status;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
    (void)fflush(NULL);
    pid_t process = fork();
    assert_true(process >= 0);
    if (process == 0)
        _exit(confined_checks(ends[0], ends[1]));
    assert_int_equal(waitpid(process, &status, 0), process);
    assert_int_equal(status, 0);
}

/* With root's rights an inspector answers, else this process itself. */
TEST(a_question_gets_its_verdict)
{
    char path[] = "/tmp/inspector_test.XXXXXX";
    struct stat stat;
    assert_int_equal(inspector_start(true, NULL), ERROR_NONE);
    int file = mkstemp(path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(fstat(file, &stat), 0);
    struct proc_question question = {
        .topic = PROC_DESCRIPTORS, .thread = getpid(), .inode_number = stat.st_ino};
    assert_int_equal(inspector_ask(&question), PROC_HOLDS);
    assert_int_equal(close(file), 0);
    assert_int_equal(inspector_ask(&question), PROC_NO);
    question.thread = INT32_MAX;
    assert_int_equal(inspector_ask(&question), PROC_MISSING);
    question.thread = 0;
    assert_int_equal(inspector_ask(&question), PROC_UNKNOWN);
    inspector_stop();
    assert_int_equal(wait(NULL), -1);
}
