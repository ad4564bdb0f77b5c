/* SPDX-License-Identifier: Apache-2.0 */
/* What libfuse does not know of /dev/fuse: marks of a request, and a device that goes from one
 * program to the next.
 *
 * A request that a program has read and not answered stays with the device. From 6.9 on the kernel
 * can be told to ask all of them again. Before that a program reads through a device of its own
 * (device_clone): when it ends, what it owes ends with an error, and what others ask waits. */
#ifndef FS_DEVICE_H
#define FS_DEVICE_H

#include "base/slice.h"

#include "fs/tree/kernel_ops.h"

#include <stdbool.h>
#include <sys/types.h>

/* Of a request as it was read; zeroed when it is none. */
struct device_mark {
    uint32_t opcode;
    uint64_t request;   /* Its number, the same when it is asked again. */
    uint64_t answer_to; /* What its answer names. */
    bool is_again;      /* It was asked of another program before. */
    uint64_t node;      /* Whom it is about. */
    pid_t thread;       /* The caller; 0: it is outside this pid namespace. */
    bool opens_to_write;
    bool is_release;
    bool waits_for_poll;
    uint64_t poll_file, poll_handle; /* See device_wake_poll. */
    uint64_t flushed_file;           /* The handle that a close(2) is for; else 0. */
    uint64_t lock_owner;             /* Whose locks that close(2) ends. */
    uint64_t interrupts; /* The answer_to of the request that a signal came for; else 0. */
};

struct device_mark device_mark_of(struct slice request);

/* False for the notices that the kernel sends without waiting for an answer. */
bool device_mark_has_answer(const struct device_mark *mark);

/* Whether it reads or polls a file, so that asking twice changes nothing. */
bool device_mark_only_reads(const struct device_mark *mark);

/* Whether the kernel that sent this INIT request can ask others again. */
bool device_can_ask_again(struct slice first_request);

/* Has it do so. */
void device_ask_again(int device);

/* Another device of the same connection, put in place of `device`. False: it cannot be had. */
bool device_clone(int device);

/* Whoever polls that file looks again. */
void device_wake_poll(int device, uint64_t poll_handle);

/* See kernel_ops.prune. A kernel before 6.18 refuses it, which does no harm. */
void device_prune(int device, const uint64_t inodes[PRUNE_INODES]);

/* Answers a request for the root's attributes; or any other with an errno. */
void device_answer_root(int device, uint64_t answer_to, mode_t mode, uid_t uid, gid_t gid);
void device_answer_error(int device, uint64_t answer_to, int error);

/* The root's attributes are asked for: by mkdir -p, mountpoint and whoever starts the next program.
 */
bool device_mark_wants_root(const struct device_mark *mark);

enum {
    DEVICE_REQUEST_BYTES_MAX = (1 << 20) + (64 << 10),
    DEVICE_OPCODE_PLACE = 4, /* In a request; 0 there: it is none. */
};

#endif
