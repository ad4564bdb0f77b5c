/* SPDX-License-Identifier: Apache-2.0 */
/* Messages with open files, between two ends of a socket. */
#include "fs/process/parcel.h"
#include "tests/test.h"

#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static int files_open(void)
{
    int count = 0;
    for (int file = 0; file < 256; file++)
        count += fcntl(file, F_GETFD) >= 0;
    return count;
}

static void ends_make(int ret_ends[2])
{
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ret_ends), 0);
}

/* Each of the files may be missing, and the other keeps its place. */
TEST(files_arrive_in_their_places)
{
    int ends[2], pipe_ends[2], before;
    ends_make(ends);
    assert_int_equal(pipe(pipe_ends), 0);
    before = files_open();
    for (int which = 0; which < 8; which++) {
        int got[PARCEL_FILES_MAX];
        char text[6] = "";
        const int given[PARCEL_FILES_MAX] = {which & 1 ? pipe_ends[0] : -1,
                                             which & 2 ? pipe_ends[1] : -1,
                                             which & 4 ? pipe_ends[0] : -1};
        assert_true(parcel_send(ends[0], "hello", 6, given));
        assert_true(parcel_receive(ends[1], text, 6, got));
        assert_string_equal(text, "hello");
        for (int i = 0; i < PARCEL_FILES_MAX; i++) {
            assert_int_equal(got[i] >= 0, given[i] >= 0);
            if (got[i] >= 0) {
                assert_true(fcntl(got[i], F_GETFD) & FD_CLOEXEC);
                assert_int_equal(close(got[i]), 0);
            }
        }
    }
    assert_int_equal(files_open(), before);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(close(ends[i]), 0);
        assert_int_equal(close(pipe_ends[i]), 0);
    }
}

/* A message of another length is none, and its files are closed. */
TEST(other_messages_are_refused)
{
    int ends[2], got[PARCEL_FILES_MAX];
    char text[6];
    ends_make(ends);
    int before = files_open();
    assert_true(parcel_send(ends[0], "hello", 5, (const int[]){ends[0], ends[1], -1}));
    assert_false(parcel_receive(ends[1], text, 6, got));
    assert_int_equal(got[0], -1);
    assert_int_equal(got[1], -1);
    assert_int_equal(files_open(), before);
    assert_int_equal(close(ends[0]), 0);
    assert_false(parcel_receive(ends[1], text, 6, got));
    assert_false(parcel_send(ends[1], "hello", 6, (const int[]){-1, -1, -1}));
    assert_int_equal(close(ends[1]), 0);
}
