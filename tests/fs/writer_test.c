/* SPDX-License-Identifier: Apache-2.0 */
/* Telling a writer that was killed from one that ended. */
#include "fs/process/last_close.h"
#include "fs/process/writer.h"

#include "fs/process/proc.h"
#include "tests/test.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* The ninth field is the flags, whatever the program is called. */
TEST(the_flags_are_found_behind_any_name)
{
    assert_true(writer_stat_killed("12 (cat) Z 1 12 12 0 -1 1024 5 0"));
    assert_true(writer_stat_killed("12 (a) b) (c) Z 1 12 12 0 -1 4195332 5 0"));
    assert_false(writer_stat_killed("12 (cat) R 1 12 12 0 -1 4194304 5 0"));
    assert_false(writer_stat_killed("12 (cat) R 1"));
    assert_false(writer_stat_killed(""));
}

static enum close_kind kind_since(pid_t closer, pid_t opener, pid_t last_child, uint64_t number)
{
    return close_kind_of(&(struct closing){
        .closer = closer, .opener = opener, .last_child = last_child, .inode_number = number});
}

static enum close_kind kind_of(pid_t closer, pid_t opener, uint64_t number)
{
    return kind_since(closer, opener, 0, number);
}

TEST(descriptors_of_other_open_files_are_no_copies)
{
    char path[] = "/tmp/writer_test.XXXXXX";
    int file = mkstemp(path);
    struct stat stat;
    assert_int_equal(fstat(file, &stat), 0);
    struct closing closing = {.closer = getpid(), .opener = getpid(), .inode_number = stat.st_ino};
    closing.node_id = 7; /* It is the number of a file on another filesystem. */
    assert_int_not_equal(close_kind_of(&closing), CLOSE_OF_COPY);
    closing.node_id = 0;
    closing.other_descriptors = 1;
    assert_int_equal(close_kind_of(&closing), CLOSE_LAST);
    int copy = dup(file);
    assert_int_equal(close_kind_of(&closing), CLOSE_OF_COPY);
    (void)close(copy);
    (void)close(file);
    (void)unlink(path);
}

TEST(a_file_open_for_writing_is_found)
{
    assert_true(proc_fdinfo_writes("pos:\t0\nflags:\t0100001\nmnt_id:\t3\nino:\t77\n", 77));
    assert_false(proc_fdinfo_writes("pos:\t0\nflags:\t0100000\nmnt_id:\t3\nino:\t77\n", 77));
    assert_false(proc_fdinfo_writes("pos:\t0\nflags:\t02\nmnt_id:\t3\nino:\t777\n", 77));
    char path[] = "/tmp/writer_test.XXXXXX";
    int file = mkstemp(path);
    struct stat stat;
    assert_int_equal(fstat(file, &stat), 0);
    assert_int_equal(kind_of(getpid(), getpid(), stat.st_ino), CLOSE_OF_COPY);
    (void)close(file);
    assert_int_equal(kind_of(getpid(), getpid(), stat.st_ino), CLOSE_LAST);
    assert_int_equal(kind_of(0, 0, stat.st_ino), CLOSE_UNKNOWN);
    /* No thread has this id. An opener may have ended, but a closer can only be hidden. */
    assert_int_equal(kind_of(getpid(), INT32_MAX, stat.st_ino), CLOSE_LAST);
    assert_int_equal(kind_of(INT32_MAX, getpid(), stat.st_ino), CLOSE_UNKNOWN);
    (void)unlink(path);
}

/* The child keeps the caller's files until `life` has lost its writers. */
static pid_t child_start(const int life[2])
{
    char byte;
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0)
        _exit(close(life[1]) != 0 || read(life[0], &byte, 1) != 0);
    return child;
}

TEST(a_close_looks_only_at_children_that_are_younger_than_the_file)
{
    char path[] = "/tmp/writer_test.XXXXXX";
    int life[2], file = mkstemp(path);
    struct stat stat;
    pid_t self = getpid();
    assert_int_equal(pipe(life), 0);
    assert_int_equal(fstat(file, &stat), 0);
    pid_t first = child_start(life), second = child_start(life);
    (void)close(file);
    assert_int_equal(writer_last_child(self), second);
    assert_int_equal(kind_since(self, self, second, stat.st_ino), CLOSE_LAST);
    assert_int_equal(kind_since(self, self, first, stat.st_ino), CLOSE_OF_COPY);
    /* That child has ended, so the order tells nothing. */
    assert_int_equal(kind_since(self, self, INT32_MAX, stat.st_ino), CLOSE_OF_COPY);
    (void)close(life[0]);
    (void)close(life[1]);
    assert_int_equal(waitpid(first, NULL, 0), first);
    assert_int_equal(waitpid(second, NULL, 0), second);
    (void)unlink(path);
}

#define SIGNALS(pending, shared, blocked, ignored, caught)                                         \
    "Name:\tcat\nSigQ:\t1/9\nSigPnd:\t" pending "\nShdPnd:\t" shared "\nSigBlk:\t" blocked         \
    "\nSigIgn:\t" ignored "\nSigCgt:\t" caught "\n"
#define NO_SIGNAL "0000000000000000"

/* Bit n - 1 is signal n: 0x4000 SIGTERM, 0x2000 SIGALRM, 0x10000 SIGCHLD, 2 SIGINT, 0x100 SIGKILL,
 * 0x400000 SIGURG, 0x80000 SIGTSTP. */
TEST(only_signals_that_end_it_stop_a_writer)
{
    static const struct {
        const char *status;
        bool is_stopped;
    } rows[] = {
        {SIGNALS(NO_SIGNAL, NO_SIGNAL, NO_SIGNAL, NO_SIGNAL, NO_SIGNAL), false},
        {SIGNALS("0000000000000100", NO_SIGNAL, NO_SIGNAL, NO_SIGNAL, NO_SIGNAL), true},
        {SIGNALS(NO_SIGNAL, "0000000000004000", NO_SIGNAL, NO_SIGNAL, NO_SIGNAL), true},
        {SIGNALS(NO_SIGNAL, "0000000000004000", NO_SIGNAL, NO_SIGNAL, "0000000000004000"), false},
        {SIGNALS(NO_SIGNAL, "0000000000004000", "0000000000004000", NO_SIGNAL, NO_SIGNAL), false},
        {SIGNALS(NO_SIGNAL, "0000000000004000", NO_SIGNAL, "0000000000004000", NO_SIGNAL), false},
        {SIGNALS("0000000000002000", NO_SIGNAL, NO_SIGNAL, NO_SIGNAL, "0000000000002000"), false},
        {SIGNALS("0000000000002000", "0000000000000100", NO_SIGNAL, NO_SIGNAL, "0000000000002000"),
         true},
        {SIGNALS(NO_SIGNAL, "0000000000000002", NO_SIGNAL, NO_SIGNAL, "0000000000000002"), true},
        {SIGNALS(NO_SIGNAL, "0000000000010000", NO_SIGNAL, NO_SIGNAL, NO_SIGNAL), false},
        {SIGNALS("0000000000480000", NO_SIGNAL, NO_SIGNAL, NO_SIGNAL, NO_SIGNAL), false},
        {"", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_int_equal(writer_status_stopped(rows[i].status), rows[i].is_stopped);
    assert_false(writer_is_stopped(getpid()));
    assert_true(writer_is_stopped(0));
}

TEST(a_writer_is_described_by_its_program)
{
    char text[WRITER_TEXT_BYTES], wanted[WRITER_TEXT_BYTES];
    (void)snprintf(wanted, sizeof wanted, "uid 7, pid %d (writer_test)", (int)getpid());
    assert_string_equal(writer_describe(getpid(), 7, text), wanted);
    assert_string_equal(writer_describe(0, 7, text), "uid 7, pid 0");
}

static pid_t start_child(bool waits)
{
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        if (waits)
            (void)pause();
        _exit(0);
    }
    return child;
}

/* Waits until the child has ended and is not reaped yet. */
static void await_end(pid_t child)
{
    siginfo_t info;
    assert_int_equal(waitid(P_PID, (id_t)child, &info, WEXITED | WNOWAIT), 0);
}

TEST(a_killed_process_is_told_from_one_that_ended)
{
    pid_t killed = start_child(true);
    assert_true(writer_is_well(killed));
    assert_int_equal(kill(killed, SIGKILL), 0);
    await_end(killed);
    assert_false(writer_is_well(killed));
    (void)waitpid(killed, NULL, 0);
    assert_false(writer_is_well(killed));

    pid_t ended = start_child(false);
    await_end(ended);
    assert_true(writer_is_well(ended));
    (void)waitpid(ended, NULL, 0);
}
