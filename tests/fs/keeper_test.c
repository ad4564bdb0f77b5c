/* SPDX-License-Identifier: Apache-2.0 */
/* Who may take a mount over, and when nobody does. A pipe stands for the device. */
#include "fs/kernel/keeper.h"

#include "fs/kernel/device.h"
#include "fs/tree/kept.h"
#include "tests/test.h"

#include <errno.h>
#include <linux/fuse.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LONG_MS = 60000 };

static struct kept_mount mount_named(const char *name)
{
    struct kept_mount mount = {.data_device = 1, .data_inode = 2};
    (void)snprintf(mount.path, sizeof mount.path, "/tmp/keeper_test.%d/%s", (int)getpid(), name);
    return mount;
}

/* A process that keeps the mount, as after its node has gone. `pipe_ends[0]` is the device. */
static pid_t keep(const struct kept_mount *mount, const int pipe_ends[2], int64_t keep_ms)
{
    struct keeper keeper = {.mount = *mount,
                            .point = mount->path,
                            .device = pipe_ends[0],
                            .ledger = pipe_ends[1],
                            .asked = -1,
                            .asks_again = true,
                            .keep_ms = keep_ms,
                            .listener = keeper_listen(mount->path)};
    assert_true(keeper.listener >= 0);
    (void)fflush(NULL);
    pid_t process = fork();
    assert_true(process >= 0);
    if (process == 0) {
        keeper_wait(&keeper);
        _exit(0);
    }
    assert_int_equal(close(keeper.listener), 0);
    return process;
}

static void expect_over(pid_t process)
{
    int status;
    assert_int_equal(waitpid(process, &status, 0), process);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

TEST(the_next_node_gets_the_files)
{
    int ends[2];
    struct keeper taken;
    char byte, point[PATH_MAX];
    struct kept_mount mount = mount_named("same");
    assert_int_equal(pipe(ends), 0);
    pid_t process = keep(&mount, ends, LONG_MS);
    assert_true(keeper_look(mount.path));
    assert_true(keeper_take(&mount, &taken, point));
    expect_over(process);
    assert_string_equal(point, mount.path);
    assert_int_equal(write(taken.ledger, "x", 1), 1);
    assert_int_equal(read(taken.device, &byte, 1), 1);
    assert_false(keeper_look(mount.path));
    assert_false(keeper_take(&mount, &taken, point));
    assert_int_equal(keeper_listen(mount.path) >= 0, 1);
}

/* It gets no files of theirs, and the place is free. */
TEST(a_node_of_other_data_ends_it)
{
    int ends[2];
    struct keeper taken = {.device = -1};
    char point[PATH_MAX];
    struct kept_mount mount = mount_named("other"), wanted = mount;
    assert_int_equal(pipe(ends), 0);
    pid_t process = keep(&mount, ends, LONG_MS);
    wanted.data_inode++;
    assert_false(keeper_take(&wanted, &taken, point));
    expect_over(process);
    assert_int_equal(taken.device, -1);
    assert_false(keeper_look(mount.path));
}

TEST(it_ends_when_nobody_comes)
{
    int ends[2];
    struct kept_mount mount = mount_named("nobody");
    assert_int_equal(pipe(ends), 0);
    expect_over(keep(&mount, ends, 1));
    assert_false(keeper_look(mount.path));
}

/* While a node runs its mount is not to be had, and nobody takes the name. */
TEST(a_mount_that_is_served_is_declined)
{
    struct kept_mount mount = mount_named("served");
    struct keeper keeper = {.mount = mount, .listener = keeper_listen(mount.path)};
    assert_int_equal(keeper_listen(mount.path), -1);
    (void)fflush(NULL);
    pid_t process = fork();
    assert_true(process >= 0);
    if (process == 0) {
        keeper_decline(&keeper);
        _exit(0);
    }
    assert_false(keeper_look(mount.path));
    expect_over(process);
    assert_int_equal(close(keeper.listener), 0);
}

struct request {
    struct fuse_in_header header;
    struct fuse_interrupt_in interrupt;
    uint8_t data[4000];
};

/* Sends what the kernel would. Only a write carries the data. */
static void request_send(int kernel, uint32_t opcode, uint64_t unique, pid_t thread,
                         uint64_t interrupts)
{
    const struct request request = {
        .header = {.opcode = opcode, .unique = unique, .nodeid = 9, .pid = (uint32_t)thread},
        .interrupt = {.unique = interrupts}};
    size_t size = opcode == FUSE_WRITE ? sizeof request : offsetof(struct request, data);
    assert_int_equal(write(kernel, &request, size), size);
}

static void expect_answer(int kernel, uint64_t unique, int error)
{
    struct fuse_out_header answer;
    assert_int_equal(read(kernel, &answer, sizeof answer), sizeof answer);
    assert_int_equal(answer.unique, unique);
    assert_int_equal(answer.error, -error);
}

static void number_note(void *context, uint8_t *request, size_t size)
{
    uint64_t *numbers = context;
    struct device_mark mark = device_mark_of(slice_from(request, size));
    if (mark.opcode != 0)
        *numbers = *numbers * 10 + mark.request;
}

/* A kernel before 6.9 does not ask again, so the keeper stores the requests. A socket stands for
 * the device, and a limit on the size of files for the lack of room. */
TEST(a_request_that_was_answered_is_not_handed_over)
{
    int ends[2];
    struct kept_mount mount = mount_named("stored");
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    struct keeper taken, keeper = {.mount = mount,
                                   .point = mount.path,
                                   .device = ends[0],
                                   .ledger = -1,
                                   .asked = -1,
                                   .keep_ms = LONG_MS,
                                   .listener = keeper_listen(mount.path)};
    (void)fflush(NULL);
    pid_t process = fork();
    assert_true(process >= 0);
    if (process == 0) {
        const struct rlimit room = {6000, 6000};
        if (signal(SIGXFSZ, SIG_IGN) == SIG_ERR || setrlimit(RLIMIT_FSIZE, &room) != 0)
            _exit(1);
        keeper_wait(&keeper);
        _exit(0);
    }
    assert_int_equal(close(keeper.listener), 0);
    request_send(ends[1], FUSE_WRITE, 1, getpid(), 0);
    request_send(ends[1], FUSE_WRITE, 2, getpid(), 0);
    expect_answer(ends[1], 2, EAGAIN);
    /* No signal ends this process, so its request stays, and the next node is told of the signal.
     */
    request_send(ends[1], FUSE_INTERRUPT, 3, 0, 1);
    request_send(ends[1], FUSE_FORGET, 4, 0, 0);
    request_send(ends[1], FUSE_READ, 5, 0, 0);
    request_send(ends[1], FUSE_INTERRUPT, 6, 0, 5);
    expect_answer(ends[1], 5, EINTR);

    char point[PATH_MAX];
    uint64_t numbers = 0;
    assert_true(keeper_take(&mount, &taken, point));
    expect_over(process);
    keeper_asked_each(taken.asked, number_note, &numbers);
    assert_int_equal(numbers, 134);
}

static void close_send(int kernel, uint64_t unique, pid_t thread, uint64_t file)
{
    const struct {
        struct fuse_in_header header;
        struct fuse_flush_in flush;
    } request = {{.opcode = FUSE_FLUSH, .unique = unique, .nodeid = 9, .pid = (uint32_t)thread},
                 {.fh = file}};
    assert_int_equal(write(kernel, &request, sizeof request), sizeof request);
}

/* The parent of this process stands for one that has only inherited the file. */
TEST(the_close_of_buffered_records_fails_when_nobody_comes)
{
    enum { WAITING = 1, STORED = 2 };
    int ends[2];
    struct ledger *ledger;
    struct kept_mount mount = mount_named("buffered");
    const struct kept_file file = {.size = sizeof file, .opener = getpid(), .skips_flush = true};
    struct kept_behind behind = {.size = sizeof behind};
    assert_int_equal(ledger_new(-1, &ledger), ERROR_NONE);
    ledger_settle(ledger);
    for (uint64_t id = WAITING; id <= STORED; id++) {
        behind.round_count = id == WAITING;
        ledger_put(ledger, (struct ledger_key){KEPT_FILE, id}, slice_from(&file, sizeof file));
        ledger_put(ledger, (struct ledger_key){KEPT_BEHIND, id},
                   slice_from(&behind, sizeof behind));
    }
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    close_send(ends[1], 2, getpid(), WAITING);
    close_send(ends[1], 4, getppid(), WAITING);
    close_send(ends[1], 6, getpid(), STORED);
    pid_t process = keep(&mount, (const int[]){ends[0], ledger_file(ledger)}, LONG_MS);
    struct fuse_out_header ask_again;
    assert_int_equal(read(ends[1], &ask_again, sizeof ask_again), sizeof ask_again);
    assert_int_equal(ask_again.unique, 0);
    expect_answer(ends[1], 4, 0);
    expect_answer(ends[1], 6, 0);

    struct keeper taken;
    char point[PATH_MAX];
    mount.data_inode++;
    assert_false(keeper_take(&mount, &taken, point));
    expect_answer(ends[1], 2, ECONNABORTED);
    expect_over(process);
    ledger_free(ledger);
}
